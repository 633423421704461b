//! The changes between two screens. Unchanged parts keep their `Rc`, so the page does not render them again.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_tools::shell::TerminalView;

use super::{
    BackgroundTasks, Clock, EventEntry, Exchange, Group, History, Node, Partition, Producer, Rebalance, RegistryCard,
    Screen, Storage, Topic, Transaction,
};

/// The changes from one [`Screen`] to the next. A part that has not changed is `None`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Delta {
    pub clock: Clock,
    pub cluster_id: Option<Rc<str>>,
    pub is_secured: Option<bool>,
    pub listeners: Option<Vec<super::ClientListener>>,
    pub counts_since_reload: bool,
    pub nodes: Option<ListDelta<Node>>,
    pub zones: Option<Vec<super::Zone>>,
    pub has_replica_selector: bool,
    pub timing: super::Timing,
    pub clusters: Option<Option<Rc<super::Clusters>>>,
    pub topics: Option<Vec<TopicChange>>,
    pub producers: Option<ListDelta<Producer>>,
    pub registry: Option<Option<RegistryCard>>,
    pub groups: Option<ListDelta<Group>>,
    pub transactions: Option<ListDelta<Transaction>>,
    pub rebalances: Option<ListDelta<Rebalance>>,
    pub terminals: Option<ListDelta<TerminalView>>,
    pub storage: Option<Rc<Storage>>,
    pub history: Option<Rc<History>>,
    pub tasks: Option<Rc<BackgroundTasks>>,
    pub live: Option<Rc<super::LiveStatus>>,
    /// The cluster has jumped in time. The page must replace its requests and events with those in this delta.
    pub has_jumped: bool,
    /// New exchanges, and earlier ones that have received their response or lost their connection.
    pub exchanges: Vec<Exchange>,
    /// New events, and earlier ones that have changed.
    pub events: Vec<EventEntry>,
}

impl Screen {
    /// The delta that turns this screen into `next`. It has no requests and no events yet.
    pub fn delta_to(&self, next: &Self) -> Delta {
        Delta {
            clock: next.clock,
            cluster_id: (self.cluster_id != next.cluster_id).then(|| next.cluster_id.clone()),
            is_secured: (self.is_secured != next.is_secured).then_some(next.is_secured),
            listeners: (self.listeners != next.listeners).then(|| next.listeners.clone()),
            counts_since_reload: next.counts_since_reload,
            nodes: ListDelta::between(&self.nodes, &next.nodes),
            zones: (self.zones != next.zones).then(|| next.zones.clone()),
            has_replica_selector: next.has_replica_selector,
            timing: next.timing,
            clusters: (self.clusters != next.clusters).then(|| next.clusters.clone()),
            topics: TopicChange::between(&self.topics, &next.topics),
            producers: ListDelta::between(&self.producers, &next.producers),
            registry: (self.registry != next.registry).then(|| next.registry.clone()),
            groups: ListDelta::between(&self.groups, &next.groups),
            transactions: ListDelta::between(&self.transactions, &next.transactions),
            rebalances: ListDelta::between(&self.rebalances, &next.rebalances),
            terminals: ListDelta::between(&self.terminals, &next.terminals),
            storage: (self.storage != next.storage).then(|| next.storage.clone()),
            history: (self.history != next.history).then(|| next.history.clone()),
            tasks: (self.tasks != next.tasks).then(|| next.tasks.clone()),
            live: next.live.clone().filter(|_| self.live != next.live),
            has_jumped: false,
            exchanges: Vec::new(),
            events: Vec::new(),
        }
    }

    /// Updates this screen, which must be the one from which the delta was computed.
    pub fn apply(&mut self, delta: Delta) {
        self.clock = delta.clock;
        self.is_secured = delta.is_secured.unwrap_or(self.is_secured);
        self.counts_since_reload = delta.counts_since_reload;
        if let Some(listeners) = delta.listeners {
            self.listeners = listeners;
        }
        if let Some(id) = delta.cluster_id {
            self.cluster_id = id;
        }
        if let Some(nodes) = delta.nodes {
            self.nodes = nodes.apply_to(&self.nodes);
        }
        self.has_replica_selector = delta.has_replica_selector;
        self.timing = delta.timing;
        if let Some(zones) = delta.zones {
            self.zones = zones;
        }
        if let Some(clusters) = delta.clusters {
            self.clusters = clusters;
        }
        if let Some(topics) = delta.topics {
            self.topics = topics.into_iter().filter_map(|change| change.apply_to(&self.topics)).collect();
        }
        if let Some(producers) = delta.producers {
            self.producers = producers.apply_to(&self.producers);
        }
        if let Some(registry) = delta.registry {
            self.registry = registry;
        }
        if let Some(groups) = delta.groups {
            self.groups = groups.apply_to(&self.groups);
        }
        if let Some(transactions) = delta.transactions {
            self.transactions = transactions.apply_to(&self.transactions);
        }
        if let Some(rebalances) = delta.rebalances {
            self.rebalances = rebalances.apply_to(&self.rebalances);
        }
        if let Some(terminals) = delta.terminals {
            self.terminals = terminals.apply_to(&self.terminals);
        }
        if let Some(storage) = delta.storage {
            self.storage = storage;
        }
        if let Some(history) = delta.history {
            self.history = history;
        }
        if delta.live.is_some() {
            self.live = delta.live;
        }
        if let Some(tasks) = delta.tasks {
            self.tasks = tasks;
        }
    }
}

/// A topic of the new screen.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum TopicChange {
    /// The topic at this index of the old screen.
    Unchanged(u32),
    /// The topic with this name, in which only these partitions have changed.
    Partitions(Rc<str>, Vec<PartitionChange>),
    /// A whole topic: it is new, or its configs or its partition count have changed.
    New(Rc<Topic>),
}

impl TopicChange {
    /// Returns the changes between two lists of topics. `None` if there are none.
    fn between(old: &[Rc<Topic>], new: &[Rc<Topic>]) -> Option<Vec<Self>> {
        let change = |topic: &Rc<Topic>| {
            let index = old.iter().position(|old_topic| old_topic.differs_only_in_partitions(topic));
            let Some(index) = index else { return Self::New(topic.clone()) };
            let pairs = old[index].partitions.iter().zip(&topic.partitions);
            let changed: Vec<_> = pairs.filter_map(|(old, new)| PartitionChange::between(old, new)).collect();
            if changed.is_empty() {
                Self::Unchanged(index as u32)
            } else {
                Self::Partitions(topic.name.clone(), changed)
            }
        };
        let changes: Vec<_> = new.iter().map(change).collect();
        let is_unchanged = |(index, change): (usize, &Self)| *change == Self::Unchanged(index as u32);
        let is_same = old.len() == new.len() && changes.iter().enumerate().all(is_unchanged);
        (!is_same).then_some(changes)
    }

    /// The name of an existing topic, and its changed partitions. They contain only their new batches.
    pub fn changed_partitions(&self) -> Option<(&Rc<str>, impl Iterator<Item = &Partition>)> {
        let Self::Partitions(name, changes) = self else { return None };
        Some((name, changes.iter().map(|change| &change.partition)))
    }

    fn apply_to(self, old: &[Rc<Topic>]) -> Option<Rc<Topic>> {
        match self {
            Self::Unchanged(index) => old.get(index as usize).cloned(),
            Self::Partitions(name, changes) => {
                let mut topic = Topic::clone(old.iter().find(|old_topic| old_topic.name == name)?);
                for change in changes {
                    let partition =
                        topic.partitions.iter_mut().find(|partition| partition.index == change.partition.index)?;
                    *partition = Rc::new(change.apply_to(partition));
                }
                Some(Rc::new(topic))
            }
            Self::New(topic) => Some(topic),
        }
    }
}

/// A partition of the new screen. It is sent without the batches that the old screen has.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PartitionChange {
    partition: Partition,
    /// How many of the old screen's newest batches precede the batches in `partition`.
    shared_batches: u32,
}

impl PartitionChange {
    /// Returns `None` if nothing has changed.
    fn between(old: &Rc<Partition>, new: &Rc<Partition>) -> Option<Self> {
        if old == new {
            return None;
        }
        let first = new.batches.first().map_or(i64::MAX, |batch| batch.base_offset);
        let shared = &old.batches[old.batches.partition_point(|batch| batch.base_offset < first)..];
        let shared = if new.batches.starts_with(shared) { shared.len() } else { 0 };
        let partition = Partition { batches: new.batches[shared..].to_vec(), ..Partition::clone(new) };
        Some(Self { partition, shared_batches: shared as u32 })
    }

    fn apply_to(mut self, old: &Partition) -> Partition {
        let dropped = old.batches.len().saturating_sub(self.shared_batches as usize);
        self.partition.batches.splice(..0, old.batches[dropped..].iter().copied());
        self.partition
    }
}

impl Topic {
    /// Whether `next` is this topic with the same configs and the same partition count.
    fn differs_only_in_partitions(&self, next: &Self) -> bool {
        self.id == next.id
            && self.name == next.name
            && self.min_isr == next.min_isr
            && self.configs == next.configs
            && self.partitions.len() == next.partitions.len()
    }
}

/// The changes of a list in which most entries stay the same.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ListDelta<T> {
    entries: Vec<Entry<T>>,
}

impl<T: PartialEq> ListDelta<T> {
    fn between(old: &[Rc<T>], new: &[Rc<T>]) -> Option<Self> {
        if old == new {
            return None;
        }
        let entry = |item: &Rc<T>| match old.iter().position(|old_item| old_item == item) {
            Some(index) => Entry::Unchanged(index as u32),
            None => Entry::New(item.clone()),
        };
        Some(Self { entries: new.iter().map(entry).collect() })
    }

    fn apply_to(self, old: &[Rc<T>]) -> Vec<Rc<T>> {
        let entries = self.entries.into_iter();
        entries
            .filter_map(|entry| match entry {
                Entry::Unchanged(index) => old.get(index as usize).cloned(),
                Entry::New(item) => Some(item),
            })
            .collect()
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Entry<T> {
    /// The entry at this index of the old list.
    Unchanged(u32),
    New(Rc<T>),
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::Batch;

    fn topic(name: &str, log_end: i64) -> Rc<Topic> {
        let partition = Rc::new(Partition { log_end, ..Partition::default() });
        Rc::new(Topic { name: name.into(), partitions: vec![partition], ..Topic::default() })
    }

    #[test]
    fn applying_a_delta_gives_the_new_screen() {
        let old = Screen { topics: vec![topic("a", 1), topic("b", 2)], ..Screen::default() };
        let mut new = Screen { topics: vec![topic("b", 2), topic("c", 0), topic("a", 9)], ..old.clone() };
        new.clock.now_micros = 7;
        let mut applied = old.clone();
        applied.apply(old.delta_to(&new));
        assert_eq!(applied, new);
        assert!(
            Rc::ptr_eq(&applied.topics[0], &old.topics[1]),
            "unchanged entries are shared, so they are not drawn again"
        );
        assert_eq!(new.delta_to(&new), Delta { clock: new.clock, ..Delta::default() });
    }

    #[test]
    fn a_delta_contains_only_new_batches_of_changed_partitions() {
        let screen = |logs: &[std::ops::Range<i64>]| {
            let batch = |base_offset| Batch { base_offset, last_offset: base_offset, ..Batch::default() };
            let partition = |(index, offsets): (usize, &std::ops::Range<i64>)| {
                let index = index as i32;
                let batches = offsets.clone().map(batch).collect();
                Rc::new(Partition { index, log_end: offsets.end, batches, ..Partition::default() })
            };
            let partitions = logs.iter().enumerate().map(partition).collect();
            Screen { topics: vec![Rc::new(Topic { partitions, ..Topic::default() })], ..Screen::default() }
        };
        // The log advances, is truncated, and becomes empty.
        for (next, sent) in [(12..16, 2), (10..12, 2), (20..22, 2), (0..0, 0)] {
            let old = screen(&[0..5, 10..14]);
            let new = screen(&[0..5, next]);
            let delta = old.delta_to(&new);
            let changes: Vec<_> = delta.topics.iter().flatten().filter_map(TopicChange::changed_partitions).collect();
            let batches =
                changes.into_iter().flat_map(|(_, partitions)| partitions.map(|partition| partition.batches.len()));
            assert_eq!(batches.collect::<Vec<_>>(), [sent]);
            let mut applied = old.clone();
            applied.apply(delta);
            assert_eq!(applied, new);
            assert!(Rc::ptr_eq(&applied.topics[0].partitions[0], &old.topics[0].partitions[0]));
        }
        let mut applied = screen(&[0..5, 10..14]);
        let fewer = screen(&[]);
        applied.apply(applied.delta_to(&fewer));
        assert_eq!(applied, fewer);
    }
}
