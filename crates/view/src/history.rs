//! The data of the time bar: the history of each branch of a cluster.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_base::Instant;
use shore_sim::ledger::Metrics;

use crate::event::EventEntry;
use crate::observer::Observer;

/// The history of a cluster, as the page shows it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct History {
    /// The earliest point in time to which the page can rewind.
    pub begin_micros: u64,
    pub end_micros: u64,
    /// The page shows the live end, not a replay.
    pub is_live: bool,
    /// The number of the branch that is shown.
    pub branch: u32,
    pub branches: Vec<Branch>,
    /// Appended records per second, in buckets of equal duration.
    pub throughput: Vec<u32>,
    /// Oldest first.
    pub marks: Vec<Rc<Mark>>,
}

impl History {
    /// The right end of the time bar, for a branch that ends at `end_micros`. Its parent may be longer.
    pub fn bar_end(&self, end_micros: u64) -> u64 {
        let end = self.parent_branch().map_or(end_micros, |(parent, _)| parent.end_micros.max(end_micros));
        end.max(self.begin_micros + 1)
    }

    /// The time of the last mark within `reach` of a time, so that all events there have happened. Otherwise that time.
    pub fn snap_to_mark(&self, micros: u64, reach: u64) -> u64 {
        self.marks.iter().map(|mark| mark.at_micros).rfind(|at| at.abs_diff(micros) <= reach).unwrap_or(micros)
    }

    /// The parent of the shown branch, and the time of the fork.
    pub fn parent_branch(&self) -> Option<(&Branch, u64)> {
        let find = |number| self.branches.iter().find(|branch| branch.number == number);
        let (parent, at_micros) = find(self.branch)?.parent?;
        Some((find(parent)?, at_micros))
    }
}

/// A branch of the timeline. A change to the history forks a new one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Branch {
    pub number: u32,
    /// The number of the parent branch, and the time of the fork in microseconds.
    pub parent: Option<(u32, u64)>,
    pub end_micros: u64,
}

/// An event on the time bar.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    pub at_micros: u64,
    pub text: Rc<str>,
    /// The name that CSS classes use.
    pub kind: Rc<str>,
}

/// The important events of one branch. Unlike the observer's events, they stay when the clock is rewound.
#[derive(Clone, Debug, Default)]
pub struct Marks {
    /// The newest marks, each with the id of its event.
    marks: Vec<(u64, Rc<Mark>)>,
    last_event_id: u64,
}

/// The maximum number of buckets in the throughput chart.
const MAX_BUCKETS: u64 = 240;
/// Only this many of the newest marks are shown.
const MAX_MARKS: usize = 100;

impl Marks {
    /// Adds the new events at the live end.
    pub fn record(&mut self, observer: &Observer) {
        let new = observer.events.iter().rev().take_while(|event| event.id > self.last_event_id);
        let mut marks: Vec<_> = new.filter_map(|event| Some((event.id, Rc::new(mark(event)?)))).collect();
        marks.reverse();
        self.marks.append(&mut marks);
        self.last_event_id = self.last_event_id.max(observer.events.iter().next_back().map_or(0, |event| event.id));
    }

    /// Discards the marks of events that the observer has not seen.
    pub fn truncate(&mut self, observer: &Observer) {
        self.last_event_id = observer.events.iter().next_back().map_or(0, |event| event.id);
        self.marks.retain(|(event, _)| *event <= self.last_event_id);
    }

    pub fn newest(&self) -> Vec<Rc<Mark>> {
        let newest = &self.marks[self.marks.len().saturating_sub(MAX_MARKS)..];
        newest.iter().map(|(_, mark)| mark.clone()).collect()
    }
}

/// The records per second from `begin` to `end`, in equal buckets.
pub fn throughput(metrics: &Metrics, begin: Instant, end: Instant) -> Vec<u32> {
    let resolution = metrics.resolution_seconds();
    let first = begin.since(Instant::ZERO).as_secs() / resolution;
    let last = end.since(Instant::ZERO).as_secs() / resolution + 1;
    let buckets = (last - first).min(MAX_BUCKETS);
    let start = |bucket: u64| (first + (last - first) * bucket / buckets) * resolution;
    let average =
        |bucket| metrics.written(start(bucket)..start(bucket + 1)).div_ceil(start(bucket + 1) - start(bucket));
    (0..buckets).map(|bucket| average(bucket) as u32).collect()
}

/// The mark of an event on the time bar. `None` for minor events.
fn mark(event: &EventEntry) -> Option<Mark> {
    let (text, kind) = event.mark()?;
    Some(Mark {
        // A seek to exactly the time of a periodic check stops before that check, and so before its events.
        at_micros: event.at_micros + 1,
        text: format!("{} {text}", event.subject.label()).into(),
        kind: kind.into(),
    })
}

#[cfg(test)]
mod tests {
    use shore_base::Duration;
    use shore_sim::timeline::Watcher;

    use super::*;
    use crate::test_node;

    #[test]
    fn a_branch_records_its_throughput_and_its_marks() {
        let mut world = test_node::world();
        let mut observer = Observer::default();
        let mut activity = Marks::default();
        let mut advance = |world: &mut shore_sim::World, activity: &mut Marks, seconds: u64| {
            for _ in 0..seconds * 4 {
                world.advance(world.now() + Duration::from_millis(250));
                let events = world.events();
                observer.observe(world, &events);
                observer.check(world);
                activity.record(&observer);
            }
            observer.clone()
        };
        advance(&mut world, &mut activity, 2);
        for action in
            ["create-topic name=orders partitions=1 replication=1", "add-producer name=shop topic=orders rate=7"]
        {
            world.act(action.parse().expect("an action")).expect("a valid action");
        }
        let before = advance(&mut world, &mut activity, 10);
        world.act("kill-node node=1".parse().expect("an action")).expect("a valid action");
        advance(&mut world, &mut activity, 3);
        world.act("start-node node=1".parse().expect("an action")).expect("a valid action");
        advance(&mut world, &mut activity, 5);

        let metrics = crate::observer::ledger(&world).metrics();
        let throughput = throughput(metrics, Instant::ZERO, world.now());
        assert_eq!(
            (throughput.len(), &throughput[5..11], &throughput[13..14]),
            (21, &[7; 6][..], &[0][..]),
            "{throughput:?}"
        );
        let marks = |activity: &Marks| activity.newest().iter().map(|mark| mark.text.to_string()).collect::<Vec<_>>();
        assert_eq!(marks(&activity), ["orders created", "Broker 1 killed", "Broker 1 started"]);
        activity.truncate(&before);
        assert_eq!(marks(&activity), ["orders created"]);
        assert_eq!(
            super::throughput(metrics, Instant::ZERO, Instant::from_millis(3_600_000)).len(),
            MAX_BUCKETS as usize
        );
    }
}
