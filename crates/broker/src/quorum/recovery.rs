//! Recovers the metadata log, loads it into memory from its latest snapshot on, and builds an image of the cluster.

use bytes::Bytes;
use shore_base::{Instant, WallTime};
use shore_log::storage::{FileEntry, FileName, ReadRange, StoreOp};
use shore_log::{EPOCHS_FILE, Expected, Log, LogConfig, Read, Recovery};
use shore_wire::batch::batches;
use shore_wire::records::metadata::MetadataRecord;

use super::snapshot_file::{SnapshotId, creation_time, decode_snapshot};
use super::snapshots::Snapshot;
use super::{METADATA_TOPIC_ID, READ_BYTES};
use crate::image::MetadataImage;

/// Opens the metadata log in several steps: (Snapshot ->) Recovering -> Loading.
#[derive(Clone)]
pub(crate) struct MetadataRecovery {
    directory: FileName,
    files: Vec<FileEntry>,
    /// The records from this offset on are removed.
    end: i64,
    wall: WallTime,
    /// Whether the node was shut down cleanly, so that a short log means damage.
    pub was_closed: bool,
    latest: SnapshotId,
    /// The contents of the latest snapshot.
    bytes: Bytes,
    stage: Stage,
}

#[derive(Clone, Default)]
enum Stage {
    #[default]
    Done,
    /// Loading the latest snapshot.
    Snapshot(ReadRange),
    Recovering(Box<Recovery>),
    /// Loading the log, which is in memory before `next_offset`. The store is loading `ranges`.
    Loading {
        log: Box<Log>,
        next_offset: i64,
        ranges: Vec<ReadRange>,
    },
}

/// The metadata log after its recovery.
pub(crate) struct RecoveredMetadata {
    pub log: Log,
    /// The state in the latest snapshot.
    pub base: MetadataReplay,
    /// Oldest first.
    pub snapshots: Vec<Snapshot>,
    /// Ops that must precede those of the log.
    pub ops: Vec<StoreOp>,
}

/// The result of [`MetadataRecovery::step`].
pub(crate) enum RecoveryStep {
    Load(Vec<ReadRange>),
    Done(Box<RecoveredMetadata>),
}

impl MetadataRecovery {
    /// Begins to open the log in `directory`, or creates it. `files` are all files of the node. Removes the records
    /// from `end` on.
    pub fn start(directory: FileName, files: &[FileEntry], end: i64, wall: WallTime) -> Self {
        let files = files.iter().filter(|entry| entry.file.is_below(&directory)).cloned().collect();
        let latest = SnapshotId::INITIAL;
        let bytes = Bytes::new();
        let mut recovery = Self { directory, files, end, wall, was_closed: false, latest, bytes, stage: Stage::Done };
        recovery.stage = match recovery.snapshot_files().max() {
            Some((id, len)) => {
                recovery.latest = id;
                Stage::Snapshot(ReadRange { file: id.file(&recovery.directory), position: 0, len })
            }
            None => recovery.recover_log(),
        };
        recovery
    }

    /// The ids and sizes of the snapshots, oldest first.
    fn snapshot_files(&self) -> impl Iterator<Item = (SnapshotId, u64)> + use<'_> {
        self.files.iter().filter_map(|entry| Some((SnapshotId::parse(entry.file.base_name())?, entry.len)))
    }

    fn recover_log(&self) -> Stage {
        // A wrong epoch could win an election. The checkpoint cannot be verified, so it is rebuilt from the batches.
        let files: Vec<FileEntry> =
            self.files.iter().filter(|entry| entry.file.base_name() != EPOCHS_FILE).cloned().collect();
        let recovery = Recovery::truncate(self.directory.clone(), log_config(), 0..self.end, &files, self.wall);
        Stage::Recovering(Box::new(recovery))
    }

    /// Continues until files must be loaded or the log is open. After a disk error, this can be called again. Fails if
    /// the files are damaged.
    pub(crate) fn step(&mut self) -> Result<RecoveryStep, String> {
        loop {
            self.stage = match std::mem::take(&mut self.stage) {
                Stage::Snapshot(range) => {
                    self.stage = Stage::Snapshot(range.clone());
                    return Ok(RecoveryStep::Load(vec![range]));
                }
                Stage::Recovering(_) if !self.files.iter().any(|entry| is_segment(&entry.file)) => {
                    return self.finish_with_new_log();
                }
                Stage::Recovering(recovery) => {
                    let reads = recovery.next_reads();
                    if !reads.is_empty() {
                        self.stage = Stage::Recovering(recovery);
                        return Ok(RecoveryStep::Load(reads));
                    }
                    let expected = Expected { was_closed: self.was_closed, ..Expected::default() };
                    let (log, report) = recovery.expecting(expected).finish();
                    if let Some(offset) = report.untrusted_from.or(report.corrected_epoch) {
                        return Err(damage(&log, offset));
                    }
                    // Metadata records contain no batches, so later valid batches rule out an interrupted write.
                    if report.removed_later_batches {
                        return Err(damage(&log, log.end_offset()));
                    }
                    if !self.continues_snapshot(&log)? {
                        return self.finish_with_new_log();
                    }
                    // A read begins at an index entry, which can be anywhere before its offset in the same segment.
                    let bases = log.segments().map(|segment| segment.base_offset);
                    let next_offset = bases.filter(|&base| base <= self.latest.end_offset).max().unwrap_or(0);
                    Stage::Loading { log: Box::new(log), next_offset, ranges: Vec::new() }
                }
                Stage::Loading { log, next_offset, .. } if next_offset >= log.end_offset() => {
                    return self.finish(*log, Vec::new());
                }
                Stage::Loading { log, next_offset: from, .. } => match log.read(from, i64::MAX, READ_BYTES, true) {
                    Ok(Read::Load(ranges)) => {
                        self.stage = Stage::Loading { log, next_offset: from, ranges: ranges.clone() };
                        return Ok(RecoveryStep::Load(ranges));
                    }
                    Ok(Read::Ready { next_offset, .. }) if next_offset > from => {
                        Stage::Loading { log, next_offset, ranges: Vec::new() }
                    }
                    Ok(Read::Ready { .. }) | Err(_) => return Err(damage(&log, from)),
                },
                Stage::Done => panic!("the recovery is done"),
            };
        }
    }

    /// Adds the bytes that [`RecoveryStep::Load`] asked for.
    pub fn add_loaded(&mut self, loaded: Vec<Bytes>) {
        match &mut self.stage {
            Stage::Snapshot(_) => {
                self.bytes = loaded.into_iter().next().unwrap_or_default();
                self.stage = self.recover_log();
            }
            Stage::Recovering(recovery) => recovery.add_loaded(loaded),
            Stage::Loading { log, ranges, .. } => log.add_loaded(&std::mem::take(ranges), &loaded),
            Stage::Done => {}
        }
    }

    /// Whether the log begins at the end of the latest snapshot, or has the snapshot's last record. Otherwise the
    /// snapshot comes from a leader, or a power loss has taken the end of the log.
    fn continues_snapshot(&self, log: &Log) -> Result<bool, String> {
        let SnapshotId { end_offset, epoch } = self.latest;
        let start = log.start_offset();
        if start > end_offset {
            return Err(format!(
                "the metadata log starts at offset {start}, but there is no snapshot of the records before it"
            ));
        }
        Ok(end_offset <= log.end_offset() && log.epoch_at(end_offset - 1).is_none_or(|found| found == epoch))
    }

    /// Replaces the log by an empty one that begins at the end of the latest snapshot.
    fn finish_with_new_log(&self) -> Result<RecoveryStep, String> {
        let is_kept =
            |name: &str| ["quorum-state", "partition.metadata"].contains(&name) || SnapshotId::parse(name).is_some();
        let old_files = self.files.iter().map(|entry| &entry.file).filter(|file| !is_kept(file.base_name()));
        let (segments, others): (Vec<_>, Vec<_>) = old_files.partition(|file| is_segment(file));
        let delete = |file: &FileName| StoreOp::Delete { file: file.clone() };
        let sync = StoreOp::Sync { directory: self.directory.clone() };
        // After a power loss, what remains must be a prefix of the old log, which the next recovery replaces too.
        let mut ops: Vec<StoreOp> = segments.into_iter().rev().flat_map(|file| [delete(file), sync.clone()]).collect();
        if !others.is_empty() {
            ops.extend(others.into_iter().map(delete).chain([sync]));
        }
        let mut log = Log::create_at(self.directory.clone(), log_config(), self.latest.end_offset, self.wall);
        log.set_topic_id(METADATA_TOPIC_ID);
        self.finish(log, ops)
    }

    fn finish(&self, log: Log, mut ops: Vec<StoreOp>) -> Result<RecoveryStep, String> {
        let file = self.latest.file(&self.directory);
        let base = decode_snapshot(self.latest, &self.bytes).map_err(|error| format!("{file}: {error}"))?;
        let mut found: Vec<(SnapshotId, u64)> = self.snapshot_files().collect();
        if log.start_offset() == 0 && found.first().is_none_or(|(id, _)| *id != SnapshotId::INITIAL) {
            found.insert(0, (SnapshotId::INITIAL, 0));
        }
        let stale = found.extract_if(.., |(id, _)| id.end_offset < log.start_offset());
        ops.extend(stale.map(|(id, _)| StoreOp::Delete { file: id.file(&self.directory) }));
        let snapshot = |(id, size)| Snapshot {
            id,
            size,
            bytes: (id == self.latest).then(|| self.bytes.clone()),
            // The older snapshots are not read. This is the latest time at which they can have been written.
            created_at: creation_time(&self.bytes).unwrap_or(self.wall),
            stored_at: Instant::ZERO,
            applied_bytes: 0,
        };
        let snapshots = found.into_iter().map(snapshot).collect();
        Ok(RecoveryStep::Done(Box::new(RecoveredMetadata { log, base, snapshots, ops })))
    }
}

fn is_segment(file: &FileName) -> bool {
    file.as_str().ends_with(".log")
}

fn damage(log: &Log, offset: i64) -> String {
    format!(
        "{} is damaged at offset {offset}; restore this directory, or delete it if a majority of the controllers has an intact copy",
        log.directory()
    )
}

/// The config of the metadata log. It has no retention, because snapshots decide which records are deleted.
pub(super) fn log_config() -> LogConfig {
    LogConfig {
        retention_ms: -1,
        retention_bytes: -1,
        max_message_bytes: super::MAX_BATCH_BYTES,
        ..LogConfig::default()
    }
}

/// Builds an image from a snapshot and the log after it.
#[derive(Clone, Debug, Default)]
pub(crate) struct MetadataReplay {
    pub image: MetadataImage,
    /// The image contains all records before this offset.
    pub next_offset: i64,
    /// The epoch and the timestamp of the last of these records.
    pub last_epoch: i32,
    pub last_timestamp: i64,
    /// The size of the batches that were applied from the log.
    pub applied_bytes: u64,
}

impl MetadataReplay {
    /// Returns the state at the end of a log.
    pub(crate) fn image_at_end(&self, log: &Log) -> Result<MetadataImage, String> {
        let mut replay = self.clone();
        replay.advance(log, log.end_offset())?;
        Ok(replay.image)
    }

    /// Applies the records before `end`, which are in memory.
    pub(super) fn advance(&mut self, log: &Log, end: i64) -> Result<(), String> {
        while self.next_offset < end {
            let bytes = match log.read(self.next_offset, end, READ_BYTES, true) {
                Ok(Read::Ready { slices, .. }) if !slices.is_empty() => slices.concat(),
                Ok(Read::Load(_)) => panic!("the metadata log is in memory from its latest snapshot on"),
                Ok(Read::Ready { .. }) | Err(_) => return Err(damage(log, self.next_offset)),
            };
            for batch in batches(&bytes).map_while(Result::ok) {
                // The checksum covers neither the offset nor the epoch. Each epoch begins with a control batch.
                let may_begin_epoch = self.next_offset == 0 || batch.is_control();
                let has_valid_epoch = batch.leader_epoch() == self.last_epoch
                    || (may_begin_epoch && batch.leader_epoch() > self.last_epoch);
                if batch.base_offset() != self.next_offset || !has_valid_epoch {
                    return Err(damage(log, self.next_offset));
                }
                self.next_offset = batch.next_offset();
                self.last_epoch = batch.leader_epoch();
                self.last_timestamp = batch.max_timestamp();
            }
            apply_batches(&mut self.image, &bytes, |image, record| image.apply(&record))?;
            self.applied_bytes += bytes.len() as u64;
        }
        Ok(())
    }
}

/// Applies batches of records, and returns the offset after them. `apply` applies a metadata record.
/// Fails at a record that this release cannot read: without it, the image would be wrong.
pub(crate) fn apply_batches(
    image: &mut MetadataImage,
    bytes: &[u8],
    mut apply: impl FnMut(&mut MetadataImage, MetadataRecord),
) -> Result<Option<i64>, String> {
    const MAX_RECORDS_BYTES: usize = 64 << 20;
    let mut next_offset = None;
    for batch in batches(bytes) {
        let batch = batch.map_err(|error| format!("a batch of the metadata log: {error}"))?;
        next_offset = Some(batch.next_offset());
        let records =
            batch.records(MAX_RECORDS_BYTES).map_err(|error| format!("records of the metadata log: {error}"))?;
        for record in &records {
            let record = record.map_err(|error| format!("a record of the metadata log: {error}"))?;
            if batch.is_control() {
                image.apply_control(&record);
                continue;
            }
            let decoded = MetadataRecord::decode(record.value.unwrap_or_default()).map_err(|error| {
                format!(
                    "cannot apply the metadata record at offset {} ({error}); use a cluster of Apache Kafka 4.3 or \
                     older without ACLs, SCRAM credentials and delegation tokens",
                    record.offset
                )
            })?;
            apply(image, decoded);
        }
    }
    Ok(next_offset)
}
