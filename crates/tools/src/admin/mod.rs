//! The tools that send a few admin requests and end. Each is a [script](crate::script). This file has the steps that
//! several of them share.

pub mod acls;
pub mod broker_api_versions;
pub mod cluster;
pub mod configs;
pub mod consumer_groups;
pub mod delete_records;
pub mod features;
pub mod get_offsets;
pub mod groups;
pub mod leader_election;
pub mod log_dirs;
pub mod metadata_quorum;
mod quotas;
pub mod reassign_partitions;
mod reset_offsets;
mod scram;
pub mod share_groups;
pub mod streams_application_reset;
pub mod topics;
pub mod transactions;

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;
use shore_base::{Collect, SmallMap, SmallSort};
use shore_client::{AdminRequest, Call, Isolation, Route, TopicPartition, calls};
use shore_wire::error::ErrorCode;
use shore_wire::messages::list_groups_response::ListedGroup;
use shore_wire::messages::metadata_response::{MetadataResponseBroker, MetadataResponsePartition};
use shore_wire::messages::{ListGroupsRequest, MetadataResponse};

use crate::failure::{Failure, Stop};
use crate::options::Args;
use crate::script::Script;
use shore_client::CONTROLLER_ENDPOINT;
use shore_wire::message;
use shore_wire::messages::{DescribeClusterRequest, DescribeClusterResponse};

pub(crate) type Partitions = BTreeMap<TopicPartition, MetadataResponsePartition>;

/// The running brokers, by id.
fn brokers(script: &mut Script) -> Result<Vec<MetadataResponseBroker>, Stop> {
    let mut brokers = script.call(calls::metadata(Some(&[])))?.brokers;
    brokers.small_sort_by_key(|broker| broker.node_id);
    Ok(brokers)
}

/// Describes the brokers, or with `--bootstrap-controller` the controllers.
fn describe_cluster(args: &Args, script: &mut Script) -> Result<DescribeClusterResponse, Stop> {
    let mut request = message!(DescribeClusterRequest { include_fenced_brokers: args.has("include-fenced-brokers") });
    if args.has("bootstrap-controller") {
        request.endpoint_type = CONTROLLER_ENDPOINT;
    }
    let mut cluster = script.call(Call::new(Route::AnyBroker, request))?;
    cluster.brokers.small_sort_by_key(|node| node.broker_id);
    Ok(cluster)
}

/// Sends a request to each running broker. Returns the responses with the brokers' ids.
fn ask_all_brokers<R: AdminRequest + Clone>(script: &mut Script, request: &R) -> Result<Vec<(i32, R::Response)>, Stop> {
    let ids: Vec<i32> = brokers(script)?.iter().map(|broker| broker.node_id).collect();
    let responses = script.call_all(ids.iter().map(|id| Call::new(Route::Broker(*id), request.clone())))?;
    Ok(ids.into_iter().zip(responses).collect())
}

fn list_groups(script: &mut Script) -> Result<Vec<ListedGroup>, Stop> {
    let responses = ask_all_brokers(script, &ListGroupsRequest::default())?;
    let mut groups: Vec<ListedGroup> = responses.into_iter().flat_map(|(_, response)| response.groups).collect();
    groups.small_sort_by(|one, other| one.group_id.cmp(&other.group_id));
    Ok(groups)
}

/// Whether a group consists of consumers, or only has offsets.
fn is_consumer_group(group: &ListedGroup) -> bool {
    ["", "consumer"].contains(&group.protocol_type.as_str())
}

/// The partitions of these topics, or of all topics if `topics` is `None`. Missing topics are left out.
pub(crate) fn partitions(script: &mut Script, topics: Option<&[String]>) -> Result<Partitions, Stop> {
    Ok(partitions_of(script.try_call(calls::metadata(topics))?.message))
}

pub(crate) fn partitions_of(metadata: MetadataResponse) -> Partitions {
    let topics = metadata.topics.into_iter().map(|topic| (topic.name.unwrap_or_default(), topic.partitions));
    let partitions = topics.flat_map(|(name, partitions)| {
        partitions
            .into_iter()
            .map(move |partition| (TopicPartition::new(name.as_str(), partition.partition_index), partition))
    });
    partitions.collect_map()
}

/// The first offset at or after `timestamp`, with one request for each leader. Leaves out partitions without a leader.
/// An offset is -1 if there is no such record.
pub(crate) fn list_offsets(
    script: &mut Script,
    partitions: &Partitions,
    timestamp: i64,
) -> Result<BTreeMap<TopicPartition, i64>, Stop> {
    let mut by_leader: SmallMap<i32, Vec<TopicPartition>> = SmallMap::new();
    for (tp, partition) in partitions.iter().filter(|(_, partition)| partition.leader_id >= 0) {
        by_leader.entry(partition.leader_id).or_default().push(tp.clone());
    }
    let call = |partitions: &[TopicPartition]| calls::list_offsets(partitions, timestamp, Isolation::ReadUncommitted);
    let replies = script.try_call_all(by_leader.iter().map(|(leader, led)| call(led).via(Route::Broker(*leader))))?;
    // Retries each failed partition separately, because a call for a single partition follows its leader.
    let errors = replies.iter().flat_map(|reply| reply.errors());
    let moved = errors.filter_map(|error| Some(TopicPartition::new(&error.name, error.partition?)));
    let retried = script.call_all(moved.map(|tp| call(&[tp])))?;
    let topics = replies.into_iter().map(|reply| reply.message).chain(retried).flat_map(|response| response.topics);
    let offsets = topics.flat_map(|topic| {
        let name = topic.name;
        topic
            .partitions
            .into_iter()
            .map(move |found| (TopicPartition::new(name.as_str(), found.partition_index), found.offset))
    });
    Ok(offsets.collect_map())
}

fn unknown_topic(message: impl Into<String>) -> Failure {
    Failure::of_code(ErrorCode::UnknownTopicOrPartition, message)
}

fn parse_json<T: DeserializeOwned>(text: &str) -> Result<T, Failure> {
    serde_json::from_str(text).map_err(|error| {
        let message =
            if error.is_data() { "The JSON has the wrong fields" } else { "The input string is not a valid JSON" };
        Failure::new("org.apache.kafka.tools.AdminOperationException", message).with_hint(error.to_string())
    })
}

/// The first item that occurs twice.
fn find_duplicate<T: Ord + Copy>(items: impl IntoIterator<Item = T>) -> Option<T> {
    let mut seen = std::collections::BTreeSet::new();
    items.into_iter().find(|item| !seen.insert(*item))
}

fn uuid_text(id: shore_wire::messages::Uuid) -> String {
    shore_base::Uuid(id.to_bytes()).to_string()
}

fn parse_uuid(text: &str) -> Result<shore_wire::messages::Uuid, Failure> {
    use base64::Engine;
    use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
    // Like Java's decoder, this one ignores the unused bits of the last character.
    let config = GeneralPurposeConfig::new().with_decode_allow_trailing_bits(true);
    let decoder = GeneralPurpose::new(
        &base64::alphabet::URL_SAFE,
        config.with_decode_padding_mode(DecodePaddingMode::Indifferent),
    );
    let bytes = decoder.decode(text).ok().and_then(|bytes| bytes.try_into().ok());
    let invalid = || Failure::illegal_argument(format!("{text} is not an id of 22 base64 characters"));
    bytes.map(shore_wire::messages::Uuid::from_bytes).ok_or_else(invalid)
}
