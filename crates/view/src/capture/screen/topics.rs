//! Combines the metadata of each topic with the logs of its replicas.

use std::collections::BTreeMap;
use std::rc::Rc;

use shore_base::{Collect, Duration, Instant};
use shore_broker::view::{LogView, PartitionView, TopicView};
use shore_ledger::{Ledger, OffsetSet};
use shore_log::BatchHeader;

use super::divergence::diverges_at;
use crate::capture::{Nodes, batch_state};
use crate::message::{Cleaning, Partition, Replica, Topic};

pub(super) fn topic(view: &TopicView, nodes: &Nodes, ledger: &Ledger, now: Instant) -> Topic {
    Topic {
        name: view.name.as_ref().into(),
        id: view.id.to_string().into(),
        internal: view.is_internal,
        min_isr: view.min_isr,
        configs: view.configs.iter().map(|(name, value)| (name.as_str().into(), value.as_str().into())).collect(),
        partitions: view
            .partitions
            .iter()
            .map(|partition| Rc::new(self::partition(view, partition, nodes, ledger, now)))
            .collect(),
    }
}

/// How many batches of a partition the page shows.
pub const MAX_BATCHES: usize = 64;

/// A replica counts as lagging if it has not caught up for this long. Replication usually takes a few milliseconds.
const LAG_THRESHOLD: Duration = Duration::from_millis(500);

fn partition(topic: &TopicView, view: &PartitionView, nodes: &Nodes, ledger: &Ledger, now: Instant) -> Partition {
    let log_of = |broker: i32| nodes.log(broker, topic, view.partition);
    let leader = log_of(view.leader);
    let diverges_at = |broker: i32| diverges_at(leader?, log_of(broker)?);
    let replica = |&broker: &i32| Replica {
        broker,
        // A follower with a full disk keeps fetching, but stores nothing.
        log_end: log_of(broker).map(|log| if view.isr.contains(&broker) { log.end_offset } else { log.durable_end }),
        diverges_at: diverges_at(broker),
        is_in_sync: view.isr.contains(&broker),
        is_lagging: nodes.caught_up_at(topic, view, broker).is_none_or(|at| at + LAG_THRESHOLD < now),
    };
    let without_log = Partition {
        index: view.partition,
        leader: view.leader,
        leader_epoch: view.leader_epoch,
        replicas: view.replicas.iter().map(replica).collect(),
        ..Partition::default()
    };
    let Some((_, log)) = nodes.reference_replica(topic, view) else { return without_log };
    let diverged = || view.replicas.iter().filter_map(|&broker| Some((diverges_at(broker)?, log_of(broker)?)));
    let longest = diverged().map(|(_, replica)| replica).max_by_key(|replica| replica.end_offset);
    let diverged_batches = longest.map_or(&[][..], |replica| &replica.batches);
    let diverged_batches = diverged_batches.iter().filter(|header| header.base_offset >= log.end_offset);
    // Records that an old leader had not replicated were above its high watermark, so they do not count as lost.
    let lost = diverged().map(|(at, replica)| (at, replica.high_watermark.min(replica.end_offset)));
    let mut batches: Vec<_> = newest_batches(log).iter().map(|header| batch_state::batch(header, log)).collect();
    let open = open_transactions(log);
    batch_state::resolve(&mut batches, &open);
    let known = ledger.partition(&topic.name, view.partition);
    // A log can have many more gaps within these offsets than outside of them.
    let outside =
        |gaps: &OffsetSet| gaps.count_within(0..log.start_offset) + gaps.count_within(log.high_watermark..i64::MAX);
    let gaps = known.map(|known| known.gaps.count() - outside(&known.gaps));
    Partition {
        log_start: log.start_offset,
        last_stable: log.last_stable_offset,
        high_watermark: log.high_watermark,
        durable_end: log.durable_end,
        log_end: log.end_offset,
        bytes: log.size_bytes,
        records: (log.high_watermark - log.start_offset - gaps.unwrap_or(0)).max(0),
        batches,
        diverged: diverged_batches.take(MAX_DIVERGED_BATCHES).map(|header| batch_state::batch(header, log)).collect(),
        lost: lost.filter(|(from, to)| from < to).max_by_key(|(from, to)| to - from),
        open_transactions: open.into_iter().collect(),
        cleaning: cleaning(log),
        ..without_log
    }
}

/// The batches at the end of a log that follow each other without a gap. A node has only some of its batches in memory,
/// so a gap can be compacted or just not loaded. `stored_batches` finds that out.
fn newest_batches(log: &LogView) -> &[BatchHeader] {
    let mut next_offset = log.end_offset;
    let is_adjacent =
        |header: &&BatchHeader| std::mem::replace(&mut next_offset, header.base_offset) == header.last_offset + 1;
    let count = log.batches.iter().rev().take(MAX_BATCHES).take_while(is_adjacent).count();
    &log.batches[log.batches.len() - count..]
}

/// More diverged batches would push the leader's batches out of view.
const MAX_DIVERGED_BATCHES: usize = 2;

pub fn cleaning(log: &LogView) -> Option<Cleaning> {
    log.cleaning.map(|cleaning| Cleaning {
        first_dirty: cleaning.range.first_dirty,
        first_uncleanable: cleaning.range.first_uncleanable,
        clean_bytes: cleaning.range.clean_bytes,
        dirty_bytes: cleaning.range.dirty_bytes,
        is_running: cleaning.is_in_progress,
    })
}

/// The first offset of each open transaction, by producer.
fn open_transactions(log: &LogView) -> BTreeMap<i64, i64> {
    let open = log.producers.iter().filter_map(|producer| Some((producer.producer_id, producer.transaction_start?)));
    open.collect_map()
}
