//! The files of the terminals: a few in memory, and the log directories of the brokers.

use std::collections::BTreeSet;

use bytes::Bytes;
use shore_app::LogDirectories;
pub(super) use shore_app::external::HOME;
use shore_app::external::SharedFiles;
use shore_base::{Collect, SmallSort};

use super::connect;
use crate::TOOLS;
use crate::process::{FileError, Files};

/// The files as a terminal sees them.
pub(super) struct View<'a> {
    pub files: &'a SharedFiles,
    pub logs: &'a dyn LogDirectories,
    pub directory: &'a str,
}

pub(super) const NULL: &str = "/dev/null";
const NOT_FOUND: &str = "No such file or directory";
/// Node 1 has this log directory, as in Kafka's sample config. Node 2 has `/tmp/kafka-logs-2`, and so on.
const LOGS: &str = "/tmp/kafka-logs";
/// The log directories of other tutorials.
const LOG_ALIASES: [&str; 2] = ["/tmp/kraft-combined-logs", "/var/lib/kafka/data"];
const READ_ONLY: &str = "The files of the brokers are read-only";
const MAX_GLOB_DIRECTORIES: usize = 200;

/// `path` is absolute.
pub(super) fn write(files: &mut SharedFiles, path: &str, bytes: &[u8], appends: bool) -> Result<(), String> {
    if path == NULL {
        return Ok(());
    }
    if path.starts_with(LOGS) {
        return Err(READ_ONLY.to_owned());
    }
    if let Some(sample) = find_sample(path).filter(|_| !files.by_path.contains_key(path)) {
        files.write(path, &sample, false)?;
    }
    Ok(files.write(path, bytes, appends)?)
}

pub(super) fn remove(files: &mut SharedFiles, path: &str) -> Result<(), String> {
    match files.remove(path) {
        true => Ok(()),
        false if path.starts_with(LOGS) => Err(READ_ONLY.to_owned()),
        false if find_sample(path).is_some() => Err("A sample config can be changed, but not removed".to_owned()),
        false => Err(NOT_FOUND.to_owned()),
    }
}

fn find_sample(path: &str) -> Option<Bytes> {
    let name = path.strip_prefix(HOME)?.strip_prefix("/config/")?;
    connect::SAMPLES.into_iter().find(|(known, _)| *known == name).map(|(_, text)| text.into())
}

impl View<'_> {
    pub fn absolute(&self, path: &str) -> String {
        let path = path.strip_prefix('~').map_or(path.to_owned(), |rest| format!("{HOME}{rest}"));
        // A broker reports its log directory as `n2/d0`.
        let log_directory = path.strip_prefix('n').and_then(|rest| rest.split_once("/d0"));
        let path = match log_directory.and_then(|(node, rest)| Some((node.parse().ok()?, rest))) {
            Some((node, rest)) => format!("{}{rest}", log_directory_of(node)),
            None => path,
        };
        let path = SharedFiles::resolve(self.directory, &path);
        LOG_ALIASES.iter().fold(path, |path, alias| path.replacen(alias, LOGS, 1))
    }

    /// The paths that match a pattern with `*`. If no path matches, returns the pattern itself.
    pub(crate) fn glob(&self, pattern: &str) -> Result<Vec<String>, String> {
        let mut paths = vec![String::new()];
        for part in split_at_wildcards(pattern) {
            if paths.len() > MAX_GLOB_DIRECTORIES {
                return Err(format!("{pattern} matches more than {MAX_GLOB_DIRECTORIES} directories"));
            }
            paths = paths.iter().flat_map(|directory| self.expand(directory, &part)).collect();
        }
        paths.small_sort();
        Ok(if paths.is_empty() { vec![pattern.to_owned()] } else { paths })
    }

    /// The existing paths below a directory that match one part of a pattern.
    fn expand(&self, directory: &str, part: &str) -> Vec<String> {
        if !part.contains('*') {
            let path = format!("{directory}{part}");
            let exists = self.list(&path).is_some() || self.find(&path).is_some();
            return if exists { vec![path] } else { Vec::new() };
        }
        let names = self.list(directory).unwrap_or_default();
        let names = names.iter().map(|name| if part.ends_with('/') { name } else { name.trim_end_matches('/') });
        names.filter(|name| matches(part, name)).map(|name| format!("{directory}{name}")).collect()
    }

    /// The error for a missing path, with a hint where the logs are. Tutorials assume one broker with all partitions,
    /// and use various log directories.
    pub fn explain_missing(&self, path: &str) -> String {
        let absolute = self.absolute(path);
        let is_partition = |name: &&str| name.rsplit_once('-').is_some_and(|(_, index)| index.parse::<u32>().is_ok());
        let partition = absolute.rsplit('/').find(is_partition).unwrap_or_default();
        let is_in_logs = absolute.starts_with(LOGS);
        let has_partition =
            |(_, paths): &(i32, Vec<String>)| paths.iter().any(|path| path.split('/').next() == Some(partition));
        let nodes = self.logs.list().into_iter().filter(has_partition);
        let directories: Vec<String> =
            nodes.map(|(node, _)| format!("{}/{partition}", log_directory_of(node))).collect();
        match directories.iter().any(|directory| absolute.starts_with(directory)) {
            true if absolute.ends_with("index") => {
                format!("{NOT_FOUND}. Here a segment gets its index files when it is full")
            }
            false if !directories.is_empty() => {
                let reason = if is_in_logs { "This broker has no replica" } else { "The partition is elsewhere" };
                format!("{NOT_FOUND}. {reason}; use {}", directories.join(" or "))
            }
            _ if !is_in_logs && (path.contains("log") || path.contains("lib/kafka") || path.contains('*')) => {
                format!("{NOT_FOUND}. The logs of the brokers are in {LOGS}*")
            }
            _ => NOT_FOUND.to_owned(),
        }
    }

    pub fn find(&self, path: &str) -> Option<Bytes> {
        let absolute = self.absolute(path);
        let log_file = || {
            let (suffix, path) = absolute.strip_prefix(LOGS)?.split_once('/')?;
            self.logs.read(if suffix.is_empty() { 1 } else { suffix.strip_prefix('-')?.parse().ok()? }, path)
        };
        let file = self.files.by_path.get(&absolute).cloned().or_else(|| find_sample(&absolute));
        file.or_else(log_file).or((absolute == NULL).then(Bytes::new))
    }

    /// The names in a directory. Names of subdirectories end with a slash. `None` if `path` is not a directory.
    pub fn list(&self, path: &str) -> Option<BTreeSet<String>> {
        let prefix = format!("{}/", self.absolute(path).trim_end_matches('/'));
        let tools = TOOLS.iter().map(|tool| format!("{HOME}/bin/kafka-{}.sh", tool.name));
        let logs =
            self.logs.list().into_iter().flat_map(|(node, paths)| {
                paths.into_iter().map(move |path| format!("{}/{path}", log_directory_of(node)))
            });
        let scripts = connect::COMMANDS.map(|name| format!("{HOME}/bin/{name}.sh"));
        let samples = connect::SAMPLES.map(|(name, _)| format!("{HOME}/config/{name}"));
        let all = self
            .files
            .by_path
            .keys()
            .cloned()
            .chain(tools)
            .chain(logs)
            .chain(scripts)
            .chain(samples)
            .chain(["/tmp/".to_owned()]);
        let names = all.filter_map(|path| {
            Some(path.strip_prefix(&prefix)?.split_inclusive('/').next().unwrap_or_default().to_owned())
        });
        let mut names: BTreeSet<String> = names.collect_set();
        let exists = !names.is_empty();
        names.remove("");
        exists.then_some(names)
    }
}

impl Files for View<'_> {
    fn read(&self, path: &str) -> Result<Bytes, FileError> {
        self.find(path).ok_or_else(|| {
            if self.list(path).is_some() { "Is a directory".into() } else { self.explain_missing(path).into() }
        })
    }
}

/// Splits `/a/b/*/c/d` into `/a/b/`, `*/` and `c/d`.
fn split_at_wildcards(pattern: &str) -> Vec<String> {
    let names: Vec<&str> = pattern.split_inclusive('/').collect();
    let parts = names.chunk_by(|name, next| !name.contains('*') && !next.contains('*'));
    parts.map(|part| part.concat()).collect()
}

/// `pattern` has at least one `*`.
fn matches(pattern: &str, name: &str) -> bool {
    let mut pieces = pattern.split('*');
    let start = pieces.next().unwrap_or_default();
    let end = pieces.next_back().unwrap_or_default();
    let middle = name.strip_prefix(start).and_then(|rest| rest.strip_suffix(end));
    middle.and_then(|middle| pieces.try_fold(middle, |rest, piece| Some(rest.split_once(piece)?.1))).is_some()
}

fn log_directory_of(node: i32) -> String {
    if node == 1 { LOGS.to_owned() } else { format!("{LOGS}-{node}") }
}
