//! The page's view models: the cluster as it is drawn, the messages between the page and the worker that runs the
//! cluster, and the reducer of the page's state. Nothing here touches the browser, so everything has native tests.

pub mod api;
pub mod batch_state;
pub mod columns;
pub mod command_line;
pub mod decode;
pub mod demo;
pub mod divergence;
pub mod event;
pub mod exchanges;
pub mod fields;
pub mod history;
pub mod key_hues;
pub mod learner;
pub mod message;
pub mod metrics;
pub mod model;
pub mod nodes;
pub mod observer;
pub mod overview;
pub mod racks;
pub mod rebalance;
pub mod record_tape;
pub mod records;
pub mod replica;
pub mod restore;
pub mod rules;
pub mod screen;
pub mod segment_bar;
pub mod sent;
pub mod share;
pub mod state;
pub mod state_diagram;
pub mod stored_batches;
pub mod tape;
pub mod terminals;
#[cfg(test)]
mod test_node;
pub mod text;
pub mod topics;
