//! Keeps the metadata of the cluster up to date.

use std::collections::BTreeSet;

use bytes::Bytes;
use shore_base::{ConnId, Instant};
use shore_wire::error::ErrorCode;
use shore_wire::frame::MAX_STRING_BYTES;
use shore_wire::message;
use shore_wire::messages::metadata_request::MetadataRequestTopic;
use shore_wire::messages::{DescribeClusterRequest, KafkaRequest, MetadataRequest, StrBytes};

use super::{Network, NetworkEvent, RequestKind, Target, decode};
use crate::cluster::CONTROLLER_ENDPOINT;

/// The topics whose metadata the client needs, and when to fetch it next.
#[derive(Clone, Debug, Default)]
pub(super) struct Metadata {
    pub topics: BTreeSet<String>,
    /// The client needs newer metadata.
    pub stale: bool,
    pub in_flight: bool,
    pub attempts: u32,
    pub not_before: Instant,
    /// When the metadata is too old (`metadata.max.age.ms`).
    pub refresh_at: Option<Instant>,
    /// Counts the periodic refreshes, to choose the broker for the next one.
    pub expirations: usize,
}

impl<T> Network<T> {
    /// Keeps the metadata of a topic up to date from now on.
    pub fn track_topic(&mut self, topic: &str) {
        if topic.len() > MAX_STRING_BYTES {
            // No request can carry the name, so the client adds the error that a broker would return.
            self.cluster.topics.entry(topic.to_owned()).or_default().error = ErrorCode::InvalidTopicException.code();
            self.metadata.stale = true;
        } else if !self.metadata.topics.contains(topic) {
            self.metadata.topics.insert(topic.to_owned());
            self.metadata.stale = true;
        }
    }

    /// Fetches the metadata again, after a backoff.
    pub fn refresh_metadata(&mut self) {
        self.metadata.stale = true;
    }

    /// Fetches metadata if it is stale or too old, unless a request is in flight or the backoff has not expired.
    pub fn fetch_metadata_if_needed(&mut self, now: Instant) {
        let is_expired = self.metadata.refresh_at.is_some_and(|due| due <= now);
        if self.metadata.in_flight
            || self.closed
            || self.is_suspended
            || !(self.metadata.stale || is_expired)
            || self.metadata.not_before > now
        {
            return;
        }
        let preferred = if is_expired { self.next_metadata_source() } else { None };
        let Some(target) = preferred.or_else(|| self.any_ready_target(now)) else { return };
        if self.config.connects_to_controllers {
            let request = message!(DescribeClusterRequest { endpoint_type: CONTROLLER_ENDPOINT });
            return self.request_metadata(now, target, |_| request);
        }
        let allows_creation = self.config.allow_auto_create_topics;
        let mut request = MetadataRequest::default();
        let topic = |name: &String| {
            let mut topic = MetadataRequestTopic::default();
            topic.name = Some(StrBytes::from(name.as_str()));
            topic
        };
        request.topics = Some(self.metadata.topics.iter().map(topic).collect());
        self.request_metadata(now, target, |version| {
            request.allow_auto_topic_creation = allows_creation || version < 4;
            request
        });
    }

    /// The connected brokers take turns. An isolated leader reports no error to a consumer, and its metadata never
    /// names its successor.
    fn next_metadata_source(&mut self) -> Option<Target> {
        let ready = self.conns.values().filter(|connection| connection.can_send()).map(|connection| connection.target);
        let brokers: Vec<Target> = ready.filter(|target| matches!(target, Target::Broker(_))).collect();
        self.metadata.expirations += 1;
        Some(brokers[self.metadata.expirations.checked_rem(brokers.len())?])
    }

    fn request_metadata<M: KafkaRequest>(&mut self, now: Instant, target: Target, request: impl FnOnce(i16) -> M) {
        let Some(version) = self.version::<M>(target, i16::MAX) else { return };
        let frame = self.encode(version, &request(version)).expect("a request for metadata encodes");
        self.enqueue::<M>(now, target, version, frame, RequestKind::Metadata, self.config.request_timeout);
        self.metadata.in_flight = true;
    }

    pub(super) fn handle_metadata(&mut self, now: Instant, conn: ConnId, version: i16, frame: Bytes) {
        self.metadata.in_flight = false;
        let updated = match self.config.connects_to_controllers {
            true => decode(version, frame).map(|response| self.cluster.update_controllers(response)),
            false => decode(version, frame).map(|response| self.cluster.update(response) && self.has_all_topics()),
        };
        match updated {
            Ok(is_complete) => {
                self.metadata.refresh_at = Some(now + self.config.metadata_max_age);
                if is_complete {
                    self.metadata.attempts = 0;
                    self.metadata.stale = false;
                    // Limits how often metadata is fetched.
                    self.metadata.not_before = now + self.config.retry_backoff.initial;
                } else {
                    self.retry_metadata(now);
                }
                let needed = core::mem::take(&mut self.unknown_brokers).into_iter();
                let unlisted = needed.filter(|id| !self.cluster.brokers.contains_key(id));
                self.events.extend(unlisted.map(NetworkEvent::Unlisted));
                self.events.push_back(NetworkEvent::ClusterChanged);
            }
            Err(_) => {
                self.close_connection(now, conn);
                self.retry_metadata(now);
            }
        }
    }

    fn has_all_topics(&self) -> bool {
        self.metadata.topics.iter().all(|topic| self.cluster.topics.contains_key(topic))
    }

    pub(super) fn retry_metadata(&mut self, now: Instant) {
        self.metadata.stale = true;
        self.metadata.attempts += 1;
        self.metadata.not_before = now + self.backoff(self.metadata.attempts);
    }
}
