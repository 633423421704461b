//! The settings of a simulated client, under the names that templates use.
//!
//! A config has its name in the Java client. A program *states* a config if it differs from Java's default, or if a
//! lesson is about it. Other names, which have no dot, describe the application around the client.

use shore_base::Duration;
use shore_sim::settings::ConfigValue;
use shore_sim::{
    Assignor, ClientSpec, CommitTime, ConsumerSpec, GroupProtocol, Login, ProcessorSpec, ProducerSpec, Value,
};
use shore_wire::security::SecurityProtocol;
use shore_wire::security::sasl::Mechanism;

/// A producer without a limit sends for this long.
const SENDING_SECONDS: u64 = 600;
/// A producer that is idle in the simulation sends this many records, one in a second.
const IDLE_RECORDS: u64 = 10;
/// With a shorter session, the default of three seconds between heartbeats is too long.
const SHORT_SESSION: Duration = Duration::from_secs(6);

/// The values that fill a template.
#[derive(Clone, Debug, PartialEq)]
pub struct Values {
    /// `producer`, `consumer` or `processor`.
    pub kind: &'static str,
    entries: Vec<Entry>,
}

#[derive(Clone, Debug, PartialEq)]
struct Entry {
    name: &'static str,
    text: String,
    is_stated: bool,
}

/// The listener to which a client connects.
#[derive(Clone, Debug, PartialEq)]
pub struct Endpoint {
    pub address: String,
    pub protocol: SecurityProtocol,
}

impl Default for Endpoint {
    fn default() -> Self {
        Self { address: "localhost:9092".to_owned(), protocol: SecurityProtocol::new(false, false) }
    }
}

impl Values {
    /// Returns `None` unless the client is a producer, a consumer or a processor. `endpoint` finds a listener by its
    /// name, or else the default listener.
    pub fn of(client: &ClientSpec, endpoint: impl Fn(Option<&str>) -> Endpoint) -> Option<Self> {
        let (mut values, login) = match client {
            ClientSpec::Producer(spec) => (Self::of_producer(spec), &spec.login),
            ClientSpec::Consumer(spec) => (Self::of_consumer(spec), &spec.login),
            ClientSpec::Processor(spec) => (Self::of_processor(spec), &spec.login),
            _ => return None,
        };
        for ConfigValue { name, value, is_stated } in client.configs() {
            values.push(name, escape(&value), is_stated);
        }
        values.add_connection(client.name(), login, endpoint(login.listener.as_deref()));
        Some(values)
    }

    /// Makes the program state a config even at its default, if the client has that config.
    pub fn state(&mut self, config: &str) {
        for entry in self.entries.iter_mut().filter(|entry| entry.name == config) {
            entry.is_stated = true;
        }
    }

    /// Names the zone of a consumer that has a `client.rack`.
    pub fn set_zone(&mut self, zone: &str) {
        if let Some(entry) = self.entries.iter_mut().find(|entry| entry.name == "client.rack") {
            entry.text = escape(zone);
        }
    }

    /// The stated names that are configs.
    pub fn stated_configs(&self) -> impl Iterator<Item = &'static str> {
        let is_config = |name: &str| name.contains('.') || matches!(name, "acks" | "retries");
        self.entries.iter().filter(move |entry| entry.is_stated && is_config(entry.name)).map(|entry| entry.name)
    }

    /// `NAME` is true if the name is stated, and `NAME=VALUE` if it has that value.
    pub fn is_true(&self, test: &str) -> bool {
        match test.split_once('=') {
            Some((name, value)) => self.get(name) == Some(value),
            None => self.entries.iter().any(|entry| entry.name == test && entry.is_stated),
        }
    }

    pub fn get(&self, name: &str) -> Option<&str> {
        self.entries.iter().find(|entry| entry.name == name).map(|entry| entry.text.as_str())
    }

    fn of_producer(spec: &ProducerSpec) -> Self {
        let mut values = Self { kind: "producer", entries: Vec::new() };
        values.add_string("topic", &spec.topic);
        values.add("capitalized-codec", capitalize(spec.compression.name()));
        values.add("buffer-kib", spec.buffer_bytes.div_ceil(1024).to_string());
        values.push("keys", spec.keys.min(i32::MAX as u32).to_string(), spec.keys > 0);
        if let Some(format) = spec.format {
            values.add("format", capitalize(&shore_sim::FormatName(format).text()));
        }

        let (count, pause_millis) = match spec.rate.in_1000_seconds() {
            0 => (IDLE_RECORDS, 1_000),
            rate => ((rate * SENDING_SECONDS).div_ceil(1_000), 1_000_000 / rate),
        };
        values.add("count", spec.limit.unwrap_or(count).min(i32::MAX as u64).to_string());
        values.add_period(["pause-ms", "pause-seconds"], Duration::from_millis(pause_millis));
        if let Some(transactions) = &spec.transactions {
            values.add("transaction-records", transactions.records.to_string());
        }
        values
    }

    fn of_consumer(spec: &ConsumerSpec) -> Self {
        let mut values = Self { kind: "consumer", entries: Vec::new() };
        values.add_subscription(&spec.topics, spec.processing_time(1));
        values.add("on-error", spec.on_error.text());
        if let Some(text) = spec.fails_on.as_deref().filter(|text| !text.is_empty()) {
            values.add_string("fails-on", text);
        }
        values.add_flag("format", spec.schema.is_some());
        values.add_flag("share", spec.protocol == GroupProtocol::Share);
        values.add_flag("renew", spec.renews);
        values.add_commits(spec);
        // Without the config, the size of a poll depends on the pace.
        if spec.max_poll_records.is_none() || !spec.has_field("max-poll-records") {
            values.push("max.poll.records", spec.records_per_poll().to_string(), false);
        }
        // A library without share consumers gets a consumer group.
        if spec.protocol == GroupProtocol::Share {
            values.add("auto.offset.reset", spec.reset.text());
            values.push("fetch.max.wait.ms", spec.fetch_max_wait.as_millis().to_string(), false);
        }
        if spec.protocol != GroupProtocol::Classic {
            return values;
        }

        values.add_heartbeats(spec.session_timeout);
        values.add_flag("session-exceeds-poll-interval", spec.session_timeout > spec.max_poll_interval);
        // A group uses the first assignor that all members have. Only Java can mix eager and cooperative ones.
        let preferred = spec.assignors.first().copied().unwrap_or(Assignor::Range);
        values.add("assignor", preferred.name().to_owned());
        values.add("capitalized-assignor", format!("{preferred:?}"));
        values
    }

    fn of_processor(spec: &ProcessorSpec) -> Self {
        let mut values = Self { kind: "processor", entries: Vec::new() };
        let work = Duration::from_micros(1_000_000_u64.checked_div(spec.records_per_second).unwrap_or(0));
        values.add_subscription(std::slice::from_ref(&spec.from), work);
        values.add_string("topic", &spec.to);
        values.add_heartbeats(spec.session_timeout);
        values.add("transaction-records", spec.transactions.records.to_string());
        values
    }

    fn add_commits(&mut self, spec: &ConsumerSpec) {
        let strategy = match (spec.commit, spec.commit_every, spec.auto_commit) {
            (Some(CommitTime::Before), ..) => "before",
            (Some(CommitTime::After), ..) => "after",
            (None, Some(interval), _) => {
                self.add_period(["commit-ms", "commit-seconds"], interval);
                "interval"
            }
            (None, None, Some(_)) => "auto",
            (None, None, None) => "never",
        };
        self.add("commit", strategy.to_owned());
        // The other strategies leave nothing for a listener to commit.
        self.add_flag("revoke", spec.commits_on_revoke && matches!(strategy, "interval" | "never"));
    }

    fn add_subscription(&mut self, topics: &[String], work: Duration) {
        self.add("topics", topics.iter().map(|topic| format!("\"{}\"", escape(topic))).collect::<Vec<_>>().join(", "));
        self.add_flag("pace", work.as_millis() > 0);
        self.add_period(["work-ms", "work-seconds"], work);
    }

    fn add_heartbeats(&mut self, timeout: Duration) {
        if timeout < SHORT_SESSION {
            self.add("heartbeat.interval.ms", (timeout.as_millis() / 3).to_string());
        }
    }

    fn add_connection(&mut self, name: &str, login: &Login, endpoint: Endpoint) {
        let protocol = login.protocol.unwrap_or(endpoint.protocol);
        self.add_string("bootstrap.servers", &endpoint.address);
        self.add_string("client.id", name);
        self.add_string("user", login.user.as_deref().unwrap_or(name));
        self.push("security.protocol", protocol.to_string(), protocol.has_tls() || protocol.has_sasl());
        self.add_flag("tls", protocol.has_tls());
        self.add_flag("certificate", protocol.has_tls() && !protocol.has_sasl());
        if !protocol.has_sasl() {
            return;
        }
        let mechanism = login.mechanism.map_or("SCRAM-SHA-256", Mechanism::name);
        let (secret, module) = match login.mechanism {
            Some(Mechanism::OAuthBearer) => ("token", "oauthbearer.OAuthBearer"),
            Some(Mechanism::Plain) => ("password", "plain.Plain"),
            _ => ("password", "scram.Scram"),
        };
        self.add_flag(secret, true);
        self.add("sasl.mechanism", mechanism.to_owned());
        self.add("lowercase-mechanism", mechanism.to_ascii_lowercase());
        self.add("login-module", format!("org.apache.kafka.common.security.{module}LoginModule"));
    }

    /// The same time under two names: in milliseconds and in seconds.
    fn add_period(&mut self, [in_millis, in_seconds]: [&'static str; 2], period: Duration) {
        let millis = period.as_millis();
        let seconds = format!("{}.{:03}", millis / 1_000, millis % 1_000);
        self.add(in_millis, millis.to_string());
        self.add(in_seconds, seconds.trim_end_matches('0').trim_end_matches('.').to_owned());
    }

    fn add_string(&mut self, name: &'static str, text: &str) {
        self.add(name, escape(text));
    }

    fn add_flag(&mut self, name: &'static str, is_set: bool) {
        if is_set {
            self.add(name, String::new());
        }
    }

    fn add(&mut self, name: &'static str, text: String) {
        self.push(name, text, true);
    }

    fn push(&mut self, name: &'static str, text: String, is_stated: bool) {
        self.entries.push(Entry { name, text, is_stated });
    }
}

/// The content of a string in double quotes. All four languages have these escapes.
fn escape(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n").replace('\r', "\\r")
}

pub(super) fn capitalize(word: &str) -> String {
    let mut capitalized = word.to_owned();
    if let Some(first) = capitalized.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    capitalized
}
