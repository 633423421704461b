//! Finds the part of a log that compaction could clean now.

use std::sync::Arc;

use shore_base::WallTime;

use crate::log::Log;
use crate::segment::Segment;

/// The part of a log that compaction could clean now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CleanableRange {
    /// The offset up to which the log is already clean.
    pub first_dirty: i64,
    /// The first offset that cannot be cleaned yet.
    pub first_uncleanable: i64,
    /// The size of the segments before `first_dirty`.
    pub clean_bytes: u64,
    /// The size of the segments from `first_dirty` to `first_uncleanable`.
    pub dirty_bytes: u64,
    /// Dirty records are older than `max.compaction.lag.ms`.
    pub is_overdue: bool,
}

impl CleanableRange {
    /// Whether the log should be cleaned now, because the dirty part is larger than `min_ratio`
    /// (`min.cleanable.dirty.ratio` in billionths) or overdue.
    pub fn needs_cleaning(&self, min_ratio: u64) -> bool {
        let total = self.clean_bytes + self.dirty_bytes;
        let exceeds = u128::from(self.dirty_bytes) * BILLION > u128::from(min_ratio) * u128::from(total);
        total > 0 && (exceeds || (self.is_overdue && self.dirty_bytes > 0))
    }

    /// Whether this log has a higher dirty ratio than the other.
    pub fn is_dirtier_than(&self, other: &Self) -> bool {
        let total = self.clean_bytes + self.dirty_bytes;
        let other_total = other.clean_bytes + other.dirty_bytes;
        u128::from(self.dirty_bytes) * u128::from(other_total) > u128::from(other.dirty_bytes) * u128::from(total)
    }
}

const BILLION: u128 = 1_000_000_000;

impl Log {
    /// Returns the part of the log that could be cleaned now, or `None` if the log cannot be compacted. `cleaned_to` is
    /// the offset that the last round reached.
    pub fn cleanable_range(&self, cleaned_to: Option<i64>, now: WallTime) -> Option<CleanableRange> {
        if !self.config.cleanup_policy.compact || self.is_cleaning || self.is_repairing {
            return None;
        }
        let log_range = self.start_offset..=self.end_offset;
        let first_dirty = cleaned_to.filter(|to| log_range.contains(to)).unwrap_or(self.start_offset);
        // Only stored segments can be cleaned.
        let (last, _) = self.stored_position();
        let closed = &self.segments[..last];
        let last = self.segments[last].base_offset;
        let dirty = &closed[self.segment_at(first_dirty).min(closed.len())..];
        let before = |lag: i64| now.as_millis().saturating_sub(lag.max(0));
        let lag = self.config.min_compaction_lag_ms;
        let too_new = dirty.iter().find(|segment| lag > 0 && segment.retention_timestamp() > before(lag));
        let bound = self.last_stable_offset().min(last).min(too_new.map_or(i64::MAX, |segment| segment.base_offset));
        let bound = bound.max(first_dirty);
        // Only complete segments are cleaned.
        let uncleanable_index = if bound >= last { closed.len() } else { self.segment_at(bound) };
        let first_uncleanable = self.segments[uncleanable_index].base_offset;
        let sizes = |segments: &[Arc<Segment>]| segments.iter().map(|segment| segment.size).sum::<u64>();
        let first = self.segment_at(first_dirty.min(first_uncleanable)).min(uncleanable_index);
        let overdue_before = before(self.config.max_compaction_lag_ms);
        let first_timestamp = |segment: &Arc<Segment>| segment.first_timestamp.unwrap_or(segment.max_timestamp);
        Some(CleanableRange {
            first_dirty,
            first_uncleanable,
            clean_bytes: sizes(&self.segments[..self.segments.partition_point(|it| it.base_offset < first_dirty)]),
            dirty_bytes: sizes(&self.segments[first..uncleanable_index]),
            is_overdue: dirty.iter().map(first_timestamp).any(|first| first > 0 && first < overdue_before),
        })
    }
}
