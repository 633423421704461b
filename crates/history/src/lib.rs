//! The history of a simulated world: a [`timeline`] rewinds and forks it, and a [`recording`] stores one of its runs.

#![warn(missing_docs)]

pub mod recording;
pub mod timeline;
