//! Lays out all segments of a log as a bar, in proportion to their bytes.

use shore_view::message::{Cleaning, SegmentDetails};

/// A segment on the bar.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Segment {
    pub base_offset: i64,
    pub end_offset: i64,
    /// The left edge.
    pub x: f64,
    pub width: f64,
    pub state: SegmentState,
}

/// Decides the colour of a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SegmentState {
    /// Closed, in a log that is not compacted.
    Closed,
    /// The cleaner has compacted it.
    Clean,
    /// The cleaner's next run compacts it.
    Dirty,
    /// The cleaner must not clean it yet: the segment is too new or contains an open transaction.
    Waiting,
    /// New records are appended here.
    Active,
}

impl SegmentState {
    /// The name that CSS classes use.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Closed => "closed",
            Self::Clean => "clean",
            Self::Dirty => "dirty",
            Self::Waiting => "waiting",
            Self::Active => "active",
        }
    }

    /// Its entry in the legend.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Closed => "closed segment",
            Self::Clean => "clean: one record per key",
            Self::Dirty => "dirty: cleaned next",
            Self::Waiting => "too new to clean",
            Self::Active => "active segment",
        }
    }
}

/// The segments of a log from left to right, oldest first.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SegmentBar {
    pub segments: Vec<Segment>,
    pub width: f64,
}

const GAP: f64 = 2.0;
/// The minimum width of a segment, if there is enough room.
const MIN_WIDTH: f64 = 7.0;

/// Fits the segments into `width`. Each gets a minimum width, and a share of the rest by its size.
pub fn lay_out(segments: &[SegmentDetails], cleaning: Option<&Cleaning>, width: f64) -> SegmentBar {
    let count = segments.len().max(1) as f64;
    let gap = if count * (MIN_WIDTH + GAP) > width { 0.0 } else { GAP };
    let min_width = MIN_WIDTH.min((width - gap * (count - 1.0)) / count);
    let spare = width - gap * (count - 1.0) - min_width * count;
    let total = segments.iter().map(|segment| segment.bytes).sum::<u64>().max(1) as f64;
    let mut x = 0.0;
    let mut laid_out = Vec::with_capacity(segments.len());
    for segment in segments {
        let width = min_width + spare * segment.bytes as f64 / total;
        let state = match cleaning {
            _ if segment.active => SegmentState::Active,
            None => SegmentState::Closed,
            Some(cleaning) if segment.base_offset < cleaning.first_dirty => SegmentState::Clean,
            Some(cleaning) if segment.base_offset < cleaning.first_uncleanable => SegmentState::Dirty,
            Some(_) => SegmentState::Waiting,
        };
        laid_out.push(Segment { base_offset: segment.base_offset, end_offset: segment.end_offset, x, width, state });
        x += width + gap;
    }
    SegmentBar { segments: laid_out, width }
}

impl SegmentBar {
    /// The position of an offset, interpolated within its segment.
    pub fn x_of(&self, offset: i64) -> f64 {
        let Some(segment) = self.segments.iter().rev().find(|segment| segment.base_offset <= offset) else {
            return 0.0;
        };
        let records = (segment.end_offset - segment.base_offset).max(1) as f64;
        segment.x + segment.width * ((offset - segment.base_offset) as f64 / records).min(1.0)
    }

    /// The states of the segments, in the order in which they occur along the log.
    pub fn states(&self) -> Vec<SegmentState> {
        let all = [
            SegmentState::Closed,
            SegmentState::Clean,
            SegmentState::Dirty,
            SegmentState::Waiting,
            SegmentState::Active,
        ];
        all.into_iter().filter(|state| self.segments.iter().any(|segment| segment.state == *state)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn segments(bytes: &[u64]) -> Vec<SegmentDetails> {
        let count = bytes.len();
        let segment = |(index, &bytes): (usize, &u64)| SegmentDetails {
            base_offset: index as i64 * 100,
            end_offset: index as i64 * 100 + 100,
            bytes,
            active: index + 1 == count,
            ..SegmentDetails::default()
        };
        bytes.iter().enumerate().map(segment).collect()
    }

    #[test]
    fn segments_fill_the_bar_in_proportion_to_their_bytes() {
        let bar = lay_out(&segments(&[1_000, 3_000, 0]), None, 300.0);
        let states: Vec<_> = bar.segments.iter().map(|segment| segment.state).collect();
        assert_eq!(states, [SegmentState::Closed, SegmentState::Closed, SegmentState::Active]);
        assert!(bar.segments[1].width > 2.0 * bar.segments[0].width && bar.segments[2].width == MIN_WIDTH);
        let last = bar.segments[2];
        assert!((last.x + last.width - 300.0).abs() < 0.01);
        assert_eq!((bar.x_of(0), bar.x_of(300)), (0.0, last.x + last.width));
        assert_eq!(bar.x_of(150), bar.segments[1].x + bar.segments[1].width / 2.0);
    }

    #[test]
    fn a_compacted_log_shows_its_clean_and_dirty_segments() {
        let cleaning = Cleaning { first_dirty: 100, first_uncleanable: 200, ..Cleaning::default() };
        let bar = lay_out(&segments(&[10, 10, 10, 10]), Some(&cleaning), 300.0);
        let states: Vec<_> = bar.segments.iter().map(|segment| segment.state).collect();
        assert_eq!(states, [SegmentState::Clean, SegmentState::Dirty, SegmentState::Waiting, SegmentState::Active]);
        assert_eq!(bar.states(), states);
    }

    #[test]
    fn a_thousand_segments_fit() {
        let bar = lay_out(&segments(&[5; 1_000]), None, 300.0);
        let last = bar.segments[999];
        assert!((last.x + last.width - 300.0).abs() < 0.01 && last.width > 0.0);
        assert_eq!(lay_out(&[], None, 300.0).x_of(5), 0.0);
    }
}
