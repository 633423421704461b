//! Tables and their constraints.
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::SqlError;
use super::{Datum, Type};

/// The schema of a table whose name has none.
pub(super) const PUBLIC: &str = "public";
const MAX_NAME_BYTES: usize = 63;
const MAX_COLUMNS: usize = 50;
pub(super) const MAX_ROW_BYTES: usize = 4_096;

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Table {
    pub definition: Arc<Definition>,
    /// By primary key. In a table without one, the key is a number that grows with each insert.
    pub rows: BTreeMap<Row, Row>,
    /// The index and the values of each unique column.
    unique_values: BTreeSet<(usize, Datum)>,
}

pub type Row = Arc<[Datum]>;

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Definition {
    /// `SCHEMA.TABLE`, or only `TABLE` in the schema `public`.
    pub name: String,
    pub columns: Vec<Column>,
    pub primary_key: Vec<String>,
    /// `REPLICA IDENTITY FULL`: readers of the log may see the whole old row, and not just its key.
    pub has_full_identity: bool,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Column {
    pub name: String,
    pub kind: Type,
    pub is_required: bool,
    pub is_unique: bool,
    pub default: ColumnDefault,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ColumnDefault {
    Value(Datum),
    Serial,
    Now,
    RandomUuid,
}

impl Table {
    pub(super) fn new(mut definition: Definition) -> Result<Self, String> {
        if !(1..=MAX_COLUMNS).contains(&definition.columns.len()) {
            return Err(format!("a table must have 1 to {MAX_COLUMNS} columns here"));
        }
        let (schema, name) = definition.split_name();
        check_table_name(schema, name)?;
        for (index, column) in definition.columns.iter().enumerate() {
            check_name(&column.name)?;
            if definition.position(&column.name) != Some(index) {
                return Err(format!("column \"{}\" specified more than once", column.name));
            }
        }
        for name in &definition.primary_key {
            let index = definition.position(name);
            let index = index.ok_or_else(|| format!("column \"{name}\" named in key does not exist"))?;
            definition.columns[index].is_required = true;
        }
        Ok(Self { definition: Arc::new(definition), rows: BTreeMap::new(), unique_values: BTreeSet::new() })
    }

    /// After an error, the table must be dropped.
    pub(super) fn insert(&mut self, key: &Row, row: &Row) -> Result<(), String> {
        let Definition { columns, primary_key, .. } = &*self.definition;
        let (_, table) = self.definition.split_name();
        let duplicate = |constraint: &str, names: &str, values: &[Datum]| {
            let detail = format!("DETAIL:  Key ({names})=({}) already exists.", list(values));
            Err(format!("duplicate key value violates unique constraint \"{table}_{constraint}\"\n{detail}"))
        };
        if row.iter().map(Datum::size).sum::<usize>() > MAX_ROW_BYTES {
            return Err(format!("row is too big: the maximum size is {MAX_ROW_BYTES} bytes here"));
        }
        let mut values = columns.iter().zip(&**row);
        if let Some((column, _)) = values.find(|(column, value)| column.is_required && value.is_null()) {
            let subject = format!("null value in column \"{}\" of relation \"{table}\"", column.name);
            return Err(format!(
                "{subject} violates not-null constraint\nDETAIL:  Failing row contains ({}).",
                list(row)
            ));
        }
        if self.rows.insert(key.clone(), row.clone()).is_some() {
            return duplicate("pkey", &primary_key.join(", "), key);
        }
        for (index, column) in columns.iter().enumerate() {
            let is_indexed = column.is_unique && !row[index].is_null();
            if is_indexed && !self.unique_values.insert((index, row[index].clone())) {
                return duplicate(&format!("{}_key", column.name), &column.name, &row[index..=index]);
            }
        }
        Ok(())
    }

    pub(super) fn remove(&mut self, key: &Row) -> Option<Row> {
        let row = self.rows.remove(key)?;
        for entry in row.iter().cloned().enumerate() {
            self.unique_values.remove(&entry);
        }
        Some(row)
    }

    pub(super) fn clear(&mut self) {
        self.rows.clear();
        self.unique_values.clear();
    }
}

impl Definition {
    /// The schema, and the name within it.
    pub fn split_name(&self) -> (&str, &str) {
        self.name.split_once('.').unwrap_or((PUBLIC, &self.name))
    }

    /// `SCHEMA.TABLE`, also in the schema `public`.
    pub fn qualified_name(&self) -> String {
        let (schema, name) = self.split_name();
        format!("{schema}.{name}")
    }

    pub fn position(&self, column: &str) -> Option<usize> {
        self.columns.iter().position(|known| known.name == column)
    }

    /// Like [`Self::position`], with PostgreSQL's error.
    pub fn find(&self, column: &str) -> Result<usize, SqlError> {
        let missing = || SqlError(format!("column \"{column}\" of relation \"{}\" does not exist", self.name));
        self.position(column).ok_or_else(missing)
    }

    /// The indexes of the primary key's columns.
    pub fn key_columns(&self) -> impl Iterator<Item = usize> {
        self.primary_key.iter().filter_map(|name| self.position(name))
    }

    pub fn key_of(&self, row: &Row) -> Row {
        self.key_columns().map(|index| row[index].clone()).collect()
    }
}

impl Column {
    /// A column without constraints, whose default is null.
    pub fn new(name: String, kind: Type) -> Self {
        Self { name, kind, is_required: false, is_unique: false, default: ColumnDefault::Value(Datum::Null) }
    }

    /// Converts a value to the column's type.
    pub fn convert(&self, value: Datum) -> Result<Datum, SqlError> {
        self.kind.convert(&value)?.ok_or_else(|| {
            let given = value.kind().name();
            let expected = self.kind.name();
            SqlError(format!("column \"{}\" is of type {expected} but expression is of type {given}", self.name))
        })
    }
}

pub(super) fn check_table_name(schema: &str, table: &str) -> Result<(), String> {
    for name in [schema, table] {
        check_name(name)?;
        if name.contains('.') {
            return Err(format!("the name \"{name}\" cannot contain a dot here"));
        }
    }
    Ok(())
}

pub(super) fn check_name(name: &str) -> Result<(), String> {
    if name.is_empty() || name.len() > MAX_NAME_BYTES {
        return Err(format!("the name \"{name:.70}\" must have 1 to {MAX_NAME_BYTES} bytes"));
    }
    Ok(())
}

fn list(values: &[Datum]) -> String {
    let texts: Vec<String> = values.iter().map(Datum::to_string).collect();
    texts.join(", ")
}
