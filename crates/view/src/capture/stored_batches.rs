//! Batches that are only on the disks: those from before the nodes started, and those that the log cleaner has written.
//! A node loads them only when a client fetches them, but the page shows them immediately.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::rc::Rc;

use bytes::Bytes;
use shore_base::{Collect, NodeId, Uuid};
use shore_broker::node_directory;
use shore_log::storage::{FileName, ReadRange};
use shore_sim::World;
use shore_wire::batch;

use super::screen::topics::MAX_BATCHES;
use super::{Nodes, batch_state};
use crate::message::{Batch, Partition, Screen};

const HOST_BYTES_PER_PARTITION: u64 = 256 << 10;
const MAX_HOST_BYTES: u64 = 32 << 20;

/// The last batches of each partition.
#[derive(Clone, Debug, Default)]
pub struct StoredBatches {
    /// By topic and partition.
    batches: BTreeMap<(String, i32), Vec<Batch>>,
}

impl StoredBatches {
    /// Reads the last batches of the partitions that `is_wanted`, unless they are internal.
    pub fn read(&mut self, nodes: &Nodes, world: &World, is_wanted: impl Fn(&str, i32) -> bool) {
        let topics = nodes.metadata().map_or(&[][..], |view| &view.topics);
        let mut host_bytes = MAX_HOST_BYTES;
        for topic in topics.iter().filter(|topic| !topic.is_internal) {
            for partition in topic.partitions.iter().filter(|it| is_wanted(&topic.name, it.partition)) {
                let Some((broker, log)) = nodes.reference_replica(topic, partition) else { continue };
                let index = partition.partition;
                if world.files_of(broker).is_none() {
                    let batches = read_from_host(world, broker, topic.id, index, &mut host_bytes);
                    self.batches.insert((topic.name.to_string(), index), batches.unwrap_or_default());
                    continue;
                }
                let segments = log
                    .segments
                    .iter()
                    .rev()
                    .filter_map(|it| read_segment(world, broker, &topic.name, index, it.base_offset));
                let newest_first = segments.flat_map(|bytes| last_batches(&bytes).into_iter().rev());
                let mut batches: Vec<Batch> = newest_first.take(MAX_BATCHES).collect();
                batches.reverse();
                self.batches.insert((topic.name.to_string(), index), batches);
            }
        }
    }

    /// Adds older batches to partitions that have few batches in memory.
    pub fn add_to_screen(&self, screen: &mut Screen) {
        for topic in &mut screen.topics {
            let name = topic.name.to_string();
            if topic.partitions.iter().any(|partition| self.needs_older_batches(&name, partition)) {
                for partition in &mut Rc::make_mut(topic).partitions {
                    if self.needs_older_batches(&name, partition) {
                        self.prepend_older_batches(&name, Rc::make_mut(partition));
                    }
                }
            }
        }
    }

    fn needs_older_batches(&self, topic: &str, partition: &Partition) -> bool {
        partition.batches.len() < MAX_BATCHES && self.batches.contains_key(&(topic.to_owned(), partition.index))
    }

    fn prepend_older_batches(&self, topic: &str, partition: &mut Partition) {
        let Some(old) = self.batches.get(&(topic.to_owned(), partition.index)) else { return };
        let first = partition.batches.first().map_or(partition.log_end, |batch| batch.base_offset);
        let older =
            old.iter().copied().filter(|batch| batch.last_offset < first && batch.base_offset >= partition.log_start);
        let mut batches: Vec<Batch> = older.collect();
        batches.append(&mut partition.batches);
        batch_state::resolve(&mut batches, &partition.open_transactions.iter().copied().collect_map());
        batches.drain(..batches.len().saturating_sub(MAX_BATCHES));
        partition.batches = batches;
    }

    /// Removes the batches of a deleted topic, because a new topic may reuse its name.
    pub fn remove_topic(&mut self, topic: &str) {
        self.batches.retain(|(name, _), _| name != topic);
    }
}

/// The segments of a real disk can have a gigabyte, so this reads only the end of the log, and at most `budget` bytes.
fn read_from_host(world: &World, broker: NodeId, topic: Uuid, partition: i32, budget: &mut u64) -> Option<Vec<Batch>> {
    let log = world.node(broker)?.log(topic, partition)?;
    let bytes = log.size_bytes().min(HOST_BYTES_PER_PARTITION);
    *budget = budget.checked_sub(bytes)?;
    let offsets = log.end_offset() - log.start_offset();
    let count = (offsets as f64 * bytes as f64 / log.size_bytes().max(1) as f64).ceil() as i64;
    let mut batches = Vec::new();
    world.read_batches(broker, log, log.end_offset() - count.min(offsets)..log.end_offset(), |batch| {
        batches.push(batch_state::stored_batch(batch));
        ControlFlow::Continue(())
    });
    batches.drain(..batches.len().saturating_sub(MAX_BATCHES));
    Some(batches)
}

fn last_batches(segment: &Bytes) -> Vec<Batch> {
    let batches = batch::batches(segment).map_while(Result::ok);
    let mut batches: Vec<Batch> = batches.map(|view| batch_state::stored_batch(&view)).collect();
    batches.drain(..batches.len().saturating_sub(MAX_BATCHES));
    batches
}

/// The records of a segment, from the disk of a broker.
pub fn read_segment(world: &World, broker: NodeId, topic: &str, partition: i32, base_offset: i64) -> Option<Bytes> {
    let file = segment_file(broker, topic, partition, base_offset);
    world.files_of(broker)?.read(&ReadRange { file, position: 0, len: u64::MAX }).ok()
}

fn segment_file(broker: NodeId, topic: &str, partition: i32, base_offset: i64) -> FileName {
    node_directory(broker).join(&format!("{topic}-{partition}/{base_offset:020}.log"))
}
