//! The model of the page. Nothing here touches the browser, so everything has native tests.
//!
//! ```text
//! capture  ->  message  <-  state
//! ```
//!
//! - [`capture`] turns a world into messages. It runs where the cluster runs: in the worker, or in a native host.
//! - [`message`] is what the two sides send each other.
//! - [`state`] is what the page remembers and shows.
//!
//! The arrows are the only dependencies between these parts, which `cargo xtask layers` checks. All of them may use
//! [`text`], [`demo`] and `thinning`.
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
pub mod state;
#[cfg(test)]
mod test_node;
pub mod text;
mod thinning;
