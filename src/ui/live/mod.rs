//! What only the page of a running broker has. All other parts of that page are those of the simulator.
//!
//! - `link`: exchanges the worker's messages with the broker, over HTTP
//! - `bars`: the header, the toolbar and the time bar
//! - `overview`: the topics with their producers and consumers, in one table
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
pub mod overview;

use std::cell::RefCell;

use gloo::utils::document_element;
use shore_page_model::state::Source;
use shore_view::names::without_uuid;
use yew::prelude::*;

thread_local! {
    /// The address of the running broker, once it has reported it.
    static BOOTSTRAP: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Where the page's cluster runs. `www/theme.js` sets the class if a broker serves the page.
pub fn source() -> Source {
    if document_element().class_list().contains("live") { Source::Broker } else { Source::Simulator }
}

/// The name of a client, a group or a topic. Real names are long, so they are shortened to one line.
pub fn name(name: &str) -> Html {
    if source().has_real_load() {
        html! { <span class="real-name truncate" title={name.to_owned()}><bdi>{ without_uuid(name) }</bdi></span> }
    } else {
        html! { { name } }
    }
}

/// Replaces the simulator's address in a command that the user may copy.
pub fn with_own_address(command: &str) -> String {
    const SIMULATOR: &str = "localhost:9092";
    BOOTSTRAP.with_borrow(|own| command.replace(SIMULATOR, own.as_deref().unwrap_or(SIMULATOR)))
}
