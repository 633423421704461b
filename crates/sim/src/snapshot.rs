//! The state of a world as plain data, for the page and tests. [`shore_broker::Node::view`] shows the inside of a node.

use shore_base::{Duration, Instant, NodeId, WallTime};
use shore_broker::Role as NodeRole;
use shore_client::{Consumer, Producer, TopicPartition, TransactionState};

use crate::action::{ClientSpec, Rate, Speed};
use crate::actor::{Actor, ActorId, Role, TransactionDriver};
use crate::disk::DiskFault;
use crate::node::{Lifecycle, NodeSlot};
use crate::world::World;

#[derive(Clone, Debug)]
pub struct Snapshot {
    pub now: Instant,
    pub wall: WallTime,
    pub is_paused: bool,
    /// `None` if actions cannot change the speed.
    pub speed: Option<Speed>,
    pub nodes: Vec<NodeSnapshot>,
    pub actors: Vec<ActorSnapshot>,
}

#[derive(Clone, Debug)]
pub struct NodeSnapshot {
    pub id: NodeId,
    pub is_broker: bool,
    pub is_controller: bool,
    pub state: NodeState,
    pub rack: Option<String>,
    pub disk_fault: Option<DiskFault>,
    /// The nodes that this node cannot send messages to.
    pub cut_off: Vec<NodeId>,
    /// The shortest latency of its links to other nodes.
    pub latency: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeState {
    Down,
    Starting,
    Ready,
    Stopping,
}

#[derive(Clone, Debug)]
pub struct ActorSnapshot {
    pub id: ActorId,
    pub name: String,
    /// The client's current settings. `None` for the admin client and for the clients of programs.
    pub spec: Option<ClientSpec>,
    pub state: ActorState,
}

#[derive(Clone, Debug)]
pub enum ActorState {
    Producer {
        topic: String,
        rate: Rate,
        /// The number of records that the application has sent.
        sent: u64,
        acknowledged: u64,
        failed: u64,
        /// Records that are neither acknowledged nor failed.
        unfinished: u64,
        producer_id: Option<(i64, i16)>,
        transactions: Option<TransactionsSnapshot>,
    },
    Consumer {
        group: String,
        /// `group.instance.id`.
        instance: Option<String>,
        topics: Vec<String>,
        /// The state of the group member.
        state: &'static str,
        member_id: String,
        consumed: u64,
        paused: bool,
        partitions: Vec<PartitionSnapshot>,
    },
    Processor {
        group: String,
        from: String,
        to: String,
        /// The state of the group member.
        state: &'static str,
        member_id: String,
        /// The number of records in committed transactions.
        processed: u64,
        transactions: TransactionsSnapshot,
        partitions: Vec<PartitionSnapshot>,
    },
    Admin {
        /// The number of calls without a result.
        pending_calls: u64,
    },
    /// The client of a program outside of the world.
    Program,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionsSnapshot {
    pub transactional_id: String,
    pub state: TransactionState,
    /// Records in the open transaction, or else in the last one.
    pub records: u64,
    pub committed: u64,
    pub aborted: u64,
}

/// A partition that is assigned to a consumer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionSnapshot {
    pub topic: String,
    pub partition: i32,
    pub position: Option<i64>,
    pub lag: Option<i64>,
}

impl World {
    pub fn snapshot(&self) -> Snapshot {
        let actor = |(&id, actor): (&ActorId, &Actor)| {
            let name = actor.name.clone();
            let state = actor.state();
            ActorSnapshot { id, name, spec: actor.spec(), state }
        };
        Snapshot {
            now: self.now,
            wall: self.wall(),
            is_paused: self.is_paused,
            speed: self.speed,
            nodes: self.nodes.iter().map(|(&id, slot)| self.node_snapshot(id, slot)).collect(),
            actors: self.actors.iter().map(actor).collect(),
        }
    }

    fn node_snapshot(&self, id: NodeId, slot: &NodeSlot) -> NodeSnapshot {
        let others = self.nodes.keys().copied().filter(|other| *other != id);
        let link = |other| self.links.between_nodes(id, other);
        NodeSnapshot {
            id,
            is_broker: slot.is_broker(),
            is_controller: slot.config.has_role(NodeRole::Controller),
            state: match slot.lifecycle {
                Lifecycle::Down => NodeState::Down,
                Lifecycle::Up { ready: false, .. } => NodeState::Starting,
                Lifecycle::Up { ready: true, .. } => NodeState::Ready,
                Lifecycle::Stopping { .. } => NodeState::Stopping,
            },
            rack: slot.rack(),
            disk_fault: slot.disk_fault(),
            cut_off: others.clone().filter(|&other| link(other).cut).collect(),
            latency: others.map(|other| link(other).latency).min().unwrap_or_default(),
        }
    }
}

impl Actor {
    pub(crate) fn state(&self) -> ActorState {
        match &self.role {
            Role::Producer(actor) => ActorState::Producer {
                topic: actor.spec.topic.clone(),
                rate: actor.spec.rate,
                sent: actor.sent,
                acknowledged: actor.acknowledged,
                failed: actor.failed,
                unfinished: actor.producer.unfinished(),
                producer_id: actor.producer.producer_id(),
                transactions: actor.transactions.as_ref().map(|driver| transactions(driver, &actor.producer)),
            },
            Role::Consumer(actor) => ActorState::Consumer {
                group: actor.spec.group.clone(),
                instance: actor.spec.instance_id.clone(),
                topics: actor.spec.topics.clone(),
                state: actor.consumer.state(),
                member_id: actor.consumer.member_id().to_owned(),
                consumed: actor.consumed,
                paused: actor.paused,
                partitions: partitions(&actor.consumer),
            },
            Role::Processor(actor) => ActorState::Processor {
                group: actor.spec.group.clone(),
                from: actor.spec.from.clone(),
                to: actor.spec.to.clone(),
                state: actor.consumer.state(),
                member_id: actor.consumer.member_id().to_owned(),
                processed: actor.processed,
                transactions: transactions(&actor.transactions, &actor.producer),
                partitions: partitions(&actor.consumer),
            },
            Role::Admin(actor) => ActorState::Admin { pending_calls: actor.admin.pending_calls() as u64 },
            Role::Program(_) => ActorState::Program,
            Role::Proxy(actor) => actor.state(),
            Role::Tool(actor) => actor.state.clone(),
        }
    }
}

fn transactions(driver: &TransactionDriver, producer: &Producer) -> TransactionsSnapshot {
    TransactionsSnapshot {
        transactional_id: driver.spec.id.clone(),
        state: producer.transaction_state().cloned().unwrap_or(TransactionState::Uninitialized),
        records: driver.records,
        committed: driver.committed,
        aborted: driver.aborted,
    }
}

pub(crate) fn partitions(consumer: &Consumer) -> Vec<PartitionSnapshot> {
    let partition = |at: &TopicPartition| PartitionSnapshot {
        topic: at.topic.clone(),
        partition: at.partition,
        position: consumer.position(at),
        lag: consumer.lag(at),
    };
    consumer.assignment().map(partition).collect()
}
