//! The group coordinator: consumer groups and committed offsets. It runs on the runtime in `coordinator`.
//!
//! - `state_machine`, `shard`, `effects`, `timer`: the state of a partition, and how the runtime drives it
//! - `types`: what all types of groups support; `classic`: the groups of the classic protocol
//! - `modern`: consumer groups with the protocol of KIP-848, and share groups
//! - `offset_store`, `commit`, `fetch`, `expire`: committed offsets; `delete`: deleting groups and offsets on request
//! - `pending_offsets`, `txn_commit`: offsets that are part of an open transaction
//! - `input`, `response`: what the API handlers pass and get; `gather`: responses that cover several partitions
//! - `describe`, `view`, `event`: reports for admin clients, the UI and observers

pub(crate) mod classic;
pub(crate) mod commit;
mod config;
mod consumer_protocol;
mod delete;
mod describe;
mod effects;
pub(crate) mod event;
mod expire;
pub(crate) mod fetch;
mod gather;
mod input;
pub(crate) mod modern;
mod offset_store;
mod pending_offsets;
mod response;
mod shard;
mod state_machine;
mod timer;
pub(crate) mod txn_commit;
mod types;
mod view;

#[cfg(test)]
mod tests;

use std::sync::Arc;

use shore_wire::messages::StrBytes;

pub(crate) use commit::add_commit_result;
pub(crate) use config::GroupConfig;
pub(crate) use effects::Shared;
pub(crate) use input::{Caller, ClusterMetadata};
pub(crate) use response::GroupResponse;
pub(crate) use shard::{FollowUp, Groups, response_error};
pub(crate) use state_machine::GroupCoordinator;

pub use crate::coordinator_topic::partition_for;
pub use classic::state::StateName;
pub use event::{GroupEvent, RemovalReason};
pub use view::{GroupView, MemberView, OffsetView};

/// Copies a string, because a slice would keep the request's whole frame in memory.
fn copy_string(text: &StrBytes) -> Arc<str> {
    Arc::from(text.as_str())
}
