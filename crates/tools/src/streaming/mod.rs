//! The tools that produce, consume or read files. Each is a [`Job`](crate::process::Job) that works in steps, so that
//! its host can stop it or slow it down.

pub mod avro;
pub mod console_consumer;
pub mod console_producer;
pub mod consumer_perf_test;
mod decoders;
pub mod dump_log;
mod formatter;
pub mod kcat;
pub mod producer_perf_test;
mod subscription;

use bytes::Bytes;
use shore_client::{ClientError, SendError};
use shore_wire::error::ErrorCode;

use crate::failure::Failure;

/// A job writes about this much in one step.
const CHUNK_BYTES: usize = 64 << 10;

fn send_failure(error: &SendError) -> Failure {
    match error {
        SendError::TooLarge { size, limit } => Failure::of_code(
            ErrorCode::MessageTooLarge,
            format!("The record has {size} bytes, but max.request.size and buffer.memory allow {limit}."),
        ),
        _ => Failure::from(ClientError::BadRequest(error.to_string())),
    }
}

/// Removes the bytes up to and including a separator, and returns those before it.
fn split(bytes: &mut Bytes, separator: impl AsRef<[u8]>) -> Option<Bytes> {
    let separator = separator.as_ref();
    let at = bytes.windows(separator.len()).position(|window| window == separator)?;
    Some(bytes.split_to(at + separator.len()).slice(..at))
}
