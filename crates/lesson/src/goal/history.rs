//! What goals need to know about a cluster's history, beyond the world's ledger.

use std::collections::BTreeMap;
use std::rc::Rc;

use bytes::Bytes;
use shore_base::{ConnId, Duration, SmallMap};
use shore_broker::event::Event as NodeEvent;
use shore_sim::{
    Action, ActorEvent, ActorId, AddressedAction, ClientAction, Event, EventKind, StreamsSpec, TerminalAction,
};
use shore_wire::api::ApiKey;
use shore_wire::frame::{decode_request_head, decode_response, response_correlation_id};
use shore_wire::messages::ProduceResponse;

#[derive(Clone, Debug, Default)]
pub(crate) struct History {
    names: SmallMap<ActorId, String>,
    /// The group of each consumer and processor, by client name.
    groups: BTreeMap<String, String>,
    /// The number of actions, by verb.
    pub actions: SmallMap<String, u64>,
    /// The clients that have crashed, oldest first.
    pub crashed: Vec<String>,
    /// The number of starts, by node id.
    pub starts: SmallMap<i32, u64>,
    /// The versions of Produce requests without a response.
    pending_produces: BTreeMap<(ConnId, i32), i16>,
    /// How often Produce responses had each error code.
    pub produce_errors: SmallMap<i16, u64>,
    /// Partitions that were revoked since a member last joined or left, by group.
    pub revoked_partitions: SmallMap<String, u64>,
    /// All revocations of partitions, by group.
    pub revocations: SmallMap<String, u64>,
    /// The number of problems that each client has reported.
    pub errors: SmallMap<String, u64>,
    pub failed_logins: u64,
    /// The number of denied checks, by user.
    pub denials: SmallMap<String, u64>,
    /// The last permission that each user was denied, such as `Read on the group billing`.
    pub last_denials: SmallMap<String, String>,
    /// The number of throttled responses, by client id.
    pub throttles: SmallMap<String, u64>,
    /// Whether each test of the editor has passed when it last ran.
    pub test_results: SmallMap<String, bool>,
    /// How long the last finished task has taken.
    pub waited: Duration,
    /// The application of a challenge's reference solution.
    pub reference: Option<Rc<StreamsSpec>>,
}

impl History {
    pub fn observe(&mut self, event: &Event) {
        match &event.kind {
            EventKind::Acted(action) if let Some(action) = action.downcast_ref() => self.on_action(action),
            EventKind::Acted(action) if let Some(AddressedAction { action, .. }) = action.downcast_ref() => {
                self.count_action(action)
            }
            EventKind::NodeStarted { node } => *self.starts.entry(node.0).or_default() += 1,
            EventKind::ProgramConsumerAdded { name, group } => self.add_member(name, group),
            EventKind::ActorAdded { actor, name } => {
                self.names.insert(*actor, name.clone());
            }
            EventKind::Actor { actor, event: ActorEvent::Revoked { partitions } } => {
                if let Some(group) = self.names.get(actor).and_then(|name| self.groups.get(name)) {
                    *self.revoked_partitions.entry(group.clone()).or_default() += partitions.len() as u64;
                    *self.revocations.entry(group.clone()).or_default() += partitions.len() as u64;
                }
            }
            EventKind::Actor { actor, event: ActorEvent::ConsumerFailed { .. } | ActorEvent::Problem(_) } => {
                if let Some(name) = self.names.get(actor) {
                    *self.errors.entry(name.clone()).or_default() += 1;
                }
            }
            EventKind::Node { event: NodeEvent::LoginFailed { .. }, .. } => self.failed_logins += 1,
            EventKind::Node {
                event: NodeEvent::AccessDenied { principal, operation, resource_type, resource_name, .. },
                ..
            } => {
                let permission = super::security::describe_permission(*operation, *resource_type, resource_name);
                self.last_denials.insert(principal.name().to_owned(), permission);
                *self.denials.entry(principal.name().to_owned()).or_default() += 1;
            }
            EventKind::Node { event: NodeEvent::Throttled { client_id, .. }, .. } => {
                *self.throttles.entry(client_id.clone()).or_default() += 1;
            }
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

    /// Resets the counters, so that the start script does not count for the learner.
    pub fn forget_actions(&mut self) {
        self.actions.clear();
        self.crashed.clear();
        self.starts.clear();
        self.revocations.clear();
        self.produce_errors.clear();
    }

    fn count_action(&mut self, action: &Action) {
        let verb = action.to_string().split(' ').next().unwrap_or_default().to_owned();
        *self.actions.entry(verb).or_default() += 1;
    }

    fn on_action(&mut self, action: &Action) {
        self.count_action(action);
        match action {
            Action::Add(spec) | Action::Restart(spec) if let Some(group) = spec.group() => {
                self.add_member(spec.name(), group)
            }
            Action::Terminal(TerminalAction::TestResult { file, passed }) => {
                self.test_results.insert(file.clone(), *passed);
            }
            Action::Client(name, change @ (ClientAction::Vanish | ClientAction::Stop)) => {
                if *change == ClientAction::Vanish && self.names.values().any(|known| known == name) {
                    self.crashed.push(name.clone());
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
