//! The files of the terminals and the file connectors.

use std::collections::BTreeMap;

use bytes::{Bytes, BytesMut};

/// The directory in which terminals and workers start.
pub const HOME: &str = "/opt/kafka";

const MAX_BYTES: usize = 8 << 20;
const MAX_FILES: usize = 200;

/// A file system that all applications see.
#[derive(Clone, Default)]
pub struct SharedFiles {
    /// Paths are absolute. One that ends with a slash is a directory.
    pub by_path: BTreeMap<String, Bytes>,
}

/// A write would exceed a limit of [`SharedFiles`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("No space left: the terminals keep at most {MAX_FILES} files and 8 MiB")]
pub struct FilesFull;

shore_base::into_string!(FilesFull);

impl SharedFiles {
    /// Creates a file, and replaces or extends its content.
    pub fn write(&mut self, path: &str, bytes: &[u8], appends: bool) -> Result<(), FilesFull> {
        let kept = self.by_path.iter().filter(|(other, _)| appends || *other != path);
        let kept_bytes: usize = kept.map(|(_, file)| file.len()).sum();
        let has_too_many = self.by_path.len() >= MAX_FILES && !self.by_path.contains_key(path);
        if has_too_many || kept_bytes + bytes.len() > MAX_BYTES {
            return Err(FilesFull);
        }
        let mut file = self.by_path.remove(path).filter(|_| appends).map(BytesMut::from).unwrap_or_default();
        file.extend_from_slice(bytes);
        self.by_path.insert(path.to_owned(), file.freeze());
        Ok(())
    }

    /// Removes a file, or a directory with its files. Returns whether it existed.
    pub fn remove(&mut self, path: &str) -> bool {
        let is_removed = |name: &String, _: &mut Bytes| {
            name.strip_prefix(path).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        };
        self.by_path.extract_if(.., is_removed).count() > 0
    }

    /// Makes a path absolute.
    pub fn resolve(directory: &str, path: &str) -> String {
        let start = if path.starts_with('/') { "" } else { directory };
        let mut parts = Vec::new();
        for part in start.split('/').chain(path.split('/')) {
            match part {
                "" | "." => {}
                ".." => parts.truncate(parts.len().saturating_sub(1)),
                // Kafka's quickstart changes into the unpacked download.
                _ if part.starts_with("kafka_2.") => parts = vec!["opt", "kafka"],
                _ => parts.push(part),
            }
        }
        format!("/{}", parts.join("/"))
    }
}
