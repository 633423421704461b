//! Actions that the cluster's admin client carries out with a request.

use std::collections::BTreeMap;

use shore_app::{ActionId, HttpRequest};
use shore_base::{Collect, NodeId, SmallMap};
use shore_broker::NodeView;
use shore_client::calls::{self, ConfigResource, NewTopic};
use shore_client::{AnyCall, TopicPartition};
use shore_engine::action::ActionError;
use shore_engine::action::values::{Value, ValueError};
use shore_engine::{ActorId, Engine, actions};

use crate::apps::admin::AdminApp;
use crate::spread::{Placement, spread};
use crate::world::{ADMIN, World};

actions! {
    /// A change that the cluster's admin client requests.
    pub enum AdminAction {
        /// Creates a topic. For `partitions` and `replication`, -1 selects the broker's default. An `assignment` such
        /// as `1:2,2:3` replaces both: it lists the brokers of each partition.
        "create-topic" => CreateTopic {
            name: String,
            partitions: i32 = -1,
            replication: i16 = -1,
            assignment: Vec<Replicas> = Vec::new(),
            config: BTreeMap<String, String>,
        },
        /// Deletes a topic with its records.
        "delete-topic" => DeleteTopic { name: String },
        /// Sets the topic's configs in `config` and resets those in `reset` to their defaults.
        "alter-configs" => AlterConfigs {
            topic: String,
            config: BTreeMap<String, String>,
            reset: Vec<String> = Vec::new(),
        },
        /// Like `alter-configs`, for a share group or a group with the consumer protocol. It need not exist yet.
        "configure-group" => ConfigureGroup {
            group: String,
            config: BTreeMap<String, String>,
            reset: Vec<String> = Vec::new(),
        },
        /// Like `alter-configs`, for the dynamic configs of one broker. Without `broker`, for the defaults of all.
        "configure-brokers" => ConfigureBrokers {
            broker: Option<i32> = None,
            config: BTreeMap<String, String>,
            reset: Vec<String> = Vec::new(),
        },
        /// Adds partitions to a topic, so that it has `total` of them.
        "create-partitions" => CreatePartitions { topic: String, total: i32 },
        /// Deletes all records before `offset`; -1 is the high watermark.
        "delete-records" => DeleteRecords { topic: String, partition: i32, offset: i64 = -1 },
        /// Moves a partition to these brokers. The first one becomes the preferred leader.
        "reassign" => Reassign { topic: String, partition: i32, replicas: Vec<i32> },
        /// Makes the preferred replica the leader. With `unclean`, gives a partition without a leader any running
        /// replica as its leader, which can lose records.
        "elect-leader" => ElectLeader { topic: String, partition: i32, unclean: bool = false },
        /// Sets the next offset that a group without members reads in each partition of a topic. -2 is the first
        /// offset, -1 the high watermark.
        "reset-offsets" => ResetOffsets { group: String, topic: String, offset: i64 },
        /// Like `reset-offsets`, with an offset for each of some partitions.
        "set-offsets" => SetOffsets { group: String, topic: String, offset: BTreeMap<String, String> },
        /// Spreads all partitions evenly over the running brokers, and the replicas of each over the racks.
        "spread-partitions" => SpreadPartitions,
    }
}

/// The brokers of a partition, with the preferred leader first. In text, colons separate them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Replicas(pub Vec<i32>);

impl Value for Replicas {
    fn parse(text: &str) -> Result<Self, ValueError> {
        text.split(':').map(i32::parse).collect::<Result<_, _>>().map(Self)
    }

    fn text(&self) -> String {
        self.0.iter().map(i32::text).collect::<Vec<_>>().join(":")
    }
}

impl AdminAction {
    /// Creates a topic whose replicas the controller places.
    pub fn create_topic(name: &str, partitions: i32, replication: i16, config: BTreeMap<String, String>) -> Self {
        Self::CreateTopic { name: name.to_owned(), partitions, replication, assignment: Vec::new(), config }
    }

    /// Sets the offsets of a group, by partition.
    pub fn set_offsets(group: String, topic: String, offsets: &BTreeMap<i32, i64>) -> Self {
        let offset = offsets.iter().map(|(partition, offset)| (partition.to_string(), offset.to_string()));
        Self::SetOffsets { group, topic, offset: offset.collect_map() }
    }

    /// The admin client is created on first use.
    pub(super) fn perform(self, engine: &mut Engine) -> Result<ActionId, ActionError> {
        if let Self::CreateTopic { partitions, replication, assignment, .. } = &self
            && !assignment.is_empty()
            && (*partitions, *replication) != (-1, -1)
        {
            return Err("an assignment decides the partitions and the replication; leave those out".into());
        }
        let success_message = self.success_message();
        let call = self.into_call(engine)?;
        Ok(send_calls(engine, vec![call], success_message))
    }

    /// The message to report on success.
    fn success_message(&self) -> String {
        match self {
            Self::CreateTopic { name, .. } => format!("Created topic {name}"),
            Self::DeleteTopic { name } => format!("Deleted topic {name}"),
            Self::AlterConfigs { topic, .. } => format!("Changed the configs of {topic}"),
            Self::ConfigureGroup { group, .. } => format!("Changed the configs of the group {group}"),
            Self::ConfigureBrokers { broker: Some(broker), .. } => format!("Changed the configs of broker {broker}"),
            Self::ConfigureBrokers { broker: None, .. } => "Changed the configs of all brokers".to_owned(),
            Self::CreatePartitions { topic, total } => format!("Topic {topic} now has {total} partitions"),
            Self::DeleteRecords { topic, partition, offset: -1 } => {
                format!("Deleted all records of {topic}-{partition}")
            }
            Self::DeleteRecords { topic, partition, offset } => {
                format!("Deleted the records of {topic}-{partition} before offset {offset}")
            }
            Self::Reassign { topic, partition, .. } => format!("Moving {topic}-{partition}"),
            Self::ElectLeader { topic, partition, .. } => format!("Elected a leader for {topic}-{partition}"),
            Self::ResetOffsets { group, topic, .. } | Self::SetOffsets { group, topic, .. } => {
                format!("Reset the offsets of {group} for {topic}")
            }
            Self::SpreadPartitions => "Spreading the partitions over all brokers".to_owned(),
        }
    }

    fn into_call(self, engine: &Engine) -> Result<AnyCall, String> {
        Ok(match self {
            Self::CreateTopic { name, partitions, replication, assignment, config } => {
                let configs = config.into_iter().collect();
                let replicas = (0..).zip(assignment.into_iter().map(|Replicas(brokers)| brokers)).collect();
                calls::create_topics(vec![NewTopic { name, partitions, replication, replicas, configs }]).into()
            }
            Self::DeleteTopic { name } => calls::delete_topics(&[name]).into(),
            Self::AlterConfigs { topic, config, reset } => alter_configs(ConfigResource::TOPIC, topic, config, reset),
            Self::ConfigureGroup { group, config, reset } => alter_configs(ConfigResource::GROUP, group, config, reset),
            Self::ConfigureBrokers { broker, config, reset } => {
                let name = broker.map(|id| id.to_string()).unwrap_or_default();
                alter_configs(ConfigResource::BROKER, name, config, reset)
            }
            Self::CreatePartitions { topic, total } => calls::create_partitions(&topic, total, Vec::new()).into(),
            Self::DeleteRecords { topic, partition, offset } => {
                calls::delete_records(TopicPartition::new(topic, partition), offset).into()
            }
            Self::Reassign { topic, partition, replicas } => {
                calls::reassign([(TopicPartition::new(topic, partition), Some(replicas))]).into()
            }
            Self::ElectLeader { topic, partition, unclean } => {
                calls::elect_leaders(Some(&[TopicPartition::new(topic, partition)]), unclean).into()
            }
            Self::ResetOffsets { group, topic, offset } => {
                calls::commit_offsets(&group, resolve_offsets(engine, &topic, |_| Some(offset))).into()
            }
            Self::SetOffsets { group, topic, offset } => {
                calls::commit_offsets(&group, resolve_each_offset(engine, &topic, &offset)?).into()
            }
            Self::SpreadPartitions => {
                calls::reassign(spread_partitions(engine).into_iter().map(|(at, replicas)| (at, Some(replicas)))).into()
            }
        })
    }
}

impl World {
    /// The leader of each partition, or -1. A broker that is cut off has old metadata, so this compares all brokers.
    pub fn leaders(&self, topic: &str) -> Vec<i32> {
        let leader = |partition| {
            let records = self.running_nodes().filter_map(|node| node.partition(topic, partition));
            records.max_by_key(|record| record.partition_epoch).map(|record| record.leader)
        };
        (0..).map_while(leader).collect()
    }
}

/// Sends the requests of one action from the admin client.
pub(super) fn send_calls(engine: &mut Engine, calls: Vec<AnyCall>, success_message: String) -> ActionId {
    let id = engine.take_action_id();
    let actor = find_or_add_admin(engine);
    let now = engine.now();
    engine.with_app(actor, |admin: &mut AdminApp| admin.call(now, calls, id, &success_message));
    id
}

/// Sends an HTTP request from the admin client.
pub(super) fn send_http(engine: &mut Engine, request: HttpRequest, success_message: String) -> ActionId {
    let id = engine.take_action_id();
    let admin = find_or_add_admin(engine);
    engine.with_app(admin, |admin: &mut AdminApp| admin.send_http(request, id, success_message));
    id
}

fn find_or_add_admin(engine: &mut Engine) -> ActorId {
    engine
        .find_actor(ADMIN)
        .unwrap_or_else(|| engine.add_host_app(ADMIN, AdminApp::new(engine.host_client_config(ADMIN))))
}

/// The node with the newest metadata.
pub(super) fn newest_view(engine: &Engine) -> Option<NodeView> {
    let views = engine.running_nodes().map(|node| node.view());
    let ready = views.filter(|view| view.is_ready);
    ready.max_by_key(|view| (!view.topics.is_empty(), view.controller.high_watermark))
}

fn resolve_each_offset(
    engine: &Engine,
    topic: &str,
    texts: &BTreeMap<String, String>,
) -> Result<BTreeMap<TopicPartition, i64>, String> {
    const FORM: &str = "write each offset as offset.PARTITION=OFFSET, with whole numbers";
    let mut wanted = BTreeMap::<i32, i64>::new();
    for (partition, offset) in texts {
        wanted.insert(partition.parse().map_err(|_| FORM)?, offset.parse().map_err(|_| FORM)?);
    }
    let resolved = resolve_offsets(engine, topic, |partition| wanted.get(&partition).copied());
    match wanted.keys().find(|index| resolved.keys().all(|at| at.partition != **index)) {
        Some(index) => Err(format!("{topic}-{index} does not exist, or has no leader")),
        None if wanted.is_empty() => Err(FORM.to_owned()),
        None => Ok(resolved),
    }
}

/// Clamps the offset of each of a topic's partitions to its log. Skips partitions without an offset or a leader.
fn resolve_offsets(
    engine: &Engine,
    topic: &str,
    offset_of: impl Fn(i32) -> Option<i64>,
) -> BTreeMap<TopicPartition, i64> {
    let partitions = |view: &NodeView| {
        let topic = view.topics.iter().find(|candidate| &*candidate.name == topic)?;
        Some(topic.partitions.iter().map(|partition| (partition.partition, partition.leader)).collect::<Vec<_>>())
    };
    let leaders = newest_view(engine).as_ref().and_then(partitions).unwrap_or_default();
    let resolve = |(partition, leader): (i32, i32)| {
        let offset = offset_of(partition)?;
        let view = engine.node(NodeId(leader))?.view();
        let topic = view.topics.iter().find(|candidate| &*candidate.name == topic)?;
        let found = topic.partitions.iter().find(|candidate| candidate.partition == partition)?;
        let log = found.log.as_ref()?;
        let offset = match offset {
            -1 => log.high_watermark,
            offset => offset.min(log.high_watermark).max(log.start_offset),
        };
        Some((TopicPartition::new(&*topic.name, partition), offset))
    };
    leaders.into_iter().filter_map(resolve).collect_map()
}

/// The partitions that have to move to balance the running brokers.
pub(super) fn spread_partitions(engine: &Engine) -> Placement {
    let Some(view) = newest_view(engine) else { return Vec::new() };
    let rack = |broker: i32| engine.rack_of(NodeId(broker));
    let running = view.brokers.iter().filter(|broker| !broker.is_fenced);
    let racks = running.map(|broker| (broker.id, rack(broker.id))).collect_map();
    let partitions = view.topics.iter().flat_map(|topic| {
        let at = |index| TopicPartition::new(&*topic.name, index);
        topic.partitions.iter().map(move |partition| (at(partition.partition), partition.replicas.clone()))
    });
    spread(&partitions.collect(), &racks)
}

fn alter_configs(kind: i8, name: String, config: BTreeMap<String, String>, reset: Vec<String>) -> AnyCall {
    let set = config.into_iter().map(|(name, value)| (name, Some(value)));
    let changes: SmallMap<_, _> = reset.into_iter().map(|name| (name, None)).chain(set).collect_small_map();
    calls::alter_configs(&ConfigResource::new(kind, name), changes).into()
}
