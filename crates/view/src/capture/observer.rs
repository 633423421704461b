//! Observes a world for the page, and keeps its recent requests and events.

use std::collections::BTreeMap;
use std::rc::Rc;

use shore_base::{Instant, NodeId, SmallMap};
use shore_broker::broker_config_default;
use shore_broker::event::Event as NodeEvent;
use shore_broker::group::{GroupEvent, StateName};
use shore_broker::txn::{TransactionState, TxnEvent};
use shore_history::timeline::{Input, Watcher};
use shore_ledger::live::LiveLedger;
use shore_ledger::{Ledger, WithLedger};
use shore_sim::snapshot::ActorState;
use shore_sim::{
    Action, ActorEvent, ActorId, ClientAction, ClusterAction, Event, EventKind, Side, TransactionStep, World,
    ZoneAction,
};

use super::applications::Applications;
use super::event::{EventLog, Repeats, changes, describe, describe_action, describe_loss, describe_rule_hit};
use super::exchanges::Exchanges;
use super::rebalance::Rebalances;
use super::screen::{self, Errors};
use super::security::Refusals;
use super::{Nodes, live, share_groups};
use crate::message::{Cause, EventEntry, EventType, NodeState, Screen, Subject, Timing};
use crate::{demo, text};

/// A program that creates a client for each record must not displace all other events.
const MAX_CONNECTIONS_PER_CHECK: usize = 2;

/// Records recent requests and events, because a world only holds its current state. The observer is cloned with the
/// world, so rewinding restores these lists too.
#[derive(Clone, Default)]
pub struct Observer {
    /// The recent requests of all connections, not yet decoded.
    pub exchanges: Exchanges,
    /// The recent events, with their causes.
    pub events: EventLog,
    /// The applications of Kafka Streams, including stopped ones.
    pub applications: Applications,
    pub refusals: Refusals,
    /// Truncations wait for the next check, which finds the elections that have caused them.
    truncations: Vec<EventEntry>,
    /// The record count that the event of each loss shows, by loss id.
    losses: BTreeMap<u64, u64>,
    repeats: Repeats,
    /// The nodes that are down. A reload does not know since when.
    down_since: SmallMap<NodeId, Option<Instant>>,
    /// A reload adds the clients again, and stops the brokers that were down. That is no news to the visitor.
    is_reloading: bool,
    rebalances: Rebalances,
    errors: Errors,
    /// Each client's last error, and how often it has occurred in a row.
    repeated_errors: BTreeMap<String, (String, u32)>,
    /// The cluster is older than the observer and the ledger.
    is_restored: bool,
    nodes: Nodes,
    /// The screen at the last check. What has changed since then becomes events.
    screen: Screen,
    /// The observer of a second cluster.
    second: Option<Box<Self>>,
}

/// The ledger of the page's world.
pub fn ledger(world: &World) -> &Ledger {
    world.ledger().expect("the page's world keeps a ledger")
}

fn is_repeated_by_reload(kind: EventType) -> bool {
    use EventType::{ConsumerAdded, Fenced, Killed, ShutdownRequested, Stopped};
    matches!(kind, ConsumerAdded | ShutdownRequested | Fenced | Stopped | Killed)
}

impl Watcher for Observer {
    fn prepare(&mut self, world: &World, input: &Input) {
        if let Input::Act(addressed) = input {
            let side = if addressed.action.applies_to_one_cluster() { world.recipient(addressed) } else { Side::First };
            self.side_mut(side).prepare_action(world.side(side), &addressed.action);
        }
    }

    fn observe(&mut self, world: &World, events: &[Event]) {
        for event in events {
            self.handle_event(event, world);
        }
        if let Some(second) = world.second() {
            self.side_mut(Side::Second).observe(second, world.second_events());
        }
    }

    fn restart(&mut self, world: &World, continues_ledger: bool) {
        // The other fields describe connections, clients and nodes that have ended.
        let Self { events, losses, repeats, applications, second, .. } = std::mem::take(self);
        *self = Self { events, losses, repeats, applications, second, ..Self::for_existing_cluster(world) };
        if let Some(second) = world.second() {
            self.side_mut(Side::Second).restart(second, continues_ledger);
        }
        self.is_restored = !continues_ledger;
        let text = "Reloaded. All nodes and clients have restarted, and rules and running commands have ended";
        self.events.add(world.now(), EventEntry::new(EventType::Reloaded, Subject::Page, text.to_owned()));
        self.check(world);
        self.is_reloading = true;
    }

    fn check(&mut self, world: &World) {
        let is_reloading = std::mem::take(&mut self.is_reloading);
        self.rebalances.end_timed_out(world.now().as_micros());
        let (nodes, screen) = self.capture(world, false);
        for change in changes(&self.screen, &screen) {
            if !(is_reloading && is_repeated_by_reload(change.kind)) {
                self.events.add(world.now(), change);
            }
        }
        self.refusals.mark_allowed(world, &mut self.events);
        self.add_losses(world);
        self.add_new_clients(world);
        self.applications.check(world, &screen);
        self.repeats.report(world, &screen.groups, &mut self.events);
        for entry in self.truncations.drain(..) {
            self.events.add(world.now(), entry);
        }
        self.nodes = nodes;
        self.screen = screen;
        if let Some(second) = world.second() {
            self.side_mut(Side::Second).check(second);
        }
    }
}

impl Observer {
    /// Saves what an action on this observer's cluster is about to destroy.
    fn prepare_action(&mut self, world: &World, action: &Action) {
        if let Action::Cluster(ClusterAction::FailOver { .. }) = action {
            for (side, world) in world.sides() {
                self.side_mut(side).nodes.update(&world.snapshot(), world, true);
            }
        }
        if let Action::Client(name, action) = action {
            self.applications.prepare(name, action, world);
        }
        if let Action::Zone(ZoneAction::Kill { zone }) = action {
            for actor in world.actor_snapshots().filter(|actor| actor.zone.as_deref() == Some(zone)) {
                self.applications.prepare(&actor.name, &ClientAction::Vanish, world);
            }
        }
        if matches!(action, Action::Node(..) | Action::Zone(_)) {
            // Save the node's view first, so that the page can show it while the node is down.
            self.nodes.update(&world.snapshot(), world, true);
        }
    }

    /// Creates an observer for a cluster that has restarted on its old disks.
    pub fn for_existing_cluster(world: &World) -> Self {
        let mut observer = Self { is_restored: true, ..Self::default() };
        observer.nodes.update(&world.snapshot(), world, true);
        observer
    }

    /// The observer of one of the clusters. Without a second cluster, both sides are this one.
    pub fn side(&self, side: Side) -> &Self {
        self.second.as_deref().filter(|_| side == Side::Second).unwrap_or(self)
    }

    /// Each cluster with its observer.
    pub fn sides(&self) -> impl Iterator<Item = (Side, &Self)> {
        [(Side::First, self)].into_iter().chain(self.second.as_deref().map(|second| (Side::Second, second)))
    }

    fn side_mut(&mut self, side: Side) -> &mut Self {
        match side {
            Side::First => self,
            Side::Second => self.second.get_or_insert_default(),
        }
    }

    /// The views of the nodes at the last check.
    pub(super) fn last_nodes(&self) -> &Nodes {
        &self.nodes
    }

    /// The screen at the last check.
    pub fn last_screen(&self) -> &Screen {
        &self.screen
    }

    /// The replicas of all topics at the last check, without the internal ones.
    pub fn replica_count(&self) -> u32 {
        let partitions = self.screen.topics.iter().flat_map(|topic| &topic.partitions);
        partitions.map(|partition| partition.replicas.len() as u32).sum()
    }

    /// Reports the real clients that have connected since the last check.
    fn add_new_clients(&mut self, world: &World) {
        let clients = ledger(world).live().into_iter().flat_map(LiveLedger::clients);
        let new = clients.filter(|client| client.is_of_user && client.since.as_micros() > self.screen.clock.now_micros);
        for client in new.take(MAX_CONNECTIONS_PER_CHECK) {
            let subject = Subject::Client(live::shown(&client.name));
            let text = format!("Connected from {}", client.host);
            self.events.add(client.since, EventEntry::new(EventType::ClientConnected, subject, text));
        }
    }

    /// Captures the cluster's current state. `internal_partitions` includes the partitions of internal topics.
    pub fn capture(&self, world: &World, internal_partitions: bool) -> (Nodes, Screen) {
        let mut snapshot = world.snapshot();
        // The card of the registry stands for its clients and for its transactional id.
        snapshot.actors.retain(|actor| !world.is_registry_client(actor.id));
        let live_ledger = ledger(world).live();
        if live_ledger.is_some() {
            // The others are drawn like real clients.
            let is_application =
                |state: &ActorState| matches!(state, ActorState::Streams { .. } | ActorState::Worker { .. });
            snapshot.actors.retain(|actor| actor.spec.is_some() || is_application(&actor.state));
        }
        let mut nodes = self.nodes.clone();
        nodes.update(&snapshot, world, internal_partitions);
        let mut screen = screen::screen(&snapshot, &nodes, ledger(world), &self.errors);
        screen.registry = nodes.schemas.card(world);
        screen.transactions.retain(|transaction| &*transaction.id != shore_registry::NAME);
        // To Kafka, these are ordinary topics. But they sort early, so each form would suggest one.
        let is_storage = |topic: &str| topic == shore_registry::TOPIC || world.is_connect_storage(topic);
        for topic in screen.topics.iter_mut().filter(|topic| is_storage(&topic.name)) {
            Rc::make_mut(topic).internal = true;
        }
        screen.counts_since_reload = self.is_restored;
        let is_default =
            |name| world.shared_node_configs().get(name).map(String::as_str) == broker_config_default(name);
        screen.timing = Timing {
            latency_micros: world.link_latency().as_micros() as u64,
            has_kafka_timeouts: demo::SHORTENED_CONFIGS.into_iter().all(is_default),
        };
        self.rebalances.add_to_screen(&mut screen);
        if let Some(live_ledger) = live_ledger {
            live::clients::add_to_screen(&mut screen, ledger(world), live_ledger, world.now());
        }
        self.refusals.add_to_screen(&mut screen, world);
        super::zones::add_to_screen(&mut screen, world);
        share_groups::add_to_screen(&mut screen, world, &nodes);
        let active = screen.nodes.iter().filter(|node| node.is_active);
        let controller = active.max_by_key(|node| node.epoch).map(|node| NodeId(node.id));
        for node in &mut screen.nodes {
            let id = NodeId(node.id);
            let node = Rc::make_mut(node);
            (node.connections, node.requests) = self.exchanges.client_load(id);
            node.down_since_micros = self.down_since.get(&id).copied().flatten().map(|at| at.as_micros());
            let is_down = node.state == NodeState::Down;
            let unreachable_controller = controller.filter(|it| is_down || node.faults.cut_off.contains(&it.0));
            let session_end = unreachable_controller.and_then(|controller| world.broker_session_end(controller, id));
            node.session_end_micros = session_end.map(|at| at.as_micros());
        }
        for group in screen.groups.iter_mut().filter(|group| group.members.iter().any(|it| it.silence.is_some())) {
            for member in Rc::make_mut(group).members.iter_mut().map(Rc::make_mut) {
                let is_crash = |event: &&Rc<EventEntry>| {
                    event.kind == EventType::ClientCrashed && event.subject == Subject::Client(member.client_id.clone())
                };
                if let (Some(crash), Some(silence)) = (self.events.iter().rfind(is_crash), &mut member.silence) {
                    silence.seconds = Some((world.now().as_micros() - crash.at_micros) / 1_000_000);
                }
            }
        }
        (nodes, screen)
    }

    /// The current views of the nodes, without the partitions of internal topics.
    pub fn nodes(&self, world: &World) -> Nodes {
        let mut nodes = self.nodes.clone();
        nodes.update(&world.snapshot(), world, false);
        nodes
    }

    fn handle_event(&mut self, event: &Event, world: &World) {
        self.rebalances.handle_event(event);
        self.exchanges.handle_event(event, world);
        if let EventKind::Node { node, event: node_event } = &event.kind {
            let subject = || self.screen.node_subject(node.0);
            self.refusals.handle_event(event.at, node_event, subject, world, &mut self.events);
        }
        let of_node =
            |node: &NodeId, kind, text: &str| EventEntry::new(kind, self.screen.node_subject(node.0), text.into());
        let entry = match &event.kind {
            EventKind::Acted(action) if let Some(action) = action.downcast_ref() => {
                describe_action(action, &self.screen)
            }
            EventKind::RuleHit { client, node, api, effect } => Some(describe_rule_hit(client, node.0, *api, *effect)),
            EventKind::Node { node, event: node_event } => match ledger(world).live() {
                Some(_) if is_routine(node_event) => None,
                Some(live) => self.handle_node_event(*node, node_event).map(|it| with_rebalance(it, node_event, live)),
                None => self.handle_node_event(*node, node_event),
            },
            EventKind::NodeKilled { node, .. } => Some(of_node(node, EventType::Killed, "Killed")),
            EventKind::NodeStopped { node } => Some(of_node(node, EventType::Stopped, "Stopped")),
            EventKind::NodeStarted { node } => {
                self.down_since.remove(node).map(|_| of_node(node, EventType::Started, "Started"))
            }
            EventKind::Actor { actor, event } => return self.track_error(*actor, event, world),
            _ => None,
        };
        if let EventKind::NodeKilled { node, .. } | EventKind::NodeStopped { node } = event.kind {
            self.down_since.insert(node, (!self.is_reloading).then_some(event.at));
        }
        match entry {
            Some(entry) if self.is_reloading && is_repeated_by_reload(entry.kind) => {}
            Some(entry) if entry.kind == EventType::Truncated => self.truncations.push(entry),
            Some(entry) => self.events.add(event.at, entry),
            None => {}
        }
    }

    fn handle_node_event(&mut self, node: NodeId, event: &NodeEvent) -> Option<EventEntry> {
        if let NodeEvent::TopicCreated { topic, id, .. } = event {
            self.exchanges.add_topic_name(*id, topic);
        }
        describe(event, || self.screen.node_subject(node.0))
            .filter(|_| !is_follower_duplicate(event, node, &self.screen))
    }

    fn add_losses(&mut self, world: &World) {
        for loss in ledger(world).losses() {
            if self.losses.insert(loss.id, loss.count) != Some(loss.count) {
                self.events.add_or_update(world.now(), describe_loss(loss));
            }
        }
        let oldest = ledger(world).losses().next().map_or(0, |loss| loss.id);
        self.losses.retain(|id, _| *id >= oldest);
    }

    /// A client shows its last error until its next success.
    fn track_error(&mut self, actor: ActorId, event: &ActorEvent, world: &World) {
        let error = match event {
            ActorEvent::Failed { error, .. } => Some(error.to_string()),
            ActorEvent::CommitFailed { error } => Some(error.clone()),
            ActorEvent::ConsumerFailed { .. } | ActorEvent::Problem(_) => event.problem(),
            ActorEvent::Transaction(TransactionStep::Failed { error, .. } | TransactionStep::Fatal { error }) => {
                Some(error.clone())
            }
            ActorEvent::Acknowledged { .. } | ActorEvent::Assigned { .. } | ActorEvent::Consumed { .. }
                if !self.errors.is_empty() =>
            {
                None
            }
            _ => return,
        };
        let actors = world.snapshot().actors;
        let Some(name) = actors.into_iter().find(|snapshot| snapshot.id == actor).map(|snapshot| snapshot.name) else {
            return;
        };
        match error {
            Some(error) => {
                let (last, count) = self.repeated_errors.entry(name.clone()).or_default();
                *count = if *last == error { *count + 1 } else { 1 };
                last.clone_from(&error);
                let text = if *count > 1 { format!("{error} ({count} times)") } else { error.clone() };
                self.errors.insert(name, text.into());
            }
            None => {
                self.repeated_errors.remove(&name);
                self.errors.remove(&name);
            }
        }
    }
}

/// A real application can commit ten transactions a second, whose events would displace all others.
fn is_routine(event: &NodeEvent) -> bool {
    match event {
        NodeEvent::Transaction(TxnEvent::StateChanged { to, .. }) => *to != TransactionState::CompleteAbort,
        NodeEvent::Group(GroupEvent::OffsetsPending { .. }) => true,
        _ => false,
    }
}

/// Adds the duration and the reason to the event that ends a rebalance of real clients.
fn with_rebalance(mut entry: EventEntry, event: &NodeEvent, live: &LiveLedger) -> EventEntry {
    let NodeEvent::Group(GroupEvent::StateChanged { group, to: StateName::Stable, .. }) = event else { return entry };
    let last = live.group(group).and_then(|group| group.rebalances.iter().rfind(|it| it.end.is_some()));
    if let Some((rebalance, end)) = last.and_then(|rebalance| Some((rebalance, rebalance.end?))) {
        entry.text = format!("Rebalanced in {}", text::duration(end.since(rebalance.start).as_micros() as u64)).into();
        entry.cause = Some(Cause { text: format!("{}.", live::shown(&rebalance.reason)).into(), link: None });
    }
    entry
}

/// Whether this is a follower's event that duplicates an event of its leader.
fn is_follower_duplicate(event: &NodeEvent, node: NodeId, screen: &Screen) -> bool {
    let (NodeEvent::LogStartMoved { topic, partition, .. }
    | NodeEvent::CleaningBegan { topic, partition, .. }
    | NodeEvent::LogCleaned { topic, partition, .. }) = event
    else {
        return false;
    };
    screen.partition(topic, *partition).is_some_and(|partition| partition.leader != node.0)
}
