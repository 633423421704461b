//! Reads record batches. If their records can be read, a new batch with the same records must read the same.

use shore_wire::batch::{BatchBuilder, BatchOptions, BatchView, Record, batches, patch, set_log_append_time};
use shore_wire::compress::Codec;

/// The size limit for decompression.
const MAX_BYTES: usize = 1 << 20;

pub fn run(bytes: &[u8]) {
    for batch in batches(bytes) {
        let Ok(batch) = batch else { return };
        let Ok(records) = batch.records(MAX_BYTES) else { continue };
        let Ok(records) = records.iter().collect::<Result<Vec<_>, _>>() else { continue };
        rebuild(&records);
        change_header(batch);
    }
}

/// Writes the records to new batches. Offsets are not compared, because those of an untrusted batch may not ascend.
fn rebuild(records: &[Record<'_>]) {
    for codec in [Codec::None, Codec::Lz4] {
        let mut builder = BatchBuilder::new(BatchOptions { codec, ..BatchOptions::default() });
        for record in records {
            builder.append(record.timestamp, record.key, record.value, record.headers);
        }
        let bytes = builder.finish();
        let batch = BatchView::parse(&bytes).expect("the new batch is valid");
        assert!(batch.crc_matches());
        let rebuilt = batch.records(usize::MAX).expect("the new batch has records");
        let rebuilt: Vec<_> = rebuilt.iter().map(|record| record.expect("the new records are valid")).collect();
        assert_eq!(rebuilt.len(), records.len());
        for (rebuilt, record) in rebuilt.iter().zip(records) {
            assert_eq!((rebuilt.timestamp, rebuilt.key, rebuilt.value), (record.timestamp, record.key, record.value));
            assert!(rebuilt.headers.eq(record.headers));
        }
    }
}

/// Changes the header fields that a broker changes.
fn change_header(batch: BatchView<'_>) {
    let mut bytes = batch.bytes().to_vec();
    patch(&mut bytes, 5, 6);
    let patched = BatchView::parse(&bytes).expect("the batch stays valid");
    assert_eq!((patched.base_offset(), patched.leader_epoch(), patched.crc()), (5, 6, batch.crc()));
    set_log_append_time(&mut bytes, 7);
    let stamped = BatchView::parse(&bytes).expect("the batch stays valid");
    assert!(stamped.crc_matches() && stamped.max_timestamp() == 7);
}
