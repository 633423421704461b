//! Records which member read which partition during a rebalance. Eager members give up all partitions before new ones
//! are assigned. Cooperative members continue, and only the partitions that move pause.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_broker::event::Event as NodeEvent;
use shore_broker::group::{GroupEvent, StateName};
use shore_sim::{Action, ActorEvent, ActorId, ClientSpec, Event, EventKind};

use crate::model::{Assigned, Hold, Screen};

/// The number of rebalances kept for each group.
const KEPT: usize = 3;
/// A rebalance ends at most this long after the group became stable, even if a partition has no reader.
const MAX_WAIT_MICROS: u64 = 10_000_000;

/// A rebalance of a group. A cooperative one takes several generations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rebalance {
    pub id: u64,
    pub group: Rc<str>,
    pub assignor: Rc<str>,
    pub began_micros: u64,
    /// The time at which every partition had a reader again.
    pub ended_micros: Option<u64>,
    /// The start and the number of each generation.
    pub generations: Vec<(u64, i32)>,
    /// Sorted by topic and partition.
    pub lanes: Vec<Lane>,
}

/// The readers of one partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lane {
    pub topic: Rc<str>,
    pub partition: i32,
    /// Oldest first. The first one may have begun long before the rebalance.
    pub spans: Vec<Span>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Span {
    /// The client's name.
    pub reader: Rc<str>,
    pub from_micros: u64,
    pub until_micros: Option<u64>,
}

impl Rebalance {
    pub fn is_cooperative(&self) -> bool {
        &*self.assignor == "cooperative-sticky"
    }

    pub fn end(&self, now_micros: u64) -> u64 {
        self.ended_micros.unwrap_or(now_micros).max(self.began_micros)
    }

    /// The times during the rebalance at which a partition had no reader.
    pub fn gaps(&self, lane: &Lane, now_micros: u64) -> Vec<(u64, u64)> {
        let end = self.end(now_micros);
        let mut gaps = Vec::new();
        let mut read_until = self.began_micros;
        for span in &lane.spans {
            if span.from_micros > read_until {
                gaps.push((read_until, span.from_micros.min(end)));
            }
            read_until = read_until.max(span.until_micros.unwrap_or(end));
        }
        if read_until < end {
            gaps.push((read_until, end));
        }
        gaps
    }

    /// The number of partitions that had no reader for some time, and the longest of these times.
    pub fn interruptions(&self, now_micros: u64) -> (usize, u64) {
        let still = |lane| self.gaps(lane, now_micros).iter().map(|(from, to)| to - from).sum::<u64>();
        let stills = self.lanes.iter().map(still).filter(|still| *still > 0);
        stills.fold((0, 0), |(count, longest), still| (count + 1, longest.max(still)))
    }

    /// The partitions that a member has given up in this rebalance, with their new readers.
    fn given_up<'a>(&'a self, reader: &'a str) -> impl Iterator<Item = (&'a Lane, Option<&'a Span>)> {
        self.lanes.iter().filter_map(move |lane| {
            let last = lane.spans.last()?;
            let reads = |span: &Span| *span.reader == *reader;
            let has_read = lane.spans.iter().any(|span| reads(span) && span.until_micros.is_some());
            let now = Some(last).filter(|span| span.until_micros.is_none());
            (has_read && !now.is_some_and(reads)).then_some((lane, now))
        })
    }
}

/// Follows the rebalances of all groups.
#[derive(Clone, Default)]
pub struct Rebalances {
    next_id: u64,
    names: BTreeMap<ActorId, Rc<str>>,
    /// The group of each client, by the client's name.
    groups_of: BTreeMap<Rc<str>, Rc<str>>,
    groups: BTreeMap<Rc<str>, Followed>,
}

#[derive(Clone, Default)]
struct Followed {
    assignor: Rc<str>,
    generation: i32,
    members: u32,
    /// The number of members that know their assignment in this generation.
    assigned: u32,
    /// The time since when the group is stable.
    stable_since: Option<u64>,
    lanes: BTreeMap<(Rc<str>, i32), Vec<Span>>,
    /// Newest last. Invariant: only the newest may be in progress.
    rebalances: VecDeque<Rc<Rebalance>>,
}

impl Rebalances {
    pub fn note(&mut self, event: &Event) {
        let now = event.at.as_micros();
        match &event.kind {
            EventKind::Acted(Action::Add(ClientSpec::Consumer(spec))) => self.add_to_group(&spec.name, &spec.group),
            EventKind::Acted(Action::Add(ClientSpec::Processor(spec))) => self.add_to_group(&spec.name, &spec.group),
            EventKind::ProgramConsumerAdded { name, group } => self.add_to_group(name, group),
            EventKind::ActorAdded { actor, name } => drop(self.names.insert(*actor, name.as_str().into())),
            EventKind::Actor { actor, event } => self.member_event(now, *actor, event),
            EventKind::Node { event: NodeEvent::Group(event), .. } => self.group_event(now, event),
            _ => {}
        }
    }

    /// Ends the rebalances that wait for partitions which no longer exist.
    pub fn end_late_ones(&mut self, now_micros: u64) {
        self.groups.values_mut().for_each(|followed| followed.end_if_late(now_micros));
    }

    fn add_to_group(&mut self, name: &str, group: &str) {
        self.groups_of.insert(name.into(), group.into());
    }

    fn member_event(&mut self, now: u64, actor: ActorId, event: &ActorEvent) {
        let (taken, given, is_gone) = match event {
            ActorEvent::Assigned { partitions, .. } => (Some(partitions), None, false),
            ActorEvent::Revoked { partitions } | ActorEvent::Lost { partitions } => (None, Some(partitions), false),
            ActorEvent::Gone => (None, None, true),
            _ => return,
        };
        let Some(reader) = self.names.get(&actor).cloned() else { return };
        let Some(group) = self.groups_of.get(&reader) else { return };
        let followed = self.groups.entry(group.clone()).or_default();
        if let ActorEvent::Assigned { generation, .. } = event
            && *generation == followed.generation
        {
            followed.assigned += 1;
        }
        for (topic, partition) in taken.into_iter().flatten() {
            followed.take(now, (topic.as_str().into(), *partition), &reader);
        }
        for (topic, partition) in given.into_iter().flatten() {
            followed.leave(now, &(topic.as_str().into(), *partition), &reader);
        }
        if is_gone {
            let all: Vec<_> = followed.lanes.keys().cloned().collect();
            all.iter().for_each(|at| followed.leave(now, at, &reader));
            self.names.remove(&actor);
            self.groups_of.remove(&reader);
        }
        followed.settle(now);
    }

    fn group_event(&mut self, now: u64, event: &GroupEvent) {
        match event {
            GroupEvent::StateChanged { group, to, .. } => {
                let group: Rc<str> = group.as_ref().into();
                let followed = self.groups.entry(group.clone()).or_default();
                followed.stable_since = (*to == StateName::Stable).then_some(now);
                match to {
                    StateName::PreparingRebalance => followed.begin(now, group, &mut self.next_id),
                    StateName::Empty | StateName::Dead => followed.end(now),
                    StateName::CompletingRebalance | StateName::Stable => followed.settle(now),
                }
            }
            GroupEvent::GenerationStarted { group, generation, protocol, members, .. } => {
                let followed = self.groups.entry(group.as_ref().into()).or_default();
                followed.assignor = protocol.as_deref().unwrap_or_default().into();
                (followed.generation, followed.members, followed.assigned) = (*generation, *members, 0);
                let assignor = followed.assignor.clone();
                followed.change(|rebalance| {
                    rebalance.assignor = assignor;
                    rebalance.generations.push((now, *generation));
                });
            }
            GroupEvent::GroupDeleted { group } => drop(self.groups.remove(&Rc::<str>::from(group.as_ref()))),
            _ => {}
        }
    }

    /// Adds the rebalances to the screen, and to each member the partitions that it has given up in a current one.
    pub fn complete(&self, screen: &mut Screen) {
        screen.rebalances = self.groups.values().flat_map(|followed| followed.rebalances.iter().cloned()).collect();
        for group in &mut screen.groups {
            let Some(rebalance) = self.groups.get(&group.id).and_then(Followed::current) else { continue };
            let group = Rc::make_mut(group);
            for member in &mut group.members {
                let Some(reader) = member.actor.clone() else { continue };
                let gone = rebalance.given_up(&reader).map(|(lane, now)| Assigned {
                    topic: lane.topic.clone(),
                    partition: lane.partition,
                    hold: Hold::GivenUp { to: now.map(|span| span.reader.clone()) },
                    ..Assigned::default()
                });
                let gone: Vec<_> = gone.collect();
                let member = Rc::make_mut(member);
                for gone in gone {
                    let is_known = |known: &Assigned| known.topic == gone.topic && known.partition == gone.partition;
                    if !member.assignment.iter().any(is_known) {
                        member.assignment.push(gone);
                    }
                }
            }
        }
    }
}

impl Followed {
    fn current(&self) -> Option<&Rc<Rebalance>> {
        self.rebalances.back().filter(|rebalance| rebalance.ended_micros.is_none())
    }

    /// Changes the current rebalance, if there is one.
    fn change(&mut self, change: impl FnOnce(&mut Rebalance)) {
        if let Some(rebalance) = self.rebalances.back_mut().filter(|rebalance| rebalance.ended_micros.is_none()) {
            change(Rc::make_mut(rebalance));
        }
    }

    /// Starts a rebalance, unless one is in progress or the group has not read anything yet.
    fn begin(&mut self, now: u64, group: Rc<str>, next_id: &mut u64) {
        if self.current().is_some() || self.lanes.is_empty() {
            return;
        }
        *next_id += 1;
        // A leaving member gives up its partitions before it notifies the coordinator.
        let left = self.lanes.values().filter_map(|spans| spans.last()?.until_micros);
        let began_micros = left.min().unwrap_or(now).min(now);
        if self.rebalances.len() == KEPT {
            self.rebalances.pop_front();
        }
        self.rebalances.push_back(Rc::new(Rebalance {
            id: *next_id,
            group,
            assignor: self.assignor.clone(),
            began_micros,
            ..Rebalance::default()
        }));
        self.redraw();
    }

    fn redraw(&mut self) {
        let lane = |((topic, partition), spans): (&(Rc<str>, i32), &Vec<Span>)| Lane {
            topic: topic.clone(),
            partition: *partition,
            spans: spans.clone(),
        };
        let lanes = self.lanes.iter().map(lane).collect();
        self.change(|rebalance| rebalance.lanes = lanes);
    }

    fn take(&mut self, now: u64, at: (Rc<str>, i32), reader: &Rc<str>) {
        let spans = self.lanes.entry(at).or_default();
        if let Some(last) = spans.last_mut().filter(|last| last.until_micros.is_none()) {
            if last.reader == *reader {
                return;
            }
            last.until_micros = Some(now);
        }
        spans.push(Span { reader: reader.clone(), from_micros: now, until_micros: None });
        self.redraw();
    }

    fn leave(&mut self, now: u64, at: &(Rc<str>, i32), reader: &str) {
        let last = self.lanes.get_mut(at).and_then(|spans| spans.last_mut());
        if let Some(last) = last.filter(|last| last.until_micros.is_none() && *last.reader == *reader) {
            last.until_micros = Some(now);
            self.redraw();
        }
    }

    /// Ends the rebalance once all members know their assignment and every partition has a reader.
    fn settle(&mut self, now: u64) {
        let is_read = |spans: &Vec<Span>| spans.last().is_some_and(|last| last.until_micros.is_none());
        if self.stable_since.is_some() && self.assigned >= self.members && self.lanes.values().all(is_read) {
            self.end(now);
        }
    }

    /// Ends the rebalance after a while, because deleted partitions never get a reader.
    fn end_if_late(&mut self, now: u64) {
        if self.current().is_some() && self.stable_since.is_some_and(|since| since + MAX_WAIT_MICROS < now) {
            self.end(self.stable_since.unwrap_or(now));
        }
    }

    fn end(&mut self, now: u64) {
        self.change(|rebalance| rebalance.ended_micros = Some(now));
        // The next rebalance starts with the current readers.
        self.lanes.retain(|_, spans| {
            spans.retain(|span| span.until_micros.is_none());
            !spans.is_empty()
        });
    }
}

#[cfg(test)]
mod tests {
    use shore_base::{Duration, Instant};
    use shore_sim::World;

    use super::*;
    use crate::model::Clock;
    use crate::test_node;

    /// Two members of a group read four partitions; a third one comes.
    fn add_third_member(assignors: &str) -> Rebalance {
        let mut world = test_node::world();
        let mut rebalances = Rebalances::default();
        let mut pass = |world: &mut World, seconds: u64| {
            world.advance(world.now() + Duration::from_secs(seconds));
            world.events().iter().for_each(|event| rebalances.note(event));
            let clock = Clock { now_micros: world.now().as_micros(), ..Clock::default() };
            let mut screen = Screen { clock, ..Screen::default() };
            rebalances.end_late_ones(screen.clock.now_micros);
            rebalances.complete(&mut screen);
            screen.rebalances
        };
        pass(&mut world, 2);
        let topic = "create-topic name=orders partitions=4 replication=1";
        world.act(topic.parse().expect("an action")).expect("a topic");
        pass(&mut world, 2);
        let member = |name: &str| {
            let line = format!("add-consumer name={name} group=billing topics=orders assignors={assignors}");
            line.parse().expect("an action")
        };
        for name in ["a", "b"] {
            world.act(member(name)).expect("a member");
        }
        assert_eq!(pass(&mut world, 20), [], "the first assignment is not a rebalance");
        let before = world.now();
        world.act(member("c")).expect("a member");
        let drawn = pass(&mut world, 20);
        let [rebalance] = drawn.as_slice() else { panic!("one rebalance: {drawn:?}") };
        assert!(Instant::from_micros(rebalance.began_micros) >= before);
        (**rebalance).clone()
    }

    /// The names of the readers of each partition, in order.
    fn readers(rebalance: &Rebalance) -> Vec<String> {
        let names = |lane: &Lane| lane.spans.iter().map(|span| &*span.reader).collect::<Vec<_>>().join(" ");
        rebalance.lanes.iter().map(names).collect()
    }

    #[test]
    fn eager_members_give_up_all_partitions() {
        let rebalance = add_third_member("range");
        let end = rebalance.ended_micros.expect("the rebalance ended");
        assert!(!rebalance.is_cooperative() && rebalance.generations.len() == 1);
        assert_eq!(readers(&rebalance), ["a a", "a a", "b b", "b c"], "partitions that stay are given up too");
        assert_eq!(rebalance.interruptions(end).0, 4);
        let gaps = rebalance.lanes.iter().flat_map(|lane| rebalance.gaps(lane, end));
        let (from, to) = gaps.fold((0, u64::MAX), |(from, to), gap| (from.max(gap.0), to.min(gap.1)));
        assert!(from < to, "for some time no partition has a reader");
    }

    #[test]
    fn cooperative_members_keep_most_partitions() {
        let rebalance = add_third_member("cooperative-sticky");
        let end = rebalance.ended_micros.expect("the rebalance ended");
        assert!(rebalance.is_cooperative());
        assert_eq!(rebalance.generations.len(), 2, "one to give up partitions, one to assign them");
        let changed = readers(&rebalance).iter().filter(|readers| readers.contains(' ')).count();
        assert_eq!((changed, rebalance.interruptions(end).0), (1, 1), "only the partition that moves pauses");
    }

    #[test]
    fn a_gap_is_the_time_between_two_readers() {
        let span = |reader: &str, from_micros, until_micros| Span { reader: reader.into(), from_micros, until_micros };
        let lane = Lane { spans: vec![span("a", 0, Some(120)), span("b", 150, None)], ..Lane::default() };
        let mut rebalance = Rebalance { began_micros: 100, lanes: vec![lane.clone()], ..Rebalance::default() };
        assert_eq!(rebalance.gaps(&lane, 200), [(120, 150)]);
        rebalance.ended_micros = Some(150);
        assert_eq!(rebalance.interruptions(999), (1, 30));
        let left = Lane { spans: vec![span("a", 0, Some(120))], ..Lane::default() };
        assert_eq!(rebalance.gaps(&left, 999), [(120, 150)]);
    }
}
