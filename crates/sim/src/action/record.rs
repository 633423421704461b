//! The action that sends a single record.

use std::collections::BTreeMap;

use shore_app::ActionId;
use shore_engine::Engine;
use shore_engine::action::ActionError;
use shore_engine::action::syntax::{Fields, Line, ParseActionError};
use shore_engine::action::verbs::Verbs;

use super::RecordLine;
use super::client::with_producer;
use crate::apps::producer::ProducerApp;
use crate::world::CONSOLE;

/// A record to send.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RecordSpec {
    pub topic: String,
    /// If `None`, the partitioner chooses.
    pub partition: Option<i32>,
    pub key: Option<String>,
    /// `None` for a tombstone.
    pub value: Option<String>,
    pub headers: BTreeMap<String, String>,
    /// The producer that sends the record. If `None`, the console producer does.
    pub by: Option<String>,
}

impl Verbs for RecordSpec {
    const VERBS: &'static [&'static str] = &["send"];
    const DOCS: &'static [&'static str] =
        &["Sends one record. Without a value it is a tombstone. `by` names a simulated producer."];

    fn verb(&self) -> &'static str {
        "send"
    }

    fn read(fields: &mut Fields) -> Result<Option<Self>, ParseActionError> {
        if fields.verb() != "send" {
            return Ok(None);
        }
        Ok(Some(Self {
            topic: fields.require("topic")?,
            partition: fields.get("partition")?,
            key: fields.get("key")?,
            value: fields.get("value")?,
            headers: fields.require("header")?,
            by: fields.get("by")?,
        }))
    }

    fn write(&self, line: Line) -> Line {
        line.field("topic", &self.topic)
            .field("partition", &self.partition)
            .field("key", &self.key)
            .field("value", &self.value)
            .field("header", &self.headers)
            .field("by", &self.by)
    }
}

impl RecordSpec {
    /// The record, without its topic and its producer.
    pub fn into_line(self) -> RecordLine {
        RecordLine {
            partition: self.partition,
            key: self.key.map(Into::into),
            value: self.value.map(Into::into),
            headers: self.headers.into_iter().map(|(name, value)| (name, Some(value.into()))).collect(),
            ..RecordLine::default()
        }
    }

    pub(super) fn send(self, engine: &mut Engine) -> Result<ActionId, ActionError> {
        let topic = self.topic.clone();
        send_records(engine, self.by.clone(), &topic, vec![self.into_line()])
    }
}

/// Without a name in `by`, the console producer sends them. It is created on first use.
pub(super) fn send_records(
    engine: &mut Engine,
    by: Option<String>,
    topic: &str,
    records: Vec<RecordLine>,
) -> Result<ActionId, ActionError> {
    let id = engine.take_action_id();
    let name = by.unwrap_or_else(|| CONSOLE.to_owned());
    if name == CONSOLE && engine.find_actor(CONSOLE).is_none() {
        engine.add_host_app(CONSOLE, ProducerApp::console(engine.host_client_config(CONSOLE), engine.now()));
    }
    let clock = engine.clock();
    let sent = with_producer(engine, &name, |producer| {
        records.into_iter().try_for_each(|record| producer.send(clock, topic, record, id))
    })?;
    sent.map(|()| id)
}
