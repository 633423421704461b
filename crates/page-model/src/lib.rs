//! The model of the page's UI. Nothing here touches the browser, so everything has native tests.
//!
//! - [`protocol`] is what the page and its worker send each other.
//! - [`state`] is what the page remembers and shows. It knows the cluster only from messages, and never uses the
//!   capture, which `cargo xtask layers` checks.
//!
//! [`shore_view`] names the parts of the page.

pub mod protocol;
pub mod state;
