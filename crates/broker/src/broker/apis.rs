//! The table of the APIs that a broker serves. ApiVersions and docs/apis.md list the same table.

use std::ops::RangeInclusive;
use std::sync::Arc;

use bytes::Bytes;
use shore_base::ConnId;
use shore_wire::api::{ApiKey, Versions};
use shore_wire::codec::DecodeError;
use shore_wire::frame;
use shore_wire::messages::{
    AlterClientQuotasRequest, AlterPartitionReassignmentsRequest, AlterShareGroupOffsetsRequest,
    ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest, CreatePartitionsRequest, CreateTopicsRequest,
    DeleteGroupsRequest, DeleteShareGroupOffsetsRequest, DescribeGroupsRequest, DescribeQuorumRequest,
    ElectLeadersRequest, HeartbeatRequest, JoinGroupRequest, KafkaRequest, LeaveGroupRequest, ListGroupsRequest,
    ListPartitionReassignmentsRequest, OffsetDeleteRequest, ShareGroupDescribeRequest, ShareGroupHeartbeatRequest,
    SyncGroupRequest, UnregisterBrokerRequest, UpdateFeaturesRequest,
};

use super::Broker;
use crate::api::group_request::{GroupRequest, call_group_coordinator};
use crate::api::k18_api_versions::{self, unsupported_version};
use crate::api::{
    forwarding, k00_produce, k01_fetch, k02_list_offsets, k03_metadata, k08_offset_commit, k09_offset_fetch,
    k10_find_coordinator, k20_delete_topics, k21_delete_records, k22_init_producer_id, k23_offset_for_leader_epoch,
    k24_add_partitions_to_txn, k25_add_offsets_to_txn, k26_end_txn, k27_write_txn_markers, k28_txn_offset_commit,
    k32_describe_configs, k34_alter_replica_log_dirs, k35_describe_log_dirs, k44_incremental_alter_configs,
    k48_describe_client_quotas, k60_describe_cluster, k61_describe_producers, k65_describe_transactions,
    k66_list_transactions, k74_list_config_resources, k75_describe_topic_partitions, k78_share_fetch,
    k79_share_acknowledge, k83_share_group_state, k90_describe_share_group_offsets, security,
};
use crate::request::{RequestContext, RequestId, Served};

/// A row of the table.
struct Api {
    key: ApiKey,
    versions: Versions,
    handler: Handler,
}

/// Handles a request body. An error closes the connection.
type Handler = fn(&mut Broker, RequestContext, Bytes) -> Result<Served, DecodeError>;

/// An API with its versions, its handler, and the parts of the broker that the handler gets.
macro_rules! api {
    ($key:ident, $versions:expr, $handler:expr, [$($($part:ident).+),*]) => {
        Api::new(ApiKey::$key, $versions, |_broker, ctx, body| $handler($(&mut _broker.$($part).+,)* ctx, body))
    };
}

/// An API to which the group coordinator responds. The file of the API adapts old versions of the request.
const fn group_api<M: GroupRequest>(key: ApiKey, versions: RangeInclusive<i16>) -> Api {
    Api::new(key, versions, |Broker { env, manager, coordinators, .. }, ctx, body| {
        call_group_coordinator::<M>(env, &mut manager.replicas, &mut coordinators.groups, ctx, body)
    })
}

/// An API to which the controller responds. Its code is in `controller/`.
const fn controller_api<M: KafkaRequest>(key: ApiKey, versions: RangeInclusive<i16>) -> Api {
    Api::new(key, versions, |Broker { env, forwarder, .. }, ctx, body| {
        forwarding::handle::<M>(env, forwarder, ctx, body)
    })
}

/// Sorted by key.
const APIS: &[Api] = &[
    api!(Produce, 0..=13, k00_produce::handle, [env, manager, verifier, parked.produces, parked.unverified_produces]),
    api!(Fetch, 0..=18, k01_fetch::handle, [env, manager]),
    api!(ListOffsets, 0..=11, k02_list_offsets::handle, [env, manager, parked.offset_lookups]),
    api!(Metadata, 0..=13, k03_metadata::handle, [env, topic_creator]),
    api!(OffsetCommit, 0..=10, k08_offset_commit::handle, [env, manager.replicas, coordinators.groups]),
    api!(OffsetFetch, 0..=10, k09_offset_fetch::handle, [env, manager.replicas, coordinators.groups]),
    api!(FindCoordinator, 0..=6, k10_find_coordinator::handle, [env, topic_creator]),
    group_api::<JoinGroupRequest>(ApiKey::JoinGroup, 0..=9),
    group_api::<HeartbeatRequest>(ApiKey::Heartbeat, 0..=4),
    group_api::<LeaveGroupRequest>(ApiKey::LeaveGroup, 0..=5),
    group_api::<SyncGroupRequest>(ApiKey::SyncGroup, 0..=5),
    group_api::<DescribeGroupsRequest>(ApiKey::DescribeGroups, 0..=6),
    group_api::<ListGroupsRequest>(ApiKey::ListGroups, 0..=5),
    api!(SaslHandshake, 0..=1, security::sasl_handshake, []),
    Api::new(ApiKey::ApiVersions, 0..=k18_api_versions::MAX_VERSION, |broker, ctx, body| {
        k18_api_versions::handle(&broker.env, served_apis(), ctx, body)
    }),
    controller_api::<CreateTopicsRequest>(ApiKey::CreateTopics, 0..=7),
    api!(DeleteTopics, 0..=6, k20_delete_topics::handle, [env, forwarder]),
    api!(DeleteRecords, 0..=2, k21_delete_records::handle, [env, manager.replicas, parked.deletions]),
    api!(
        InitProducerId,
        0..=5,
        k22_init_producer_id::handle,
        [env, manager.replicas, coordinators.transactions, parked.id_requests]
    ),
    api!(OffsetForLeaderEpoch, 0..=4, k23_offset_for_leader_epoch::handle, [env, manager.replicas]),
    api!(
        AddPartitionsToTxn,
        0..=5,
        k24_add_partitions_to_txn::handle,
        [env, manager.replicas, coordinators.transactions]
    ),
    api!(AddOffsetsToTxn, 0..=4, k25_add_offsets_to_txn::handle, [env, manager.replicas, coordinators.transactions]),
    api!(EndTxn, 0..=5, k26_end_txn::handle, [env, manager.replicas, coordinators.transactions]),
    api!(
        WriteTxnMarkers,
        1..=2,
        k27_write_txn_markers::handle,
        [env, manager.replicas, coordinators.groups, parked.marker_writes]
    ),
    api!(
        TxnOffsetCommit,
        0..=5,
        k28_txn_offset_commit::handle,
        [env, manager.replicas, coordinators.groups, verifier, parked.unverified_commits]
    ),
    api!(DescribeAcls, 0..=3, security::describe_acls, []),
    api!(CreateAcls, 0..=3, security::create_acls, []),
    api!(DeleteAcls, 0..=3, security::delete_acls, []),
    api!(DescribeConfigs, 0..=4, k32_describe_configs::handle, [env]),
    api!(AlterConfigs, 0..=2, k44_incremental_alter_configs::handle_legacy, [env, forwarder]),
    api!(AlterReplicaLogDirs, 0..=2, k34_alter_replica_log_dirs::handle, [env, manager.replicas]),
    api!(DescribeLogDirs, 0..=5, k35_describe_log_dirs::handle, [env, manager.replicas]),
    api!(SaslAuthenticate, 0..=2, security::sasl_authenticate, []),
    controller_api::<CreatePartitionsRequest>(ApiKey::CreatePartitions, 0..=3),
    api!(CreateDelegationToken, 0..=3, security::create_token, []),
    api!(RenewDelegationToken, 0..=2, security::renew_token, []),
    api!(ExpireDelegationToken, 0..=2, security::expire_token, []),
    api!(DescribeDelegationToken, 0..=3, security::describe_tokens, []),
    group_api::<DeleteGroupsRequest>(ApiKey::DeleteGroups, 0..=2),
    controller_api::<ElectLeadersRequest>(ApiKey::ElectLeaders, 0..=2),
    api!(IncrementalAlterConfigs, 0..=1, k44_incremental_alter_configs::handle, [env, forwarder]),
    controller_api::<AlterPartitionReassignmentsRequest>(ApiKey::AlterPartitionReassignments, 0..=1),
    controller_api::<ListPartitionReassignmentsRequest>(ApiKey::ListPartitionReassignments, 0..=0),
    group_api::<OffsetDeleteRequest>(ApiKey::OffsetDelete, 0..=0),
    api!(DescribeClientQuotas, 0..=1, k48_describe_client_quotas::handle, [env]),
    controller_api::<AlterClientQuotasRequest>(ApiKey::AlterClientQuotas, 0..=1),
    api!(DescribeUserScramCredentials, 0..=0, security::describe_scram_credentials, []),
    controller_api::<DescribeQuorumRequest>(ApiKey::DescribeQuorum, 0..=2),
    controller_api::<UpdateFeaturesRequest>(ApiKey::UpdateFeatures, 0..=2),
    api!(DescribeCluster, 0..=2, k60_describe_cluster::handle, [env]),
    api!(DescribeProducers, 0..=0, k61_describe_producers::handle, [env, manager.replicas]),
    controller_api::<UnregisterBrokerRequest>(ApiKey::UnregisterBroker, 0..=0),
    api!(DescribeTransactions, 0..=0, k65_describe_transactions::handle, [coordinators.transactions]),
    api!(ListTransactions, 0..=2, k66_list_transactions::handle, [env, coordinators.transactions]),
    group_api::<ConsumerGroupHeartbeatRequest>(ApiKey::ConsumerGroupHeartbeat, 0..=1),
    group_api::<ConsumerGroupDescribeRequest>(ApiKey::ConsumerGroupDescribe, 0..=1),
    api!(ListConfigResources, 0..=1, k74_list_config_resources::handle, [env]),
    api!(DescribeTopicPartitions, 0..=0, k75_describe_topic_partitions::handle, [env]),
    group_api::<ShareGroupHeartbeatRequest>(ApiKey::ShareGroupHeartbeat, 1..=1),
    group_api::<ShareGroupDescribeRequest>(ApiKey::ShareGroupDescribe, 1..=1),
    api!(ShareFetch, 1..=2, k78_share_fetch::handle, [env, manager, shares]),
    api!(ShareAcknowledge, 1..=2, k79_share_acknowledge::handle, [env, manager, shares]),
    api!(InitializeShareGroupState, 0..=0, k83_share_group_state::handle, [env, manager.replicas, coordinators.share]),
    api!(ReadShareGroupState, 0..=0, k83_share_group_state::handle, [env, manager.replicas, coordinators.share]),
    api!(WriteShareGroupState, 0..=1, k83_share_group_state::handle, [env, manager.replicas, coordinators.share]),
    api!(DeleteShareGroupState, 0..=0, k83_share_group_state::handle, [env, manager.replicas, coordinators.share]),
    api!(ReadShareGroupStateSummary, 0..=1, k83_share_group_state::handle, [env, manager.replicas, coordinators.share]),
    api!(
        DescribeShareGroupOffsets,
        0..=1,
        k90_describe_share_group_offsets::handle,
        [env, coordinators.groups, parked.share_descriptions]
    ),
    group_api::<AlterShareGroupOffsetsRequest>(ApiKey::AlterShareGroupOffsets, 0..=0),
    group_api::<DeleteShareGroupOffsetsRequest>(ApiKey::DeleteShareGroupOffsets, 0..=0),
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
        received_at: broker.env.now,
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
    const fn new(key: ApiKey, versions: RangeInclusive<i16>, handler: Handler) -> Self {
        Self { key, versions: Versions::new(*versions.start(), *versions.end()), handler }
    }

    fn run(&self, broker: &mut Broker, ctx: RequestContext, body: Bytes) -> Served {
        let api = ctx.api;
        let version = ctx.api_version;
        (self.handler)(broker, ctx, body)
            .unwrap_or_else(|error| Served::Close(format!("{api} version {version} cannot be read: {error}")))
    }
}

/// The contents of docs/apis.md.
pub fn apis_markdown() -> String {
    let mut text = String::from(
        "# APIs that are served\n\n\
         Generated from the table in `crates/broker/src/broker/apis.rs` by `cargo xtask docs`; do not edit.\n\n\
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
