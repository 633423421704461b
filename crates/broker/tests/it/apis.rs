//! Every advertised API responds in every version, and other requests are rejected.

use bytes::Bytes;
use shore_broker::Input;
use shore_wire::api::{ApiKey, Versions};
use shore_wire::error::ErrorCode;
use shore_wire::messages::{
    self, ApiVersionsRequest, ApiVersionsResponse, DescribeClusterRequest, DescribeConfigsRequest,
};

use crate::harness::Server;

/// Sends the smallest valid request of an API in one version.
fn call_minimal(server: &mut Server, api: ApiKey, version: i16) {
    macro_rules! minimal {
        ($request:ident) => {{
            server.call(version, &messages::$request::default());
        }};
        ($request:ident, $($field:ident = $value:expr),+) => {{
            let mut request = messages::$request::default();
            $(request.$field = $value;)+
            server.call(version, &request);
        }};
    }
    if version < oldest_message(api) {
        // These messages cannot be encoded here: removed_api_versions.rs tests the versions that Apache Kafka 4
        // removed.
        return;
    }
    match api {
        ApiKey::Produce => minimal!(ProduceRequest, acks = -1, transactional_id = None),
        ApiKey::Fetch => minimal!(FetchRequest, session_epoch = if version < 7 { -1 } else { 0 }),
        ApiKey::ListOffsets => minimal!(ListOffsetsRequest, replica_id = -1),
        ApiKey::Metadata => minimal!(MetadataRequest),
        ApiKey::OffsetCommit => minimal!(OffsetCommitRequest, group_id = "g".into()),
        ApiKey::OffsetFetch if version >= 8 => minimal!(OffsetFetchRequest),
        ApiKey::OffsetFetch => minimal!(OffsetFetchRequest, group_id = "g".into()),
        ApiKey::FindCoordinator => minimal!(FindCoordinatorRequest),
        ApiKey::JoinGroup => minimal!(JoinGroupRequest),
        ApiKey::Heartbeat => minimal!(HeartbeatRequest),
        ApiKey::LeaveGroup => minimal!(LeaveGroupRequest),
        ApiKey::SyncGroup => minimal!(SyncGroupRequest),
        ApiKey::DescribeGroups => minimal!(DescribeGroupsRequest, groups = vec!["g".into()]),
        ApiKey::ListGroups => minimal!(ListGroupsRequest),
        ApiKey::DeleteGroups => minimal!(DeleteGroupsRequest),
        ApiKey::OffsetDelete => minimal!(OffsetDeleteRequest),
        ApiKey::ApiVersions => minimal!(
            ApiVersionsRequest,
            client_software_name = if version >= 3 { "test".into() } else { Default::default() },
            client_software_version = if version >= 3 { "1".into() } else { Default::default() }
        ),
        ApiKey::CreateTopics => minimal!(CreateTopicsRequest),
        ApiKey::DeleteTopics => minimal!(DeleteTopicsRequest),
        ApiKey::InitProducerId => minimal!(InitProducerIdRequest, transactional_id = None),
        ApiKey::AddPartitionsToTxn => minimal!(AddPartitionsToTxnRequest),
        ApiKey::AddOffsetsToTxn => minimal!(AddOffsetsToTxnRequest),
        ApiKey::EndTxn => minimal!(EndTxnRequest),
        ApiKey::WriteTxnMarkers => minimal!(WriteTxnMarkersRequest),
        ApiKey::TxnOffsetCommit => minimal!(TxnOffsetCommitRequest),
        ApiKey::DescribeProducers => minimal!(DescribeProducersRequest),
        ApiKey::DescribeTransactions => minimal!(DescribeTransactionsRequest),
        ApiKey::ListTransactions => minimal!(ListTransactionsRequest),
        ApiKey::DescribeConfigs => minimal!(DescribeConfigsRequest),
        ApiKey::DescribeCluster => minimal!(DescribeClusterRequest),
        ApiKey::AlterConfigs => minimal!(AlterConfigsRequest),
        ApiKey::CreatePartitions => minimal!(CreatePartitionsRequest),
        ApiKey::IncrementalAlterConfigs => minimal!(IncrementalAlterConfigsRequest),
        ApiKey::OffsetForLeaderEpoch => minimal!(OffsetForLeaderEpochRequest),
        ApiKey::DescribeLogDirs => minimal!(DescribeLogDirsRequest),
        ApiKey::DescribeTopicPartitions => minimal!(DescribeTopicPartitionsRequest),
        ApiKey::SaslHandshake => minimal!(SaslHandshakeRequest),
        ApiKey::SaslAuthenticate => minimal!(SaslAuthenticateRequest),
        ApiKey::DescribeAcls => minimal!(
            DescribeAclsRequest,
            resource_type_filter = 1,
            pattern_type_filter = 3,
            operation = 1,
            permission_type = 1
        ),
        ApiKey::CreateAcls => minimal!(CreateAclsRequest),
        ApiKey::DeleteAcls => minimal!(DeleteAclsRequest),
        ApiKey::CreateDelegationToken => minimal!(CreateDelegationTokenRequest),
        ApiKey::RenewDelegationToken => minimal!(RenewDelegationTokenRequest),
        ApiKey::ExpireDelegationToken => minimal!(ExpireDelegationTokenRequest),
        ApiKey::DescribeDelegationToken => minimal!(DescribeDelegationTokenRequest),
        ApiKey::ElectLeaders => minimal!(ElectLeadersRequest),
        ApiKey::AlterPartitionReassignments => minimal!(AlterPartitionReassignmentsRequest),
        ApiKey::ListPartitionReassignments => minimal!(ListPartitionReassignmentsRequest),
        ApiKey::DescribeUserScramCredentials => minimal!(DescribeUserScramCredentialsRequest),
        ApiKey::AlterUserScramCredentials => minimal!(AlterUserScramCredentialsRequest),
        ApiKey::DescribeQuorum => minimal!(DescribeQuorumRequest),
        ApiKey::DeleteRecords => minimal!(DeleteRecordsRequest),
        ApiKey::ListConfigResources => minimal!(ListConfigResourcesRequest),
        ApiKey::AlterReplicaLogDirs => minimal!(AlterReplicaLogDirsRequest),
        ApiKey::DescribeClientQuotas => minimal!(DescribeClientQuotasRequest),
        ApiKey::AlterClientQuotas => minimal!(AlterClientQuotasRequest),
        ApiKey::UpdateFeatures => minimal!(UpdateFeaturesRequest),
        ApiKey::UnregisterBroker => minimal!(UnregisterBrokerRequest),
        ApiKey::ConsumerGroupHeartbeat => minimal!(ConsumerGroupHeartbeatRequest),
        ApiKey::ConsumerGroupDescribe => minimal!(ConsumerGroupDescribeRequest),
        ApiKey::ShareGroupHeartbeat => minimal!(ShareGroupHeartbeatRequest),
        ApiKey::ShareGroupDescribe => minimal!(ShareGroupDescribeRequest),
        ApiKey::ShareFetch => minimal!(ShareFetchRequest),
        ApiKey::ShareAcknowledge => minimal!(ShareAcknowledgeRequest),
        ApiKey::InitializeShareGroupState => minimal!(InitializeShareGroupStateRequest),
        ApiKey::ReadShareGroupState => minimal!(ReadShareGroupStateRequest),
        ApiKey::WriteShareGroupState => minimal!(WriteShareGroupStateRequest),
        ApiKey::DeleteShareGroupState => minimal!(DeleteShareGroupStateRequest),
        ApiKey::ReadShareGroupStateSummary => minimal!(ReadShareGroupStateSummaryRequest),
        ApiKey::DescribeShareGroupOffsets => minimal!(DescribeShareGroupOffsetsRequest),
        ApiKey::AlterShareGroupOffsets => minimal!(AlterShareGroupOffsetsRequest),
        ApiKey::DeleteShareGroupOffsets => minimal!(DeleteShareGroupOffsetsRequest),
        api => panic!("{api} is advertised and not tested"),
    }
}

/// Returns the first version of an API that the generated messages support.
fn oldest_message(api: ApiKey) -> i16 {
    let mut descriptors = messages::API_DESCRIPTORS.iter();
    let descriptor = descriptors.find(|descriptor| descriptor.api_key.value() == api.key()).expect("a message");
    descriptor.supported_versions.min().value()
}

#[test]
fn every_advertised_api_responds_in_every_version() {
    let mut server = Server::start();
    for (api, versions) in shore_broker::served_apis() {
        for version in versions.min..=versions.max {
            call_minimal(&mut server, api, version);
        }
    }
}

#[test]
fn api_versions_lists_every_served_api() {
    let mut server = Server::start();
    let mut request = ApiVersionsRequest::default();
    request.client_software_name = "test".into();
    request.client_software_version = "1.0".into();
    let response = server.call(4, &request);
    for range in &response.api_keys {
        let api = ApiKey::from_key(range.api_key).expect("a known key");
        let served = shore_broker::served_apis().find(|(key, _)| *key == api).expect("a served key").1;
        assert_eq!(Versions::new(range.min_version, range.max_version), served, "{api}");
    }
    assert_eq!(response.api_keys.len(), shore_broker::served_apis().count());
    assert!(response.finalized_features_epoch > 0);
    let level = |name: &str| {
        let feature = response.finalized_features.iter().find(|feature| feature.name.as_str() == name);
        feature.map(|feature| feature.max_version_level)
    };
    assert_eq!((level("metadata.version"), level("group.version"), level("kraft.version")), (Some(30), Some(1), None));
    assert_eq!(response.supported_features.len(), 7);
    assert_eq!(server.call(3, &request).supported_features.len(), 1);
}

fn raw(server: &mut Server, bytes: &[u8]) -> Result<Option<Bytes>, String> {
    let conn = server.connect();
    server.input(Input::Request { conn, frame: Bytes::copy_from_slice(bytes) });
    match server.closed.get(&conn) {
        Some(reason) => Err(reason.clone()),
        None => Ok(server.take_raw_response(conn)),
    }
}

#[test]
fn an_unknown_version_of_api_versions_gets_a_version_0_response() {
    let mut server = Server::start();
    let response =
        raw(&mut server, &[0, 18, 0, 99, 0, 0, 0, 5, 0xff, 0xff, 0]).expect("a response").expect("a response");
    // Correlation id, code 35, one range: key 18, versions 0 to 4.
    assert_eq!(&response[..], [0, 0, 0, 5, 0, 35, 0, 0, 0, 1, 0, 18, 0, 0, 0, 4]);
}

#[test]
fn unsupported_requests_close_the_connection_with_a_reason() {
    let mut server = Server::start();
    for (bytes, reason) in [
        (&[0, 3, 0, 99, 0, 0, 0, 1, 0xff, 0xff, 0][..], "Metadata version 99 is not served"),
        (&[0, 88, 0, 0, 0, 0, 0, 1, 0xff, 0xff, 0][..], "StreamsGroupHeartbeat (API key 88) is not served"),
        (&[1, 0, 0, 0, 0, 0, 0, 1, 0xff, 0xff][..], "unreadable request: unknown API key 256"),
        (&[0, 3][..], "unreadable request"),
        (&[0, 3, 0, 1, 0, 0, 0, 1, 0xff, 0xff, 0x7f, 0xff, 0xff, 0xff][..], "Metadata version 1 cannot be read"),
    ] {
        let closed = raw(&mut server, bytes).expect_err("the connection is closed");
        assert!(closed.starts_with(reason), "{closed}");
    }
}

#[test]
fn an_invalid_client_software_name_is_rejected() {
    let mut server = Server::start();
    let mut request = ApiVersionsRequest::default();
    request.client_software_name = "no spaces".into();
    request.client_software_version = "1".into();
    let response: ApiVersionsResponse = server.call(3, &request);
    assert_eq!(response.error_code, ErrorCode::InvalidRequest.code());
    assert!(response.api_keys.is_empty());
}

#[test]
fn describe_cluster_lists_the_brokers() {
    let mut server = Server::start();
    let mut request = DescribeClusterRequest::default();
    request.include_cluster_authorized_operations = true;
    let response = server.call(2, &request);
    assert_eq!((response.cluster_id.as_str(), response.controller_id), ("kafkashoreAAAAAAAAAAAw", 1));
    assert_eq!(response.cluster_authorized_operations, 8096);
    let brokers: Vec<_> = response.brokers.iter().map(|node| (node.broker_id, node.host.as_str(), node.port)).collect();
    assert_eq!(brokers, [(1, "localhost", 9092)]);
}

#[test]
fn configs_are_described_with_their_source() {
    let mut server = Server::start();
    server.create_topic("t", 1, &[("retention.ms", "1000")]);
    let mut topic = messages::describe_configs_request::DescribeConfigsResource::default();
    topic.resource_type = 2;
    topic.resource_name = "t".into();
    topic.configuration_keys = None;
    let mut broker = topic.clone();
    broker.resource_type = 4;
    broker.resource_name = "1".into();
    let mut request = DescribeConfigsRequest::default();
    request.resources = vec![topic, broker];
    request.include_synonyms = true;
    let response = server.call(4, &request);
    let find = |resource: usize, name: &str| {
        let entry = response.results[resource].configs.iter().find(|entry| entry.name.as_str() == name);
        let entry = entry.unwrap_or_else(|| panic!("{name} is missing"));
        (entry.value.as_ref().map_or("", |value| value.as_str()), entry.config_source, entry.synonyms.len())
    };
    assert_eq!(response.results[0].configs.len(), 33);
    assert_eq!(response.results[1].configs.len(), 340);
    assert_eq!(find(0, "retention.ms"), ("1000", 1, 1));
    assert_eq!(find(0, "segment.bytes"), ("1073741824", 5, 1));
    assert_eq!(find(0, "min.insync.replicas"), ("1", 3, 2));
    assert_eq!(find(1, "offsets.topic.num.partitions"), ("4", 4, 2));
    assert_eq!(find(1, "num.partitions"), ("1", 5, 1));
}

#[test]
fn the_documentation_lists_every_served_api() {
    let text = shore_broker::apis_markdown();
    for (api, versions) in shore_broker::served_apis() {
        assert!(text.contains(&format!("| {} | {api} | {}-{} | ", api.key(), versions.min, versions.max)));
    }
}
