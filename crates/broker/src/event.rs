//! Events: what happened inside a node, for observers such as the page and the simulator's checks.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use shore_base::{ConnId, Uuid};
use shore_log::{CleanableRange, Cleaned};
use shore_wire::api::ApiKey;
use shore_wire::error::ErrorCode;
use shore_wire::records::metadata::MetadataRecord;
use shore_wire::security::Principal;
use shore_wire::security::acl::{Acl, Operation, ResourceType};

use crate::group::event::GroupEvent;
use crate::share::ShareEvent;
use crate::txn::event::TxnEvent;

/// Something that has happened in a node. Nodes build events only while they are observed.
#[derive(Clone, Debug, PartialEq)]
pub enum Event {
    /// This node became the quorum leader.
    ControllerElected { epoch: i32 },
    /// The node began to serve a request. The frame has no length prefix.
    RequestReceived { conn: ConnId, api: ApiKey, version: i16, correlation_id: i32, frame: Bytes },
    /// The node passed a response to its host.
    ResponseSent { conn: ConnId, api: ApiKey, version: i16, correlation_id: i32, bytes: usize },
    /// A connection has failed to authenticate, and closes. `user` is the name that its client has claimed.
    LoginFailed { conn: ConnId, user: Option<String>, reason: String },
    /// A request has lacked a permission. `deny_acl` is set if a DENY ACL is the reason. For a request that a broker has
    /// forwarded, `conn` is that broker's connection to the controller.
    AccessDenied {
        conn: ConnId,
        api: ApiKey,
        principal: Principal,
        operation: Operation,
        resource_type: ResourceType,
        resource_name: String,
        deny_acl: Option<Box<Acl>>,
    },
    /// A client has exceeded a quota, such as `producer_byte_rate`, so the node mutes its connection. For the limits on
    /// new connections, the principal is anonymous and the client id is empty.
    Throttled { conn: ConnId, principal: Principal, client_id: String, quota: &'static str, millis: u32 },
    /// This broker began a leader epoch of a partition.
    BecameLeader { topic: Arc<str>, partition: i32, leader_epoch: i32, start_offset: i64, high_watermark: i64 },
    /// This broker no longer leads a partition.
    StoppedLeading { topic: Arc<str>, partition: i32 },
    /// A batch was appended. It is not durable yet.
    Appended {
        topic: Arc<str>,
        partition: i32,
        base_offset: i64,
        last_offset: i64,
        /// 0 if the batch is a retry that the log already has.
        bytes: usize,
        /// The connection and the correlation id of the Produce request. `None` for what the broker writes itself.
        request: Option<(ConnId, i32)>,
        /// The batch as its producer has sent it. Empty for what the broker writes itself.
        sent: Bytes,
    },
    /// A response to a consumer's Fetch request has the records at these offsets.
    Fetched { conn: ConnId, topic: Arc<str>, partition: i32, offsets: Range<i64>, is_read_committed: bool },
    /// A replica moves its log end back from `end` to `to`. `epochs` has each of its old leader epochs with its start
    /// offset. `to` is `i64::MAX` if the replica instead starts again at the leader's log start offset.
    Truncated { topic: Arc<str>, partition: i32, to: i64, end: i64, epochs: Vec<(i32, i64)> },
    /// This node truncated its metadata log, which had diverged from that of the quorum leader.
    MetadataTruncated,
    /// The log rejected a batch of a Produce request. `base_sequence` is `None` if the batch has no valid header.
    AppendRefused { topic: Arc<str>, partition: i32, base_sequence: Option<i32>, error: ErrorCode, message: String },
    /// The high watermark advanced in a partition that this broker leads.
    HighWatermarkMoved { topic: Arc<str>, partition: i32, from: i64, to: i64 },
    /// The log start offset advanced, because of retention, the memory ceiling or DeleteRecords.
    LogStartMoved { topic: Arc<str>, partition: i32, from: i64, to: i64 },
    /// The log cleaner started to clean a log.
    CleaningBegan { topic: Arc<str>, partition: i32, range: CleanableRange },
    /// The log cleaner finished a log.
    LogCleaned { topic: Arc<str>, partition: i32, cleaned: Cleaned },
    /// The running broker applied the metadata of a topic of which it had no open replica. Typically the topic is new,
    /// or a reassignment has added this broker.
    TopicCreated { topic: Arc<str>, id: Uuid, partitions: i32 },
    /// This broker applied the deletion of a topic.
    TopicDeleted { topic: Arc<str>, id: Uuid },
    /// The controller proposed a record.
    MetadataRecord { record: MetadataRecord },
    /// An event of the group coordinator.
    Group(GroupEvent),
    /// Records of a share group changed their state.
    Share(ShareEvent),
    /// An event of the transaction coordinator.
    Transaction(TxnEvent),
    /// A write to the store failed.
    StoreFailed { reason: String },
    /// A write succeeded again after a failure.
    StoreRecovered,
}

impl From<GroupEvent> for Event {
    fn from(event: GroupEvent) -> Self {
        Self::Group(event)
    }
}

impl From<TxnEvent> for Event {
    fn from(event: TxnEvent) -> Self {
        Self::Transaction(event)
    }
}
