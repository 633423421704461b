//! The table of the APIs that a broker serves. ApiVersions and docs/reference/apis.md list the same table.

use std::ops::RangeInclusive;
use std::sync::Arc;

use bytes::Bytes;
use shore_base::ConnId;
use shore_wire::api::{ApiKey, Versions};
use shore_wire::codec::DecodeError;
use shore_wire::frame;
use shore_wire::messages::*;

use super::Broker;
use crate::api::group_request::{GroupRequest, call_group_coordinator};
use crate::api::k18_api_versions::{self, unsupported_version};
use crate::api::{
    forwarding, k00_produce, k01_fetch, k02_list_offsets, k03_metadata, k08_offset_commit, k09_offset_fetch,
    k10_find_coordinator, k17_sasl, k20_delete_topics, k21_delete_records, k22_init_producer_id,
    k23_offset_for_leader_epoch, k24_add_partitions_to_txn, k25_add_offsets_to_txn, k26_end_txn, k27_write_txn_markers,
    k28_txn_offset_commit, k29_describe_acls, k30_create_acls, k31_delete_acls, k32_describe_configs,
    k34_alter_replica_log_dirs, k35_describe_log_dirs, k38_delegation_tokens, k44_incremental_alter_configs,
    k48_describe_client_quotas, k50_describe_user_scram_credentials, k60_describe_cluster, k61_describe_producers,
    k65_describe_transactions, k66_list_transactions, k74_list_config_resources, k75_describe_topic_partitions,
    k78_share_fetch, k79_share_acknowledge, k83_share_group_state, k90_describe_share_group_offsets,
};
use crate::controller::{self, apis::ALTERS_CONFIGS};
use crate::env::BrokerOutput;
use crate::protocol::MAX_API_VERSIONS_VERSION;
use crate::request::{RequestContext, RequestId, Served};
use crate::security::Session;
use crate::security::authorizer::Access;
use crate::security::authorizer::Operation::{Alter, Delete, Describe, DescribeConfigs, Read, Write};
use crate::security::authorizer::ResourceType::{Cluster, Group, TransactionalId};
use crate::security::requirements::{Deniable, OPEN, Requirements, requires};

/// A row of the table.
struct Api {
    key: ApiKey,
    versions: Versions,
    /// `None` if the controller authorizes the request.
    requirements: Option<Requirements>,
    handler: Handler,
}

/// Handles a request body. An error closes the connection.
type Handler = fn(&mut Broker, &mut Access, RequestContext, Bytes) -> Result<Served, DecodeError>;

/// An API with its versions, its handler, the parts of the broker that the handler gets, and its authorization:
///
/// - `OPEN` or `requires`: the table checks what the whole request needs.
/// - `checks "text"`, alone or after `requires`: the handler also gets the [`Access`], and checks what the text says.
/// - `forwarded`: the controller checks the request.
macro_rules! api {
    ($key:ident, $versions:expr, $handler:expr, $parts:tt, forwarded) => {
        Api { requirements: None, ..api!($key, $versions, $handler, $parts, OPEN) }
    };
    ($key:ident, $versions:expr, $handler:expr, $parts:tt, checks $text:expr) => {
        api!($key, $versions, $handler, $parts, OPEN, checks $text)
    };
    ($key:ident, $versions:expr, $handler:expr, [$($($part:ident).+),*], $whole:expr, checks $text:expr) => {
        Api::new(ApiKey::$key, $versions, $whole.and($text), |_broker, access, ctx, body| {
            $handler($(&mut _broker.$($part).+,)* access, ctx, body)
        })
    };
    ($key:ident, $versions:expr, $handler:expr, [$($($part:ident).+),*], $whole:expr) => {
        Api::new(ApiKey::$key, $versions, $whole, |_broker, _, ctx, body| {
            $handler($(&mut _broker.$($part).+,)* ctx, body)
        })
    };
}

/// An API to which the group coordinator responds. The file of the API adapts old versions of the request.
const fn group_api<M: GroupRequest>(key: ApiKey, versions: RangeInclusive<i16>, requirements: Requirements) -> Api {
    Api::new(key, versions, requirements, |Broker { env, manager, coordinators, .. }, access, ctx, body| {
        call_group_coordinator::<M>(env, &mut manager.replicas, &mut coordinators.groups, access, ctx, body)
    })
}

/// A [`group_api`] that needs READ on its group. `parts` describes the handler's own checks.
const fn member_api<M: GroupRequest + Deniable>(
    key: ApiKey,
    versions: RangeInclusive<i16>,
    parts: &'static str,
) -> Api {
    group_api::<M>(key, versions, requires::<M>(&[(Read, Group)]).and(parts))
}

/// An API that the controller authorizes and serves. Its code is in `controller/`.
const fn controller_api<M: KafkaRequest>(key: ApiKey, versions: RangeInclusive<i16>) -> Api {
    let handler: Handler =
        |Broker { env, forwarder, .. }, _, ctx, body| forwarding::handle::<M>(env, forwarder, ctx, body);
    Api { requirements: None, ..Api::new(key, versions, OPEN, handler) }
}

/// One of the APIs of the share coordinator.
const fn share_state_api(key: ApiKey, versions: RangeInclusive<i16>) -> Api {
    let requirements = OPEN.and("CLUSTER_ACTION on the cluster");
    Api::new(key, versions, requirements, |Broker { env, manager, coordinators, .. }, access, ctx, body| {
        k83_share_group_state::handle(env, &mut manager.replicas, &mut coordinators.share, access, ctx, body)
    })
}

const DESCRIBES_MODERN_GROUPS: Requirements =
    OPEN.and("DESCRIBE on each group, and on the topics that it has assigned");

/// Sorted by key.
const APIS: &[Api] = &[
    api!(
        Produce,
        0..=13,
        k00_produce::handle,
        [env, manager, verifier, parked.produces, parked.unverified_produces],
        checks "WRITE on each topic, and on the transactional id of a transaction"
    ),
    api!(
        Fetch,
        0..=18,
        k01_fetch::handle,
        [env, manager],
        checks "READ on each topic; for a follower, CLUSTER_ACTION on the cluster instead"
    ),
    api!(
        ListOffsets,
        0..=11,
        k02_list_offsets::handle,
        [env, manager, parked.offset_lookups],
        checks "DESCRIBE on each topic"
    ),
    api!(
        Metadata,
        0..=13,
        k03_metadata::handle,
        [env, topic_creator],
        checks "DESCRIBE on each topic, or it is not listed; to create one, CREATE on it or on the cluster"
    ),
    api!(
        OffsetCommit,
        0..=10,
        k08_offset_commit::handle,
        [env, manager.replicas, coordinators.groups],
        requires::<OffsetCommitRequest>(&[(Read, Group)]),
        checks "READ on each topic"
    ),
    api!(
        OffsetFetch,
        0..=10,
        k09_offset_fetch::handle,
        [env, manager.replicas, coordinators.groups],
        checks "DESCRIBE on each group; DESCRIBE on each topic, or it is not listed"
    ),
    api!(
        FindCoordinator,
        0..=6,
        k10_find_coordinator::handle,
        [env, topic_creator],
        checks "DESCRIBE on each group or transactional id; for share state, CLUSTER_ACTION on the cluster"
    ),
    member_api::<JoinGroupRequest>(ApiKey::JoinGroup, 0..=9, ""),
    member_api::<HeartbeatRequest>(ApiKey::Heartbeat, 0..=4, ""),
    member_api::<LeaveGroupRequest>(ApiKey::LeaveGroup, 0..=5, ""),
    member_api::<SyncGroupRequest>(ApiKey::SyncGroup, 0..=5, ""),
    group_api::<DescribeGroupsRequest>(ApiKey::DescribeGroups, 0..=6, OPEN.and("DESCRIBE on each group")),
    group_api::<ListGroupsRequest>(
        ApiKey::ListGroups,
        0..=5,
        OPEN.and("DESCRIBE on a group or on the cluster, or the group is not listed"),
    ),
    api!(SaslHandshake, 0..=1, k17_sasl::handshake, [], OPEN),
    Api::new(ApiKey::ApiVersions, 0..=MAX_API_VERSIONS_VERSION, OPEN, |broker, _, ctx, body| {
        k18_api_versions::handle(&broker.env, served_apis(), ctx, body)
    }),
    controller_api::<CreateTopicsRequest>(ApiKey::CreateTopics, 0..=7),
    api!(DeleteTopics, 0..=6, k20_delete_topics::handle, [env, forwarder], forwarded),
    api!(
        DeleteRecords,
        0..=2,
        k21_delete_records::handle,
        [env, manager.replicas, parked.deletions],
        checks "DELETE on each topic"
    ),
    api!(
        InitProducerId,
        0..=5,
        k22_init_producer_id::handle,
        [env, manager.replicas, coordinators.transactions, parked.id_requests],
        checks "WRITE on the transactional id; without one, WRITE on any topic or IDEMPOTENT_WRITE on the cluster"
    ),
    api!(
        OffsetForLeaderEpoch,
        0..=4,
        k23_offset_for_leader_epoch::handle,
        [env, manager.replicas],
        checks "DESCRIBE on each topic, or CLUSTER_ACTION on the cluster"
    ),
    api!(
        AddPartitionsToTxn,
        0..=5,
        k24_add_partitions_to_txn::handle,
        [env, manager.replicas, coordinators.transactions],
        checks "WRITE on the transactional id and on each topic; from version 4 on, CLUSTER_ACTION on the cluster"
    ),
    api!(
        AddOffsetsToTxn,
        0..=4,
        k25_add_offsets_to_txn::handle,
        [env, manager.replicas, coordinators.transactions],
        requires::<AddOffsetsToTxnRequest>(&[(Write, TransactionalId), (Read, Group)])
    ),
    api!(
        EndTxn,
        0..=5,
        k26_end_txn::handle,
        [env, manager.replicas, coordinators.transactions],
        requires::<EndTxnRequest>(&[(Write, TransactionalId)])
    ),
    api!(
        WriteTxnMarkers,
        1..=2,
        k27_write_txn_markers::handle,
        [env, manager.replicas, coordinators.groups, parked.marker_writes],
        checks "CLUSTER_ACTION or ALTER on the cluster"
    ),
    api!(
        TxnOffsetCommit,
        0..=5,
        k28_txn_offset_commit::handle,
        [env, manager.replicas, coordinators.groups, verifier, parked.unverified_commits],
        requires::<TxnOffsetCommitRequest>(&[(Write, TransactionalId), (Read, Group)]),
        checks "READ on each topic"
    ),
    api!(
        DescribeAcls,
        0..=3,
        k29_describe_acls::handle,
        [env],
        requires::<DescribeAclsRequest>(&[(Describe, Cluster)])
    ),
    api!(CreateAcls, 0..=3, k30_create_acls::handle, [env, forwarder], forwarded),
    api!(DeleteAcls, 0..=3, k31_delete_acls::handle, [env, forwarder], forwarded),
    api!(
        DescribeConfigs,
        0..=4,
        k32_describe_configs::handle,
        [env],
        checks "DESCRIBE_CONFIGS on each topic or group, and on the cluster for other resources"
    ),
    api!(AlterConfigs, 0..=2, k44_incremental_alter_configs::handle_legacy, [env, forwarder], checks ALTERS_CONFIGS),
    api!(
        AlterReplicaLogDirs,
        0..=2,
        k34_alter_replica_log_dirs::handle,
        [env, manager.replicas],
        requires::<AlterReplicaLogDirsRequest>(&[(Alter, Cluster)])
    ),
    api!(
        DescribeLogDirs,
        0..=5,
        k35_describe_log_dirs::handle,
        [env, manager.replicas],
        requires::<DescribeLogDirsRequest>(&[(Describe, Cluster)])
    ),
    api!(SaslAuthenticate, 0..=2, k17_sasl::authenticate, [], OPEN),
    controller_api::<CreatePartitionsRequest>(ApiKey::CreatePartitions, 0..=3),
    api!(
        CreateDelegationToken,
        0..=3,
        k38_delegation_tokens::create,
        [],
        checks "CREATE_TOKENS on the user, if that is another one"
    ),
    api!(RenewDelegationToken, 0..=2, k38_delegation_tokens::renew, [], OPEN),
    api!(ExpireDelegationToken, 0..=2, k38_delegation_tokens::expire, [], OPEN),
    api!(DescribeDelegationToken, 0..=3, k38_delegation_tokens::describe, [], OPEN),
    group_api::<DeleteGroupsRequest>(ApiKey::DeleteGroups, 0..=2, OPEN.and("DELETE on each group")),
    controller_api::<ElectLeadersRequest>(ApiKey::ElectLeaders, 0..=2),
    api!(
        IncrementalAlterConfigs,
        0..=1,
        k44_incremental_alter_configs::handle,
        [env, forwarder],
        checks ALTERS_CONFIGS
    ),
    controller_api::<AlterPartitionReassignmentsRequest>(ApiKey::AlterPartitionReassignments, 0..=1),
    controller_api::<ListPartitionReassignmentsRequest>(ApiKey::ListPartitionReassignments, 0..=0),
    group_api::<OffsetDeleteRequest>(
        ApiKey::OffsetDelete,
        0..=0,
        requires::<OffsetDeleteRequest>(&[(Delete, Group)]).and("READ on each topic"),
    ),
    api!(
        DescribeClientQuotas,
        0..=1,
        k48_describe_client_quotas::handle,
        [env],
        requires::<DescribeClientQuotasRequest>(&[(DescribeConfigs, Cluster)])
    ),
    controller_api::<AlterClientQuotasRequest>(ApiKey::AlterClientQuotas, 0..=1),
    api!(
        DescribeUserScramCredentials,
        0..=0,
        k50_describe_user_scram_credentials::handle,
        [env],
        requires::<DescribeUserScramCredentialsRequest>(&[(Describe, Cluster)])
    ),
    controller_api::<AlterUserScramCredentialsRequest>(ApiKey::AlterUserScramCredentials, 0..=0),
    controller_api::<DescribeQuorumRequest>(ApiKey::DescribeQuorum, 0..=2),
    controller_api::<UpdateFeaturesRequest>(ApiKey::UpdateFeatures, 0..=2),
    api!(
        DescribeCluster,
        0..=2,
        k60_describe_cluster::handle,
        [env],
        checks "nothing; shows operations only with DESCRIBE on the cluster"
    ),
    api!(
        DescribeProducers,
        0..=0,
        k61_describe_producers::handle,
        [env, manager.replicas],
        checks "READ on each topic"
    ),
    controller_api::<UnregisterBrokerRequest>(ApiKey::UnregisterBroker, 0..=0),
    api!(
        DescribeTransactions,
        0..=0,
        k65_describe_transactions::handle,
        [coordinators.transactions],
        checks "DESCRIBE on each transactional id; DESCRIBE on a topic, or it is not listed"
    ),
    api!(
        ListTransactions,
        0..=2,
        k66_list_transactions::handle,
        [env, coordinators.transactions],
        checks "DESCRIBE on a transactional id, or it is not listed"
    ),
    member_api::<ConsumerGroupHeartbeatRequest>(
        ApiKey::ConsumerGroupHeartbeat,
        0..=1,
        "DESCRIBE on each topic; a regular expression matches only such topics",
    ),
    group_api::<ConsumerGroupDescribeRequest>(ApiKey::ConsumerGroupDescribe, 0..=1, DESCRIBES_MODERN_GROUPS),
    api!(
        ListConfigResources,
        0..=1,
        k74_list_config_resources::handle,
        [env],
        requires::<ListConfigResourcesRequest>(&[(DescribeConfigs, Cluster)])
    ),
    api!(
        DescribeTopicPartitions,
        0..=0,
        k75_describe_topic_partitions::handle,
        [env],
        checks "DESCRIBE on each topic, or it is not listed"
    ),
    member_api::<ShareGroupHeartbeatRequest>(ApiKey::ShareGroupHeartbeat, 1..=1, "DESCRIBE on each topic"),
    group_api::<ShareGroupDescribeRequest>(ApiKey::ShareGroupDescribe, 1..=1, DESCRIBES_MODERN_GROUPS),
    api!(
        ShareFetch,
        1..=2,
        k78_share_fetch::handle,
        [env, manager, shares],
        checks "READ on the group and on each topic"
    ),
    api!(
        ShareAcknowledge,
        1..=2,
        k79_share_acknowledge::handle,
        [env, manager, shares],
        checks "READ on the group and on each topic"
    ),
    share_state_api(ApiKey::InitializeShareGroupState, 0..=0),
    share_state_api(ApiKey::ReadShareGroupState, 0..=0),
    share_state_api(ApiKey::WriteShareGroupState, 0..=1),
    share_state_api(ApiKey::DeleteShareGroupState, 0..=0),
    share_state_api(ApiKey::ReadShareGroupStateSummary, 0..=1),
    api!(
        DescribeShareGroupOffsets,
        0..=1,
        k90_describe_share_group_offsets::handle,
        [env, coordinators.groups, parked.share_descriptions],
        checks "DESCRIBE on each group; DESCRIBE on each topic, or it is not listed"
    ),
    member_api::<AlterShareGroupOffsetsRequest>(ApiKey::AlterShareGroupOffsets, 0..=0, "READ on each topic"),
    group_api::<DeleteShareGroupOffsetsRequest>(
        ApiKey::DeleteShareGroupOffsets,
        0..=0,
        requires::<DeleteShareGroupOffsetsRequest>(&[(Delete, Group)]).and("READ on each topic"),
    ),
];

/// Serves one request. As in Kafka, an unreadable request or an unknown API closes the connection. So does an unknown
/// version, except for ApiVersions, which responds in version 0.
pub(crate) fn serve(
    broker: &mut Broker,
    id: RequestId,
    conn: ConnId,
    session: &Arc<Session>,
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
        session: session.clone(),
        received_at: broker.env.now,
        has_waited: false,
        throttle_ms: 0,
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
    if api.key == ApiKey::Produce {
        ctx.throttle_ms = broker.env.throttle_produce(&ctx, request.len());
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
    const fn new(key: ApiKey, versions: RangeInclusive<i16>, requirements: Requirements, handler: Handler) -> Self {
        let versions = Versions::new(*versions.start(), *versions.end());
        Self { key, versions, requirements: Some(requirements), handler }
    }

    fn run(&self, broker: &mut Broker, ctx: RequestContext, body: Bytes) -> Served {
        let api = ctx.api;
        let version = ctx.api_version;
        let mut access = broker.env.access(&ctx);
        let denial = self.requirements.as_ref().unwrap_or(&OPEN).check(&mut access, version, ctx.correlation_id, &body);
        let served = denial.and_then(|denial| match denial {
            Some(response) => Ok(Served::Response(response)),
            None => (self.handler)(broker, &mut access, ctx, body),
        });
        for check in access.into_reports() {
            broker.env.output(BrokerOutput::Access(check));
        }
        served.unwrap_or_else(|error| Served::Close(format!("{api} version {version} cannot be read: {error}")))
    }
}

/// The contents of docs/reference/apis.md.
pub fn apis_markdown() -> String {
    const HEAD: &str = "| key | API | versions | with an authorizer, a client needs |\n|---:|---|---|---|\n";
    let row = |key: ApiKey, Versions { min, max }, requirements: &Requirements| {
        format!("| {} | {key} | {min}-{max} | {} |\n", key.key(), requirements.describe())
    };
    let mut text = format!(
        "# APIs that are served\n\n\
         Generated from the tables in `crates/broker/src/broker/apis.rs` and `crates/broker/src/controller/apis.rs` by \
         `cargo xtask docs`; do not edit.\n\n{HEAD}"
    );
    for api in APIS {
        let of_controller = || &controller::apis::find(api.key).expect("the controller serves it").requirements;
        text += &row(api.key, api.versions, api.requirements.as_ref().unwrap_or_else(of_controller));
    }
    text += &format!("\n## On the controller's listener\n\n{HEAD}");
    for api in controller::apis::APIS {
        text += &row(api.key, api.versions, &api.requirements);
    }
    text
}

/// All served APIs with their versions.
pub fn served_apis() -> impl Iterator<Item = (ApiKey, Versions)> {
    APIS.iter().map(|api| (api.key, api.versions))
}
