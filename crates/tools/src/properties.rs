//! Java properties, and the client configs that they describe.

use std::collections::BTreeMap;

use core::str::FromStr;
use core::time::Duration;
use shore_base::Collect;
use shore_client::{
    Acks, Assignor, ClientConfig, ConsumerConfig, GroupProtocol, Isolation, OffsetReset, ProducerConfig,
};
use shore_wire::compress::Codec;

use crate::failure::{Failure, Stop};
use crate::java::join;
use crate::options::Args;
use crate::process::Io;

/// The property key for the controllers' addresses. It is not `bootstrap.controllers`, because a properties file must
/// not connect a producer or a consumer to the controllers.
const CONTROLLERS: &str = "--bootstrap-controller";

/// The keys and values of a Java properties file.
pub fn parse_properties(text: &str) -> BTreeMap<String, String> {
    Properties::parse(text).0
}

/// Java properties. Reading a property removes it, so that the tool can warn about the unused properties.
#[derive(Clone, Debug, Default)]
pub(crate) struct Properties(pub BTreeMap<String, String>);

impl Properties {
    /// Parses a properties file.
    pub fn parse(text: &str) -> Self {
        let text = text.replace("\\\r\n", "").replace("\\\n", "");
        let lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with(['#', '!']));
        let pairs = lines.map(|line| line.split_once(['=', ':']).unwrap_or((line, "")));
        Self(pairs.map(|(key, value)| (key.trim().to_owned(), unescape(value.trim()))).collect_map())
    }

    /// The file of one option, overridden by the `KEY=VALUE` pairs of another.
    pub fn of_options(args: &Args, file: &str, pairs: &str) -> Result<Self, Stop> {
        let mut properties = Self::parse(&args.text_file(file)?.unwrap_or_default());
        properties.set_pairs(args, pairs);
        Ok(properties)
    }

    /// The properties of a console tool's `reader` or `formatter`. Only the Avro tools still have `--property`.
    pub fn of_format(args: &Args, owner: &str) -> Result<Self, Stop> {
        let mut properties = Self::of_options(args, &format!("{owner}-config"), &format!("{owner}-property"))?;
        properties.set_pairs(args, "property");
        Ok(properties)
    }

    fn set_pairs(&mut self, args: &Args, option: &str) {
        for pair in args.values(option) {
            let (key, value) = pair.split_once('=').unwrap_or((pair, ""));
            self.set(key, value);
        }
    }

    /// The client configs of a command line.
    pub fn of_command(args: &Args) -> Result<Self, Stop> {
        let mut properties = Self::of_options(args, "command-config", "command-property")?;
        args.forbid(&["bootstrap-server"], &["bootstrap-controller"])?;
        for (option, key) in [("bootstrap-server", "bootstrap.servers"), ("bootstrap-controller", CONTROLLERS)] {
            if let Some(addresses) = args.value(option)? {
                properties.set(key, addresses);
            }
        }
        Ok(properties)
    }

    pub fn set(&mut self, key: &str, value: &str) {
        self.0.insert(key.to_owned(), value.to_owned());
    }

    pub fn set_default(&mut self, key: &str, value: &str) {
        self.0.entry(key.to_owned()).or_insert_with(|| value.to_owned());
    }

    pub fn take(&mut self, key: &str) -> Option<String> {
        self.0.remove(key)
    }

    pub fn flag(&mut self, key: &str) -> Result<Option<bool>, Stop> {
        self.choice(key, &[("true", true), ("false", false)])
    }

    pub fn millis(&mut self, key: &str) -> Result<Option<Duration>, Stop> {
        // The limit keeps sums of times from overflowing.
        Ok(self.number(key)?.map(|millis: u64| Duration::from_millis(millis.min(1 << 40))))
    }

    /// Takes a name, such as a group id, and checks its length. Names become parts of other strings, such as member
    /// ids, so their limit is far below that of the protocol.
    fn name(&mut self, key: &str) -> Result<Option<String>, Stop> {
        match self.take(key) {
            Some(name) if name.len() > 1_000 => Err(invalid(key, "", "It has more than 1,000 bytes")),
            name => Ok(name),
        }
    }

    fn number<T: FromStr>(&mut self, key: &str) -> Result<Option<T>, Stop> {
        let parse =
            |text: String| text.trim().parse().map_err(|_| invalid(key, &text, "Not a number within its range"));
        self.take(key).map(parse).transpose()
    }

    fn choice<T: Copy>(&mut self, key: &str, choices: &[(&str, T)]) -> Result<Option<T>, Stop> {
        let Some(text) = self.take(key) else { return Ok(None) };
        let names: Vec<&str> = choices.iter().map(|(name, _)| *name).collect();
        let found =
            choices.iter().find(|(name, _)| name.eq_ignore_ascii_case(text.trim())).map(|(_, value)| Some(*value));
        found.ok_or_else(|| invalid(key, &text, &format!("String must be one of: {}", names.join(", "))))
    }

    pub fn warn_about_unused(self, io: &mut Io) {
        for key in self.0.keys() {
            io.log("WARN", &format!("The property {key} has no effect, because this tool does not know it."));
        }
    }

    pub fn client_config(&mut self, client_id: &str, io: &mut Io) -> Result<ClientConfig, Stop> {
        let connects_to_controllers = self.0.contains_key(CONTROLLERS);
        let servers = self.take(CONTROLLERS).or(self.take("bootstrap.servers"));
        let resolve = if connects_to_controllers { resolve_controller } else { resolve };
        let servers =
            servers.ok_or_else(|| Failure::terse("--bootstrap-server must be specified, such as localhost:9092"))?;
        let mut config = ClientConfig {
            bootstrap: servers.split(',').map(|address| resolve(address.trim(), io)).collect::<Result<_, _>>()?,
            connects_to_controllers,
            client_id: self.name("client.id")?.unwrap_or_else(|| client_id.to_owned()),
            ..io.environment.client.clone()
        };
        config.set_security(&self.0).map_err(|error| Failure::new(CONFIG_EXCEPTION, error.to_string()))?;
        self.0.retain(|name, _| !ClientConfig::is_security_property(name));
        // Timers of no length would keep a simulated clock from advancing.
        let positive = |time: Duration| time.max(Duration::from_millis(1));
        set(&mut config.request_timeout, self.millis("request.timeout.ms")?.map(positive));
        set(&mut config.retry_backoff.initial, self.millis("retry.backoff.ms")?.map(positive));
        set(&mut config.metadata_max_age, self.millis("metadata.max.age.ms")?);
        config.metadata_max_age = config.metadata_max_age.max(config.retry_backoff.initial);
        Ok(config)
    }

    pub fn producer_config(&mut self, client_id: &str, io: &mut Io) -> Result<ProducerConfig, Stop> {
        let mut config = ProducerConfig { client: self.client_config(client_id, io)?, ..ProducerConfig::default() };
        let acks = [("all", Acks::All), ("-1", Acks::All), ("0", Acks::None), ("1", Acks::Leader)];
        set(&mut config.acks, self.choice("acks", &acks)?);
        set(&mut config.compression, self.choice("compression.type", &Codec::ALL.map(|codec| (codec.name(), codec)))?);
        set(&mut config.batch_size, self.number("batch.size")?);
        set(&mut config.linger, self.millis("linger.ms")?);
        set(
            &mut config.max_in_flight,
            self.number("max.in.flight.requests.per.connection")?.map(|count: u32| count.max(1)),
        );
        set(&mut config.max_request_size, self.number("max.request.size")?);
        set(&mut config.buffer_memory, self.number("buffer.memory")?);
        set(&mut config.delivery_timeout, self.millis("delivery.timeout.ms")?);
        set(&mut config.retries, self.number("retries")?);
        set(&mut config.max_block, self.millis("max.block.ms")?);
        set(&mut config.transaction_timeout, self.millis("transaction.timeout.ms")?);
        // A record that is larger than the buffer would wait for ever.
        config.max_request_size = config.max_request_size.min(config.buffer_memory.try_into().unwrap_or(u32::MAX));
        let conflict = match config {
            ProducerConfig { acks: Acks::None | Acks::Leader, .. } => Some("acks to all"),
            ProducerConfig { retries: 0, .. } => Some("retries to non-zero"),
            ProducerConfig { max_in_flight: 6.., .. } => Some("max.in.flight.requests.per.connection to at most 5"),
            _ => None,
        };
        config.idempotence = match (self.flag("enable.idempotence")?, conflict) {
            (Some(true), Some(fix)) => {
                let reason = "in order to use the idempotent producer. Otherwise we cannot guarantee idempotence.";
                return Err(Failure::new(CONFIG_EXCEPTION, format!("Must set {fix} {reason}")).into());
            }
            (wanted, conflict) => wanted.unwrap_or(conflict.is_none()),
        };
        Ok(config)
    }

    pub fn consumer_config(&mut self, client_id: &str, io: &mut Io) -> Result<ConsumerConfig, Stop> {
        let mut config = ConsumerConfig { client: self.client_config(client_id, io)?, ..ConsumerConfig::default() };
        let protocols = [("classic", GroupProtocol::Classic), ("consumer", GroupProtocol::Consumer)];
        set(&mut config.protocol, self.choice("group.protocol", &protocols)?);
        match config.protocol {
            GroupProtocol::Classic => self.forbid(&["group.remote.assignor"], "group.protocol=CLASSIC")?,
            _ => self.forbid(&CLASSIC_CONFIGS, "group.protocol=CONSUMER")?,
        }
        config.remote_assignor = self.name("group.remote.assignor")?;
        config.group_id = self.name("group.id")?;
        config.group_instance_id = self.name("group.instance.id")?;
        let resets =
            [("latest", OffsetReset::Latest), ("earliest", OffsetReset::Earliest), ("none", OffsetReset::None)];
        set(&mut config.auto_offset_reset, self.choice("auto.offset.reset", &resets)?);
        let levels = [("read_committed", Isolation::ReadCommitted), ("read_uncommitted", Isolation::ReadUncommitted)];
        set(&mut config.isolation, self.choice("isolation.level", &levels)?);
        let positive = |time: Duration| time.max(Duration::from_millis(1));
        let interval = self.millis("auto.commit.interval.ms")?.map(positive).or(config.auto_commit);
        config.auto_commit = if self.flag("enable.auto.commit")? == Some(false) { None } else { interval };
        set(&mut config.session_timeout, self.millis("session.timeout.ms")?);
        set(&mut config.heartbeat_interval, self.millis("heartbeat.interval.ms")?.map(positive));
        set(&mut config.max_poll_interval, self.millis("max.poll.interval.ms")?.map(positive));
        set(&mut config.max_poll_records, self.number("max.poll.records")?.map(|count: u32| count.max(1)));
        set(&mut config.fetch_min_bytes, self.number("fetch.min.bytes")?.map(|bytes: i32| bytes.max(1)));
        set(&mut config.fetch_max_wait, self.millis("fetch.max.wait.ms")?.map(positive));
        set(&mut config.fetch_max_bytes, self.number("fetch.max.bytes")?);
        set(&mut config.max_partition_fetch_bytes, self.number("max.partition.fetch.bytes")?);
        set(&mut config.rack, self.name("client.rack")?);
        set(&mut config.client.allow_auto_create_topics, self.flag("allow.auto.create.topics")?);
        if let Some(classes) = self.take("partition.assignment.strategy") {
            let find = |class: &str| {
                let is_named =
                    |known: &Assignor| class.trim().rsplit('.').next() == Some(&format!("{known:?}Assignor"));
                let reason =
                    "It must be RangeAssignor, RoundRobinAssignor, StickyAssignor or CooperativeStickyAssignor";
                Assignor::ALL
                    .into_iter()
                    .find(is_named)
                    .ok_or_else(|| invalid("partition.assignment.strategy", class, reason))
            };
            config.assignors = classes.split(',').map(find).collect::<Result<_, _>>()?;
        }
        Ok(config)
    }

    pub fn share_consumer_config(&mut self, client_id: &str, io: &mut Io) -> Result<ConsumerConfig, Stop> {
        self.forbid(&[&CONSUMER_GROUP_CONFIGS[..], &CLASSIC_CONFIGS].concat(), "using a share group.")?;
        let mode = self.choice("share.acquire.mode", &[("batch_optimized", false), ("record_limit", true)])?;
        Ok(ConsumerConfig {
            protocol: GroupProtocol::Share,
            has_record_limit: mode.unwrap_or(false),
            auto_commit: None,
            ..self.consumer_config(client_id, io)?
        })
    }

    fn forbid(&self, keys: &[&str], when: &str) -> Result<(), Failure> {
        let given = join(keys.iter().filter(|key| self.0.contains_key(**key)), ", ");
        if given.is_empty() {
            return Ok(());
        }
        Err(Failure::new(CONFIG_EXCEPTION, format!("{given} cannot be set when {when}")))
    }
}

/// In the other protocols, the broker decides these.
const CLASSIC_CONFIGS: [&str; 3] = ["partition.assignment.strategy", "heartbeat.interval.ms", "session.timeout.ms"];
const CONSUMER_GROUP_CONFIGS: [&str; 6] = [
    "auto.offset.reset",
    "enable.auto.commit",
    "group.instance.id",
    "isolation.level",
    "group.protocol",
    "group.remote.assignor",
];

const CONFIG_EXCEPTION: &str = "org.apache.kafka.common.config.ConfigException";

fn unescape(value: &str) -> String {
    // Two `\u` escapes can form one character.
    let mut units = Vec::new();
    let mut characters = value.chars();
    while let Some(mut character) = characters.next() {
        if character == '\\' {
            let rest = characters.as_str();
            if let Some(unit) = rest.strip_prefix('u').and_then(|hex| u16::from_str_radix(hex.get(..4)?, 16).ok()) {
                units.push(unit);
                characters = rest[5..].chars();
                continue;
            }
            character = match characters.next() {
                Some('t') => '\t',
                Some('n') => '\n',
                Some('r') => '\r',
                Some('u') => {
                    units.push(b'\\'.into());
                    'u'
                }
                Some(other) => other,
                None => break,
            };
        }
        units.extend_from_slice(character.encode_utf16(&mut [0; 2]));
    }
    String::from_utf16_lossy(&units)
}

fn invalid(key: &str, value: &str, reason: &str) -> Stop {
    Failure::new(CONFIG_EXCEPTION, format!("Invalid value {value} for configuration {key}: {reason}")).into()
}

fn set<T>(field: &mut T, value: Option<T>) {
    if let Some(value) = value {
        *field = value;
    }
}

/// Parses `HOST:PORT`. In a simulated cluster, the addresses of a tutorial's containers lead to the first broker.
fn resolve(address: &str, io: &mut Io) -> Result<(String, u16), Stop> {
    let (host, port) = parse_address(address)?;
    let Some((first_host, first_port)) = io.environment.client.bootstrap.first().cloned() else {
        return Ok((if host.is_empty() { "localhost" } else { host }.to_owned(), port));
    };
    let other = io.environment.other_cluster.as_ref().filter(|other| other.name == host);
    if let Some(brokers) = other.map(|other| &other.client.bootstrap) {
        return Ok(brokers.iter().find(|(_, known)| *known == port).unwrap_or(&brokers[0]).clone());
    }
    // A tutorial that connects to ZooKeeper must fail as it does with Apache Kafka.
    let is_known_port = port == 2181 || io.environment.client.bootstrap.iter().any(|(_, known)| *known == port);
    let own_name = io.environment.other_cluster.as_ref().map_or("", |other| &other.own_name);
    if is_known_port && ["", "localhost", "127.0.0.1", "0.0.0.0", "::1", own_name].contains(&host) {
        return Ok((first_host, port));
    }
    io.print_hint(&format!(
        "This page has no broker at {host}:{port}, so the tool connects to {first_host}:{first_port}."
    ));
    Ok((first_host, first_port))
}

fn resolve_controller(address: &str, io: &mut Io) -> Result<(String, u16), Stop> {
    let (host, port) = parse_address(address)?;
    let given = (host.to_owned(), port);
    let known = &io.environment.controllers;
    let Some(first) = known.first().filter(|_| !known.contains(&given)).cloned() else { return Ok(given) };
    io.print_hint(&format!(
        "This page has no controller at {host}:{port}, so the tool connects to {}:{}.",
        first.0, first.1
    ));
    Ok(first)
}

pub(crate) fn parse_address(address: &str) -> Result<(&str, u16), Failure> {
    let without_scheme = address.split_once("://").map_or(address, |(_, rest)| rest);
    let parsed = without_scheme
        .rsplit_once(':')
        .and_then(|(host, port)| Some((host.trim_matches(['[', ']']), port.parse().ok()?)));
    parsed.ok_or_else(|| {
        Failure::new(CONFIG_EXCEPTION, format!("Invalid url in bootstrap.servers: {address}"))
            .with_hint("Write HOST:PORT, such as localhost:9092.")
    })
}
