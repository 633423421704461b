//! Boots a node: reads its files, or creates them for a new node.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use shore_base::{Collect, Random, Uuid, WallTime};
use shore_log::storage::{FileEntry, FileName, ReadRange, StoreCall, StoreOp, StoreReply, Token};
use shore_log::{CLEANER_OFFSET_CHECKPOINT, HIGH_WATERMARK_CHECKPOINT, OffsetCheckpoint, START_OFFSET_CHECKPOINT};

use crate::controller::bootstrap_checkpoint;
use crate::features::FEATURES;
use crate::image::{MetadataImage, assigned_directory, is_reserved_directory};
use crate::node_config::{NodeConfig, Role};
use crate::quorum::{Election, MetadataRecovery, RecoveredMetadata, RecoveryStep};

/// A node's boot: Listing -> Reading -> Recovering. After a disk error, it retries the current stage's store call.
#[derive(Clone)]
pub(crate) struct Boot {
    node: Arc<NodeConfig>,
    stage: Stage,
    files: Vec<FileEntry>,
    state_files: StateFiles,
}

#[derive(Clone, Default)]
enum Stage {
    #[default]
    Listing,
    Reading,
    /// Opening the metadata log.
    Recovering(Box<MetadataRecovery>),
}

/// The contents of the node's state files: `meta.properties`, `quorum-state`, `.kafka_cleanshutdown` and the offset
/// checkpoints.
#[derive(Clone, Debug, Default)]
struct StateFiles {
    directory_id: Option<Uuid>,
    election: Election,
    clean_epoch: Option<i64>,
    start_offsets: OffsetCheckpoint,
    high_watermarks: OffsetCheckpoint,
    cleaned_offsets: OffsetCheckpoint,
}

/// What the boot needs next.
pub(crate) enum BootStep {
    /// Execute this store call, then call [`Boot::handle_reply`].
    Call(StoreCall),
    Done(Box<Booted>),
}

/// Why a stage failed.
#[derive(Clone, Debug)]
pub(crate) enum BootError {
    /// The store failed. The node retries later.
    Disk(String),
    /// The node must not use these files. The boot ends.
    Refused(String),
}

/// The state that a node starts with.
pub(crate) struct Booted {
    pub metadata: RecoveredMetadata,
    /// The state at the end of the metadata log.
    pub image: MetadataImage,
    pub election: Election,
    pub disk: DiskState,
    /// Writes for a new node, in addition to those of its logs.
    pub ops: Vec<StoreOp>,
}

const META_PROPERTIES: &str = "meta.properties";
/// Exists after a clean shutdown, until the next start.
const CLEAN_SHUTDOWN: &str = ".kafka_cleanshutdown";
const METADATA_DIR: &str = "__cluster_metadata-0";
/// The read limit for a state file. Enough for an offset checkpoint with a hundred thousand partitions.
const MAX_STATE_FILE_BYTES: u64 = 16 << 20;

/// What the boot has read from the disk.
pub(crate) struct DiskState {
    pub directory_id: Uuid,
    /// The topics in the node's own metadata log. That log is synced before a topic's directories are created.
    pub topic_ids: BTreeMap<Arc<str>, Uuid>,
    pub clean_epoch: i64,
    /// The files of each partition directory.
    pub partition_files: BTreeMap<String, Vec<FileEntry>>,
    /// Start offsets of logs that start within a segment.
    pub start_offsets: OffsetCheckpoint,
    /// The last known high watermarks of partitions with several replicas.
    pub high_watermarks: OffsetCheckpoint,
    /// The offset up to which each log is clean.
    pub cleaned_offsets: OffsetCheckpoint,
}

impl Boot {
    pub fn new(node: Arc<NodeConfig>) -> Self {
        Self { node, stage: Stage::Listing, files: Vec::new(), state_files: StateFiles::default() }
    }

    /// Continues until the boot needs the store or is done.
    pub fn step(&mut self, new_token: impl FnOnce() -> Token, wall: WallTime) -> Result<BootStep, BootError> {
        loop {
            let (stage, call) = match std::mem::take(&mut self.stage) {
                Stage::Listing => {
                    (Stage::Listing, StoreCall::List { token: new_token(), directory: self.node.directory.clone() })
                }
                Stage::Reading => {
                    let reads = self.state_file_reads();
                    if reads.is_empty() {
                        self.stage = self.recover_metadata(wall);
                        continue;
                    }
                    (Stage::Reading, StoreCall::Load { token: new_token(), reads })
                }
                Stage::Recovering(mut recovery) => match recovery.step().map_err(BootError::Refused)? {
                    RecoveryStep::Load(reads) => {
                        (Stage::Recovering(recovery), StoreCall::Load { token: new_token(), reads })
                    }
                    RecoveryStep::Done(metadata) => {
                        let booted = self.finish(*metadata, wall).map_err(BootError::Refused)?;
                        return Ok(BootStep::Done(Box::new(booted)));
                    }
                },
            };
            self.stage = stage;
            return Ok(BootStep::Call(call));
        }
    }

    /// Handles the reply to the current stage's store call.
    pub fn handle_reply(&mut self, reply: StoreReply, wall: WallTime) -> Result<(), BootError> {
        let loaded = match reply {
            StoreReply::Listed { result, .. } => {
                self.files = result.map_err(|error| BootError::Disk(error.to_string()))?;
                self.stage = Stage::Reading;
                return Ok(());
            }
            StoreReply::Loaded { result, .. } => result.map_err(|error| BootError::Disk(error.to_string()))?,
            StoreReply::Stored { .. } => unreachable!("a booting node writes nothing"),
        };
        self.stage = match std::mem::take(&mut self.stage) {
            Stage::Listing => unreachable!("the first call lists the files"),
            Stage::Reading => {
                for (read, bytes) in self.state_file_reads().iter().zip(&loaded) {
                    self.state_files.read(read.file.base_name(), bytes, &self.node).map_err(BootError::Refused)?;
                }
                self.recover_metadata(wall)
            }
            Stage::Recovering(mut recovery) => {
                recovery.add_loaded(loaded);
                Stage::Recovering(recovery)
            }
        };
        Ok(())
    }

    /// The reads of the state files that exist.
    fn state_file_reads(&self) -> Vec<ReadRange> {
        let directory = &self.node.directory;
        let candidates = [
            directory.join(META_PROPERTIES),
            directory.join(CLEAN_SHUTDOWN),
            directory.join(METADATA_DIR).join("quorum-state"),
            directory.join(START_OFFSET_CHECKPOINT),
            directory.join(HIGH_WATERMARK_CHECKPOINT),
            directory.join(CLEANER_OFFSET_CHECKPOINT),
        ];
        let existing = candidates.into_iter().filter(|name| self.files.iter().any(|entry| entry.file == *name));
        existing.map(|file| ReadRange { file, position: 0, len: MAX_STATE_FILE_BYTES }).collect()
    }

    fn recover_metadata(&self, wall: WallTime) -> Stage {
        let directory = self.node.directory.join(METADATA_DIR);
        let mut recovery = MetadataRecovery::start(directory, &self.files, i64::MAX, wall);
        recovery.was_closed = self.state_files.clean_epoch.is_some();
        Stage::Recovering(Box::new(recovery))
    }

    fn finish(&self, metadata: RecoveredMetadata, wall: WallTime) -> Result<Booted, String> {
        let mut ops = Vec::new();
        let directory_id = self.state_files.directory_id.unwrap_or_else(|| {
            let id = Uuid::random(&mut Random::stream(self.node.seed, "directory id"));
            let text = format!(
                "#\nnode.id={}\ndirectory.id={id}\nversion=1\ncluster.id={}\n",
                self.node.node_id, self.node.cluster_id
            );
            let file = self.node.directory.join(META_PROPERTIES);
            ops.push(StoreOp::Replace { file, bytes: Bytes::from(text) });
            let file = self.node.directory.join("bootstrap.checkpoint");
            ops.push(StoreOp::Replace { file, bytes: bootstrap_checkpoint(wall) });
            ops.push(StoreOp::Sync { directory: self.node.directory.clone() });
            id
        });
        if self.state_files.clean_epoch.is_some() {
            ops.push(StoreOp::Delete { file: self.node.directory.join(CLEAN_SHUTDOWN) });
        }
        let election =
            self.state_files.election.recover(metadata.log.latest_epoch().unwrap_or(metadata.base.last_epoch))?;
        let image = metadata.base.image_at_end(&metadata.log)?;
        let disk = DiskState {
            directory_id,
            topic_ids: image.topics.iter().map(|(id, topic)| (topic.name.clone(), *id)).collect_map(),
            // Without `meta.properties`, the directory was deleted while the node ran.
            clean_epoch: self.state_files.directory_id.and(self.state_files.clean_epoch).unwrap_or(-1),
            partition_files: self.partition_files(),
            start_offsets: self.state_files.start_offsets.clone(),
            high_watermarks: self.state_files.high_watermarks.clone(),
            cleaned_offsets: self.state_files.cleaned_offsets.clone(),
        };
        check_features(&image)?;
        if self.node.has_role(Role::Controller) && image.has_several_voters() {
            return Err("the quorum has several voters: only a cluster of one node can be opened".to_owned());
        }
        self.check_directories(&image, directory_id)?;
        Ok(Booted { metadata, image, election, disk, ops })
    }

    /// Fails if a replica of this node is assigned to another log directory, because it must not start empty here.
    /// Apache Kafka supports several log directories, but this node has only one.
    fn check_directories(&self, image: &MetadataImage, directory_id: Uuid) -> Result<(), String> {
        // Unless it is the only voter, a node may have fetched its metadata log to a new disk, and can fetch its
        // partitions too.
        if !self.node.has_role(Role::Controller) || self.node.voters().len() > 1 {
            return Ok(());
        }
        for (name, _, topic) in image.named_topics() {
            for partition in &topic.partitions {
                let is_other = |id: &Uuid| *id != directory_id && !is_reserved_directory(*id);
                if let Some(other) = assigned_directory(partition, self.node.node_id.0).filter(is_other) {
                    let number = partition.partition;
                    return Err(format!(
                        "{name}-{number} is in the log directory {other}, but this directory is {directory_id}. If its \
                         meta.properties is lost or damaged, write that file again with directory.id={other}"
                    ));
                }
            }
        }
        Ok(())
    }

    fn partition_files(&self) -> BTreeMap<String, Vec<FileEntry>> {
        let mut found: BTreeMap<String, Vec<FileEntry>> = BTreeMap::new();
        let prefix = format!("{}/", self.node.directory);
        for entry in &self.files {
            let Some((directory, _)) = entry.file.as_str().strip_prefix(&prefix).and_then(|rest| rest.split_once('/'))
            else {
                continue;
            };
            if directory != METADATA_DIR {
                found.entry(directory.to_owned()).or_default().push(entry.clone());
            }
        }
        found
    }
}

/// Refuses a cluster with feature levels that only a newer release supports.
fn check_features(image: &MetadataImage) -> Result<(), String> {
    for (name, &level) in image.features.iter().filter(|(_, level)| **level > 0) {
        let max_level = FEATURES.iter().find(|feature| feature.name == name).map_or(0, |feature| feature.max);
        if level > max_level {
            return Err(format!("the cluster is at {name}={level}; this release supports it up to {max_level}"));
        }
    }
    Ok(())
}

impl StateFiles {
    fn read(&mut self, file: &str, bytes: &[u8], node: &NodeConfig) -> Result<(), String> {
        let text = String::from_utf8_lossy(bytes);
        if file == META_PROPERTIES {
            let property =
                |name: &str| text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('=')).map(str::trim);
            let cluster = node.cluster_id.to_string();
            let id = node.node_id.to_string();
            for (name, expected) in [("cluster.id", &cluster), ("node.id", &id)] {
                if let Some(found) = property(name).filter(|found| found != expected) {
                    let file = node.directory.join(META_PROPERTIES);
                    return Err(format!("{file} has {name}={found}, but this node has {name}={expected}"));
                }
            }
            if let Some(version) = property("version").filter(|version| !["0", "1"].contains(version)) {
                let file = node.directory.join(META_PROPERTIES);
                return Err(format!("{file} has version={version}; this release reads versions 0 and 1"));
            }
            self.directory_id = property("directory.id").and_then(Uuid::parse);
        } else if file == START_OFFSET_CHECKPOINT {
            self.start_offsets = OffsetCheckpoint::decode(bytes).unwrap_or_default();
        } else if file == HIGH_WATERMARK_CHECKPOINT {
            self.high_watermarks = OffsetCheckpoint::decode(bytes).unwrap_or_default();
        } else if file == CLEANER_OFFSET_CHECKPOINT {
            self.cleaned_offsets = OffsetCheckpoint::decode(bytes).unwrap_or_default();
        } else if file == CLEAN_SHUTDOWN {
            self.clean_epoch = Some(json_number(&text, "brokerEpoch").unwrap_or(-1));
        } else {
            let number = |field| json_number(&text, field).and_then(|number| i32::try_from(number).ok());
            let epoch = number("leaderEpoch").unwrap_or(0);
            self.election = Election { epoch, leader: number("leaderId"), voted: number("votedId") };
        }
        Ok(())
    }
}

/// Returns the value of a non-negative integer field in JSON that Kafka has written.
fn json_number(text: &str, field: &str) -> Option<i64> {
    let (_, rest) = text.split_once(&format!("\"{field}\":"))?;
    let digits = rest.trim_start().split(|digit: char| !digit.is_ascii_digit()).next();
    digits.and_then(|digits| digits.parse().ok())
}

/// Records a clean shutdown: the broker has lost no records since it registered with this epoch.
pub(crate) fn clean_shutdown_file(directory: &FileName, epoch: i64) -> StoreOp {
    let text = format!("{{\"version\":0,\"brokerEpoch\":{epoch}}}");
    StoreOp::Replace { file: directory.join(CLEAN_SHUTDOWN), bytes: Bytes::from(text) }
}
