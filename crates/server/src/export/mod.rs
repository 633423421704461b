//! `shore export`: copies a stopped cluster into a directory from which Apache Kafka continues.
//!
//! The logs already have Kafka's format, and each node keeps its id and its roles. So this module copies files, and
//! `configs` writes the files that start Apache Kafka on them.

mod configs;

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use clap::{Args, ValueHint};
use shore_base::NodeId;
use shore_broker::{CONTROLLERS, node_directory};
use shore_sim::layout::{StoredNode, choose_controllers};
use shore_wire::batch::batches;
use shore_wire::compress::MAX_DECOMPRESSED;
use shore_wire::records::metadata::MetadataRecord;

use self::configs::{Cluster, MAX_BROKERS};
use crate::directory::{Directory, directory_error};
use crate::file_store::symbolic_link_error;
use crate::private_directory::create_private;
use crate::serve::Failure;

const METADATA_LOG: &str = "__cluster_metadata-0";

/// Copy a stopped cluster into log directories, server.properties files and a Compose file for Apache Kafka
#[derive(Args)]
pub struct ExportArgs {
    /// The directory of `serve --data`, or a .tar file that the page has saved
    #[arg(value_hint = ValueHint::AnyPath)]
    source: PathBuf,

    /// The directory to create
    #[arg(value_hint = ValueHint::DirPath)]
    output: PathBuf,

    /// The port of the first broker. The nodes use some of the next 300 ports
    #[arg(long, default_value_t = 9092, value_parser = clap::value_parser!(u16).range(1..=65_000))]
    port: u16,

    /// Exempt this user from the ACLs; can be repeated. The data does not say who was a super user
    #[arg(long = "super-user", value_name = "NAME", value_parser = parse_user)]
    super_users: Vec<String>,

    /// Add a config to each server.properties; can be repeated. The data does not have those of `serve --config`
    #[arg(long = "config", value_name = "KEY=VALUE", value_parser = configs::parse_config)]
    configs: Vec<(String, String)>,
}

pub fn run(args: &ExportArgs) -> Result<(), Failure> {
    let output = std::path::absolute(&args.output).map_err(|error| directory_error(&args.output, &error))?;
    let is_empty = |path: &Path| fs::read_dir(path).is_ok_and(|mut entries| entries.next().is_none());
    if output.exists() && !is_empty(&output) {
        return Err(Failure::Directory(format!("{} exists; choose a new directory", args.output.display())));
    }
    let parent = output.ancestors().find_map(|path| path.canonicalize().ok());
    let is_inside = parent.zip(args.source.canonicalize().ok()).is_some_and(|(own, source)| own.starts_with(source));
    if is_inside && has_node_folder(&args.source) {
        return Err(Failure::Directory(format!("{} is inside the cluster's directory", args.output.display())));
    }
    // An interrupted export must not look like a complete one.
    let partial = output.with_added_extension("partial");
    if partial.exists() {
        return Err(Failure::Directory(format!("{} is left from another export; delete it", partial.display())));
    }
    // The logs have the credentials of the users.
    create_private(&partial).map_err(|error| directory_error(&partial, &error))?;
    let result = export(args, &partial, &output).and_then(|summary| {
        let _ = fs::remove_dir(&output);
        fs::rename(&partial, &output).map_err(|error| directory_error(&output, &error))?;
        let _ = io::stdout().write_all(summary.as_bytes());
        Ok(())
    });
    let _ = fs::remove_dir_all(&partial);
    result
}

/// Writes into `partial` the files that will be in `output`. Returns the text for the user.
fn export(args: &ExportArgs, partial: &Path, output: &Path) -> Result<String, Failure> {
    let unpacked = partial.join("unpacked");
    let source = open_source(&args.source, &unpacked)?;
    let stored = source.stored_nodes()?;
    let (brokers, controllers) = find_nodes(&source, &stored)
        .map_err(|problem| Failure::Directory(format!("cannot export {}: {problem}", args.source.display())))?;
    let (users, acls) = read_security(source.path(), &controllers)?;
    if users.is_empty() && !args.super_users.is_empty() {
        return Err(Failure::Usage("the cluster has no users, so nobody can log in as a --super-user".to_owned()));
    }
    let has_schemas = stored.iter().flat_map(|node| &node.files).any(|it| it.file.as_str().contains("/_schemas-0/"));
    let cluster = Cluster { args, output, brokers, controllers, users, acls, has_schemas, owner: owner_of(partial) };

    let write = |name: &str, text: String| {
        let file = partial.join(name);
        fs::write(&file, text).map_err(|error| directory_error(&file, &error))
    };
    for id in cluster.nodes() {
        let logs = source.path().join(node_directory(id).as_str());
        copy_directory(&logs, &partial.join(format!("node-{id}/logs")))
            .map_err(|error| directory_error(&logs, &error))?;
        write(&format!("node-{id}/server.properties"), cluster.server_properties(id))?;
    }
    write("compose.yaml", cluster.compose_file())?;
    drop(source);
    let _ = fs::remove_dir_all(&unpacked);
    Ok(cluster.summary())
}

/// Locks the source, so that no cluster can run on it. An archive is first unpacked into `unpacked`.
fn open_source(source: &Path, unpacked: &Path) -> Result<Directory, Failure> {
    let is_directory = fs::metadata(source).map_err(|error| directory_error(source, &error))?.is_dir();
    if !is_directory {
        File::open(source).and_then(|file| tar::Archive::new(file).unpack(unpacked)).map_err(|error| {
            let source = source.display();
            Failure::Directory(format!("{source} is not a tar archive as the page saves it: {}", error.kind()))
        })?;
    }
    let path = if is_directory { source } else { unpacked };
    let problem = if path.join("meta.properties").exists() {
        "is a log directory of Apache Kafka already; name it in log.dirs"
    } else if !has_node_folder(path) {
        "has no cluster; name the directory of `serve --data`, with folders such as n1"
    } else {
        return Directory::open(path).map_err(|failure| match failure {
            Failure::Locked(reason) => Failure::Locked(format!("{reason}; stop the cluster first")),
            other => other,
        });
    };
    Err(Failure::Directory(format!("{} {problem}", source.display())))
}

fn has_node_folder(path: &Path) -> bool {
    fs::read_dir(path).into_iter().flatten().flatten().any(|entry| entry.path().join("d0").is_dir())
}

/// Returns the brokers and the controllers.
fn find_nodes(source: &Directory, stored: &[StoredNode]) -> Result<(Vec<NodeId>, Vec<NodeId>), String> {
    let mut brokers: BTreeSet<NodeId> = stored.iter().map(|node| node.id).collect();
    brokers.extend(source.last_brokers());
    let brokers: Vec<NodeId> = brokers.into_iter().filter(|id| !CONTROLLERS.contains(id)).collect();
    if !(1..=MAX_BROKERS).contains(&brokers.len()) {
        return Err(format!("it has {} brokers, and needs 1 to {MAX_BROKERS}", brokers.len()));
    }
    let controllers = choose_controllers(&brokers, stored).map_err(|problem| problem.to_string())?;
    let is_formatted = |id: NodeId| source.path().join(node_directory(id).as_str()).join("meta.properties").exists();
    match brokers.iter().chain(&controllers).find(|id| !is_formatted(**id)) {
        Some(id) => {
            Err(format!("the files of node {id} are missing; run `shore serve --data` on it once to restore them"))
        }
        None => Ok((brokers, controllers)),
    }
}

/// Returns the users and the number of ACLs, from the controller with the longest metadata log.
fn read_security(source: &Path, controllers: &[NodeId]) -> Result<(BTreeSet<String>, usize), Failure> {
    let mut longest = Security::default();
    for &id in controllers {
        let directory = source.join(node_directory(id).as_str()).join(METADATA_LOG);
        let security = Security::read(&directory).map_err(|error| directory_error(&directory, &error))?;
        if security.end_offset > longest.end_offset {
            longest = security;
        }
    }
    Ok((longest.credentials.into_iter().map(|(name, _)| name).collect(), longest.acls.len()))
}

#[derive(Default)]
struct Security {
    end_offset: i64,
    /// Names and mechanisms.
    credentials: BTreeSet<(String, &'static str)>,
    acls: BTreeSet<shore_base::Uuid>,
}

impl Security {
    /// Replays the newest snapshot, and then the log. Records that the snapshot covers do not change the result.
    fn read(directory: &Path) -> io::Result<Self> {
        let mut files: Vec<PathBuf> = fs::read_dir(directory)?.flatten().map(|entry| entry.path()).collect();
        files.sort();
        let has_extension = |file: &Path, extension: &str| file.extension().is_some_and(|own| own == extension);
        let mut security = Self::default();
        if let Some(snapshot) = files.iter().rfind(|file| has_extension(file, "checkpoint")) {
            security.replay(&fs::read(snapshot)?);
        }
        for segment in files.iter().filter(|file| has_extension(file, "log")) {
            security.replay(&fs::read(segment)?);
        }
        Ok(security)
    }

    fn replay(&mut self, bytes: &[u8]) {
        for batch in batches(bytes).flatten() {
            self.end_offset = batch.next_offset();
            let Some(records) = batch.records(MAX_DECOMPRESSED).ok().filter(|_| !batch.is_control()) else { continue };
            for record in records.iter().flatten() {
                match MetadataRecord::decode(record.value.unwrap_or_default()) {
                    Ok(MetadataRecord::AccessControlEntry { id, .. }) => self.acls.insert(id),
                    Ok(MetadataRecord::RemoveAccessControlEntry { id }) => self.acls.remove(&id),
                    Ok(MetadataRecord::UserScramCredential { name, credential }) => {
                        self.credentials.insert((name, credential.mechanism.name()))
                    }
                    Ok(MetadataRecord::RemoveUserScramCredential { name, mechanism }) => {
                        self.credentials.remove(&(name, mechanism.name()))
                    }
                    _ => continue,
                };
            }
        }
    }
}

fn copy_directory(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let file_type = entry.file_type()?;
        if file_type.is_dir() {
            copy_directory(&entry.path(), &to.join(entry.file_name()))?;
        } else if file_type.is_file() {
            fs::copy(entry.path(), to.join(entry.file_name()))?;
        } else {
            return Err(symbolic_link_error(&entry.path()));
        }
    }
    Ok(())
}

/// `UID:GID`. The containers must run as this user to write the logs.
#[cfg(unix)]
fn owner_of(path: &Path) -> Option<String> {
    use std::os::unix::fs::MetadataExt;
    fs::metadata(path).ok().map(|metadata| format!("{}:{}", metadata.uid(), metadata.gid()))
}

#[cfg(not(unix))]
fn owner_of(_path: &Path) -> Option<String> {
    None
}

fn parse_user(name: &str) -> Result<String, &'static str> {
    let is_name = !name.is_empty() && !name.contains(';') && !name.starts_with("User:");
    is_name.then(|| name.to_owned()).ok_or("give the name of one user, without `User:`")
}
