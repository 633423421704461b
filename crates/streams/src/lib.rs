//! Kafka Streams as a state machine without I/O. docs/features/streams.md describes it for users.
//!
//! - `dsl` runs the Java source once, and [`compile`]s it to a [`Topology`] with Kafka's names.
//! - [`task`] passes the records of one partition through a sub-topology, and keeps its state stores.
//! - [`instance`] is the application around the tasks: it joins the group, restores the stores, and commits.
//! - [`TestDriver`] runs a topology without a cluster, for the comparison with Apache Kafka Streams.

mod classes;
mod config;
mod driver;
mod dsl;
mod export;
pub mod instance;
mod serdes;
pub mod task;
pub mod topology;

pub use config::{CONFIGS, Config, Values};
pub use driver::TestDriver;
pub use dsl::{CATALOG, compile};
pub use export::maven_project;
pub use instance::{Instance, Settings};
pub use serdes::{Serde, Serdes};
pub use shore_java_interpreter::{Exception, Value};
pub use topology::Topology;
