//! The responses to requests that are denied as a whole. Where they have a message, it is the one of Apache Kafka.

use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::*;

use crate::controller::{ApiError, create_acls, delete_acls, elections, scram_credentials};
use crate::group::classic::sync::PROTOCOL_VERSION;
use crate::protocol::text;
use crate::security::authorizer::ResourceType;
use crate::security::requirements::{Deniable, Denied};

/// Implements [`Deniable`]. The brackets have the name of the resource, unless that is the cluster.
macro_rules! denials {
    ($($Request:ident |$request:ident, $denied:ident| $([$name:expr])? => $response:expr;)*) => {$(
        #[allow(unused_variables, reason = "most responses need only the error")]
        impl Deniable for $Request {
            $(fn resource_name(&self, _: ResourceType) -> &str {
                let $request = self;
                $name
            })?

            fn denial(&self, $denied: &Denied) -> Self::Response {
                let $request = self;
                $response
            }
        }
    )*};
}

/// A response with the error code, and with these other fields.
macro_rules! failed {
    ($Type:path, $denied:ident $(, $field:ident $(: $value:expr)?)*) => {
        message!($Type { error_code: $denied.error.code() $(, $field $(: $value)?)* })
    };
}

// Groups and transactions.
denials! {
    JoinGroupRequest |request, denied| [&request.group_id] => {
        failed!(JoinGroupResponse, denied, protocol_name: (denied.version < 7).then(StrBytes::default))
    };
    HeartbeatRequest |request, denied| [&request.group_id] => failed!(HeartbeatResponse, denied);
    LeaveGroupRequest |request, denied| [&request.group_id] => failed!(LeaveGroupResponse, denied);
    SyncGroupRequest |request, denied| [&request.group_id] => {
        // Kafka checks this first.
        let lacks_protocol = request.protocol_type.is_none() || request.protocol_name.is_none();
        let is_invalid = denied.version >= PROTOCOL_VERSION && lacks_protocol;
        let error = if is_invalid { ErrorCode::InconsistentGroupProtocol } else { denied.error };
        message!(SyncGroupResponse { error_code: error.code() })
    };
    OffsetCommitRequest |request, denied| [&request.group_id] => {
        use offset_commit_response::{OffsetCommitResponsePartition as Partition, OffsetCommitResponseTopic as Topic};
        let mut response = OffsetCommitResponse::default();
        for topic in &request.topics {
            let indexes = topic.partitions.iter().map(|partition| partition.partition_index);
            let partitions = indexes.map(|partition_index| failed!(Partition, denied, partition_index)).collect();
            response.topics.push(message!(Topic { name: topic.name.clone(), topic_id: topic.topic_id, partitions }));
        }
        response
    };
    OffsetDeleteRequest |request, denied| [&request.group_id] => failed!(OffsetDeleteResponse, denied);
    ConsumerGroupHeartbeatRequest |request, denied| [&request.group_id] => {
        failed!(ConsumerGroupHeartbeatResponse, denied)
    };
    ShareGroupHeartbeatRequest |request, denied| [&request.group_id] => failed!(ShareGroupHeartbeatResponse, denied);
    AlterShareGroupOffsetsRequest |request, denied| [&request.group_id] => {
        failed!(AlterShareGroupOffsetsResponse, denied, error_message: standard_message(denied))
    };
    DeleteShareGroupOffsetsRequest |request, denied| [&request.group_id] => {
        failed!(DeleteShareGroupOffsetsResponse, denied, error_message: standard_message(denied))
    };
    EndTxnRequest |request, denied| [&request.transactional_id] => failed!(EndTxnResponse, denied);
}

impl Deniable for AddOffsetsToTxnRequest {
    fn resource_name(&self, resource_type: ResourceType) -> &str {
        if resource_type == ResourceType::Group { &self.group_id } else { &self.transactional_id }
    }

    fn denial(&self, denied: &Denied) -> AddOffsetsToTxnResponse {
        failed!(AddOffsetsToTxnResponse, denied)
    }
}

impl Deniable for TxnOffsetCommitRequest {
    fn resource_name(&self, resource_type: ResourceType) -> &str {
        if resource_type == ResourceType::Group { &self.group_id } else { &self.transactional_id }
    }

    fn denial(&self, denied: &Denied) -> TxnOffsetCommitResponse {
        let mut response = TxnOffsetCommitResponse::default();
        crate::group::txn_commit::refuse_all(&mut response, self, denied.error);
        response
    }
}

// Operations on the cluster that the broker serves.
denials! {
    DescribeAclsRequest |request, denied| => failed!(DescribeAclsResponse, denied, error_message: own_message(denied));
    AlterReplicaLogDirsRequest |request, denied| => {
        use alter_replica_log_dirs_response::{AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult};
        let partition = |&partition_index| failed!(AlterReplicaLogDirPartitionResult, denied, partition_index);
        let mut response = AlterReplicaLogDirsResponse::default();
        for topic in request.dirs.iter().flat_map(|directory| &directory.topics) {
            let partitions = topic.partitions.iter().map(partition).collect();
            let topic_name = topic.name.clone();
            response.results.push(message!(AlterReplicaLogDirTopicResult { topic_name, partitions }));
        }
        response
    };
    DescribeLogDirsRequest |request, denied| => match denied.version {
        3.. => failed!(DescribeLogDirsResponse, denied),
        _ => DescribeLogDirsResponse::default(),
    };
    DescribeClientQuotasRequest |request, denied| => {
        failed!(DescribeClientQuotasResponse, denied, error_message: None, entries: None)
    };
    DescribeUserScramCredentialsRequest |request, denied| => {
        use describe_user_scram_credentials_response::DescribeUserScramCredentialsResult as UserResult;
        let results = vec![failed!(UserResult, denied, error_message: None); request.users.as_ref().map_or(0, Vec::len)];
        failed!(DescribeUserScramCredentialsResponse, denied, error_message: None, results)
    };
    ListConfigResourcesRequest |request, denied| => failed!(ListConfigResourcesResponse, denied);
}

// Clients' requests to the controller.
denials! {
    CreateAclsRequest |request, denied| => create_acls::refusal(request, &api_error(denied));
    DeleteAclsRequest |request, denied| => delete_acls::refusal(request, &api_error(denied));
    AlterUserScramCredentialsRequest |request, denied| => scram_credentials::refusal(request, &api_error(denied));
    ElectLeadersRequest |request, denied| => elections::refusal(denied.version, request, &api_error(denied));
    AlterPartitionReassignmentsRequest |request, denied| => {
        use alter_partition_reassignments_response::{ReassignablePartitionResponse, ReassignableTopicResponse};
        let error_message = own_message(denied);
        let partition = |partition_index| {
            failed!(ReassignablePartitionResponse, denied, partition_index, error_message: error_message.clone())
        };
        let mut responses = Vec::new();
        for topic in &request.topics {
            let partitions = topic.partitions.iter().map(|requested| partition(requested.partition_index)).collect();
            responses.push(message!(ReassignableTopicResponse { name: topic.name.clone(), partitions }));
        }
        failed!(AlterPartitionReassignmentsResponse, denied, error_message, responses)
    };
    ListPartitionReassignmentsRequest |request, denied| => {
        use list_partition_reassignments_response::{OngoingPartitionReassignment, OngoingTopicReassignment};
        let partition = |&partition_index| message!(OngoingPartitionReassignment { partition_index });
        let mut topics = Vec::new();
        for topic in request.topics.iter().flatten() {
            let partitions = topic.partition_indexes.iter().map(partition).collect();
            topics.push(message!(OngoingTopicReassignment { name: topic.name.clone(), partitions }));
        }
        failed!(ListPartitionReassignmentsResponse, denied, error_message: own_message(denied), topics)
    };
    AlterClientQuotasRequest |request, denied| => {
        use alter_client_quotas_response::{EntityData, EntryData};
        let mut response = AlterClientQuotasResponse::default();
        for requested in &request.entries {
            let entity = requested.entity.iter().map(|part| {
                message!(EntityData { entity_type: part.entity_type.clone(), entity_name: part.entity_name.clone() })
            });
            let error_message = standard_message(denied);
            response.entries.push(failed!(EntryData, denied, error_message, entity: entity.collect()));
        }
        response
    };
    DescribeQuorumRequest |request, denied| => match denied.version {
        2.. => failed!(DescribeQuorumResponse, denied, error_message: standard_message(denied)),
        _ => failed!(DescribeQuorumResponse, denied),
    };
    UpdateFeaturesRequest |request, denied| => {
        failed!(UpdateFeaturesResponse, denied, error_message: own_message(denied))
    };
    UnregisterBrokerRequest |request, denied| => {
        failed!(UnregisterBrokerResponse, denied, error_message: own_message(denied))
    };
    DescribeClusterRequest |request, denied| => {
        failed!(DescribeClusterResponse, denied, error_message: own_message(denied))
    };
}

// Nodes' requests to the controller.
denials! {
    FetchRequest |request, denied| => {
        use fetch_response::{FetchableTopicResponse, PartitionData};
        let mut responses = Vec::new();
        for topic in request.topics.iter().filter(|_| denied.version < 13) {
            let partitions = topic.partitions.iter().map(|requested| {
                let records = Some(Default::default());
                failed!(PartitionData, denied, partition_index: requested.partition, high_watermark: -1, records)
            });
            responses.push(message!(FetchableTopicResponse { topic: topic.topic.clone(), partitions: partitions.collect() }));
        }
        match denied.version {
            7.. => failed!(FetchResponse, denied, session_id: request.session_id, responses),
            _ => message!(FetchResponse { responses }),
        }
    };
    VoteRequest |request, denied| => failed!(VoteResponse, denied);
    BeginQuorumEpochRequest |request, denied| => failed!(BeginQuorumEpochResponse, denied);
    EndQuorumEpochRequest |request, denied| => failed!(EndQuorumEpochResponse, denied);
    FetchSnapshotRequest |request, denied| => failed!(FetchSnapshotResponse, denied);
    AlterPartitionRequest |request, denied| => failed!(AlterPartitionResponse, denied);
    BrokerRegistrationRequest |request, denied| => failed!(BrokerRegistrationResponse, denied);
    BrokerHeartbeatRequest |request, denied| => failed!(BrokerHeartbeatResponse, denied);
    AllocateProducerIdsRequest |request, denied| => failed!(AllocateProducerIdsResponse, denied);
    AssignReplicasToDirsRequest |request, denied| => failed!(AssignReplicasToDirsResponse, denied);
}

fn standard_message(denied: &Denied) -> Option<StrBytes> {
    Some(denied.error.message().into())
}

fn own_message(denied: &Denied) -> Option<StrBytes> {
    Some(text(&denied.message))
}

fn api_error(denied: &Denied) -> ApiError {
    (denied.error, denied.message.clone())
}
