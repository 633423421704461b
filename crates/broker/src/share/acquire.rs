//! Chooses the records that a fetch acquires: first those that have come back, then new ones.

use std::ops::Range;
use std::sync::Arc;

use shore_base::Instant;

use super::config::ShareConfig;
use super::event::Change;
use super::window::{Holder, Span, Window};

/// The record limits of a ShareFetch request.
#[derive(Clone, Copy, Debug)]
pub struct Demand {
    pub max_records: i64,
    /// Whether `max_records` is exact. Otherwise a fetch gets whole batches.
    pub is_strict: bool,
    /// New records form batches of about this size.
    pub batch_size: i64,
}

/// A batch of the log.
#[derive(Clone, Debug)]
pub struct LogBatch {
    pub offsets: Range<i64>,
    /// Its position in the bytes that were read.
    pub bytes: Range<usize>,
    pub is_aborted: bool,
}

impl Window {
    /// The offsets that a fetch should read, unless the window is full and has nothing available.
    pub fn wanted(&self, max_records: i64, config: &ShareConfig) -> Option<Range<i64>> {
        let mut wanted: Option<Range<i64>> = None;
        let mut missing = max_records;
        for span in self.spans.iter().filter(|span| span.is_deliverable()) {
            let start = wanted.map_or(span.offsets.start, |wanted| wanted.start);
            wanted = Some(start..span.batch.end);
            if span.count() >= missing {
                let is_new = span.delivery_count == 0;
                return if is_new { Some(start..span.offsets.start + missing) } else { wanted };
            }
            missing -= span.count();
        }
        match missing.min(self.room(config)) {
            ..=0 => wanted,
            count => Some(wanted.map_or(self.end(), |wanted| wanted.start)..self.end().saturating_add(count)),
        }
    }

    /// Archives the available offsets of a range that has no records to deliver.
    pub fn skip(&mut self, offsets: &Range<i64>, config: &ShareConfig, now: Instant) {
        if offsets.is_empty() {
            return;
        }
        self.extend_to(offsets.end);
        for index in self.isolate(offsets) {
            if self.spans[index].is_deliverable() {
                self.apply(index, Change::Skipped, config, now);
            }
        }
    }

    /// Locks records of `batches` for a member. The batches cover the start of [`Self::wanted`].
    pub fn acquire(
        &mut self,
        holder: &Arc<Holder>,
        batches: &[LogBatch],
        demand: Demand,
        config: &ShareConfig,
        now: Instant,
    ) -> Vec<Span> {
        let Some(end) = batches.last().map(|batch| batch.offsets.end) else { return Vec::new() };
        self.add_new_records(batches, demand, config);
        for batch in batches.iter().filter(|batch| batch.is_aborted) {
            self.skip(&(batch.offsets.start..batch.offsets.end.min(self.end())), config, now);
        }
        let mut acquired: Vec<Span> = Vec::new();
        for offsets in self.choose(batches, end, demand, config.delivery_limit) {
            let index = self.isolate(&offsets).start;
            let span = &mut self.spans[index];
            span.delivery_count = span.delivery_count.saturating_add(1);
            span.holder = Some(holder.clone());
            self.apply(index, Change::Acquired, config, now);
            let span = &self.spans[index];
            let continues = |last: &&mut Span| {
                last.offsets.end == offsets.start
                    && last.delivery_count == span.delivery_count
                    && last.batch == span.batch
            };
            match acquired.last_mut().filter(continues) {
                Some(last) => last.offsets.end = offsets.end,
                None => acquired.push(span.clone()),
            }
        }
        acquired
    }

    fn room(&self, config: &ShareConfig) -> i64 {
        config.max_locks - (self.end() - self.start)
    }

    /// The window grows by whole batches of the log, so the last one can exceed its limit.
    fn add_new_records(&mut self, batches: &[LogBatch], demand: Demand, config: &ShareConfig) {
        let Some(wanted) = self.wanted(demand.max_records, config).filter(|it| it.end > self.end()) else { return };
        let mut end = self.end();
        for batch in batches.iter().take_while(|batch| batch.offsets.start < wanted.end) {
            if !demand.is_strict && batch.offsets.start - self.end() >= demand.batch_size {
                self.extend_to(batch.offsets.start);
            }
            end = batch.offsets.end;
        }
        self.extend_to(end);
    }

    /// Returns ranges that each lie within one span.
    fn choose(&self, batches: &[LogBatch], end: i64, demand: Demand, delivery_limit: i16) -> Vec<Range<i64>> {
        let candidates: Vec<_> = self.spans.iter().filter(|it| it.is_deliverable() && it.offsets.start < end).collect();
        let mut chosen = Vec::new();
        let mut missing = demand.max_records;
        for batch in candidates.chunk_by(|one, other| one.batch == other.batch) {
            let throttle = batch.iter().find_map(|span| throttled_size(span, delivery_limit));
            if missing <= 0 || (throttle.is_some() && !chosen.is_empty()) {
                break;
            }
            let mut quota = throttle.unwrap_or(i64::MAX).min(if demand.is_strict { missing } else { i64::MAX });
            for span in batch {
                let start = span.offsets.start;
                // A record gets its last attempt alone, so that it is not archived for another one's failure.
                if delivery_limit > 2 && span.delivery_count >= delivery_limit - 1 {
                    quota = i64::from(chosen.is_empty());
                }
                let mut count = quota.min(span.offsets.end.min(end) - start);
                if span.delivery_count == 0 {
                    let last_batch = batches.iter().find(|batch| batch.offsets.end - start >= missing.max(1));
                    count = count.min(last_batch.map_or(end, |batch| batch.offsets.end) - start);
                }
                if count == 0 {
                    break;
                }
                chosen.push(start..start + count);
                quota -= count;
                missing -= count;
            }
            if throttle.is_some() {
                break;
            }
        }
        chosen
    }
}

/// From half the delivery limit on, a batch is halved with each attempt, which isolates the record that keeps failing.
fn throttled_size(span: &Span, delivery_limit: i16) -> Option<i64> {
    let threshold = ((delivery_limit + 1) / 2).max(2);
    let halvings = u32::try_from(span.delivery_count.saturating_sub(threshold)).ok()? + 1;
    Some((span.batch.end - span.batch.start).checked_shr(halvings).unwrap_or(0).max(1))
}
