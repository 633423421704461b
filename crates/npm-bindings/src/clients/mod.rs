//! The package's own clients. They are actors in the cluster's world and use its virtual clock.
//!
//! `packages/npm/src/kafka` gives them the API of kafkajs. An asynchronous call returns a call id, and a later event with that id
//! carries the result.

mod admin;
mod admin_results;
mod consumer;
mod events;
mod polling;
mod producer;
pub mod records;

use serde::{Deserialize, Serialize};
use shore_base::{Duration, Random};
use shore_client::{Backoff, ClientConfig, Isolation, ReportLevel, TopicPartition};
use shore_sim::{ActorId, AnyClient, Clock};
use tsify::{Ts, Tsify};
use wasm_bindgen::prelude::*;

pub use self::events::ClientEvent;
use crate::cluster::Cluster;
use crate::security::Login;
use crate::values::from_js;

/// For finding leaders and coordinators. It is short because a new topic or group is ready almost immediately.
const DISCOVERY_BACKOFF: Backoff = Backoff::from_millis(20, 250);

const CLOSED: &str = "the client is closed";

#[wasm_bindgen]
impl Cluster {
    /// Flushes pending records and leaves the group. Then the event `closed` follows.
    #[wasm_bindgen(js_name = closeClient)]
    pub fn close_client(&self, client: u32) {
        let _ = self.with_world(|world| world.stop_actor(ActorId(client)));
    }

    /// Closes a client at once. The event `closed` follows.
    #[wasm_bindgen(js_name = abortClient)]
    pub fn abort_client(&self, client: u32) {
        let _ = self.with_world(|world| world.remove_actor(ActorId(client)));
    }

    /// Enables or disables the per-request events. Failures and the responses to heartbeats are always reported.
    #[wasm_bindgen(js_name = reportRequests)]
    pub fn report_requests(&self, client: u32, is_on: bool) {
        self.with_client(client, |client, _| {
            client.reports().level = if is_on { ReportLevel::Everything } else { ReportLevel::Heartbeats };
            Some(())
        });
    }

    /// Starts a timer on the cluster's clock. Without `millis`, cancels it.
    #[wasm_bindgen(js_name = setTimer)]
    pub fn set_timer(&self, timer: u32, millis: Option<u32>) {
        let _ = self.with_world(|world| world.set_timer(timer, millis.map(duration)));
    }

    /// The backoff after this many attempts, in milliseconds. The jitter is deterministic.
    pub fn backoff(&self, retry: Ts<Retry>, attempts: u32) -> Result<u32, String> {
        let mut random = Random::stream(self.with_world(|world| world.steps()).unwrap_or_default(), "backoff");
        Ok(from_js(retry)?.backoff().after(attempts, &mut random).as_millis() as u32)
    }
}

impl Cluster {
    fn open(&self, options: &ClientOptions, open: impl FnOnce(ClientConfig) -> AnyClient) -> Result<u32, String> {
        self.with_world(|world| world.open_client(&options.client_id, |config| open(options.apply(config))).0)
    }

    /// Returns `None` if the client is closed.
    pub(crate) fn with_client<T>(&self, id: u32, call: impl FnOnce(&mut AnyClient, Clock) -> Option<T>) -> Option<T> {
        self.with_world(|world| world.use_client(ActorId(id), call)).ok()??
    }
}

/// All times are in milliseconds.
#[derive(Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct ClientOptions {
    client_id: String,
    connection_timeout: u32,
    request_timeout: u32,
    metadata_max_age: u32,
    allow_auto_topic_creation: bool,
    #[tsify(optional)]
    login: Option<Login>,
}

impl ClientOptions {
    fn apply(&self, config: ClientConfig) -> ClientConfig {
        let config = match &self.login {
            Some(login) => login.apply(config),
            None => config,
        };
        ClientConfig {
            connection_setup_timeout: duration(self.connection_timeout),
            request_timeout: duration(self.request_timeout),
            retry_backoff: DISCOVERY_BACKOFF,
            reconnect_backoff: DISCOVERY_BACKOFF,
            // Metadata must not expire before the client may fetch it again.
            metadata_max_age: duration(self.metadata_max_age).max(DISCOVERY_BACKOFF.max),
            allow_auto_create_topics: self.allow_auto_topic_creation,
            ..config
        }
    }
}

#[derive(Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Retry {
    retries: u32,
    initial_retry_time: u32,
    max_retry_time: u32,
    multiplier: f64,
    factor: f64,
}

impl Retry {
    fn backoff(&self) -> Backoff {
        // Links have no latency here, so endless retries without a backoff would stall the virtual clock.
        Backoff {
            initial: duration(self.initial_retry_time.max(1)),
            max: duration(self.max_retry_time.max(1)),
            growth_percent: (self.multiplier * 100.0).round() as u32,
            jitter_percent: (self.factor * 100.0).round() as u32,
        }
    }
}

#[derive(Clone, Serialize, Deserialize, Tsify)]
pub struct JsTopicPartition {
    topic: String,
    partition: i32,
}

impl From<TopicPartition> for JsTopicPartition {
    fn from(TopicPartition { topic, partition }: TopicPartition) -> Self {
        Self { topic, partition }
    }
}

impl From<JsTopicPartition> for TopicPartition {
    fn from(JsTopicPartition { topic, partition }: JsTopicPartition) -> Self {
        Self { topic, partition }
    }
}

fn duration(millis: u32) -> Duration {
    Duration::from_millis(millis.into())
}

fn isolation(read_uncommitted: bool) -> Isolation {
    if read_uncommitted { Isolation::ReadUncommitted } else { Isolation::ReadCommitted }
}
