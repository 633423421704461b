//! Events on the page: what happens inside the cluster and is not visible as a request, and why.
//!
//! - `describe`: the events of nodes, and the changes between two screens
//! - `faults`: the visitor's faults, and the records that they have lost
//! - `repeats`: the records that groups have handled twice
//! - `causes`: the "Because" of each event

mod causes;
mod describe;
mod faults;
mod repeats;

use std::collections::VecDeque;
use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_base::Instant;
use shore_sim::ledger::Fate;

pub use self::describe::{changes, describe};
pub use self::faults::{describe_action, describe_loss, describe_rule_hit};
pub use self::repeats::Repeats;
use crate::state::LOG_LENGTH;
use crate::text;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventEntry {
    pub id: u64,
    pub at_micros: u64,
    pub kind: Kind,
    pub subject: Subject,
    pub text: Rc<str>,
    /// The old and the new state, if the event is a change of state.
    pub transition: Option<(Rc<str>, Rc<str>)>,
    pub cause: Option<Cause>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Kind {
    /// `other` is the node at the other end of a link.
    FaultSet {
        other: Option<i32>,
    },
    FaultCleared {
        other: Option<i32>,
    },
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
        fate: Fate,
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
    /// `burst` tells apart the times at which a group has repeated records.
    HandledTwice {
        burst: u64,
    },
    GroupChanged,
    TransactionChanged,
    TransactionTimedOut,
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
}

/// Why an event happened.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cause {
    pub text: Rc<str>,
    /// The end of the sentence, and the id of the earlier event that it refers to.
    pub link: Option<(Rc<str>, u64)>,
}

/// The filters of the Events tab.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Category {
    Faults,
    DataLoss,
    Brokers,
    Partitions,
    Groups,
}

/// The newest events of a cluster.
#[derive(Clone, Default)]
pub struct EventLog {
    /// Oldest first, each with the revision of its last change.
    entries: VecDeque<(u64, Rc<EventEntry>)>,
    revision: u64,
}

impl EventLog {
    /// Gives an entry its id, its time and its cause.
    pub fn add(&mut self, at: Instant, mut entry: EventEntry) {
        self.revision += 1;
        entry.cause = causes::find(&entry, self);
        self.entries
            .push_back((self.revision, Rc::new(EventEntry { id: self.revision, at_micros: at.as_micros(), ..entry })));
        if self.entries.len() > LOG_LENGTH {
            self.entries.pop_front();
        }
    }

    /// Changes the text of the entry with the same kind, or else adds the entry.
    pub fn add_or_update(&mut self, at: Instant, entry: EventEntry) {
        match self.entries.iter_mut().rev().find(|(_, known)| known.kind == entry.kind) {
            Some((revision, known)) => {
                self.revision += 1;
                *revision = self.revision;
                Rc::make_mut(known).text = entry.text;
            }
            None => self.add(at, entry),
        }
    }

    /// Oldest first.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Rc<EventEntry>> {
        self.entries.iter().map(|(_, entry)| entry)
    }

    /// The entries that were added or changed after `revision`, which is then set to the current one.
    pub fn take_changes(&self, revision: &mut u64) -> Vec<EventEntry> {
        let last = std::mem::replace(revision, self.revision);
        self.entries.iter().filter(|(changed, _)| *changed > last).map(|(_, entry)| EventEntry::clone(entry)).collect()
    }
}

impl EventEntry {
    /// An entry for [`EventLog::add`].
    pub fn new(kind: Kind, subject: Subject, text: String) -> Self {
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

    /// Whether screen readers announce the event.
    pub fn is_important(&self) -> bool {
        self.mark().is_some() || matches!(self.kind, Kind::GenerationBegan | Kind::MemberRemoved { .. })
    }

    /// The label on the time bar, after the subject, and the name of its colour. `None` for minor events.
    pub fn mark(&self) -> Option<(&'static str, &'static str)> {
        Some(match self.kind {
            _ if matches!(&self.subject, Subject::Topic(name) if name.starts_with("__")) => return None,
            Kind::FaultSet { .. } => ("fault injected", "error"),
            Kind::FaultCleared { .. } => ("fault cleared", "good"),
            Kind::ClientCrashed => ("crashed", "error"),
            Kind::Killed => ("killed", "error"),
            Kind::Stopped => ("stopped", "error"),
            Kind::Started => ("started", "good"),
            Kind::Fenced => ("fenced", "error"),
            Kind::Unfenced => ("unfenced", "good"),
            Kind::StoreFailed => ("storage failed", "error"),
            Kind::StoreRecovered => ("storage works again", "good"),
            Kind::TopicCreated => ("created", "admin"),
            Kind::TopicDeleted => ("deleted", "admin"),
            Kind::LeaderMoved { to: -1, .. } => ("lost its leader", "error"),
            Kind::RecordsLost { .. } => ("lost records", "error"),
            Kind::RebalanceBegan => ("rebalances", "group"),
            Kind::HandledTwice { .. } => ("repeats records", "offsets"),
            Kind::TransactionTimedOut => ("timed out", "produce"),
            _ => return None,
        })
    }

    pub fn category(&self) -> Category {
        match (self.kind, &self.subject) {
            (Kind::FaultSet { .. } | Kind::FaultCleared { .. } | Kind::ClientCrashed | Kind::Killed, _) => {
                Category::Faults
            }
            (Kind::RecordsLost { .. } | Kind::Truncated, _) => Category::DataLoss,
            (_, Subject::Node(..)) => Category::Brokers,
            (_, Subject::Topic(_) | Subject::Partition(..)) => Category::Partitions,
            (_, Subject::Client(_) | Subject::Group(_) | Subject::Transaction(_)) => Category::Groups,
        }
    }
}

impl Subject {
    pub fn label(&self) -> String {
        match self {
            Self::Partition(topic, partition) => text::partition(topic, *partition),
            Self::Node(_, name)
            | Self::Client(name)
            | Self::Topic(name)
            | Self::Group(name)
            | Self::Transaction(name) => name.to_string(),
        }
    }
}

impl Category {
    pub const ALL: [Self; 5] = [Self::Faults, Self::DataLoss, Self::Brokers, Self::Partitions, Self::Groups];

    pub const fn label(self) -> &'static str {
        match self {
            Self::Faults => "Faults",
            Self::DataLoss => "Data loss",
            Self::Brokers => "Brokers",
            Self::Partitions => "Partitions",
            Self::Groups => "Groups and transactions",
        }
    }

    /// The name of its colour.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Faults => "admin",
            Self::DataLoss => "error",
            Self::Brokers => "metadata",
            Self::Partitions => "offsets",
            Self::Groups => "group",
        }
    }
}
