//! The search for faults that break a program: [`search`] chooses and shrinks them, and a [`SealedCluster`] makes each
//! run replayable.

#![warn(missing_docs)]

mod sealed;
pub mod search;

pub use sealed::SealedCluster;
