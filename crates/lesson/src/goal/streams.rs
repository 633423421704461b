//! The facts about Kafka Streams applications.

use std::collections::BTreeMap;

use bytes::Bytes;
use shore_base::SmallSort;
use shore_streams::instance::{Role, Status};
use shore_streams::task::{Failure, Row, Task};
use shore_streams::topology::TopicKind;
use shore_streams::{Config, Instance, Settings, TestDriver};

use super::state::{ClusterState, Record};
use super::{Query, Value};

/// `running` only if all instances run.
pub(super) fn status(cluster: &ClusterState, query: &Query) -> Value {
    Value::parse(cluster.instances(&query.argument).map(Instance::status).max_by_key(|it| *it != Status::Running))
}

/// Lets a task check what the learner's code does, however it is written.
pub(super) fn outputs(cluster: &ClusterState, query: &Query) -> Value {
    let values = query.option("values").unwrap_or_default().split('+');
    let instance = cluster.instances(&query.argument).last();
    let text = match instance.map(|instance| run_examples(&instance.settings, values)) {
        Some(Ok(outputs)) if !outputs.is_empty() => outputs.join(" then "),
        Some(Err(failure)) => match failure.exception.position {
            Some(position) => format!("an error in line {}", position.line),
            None => "an error".to_owned(),
        },
        _ => "nothing".to_owned(),
    };
    Value::parse(Some(text))
}

fn run_examples<'a>(settings: &Settings, values: impl Iterator<Item = &'a str>) -> Result<Vec<String>, Box<Failure>> {
    const MAX_OUTPUTS: usize = 10;
    // The application's exception handlers could hide a mistake.
    let config = Config::new(&settings.application_id, &BTreeMap::new()).expect("an instance has this id");
    let mut driver = TestDriver::new(&settings.source, config).map_err(Failure::from)?;
    // Facts are evaluated many times per second.
    driver.max_work = 100_000;
    let Some(input) = driver.topology.external_inputs().next() else { return Ok(Vec::new()) };
    for value in values {
        let value = Some(value.to_owned().into());
        driver.pipe(input, shore_client::Record { key: Some("alice".into()), value, ..Default::default() })?;
    }
    let topics = driver.topology.topics.iter().zip(&driver.outputs);
    let external = topics.filter(|(topic, _)| topic.kind == TopicKind::External);
    let outputs = external.flat_map(|(topic, records)| {
        records.iter().flat_map(|record| topic.serdes.value.deserialize(record.value.as_deref()))
    });
    Ok(outputs.take(MAX_OUTPUTS).map(|value| value.to_string()).collect())
}

/// Numbers are added up. Of other values, the last one counts.
pub(super) fn stored(cluster: &ClusterState, query: &Query) -> Value {
    let values: Vec<String> = rows(cluster, query).iter().map(|row| row.value.to_string()).collect();
    let sum: Result<f64, _> = values.iter().map(|value| value.parse::<f64>()).sum();
    // The sum of no numbers is -0.
    sum.map_or_else(|_| Value::parse(values.last()), |sum| Value::Number(sum + 0.0))
}

pub(super) fn rows(cluster: &ClusterState, query: &Query) -> Vec<Row> {
    let mut rows = Vec::new();
    for instance in cluster.instances(&query.argument) {
        for (id, store) in tasks(instance, Role::Running).flat_map(|task| &task.stores) {
            let spec = &instance.topology.stores[*id];
            let entries = store.with_prefix(Bytes::new());
            rows.extend(entries.filter_map(|(key, entry)| spec.decode(key, Some(&entry.value)).ok()));
        }
    }
    rows.retain(|row| query.option("key").is_none_or(|key| row.key.to_string() == key));
    rows
}

pub(super) fn dropped(cluster: &ClusterState, query: &Query) -> Value {
    let running = cluster.instances(&query.argument).flat_map(|instance| tasks(instance, Role::Running));
    Value::count(running.flat_map(|task| task.nodes.values()).map(|node| node.dropped).sum::<u64>())
}

pub(super) fn standbys(cluster: &ClusterState, query: &Query) -> Value {
    let ready = cluster.instances(&query.argument).flat_map(|instance| {
        let standbys = instance.tasks.iter().filter(|(_, assigned)| assigned.role == Role::Standby);
        standbys.map(|(id, _)| instance.progress(*id)).filter(|progress| progress.is_caught_up())
    });
    Value::count(ready.count())
}

pub(super) fn promoted(cluster: &ClusterState, query: &Query) -> Value {
    let all = cluster.instances(&query.argument).flat_map(|instance| instance.tasks.values());
    Value::count(all.filter(|assigned| assigned.role == Role::Running && assigned.was_standby).count())
}

fn tasks(instance: &Instance, role: Role) -> impl Iterator<Item = &Task> {
    instance.tasks.values().filter(move |assigned| assigned.role == role).map(|assigned| &assigned.task)
}

/// Compares the last value of each key in a topic with that of the reference solution, which gets all inputs in the
/// order of their timestamps and has no faults. Returns a sentence for each difference.
pub(super) fn deviations(cluster: &ClusterState, query: &Query) -> Vec<String> {
    let text =
        |bytes: &Option<Bytes>| bytes.as_ref().map_or("null".to_owned(), |bytes| bytes.escape_ascii().to_string());
    let mut values: BTreeMap<String, [Option<String>; 2]> = BTreeMap::new();
    let Some(reference) = reference_output(cluster, &query.argument) else {
        return vec![format!("the reference solution fails, or does not write to `{}`", query.argument)];
    };
    for record in reference {
        values.entry(text(&record.key)).or_default()[0] = Some(text(&record.value));
    }
    for record in cluster.records(&query.argument).iter().filter(|record| record.is_committed()) {
        values.entry(text(&record.key)).or_default()[1] = Some(text(&record.value));
    }
    let is_binary = |escaped: &str| escaped.contains("\\x00");
    let wants_extra = query.option("extra").is_some();
    let describe = |(key, values): (String, [Option<String>; 2])| match values {
        [None, _] if wants_extra => Some(format!("`{key}` should have no result")),
        _ if wants_extra => None,
        [Some(_), None] => Some(format!("`{key}` has no result")),
        [Some(expected), Some(actual)] if is_binary(&actual) && !is_binary(&expected) => {
            Some(format!("`{key}` has a binary value instead of the text `{expected}`"))
        }
        [Some(expected), Some(actual)] if expected != actual => {
            Some(format!("`{key}` has the value `{actual}` instead of `{expected}`"))
        }
        _ => None,
    };
    values.into_iter().filter_map(describe).collect()
}

fn reference_output(cluster: &ClusterState, topic: &str) -> Option<Vec<shore_client::Record>> {
    let reference = cluster.history.reference.as_ref()?;
    let (topology, config) = reference.compile().ok()?;
    let mut driver = TestDriver::new(&reference.source, config).ok()?;
    let mut inputs = Vec::new();
    for id in topology.external_inputs() {
        inputs.extend(cluster.records(&topology.topics[id].name).into_iter().map(|record| (id, record)));
    }
    inputs.small_sort_by_key(|(_, record)| record.timestamp);
    for (id, Record { key, value, timestamp, .. }) in inputs {
        driver.pipe(id, shore_client::Record { key, value, timestamp, ..Default::default() }).ok()?;
    }
    Some(driver.outputs.swap_remove(topology.find_topic(topic)?))
}
