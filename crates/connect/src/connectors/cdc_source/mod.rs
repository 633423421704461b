//! Change data capture, as Debezium's connector for PostgreSQL does it: a snapshot of the tables, and then their log.

mod events;

use std::rc::Rc;
use std::sync::Arc;

use regex_lite::Regex;
use shore_app::external::External;
use shore_app::external::database::{Change, Database, Definition, Row};
use shore_base::{Duration, Random};

use self::events::{Event, EventFormat, Origin};
use super::{MAX_BATCH, Source, SourceContext, SourceRecord, System, check_offset_field};
use crate::config::Reader;
use crate::data::{Data, Record, Value, object};
use crate::error::{Error, Result};

pub(super) const VERSION: &str = "3.7.1.Final";

#[derive(Clone)]
struct CdcSource {
    format: Rc<EventFormat>,
    tables: NameFilter,
    schemas: NameFilter,
    snapshot_mode: &'static str,
    skipped_operations: String,
    has_tombstones: bool,
    poll_interval: Duration,
    run_id: String,
    /// The last change that was read, or that the snapshot contains. `None` before the first poll.
    lsn: Option<i64>,
    snapshot: Option<Snapshot>,
}

#[derive(Clone)]
struct Snapshot {
    rows: Rc<[(Arc<Definition>, Row)]>,
    next: usize,
    origin: Origin,
}

/// The configs `X.include.list` and `X.exclude.list`.
#[derive(Clone)]
struct NameFilter {
    include: Option<Regex>,
    exclude: Option<Regex>,
}

pub(super) fn read(config: &mut Reader) -> Box<dyn Source> {
    config.within("database", |config| config.accept(&["hostname", "port", "user", "password"]));
    config.accept(&["plugin.name", "slot.name", "publication.name"]);
    config.reject(&["message.key.columns"], "use the transform ValueToKey");
    config.reject(
        &["table.whitelist", "schema.whitelist", "table.blacklist", "schema.blacklist"],
        "since Debezium 2, the names end with include.list and exclude.list",
    );
    Box::new(CdcSource {
        format: Rc::new(EventFormat::read(config)),
        tables: NameFilter::read(config, "table"),
        schemas: NameFilter::read(config, "schema"),
        snapshot_mode: config.choice("snapshot.mode", &["initial", "always", "initial_only", "no_data", "when_needed"]),
        skipped_operations: config.text("skipped.operations", "t"),
        has_tombstones: config.flag("tombstones.on.delete", true),
        poll_interval: config.interval("poll.interval.ms", 500),
        run_id: String::new(),
        lsn: None,
        snapshot: None,
    })
}

impl Source for CdcSource {
    fn poll(&mut self, context: &mut SourceContext<'_>) -> Result<(Vec<SourceRecord>, Option<Duration>)> {
        let previous = self.lsn;
        let lsn = self.lsn.unwrap_or_else(|| self.start(context));
        self.lsn = Some(lsn);
        let now = context.clock.wall.as_millis();
        let database = &context.external.stores.database;
        let mut records = match self.snapshot.take() {
            Some(snapshot) => self.read_snapshot(snapshot, now),
            None if self.snapshot_mode == "initial_only" => Vec::new(),
            None => self.read_log(database, lsn, now)?,
        };
        let headers = [
            ("connectorLogicalName", &*self.format.prefix),
            ("taskId", "0"),
            ("connectorName", "postgresql"),
            ("runId", &self.run_id),
        ];
        for record in records.iter_mut().filter_map(|polled| polled.record.as_mut()) {
            for (name, value) in headers {
                record.add_header(&format!("__debezium.context.{name}"), &Data::schemaless(value));
            }
        }
        // This does the job of a replication slot: the next task must continue here, even if there was no event.
        let is_stored = (context.offset_of)(&self.partition()).get("lsn").as_int() == self.lsn;
        if records.is_empty() && self.lsn != previous && !is_stored {
            records
                .push(SourceRecord { record: None, position: Some((self.partition(), object! { "lsn": self.lsn })) });
        }
        let is_idle = records.is_empty();
        Ok((records, Some(if is_idle { self.poll_interval } else { Duration::ZERO })))
    }

    fn check_offset(&self, offset: &Value) -> Result<(), String> {
        check_offset_field(offset, "lsn")
    }

    fn systems(&self, external: &External) -> Vec<System> {
        let tables = external.stores.database.tables().filter(|table| self.captures(&table.definition));
        tables.map(|table| System::Table(table.definition.name.clone())).collect()
    }
}

impl CdcSource {
    /// Takes a snapshot if one is needed. Returns the position after which the log is read.
    fn start(&mut self, context: &mut SourceContext<'_>) -> i64 {
        let database = &mut context.external.stores.database;
        database.has_publication = true;
        self.run_id = format!("{:016x}", Random::stream(context.clock.now.as_micros(), &self.format.prefix).next_u64());
        let offset = (context.offset_of)(&self.partition());
        let is_interrupted = *offset.get("snapshot_completed") == Value::Boolean(false);
        match (self.snapshot_mode, offset.get("lsn").as_int().filter(|_| !is_interrupted)) {
            ("no_data", None) => return database.last_lsn(),
            ("always", _) | (_, None) => {}
            ("when_needed", Some(lsn)) if database.changes_after(lsn).is_none() => {}
            (_, Some(lsn)) => return lsn,
        }
        let tables = database.tables().filter(|table| self.captures(&table.definition));
        let rows = tables.flat_map(|table| table.rows.values().map(|row| (table.definition.clone(), row.clone())));
        let origin = Origin {
            lsn: database.last_lsn(),
            transaction: database.last_transaction(),
            millis: context.clock.wall.as_millis(),
        };
        self.snapshot = Some(Snapshot { rows: rows.collect(), next: 0, origin });
        origin.lsn
    }

    fn read_snapshot(&mut self, snapshot: Snapshot, now: i64) -> Vec<SourceRecord> {
        let Snapshot { ref rows, next, origin } = snapshot;
        let mut records = Vec::new();
        for (index, (table, row)) in rows.iter().enumerate().skip(next).take(MAX_BATCH) {
            let is_last = index + 1 == rows.len();
            let marker = match index {
                _ if is_last => "last",
                _ if rows[index + 1].0 != *table => "last_in_data_collection",
                0 => "first",
                _ if rows[index - 1].0 != *table => "first_in_data_collection",
                _ => "true",
            };
            let event = Event { table, origin, now, marker, operation: "r", before: None, after: Some(row) };
            let offset = origin.add_to(object! { "last_snapshot_record": is_last });
            let offset = offset.with("snapshot", "INITIAL").with("snapshot_completed", is_last);
            records.push(SourceRecord {
                record: Some(self.format.record(event)),
                position: Some((self.partition(), offset)),
            });
        }
        if next + MAX_BATCH < rows.len() {
            self.snapshot = Some(Snapshot { next: next + MAX_BATCH, ..snapshot });
        }
        records
    }

    fn read_log(&mut self, database: &Database, after: i64, now: i64) -> Result<Vec<SourceRecord>> {
        let changes = database.changes_after(after).ok_or_else(|| {
            Error::connect(format!(
                "The log of the database does not have the changes after {after}. Set snapshot.mode to when_needed."
            ))
        })?;
        let mut records = Vec::new();
        for (table, change) in changes.take(MAX_BATCH) {
            self.lsn = Some(change.lsn);
            if self.captures(table) {
                records.extend(self.read_change(table, change, now));
            }
        }
        Ok(records)
    }

    fn read_change(&self, table: &Definition, change: &Change, now: i64) -> Vec<SourceRecord> {
        let (operation, statement) = match (&change.before, &change.after) {
            (None, Some(_)) => ("c", "INSERT"),
            (Some(_), Some(_)) => ("u", "UPDATE"),
            (Some(_), None) => ("d", "DELETE"),
            (None, None) => ("t", "TRUNCATE"),
        };
        if self.skipped_operations.split(',').any(|skipped| skipped.trim() == operation) {
            return Vec::new();
        }
        let origin = Origin { lsn: change.lsn, transaction: change.transaction, millis: change.commit_millis };
        let event = Event {
            table,
            origin,
            now,
            marker: "false",
            operation,
            before: change.before.as_ref(),
            after: change.after.as_ref(),
        };
        let records = match event.before.zip(event.after) {
            Some((before, after)) if table.key_of(before) != table.key_of(after) => {
                let mut deletion = self.format.record(Event { operation: "d", after: None, ..event });
                let mut creation = self.format.record(Event { operation: "c", before: None, ..event });
                deletion.add_header("__debezium.newkey", &creation.key);
                creation.add_header("__debezium.oldkey", &deletion.key);
                [self.with_tombstone(deletion), vec![creation]].concat()
            }
            _ if operation == "d" => self.with_tombstone(self.format.record(event)),
            _ => vec![self.format.record(event)],
        };
        let mut records: Vec<_> =
            records.into_iter().map(|record| SourceRecord { record: Some(record), position: None }).collect();
        // A task that continues after this change must find all of its records in Kafka.
        if let Some(last) = records.last_mut() {
            let offset =
                origin.add_to(object! { "lsn_proc": change.lsn, "lsn_events_processed": 1, "messageType": statement });
            last.position = Some((self.partition(), offset));
        }
        records
    }

    fn with_tombstone(&self, deletion: Record) -> Vec<Record> {
        let tombstone = self.has_tombstones.then(|| Record { value: Data::default(), ..deletion.clone() });
        [deletion].into_iter().chain(tombstone).collect()
    }

    fn captures(&self, table: &Definition) -> bool {
        let (schema, _) = table.split_name();
        self.schemas.accepts(schema) && self.tables.accepts(&table.qualified_name())
    }

    fn partition(&self) -> Value {
        object! { "server": &self.format.prefix }
    }
}

impl NameFilter {
    fn read(config: &mut Reader, what: &str) -> Self {
        config.within(what, |config| Self {
            include: config.regex_list("include.list"),
            exclude: config.regex_list("exclude.list"),
        })
    }

    fn accepts(&self, name: &str) -> bool {
        let matches = |regex: &Regex| regex.is_match(name);
        self.include.as_ref().is_none_or(matches) && !self.exclude.as_ref().is_some_and(matches)
    }
}
