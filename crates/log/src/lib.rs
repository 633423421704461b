//! The log of a partition, and the interface to the store that keeps its files.

#![warn(missing_docs)]

mod append;
mod cache;
mod checkpoint;
mod clean;
mod config;
mod damage;
mod epochs;
mod header;
mod index;
mod kept;
mod log;
pub mod memory;
mod producers;
mod read;
mod reader;
mod recovery;
mod repair;
mod retention;
mod roll;
mod segment;
pub mod storage;
pub mod suite;
mod txn_index;
mod validate;
mod verification;

pub use append::{AppendError, Appended, Origin, RecordError};
pub use checkpoint::{CLEANER_OFFSET_CHECKPOINT, HIGH_WATERMARK_CHECKPOINT, OffsetCheckpoint, START_OFFSET_CHECKPOINT};
pub use clean::{CleanError, CleanStep, CleanableRange, Cleaned, Cleaning, MapLimits};
pub use config::{CleanupPolicy, Compression, LogConfig};
pub use epochs::{EpochCache, UNDEFINED_EPOCH};
pub use header::BatchHeader;
pub use kept::{KeptSearch, SetAside};
pub use log::{EPOCHS_FILE, Log, METADATA_FILE};
pub use producers::{BatchMetadata, EndMarker, ProducerEntry, ProducerError, ProducerStates};
pub use read::{Lookup, Read, ReadError, SeekPath, SegmentInfo, TimestampOffset};
pub use recovery::{Expected, Recovery, RecoveryReport, parse_topic_id};
pub use txn_index::AbortedTransaction;
pub use verification::VerificationGuard;
