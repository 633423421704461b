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
use crate::apps::spec::{AppSpec, check_timeout, read_name, unless_default};
use crate::apps::transactions::TransactionSpec;

/// A client that produces generated records.
#[derive(Clone, Debug, PartialEq)]
pub struct ProducerSpec {
    /// The `client.id`, by which actions find the producer.
    pub name: String,
    pub topic: String,
    pub rate: Rate,
    pub generator: Generator,
    /// The format of the generated values. `None` for plain text or JSON, without the registry.
    pub format: Option<Format>,
    /// Selects fields of the generated values. `None` for all of them.
    pub schema: Option<String>,
    /// The number of different keys; 0 for records without a key.
    pub keys: u32,
    pub hot_key: Option<HotKey>,
    /// The size of each value in bytes. With `None`, the generator decides it.
    pub size: Option<u32>,
    pub burst: Option<Burst>,
    /// The producer generates no more records once it has sent this many.
    pub limit: Option<u64>,
    pub acks: Acks,
    /// `enable.idempotence`. It has no effect without `acks=all`.
    pub idempotence: bool,
    /// `linger.ms`
    pub linger: Duration,
    /// `batch.size`
    pub batch_bytes: u32,
    pub compression: Codec,
    /// `request.timeout.ms`
    pub request_timeout: Duration,
    /// `delivery.timeout.ms`
    pub delivery_timeout: Duration,
    pub retries: u32,
    /// `max.in.flight.requests.per.connection`
    pub max_in_flight: u32,
    /// `buffer.memory`
    pub buffer_bytes: u64,
    /// `max.block.ms`
    pub max_block: Duration,
    /// Needs idempotence and `acks=all`.
    pub transactions: Option<TransactionSpec>,
    pub login: Login,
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

    /// One order a second. Everything else is Kafka's default.
    pub fn new(name: impl Into<String>, topic: impl Into<String>) -> Self {
        let defaults = ProducerConfig::default();
        Self {
            name: name.into(),
            topic: topic.into(),
            rate: Rate::per_second(1),
            generator: Generator::Orders,
            format: None,
            schema: None,
            keys: 20,
            hot_key: None,
            size: None,
            burst: None,
            limit: None,
            acks: Acks::All,
            idempotence: true,
            linger: Duration::from_millis(5),
            batch_bytes: 16_384,
            compression: Codec::None,
            request_timeout: defaults.client.request_timeout,
            delivery_timeout: defaults.delivery_timeout,
            retries: defaults.retries,
            max_in_flight: defaults.max_in_flight,
            buffer_bytes: defaults.buffer_memory,
            max_block: defaults.max_block,
            transactions: None,
            login: Login::default(),
        }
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
        "add-producer name=bank topic=orders rate=1 generator=noise:10 keys=20 hot-key=alice hot-share=10% size=1000 burst-rate=30 burst-at=60s burst-for=10s acks=all idempotence=true linger=5ms batch=16384 compression=none transactional-id=bank-1 transaction-records=5 transaction-aborts=20% transaction-timeout=60s",
        "restart-producer name=shop topic=orders rate=2 generator=goods format=avro keys=0 acks=1 idempotence=false linger=0s batch=1 compression=lz4",
        "restart-producer name=bank topic=orders rate=1 generator=goods keys=0 hot-key=alice hot-share=10% burst-rate=30 burst-at=60s burst-for=10s acks=all idempotence=true linger=0s batch=1 compression=none transactional-id=bank-1 transaction-records=5 transaction-aborts=0% transaction-timeout=60s",
    ];

    fn name(&self) -> &str {
        &self.name
    }

    fn set_name(&mut self, name: String) {
        self.name = name;
    }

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
        let mut spec = Self::new(read_name(fields)?, fields.require::<String>("topic")?);
        fields.set("rate", &mut spec.rate)?;
        fields.set("generator", &mut spec.generator)?;
        spec.format = fields.get("format")?.map(|FormatName(format)| format);
        fields.set("schema", &mut spec.schema)?;
        fields.set("keys", &mut spec.keys)?;
        if let Some(key) = fields.get("hot-key")? {
            let Percent(percent) = fields.get("hot-share")?.unwrap_or(Percent(10));
            spec.hot_key = Some(HotKey { key, percent });
        }
        fields.set("size", &mut spec.size)?;
        if let Some(rate) = fields.get("burst-rate")? {
            let start = fields.get("burst-at")?.unwrap_or_default();
            let length = fields.get("burst-for")?.unwrap_or(Duration::from_secs(10));
            spec.burst = Some(Burst { rate, start, length });
        }
        fields.set("limit", &mut spec.limit)?;
        fields.set("acks", &mut spec.acks)?;
        fields.set("idempotence", &mut spec.idempotence)?;
        fields.set("linger", &mut spec.linger)?;
        fields.set("batch", &mut spec.batch_bytes)?;
        fields.set("compression", &mut spec.compression)?;
        fields.set("request-timeout", &mut spec.request_timeout)?;
        fields.set("delivery-timeout", &mut spec.delivery_timeout)?;
        fields.set("retries", &mut spec.retries)?;
        fields.set("in-flight", &mut spec.max_in_flight)?;
        fields.set("buffer", &mut spec.buffer_bytes)?;
        fields.set("max-block", &mut spec.max_block)?;
        if let Some(id) = fields.get::<String>("transactional-id")? {
            spec.transactions = Some(TransactionSpec::new(id).read(fields)?);
        }
        spec.login = Login::read(fields)?;
        Ok(spec)
    }

    fn write(&self, line: Line) -> Line {
        // Few producers change the last six settings. Omitting their defaults keeps shared links short.
        let defaults = Self::new("", "");
        let line = line
            .field("name", &self.name)
            .field("topic", &self.topic)
            .field("rate", &self.rate)
            .field("generator", &self.generator)
            .field("format", &self.format.map(FormatName))
            .field("schema", &self.schema)
            .field("keys", &self.keys)
            .field("hot-key", &self.hot_key.as_ref().map(|hot| hot.key.clone()))
            .field("hot-share", &self.hot_key.as_ref().map(|hot| Percent(hot.percent)))
            .field("size", &self.size)
            .field("burst-rate", &self.burst.map(|burst| burst.rate))
            .field("burst-at", &self.burst.map(|burst| burst.start))
            .field("burst-for", &self.burst.map(|burst| burst.length))
            .field("limit", &self.limit)
            .field("acks", &self.acks)
            .field("idempotence", &self.idempotence)
            .field("linger", &self.linger)
            .field("batch", &self.batch_bytes)
            .field("compression", &self.compression)
            .field("request-timeout", &unless_default(self.request_timeout, defaults.request_timeout))
            .field("delivery-timeout", &unless_default(self.delivery_timeout, defaults.delivery_timeout))
            .field("retries", &unless_default(self.retries, defaults.retries))
            .field("in-flight", &unless_default(self.max_in_flight, defaults.max_in_flight))
            .field("buffer", &unless_default(self.buffer_bytes, defaults.buffer_bytes))
            .field("max-block", &unless_default(self.max_block, defaults.max_block));
        let line = self.login.write(line);
        match &self.transactions {
            Some(transactions) => transactions.write(line),
            None => line,
        }
    }
}
