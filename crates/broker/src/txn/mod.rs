//! The transaction coordinator. It keeps the current producer of each transactional id and the state of the producer's
//! transaction.
//!
//! One [`TxnCoordinator`] holds the transactional ids of all `__transaction_state` partitions that this broker leads.
//! The coordinator does not write to logs itself: it emits [`TxnOutput::Append`], and the broker reports with
//! [`TxnCoordinator::finish_write`] whether the write succeeded or failed. A write succeeds once its records are below
//! the high watermark.
//!
//! As in Kafka, a state transition takes effect only when its write succeeds. Until then the transition is pending, and
//! requests for another transition get CONCURRENT_TRANSACTIONS. If the write fails, the transactional id keeps its old
//! state. (The group coordinator applies changes at once and rolls them back if the write fails.)
//!
//! The life of a transaction:
//!
//! 1. InitProducerId gives the producer an id and an epoch (Empty).
//! 2. AddPartitionsToTxn adds the first partition (Ongoing).
//! 3. EndTxn decides the outcome (PrepareCommit or PrepareAbort). The outcome cannot change after that.
//! 4. [`TxnOutput::SendMarkers`] asks the broker to write a marker to each partition, and
//!    [`TxnCoordinator::handle_marker_results`] takes the results. Once all partitions have a marker, the transaction
//!    is complete (CompleteCommit or CompleteAbort).
//!
//! With KIP-890 (transaction version 2) each transaction ends with an epoch bump, so that a late request of one
//! transaction cannot change the next one.
//!
//! To drive the coordinator, call a method with the current time, then [`TxnCoordinator::poll`] until it returns
//! `None`. Call [`TxnCoordinator::wake`] when [`TxnCoordinator::next_wake`] is due.
//!
//! - `state`, `metadata`: one transactional id and its transitions
//! - `coordinator`, `shard`: all transactional ids, with one shard per partition, and the writes in flight
//! - `init`, `add`, `end`, `markers`, `expire`: the steps above, and timeouts
//! - `effects`, named `fx` in the code: the config, time, timers and outputs, which all shards share
//! - `describe`, `view`, `event`: reports for admin clients, the UI and observers; `pattern`: the regular expressions
//!   of ListTransactions

mod add;
mod config;
mod coordinator;
mod describe;
mod effects;
mod end;
mod event;
mod expire;
mod init;
mod markers;
mod metadata;
mod output;
mod pattern;
mod shard;
mod state;
mod view;

#[cfg(test)]
mod tests;

pub(crate) use add::result_by_partition;
pub(crate) use config::TxnConfig;
pub(crate) use coordinator::TxnCoordinator;
pub(crate) use output::{Markers, TxnOutput};

pub use event::TxnEvent;
pub use state::TransactionState;
pub use view::TransactionView;
