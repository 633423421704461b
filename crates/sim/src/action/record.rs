//! The action that sends a single record.

use std::collections::BTreeMap;

use shore_app::ActionId;

use super::syntax::{Fields, Line, ParseActionError};
use super::verbs::Verbs;
use crate::apps::producer::ProducerApp;
use crate::world::{CONSOLE, World};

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

impl World {
    /// Sends a record. The console producer is created on first use.
    pub(super) fn send_record(&mut self, record: RecordSpec) -> Result<ActionId, String> {
        let id = self.next_action_id();
        let name = record.by.clone().unwrap_or_else(|| CONSOLE.to_owned());
        if name == CONSOLE && self.actors.find(CONSOLE).is_none() {
            self.add_app(CONSOLE, ProducerApp::console(self.client_config(CONSOLE), self.now));
        }
        let clock = self.clock();
        let sent = self.with_producer(&name, |producer| producer.send(clock, record, id))?;
        sent.map(|()| id)
    }
}
