//! Configs that all clients share. The defaults are those of Kafka's Java clients.

use std::collections::BTreeMap;
use std::sync::Arc;

use core::time::Duration;
use shore_base::Random;
use shore_wire::api::ApiKey;
use shore_wire::security::sasl::Credentials;
use shore_wire::security::{Password, Secret};

/// The configs that producers, consumers and admin clients share.
#[derive(Clone, Debug)]
pub struct ClientConfig {
    /// `bootstrap.servers`.
    pub bootstrap: Vec<(String, u16)>,
    /// The addresses are `bootstrap.controllers`. Only an admin client can use them.
    pub connects_to_controllers: bool,
    pub client_id: String,
    /// Seeds the jitter of backoffs and the choice of partitions.
    pub seed: u64,
    pub request_timeout: Duration,
    pub retry_backoff: Backoff,
    pub reconnect_backoff: Backoff,
    /// `socket.connection.setup.timeout.ms`.
    pub connection_setup_timeout: Duration,
    pub metadata_max_age: Duration,
    /// `allow.auto.create.topics`. A producer always allows topic creation.
    pub allow_auto_create_topics: bool,
    /// Limits the versions of individual APIs, to behave like an older client.
    pub newest_versions: Vec<(ApiKey, i16)>,
    /// A producer reports the [`SendProgress`](crate::SendProgress) of its records.
    pub tracks_records: bool,
    /// Set for the security protocols SSL and SASL_SSL.
    pub tls: Option<Arc<TlsConfig>>,
    /// Set for the security protocols SASL_PLAINTEXT and SASL_SSL.
    pub sasl: Option<Credentials>,
    /// Each login reports [`NeedsCredentials`](crate::ReportKind::NeedsCredentials) after its handshake, and waits
    /// until the owner has set credentials and woken the client. This is for tokens that expire.
    pub asks_for_credentials: bool,
    /// The source of nonces and salts, together with the seed. It is this client's own.
    pub secret: Secret,
}

/// The TLS settings of a client. The client only passes them to its host.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TlsConfig {
    /// Java's `ssl.*` configs, for a host with real connections.
    pub properties: BTreeMap<String, Password>,
    /// The subject of the client's certificate, for connections within a world, which only models TLS.
    pub subject: Option<String>,
}

impl Default for ClientConfig {
    fn default() -> Self {
        Self {
            bootstrap: Vec::new(),
            connects_to_controllers: false,
            client_id: String::new(),
            seed: 0,
            request_timeout: Duration::from_secs(30),
            retry_backoff: Backoff::from_millis(100, 1_000),
            reconnect_backoff: Backoff::from_millis(50, 1_000),
            connection_setup_timeout: Duration::from_secs(10),
            metadata_max_age: Duration::from_secs(300),
            allow_auto_create_topics: true,
            newest_versions: Vec::new(),
            tracks_records: false,
            tls: None,
            sasl: None,
            asks_for_credentials: false,
            secret: Secret::default(),
        }
    }
}

/// How long a client waits before it tries again.
#[derive(Clone, Copy, Debug)]
pub struct Backoff {
    /// The delay before the first retry.
    pub initial: Duration,
    /// The delay stops growing here.
    pub max: Duration,
    /// Each delay as a percentage of the previous one.
    pub growth_percent: u32,
    /// The maximum random jitter, as a percentage of the delay.
    pub jitter_percent: u32,
}

impl Backoff {
    /// Exponential backoff as in Kafka: the delay doubles with each attempt, with 20% jitter.
    pub const fn from_millis(initial: u64, max: u64) -> Self {
        let initial = Duration::from_millis(initial);
        let max = Duration::from_millis(max);
        Self { initial, max, growth_percent: 200, jitter_percent: 20 }
    }

    /// The delay after this many attempts.
    pub fn after(self, attempts: u32, random: &mut Random) -> Duration {
        let max = self.max.as_micros() as u64;
        let grow = |wait: u64, _| (wait.saturating_mul(self.growth_percent.into()) / 100).min(max);
        let wait = (1..attempts.min(64)).fold(max.min(self.initial.as_micros() as u64), grow);
        let jitter = u64::from(self.jitter_percent.min(100));
        Duration::from_micros(wait * (100 - jitter) / 100 + random.below(wait * 2 * jitter / 100 + 1))
    }
}
