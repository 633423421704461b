//! Fetch sessions (KIP-227). A broker caches the partitions of a session, so that requests contain only changes.

use std::collections::BTreeMap;

use shore_base::{Instant, MapValues, SmallMap};
use shore_wire::messages::fetch_request::ForgottenTopic;
use shore_wire::messages::{StrBytes, Uuid};

use crate::cluster::{Cluster, TopicPartition};

/// The fetch sessions, by broker.
#[derive(Clone, Debug, Default)]
pub(super) struct Sessions {
    pub by_node: SmallMap<i32, Session>,
}

/// The session with one broker.
#[derive(Clone, Debug, Default)]
pub(super) struct Session {
    pub id: i32,
    /// 0 starts a new session.
    pub epoch: i32,
    /// The partitions that the broker has cached for this session.
    partitions: BTreeMap<TopicPartition, FetchPosition>,
    pub in_flight: bool,
    pub not_before: Instant,
    /// The set of partitions changed. Starts a new session, because an existing one would not report the end offsets of
    /// unchanged partitions.
    pub outdated: bool,
}

/// Where to fetch in a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct FetchPosition {
    pub offset: i64,
    pub leader_epoch: i32,
}

/// How a request identifies topics: by id from version 13 on, by name before.
pub(super) struct TopicKeys<'a> {
    pub cluster: &'a Cluster,
    pub by_id: bool,
}

impl TopicKeys<'_> {
    pub fn name(&self, topic: &str) -> StrBytes {
        if self.by_id { StrBytes::default() } else { StrBytes::from(topic) }
    }

    pub fn id(&self, topic: &str) -> Uuid {
        if self.by_id { self.cluster.topic_id(topic) } else { Uuid::ZERO }
    }
}

impl Sessions {
    /// Starts new sessions with all brokers, because the set of partitions changed.
    pub fn renew(&mut self) {
        for session in self.by_node.values_mut() {
            session.outdated = true;
        }
    }

    /// Starts a new session after a lost response, because the state of the old one is unknown.
    pub fn restart(&mut self, node: i32) {
        if let Some(session) = self.by_node.get_mut(&node) {
            session.in_flight = false;
            session.restart();
        }
    }
}

impl Session {
    pub fn restart(&mut self) {
        self.outdated = false;
        self.epoch = 0;
        self.partitions.clear();
    }

    /// Removes the partitions that are not in `requested`, and returns them for the request.
    pub fn take_forgotten_topics(
        &mut self,
        requested: &BTreeMap<TopicPartition, i64>,
        keys: &TopicKeys<'_>,
    ) -> Vec<ForgottenTopic> {
        let others: Vec<TopicPartition> =
            self.partitions.keys().filter(|tp| !requested.contains_key(tp)).cloned().collect();
        self.partitions.retain(|tp, _| requested.contains_key(tp));
        let forgotten = |topic_partitions: &[TopicPartition]| {
            let mut topic = ForgottenTopic::default();
            topic.topic = keys.name(&topic_partitions[0].topic);
            topic.topic_id = keys.id(&topic_partitions[0].topic);
            topic.partitions = topic_partitions.iter().map(|tp| tp.partition).collect();
            topic
        };
        others.chunk_by(|left, right| left.topic == right.topic).map(forgotten).collect()
    }

    /// Updates the partitions of the session. Returns those that a request has to contain: all in a new session, only
    /// the changed ones otherwise.
    pub fn update(&mut self, partitions: Vec<(TopicPartition, FetchPosition)>) -> Vec<(TopicPartition, FetchPosition)> {
        let is_new = self.epoch == 0;
        let mut changed = partitions;
        changed.retain(|(tp, position)| self.partitions.insert(tp.clone(), *position) != Some(*position) || is_new);
        changed
    }

    /// Moves to the next epoch after a successful response.
    pub fn advance(&mut self, session_id: i32) {
        if self.epoch == 0 {
            self.id = session_id;
        }
        self.epoch = match self.id {
            // The broker keeps no session, so the next fetch is a full one.
            0 => 0,
            _ if self.epoch == i32::MAX => 1,
            _ => self.epoch + 1,
        };
    }
}
