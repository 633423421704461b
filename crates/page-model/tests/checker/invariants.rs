//! What a screen must satisfy. Where the truth is unknown, as for a partition without a leader, nothing is checked.

use std::collections::{BTreeMap, BTreeSet};

use shore_page_model::state::TopicChoice;
use shore_view::message::BatchState::{AbortMarker, CommitMarker};
use shore_view::message::{Details, Group, Partition, Producer, Query, Screen, TapeCell, TapeQuery};

use crate::truth::{Leadership, Log, PartitionName, Truth};

/// A tape must have this many batches, if the log has them.
const MIN_TAPE_BATCHES: usize = 12;
const TAPE_CELLS: usize = 8;

type Checked = Result<(), String>;

/// Returns the violations.
pub fn check(screen: &Screen, truth: &Truth, query: &mut dyn FnMut(Query) -> Details) -> Vec<String> {
    let mut violations = Vec::new();
    let mut add = |subject: &str, result: Checked| violations.extend(result.err().map(|it| format!("{subject}: {it}")));
    // No ledger follows the internal topics, and the page says that it counts their offsets.
    for topic in screen.topics.iter().filter(|topic| !topic.internal) {
        for partition in &topic.partitions {
            let name = (topic.name.to_string(), partition.index);
            let subject = format!("{}-{}", topic.name, partition.index);
            add(&subject, check_leadership(partition, &name, truth));
            let Some(log) = truth.logs.get(&name) else { continue };
            add(&subject, check_offsets(partition, log));
            add(&subject, check_batches(partition, log));
            let tape =
                TapeQuery { topic: topic.name.clone(), partition: name.1, cells: TAPE_CELLS, ..TapeQuery::default() };
            add(&subject, check_records(query(Query::Tape(tape)), log));
        }
    }
    for group in screen.groups.iter().filter(|group| *group.id != *shore_sim::NO_GROUP) {
        add(&group.id, check_committed(group, truth));
        add(&group.id, check_lag(screen, group, truth));
    }
    for producer in &screen.producers {
        add(&producer.name, check_counters(screen, producer, truth));
    }
    for topic in screen.topics.iter().filter(|topic| !topic.internal) {
        add(&topic.name, check_clients_of_topic(screen, &topic.name, truth));
    }
    violations
}

fn expect_equal<T: PartialEq + std::fmt::Debug>(what: &str, shown: T, real: T) -> Checked {
    if shown == real { Ok(()) } else { Err(format!("the page shows {what} {shown:?}, but the truth is {real:?}")) }
}

/// The leader and the ISR are those of a broker that knows the newest leader epoch.
fn check_leadership(partition: &Partition, name: &PartitionName, truth: &Truth) -> Checked {
    let mut isr: Vec<i32> = partition.replicas.iter().filter(|it| it.is_in_sync).map(|it| it.broker).collect();
    isr.sort_unstable();
    let known: Vec<&Leadership> = truth.metadata.iter().filter_map(|partitions| partitions.get(name)).collect();
    let is_shown = |real: &&Leadership| {
        let has_isr = real.isr.iter().copied().collect::<BTreeSet<_>>().iter().eq(&isr);
        real.leader == partition.leader && real.epoch == partition.leader_epoch && has_isr
    };
    // A broker that is cut off can still have an earlier topic of this name.
    let mut others = known.iter().filter(|_| name.0 == "orders");
    let is_outdated = others.any(|real| real.epoch > partition.leader_epoch);
    if truth.metadata.is_empty() || (known.iter().any(is_shown) && !is_outdated) {
        return Ok(());
    }
    let Partition { leader, leader_epoch, .. } = partition;
    Err(format!("the page shows leader {leader} in epoch {leader_epoch} with ISR {isr:?}, but brokers say {known:?}"))
}

fn check_offsets(partition: &Partition, log: &Log) -> Checked {
    expect_equal("the log start offset", partition.log_start, log.start)?;
    expect_equal("the high watermark", partition.high_watermark, log.high_watermark)?;
    expect_equal("the number of records", partition.records, log.count_from(0))
}

/// Up to the high watermark, the tape of batches is the end of the log.
fn check_batches(partition: &Partition, log: &Log) -> Checked {
    let is_replicated = |(_, last): &(i64, i64)| (log.start..log.high_watermark).contains(last);
    let shown = partition.batches.iter().map(|batch| (batch.base_offset, batch.last_offset));
    let shown: Vec<_> = shown.filter(is_replicated).collect();
    let real = log.batches.iter().map(|batch| (batch.base_offset, batch.last_offset));
    let real: Vec<_> = real.filter(is_replicated).collect();
    let expected_count = shown.len() + MIN_TAPE_BATCHES.saturating_sub(partition.batches.len());
    expect_equal("the batches", &shown[..], &real[real.len().saturating_sub(expected_count)..])
}

/// Up to the high watermark, the tape of records has each record between its ends.
fn check_records(details: Details, log: &Log) -> Checked {
    let Details::Tape(tape) = details else { return Err(format!("the tape is {details:?}")) };
    let first = tape.offsets().map_or(0, |(first, _)| first);
    let records = tape.cells.iter().filter_map(|cell| match cell {
        TapeCell::Record(record) if !matches!(record.state, CommitMarker | AbortMarker) => Some(record.offset),
        _ => None,
    });
    let shown: Vec<i64> = records.filter(|offset| *offset < log.high_watermark).collect();
    let real = log.records().map(|(offset, _)| *offset).filter(|offset| (first..log.high_watermark).contains(offset));
    expect_equal("the records", shown, real.collect())
}

fn check_committed(group: &Group, truth: &Truth) -> Checked {
    let Some(real) = truth.committed.get(&*group.id) else { return Ok(()) };
    let shown = group.committed.iter().map(|it| ((it.topic.to_string(), it.partition), it.offset));
    expect_equal("the committed offsets", &shown.collect(), real)
}

/// The simulator counts offsets from the consumers' positions. A broker counts records from the committed offsets, and
/// all records of a partition without one.
fn check_lag(screen: &Screen, group: &Group, truth: &Truth) -> Checked {
    let Some(committed) = truth.committed.get(&*group.id) else { return Ok(()) };
    let is_real = screen.live.is_some();
    let mut starts: BTreeMap<PartitionName, i64> = BTreeMap::new();
    for assigned in group.members.iter().flat_map(|member| &member.assignment) {
        if let Some(position) = assigned.position.filter(|_| !is_real) {
            let start = starts.entry((assigned.topic.to_string(), assigned.partition)).or_default();
            *start = position.max(*start);
        }
    }
    for (name, offset) in committed {
        starts.entry(name.clone()).or_insert(*offset);
    }
    // A group without assignments and commits still has the topics that its clients fetch.
    let fetched = group.live.iter().flat_map(|live| &live.topic_lags).map(|(topic, _)| topic.clone());
    let topics = group.topics().into_iter().chain(fetched);
    for topic in topics.filter_map(|name| screen.topic(&name)).filter(|_| is_real) {
        for partition in &topic.partitions {
            starts.entry((topic.name.to_string(), partition.index)).or_insert(0);
        }
    }
    starts.retain(|(topic, index), _| screen.partition(topic, *index).is_some());
    let shown = screen.lag(group).map_or(0, |lag| lag.records);
    let mut real = 0;
    let mut aborted = 0;
    for (name, start) in starts {
        let Some(log) = truth.logs.get(&name) else { return Ok(()) };
        real += if is_real { log.count_from(start) } else { (log.high_watermark - log.start.max(start)).max(0) };
        aborted += log.count_aborted_from(start);
    }
    // A broker learns from a fetch that a processor skips aborted records.
    let skips_aborted = is_real && group.id.starts_with("processor") && shown == real - aborted;
    if skips_aborted { Ok(()) } else { expect_equal("the lag", shown, real) }
}

/// The replicated values that a client has written to a topic. `None` if the log of a partition is unknown.
fn values_of<'a>(client: &str, topic: &str, screen: &Screen, truth: &'a Truth) -> Option<Vec<&'a str>> {
    let is_own = |value: &&str| value.strip_prefix(client).is_some_and(|rest| rest.starts_with('-'));
    let mut values = Vec::new();
    for partition in &screen.topic(topic)?.partitions {
        let log = truth.logs.get(&(topic.to_owned(), partition.index))?;
        let replicated = log.records().filter(|(offset, _)| *offset < log.high_watermark);
        values.extend(replicated.map(|(_, value)| value.as_str()).filter(is_own));
    }
    Some(values)
}

/// A counter covers all records in the log, unless the page says when it began.
fn check_counters(screen: &Screen, producer: &Producer, truth: &Truth) -> Checked {
    // A processor copies the values of topic `a` to any topic.
    let has_processor = screen.groups.iter().any(|group| group.id.starts_with("processor"));
    let values = values_of(&producer.name, &producer.topic, screen, truth);
    let Some(values) = values.filter(|_| !has_processor && producer.live.is_none()) else { return Ok(()) };
    let distinct = values.iter().collect::<BTreeSet<_>>().len() as i64;
    if producer.acks.as_deref() == Some("all") {
        expect_equal("distinct values", distinct, values.len() as i64)?;
    }
    if producer.counts.sent < distinct && !screen.counts_since_reload {
        return Err(format!("the page counts {} sent records, but the log has {distinct}", producer.counts.sent));
    }
    Ok(())
}

/// While a topic is selected, the stage has the cards of all who write or read it.
fn check_clients_of_topic(screen: &Screen, topic: &str, truth: &Truth) -> Checked {
    let choice = TopicChoice { selected: Some(topic.into()), pinned: Vec::new() };
    let Some(excerpt) = choice.excerpt(screen) else { return Ok(()) };
    // A processor copies the values of its input.
    let has_processor = screen.groups.iter().any(|group| group.id.starts_with("processor"));
    for producer in &excerpt.other_producers {
        if !has_processor && values_of(&producer.name, topic, screen, truth).is_some_and(|values| !values.is_empty()) {
            return Err(format!("{} has written to it, but is listed under the other topics", producer.name));
        }
    }
    for group in &excerpt.other_groups {
        let has_committed = truth.committed.get(&*group.id).is_some_and(|it| it.keys().any(|(name, _)| name == topic));
        let mut processors = group.members.iter().filter_map(|member| member.processing.as_ref());
        if has_committed || processors.any(|processing| *processing.to == *topic) {
            return Err(format!("{} uses it, but is listed under the other topics", group.id));
        }
    }
    Ok(())
}
