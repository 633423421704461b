//! Checks that the input topics exist, and creates the internal topics.

use shore_base::{Duration, Instant};
use shore_client::calls::{self, NewTopic};
use shore_client::{AdminEvent, CallId, CallOptions, Response};
use shore_java_interpreter::Exception;
use shore_wire::api::ApiKey;
use shore_wire::error::ErrorCode;
use shore_wire::messages::MetadataResponse;

use super::Instance;
use crate::Topology;
use crate::task::{Failure, streams_exception};

const RETRY_DELAY: Duration = Duration::from_millis(200);
/// A broker can be a little behind, so a topic counts as missing only after several responses.
const MAX_MISSES: u32 = 15;

#[derive(Clone)]
pub(super) struct Topics {
    check: Check,
    misses: u32,
    /// By topic.
    pub partition_counts: Vec<i32>,
    /// By topic. An id changes when a topic is created again.
    pub ids: Vec<[u8; 16]>,
}

#[derive(Clone, Copy, PartialEq)]
enum Check {
    Due(Instant),
    Awaiting(CallId),
    Done,
}

impl Topics {
    pub fn new(topology: &Topology) -> Self {
        let count = topology.topics.len();
        Self {
            check: Check::Due(Instant::ZERO),
            misses: 0,
            partition_counts: vec![0; count],
            ids: vec![[0; 16]; count],
        }
    }

    pub fn check_again(&mut self, at: Instant) {
        self.check = Check::Due(at);
    }

    pub fn awaits(&self, call: CallId) -> bool {
        self.check == Check::Awaiting(call)
    }

    pub fn next_due(&self) -> Option<Instant> {
        if let Check::Due(at) = self.check { Some(at) } else { None }
    }
}

impl Instance {
    /// Returns true once all topics are in order.
    pub(super) fn check_topics(&mut self) -> bool {
        if self.topics.next_due().is_some_and(|at| at <= self.now) {
            let names: Vec<String> = self.topology.topics.iter().map(|topic| topic.name.to_string()).collect();
            self.topics.check = Check::Awaiting(self.admin.call(
                self.now,
                calls::metadata(Some(&names)).into(),
                CallOptions::default(),
            ));
        }
        self.topics.check == Check::Done
    }

    pub(super) fn handle_topics_response(&mut self, event: AdminEvent) {
        self.topics.check_again(self.now + RETRY_DELAY);
        match event.result {
            Ok(response) if response.api == ApiKey::Metadata => self.handle_metadata(response.into_message()),
            Ok(response) => self.handle_creation(&response),
            Err(error) => self.warn(format!("checking the topics: {error}")),
        }
    }

    fn handle_metadata(&mut self, metadata: MetadataResponse) {
        let topology = self.topology.clone();
        let mut existing = vec![0; topology.topics.len()];
        for found in metadata.topics {
            if let Some(topic) = found.name.and_then(|name| topology.find_topic(name.as_str())) {
                existing[topic] = found.partitions.len() as i32;
                self.topics.ids[topic] = *found.topic_id.as_bytes();
            }
        }
        let missing = topology.external_inputs().filter(|topic| existing[*topic] == 0);
        let missing: Vec<&str> = missing.map(|topic| &*topology.topics[topic].name).collect();
        if !missing.is_empty() {
            return self.handle_missing_inputs(&missing);
        }
        self.topics.misses = 0;
        let mut wanted = existing.clone();
        if let Err(problem) = topology.derive_partition_counts(&mut wanted) {
            return self.fail(Exception::new("org.apache.kafka.streams.errors.TopologyException", problem).into());
        }
        let mut new_topics = Vec::new();
        for (id, topic) in topology.topics.iter().enumerate().filter(|(id, _)| existing[*id] != wanted[*id]) {
            if existing[id] > 0 {
                return self.fail_with(format!(
                    "Existing internal topic {} has invalid partitions: expected: {}; \
                     actual: {}. Stop all instances, and \
                     run kafka-streams-application-reset.sh.",
                    topic.name, wanted[id], existing[id]
                ));
            }
            let configs = topology.topic_configs(id).into_iter().collect();
            new_topics.push(NewTopic {
                configs,
                replication: self.config.replication_factor,
                ..NewTopic::new(&*topic.name, wanted[id])
            });
        }
        self.topics.partition_counts = wanted;
        self.topics.check = match new_topics.is_empty() {
            true => Check::Done,
            false => Check::Awaiting(self.admin.call(
                self.now,
                calls::create_topics(new_topics).into(),
                CallOptions::default(),
            )),
        };
    }

    fn handle_missing_inputs(&mut self, names: &[&str]) {
        self.topics.misses += 1;
        if self.topics.misses == MAX_MISSES {
            let message =
                format!("Missing source topics: [{}]. Create them, and restart the instance.", names.join(", "));
            let exception = Exception::new("org.apache.kafka.streams.errors.MissingSourceTopicException", message);
            self.fail(Failure { lacks_topic: true, ..exception.into() });
        }
    }

    /// Another instance may have been faster. The next check shows the result.
    fn handle_creation(&mut self, response: &Response) {
        let is_harmless =
            |code: ErrorCode| matches!(code, ErrorCode::None | ErrorCode::TopicAlreadyExists) || code.is_retriable();
        if let Some(error) =
            response.outcomes.iter().find(|outcome| !ErrorCode::from_code(outcome.code).is_some_and(is_harmless))
        {
            let exception = streams_exception(format!("Could not create topic {}: {}", error.name, error.text()));
            self.fail(Failure { lacks_topic: true, ..exception.into() });
        }
    }
}
