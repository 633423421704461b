//! A failover: one cluster is killed, and its simulated clients start again in the other.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

use shore_base::{Collect, Duration, Instant};
use shore_broker::view::TopicView;
use shore_connect::mirror::{MirrorProperties, Policy};
use shore_engine::action::{ActionError, NodeAction};
use shore_engine::{AnyAction, Engine, GroupOffsets, NodeState, Payload};

use super::admin::newest_view;
use super::client::add_client;
use super::zone::next_settings;
use super::{Action, AdminAction, ClientAction};
use crate::world::{Applications, CONSOLE, Side, World};
use crate::{ClientSpec, Login};

/// The state of a failover, for observers only. The cluster that has taken over keeps it.
#[derive(Clone)]
pub struct Failover {
    pub at: Instant,
    /// With the settings that they had in the failed cluster.
    pub clients: Vec<ClientSpec>,
    /// The offsets in the failed cluster. `None` if it was down already.
    pub committed: Option<GroupOffsets>,
    /// The offsets that the clients have found in this cluster. `None` until they start.
    pub resumed: Option<GroupOffsets>,
}

const MIN_DELAY: Duration = Duration::from_secs(1);
const MAX_DELAY: Duration = Duration::from_secs(3_600);

impl World {
    /// The last failover, with the cluster that has failed.
    pub fn failover(&self) -> Option<(Side, &Failover)> {
        let all = Side::BOTH.into_iter().filter_map(|side| Some((side, self.failover_from(side)?)));
        all.max_by_key(|(_, failover)| failover.at)
    }

    /// The last failover in which this cluster has failed.
    pub fn failover_from(&self, side: Side) -> Option<&Failover> {
        self.second()?;
        self.side(side.other()).own_failover().map(|failover| &**failover)
    }

    /// Keeps the last failover of the cluster that this one continues after a reload. Its coordinators must run,
    /// because the reload also starts the clients that were waiting.
    pub fn continue_failover(&mut self, old: &Self) {
        let Some(mut failover) = old.own_failover().cloned() else { return };
        Rc::make_mut(&mut failover).resumed.get_or_insert_with(|| self.group_offsets());
        Applications::of(self).failover = Some(failover);
    }

    /// How MirrorMaker names the topics that it copies from this cluster.
    pub fn replication_policy(&self, from: Side) -> Policy {
        let name = |side| self.cluster_name(side).unwrap_or_default();
        let of_worker = || {
            let (flow, config) = self.side(from.other()).mirror_flow()?;
            Some(MirrorProperties::read(&config).ok()?.policy(&flow))
        };
        of_worker().unwrap_or_else(|| Policy::new(name(from), name(from.other())))
    }

    pub(super) fn fail_over(&mut self, from: Side, delay: Duration) -> Result<(), ActionError> {
        let [source_name, target_name] = [from, from.other()].map(|side| self.cluster_name(side).unwrap_or_default());
        if !(MIN_DELAY..=MAX_DELAY).contains(&delay) {
            return Err("the delay must be from 1s to 3600s".into());
        }
        if self.sides().any(|(_, world)| world.clients_awaiting_failover().next().is_some()) {
            return Err("the clients of the last failover have not started yet; wait for them".into());
        }
        let target_topics = topics(self.side(from.other()))
            .ok_or_else(|| format!("no broker of {target_name} is ready to take over; start that cluster first"))?;
        let source = self.side(from);
        let clients = movable_clients(source);
        if clients.is_empty() && source.running_nodes().next().is_none() {
            return Err(format!("{source_name} is down already, and has no clients").into());
        }
        let source_topics = topics(source).unwrap_or_default();
        let policy = self.replication_policy(from);
        let moved: Vec<ClientSpec> = clients.iter().map(|it| adapt(it.clone(), &policy, &target_topics)).collect();
        let committed = source.newest_broker().map(|_| source.group_offsets());
        let failover = Failover { at: self.now(), committed, clients, resumed: None };
        self.with_side(from, |source| kill_all(source, &failover.clients))?;
        if let Some(second) = &mut self.second {
            second.link.discard(from, |packet| matches!(packet.payload, Payload::Response(_)));
        }
        // A producer continues the numbers of its records.
        let left_files =
            |it: &ClientSpec| Some((it.name().to_owned(), self.side(from).files_left_for(it.name())?.clone()));
        let files: Vec<_> =
            moved.iter().filter(|it| matches!(it, ClientSpec::Producer(_))).filter_map(left_files).collect();
        self.with_side(from.other(), |target| {
            for (name, files) in files {
                target.leave_files_for(name, files);
            }
            for topic in moved.iter().flat_map(topics_of).collect_set() {
                // If the source is down already, only the copy tells what the topic was like.
                let model = source_topics.get(topic).or_else(|| target_topics.get(&policy.counterpart(topic)));
                if let Some(model) = model.filter(|_| !target_topics.contains_key(topic)) {
                    create_topic_like(target, topic, model)?;
                }
            }
            let start_at = target.now() + delay;
            target.schedule(start_at, Arc::new(StartMovedClients));
            let applications = Applications::of(target);
            applications.awaiting_failover = moved;
            applications.failover = Some(Rc::new(failover));
            Ok(())
        })
    }

    pub(super) fn start_cluster(&mut self, side: Side) -> Result<(), ActionError> {
        self.with_side(side, |world| {
            let mut nodes = world.node_snapshots();
            nodes.retain(|node| node.state == NodeState::Down);
            if nodes.is_empty() {
                return Err("all nodes of this cluster are running already".into());
            }
            nodes.iter().try_for_each(|node| world.act_on_node(node.id, NodeAction::Start))
        })
    }

    /// The clients that start when the delay of a failover has passed.
    pub fn clients_awaiting_failover(&self) -> impl Iterator<Item = &ClientSpec> {
        self.catalogue::<Applications>().into_iter().flat_map(|applications| &applications.awaiting_failover)
    }

    fn own_failover(&self) -> Option<&Rc<Failover>> {
        self.catalogue::<Applications>()?.failover.as_ref()
    }
}

/// Workers of Kafka Connect stay, because their connectors are stored in the cluster. So do programs and commands.
fn movable_clients(world: &World) -> Vec<ClientSpec> {
    let own = world.actors().filter(|(_, actor)| actor.name != CONSOLE && actor.process().is_none());
    let clients =
        own.filter_map(|(_, actor)| next_settings(actor)).chain(world.clients_awaiting_zone().iter().cloned());
    clients.filter(|client| !matches!(client, ClientSpec::Worker(_))).collect()
}

fn kill_all(world: &mut World, clients: &[ClientSpec]) -> Result<(), ActionError> {
    for client in clients {
        if let Some(id) = world.find_actor(client.name()) {
            world.cancel_successor(id);
            Action::Client(client.name().to_owned(), ClientAction::Vanish).carry_out(world)?;
        }
    }
    Applications::of(world).awaiting_zone.retain(|client| !clients.contains(client));
    // A rolling restart would start its broker again.
    let _ = world.act_on_restarts(shore_engine::action::RestartAction::Cancel);
    let running = world.node_snapshots().into_iter().filter(|node| node.state != NodeState::Down);
    for node in running {
        world.act_on_node(node.id, NodeAction::Kill)?;
    }
    Ok(())
}

/// A consumer reads the copies of its topics, and also the topics to which the producers write from now on. Logins are
/// not copied, so each client gets the default one.
fn adapt(mut client: ClientSpec, policy: &Policy, target_topics: &BTreeMap<String, TopicView>) -> ClientSpec {
    match &mut client {
        ClientSpec::Producer(spec) => spec.login = Login::default(),
        ClientSpec::Processor(spec) => spec.login = Login::default(),
        ClientSpec::Consumer(spec) => {
            spec.login = Login::default();
            let copies = spec.topics.iter().map(|topic| policy.counterpart(topic));
            let copies = copies.filter(|copy| target_topics.contains_key(copy));
            let own = spec.topics.iter().filter(|topic| !policy.is_cycle(topic)).cloned();
            spec.topics = copies.chain(own).collect_set().into_iter().collect();
        }
        ClientSpec::Streams(_) | ClientSpec::Worker(_) => {}
    }
    client
}

fn topics_of(client: &ClientSpec) -> Vec<&str> {
    match client {
        ClientSpec::Producer(spec) => vec![&spec.topic],
        ClientSpec::Consumer(spec) => spec.topics.iter().map(String::as_str).collect(),
        ClientSpec::Processor(spec) => vec![&spec.from, &spec.to],
        ClientSpec::Streams(_) | ClientSpec::Worker(_) => Vec::new(),
    }
}

/// `None` if no broker is ready.
fn topics(engine: &Engine) -> Option<BTreeMap<String, TopicView>> {
    engine.newest_broker()?;
    let topics = newest_view(engine)?.topics.into_iter();
    Some(topics.map(|topic| (topic.name.to_string(), topic)).collect_map())
}

fn create_topic_like(world: &mut World, name: &str, model: &TopicView) -> Result<(), ActionError> {
    let mut configs = model.configs.clone();
    // These name brokers of the other cluster.
    configs.retain(|name, _| !name.ends_with("throttled.replicas"));
    world.act(Action::Admin(AdminAction::create_topic(name, model.partitions.len() as i32, -1, configs))).map(drop)
}

#[derive(Debug)]
struct StartMovedClients;

impl AnyAction for StartMovedClients {
    fn carry_out(&self, engine: &mut Engine) -> Result<(), ActionError> {
        let offsets = engine.group_offsets();
        let applications = Applications::of(engine);
        if let Some(failover) = &mut applications.failover {
            Rc::make_mut(failover).resumed = Some(offsets);
        }
        let mut result = Ok(());
        for mut client in std::mem::take(&mut applications.awaiting_failover) {
            // With both clusters active, each can have a client with this name.
            if engine.find_actor(client.name()).is_some() {
                client.set_name(String::new());
            }
            result = result.and(add_client(engine, client, None));
        }
        result
    }
}
