//! Captures a world into [messages](crate::message). This needs no browser and no clock, so any host can serve a page.
//!
//! The host's world must keep a ledger. The host then does three things:
//!
//! 1. It passes the world's events to an [`Observer`], which keeps the recent requests and events.
//! 2. It sends the deltas of [`ScreenUpdates`] when the page requests frames.
//! 3. It passes the page's queries to [`queries::respond`].
//!
//! [`share`] captures the set-up of a world as actions, with which another world can begin.

mod applications;
mod batch_state;
pub mod clusters;
mod decode;
mod event;
pub mod exchanges;
mod fields;
mod flow;
pub mod history;
mod key_hues;
pub mod live;
pub mod metrics;
mod nodes;
mod observer;
pub mod queries;
mod rebalance;
pub mod record_history;
pub mod record_tape;
pub mod records;
mod schemas;
mod screen;
mod security;
mod segments;
pub mod sent;
pub mod share;
mod share_groups;
mod stored_batches;
mod topic_serdes;
mod updates;
mod zones;

pub use self::applications::Applications;
pub use self::nodes::Nodes;
pub use self::observer::{Observer, ledger};
pub use self::updates::ScreenUpdates;
