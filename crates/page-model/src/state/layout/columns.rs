//! Divides the width of the stage among the partitions, and picks a level of detail for each topic.

use std::ops::RangeInclusive;

use shore_base::SmallSort;

use shore_view::message::{Screen, Topic};

/// How much the stage shows of a topic. Later variants need more width.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Detail {
    /// One column for the whole topic, with counts.
    Counts,
    /// One mark for each replica.
    Marks,
    /// Batches without their offsets. Followers that are in sync get no status text.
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
}

/// What the layout needs to know about a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Demand {
    pub partitions: usize,
    pub name_chars: usize,
    pub priority: Priority,
}

/// The order in which topics get their width.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Priority {
    /// The panel shows the topic or a part of it.
    Selected,
    /// A producer sends to the topic.
    Active,
    /// The topic has records, but no running producer.
    Idle,
    /// The topic has neither records nor a running producer.
    Empty,
}

impl Priority {
    /// Depends on producers and not on recent records, so that the columns stand still between two records.
    pub fn of(topic: &Topic, screen: &Screen) -> Self {
        if screen.producers.iter().any(|producer| producer.running && producer.topics.contains(&topic.name)) {
            return Self::Active;
        }
        let mut members = screen.groups.iter().flat_map(|group| &group.members);
        if members.any(|member| member.processing.as_ref().is_some_and(|processing| processing.to == topic.name)) {
            return Self::Active;
        }
        let has_records = topic.partitions.iter().any(|partition| partition.log_end > partition.log_start);
        if has_records { Self::Idle } else { Self::Empty }
    }
}

const MAX_DETAILED_PARTITIONS: usize = 12;
/// The room for the name of a topic. A longer name ends with an ellipsis.
const NAME_WIDTHS: RangeInclusive<f64> = 72.0..=132.0;
const NAME_CHAR_WIDTH: f64 = 8.2;
const COUNTS_WIDTH: f64 = 104.0;
/// The maximum width of a column, in pixels.
const MAX_WIDTH: f64 = 460.0;

/// The columns of one topic.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Columns {
    pub detail: Detail,
    /// The number of columns: one per partition, or one in total for a collapsed topic.
    pub count: usize,
    /// The width of each column.
    pub width: f64,
}

/// Lays out topics by their priority. A *tier* is the topics of one priority. If a tier shows batches, its highest
/// level of detail is the limit for later tiers. With many brokers, only the selected topic and a few partitions have
/// batches. If the topics do not fit, the stage must scroll.
pub fn lay_out(topics: &[Demand], width: f64, has_many_brokers: bool) -> Vec<Columns> {
    let mut plan = Plan::smallest(topics, width);
    let mut order: Vec<usize> = (0..topics.len()).collect();
    order.small_sort_by_key(|&topic| (topics[topic].priority, topics[topic].partitions));
    let tiers: Vec<&[usize]> = order.chunk_by(|&a, &b| topics[a].priority == topics[b].priority).collect();
    let mut limit = Detail::Full;
    let mut partitions = 0;
    for tier in &tiers {
        partitions += tier.iter().map(|&topic| topics[topic].partitions).sum::<usize>();
        let is_selected = topics[tier[0]].priority == Priority::Selected;
        if has_many_brokers && partitions > MAX_DETAILED_PARTITIONS && !is_selected {
            limit = Detail::Marks;
        }
        for detail in [Detail::Marks, Detail::Batches, Detail::Full].into_iter().filter(|detail| *detail <= limit) {
            // Topics with the same partition count get the same level of detail.
            for same_size in tier.chunk_by(|&a, &b| topics[a].partitions == topics[b].partitions) {
                // Marks for very many partitions would leave little room for the other topics.
                let is_too_wide = detail == Detail::Marks && plan.required(same_size[0], detail) > width * 0.7;
                if is_selected || !is_too_wide {
                    plan.grow(same_size, detail);
                }
            }
        }
        let best = tier.iter().map(|&topic| plan.details[topic]).max();
        // A tier that is too wide to show batches does not limit the later tiers.
        limit = best.filter(|best| *best > Detail::Marks).unwrap_or(limit);
    }
    let mut columns: Vec<Columns> = (0..topics.len()).map(|topic| plan.columns(topic)).collect();
    let narrowest =
        if plan.details.iter().any(|detail| *detail > Detail::Marks) { Detail::Batches } else { Detail::Marks };
    let mut spare = width - plan.used();
    for tier in tiers {
        spare -= widen(&mut columns, tier, narrowest, spare);
    }
    columns.into_iter().map(|columns| Columns { width: columns.width.floor(), ..columns }).collect()
}

/// The level of detail of each topic so far.
struct Plan<'a> {
    topics: &'a [Demand],
    details: Vec<Detail>,
    max_name_width: f64,
    budget: f64,
}

impl<'a> Plan<'a> {
    fn smallest(topics: &'a [Demand], width: f64) -> Self {
        let detail = |topic: &Demand| if topic.partitions <= 6 { Detail::Marks } else { Detail::Counts };
        let details = topics.iter().map(detail).collect();
        let mut plan = Self { topics, details, max_name_width: *NAME_WIDTHS.end(), budget: width };
        // Records matter more than the ends of long names.
        if plan.used() > width * 0.6 {
            plan.max_name_width = *NAME_WIDTHS.start();
        }
        // A stage that scrolls anyway has room for the selected topic.
        if plan.used() > width && topics.iter().any(|topic| topic.priority == Priority::Selected) {
            plan.budget = plan.used() + width * 0.6;
        }
        plan
    }

    /// Gives all these topics more detail, if that fits.
    fn grow(&mut self, topics: &[usize], detail: Detail) {
        let smaller: Vec<usize> = topics.iter().copied().filter(|&topic| self.details[topic] < detail).collect();
        let extra = |&topic: &usize| self.required(topic, detail) - self.required(topic, self.details[topic]);
        let extra: f64 = smaller.iter().map(extra).sum();
        if extra <= 0.0 || self.used() + extra <= self.budget {
            for topic in smaller {
                self.details[topic] = detail;
            }
        }
    }

    fn required(&self, topic: usize, detail: Detail) -> f64 {
        let Demand { partitions, name_chars, .. } = self.topics[topic];
        let content = match detail {
            Detail::Counts => COUNTS_WIDTH,
            Detail::Marks => 14.0 * partitions as f64,
            Detail::Batches => 50.0 * partitions as f64,
            Detail::Full => 130.0 * partitions as f64,
        };
        let name = (name_chars as f64 * NAME_CHAR_WIDTH + 6.0).clamp(*NAME_WIDTHS.start(), self.max_name_width);
        content.max(name)
    }

    fn used(&self) -> f64 {
        self.details.iter().enumerate().map(|(topic, detail)| self.required(topic, *detail)).sum()
    }

    fn columns(&self, topic: usize) -> Columns {
        let detail = self.details[topic];
        let count = if detail == Detail::Counts { 1 } else { self.topics[topic].partitions };
        Columns { detail, count, width: self.required(topic, detail) / count.max(1) as f64 }
    }
}

/// Divides spare width among the columns of a tier that have at least this detail. Returns how much they have taken.
fn widen(columns: &mut [Columns], tier: &[usize], narrowest: Detail, spare: f64) -> f64 {
    let topics: Vec<usize> = tier.iter().copied().filter(|&topic| columns[topic].detail >= narrowest).collect();
    let count: usize = topics.iter().map(|&topic| columns[topic].count).sum();
    let share = spare.max(0.0) / count.max(1) as f64;
    let mut taken = 0.0;
    for topic in topics {
        let extra = share.min(MAX_WIDTH - columns[topic].width);
        columns[topic].width += extra;
        taken += extra * columns[topic].count as f64;
    }
    taken
}

/// On a phone, a broker's partitions are stacked vertically. More than this many would push the next broker too far
/// down.
const MAX_STACKED: usize = 12;

/// Lays out the partitions below each other, each `width` wide. Topics that would make the list too long show counts.
pub fn stack(topics: &[Demand], width: f64) -> Vec<Columns> {
    let mut remaining = MAX_STACKED;
    let mut stacked = vec![Columns { detail: Detail::Counts, count: 1, width }; topics.len()];
    let mut order: Vec<usize> = (0..topics.len()).collect();
    order.small_sort_by_key(|&topic| topics[topic].priority);
    for topic in order {
        let Demand { partitions, priority, .. } = topics[topic];
        let limit = if priority == Priority::Selected { 4 * MAX_STACKED } else { remaining };
        if partitions <= limit {
            remaining = remaining.saturating_sub(partitions);
            stacked[topic] = Columns { detail: Detail::Full, count: partitions, width };
        }
    }
    stacked
}

#[cfg(test)]
mod tests {
    use shore_base::Random;

    use super::*;

    const PRIORITIES: [(char, Priority); 4] =
        [('s', Priority::Selected), ('a', Priority::Active), ('i', Priority::Idle), ('e', Priority::Empty)];

    /// `3a 1e` is an active topic with three partitions, and an empty one with one partition.
    fn topics(text: &str) -> Vec<Demand> {
        let topic = |word: &str| {
            let (_, priority) = PRIORITIES.into_iter().find(|(letter, _)| word.ends_with(*letter)).unwrap();
            Demand { partitions: word[..word.len() - 1].parse().unwrap(), name_chars: 6, priority }
        };
        text.split_whitespace().map(topic).collect()
    }

    /// The detail, number and width of the columns, as text.
    fn text(columns: &[Columns]) -> String {
        let describe = |columns: &Columns| format!("{} {}x{}", columns.detail.slug(), columns.count, columns.width);
        columns.iter().map(describe).collect::<Vec<_>>().join(", ")
    }

    #[test]
    fn the_width_goes_to_the_selected_topic_or_else_to_the_active_ones() {
        let cases = [
            ("", 780.0, ""),
            ("3a", 780.0, "full 3x260"),
            ("1e", 780.0, "full 1x460"),
            ("3a 1a", 780.0, "full 3x195, full 1x195"),
            ("3a 1e", 780.0, "full 3x216, full 1x130"),
            ("1e 3a 6a", 720.0, "batches 1x72, batches 3x72, batches 6x72"),
            ("1s 3a 6a", 720.0, "full 1x270, batches 3x50, batches 6x50"),
            ("3a 3a 3a", 780.0, "batches 3x86, batches 3x86, batches 3x86"),
            ("3i 50a", 780.0, "full 3x225, counts 1x104"),
            ("3a 5s", 780.0, "marks 3x24, full 5x141"),
            ("12a 8a 6a 4a", 768.0, "marks 12x14, marks 8x14, marks 6x14, batches 4x101"),
        ];
        for (given, width, expected) in cases {
            assert_eq!(text(&lay_out(&topics(given), width, false)), expected, "{given} in {width}");
        }
    }

    #[test]
    fn a_big_cluster_has_batches_only_in_a_few_partitions() {
        assert_eq!(text(&lay_out(&topics("24i 3a 1e"), 720.0, true)), "counts 1x104, full 3x181, marks 1x72");
        assert_eq!(text(&lay_out(&topics("24a 3a 1a"), 740.0, true)), "marks 24x23, marks 3x33, marks 1x81");
        assert_eq!(text(&lay_out(&topics("24a 3s 1a"), 720.0, true)), "counts 1x104, full 3x181, marks 1x72");
    }

    #[test]
    fn random_topics_fit_and_an_empty_one_takes_no_spare_width_from_tapes() {
        let mut random = Random::stream(1, "columns");
        for _ in 0..2_000 {
            let topic = |_| Demand {
                partitions: [1, 1, 2, 3, 6, 12, 50][random.below(7) as usize],
                name_chars: 1 + random.below(40) as usize,
                priority: PRIORITIES[1 + random.below(3) as usize].1,
            };
            let topics: Vec<Demand> = (0..4).map(topic).collect();
            let width = 400.0 + random.below(1_000) as f64;
            let columns = lay_out(&topics, width, false);
            let total: f64 = columns.iter().map(|columns| columns.width * columns.count as f64).sum();
            assert!(total <= width, "{topics:?} take {total} of {width}");
            let of = |priority| columns.iter().zip(&topics).filter(move |(_, topic)| topic.priority == priority);
            if of(Priority::Active).any(|(active, _)| active.detail > Detail::Marks && active.width < 200.0) {
                assert!(of(Priority::Empty).all(|(empty, _)| empty.width <= 132.0), "{topics:?}: {}", text(&columns));
            }
        }
    }

    #[test]
    fn a_thousand_topics_have_a_column_each() {
        let columns = lay_out(&topics(&"6i ".repeat(1_000)), 780.0, false);
        assert!(columns.iter().all(|columns| columns.width > 0.0 && columns.detail == Detail::Marks));
    }

    #[test]
    fn long_stacks_are_collapsed() {
        assert_eq!(text(&stack(&topics("3a 50a 2a"), 200.0)), "full 3x200, counts 1x200, full 2x200");
        assert_eq!(text(&stack(&topics("3a 20s"), 200.0)), "counts 1x200, full 20x200");
        assert_eq!(text(&stack(&topics("9e 6a"), 200.0)), "counts 1x200, full 6x200");
    }
}
