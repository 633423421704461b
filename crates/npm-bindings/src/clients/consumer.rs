//! Consumer calls. A closed consumer ignores them.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde::Deserialize;
use serde_bytes::ByteBuf;
use shore_base::{Collect, Duration, Instant};
use shore_client::{Commit, Consumer, ConsumerConfig, OffsetReset, TopicPartition};
use shore_sim::AnyClient;
use tsify::{Ts, Tsify};
use wasm_bindgen::prelude::*;

use super::{ClientOptions, duration, isolation, records};
use crate::cluster::Cluster;
use crate::values::from_js;

const FOREVER: Duration = Duration::from_secs(100 * 365 * 24 * 3600);

#[derive(Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct ConsumerOptions {
    client: ClientOptions,
    group_id: String,
    /// For each topic, whether to start at the earliest offset if the group has no committed offset.
    topics: BTreeMap<String, bool>,
    session_timeout: u32,
    rebalance_timeout: u32,
    heartbeat_interval: u32,
    max_bytes_per_partition: i32,
    min_bytes: i32,
    max_bytes: i32,
    max_wait_time: u32,
    max_in_flight: u32,
    read_uncommitted: bool,
    rack_id: String,
}

#[derive(Deserialize, Tsify)]
#[tsify(missing_as_null)]
pub struct OffsetEntry {
    topic: String,
    partition: i32,
    offset: i64,
    #[serde(default)]
    metadata: Option<String>,
}

/// Protocol names with their metadata, or member ids with their assignments.
#[derive(Deserialize, Tsify)]
pub struct NamedBytes(Vec<(String, ByteBuf)>);

impl OffsetEntry {
    pub fn into_pair(self) -> (TopicPartition, i64) {
        (TopicPartition::new(self.topic, self.partition), self.offset)
    }

    fn into_commit(mut self) -> Commit {
        let metadata = self.metadata.take().unwrap_or_default();
        let (tp, offset) = self.into_pair();
        Commit { tp, offset, metadata }
    }
}

#[wasm_bindgen]
impl Cluster {
    /// Returns the number by which calls and events refer to the client.
    #[wasm_bindgen(js_name = openConsumer)]
    pub fn open_consumer(&self, options: Ts<ConsumerOptions>) -> Result<u32, String> {
        let options: ConsumerOptions = from_js(options)?;
        let topics: Vec<String> = options.topics.keys().cloned().collect();
        let reset = |is_earliest: bool| if is_earliest { OffsetReset::Earliest } else { OffsetReset::Latest };
        // Links have no latency here, so a loop of empty fetches without a wait would stall the virtual clock.
        let max_wait = if options.min_bytes == 0 { 1 } else { options.max_wait_time.max(1) };
        let id = self.open(&options.client, |client| {
            AnyClient::Consumer(Box::new(Consumer::new(ConsumerConfig {
                client,
                group_id: Some(options.group_id),
                topic_offset_resets: options
                    .topics
                    .into_iter()
                    .map(|(topic, is_earliest)| (topic, reset(is_earliest)))
                    .collect_small_map(),
                isolation: isolation(options.read_uncommitted),
                // The JavaScript side commits offsets and assigns partitions.
                auto_commit: None,
                assignors: Vec::new(),
                session_timeout: duration(options.session_timeout),
                heartbeat_interval: duration(options.heartbeat_interval.max(1)),
                max_poll_interval: FOREVER,
                rebalance_timeout: Some(duration(options.rebalance_timeout)),
                fetches_ahead: false,
                has_background_heartbeats: false,
                fetch_min_bytes: options.min_bytes.max(1),
                fetch_max_wait: duration(max_wait),
                fetch_max_bytes: options.max_bytes,
                max_partition_fetch_bytes: options.max_bytes_per_partition,
                max_in_flight: options.max_in_flight,
                rack: options.rack_id,
                ..ConsumerConfig::default()
            })))
        })?;
        self.with_consumer(id, |consumer, now| consumer.subscribe(now, &topics));
        Ok(id)
    }

    /// Marks the previous records as processed and returns the next ones, which `packages/npm/src/kafka/records.ts` decodes. If
    /// there are none, a `hasRecords` event follows once some arrive.
    #[wasm_bindgen(js_name = pollRecords)]
    pub fn poll_records(&self, consumer: u32, max_records: Option<u32>) -> Option<Vec<u8>> {
        self.with_consumer(consumer, |consumer, now| {
            let mut buffer = Vec::new();
            for fetched in consumer.poll_at_most(now, max_records.unwrap_or(u32::MAX))? {
                let position = consumer.position(&fetched.tp);
                let high_watermark = consumer.high_watermark(&fetched.tp);
                records::encode(
                    &mut buffer,
                    &fetched,
                    position.unwrap_or_default(),
                    high_watermark.unwrap_or_default(),
                );
            }
            Some(buffer)
        })?
    }

    /// Sends a heartbeat if one is due. Between two calls of `pollRecords`, the consumer sends no other heartbeats.
    pub fn heartbeat(&self, consumer: u32) {
        self.with_consumer(consumer, |consumer, now| consumer.heartbeat(now));
    }

    /// Reads these partitions from these offsets, without joining the group. A negative offset means the committed one.
    pub fn assign(&self, consumer: u32, offsets: Vec<Ts<OffsetEntry>>) -> Result<(), String> {
        let offsets = offsets.into_iter().map(|offset| from_js(offset).map(OffsetEntry::into_pair));
        let (partitions, offsets): (Vec<_>, Vec<_>) = offsets.collect::<Result<_, _>>()?;
        self.with_consumer(consumer, |consumer, now| {
            consumer.assign(now, &partitions);
            for (tp, offset) in partitions.iter().zip(offsets).filter(|(_, offset)| *offset >= 0) {
                consumer.seek(now, tp, offset);
            }
        });
        Ok(())
    }

    /// Seeks to this offset. A negative offset applies the topic's offset reset policy.
    pub fn seek(&self, consumer: u32, topic: &str, partition: i32, offset: f64) {
        let tp = TopicPartition::new(topic, partition);
        self.with_consumer(consumer, |consumer, now| {
            if offset < 0.0 {
                consumer.seek_to_reset(now, &tp);
            } else {
                let _ = consumer.seek(now, &tp, offset as i64);
            }
        });
    }

    /// A paused partition stays assigned, but returns no records.
    #[wasm_bindgen(js_name = setPaused)]
    pub fn set_paused(&self, consumer: u32, topic: &str, partition: i32, is_paused: bool) {
        let partitions = [TopicPartition::new(topic, partition)];
        self.with_consumer(consumer, |consumer, now| match is_paused {
            true => consumer.pause(now, &partitions),
            false => consumer.resume(now, &partitions),
        });
    }

    /// Commits `offsets`, which must not be empty. The event `committed` follows.
    pub fn commit(&self, consumer: u32, offsets: Vec<Ts<OffsetEntry>>) -> Result<(), String> {
        let commits = offsets.into_iter().map(|offset| from_js(offset).map(OffsetEntry::into_commit));
        let commits = commits.collect::<Result<_, _>>()?;
        self.with_consumer(consumer, |consumer, now| consumer.commit_offsets(now, commits));
        Ok(())
    }

    /// Replies to the `needsProtocols` event with the name and the metadata of each assigner.
    #[wasm_bindgen(js_name = offerProtocols)]
    pub fn offer_protocols(&self, consumer: u32, protocols: Ts<NamedBytes>) -> Result<(), String> {
        let protocols = named_bytes(protocols)?;
        self.with_consumer(consumer, |consumer, now| consumer.offer_protocols(now, protocols));
        Ok(())
    }

    /// Replies to the `needsAssignment` event with the id and the assignment of each member.
    #[wasm_bindgen(js_name = assignMembers)]
    pub fn assign_members(&self, consumer: u32, generation: i32, assignments: Ts<NamedBytes>) -> Result<(), String> {
        let assignments = named_bytes(assignments)?;
        self.with_consumer(consumer, |consumer, now| consumer.assign_members(now, generation, assignments));
        Ok(())
    }
}

impl Cluster {
    pub(super) fn with_consumer<T>(&self, id: u32, call: impl FnOnce(&mut Consumer, Instant) -> T) -> Option<T> {
        self.with_client(id, |client, clock| match client {
            AnyClient::Consumer(consumer) => Some(call(consumer, clock.now)),
            _ => None,
        })
    }
}

fn named_bytes(pairs: Ts<NamedBytes>) -> Result<Vec<(String, Bytes)>, String> {
    let NamedBytes(pairs) = from_js(pairs)?;
    Ok(pairs.into_iter().map(|(name, bytes)| (name, bytes.into_vec().into())).collect())
}
