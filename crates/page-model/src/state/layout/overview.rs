//! Lays out the log overview: a whole partition on one axis of offsets, with labels that do not collide.

use shore_base::SmallSort;

use crate::state::Guide;
use crate::state::summary::outcomes::Tone;
use shore_view::message::{Partition, RecordTape, Screen};
use shore_view::text::{count, format_number};

/// The axis and the labels of the bar below a tape.
#[derive(Clone, Debug, PartialEq)]
pub struct Overview {
    /// The offsets at the left and at the right end.
    pub axis: (i64, i64),
    /// The most important first.
    pub labels: Vec<Label>,
}

/// A text that points at an offset.
#[derive(Clone, Debug, PartialEq)]
pub struct Label {
    pub text: String,
    pub offset: i64,
    pub kind: LabelKind,
    pub tone: Tone,
    /// `None` if there is no room, so that the label only shows on hover.
    pub side: Option<Side>,
}

/// Where and how a label is drawn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LabelKind {
    /// A committed offset, above the bar.
    Commit,
    /// A line through the bar.
    Line,
    /// Describes a range, and has no line.
    Note,
}

/// The side of its offset on which a label has its text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    Left,
    Right,
}

const CHAR_WIDTH: f64 = 6.3;
const PADDING: f64 = 14.0;

/// The committed offset of each group in a partition.
pub fn commits(screen: &Screen, topic: &str, partition: i32) -> Vec<(String, i64)> {
    let all = screen.groups.iter().flat_map(|group| group.committed.iter().map(move |committed| (group, committed)));
    let own = all.filter(|(_, committed)| *committed.topic == *topic && committed.partition == partition);
    own.map(|(group, committed)| (group.id.to_string(), committed.offset)).collect()
}

impl Overview {
    /// Lays out an overview that is `width` pixels wide. `commits` is the result of [`commits`].
    pub fn new(partition: &Partition, tape: &RecordTape, commits: &[(String, i64)], width: f64, guide: &Guide) -> Self {
        let start = partition.log_start;
        let end = partition.log_end;
        // Deleted offsets take at most half of the width.
        let axis = if start == end { 0 } else { (start - (end - start)).max(0) };
        let mut labels = labels(partition, tape, commits, axis);
        labels.retain(|label| label.kind != LabelKind::Line || guide.explains(&label.text));
        let mut overview = Self { axis: (axis, end.max(axis + 1)), labels };
        overview.place_labels(width);
        overview
    }

    /// The position of an offset, from 0 to 1.
    pub fn fraction(&self, offset: i64) -> f64 {
        ((offset - self.axis.0) as f64 / (self.axis.1 - self.axis.0) as f64).clamp(0.0, 1.0)
    }

    /// Gives each label a free side, if it has one. Red labels are placed first, and then the others in their order.
    fn place_labels(&mut self, width: f64) {
        self.labels.small_sort_by_key(|label| label.tone != Tone::Bad);
        let mut taken: Vec<(bool, f64, f64)> = Vec::new();
        for index in 0..self.labels.len() {
            let label = &self.labels[index];
            let x = self.fraction(label.offset) * width;
            let is_above = label.kind == LabelKind::Commit;
            let length = label.text.chars().count() as f64 * CHAR_WIDTH + PADDING;
            let is_free = |(_, from, to): &(Side, f64, f64)| {
                let overlaps = |other: &(bool, f64, f64)| other.0 == is_above && other.1 < *to && *from < other.2;
                *from >= 0.0 && *to <= width && !taken.iter().any(overlaps)
            };
            let mut sides = [(Side::Left, x - length, x), (Side::Right, x, x + length)];
            if label.offset < self.axis.1 && self.fraction(label.offset) <= 0.5 && !is_above {
                sides.reverse();
            }
            if let Some((side, from, to)) = sides.into_iter().find(is_free) {
                taken.push((is_above, from, to));
                self.labels[index].side = Some(side);
            }
        }
    }
}

fn labels(partition: &Partition, tape: &RecordTape, commits: &[(String, i64)], axis: i64) -> Vec<Label> {
    let start = partition.log_start;
    let label = |text: String, offset, kind, tone| Label { text, offset, kind, tone, side: None };
    let line =
        |name: &str, offset, tone| label(format!("{name} {}", format_number(offset)), offset, LabelKind::Line, tone);
    let mut labels = vec![
        line("high watermark", partition.high_watermark, Tone::Normal),
        line("log start offset", start, Tone::Normal),
    ];
    for replica in partition.replicas.iter().filter(|replica| replica.is_lagging && replica.broker != partition.leader)
    {
        let end = replica.log_end.filter(|end| *end < partition.log_end);
        labels.extend(end.map(|end| line(&format!("broker {} ends at", replica.broker), end, Tone::Warning)));
    }
    for (group, offset) in commits {
        let (suffix, tone) = if *offset < start { (", out of range", Tone::Bad) } else { ("", Tone::Normal) };
        labels.push(label(
            format!("{group} committed {}{suffix}", format_number(*offset)),
            *offset,
            LabelKind::Commit,
            tone,
        ));
    }
    if start > 0 {
        labels.push(label(format!("{} deleted", count(start, "offset")), axis, LabelKind::Note, Tone::Normal));
    }
    if let Some(cleaned) =
        partition.cleaning.map(|cleaning| cleaning.first_dirty - start).filter(|cleaned| *cleaned > 0)
    {
        let text = format!("compacted: {} removed", count(cleaned - tape.kept_records, "record"));
        labels.push(label(text, start + cleaned / 3, LabelKind::Note, Tone::Normal));
    }
    labels
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_do_not_collide_and_red_ones_win() {
        let partition = Partition { log_start: 80, high_watermark: 196, log_end: 200, ..Partition::default() };
        let commits = [("billing".to_owned(), 81), ("audit".to_owned(), 79)];
        let shown = |width| {
            let overview = Overview::new(&partition, &RecordTape::default(), &commits, width, &Guide::default());
            let labels = overview.labels.into_iter();
            labels.filter(|label| label.side.is_some()).map(|label| label.text).collect::<Vec<_>>().join("; ")
        };
        let all = "audit committed 79, out of range; high watermark 196; log start offset 80; billing committed 81; \
                   80 offsets deleted";
        assert_eq!(shown(1_000.0), all);
        assert_eq!(shown(360.0), "audit committed 79, out of range; high watermark 196; log start offset 80");
    }
}
