//! The search for faults that break a program: [`search`] chooses and shrinks them, and a [`SealedCluster`] makes each
//! run replayable.

mod incident;
mod sealed;
pub mod search;

pub use incident::Incident;
pub use sealed::SealedCluster;
