//! Kafka's clients as state machines on wire bytes: [`Producer`], [`Consumer`], [`Admin`].
//!
//! The code that drives a client is its *owner*. To drive a client, call a method or pass an [`Input`] to `handle`,
//! then call `poll` until it returns `None`, then wait until `next_wake` is due. Clients have no access to sockets or
//! clocks, and do not use the broker's types.

mod admin;
mod any;
mod cluster;
mod config;
pub mod consumer;
mod coordinator;
mod error;
mod io;
mod network;
mod producer;
mod security;

pub use admin::{Admin, AdminEvent, AdminRequest, AnyCall, Call, CallId, CallOptions, Outcome, Response, Route, calls};
pub use any::{AnyClient, AnyEvent};
pub use cluster::{CONTROLLER_ENDPOINT, Cluster, Partition, Topic, TopicPartition};
pub use config::{Backoff, ClientConfig, TlsConfig};
pub use consumer::{
    Acknowledgement, Assignor, Commit, ConsumedRecord, Consumer, ConsumerConfig, ConsumerEvent, GroupMetadata,
    GroupProtocol, Isolation, OffsetReset, Records,
};
pub use error::ClientError;
pub use io::{Input, Output};
pub use network::{NetworkReport, ReportKind, ReportLevel, Reports, RequestInfo};
pub use producer::{
    Acks, Producer, ProducerConfig, ProducerEvent, Record, SendError, SendId, SendOptions, SendProgress,
    TransactionCall, TransactionError, TransactionState, Undelivered, key_hash,
};
pub use security::SecurityConfigError;
