//! Reads the figures of a run that has ended.

use std::rc::Rc;

use shore_base::{Duration, Instant};
use shore_ledger::{Counts, Histogram, Lag, RecordEntry, Traffic};
use shore_sim::{Side, World};
use shore_view::capture::clusters::{failover_report, mirrored_topics, unmirrored_topics};
use shore_view::capture::ledger;

use super::run::STORED_DATA;
use super::tracker::{SAMPLE_INTERVAL, Tracker, is_serving};
use super::{Figure, Measure};
use crate::scenario::{PRODUCERS_START, Scenario};

/// A healthy cluster acknowledges a record within this time, also with a usual `linger.ms`.
pub(super) const USUAL_WRITE: Duration = Duration::from_millis(250);
/// A run always ends with some records on their way. An older one is stuck or in a backlog, unless the system had such
/// latencies in its first seconds too.
const USUAL_WAIT: Duration = Duration::from_secs(1);
const FIRST_SECONDS: usize = 10;

/// The records that are on their way at the end.
#[derive(Default)]
struct Backlog {
    /// Of the group that is furthest behind.
    lag: u64,
    oldest_unread: Duration,
    /// The records without a result in their producers.
    unsent: u64,
    oldest_unsent: Duration,
}

/// In the order of [`Measure::ALL`]. `traffic` has one entry for each second.
pub(super) fn read(world: &World, scenario: &Scenario, tracker: &Tracker, traffic: &[Traffic]) -> Vec<Figure> {
    let steady = &traffic[..(scenario.steady_until() - PRODUCERS_START).as_secs() as usize];
    let usual_wait = USUAL_WAIT.max(2 * highest_latency(&sum(&steady[..steady.len().min(FIRST_SECONDS)])));
    let mut total = sum(traffic);
    let backlog = add_backlog(world, tracker, &mut total);
    let has_unread = backlog.oldest_unread > usual_wait;
    let has_unsent = backlog.oldest_unsent > usual_wait;
    let has_groups = !total.end_to_end_latencies.is_empty();

    let mut counts = Counts::default();
    let mut sent = 0;
    let mut deleted_unread = 0;
    let mut write_pause = Duration::ZERO;
    for (_, cluster) in world.sides() {
        let ledger = ledger(cluster);
        counts += ledger.records().counts(|_| true);
        sent += ledger.records().counts(|it| !it.is_of_mirror_maker() && *it.producer != *STORED_DATA).sent as u64;
        deleted_unread += ledger.all_group_counts().map(|counts| counts.deleted_unread).sum::<u64>();
        write_pause = write_pause.max(ledger.longest_write_pause(world.now()));
    }
    let last = tracker.last_second();
    let unacknowledged = (counts.sent_then_lost + counts.never_stored) as u64;
    let skipped = failover_report(world, &mirrored_topics(world)).map_or(0, |report| report.skipped as u64);
    let any_loss = last.lost + unacknowledged + counts.failed as u64 + deleted_unread + skipped;
    let (downtime, is_down) = tracker.producer_outages.longest(world.now());
    let (recovery, is_recovering) = tracker.replica_outages.longest(world.now());
    let has_recovery = !recovery.is_zero();
    let is_paused = is_down || (has_unsent && backlog.oldest_unsent.abs_diff(write_pause) < USUAL_WRITE);

    let rebalances = tracker.groups.values().map(|group| group.rebalances).max().unwrap_or(0);
    // The groups of a failover form anew in the other cluster, which is no rebalance.
    let has_rebalances = rebalances > 0 && !scenario.has_failover();
    let not_read = tracker.groups.values().filter_map(|group| {
        (group.missed_samples * SAMPLE_INTERVAL.as_micros() as u64).checked_div(group.partitions.len() as u64)
    });
    let not_read = Duration::from_micros(not_read.max().unwrap_or(0));
    let is_not_read = tracker.groups.values().any(|group| group.is_missing_partitions);
    let highest_lag = total.lags.iter().map(|(_, lag)| *lag as u64).fold(backlog.lag, u64::max);
    let fullest = last.disk_bytes.iter().copied().max().unwrap_or(0);
    let emptiest = last.disk_bytes.iter().copied().min().unwrap_or(0);
    let moves_data = scenario.moves_data();
    let zone_rate = sum(steady).zone_bytes(None) / steady.len() as u64;
    let produce_latency = |percent| total.produce_latency.percentile(percent).unwrap_or_default();

    let count = |value: u64, is_notable| Figure { value, is_notable, is_lower_bound: false };
    let if_any = |value: u64| count(value, value > 0);
    let time = |time: Duration, is_notable, is_lower_bound: bool| Figure {
        value: time.as_micros() as u64,
        is_notable,
        is_lower_bound: is_lower_bound && !time.is_zero(),
    };
    let figure = |measure: &Measure| match measure {
        Measure::AnyLoss => count(any_loss, false),
        Measure::Lost => count(last.lost, true),
        Measure::LostTime => time(lost_time(world), scenario.has_failover(), false),
        Measure::LostUnacknowledged => if_any(unacknowledged),
        Measure::Failed => if_any(counts.failed as u64),
        Measure::DeletedUnread => if_any(deleted_unread),
        Measure::Skipped => if_any(skipped),
        Measure::Duplicated => if_any(counts.duplicated as u64),
        Measure::HandledTwice => count(last.handled_twice, has_groups),
        Measure::WritePause => time(write_pause.max(downtime), true, is_paused),
        Measure::ProducerDown => time(downtime, !downtime.is_zero(), is_down),
        Measure::ProduceLatency => time(produce_latency(99), has_recovery || !has_groups, has_unsent),
        // The downtime of one producer hides how long the others have waited.
        Measure::HighestProduceLatency => time(produce_latency(100), !downtime.is_zero() && has_recovery, has_unsent),
        Measure::Latency => time(worst_latency(&total, 99).unwrap_or_default(), has_groups, has_unread || has_unsent),
        Measure::HighestLatency => {
            time(worst_latency(&total, 100).unwrap_or_default(), has_groups, has_unread || has_unsent)
        }
        Measure::HighestLag => {
            Figure { is_lower_bound: has_unread && backlog.lag >= highest_lag, ..count(highest_lag, has_groups) }
        }
        Measure::FinalLag => count(backlog.lag, has_unread),
        Measure::FinalWait => time(backlog.oldest_unread, has_unread, false),
        Measure::Unsent => count(backlog.unsent, has_unsent),
        Measure::Rebalances => count(rebalances, has_rebalances),
        Measure::NotRead => time(not_read, has_rebalances || (has_unread && is_not_read), is_not_read),
        Measure::Recovery => time(recovery, has_recovery, is_recovering),
        Measure::SmallestIsr => count(tracker.smallest_isr.map_or(0, |(_, size)| size as u64), has_recovery),
        Measure::Sent => count(sent, false),
        Measure::FullestDisk => count(fullest, moves_data),
        Measure::EmptiestDisk => count(emptiest, moves_data && emptiest * 10 < fullest * 9),
        Measure::ProjectedDisk => count(tracker.projected_bytes.values().copied().max().unwrap_or(0), false),
        Measure::NetworkBytes => count(total.network_bytes, false),
        Measure::ZoneRate | Measure::ZoneCost => if_any(zone_rate),
    };
    Measure::ALL.iter().map(figure).collect()
}

pub(super) fn sum(seconds: &[Traffic]) -> Traffic {
    let mut total = Traffic::default();
    for traffic in seconds {
        total.append(traffic);
    }
    total
}

/// The percentile of the slowest group.
pub(super) fn worst_latency(traffic: &Traffic, percent: u64) -> Option<Duration> {
    let percentile = |(_, latency): &(Rc<str>, Histogram)| latency.percentile(percent);
    traffic.end_to_end_latencies.iter().filter_map(percentile).max()
}

fn highest_latency(traffic: &Traffic) -> Duration {
    worst_latency(traffic, 100).max(traffic.produce_latency.percentile(100)).unwrap_or_default()
}

/// Counts the records that have not arrived, and adds their ages to the latencies. Otherwise a partition that is stuck
/// until the end would make the latency look good.
fn add_backlog(world: &World, tracker: &Tracker, total: &mut Traffic) -> Backlog {
    let mut backlog = Backlog::default();
    for (side, cluster) in world.sides().filter(|(side, _)| is_serving(world, *side)) {
        let ledger = ledger(cluster);
        let lags = final_lags(cluster, side, tracker);
        for Lag { group, topic, partition, position, lag } in &lags {
            let of_group = lags.iter().filter(|other| other.group == *group).map(|other| other.lag as u64);
            backlog.lag = backlog.lag.max(of_group.sum());
            let end = ledger.partition(topic, *partition).filter(|_| *lag > 0).map_or(0, |log| log.high_watermark);
            let handled = ledger.handled(group, topic, *partition);
            for offset in (*position..end).filter(|offset| !handled.is_some_and(|it| it.contains(*offset))) {
                let Some(sent_at) = first_sent_at(world, side, group, (topic, *partition), offset) else { continue };
                backlog.oldest_unread = backlog.oldest_unread.max(world.now().since(sent_at));
                total.add_end_to_end_latency(group, world.now().since(sent_at));
            }
        }
        let records = ledger.records();
        let is_unsent = |entry: &&RecordEntry| entry.is_pending() && !records.stream_of(entry).is_of_mirror_maker();
        for entry in records.newest_first().map(|(_, entry)| entry).filter(is_unsent) {
            let age = world.now().since(entry.sent_at);
            backlog.unsent += 1;
            backlog.oldest_unsent = age;
            total.produce_latency.add(age);
            let topic = &records.stream_of(entry).topic;
            for reader in lags.iter().filter(|lag| lag.topic == *topic && lag.partition == entry.partition.unwrap_or(0))
            {
                total.add_end_to_end_latency(&reader.group, age);
            }
        }
    }
    backlog
}

/// The ledger knows no lag while a partition has neither a consumer nor a coordinator. Its records wait nevertheless.
fn final_lags(cluster: &World, side: Side, tracker: &Tracker) -> Vec<Lag> {
    let ledger = ledger(cluster);
    let mut lags = ledger.lags_of_readers(cluster);
    for (name, group) in &tracker.groups {
        for (_, topic, partition) in group.partitions.keys().filter(|(own, ..)| *own == side) {
            let is_known = |lag: &Lag| (&*lag.group, &*lag.topic, lag.partition) == (name, topic, *partition);
            let handled = ledger.handled(name, topic, *partition).and_then(|handled| handled.ranges().next_back());
            let position = handled.map_or(0, |offsets| offsets.end);
            if !lags.iter().any(is_known)
                && let Some(lag) = ledger.group_lag(name, (topic, *partition), position)
            {
                let [group, topic] = [name, topic].map(|name| name.as_str().into());
                lags.push(Lag { group, topic, partition: *partition, position, lag });
            }
        }
    }
    lags
}

/// When the record at an offset was sent, or its original if it is a copy. `None` if the group need not handle it: it is
/// a marker, it was aborted, or the group has handled its original.
pub(super) fn first_sent_at(
    world: &World,
    side: Side,
    group: &str,
    (topic, partition): (&str, i32),
    offset: i64,
) -> Option<Instant> {
    let own = ledger(world.side(side));
    let (_, entry) = own.record_at(topic, partition, offset).filter(|(_, entry)| !entry.is_aborted)?;
    if !own.records().stream_of(entry).is_of_mirror_maker() {
        return Some(entry.sent_at);
    }
    let (source, _, copies) = own.copies().find(|(_, index, copies)| *index == partition && *copies.topic == *topic)?;
    let original = copies.originals_of(offset..offset + 1).next()?.start;
    let other = ledger(world.side(side.other()));
    if other.handled(group, source, partition).is_some_and(|handled| handled.contains(original)) {
        return None;
    }
    Some(other.record_at(source, partition, original)?.1.sent_at)
}

/// The time in which the records were sent that exist only in the cluster that has failed.
fn lost_time(world: &World) -> Duration {
    let Some((from, _)) = world.failover().filter(|(from, _)| world.side(*from).newest_broker().is_none()) else {
        return Duration::ZERO;
    };
    let source = ledger(world.side(from));
    let mut times = Vec::new();
    for topic in mirrored_topics(world).iter().filter(|topic| topic.source == from) {
        for partition in &topic.partitions {
            let Some(oldest) = partition.uncopied.first.and_then(|id| source.records().get(id)) else { continue };
            let newest =
                (0..partition.source_end).rev().find_map(|it| source.record_at(&topic.name, partition.index, it));
            times.extend([oldest.sent_at, newest.map_or(oldest, |(_, entry)| entry).sent_at]);
        }
    }
    for topic in unmirrored_topics(world).iter().filter(|topic| topic.source == from) {
        let entries = source.records().newest_first().map(|(_, entry)| entry);
        let mut lost =
            entries.filter(|entry| entry.is_in_log() && source.records().stream_of(entry).topic == topic.name);
        times.extend(lost.next().into_iter().chain(lost.last()).map(|entry| entry.sent_at));
    }
    times.iter().max().zip(times.iter().min()).map_or(Duration::ZERO, |(newest, oldest)| newest.since(*oldest))
}
