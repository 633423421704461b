//! Topics that are created because a client needs them. Metadata creates the topics that it names, FindCoordinator the
//! topic of the coordinator.
//!
//! Apache Kafka responds to these requests at once with UNKNOWN_TOPIC_OR_PARTITION or COORDINATOR_NOT_AVAILABLE, and
//! clients back off and retry. Here the request waits until the topics exist, then runs again from the start.
//! It does not wait for a topic that was just deleted, because its client probably checks that the topic is gone.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use shore_base::{Duration, Instant};
use shore_wire::error::ErrorCode;
use shore_wire::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use shore_wire::messages::{CreateTopicsRequest, CreateTopicsResponse};

use super::{Broker, Parked, Purpose, Timer};
use crate::api::{self, RequestContext, RequestId, Served, text};
use crate::channels::{Destination, Lane};
use crate::topic_name::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};

const CREATE_TOPICS_VERSION: i16 = 7;
/// After this time, the request gets the response that Apache Kafka sends at once.
const MAX_WAIT: Duration = Duration::from_secs(1);

/// How long a deletion counts as recent.
const RECENT_DELETION: Duration = Duration::from_secs(5);

/// The names of recently deleted topics with the time of their deletion, oldest first.
#[derive(Clone, Debug, Default)]
pub(super) struct RecentDeletions(VecDeque<(Arc<str>, Instant)>);

impl RecentDeletions {
    pub fn add(&mut self, topic: Arc<str>, now: Instant) {
        while self.0.pop_front_if(|(_, at)| *at + RECENT_DELETION <= now).is_some() {}
        self.0.push_back((topic, now));
    }

    fn contains_any(&self, topics: &[String], now: Instant) -> bool {
        let topics: BTreeSet<&str> = topics.iter().map(String::as_str).collect();
        self.0.iter().any(|(topic, at)| now < *at + RECENT_DELETION && topics.contains(&**topic))
    }
}

/// A request that waits until these topics exist.
#[derive(Clone, Debug)]
pub(crate) struct AwaitedTopics {
    ctx: RequestContext,
    body: Bytes,
    names: Vec<String>,
    pub(super) deadline: Instant,
}

impl Broker {
    /// Creates the missing topics of a request. The request runs again, with [`RequestContext::has_waited`], once the
    /// topics exist, their creation has failed, or the wait times out.
    pub fn create_and_wait(&mut self, ctx: RequestContext, body: &[u8], names: Vec<String>) -> Served {
        let id = ctx.id;
        let deadline = self.now + MAX_WAIT;
        self.create_topics(names.clone());
        let body = Bytes::copy_from_slice(body);
        if self.recent_deletions.contains_any(&names, self.now) {
            return api::retry_parked(self, RequestContext { has_waited: true, ..ctx }, body);
        }
        self.parked.insert(id, Parked::Topics(AwaitedTopics { ctx, body, names, deadline }));
        self.set_timer(deadline, Timer::Request(id));
        Served::Parked
    }

    /// Runs the requests whose topics are no longer being created.
    pub(super) fn resume_after_creation(&mut self) {
        let is_done = |awaited: &AwaitedTopics| !awaited.names.iter().any(|name| self.creating.contains(name));
        let done =
            self.parked.iter().filter(|(_, parked)| matches!(parked, Parked::Topics(awaited) if is_done(awaited)));
        for request in done.map(|(&request, _)| request).collect::<Vec<_>>() {
            self.retry_parked(request);
        }
    }

    pub(super) fn retry_parked(&mut self, request: RequestId) {
        let Some(Parked::Topics(AwaitedTopics { ctx, body, deadline, .. })) = self.parked.remove(&request) else {
            return;
        };
        self.cancel_timer(deadline, Timer::Request(request));
        let served = api::retry_parked(self, RequestContext { has_waited: true, ..ctx }, body);
        self.finish_request(request, served);
    }

    /// Handles the controller's response. Created topics, and those that existed already, arrive with the metadata log.
    pub(super) fn handle_created_topics(&mut self, response: Option<CreateTopicsResponse>, names: &[String]) {
        match response {
            Some(response) => {
                let exists = [ErrorCode::None, ErrorCode::TopicAlreadyExists].map(ErrorCode::code);
                for topic in response.topics.into_iter().filter(|topic| !exists.contains(&topic.error_code)) {
                    self.creating.remove(topic.name.as_str());
                    let reason = topic.error_message.unwrap_or_default();
                    self.log_line(format!("cannot create the topic {}: {reason}", topic.name));
                }
            }
            None => {
                for name in names {
                    self.creating.remove(name);
                }
            }
        }
        self.resume_after_creation();
    }

    /// Asks the controller to create topics with the broker's defaults.
    fn create_topics(&mut self, mut names: Vec<String>) {
        names.retain(|name| self.creating.insert(name.clone()));
        if names.is_empty() {
            return;
        }
        let mut request = CreateTopicsRequest::default();
        request.timeout_ms = self.settings.int("request.timeout.ms");
        request.topics = names.iter().map(|name| self.auto_created_topic(name)).collect();
        let to = (Destination::Controller, Lane::Forwarding);
        self.send(to, CREATE_TOPICS_VERSION, &request, Purpose::AutoCreation { topics: names });
    }

    fn auto_created_topic(&self, name: &str) -> CreatableTopic {
        let mut topic = CreatableTopic::default();
        topic.name = text(name);
        let (num_partitions, replication_factor) = match name {
            OFFSETS_TOPIC => (
                self.settings.int("offsets.topic.num.partitions"),
                self.settings.int("offsets.topic.replication.factor") as i16,
            ),
            TRANSACTIONS_TOPIC => (
                self.settings.int("transaction.state.log.num.partitions"),
                self.settings.int("transaction.state.log.replication.factor") as i16,
            ),
            _ => (self.settings.int("num.partitions"), self.settings.int("default.replication.factor") as i16),
        };
        topic.num_partitions = num_partitions;
        topic.replication_factor = replication_factor;
        let setting = |config: &str| self.settings.int(config).to_string();
        let configs = match name {
            OFFSETS_TOPIC => vec![
                ("cleanup.policy", "compact".to_owned()),
                ("compression.type", "producer".to_owned()),
                ("segment.bytes", setting("offsets.topic.segment.bytes")),
            ],
            TRANSACTIONS_TOPIC => vec![
                ("cleanup.policy", "compact".to_owned()),
                ("compression.type", "uncompressed".to_owned()),
                ("min.insync.replicas", setting("transaction.state.log.min.isr")),
                ("segment.bytes", setting("transaction.state.log.segment.bytes")),
                ("unclean.leader.election.enable", "false".to_owned()),
            ],
            _ => Vec::new(),
        };
        for (name, value) in configs {
            let mut config = CreatableTopicConfig::default();
            config.name = text(name);
            config.value = Some(text(&value));
            topic.configs.push(config);
        }
        topic
    }
}
