//! The coordinator's outputs: responses, writes and events.

use bytes::Bytes;
use shore_base::WallTime;
use shore_wire::batch::{ControlKind, end_transaction_marker};
use shore_wire::error::ErrorCode;
use shore_wire::frame::{self, EncodeError, Frame};
use shore_wire::messages::{
    DeleteGroupsResponse, DescribeGroupsResponse, HeartbeatResponse, JoinGroupResponse, LeaveGroupResponse,
    ListGroupsResponse, OffsetCommitResponse, OffsetDeleteResponse, OffsetFetchResponse, SyncGroupResponse,
    TxnOffsetCommitResponse,
};

use super::event::GroupEvent;
use super::input::Producer;
use crate::api::RequestId;

/// Identifies a write to a partition of a coordinator's topic. Numbers increase and are never used twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WriteId {
    pub partition: i32,
    pub number: u64,
}

/// Keys and values. `None` as value is a tombstone.
pub type Records = Vec<(Bytes, Option<Bytes>)>;

/// The commit or abort marker of a transaction for a partition of `__consumer_offsets`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupMarker {
    pub producer_id: i64,
    pub producer_epoch: i16,
    pub coordinator_epoch: i32,
    pub commit: bool,
    pub transaction_version: i16,
}

impl GroupMarker {
    /// The marker as a batch. Markers of other topics have the same format.
    pub fn batch(&self, wall: WallTime) -> Bytes {
        let kind = if self.commit { ControlKind::Commit } else { ControlKind::Abort };
        end_transaction_marker(kind, self.producer_id, self.producer_epoch, self.coordinator_epoch, wall.as_millis())
    }
}

/// An output that the broker must handle.
#[derive(Clone, Debug)]
pub enum GroupOutput {
    /// Append `records` as one batch to partition `write.partition` of `__consumer_offsets`. Call
    /// [`finish_write`](super::GroupCoordinator::finish_write) once the batch is committed or has failed. A failed
    /// write also fails all later writes of its partition, because the log is truncated to its durable end.
    Append {
        records: Records,
        write: WriteId,
        /// Set if the records are part of a transaction.
        producer: Option<Producer>,
    },
    /// Like `Append`, for a marker.
    AppendMarker {
        marker: GroupMarker,
        write: WriteId,
    },
    /// Report the result of a marker to the WriteTxnMarkers request that contains it.
    MarkerWritten {
        request: RequestId,
        slot: usize,
        result: Result<(), ErrorCode>,
    },
    /// Send a response. Drop it if the connection has closed.
    Respond {
        request: RequestId,
        response: GroupResponse,
    },
    Event(GroupEvent),
}

/// A response that is valid in the version of its request.
#[derive(Clone, Debug, PartialEq)]
pub enum GroupResponse {
    OffsetCommit(OffsetCommitResponse),
    OffsetFetch(OffsetFetchResponse),
    JoinGroup(JoinGroupResponse),
    Heartbeat(HeartbeatResponse),
    LeaveGroup(LeaveGroupResponse),
    SyncGroup(SyncGroupResponse),
    DescribeGroups(DescribeGroupsResponse),
    ListGroups(ListGroupsResponse),
    TxnOffsetCommit(TxnOffsetCommitResponse),
    DeleteGroups(DeleteGroupsResponse),
    OffsetDelete(OffsetDeleteResponse),
}

impl GroupResponse {
    pub fn encode(&self, correlation_id: i32, version: i16) -> Result<Frame, EncodeError> {
        match self {
            Self::OffsetCommit(body) => frame::encode_response(correlation_id, version, body),
            Self::OffsetFetch(body) => frame::encode_response(correlation_id, version, body),
            Self::JoinGroup(body) => frame::encode_response(correlation_id, version, body),
            Self::Heartbeat(body) => frame::encode_response(correlation_id, version, body),
            Self::LeaveGroup(body) => frame::encode_response(correlation_id, version, body),
            Self::SyncGroup(body) => frame::encode_response(correlation_id, version, body),
            Self::DescribeGroups(body) => frame::encode_response(correlation_id, version, body),
            Self::ListGroups(body) => frame::encode_response(correlation_id, version, body),
            Self::TxnOffsetCommit(body) => frame::encode_response(correlation_id, version, body),
            Self::DeleteGroups(body) => frame::encode_response(correlation_id, version, body),
            Self::OffsetDelete(body) => frame::encode_response(correlation_id, version, body),
        }
    }
}
