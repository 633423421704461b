//! Explains an event with the events before it.
//!
//! Most causes are timeouts, which the simulator cannot trace to a fault. So each kind of event has a rule that names
//! Kafka's mechanism, and links to the newest earlier event that can have triggered it.

use shore_ledger::Outcome;

use super::EventLog;
use crate::message::{Cause, EventEntry, EventType, Subject};

pub(super) fn find(event: &EventEntry, log: &EventLog) -> Option<Cause> {
    let earlier = Earlier { log, subject: &event.subject };
    let node = if let Subject::Node(node, _) = event.subject { node } else { -1 };
    Some(match event.kind {
        EventType::FaultSet { .. } | EventType::ClientCrashed | EventType::Killed => plain("This fault was injected."),
        EventType::FaultCleared { .. } => plain("The injected fault was cleared."),
        EventType::ShutdownRequested | EventType::Stopped | EventType::Started | EventType::MoveRequested => {
            plain("An operator asked for it.")
        }
        EventType::Fenced => earlier.explain_fencing(node),
        EventType::Unfenced => plain("It sends heartbeats, and has caught up with the metadata log."),
        EventType::ControllerElected => plain("The quorum had no leader, and a majority voted for this controller."),
        EventType::StoreFailed => linked("Because of ", "a disk fault", earlier.trouble_of(node)?),
        EventType::LeaderMoved { from, to } => earlier.explain_leader_change(from, to),
        EventType::IsrShrank { broker, leader } => earlier.explain_isr_shrink(broker, leader),
        EventType::IsrExpanded { broker } => plain(&format!("Broker {broker} caught up with the leader.")),
        EventType::Truncated => match earlier.leader_change() {
            Some(change) => linked("A follower keeps only the records of ", "the new leader", change),
            None => plain("A follower keeps only the records of its leader."),
        },
        EventType::RecordsLost { outcome, .. } => earlier.explain_loss(outcome),
        EventType::RecordsDeleted => plain("Retention or a DeleteRecords request moved the log start offset."),
        EventType::CleaningBegan => plain("The dirty share reached min.cleanable.dirty.ratio, or a record is overdue."),
        EventType::LogCleaned => {
            linked("", "The log cleaner ran", earlier.of_subject(|kind| kind == EventType::CleaningBegan)?)
        }
        EventType::GenerationBegan => linked(
            "The members have joined after ",
            "the rebalance began",
            earlier.of_subject(|kind| kind == EventType::RebalanceBegan)?,
        ),
        EventType::MemberRemoved { has_timed_out: true } => {
            // A member id begins with the client id.
            let is_member = |crash: &&EventEntry| event.text.starts_with(&format!("{}-", crash.subject.label()));
            let crash =
                earlier.newest_first().filter(|other| other.kind == EventType::ClientCrashed).find(is_member)?;
            linked("", &format!("{} was killed", crash.subject.label()), crash)
        }
        EventType::HandledTwice { .. } => match earlier.of_subject(|kind| kind == EventType::GenerationBegan) {
            Some(generation) => {
                linked("Consumers go back to an earlier offset after a seek, a reset or ", "a rebalance", generation)
            }
            None => plain("A consumer went back to an earlier offset."),
        },
        _ => return None,
    })
}

struct Earlier<'a> {
    log: &'a EventLog,
    subject: &'a Subject,
}

impl Earlier<'_> {
    fn explain_fencing(&self, node: i32) -> Cause {
        const SILENT: &str = "It sent no heartbeat within broker.session.timeout.ms";
        match self.trouble_of(node) {
            Some(trouble) if matches!(trouble.kind, EventType::ShutdownRequested | EventType::Stopped) => {
                linked("", "It was asked to stop", trouble)
            }
            Some(trouble) if trouble.kind == EventType::StoreFailed => linked("", "Its storage failed", trouble),
            Some(trouble) => linked(&format!("{SILENT} after "), trouble_name(trouble), trouble),
            None => plain("It is shutting down or restarting, or the controller got no heartbeat from it."),
        }
    }

    fn explain_leader_change(&self, from: i32, to: i32) -> Cause {
        let request = self.of_subject(|kind| matches!(kind, EventType::MoveRequested | EventType::LeaderMoved { .. }));
        match (self.fencing_of(from), request.filter(|request| request.kind == EventType::MoveRequested)) {
            (Some(fencing), _) => linked("", &format!("Broker {from} was fenced"), fencing),
            (None, Some(request)) => linked("", "An operator asked for it", request),
            (None, None) if from < 0 => plain(&format!("Broker {to} is running and can be elected.")),
            (None, None) => match self.trouble_of(from) {
                Some(trouble) => {
                    linked(&format!("Broker {from} gave up the leadership after "), trouble_name(trouble), trouble)
                }
                None => match self.of_node(from).next().filter(|last| last.kind == EventType::ConfigChanged) {
                    Some(change) => linked(&format!("Broker {from} restarts to read "), "its new config", change),
                    None => plain(&format!("Broker {to} is the preferred leader, and it is in sync.")),
                },
            },
        }
    }

    fn explain_isr_shrink(&self, broker: i32, leader: i32) -> Cause {
        if let Some(fencing) = self.fencing_of(broker) {
            return linked("", &format!("Broker {broker} was fenced"), fencing);
        }
        let is_shutdown =
            |trouble: &&EventEntry| matches!(trouble.kind, EventType::ShutdownRequested | EventType::Stopped);
        if let Some(shutdown) = self.trouble_of(broker).filter(is_shutdown) {
            return linked(&format!("Broker {broker} left the ISR when "), trouble_name(shutdown), shutdown);
        }
        if let Some(trouble) = self.trouble_of(broker).or(self.trouble_of(leader)) {
            let text = format!("Broker {broker} stopped keeping up with the leader after ");
            return linked(&text, trouble_name(trouble), trouble);
        }
        match self.of_subject(|kind| kind == EventType::MoveRequested) {
            Some(request) => linked("", "An operator reassigned the partition", request),
            None => match self.of_node(broker).next().filter(|last| last.kind == EventType::ConfigChanged) {
                Some(change) => linked(&format!("Broker {broker} restarts to read "), "its new config", change),
                None => plain(&format!("Broker {broker} did not catch up within replica.lag.time.max.ms.")),
            },
        }
    }

    fn explain_loss(&self, outcome: Outcome) -> Cause {
        match (outcome, self.leader_change()) {
            (Outcome::NeverStored, _) => {
                plain("With acks=0, the producer does not notice that a request failed, and does not retry it.")
            }
            (_, Some(change)) => linked("The records had not been replicated to ", "the new leader", change),
            (_, None) => plain("The leader had not written the records to its disk."),
        }
    }

    fn newest_first(&self) -> impl Iterator<Item = &EventEntry> {
        self.log.iter().rev().map(|event| &**event)
    }

    fn of_subject(&self, is_match: impl Fn(EventType) -> bool) -> Option<&EventEntry> {
        self.newest_first().find(|event| event.subject == *self.subject && is_match(event.kind))
    }

    fn leader_change(&self) -> Option<&EventEntry> {
        self.of_subject(|kind| matches!(kind, EventType::LeaderMoved { to: 0.., .. }))
    }

    fn of_node(&self, node: i32) -> impl Iterator<Item = &EventEntry> {
        self.newest_first().filter(move |event| match (&event.subject, event.kind) {
            (Subject::Node(..), EventType::FaultSet { other } | EventType::FaultCleared { other })
                if other == Some(node) =>
            {
                true
            }
            (Subject::Node(id, _), _) => *id == node,
            (Subject::Zone(_, nodes), _) => nodes.contains(&node),
            _ => false,
        })
    }

    /// The fencing of a broker, unless it has ended.
    fn fencing_of(&self, node: i32) -> Option<&EventEntry> {
        let last = self.of_node(node).find(|event| matches!(event.kind, EventType::Fenced | EventType::Unfenced));
        last.filter(|event| event.kind == EventType::Fenced)
    }

    /// The newest fault or outage of a node, unless it has ended.
    fn trouble_of(&self, node: i32) -> Option<&EventEntry> {
        let last = |is_match: fn(EventType) -> bool| self.of_node(node).find(|event| is_match(event.kind));
        let outage = last(|kind| {
            matches!(kind, EventType::Killed | EventType::ShutdownRequested | EventType::Stopped | EventType::Started)
        });
        let storage = last(|kind| matches!(kind, EventType::StoreFailed | EventType::StoreRecovered));
        let fault = last(|kind| matches!(kind, EventType::FaultSet { .. } | EventType::FaultCleared { .. }));
        let has_ended =
            |kind| matches!(kind, EventType::Started | EventType::StoreRecovered | EventType::FaultCleared { .. });
        [outage, storage, fault].into_iter().flatten().find(|event| !has_ended(event.kind))
    }
}

fn trouble_name(trouble: &EventEntry) -> &'static str {
    match trouble.kind {
        EventType::Killed => "it was killed",
        EventType::ShutdownRequested | EventType::Stopped => "its shutdown began",
        EventType::StoreFailed => "its storage failed",
        _ => "the fault",
    }
}

fn plain(text: &str) -> Cause {
    Cause { text: text.into(), link: None }
}

fn linked(text: &str, link: &str, event: &EventEntry) -> Cause {
    Cause { text: text.into(), link: Some((link.into(), event.id)) }
}
