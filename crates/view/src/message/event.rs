//! Events: what happens inside the cluster and is not visible as a request, and why.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_ledger::Outcome;

use crate::text;

/// A row of the Events tab.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventEntry {
    /// Later events have larger ids. An event keeps its id when its text changes.
    pub id: u64,
    pub at_micros: u64,
    pub kind: EventType,
    pub subject: Subject,
    /// What happened, without the subject.
    pub text: Rc<str>,
    /// The old and the new state, if the event is a change of state.
    pub transition: Option<(Rc<str>, Rc<str>)>,
    /// `None` if no rule explains the event.
    pub cause: Option<Cause>,
}

impl EventEntry {
    /// The capture sets the id, the time and the cause when it logs the entry.
    pub fn new(kind: EventType, subject: Subject, text: String) -> Self {
        Self { id: 0, at_micros: 0, kind, subject, text: text.into(), transition: None, cause: None }
    }

    /// The whole event as text.
    pub fn announcement(&self) -> String {
        let subject = self.subject.label();
        match &self.transition {
            Some((_, to)) if self.text.is_empty() => format!("{subject}: {to}"),
            Some((_, to)) => format!("{subject}: {to}, {}", self.text),
            None => format!("{subject}: {}", self.text),
        }
    }

    /// The label on the time bar, after the subject, and the name of its colour. `None` for minor events.
    pub fn mark(&self) -> Option<(&'static str, &'static str)> {
        Some(match self.kind {
            EventType::FaultSet { .. } => ("fault injected", "error"),
            EventType::FaultCleared { .. } => ("fault cleared", "good"),
            EventType::FailedOver => ("fails over", "error"),
            EventType::Reloaded => ("reloaded", "admin"),
            EventType::ClientConnected => ("connected", "produce"),
            EventType::ClientCrashed => ("killed", "error"),
            EventType::Killed => ("killed", "error"),
            EventType::Stopped => ("stopped", "error"),
            EventType::Started => ("started", "good"),
            EventType::Fenced => ("fenced", "error"),
            EventType::Unfenced => ("unfenced", "good"),
            EventType::StoreFailed => ("storage failed", "error"),
            EventType::StoreRecovered => ("storage works again", "good"),
            EventType::TopicCreated => ("created", "admin"),
            EventType::TopicDeleted => ("deleted", "admin"),
            EventType::LeaderMoved { to: -1, .. } => ("lost its leader", "error"),
            EventType::RecordsLost { .. } => ("lost records", "error"),
            EventType::LockExpired => ("lock expired", "offsets"),
            EventType::RebalanceBegan | EventType::ReconciliationBegan => ("rebalances", "group"),
            EventType::HandledTwice { .. } => ("repeats records", "offsets"),
            EventType::TransactionTimedOut => ("timed out", "produce"),
            EventType::LoginFailed { .. } => ("failed login", "error"),
            EventType::AccessDenied { .. } => ("denied", "error"),
            EventType::AccessRestored => ("allowed again", "good"),
            EventType::Throttled { .. } => ("throttled", "offsets"),
            _ => return None,
        })
    }
}

/// What happened, in a form that the rules for causes, the filters and the time bar can match on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum EventType {
    /// `other` is the node at the other end of a link.
    FaultSet {
        other: Option<i32>,
    },
    FaultCleared {
        other: Option<i32>,
    },
    Reloaded,
    FailedOver,
    ClientConnected,
    ConsumerAdded,
    ClientStopped,
    ClientCrashed,
    Killed,
    ShutdownRequested,
    Stopped,
    Started,
    Fenced,
    Unfenced,
    ControllerElected,
    StoreFailed,
    StoreRecovered,
    TopicCreated,
    TopicDeleted,
    ConfigChanged,
    /// The visitor has asked for a reassignment or an election.
    MoveRequested,
    /// -1 is no leader.
    LeaderMoved {
        from: i32,
        to: i32,
    },
    IsrShrank {
        broker: i32,
        leader: i32,
    },
    IsrExpanded {
        broker: i32,
    },
    Truncated,
    /// `loss` is the id in the ledger.
    RecordsLost {
        loss: u64,
        outcome: Outcome,
    },
    AppendRefused,
    RecordsDeleted,
    CleaningBegan,
    LogCleaned,
    RebalanceBegan,
    GenerationBegan,
    MemberRemoved {
        has_timed_out: bool,
    },
    /// `burst` identifies one period in which a group has repeated records.
    HandledTwice {
        burst: u64,
    },
    /// A rebalance with the consumer protocol.
    ReconciliationBegan,
    LockExpired,
    GroupChanged,
    TransactionChanged,
    TransactionTimedOut,
    /// `burst` identifies one period in which a client has met the same refusal.
    LoginFailed {
        burst: u64,
    },
    AccessDenied {
        burst: u64,
    },
    /// A denial that the ACLs no longer cause.
    AccessRestored,
    Throttled {
        burst: u64,
    },
}

/// The subject of an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Subject {
    /// A broker or controller, with its name.
    Node(i32, Rc<str>),
    Client(Rc<str>),
    Topic(Rc<str>),
    Partition(Rc<str>, i32),
    Group(Rc<str>),
    Transaction(Rc<str>),
    /// A zone, with the ids of its nodes.
    Zone(Rc<str>, Vec<i32>),
    /// One of two clusters, or what connects them.
    Cluster(Rc<str>),
    Page,
}

impl Subject {
    /// The name in the column "Subject": `Broker 1`, `orders-0`.
    pub fn label(&self) -> String {
        match self {
            Self::Partition(topic, partition) => text::partition(topic, *partition),
            Self::Zone(name, _) => format!("Zone {name}"),
            Self::Page => "Page".to_owned(),
            Self::Node(_, name)
            | Self::Client(name)
            | Self::Cluster(name)
            | Self::Topic(name)
            | Self::Group(name)
            | Self::Transaction(name) => name.to_string(),
        }
    }
}

/// Why an event happened.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cause {
    /// A whole sentence, or its beginning if there is a link.
    pub text: Rc<str>,
    /// The end of the sentence, and the id of the earlier event that it refers to.
    pub link: Option<(Rc<str>, u64)>,
}
