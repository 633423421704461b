//! Topics that are created because a client needs them. Metadata creates the topics that it names, FindCoordinator the
//! topic of the coordinator.
//!
//! Apache Kafka responds to these requests at once with UNKNOWN_TOPIC_OR_PARTITION or COORDINATOR_NOT_AVAILABLE, and
//! clients back off and retry. Here the request waits until the topics exist, then runs again from the start.
//! A request does not wait for a topic that was just deleted: its client probably checks that the topic is gone.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use shore_base::{Collect, Duration, Instant, SmallMap};
use shore_wire::error::ErrorCode;
use shore_wire::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use shore_wire::messages::{CreateTopicsRequest, CreateTopicsResponse};

use crate::channels::{Destination, Lane};
use crate::coordinator_topic::{CoordinatorTopic, InitialValue};
use crate::env::{Env, Notice, Timer};
use crate::outgoing::Purpose;
use crate::protocol::text;
use crate::request::{RequestContext, RequestId, Served};

const CREATE_TOPICS_VERSION: i16 = 7;
/// After this time, the request gets the response that Apache Kafka sends at once.
const MAX_WAIT: Duration = Duration::from_secs(1);

/// How long a deletion counts as recent.
const RECENT_DELETION: Duration = Duration::from_secs(5);

/// Creates topics, and holds the requests that wait for them.
#[derive(Clone, Debug, Default)]
pub(crate) struct TopicCreator {
    parked: SmallMap<RequestId, AwaitedTopics>,
    /// Topics that the broker is creating for clients, until the metadata log has them.
    creating: BTreeSet<String>,
    recent_deletions: RecentDeletions,
}

/// A request that waits until these topics exist.
#[derive(Clone, Debug)]
struct AwaitedTopics {
    ctx: RequestContext,
    body: Bytes,
    names: Vec<String>,
    deadline: Instant,
}

impl TopicCreator {
    /// Creates the missing topics of a request. The request runs again, with [`RequestContext::has_waited`], once the
    /// topics exist, their creation has failed, or the wait times out.
    pub(super) fn create_and_wait(
        &mut self,
        env: &mut Env,
        ctx: RequestContext,
        body: &[u8],
        names: Vec<String>,
    ) -> Served {
        let id = ctx.id;
        let deadline = env.now + MAX_WAIT;
        self.create_topics(env, names.clone());
        let body = Bytes::copy_from_slice(body);
        if self.recent_deletions.contains_any(&names, env.now) {
            env.notify(Notice::RetryRequest { ctx, body });
            return Served::Parked;
        }
        self.parked.insert(id, AwaitedTopics { ctx, body, names, deadline });
        env.set_timer(deadline, Timer::Request(id));
        Served::Parked
    }

    /// Handles topics that have appeared in the metadata.
    pub fn handle_new_topics(&mut self, env: &mut Env, names: &BTreeSet<String>) {
        self.creating.retain(|name| !names.contains(name));
        self.resume_after_creation(env);
    }

    pub fn handle_deleted_topic(&mut self, env: &Env, name: Arc<str>) {
        if env.is_running() {
            self.recent_deletions.add(name, env.now);
        }
    }

    /// Runs the requests whose topics are no longer being created.
    fn resume_after_creation(&mut self, env: &mut Env) {
        let is_done = |awaited: &AwaitedTopics| !awaited.names.iter().any(|name| self.creating.contains(name));
        let done = self.parked.iter().filter(|(_, awaited)| is_done(awaited));
        for request in done.map(|(&request, _)| request).collect::<Vec<_>>() {
            self.retry_parked(env, request);
        }
    }

    pub fn retry_parked(&mut self, env: &mut Env, request: RequestId) {
        let Some(AwaitedTopics { ctx, body, deadline, .. }) = self.parked.remove(&request) else { return };
        env.cancel_timer(deadline, Timer::Request(request));
        env.notify(Notice::RetryRequest { ctx, body });
    }

    /// Handles the controller's response. Created topics, and those that existed already, arrive with the metadata log.
    pub fn handle_response(&mut self, env: &mut Env, response: Option<CreateTopicsResponse>, names: &[String]) {
        match response {
            Some(response) => {
                let exists = [ErrorCode::None, ErrorCode::TopicAlreadyExists].map(ErrorCode::code);
                for topic in response.topics.into_iter().filter(|topic| !exists.contains(&topic.error_code)) {
                    self.creating.remove(topic.name.as_str());
                    let reason = topic.error_message.unwrap_or_default();
                    env.log_line(format!("cannot create the topic {}: {reason}", topic.name));
                }
            }
            None => {
                for name in names {
                    self.creating.remove(name);
                }
            }
        }
        self.resume_after_creation(env);
    }

    /// Asks the controller to create topics with the broker's defaults.
    pub fn create_topics(&mut self, env: &mut Env, mut names: Vec<String>) {
        names.retain(|name| self.creating.insert(name.clone()));
        if names.is_empty() {
            return;
        }
        let mut request = CreateTopicsRequest::default();
        request.timeout_ms = env.settings.int("request.timeout.ms");
        request.topics = names.iter().map(|name| auto_created_topic(env, name)).collect();
        let to = (Destination::Controller, Lane::Forwarding);
        env.send(to, CREATE_TOPICS_VERSION, &request, Purpose::AutoCreation { topics: names });
    }

    /// Drops a request whose connection is closed.
    pub fn drop_request(&mut self, env: &mut Env, request: RequestId) {
        let Some(parked) = self.parked.remove(&request) else { return };
        env.cancel_timer(parked.deadline, Timer::Request(request));
    }
}

fn auto_created_topic(env: &Env, name: &str) -> CreatableTopic {
    let mut topic = CreatableTopic::default();
    topic.name = text(name);
    let internal = CoordinatorTopic::ALL.iter().find(|internal| internal.name == name);
    let partitions_config = internal.map_or("num.partitions", |internal| internal.partitions_config);
    let factor_config = internal.map_or("default.replication.factor", |internal| internal.replication_factor_config);
    topic.num_partitions = env.settings.int(partitions_config);
    topic.replication_factor = env.settings.int(factor_config) as i16;
    for (name, value) in internal.into_iter().flat_map(|internal| internal.configs) {
        let value = match value {
            InitialValue::Fixed(value) => value.to_string(),
            InitialValue::BrokerConfig(name) => env.settings.int(name).to_string(),
        };
        let mut config = CreatableTopicConfig::default();
        config.name = text(name);
        config.value = Some(text(&value));
        topic.configs.push(config);
    }
    topic
}

/// The names of recently deleted topics with the time of their deletion, oldest first.
#[derive(Clone, Debug, Default)]
struct RecentDeletions(VecDeque<(Arc<str>, Instant)>);

impl RecentDeletions {
    pub fn add(&mut self, topic: Arc<str>, now: Instant) {
        while self.0.pop_front_if(|(_, at)| *at + RECENT_DELETION <= now).is_some() {}
        self.0.push_back((topic, now));
    }

    fn contains_any(&self, topics: &[String], now: Instant) -> bool {
        let topics: BTreeSet<&str> = topics.iter().map(String::as_str).collect_set();
        self.0.iter().any(|(topic, at)| now < *at + RECENT_DELETION && topics.contains(&**topic))
    }
}
