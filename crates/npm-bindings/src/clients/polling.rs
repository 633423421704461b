//! Clients that work like those of Java and librdkafka: a producer that batches single records, and a consumer that
//! its owner polls. The editor's adapters for Python use them.
//!
//! The adapters check all options, so the messages of the errors here are not for users.

use serde::{Deserialize, Serialize};
use shore_client::{
    Acks, Assignor, Backoff, Consumer, ConsumerConfig, GroupProtocol, OffsetReset, Producer, ProducerConfig,
    TopicPartition, TransactionState,
};
use shore_sim::{AnyClient, Codec};
use shore_wire::error::ErrorCode;
use tsify::{Ts, Tsify};
use wasm_bindgen::prelude::*;

use super::producer::{MAX_IDEMPOTENT_IN_FLIGHT, StartResult};
use super::{ClientOptions, duration, isolation, records};
use crate::cluster::Cluster;
use crate::values::{from_js, to_js};

/// The configs of the same names in Kafka. All times are in milliseconds.
#[derive(Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct BatchingOptions {
    client: ClientOptions,
    acks: i16,
    is_idempotent: bool,
    batch_size: u32,
    linger: u32,
    max_in_flight: u32,
    max_request_size: u32,
    compression: String,
    delivery_timeout: u32,
    retries: u32,
    retry_backoff: u32,
    max_retry_backoff: u32,
    transactional_id: Option<String>,
    transaction_timeout: u32,
}

/// The configs of the same names in Kafka. All times are in milliseconds.
#[derive(Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct PollingOptions {
    client: ClientOptions,
    group_id: Option<String>,
    instance_id: Option<String>,
    has_consumer_protocol: bool,
    remote_assignor: Option<String>,
    assignors: Vec<String>,
    offset_reset: String,
    read_uncommitted: bool,
    session_timeout: u32,
    heartbeat_interval: u32,
    max_poll_interval: u32,
    min_bytes: i32,
    max_bytes: i32,
    max_bytes_per_partition: i32,
    max_wait_time: u32,
    rack_id: String,
}

/// The group metadata with which a producer commits a member's offsets in a transaction.
#[derive(Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct GroupMember {
    pub generation: i32,
    pub member_id: String,
    pub instance_id: Option<String>,
}

/// A consumer's progress in a partition. Each number is missing until the consumer knows it.
#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct PartitionProgress {
    position: Option<f64>,
    lag: Option<f64>,
    high_watermark: Option<f64>,
}

#[wasm_bindgen]
impl Cluster {
    /// Returns the number by which calls and events refer to the client.
    #[wasm_bindgen(js_name = openBatchingProducer)]
    pub fn open_batching_producer(&self, options: Ts<BatchingOptions>) -> Result<u32, String> {
        let options: BatchingOptions = from_js(options)?;
        let acks = Acks::from_code(options.acks).ok_or("unknown acks")?;
        let compression = Codec::from_name(&options.compression).ok_or("unknown compression")?;
        let idempotence = options.is_idempotent || options.transactional_id.is_some();
        if idempotence && acks != Acks::All {
            return Err("idempotence needs acks=all".to_owned());
        }
        let in_flight_limit = if idempotence { MAX_IDEMPOTENT_IN_FLIGHT } else { u32::MAX };
        // Links have no latency in a test, so retries without a backoff would stall the virtual clock.
        let backoff = options.retry_backoff.max(1);
        self.open(&options.client, |client| {
            AnyClient::Producer(Box::new(Producer::new(ProducerConfig {
                client,
                acks,
                idempotence,
                batch_size: options.batch_size,
                linger: duration(options.linger),
                max_in_flight: options.max_in_flight.clamp(1, in_flight_limit),
                max_request_size: options.max_request_size,
                // Each library has its own limit, which its adapter enforces.
                buffer_memory: u32::MAX.into(),
                compression,
                delivery_timeout: duration(options.delivery_timeout),
                retries: options.retries,
                batch_backoff: Some(Backoff::from_millis(
                    backoff.into(),
                    options.max_retry_backoff.max(backoff).into(),
                )),
                has_independent_retries: false,
                max_block: duration(options.delivery_timeout),
                transactional_id: options.transactional_id,
                transaction_timeout: duration(options.transaction_timeout),
            })))
        })
    }

    /// Queues one record, in the format of `send`. If its partition is negative, the remainder of `key_hash` selects
    /// the partition, and without that the Java client's partitioner.
    pub fn produce(&self, producer: u32, record: Vec<u8>, topic: &str, key_hash: Option<u32>) -> Ts<StartResult> {
        self.start_calls(producer, |producer, clock| {
            let mut ids = Vec::new();
            for mut record in records::decode(record, clock.wall.as_millis()).into_values().flatten() {
                record.partition = record.partition.filter(|partition| *partition >= 0);
                ids.push(producer.send_with_hash(clock.now, topic, record, key_hash.map(u32::cast_signed))?.0 as f64);
            }
            Ok(ids)
        })
    }

    /// Sends the queued records without waiting for `linger`.
    pub fn flush(&self, producer: u32) {
        self.start_calls(producer, |producer, clock| {
            producer.flush(clock.now);
            Ok(Vec::new())
        });
    }

    /// After an error in a transaction: `abortable` if the producer can continue after an abort, or else `fatal`.
    #[wasm_bindgen(js_name = transactionFailure)]
    pub fn transaction_failure(&self, producer: u32) -> Option<String> {
        self.with_client(producer, |client, _| {
            let AnyClient::Producer(producer) = client else { return None };
            match producer.transaction_state()? {
                TransactionState::AbortableError(_) => Some("abortable".to_owned()),
                TransactionState::FatalError(_) => Some("fatal".to_owned()),
                _ => None,
            }
        })
    }

    /// Returns the number by which calls and events refer to the client. It commits only on request.
    #[wasm_bindgen(js_name = openPollingConsumer)]
    pub fn open_polling_consumer(&self, options: Ts<PollingOptions>) -> Result<u32, String> {
        let options: PollingOptions = from_js(options)?;
        let assignors = options.assignors.iter().map(|name| Assignor::from_name(name)).collect::<Option<Vec<_>>>();
        let assignors = assignors.filter(|all| !all.is_empty()).ok_or("unknown assignors")?;
        let auto_offset_reset = match options.offset_reset.as_str() {
            "earliest" => OffsetReset::Earliest,
            "latest" => OffsetReset::Latest,
            _ => OffsetReset::None,
        };
        self.open(&options.client, |client| {
            AnyClient::Consumer(Box::new(Consumer::new(ConsumerConfig {
                client,
                group_id: options.group_id,
                group_instance_id: options.instance_id,
                protocol: if options.has_consumer_protocol { GroupProtocol::Consumer } else { GroupProtocol::Classic },
                remote_assignor: options.remote_assignor,
                assignors,
                auto_offset_reset,
                isolation: isolation(options.read_uncommitted),
                auto_commit: None,
                announces_revocations: true,
                session_timeout: duration(options.session_timeout),
                heartbeat_interval: duration(options.heartbeat_interval.max(1)),
                max_poll_interval: duration(options.max_poll_interval.max(1)),
                // Links have no latency in a test, so fetches without a wait would stall the virtual clock.
                fetch_min_bytes: options.min_bytes.max(1),
                fetch_max_wait: duration(options.max_wait_time.max(1)),
                fetch_max_bytes: options.max_bytes,
                max_partition_fetch_bytes: options.max_bytes_per_partition,
                rack: options.rack_id,
                ..ConsumerConfig::default()
            })))
        })
    }

    /// Replaces the subscription. Does nothing if the consumer has no group.
    pub fn subscribe(&self, consumer: u32, topics: Vec<String>) {
        self.with_consumer(consumer, |consumer, now| {
            if consumer.group_metadata().is_some() {
                consumer.subscribe(now, &topics);
            }
        });
    }

    /// Reports that the program has stopped waiting for records.
    #[wasm_bindgen(js_name = endPoll)]
    pub fn end_poll(&self, consumer: u32) {
        self.with_consumer(consumer, Consumer::end_poll);
    }

    /// The reply to the event `revoking`.
    #[wasm_bindgen(js_name = confirmRevocation)]
    pub fn confirm_revocation(&self, consumer: u32) {
        self.with_consumer(consumer, Consumer::confirm_revocation);
    }

    /// Returns nothing if the consumer is closed.
    pub fn progress(&self, consumer: u32, topic: &str, partition: i32) -> Option<Ts<PartitionProgress>> {
        let tp = TopicPartition::new(topic, partition);
        let to_number = |value: Option<i64>| value.map(|value| value as f64);
        let progress = self.with_consumer(consumer, |consumer, _| PartitionProgress {
            position: to_number(consumer.position(&tp)),
            lag: to_number(consumer.lag(&tp)),
            high_watermark: to_number(consumer.high_watermark(&tp)),
        });
        Some(to_js(&progress?))
    }

    /// Returns nothing if the consumer has no group.
    #[wasm_bindgen(js_name = groupMember)]
    pub fn group_member(&self, consumer: u32) -> Option<Ts<GroupMember>> {
        let group = self.with_consumer(consumer, |consumer, _| consumer.group_metadata())??;
        let generation = group.generation;
        Some(to_js(&GroupMember { generation, member_id: group.member_id, instance_id: group.instance_id }))
    }

    /// A line for each of Kafka's error codes, such as `6 NOT_LEADER_OR_FOLLOWER true`. The last word says whether the
    /// error is retriable.
    #[wasm_bindgen(js_name = errorCodes)]
    pub fn error_codes() -> Vec<String> {
        ErrorCode::ALL.iter().map(|code| format!("{} {} {}", code.code(), code.name(), code.is_retriable())).collect()
    }
}
