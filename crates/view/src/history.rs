//! The data of the time bar: the history of each branch of a cluster.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_base::Instant;
use shore_sim::{ActorEvent, Event, EventKind};

use crate::event::{EventEntry, Subject};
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
    /// Acknowledged records per second, in buckets of equal duration.
    pub throughput: Vec<u32>,
    /// Oldest first.
    pub marks: Vec<Rc<Mark>>,
}

impl History {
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

/// The throughput and the important events of one branch.
#[derive(Clone, Debug, Default)]
pub struct Activity {
    /// The records that were acknowledged in each second.
    acknowledged: Vec<u32>,
    /// Each mark, with the id of its event.
    marks: Vec<(u64, Rc<Mark>)>,
    last_event_id: u64,
}

/// The maximum number of buckets in the throughput chart.
const MAX_BUCKETS: u64 = 240;
/// Only this many of the newest marks are shown.
const MAX_MARKS: usize = 100;

impl Activity {
    /// Records live events. Replayed events must not be passed in.
    pub fn record(&mut self, events: &[Event], observer: &Observer) {
        for event in events {
            if let EventKind::Actor { event: ActorEvent::Acknowledged { numbers, .. }, .. } = &event.kind {
                let second = event.at.since(Instant::ZERO).as_secs() as usize;
                if self.acknowledged.len() <= second {
                    self.acknowledged.resize(second + 1, 0);
                }
                self.acknowledged[second] += numbers.len() as u32;
            }
        }
        let new = observer.events().rev().take_while(|event| event.id > self.last_event_id);
        let mut marks: Vec<_> = new.filter_map(|event| Some((event.id, Rc::new(mark(event)?)))).collect();
        marks.reverse();
        self.marks.append(&mut marks);
        self.last_event_id = self.last_event_id.max(observer.events().last().map_or(0, |event| event.id));
    }

    /// Discards everything after `now`.
    pub fn truncate(&mut self, now: Instant, observer: &Observer) {
        self.acknowledged.truncate(now.since(Instant::ZERO).as_secs() as usize + 1);
        self.last_event_id = observer.events().last().map_or(0, |event| event.id);
        self.marks.retain(|(event, _)| *event <= self.last_event_id);
    }

    pub fn marks(&self) -> Vec<Rc<Mark>> {
        let newest = &self.marks[self.marks.len().saturating_sub(MAX_MARKS)..];
        newest.iter().map(|(_, mark)| mark.clone()).collect()
    }

    /// The records per second from `begin` to `end`, in equal buckets of at least a second.
    pub fn throughput(&self, begin: Instant, end: Instant) -> Vec<u32> {
        let (first, last) = (begin.since(Instant::ZERO).as_secs(), end.since(Instant::ZERO).as_secs() + 1);
        let buckets = (last - first).min(MAX_BUCKETS);
        let index = |bucket: u64| ((first + (last - first) * bucket / buckets) as usize).min(self.acknowledged.len());
        let average = |bucket| {
            let seconds = &self.acknowledged[index(bucket)..index(bucket + 1)];
            seconds.iter().sum::<u32>().div_ceil(seconds.len().max(1) as u32)
        };
        (0..buckets).map(average).collect()
    }
}

/// The mark of an event on the time bar. `None` for minor events.
fn mark(event: &EventEntry) -> Option<Mark> {
    if !event.is_important {
        return None;
    }
    let name = event.subject.label();
    let text = match (&event.subject, &event.transition) {
        (Subject::Topic(name), _) if name.starts_with("__") => return None,
        (Subject::Group(_), Some(_)) => format!("{name} rebalances"),
        // The rebalance has a mark already.
        (Subject::Group(_), None) => return None,
        _ => {
            let end = event.text.find([',', '.', ':']).unwrap_or(event.text.len());
            let text = event.text[..end].split(" with ").next().unwrap_or_default();
            let first = text.chars().next().map_or(0, char::len_utf8);
            format!("{name} {}{}", text[..first].to_lowercase(), &text[first..])
        }
    };
    let kind = match event.subject {
        Subject::Node(..) if is_recovery(&event.text) => "good",
        Subject::Node(..) | Subject::Partition(..) => "error",
        _ => event.subject.slug(),
    };
    Some(Mark { at_micros: event.at_micros, text: text.into(), kind: kind.into() })
}

fn is_recovery(text: &str) -> bool {
    matches!(text, "Started" | "Can lead partitions again" | "Storage works again")
}

#[cfg(test)]
mod tests {
    use shore_base::Duration;
    use shore_sim::timeline::Watcher;

    use super::*;
    use crate::test_node;

    #[test]
    fn a_branch_records_its_throughput_and_its_marks() {
        let (mut world, mut observer, mut activity) = (test_node::world(), Observer::default(), Activity::default());
        let mut advance = |world: &mut shore_sim::World, activity: &mut Activity, seconds: u64| {
            for _ in 0..seconds * 4 {
                world.advance(world.now() + Duration::from_millis(250));
                let events = world.events();
                observer.observe(world, &events);
                observer.check(world);
                activity.record(&events, &observer);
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
        let middle = world.now();
        world.act("kill-node node=1".parse().expect("an action")).expect("a valid action");
        advance(&mut world, &mut activity, 3);
        world.act("start-node node=1".parse().expect("an action")).expect("a valid action");
        advance(&mut world, &mut activity, 5);

        let throughput = activity.throughput(Instant::ZERO, world.now());
        assert_eq!(
            (throughput.len(), &throughput[5..11], &throughput[13..14]),
            (21, &[7; 6][..], &[0][..]),
            "{throughput:?}"
        );
        let marks = |activity: &Activity| activity.marks().iter().map(|mark| mark.text.to_string()).collect::<Vec<_>>();
        assert_eq!(marks(&activity), ["orders created", "Broker 1 killed", "Broker 1 started"]);
        activity.truncate(middle, &before);
        assert_eq!(marks(&activity), ["orders created"]);
        assert_eq!(activity.throughput(Instant::ZERO, Instant::from_millis(3_600_000)).len(), MAX_BUCKETS as usize);
    }
}
