//! The transaction coordinator. It keeps the current producer of each transactional id and the state of the producer's
//! transaction. It runs on the runtime in `coordinator`.
//!
//! As in Kafka, a state transition takes effect only when its write succeeds. Until then the transition is pending, and
//! requests for another transition get CONCURRENT_TRANSACTIONS. If the write fails, the transactional id keeps its old
//! state. So this coordinator reads only committed values.
//!
//! The life of a transaction:
//!
//! 1. InitProducerId gives the producer an id and an epoch (Empty).
//! 2. AddPartitionsToTxn adds the first partition (Ongoing).
//! 3. EndTxn decides the outcome (PrepareCommit or PrepareAbort). The outcome cannot change after that.
//! 4. The coordinator sends a marker to each partition. Once all markers are written, the transaction is complete
//!    (CompleteCommit or CompleteAbort).
//!
//! With KIP-890 (transaction version 2) each transaction ends with an epoch bump, so that a late request of one
//! transaction cannot change the next one.
//!
//! - `state`, `metadata`: one transactional id and its transitions
//! - `state_machine`, `shard`, `effects`: the state of a partition, and how the runtime drives it
//! - `init`, `add`, `end`, `markers`, `expire`: the steps above, and timeouts
//! - `marker_requests`, `producer_ids`: requests to other nodes
//! - `describe`, `view`, `event`: reports for admin clients, the UI and observers

mod add;
mod config;
mod describe;
mod effects;
mod end;
pub(crate) mod event;
mod expire;
mod init;
mod marker_requests;
mod markers;
mod metadata;
mod output;
mod producer_ids;
mod shard;
mod state;
mod state_machine;
mod view;

#[cfg(test)]
mod tests;

pub(crate) use add::result_by_partition;
pub(crate) use config::TxnConfig;
pub(crate) use effects::Shared;
pub(crate) use shard::Transactions;

pub use event::TxnEvent;
pub use state::TransactionState;
pub use view::TransactionView;
