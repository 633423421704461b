//! Which records an application has computed from which.

use std::collections::BTreeSet;
use std::rc::Rc;

use shore_app::Source;
use shore_engine::ActorId;

use crate::{Ledger, RecordId};

impl Ledger {
    /// The records that a record was computed from, directly or through others. Only records with details know theirs.
    pub fn ancestors(&self, id: RecordId) -> BTreeSet<RecordId> {
        let mut found = BTreeSet::new();
        let mut open = vec![id];
        while let Some(next) = open.pop() {
            let sources = self.records.get(next).into_iter().flat_map(|entry| entry.sources());
            open.extend(sources.filter(|source| found.insert(**source)));
        }
        found
    }

    /// The records that were computed from a record, directly or through others.
    pub fn descendants(&self, id: RecordId) -> BTreeSet<RecordId> {
        let mut found = BTreeSet::from([id]);
        for (later, entry) in self.records.detailed_after(id) {
            if entry.sources().iter().any(|source| found.contains(source)) {
                found.insert(later);
            }
        }
        found.remove(&id);
        found
    }

    pub(crate) fn record_lineage(&mut self, actor: ActorId, links: &[(u64, Source)]) {
        let Some(client) = self.clients.get(&actor) else { return };
        for (number, Source { topic, partition, offset }) in links {
            let source = self.partition(topic, *partition).and_then(|log| log.record_at(*offset));
            let Some(result) = client.sends.id_of(*number) else { continue };
            self.records.update(result, |entry| {
                if let Some(details) = &mut entry.details {
                    Rc::make_mut(details).sources.extend(source);
                }
            });
        }
    }
}
