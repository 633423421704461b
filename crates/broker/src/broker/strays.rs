//! Deletes the directories of partitions that were deleted or moved away while the broker was down.
//!
//! If the metadata log was lost or restored from a backup, such a directory can have the only copy of its records, and
//! its name can belong to another topic by now. So only its topic id and its leader epoch can prove that it is no longer
//! needed.

use std::collections::BTreeMap;

use bytes::Bytes;
use shore_base::Uuid;
use shore_log::storage::{FileEntry, FileName, ReadRange, StoreOp};
use shore_log::{EPOCHS_FILE, EpochCache, METADATA_FILE, kept_files_among, parse_topic_id};

use super::{Broker, BrokerOutput, LoadFor};
use crate::replica::directory_name;

const MAX_FILE_NAME_BYTES: usize = 255;

/// What the files of a directory say about its partition.
struct Identity {
    topic_id: Option<Uuid>,
    leader_epoch: Option<i32>,
}

impl Broker {
    /// Called once the broker has opened its partitions.
    pub(super) fn check_stray_directories(&mut self) {
        let mut names = Vec::new();
        let mut reads = Vec::new();
        for name in self.unopened.keys().cloned().collect::<Vec<_>>() {
            if is_being_deleted(&name) {
                self.delete_stray_directory(&name);
            } else if parse_directory_name(&name).is_none() {
                self.log_line(format!("ignoring the directory {name}: it is not a partition"));
                self.unopened.remove(&name);
            } else {
                let files = self.unopened[&name].iter().filter(|entry| is_identity_file(entry));
                reads.extend(files.map(|entry| ReadRange { file: entry.file.clone(), position: 0, len: entry.len }));
                names.push(name);
            }
        }
        if reads.is_empty() {
            self.handle_stray_load(&names, &[], Ok(Vec::new()));
        } else {
            self.load(LoadFor::StrayDirectories { names, ranges: reads.clone() }, reads);
        }
    }

    /// Handles the contents of the files that identify these directories.
    pub(super) fn handle_stray_load(
        &mut self,
        names: &[String],
        ranges: &[ReadRange],
        result: Result<Vec<Bytes>, String>,
    ) {
        let loaded: BTreeMap<&FileName, Bytes> = match result {
            Ok(loaded) => ranges.iter().map(|range| &range.file).zip(loaded).collect(),
            Err(error) => {
                return self.log_line(format!("cannot check which directories are no longer needed: {error}"));
            }
        };
        // A deferred load completes without bytes.
        if loaded.len() < ranges.len() {
            return self.check_stray_directories();
        }
        for name in names {
            let contents = |file: &str| loaded.get(&self.node.directory.join(name).join(file));
            let identity = Identity {
                topic_id: contents(METADATA_FILE).and_then(|bytes| parse_topic_id(bytes)),
                leader_epoch: contents(EPOCHS_FILE).and_then(|bytes| EpochCache::decode(bytes)?.latest()),
            };
            self.handle_stray_directory(name, identity);
        }
    }

    fn handle_stray_directory(&mut self, name: &str, Identity { topic_id, leader_epoch }: Identity) {
        // A reassignment may have brought the partition back meanwhile.
        let (Some(files), Some((topic, number))) = (self.unopened.get(name), parse_directory_name(name)) else {
            return;
        };
        let is_deleted = topic_id.is_some_and(|id| self.deleted_topics.contains(&id));
        if is_deleted || files.iter().all(is_of_empty_log) {
            return self.delete_stray_directory(name);
        }
        // A backup of a partition has the id of an existing topic too, but another name.
        let current_id = self.image.topic_id(topic);
        let record = topic_id.filter(|_| topic_id == current_id).and_then(|id| self.image.partition(id, number));
        if let Some(record) = record {
            // The removal of a replica begins a leader epoch. Without that, the metadata is older than the directory.
            let has_moved = leader_epoch.is_some_and(|epoch| epoch < record.leader_epoch);
            let all_files = || files.iter().map(|entry| entry.file.clone()).collect();
            let rescued = if has_moved { kept_files_among(files) } else { all_files() };
            self.rescue_files(&self.node.directory.join(name), rescued);
            return self.delete_stray_directory(name);
        }
        let problem = match current_id {
            Some(_) if current_id == topic_id => format!("the topic {topic} has no partition {number}"),
            Some(_) => format!("it does not have the id of the topic {topic} in the metadata log"),
            None => format!("the metadata log has no topic {topic}"),
        };
        self.log_line(format!(
            "ignoring the directory {name}: {problem}; restore the metadata log, or delete the directory"
        ));
    }

    /// Moves files out of the directory of a partition that is assigned to other brokers, before that is deleted.
    pub(super) fn rescue_files(&mut self, directory: &FileName, files: Vec<FileName>) {
        if !files.is_empty() {
            let stray = self.move_to_stray_directory(directory, files);
            self.log_line(format!(
                "{directory} is assigned to other brokers, which may lack some of its records; the files with these \
                 records stay in {stray} until you delete them"
            ));
        }
    }

    /// Moves files of a partition to a new directory that Apache Kafka would call stray, and returns that directory.
    pub(super) fn move_to_stray_directory(&mut self, directory: &FileName, files: Vec<FileName>) -> FileName {
        let (topic, number) = directory.base_name().rsplit_once('-').unwrap_or_default();
        let suffix = format!("-{number}.{}-stray", self.wall.as_millis());
        let topic: String = topic.chars().take(MAX_FILE_NAME_BYTES - suffix.len()).collect();
        let stray = self.node.directory.join(&format!("{topic}{suffix}"));
        for from in files {
            let to = stray.join(from.base_name());
            self.outputs.push_back(BrokerOutput::Store(StoreOp::Rename { from, to }));
        }
        stray
    }

    fn delete_stray_directory(&mut self, name: &str) {
        self.log_line(format!("deleting the directory {name}: its partition was deleted or moved"));
        self.unopened.remove(name);
        self.replicas.forget_checkpoints(name);
        let directory = self.node.directory.join(name);
        self.outputs.push_back(BrokerOutput::Store(StoreOp::DeleteDirectory { directory }));
    }
}

/// The topic and the number of a partition, if a broker would give its directory exactly this name.
fn parse_directory_name(name: &str) -> Option<(&str, i32)> {
    let (topic, number) = name.rsplit_once('-')?;
    let number = number.parse().ok()?;
    (directory_name(topic, number) == name).then_some((topic, number))
}

/// Apache Kafka and our stores leave a directory `TOPIC-NUMBER.ID-delete` if they stop during a deletion.
fn is_being_deleted(name: &str) -> bool {
    let id = name.strip_suffix("-delete").and_then(|rest| rest.rsplit_once('.')).map(|(_, id)| id);
    id.is_some_and(|id| id.len() == 32 && id.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

fn is_identity_file(entry: &FileEntry) -> bool {
    [METADATA_FILE, EPOCHS_FILE].contains(&entry.file.base_name())
}

/// Whether a log without records can have this file.
fn is_of_empty_log(entry: &FileEntry) -> bool {
    is_identity_file(entry) || entry.len == 0
}
