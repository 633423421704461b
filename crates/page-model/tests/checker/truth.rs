//! What is true about a cluster, according to its segment files and to the responses of its brokers.

use std::collections::BTreeMap;

use shore_base::{NodeId, Uuid};
use shore_client::{Isolation, TopicPartition, calls};
use shore_log::storage::ReadRange;
use shore_sim::{World, WorldOutput};
use shore_view::message::Screen;
use shore_wire::batch::{ControlKind, batches};
use shore_wire::compress::MAX_DECOMPRESSED;
use shore_wire::frame::{decode_response, encode_request};
use shore_wire::messages::{KafkaRequest, KafkaResponse, ListOffsetsResponse, MetadataResponse, OffsetFetchResponse};

const LATEST: i64 = -1;
const EARLIEST: i64 = -2;

pub type PartitionName = (String, i32);

#[derive(Default)]
pub struct Truth {
    /// What each broker that responds says about its partitions. A broker can lag behind, or be cut off.
    pub metadata: Vec<BTreeMap<PartitionName, Leadership>>,
    /// Only for the partitions whose leader on the screen responds as a leader.
    pub logs: BTreeMap<PartitionName, Log>,
    /// By group. Missing unless exactly one broker responds as its coordinator.
    pub committed: BTreeMap<String, BTreeMap<PartitionName, i64>>,
}

#[derive(Debug, PartialEq)]
pub struct Leadership {
    pub leader: i32,
    pub epoch: i32,
    pub isr: Vec<i32>,
}

pub struct Log {
    pub start: i64,
    pub high_watermark: i64,
    /// The batches in the leader's files that end at or after `start`. The newest appends may not be there yet.
    pub batches: Vec<StoredBatch>,
}

pub struct StoredBatch {
    pub base_offset: i64,
    pub last_offset: i64,
    producer_id: i64,
    /// The batch is a transaction marker.
    marker: Option<ControlKind>,
    /// The offsets and the values. Empty for a transaction marker.
    pub records: Vec<(i64, String)>,
}

impl Log {
    /// The offsets and the values from the log start offset on.
    pub fn records(&self) -> impl Iterator<Item = &(i64, String)> {
        self.batches.iter().flat_map(|batch| &batch.records).filter(|(offset, _)| *offset >= self.start)
    }

    /// The number of records from an offset to the high watermark.
    pub fn count_from(&self, from: i64) -> i64 {
        self.records().filter(|(offset, _)| (from..self.high_watermark).contains(offset)).count() as i64
    }

    /// How many of those records belong to aborted transactions.
    pub fn count_aborted_from(&self, from: i64) -> i64 {
        let mut is_aborted = BTreeMap::new();
        let mut count = 0;
        for batch in self.batches.iter().rev() {
            if let Some(marker) = batch.marker {
                is_aborted.insert(batch.producer_id, marker == ControlKind::Abort);
            } else if is_aborted.get(&batch.producer_id) == Some(&true) {
                let offsets = from.max(self.start)..self.high_watermark;
                count += batch.records.iter().filter(|(offset, _)| offsets.contains(offset)).count() as i64;
            }
        }
        count
    }
}

impl Truth {
    /// `screen` only tells which leaders and groups to ask for.
    pub fn read(world: &World, screen: &Screen) -> Self {
        // The requests must not change the run.
        let world = &mut world.clone();
        while world.poll().is_some() {}
        let brokers: Vec<NodeId> = screen.brokers().map(|broker| NodeId(broker.id)).collect();
        let mut truth = Self::default();
        truth.metadata.extend(brokers.iter().filter_map(|broker| read_metadata(world, *broker)));
        for topic in &screen.topics {
            for partition in &topic.partitions {
                let name = (topic.name.to_string(), partition.index);
                let leader = NodeId(partition.leader);
                // A leader that is cut off can still have an earlier topic of this name.
                if read_topic_id(world, leader, &topic.name).is_some_and(|id| id == *topic.id) {
                    truth.logs.extend(read_log(world, leader, &name).map(|log| (name, log)));
                }
            }
        }
        for group in &screen.groups {
            let mut responses: Vec<_> = brokers.iter().filter_map(|it| read_committed(world, *it, &group.id)).collect();
            if responses.len() == 1 {
                truth.committed.insert(group.id.to_string(), responses.remove(0));
            }
        }
        truth
    }
}

fn read_metadata(world: &mut World, broker: NodeId) -> Option<BTreeMap<PartitionName, Leadership>> {
    let response: MetadataResponse = call(world, broker, 12, &calls::metadata(None).request)?;
    let mut partitions = BTreeMap::new();
    for topic in response.topics {
        for partition in topic.partitions {
            let leadership =
                Leadership { leader: partition.leader_id, epoch: partition.leader_epoch, isr: partition.isr_nodes };
            partitions.insert((topic.name.as_ref()?.to_string(), partition.partition_index), leadership);
        }
    }
    Some(partitions)
}

fn read_topic_id(world: &mut World, broker: NodeId, name: &str) -> Option<String> {
    let response: MetadataResponse = call(world, broker, 12, &calls::metadata(None).request)?;
    let topic = response.topics.iter().find(|topic| topic.name.as_deref() == Some(name))?;
    Some(Uuid(topic.topic_id.to_bytes()).to_string())
}

fn read_log(world: &mut World, leader: NodeId, (topic, partition): &PartitionName) -> Option<Log> {
    let mut list_offset = |timestamp| {
        let partitions = [TopicPartition::new(topic, *partition)];
        let request = calls::list_offsets(&partitions, timestamp, Isolation::ReadUncommitted).request;
        let response: ListOffsetsResponse = call(world, leader, 7, &request)?;
        let result = &response.topics[0].partitions[0];
        (result.error_code == 0).then_some(result.offset)
    };
    let mut log = Log { start: list_offset(EARLIEST)?, high_watermark: list_offset(LATEST)?, batches: Vec::new() };
    let disk = world.files_of(leader)?;
    let folder = format!("/{topic}-{partition}/");
    for entry in disk.files().filter(|it| it.file.as_str().contains(&folder) && it.file.as_str().ends_with(".log")) {
        let bytes = disk.read(&ReadRange { file: entry.file, position: 0, len: entry.len }).expect("it is listed");
        for batch in batches(&bytes).map_while(Result::ok).filter(|batch| batch.next_offset() > log.start) {
            let records = batch.records(MAX_DECOMPRESSED).expect("a valid batch");
            let first = records.iter().flatten().next().filter(|_| batch.is_control());
            let marker = first.and_then(|record| ControlKind::of(&record));
            let records = records.iter().flatten().filter(|_| !batch.is_control());
            let text = |value: Option<&[u8]>| String::from_utf8_lossy(value.unwrap_or_default()).into_owned();
            log.batches.push(StoredBatch {
                base_offset: batch.base_offset(),
                last_offset: batch.next_offset() - 1,
                producer_id: batch.producer_id(),
                marker,
                records: records.map(|record| (record.offset, text(record.value))).collect(),
            });
        }
    }
    Some(log)
}

fn read_committed(world: &mut World, broker: NodeId, group: &str) -> Option<BTreeMap<PartitionName, i64>> {
    let response: OffsetFetchResponse = call(world, broker, 6, &calls::fetch_offsets(group, None).request)?;
    let mut offsets = BTreeMap::new();
    for topic in response.topics {
        for partition in topic.partitions {
            offsets.insert((topic.name.to_string(), partition.partition_index), partition.committed_offset);
        }
    }
    (response.error_code == 0).then_some(offsets)
}

/// No time passes. Returns `None` if the broker does not respond at once, for example because it is down.
fn call<R: KafkaResponse>(world: &mut World, broker: NodeId, version: i16, request: &impl KafkaRequest) -> Option<R> {
    let conn = world.connect(broker);
    world.receive(conn, encode_request(0, Some("truth"), version, request).expect("a valid request").body());
    let frame = std::iter::from_fn(|| world.poll()).find_map(|output| match output {
        WorldOutput::Respond { conn: other, frame } if other == conn => Some(frame),
        _ => None,
    })?;
    Some(decode_response(frame.body(), version).expect("a valid response").1)
}
