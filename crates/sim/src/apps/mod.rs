//! The applications that a world can run. A new kind is a module that implements [`Application`] and [`AppSpec`], and a
//! line in the list below.

pub(crate) mod admin;
mod connect;
pub(crate) mod consumer;
pub(crate) mod generator;
pub(crate) mod processor;
pub(crate) mod producer;
pub(crate) mod program;
mod spec;
pub(crate) mod streams;
#[cfg(test)]
mod tests;
pub(crate) mod transactions;

use std::any::Any;

use shore_app::{Application, LocalFiles};
use shore_base::Instant;
use shore_client::ClientConfig;

use self::spec::{AppSpec, applications};
use crate::action::syntax::{Fields, Line, ParseActionError};
use crate::action::verbs::Verbs;

applications! {
    "producer" => Producer(producer::ProducerSpec),
    "consumer" => Consumer(consumer::ConsumerSpec),
    "processor" => Processor(processor::ProcessorSpec),
    "streams-app" => Streams(streams::StreamsSpec),
    "connect-worker" => Worker(shore_connect::Settings),
}

impl ClientSpec {
    /// The group that the application joins.
    pub fn group(&self) -> Option<&str> {
        match self {
            Self::Producer(_) => None,
            Self::Consumer(spec) => Some(&spec.group),
            Self::Processor(spec) => Some(&spec.group),
            Self::Streams(spec) => Some(&spec.application_id),
            Self::Worker(spec) => spec.group(),
        }
    }
}
