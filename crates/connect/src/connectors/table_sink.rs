//! Writes records to tables, like Confluent's JDBC sink.

use shore_app::Clock;
use shore_app::external::External;
use shore_app::external::database::{Column, ColumnDefault, Database, Datum, Definition, Row, SqlError, Transaction};
use shore_base::Duration;

use super::columns::to_column;
use super::{Sink, System};
use crate::config::{MAX_INT, Reader};
use crate::data::{Data, Fields, Kind, Record, fields};
use crate::error::{Error, Result};

#[derive(Clone)]
struct TableSink {
    name_format: String,
    insert_mode: &'static str,
    key_mode: &'static str,
    key_fields: Vec<String>,
    whitelist: Vec<String>,
    deletes: bool,
    creates_tables: bool,
    adds_columns: bool,
    retries: (u32, Duration),
}

/// The row that one record writes or deletes.
struct Write {
    /// Has the columns of the record.
    table: Definition,
    values: Vec<Datum>,
    is_deletion: bool,
}

pub(super) fn read(config: &mut Reader) -> Box<dyn Sink> {
    config.require("connection.url").accept(&["connection.user", "connection.password"]);
    let sink = TableSink {
        name_format: config.text("table.name.format", "${topic}"),
        insert_mode: config.choice("insert.mode", &["insert", "upsert", "update"]),
        key_mode: config.choice("pk.mode", &["none", "kafka", "record_key", "record_value"]),
        key_fields: config.list("pk.fields"),
        whitelist: config.list("fields.whitelist"),
        deletes: config.flag("delete.enabled", false),
        creates_tables: config.flag("auto.create", false),
        adds_columns: config.flag("auto.evolve", false),
        retries: (config.number("max.retries", 10, 0..=MAX_INT) as u32, config.interval("retry.backoff.ms", 3_000)),
    };
    if sink.key_mode == "kafka" {
        config.reject(&["pk.fields"], "with pk.mode=kafka, the columns have fixed names");
    }
    if sink.deletes && sink.key_mode != "record_key" {
        config.invalid("pk.mode", "delete.enabled needs record_key, because a tombstone has no value");
    }
    if sink.insert_mode != "insert" && sink.key_mode == "none" {
        config.invalid(
            "pk.mode",
            &format!("The insert.mode {} needs a key; use record_key or record_value", sink.insert_mode),
        );
    }
    Box::new(sink)
}

impl Sink for TableSink {
    fn put(&mut self, records: &[Record], external: &mut External, clock: Clock) -> Result<()> {
        let writes = records.iter().map(|record| self.plan(record)).collect::<Result<Vec<_>>>()?;
        let result = self.execute(&writes, &mut external.stores.database, clock);
        result.map_err(|message| Error::new("java.sql.SQLException", message).retriable_if(true))
    }

    fn retries(&self) -> (u32, Duration) {
        self.retries
    }

    fn system(&self, topic: &str) -> Option<System> {
        Some(System::Table(self.table_name(topic)))
    }
}

impl TableSink {
    fn table_name(&self, topic: &str) -> String {
        let name = self.name_format.replace("${topic}", topic);
        name.strip_prefix("public.").unwrap_or(&name).to_owned()
    }

    fn plan(&self, record: &Record) -> Result<Write> {
        let is_deletion = record.value.is_null();
        if is_deletion && !self.deletes {
            return Err(Error::connect(
                "The record is a tombstone. Set delete.enabled to true, or drop tombstones with a Filter.",
            ));
        }
        if !is_deletion && !record.value.is_struct() {
            return Err(Error::connect(format!(
                "The value must be a Struct with a schema, but it is a {}. Use Avro, or JSON with schemas.enable.",
                record.value.java_class()
            )));
        }
        let mut fields = self.key_of(record)?;
        let primary_key: Vec<String> = fields.iter().map(|(name, _)| name.to_string()).collect();
        let is_written =
            |name: &String| !primary_key.contains(name) && (self.whitelist.is_empty() || self.whitelist.contains(name));
        if !is_deletion {
            fields.extend(record.value.fields().into_iter().filter(|(name, _)| is_written(&name.to_string())));
        }
        let mut table = Definition { name: self.table_name(&record.topic), primary_key, ..Definition::default() };
        // Dropping the first part of Debezium's topic would write each change back into the captured table.
        if table.name.matches('.').count() > 1 {
            return Err(Error::connect(format!(
                "\"{}\" would be a table of another database. Set table.name.format to TABLE or SCHEMA.TABLE.",
                table.name
            )));
        }
        let mut values = Vec::new();
        for (name, field) in fields {
            let (column, value) = to_column(&name, &field)?;
            let default = field.schema.as_ref().map(|schema| schema.default.clone()).unwrap_or_default();
            let (_, default) = to_column(&name, &Data { value: default, ..field })?;
            table.columns.push(Column { default: ColumnDefault::Value(default), ..column });
            values.push(value);
        }
        Ok(Write { table, values, is_deletion })
    }

    fn key_of(&self, record: &Record) -> Result<Fields> {
        let source = match (self.key_mode, &record.origin) {
            ("record_key", _) => &record.key,
            ("record_value", _) => &record.value,
            ("kafka", Some((at, offset))) => {
                return Ok(fields! {
                    "__connect_topic": Kind::String.of(&at.topic),
                    "__connect_partition": Kind::Int32.of(at.partition),
                    "__connect_offset": Kind::Int64.of(*offset),
                });
            }
            _ => return Ok(Fields::new()),
        };
        let find = |name: &String| match source.field(name) {
            Some(field) => Ok((name.as_str().into(), field)),
            None => {
                Err(Error::connect(format!("pk.fields names {name}, but the {} has no such field.", self.key_mode)))
            }
        };
        match (source.is_struct(), &self.key_fields[..]) {
            _ if source.is_null() || source.schema.is_none() => {
                Err(Error::connect("pk.mode is record_key, but the key is null or has no schema."))
            }
            (true, []) => Ok(source.fields()),
            (true, names) => names.iter().map(find).collect(),
            (false, [name]) => Ok(vec![(name.as_str().into(), source.clone())]),
            (false, _) => {
                Err(Error::connect("The key is not a Struct, so pk.fields must have one name for its column."))
            }
        }
    }

    fn execute(&self, writes: &[Write], database: &mut Database, clock: Clock) -> Result<(), SqlError> {
        for write in writes.iter().filter(|write| !write.is_deletion) {
            self.prepare_table(&write.table, database, clock)?;
        }
        let mut transaction = database.begin(clock.wall);
        for write in writes {
            // A table that does not exist yet has nothing to delete.
            if database.table(&write.table.name).is_ok() {
                self.apply(write, &mut transaction, database)?;
            }
        }
        database.commit(transaction, clock.wall)
    }

    fn prepare_table(&self, wanted: &Definition, database: &mut Database, clock: Clock) -> Result<(), SqlError> {
        let existing = match database.table(&wanted.name) {
            Ok(table) => table.definition.clone(),
            Err(_) if self.creates_tables => return database.create_table(wanted.clone()),
            Err(_) => {
                return Err(SqlError(format!(
                    "Table \"{}\" is missing. Create it, or set auto.create to true.",
                    wanted.name
                )));
            }
        };
        let missing: Vec<Column> =
            wanted.columns.iter().filter(|column| existing.position(&column.name).is_none()).cloned().collect();
        let Some(first) = missing.first() else { return Ok(()) };
        if !self.adds_columns {
            return Err(SqlError(format!(
                "Table \"{}\" has no column {}. Add it, or set auto.evolve to true.",
                wanted.name, first.name
            )));
        }
        let mut extended = Definition::clone(&existing);
        extended.columns.extend(missing);
        database.alter_table(extended, clock.wall)
    }

    fn apply(&self, write: &Write, transaction: &mut Transaction, database: &mut Database) -> Result<(), SqlError> {
        let table = transaction.table(&write.table.name)?.definition.clone();
        let value_of = |column: &Column| Some(write.values[write.table.position(&column.name)?].clone());
        let values: Vec<Option<Datum>> = table.columns.iter().map(value_of).collect();
        if self.insert_mode == "insert" && !write.is_deletion {
            return transaction.put(database, &table.name, None, values);
        }
        let wanted = &write.table.primary_key;
        if wanted.len() != table.primary_key.len() || !wanted.iter().all(|name| table.primary_key.contains(name)) {
            return Err(SqlError(format!(
                "Table \"{}\" must have the primary key ({}).",
                table.name,
                wanted.join(", ")
            )));
        }
        let key =
            table.key_columns().map(|index| table.columns[index].convert(values[index].clone().unwrap_or(Datum::Null)));
        let key: Row = key.collect::<Result<_, _>>()?;
        match transaction.table(&table.name)?.rows.get(&key) {
            None if write.is_deletion || self.insert_mode == "update" => Ok(()),
            None => transaction.put(database, &table.name, None, values),
            Some(_) if write.is_deletion => transaction.delete(&table.name, &key),
            Some(old) => {
                let values = values.into_iter().zip(&**old).map(|(new, old)| new.or(Some(old.clone()))).collect();
                transaction.put(database, &table.name, Some(&key), values)
            }
        }
    }
}
