//! The interface between a node and its store, which keeps named files.
//!
//! A node never waits for its store. It emits a [`StoreCall`] and continues. The host executes the call and passes a
//! [`StoreReply`] with the same [`Token`] to the node. Backends keep the files in memory, on disk or in IndexedDB.
//!
//! A node relies on these guarantees only:
//! - The calls of a node are executed in the order in which it emitted them, and so are the ops of a `Store`. A `Load`
//!   sees the effects of all earlier `Store` calls.
//! - After the process is killed, the files contain the effects of some prefix of the ops. The last append of that
//!   prefix may be incomplete. `Replace` and `Rename` are atomic.
//! - After a power loss, each file on its own may lack the ops since the last completed `Sync` of its directory.
//! - If a `Store` fails, some prefix of its ops may have been executed.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;

/// The path of a file, which begins with node and disk: `n1/d0/orders-0/00000000000000000000.log`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FileName(Arc<str>);

impl FileName {
    /// Does not validate the path. Stores do that.
    pub fn new(name: impl Into<Arc<str>>) -> Self {
        Self(name.into())
    }

    /// The whole path within the store, with `/` as the separator.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The path of `name` in this directory.
    pub fn join(&self, name: &str) -> Self {
        Self(format!("{}/{name}", self.0).into())
    }

    /// The last part of the path.
    pub fn base_name(&self) -> &str {
        self.0.rsplit('/').next().unwrap_or(&self.0)
    }

    /// Whether the path is valid and stays inside the store. Backends reject all other paths.
    pub fn is_well_formed(&self) -> bool {
        self.0.split('/').all(|part| !matches!(part, "" | "." | "..") && !part.contains(['\0', '\\']))
    }

    /// The range of the names in this directory and its subdirectories, for sorted collections.
    pub fn names_below(&self) -> std::ops::Range<Self> {
        // '0' is the character after '/'.
        Self::new(format!("{self}/"))..Self::new(format!("{self}0"))
    }

    /// Whether the file is in `directory` or one of its subdirectories.
    pub fn is_below(&self, directory: &Self) -> bool {
        self.0.strip_prefix(&*directory.0).is_some_and(|rest| rest.starts_with('/'))
    }
}

impl fmt::Display for FileName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Debug for FileName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl From<&str> for FileName {
    fn from(name: &str) -> Self {
        Self::new(name)
    }
}

/// Identifies a call and its reply. Unique until the node restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Token(pub u64);

/// A change to the files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoreOp {
    /// Appends `bytes` to a file. `position` must be the end of the file. At position 0, creates the file if necessary.
    Append { file: FileName, position: u64, bytes: Bytes },
    /// Truncates a file to `len` bytes. A no-op if the file is missing or not longer than that.
    Truncate { file: FileName, len: u64 },
    /// Replaces the content of a file, or creates it. Atomic: after a crash, the file has either the old or the new
    /// content. Only a file that did not exist before can be incomplete, after a power loss.
    Replace { file: FileName, bytes: Bytes },
    /// Renames a file and replaces `to` if it exists. A no-op if `from` is missing.
    Rename { from: FileName, to: FileName },
    /// Deletes a file. A no-op if the file is missing.
    Delete { file: FileName },
    /// Deletes all files in the directory and its subdirectories.
    ///
    /// A kill must not leave a part of the files under their names: a later topic with the same name would adopt them.
    DeleteDirectory { directory: FileName },
    /// Makes all earlier ops on the files in the directory and its subdirectories survive a power loss, once the store
    /// has replied to the call.
    Sync { directory: FileName },
}

impl StoreOp {
    /// The file that the op changes. `None` if there can be several.
    pub fn file(&self) -> Option<&FileName> {
        match self {
            Self::Append { file, .. } | Self::Truncate { file, .. } | Self::Replace { file, .. } => Some(file),
            Self::Delete { file } => Some(file),
            Self::Rename { .. } | Self::DeleteDirectory { .. } | Self::Sync { .. } => None,
        }
    }

    /// Whether the op can change a file in `directory` or one of its subdirectories.
    pub fn affects(&self, directory: &FileName) -> bool {
        match self {
            Self::Rename { from, to } => from.is_below(directory) || to.is_below(directory),
            Self::DeleteDirectory { directory: deleted } => {
                deleted == directory || deleted.is_below(directory) || directory.is_below(deleted)
            }
            _ => self.file().is_some_and(|file| file.is_below(directory)),
        }
    }

    /// The same op on the files below a directory.
    pub fn within(mut self, parent: &FileName) -> Self {
        let names = match &mut self {
            Self::Append { file, .. } | Self::Truncate { file, .. } | Self::Replace { file, .. } => vec![file],
            Self::Delete { file } => vec![file],
            Self::Rename { from, to } => vec![from, to],
            Self::DeleteDirectory { directory } | Self::Sync { directory } => vec![directory],
        };
        for name in names {
            *name = parent.join(name.as_str());
        }
        self
    }

    /// The number of bytes that the op writes to a file.
    pub fn written_bytes(&self) -> u64 {
        match self {
            Self::Append { bytes, .. } | Self::Replace { bytes, .. } => bytes.len() as u64,
            _ => 0,
        }
    }
}

/// A range of a file to load. If the file ends within the range, the reply contains fewer bytes. If the file is
/// missing, the load fails with [`StoreError::NotFound`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadRange {
    pub file: FileName,
    /// In bytes.
    pub position: u64,
    /// In bytes.
    pub len: u64,
}

/// A request from a node to its store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoreCall {
    /// Applies the ops in their order.
    Store { token: Token, ops: Vec<StoreOp> },
    /// Reads ranges of files.
    Load { token: Token, reads: Vec<ReadRange> },
    /// Lists the files in a directory and its subdirectories, sorted by name. A node lists files before it opens them,
    /// so the store must forget what it has cached about them: they may have been replaced while the node was down.
    List { token: Token, directory: FileName },
}

impl StoreCall {
    /// The reply repeats this token.
    pub fn token(&self) -> Token {
        match self {
            Self::Store { token, .. } | Self::Load { token, .. } | Self::List { token, .. } => *token,
        }
    }

    /// Returns the reply to this call if it fails.
    pub fn fail(&self, error: StoreError) -> StoreReply {
        match *self {
            Self::Store { token, .. } => StoreReply::Stored { token, result: Err(error) },
            Self::Load { token, .. } => StoreReply::Loaded { token, result: Err(error) },
            Self::List { token, .. } => StoreReply::Listed { token, result: Err(error) },
        }
    }
}

/// The reply to a [`StoreCall`]. Replies arrive in the order of the calls.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoreReply {
    Stored {
        token: Token,
        result: Result<(), StoreError>,
    },
    /// Contains one entry per requested range.
    Loaded {
        token: Token,
        result: Result<Vec<Bytes>, StoreError>,
    },
    Listed {
        token: Token,
        result: Result<Vec<FileEntry>, StoreError>,
    },
}

impl StoreReply {
    /// The token of the call that this reply belongs to.
    pub fn token(&self) -> Token {
        match self {
            Self::Stored { token, .. } | Self::Loaded { token, .. } | Self::Listed { token, .. } => *token,
        }
    }

    /// The error, if the call failed.
    pub fn error(&self) -> Option<&StoreError> {
        match self {
            Self::Stored { result, .. } => result.as_ref().err(),
            Self::Loaded { result, .. } => result.as_ref().err(),
            Self::Listed { result, .. } => result.as_ref().err(),
        }
    }
}

/// A file in the reply to [`StoreCall::List`].
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FileEntry {
    /// The whole path within the store.
    pub file: FileName,
    /// In bytes.
    pub len: u64,
}

/// Why a call failed. The node reports KAFKA_STORAGE_ERROR to clients and continues.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoreError {
    /// The disk is full or a quota is exceeded.
    Full(String),
    /// A requested file is missing.
    NotFound(FileName),
    /// Any other error, with the message of the host.
    Failed(String),
}

impl fmt::Display for StoreError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Full(reason) => write!(f, "no space left: {reason}"),
            Self::NotFound(file) => write!(f, "no such file: {file}"),
            Self::Failed(reason) => f.write_str(reason),
        }
    }
}

impl std::error::Error for StoreError {}
