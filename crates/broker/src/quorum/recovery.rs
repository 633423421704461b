//! Recovers the metadata log, loads it into memory, and builds an image of the cluster from it.

use bytes::Bytes;
use shore_base::WallTime;
use shore_log::storage::{FileEntry, FileName, ReadRange};
use shore_log::{Log, LogConfig, Read, Recovery};
use shore_wire::batch::batches;
use shore_wire::records::metadata::MetadataRecord;

use super::METADATA_TOPIC_ID;
use crate::image::MetadataImage;

/// Opens the metadata log in several steps: Recovering (-> Snapshot) -> Replaying.
#[derive(Clone)]
pub(crate) struct MetadataRecovery {
    snapshots: Vec<(i64, FileName)>,
    base: MetadataReplay,
    stage: Stage,
}

#[derive(Clone, Default)]
enum Stage {
    #[default]
    Done,
    Recovering(Box<Recovery>),
    /// The log no longer has its first records. The snapshot has them.
    Snapshot {
        log: Box<Log>,
        file: FileName,
        end: i64,
    },
    Replaying {
        log: Box<Log>,
        replay: Box<MetadataReplay>,
        /// The ranges of the log that the store is loading.
        loading: Vec<ReadRange>,
    },
}

/// The metadata log after its recovery.
pub(crate) struct RecoveredMetadata {
    pub log: Log,
    /// The state at the end of the log.
    pub image: MetadataImage,
    /// The state before the first record of the log.
    pub base: MetadataReplay,
}

/// The result of [`MetadataRecovery::step`].
pub(crate) enum RecoveryStep {
    Load(Vec<ReadRange>),
    Done(Box<RecoveredMetadata>),
}

/// The read limit for a snapshot. The metadata of a cluster is smaller.
const SNAPSHOT_BYTES: u64 = 256 << 20;

impl MetadataRecovery {
    /// Begins to open the log in `dir`, or creates it. `files` are all files of the node. Removes the records from
    /// `end` on.
    pub fn start(dir: FileName, files: &[FileEntry], end: i64, wall: WallTime) -> Self {
        let log_files: Vec<FileEntry> = files.iter().filter(|entry| entry.file.is_below(&dir)).cloned().collect();
        let snapshot = |entry: &FileEntry| Some((snapshot_end(&dir, &entry.file)?, entry.file.clone()));
        let snapshots = log_files.iter().filter_map(snapshot).collect();
        let stage = if log_files.iter().any(|entry| entry.file.as_str().ends_with(".log")) {
            Stage::Recovering(Box::new(Recovery::truncate(dir, log_config(), 0..end, &log_files, wall)))
        } else {
            let mut log = Log::create(dir, log_config(), wall);
            log.set_topic_id(METADATA_TOPIC_ID);
            Stage::Replaying { log: Box::new(log), replay: Box::default(), loading: Vec::new() }
        };
        Self { snapshots, base: MetadataReplay::default(), stage }
    }

    /// Continues until files must be loaded or the log is open. After a disk error, this can be called again. Fails if
    /// the files are damaged.
    pub fn step(&mut self) -> Result<RecoveryStep, String> {
        loop {
            self.stage = match std::mem::take(&mut self.stage) {
                Stage::Recovering(recovery) => {
                    let reads = recovery.next_reads();
                    if !reads.is_empty() {
                        self.stage = Stage::Recovering(recovery);
                        return Ok(RecoveryStep::Load(reads));
                    }
                    self.begin_replay(recovery.finish().0)?
                }
                Stage::Snapshot { log, file, end } => {
                    let reads = vec![ReadRange { file: file.clone(), position: 0, len: SNAPSHOT_BYTES }];
                    self.stage = Stage::Snapshot { log, file, end };
                    return Ok(RecoveryStep::Load(reads));
                }
                Stage::Replaying { log, mut replay, .. } => match replay.step(&log)? {
                    Some(reads) => {
                        self.stage = Stage::Replaying { log, replay, loading: reads.clone() };
                        return Ok(RecoveryStep::Load(reads));
                    }
                    None => {
                        let (image, base) = (replay.image, std::mem::take(&mut self.base));
                        return Ok(RecoveryStep::Done(Box::new(RecoveredMetadata { log: *log, image, base })));
                    }
                },
                Stage::Done => panic!("the recovery is done"),
            };
        }
    }

    /// Adds the bytes that [`RecoveryStep::Load`] asked for.
    pub fn add_loaded(&mut self, loaded: Vec<Bytes>) -> Result<(), String> {
        self.stage = match std::mem::take(&mut self.stage) {
            Stage::Recovering(mut recovery) => {
                recovery.add_loaded(loaded);
                Stage::Recovering(recovery)
            }
            Stage::Snapshot { log, file, end } => {
                let snapshot = loaded.first().map_or(&[][..], |bytes| bytes);
                self.base = MetadataReplay::from_snapshot(snapshot, end).map_err(|error| format!("{file}: {error}"))?;
                self.replay(log)
            }
            Stage::Replaying { mut log, replay, loading } => {
                log.add_loaded(&loading, &loaded);
                Stage::Replaying { log, replay, loading: Vec::new() }
            }
            Stage::Done => Stage::Done,
        };
        Ok(())
    }

    /// Replays the log from its start, or from the newest snapshot that covers the deleted records.
    fn begin_replay(&self, log: Log) -> Result<Stage, String> {
        let log = Box::new(log);
        // A complete log needs no snapshot. But `kafka-storage.sh format` writes the voters to a snapshot at offset 0.
        let start = log.start_offset();
        let usable_ends = if start == 0 { 0..=0 } else { start..=log.end_offset() };
        match self.snapshots.iter().filter(|(end, _)| usable_ends.contains(end)).max() {
            Some((end, file)) => Ok(Stage::Snapshot { file: file.clone(), end: *end, log }),
            None if start == 0 => Ok(self.replay(log)),
            None => Err(format!(
                "the metadata log starts at offset {start}, but there is no snapshot of the records before it"
            )),
        }
    }

    fn replay(&self, log: Box<Log>) -> Stage {
        Stage::Replaying { log, replay: Box::new(self.base.clone()), loading: Vec::new() }
    }
}

/// The offset before which a snapshot has all records. Its file is `OFFSET-EPOCH.checkpoint`.
fn snapshot_end(directory: &FileName, file: &FileName) -> Option<i64> {
    let (end, epoch) = file.base_name().strip_suffix(".checkpoint")?.split_once('-')?;
    let is_snapshot = file.is_below(directory) && end.len() == 20 && epoch.len() == 10;
    is_snapshot.then(|| end.parse().ok()).flatten()
}

/// The metadata log is kept forever, because this node writes no snapshots.
fn log_config() -> LogConfig {
    LogConfig {
        retention_ms: -1,
        retention_bytes: -1,
        max_message_bytes: super::MAX_BATCH_BYTES,
        ..LogConfig::default()
    }
}

/// Builds an image from the metadata log.
#[derive(Clone, Debug, Default)]
pub(crate) struct MetadataReplay {
    pub image: MetadataImage,
    /// The image contains all records before this offset.
    pub next_offset: i64,
}

const REPLAY_BYTES: usize = 1 << 20;

impl MetadataReplay {
    /// Starts with a snapshot that contains all records before `end`.
    fn from_snapshot(bytes: &[u8], end: i64) -> Result<Self, String> {
        let mut image = MetadataImage::default();
        apply_batches(&mut image, bytes, |image, record| image.apply(&record))?;
        Ok(Self { image, next_offset: end })
    }

    /// Returns the state at the end of a log that is in memory.
    pub fn image_at_end(&self, log: &Log) -> MetadataImage {
        let mut replay = self.clone();
        match replay.step(log) {
            Ok(None) => replay.image,
            Ok(Some(_)) => panic!("the metadata log is never evicted from memory"),
            Err(error) => panic!("{error}"),
        }
    }

    /// Applies records until the end of the log. Returns a part of the log that must be loaded first.
    fn step(&mut self, log: &Log) -> Result<Option<Vec<ReadRange>>, String> {
        while self.next_offset < log.end_offset() {
            match log.read(self.next_offset, log.end_offset(), REPLAY_BYTES, true) {
                Ok(Read::Load(ranges)) => return Ok(Some(ranges)),
                Ok(Read::Ready { slices, next_offset, .. }) if next_offset > self.next_offset => {
                    apply_batches(&mut self.image, &slices.concat(), |image, record| image.apply(&record))?;
                    self.next_offset = next_offset;
                }
                Ok(Read::Ready { .. }) => return Err("the metadata log has a hole".to_owned()),
                Err(error) => return Err(format!("the metadata log: {error:?}")),
            }
        }
        Ok(None)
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
