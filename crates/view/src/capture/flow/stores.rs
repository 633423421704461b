//! Chooses the rows that a state store shows.

use std::collections::BTreeSet;

use bytes::Bytes;
use shore_base::{Collect, SmallSort};
use shore_streams::task::{Origin, Store, StoreKey};
use shore_streams::topology::{StoreId, StoreSpec};
use shore_streams::{Serde, Topology, Value};

use super::Capture;
use super::values::{row_text, value_text};
use crate::capture::applications::LiveApplication;
use crate::message::{StoreRow, StoreRows};

const MAX_ROWS: usize = 6;
const MAX_PARTITIONS: usize = 4;

impl Capture<'_> {
    pub(super) fn store_rows(&self, application: &LiveApplication<'_>, id: StoreId) -> StoreRows {
        let spec = &application.topology().stores[id];
        let tasks = application.active_tasks();
        let mut stores: Vec<_> =
            tasks.iter().filter_map(|task| Some((Some(task.partition), task.stores.get(&id)?))).collect();
        stores.extend(application.current_instances().find_map(|instance| Some((None, instance.globals.get(&id)?))));
        let traced = self.traced_keys(application.topology(), spec);
        let mut partitions = Vec::new();
        for (partition, store) in &stores {
            let rows = self.rows(application.topology(), spec, store, &traced);
            if stores.len() <= MAX_PARTITIONS || !rows.is_empty() {
                partitions.push((partition.map_or("All partitions".to_owned(), |it| format!("Partition {it}")), rows));
            }
        }
        let owners = application
            .deployment
            .tasks
            .iter()
            .filter(|task| application.topology().subtopologies[task.subtopology].stores.contains(&id));
        let unassigned = owners.filter(|task| stores.iter().all(|(partition, _)| *partition != Some(task.partition)));
        partitions.extend(unassigned.map(|task| (format!("Partition {}: on no instance", task.partition), Vec::new())));
        if partitions.len() > MAX_PARTITIONS {
            partitions.small_sort_by_key(|(_, rows)| !rows.iter().any(|row| row.is_traced));
            partitions.truncate(MAX_PARTITIONS);
        }
        StoreRows {
            id: format!("store:{}/{}", application.id, spec.name).into(),
            name: spec.name.clone(),
            size: stores.iter().map(|(_, store)| store.size()).sum(),
            partitions,
        }
    }

    /// The matches of the search. Without one: the last change, the traced rows, and then the first ones.
    fn rows(&self, topology: &Topology, spec: &StoreSpec, store: &Store, traced: &BTreeSet<StoreKey>) -> Vec<StoreRow> {
        let last_change = store.last_change.as_ref();
        let preferred = last_change.iter().map(|change| &change.key).chain(traced);
        let preferred = preferred.filter(|key| self.query.search.is_empty() && store.get(key).is_some());
        let matches = store.with_prefix(key_prefix(&self.query.search, &spec.serdes.key)).map(|(key, _)| key);
        let mut keys = BTreeSet::new();
        for key in preferred.chain(matches.take(MAX_ROWS)) {
            if keys.len() < MAX_ROWS {
                keys.insert(key);
            }
        }
        let row = |key: &StoreKey| {
            let entry = store.get(key)?;
            let change = last_change.filter(|change| change.key == *key).map(|change| {
                let old = spec.decode(key, change.old.as_deref()).ok().and_then(|row| value_text(&row.value));
                old.map_or("new".to_owned(), |old| format!("was {old}"))
            });
            let Origin { topic, partition, offset } = entry.origin;
            Some(StoreRow {
                text: row_text(&spec.decode(key, Some(&entry.value)).ok()?, topology, self.ledger),
                change,
                is_traced: traced.contains(key)
                    || self.traced.contains_key(&(&topology.topics[topic].name, partition, offset)),
            })
        };
        keys.into_iter().filter_map(row).collect()
    }

    /// A row knows only its last change. The changelog also has the earlier ones.
    fn traced_keys(&self, topology: &Topology, spec: &StoreSpec) -> BTreeSet<StoreKey> {
        let changelog = spec.changelog.map(|topic| &*topology.topics[topic].name);
        let entries = self.traced.iter().filter(|((topic, ..), _)| Some(*topic) == changelog);
        let keys = entries.filter_map(|(_, entry)| entry.details.as_ref()?.content.as_ref()?.0.as_ref());
        keys.filter_map(|key| StoreKey::from_changelog(spec.kind, &key.bytes, None).ok()).collect_set()
    }
}

/// A number has to match the whole key.
fn key_prefix(search: &str, serde: &Serde) -> Bytes {
    let number = match serde {
        Serde::Long => search.parse().ok().map(Value::Long),
        Serde::Integer => search.parse().ok().map(Value::Int),
        Serde::Double => search.parse().ok().map(Value::Double),
        _ => None,
    };
    number
        .and_then(|number| serde.serialize(&number).ok()?)
        .unwrap_or_else(|| Bytes::copy_from_slice(search.as_bytes()))
}
