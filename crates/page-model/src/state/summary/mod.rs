//! The statuses, totals and labels that the page derives from a screen.

pub mod outcomes;
pub mod replica;
pub mod service;
pub mod topics;
pub mod zones;
