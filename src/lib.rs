//! Has no code. `crates/worker` depends on it, so that Cargo selects the same features for both modules of the page,
//! and their common crates compile once.
