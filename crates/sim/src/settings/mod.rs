//! The settings of simulated producers, consumers and processors, under Kafka's names.
//!
//! [`SETTINGS`] is their only list. The dialogs, Compare, the changes in a challenge, "Show as code" and the equivalent
//! command line all derive from it. Kafka Streams has its own configs, in [`shore_streams::CONFIGS`].

mod units;

use shore_base::Duration;
use shore_client::{Assignor, GroupProtocol};

use self::Kind::{Assignors, Choice, Flag, Id, Number, PerSecond, TimePerRecord, Zone};
use self::Origin::{Application, Config, EssentialConfig};
pub use self::units::{Unit, UnitError, config_value};
use crate::{Action, ClientSpec, ConsumerSpec, ProcessorSpec, ProducerSpec, TransactionSpec, Value};

/// In the order of the dialogs. The protocol is first, because it decides which other settings a consumer has.
#[rustfmt::skip]
pub const SETTINGS: &[Setting] = &[
    row(Config, "group.protocol", "protocol", "Protocol", Choice(&["classic", "consumer"]),
        |client| text(consumer(client)?.protocol)),
    row(EssentialConfig, "group.id", "group", "Group", Id,
        |client| text(client.group()?)),

    row(Application, "records.per.second", "rate", "Records per second", PerSecond,
        |client| Some(producer(client)?.rate.text())),
    row(Application, "record.size", "size", "Record size", size(1, ProducerSpec::MAX_SIZE as u64),
        |client| optional(producer(client)?.size)).with_placeholder("as generated"),
    row(Application, "keys", "keys", "Different keys", count(0, 1_000_000),
        |client| text(producer(client)?.keys))
        .with_hint("Records with the same key go to the same partition. With 0 they have no key."),
    row(EssentialConfig, "acks", "acks", "Acknowledged by", Choice(&["all", "1", "0"]),
        |client| text(producer(client)?.acks))
        .with_labels(&["all in-sync replicas (acks=all)", "the leader (acks=1)", "nobody (acks=0)"]),
    row(EssentialConfig, "enable.idempotence", "idempotence", "Idempotence", Flag,
        |client| text(producer(client)?.is_idempotent())),
    row(Config, "compression.type", "compression", "Compression", Choice(&["none", "gzip", "snappy", "lz4", "zstd"]),
        |client| text(producer(client)?.compression.name())),
    row(Config, "batch.size", "batch", "Batch size", size(1, 16 << 20),
        |client| text(producer(client)?.batch_bytes)),
    row(Config, "linger.ms", "linger", "Linger", time(0, HOUR),
        |client| millis(producer(client)?.linger)),
    row(Config, "request.timeout.ms", "request-timeout", "Request timeout", time(1, HOUR),
        |client| millis(producer(client)?.request_timeout))
        .with_hint("A request without a response is retried after this time."),
    row(Config, "delivery.timeout.ms", "delivery-timeout", "Delivery timeout", time(1, MAX),
        |client| millis(producer(client)?.delivery_timeout))
        .with_hint("A record fails unless it is acknowledged within this time."),
    row(Config, "retries", "retries", "Retries", count(0, MAX),
        |client| text(u64::from(producer(client)?.retries).min(MAX))).with_placeholder("unlimited"),
    row(Config, "max.in.flight.requests.per.connection", "in-flight", "Requests in flight", count(1, 1_000),
        |client| text(producer(client)?.max_in_flight)),
    row(Config, "buffer.memory", "buffer", "Buffer memory", size(1, 1 << 30),
        |client| text(producer(client)?.buffer_bytes)),
    row(Config, "max.block.ms", "max-block", "Max block", time(0, MAX),
        |client| millis(producer(client)?.max_block)),
    row(EssentialConfig, "transactional.id", "transactional-id", "Transactional id", Id,
        |client| text(&transactions(client)?.id)).with_placeholder("none")
        .with_hint("With an id, the producer sends its records in transactions."),
    row(Application, "records.per.transaction", "transaction-records", "Records per transaction", count(1, 1_000),
        |client| text(transactions(client)?.records)),
    row(Application, "aborted.transactions.percent", "transaction-aborts", "Aborted transactions (%)", count(0, 100),
        |client| text(transactions(client)?.abort_percent)),
    row(Config, "transaction.timeout.ms", "transaction-timeout", "Transaction timeout", time(1, MAX),
        |client| millis(transactions(client)?.timeout)),

    row(Application, "time.per.record.ms", "pace", "Time per record", TimePerRecord,
        |client| text(consumer(client)?.millis_per_record())).with_placeholder("no time")
        .with_hint("The work of your application. With 20 ms, a member handles 50 records per second."),
    row(Application, "time.per.takeover.ms", "takeover", "Time to take over a partition", time(0, HOUR),
        |client| millis(consumer(client)?.takeover))
        .with_hint("The member loads its cache or state for each partition that it gets, and reads nothing meanwhile."),
    row(Config, "auto.commit.interval.ms", "auto-commit", "Time between commits", time(1, MAX),
        |client| consumer(client).filter(|it| !it.has_manual_commits())
            .and_then(|it| optional(it.auto_commit.map(|interval| interval.as_millis())))),
    row(Config, "partition.assignment.strategy", "assignors", "Assignors", Assignors,
        |client| text(consumer(client)?.assignors.iter().map(java_class).collect::<Vec<_>>().join(","))),
    row(Config, "isolation.level", "isolation", "Isolation level", Choice(&["read_uncommitted", "read_committed"]),
        |client| text(consumer(client)?.isolation)),
    row(Application, "commit.on.revoke", "commit-on-revoke", "Rebalance listener", Flag,
        |client| text(consumer(client)?.commits_on_revoke)).with_labels(&["commits when partitions are revoked", "none"]),
    row(Application, "fails.on", "fails-on", "Fails on records with", Id,
        |client| optional(consumer(client)?.fails_on.as_ref())).with_placeholder("nothing"),
    row(Application, "on.error", "on-error", "After an error", Choice(&["retry", "skip", "dead-letter"]),
        |client| text(consumer(client)?.on_error.text()))
        .with_labels(&["try again", "skip the record", "copy it to the dead letter topic"])
        .with_hint("The dead letter topic of a topic such as orders is orders-dead."),
    row(Application, "manual.acknowledgements", "manual", "Acknowledges", Flag,
        |client| text(consumer(client)?.is_manual)).with_labels(&["when you press a button", "after the work"]),
    row(Application, "failed.attempts.percent", "fail-percent", "Failed attempts (%)", count(0, 100),
        |client| text(consumer(client)?.fail_percent)),
    row(EssentialConfig, "auto.offset.reset", "reset", "Without a committed offset", Choice(&["earliest", "latest", "none"]),
        |client| text(consumer(client)?.reset)),
    row(Config, "group.remote.assignor", "remote-assignor", "Server-side assignor", Choice(&["uniform", "range"]),
        |client| optional(consumer(client)?.remote_assignor.as_ref())).with_placeholder("the broker's default"),
    row(Config, "session.timeout.ms", "session-timeout", "Session timeout", time(1, MAX),
        |client| millis(consumer(client).map(|it| it.session_timeout).or(processor(client).map(|it| it.session_timeout))?)),
    row(Config, "group.instance.id", "instance", "Instance id", Id,
        |client| optional(consumer(client)?.instance_id.as_ref())).with_placeholder("none")
        .with_hint("With an id of its own, the consumer is a static member: it can restart without a rebalance."),
    row(Config, "client.rack", "rack-aware", "client.rack", Zone,
        |client| optional(consumer(client)?.is_rack_aware.then_some(PLACEHOLDER_ZONE)))
        .with_labels(&["its zone", "none"]).with_hint("With its zone, a consumer can fetch from followers."),
    row(Config, "fetch.min.bytes", "fetch-min-bytes", "Fetch min bytes", size(1, 50 << 20),
        |client| text(consumer(client)?.fetch_min_bytes)),
    row(Config, "fetch.max.wait.ms", "fetch-max-wait", "Fetch max wait", time(1, 29_999),
        |client| millis(consumer(client)?.fetch_max_wait)),
    row(Config, "max.poll.records", "max-poll-records", "Max poll records", count(1, 1_000_000),
        |client| optional(consumer(client)?.max_poll_records)).with_placeholder("automatic"),
    row(Config, "max.poll.interval.ms", "max-poll-interval", "Max poll interval", time(1, MAX),
        |client| millis(consumer(client)?.max_poll_interval)),
];

/// Most of Kafka's configs are Java integers.
const MAX: u64 = i32::MAX as u64;
const HOUR: u64 = 3_600_000;
/// The settings of a consumer do not name its zone, so this stands for it.
const PLACEHOLDER_ZONE: &str = "my-zone";

/// A row of [`SETTINGS`]. Its default is the value of a new client, which is declared in its struct, such as [`ProducerSpec`].
pub struct Setting {
    pub origin: Origin,
    /// Kafka's name, if it is a config.
    pub name: &'static str,
    /// Its field in the actions that add a client.
    pub field: &'static str,
    pub label: &'static str,
    pub kind: Kind,
    /// The text that an empty field shows, such as "unlimited". `None` if a value is required.
    pub placeholder: Option<&'static str>,
    /// A sentence below its field in a dialog.
    pub hint: Option<&'static str>,
    /// The words for each of [`Self::choices`], if the values do not explain themselves.
    labels: &'static [&'static str],
    read: fn(&ClientSpec) -> Option<String>,
}

/// Whether Kafka's clients know a setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// A config of the Java client.
    Config,
    /// A config that a program always states, because the defaults of libraries differ or because it has none.
    EssentialConfig,
    /// It describes the application around the client.
    Application,
}

/// The type of a setting, with its range.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A whole number.
    Number {
        unit: Option<Unit>,
        min: u64,
        max: u64,
    },
    Choice(&'static [&'static str]),
    Flag,
    /// A name, which usually differs between clients.
    Id,
    /// It is set to true or false, and its value is then the zone of the client.
    Zone,
    /// A list of Java classes. Their short names are accepted too.
    Assignors,
    PerSecond,
    /// Milliseconds, with decimals.
    TimePerRecord,
}

/// A config of a client, with its value as in a properties file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigValue {
    pub name: &'static str,
    pub value: String,
    /// A program needs this config to behave like the client.
    pub is_stated: bool,
}

shore_base::message_error! {
    /// Why a setting cannot have a value.
    pub struct SettingError;
}

impl Setting {
    pub fn find(name: &str) -> Option<&'static Self> {
        SETTINGS.iter().find(|setting| setting.name == name)
    }

    /// The value as Kafka writes it, which is empty if it is not set. `None` if this kind of client lacks the setting.
    /// A consumer also has values for the settings of other protocols; see [`Self::applies_to`].
    pub fn value(&self, client: &ClientSpec) -> Option<String> {
        (self.read)(client)
    }

    /// Whether the setting has an effect on this client.
    pub fn applies_to(&self, client: &ClientSpec) -> bool {
        self.value(client).is_some() && consumer(client).is_none_or(|it| it.has_field(self.field))
    }

    pub fn is_default(&self, client: &ClientSpec) -> bool {
        let default = match client {
            ClientSpec::Producer(_) => {
                ProducerSpec { transactions: Some(Default::default()), ..Default::default() }.into()
            }
            ClientSpec::Consumer(_) => ConsumerSpec::default().into(),
            _ => ProcessorSpec::default().into(),
        };
        self.value(client) == self.value(&default)
    }

    /// The values that completion offers.
    pub fn choices(&self) -> Vec<&'static str> {
        match self.kind {
            Choice(choices) => choices.to_vec(),
            Flag | Zone => vec!["true", "false"],
            Assignors => Assignor::ALL.iter().map(|assignor| assignor.name()).collect(),
            Number { .. } | Id | PerSecond | TimePerRecord => Vec::new(),
        }
    }

    /// The words for one of [`Self::choices`].
    pub fn choice_label<'a>(&self, choice: &'a str) -> &'a str {
        let labels = if self.kind == Flag && self.labels.is_empty() { &["on", "off"] } else { self.labels };
        self.choices().iter().zip(labels).find(|(known, _)| **known == choice).map_or(choice, |(_, label)| label)
    }

    /// The same client with another value. Times and sizes may have units, and an empty text selects the default.
    pub fn set(&self, client: &ClientSpec, text: &str) -> Result<ClientSpec, SettingError> {
        if let (Some(consumer), "protocol") = (consumer(client), self.field) {
            // The text form has the fields of the old protocol, which the new one would refuse.
            let protocol = GroupProtocol::parse(text).map_err(String::from)?;
            return Ok(ConsumerSpec { protocol, ..consumer.clone() }.into());
        }
        let text = text.trim();
        let value = if text.is_empty() { None } else { Some(self.field_text(text)?) };
        match Action::Add(client.clone()).with_field(self.field, value.as_deref()) {
            Ok(Action::Add(changed)) => Ok(changed),
            Ok(_) => unreachable!("a field does not change the verb"),
            // The message begins with the name of the field, which the user has not written.
            Err(error) => Err(error.message.split_once(": ").map_or(&*error.message, |(_, reason)| reason).into()),
        }
    }

    /// Checks a value, and returns it as the action writes it.
    fn field_text(&self, text: &str) -> Result<String, String> {
        Ok(match self.kind {
            Number { unit, min, max } => {
                let converted = unit.map_or_else(|| Ok(text.to_owned()), |unit| unit.convert(text))?;
                let symbol = unit.map_or(String::new(), |unit| format!(" {}", unit.symbol()));
                let number = converted.parse().ok().filter(|number| (min..=max).contains(number));
                let number: u64 = number.ok_or_else(|| format!("write a whole number from {min} to {max}{symbol}"))?;
                match unit {
                    Some(Unit::Millis) => format!("{number}ms"),
                    _ if self.field == "transaction-aborts" => format!("{number}%"),
                    _ => number.to_string(),
                }
            }
            Choice(_) if self.field == "acks" && text == "-1" => "all".to_owned(),
            Choice(choices) if !choices.contains(&text) => {
                return Err(format!("\"{text}\" is not one of {}", choices.join(", ")));
            }
            Assignors => text.split(',').map(short_assignor).collect::<Vec<_>>().join(","),
            TimePerRecord => {
                let micros = units::parse_thousandths(&Unit::Millis.convert(text)?).filter(|it| *it <= 1_000_000_000);
                let micros = micros.ok_or("write a number from 0 to 1000000")?;
                ConsumerSpec::pace_for(Duration::from_micros(micros)).text()
            }
            Choice(_) | Flag | Id | Zone | PerSecond => text.to_owned(),
        })
    }

    const fn with_placeholder(self, placeholder: &'static str) -> Self {
        Self { placeholder: Some(placeholder), ..self }
    }

    const fn with_labels(self, labels: &'static [&'static str]) -> Self {
        Self { labels, ..self }
    }

    const fn with_hint(self, hint: &'static str) -> Self {
        Self { hint: Some(hint), ..self }
    }
}

impl ClientSpec {
    /// The configs of the Java client that have a value in a simulated producer, consumer or processor.
    pub fn configs(&self) -> impl Iterator<Item = ConfigValue> {
        let is_share_consumer = consumer(self).is_some_and(|it| it.protocol == GroupProtocol::Share);
        let configs = SETTINGS.iter().filter(|setting| setting.origin != Application && setting.applies_to(self));
        // A share consumer is a class of its own, which has no `group.protocol`.
        configs.filter(move |setting| !(is_share_consumer && setting.field == "protocol")).filter_map(|setting| {
            let value = setting.value(self).filter(|value| !value.is_empty())?;
            let is_stated = setting.origin == EssentialConfig || !setting.is_default(self);
            Some(ConfigValue { name: setting.name, value, is_stated })
        })
    }
}

const fn row(
    origin: Origin,
    name: &'static str,
    field: &'static str,
    label: &'static str,
    kind: Kind,
    read: fn(&ClientSpec) -> Option<String>,
) -> Setting {
    Setting { origin, name, field, label, kind, placeholder: None, hint: None, labels: &[], read }
}

const fn time(min: u64, max: u64) -> Kind {
    Number { unit: Some(Unit::Millis), min, max }
}

const fn size(min: u64, max: u64) -> Kind {
    Number { unit: Some(Unit::Bytes), min, max }
}

const fn count(min: u64, max: u64) -> Kind {
    Number { unit: None, min, max }
}

fn producer(client: &ClientSpec) -> Option<&ProducerSpec> {
    if let ClientSpec::Producer(spec) = client { Some(spec) } else { None }
}

fn consumer(client: &ClientSpec) -> Option<&ConsumerSpec> {
    if let ClientSpec::Consumer(spec) = client { Some(spec) } else { None }
}

fn processor(client: &ClientSpec) -> Option<&ProcessorSpec> {
    if let ClientSpec::Processor(spec) = client { Some(spec) } else { None }
}

fn transactions(client: &ClientSpec) -> Option<&TransactionSpec> {
    processor(client).map(|it| &it.transactions).or_else(|| producer(client)?.transactions.as_ref())
}

fn text(value: impl ToString) -> Option<String> {
    Some(value.to_string())
}

fn optional(value: Option<impl ToString>) -> Option<String> {
    Some(value.map(|value| value.to_string()).unwrap_or_default())
}

fn millis(time: Duration) -> Option<String> {
    text(time.as_millis())
}

fn java_class(assignor: &Assignor) -> String {
    format!("org.apache.kafka.clients.consumer.{assignor:?}Assignor")
}

fn short_assignor(name: &str) -> &str {
    let is_its_class = |assignor: &&Assignor| java_class(assignor).rsplit('.').next() == name.rsplit('.').next();
    Assignor::ALL.iter().find(is_its_class).map_or(name, |assignor| assignor.name())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reference;

    fn client(line: &str) -> ClientSpec {
        let Ok(Action::Add(client)) = line.parse() else { panic!("{line} adds no client") };
        client
    }

    #[test]
    fn a_setting_takes_values_as_people_write_them() {
        let producer = client("add-producer topic=t retries=3");
        let consumer = client("add-consumer group=g topics=t max-poll-records=7");
        let processor = client("add-processor group=g from=a to=b");
        let cases = [
            (&producer, "linger.ms", "1.5s", Ok("1500")),
            (&producer, "buffer.memory", "64 MiB", Ok("67108864")),
            (&producer, "acks", "-1", Ok("all")),
            (&producer, "retries", "", Ok("2147483647")),
            (&producer, "linger.ms", "2h", Err("write a whole number from 0 to 3600000 ms")),
            (&producer, "linger.ms", "soon", Err("\"soon\" is not a time such as 250ms, 30s or 1h")),
            (&consumer, "max.poll.records", "", Ok("")),
            (&consumer, "time.per.record.ms", "15", Ok("15")),
            (&consumer, "group.protocol", "consumer", Ok("consumer")),
            (&consumer, "on.error", "skip", Ok("skip")),
            (&processor, "aborted.transactions.percent", "30", Ok("30")),
            (&consumer, "client.rack", "true", Ok("my-zone")),
        ];
        for (client, name, text, expected) in cases {
            let setting = Setting::find(name).expect(name);
            let value = setting.set(client, text).map(|client| setting.value(&client).unwrap_or_default());
            assert_eq!(value.map_err(String::from), expected.map(String::from).map_err(String::from), "{name}={text}");
        }
    }

    #[test]
    fn each_field_of_a_client_is_a_setting_or_describes_its_application() {
        let others = "name topic topics from to generator format schema hot-key hot-share burst-rate burst-at burst-for \
            limit renew commit commit-every listener security user password mechanism";
        let verbs = ["add-producer", "add-consumer", "add-processor"];
        let actions = reference::actions().filter(|action| verbs.contains(&action.verb));
        for field in actions.flat_map(|action| action.fields) {
            let is_setting = SETTINGS.iter().any(|setting| setting.field == field.name);
            assert!(is_setting != others.split(' ').any(|other| other == field.name), "{}", field.name);
        }
    }
}
