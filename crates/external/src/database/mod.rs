//! A small database that behaves like PostgreSQL: tables, transactions, and a log of the committed changes.
//!
//! A [`Transaction`] works on a snapshot of the tables, and takes no locks. Its commit fails if another one has changed
//! the same rows. So the database knows nothing of open transactions, and dropping one rolls it back.

mod datum;
mod sql;
mod table;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use shore_base::WallTime;

pub use self::datum::{Datum, Decimal, Type};
pub use self::sql::{Outcome, Session, quote_name, quote_table, quote_text, split_statement};
pub use self::table::{Column, ColumnDefault, Definition, Row, Table};

const MAX_TABLES: usize = 20;
const MAX_ROWS: usize = 10_000;
const MAX_LOGGED_CHANGES: usize = 20_000;

/// The committed state.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Database {
    /// Something reads the log, so it must say which row each change affects.
    pub has_publication: bool,
    tables: Tables,
    /// The newest changes, in commit order.
    log: Arc<VecDeque<Arc<Change>>>,
    /// Every definition that a table has had. The log refers to them by index, so that it does not store copies.
    definitions: Arc<Vec<Arc<Definition>>>,
    /// The last value of each serial column, by table and column. A rollback does not reset it.
    sequences: BTreeMap<(String, String), i64>,
    last_transaction: i64,
    last_unique_number: i64,
}

type Tables = BTreeMap<String, Arc<Table>>;

/// A committed change of one row. Without `before` and `after`, the table was truncated.
#[derive(PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    /// The log sequence number. It counts the changes, from 1.
    pub lsn: i64,
    pub transaction: i64,
    pub commit_millis: i64,
    pub before: Option<Row>,
    pub after: Option<Row>,
    definition: usize,
}

/// Changes that others do not see yet.
#[derive(Clone)]
pub struct Transaction {
    tables: Tables,
    writes: Vec<(Arc<Definition>, Write)>,
    started: WallTime,
}

/// The old and the new row, each with its key.
#[derive(Clone, Default)]
struct Write {
    before: Option<(Row, Row)>,
    after: Option<(Row, Row)>,
}

shore_base::message_error! {
    /// Why a statement failed, in PostgreSQL's words if it has the same error.
    pub struct SqlError;
}

const CONFLICT: &str = "could not serialize access due to concurrent update";

impl Database {
    /// Runs statements in a session of their own. If one fails, none has an effect.
    pub fn execute(&mut self, statements: &str, now: WallTime) -> Result<(), SqlError> {
        let mut changed = self.clone();
        let mut session = Session::default();
        let mut rest = statements;
        while !rest.is_empty() {
            let statement;
            (statement, rest) = split_statement(rest).unwrap_or((rest, ""));
            if let Outcome::Rows(..) = session.execute(&mut changed, statement, now)? {
                return Err("an action returns no rows; use psql in the page, shore.query() or POST /query".into());
            }
        }
        if session.is_in_transaction() {
            return Err("the transaction does not end; add COMMIT or ROLLBACK".into());
        }
        *self = changed;
        Ok(())
    }

    /// The tables, in the order of their names.
    pub fn tables(&self) -> impl Iterator<Item = &Table> {
        self.tables.values().map(|table| &**table)
    }

    /// Finds a table.
    pub fn table(&self, name: &str) -> Result<&Arc<Table>, SqlError> {
        find_table(&self.tables, name)
    }

    /// The log sequence number of the last change, or 0.
    pub fn last_lsn(&self) -> i64 {
        self.log.back().map_or(0, |change| change.lsn)
    }

    /// The id of the last committed transaction, or 0.
    pub fn last_transaction(&self) -> i64 {
        self.last_transaction
    }

    /// The changes after `lsn`, each with the definition that its table had. `None` if the log has dropped some of
    /// them, or has not reached `lsn`.
    pub fn changes_after(&self, lsn: i64) -> Option<impl Iterator<Item = (&Arc<Definition>, &Change)>> {
        let count = usize::try_from(self.last_lsn().checked_sub(lsn)?).ok()?;
        let changes = self.log.range(self.log.len().checked_sub(count)?..);
        Some(changes.map(|change| (&self.definitions[change.definition], &**change)))
    }

    /// Begins a transaction.
    pub fn begin(&self, now: WallTime) -> Transaction {
        Transaction { tables: self.tables.clone(), writes: Vec::new(), started: now }
    }

    /// Applies all changes of a transaction, or none.
    pub fn commit(&mut self, transaction: Transaction, now: WallTime) -> Result<(), SqlError> {
        if transaction.writes.is_empty() {
            return Ok(());
        }
        let mut tables = self.tables.clone();
        for (definition, write) in &transaction.writes {
            apply(&mut tables, definition, write)?;
        }
        self.tables = tables;
        self.last_transaction += 1;
        for (definition, write) in transaction.writes {
            let change = Change {
                lsn: self.last_lsn() + 1,
                transaction: self.last_transaction,
                commit_millis: now.as_millis(),
                before: write.before.map(|(_, row)| row),
                after: write.after.map(|(_, row)| row),
                definition: self.index_definition(definition),
            };
            let log = Arc::make_mut(&mut self.log);
            if log.len() == MAX_LOGGED_CHANGES {
                log.pop_front();
            }
            log.push_back(Arc::new(change));
        }
        Ok(())
    }

    fn index_definition(&mut self, definition: Arc<Definition>) -> usize {
        self.definitions.iter().rposition(|known| *known == definition).unwrap_or_else(|| {
            Arc::make_mut(&mut self.definitions).push(definition);
            self.definitions.len() - 1
        })
    }

    /// Adds an empty table.
    pub fn create_table(&mut self, definition: Definition) -> Result<(), SqlError> {
        if self.tables.contains_key(&definition.name) {
            return Err(format!("relation \"{}\" already exists", definition.name).into());
        }
        if self.tables.len() == MAX_TABLES {
            return Err(format!("this database holds at most {MAX_TABLES} tables; drop one").into());
        }
        self.tables.insert(definition.name.clone(), Arc::new(Table::new(definition)?));
        Ok(())
    }

    fn drop_table(&mut self, name: &str) -> Result<(), String> {
        self.tables.remove(name).ok_or_else(|| format!("table \"{name}\" does not exist"))?;
        self.sequences.retain(|(table, _), _| table != name);
        Ok(())
    }

    /// Replaces the definition of a table, but not its primary key. New columns get their defaults. As in PostgreSQL,
    /// the log gets no changes.
    pub fn alter_table(&mut self, definition: Definition, now: WallTime) -> Result<(), SqlError> {
        let old = self.table(&definition.name)?.clone();
        let mut table = Table::new(definition)?;
        for (key, row) in &old.rows {
            let old_value = |column: &Column| Some(row[old.definition.position(&column.name)?].clone());
            let values = table.definition.columns.iter().map(old_value).collect();
            let row = self.complete_row(&table.definition, values, now)?;
            table.insert(key, &row)?;
        }
        self.tables.insert(table.definition.name.clone(), Arc::new(table));
        Ok(())
    }

    /// Converts values to the types of their columns, and replaces the missing ones by defaults.
    fn complete_row(&mut self, table: &Definition, values: Vec<Option<Datum>>, now: WallTime) -> Result<Row, String> {
        // A value of the wrong type must not use up a serial number.
        for (column, value) in table.columns.iter().zip(&values) {
            column.convert(value.clone().unwrap_or(Datum::Null))?;
        }
        let mut row = Vec::new();
        for (column, value) in table.columns.iter().zip(values) {
            let value = value.unwrap_or_else(|| match &column.default {
                ColumnDefault::Value(value) => value.clone(),
                ColumnDefault::Now => Datum::at(now),
                ColumnDefault::RandomUuid => self.random_uuid(now),
                ColumnDefault::Serial => {
                    let last = self.sequences.entry((table.name.clone(), column.name.clone())).or_default();
                    *last += 1;
                    Datum::Integer(*last)
                }
            });
            row.push(column.convert(value)?);
        }
        Ok(row.into())
    }

    fn unique_number(&mut self) -> i64 {
        self.last_unique_number += 1;
        self.last_unique_number
    }

    /// The time keeps a database that was restored from a dump from repeating its UUIDs.
    fn random_uuid(&mut self, now: WallTime) -> Datum {
        let mut random = shore_base::Random::stream(self.unique_number() as u64, &now.as_millis().to_string());
        let digit = |pattern| match pattern {
            'x' => char::from_digit(random.below(16) as u32, 16).expect("it is below 16"),
            fixed => fixed,
        };
        let text: String = "xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx".chars().map(digit).collect();
        Datum::Text(text.into())
    }
}

impl Transaction {
    /// Inserts a row, or updates the row with `key`. There is a value for each column; `None` is its default.
    pub fn put(
        &mut self,
        database: &mut Database,
        table: &str,
        key: Option<&Row>,
        values: Vec<Option<Datum>>,
    ) -> Result<(), SqlError> {
        let definition = self.table(table)?.definition.clone();
        let row = database.complete_row(&definition, values, self.started)?;
        let new_key = match key {
            _ if !definition.primary_key.is_empty() => definition.key_of(&row),
            Some(key) => key.clone(),
            None => [Datum::Integer(database.unique_number())].into(),
        };
        self.write(table, key, Some((new_key, row)))
    }

    /// Deletes the row with `key`, which must exist.
    pub fn delete(&mut self, table: &str, key: &Row) -> Result<(), SqlError> {
        self.write(table, Some(key), None)
    }

    /// Finds a table, with the changes of this transaction.
    pub fn table(&self, name: &str) -> Result<&Arc<Table>, SqlError> {
        find_table(&self.tables, name)
    }

    fn write(&mut self, table: &str, key: Option<&Row>, after: Option<(Row, Row)>) -> Result<(), SqlError> {
        if self.writes.len() == MAX_LOGGED_CHANGES {
            return Err(
                format!("a transaction can make at most {MAX_LOGGED_CHANGES} changes here; commit earlier").into()
            );
        }
        let table = self.table(table)?;
        let definition = table.definition.clone();
        let write = Write { before: key.map(|key| (key.clone(), table.rows[key].clone())), after };
        apply(&mut self.tables, &definition, &write)?;
        self.writes.push((definition, write));
        Ok(())
    }
}

fn find_table<'a>(tables: &'a Tables, name: &str) -> Result<&'a Arc<Table>, SqlError> {
    tables.get(name).ok_or_else(|| {
        let elsewhere = tables.keys().find(|known| known.ends_with(&format!(".{name}")));
        let hint = elsewhere.map(|known| format!("\nHINT:  Write {known}, or use SET search_path."));
        format!("relation \"{name}\" does not exist{}", hint.unwrap_or_default()).into()
    })
}

fn apply(tables: &mut Tables, definition: &Arc<Definition>, write: &Write) -> Result<(), String> {
    let total_rows: usize = tables.values().map(|table| table.rows.len()).sum();
    let table = tables.get_mut(&definition.name).filter(|table| table.definition == *definition);
    let table = Arc::make_mut(table.ok_or(CONFLICT)?);
    match &write.before {
        Some((key, row)) => {
            table.remove(key).filter(|removed| removed == row).ok_or(CONFLICT)?;
        }
        None if write.after.is_none() => table.clear(),
        None if total_rows >= MAX_ROWS => {
            return Err(format!("this database holds at most {MAX_ROWS} rows; delete some"));
        }
        None => {}
    }
    match &write.after {
        Some((key, row)) => table.insert(key, row),
        None => Ok(()),
    }
}
