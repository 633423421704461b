//! Handles the directories of partitions that were deleted or moved away while the broker was down.
//!
//! If the metadata log was lost or restored from a backup, such a directory can have the only copy of its records, and
//! its name can belong to another topic by now. So its records are deleted only if its topic id is known to be deleted,
//! or if the directory's deletion had already begun.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use shore_base::Uuid;
use shore_log::storage::{FileEntry, FileName, ReadRange, StoreOp};
use shore_log::{EPOCHS_FILE, METADATA_FILE, parse_topic_id};

use super::replicas::Replicas;
use crate::env::{BrokerOutput, Env, LoadFor};
use crate::replica::directory_name;

const MAX_FILE_NAME_BYTES: usize = 255;

/// What the broker knows about the partition directories that existed at its start.
#[derive(Clone, Debug)]
pub(crate) struct StartupDirectories {
    /// The files of each directory, until its partition is opened.
    pub(super) unopened: BTreeMap<String, Vec<FileEntry>>,
    /// Topics with directories in `unopened` whose deletion the broker has seen while it caught up.
    pub(super) deleted_topics: BTreeSet<Uuid>,
    /// The topics in the node's own metadata log. That log is synced before a topic's directories are created.
    pub(super) topic_ids: BTreeMap<Arc<str>, Uuid>,
}

impl StartupDirectories {
    /// Deletes, moves or reports the directories that no partition uses. Called once the broker has opened its
    /// partitions.
    pub fn check_strays(&mut self, env: &mut Env, replicas: &mut Replicas) {
        let mut names = Vec::new();
        let mut reads = Vec::new();
        for name in self.unopened.keys().cloned().collect::<Vec<_>>() {
            let metadata = self.unopened[&name].iter().find(|entry| entry.file.base_name() == METADATA_FILE);
            if is_being_deleted(&name) {
                self.delete_stray_directory(env, replicas, &name);
            } else if parse_directory_name(&name).is_none() {
                env.log_line(format!("ignoring the directory {name}: it is not a partition"));
                self.unopened.remove(&name);
            } else if let Some(FileEntry { file, .. }) = metadata {
                reads.push(ReadRange { file: file.clone(), position: 0, len: 1 << 10 });
                names.push(name);
            } else {
                self.handle_stray_directory(env, replicas, &name, None);
            }
        }
        if !reads.is_empty() {
            env.output(BrokerOutput::Load { purpose: LoadFor::StrayDirectories(names), reads });
        }
    }

    /// Handles the contents of `partition.metadata` in each of these directories.
    pub(crate) fn handle_stray_load(
        &mut self,
        env: &mut Env,
        replicas: &mut Replicas,
        names: &[String],
        result: Result<Vec<Bytes>, String>,
    ) {
        match result {
            Ok(loaded) => {
                for (name, bytes) in names.iter().zip(loaded) {
                    self.handle_stray_directory(env, replicas, name, parse_topic_id(&bytes));
                }
            }
            Err(error) => env.log_line(format!("cannot check which directories are no longer needed: {error}")),
        }
    }

    fn handle_stray_directory(&mut self, env: &mut Env, replicas: &mut Replicas, name: &str, topic_id: Option<Uuid>) {
        // A reassignment may have brought the partition back meanwhile.
        let Some(files) = self.unopened.get(name) else { return };
        let Some((topic, number)) = parse_directory_name(name) else { return };
        let is_deleted = topic_id.is_some_and(|id| self.deleted_topics.contains(&id));
        if is_deleted || files.iter().all(is_of_empty_log) {
            return self.delete_stray_directory(env, replicas, name);
        }
        // A backup of a partition has the id of an existing topic too, but another name.
        let current_id = env.metadata.topic_id(topic);
        if let Some(id) = topic_id.filter(|id| Some(*id) == current_id && env.metadata.partition(*id, number).is_some())
        {
            let files = files.iter().map(|entry| entry.file.clone()).collect();
            rescue_files(env, &env.node.directory.join(name), id, files);
            return self.remove_stray_directory(env, replicas, name);
        }
        let problem = match current_id {
            Some(_) if current_id == topic_id => format!("the topic {topic} has no partition {number}"),
            Some(_) => format!("it does not have the id of the topic {topic} in the metadata log"),
            None => format!("the metadata log has no topic {topic}"),
        };
        env.log_line(format!(
            "ignoring the directory {name}: {problem}; restore the metadata log, or delete the directory"
        ));
    }

    fn delete_stray_directory(&mut self, env: &mut Env, replicas: &mut Replicas, name: &str) {
        env.log_line(format!("deleting the directory {name}: its partition was deleted or moved"));
        self.remove_stray_directory(env, replicas, name);
    }

    fn remove_stray_directory(&mut self, env: &mut Env, replicas: &mut Replicas, name: &str) {
        self.unopened.remove(name);
        replicas.forget_checkpoints(name);
        let directory = env.node.directory.join(name);
        env.store([StoreOp::DeleteDirectory { directory }]);
    }
}

/// Moves files of a partition that is assigned to other brokers to a stray directory, before `directory` is deleted.
pub(super) fn rescue_files(env: &mut Env, directory: &FileName, topic_id: Uuid, files: Vec<FileName>) {
    if !files.is_empty() {
        let stray = move_to_stray_directory(env, directory, topic_id, files);
        env.log_line(format!(
            "{directory} is assigned to other brokers, which may lack some of its records; the files with these \
             records stay in {stray} until you delete them"
        ));
    }
}

/// Moves files of a partition to a new directory that Apache Kafka would call stray, and returns that directory.
pub(super) fn move_to_stray_directory(
    env: &mut Env,
    directory: &FileName,
    topic_id: Uuid,
    files: Vec<FileName>,
) -> FileName {
    let (topic, number) = directory.base_name().rsplit_once('-').unwrap_or_default();
    // The name must be new, although a long topic name is cut and a partition can become stray again.
    let suffix = format!("-{number}.{topic_id}_{}-stray", env.wall.as_millis());
    let topic: String = topic.chars().take(MAX_FILE_NAME_BYTES - suffix.len()).collect();
    let stray = env.node.directory.join(&format!("{topic}{suffix}"));
    for from in files {
        let to = stray.join(from.base_name());
        env.store([StoreOp::Rename { from, to }]);
    }
    stray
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

/// Whether a log without records can have this file.
fn is_of_empty_log(entry: &FileEntry) -> bool {
    entry.len == 0 || [METADATA_FILE, EPOCHS_FILE].contains(&entry.file.base_name())
}
