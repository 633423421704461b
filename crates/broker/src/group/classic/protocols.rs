//! The protocols of a group: which assignor its members use, and which topics they subscribe to.

use std::collections::BTreeSet;
use std::sync::Arc;

use shore_base::SmallSort;
use shore_base::java::{hash_map_bucket, string_hash};

use super::ClassicGroup;
use super::member::Protocol;
use super::state::StateName;
use crate::group::consumer_protocol;

impl ClassicGroup {
    /// Whether a client can join: its protocol type must be the group's, and all members must support one of its
    /// protocols.
    pub fn supports<'a>(&self, protocol_type: &str, mut names: impl Iterator<Item = &'a str>) -> bool {
        if self.is(StateName::Empty) {
            return !protocol_type.is_empty() && names.next().is_some();
        }
        self.protocol_type.as_deref() == Some(protocol_type)
            && names.any(|name| self.supported.get(name).copied().unwrap_or(0) == self.members.len())
    }

    /// Each member votes for the first protocol in its list that all members support. The protocol with the most votes
    /// wins. In a tie, the first in the iteration order of Java's `HashMap` wins.
    pub fn select_protocol(&self) -> Option<Arc<str>> {
        let is_common = |protocol: &&Protocol| self.supported.get(&protocol.name) == Some(&self.members.len());
        let mut votes: Vec<(&Arc<str>, usize)> = Vec::new();
        for member in self.members.values() {
            let Some(choice) = member.protocols.iter().find(is_common) else { continue };
            match votes.iter_mut().find(|(name, _)| **name == choice.name) {
                Some((_, count)) => *count += 1,
                None => votes.push((&choice.name, 1)),
            }
        }
        let size = votes.len();
        votes.small_sort_by_key(|(name, _)| hash_map_bucket(string_hash(name), size));
        // `max_by_key` would return the last protocol with the most votes, not the first.
        let max_votes = votes.iter().map(|(_, count)| *count).max()?;
        votes.iter().find(|(_, count)| *count == max_votes).map(|(name, _)| (*name).clone())
    }

    pub fn count_protocols(&mut self, protocols: &[Protocol], add: bool) {
        for protocol in protocols {
            let count = self.supported.entry(protocol.name.clone()).or_default();
            *count = if add { *count + 1 } else { count.saturating_sub(1) };
            if *count == 0 {
                self.supported.remove(&protocol.name);
            }
        }
    }

    /// The topics that the members subscribe to, for [`ClassicGroup::subscribed`].
    pub fn subscribed_topics(&self) -> Option<BTreeSet<Arc<str>>> {
        if !self.uses_consumer_protocol() {
            return None;
        }
        if self.members.is_empty() {
            return Some(BTreeSet::new());
        }
        let protocol = self.protocol.as_deref()?;
        let mut topics = BTreeSet::new();
        for member in self.members.values() {
            for topic in consumer_protocol::subscribed_topics(&member.metadata(Some(protocol))).ok()? {
                if !topics.contains(topic) {
                    topics.insert(Arc::from(topic));
                }
            }
        }
        Some(topics)
    }

    /// With malformed subscriptions, a group counts as subscribed to all topics.
    pub fn is_subscribed_to(&self, topic: &str) -> bool {
        self.subscribed.as_ref().map_or(self.uses_consumer_protocol(), |topics| topics.contains(topic))
    }

    pub fn uses_consumer_protocol(&self) -> bool {
        self.protocol_type.as_deref() == Some(consumer_protocol::TYPE)
    }
}
