//! The settings of a simulated producer, and their text form.

use std::ops::Range;

use shore_app::{LocalFiles, Rate};
use shore_base::{Duration, Instant};
use shore_client::{Acks, ClientConfig, ProducerConfig};
use shore_engine::action::syntax::{Fields, Line, ParseActionError};
use shore_engine::action::values::Percent;
use shore_registry::schema::Format;
use shore_wire::compress::Codec;

use super::{ProducerApp, serializer};
use crate::action::FormatName;
use crate::apps::generator::Generator;
use crate::apps::login::Login;
use crate::apps::spec::{AppSpec, check_timeout, settings};
use crate::apps::transactions::TransactionSpec;

settings! {
    /// A client that produces generated records. [`crate::settings`] has Kafka's names of its configs.
    pub struct ProducerSpec {
        name: String = String::new() => usual "name",
        topic: String = String::new() => required "topic",
        rate: Rate = Rate::per_second(1) => usual "rate",
        generator: Generator = Generator::Orders => usual "generator",
        /// The format of the generated values. `None` for plain text or JSON, without the registry.
        format: Option<Format> = None,
        /// Selects fields of the generated values. `None` for all of them.
        schema: Option<String> = None => rare "schema",
        /// The number of different keys; 0 for records without a key.
        keys: u32 = 20 => usual "keys",
        hot_key: Option<HotKey> = None,
        /// The size of each value in bytes. With `None`, the generator decides it.
        size: Option<u32> = None => rare "size",
        burst: Option<Burst> = None,
        /// The producer generates no more records once it has sent this many.
        limit: Option<u64> = None => rare "limit",
        acks: Acks = Acks::All => usual "acks",
        /// It has no effect without `acks=all`.
        idempotence: bool = true => usual "idempotence",
        linger: Duration = Duration::from_millis(5) => usual "linger",
        batch_bytes: u32 = 16_384 => usual "batch",
        compression: Codec = Codec::None => usual "compression",
        request_timeout: Duration = ProducerConfig::default().client.request_timeout => rare "request-timeout",
        delivery_timeout: Duration = ProducerConfig::default().delivery_timeout => rare "delivery-timeout",
        retries: u32 = ProducerConfig::default().retries => rare "retries",
        max_in_flight: u32 = ProducerConfig::default().max_in_flight => rare "in-flight",
        buffer_bytes: u64 = ProducerConfig::default().buffer_memory => rare "buffer",
        max_block: Duration = ProducerConfig::default().max_block => rare "max-block",
        /// Needs idempotence and `acks=all`.
        transactions: Option<TransactionSpec> = None,
        login: Login = Login::default(),
    }
}

/// A key that replaces the generated one in some of the records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HotKey {
    pub key: String,
    pub percent: u32,
}

/// A period with another rate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Burst {
    pub rate: Rate,
    /// On the cluster's clock, so that a restart of the producer does not repeat the burst.
    pub start: Duration,
    pub length: Duration,
}

impl Burst {
    pub fn period(&self) -> Range<Instant> {
        Instant::ZERO + self.start..Instant::ZERO + self.start + self.length
    }
}

impl ProducerSpec {
    /// A record of this size still fits into a request with Kafka's defaults.
    pub const MAX_SIZE: u32 = 1_000_000;

    pub fn new(name: impl Into<String>, topic: impl Into<String>) -> Self {
        Self { name: name.into(), topic: topic.into(), ..Self::default() }
    }

    /// The rate of the burst during the burst, and otherwise the usual one.
    pub fn rate_at(&self, at: Instant) -> Rate {
        self.burst.filter(|burst| burst.period().contains(&at)).map_or(self.rate, |burst| burst.rate)
    }

    /// Whether idempotence is in effect, which requires `acks=all`.
    pub fn is_idempotent(&self) -> bool {
        self.idempotence && self.acks == Acks::All
    }

    /// Refuses the combinations that Kafka's producer refuses.
    /// This leaves out the schema, so that the page's UI can call it without downloading the parsers of schemas.
    pub fn check_settings(&self) -> Result<(), String> {
        if let Some(transactions) = &self.transactions {
            transactions.check()?;
        }
        check_timeout("max-block", self.max_block)?;
        if self.size.is_some_and(|size| size > Self::MAX_SIZE) {
            return Err(format!("the size of a record must be at most {} bytes", Self::MAX_SIZE));
        }
        let problem = if self.size.is_some() && self.format.is_some() {
            "a schema decides the size of its records; leave out the size or the format"
        } else if self.transactions.is_some() && !self.is_idempotent() {
            "transactions need acks=all and idempotence; choose both, or leave out the transactional id"
        } else if self.max_in_flight == 0 {
            "a producer needs at least 1 request in flight"
        } else if self.is_idempotent() && self.max_in_flight > 5 {
            "idempotence allows at most 5 requests in flight; use fewer, or turn idempotence off"
        } else if self.is_idempotent() && self.retries == 0 {
            "idempotence needs retries; allow at least 1, or turn idempotence off"
        } else if self.request_timeout.is_zero() {
            "the request timeout must be above 0"
        } else if self.delivery_timeout < self.linger.saturating_add(self.request_timeout) {
            "the delivery timeout must be at least the linger time plus the request timeout"
        } else {
            return Ok(());
        };
        Err(problem.to_owned())
    }
}

impl AppSpec for ProducerSpec {
    type App = ProducerApp;

    const DOC: &'static str = "Adds a simulated producer that sends `rate` generated records per second. With \
        `format=avro` or `format=protobuf`, it first registers its `schema`, which by default has all generated fields. \
        `size` fills each value with words up to that many bytes. `hot-share` of the records, by default 10%, get the `hot-key`. From \
        `burst-at` on the cluster's clock, it sends `burst-rate` records per second for the time `burst-for`, \
        by default 10 s.";
    const EXAMPLES: &'static [&'static str] = &[
        "add-producer name=shop topic=orders rate=2.5 generator=orders keys=20 limit=100 acks=all idempotence=true linger=5ms batch=16384 compression=none",
        "add-producer name=bank topic=orders rate=1 generator=noise:10 keys=20 size=1000 acks=all idempotence=true linger=5ms batch=16384 compression=none hot-key=alice hot-share=10% burst-rate=30 burst-at=60s burst-for=10s transactional-id=bank-1 transaction-records=5 transaction-aborts=20% transaction-timeout=60s",
        "restart-producer name=shop topic=orders rate=2 generator=goods keys=0 acks=1 idempotence=false linger=0s batch=1 compression=lz4 format=avro",
        "restart-producer name=bank topic=orders rate=1 generator=goods keys=0 acks=all idempotence=true linger=0s batch=1 compression=none hot-key=alice hot-share=10% burst-rate=30 burst-at=60s burst-for=10s transactional-id=bank-1 transaction-records=5 transaction-aborts=0% transaction-timeout=60s",
    ];

    fn name_prefix(&self) -> String {
        format!("{}-producer", self.topic)
    }

    fn start(self, client: ClientConfig, files: &LocalFiles, now: Instant) -> ProducerApp {
        ProducerApp::new(client, self, files, now)
    }

    fn of(app: &ProducerApp) -> &Self {
        &app.spec
    }

    fn check(&self) -> Result<(), String> {
        serializer::check(self)?;
        self.check_settings()
    }

    fn read(fields: &mut Fields) -> Result<Self, ParseActionError> {
        let mut spec = Self::default().read_fields(fields)?;
        spec.format = fields.get("format")?.map(|FormatName(format)| format);
        if let Some(key) = fields.get("hot-key")? {
            let Percent(percent) = fields.get("hot-share")?.unwrap_or(Percent(10));
            spec.hot_key = Some(HotKey { key, percent });
        }
        if let Some(rate) = fields.get("burst-rate")? {
            let start = fields.get("burst-at")?.unwrap_or_default();
            let length = fields.get("burst-for")?.unwrap_or(Duration::from_secs(10));
            spec.burst = Some(Burst { rate, start, length });
        }
        if let Some(id) = fields.get::<String>("transactional-id")? {
            spec.transactions = Some(TransactionSpec::new(id).read_fields(fields)?);
        }
        spec.login = Login::default().read_fields(fields)?;
        Ok(spec)
    }

    fn write(&self, line: Line) -> Line {
        let line = self
            .write_fields(line)
            .field("format", &self.format.map(FormatName))
            .field("hot-key", &self.hot_key.as_ref().map(|hot| hot.key.clone()))
            .field("hot-share", &self.hot_key.as_ref().map(|hot| Percent(hot.percent)))
            .field("burst-rate", &self.burst.map(|burst| burst.rate))
            .field("burst-at", &self.burst.map(|burst| burst.start))
            .field("burst-for", &self.burst.map(|burst| burst.length));
        let line = self.login.write_fields(line);
        match &self.transactions {
            Some(transactions) => transactions.write_fields(line.field("transactional-id", &transactions.id)),
            None => line,
        }
    }
}
