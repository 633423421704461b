//! Requests that would make a node panic, or use far more memory than they have bytes.

use shore_base::Duration;
use shore_broker::Role;
use shore_wire::batch::{BatchBuilder, BatchOptions};
use shore_wire::messages::describe_configs_request::DescribeConfigsResource;
use shore_wire::messages::describe_producers_request::TopicRequest;
use shore_wire::messages::elect_leaders_request::TopicPartitions;
use shore_wire::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use shore_wire::messages::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopic};
use shore_wire::messages::{
    DescribeConfigsRequest, DescribeGroupsRequest, DescribeProducersRequest, DescribeTransactionsRequest,
    ElectLeadersRequest, IncrementalAlterConfigsRequest, KafkaRequest, OffsetFetchRequest,
};

use crate::harness::{Server, WALL, produce_request};

/// The size of the response in bytes, or `None` if the node closes the connection.
fn response_bytes<M: KafkaRequest>(server: &mut Server, version: i16, request: &M) -> Option<usize> {
    let conn = server.connect();
    server.send(conn, version, request);
    let response = server.take_raw_response(conn);
    assert_eq!(response.is_none(), server.closed.contains_key(&conn));
    response.map(|response| response.len())
}

#[test]
fn a_request_cannot_ask_for_the_same_state_again_and_again() {
    let mut server = Server::start();
    for (times, has_response) in [(8, true), (9, false)] {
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
        let responses = [
            response_bytes(&mut server, 4, &configs),
            response_bytes(&mut server, 5, &groups),
            response_bytes(&mut server, 0, &transactions),
            response_bytes(&mut server, 0, &producers),
            response_bytes(&mut server, 8, &all_offsets),
            response_bytes(&mut server, 5, &offsets),
        ];
        assert_eq!(responses.map(|response| response.is_some()), [has_response; 6], "{times} times");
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
    for bytes in [response_bytes(&mut server, 2, &elections), response_bytes(&mut server, 0, &producers)] {
        assert!(bytes.is_some_and(|bytes| bytes < 1 << 20), "{bytes:?}");
    }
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
        assert_eq!(response_bytes(&mut server, version, &request).is_some(), has_response, "{bytes} bytes");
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
            let controller = server.connect_to(Role::Controller);
            let configs = server.call(4, &describe).results.remove(0).configs;
            for (number, config) in (0..).zip(configs.iter().filter(|config| !config.read_only)) {
                let mut resource = AlterConfigsResource::default();
                resource.resource_type = resource_type;
                resource.resource_name = resource_name.into();
                resource.configs = vec![AlterableConfig::default()];
                resource.configs[0].name = config.name.clone();
                resource.configs[0].value = Some(value.into());
                let mut alter = IncrementalAlterConfigsRequest::default();
                alter.resources = vec![resource];
                server.call_on(controller, 1, &alter);
                let mut batch = BatchBuilder::new(BatchOptions::default());
                batch.append(WALL + number * 10, Some(b"key"), (number % 2 == 0).then_some(b"value"), []);
                server.call(9, &produce_request("t", 0, -1, batch.finish()));
                server.advance(Duration::from_millis(5));
            }
            server.advance(Duration::from_secs(31));
            server.restart().advance(Duration::from_secs(1));
        }
    }
}
