//! The table of the APIs of the controller's listener.

use shore_wire::api::{ApiKey, Versions};
use shore_wire::messages::*;

use crate::security::authorizer::Operation::{Alter, AlterConfigs, ClusterAction, Describe};
use crate::security::authorizer::ResourceType::Cluster;
use crate::security::requirements::{Deniable, OPEN, Requirements, requires};

pub(crate) struct Api {
    pub key: ApiKey,
    pub versions: Versions,
    pub requirements: Requirements,
}

const fn api(key: ApiKey, min: i16, max: i16, requirements: Requirements) -> Api {
    Api { key, versions: Versions::new(min, max), requirements }
}

const fn for_nodes<M: Deniable>() -> Requirements {
    requires::<M>(&[(ClusterAction, Cluster)])
}

const fn alters_cluster<M: Deniable>() -> Requirements {
    requires::<M>(&[(Alter, Cluster)])
}

const fn describes_cluster<M: Deniable>() -> Requirements {
    requires::<M>(&[(Describe, Cluster)])
}

pub(crate) const ALTERS_CONFIGS: &str = "ALTER_CONFIGS on each topic or group, and on the cluster for other resources";

/// Sorted by key. Brokers forward requests in all versions that they serve themselves.
pub(crate) const APIS: &[Api] = &[
    api(ApiKey::Fetch, 4, 18, for_nodes::<FetchRequest>()),
    api(ApiKey::ApiVersions, 0, 4, OPEN),
    api(
        ApiKey::CreateTopics,
        0,
        7,
        OPEN.and("CREATE on each topic or on the cluster; returns configs only with DESCRIBE_CONFIGS on the topic"),
    ),
    api(ApiKey::DeleteTopics, 0, 6, OPEN.and("DELETE on each topic or on the cluster")),
    api(ApiKey::CreateAcls, 0, 3, alters_cluster::<CreateAclsRequest>()),
    api(ApiKey::DeleteAcls, 0, 3, alters_cluster::<DeleteAclsRequest>()),
    api(ApiKey::AlterConfigs, 0, 2, OPEN.and(ALTERS_CONFIGS)),
    api(ApiKey::CreatePartitions, 0, 3, OPEN.and("ALTER on each topic")),
    api(ApiKey::ElectLeaders, 0, 2, alters_cluster::<ElectLeadersRequest>()),
    api(ApiKey::IncrementalAlterConfigs, 0, 1, OPEN.and(ALTERS_CONFIGS)),
    api(ApiKey::AlterPartitionReassignments, 0, 1, alters_cluster::<AlterPartitionReassignmentsRequest>()),
    api(ApiKey::ListPartitionReassignments, 0, 0, describes_cluster::<ListPartitionReassignmentsRequest>()),
    api(ApiKey::AlterClientQuotas, 0, 1, requires::<AlterClientQuotasRequest>(&[(AlterConfigs, Cluster)])),
    api(ApiKey::AlterUserScramCredentials, 0, 0, alters_cluster::<AlterUserScramCredentialsRequest>()),
    api(ApiKey::Vote, 0, 2, for_nodes::<VoteRequest>()),
    api(ApiKey::BeginQuorumEpoch, 0, 1, for_nodes::<BeginQuorumEpochRequest>()),
    api(ApiKey::EndQuorumEpoch, 0, 1, for_nodes::<EndQuorumEpochRequest>()),
    api(ApiKey::DescribeQuorum, 0, 2, describes_cluster::<DescribeQuorumRequest>()),
    api(ApiKey::AlterPartition, 2, 3, for_nodes::<AlterPartitionRequest>()),
    api(ApiKey::UpdateFeatures, 0, 2, alters_cluster::<UpdateFeaturesRequest>()),
    api(
        ApiKey::Envelope,
        0,
        0,
        OPEN.and("CLUSTER_ACTION on the cluster; the forwarded client needs its own permissions"),
    ),
    api(ApiKey::FetchSnapshot, 0, 1, for_nodes::<FetchSnapshotRequest>()),
    api(ApiKey::DescribeCluster, 0, 2, alters_cluster::<DescribeClusterRequest>()),
    api(ApiKey::BrokerRegistration, 0, 4, for_nodes::<BrokerRegistrationRequest>()),
    api(ApiKey::BrokerHeartbeat, 0, 2, for_nodes::<BrokerHeartbeatRequest>()),
    api(ApiKey::UnregisterBroker, 0, 0, alters_cluster::<UnregisterBrokerRequest>()),
    api(ApiKey::AllocateProducerIds, 0, 0, for_nodes::<AllocateProducerIdsRequest>()),
    api(ApiKey::AssignReplicasToDirs, 0, 0, for_nodes::<AssignReplicasToDirsRequest>()),
];

pub(crate) fn find(key: ApiKey) -> Option<&'static Api> {
    APIS.iter().find(|api| api.key == key)
}
