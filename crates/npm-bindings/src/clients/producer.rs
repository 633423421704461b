//! Producer calls.

use serde::{Deserialize, Serialize};
use shore_client::{
    Acks, ClientError, GroupMetadata, Producer, ProducerConfig, SendError, SendOptions, TopicPartition,
    TransactionError,
};
use shore_sim::{AnyClient, Clock, Codec};
use shore_wire::error::ErrorCode;
use tsify::{Ts, Tsify};
use wasm_bindgen::prelude::*;

use super::consumer::OffsetEntry;
use super::events::Failure;
use super::polling::GroupMember;
use super::{ClientOptions, Retry, duration, records};
use crate::cluster::Cluster;
use crate::values::{from_js, to_js};

/// The call id of every transaction step. Only one step runs at a time.
pub const TRANSACTION_CALL: f64 = -1.0;
/// Brokers recognize only the last five batches of a producer as retries.
pub const MAX_IDEMPOTENT_IN_FLIGHT: u32 = 5;

#[derive(Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct ProducerOptions {
    client: ClientOptions,
    retry: Retry,
    delivery_timeout: u32,
    is_idempotent: bool,
    max_in_flight: u32,
    transactional_id: Option<String>,
    transaction_timeout: u32,
}

#[derive(Deserialize, Tsify)]
#[serde(tag = "type", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum TransactionStep {
    Init,
    Begin,
    Commit,
    Abort,
    SendOffsets {
        group_id: String,
        offsets: Vec<OffsetEntry>,
        /// kafkajs sends none, so the coordinator skips fencing.
        #[serde(default)]
        #[tsify(optional)]
        member: Option<GroupMember>,
    },
}

/// The ids of the calls that have started, or the reason why the producer rejects them.
#[derive(Serialize, Tsify)]
#[serde(untagged)]
pub enum StartResult {
    Started(Vec<f64>),
    Rejected(Failure),
}

#[wasm_bindgen]
impl Cluster {
    /// Returns the number by which calls and events refer to the client.
    #[wasm_bindgen(js_name = openProducer)]
    pub fn open_producer(&self, options: Ts<ProducerOptions>) -> Result<u32, String> {
        let options: ProducerOptions = from_js(options)?;
        let limit = if options.is_idempotent { MAX_IDEMPOTENT_IN_FLIGHT } else { u32::MAX };
        self.open(&options.client, |client| {
            AnyClient::Producer(Box::new(Producer::new(ProducerConfig {
                client,
                idempotence: options.is_idempotent,
                retries: options.retry.retries,
                batch_backoff: Some(options.retry.backoff()),
                has_independent_retries: true,
                delivery_timeout: duration(options.delivery_timeout),
                max_in_flight: options.max_in_flight.min(limit),
                transactional_id: options.transactional_id,
                transaction_timeout: duration(options.transaction_timeout),
                ..ProducerConfig::default()
            })))
        })
    }

    /// Sends records to a topic, with one call for each partition. `packages/npm/src/kafka/records.ts` encodes `records`.
    pub fn send(
        &self,
        producer: u32,
        topic: &str,
        records: Vec<u8>,
        acks: i16,
        compression: i16,
        timeout: u32,
    ) -> Result<Ts<StartResult>, String> {
        let compression = Codec::ALL.into_iter().find(|codec| codec.id() == compression);
        let options = SendOptions {
            acks: Acks::from_code(acks).ok_or("acks must be -1, 0 or 1")?,
            compression: compression.ok_or("compression must be one of CompressionTypes")?,
            timeout: duration(timeout),
        };
        // The cluster's wall clock can lag behind `Date.now()`, with which programs compare timestamps.
        let follows_real_time = self.state.borrow().host.as_ref().is_some_and(|host| host.follows_real_time());
        let earliest = if follows_real_time { js_sys::Date::now() as i64 } else { 0 };
        Ok(self.start_calls(producer, |producer, clock| {
            let batches = records::decode(records, clock.wall.as_millis().max(earliest)).into_iter();
            let batches = batches.map(|(partition, records)| (TopicPartition::new(topic, partition), records));
            Ok(producer.send_batches(clock.now, batches, options)?.into_iter().map(|id| id.0 as f64).collect())
        }))
    }

    /// Starts a transaction step.
    pub fn transact(&self, producer: u32, step: Ts<TransactionStep>) -> Result<Ts<StartResult>, String> {
        let step: TransactionStep = from_js(step)?;
        // A transaction begins without a request.
        let calls = if matches!(step, TransactionStep::Begin) { Vec::new() } else { vec![TRANSACTION_CALL] };
        Ok(self.start_calls(producer, |producer, clock| {
            let started = match step {
                TransactionStep::Init => producer.init_transactions(clock.now),
                TransactionStep::Begin => producer.begin_transaction(clock.now),
                TransactionStep::Commit => producer.commit_transaction(clock.now),
                TransactionStep::Abort => producer.abort_transaction(clock.now),
                TransactionStep::SendOffsets { group_id, offsets, member } => {
                    let offsets = offsets.into_iter().map(OffsetEntry::into_pair).collect();
                    let nobody = GroupMember { generation: -1, member_id: String::new(), instance_id: None };
                    let GroupMember { generation, member_id, instance_id } = member.unwrap_or(nobody);
                    let group = GroupMetadata { group_id, generation, member_id, instance_id };
                    producer.send_offsets_to_transaction(clock.now, offsets, group)
                }
            };
            started.map(|()| calls).map_err(SendError::Transaction)
        }))
    }
}

impl Cluster {
    pub(super) fn start_calls(
        &self,
        id: u32,
        call: impl FnOnce(&mut Producer, Clock) -> Result<Vec<f64>, SendError>,
    ) -> Ts<StartResult> {
        let started = self.with_client(id, |client, clock| match client {
            AnyClient::Producer(producer) => Some(call(producer, clock)),
            _ => None,
        });
        to_js(&match started.unwrap_or(Err(SendError::Closed)) {
            Ok(calls) => StartResult::Started(calls),
            Err(SendError::Transaction(TransactionError::Abortable(error) | TransactionError::Fatal(error))) => {
                StartResult::Rejected(error.into())
            }
            Err(SendError::TooLarge { .. }) => {
                StartResult::Rejected(ClientError::Broker(ErrorCode::MessageTooLarge).into())
            }
            Err(error) => StartResult::Rejected(Failure::without_code(error.to_string())),
        })
    }
}
