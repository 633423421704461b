//! Facts about record delivery. Most of them cover only the records whose details the ledger still has.

use std::collections::{BTreeMap, BTreeSet};

use shore_base::{Duration, Instant};
use shore_ledger::{Outcome, RATE_WINDOW, RecordEntry, RecordEvent};

use super::state::matches;
use super::{ClusterState, Query, Value};

/// The seconds for which the oldest record of a producer has had no result.
pub(super) fn delay(cluster: &ClusterState, query: &Query) -> Value {
    let records = cluster.ledger.records();
    let is_selected = |producer: &str| matches(&query.argument, producer);
    let pending = records.counts(|stream| is_selected(&stream.producer)).pending;
    let waiting = records
        .newest_first()
        .filter(|(_, entry)| entry.is_pending() && is_selected(&records.stream_of(entry).producer));
    seconds_since_send(cluster, waiting.take(pending as usize).last().map(|(_, entry)| entry))
}

pub(super) fn rate_of_others(cluster: &ClusterState, query: &Query) -> Value {
    let records = cluster.ledger.records();
    let recent = records.newest_first().take_while(|(_, entry)| entry.sent_at + RATE_WINDOW > cluster.world.now());
    let count = recent.filter(|(_, entry)| !matches(&query.argument, &records.stream_of(entry).producer)).count();
    Value::Number((count as f64 / RATE_WINDOW.as_secs_f64()).round())
}

/// The seconds since the oldest record that a group has not handled was sent.
pub(super) fn age(cluster: &ClusterState, query: &Query) -> Value {
    seconds_since_send(cluster, unhandled(cluster, query).last())
}

/// The partition of the record that [`age`] measures.
pub(super) fn slowest_partition(cluster: &ClusterState, query: &Query) -> Value {
    Value::parse(unhandled(cluster, query).last().and_then(|entry| entry.partition))
}

pub(super) fn count_unhandled(cluster: &ClusterState, query: &Query) -> Value {
    let Ok(seconds) = query.option("older").unwrap_or("0").parse() else { return Value::parse(None::<u64>) };
    let is_old = |entry: &&RecordEntry| cluster.world.now().since(entry.sent_at) >= Duration::from_secs(seconds);
    Value::count(unhandled(cluster, query).filter(is_old).count())
}

pub(super) fn count_reordered(cluster: &ClusterState, query: &Query) -> Value {
    Value::count(reordered(cluster, query).len())
}

pub(super) fn first_reordered(cluster: &ClusterState, query: &Query) -> Value {
    let describe = |entry: &RecordEntry| {
        let key = String::from_utf8_lossy(key_of(entry)?);
        let (offset, _) = entry.appends().next()?;
        Some(format!("{key} (partition {}, offset {offset})", entry.partition?))
    };
    Value::parse(reordered(cluster, query).pop().and_then(describe))
}

/// The records that a group has handled after a newer one with the same key, newest first.
fn reordered<'a>(cluster: &'a ClusterState, query: &'a Query) -> Vec<&'a RecordEntry> {
    let mut earliest_of_newer = BTreeMap::new();
    let mut found = Vec::new();
    for entry in sent_to_topic(cluster, query) {
        let (Some(key), Some(at)) = (key_of(entry), handled_at(entry, query)) else { continue };
        // The records of one poll have the same time, and are handled by offset.
        let position = (at, entry.appends().next());
        let earliest = earliest_of_newer.entry(key).or_insert(position);
        if position > *earliest {
            found.push(entry);
        }
        *earliest = position.min(*earliest);
    }
    found
}

pub(super) fn count_skipped(cluster: &ClusterState, query: &Query) -> Value {
    let mut read_partitions = BTreeSet::new();
    let mut count = 0;
    for entry in sent_to_topic(cluster, query).filter(|entry| entry.is_in_log()) {
        if handled_at(entry, query).is_some() {
            read_partitions.insert(entry.partition);
        } else if read_partitions.contains(&entry.partition) {
            count += 1;
        }
    }
    Value::count(count)
}

pub(super) fn count_rehandled(cluster: &ClusterState, query: &Query) -> Value {
    let is_recent = |at: Instant| cluster.world.now().since(at) < Duration::from_secs(15);

    let is_rehandled = |entry: &&RecordEntry| {
        let events = entry.details.iter().flat_map(|details| &details.events);
        events.filter(|(_, event)| is_handled_by_group(event, query)).skip(1).any(|(at, _)| is_recent(*at))
    };
    Value::count(sent_to_topic(cluster, query).filter(is_rehandled).count())
}

pub(super) fn skew(cluster: &ClusterState, query: &Query) -> Value {
    let mut counts = BTreeMap::<i32, u64>::new();
    for partition in sent_to_topic(cluster, query).filter_map(|entry| entry.partition).take(100) {
        *counts.entry(partition).or_default() += 1;
    }
    let total: u64 = counts.values().sum();
    Value::count(counts.into_values().max().map_or(0, |busiest| busiest * 100 / total))
}

/// Counts the keys whose newest record with a result is not in the log.
pub(super) fn count_missing_keys(cluster: &ClusterState, query: &Query) -> Value {
    let mut newest = BTreeMap::new();
    for entry in sent_to_topic(cluster, query).filter(|entry| entry.outcome() != Outcome::Sending) {
        if let Some(key) = key_of(entry) {
            newest.entry(key).or_insert(entry);
        }
    }
    Value::count(newest.values().filter(|entry| !entry.is_in_log()).count())
}

/// Newest first.
fn sent_to_topic<'a>(cluster: &'a ClusterState, query: &'a Query) -> impl Iterator<Item = &'a RecordEntry> {
    let records = cluster.ledger.records();
    let detailed = records.newest_first().map(|(_, entry)| entry).take_while(|entry| entry.details.is_some());
    let producer = query.option("by").unwrap_or("*");
    let must_be_stored = query.option("stored").is_some();
    detailed.filter(move |entry| {
        let stream = records.stream_of(entry);
        let is_selected = *stream.topic == *query.argument && matches(producer, &stream.producer);
        is_selected && (entry.is_in_log() || !must_be_stored)
    })
}

fn unhandled<'a>(cluster: &'a ClusterState, query: &'a Query) -> impl Iterator<Item = &'a RecordEntry> {
    sent_to_topic(cluster, query).filter(|entry| handled_at(entry, query).is_none())
}

/// When the group of the query first received a record, without crashing during its work on it.
fn handled_at(entry: &RecordEntry, query: &Query) -> Option<Instant> {
    let mut first = None;
    for (at, event) in &entry.details.as_ref()?.events {
        match event {
            RecordEvent::Handled { consumer, .. } if is_handled_by_group(event, query) => {
                first.get_or_insert((*at, consumer));
            }
            RecordEvent::Interrupted { consumer } => {
                first.take_if(|(_, handler)| *handler == consumer);
            }
            _ => {}
        }
    }
    first.map(|(at, _)| at)
}

/// A tool or a program that joins a group takes records away from its application, without doing its work.
fn is_handled_by_group(event: &RecordEvent, query: &Query) -> bool {
    let RecordEvent::Handled { group, is_simulated, .. } = event else { return false };
    let is_of_group = query.option("group").is_none_or(|name| name == &**group);
    is_of_group && (*is_simulated || query.option("simulated").is_none())
}

fn key_of(entry: &RecordEntry) -> Option<&[u8]> {
    let (key, _) = entry.details.as_ref()?.content.as_ref()?;
    Some(&key.as_ref()?.bytes)
}

fn seconds_since_send(cluster: &ClusterState, entry: Option<&RecordEntry>) -> Value {
    let waited = entry.map(|entry| cluster.world.now().since(entry.sent_at)).unwrap_or_default();
    Value::Number(waited.as_secs_f64().round())
}
