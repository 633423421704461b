//! Reads the log of a share partition, and acquires records from what it has read.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use shore_base::java::parse_duration;
use shore_log::storage::ReadRange;
use shore_log::{Log, Lookup, Read};
use shore_wire::batch::{BatchView, batches};
use shore_wire::error::ErrorCode;

use super::acquire::{Demand, LogBatch};
use super::config::ShareConfig;
use super::partition::SharePartition;
use super::window::{Holder, Span, Window};
use crate::env::Env;
use crate::replica::Partition;
use crate::replica::damaged_read::LogRead;

/// Larger reads from the store would evict each other from the cache.
const MAX_READ_BYTES: usize = 4 << 20;

/// Batches from the first offset that can be acquired.
pub struct Readable {
    pub bytes: Bytes,
    batches: Vec<LogBatch>,
    /// Whether the log has more records after these, so that waiting would not add any.
    pub has_more: bool,
}

pub enum Blocked {
    Load(Vec<ReadRange>),
    Error(ErrorCode),
    Damage { offset: i64 },
}

impl SharePartition {
    /// Returns `None` if no record can be acquired now. With `is_first`, one batch may exceed `max_bytes`.
    pub fn read(
        &mut self,
        env: &Env,
        replica: &Partition,
        config: &ShareConfig,
        max_records: i64,
        max_bytes: usize,
        is_first: bool,
    ) -> Result<Option<Readable>, Blocked> {
        let log = &replica.log;
        if self.state_epoch.is_some() && self.window.is_none() {
            self.window = Some(Window::load(initial_offset(env, &self.group, log)?, &[]));
            self.has_unsent_start = true;
        }
        let Some(window) = self.window.as_mut().filter(|_| self.has_stored_start) else { return Ok(None) };
        if window.start < log.start_offset() {
            window.truncate_before(log.start_offset());
            self.has_unsent_start = true;
        }
        // The list of aborted transactions may be wrong, so the consumer must retry until another replica leads.
        if config.reads_committed && replica.is_replicated && log.may_lack_marker() {
            return Err(Blocked::Error(ErrorCode::KafkaStorageError));
        }
        let end = if config.reads_committed { log.last_stable_offset() } else { log.high_watermark() };
        let Some(wanted) = window.wanted(max_records, config).filter(|it| it.start < end) else { return Ok(None) };
        let limit = max_bytes.min(MAX_READ_BYTES);
        let mut bytes = read_log(replica, wanted.start..wanted.end.min(end), limit, is_first)?;
        if bytes.is_empty() {
            if !is_first {
                return Ok(None);
            }
            // Compaction has removed all wanted offsets.
            bytes = read_log(replica, wanted.start..end, 0, true)?;
        }
        let batches = list_batches(log, &bytes, config.reads_committed);
        window.skip(&(wanted.start..batches.first().map_or(end, |batch| batch.offsets.start)), config, env.now);
        let has_more = batches.last().map(|last| last.offsets.end < end);
        Ok(has_more.map(|has_more| Readable { bytes, batches, has_more }))
    }

    /// Returns the acquired records, and the batches that contain them.
    pub fn acquire(
        &mut self,
        env: &mut Env,
        holder: &Arc<Holder>,
        readable: &Readable,
        demand: Demand,
        config: &ShareConfig,
    ) -> Option<(Vec<Span>, Bytes)> {
        let acquired = self.window.as_mut()?.acquire(holder, &readable.batches, demand, config, env.now);
        self.publish(env);
        let offsets = acquired.first()?.offsets.start..acquired.last()?.offsets.end;
        let first = readable.batches.iter().find(|batch| batch.offsets.end > offsets.start)?;
        let last = readable.batches.iter().find(|batch| batch.offsets.end >= offsets.end)?;
        Some((acquired, readable.bytes.slice(first.bytes.start..last.bytes.end)))
    }
}

fn initial_offset(env: &Env, group: &str, log: &Log) -> Result<i64, Blocked> {
    let strategy = env.group_config(group, "share.auto.offset.reset");
    let end = log.high_watermark();
    match strategy.strip_prefix("by_duration:").and_then(parse_duration) {
        None if strategy == "earliest" => Ok(log.start_offset()),
        None => Ok(end),
        Some(millis) => match log.offset_for_timestamp(env.wall.as_millis().saturating_sub(millis).max(0)) {
            Ok(Lookup::Ready(found)) => Ok(found.map_or(end, |found| found.offset.min(end))),
            Ok(Lookup::Load(ranges)) => Err(Blocked::Load(ranges)),
            Err(error) => Err(Blocked::Error(error.code())),
        },
    }
}

/// Reads the batches that begin before the end of `offsets`.
fn read_log(partition: &Partition, offsets: Range<i64>, limit: usize, is_first: bool) -> Result<Bytes, Blocked> {
    let Range { start: offset, end } = offsets;
    let read = LogRead { partition, offset, last_fetched_epoch: -1, end, limit, is_first, is_follower: false };
    match read.read() {
        Ok(Read::Ready { mut slices, .. }) if slices.len() == 1 => Ok(slices.remove(0)),
        Ok(Read::Ready { slices, .. }) => Ok(slices.concat().into()),
        Ok(Read::Load(ranges)) => Err(Blocked::Load(ranges)),
        Err(ErrorCode::CorruptMessage) => Err(Blocked::Damage { offset }),
        Err(error) => Err(Blocked::Error(error)),
    }
}

fn list_batches(log: &Log, bytes: &[u8], skips_aborted: bool) -> Vec<LogBatch> {
    let views: Vec<_> = batches(bytes).map_while(Result::ok).collect();
    let aborted = match views.first().zip(views.last()) {
        Some((first, last)) if skips_aborted => log.aborted_transactions(first.base_offset(), last.next_offset()),
        _ => Vec::new(),
    };
    let mut position = 0;
    let describe = |batch: &BatchView<'_>| {
        let mut own = aborted.iter().filter(|transaction| transaction.producer_id == batch.producer_id());
        let is_aborted = own.any(|it| (it.first_offset..it.last_offset).contains(&batch.base_offset()));
        let bytes = position..position + batch.size();
        position = bytes.end;
        LogBatch { offsets: batch.base_offset()..batch.next_offset(), bytes, is_aborted }
    };
    views.iter().map(describe).collect()
}
