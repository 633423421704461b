//! The applications that a world can run. To add one, implement [`Application`] and [`AppSpec`] in a module, and add a
//! line to `applications!`.

pub(crate) mod admin;
mod connect;
pub(crate) mod consumer;
pub(crate) mod generator;
pub(crate) mod login;
pub(crate) mod processor;
pub(crate) mod producer;
pub(crate) mod spec;
pub(crate) mod streams;
#[cfg(test)]
mod tests;
pub(crate) mod transactions;

use std::any::Any;

use shore_app::{Application, LocalFiles};
use shore_base::Instant;
use shore_client::ClientConfig;
use shore_engine::Actor;
use shore_engine::action::syntax::{Fields, Line, ParseActionError};
use shore_engine::action::verbs::Verbs;

use self::spec::{AppSpec, applications};

applications! {
    "producer" => Producer(producer::ProducerSpec),
    "consumer" => Consumer(consumer::ConsumerSpec),
    "processor" => Processor(processor::ProcessorSpec),
    "streams-app" => Streams(streams::StreamsSpec),
    "connect-worker" => Worker(shore_connect::Settings),
}

impl ClientSpec {
    /// The current settings of an actor, or `None` if no `add-KIND` action has created the actor.
    pub fn of_actor(actor: &Actor) -> Option<Self> {
        Self::of(actor.application()?)
    }

    /// `None` for the kinds of application that always log in under their own name.
    pub fn login(&self) -> Option<&login::Login> {
        match self {
            Self::Producer(spec) => Some(&spec.login),
            Self::Consumer(spec) => Some(&spec.login),
            Self::Processor(spec) => Some(&spec.login),
            Self::Streams(_) | Self::Worker(_) => None,
        }
    }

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
