//! Requests that would make a node panic, or use far more memory than they have bytes.

use shore_base::Duration;
use shore_broker::ListenerId;
use shore_wire::batch::{BatchBuilder, BatchOptions};
use shore_wire::error::ErrorCode;
use shore_wire::frame;
use shore_wire::messages::describe_configs_request::DescribeConfigsResource;
use shore_wire::messages::describe_producers_request::TopicRequest;
use shore_wire::messages::elect_leaders_request::TopicPartitions;
use shore_wire::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use shore_wire::messages::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopic};
use shore_wire::messages::{
    DescribeConfigsRequest, DescribeGroupsRequest, DescribeProducersRequest, DescribeTransactionsRequest,
    ElectLeadersRequest, FindCoordinatorRequest, IncrementalAlterConfigsRequest, KafkaRequest, KafkaResponse,
    OffsetFetchRequest, RequestResponsePair,
};

use crate::harness::{Server, WALL, produce_request};

/// None of these requests may cause a larger response.
const MAX_RESPONSE_BYTES: usize = 1 << 20;

/// Returns `None` if the node closes the connection instead of responding.
fn try_call<M>(server: &mut Server, version: i16, request: &M) -> Option<M::Response>
where
    M: KafkaRequest + RequestResponsePair,
    M::Response: KafkaResponse,
{
    let conn = server.connect();
    let sent_id = server.send(conn, version, request);
    let response = server.take_raw_response(conn);
    assert_eq!(response.is_none(), server.closed.contains_key(&conn));
    let bytes = response?;
    assert!(bytes.len() < MAX_RESPONSE_BYTES, "the response has {} bytes", bytes.len());
    let (correlation_id, response) = frame::decode_response(bytes, version).expect("a valid response");
    assert_eq!(correlation_id, sent_id);
    Some(response)
}

fn error_of(code: i16) -> ErrorCode {
    ErrorCode::from_code(code).expect("a known error code")
}

#[test]
fn a_request_cannot_ask_for_the_same_state_again_and_again() {
    let mut server = Server::start();
    // Without a coordinator, OffsetFetch would fail as a whole.
    let mut find = FindCoordinatorRequest::default();
    find.key = "g".into();
    assert_eq!(error_of(server.call(2, &find).error_code), ErrorCode::None);
    for (times, expected_entries) in [(8, Some(8)), (9, None)] {
        let mut configs = DescribeConfigsRequest::default();
        configs.resources = vec![DescribeConfigsResource::default(); times];
        let mut groups = DescribeGroupsRequest::default();
        groups.groups = vec!["g".into(); times];
        let mut transactions = DescribeTransactionsRequest::default();
        transactions.transactional_ids = vec!["x".into(); times];
        let mut producers = DescribeProducersRequest::default();
        producers.topics = vec![TopicRequest::default()];
        producers.topics[0].partition_indexes = vec![0; times];
        let mut all_offsets = OffsetFetchRequest::default();
        all_offsets.groups = vec![OffsetFetchRequestGroup::default(); times];
        let mut topic = OffsetFetchRequestTopic::default();
        topic.partition_indexes = vec![0; times];
        let mut offsets = OffsetFetchRequest::default();
        offsets.topics = Some(vec![topic]);
        let entries = [
            try_call(&mut server, 4, &configs).map(|response| response.results.len()),
            try_call(&mut server, 5, &groups).map(|response| response.groups.len()),
            try_call(&mut server, 0, &transactions).map(|response| response.transaction_states.len()),
            try_call(&mut server, 0, &producers).map(|response| response.topics[0].partitions.len()),
            try_call(&mut server, 8, &all_offsets).map(|response| response.groups.len()),
            try_call(&mut server, 5, &offsets).map(|response| response.topics[0].partitions.len()),
        ];
        assert_eq!(entries, [expected_entries; 6], "{times} times");
    }
}

#[test]
fn errors_do_not_repeat_a_long_topic_name_for_each_partition() {
    let mut server = Server::start();
    let name = "t".repeat(32_000);
    let mut topic = TopicPartitions::default();
    topic.topic = name.as_str().into();
    topic.partitions = (0..1_000).collect();
    let mut elections = ElectLeadersRequest::default();
    elections.topic_partitions = Some(vec![topic]);
    let mut producers = DescribeProducersRequest::default();
    producers.topics = vec![TopicRequest::default()];
    producers.topics[0].name = name.into();
    producers.topics[0].partition_indexes = (0..1_000).collect();

    let elected = try_call(&mut server, 2, &elections).expect("a response");
    let partitions = &elected.replica_election_results[0].partition_result;
    let errors: Vec<_> = partitions.iter().map(|partition| error_of(partition.error_code)).collect();
    assert_eq!(errors, [ErrorCode::UnknownTopicOrPartition; 1_000]);

    let described = try_call(&mut server, 0, &producers).expect("a response");
    let partitions = &described.topics[0].partitions;
    let errors: Vec<_> = partitions.iter().map(|partition| error_of(partition.error_code)).collect();
    assert_eq!(errors, [ErrorCode::InvalidTopicException; 1_000]);
}

#[test]
fn strings_have_at_most_32767_bytes_in_requests_and_responses() {
    let mut server = Server::start();
    for (version, bytes, has_response) in [(3, 32_767, true), (4, 32_767, true), (4, 32_768, false)] {
        let mut request = DescribeConfigsRequest::default();
        request.resources = vec![DescribeConfigsResource::default()];
        // The error message quotes this name.
        request.resources[0].resource_type = 4;
        request.resources[0].resource_name = "b".repeat(bytes).into();
        let response = try_call(&mut server, version, &request);
        assert_eq!(response.is_some(), has_response, "{bytes} bytes");
        if let Some(response) = response {
            let result = &response.results[0];
            assert_eq!(error_of(result.error_code), ErrorCode::InvalidRequest);
            assert_eq!(result.resource_name, request.resources[0].resource_name);
            let message = result.error_message.as_ref().expect("an error message");
            assert!(message.as_str().len() <= 32_767);
        }
    }
}

/// The requests go to the controller's listener, so no broker checks them.
#[test]
fn no_value_of_a_config_stops_a_node() {
    let values = ["0", "1", "-1", "2147483647", "9223372036854775807", "-9223372036854775808", "NaN", "x"];
    for (resource_type, resource_name) in [(2, "t"), (4, "1")] {
        for value in values {
            let mut server = Server::start();
            server.create_topic("t", 1, &[("cleanup.policy", "compact,delete"), ("segment.ms", "1")]);
            let mut describe = DescribeConfigsRequest::default();
            describe.resources = vec![DescribeConfigsResource::default()];
            describe.resources[0].resource_type = resource_type;
            describe.resources[0].resource_name = resource_name.into();
            let controller = server.connect_to(ListenerId::Controller);
            let producer = server.connect();
            let configs = server.call(4, &describe).results.remove(0).configs;
            let mut next_offset = 0;
            for (number, config) in (0..).zip(configs.iter().filter(|config| !config.read_only)) {
                let mut resource = AlterConfigsResource::default();
                resource.resource_type = resource_type;
                resource.resource_name = resource_name.into();
                resource.configs = vec![AlterableConfig::default()];
                resource.configs[0].name = config.name.clone();
                resource.configs[0].value = Some(value.into());
                let mut alter = IncrementalAlterConfigsRequest::default();
                alter.resources = vec![resource];
                let error = error_of(server.call_on(controller, 1, &alter).responses[0].error_code);
                assert!(
                    matches!(error, ErrorCode::None | ErrorCode::InvalidConfig),
                    "{}={value}: {error:?}",
                    config.name
                );
                let mut batch = BatchBuilder::new(BatchOptions::default());
                batch.append(WALL + number * 10, Some(b"key"), (number % 2 == 0).then_some(b"value"), []);
                let produced = server.call_on(producer, 9, &produce_request("t", 0, -1, batch.finish()));
                let partition = &produced.responses[0].partition_responses[0];
                match error_of(partition.error_code) {
                    ErrorCode::None => {
                        assert_eq!(partition.base_offset, next_offset, "{}={value}", config.name);
                        next_offset += 1;
                    }
                    // Extreme limits reject even a small, recent record.
                    ErrorCode::MessageTooLarge | ErrorCode::InvalidTimestamp | ErrorCode::NotEnoughReplicas => {}
                    error => panic!("{}={value}: {error:?}", config.name),
                }
                server.advance(Duration::from_millis(5));
            }
            server.advance(Duration::from_secs(31));
            assert!(next_offset > 0, "no record was appended with {value}");
            let mut server = server.restart();
            // `max.connection.creation.rate` can delay a new connection by a second.
            let conn = server.connect();
            server.advance(Duration::from_secs(1));
            let described = server.call_on(conn, 4, &describe).results.remove(0);
            assert_eq!(error_of(described.error_code), ErrorCode::None, "after a restart with {value}");
        }
    }
}
