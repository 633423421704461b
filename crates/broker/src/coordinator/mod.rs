//! What all coordinators share. A coordinator keeps its state in an internal topic, and serves the keys of the
//! partitions that this broker leads.
//!
//! - A [`StateMachine`] is the logic of one coordinator: its records, its state and its timers.
//! - The [`Runtime`] runs it, with one [`Shard`] for each partition. It queues the writes, defers what depends on them,
//!   and rolls them back if they fail. It knows no logs, so tests can drive it directly.
//! - A [`Coordinator`] connects a runtime to the broker: it loads partitions, appends records and sends responses.
//!
//! Persistent state is in the collections of [`timeline`], and changes when a record is applied. That happens as soon
//! as the record is proposed, so a reader chooses between the latest value and the committed one.

mod driver;
mod effects;
mod load;
mod runtime;
mod shard;
mod state_machine;
pub mod timeline;
pub mod timers;

pub use driver::{AnyCoordinator, Coordinator};
pub use effects::{Effects, Marker, Producer};
#[cfg(test)]
pub use effects::{Output, Records};
pub use runtime::Runtime;
pub use shard::{Shard, record_batches, record_batches_within};
pub use state_machine::{Origin, StateMachine};
