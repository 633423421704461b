//! The statuses, totals and labels that the page derives from a screen.

pub mod outcomes;
pub mod racks;
pub mod replica;
pub mod service;
pub mod topics;
