//! Collects the marks and the throughput for the time bar.

use std::rc::Rc;

use shore_base::Instant;
use shore_sim::{Side, World};

use super::{Observer, ledger};
use crate::message::{EventEntry, EventMark, Subject};
use crate::names;

/// The important events of one branch. Unlike the observer's events, they stay when the clock is rewound.
#[derive(Clone, Debug, Default)]
pub struct EventMarks([ClusterMarks; Side::BOTH.len()]);

#[derive(Clone, Debug, Default)]
struct ClusterMarks {
    /// The newest marks, each with the id of its event.
    marks: Vec<(u64, Rc<EventMark>)>,
    last_event_id: u64,
}

/// The maximum number of buckets in the throughput chart.
const MAX_BUCKETS: u64 = 240;
/// Only this many of the newest marks are shown.
const MAX_MARKS: usize = 100;

impl EventMarks {
    /// Adds the new events at the live end.
    pub fn record(&mut self, observer: &Observer) {
        for (side, observer) in observer.sides() {
            let ClusterMarks { marks, last_event_id } = &mut self.0[side as usize];
            let new = observer.events.iter().rev().take_while(|event| event.id > *last_event_id);
            let is_shown = |event: &&Rc<EventEntry>| match &event.subject {
                Subject::Topic(topic) => !is_internal(topic, observer),
                _ => true,
            };
            let new: Vec<_> =
                new.filter(is_shown).filter_map(|event| Some((event.id, Rc::new(mark(event)?)))).collect();
            marks.extend(new.into_iter().rev());
            *last_event_id = newest_event_id(observer).max(*last_event_id);
        }
    }

    /// Discards the marks of events that the observer has not seen.
    pub fn truncate(&mut self, observer: &Observer) {
        for (side, ClusterMarks { marks, last_event_id }) in Side::BOTH.into_iter().zip(&mut self.0) {
            let newest = observer.sides().find(|(it, _)| *it == side).map_or(0, |(_, it)| newest_event_id(it));
            *last_event_id = newest.min(*last_event_id);
            marks.retain(|(event, _)| event <= last_event_id);
        }
    }

    /// Drops the marks before a point in time.
    pub fn forget_before(&mut self, micros: u64) {
        for ClusterMarks { marks, .. } in &mut self.0 {
            marks.retain(|(_, mark)| mark.at_micros >= micros);
            marks.drain(..marks.len().saturating_sub(MAX_MARKS));
        }
    }

    /// The marks that the time bar shows for a cluster, oldest first.
    pub fn newest(&self, side: Side) -> Vec<Rc<EventMark>> {
        let marks = &self.0[side as usize].marks;
        marks[marks.len().saturating_sub(MAX_MARKS)..].iter().map(|(_, mark)| mark.clone()).collect()
    }
}

fn newest_event_id(observer: &Observer) -> u64 {
    observer.events.iter().next_back().map_or(0, |event| event.id)
}

/// The records per second from `begin` to `end`, in equal buckets. Internal topics do not count.
pub fn throughput(world: &World, observer: &Observer, begin: Instant, end: Instant) -> Vec<u32> {
    let metrics = ledger(world).metrics();
    let internal: Vec<_> = ledger(world).topics().filter(|topic| is_internal(topic, observer)).collect();
    let written = |seconds| metrics.written(seconds, |topic| !internal.iter().any(|it| ***it == *topic));
    let resolution = metrics.resolution_seconds();
    let first = begin.since(Instant::ZERO).as_secs() / resolution;
    let last = end.since(Instant::ZERO).as_secs() / resolution + 1;
    let buckets = (last - first).min(MAX_BUCKETS);
    let start = |bucket: u64| (first + (last - first) * bucket / buckets) * resolution;
    let average = |bucket| written(start(bucket)..start(bucket + 1)).div_ceil(start(bucket + 1) - start(bucket));
    (0..buckets).map(|bucket| average(bucket) as u32).collect()
}

/// Whether Kafka or one of its frameworks has created the topic for itself.
fn is_internal(topic: &str, observer: &Observer) -> bool {
    let is_marked = observer.last_screen().topic(topic).is_some_and(|topic| topic.internal);
    is_marked || topic.starts_with("__") || names::is_streams_topic(topic)
}

/// The mark of an event on the time bar. `None` for minor events.
fn mark(event: &EventEntry) -> Option<EventMark> {
    let (text, kind) = event.mark()?;
    Some(EventMark {
        // A seek to exactly the time of a periodic check stops before that check, and so before its events.
        at_micros: event.at_micros + 1,
        text: format!("{} {text}", event.subject.label()).into(),
        kind: kind.into(),
    })
}

#[cfg(test)]
mod tests {
    use shore_base::Duration;
    use shore_history::timeline::Watcher;

    use super::*;
    use crate::test_node;

    #[test]
    fn a_branch_records_its_throughput_and_its_marks() {
        let mut world = test_node::world();
        let mut observer = Observer::default();
        let mut activity = EventMarks::default();
        let mut advance = |world: &mut shore_sim::World, activity: &mut EventMarks, seconds: u64| {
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

        let throughput = throughput(&world, &before, Instant::ZERO, world.now());
        assert_eq!(
            (throughput.len(), &throughput[5..11], &throughput[13..14]),
            (21, &[7; 6][..], &[0][..]),
            "{throughput:?}"
        );
        let marks = |activity: &EventMarks| {
            activity.newest(Side::First).iter().map(|mark| mark.text.to_string()).collect::<Vec<_>>()
        };
        assert_eq!(marks(&activity), ["orders created", "Broker 1 killed", "Broker 1 started"]);
        activity.truncate(&before);
        assert_eq!(marks(&activity), ["orders created"]);
        assert_eq!(
            super::throughput(&world, &before, Instant::ZERO, Instant::from_millis(3_600_000)).len(),
            MAX_BUCKETS as usize
        );
    }
}
