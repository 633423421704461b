//! The group coordinator's responses.

use shore_wire::frame::{self, EncodeError, Frame};
use shore_wire::messages::{
    AlterShareGroupOffsetsResponse, ConsumerGroupDescribeResponse, ConsumerGroupHeartbeatResponse,
    DeleteGroupsResponse, DeleteShareGroupOffsetsResponse, DescribeGroupsResponse, HeartbeatResponse,
    JoinGroupResponse, LeaveGroupResponse, ListGroupsResponse, OffsetCommitResponse, OffsetDeleteResponse,
    OffsetFetchResponse, ShareGroupDescribeResponse, ShareGroupHeartbeatResponse, SyncGroupResponse,
    TxnOffsetCommitResponse,
};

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
    ConsumerHeartbeat(ConsumerGroupHeartbeatResponse),
    ConsumerDescribe(ConsumerGroupDescribeResponse),
    ShareHeartbeat(ShareGroupHeartbeatResponse),
    ShareDescribe(ShareGroupDescribeResponse),
    AlterShareOffsets(AlterShareGroupOffsetsResponse),
    DeleteShareOffsets(DeleteShareGroupOffsetsResponse),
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
            Self::ConsumerHeartbeat(body) => frame::encode_response(correlation_id, version, body),
            Self::ConsumerDescribe(body) => frame::encode_response(correlation_id, version, body),
            Self::ShareHeartbeat(body) => frame::encode_response(correlation_id, version, body),
            Self::ShareDescribe(body) => frame::encode_response(correlation_id, version, body),
            Self::AlterShareOffsets(body) => frame::encode_response(correlation_id, version, body),
            Self::DeleteShareOffsets(body) => frame::encode_response(correlation_id, version, body),
        }
    }
}
