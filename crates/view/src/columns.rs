//! Divides the width of the stage among the partitions, and picks a level of detail for each topic.

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Detail {
    /// One column for the whole topic, with counts.
    Counts,
    /// One mark for each replica.
    Marks,
    /// Batches without offsets. Only abnormal states get a status text.
    Batches,
    /// Batches with offsets, status texts and consumer positions.
    Full,
}

impl Detail {
    /// The name that CSS classes use.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Counts => "counts",
            Self::Marks => "marks",
            Self::Batches => "batches",
            Self::Full => "full",
        }
    }

    /// The width that a topic needs.
    fn required_width(self, partitions: usize) -> f64 {
        let per_partition = match self {
            Self::Counts => return COUNTS_WIDTH,
            Self::Marks => return (14.0 * partitions as f64).max(NAME_WIDTH),
            Self::Batches => 50.0,
            Self::Full => 130.0,
        };
        per_partition * partitions as f64
    }
}

const MAX_DETAILED_PARTITIONS: usize = 12;
/// The room for the name of a topic with few partitions.
const NAME_WIDTH: f64 = 72.0;
const COUNTS_WIDTH: f64 = 92.0;
/// The maximum width of a column, in pixels.
const MAX_WIDTH: f64 = 460.0;

/// The columns of one topic.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Columns {
    pub detail: Detail,
    /// The number of columns: one per partition, or one in total for a collapsed topic.
    pub count: usize,
    pub width: f64,
}

/// Lays out topics, given their partition counts. The `selected` topic gets its width first. With many brokers and
/// many partitions, only that topic has batches.
pub fn lay_out(partitions: &[usize], selected: Option<usize>, width: f64, has_many_brokers: bool) -> Vec<Columns> {
    let is_big = has_many_brokers && partitions.iter().sum::<usize>() > MAX_DETAILED_PARTITIONS;
    let min_detail = |partitions| {
        if Detail::Marks.required_width(partitions) < COUNTS_WIDTH { Detail::Marks } else { Detail::Counts }
    };
    let mut details: Vec<Detail> = partitions.iter().map(|&count| min_detail(count)).collect();
    let mut used: f64 = partitions.iter().zip(&details).map(|(&count, detail)| detail.required_width(count)).sum();
    // Marks for a topic with very many partitions would leave little room for the others.
    let is_too_wide = |topic: usize, detail: Detail| {
        let is_too_wide = detail == Detail::Marks && detail.required_width(partitions[topic]) > width * 0.7;
        Some(topic) != selected && (is_too_wide || (is_big && detail > Detail::Marks))
    };
    let mut grow = |topics: &[usize], detail: Detail| {
        let topics: Vec<usize> =
            topics.iter().copied().filter(|&topic| detail > details[topic] && !is_too_wide(topic, detail)).collect();
        let extra = |&topic: &usize| {
            detail.required_width(partitions[topic]) - details[topic].required_width(partitions[topic])
        };
        let extra: f64 = topics.iter().map(extra).sum();
        if used + extra <= width {
            used += extra;
            topics.into_iter().for_each(|topic| details[topic] = detail);
        }
    };
    let steps = [Detail::Marks, Detail::Batches, Detail::Full];
    if let Some(selected) = selected {
        steps.into_iter().rev().for_each(|detail| grow(&[selected], detail));
    }
    let mut smallest_first: Vec<usize> = (0..partitions.len()).collect();
    smallest_first.sort_by_key(|&topic| partitions[topic]);
    // Topics with the same partition count get the same level of detail.
    for detail in steps {
        smallest_first.chunk_by(|&a, &b| partitions[a] == partitions[b]).for_each(|same_size| grow(same_size, detail));
    }
    distribute_spare_width(partitions, &details, width - used)
}

/// Distributes the spare width among the partitions with the most detail.
fn distribute_spare_width(partitions: &[usize], details: &[Detail], spare: f64) -> Vec<Columns> {
    let max_detail = details.iter().copied().max().filter(|detail| *detail > Detail::Counts);
    let detailed_partitions: usize =
        partitions.iter().zip(details).filter(|(_, detail)| Some(**detail) == max_detail).map(|(count, _)| count).sum();
    let column = |(&partitions, &detail): (&usize, &Detail)| {
        let count = if detail == Detail::Counts { 1 } else { partitions };
        let extra = if Some(detail) == max_detail { spare.max(0.0) / detailed_partitions.max(1) as f64 } else { 0.0 };
        let width = (detail.required_width(partitions) / count.max(1) as f64 + extra).min(MAX_WIDTH);
        Columns { detail, count, width: width.floor() }
    };
    partitions.iter().zip(details).map(column).collect()
}

/// On a phone, a broker's partitions are stacked vertically. More than this many would push the next broker too far
/// down.
const MAX_STACKED: usize = 12;

/// Lays out the partitions below each other, each `width` wide. Topics that would make the list too long show counts.
pub fn stack(partitions: &[usize], selected: Option<usize>, width: f64) -> Vec<Columns> {
    let mut remaining = MAX_STACKED;
    let mut stacked = vec![Columns { detail: Detail::Counts, count: 1, width }; partitions.len()];
    for topic in selected.into_iter().chain((0..partitions.len()).filter(|topic| Some(*topic) != selected)) {
        if partitions[topic] <= remaining || (Some(topic) == selected && partitions[topic] <= 4 * MAX_STACKED) {
            remaining = remaining.saturating_sub(partitions[topic]);
            stacked[topic].detail = Detail::Full;
            stacked[topic].count = partitions[topic];
        }
    }
    stacked
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The detail, number and width of the columns, as text.
    fn text(columns: &[Columns]) -> String {
        let describe = |columns: &Columns| format!("{} {}x{}", columns.detail.slug(), columns.count, columns.width);
        columns.iter().map(describe).collect::<Vec<_>>().join(", ")
    }

    #[test]
    fn small_topics_stay_readable_beside_wide_ones() {
        let cases: [(&[usize], Option<usize>, f64, &str); 9] = [
            (&[], None, 780.0, ""),
            (&[3], None, 780.0, "full 3x260"),
            (&[1], None, 780.0, "full 1x460"),
            (&[3, 1], None, 780.0, "full 3x195, full 1x195"),
            (&[3, 3, 3], None, 780.0, "batches 3x86, batches 3x86, batches 3x86"),
            (&[3, 50], None, 780.0, "full 3x229, counts 1x92"),
            (&[3, 8], None, 780.0, "batches 3x70, batches 8x70"),
            (&[3, 5], Some(1), 780.0, "marks 3x24, full 5x141"),
            (&[12, 8, 6, 4], None, 768.0, "marks 12x14, marks 8x14, marks 6x14, batches 4x101"),
        ];
        for (partitions, selected, width, expected) in cases {
            assert_eq!(text(&lay_out(partitions, selected, width, false)), expected, "{partitions:?} in {width}");
        }
    }

    #[test]
    fn a_big_cluster_has_batches_only_in_the_selected_topic() {
        assert_eq!(text(&lay_out(&[24, 3, 1], None, 740.0, true)), "marks 24x23, marks 3x33, marks 1x81");
        assert_eq!(text(&lay_out(&[24, 3, 1], Some(1), 720.0, true)), "counts 1x92, full 3x185, marks 1x72");
    }

    #[test]
    fn a_thousand_topics_have_a_column_each() {
        let columns = lay_out(&[6; 1_000], None, 780.0, false);
        assert!(columns.iter().all(|columns| columns.width > 0.0 && columns.detail == Detail::Marks));
    }

    #[test]
    fn long_stacks_are_collapsed() {
        assert_eq!(text(&stack(&[3, 50, 2], None, 200.0)), "full 3x200, counts 1x200, full 2x200");
        assert_eq!(text(&stack(&[3, 20], Some(1), 200.0)), "counts 1x200, full 20x200");
    }
}
