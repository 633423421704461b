//! Connectors, their workers, and the tables, files and buckets that they connect.

use std::collections::BTreeSet;
use std::rc::Rc;

use shore_app::external::HOME;
use shore_app::external::database::{ColumnDefault, Datum, Table};
use shore_base::{Collect, SmallSort};
use shore_connect::{ConnectorView, System, TaskFailure, TaskView, Worker};

use super::Capture;
use crate::message::{
    ConnectWorker, ConnectorNode, Edge, EdgeKind, Health, NodeContent, SystemContent, SystemNode, TableColumn,
    TableRows,
};
use crate::text;

const MAX_ITEMS: usize = 6;
const MAX_LINE_BYTES: usize = 200;

impl Capture<'_> {
    pub(super) fn add_connect(&mut self) {
        let connectors = self.connectors;
        let tables =
            self.world.external().stores.database.tables().map(|table| System::Table(table.definition.name.clone()));
        let mut separate: BTreeSet<System> =
            tables.chain(connectors.iter().flat_map(|it| it.systems.clone())).collect_set();
        for connector in connectors {
            let is_own =
                |system: &&System| connectors.iter().filter(|other| other.systems.contains(system)).count() == 1;
            let attached = connector.systems.first().filter(|system| connector.systems.len() == 1 && is_own(system));
            separate.retain(|system| Some(system) != attached);
            self.add_connector(connector, attached.and_then(|system| self.system(system)));
        }
        for system in &separate {
            if let Some(node) = self.system(system) {
                self.graph.add(node.id.clone(), NodeContent::System(node));
            }
        }
        let workers: Vec<_> = self.world.workers().map(|worker| describe_worker(worker, connectors)).collect();
        let has_storage = self.screen.topics.iter().any(|topic| self.world.is_connect_storage(&topic.name));
        self.flow.workers = (has_storage || !workers.is_empty() || !separate.is_empty()).then_some(workers);
    }

    /// Whether a connector's node or the list of workers stands for this group.
    pub(super) fn is_connect_group(&self, id: &str) -> bool {
        let is_of_sink = self.connectors.iter().any(|connector| connector.group.as_deref() == Some(id));
        let is_of_workers = self.world.workers().any(|worker| worker.settings.group() == Some(id));
        let has_ended = self.screen.groups.iter().any(|group| *group.id == *id && !group.has_plain_consumers());
        is_of_sink || is_of_workers || (id.starts_with("connect-") && has_ended)
    }

    /// A system that only this connector uses is `attached` to it, which saves a layer.
    fn add_connector(&mut self, connector: &ConnectorView, attached: Option<SystemNode>) {
        let id: Rc<str> = format!("connector:{}", connector.name).into();
        let count = sum(connector, |task| task.copied);
        let in_direction =
            |outer: Rc<str>, inner: Rc<str>| if connector.is_source { [outer, inner] } else { [inner, outer] };
        for system in &connector.systems {
            let [from, to] = in_direction(system_id(system), id.clone());
            if attached.is_some() {
                self.flow.edges.push(Edge { path: vec![from, to], kind: EdgeKind::Inner, count });
            } else {
                self.graph.connect(&from, &to, count);
            }
        }
        self.graph.add(id.clone(), NodeContent::Connector(Rc::new(describe_connector(connector)), attached));
        for topic in &connector.topics {
            let [from, to] = in_direction(id.clone(), self.add_topic(topic));
            self.graph.connect(&from, &to, count);
        }
        if let Some(topic) = &connector.dead_letter_topic {
            let topic = self.add_topic(topic);
            self.graph.connect(&id, &topic, sum(connector, |task| task.skipped));
        }
    }

    /// `None` for a table that does not exist.
    fn system(&self, system: &System) -> Option<SystemNode> {
        let external = self.world.external();
        let (total, content) = match system {
            System::Table(name) => {
                let table = external.stores.database.table(name).ok()?;
                (table.rows.len(), SystemContent::Table(Rc::new(describe_table(table))))
            }
            System::File(path) => {
                let content = external.files.by_path.get(path).cloned().unwrap_or_default();
                let all = content.split_inclusive(|byte| *byte == b'\n');
                let lines = last_items(all.clone().map(|line| text::escape(line.trim_ascii_end(), MAX_LINE_BYTES)));
                let is_input = self.connectors.iter().any(|it| it.is_source && it.systems.contains(system));
                (all.count(), SystemContent::File { lines, is_input })
            }
            System::Bucket(name) => {
                let prefix = format!("{name}/");
                let mut objects: Vec<_> = external.stores.objects.list(&prefix).collect();
                objects.small_sort_by_key(|(_, object)| object.modified);
                let mut keys = last_items(objects.iter().map(|(path, _)| path[prefix.len()..].to_owned()));
                keys.small_sort();
                (objects.len(), SystemContent::Bucket(keys))
            }
        };
        let id = system_id(system);
        Some(SystemNode {
            name: id.split_once(':')?.1.to_owned(),
            id,
            omitted: total.saturating_sub(MAX_ITEMS),
            content,
        })
    }
}

fn system_id(system: &System) -> Rc<str> {
    Rc::from(match system {
        System::Table(name) => format!("table:{name}"),
        System::File(path) => format!("file:{}", path.trim_start_matches(&format!("{HOME}/"))),
        System::Bucket(name) => format!("bucket:{name}"),
    })
}

fn describe_connector(connector: &ConnectorView) -> ConnectorNode {
    let state = connector.state();
    let failed = connector.tasks.iter().enumerate().find_map(|(number, task)| Some((number, task.failure.as_ref()?)));
    let retry = connector.tasks.iter().find_map(|task| task.retry_reason.as_ref());
    let counts =
        [(sum(connector, |task| task.buffered as u64), "buffered"), (sum(connector, |task| task.skipped), "skipped")];
    let [buffered, skipped] = counts
        .map(|(count, what)| if count > 0 { format!("{} {what}", text::format_number(count)) } else { String::new() });
    let workers: BTreeSet<&str> = connector.tasks.iter().filter_map(|task| task.worker.as_deref()).collect_set();
    // The source of MirrorMaker is another cluster, and no external system.
    let is_mirror_maker = connector.config.contains_key("source.cluster.alias");
    let (health, activity) = match state {
        "running" if connector.is_source && connector.systems.is_empty() && !is_mirror_maker => {
            (Health::Idle, "finds no table; check its config, or use Run SQL".to_owned())
        }
        "running" => (Health::Running, format!("on {}", Vec::from_iter(workers).join(", "))),
        "unassigned" => (Health::Busy, "waits for a worker".to_owned()),
        "failed" => (Health::Failed, String::new()),
        _ => (Health::Down, state.to_owned()),
    };
    let mut config = connector.config.clone();
    config.remove("name");
    ConnectorNode {
        name: connector.name.clone(),
        is_source: connector.is_source,
        is_paused: connector.target != "RUNNING",
        health,
        summary: text::join_non_empty([&activity, &buffered, &skipped]),
        problem: failed
            .map(|(number, failure)| summarize_failure(number, failure))
            .or(retry.map(|reason| format!("Retrying: {reason}"))),
        trace: failed.map(|(_, failure)| failure.trace.clone()),
        warning: connector.warning.clone(),
        config,
    }
}

fn summarize_failure(task: usize, failure: &TaskFailure) -> String {
    let place = failure.offset.map(|offset| format!(" at offset {offset}")).unwrap_or_default();
    format!("Task {task} failed{place}. {}", failure.root_cause)
}

fn describe_worker(worker: &Worker, connectors: &[ConnectorView]) -> ConnectWorker {
    let name = &worker.settings.name;
    let tasks =
        connectors.iter().flat_map(|connector| &connector.tasks).filter(|task| task.worker.as_ref() == Some(name));
    let (health, status) = match worker.problem() {
        _ if worker.is_assigned() => (Health::Running, text::count(tasks.count(), "task")),
        Some(problem) => (Health::Busy, format!("waits for its topics: {problem}")),
        None => (Health::Busy, "rebalancing".to_owned()),
    };
    ConnectWorker { name: name.as_str().into(), health, status }
}

fn describe_table(table: &Table) -> TableRows {
    let columns = table.definition.columns.iter().map(|column| TableColumn {
        name: column.name.clone(),
        kind: column.kind.to_string(),
        is_key: table.definition.primary_key.contains(&column.name),
        needs_value: column.is_required && column.default == ColumnDefault::Value(Datum::Null),
    });
    let rows =
        table.rows.values().map(|row| row.iter().map(|value| (!value.is_null()).then(|| value.to_string())).collect());
    TableRows { name: table.definition.name.clone(), columns: columns.collect(), rows: last_items(rows) }
}

fn last_items<T>(items: impl DoubleEndedIterator<Item = T>) -> Vec<T> {
    let mut last: Vec<T> = items.rev().take(MAX_ITEMS).collect();
    last.reverse();
    last
}

fn sum(connector: &ConnectorView, count: fn(&TaskView) -> u64) -> i64 {
    connector.tasks.iter().map(count).sum::<u64>() as i64
}
