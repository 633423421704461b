//! Models of the systems around Kafka, which terminals and connectors share.
//!
//! They are plain data within a world, so they rewind with it. They never fail, and calls to them take no time.

pub mod database;
mod files;
mod objects;

use serde::{Deserialize, Serialize};

pub use database::Database;
pub use files::{FilesFull, HOME, SharedFiles};
pub use objects::{Object, ObjectStore, ObjectStoreFull};

/// Everything outside of Kafka.
#[derive(Clone, Default)]
pub struct External {
    pub files: SharedFiles,
    pub stores: Stores,
}

/// The database and the object store. A clone shares their data, and comparing shared data takes no time.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stores {
    pub database: Database,
    pub objects: ObjectStore,
}
