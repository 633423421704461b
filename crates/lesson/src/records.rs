//! The records of a partition as a consumer with `isolation.level=read_committed` reads them.

use std::borrow::Cow;
use std::collections::BTreeMap;

use bytes::Bytes;
use shore_log::storage::ReadRange;
use shore_log::{Log, Read};
use shore_wire::batch::{ControlKind, batches};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Record {
    pub offset: i64,
    /// In milliseconds.
    pub timestamp: i64,
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
    pub batch_crc: u32,
}

const MAX_BYTES: usize = 16 << 20;

/// Reads a partition from `start` to its last stable offset. `load` reads the files of the log, for records that are
/// not in memory: a node that has restarted has none.
pub(crate) fn read(
    log: &Log,
    load: impl Fn(&ReadRange) -> Option<Bytes>,
    start: i64,
    last_stable_offset: i64,
) -> Vec<Record> {
    let mut records = Vec::new();
    // Records of transactions without a marker yet, by producer.
    let mut open: BTreeMap<i64, Vec<Record>> = BTreeMap::new();
    let mut log = Cow::Borrowed(log);
    let (mut next, mut loaded) = (start, Vec::new());
    while next < last_stable_offset {
        let slices = match log.read(next, last_stable_offset, MAX_BYTES, true) {
            Ok(Read::Ready { slices, next_offset, .. }) if next_offset > next => {
                next = next_offset;
                slices
            }
            // The guard prevents an endless loop on a corrupt file.
            Ok(Read::Load(ranges)) if ranges != loaded => {
                let Some(bytes) = ranges.iter().map(&load).collect::<Option<Vec<_>>>() else { break };
                log.to_mut().add_loaded(&ranges, &bytes);
                loaded = ranges;
                continue;
            }
            _ => break,
        };
        for batch in batches(&slices.concat()).flatten() {
            let Ok(read) = batch.records(MAX_BYTES) else { continue };
            if batch.is_control() {
                let transaction_records = open.remove(&batch.producer_id()).unwrap_or_default();
                if read.iter().flatten().any(|record| ControlKind::of(&record) == Some(ControlKind::Commit)) {
                    records.extend(transaction_records);
                }
                continue;
            }
            let target =
                if batch.is_transactional() { open.entry(batch.producer_id()).or_default() } else { &mut records };
            target.extend(read.iter().flatten().map(|record| Record {
                offset: record.offset,
                timestamp: record.timestamp,
                batch_crc: batch.crc(),
                key: record.key.map(Bytes::copy_from_slice),
                value: record.value.map(Bytes::copy_from_slice),
            }));
        }
    }
    records.retain(|record| record.offset >= start);
    records.sort_by_key(|record| record.offset);
    records
}
