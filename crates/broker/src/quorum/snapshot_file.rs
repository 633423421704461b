//! The file of a snapshot, in Kafka's format: record batches between a header and a footer.

use bytes::Bytes;
use shore_base::WallTime;
use shore_log::storage::FileName;
use shore_wire::batch::{BatchBuilder, BatchOptions, BatchView, ControlKind, batches};
use shore_wire::codec::Writer;
use shore_wire::records::metadata::MetadataRecord;

use super::recovery::{MetadataReplay, apply_batches};

/// Identifies a snapshot of all records before `end_offset`. `epoch` is that of the last record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SnapshotId {
    pub end_offset: i64,
    pub epoch: i32,
}

impl SnapshotId {
    /// The state before the first record. It has a file only if `kafka-storage.sh format` has written one.
    pub const INITIAL: Self = Self { end_offset: 0, epoch: 0 };

    pub fn file(self, directory: &FileName) -> FileName {
        directory.join(&format!("{:020}-{:010}.checkpoint", self.end_offset, self.epoch))
    }

    pub fn parse(name: &str) -> Option<Self> {
        let (end, epoch) = name.strip_suffix(".checkpoint")?.split_once('-')?;
        let is_number = |text: &str, len| text.len() == len && text.bytes().all(|byte| byte.is_ascii_digit());
        if !is_number(end, 20) || !is_number(epoch, 10) {
            return None;
        }
        Some(Self { end_offset: end.parse().ok()?, epoch: epoch.parse().ok()? })
    }
}

/// A batch ends before the record that would make it larger than this. Apache Kafka reads batches of up to 8 MiB.
const BATCH_BYTES: usize = 1 << 20;

/// Encodes a snapshot. `last_timestamp` is that of the last record that it contains.
pub(crate) fn encode_snapshot(
    (epoch, last_timestamp): (i32, i64),
    control_records: &[(ControlKind, Vec<u8>)],
    records: impl Iterator<Item = MetadataRecord>,
    wall: WallTime,
) -> Bytes {
    let mut file = Vec::new();
    let new_batch = |base_offset, control| {
        BatchBuilder::new(BatchOptions { base_offset, leader_epoch: epoch, control, ..BatchOptions::default() })
    };
    let mut header = Writer::new();
    header.i16(0);
    header.i64(last_timestamp);
    header.no_tagged_fields();
    let mut batch = new_batch(0, true);
    batch.append(wall.as_millis(), Some(&ControlKind::SnapshotHeader.key()), Some(header.as_slice()), []);
    for (kind, value) in control_records {
        batch.append(wall.as_millis(), Some(&kind.key()), Some(value), []);
    }
    let mut offset = i64::from(batch.count());
    file.extend_from_slice(&batch.finish());

    let mut values = records.map(|record| record.encode()).peekable();
    while values.peek().is_some() {
        let mut batch = new_batch(offset, false);
        while let Some(value) =
            values.next_if(|value| batch.is_empty() || batch.estimated_size() + value.len() <= BATCH_BYTES)
        {
            batch.append(wall.as_millis(), None, Some(&value), []);
        }
        offset += i64::from(batch.count());
        file.extend_from_slice(&batch.finish());
    }

    let mut footer = Writer::new();
    footer.i16(0);
    footer.no_tagged_fields();
    let mut batch = new_batch(offset, true);
    batch.append(wall.as_millis(), Some(&ControlKind::SnapshotFooter.key()), Some(footer.as_slice()), []);
    file.extend_from_slice(&batch.finish());
    file.into_boxed_slice().into()
}

/// Returns the state in a snapshot.
pub(super) fn decode_snapshot(id: SnapshotId, bytes: &[u8]) -> Result<MetadataReplay, String> {
    let is_intact = batches(bytes).all(|batch| batch.is_ok_and(|batch| batch.crc_matches()));
    let has_footer = batches(bytes).map_while(Result::ok).last().is_some_and(|batch| is_footer(&batch));
    if !is_intact || !(has_footer || id == SnapshotId::INITIAL) {
        return Err("the snapshot is damaged; delete it to start from an older one, or empty the node's directory if \
                    other nodes have its data"
            .to_owned());
    }
    let mut replay = MetadataReplay { next_offset: id.end_offset, last_epoch: id.epoch, ..MetadataReplay::default() };
    apply_batches(&mut replay.image, bytes, |image, record| image.apply(&record))?;
    Ok(replay)
}

fn is_footer(batch: &BatchView<'_>) -> bool {
    let Ok(records) = batch.records(BATCH_BYTES) else { return false };
    batch.is_control()
        && records.iter().flatten().any(|record| ControlKind::of(&record) == Some(ControlKind::SnapshotFooter))
}

/// When a snapshot was written.
pub(super) fn creation_time(bytes: &[u8]) -> Option<WallTime> {
    Some(WallTime::from_millis(batches(bytes).next()?.ok()?.max_timestamp()))
}
