//! The records of a partition that a share group has begun and not finished.

use std::ops::Range;
use std::sync::Arc;

use shore_base::Instant;
use shore_wire::error::ErrorCode;
use shore_wire::records::share::StateBatch;

use super::config::ShareConfig;
use super::event::Change;
use crate::protocol::ResponseError;

#[derive(Clone, Debug)]
pub struct Window {
    /// The group is done with all earlier records.
    pub start: i64,
    /// Invariant: consecutive, from `start` on.
    pub spans: Vec<Span>,
    /// The state changes that have not been emitted as events yet.
    pub changes: Vec<(Change, Span)>,
}

/// Consecutive records with the same state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Span {
    pub offsets: Range<i64>,
    pub state: RecordState,
    pub delivery_count: i16,
    /// The member that has acquired the records last.
    pub holder: Option<Arc<Holder>>,
    /// The offsets that were first acquired together. They are also redelivered together.
    pub(super) batch: Range<i64>,
    storage: Storage,
}

/// The state of a record in a share group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecordState {
    /// The next fetch can acquire it.
    Available,
    /// A member has a lock until this time.
    Acquired(Instant),
    /// A member has accepted it.
    Acknowledged,
    /// The group has given up on it.
    Archived,
}

/// A member of a share group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Holder {
    pub member_id: Arc<str>,
    pub client_id: Arc<str>,
}

/// Until the share coordinator has a state, its records neither leave the window nor are delivered again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Storage {
    Stored,
    Unsent,
    InFlight,
}

/// A member's acknowledgement of a range of acquired records.
#[derive(Clone, Debug)]
pub struct Acknowledgement {
    pub offsets: Range<i64>,
    pub change: Change,
}

impl Window {
    /// `batches` are sorted and do not overlap.
    pub fn load(start: i64, batches: &[StateBatch]) -> Self {
        let mut window = Self { start, spans: Vec::new(), changes: Vec::new() };
        for batch in batches {
            window.extend_to(batch.first_offset);
            if let Some(span) = window.extend_to(batch.last_offset.saturating_add(1)) {
                span.delivery_count = batch.delivery_count;
                span.state = match batch.delivery_state {
                    StateBatch::ACKNOWLEDGED => RecordState::Acknowledged,
                    StateBatch::ARCHIVED => RecordState::Archived,
                    _ => RecordState::Available,
                };
            }
        }
        window.advance_start();
        window
    }

    pub fn end(&self) -> i64 {
        self.spans.last().map_or(self.start, |span| span.offsets.end)
    }

    /// Applies all acknowledgements or none. They are sorted and do not overlap.
    pub fn acknowledge(
        &mut self,
        member: &str,
        acknowledgements: &[Acknowledgement],
        config: &ShareConfig,
        now: Instant,
    ) -> Result<(), ResponseError> {
        self.check_range(acknowledgements)?;
        for acknowledgement in acknowledgements {
            self.check(member, acknowledgement, config)?;
        }
        for Acknowledgement { offsets, change } in acknowledgements {
            for index in self.isolate(offsets) {
                self.apply(index, *change, config, now);
            }
        }
        Ok(())
    }

    /// Ends the locks that `is_over` selects.
    pub fn unlock(&mut self, change: Change, config: &ShareConfig, now: Instant, is_over: impl Fn(&Span) -> bool) {
        for index in 0..self.spans.len() {
            if self.spans[index].lock_end().is_some() && is_over(&self.spans[index]) {
                self.apply(index, change, config, now);
            }
        }
    }

    /// Drops the records that the log no longer has.
    pub fn truncate_before(&mut self, log_start: i64) {
        let deleted = self.split_at(log_start);
        self.spans.drain(..deleted);
        self.start = self.start.max(log_start);
        self.advance_start();
    }

    pub fn has_unsent_states(&self) -> bool {
        self.spans.iter().any(|span| span.storage == Storage::Unsent)
    }

    /// The states that the share coordinator may lack. They count as stored after [`Self::finish_write`].
    pub fn begin_write(&mut self) -> Vec<StateBatch> {
        let unstored = self.spans.iter_mut().filter(|span| span.storage != Storage::Stored);
        let batches = unstored.map(|span| {
            span.storage = Storage::InFlight;
            StateBatch {
                first_offset: span.offsets.start,
                last_offset: span.offsets.end - 1,
                delivery_state: match span.state {
                    RecordState::Available | RecordState::Acquired(_) => StateBatch::AVAILABLE,
                    RecordState::Acknowledged => StateBatch::ACKNOWLEDGED,
                    RecordState::Archived => StateBatch::ARCHIVED,
                },
                delivery_count: span.delivery_count,
            }
        });
        batches.collect()
    }

    pub fn finish_write(&mut self) {
        for span in self.spans.iter_mut().filter(|span| span.storage == Storage::InFlight) {
            span.storage = Storage::Stored;
            self.changes.push((Change::Stored, span.clone()));
        }
        self.advance_start();
    }

    /// How many records in the window are acknowledged or archived.
    pub fn finished_count(&self) -> i64 {
        self.spans.iter().filter(|span| span.is_finished()).map(Span::count).sum()
    }

    /// Adds available records, and returns them unless there are none.
    pub(super) fn extend_to(&mut self, end: i64) -> Option<&mut Span> {
        let offsets = Some(self.end()..end).filter(|offsets| !offsets.is_empty())?;
        self.spans.push(Span {
            batch: offsets.clone(),
            offsets,
            state: RecordState::Available,
            delivery_count: 0,
            holder: None,
            storage: Storage::Stored,
        });
        self.spans.last_mut()
    }

    /// Splits spans at both ends of `offsets`, and returns the indexes of those in between.
    pub(super) fn isolate(&mut self, offsets: &Range<i64>) -> Range<usize> {
        let first = self.split_at(offsets.start);
        first..self.split_at(offsets.end)
    }

    /// Makes a span begin at `offset`, and returns its index.
    pub(super) fn split_at(&mut self, offset: i64) -> usize {
        let index = self.index_of(offset);
        let Some(span) = self.spans.get_mut(index).filter(|span| span.offsets.start < offset) else { return index };
        let rest = Span { offsets: offset..span.offsets.end, ..span.clone() };
        span.offsets.end = offset;
        self.spans.insert(index + 1, rest);
        index + 1
    }

    pub(super) fn apply(&mut self, index: usize, change: Change, config: &ShareConfig, now: Instant) {
        let span = &mut self.spans[index];
        span.state = match change {
            Change::Acquired | Change::Renewed => RecordState::Acquired(now + config.lock_duration),
            Change::Accepted => RecordState::Acknowledged,
            Change::Rejected | Change::Skipped => RecordState::Archived,
            _ if span.delivery_count >= config.delivery_limit => RecordState::Archived,
            _ => RecordState::Available,
        };
        if span.lock_end().is_none() {
            span.storage = Storage::Unsent;
        }
        self.changes.push((change, span.clone()));
    }

    /// The first span that ends after `offset`.
    pub(super) fn index_of(&self, offset: i64) -> usize {
        self.spans.partition_point(|span| span.offsets.end <= offset)
    }

    fn advance_start(&mut self) {
        let done = self.spans.iter().take_while(|span| span.is_finished() && span.storage == Storage::Stored).count();
        if let Some(last) = self.spans.drain(..done).next_back() {
            self.start = last.offsets.end;
        }
    }

    /// Offsets before the window are ignored. The messages here and in [`Self::check`] are Kafka's.
    fn check_range(&self, acknowledgements: &[Acknowledgement]) -> Result<(), ResponseError> {
        if acknowledgements.last().is_none_or(|last| last.offsets.end <= self.end()) {
            return Ok(());
        }
        if self.spans.is_empty() {
            let message = "Batch record not found. The request batch offsets are not found in the cache.";
            return Err(ResponseError::new(ErrorCode::InvalidRecordState, message));
        }
        let which = if acknowledgements[0].offsets.start >= self.end() { "first" } else { "last" };
        let message = format!("Batch record not found. The {which} offset in request is past acquired records.");
        Err(ResponseError::new(ErrorCode::InvalidRequest, message))
    }

    fn check(
        &self,
        member: &str,
        acknowledgement: &Acknowledgement,
        config: &ShareConfig,
    ) -> Result<(), ResponseError> {
        let offsets = &acknowledgement.offsets;
        let invalid_state = |message| Err(ResponseError::new(ErrorCode::InvalidRecordState, message));

        for span in self.spans[self.index_of(offsets.start)..].iter().take_while(|it| it.offsets.start < offsets.end) {
            let is_whole_batch = span.offsets == span.batch;
            return invalid_state(match (span.lock_end(), is_whole_batch) {
                (None, true) => "The batch cannot be acknowledged. The batch is not in the acquired state.",
                (None, false) => "The offset cannot be acknowledged. The offset is not acquired.",
                (_, true) if !span.is_held_by(member) => "Member is not the owner of batch record",
                (_, false) if !span.is_held_by(member) => "Member is not the owner of offset",
                _ if acknowledgement.change == Change::Renewed && !config.allows_renewal => {
                    "Renewing acquisition locks is not enabled for the group."
                }
                _ => continue,
            });
        }
        Ok(())
    }
}

impl Span {
    /// The number of offsets.
    pub const fn count(&self) -> i64 {
        self.offsets.end - self.offsets.start
    }

    /// Whether the records will never be delivered again.
    pub const fn is_finished(&self) -> bool {
        matches!(self.state, RecordState::Acknowledged | RecordState::Archived)
    }

    /// When the lock expires, if the records are acquired.
    pub const fn lock_end(&self) -> Option<Instant> {
        if let RecordState::Acquired(end) = self.state { Some(end) } else { None }
    }

    pub(super) fn is_held_by(&self, member: &str) -> bool {
        self.holder.as_ref().is_some_and(|holder| *holder.member_id == *member)
    }

    pub(super) fn is_deliverable(&self) -> bool {
        self.state == RecordState::Available && self.storage == Storage::Stored
    }
}
