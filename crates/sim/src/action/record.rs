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
use crate::apps::spec::settings;
use crate::world::CONSOLE;

settings! {
    /// A record to send.
    pub struct RecordSpec {
        topic: String = String::new() => required "topic",
        /// If `None`, the partitioner chooses.
        partition: Option<i32> = None => usual "partition",
        key: Option<String> = None => usual "key",
        /// `None` for a tombstone.
        value: Option<String> = None => usual "value",
        headers: BTreeMap<String, String> = BTreeMap::new() => required "header",
        /// The producer that sends the record. If `None`, the console producer does.
        by: Option<String> = None => usual "by",
    }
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
        Self::default().read_fields(fields).map(Some)
    }

    fn write(&self, line: Line) -> Line {
        self.write_fields(line)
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
