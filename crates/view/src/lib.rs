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
//! [`text`] and [`demo`].

pub mod capture;
pub mod demo;
pub mod message;
pub mod state;
#[cfg(test)]
mod test_node;
pub mod text;
