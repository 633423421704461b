//! What goals need to know about a cluster's history, beyond the world's ledger.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use shore_base::ConnId;
use shore_sim::{Action, ActorEvent, ActorId, ClientAction, ClientSpec, Event, EventKind};
use shore_wire::api::ApiKey;
use shore_wire::frame::{decode_request_head, decode_response, response_correlation_id};
use shore_wire::messages::ProduceResponse;

#[derive(Clone, Debug, Default)]
pub(crate) struct Facts {
    names: BTreeMap<ActorId, String>,
    /// The group of each consumer and processor, by client name.
    groups: BTreeMap<String, String>,
    /// By group.
    newest: BTreeMap<String, NewestRecords>,
    /// The number of crashes, by client name.
    pub crashes: BTreeMap<String, u64>,
    /// The number of starts since the lesson began, by node id.
    pub starts: BTreeMap<i32, u64>,
    /// The versions of Produce requests without a response.
    pending_produces: BTreeMap<(ConnId, i32), i16>,
    /// How often Produce responses had each error code.
    pub produce_errors: BTreeMap<i16, u64>,
    /// Partitions that were revoked since a member last joined or left, by group.
    pub revoked_partitions: BTreeMap<String, u64>,
}

/// The records that a group has handled last.
#[derive(Clone, Debug, Default)]
struct NewestRecords {
    /// Oldest first.
    records: VecDeque<HandledRecord>,
    /// The last step of each order.
    steps: BTreeMap<String, u32>,
}

#[derive(Clone, Debug)]
pub(crate) struct HandledRecord {
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
    /// A later step of the same order came first.
    pub is_out_of_order: bool,
}

/// How many of a group's newest records `among` looks at.
const NEWEST_RECORDS: usize = 50;

impl Facts {
    pub fn observe(&mut self, event: &Event) {
        match &event.kind {
            EventKind::Acted(action) => self.on_action(action),
            EventKind::NodeStarted { node } => *self.starts.entry(node.0).or_default() += 1,
            EventKind::ProgramConsumerAdded { name, group } => self.add_member(name, group),
            EventKind::ActorAdded { actor, name } => {
                self.names.insert(*actor, name.clone());
            }
            EventKind::Actor { actor, event } => self.on_client_event(*actor, event),
            EventKind::RequestSent { conn, frame } => {
                if let Ok((head, _)) = decode_request_head(frame)
                    && head.api_key == ApiKey::Produce.key()
                {
                    self.pending_produces.insert((*conn, head.correlation_id), head.api_version);
                }
            }
            EventKind::ResponseArrived { conn, frame } => self.on_response(*conn, frame),
            _ => {}
        }
    }

    pub fn newest_handled(&self, group: &str) -> impl Iterator<Item = &HandledRecord> {
        self.newest.get(group).into_iter().flat_map(|newest| &newest.records)
    }

    fn on_action(&mut self, action: &Action) {
        match action {
            Action::Add(ClientSpec::Consumer(spec)) | Action::Restart(ClientSpec::Consumer(spec)) => {
                self.add_member(&spec.name, &spec.group);
            }
            Action::Add(ClientSpec::Processor(spec)) | Action::Restart(ClientSpec::Processor(spec)) => {
                self.add_member(&spec.name, &spec.group);
            }
            Action::Client(name, change @ (ClientAction::Vanish | ClientAction::Stop)) => {
                if *change == ClientAction::Vanish {
                    *self.crashes.entry(name.clone()).or_default() += 1;
                }
                if let Some(group) = self.groups.get(name) {
                    self.revoked_partitions.insert(group.clone(), 0);
                }
            }
            _ => {}
        }
    }

    fn add_member(&mut self, name: &str, group: &str) {
        self.groups.insert(name.to_owned(), group.to_owned());
        self.revoked_partitions.insert(group.to_owned(), 0);
    }

    fn on_client_event(&mut self, actor: ActorId, event: &ActorEvent) {
        let Some(group) = self.names.get(&actor).and_then(|name| self.groups.get(name)) else { return };
        match event {
            ActorEvent::Consumed { topic, partition, records } => {
                let newest = self.newest.entry(group.clone()).or_default();
                for (offset, value) in records {
                    newest.add(topic, *partition, *offset, value.as_deref().unwrap_or_default());
                }
            }
            ActorEvent::Revoked { partitions } => {
                *self.revoked_partitions.entry(group.clone()).or_default() += partitions.len() as u64;
            }
            _ => {}
        }
    }

    fn on_response(&mut self, conn: ConnId, frame: &Bytes) {
        let Some(correlation_id) = response_correlation_id(frame) else { return };
        let Some(version) = self.pending_produces.remove(&(conn, correlation_id)) else { return };
        let Ok((_, response)) = decode_response::<ProduceResponse>(frame.clone(), version) else { return };
        for partition in response.responses.iter().flat_map(|topic| &topic.partition_responses) {
            if partition.error_code != 0 {
                *self.produce_errors.entry(partition.error_code).or_default() += 1;
            }
        }
    }
}

impl NewestRecords {
    fn add(&mut self, topic: &str, partition: i32, offset: i64, value: &[u8]) {
        let is_out_of_order = step(value).is_some_and(|(order, step)| {
            let last = self.steps.entry(order).or_default();
            let is_late = step < *last;
            *last = step.max(*last);
            is_late
        });
        self.records.push_back(HandledRecord { topic: topic.to_owned(), partition, offset, is_out_of_order });
        if self.records.len() > NEWEST_RECORDS {
            self.records.pop_front();
        }
    }
}

/// Reads the order and its step from a value of the generator `steps`.
fn step(value: &[u8]) -> Option<(String, u32)> {
    let text = str::from_utf8(value).ok()?;
    let (order, rest) = text.strip_prefix(r#"{"order":""#)?.split_once(r#"","step":"#)?;
    let digits = rest.split(|ch: char| !ch.is_ascii_digit()).next()?;
    Some((order.to_owned(), digits.parse().ok()?))
}
