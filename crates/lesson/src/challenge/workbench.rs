//! Follows the set-up of the cluster on which the learner works.

use std::collections::BTreeSet;
use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_base::{Collect, Duration, SmallMap, Uuid};
use shore_broker::Node;
use shore_broker::event::Event as NodeEvent;
use shore_broker::group::GroupEvent;
use shore_connect::ConnectorView;
use shore_history::recording::InitialState;
use shore_history::timeline::{Input, Timeline, Watcher};
use shore_sim::snapshot::ActorState;
use shore_sim::{
    Acks, Action, ActorEvent, AddressedAction, ClientAction, ClientSpec, ConnectAction, ConsumerSpec, Event, EventKind,
    NodeAction, ProducerSpec, RestartAction, ScriptLine, World, configure_node,
};
use shore_streams::topology::is_internal_topic;
use shore_tools::shell::LineKind;
use shore_wire::records::metadata::MetadataRecord;

use super::change::{Change, Setting, Settings, changes_between, partition_count, with_changes};
use super::{Challenge, ChallengeError, apply};
use crate::NotPermitted;
use crate::goal::{ClusterState, History};
use crate::lesson::FIXED_WALL_TIME;

/// Knows the learner's changes, and rewinds with the clock.
#[derive(Clone, Default)]
pub struct Workbench {
    start: Rc<Settings>,
    /// The topics, group configs and ACLs in the newest metadata so far, and the end offset of that metadata. They outlast a
    /// kill of all brokers.
    topics: Rc<Settings>,
    metadata_end: i64,
    /// The first id of each topic, and the topics that have another one now.
    first_topic_ids: SmallMap<String, Uuid>,
    recreated_topics: Vec<String>,
    /// The connectors that the workers of the set-up have last known. They outlast a crash of all workers.
    connectors: Rc<Settings>,
    /// The settings that only events reveal: broker configs, resets of offsets, and clients that have crashed.
    observed: Settings,
    /// The ids of all Kafka Streams applications that have run.
    applications: BTreeSet<String>,
}

/// The cluster of a challenge, with some changes applied.
pub struct Prepared {
    /// The cluster.
    pub world: World,
    /// Leads to the same world, for recordings.
    pub initial_state: InitialState,
    /// Has the changes that were applied.
    pub workbench: Workbench,
}

/// A client that the learner has crashed. It still belongs to the set-up.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CrashedClient {
    /// The client's name.
    pub name: String,
    /// The action that starts it again.
    pub action: String,
}

/// All clusters of a challenge begin alike, so that a test has the replicas and the offsets that the learner has seen.
const SEED: u64 = 1;

/// The time between two actions of a solution in a file.
const ACTION_TIME: Duration = Duration::from_secs(1);
/// The `resource_type` of a broker in a ConfigRecord.
const BROKER_RESOURCE: i8 = 4;
const FIXED_LOAD: &str = "the load is a part of the challenge";

impl Challenge {
    /// Runs the start script, and applies changes. `on_events` gets all events.
    pub fn prepare(
        &self,
        changes: &[Change],
        mut on_events: impl FnMut(&World, &[Event]),
    ) -> Result<Prepared, ChallengeError> {
        let mut initial_state = self.text.header.empty_initial_state(SEED, FIXED_WALL_TIME);
        for node in &mut initial_state.nodes {
            configure_node(node, self.start.iter().filter_map(ScriptLine::local_action));
        }
        let mut world = initial_state.start(&mut on_events).map_err(String::from)?;
        let ready_at = world.now();
        let mut run_script = |world: &mut World, script: &[ScriptLine]| {
            let offset = world.now().since(ready_at);
            initial_state.script.extend(script.iter().map(|line| ScriptLine { at: offset + line.at, ..line.clone() }));
            let mut command_error = None;
            world.start(script, |world, events| {
                on_events(world, events);
                // As in Apache Kafka, the tools for groups exit with 0 after a failure, so the status is no help.
                let mut errors =
                    world.shell().lines().filter(|line| line.kind == LineKind::Error && !line.text.is_empty());
                command_error = command_error.take().or_else(|| errors.next().map(|line| line.text.to_string()));
            })?;
            command_error.map_or(Ok(()), Err)
        };
        run_script(&mut world, &self.start).map_err(|reason| format!("in its start, {reason}"))?;
        self.check_names(&world)?;
        let mut workbench = Workbench::default();
        workbench.check(&world);
        workbench.start = Rc::new(workbench.settings(&world));
        if !changes.is_empty() {
            let mut target = with_changes(&workbench.start, changes);
            workbench.check_clients(&target)?;
            run_script(&mut world, &apply::script(&workbench.start, &target))?;
            target.retain(|setting, _| {
                matches!(
                    setting,
                    Setting::BrokerConfig { .. } | Setting::DeletedOffsets { .. } | Setting::Offset { .. }
                )
            });
            workbench.observed = target;
            workbench.check(&world);
        }
        Ok(Prepared { world, initial_state, workbench })
    }

    /// Takes actions as a learner would, and returns the resulting changes.
    pub fn changes_of(&self, actions: &[ScriptLine]) -> Result<Vec<Change>, ChallengeError> {
        let Prepared { world, workbench, .. } = self.prepare(&[], |_, _| {})?;
        let begin = world.now();
        let mut timeline = Timeline::new(world, workbench, u64::MAX, || 0);
        for ScriptLine { at, addressed } in actions {
            let action = &addressed.action;
            let fail = |reason: String| format!("{action}: {reason}");
            timeline.advance(timeline.world().now().max(begin + *at));
            timeline.watcher().permit(action).map_err(|error| fail(error.0))?;
            timeline.input(Input::Act(addressed.clone())).map_err(|error| fail(error.0))?;
            for event in timeline.advance(timeline.world().now() + ACTION_TIME) {
                if let EventKind::Actor { event: ActorEvent::Done { result, .. }, .. } = event.kind {
                    result.map_err(fail)?;
                }
            }
        }
        Ok(timeline.watcher().changes(timeline.world()))
    }

    fn check_names(&self, world: &World) -> Result<(), String> {
        let history = History::default();
        let cluster = ClusterState::new(world, &history);
        for measure in self.guarantees.iter().chain(&self.costs) {
            measure.check_names(&cluster)?;
        }
        Ok(())
    }
}

impl Workbench {
    /// How the set-up of `world` differs from the start state.
    pub fn changes(&self, world: &World) -> Vec<Change> {
        changes_between(&self.start, &self.settings(world))
    }

    /// The topics that the learner has deleted, and that exist again, usually because a producer has created them.
    pub fn recreated_topics(&self) -> Vec<String> {
        self.recreated_topics.clone()
    }

    /// The clients that a test starts although they do not run in `world`.
    pub fn crashed_clients(&self, world: &World) -> Vec<CrashedClient> {
        let is_down = |client: &ClientSpec| world.actor_snapshots().all(|actor| actor.name != client.name());
        let crashed = apply::clients(&self.observed).filter(is_down);
        crashed
            .map(|client| CrashedClient { name: client.name().to_owned(), action: Action::Add(client).to_string() })
            .collect()
    }

    /// The actions that have added the consumers of the start state. A new member of their groups must be like them.
    pub fn start_consumers(&self) -> Vec<String> {
        let consumers = apply::clients(&self.start).filter(|client| matches!(client, ClientSpec::Consumer(_)));
        consumers.map(|client| Action::Add(client).to_string()).collect()
    }

    /// Refuses an action that would change the problem instead of solving it.
    pub fn permit(&self, action: &Action) -> Result<(), NotPermitted> {
        match action {
            Action::Add(client) | Action::Restart(client) => self.permit_client(client).map_err(NotPermitted),
            Action::Group(_) => Err("in a challenge, change each client by itself".into()),
            Action::Client(_, ClientAction::SetRate { .. } | ClientAction::SetPace { .. }) => {
                Err(format!("{FIXED_LOAD}, so the records per second cannot be changed").into())
            }
            Action::Client(name, ClientAction::Stop) if self.start_producer(name).is_some() => {
                Err(format!("{FIXED_LOAD}, so {name} cannot be removed; change its settings instead").into())
            }
            Action::Connect(ConnectAction::Put { .. }) if !self.has_workers() => {
                Err(format!("{FIXED_LOAD}, so no connectors can be added").into())
            }
            Action::Node(_, NodeAction::SetRack { .. }) | Action::RollingRestart(RestartAction::AssignRacks { .. }) => {
                Err("the brokers of a challenge stay in their racks; move replicas instead".into())
            }
            Action::Cluster(_) => Err("a challenge has only one cluster, with a fixed number of brokers".into()),
            Action::Zone(action) if !action.is_fault_or_repair() => {
                Err("the zones of a challenge stay as they are; move replicas instead".into())
            }
            _ => Ok(()),
        }
    }

    fn permit_client(&self, client: &ClientSpec) -> Result<(), String> {
        let load = |spec: &ProducerSpec| {
            let shape = (spec.size, spec.hot_key.clone(), spec.burst);
            (spec.topic.clone(), spec.rate, spec.generator, spec.keys, spec.limit, shape)
        };
        let enables_idempotence_in_vain =
            |new: &ProducerSpec, old: &ProducerSpec| new.idempotence && !old.idempotence && new.acks != Acks::All;
        match (client, self.start_producer(client.name())) {
            (ClientSpec::Producer(new), Some(old)) if enables_idempotence_in_vain(new, &old) => {
                Err("idempotence needs acks=all; change both, or leave it off".to_owned())
            }
            (ClientSpec::Producer(new), Some(old)) if load(new) == load(&old) => Ok(()),
            (_, Some(old)) => {
                Err(format!("{FIXED_LOAD}, so {} must keep its records per second and its keys", old.name))
            }
            (ClientSpec::Consumer(new), None) => permit_consumer(new, apply::clients(&self.start)),
            (ClientSpec::Streams(new), None) if apply::applications(&self.start).contains(&new.application_id) => {
                Ok(())
            }
            (ClientSpec::Processor(_), None) if apply::clients(&self.start).any(|old| old == *client) => Ok(()),
            (ClientSpec::Worker(_), None) if self.has_workers() => Ok(()),
            (_, None) => Err(format!("{FIXED_LOAD}, so only consumers can be added")),
        }
    }

    /// Checks saved changes, which may be from another version of the challenge.
    fn check_clients(&self, target: &Settings) -> Result<(), String> {
        for client in apply::clients(target) {
            self.permit_client(&client)?;
        }
        for setting in self.start.keys().filter(|setting| !target.contains_key(setting)) {
            if let Setting::Client { name } = setting {
                self.permit(&Action::Client(name.clone(), ClientAction::Stop))?;
            }
        }
        Ok(())
    }

    fn has_workers(&self) -> bool {
        apply::clients(&self.start).any(|client| matches!(client, ClientSpec::Worker(_)))
    }

    fn start_producer(&self, name: &str) -> Option<ProducerSpec> {
        apply::clients(&self.start).find_map(|client| match client {
            ClientSpec::Producer(spec) if spec.name == name => Some(spec),
            _ => None,
        })
    }

    fn settings(&self, world: &World) -> Settings {
        let mut settings = Settings::clone(&self.topics);
        let recorded = self.observed.clone().into_iter().chain(Settings::clone(&self.connectors));
        for (setting, value) in recorded.chain(running_clients(world)) {
            settings.insert(setting, value);
        }
        settings
    }

    fn observe_node(&mut self, node: &Node, event: &NodeEvent) {
        let offsets_of = |name: &str| {
            let group = node.groups().into_iter().find(|group| *group.group == *name);
            group.map(|group| group.offsets).unwrap_or_default()
        };
        match event {
            NodeEvent::MetadataRecord { record: MetadataRecord::Config(record) }
                if record.resource_type == BROKER_RESOURCE =>
            {
                let setting = Setting::BrokerConfig { broker: record.resource_name.clone(), name: record.name.clone() };
                self.observed.remove(&setting);
                self.observed.extend(record.value.clone().map(|value| (setting, value)));
            }
            // A commit without a member id is a reset by an admin client.
            NodeEvent::Group(GroupEvent::OffsetsCommitted { group, member, partitions: 1.. }) if member.is_empty() => {
                let offsets = offsets_of(group);
                let newest = offsets.iter().map(|offset| offset.committed_at).max();
                for reset in offsets.iter().filter(|offset| Some(offset.committed_at) == newest) {
                    self.record_offset(group, &reset.topic, reset.partition, reset.offset);
                }
            }
            // A coordinator that loads its log reports old deletions again.
            NodeEvent::Group(GroupEvent::GroupDeleted { group }) if !offsets_of(group).is_empty() => {}
            NodeEvent::Group(GroupEvent::GroupDeleted { group } | GroupEvent::OffsetsDeleted { group, .. }) => {
                let is_of_group = |client| matches!(client, ClientSpec::Consumer(spec) if *spec.group == **group);
                let is_reset =
                    |setting: &Setting| matches!(setting, Setting::Offset { group: own, .. } if **own == **group);
                self.observed.retain(|setting, _| !is_reset(setting));
                if apply::clients(&self.start).any(is_of_group) {
                    self.observed.insert(Setting::DeletedOffsets { group: group.to_string() }, String::new());
                }
                for kept in offsets_of(group) {
                    self.record_offset(group, &kept.topic, kept.partition, kept.offset);
                }
            }
            _ => {}
        }
    }

    fn record_offset(&mut self, group: &str, topic: &str, partition: i32, offset: i64) {
        if apply::applications(&self.start).contains(group) {
            return;
        }
        let setting = Setting::Offset { group: group.to_owned(), topic: topic.to_owned(), partition };
        self.observed.insert(setting, offset.to_string());
    }
}

impl Watcher for Workbench {
    fn prepare(&mut self, world: &World, input: &Input) {
        let Input::Act(AddressedAction { action: Action::Client(name, action), .. }) = input else { return };
        let client = Setting::Client { name: name.clone() };
        match action {
            // A crash is a fault, so the client stays in the set-up.
            ClientAction::Vanish => {
                self.observed.extend(running_clients(world).find(|(setting, _)| *setting == client))
            }
            ClientAction::Stop => {
                self.observed.remove(&client);
            }
            ClientAction::Seek { topic, partition, offset } => {
                let state = world.actor_snapshots().find(|actor| actor.name == *name).map(|actor| actor.state);
                if let Some(ActorState::Consumer { group, partitions, .. }) = state
                    && partitions.iter().any(|assigned| assigned.topic == *topic && assigned.partition == *partition)
                {
                    self.record_offset(&group, topic, *partition, *offset);
                }
            }
            _ => {}
        }
    }

    fn observe(&mut self, world: &World, events: &[Event]) {
        for event in events {
            if let EventKind::Node { node, event } = &event.kind
                && let Some(node) = world.node(*node)
            {
                self.observe_node(node, event);
            }
        }
    }

    fn check(&mut self, world: &World) {
        if world.workers().any(|worker| worker.is_assigned()) && (self.start.is_empty() || self.has_workers()) {
            self.connectors = Rc::new(connectors(world));
        }
        self.applications.extend(world.streams_instances().map(|instance| instance.settings.application_id.clone()));
        let views = world.running_nodes().map(|node| (node, node.view_with(false)));
        let newer = views.filter(|(_, view)| view.is_ready && view.metadata_end > self.metadata_end);
        let Some((node, view)) = newer.max_by_key(|(_, view)| view.metadata_end) else { return };
        let mut settings = Settings::new();
        for acl in node.acls() {
            settings.insert(Setting::Acl { action: Action::add_acl(&acl).to_string() }, String::new());
        }
        self.recreated_topics.clear();
        // An application creates its internal topics in each test.
        let is_of_application = |topic| self.applications.iter().any(|id| is_internal_topic(topic, id));
        for topic in view.topics.iter().filter(|topic| !topic.is_internal && !is_of_application(&topic.name)) {
            let name = || topic.name.to_string();
            let first_id = *self.first_topic_ids.entry(name()).or_insert(topic.id);
            // With fewer partitions, the topic is a change, and a test deletes it too.
            if first_id != topic.id && topic.partitions.len() as i32 >= partition_count(&self.start, &topic.name) {
                self.recreated_topics.push(name());
            }
            settings.insert(Setting::Topic { topic: name() }, topic.partitions.len().to_string());
            for (config, value) in &topic.configs {
                settings.insert(Setting::TopicConfig { topic: name(), name: config.clone() }, value.clone());
            }
            // A single broker leaves no choice of replicas.
            for partition in (0..topic.partitions.len() as i32).filter(|_| view.brokers.len() > 1) {
                let Some(record) = node.partition(&topic.name, partition) else { continue };
                let staying = record.replicas.iter().filter(|broker| !record.removing_replicas.contains(broker));
                let brokers: Vec<String> = staying.map(i32::to_string).collect();
                settings.insert(Setting::Replicas { topic: name(), partition }, brokers.join(","));
            }
        }
        for (group, configs) in view.group_configs {
            for (name, value) in configs {
                settings.insert(Setting::GroupConfig { group: group.clone(), name }, value);
            }
        }
        self.topics = Rc::new(settings);
        self.metadata_end = view.metadata_end;
    }
}

fn connectors(world: &World) -> Settings {
    let setting = |ConnectorView { name, config, .. }| {
        (Setting::Connector { name: name.clone() }, Action::Connect(ConnectAction::Put { name, config }).to_string())
    };
    world.connectors().into_iter().map(setting).collect_small_map()
}

fn running_clients(world: &World) -> impl Iterator<Item = (Setting, String)> {
    world.client_actions().into_iter().filter_map(|action| match &action {
        Action::Add(client) => Some((Setting::Client { name: client.name().to_owned() }, action.to_string())),
        _ => None,
    })
}

/// All members of a group run the same application.
pub(crate) fn permit_consumer(
    new: &ConsumerSpec,
    mut start_clients: impl Iterator<Item = ClientSpec>,
) -> Result<(), String> {
    let group = &new.group;
    let old = start_clients.find_map(|client| match client {
        ClientSpec::Consumer(old) if old.group == *group => Some(old),
        _ => None,
    });
    let requirement = match old {
        Some(old) if old.pace != new.pace => match old.millis_per_record() {
            0.0 => "needs no time for a record".to_owned(),
            millis => format!("needs {millis} ms for each record"),
        },
        Some(old) if old.fails_on != new.fails_on => {
            old.fails_on.map_or("fails on no records".to_owned(), |text| format!("fails on records with {text}"))
        }
        Some(old) if old.fail_percent != new.fail_percent => {
            format!("is a share consumer that fails in {}% of its attempts", old.fail_percent)
        }
        _ => return Ok(()),
    };
    Err(format!("here, each consumer of {group} {requirement}; keep that setting"))
}
