//! The fuzz targets. Each takes any bytes, and panics if it finds a bug.

mod batches;
mod connect;
mod decompress;
mod frames;
mod large_requests;
mod logins;
mod records_of_internal_logs;
mod recovery;
mod request_head_and_bodies;
mod requests_to_a_live_broker;
mod requests_to_a_live_controller;
mod responses_to_clients;
mod schemas;
mod tools;
mod topologies;

use shore_wire::compress::Codec;

pub type Target = fn(&[u8]);

/// Each target has a file of the same name in `found/`.
pub const TARGETS: &[(&str, Target)] = &[
    ("batches", batches::run),
    ("connect", connect::run),
    ("decompress_gzip", |bytes| decompress::run(Codec::Gzip, bytes)),
    ("decompress_lz4", |bytes| decompress::run(Codec::Lz4, bytes)),
    ("decompress_snappy", |bytes| decompress::run(Codec::Snappy, bytes)),
    ("decompress_zstd", |bytes| decompress::run(Codec::Zstd, bytes)),
    ("frames", frames::run),
    ("http_requests", tools::http_requests),
    ("large_requests", large_requests::run),
    ("logins", logins::run),
    ("records_of_internal_logs", records_of_internal_logs::run),
    ("recovery", recovery::run),
    ("request_head_and_bodies", request_head_and_bodies::run),
    ("requests_to_a_live_broker", requests_to_a_live_broker::run),
    ("requests_to_a_live_controller", requests_to_a_live_controller::run),
    ("responses_to_clients", responses_to_clients::run),
    ("schemas", schemas::run),
    ("terminal_lines", tools::terminal_lines),
    ("topologies", topologies::run),
];
