//! Completes the tapes with batches that are only on the disks: those from before a node has started, those that its
//! cache has evicted, and those that the log cleaner has written.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::rc::Rc;

use bytes::Bytes;
use shore_base::{Collect, NodeId, Uuid};
use shore_broker::node_directory;
use shore_broker::view::LogView;
use shore_log::storage::{FileName, ReadRange};
use shore_sim::World;
use shore_wire::batch;

use super::screen::topics::MAX_BATCHES;
use super::{Nodes, batch_state};
use crate::message::{Batch, Partition, Screen};

const HOST_BYTES_PER_PARTITION: u64 = 256 << 10;
/// The limit for reads from real disks in one capture. Later captures read the remaining tapes.
const MAX_HOST_BYTES: u64 = 8 << 20;

/// The batches that were read for the last screen, by topic and partition.
#[derive(Default)]
pub struct StoredBatches(BTreeMap<(Rc<str>, i32), (OlderPart, Vec<Batch>)>);

/// Identifies the part of a log before the batches that a screen has. Appends do not change it, but compaction,
/// retention, a restart and another leader do.
#[derive(Clone, Copy, PartialEq)]
struct OlderPart {
    topic_id: Uuid,
    broker: NodeId,
    leader_epoch: i32,
    end_offset: i64,
    bytes: u64,
}

impl StoredBatches {
    /// Adds older batches to the partitions that have few batches in memory.
    pub fn add_to_screen(&mut self, screen: &mut Screen, nodes: &Nodes, world: &World) {
        let mut known = std::mem::take(&mut self.0);
        let mut host_bytes = MAX_HOST_BYTES;
        for topic in screen.topics.iter_mut().filter(|topic| topic.partitions.iter().any(|it| lacks_batches(it))) {
            let topic = Rc::make_mut(topic);
            for partition in topic.partitions.iter_mut().filter(|it| lacks_batches(it)).map(Rc::make_mut) {
                let Some((topic_id, broker, log)) = nodes.find(&topic.name, partition.index) else { continue };
                let bytes_on_tape: u64 = partition.batches.iter().map(|batch| u64::from(batch.bytes)).sum();
                let part = OlderPart {
                    topic_id,
                    broker,
                    leader_epoch: partition.leader_epoch,
                    end_offset: first_offset(partition),
                    bytes: partition.bytes.saturating_sub(bytes_on_tape),
                };
                let name = (topic.name.clone(), partition.index);
                let cached = known.remove(&name).filter(|(old, _)| *old == part).map(|(_, batches)| batches);
                let read = || match world.files_of(broker) {
                    Some(_) => Some(read_from_model(world, &name, log, part)),
                    None => read_from_host(world, partition.index, part, &mut host_bytes),
                };
                let Some(older) = cached.or_else(read) else { continue };
                prepend(partition, &older);
                self.0.insert(name, (part, older));
            }
        }
    }
}

fn lacks_batches(partition: &Partition) -> bool {
    partition.batches.len() < MAX_BATCHES && first_offset(partition) > partition.log_start
}

fn first_offset(partition: &Partition) -> i64 {
    partition.batches.first().map_or(partition.log_end, |batch| batch.base_offset)
}

fn prepend(partition: &mut Partition, older: &[Batch]) {
    let retained = older.iter().filter(|batch| batch.last_offset >= partition.log_start);
    let mut batches: Vec<Batch> = retained.chain(&partition.batches).copied().collect();
    batch_state::resolve(&mut batches, &partition.open_transactions.iter().copied().collect_map());
    batches.drain(..batches.len().saturating_sub(MAX_BATCHES));
    partition.batches = batches;
}

/// A modelled disk can be read even while its broker is down.
fn read_from_model(world: &World, (topic, partition): &(Rc<str>, i32), log: &LogView, part: OlderPart) -> Vec<Batch> {
    let older = log.segments.iter().rev().filter(|segment| segment.base_offset < part.end_offset);
    let segments = older.map_while(|it| read_segment(world, part.broker, topic, *partition, it.base_offset));
    let newest_first = segments.flat_map(|bytes| last_batches(&bytes, part.end_offset).into_iter().rev());
    let mut batches: Vec<Batch> = newest_first.take(MAX_BATCHES).collect();
    batches.reverse();
    batches
}

/// The segments of a real disk can have a gigabyte, so this reads only the end of the part, and at most `budget` bytes.
fn read_from_host(world: &World, partition: i32, part: OlderPart, budget: &mut u64) -> Option<Vec<Batch>> {
    let log = world.node(part.broker)?.log(part.topic_id, partition)?;
    let bytes = part.bytes.min(HOST_BYTES_PER_PARTITION);
    *budget = budget.checked_sub(bytes)?;
    let offsets = part.end_offset - log.start_offset();
    let count = (offsets as f64 * bytes as f64 / part.bytes.max(1) as f64).ceil() as i64;
    let mut batches = Vec::new();
    let is_complete =
        world.read_batches(part.broker, log, part.end_offset - count.min(offsets)..part.end_offset, |it| {
            batches.push(batch_state::stored_batch(it));
            ControlFlow::Continue(())
        });
    batches.drain(..batches.len().saturating_sub(MAX_BATCHES));
    Some(if is_complete { batches } else { Vec::new() })
}

fn last_batches(segment: &Bytes, end_offset: i64) -> Vec<Batch> {
    let batches = batch::batches(segment).map_while(Result::ok).take_while(|batch| batch.base_offset() < end_offset);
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
