//! What is not copied yet, and what a failover repeats or skips. Each ledger knows the records of its own cluster, and
//! that of the target also knows the offsets of their originals.

use std::ops::Range;
use std::rc::Rc;

use shore_base::Collect;
use shore_ledger::{Copies, Ledger, OffsetSet, PartitionLedger};
use shore_sim::{ClientSpec, Failover, GroupOffsets, GroupProtocol, OffsetReset, Side, World};

use crate::capture::ledger;
use crate::message::{
    FailoverReport, GroupProgress, MirroredGroup, MirroredPartition, MirroredTopic, Tally, UnmirroredTopic,
};

/// The topics that are copied in either direction, without those of MirrorMaker itself.
pub fn mirrored_topics(world: &World) -> Vec<MirroredTopic> {
    if world.second().is_none() {
        return Vec::new();
    }
    Side::BOTH.into_iter().flat_map(|source| topics_from(world, source, last_failover(world, source))).collect()
}

/// The topics of simulated producers that MirrorMaker has never begun to copy.
pub fn unmirrored_topics(world: &World) -> Vec<UnmirroredTopic> {
    let of_side = |(side, cluster)| unmirrored_from(world, side, &clients_of(cluster, last_failover(world, side)));
    world.sides().flat_map(of_side).collect()
}

/// The results of the last failover, from the result of [`mirrored_topics`].
pub fn failover_report(world: &World, topics: &[MirroredTopic]) -> Option<FailoverReport> {
    world.failover().map(|(from, failover)| report(world, from, failover, topics))
}

/// The records that exist only in a cluster that has failed over, and those that were handled in both clusters. A
/// failover back to the first cluster adds to them.
pub fn failover_losses(world: &World) -> (u64, u64) {
    let mut lost = 0;
    let mut handled_twice = 0;
    for from in Side::BOTH {
        let Some(failover) = world.failover_from(from) else { continue };
        let report = report(world, from, failover, &topics_from(world, from, Some(failover)));
        lost += if report.is_down { report.uncopied as u64 } else { 0 };
        handled_twice += report.handled_twice as u64;
    }
    (lost, handled_twice)
}

fn report(world: &World, from: Side, failover: &Failover, topics: &[MirroredTopic]) -> FailoverReport {
    let topics = topics.iter().filter(|topic| topic.source == from);
    let groups = topics.clone().flat_map(|topic| &topic.groups).filter(|group| group.has_moved);
    let unmirrored: i64 = unmirrored_from(world, from, &failover.clients).iter().map(|topic| topic.records).sum();
    FailoverReport {
        from,
        at_micros: failover.at.as_micros(),
        is_down: world.side(from).newest_broker().is_none(),
        uncopied: topics.map(MirroredTopic::uncopied).sum::<i64>() + unmirrored,
        handled_twice: groups.clone().map(MirroredGroup::repeated).sum(),
        skipped: groups.map(MirroredGroup::skipped).sum(),
    }
}

fn unmirrored_from(world: &World, from: Side, clients: &[ClientSpec]) -> Vec<UnmirroredTopic> {
    let [source, target] = [from, from.other()].map(|side| ledger(world.side(side)));
    let topics = clients.iter().filter_map(|client| match client {
        ClientSpec::Producer(spec) => Some(spec.topic.as_str()),
        _ => None,
    });
    let mut unmirrored = Vec::new();
    for topic in topics.collect_set() {
        let mut records = 0;
        let is_mirrored = |index| target.copies().any(|(name, partition, _)| **name == *topic && partition == index);
        let logs = (0..).map_while(|index| Some((index, source.partition(topic, index)?)));
        for (index, log) in logs.filter(|(index, _)| !is_mirrored(*index)) {
            let offsets = log.start_offset..log.high_watermark;
            // Without prefixes, the log also has copies, whose originals are in the other cluster.
            let copies = source.copies().filter(|(_, partition, it)| *it.topic == *topic && *partition == index);
            let originals = copies.flat_map(|(_, _, copies)| copies.originals_of(offsets.clone()));
            let copied: i64 = originals.map(|range| range.end - range.start).sum();
            records += count_records(log, offsets) - copied;
        }
        unmirrored.extend((records > 0).then(|| UnmirroredTopic { source: from, name: topic.into(), records }));
    }
    unmirrored
}

/// The simulated clients of a cluster: those that the last failover has moved, or else those that run.
fn clients_of(cluster: &World, failover: Option<&Failover>) -> Vec<ClientSpec> {
    let running = || cluster.actors().filter_map(|(_, actor)| ClientSpec::of_actor(actor)).collect();
    failover.map_or_else(running, |failover| failover.clients.clone())
}

fn last_failover(world: &World, from: Side) -> Option<&Failover> {
    world.failover().filter(|(side, _)| *side == from).map(|(_, failover)| failover)
}

fn count_records(log: &PartitionLedger, offsets: Range<i64>) -> i64 {
    offsets.end - offsets.start - log.gaps.count_within(offsets)
}

/// The state of one direction.
struct Direction<'a> {
    source: &'a Ledger,
    target: &'a Ledger,
    /// The simulated clients of the source: the current ones, or those that have failed over.
    clients: Vec<ClientSpec>,
    has_failed_over: bool,
    /// Nobody can read the offsets in a cluster that is down.
    committed: Option<GroupOffsets>,
    translated: Option<GroupOffsets>,
}

/// A partition of the source.
#[derive(Clone, Copy)]
struct Mirrored<'a> {
    topic: &'a Rc<str>,
    index: i32,
    copies: &'a Copies,
}

fn topics_from(world: &World, side: Side, failover: Option<&Failover>) -> Vec<MirroredTopic> {
    let [source, target] = [side, side.other()].map(|side| world.side(side));
    let all = ledger(target).copies().map(|(topic, index, copies)| Mirrored { topic, index, copies });
    let is_of_user = |it: &Mirrored| !source.is_connect_storage(it.topic);
    let partitions: Vec<Mirrored> = all.filter(is_of_user).collect();
    if partitions.is_empty() {
        return Vec::new();
    }
    let offsets_of = |cluster: &World| cluster.newest_broker().map(|_| cluster.group_offsets());
    let direction = Direction {
        source: ledger(source),
        target: ledger(target),
        clients: clients_of(source, failover),
        has_failed_over: failover.is_some(),
        committed: failover.map_or_else(|| offsets_of(source), |failover| failover.committed.clone()),
        translated: failover.and_then(|failover| failover.resumed.clone()).or_else(|| offsets_of(target)),
    };
    let topic = |partitions: &[Mirrored]| {
        let rows: Vec<_> = partitions.iter().map(|it| direction.partition(*it)).collect::<Option<_>>()?;
        let oldest = rows.iter().filter_map(|row| direction.source.records().get(row.uncopied.first?));
        Some(MirroredTopic {
            source: side,
            name: partitions[0].topic.clone(),
            copy: partitions[0].copies.topic.clone(),
            lag_micros: oldest.map(|entry| world.now().since(entry.sent_at).as_micros() as u64).max(),
            partitions: rows,
            groups: if direction.translated.is_some() { direction.groups(partitions) } else { Vec::new() },
            knows_commits: direction.committed.is_some(),
        })
    };
    partitions.chunk_by(|one, other| one.topic == other.topic).filter_map(topic).collect()
}

impl Direction<'_> {
    /// `None` if the topic was deleted.
    fn partition(&self, at: Mirrored) -> Option<MirroredPartition> {
        let log = self.source.partition(at.topic, at.index)?;
        let offsets = at.copies.next_original.max(log.start_offset)..log.high_watermark;
        let count = count_records(log, offsets.clone()).max(0);
        Some(MirroredPartition {
            index: at.index,
            source_end: log.high_watermark,
            copy_end: self.target.partition(&at.copies.topic, at.index)?.high_watermark,
            uncopied: Tally {
                count,
                first: log.record_at(log.next_record(offsets.start, false)).filter(|_| count > 0),
            },
        })
    }

    /// The groups with a simulated consumer of the topic, or with an offset in it.
    fn groups(&self, partitions: &[Mirrored]) -> Vec<MirroredGroup> {
        let topic: &str = partitions[0].topic;
        let consumers = self.clients.iter().filter_map(|client| match client {
            ClientSpec::Consumer(spec) if spec.topics.iter().any(|name| name == topic) => Some(spec),
            _ => None,
        });
        let commits = self.committed.iter().flat_map(GroupOffsets::keys);
        let with_offsets = commits.filter(|(_, name, _)| **name == *topic).map(|(group, ..)| &**group);
        let names = consumers.clone().map(|spec| spec.group.as_str()).chain(with_offsets).collect_set();
        let group = |name: &str| {
            let consumer = consumers.clone().find(|spec| spec.group == name);
            let starts_at_end =
                consumer.is_some_and(|spec| spec.reset == OffsetReset::Latest || spec.protocol == GroupProtocol::Share);
            let has_moved = self.has_failed_over && self.clients.iter().any(|client| client.group() == Some(name));
            let progress = partitions.iter().map(|at| self.progress(name, *at, starts_at_end, has_moved));
            MirroredGroup { id: name.into(), has_moved, partitions: progress.collect() }
        };
        names.into_iter().filter(|name| !name.starts_with("console-consumer-")).map(group).collect()
    }

    fn progress(&self, group: &str, at: Mirrored, starts_at_end: bool, has_moved: bool) -> GroupProgress {
        let Mirrored { topic, index, copies } = at;
        let offset = |offsets: &Option<GroupOffsets>, topic: &str| {
            offsets.as_ref()?.get(&(group.into(), topic.into(), index)).copied()
        };
        let committed = offset(&self.committed, topic);
        let translated = offset(&self.translated, &copies.topic);
        let handled = self.source.handled(group, topic, index).cloned().unwrap_or_default();
        let handled_copies = self.target.handled(group, &copies.topic, index).cloned().unwrap_or_default();
        let first_handled = handled_copies.ranges().next().map(|range| range.start).filter(|_| has_moved);
        let start = translated.unwrap_or(if starts_at_end { first_handled.unwrap_or(i64::MAX) } else { 0 });
        let ahead: OffsetSet = copies.originals_of(start..i64::MAX).collect();
        let read = if has_moved { copies.originals_of_all(&handled_copies) } else { ahead.clone() };
        // Only records at or after the group's position in the source can be skipped by the failover.
        let position = handled.ranges().next_back().map(|range| range.end).max(committed).unwrap_or(0);
        let behind: OffsetSet = copies.originals_of(0..start).map(|it| it.start.max(position)..it.end).collect();
        let tally = |offsets: OffsetSet| {
            let first = offsets.ranges().next().and_then(|range| self.source.record_at(topic, index, range.start));
            Tally { count: offsets.count(), first: first.map(|(id, _)| id) }
        };
        let repeated = tally(read.intersection(&handled));
        GroupProgress { committed, translated, repeated, skipped: tally(behind.without(&ahead)) }
    }
}
