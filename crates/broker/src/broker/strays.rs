//! Deletes the directories of partitions that were deleted or moved away while the broker was down.
//!
//! If the metadata log was lost, such a directory can have the only copy of its records, and its name can belong to
//! another topic by now. So only the topic id in the directory can prove that it is no longer needed.

use bytes::Bytes;
use shore_base::Uuid;
use shore_log::storage::{FileEntry, FileName, ReadRange, StoreOp};
use shore_log::{METADATA_FILE, kept_files_among, parse_topic_id};

use super::{Broker, BrokerOutput, LoadFor};

const MAX_FILE_NAME_BYTES: usize = 255;

impl Broker {
    /// Called once the broker has opened its partitions.
    pub(super) fn check_stray_directories(&mut self) {
        let mut names = Vec::new();
        let mut reads = Vec::new();
        for name in self.unopened.keys().cloned().collect::<Vec<_>>() {
            let (_, number) = name.rsplit_once('-').unwrap_or_default();
            let metadata = self.unopened[&name].iter().find(|entry| entry.file.base_name() == METADATA_FILE);
            // Apache Kafka leaves a directory `TOPIC-NUMBER.ID-delete` if it stops during a deletion.
            if number == "delete" {
                self.delete_stray_directory(&name);
            } else if number.parse::<u32>().is_err() {
                self.log_line(format!("ignoring the directory {name}: it is not a partition"));
                self.unopened.remove(&name);
            } else if let Some(FileEntry { file, .. }) = metadata {
                reads.push(ReadRange { file: file.clone(), position: 0, len: 1 << 10 });
                names.push(name);
            } else {
                self.handle_stray_directory(&name, None);
            }
        }
        if !reads.is_empty() {
            self.load(LoadFor::StrayDirectories(names), reads);
        }
    }

    /// Handles the contents of `partition.metadata` in each of these directories.
    pub(super) fn handle_stray_load(&mut self, names: &[String], result: Result<Vec<Bytes>, String>) {
        match result {
            Ok(loaded) => {
                for (name, bytes) in names.iter().zip(loaded) {
                    self.handle_stray_directory(name, parse_topic_id(&bytes));
                }
            }
            Err(error) => self.log_line(format!("cannot check which directories are no longer needed: {error}")),
        }
    }

    fn handle_stray_directory(&mut self, name: &str, topic_id: Option<Uuid>) {
        // A reassignment may have brought the partition back meanwhile.
        let Some(files) = self.unopened.get(name) else { return };
        let (topic, number) = name.rsplit_once('-').unwrap_or_default();
        // A backup of a partition has the id of an existing topic too, but another name.
        let has_moved = |id: Uuid| {
            let is_partition = number.parse().is_ok_and(|number| self.image.partition(id, number).is_some());
            is_partition && self.image.topic_id(topic) == Some(id)
        };
        if let Some(id) = topic_id.filter(|id| has_moved(*id)) {
            self.rescue_kept_files(&self.node.directory.join(name), id, kept_files_among(files));
            return self.delete_stray_directory(name);
        }
        let is_deleted = topic_id.is_some_and(|id| self.deleted_topics.contains(&id));
        // Segments and kept files are named after offsets.
        let has_records = |entry: &FileEntry| entry.len > 0 && entry.file.base_name().starts_with('0');
        if is_deleted || !files.iter().any(has_records) {
            return self.delete_stray_directory(name);
        }
        let problem = match self.image.topic_id(topic) {
            id @ Some(_) if id == topic_id => format!("the topic {topic} has no partition {number}"),
            Some(_) => format!("it does not have the id of the topic {topic} in the metadata log"),
            None => format!("the metadata log has no topic {topic}"),
        };
        self.log_line(format!(
            "ignoring the directory {name}: {problem}; restore the metadata log, or delete the directory"
        ));
    }

    /// Moves the kept files out of the directory of a replica that is reassigned. No other replica has these files.
    pub(super) fn rescue_kept_files(&mut self, directory: &FileName, topic_id: Uuid, files: Vec<FileName>) {
        if !files.is_empty() {
            let stray = self.move_to_stray_directory(directory, topic_id, files);
            self.log_line(format!(
                "{directory} has moved to another broker, so its damaged files are now in {stray} until you delete them"
            ));
        }
    }

    /// Moves files of a partition to a directory that Apache Kafka would call stray, and returns that directory.
    pub(super) fn move_to_stray_directory(
        &mut self,
        directory: &FileName,
        topic_id: Uuid,
        files: Vec<FileName>,
    ) -> FileName {
        let (topic, number) = directory.base_name().rsplit_once('-').unwrap_or_default();
        let suffix = format!("-{number}.{topic_id}-stray");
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
