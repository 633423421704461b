//! Types that all other crates share: virtual time, seeded random numbers, ids, and Java's hash functions.
//!
//! Nothing here reads a clock or asks the system for entropy. The host passes time and seeds in, so a run can be
//! replayed from its inputs.

pub mod calendar;
mod error;
mod id;
pub mod java;
mod random;
mod small_code;
mod time;

pub use id::{ConnId, NodeId, Uuid};
pub use random::Random;
pub use small_code::{Collect, MapValues, SmallMap, SmallSort};
pub use time::{Instant, WallTime, earlier};

pub use core::time::Duration;
