//! Events on the page: what happens inside the cluster and is not visible as a request, and why.
//!
//! - `describe`: the events of nodes, and the changes between two screens
//! - `faults`: the injected faults, and the records that were lost
//! - `repeats`: the records that groups have handled twice
//! - `causes`: the "Because" of each event

mod causes;
mod describe;
mod faults;
mod repeats;

use std::collections::VecDeque;
use std::rc::Rc;

use shore_base::Instant;

pub(super) use self::describe::{changes, describe};
pub(super) use self::faults::{describe_action, describe_loss, describe_rule_hit};
pub(super) use self::repeats::Repeats;
use crate::message::{EventEntry, EventType, LOG_LENGTH};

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
        entry.cause = entry.cause.take().or_else(|| causes::find(&entry, self));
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

    /// Gives the entry with the kind `old` another kind and text, if the log still has it.
    pub fn replace(&mut self, old: EventType, kind: EventType, text: String) {
        let Some((revision, known)) = self.entries.iter_mut().rev().find(|(_, known)| known.kind == old) else {
            return;
        };
        self.revision += 1;
        *revision = self.revision;
        *known = Rc::new(EventEntry { kind, text: text.into(), ..EventEntry::clone(known) });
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
