//! The directory of `--data`. It is locked, and stores the ids of its cluster and its brokers. It can also be a log
//! directory of Apache Kafka.

use std::fs::{self, File, TryLockError};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use shore_base::{NodeId, Uuid};
use shore_broker::{Durability, node_directory};
use shore_log::storage::FileName;
use shore_sim::layout::{StoredNode, first_metadata_range, quorum_state_file};

use crate::buffers::Buffers;
use crate::file_store::{FileStore, symbolic_link_error};
use crate::serve::Failure;

const CLUSTER_ID_FILE: &str = "cluster.id";
const BROKER_IDS_FILE: &str = "broker.ids";

/// A data directory, which stays locked until this value is dropped.
pub struct Directory {
    path: PathBuf,
    _lock: File,
}

/// The node of a directory, and the location of its files.
pub struct Owner {
    pub node_id: NodeId,
    pub cluster_id: Uuid,
    /// The directory of the store.
    pub root: PathBuf,
    /// The node's directory in the store.
    pub directory: FileName,
}

impl Directory {
    /// Locks the directory. Creates it if it is missing.
    pub fn open(path: &Path) -> Result<Self, Failure> {
        let directory_error = |error: io::Error| directory_error(path, &error);
        fs::create_dir_all(path).map_err(directory_error)?;
        // Apache Kafka uses the same name.
        let lock = File::options()
            .create(true)
            .truncate(false)
            .write(true)
            .open(path.join(".lock"))
            .map_err(directory_error)?;
        match lock.try_lock() {
            Ok(()) => match take_posix_lock_or_find_holder(&lock)
                .map(|pid| format!("process {pid}"))
                .or_else(|| npm_lock_holder(path))
            {
                None => Ok(Self { path: path.to_owned(), _lock: lock }),
                Some(holder) => Err(Failure::Locked(format!("{} is in use by {holder}", path.display()))),
            },
            Err(TryLockError::WouldBlock) => {
                Err(Failure::Locked(format!("{} is in use by another process", path.display())))
            }
            Err(TryLockError::Error(error)) => Err(directory_error(error)),
        }
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    pub fn is_of_apache_kafka(&self) -> bool {
        self.path.join("meta.properties").exists()
    }

    /// Returns the location of a node's files. A new directory gets the cluster id `new_id`.
    pub fn owner(&self, new_id: Uuid, node_id: NodeId) -> Result<Owner, Failure> {
        if let Some(text) = self.read_meta_properties()? {
            return self.apache_kafka_owner(&text);
        }
        let root = self.path.clone();
        let directory = node_directory(node_id);
        Ok(Owner { node_id, cluster_id: self.read_or_create_cluster_id(new_id)?, root, directory })
    }

    /// Reads `meta.properties`, which only an Apache Kafka log directory has at its top level.
    fn read_meta_properties(&self) -> Result<Option<String>, Failure> {
        let properties = self.path.join("meta.properties");
        match fs::read_to_string(&properties) {
            Ok(text) => Ok(Some(text)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(directory_error(&properties, &error)),
        }
    }

    /// The nodes whose files are in this directory.
    pub fn nodes(&self) -> Result<Vec<NodeId>, Failure> {
        if let Some(text) = self.read_meta_properties()? {
            return Ok(vec![self.apache_kafka_owner(&text)?.node_id]);
        }
        let directory_error = |error: io::Error| directory_error(&self.path, &error);
        let mut nodes = Vec::new();
        for entry in fs::read_dir(&self.path).map_err(directory_error)? {
            let name = entry.map_err(directory_error)?.file_name();
            let id = name.to_str().and_then(|name| name.strip_prefix('n')?.parse().ok()).map(NodeId);
            let Some(id) = id else { continue };
            let log_directory = self.path.join(node_directory(id).as_str());
            if let Some(link) = log_directory.ancestors().take(2).find(|path| path.is_symlink()) {
                return Err(directory_error(symbolic_link_error(link)));
            }
            nodes.extend(log_directory.is_dir().then_some(id));
        }
        nodes.sort();
        Ok(nodes)
    }

    /// Like [`Directory::nodes`], with the files and the voters that each node has stored.
    pub fn stored_nodes(&self) -> Result<Vec<StoredNode>, Failure> {
        let read = |id: NodeId| {
            let quorum_state = fs::read_to_string(self.path.join(quorum_state_file(id).as_str())).unwrap_or_default();
            let mut store = FileStore::new(&self.path, Buffers::default());
            let first_metadata = store.load(&first_metadata_range(id)).unwrap_or_default();
            let files = store.list(&node_directory(id));
            let files =
                files.map_err(|error| Failure::Directory(format!("cannot use {}: {error}", self.path.display())))?;
            Ok(StoredNode { id, quorum_state, first_metadata, files })
        };
        self.nodes()?.into_iter().map(read).collect()
    }

    /// The brokers of the last start. A broker whose folder is lost still belongs to the cluster.
    pub fn last_brokers(&self) -> Vec<NodeId> {
        let text = fs::read_to_string(self.path.join(BROKER_IDS_FILE)).unwrap_or_default();
        text.lines().filter_map(|line| line.trim().parse().ok()).filter(|&id| id >= 0).map(NodeId).collect()
    }

    pub fn save_brokers(&self, brokers: &[NodeId]) -> Result<(), Failure> {
        // A single broker needs no list, and its directory may be one of Apache Kafka.
        let last = self.last_brokers();
        if last == brokers || (last.is_empty() && brokers.len() == 1) {
            return Ok(());
        }
        self.replace_file(BROKER_IDS_FILE, &brokers.iter().map(|id| format!("{id}\n")).collect::<String>())
    }

    fn replace_file(&self, name: &str, text: &str) -> Result<(), Failure> {
        let file = self.path.join(name);
        replace_file(&file, text.as_bytes(), Durability::Synced).map_err(|error| directory_error(&file, &error))
    }

    /// Returns the node of a log directory of Apache Kafka, which corresponds to our `n1/d0`.
    fn apache_kafka_owner(&self, properties: &str) -> Result<Owner, Failure> {
        let fail = |reason: &str| Failure::Directory(format!("{}: {reason}", self.path.display()));
        let property =
            |name: &str| properties.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('=')).map(str::trim);
        let node_id = property("node.id").and_then(|id| id.parse().ok());
        let cluster_id = property("cluster.id").and_then(Uuid::parse);
        let (Some(node_id), Some(cluster_id)) = (node_id, cluster_id) else {
            return Err(fail(
                "meta.properties has no node.id or no cluster.id (Apache Kafka 3.9 can migrate directories that \
                 were written in ZooKeeper mode)",
            ));
        };
        let metadata = self.path.join("__cluster_metadata-0");
        if !metadata.is_dir() {
            return Err(fail("__cluster_metadata-0 is missing; only nodes that are broker and controller have it"));
        }
        let quorum = fs::read_to_string(metadata.join("quorum-state")).unwrap_or_default();
        let voters = quorum.matches("\"voterId\"").count();
        if voters > 1 {
            return Err(fail(&format!("quorum-state has {voters} voters; only clusters with one node can be opened")));
        }
        let absolute = self.path.canonicalize().map_err(|error| directory_error(&self.path, &error))?;
        let (Some(root), Some(name)) = (absolute.parent(), absolute.file_name().and_then(|name| name.to_str())) else {
            return Err(fail("the name of a log directory of Apache Kafka must be UTF-8"));
        };
        Ok(Owner { node_id: NodeId(node_id), cluster_id, root: root.to_owned(), directory: FileName::new(name) })
    }

    fn read_or_create_cluster_id(&self, new_id: Uuid) -> Result<Uuid, Failure> {
        let file = self.path.join(CLUSTER_ID_FILE);
        match fs::read_to_string(&file) {
            Ok(text) => Uuid::parse(text.trim())
                .ok_or_else(|| Failure::Directory(format!("{} has no valid cluster id", file.display()))),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                // The nodes of an existing cluster would refuse to start with a new id.
                let id = self.nodes()?.into_iter().find_map(|node| self.cluster_id_of(node)).unwrap_or(new_id);
                self.replace_file(CLUSTER_ID_FILE, &format!("{id}\n"))?;
                Ok(id)
            }
            Err(error) => Err(directory_error(&file, &error)),
        }
    }

    fn cluster_id_of(&self, node: NodeId) -> Option<Uuid> {
        let text = fs::read_to_string(self.path.join(node_directory(node).as_str()).join("meta.properties")).ok()?;
        Uuid::parse(text.lines().find_map(|line| line.strip_prefix("cluster.id="))?.trim())
    }
}

/// Replaces a file atomically.
pub fn replace_file(file: &Path, bytes: &[u8], durability: Durability) -> io::Result<()> {
    let temporary = file.with_added_extension("tmp");
    let mut temporary_file = File::create(&temporary)?;
    temporary_file.write_all(bytes)?;
    if durability == Durability::Synced {
        temporary_file.sync_all()?;
    }
    fs::rename(&temporary, file)
}

pub fn directory_error(path: &Path, error: &io::Error) -> Failure {
    Failure::Directory(format!("cannot use {}: {error}", path.display()))
}

/// Takes the POSIX lock, which Java uses. If another process holds it, returns that process's id.
#[cfg(unix)]
fn take_posix_lock_or_find_holder(lock: &File) -> Option<u32> {
    use nix::fcntl::{FcntlArg, fcntl};
    let whole_file = || nix::libc::flock {
        l_type: nix::libc::F_WRLCK as _,
        l_whence: nix::libc::SEEK_SET as _,
        l_start: 0,
        l_len: 0,
        l_pid: 0,
    };
    fcntl(lock, FcntlArg::F_SETLK(&whole_file())).err()?;
    let mut held = whole_file();
    fcntl(lock, FcntlArg::F_GETLK(&mut held)).ok()?;
    u32::try_from(held.l_pid).ok()
}

/// On Windows, Java uses the same locks as the standard library.
#[cfg(not(unix))]
fn take_posix_lock_or_find_holder(_lock: &File) -> Option<u32> {
    None
}

/// Describes the process that has the directory open with the npm package. Node has no file locks, so the package writes
/// its process id to a file. That lock is valid unless `/proc` shows that the process has ended.
fn npm_lock_holder(path: &Path) -> Option<String> {
    let file = path.join(".lock.node");
    let lock_text = fs::read_to_string(&file).ok()?;
    let (_, rest) = lock_text.split_once("\"pid\":")?;
    let pid: u32 = rest.split(|ch: char| !ch.is_ascii_digit()).next()?.parse().ok()?;
    let host = lock_text.split_once("\"host\":\"")?.1.split('"').next()?;
    let can_check = fs::read_to_string("/proc/sys/kernel/hostname").is_ok_and(|own| own.trim() == host);
    if !can_check {
        return Some(format!("process {pid} on {host} (if it has ended, delete {})", file.display()));
    }
    Path::new("/proc").join(pid.to_string()).exists().then(|| format!("process {pid}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_of_the_npm_package_on_another_host_is_valid() {
        let path = std::env::temp_dir().join(format!("shore-foreign-lock-{}", std::process::id()));
        fs::create_dir_all(&path).unwrap();
        fs::write(path.join(".lock.node"), r#"{"pid":7,"host":"another host","since":1}"#).unwrap();
        let result = Directory::open(&path).map(drop);
        fs::remove_dir_all(&path).unwrap();
        assert!(matches!(result, Err(Failure::Locked(reason)) if reason.contains("process 7 on another host")));
    }
}
