//! What a page shows of a cluster. Nothing here touches the browser, so everything has native tests.
//!
//! - [`capture`] turns a world into messages. It runs where the cluster runs: in the worker, or in a running broker.
//! - [`message`] is what the two sides send each other. It does not use `capture`, which `cargo xtask layers` checks.
//!
//! The crate `shore-page-model` has the other side: what the page remembers, and all that it knows about lessons.
//!
//! The parts of the page have these names:
//!
//! - The *stage* shows the producers, the brokers and the consumers. A *tape* on it is a row of batches or records.
//! - The *time bar* and the *drawer* with its tabs are below the stage.
//! - The *panel* is beside the stage, and shows the details of the selection.

pub mod capture;
pub mod demo;
pub mod examples;
pub mod message;
pub mod names;
#[cfg(test)]
mod test_node;
pub mod text;
pub mod thinning;
