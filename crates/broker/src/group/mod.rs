//! The group coordinator: classic consumer groups and committed offsets.
//!
//! One [`GroupCoordinator`] holds the groups of all `__consumer_offsets` partitions that this broker leads. The
//! coordinator does not write to logs itself: it emits [`GroupOutput::Append`], and the broker reports with
//! [`GroupCoordinator::finish_write`] whether the write succeeded or failed. A write succeeds once its records are
//! below the high watermark.
//!
//! - *Hard state* is what the log holds: committed offsets, and which groups exist. Hard state changes as soon as a
//!   record is proposed, and a failed write rolls the change back.
//! - *Soft state* is the rest: members, waiting requests and timers. As in Kafka, a restarted coordinator only has
//!   the members of the last stable generation, and starts their sessions again.
//!
//! To drive the coordinator, call a method with the current time, then [`GroupCoordinator::poll`] until it returns
//! `None`. Call [`GroupCoordinator::wake`] when [`GroupCoordinator::next_wake`] is due.
//!
//! - `coordinator`, `shard`: all groups, with one shard per partition, and the writes in flight
//! - `classic`, `member`, `state`: one classic group and its members
//! - `join`, `rebalance`, `sync`, `session`, `leave`, `static_member`: how the members of a group change
//! - `protocols`, `consumer_protocol`: which assignor a group uses, and which topics it subscribes to
//! - `offset_store`, `commit`, `fetch`, `expire`: committed offsets; `delete`: deleting groups and offsets on request
//! - `pending_offsets`, `txn_commit`: offsets that are part of an open transaction
//! - `gather`: responses that cover groups of several partitions
//! - `input`, `output`: what the coordinator and the broker exchange
//! - `effects`, named `fx` in the code: the config, time, timers and outputs, which all shards share
//! - `describe`, `view`, `event`: reports for admin clients, the UI and observers

mod classic;
mod commit;
mod config;
mod consumer_protocol;
mod coordinator;
mod delete;
mod describe;
mod effects;
mod event;
mod expire;
mod fetch;
mod gather;
mod input;
mod join;
mod leave;
mod member;
mod offset_store;
mod output;
mod partitioner;
mod pending_offsets;
mod protocols;
mod rebalance;
mod record;
mod session;
mod shard;
mod state;
mod static_member;
mod sync;
mod timer;
mod txn_commit;
mod view;

#[cfg(test)]
mod tests;

use std::sync::Arc;

use shore_wire::messages::StrBytes;

pub(crate) use commit::add_commit_result;
pub(crate) use config::GroupConfig;
pub(crate) use coordinator::GroupCoordinator;
pub(crate) use expire::tombstone_batches;
pub(crate) use input::{Caller, Producer, Topics};
pub(crate) use output::{GroupMarker, GroupOutput, Records, WriteId};
pub(crate) use shard::response_error;

pub use event::{GroupEvent, RemovalReason};
pub use partitioner::partition_for;
pub use state::StateName;
pub use view::{GroupView, MemberView, OffsetView};

/// Copies a string, because a slice would keep the request's whole frame in memory.
fn copy_string(text: &StrBytes) -> Arc<str> {
    Arc::from(text.as_str())
}
