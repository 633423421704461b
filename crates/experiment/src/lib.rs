//! What an engineer does in the Sandbox. Nothing here touches the browser, so everything has native tests.
//!
//! - A [`project`] is a named cluster with its *runs*. A run is a branch of the history.
//! - [`import`] builds the set-up of a project from the output of Kafka's tools.
//! - A [`scenario`] is a *set-up* (brokers, topics and clients) with timed *steps* (faults and changes of load).
//! - The [`runner`] plays steps in a world, for a comparison or for the test of a challenge.
//! - [`compare`] plays a scenario for several *variants*, each of which changes some settings.
//! - A [`report`] has results as Markdown and as a picture.

pub mod compare;
pub mod import;
pub mod project;
pub mod report;
pub mod runner;
pub mod scenario;

pub use shore_sim::MAX_BROKERS;

shore_base::message_error! {
    /// Names the problem with a scenario, a variant, an import or a project's file, and the way out.
    pub struct ExperimentError;
}
