//! The format of Debezium's change events.

use shore_app::external::database::{Column, ColumnDefault, Datum, Definition, Row, Type};
use shore_base::calendar;

use super::{NameFilter, VERSION};
use crate::config::Reader;
use crate::connectors::columns::to_data;
use crate::data::{Data, Fields, Kind, Record, Value, fields, object};

const SNAPSHOT_MARKERS: &str = "true,first,first_in_data_collection,last_in_data_collection,last,false,incremental";

pub(super) struct EventFormat {
    pub prefix: String,
    database: String,
    columns: NameFilter,
    decimal_mode: &'static str,
    has_connect_times: bool,
    has_avro_names: bool,
}

#[derive(Clone, Copy)]
pub(super) struct Event<'a> {
    pub table: &'a Definition,
    pub operation: &'static str,
    pub before: Option<&'a Row>,
    pub after: Option<&'a Row>,
    pub origin: Origin,
    /// One of [`SNAPSHOT_MARKERS`].
    pub marker: &'static str,
    pub now: i64,
}

/// The position of an event in the database's log.
#[derive(Clone, Copy)]
pub(super) struct Origin {
    pub lsn: i64,
    pub transaction: i64,
    pub millis: i64,
}

impl Origin {
    pub fn add_to(self, offset: Value) -> Value {
        offset.with("lsn", self.lsn).with("txId", self.transaction).with("ts_usec", self.millis * 1_000)
    }
}

impl EventFormat {
    pub fn read(config: &mut Reader) -> Self {
        if config.optional("topic.prefix").is_none() {
            config.fail("topic.prefix", "The 'topic.prefix' value is invalid: A value is required");
            config.reject(&["database.server.name"], "Debezium 2 has renamed it to topic.prefix");
        }
        Self {
            prefix: config.required("topic.prefix"),
            database: config.text("database.dbname", "postgres"),
            columns: NameFilter::read(config, "column"),
            decimal_mode: config.choice("decimal.handling.mode", &["precise", "double", "string"]),
            has_connect_times: config
                .choice("time.precision.mode", &["adaptive", "adaptive_time_microseconds", "connect"])
                == "connect",
            has_avro_names: config.choice("schema.name.adjustment.mode", &["none", "avro"]) == "avro",
        }
    }

    pub fn record(&self, event: Event<'_>) -> Record {
        let Event { table, before, after, now, .. } = event;
        let topic = format!("{}.{}", self.prefix, table.qualified_name());
        let namespace = if self.has_avro_names { topic.replace('-', "_") } else { topic.clone() };
        let key = match after.or(before).filter(|_| !table.primary_key.is_empty()) {
            Some(row) => self.row(table, Some(row), table.key_columns()).named(&format!("{namespace}.Key"), None),
            None => Data::default(),
        };
        let is_included =
            |index: &usize| self.columns.accepts(&format!("{}.{}", table.qualified_name(), table.columns[*index].name));
        let row = |row| {
            self.row(table, row, (0..table.columns.len()).filter(is_included))
                .named(&format!("{namespace}.Value"), None)
        };
        let before = match before {
            Some(row) if table.has_full_identity => Some(row.clone()),
            Some(row) if after.is_none() => Some(keep_only_key(table, row)),
            _ => None,
        };
        let transaction = fields! { "id": Kind::String.of(""), "total_order": Kind::Int64.of(0), "data_collection_order": Kind::Int64.of(0) };
        let envelope = Data::structure(fields! {
            "before": row(before.as_ref()).optional(),
            "after": row(after).optional(),
            "source": self.source(event),
            "transaction": null_struct(transaction).named("event.block", Some(1)).optional(),
            "op": Kind::String.of(event.operation),
            "ts_ms": optional_long(now),
            "ts_us": optional_long(now * 1_000),
            "ts_ns": optional_long(now.saturating_mul(1_000_000)),
        });
        Record { topic, key, value: envelope.named(&format!("{namespace}.Envelope"), Some(2)), ..Record::default() }
    }

    fn source(&self, event: Event<'_>) -> Data {
        let Origin { lsn, transaction, millis } = event.origin;
        let (schema, table) = event.table.split_name();
        let marker = Kind::String.of(event.marker).named("io.debezium.data.Enum", Some(1)).with_schema(|schema| {
            schema.parameters = object! { "allowed": SNAPSHOT_MARKERS };
            schema.default = "false".into();
        });
        let source = Data::structure(fields! {
            "version": Kind::String.of(VERSION),
            "connector": Kind::String.of("postgresql"),
            "name": Kind::String.of(&self.prefix),
            "ts_ms": Kind::Int64.of(millis),
            "snapshot": marker.optional(),
            "db": Kind::String.of(&self.database),
            "sequence": Kind::String.of(format!("[null,\"{lsn}\"]")).optional(),
            "ts_us": optional_long(millis * 1_000),
            "ts_ns": optional_long(millis.saturating_mul(1_000_000)),
            "schema": Kind::String.of(schema),
            "table": Kind::String.of(table),
            "txId": optional_long(transaction),
            "lsn": optional_long(lsn),
            "xmin": optional_long(Value::Null),
            "origin": Kind::String.of(Value::Null).optional(),
            "origin_lsn": optional_long(Value::Null),
        });
        source.named("io.debezium.connector.postgresql.Source", Some(1))
    }

    fn row(&self, table: &Definition, row: Option<&Row>, indexes: impl Iterator<Item = usize>) -> Data {
        let field = |index: usize| {
            let column = &table.columns[index];
            let default = match &column.default {
                ColumnDefault::Value(value) => value.clone(),
                _ => zero_of(column),
            };
            let default = self.value(column.kind, &default).value;
            let data = self.value(column.kind, row.map_or(&Datum::Null, |row| &row[index]));
            (
                column.name.as_str().into(),
                data.optional_if(!column.is_required).with_schema(|schema| schema.default = default),
            )
        };
        let fields = indexes.map(field).collect();
        if row.is_some() { Data::structure(fields) } else { null_struct(fields) }
    }

    fn value(&self, kind: Type, datum: &Datum) -> Data {
        let micros = if let Datum::Time(micros, _) = datum { Some(*micros) } else { None };
        let plain = to_data(kind, datum);
        let (data, name) = match kind {
            Type::Numeric(_) if self.decimal_mode == "double" => return Kind::Float64.of(datum.to_float()),
            Type::Numeric(_) if self.decimal_mode == "string" => return to_data(Type::Text, datum),
            Type::Numeric(Some((precision, scale))) => {
                let parameters =
                    object! { "scale": scale.to_string(), "connect.decimal.precision": precision.to_string() };
                return plain.with_schema(|schema| schema.parameters = parameters);
            }
            Type::TimestampTz => (Kind::String.of(micros.map(format_zoned)), "time.ZonedTimestamp"),
            Type::Timestamp if !self.has_connect_times => (Kind::Int64.of(micros), "time.MicroTimestamp"),
            Type::Date if !self.has_connect_times => (plain, "time.Date"),
            Type::Uuid => (plain, "data.Uuid"),
            Type::Json | Type::Jsonb => (plain, "data.Json"),
            _ => return plain,
        };
        data.named(&format!("io.debezium.{name}"), Some(1))
    }
}

/// By default, PostgreSQL logs only the key of a deleted row. Debezium fills the required columns with zeros.
fn keep_only_key(table: &Definition, row: &Row) -> Row {
    let value = |(column, datum): (&Column, &Datum)| match &column.default {
        _ if table.primary_key.contains(&column.name) => datum.clone(),
        _ if !column.is_required => Datum::Null,
        ColumnDefault::Value(default) if !default.is_null() => default.clone(),
        _ => zero_of(column),
    };
    table.columns.iter().zip(&**row).map(value).collect()
}

fn zero_of(column: &Column) -> Datum {
    match column.kind {
        Type::Boolean => Datum::Boolean(false),
        Type::Date | Type::Timestamp | Type::TimestampTz => Datum::Time(0, column.kind),
        Type::Text | Type::Varchar(_) | Type::Uuid | Type::Json | Type::Jsonb => Datum::Text("".into()),
        _ => column.convert(Datum::Integer(0)).expect("every type of number has a zero"),
    }
}

fn format_zoned(micros: i64) -> String {
    format!("{}{:03}Z", calendar::format(micros.div_euclid(1_000), 'T', '.'), micros.rem_euclid(1_000))
}

fn null_struct(fields: Fields) -> Data {
    Data { value: Value::Null, ..Data::structure(fields) }
}

fn optional_long(value: impl Into<Value>) -> Data {
    Kind::Int64.of(value).optional()
}
