//! The records of a partition as a consumer with `isolation.level=read_committed` reads them.

use std::collections::BTreeMap;
use std::ops::{ControlFlow, Range};

use bytes::Bytes;
use shore_base::NodeId;
use shore_log::Log;
use shore_sim::World;
use shore_wire::batch::ControlKind;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Record {
    pub offset: i64,
    /// In milliseconds.
    pub timestamp: i64,
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
}

const MAX_BYTES: usize = 16 << 20;

/// Reads a node's log. `offsets` must end at the last stable offset.
pub(crate) fn read(world: &World, node: NodeId, log: &Log, offsets: Range<i64>) -> Vec<Record> {
    let mut records = Vec::new();
    // Records of transactions without a marker yet, by producer.
    let mut open: BTreeMap<i64, Vec<Record>> = BTreeMap::new();
    world.read_batches(node, log, offsets.clone(), |batch| {
        let Ok(read) = batch.records(MAX_BYTES) else { return ControlFlow::Continue(()) };
        if batch.is_control() {
            let transaction_records = open.remove(&batch.producer_id()).unwrap_or_default();
            if read.iter().flatten().any(|record| ControlKind::of(&record) == Some(ControlKind::Commit)) {
                records.extend(transaction_records);
            }
            return ControlFlow::Continue(());
        }
        let target = if batch.is_transactional() { open.entry(batch.producer_id()).or_default() } else { &mut records };
        target.extend(read.iter().flatten().map(|record| Record {
            offset: record.offset,
            timestamp: record.timestamp,
            key: record.key.map(Bytes::copy_from_slice),
            value: record.value.map(Bytes::copy_from_slice),
        }));
        ControlFlow::Continue(())
    });
    records.retain(|record| offsets.contains(&record.offset));
    records.sort_by_key(|record| record.offset);
    records
}
