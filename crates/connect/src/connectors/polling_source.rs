//! Polls tables for new and changed rows, like Confluent's JDBC source. It sees no deletions, and only the last of
//! several updates between two polls.

use std::collections::VecDeque;
use std::sync::Arc;

use regex_lite::Regex;
use shore_app::external::External;
use shore_app::external::database::{Column, ColumnDefault, Datum, Definition, Row, Table, Type};
use shore_base::{Duration, SmallMap, SmallSort};

use super::columns::to_data;
use super::{MAX_BATCH, Source, SourceContext, SourceRecord, System, check_offset_field};
use crate::config::{MAX_INT, Reader};
use crate::data::{Data, Kind, Record, Value, object};
use crate::error::{Error, Result};

#[derive(Clone)]
struct PollingSource {
    prefix: String,
    whitelist: Vec<String>,
    blacklist: Vec<String>,
    include: Option<Regex>,
    schema: Option<String>,
    /// An empty name stands for the serial column.
    id_column: Option<String>,
    time_column: Option<String>,
    delay_millis: i64,
    rejects_nullable: bool,
    has_plain_numbers: bool,
    poll_interval: Duration,
    /// The position of the last selected row of each table.
    positions: SmallMap<String, Position>,
    selected: VecDeque<(Arc<Definition>, Row, Position)>,
}

/// The time in microseconds and the id, as far as the mode uses them.
type Position = (Option<i64>, Option<i64>);

pub(super) fn read(config: &mut Reader) -> Box<dyn Source> {
    config.require("connection.url").accept(&["connection.user", "connection.password"]);
    config.reject(&["query", "query.suffix", "table.exclude.list"], "select tables with table.whitelist");
    let mode = config.require("mode").choice("mode", &["bulk", "timestamp", "incrementing", "timestamp+incrementing"]);
    Box::new(PollingSource {
        prefix: config.text("topic.prefix", ""),
        whitelist: config.list("table.whitelist"),
        blacklist: config.list("table.blacklist"),
        include: config.regex_list("table.include.list"),
        schema: config.optional("schema.pattern"),
        id_column: mode.contains("incrementing").then(|| config.text("incrementing.column.name", "")),
        time_column: mode.contains("timestamp").then(|| config.required("timestamp.column.name")),
        delay_millis: config.number("timestamp.delay.interval.ms", 0, 0..=MAX_INT),
        rejects_nullable: config.flag("validate.non.null", true),
        has_plain_numbers: config.choice("numeric.mapping", &["none", "best_fit"]) == "best_fit",
        poll_interval: config.interval("poll.interval.ms", 5_000),
        positions: SmallMap::new(),
        selected: VecDeque::new(),
    })
}

impl Source for PollingSource {
    fn poll(&mut self, context: &mut SourceContext<'_>) -> Result<(Vec<SourceRecord>, Option<Duration>)> {
        if self.selected.is_empty() {
            for table in context.external.stores.database.tables() {
                if self.reads(&table.definition) {
                    self.select(table, context)?;
                }
            }
        }
        let mut records = Vec::new();
        while records.len() < MAX_BATCH
            && let Some((table, row, position)) = self.selected.pop_front()
        {
            // A task continues after a position, so only the last of the rows with equal timestamps may have it.
            let is_last =
                self.selected.front().is_none_or(|(next_table, _, next)| (next_table, *next) != (&table, position));
            let position = (is_last && !self.is_bulk()).then(|| (partition_of(&table), write_position(position)));
            records.push(SourceRecord { record: Some(self.record(&table, &row)), position });
        }
        Ok((records, Some(if self.selected.is_empty() { self.poll_interval } else { Duration::ZERO })))
    }

    fn check_offset(&self, offset: &Value) -> Result<(), String> {
        check_offset_field(offset, if self.time_column.is_some() { "timestamp" } else { "incrementing" })
    }

    fn systems(&self, external: &External) -> Vec<System> {
        let tables = external.stores.database.tables().filter(|table| self.reads(&table.definition));
        tables.map(|table| System::Table(table.definition.name.clone())).collect()
    }
}

impl PollingSource {
    fn select(&mut self, table: &Table, context: &SourceContext<'_>) -> Result<()> {
        let definition = &table.definition;
        let is_time = |kind| matches!(kind, Type::Timestamp | Type::TimestampTz);
        let time_index = self.find_column(definition, self.time_column.as_deref(), "timestamp", is_time)?;
        let id_index = self.find_column(definition, self.id_column.as_deref(), "integer", Type::is_integer)?;
        let last = self.positions.get(&definition.name).copied().unwrap_or_else(|| {
            let (time, id) = read_position(&(context.offset_of)(&partition_of(definition)));
            // The mode may have changed.
            (time_index.and(time), id_index.and(id))
        });
        let end_micros = (context.clock.wall.as_millis() - self.delay_millis) * 1_000;
        let mut rows = Vec::new();
        for row in table.rows.values() {
            let number = |index: usize| match row[index] {
                Datum::Integer(number) | Datum::Time(number, _) => Some(number),
                _ => None,
            };
            let time = time_index.and_then(number);
            let position = (time, id_index.and_then(number));
            let is_old_enough = time_index.is_none() || time.is_some_and(|time| time < end_micros);
            if self.is_bulk() || (position > last && is_old_enough) {
                rows.push((definition.clone(), row.clone(), position));
            }
        }
        rows.small_sort_by_key(|(.., position)| *position);
        self.positions.insert(definition.name.clone(), rows.last().map_or(last, |(.., position)| *position));
        self.selected.extend(rows);
        Ok(())
    }

    fn find_column(
        &self,
        table: &Definition,
        name: Option<&str>,
        kind: &str,
        fits: fn(Type) -> bool,
    ) -> Result<Option<usize>> {
        let Some(name) = name else { return Ok(None) };
        let is_meant =
            |column: &Column| column.name == name || (name.is_empty() && column.default == ColumnDefault::Serial);
        let problem = match table.columns.iter().position(|column| is_meant(column) && fits(column.kind)) {
            Some(index) if table.columns[index].is_required || !self.rejects_nullable => return Ok(Some(index)),
            Some(_) => format!("its column {name} is nullable. Make it NOT NULL, or set validate.non.null to false"),
            None => format!(
                "it has no {kind} column \"{name}\". Name another column, or select tables with table.whitelist"
            ),
        };
        Err(Error::connect(format!("Cannot make incremental queries on {}, because {problem}.", table.name)))
    }

    fn record(&self, table: &Definition, row: &Row) -> Record {
        let field = |(column, datum): (&Column, &Datum)| {
            let data = match (column.kind, datum) {
                _ if !self.has_plain_numbers => to_data(column.kind, datum),
                (Type::Numeric(Some((..19, 0))), _) => Kind::Int64.of(datum.to_string().parse::<i64>().ok()),
                (Type::Numeric(Some((..19, _))), _) => Kind::Float64.of(datum.to_float()),
                _ => to_data(column.kind, datum),
            };
            (column.name.as_str().into(), data.optional_if(!column.is_required))
        };
        let (_, name) = table.split_name();
        let value = Data::structure(table.columns.iter().zip(&**row).map(field).collect()).named(name, None);
        Record { topic: format!("{}{name}", self.prefix), value, ..Record::default() }
    }

    fn reads(&self, table: &Definition) -> bool {
        let (schema, name) = table.split_name();
        let qualified = table.qualified_name();
        // A name can begin with the database.
        let is_meant = |listed: &String| listed == name || format!(".{listed}").ends_with(&format!(".{qualified}"));
        let is_in = |list: &[String]| list.iter().any(is_meant);
        let is_in_schema = self.schema.as_ref().is_none_or(|wanted| wanted == schema);
        let is_included = is_in_schema && self.include.as_ref().is_none_or(|regex| regex.is_match(&qualified));
        is_included && (self.whitelist.is_empty() || is_in(&self.whitelist)) && !is_in(&self.blacklist)
    }

    fn is_bulk(&self) -> bool {
        self.id_column.is_none() && self.time_column.is_none()
    }
}

fn partition_of(table: &Definition) -> Value {
    object! { "protocol": "1", "table": table.qualified_name() }
}

fn write_position((micros, id): Position) -> Value {
    let offset = object! {}.with("timestamp_nanos", micros.map(|micros| micros.rem_euclid(1_000_000) * 1_000));
    offset.with("incrementing", id).with("timestamp", micros.map(|micros| micros.div_euclid(1_000)))
}

fn read_position(offset: &Value) -> Position {
    let below_millis = offset.get("timestamp_nanos").as_int().unwrap_or(0) / 1_000 % 1_000;
    let micros =
        offset.get("timestamp").as_int().map(|millis| millis.saturating_mul(1_000).saturating_add(below_millis));
    (micros, offset.get("incrementing").as_int())
}
