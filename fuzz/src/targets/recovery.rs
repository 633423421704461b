//! Opens a log with damaged files. The log must open, can be read or reports that it is corrupt, and accepts a batch.
//! When it opens again, it has the same offsets and needs no repair.
//!
//! The first byte is the log's start offset in the disk's checkpoint. Then come the files: a byte for the kind and the
//! base offset, two bytes for the length, and the content.

use bytes::Bytes;
use shore_base::WallTime;
use shore_log::memory::MemoryStore;
use shore_log::storage::{FileName, StoreCall, StoreOp, StoreReply, Token};
use shore_log::{Log, LogConfig, Lookup, Origin, Read, Recovery, RecoveryReport};
use shore_wire::batch::{BatchBuilder, BatchOptions};
use shore_wire::checksum::crc32c;

const NOW: WallTime = WallTime::from_millis(1_700_000_000_000);
/// More store calls than any of the logs needs.
const MAX_CALLS: usize = 10_000;

pub fn run(bytes: &[u8]) {
    let Some((&start, files)) = bytes.split_first() else { return };
    let mut store = MemoryStore::new();
    write_files(files, &mut store);
    let (mut log, _) = open(&mut store, i64::from(start));
    read(&mut log, &mut store);
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.append(NOW.as_millis(), None, Some(b"after"), std::iter::empty());
    let end = log.end_offset();
    let origin = Origin::Client { leader_epoch: log.latest_epoch().unwrap_or(0), guard: None };
    if let Ok(appended) = log.append(&builder.finish(), origin, NOW) {
        assert_eq!((appended.base_offset, log.end_offset()), (end, end + 1));
        flush(&mut log, &mut store);
    }
    let (reopened, report) = open(&mut store, log.start_offset());
    // A log that lacks its first segments reports that once. Later, it may start at the first one that it has.
    let first_segment = log.segments().next().map_or(0, |segment| segment.base_offset);
    assert!([log.start_offset(), first_segment.max(log.start_offset())].contains(&reopened.start_offset()));
    assert_eq!(reopened.end_offset(), log.end_offset());
    assert_eq!((report.truncated_bytes, report.truncated_segments), (0, 0));
}

fn directory() -> FileName {
    FileName::from("n1/d0/orders-0")
}

fn write_files(mut bytes: &[u8], store: &mut MemoryStore) {
    while let Some((&[kind, high, low], rest)) = bytes.split_first_chunk() {
        let (content, rest) = rest.split_at(rest.len().min(usize::from(u16::from_be_bytes([high, low]))));
        bytes = rest;
        let offset = i64::from(kind >> 4) * 7;
        let mut content = content.to_vec();
        // Half of the batches and snapshots get valid checksums, which fuzzing would not find.
        let name = match kind & 7 {
            0 => format!("{offset:020}.log"),
            1 => fix_batch_checksums(&mut content, format!("{offset:020}.log")),
            2 => format!("{offset:020}.index"),
            3 => format!("{offset:020}.timeindex"),
            4 => format!("{offset:020}.txnindex"),
            5 => fix_snapshot_checksum(&mut content, format!("{offset:020}.snapshot")),
            6 => "leader-epoch-checkpoint".to_owned(),
            _ => "partition.metadata".to_owned(),
        };
        // Interrupted compactions and deletions leave files with these suffixes.
        let state = if kind & 8 == 0 { "" } else { [".swap", ".cleaned", ".deleted"][usize::from(kind >> 4) % 3] };
        let file = directory().join(&format!("{name}{state}"));
        store.apply(StoreOp::Replace { file, bytes: content.into() }).expect("a store in memory does not fail");
    }
}

fn fix_batch_checksums(content: &mut [u8], name: String) -> String {
    let mut at = 0;
    while let Some(head) = content.get(at..at + 12) {
        let length = u32::from_be_bytes([head[8], head[9], head[10], head[11]]) as usize;
        let Some(batch) = content.get_mut(at..).and_then(|rest| rest.get_mut(..12usize.saturating_add(length))) else {
            break;
        };
        if batch.len() < 61 {
            break;
        }
        let crc = crc32c(&batch[21..]);
        batch[17..21].copy_from_slice(&crc.to_be_bytes());
        at += batch.len();
    }
    name
}

fn fix_snapshot_checksum(content: &mut [u8], name: String) -> String {
    if let Some((head, body)) = content.split_at_mut_checked(6) {
        head[2..].copy_from_slice(&crc32c(body).to_be_bytes());
    }
    name
}

fn open(store: &mut MemoryStore, start_offset: i64) -> (Log, RecoveryReport) {
    let config = LogConfig { segment_bytes: 1 << 20, ..LogConfig::default() };
    let files = store.list(&directory());
    let mut recovery = Recovery::start(directory(), config, start_offset, &files, NOW);
    for _ in 0..MAX_CALLS {
        let reads = recovery.next_reads();
        if reads.is_empty() {
            let (mut log, report) = recovery.finish();
            flush(&mut log, store);
            return (log, report);
        }
        let StoreReply::Loaded { result, .. } = store.execute(StoreCall::Load { token: Token(0), reads }) else {
            unreachable!("the reply to a load has its result")
        };
        recovery.add_loaded(result.expect("the files exist"));
    }
    panic!("recovery never ends");
}

fn flush(log: &mut Log, store: &mut MemoryStore) {
    let end = log.end_offset();
    for op in log.take_ops() {
        store.apply(op).expect("a store in memory does not fail");
    }
    log.mark_stored(end);
}

fn read(log: &mut Log, store: &mut MemoryStore) {
    let mut from = log.start_offset();
    let end = log.end_offset();
    for _ in 0..MAX_CALLS {
        match log.read(from, end, 4_096, true) {
            Ok(Read::Ready { next_offset, .. }) if next_offset > from && next_offset < end => from = next_offset,
            Ok(Read::Load(reads)) => load(log, store, reads),
            Ok(Read::Ready { .. }) | Err(_) => break,
        }
    }
    log.aborted_transactions(log.start_offset(), end);
    for _ in 0..MAX_CALLS {
        match log.offset_for_timestamp(0).or_else(|_| log.max_timestamp()) {
            Ok(Lookup::Load(reads)) => load(log, store, reads),
            _ => return,
        }
    }
    panic!("the lookup never ends");
}

fn load(log: &mut Log, store: &mut MemoryStore, reads: Vec<shore_log::storage::ReadRange>) {
    let bytes: Vec<Bytes> = reads.iter().map(|range| store.read(range).unwrap_or_default()).collect();
    log.add_loaded(&reads, &bytes);
}
