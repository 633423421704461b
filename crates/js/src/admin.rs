//! The few requests that the npm package sends for its own API. Each has a function that encodes the request frame and
//! one that decodes the response frame.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use shore_client::consumer::read_partition;
use shore_client::{Isolation, Records, TopicPartition};
use shore_wire::error::ErrorCode;
use shore_wire::frame::{LENGTH_PREFIX, decode_response, encode_request};
use shore_wire::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use shore_wire::messages::describe_producers_request::TopicRequest;
use shore_wire::messages::fetch_request::{FetchPartition, FetchTopic};
use shore_wire::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use shore_wire::messages::metadata_request::MetadataRequestTopic;
use shore_wire::messages::{
    CreateTopicsRequest, CreateTopicsResponse, DescribeProducersRequest, DescribeProducersResponse,
    DescribeTransactionsRequest, DescribeTransactionsResponse, FetchRequest, FetchResponse, KafkaRequest,
    KafkaResponse, ListOffsetsRequest, ListOffsetsResponse, ListTransactionsRequest, ListTransactionsResponse,
    MetadataRequest, MetadataResponse, StrBytes,
};
use tsify::{Ts, Tsify};
use wasm_bindgen::prelude::*;

use crate::clients::records;
use crate::values::{from_js, to_js};

/// A decoded response. `Ts` drops type arguments, so the functions below name their return types themselves.
#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
struct Outcome<T> {
    error_code: i16,
    error_message: Option<String>,
    result: T,
}

/// `js/src/types.ts` has the public, documented form of this type.
#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
struct ProducerState {
    producer_id: String,
    producer_epoch: i32,
    last_sequence: i32,
    last_timestamp: String,
    coordinator_epoch: i32,
    current_transaction_start_offset: Option<String>,
}

/// `js/src/types.ts` has the public, documented form of this type.
#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
struct TransactionState {
    transactional_id: String,
    state: String,
    timeout_ms: i32,
    start_timestamp: Option<String>,
    producer_id: String,
    producer_epoch: i16,
    topics: Vec<TransactionTopic>,
}

#[derive(Serialize, Tsify)]
struct TransactionTopic {
    topic: String,
    partitions: Vec<i32>,
}

#[derive(Deserialize, Tsify)]
#[tsify(hashmap_as_object)]
pub struct TopicConfigs(BTreeMap<String, String>);

// The API version of each request.
const CREATE_TOPICS: i16 = 5;
const DESCRIBE_PRODUCERS: i16 = 0;
const DESCRIBE_TRANSACTIONS: i16 = 0;
const LIST_TRANSACTIONS: i16 = 0;
const METADATA: i16 = 9;
const LIST_OFFSETS: i16 = 2;
const FETCH: i16 = 12;

/// `partitions` may be -1 for the broker's default.
#[wasm_bindgen(js_name = createTopicRequest)]
pub fn create_topic_request(name: &str, partitions: i32, configs: Ts<TopicConfigs>) -> Result<Vec<u8>, String> {
    let TopicConfigs(configs) = from_js(configs)?;
    let mut topic = CreatableTopic::default();
    topic.name = StrBytes::from(name);
    topic.num_partitions = partitions;
    topic.replication_factor = -1;
    for (name, value) in configs {
        let mut config = CreatableTopicConfig::default();
        config.name = StrBytes::from(name);
        config.value = Some(StrBytes::from(value));
        topic.configs.push(config);
    }
    let mut request = CreateTopicsRequest::default();
    request.topics.push(topic);
    request.timeout_ms = 30_000;
    encode(CREATE_TOPICS, &request)
}

#[wasm_bindgen(js_name = createTopicOutcome, unchecked_return_type = "Outcome<null>")]
pub fn create_topic_outcome(frame: Vec<u8>) -> Result<JsValue, String> {
    let response: CreateTopicsResponse = decode(CREATE_TOPICS, frame)?;
    let topic = response.topics.first().ok_or("the response has no topic")?;
    outcome(topic.error_code, topic.error_message.as_ref(), ())
}

#[wasm_bindgen(js_name = describeProducersRequest)]
pub fn describe_producers_request(topic: &str, partition: i32) -> Result<Vec<u8>, String> {
    let mut entry = TopicRequest::default();
    entry.name = StrBytes::from(topic);
    entry.partition_indexes.push(partition);
    let mut request = DescribeProducersRequest::default();
    request.topics.push(entry);
    encode(DESCRIBE_PRODUCERS, &request)
}

#[wasm_bindgen(js_name = describeProducersOutcome, unchecked_return_type = "Outcome<ProducerState[]>")]
pub fn describe_producers_outcome(frame: Vec<u8>) -> Result<JsValue, String> {
    let response: DescribeProducersResponse = decode(DESCRIBE_PRODUCERS, frame)?;
    let partition = response.topics.first().and_then(|topic| topic.partitions.first());
    let partition = partition.ok_or("the response has no partition")?;
    let producers = partition.active_producers.iter().map(|producer| ProducerState {
        producer_id: producer.producer_id.to_string(),
        producer_epoch: producer.producer_epoch,
        last_sequence: producer.last_sequence,
        last_timestamp: producer.last_timestamp.to_string(),
        coordinator_epoch: producer.coordinator_epoch,
        current_transaction_start_offset: non_negative(producer.current_txn_start_offset),
    });
    outcome(partition.error_code, partition.error_message.as_ref(), producers.collect::<Vec<_>>())
}

#[wasm_bindgen(js_name = listTransactionsRequest)]
pub fn list_transactions_request() -> Result<Vec<u8>, String> {
    encode(LIST_TRANSACTIONS, &ListTransactionsRequest::default())
}

/// The transactional ids.
#[wasm_bindgen(js_name = listTransactionsOutcome, unchecked_return_type = "Outcome<string[]>")]
pub fn list_transactions_outcome(frame: Vec<u8>) -> Result<JsValue, String> {
    let response: ListTransactionsResponse = decode(LIST_TRANSACTIONS, frame)?;
    let ids = response.transaction_states.iter().map(|transaction| transaction.transactional_id.to_string());
    outcome(response.error_code, None, ids.collect::<Vec<_>>())
}

#[wasm_bindgen(js_name = describeTransactionsRequest)]
pub fn describe_transactions_request(transactional_ids: Vec<String>) -> Result<Vec<u8>, String> {
    let mut request = DescribeTransactionsRequest::default();
    request.transactional_ids = transactional_ids.into_iter().map(StrBytes::from).collect();
    encode(DESCRIBE_TRANSACTIONS, &request)
}

/// Leaves out ids that have expired since they were listed.
#[wasm_bindgen(js_name = describeTransactionsOutcome, unchecked_return_type = "Outcome<TransactionState[]>")]
pub fn describe_transactions_outcome(frame: Vec<u8>) -> Result<JsValue, String> {
    let response: DescribeTransactionsResponse = decode(DESCRIBE_TRANSACTIONS, frame)?;
    let existing = response.transaction_states.iter().filter(|transaction| transaction.error_code == 0);
    let transactions = existing.map(|transaction| TransactionState {
        transactional_id: transaction.transactional_id.to_string(),
        state: transaction.transaction_state.to_string(),
        timeout_ms: transaction.transaction_timeout_ms,
        start_timestamp: non_negative(transaction.transaction_start_time_ms),
        producer_id: transaction.producer_id.to_string(),
        producer_epoch: transaction.producer_epoch,
        topics: (transaction.topics.iter())
            .map(|topic| TransactionTopic { topic: topic.topic.to_string(), partitions: topic.partitions.clone() })
            .collect(),
    });
    outcome(0, None, transactions.collect::<Vec<_>>())
}

#[wasm_bindgen(js_name = leadersRequest)]
pub fn leaders_request(topic: &str) -> Result<Vec<u8>, String> {
    let mut entry = MetadataRequestTopic::default();
    entry.name = Some(StrBytes::from(topic));
    let mut request = MetadataRequest::default();
    request.topics = Some(vec![entry]);
    request.allow_auto_topic_creation = false;
    encode(METADATA, &request)
}

/// The leader of each partition, or -1.
#[wasm_bindgen(js_name = leadersOutcome, unchecked_return_type = "Outcome<number[]>")]
pub fn leaders_outcome(frame: Vec<u8>) -> Result<JsValue, String> {
    let mut topic = decode::<MetadataResponse>(METADATA, frame)?.topics.pop().ok_or("the response has no topic")?;
    topic.partitions.sort_by_key(|partition| partition.partition_index);
    outcome(topic.error_code, None, topic.partitions.iter().map(|partition| partition.leader_id).collect::<Vec<_>>())
}

#[wasm_bindgen(js_name = firstOffsetRequest)]
pub fn first_offset_request(topic: &str, partition: i32) -> Result<Vec<u8>, String> {
    const EARLIEST_TIMESTAMP: i64 = -2;
    let mut partition_entry = ListOffsetsPartition::default();
    partition_entry.partition_index = partition;
    partition_entry.timestamp = EARLIEST_TIMESTAMP;
    let mut topic_entry = ListOffsetsTopic::default();
    topic_entry.name = StrBytes::from(topic);
    topic_entry.partitions = vec![partition_entry];
    let mut request = ListOffsetsRequest::default();
    request.replica_id = -1;
    request.topics = vec![topic_entry];
    encode(LIST_OFFSETS, &request)
}

#[wasm_bindgen(js_name = firstOffsetOutcome, unchecked_return_type = "Outcome<number>")]
pub fn first_offset_outcome(frame: Vec<u8>) -> Result<JsValue, String> {
    let response: ListOffsetsResponse = decode(LIST_OFFSETS, frame)?;
    let partition = response.topics.first().and_then(|topic| topic.partitions.first());
    let partition = partition.ok_or("the response has no partition")?;
    outcome(partition.error_code, None, partition.offset as f64)
}

/// A fetch that does not wait for records.
#[wasm_bindgen(js_name = fetchRequest)]
pub fn fetch_request(topic: &str, partition: i32, offset: f64, read_uncommitted: bool) -> Result<Vec<u8>, String> {
    let mut partition_entry = FetchPartition::default();
    partition_entry.partition = partition;
    partition_entry.fetch_offset = offset as i64;
    partition_entry.partition_max_bytes = 4 << 20;
    let mut topic_entry = FetchTopic::default();
    topic_entry.topic = StrBytes::from(topic);
    topic_entry.partitions = vec![partition_entry];
    let mut request = FetchRequest::default();
    request.isolation_level = i8::from(!read_uncommitted);
    request.topics = vec![topic_entry];
    encode(FETCH, &request)
}

/// The records from `offset` on, in the format that `js/src/kafka/records.ts` decodes.
#[wasm_bindgen(js_name = fetchOutcome, unchecked_return_type = "Outcome<Uint8Array>")]
pub fn fetch_outcome(frame: Vec<u8>, offset: f64) -> Result<JsValue, String> {
    let mut topic = decode::<FetchResponse>(FETCH, frame)?.responses.pop().ok_or("the response has no topic")?;
    let data = topic.partitions.pop().ok_or("the response has no partition")?;
    let tp = TopicPartition::new(topic.topic.as_str(), data.partition_index);
    let (code, high_watermark) = (data.error_code, data.high_watermark);
    // The response lists aborted transactions only if the request has asked to skip them.
    let (records, end) =
        read_partition(data, offset as i64, Isolation::ReadCommitted).map_err(|error| error.to_string())?;
    let mut buffer = Vec::new();
    records::encode(&mut buffer, &Records { tp, records }, end, high_watermark);
    outcome(code, None, ByteBuf::from(buffer))
}

fn encode<M: KafkaRequest>(version: i16, request: &M) -> Result<Vec<u8>, String> {
    let frame = encode_request(1, Some("kafka-shore"), version, request).map_err(|error| error.to_string())?;
    Ok(frame.into_bytes().into())
}

fn decode<M: KafkaResponse>(version: i16, mut frame: Vec<u8>) -> Result<M, String> {
    frame.drain(..LENGTH_PREFIX);
    decode_response(frame.into(), version).map(|(_, response)| response).map_err(|error| error.to_string())
}

fn outcome<T: Serialize>(error_code: i16, message: Option<&StrBytes>, result: T) -> Result<JsValue, String> {
    let default_message = || ErrorCode::from_code(error_code).map(|code| code.message().to_owned());
    let error_message = message.map(ToString::to_string).or_else(default_message);
    Ok(to_js(&Outcome { error_code, error_message, result }).into())
}

/// Kafka writes "none" as -1.
fn non_negative(value: i64) -> Option<String> {
    (value >= 0).then(|| value.to_string())
}
