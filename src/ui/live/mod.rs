//! What only the page of a running broker has. All other parts of that page are those of the simulator.
//!
//! - `link`: exchanges the worker's messages with the broker, over HTTP
//! - `bars`: the header, the toolbar and the time bar
//! - `clients`: the cards and the panels of real clients
//! - `advice`: the Advice tab, and the evidence of a finding
//! - `connect`: how to connect an application
//! - `faults`: the dialog that adds a fault, and the question before one

pub mod advice;
pub mod bars;
pub mod clients;
pub mod clock;
pub mod connect;
pub mod faults;
pub mod link;

use gloo::utils::document_element;

/// Whether a broker serves this page, and the page shows its cluster. `www/theme.js` sets the class.
pub fn is_live() -> bool {
    document_element().class_list().contains("live")
}
