//! Kafka's protocol: frames, messages, record batches, checksums, compression and SASL.
//!
//! Nothing here does I/O. Malformed input causes an error, but never a panic or an allocation that is out of proportion
//! to the size of the input.

pub mod api;
pub mod batch;
pub mod checksum;
pub mod codec;
pub mod compress;
pub mod error;
pub mod fetch;
pub mod fields;
pub mod frame;
pub mod message_set;
pub mod messages;
pub mod records;
mod removed_api_versions;
pub mod security;
pub mod uuid;
