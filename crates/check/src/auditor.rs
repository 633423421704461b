//! When a run ends, these consumers read every topic from the beginning.

use shore_client::{Isolation, OffsetReset};
use shore_sim::{Action, ActorEvent, ActorId, ConsumerSpec, Event, EventKind};

use crate::checker::ReadRecords;

pub(crate) struct Auditor {
    /// The name of the consumer and of its group.
    name: &'static str,
    isolation: Isolation,
    id: Option<ActorId>,
    pub read: ReadRecords,
}

impl Auditor {
    pub fn read_uncommitted() -> Self {
        Self { name: "auditor", isolation: Isolation::ReadUncommitted, id: None, read: ReadRecords::new() }
    }

    pub fn read_committed() -> Self {
        Self { name: "committed-auditor", isolation: Isolation::ReadCommitted, ..Self::read_uncommitted() }
    }

    pub fn with_name(self, name: &'static str) -> Self {
        Self { name, ..self }
    }

    /// The action that starts this consumer.
    pub fn start(&self, topics: &[String]) -> Action {
        Action::add(ConsumerSpec {
            reset: OffsetReset::Earliest,
            isolation: self.isolation,
            topics: topics.to_vec(),
            ..ConsumerSpec::new(self.name, self.name, "")
        })
    }

    pub fn observe(&mut self, event: &Event) {
        match &event.kind {
            EventKind::ActorAdded { actor, name } if name == self.name => self.id = Some(*actor),
            EventKind::Actor { actor, event: ActorEvent::Consumed { topic, partition, records } }
                if Some(*actor) == self.id =>
            {
                let log = self.read.entry((topic.clone(), *partition)).or_default();
                log.extend(records.iter().map(|(offset, value)| (*offset, value.clone().unwrap_or_default())));
            }
            _ => {}
        }
    }
}
