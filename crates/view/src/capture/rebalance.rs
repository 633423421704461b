//! Records which member owned which partition during a rebalance. Eager members revoke all partitions before new ones
//! are assigned. Cooperative members keep consuming, and only the partitions that move pause.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use shore_broker::event::Event as NodeEvent;
use shore_broker::group::{GroupEvent, StateName};
use shore_client::GroupProtocol;
use shore_sim::{Action, ActorEvent, ActorId, ClientSpec, Event, EventKind};

use crate::message::{AssignedPartition, CONSUMER_PROTOCOL, Lane, Ownership, Rebalance, Screen, Span};

/// The number of rebalances kept for each group.
const MAX_REBALANCES: usize = 3;
/// A rebalance ends at most this long after the group became stable, even if a partition has no consumer.
const MAX_WAIT_MICROS: u64 = 10_000_000;

/// Tracks the rebalances of all groups.
#[derive(Clone, Default)]
pub struct Rebalances {
    next_id: u64,
    names: BTreeMap<ActorId, Rc<str>>,
    /// The group of each client, by the client's name. An entry outlives its client, which may be restarting.
    group_by_client: BTreeMap<Rc<str>, Rc<str>>,
    groups: BTreeMap<Rc<str>, GroupTracker>,
}

#[derive(Clone, Default)]
struct GroupTracker {
    assignor: Rc<str>,
    generation: i32,
    members: u32,
    /// The number of members that know their assignment in this generation.
    assigned: u32,
    /// When the group became stable.
    stable_since: Option<u64>,
    lanes: BTreeMap<(Rc<str>, i32), Vec<Span>>,
    /// Newest last. Invariant: only the newest may be in progress.
    rebalances: VecDeque<Rc<Rebalance>>,
}

impl Rebalances {
    pub fn handle_event(&mut self, event: &Event) {
        let now = event.at.as_micros();
        match &event.kind {
            EventKind::Acted(action) if let Some(Action::Add(spec) | Action::Restart(spec)) = action.downcast_ref() => {
                self.add_client(spec)
            }
            EventKind::ProgramConsumerAdded { name, group } => self.add_to_group(name, group),
            EventKind::ActorAdded { actor, name } => {
                self.names.insert(*actor, name.as_str().into());
            }
            EventKind::Actor { actor, event } => self.handle_member_event(now, *actor, event),
            EventKind::Node { event: NodeEvent::Group(event), .. } => self.handle_group_event(now, event),
            _ => {}
        }
    }

    /// Ends the rebalances that wait for partitions which no longer exist.
    pub fn end_timed_out(&mut self, now_micros: u64) {
        for tracker in self.groups.values_mut() {
            tracker.end_if_timed_out(now_micros);
        }
    }

    fn add_client(&mut self, spec: &ClientSpec) {
        // The partitions of a share group have no single owner.
        if matches!(spec, ClientSpec::Consumer(spec) if spec.protocol == GroupProtocol::Share) {
            self.group_by_client.remove(spec.name());
        } else if let Some(group) = spec.group() {
            self.add_to_group(spec.name(), group);
        }
    }

    fn add_to_group(&mut self, name: &str, group: &str) {
        self.group_by_client.insert(name.into(), group.into());
    }

    fn handle_member_event(&mut self, now: u64, actor: ActorId, event: &ActorEvent) {
        let (assigned, revoked, has_exited) = match event {
            ActorEvent::Assigned { partitions, .. } => (Some(partitions), None, false),
            ActorEvent::Revoked { partitions } | ActorEvent::Lost { partitions } => (None, Some(partitions), false),
            ActorEvent::Gone => (None, None, true),
            _ => return,
        };
        let Some(consumer) = self.names.get(&actor).cloned() else { return };
        let Some(group) = self.group_by_client.get(&consumer) else { return };
        let tracker = self.groups.entry(group.clone()).or_default();
        if let ActorEvent::Assigned { generation, .. } = event
            && *generation == tracker.generation
        {
            tracker.assigned += 1;
        }
        for (topic, partition) in assigned.into_iter().flatten() {
            tracker.assign(now, (topic.as_str().into(), *partition), &consumer);
        }
        for (topic, partition) in revoked.into_iter().flatten() {
            tracker.revoke(now, &(topic.as_str().into(), *partition), &consumer);
        }
        if has_exited {
            let all: Vec<_> = tracker.lanes.keys().cloned().collect();
            for topic_partition in &all {
                tracker.revoke(now, topic_partition, &consumer);
            }
            self.names.remove(&actor);
        }
        tracker.end_if_complete(now);
    }

    fn handle_group_event(&mut self, now: u64, event: &GroupEvent) {
        match event {
            GroupEvent::StateChanged { group, to, .. } => {
                let group: Rc<str> = group.as_ref().into();
                let tracker = self.groups.entry(group.clone()).or_default();
                if *to == StateName::PreparingRebalance {
                    tracker.end_unless_continued();
                }
                tracker.stable_since = (*to == StateName::Stable).then_some(now);
                match to {
                    StateName::PreparingRebalance | StateName::Assigning | StateName::Reconciling => {
                        tracker.begin(now, group, &mut self.next_id)
                    }
                    StateName::Empty | StateName::Dead => tracker.end(now),
                    StateName::CompletingRebalance | StateName::Stable => tracker.end_if_complete(now),
                }
            }
            GroupEvent::GenerationStarted { group, generation, protocol, members, .. } => {
                let tracker = self.groups.entry(group.as_ref().into()).or_default();
                tracker.assignor = protocol.as_deref().unwrap_or_default().into();
                tracker.generation = *generation;
                tracker.members = *members;
                tracker.assigned = 0;
                let assignor = tracker.assignor.clone();
                tracker.update_current(|rebalance| {
                    rebalance.assignor = assignor;
                    rebalance.generations.push((now, *generation));
                });
            }
            GroupEvent::TargetAssigned { group, epoch, .. } => {
                let tracker = self.groups.entry(group.as_ref().into()).or_default();
                tracker.assignor = CONSUMER_PROTOCOL.into();
                // Members whose partitions stay the same report no assignment.
                tracker.members = 0;
                tracker.begin(now, group.as_ref().into(), &mut self.next_id);
                tracker.update_current(|rebalance| {
                    rebalance.assignor = CONSUMER_PROTOCOL.into();
                    rebalance.generations.push((now, *epoch));
                });
            }
            GroupEvent::GroupDeleted { group } => {
                self.groups.remove(&Rc::<str>::from(group.as_ref()));
            }
            _ => {}
        }
    }

    /// Adds the rebalances to the screen, and to each member the partitions that it has revoked in an ongoing one.
    pub fn add_to_screen(&self, screen: &mut Screen) {
        screen.rebalances = self.groups.values().flat_map(|tracker| tracker.rebalances.iter().cloned()).collect();
        for group in &mut screen.groups {
            let Some(rebalance) = self.groups.get(&group.id).and_then(GroupTracker::current) else { continue };
            let group = Rc::make_mut(group);
            for member in &mut group.members {
                let Some(consumer) = member.actor.clone() else { continue };
                let revoked = revoked(rebalance, &consumer).map(|(lane, current)| AssignedPartition {
                    topic: lane.topic.clone(),
                    partition: lane.partition,
                    ownership: Ownership::Revoked { to: current.map(|span| span.consumer.clone()) },
                    ..AssignedPartition::default()
                });
                let revoked: Vec<_> = revoked.collect();
                let member = Rc::make_mut(member);
                for entry in revoked {
                    let is_listed =
                        |other: &AssignedPartition| other.topic == entry.topic && other.partition == entry.partition;
                    if !member.assignment.iter().any(is_listed) {
                        member.assignment.push(entry);
                    }
                }
            }
        }
    }
}

impl GroupTracker {
    fn current(&self) -> Option<&Rc<Rebalance>> {
        self.rebalances.back().filter(|rebalance| rebalance.end_micros.is_none())
    }

    /// Changes the current rebalance, if there is one.
    fn update_current(&mut self, change: impl FnOnce(&mut Rebalance)) {
        if let Some(rebalance) = self.rebalances.back_mut().filter(|rebalance| rebalance.end_micros.is_none()) {
            change(Rc::make_mut(rebalance));
        }
    }

    /// Starts a rebalance, unless one is in progress or the group has no assigned partitions.
    fn begin(&mut self, now: u64, group: Rc<str>, next_id: &mut u64) {
        if self.current().is_some() || self.lanes.is_empty() {
            return;
        }
        *next_id += 1;
        // A leaving member revokes its partitions before it notifies the coordinator.
        let revoked_at = self.lanes.values().filter_map(|spans| spans.last()?.until_micros);
        let start_micros = revoked_at.min().unwrap_or(now).min(now);
        if self.rebalances.len() == MAX_REBALANCES {
            self.rebalances.pop_front();
        }
        self.rebalances.push_back(Rc::new(Rebalance {
            id: *next_id,
            group,
            assignor: self.assignor.clone(),
            start_micros,
            ..Rebalance::default()
        }));
        self.update_lanes();
    }

    fn update_lanes(&mut self) {
        let lane = |((topic, partition), spans): (&(Rc<str>, i32), &Vec<Span>)| Lane {
            topic: topic.clone(),
            partition: *partition,
            spans: spans.clone(),
        };
        let lanes = self.lanes.iter().map(lane).collect();
        self.update_current(|rebalance| rebalance.lanes = lanes);
    }

    fn assign(&mut self, now: u64, topic_partition: (Rc<str>, i32), consumer: &Rc<str>) {
        let spans = self.lanes.entry(topic_partition).or_default();
        if let Some(last) = spans.last_mut().filter(|last| last.until_micros.is_none()) {
            if last.consumer == *consumer {
                return;
            }
            last.until_micros = Some(now);
        }
        spans.push(Span { consumer: consumer.clone(), from_micros: now, until_micros: None });
        self.update_lanes();
    }

    fn revoke(&mut self, now: u64, topic_partition: &(Rc<str>, i32), consumer: &str) {
        let last = self.lanes.get_mut(topic_partition).and_then(|spans| spans.last_mut());
        if let Some(last) = last.filter(|last| last.until_micros.is_none() && *last.consumer == *consumer) {
            last.until_micros = Some(now);
            self.update_lanes();
        }
    }

    /// Ends the rebalance once all members know their assignment and every partition has a consumer.
    fn end_if_complete(&mut self, now: u64) {
        let has_consumer = |spans: &Vec<Span>| spans.last().is_some_and(|last| last.until_micros.is_none());
        if self.stable_since.is_some() && self.assigned >= self.members && self.lanes.values().all(has_consumer) {
            self.end(now);
        }
    }

    /// Ends the previous rebalance when the next one begins. Only the second round of a cooperative rebalance continues
    /// it: that round assigns the partitions that members have revoked since the group became stable.
    fn end_unless_continued(&mut self) {
        let Some(current) = self.current() else { return };
        let Some(stable_since) = self.stable_since else { return };
        let has_revoked =
            self.lanes.values().any(|spans| spans.last().is_some_and(|last| last.until_micros >= Some(stable_since)));
        if !(current.is_cooperative() && has_revoked) {
            self.end(stable_since);
        }
    }

    /// Ends the rebalance after a timeout, because deleted partitions never get a consumer.
    fn end_if_timed_out(&mut self, now: u64) {
        if self.current().is_some() && self.stable_since.is_some_and(|since| since + MAX_WAIT_MICROS < now) {
            self.end(self.stable_since.unwrap_or(now));
        }
    }

    fn end(&mut self, now: u64) {
        self.update_current(|rebalance| rebalance.end_micros = Some(now));
        // The next rebalance starts with the current consumers.
        self.lanes.retain(|_, spans| {
            spans.retain(|span| span.until_micros.is_none());
            !spans.is_empty()
        });
    }
}

/// The partitions that a member has revoked in a rebalance, with their new consumers.
fn revoked<'a>(rebalance: &'a Rebalance, consumer: &'a str) -> impl Iterator<Item = (&'a Lane, Option<&'a Span>)> {
    rebalance.lanes.iter().filter_map(move |lane| {
        let last = lane.spans.last()?;
        let is_own = |span: &Span| *span.consumer == *consumer;
        let was_owner = lane.spans.iter().any(|span| is_own(span) && span.until_micros.is_some());
        let current = Some(last).filter(|span| span.until_micros.is_none());
        (was_owner && !current.is_some_and(is_own)).then_some((lane, current))
    })
}

#[cfg(test)]
mod tests {
    use shore_base::{Duration, Instant};
    use shore_sim::World;

    use super::*;
    use crate::message::Clock;
    use crate::test_node;

    /// Two members of a group read four partitions; then a third one joins.
    fn add_third_member(assignors: &str) -> Rebalance {
        let mut world = test_node::world();
        let mut rebalances = Rebalances::default();
        let mut advance = |world: &mut World, seconds: u64| {
            world.advance(world.now() + Duration::from_secs(seconds));
            for event in &world.events() {
                rebalances.handle_event(event);
            }
            let clock = Clock { now_micros: world.now().as_micros(), ..Clock::default() };
            let mut screen = Screen { clock, ..Screen::default() };
            rebalances.end_timed_out(screen.clock.now_micros);
            rebalances.add_to_screen(&mut screen);
            screen.rebalances
        };
        advance(&mut world, 2);
        let topic = "create-topic name=orders partitions=4 replication=1";
        world.act(topic.parse().expect("an action")).expect("a topic");
        advance(&mut world, 2);
        let member = |name: &str| {
            let line = format!("add-consumer name={name} group=billing topics=orders assignors={assignors}");
            line.parse().expect("an action")
        };
        for name in ["a", "b"] {
            world.act(member(name)).expect("a member");
        }
        assert_eq!(advance(&mut world, 20), [], "the first assignment is not a rebalance");
        let before = world.now();
        world.act(member("c")).expect("a member");
        let recorded = advance(&mut world, 20);
        let [rebalance] = recorded.as_slice() else { panic!("one rebalance: {recorded:?}") };
        assert!(Instant::from_micros(rebalance.start_micros) >= before);
        (**rebalance).clone()
    }

    /// The names of the consumers of each partition, in order.
    fn consumers(rebalance: &Rebalance) -> Vec<String> {
        let names = |lane: &Lane| lane.spans.iter().map(|span| &*span.consumer).collect::<Vec<_>>().join(" ");
        rebalance.lanes.iter().map(names).collect()
    }

    #[test]
    fn eager_members_revoke_all_partitions() {
        let rebalance = add_third_member("range");
        let end = rebalance.end_micros.expect("the rebalance ended");
        assert!(!rebalance.is_cooperative() && rebalance.generations.len() == 1);
        assert_eq!(consumers(&rebalance), ["a a", "a a", "b b", "b c"], "partitions that stay are revoked too");
        assert_eq!(rebalance.interruptions(end).0, 4);
        let gaps = rebalance.lanes.iter().flat_map(|lane| rebalance.gaps(lane, end));
        let (from, to) = gaps.fold((0, u64::MAX), |(from, to), gap| (from.max(gap.0), to.min(gap.1)));
        assert!(from < to, "for some time no partition has a consumer");
    }

    #[test]
    fn cooperative_members_keep_most_partitions() {
        let rebalance = add_third_member("cooperative-sticky");
        let end = rebalance.end_micros.expect("the rebalance ended");
        assert!(rebalance.is_cooperative());
        assert_eq!(rebalance.generations.len(), 2, "one to revoke partitions, one to assign them");
        let changed = consumers(&rebalance).iter().filter(|consumers| consumers.contains(' ')).count();
        assert_eq!((changed, rebalance.interruptions(end).0), (1, 1), "only the partition that moves pauses");
    }

    #[test]
    fn each_restart_of_a_member_has_rebalances_of_its_own() {
        let mut world = test_node::world();
        let mut rebalances = Rebalances::default();
        let member =
            |verb: &str, name: &str| format!("{verb}-consumer name={name} group=billing topics=orders assignors=range");
        let topic = "create-topic name=orders partitions=4 replication=1".to_owned();
        for action in [topic, member("add", "a"), member("add", "b"), member("restart", "a"), member("restart", "b")] {
            world.advance(world.now() + Duration::from_secs(8));
            world.act(action.parse().expect("an action")).expect("a valid action");
        }
        world.advance(world.now() + Duration::from_secs(8));
        for event in &world.events() {
            rebalances.handle_event(event);
        }
        let recorded = &rebalances.groups["billing"].rebalances;
        let is_short = |rebalance: &Rc<Rebalance>| {
            rebalance.end_micros.is_some_and(|end| end - rebalance.start_micros < 4_000_000)
        };
        assert!(recorded.len() == MAX_REBALANCES && recorded.iter().all(is_short), "{recorded:#?}");
    }
}
