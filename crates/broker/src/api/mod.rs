//! The APIs that a broker serves. Each API has a file, and a row in the table [`APIS`].
//!
//! [`serve`] reads the header of a request, looks up the API in the table, and calls the handler in its row:
//!
//! - `k00_produce::handle` and the like: the file of the API serves the request.
//! - `call_group_coordinator::<JoinGroupRequest>`: the group coordinator responds. The file of the API adapts the
//!   versions.
//! - `forward::<CreateTopicsRequest>`: the controller responds. Its code is in `controller/`.
//!
//! ApiVersions and docs/apis.md list the same table. Versions that Apache Kafka 4 removed get the same responses as
//! from Apache Kafka 3.9.

mod k00_produce;
mod k01_fetch;
mod k02_list_offsets;
mod k03_metadata;
pub(crate) mod k08_offset_commit;
pub(crate) mod k09_offset_fetch;
mod k10_find_coordinator;
pub(crate) mod k11_join_group;
mod k12_heartbeat;
pub(crate) mod k13_leave_group;
pub(crate) mod k14_sync_group;
pub(crate) mod k15_describe_groups;
pub(crate) mod k16_list_groups;
mod k18_api_versions;
mod k20_delete_topics;
mod k21_delete_records;
mod k22_init_producer_id;
mod k23_offset_for_leader_epoch;
mod k24_add_partitions_to_txn;
mod k25_add_offsets_to_txn;
mod k26_end_txn;
mod k27_write_txn_markers;
pub(crate) mod k28_txn_offset_commit;
mod k32_describe_configs;
mod k34_alter_replica_log_dirs;
mod k35_describe_log_dirs;
mod k42_delete_groups;
mod k44_incremental_alter_configs;
mod k47_offset_delete;
mod k48_describe_client_quotas;
mod k60_describe_cluster;
mod k61_describe_producers;
mod k65_describe_transactions;
mod k66_list_transactions;
mod k74_list_config_resources;
mod k75_describe_topic_partitions;
pub(crate) mod limits;
mod produce_verification;
mod security;

pub(crate) use k00_produce::ParkedProduce;
pub(crate) use k01_fetch::{FUTURE_REPLICA, ParkedFetch};
pub(crate) use k02_list_offsets::ParkedListOffsets;
pub(crate) use k10_find_coordinator::Coordinators;
pub(crate) use k18_api_versions::{api_versions, unsupported_version};
pub(crate) use k21_delete_records::ParkedDeletion;
pub(crate) use k22_init_producer_id::ParkedProducerId;
pub(crate) use k27_write_txn_markers::ParkedMarkers;
pub(crate) use k28_txn_offset_commit::UnverifiedOffsets;
pub(crate) use k44_incremental_alter_configs::PreparedAlteration;
pub(crate) use k60_describe_cluster::{CONTROLLER_ENDPOINT, refuse_endpoint_type};
pub(crate) use produce_verification::UnverifiedProduce;

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use shore_base::{ConnId, Instant, Uuid, WallTime};
use shore_wire::api::{ApiKey, Versions};
use shore_wire::codec::DecodeError;
use shore_wire::frame::{self, Frame};
use shore_wire::messages::{
    self, AlterClientQuotasRequest, AlterPartitionReassignmentsRequest, CreatePartitionsRequest, CreateTopicsRequest,
    DeleteGroupsRequest, DescribeGroupsRequest, DescribeQuorumRequest, ElectLeadersRequest, HeartbeatRequest,
    JoinGroupRequest, KafkaRequest, KafkaResponse, LeaveGroupRequest, ListGroupsRequest,
    ListPartitionReassignmentsRequest, OffsetDeleteRequest, StrBytes, SyncGroupRequest, UnregisterBrokerRequest,
    UpdateFeaturesRequest,
};

use crate::broker::Broker;
use crate::group::{Caller, GroupCoordinator, Topics};

/// A row of the table.
struct Api {
    key: ApiKey,
    versions: Versions,
    handler: Handler,
}

/// Handles a request body. An error closes the connection.
type Handler = fn(&mut Broker, RequestContext, Bytes) -> Result<Served, DecodeError>;

const fn api(key: ApiKey, min: i16, max: i16, handler: Handler) -> Api {
    Api { key, versions: Versions::new(min, max), handler }
}

/// Sorted by key.
const APIS: &[Api] = &[
    api(ApiKey::Produce, 0, 13, k00_produce::handle),
    api(ApiKey::Fetch, 0, 18, k01_fetch::handle),
    api(ApiKey::ListOffsets, 0, 11, k02_list_offsets::handle),
    api(ApiKey::Metadata, 0, 13, k03_metadata::handle),
    api(ApiKey::OffsetCommit, 0, 10, k08_offset_commit::handle),
    api(ApiKey::OffsetFetch, 0, 10, k09_offset_fetch::handle),
    api(ApiKey::FindCoordinator, 0, 6, k10_find_coordinator::handle),
    api(ApiKey::JoinGroup, 0, 9, call_group_coordinator::<JoinGroupRequest>),
    api(ApiKey::Heartbeat, 0, 4, call_group_coordinator::<HeartbeatRequest>),
    api(ApiKey::LeaveGroup, 0, 5, call_group_coordinator::<LeaveGroupRequest>),
    api(ApiKey::SyncGroup, 0, 5, call_group_coordinator::<SyncGroupRequest>),
    api(ApiKey::DescribeGroups, 0, 6, call_group_coordinator::<DescribeGroupsRequest>),
    api(ApiKey::ListGroups, 0, 5, call_group_coordinator::<ListGroupsRequest>),
    api(ApiKey::SaslHandshake, 0, 1, security::sasl_handshake),
    api(ApiKey::ApiVersions, 0, 4, k18_api_versions::handle),
    api(ApiKey::CreateTopics, 0, 7, forward::<CreateTopicsRequest>),
    api(ApiKey::DeleteTopics, 0, 6, k20_delete_topics::handle),
    api(ApiKey::DeleteRecords, 0, 2, k21_delete_records::handle),
    api(ApiKey::InitProducerId, 0, 5, k22_init_producer_id::handle),
    api(ApiKey::OffsetForLeaderEpoch, 0, 4, k23_offset_for_leader_epoch::handle),
    api(ApiKey::AddPartitionsToTxn, 0, 5, k24_add_partitions_to_txn::handle),
    api(ApiKey::AddOffsetsToTxn, 0, 4, k25_add_offsets_to_txn::handle),
    api(ApiKey::EndTxn, 0, 5, k26_end_txn::handle),
    api(ApiKey::WriteTxnMarkers, 1, 2, k27_write_txn_markers::handle),
    api(ApiKey::TxnOffsetCommit, 0, 5, k28_txn_offset_commit::handle),
    api(ApiKey::DescribeAcls, 0, 3, security::describe_acls),
    api(ApiKey::CreateAcls, 0, 3, security::create_acls),
    api(ApiKey::DeleteAcls, 0, 3, security::delete_acls),
    api(ApiKey::DescribeConfigs, 0, 4, k32_describe_configs::handle),
    api(ApiKey::AlterConfigs, 0, 2, k44_incremental_alter_configs::handle_legacy),
    api(ApiKey::AlterReplicaLogDirs, 0, 2, k34_alter_replica_log_dirs::handle),
    api(ApiKey::DescribeLogDirs, 0, 5, k35_describe_log_dirs::handle),
    api(ApiKey::SaslAuthenticate, 0, 2, security::sasl_authenticate),
    api(ApiKey::CreatePartitions, 0, 3, forward::<CreatePartitionsRequest>),
    api(ApiKey::CreateDelegationToken, 0, 3, security::create_token),
    api(ApiKey::RenewDelegationToken, 0, 2, security::renew_token),
    api(ApiKey::ExpireDelegationToken, 0, 2, security::expire_token),
    api(ApiKey::DescribeDelegationToken, 0, 3, security::describe_tokens),
    api(ApiKey::DeleteGroups, 0, 2, call_group_coordinator::<DeleteGroupsRequest>),
    api(ApiKey::ElectLeaders, 0, 2, forward::<ElectLeadersRequest>),
    api(ApiKey::IncrementalAlterConfigs, 0, 1, k44_incremental_alter_configs::handle),
    api(ApiKey::AlterPartitionReassignments, 0, 1, forward::<AlterPartitionReassignmentsRequest>),
    api(ApiKey::ListPartitionReassignments, 0, 0, forward::<ListPartitionReassignmentsRequest>),
    api(ApiKey::OffsetDelete, 0, 0, call_group_coordinator::<OffsetDeleteRequest>),
    api(ApiKey::DescribeClientQuotas, 0, 1, k48_describe_client_quotas::handle),
    api(ApiKey::AlterClientQuotas, 0, 1, forward::<AlterClientQuotasRequest>),
    api(ApiKey::DescribeUserScramCredentials, 0, 0, security::describe_scram_credentials),
    api(ApiKey::DescribeQuorum, 0, 2, forward::<DescribeQuorumRequest>),
    api(ApiKey::UpdateFeatures, 0, 2, forward::<UpdateFeaturesRequest>),
    api(ApiKey::DescribeCluster, 0, 2, k60_describe_cluster::handle),
    api(ApiKey::DescribeProducers, 0, 0, k61_describe_producers::handle),
    api(ApiKey::UnregisterBroker, 0, 0, forward::<UnregisterBrokerRequest>),
    api(ApiKey::DescribeTransactions, 0, 0, k65_describe_transactions::handle),
    api(ApiKey::ListTransactions, 0, 2, k66_list_transactions::handle),
    api(ApiKey::ListConfigResources, 0, 1, k74_list_config_resources::handle),
    api(ApiKey::DescribeTopicPartitions, 0, 0, k75_describe_topic_partitions::handle),
];

/// Serves one request. As in Kafka, an unreadable request or an unknown API closes the connection. So does an unknown
/// version, except for ApiVersions, which responds in version 0.
pub(crate) fn serve(
    broker: &mut Broker,
    id: RequestId,
    conn: ConnId,
    client_host: &Arc<str>,
    request: &Bytes,
) -> (Option<RequestContext>, Served) {
    let (head, body) = match frame::decode_request_head(request) {
        Ok(head) => head,
        Err(error) => return (None, Served::Close(format!("unreadable request: {error}"))),
    };
    let Some(api) = find(head.api_key) else {
        let name = ApiKey::from_key(head.api_key).map_or("unknown", ApiKey::name);
        return (None, Served::Close(format!("{name} (API key {}) is not served", head.api_key)));
    };
    let mut ctx = RequestContext {
        id,
        conn,
        api: api.key,
        api_version: head.api_version,
        correlation_id: head.correlation_id,
        client_id: head.client_id,
        client_host: client_host.clone(),
        received_at: broker.now,
        has_waited: false,
    };
    if !api.versions.contains(head.api_version) {
        if api.key != ApiKey::ApiVersions {
            let message = format!("{} version {} is not served", api.key, head.api_version);
            return (Some(ctx), Served::Close(message));
        }
        ctx.api_version = 0;
        let response = ctx.encode_response(&unsupported_version());
        return (Some(ctx), Served::Response(response));
    }
    let served = api.run(broker, ctx.clone(), body);
    (Some(ctx), served)
}

/// Runs a parked request again, from the start.
pub(crate) fn retry_parked(broker: &mut Broker, ctx: RequestContext, body: Bytes) -> Served {
    find(ctx.api.key()).expect("a parked request has an API").run(broker, ctx, body)
}

fn find(key: i16) -> Option<&'static Api> {
    APIS.iter().find(|api| api.key.key() == key)
}

impl Api {
    fn run(&self, broker: &mut Broker, ctx: RequestContext, body: Bytes) -> Served {
        let api = ctx.api;
        let version = ctx.api_version;
        (self.handler)(broker, ctx, body)
            .unwrap_or_else(|error| Served::Close(format!("{api} version {version} cannot be read: {error}")))
    }
}

/// Forwards a valid request to the controller.
fn forward<M: KafkaRequest>(broker: &mut Broker, ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    ctx.decode::<M>(body.clone())?;
    Ok(broker.forward(&ctx, &body))
}

/// A request that the group coordinator handles.
pub(crate) trait GroupRequest: KafkaRequest {
    /// An error closes the connection.
    fn check_limits(&self) -> Result<(), DecodeError> {
        Ok(())
    }

    fn handle(
        self,
        groups: &mut GroupCoordinator,
        now: Instant,
        wall: WallTime,
        caller: &Caller<'_>,
        topics: &dyn Topics,
    );
}

/// Passes a request to the group coordinator, which responds later.
fn call_group_coordinator<M: GroupRequest>(
    broker: &mut Broker,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let request: M = ctx.decode_detached(&body)?;
    request.check_limits()?;
    let now = broker.now;
    let wall = broker.wall;
    broker.call_group_coordinator(ctx, |groups, caller, topics| request.handle(groups, now, wall, caller, topics));
    Ok(Served::Parked)
}

/// The id of a request. It is never used twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RequestId(pub u64);

/// The header of a request, and its connection.
#[derive(Clone, Debug)]
pub(crate) struct RequestContext {
    pub id: RequestId,
    pub conn: ConnId,
    pub api: ApiKey,
    pub api_version: i16,
    pub correlation_id: i32,
    pub client_id: Option<StrBytes>,
    /// The client's address, such as `127.0.0.1`.
    pub client_host: Arc<str>,
    pub received_at: Instant,
    /// Whether the request has already waited for missing topics. It must not wait again.
    pub has_waited: bool,
}

impl RequestContext {
    /// Encodes the response. A response that does not fit its version is a bug.
    pub fn encode_response<M: KafkaResponse>(&self, response: &M) -> Frame {
        frame::encode_response(self.correlation_id, self.api_version, response)
            .unwrap_or_else(|error| panic!("{} v{}: {error}", self.api, self.api_version))
    }

    pub fn client_id(&self) -> &str {
        self.client_id.as_ref().map_or("", |id| id.as_str())
    }

    /// Whether a Produce or Fetch request identifies topics by id. Earlier versions use names.
    pub fn has_topic_ids(&self) -> bool {
        self.api_version >= 13
    }

    pub fn decode<M: KafkaRequest>(&self, body: Bytes) -> Result<M, DecodeError> {
        frame::decode_request(body, self.api_version)
    }

    /// Decodes a copy of a request that will wait. Decoded strings are slices of their buffer. Without the copy, they
    /// would keep the whole frame in memory.
    pub fn decode_detached<M: KafkaRequest>(&self, body: &[u8]) -> Result<M, DecodeError> {
        self.decode(Bytes::copy_from_slice(body))
    }
}

/// The outcome of a request.
#[derive(Debug)]
pub(crate) enum Served {
    Response(Frame),
    /// The broker keeps the request and responds later.
    Parked,
    /// No response: a Produce request with acks=0.
    NoResponse,
    /// Close the connection for this reason.
    Close(String),
}

/// The contents of docs/apis.md.
pub fn apis_markdown() -> String {
    let mut text = String::from(
        "# APIs that are served\n\n\
         Generated from the table in `crates/broker/src/api/mod.rs` by `cargo xtask docs`; do not edit.\n\n\
         | key | API | versions |\n|---:|---|---|\n",
    );
    for api in APIS {
        text += &format!("| {} | {} | {}-{} |\n", api.key.key(), api.key, api.versions.min, api.versions.max);
    }
    text
}

/// All served APIs with their versions.
pub fn served_apis() -> impl Iterator<Item = (ApiKey, Versions)> {
    APIS.iter().map(|api| (api.key, api.versions))
}

/// The operations that a client may perform, as bit sets. Without an authorizer, all of them are allowed.
const TOPIC_OPERATIONS: i32 = 0b1101_1111_1000;
const CLUSTER_OPERATIONS: i32 = 0b1_1111_1010_0000;
/// The value if the request does not include operations.
const NO_OPERATIONS: i32 = i32::MIN;

pub(crate) fn to_wire(id: Uuid) -> messages::Uuid {
    messages::Uuid::from_bytes(id.0)
}

pub(crate) fn from_wire(id: messages::Uuid) -> Uuid {
    Uuid(id.to_bytes())
}

/// Merges items with the same key. Each key keeps the position of its first item.
pub(crate) fn merge_by_key<T, K: Ord>(items: Vec<T>, key: impl Fn(&T) -> K, merge: impl Fn(&mut T, T)) -> Vec<T> {
    let mut merged: Vec<T> = Vec::with_capacity(items.len());
    let mut indexes = BTreeMap::new();
    for item in items {
        let index = *indexes.entry(key(&item)).or_insert(merged.len());
        match merged.get_mut(index) {
            Some(first) => merge(first, item),
            None => merged.push(item),
        }
    }
    merged
}

/// Converts a string to the string type of the generated messages. Truncates it to the protocol's limit, which an error
/// message can exceed if it quotes the request.
pub(crate) fn text(string: &str) -> StrBytes {
    StrBytes::from(limits::truncate(string, frame::MAX_STRING_BYTES))
}
