//! Share groups (KIP-932), which use a topic as a queue. Their membership is in `group::modern`.
//!
//! The leader of a partition hands each record to one member, which *acquires* it with a lock. The member then
//! *acknowledges* it: it accepts, releases or rejects the record, or renews the lock. A record whose lock has expired
//! counts as released. After too many deliveries, it is *archived* like a rejected one.
//!
//! - `window`: the states of the records; `acquire`: which of them a fetch gets
//! - `partition`: a window at its leader, which loads and stores it
//! - `manager`: share sessions, and the requests that wait; `fetch`: reading the log for them
//! - `persister`: sends this broker's requests to the share coordinators
//! - `coordinator`: keeps the states in `__share_group_state`. Locks are not stored, so they end with a leader epoch
//! - `event`: reports for observers

mod acquire;
mod config;
pub(crate) mod coordinator;
mod event;
mod fetch;
pub(crate) mod manager;
mod partition;
pub(crate) mod persister;
mod window;

pub(crate) use acquire::Demand;
pub use event::{Change, ShareEvent, SharePartitionView};
pub(crate) use window::Acknowledgement;
pub use window::{Holder, RecordState, Span};
