//! Kafka Connect.
//!
//! A [`Worker`] runs the *tasks* of *connectors*. A source task copies from an external system to Kafka, and a sink
//! task the other way. On the way, a record passes the connector's `transforms`, and its `converters` translate between
//! bytes and Connect's typed `data`.
//!
//! - `worker`: the three internal topics, the group of workers, and which tasks run; `rest`: its API
//! - `task`: the Kafka clients of a task, its offsets and its error handling
//! - `connectors`: the plugins. Most use the models of `shore_app::external`, and those in [`mirror`] another cluster
//! - `config`: each plugin has one function that reads its configs. That also validates and lists them

mod config;
mod connectors;
mod converters;
mod data;
mod error;
mod rest;
mod summary;
mod task;
pub mod testing;
mod transforms;
mod worker;

pub use config::Config;
pub use connectors::{Connector, System, mirror};
pub use rest::{put_config_request, request};
pub use summary::summarize;
pub use worker::{ConnectorView, Settings, TaskFailure, TaskView, Worker};

/// The default port of the REST API.
pub const PORT: u16 = 8083;
const VERSION: &str = "4.3.1";
