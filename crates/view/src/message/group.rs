//! Consumer groups and their members.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_base::Collect;

use super::share_group::{HeldRecord, SharePartition};
use super::{RecordText, TransactionStats};
use crate::text;

/// A consumer group as its coordinator knows it, plus the clients that have not joined yet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Group {
    pub id: Rc<str>,
    pub kind: GroupType,
    /// Kafka's name of the state, such as `Stable`, or [`NO_COORDINATOR`].
    pub state: Rc<str>,
    /// The name of the assignor. Empty until the group has chosen one.
    pub protocol: Rc<str>,
    /// All members keep their partitions during a rebalance.
    pub cooperative: bool,
    /// The generation of a classic group, or the group epoch.
    pub generation: i32,
    /// The group epoch for which the target assignment was computed.
    pub assignment_epoch: i32,
    /// The time of the last change of state, in milliseconds since 1970.
    pub since_millis: Option<i64>,
    /// Sorted by client id.
    pub members: Vec<Rc<Member>>,
    pub committed: Vec<CommittedOffset>,
    /// The number of records that the group has handled more than once.
    pub handled_twice: u64,
    /// The records that it has handled after a newer one with the same producer and key.
    pub out_of_order: u64,
    /// A share group has these instead of committed offsets.
    pub share_partitions: Vec<SharePartition>,
    /// Set on the page of a running broker.
    pub live: Option<Rc<super::LiveGroup>>,
}

impl Group {
    /// Whether a coordinator has reported the group. Otherwise its committed offsets are unknown.
    pub fn has_coordinator(&self) -> bool {
        *self.state != *NO_COORDINATOR
    }

    /// Whether one of its members writes to the topic, as a processor or an instance of Kafka Streams does.
    pub fn writes_to(&self, topic: &Rc<str>) -> bool {
        self.members.iter().any(|member| member.output_topics.contains(topic))
    }

    /// The topics that its members are assigned, or in which it has offsets.
    pub fn topics(&self) -> Vec<Rc<str>> {
        let assigned = self.members.iter().flat_map(|member| &member.assignment).map(|assigned| &assigned.topic);
        let committed = self.committed.iter().map(|committed| &committed.topic);
        let shared = self.share_partitions.iter().map(|shared| &shared.topic);
        assigned.chain(committed).chain(shared).cloned().collect_set().into_iter().collect()
    }

    /// Whether it has running members that are not Kafka Streams instances.
    pub fn has_plain_consumers(&self) -> bool {
        self.members.iter().any(|member| member.running && !member.is_streams)
    }

    /// `None` unless this is a share group that has fetched from the partition.
    pub fn share_partition(&self, topic: &str, partition: i32) -> Option<&SharePartition> {
        self.share_partitions.iter().find(|it| *it.topic == *topic && it.partition == partition)
    }
}

/// How far a group is behind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupLag {
    pub records: i64,
    pub origin: LagOrigin,
}

impl GroupLag {
    /// `lag 12 from commit`
    pub fn text(self) -> String {
        let origin = match self.origin {
            LagOrigin::Position => " from position",
            LagOrigin::CommittedOffset => " from commit",
            LagOrigin::LogStart => ", no commit",
            LagOrigin::ShareStart => "",
        };
        format!("lag {}{origin}", text::format_number(self.records))
    }
}

/// From where a lag counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LagOrigin {
    Position,
    CommittedOffset,
    /// A group of real consumers has committed nothing.
    LogStart,
    /// The start offset of a share group.
    ShareStart,
}

impl LagOrigin {
    /// The tooltip of a lag.
    pub const fn explanation(self) -> &'static str {
        match self {
            Self::Position => "Counts from the consumer's position, which can be ahead of the committed offset",
            Self::CommittedOffset => "Counts from the committed offset",
            Self::LogStart => "Nothing is committed, so all records count",
            Self::ShareStart => "The records that are neither acknowledged nor archived",
        }
    }
}

/// The protocol of a group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum GroupType {
    #[default]
    Classic,
    Consumer,
    Share,
}

/// A consumer or a processor in a group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The name of the client, if it is one of the cluster's simulated clients.
    pub actor: Option<Rc<str>>,
    /// Empty until the coordinator has assigned a member id.
    pub member_id: Rc<str>,
    pub client_id: Rc<str>,
    /// `group.instance.id` of a static member.
    pub instance: Option<Rc<str>>,
    pub state: Rc<str>,
    /// The member computes the assignment for its group.
    pub leader: bool,
    /// The member fetches: it is neither paused nor gone.
    pub running: bool,
    /// Cleared by the member's next success.
    pub last_error: Option<Rc<str>>,
    pub access: super::ClientAccess,
    pub zone: Option<Rc<str>>,
    /// The number of records that the member has consumed or processed.
    pub read: u64,
    /// `None` for a plain consumer.
    pub processing: Option<ProcessorState>,
    /// The action that adds this client, as text. Empty if it is not a simulated client.
    pub settings: Rc<str>,
    pub assignment: Vec<AssignedPartition>,
    /// The topics that it writes.
    pub output_topics: Vec<Rc<str>>,
    /// The offsets and contents of the records that the member has received last, oldest first.
    pub last_handled: Vec<(i64, Option<RecordText>)>,
    /// Set if the member's process is gone, and the coordinator has not noticed yet.
    pub silence: Option<Silence>,
    /// The coordinator has removed the member, and its client has not noticed yet.
    pub is_removed: bool,
    /// The member epoch, in a group of the consumer protocol.
    pub epoch: Option<i32>,
    /// How many records a member of a share group has acquired.
    pub held_count: i64,
    /// The first of those records.
    pub held: Vec<HeldRecord>,
    /// The member waits for the user to acknowledge each record.
    pub is_manual: bool,
    /// It is an instance of our Kafka Streams engine.
    pub is_streams: bool,
    /// The tasks of a worker of Kafka Connect. `None` for other members.
    pub connect_tasks: Option<Vec<String>>,
    /// Set for a real client.
    pub live: Option<Rc<super::LiveClient>>,
}

impl Member {
    /// Whether a program has created the client. The page cannot change its settings then.
    pub fn belongs_to_program(&self) -> bool {
        self.actor.is_some() && self.settings.is_empty()
    }

    /// Whether the member is an instance of Kafka Streams.
    pub fn is_streams_instance(&self) -> bool {
        self.settings.starts_with("add-streams-app ")
    }

    /// The client's name, or the member id if the member has no client. Unlike the member id, the client's name stays
    /// the same when a removed member joins again.
    pub fn name(&self) -> &Rc<str> {
        self.actor.as_ref().unwrap_or(&self.member_id)
    }
}

/// A member that sends no heartbeats any more, because its process is gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Silence {
    /// The time since the crash. `None` if the process has ended in another way.
    pub seconds: Option<u64>,
    /// The coordinator removes the member this long after its last heartbeat.
    pub session_timeout_seconds: u64,
}

impl Silence {
    /// The warning on the member's card.
    pub fn text(self) -> String {
        let cause = self.seconds.map_or("Process ended".to_owned(), |seconds| format!("Killed {seconds} s ago"));
        format!("{cause}. Stays a member until its session timeout of {} s", self.session_timeout_seconds)
    }
}

/// The topics and counters of a processor.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcessorState {
    /// The topic that it reads.
    pub from: Rc<str>,
    /// The topic that it writes.
    pub to: Rc<str>,
    /// The number of records in committed transactions.
    pub processed: u64,
    /// A transaction is open.
    pub is_open: bool,
    pub transactions: TransactionStats,
}

/// A partition that a member reads, or gains or loses in a rebalance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AssignedPartition {
    pub topic: Rc<str>,
    pub partition: i32,
    /// The next offset that the member reads, if known.
    pub position: Option<i64>,
    /// The offsets from the position to the high watermark. A running broker counts the records after the committed
    /// offset, or else all records.
    pub lag: Option<i64>,
    pub ownership: Ownership,
    /// The follower from which the member fetches. `None` stands for the leader.
    pub read_replica: Option<i32>,
}

/// A member's ownership of a partition, during and after rebalances.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Ownership {
    #[default]
    Owned,
    /// The member still reads the partition, but has to revoke it.
    Revoking,
    /// The member read the partition until this rebalance. `to` is the new owner.
    Revoked { to: Option<Rc<str>> },
    /// The partition is assigned to the member, but the member has not received that assignment yet.
    Pending,
}

/// The offset at which a group continues in a partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommittedOffset {
    pub topic: Rc<str>,
    pub partition: i32,
    pub offset: i64,
    /// The records after `offset`, on the page of a running broker. Other pages count offsets, as Kafka's tools do.
    pub lag: Option<i64>,
}

/// The state of a group that has no coordinator now.
pub const NO_COORDINATOR: &str = "Waiting for a coordinator";
