//! A project: a cluster with its runs, its comparisons and its files from the editor.
//!
//! Each project has a store of its own. Beside the directories of the nodes, that store has [`DIRECTORY`], which the
//! [`Journal`] writes. A [`ProjectFile`] is a copy of the whole store.

mod file;
mod journal;

pub(crate) use self::file::HEADER;
pub use self::file::{EXTENSION, ProjectFile};
pub use self::journal::{Journal, Obstacle, RunOutcome, RunSummary};

/// The directory of a store with the files that only the page reads.
pub const DIRECTORY: &str = "project";
