//! Flips bits in the segments of brokers that are down, and checks invariant 56: a repair never removes the last intact
//! copy of a batch.
//!
//! A batch is flipped only while another broker has an intact copy. So a flip alone makes a correct cluster lose no
//! record, and the other invariants still expect all records.

use std::ops::Range;

use bytes::Bytes;
use shore_base::{NodeId, Random};
use shore_broker::node_directory;
use shore_broker::view::{NodeView, PartitionView};
use shore_log::storage::{FileName, ReadRange, StoreOp};
use shore_sim::World;
use shore_wire::batch::{BATCH_HEADER, BatchView, batches};

use super::in_sync::{Committed, InSyncChecker};
use crate::checker::BrokenInvariant;

/// The positions in a batch at which bits flip. Each range is equally likely.
const FIELDS: [Range<usize>; 7] = [
    0..8,   // base offset
    8..12,  // length
    16..17, // format version
    23..27, // last offset delta
    17..BATCH_HEADER,
    17..usize::MAX,
    LEADER_EPOCH,
];
const LEADER_EPOCH: Range<usize> = 12..16;

#[derive(Default)]
pub(super) struct BitFlips {
    flipped: Vec<FlippedBatch>,
    /// Whether the last intact copy of a batch was lost with a whole replica, which no broker can prevent.
    pub has_allowed_loss: bool,
}

struct FlippedBatch {
    /// The directory of the partition, such as `source-0`.
    partition: String,
    node: NodeId,
    seed: u64,
    offset: i64,
    next_offset: i64,
    intact: Bytes,
    /// The brokers that had an intact copy at the last check.
    holders: Vec<NodeId>,
}

impl BitFlips {
    /// Flips a bit of a committed batch. `seed` chooses the batch and the bit. Returns the batch's offset, or `None` if
    /// there is no suitable batch.
    pub fn flip(
        &mut self,
        world: &mut World,
        (node, brokers): (NodeId, &[NodeId]),
        partition: &str,
        committed: &Committed,
        seed: u64,
    ) -> Option<i64> {
        let random = &mut Random::stream(seed, "bit flip");
        let mut segments = files(world, node, partition);
        segments.retain(|(file, bytes)| file.as_str().ends_with(".log") && !bytes.is_empty());
        let earlier = self.flipped.iter().find(|old| old.partition == partition && old.seed == seed);
        segments.retain(|(_, bytes)| earlier.is_none_or(|old| old.is_in(bytes)));
        let (file, bytes) = segments.get(random.below(segments.len().max(1) as u64) as usize)?;
        // Only intact neighbours show that the base offset of a batch is wrong.
        let conflicts = |old: &FlippedBatch, batch: &BatchView<'_>| {
            let is_neighbour = old.next_offset == batch.base_offset() || old.offset == batch.next_offset();
            let is_flipped = old.offset == batch.base_offset() && earlier.is_none();
            old.partition == partition && (is_flipped || (old.node == node && is_neighbour))
        };
        let mut candidates = Vec::new();
        let mut position = 0;
        for batch in batches(bytes).map_while(Result::ok) {
            if batch.next_offset() <= committed.end && !self.flipped.iter().any(|old| conflicts(old, &batch)) {
                candidates.push((batch.base_offset(), batch.next_offset(), position..position + batch.size()));
            }
            position += batch.size();
        }
        candidates.retain(|(offset, ..)| earlier.is_none_or(|old| old.offset == *offset));
        let (offset, next_offset, range) =
            candidates.get(random.below(candidates.len().max(1) as u64) as usize)?.clone();
        let intact = bytes.slice(range.clone());
        let mut batch = FlippedBatch {
            partition: partition.to_owned(),
            node,
            seed,
            offset,
            next_offset,
            intact,
            holders: Vec::new(),
        };
        batch.holders = batch.find_holders(world, brokers);
        let is_committed = batch.holders.iter().any(|holder| committed.replicas.contains(holder));
        batch.holders.retain(|holder| *holder != node);
        if !is_committed || batch.holders.is_empty() {
            return None;
        }
        let mut damaged = bytes.to_vec();
        let field = FIELDS[random.below(FIELDS.len() as u64) as usize].clone();
        // A wrong leader epoch is sure to be corrected only if both neighbours have the right epoch: see
        // `crates/log/src/recovery/epoch_check.rs`.
        let confirms_epoch = |other: &BatchView<'_>| {
            let is_neighbour = other.next_offset() == offset || other.base_offset() == next_offset;
            let has_same_epoch = other.bytes()[LEADER_EPOCH] == batch.intact[LEADER_EPOCH];
            is_neighbour && has_same_epoch && other.next_offset() <= committed.end
        };
        if field == LEADER_EPOCH && batches(bytes).map_while(Result::ok).filter(confirms_epoch).count() < 2 {
            return None;
        }
        let len = field.end.min(range.len()) - field.start;
        let byte = range.start + field.start + random.below(len as u64) as usize;
        damaged[byte] ^= 1 << random.below(8);
        world.change_files(node, StoreOp::Replace { file: file.clone(), bytes: damaged.into() }).ok()?;
        for old in self.flipped.iter_mut().filter(|old| old.partition == partition && old.offset == offset) {
            old.holders.retain(|holder| *holder != node);
        }
        self.flipped.push(batch);
        Some(offset)
    }

    /// A view has the batch headers as they are in the files, without a check of their checksums.
    pub fn hide_flipped_headers(&self, mut view: NodeView) -> NodeView {
        for flipped in self.flipped.iter().filter(|batch| batch.node == view.node_id) {
            for topic in &mut view.topics {
                let is_flipped =
                    |it: &&mut PartitionView| format!("{}-{}", topic.name, it.partition) == flipped.partition;
                if let Some(log) = topic.partitions.iter_mut().find(is_flipped).and_then(|it| it.log.as_mut()) {
                    log.batches.clear();
                }
            }
        }
        view
    }

    /// Call this periodically, and with `lost_files` right after a broker has lost files by a fault.
    pub fn check(
        &mut self,
        world: &World,
        in_sync: &InSyncChecker,
        brokers: &[NodeId],
        lost_files: Option<NodeId>,
    ) -> Option<BrokenInvariant> {
        for batch in &mut self.flipped {
            let holders = batch.find_holders(world, brokers);
            let before = std::mem::replace(&mut batch.holders, holders);
            if !batch.holders.is_empty() {
                continue;
            }
            // A reassignment deletes the whole directory.
            let is_moved =
                |node| in_sync.was_removed(&batch.partition, node) || files(world, node, &batch.partition).is_empty();
            let is_excused = |node: NodeId| Some(node) == lost_files || is_moved(node);
            if let Some(node) = before.into_iter().find(|node| !is_excused(*node)) {
                let details = format!("broker {node} has removed the batch at {} of {}", batch.offset, batch.partition);
                return Some(("56: a repair never removes the last intact copy of a batch", details));
            }
            self.has_allowed_loss = true;
        }
        None
    }
}

impl FlippedBatch {
    /// Looks in all files of the partition, because a repair may have renamed the segment.
    fn find_holders(&self, world: &World, brokers: &[NodeId]) -> Vec<NodeId> {
        let is_holder = |node: &NodeId| files(world, *node, &self.partition).iter().any(|(_, bytes)| self.is_in(bytes));
        brokers.iter().copied().filter(is_holder).collect()
    }

    fn is_in(&self, bytes: &[u8]) -> bool {
        bytes.windows(self.intact.len()).any(|window| window == self.intact)
    }
}

fn files(world: &World, node: NodeId, partition: &str) -> Vec<(FileName, Bytes)> {
    let store = world.files_of(node).expect("the disk is modelled");
    let read = |file: FileName| {
        let bytes = store.read(&ReadRange { file: file.clone(), position: 0, len: u64::MAX }).expect("it is listed");
        (file, bytes)
    };
    store.list(&node_directory(node).join(partition)).into_iter().map(|entry| read(entry.file)).collect()
}
