//! Validation of broker configs, individually and in combination. Error messages are those of Apache Kafka, oddities
//! included; `tests/configs` compares them with it.

use shore_base::Collect;

use super::check::{check_kind, check_value};
use super::{BrokerConfig, Dynamic, Kind, Settings, TOPIC_CONFIGS, TopicConfig, check_topic_configs, topic_value};

/// The config that names the class which chooses a replica for each consumer.
pub const SELECTOR_CONFIG: &str = "replica.selector.class";

/// The value of that config which lets consumers fetch from followers.
pub const RACK_AWARE_SELECTOR: &str = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

/// The value of `authorizer.class.name` that turns ACLs on.
pub const STANDARD_AUTHORIZER: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
/// Apache Kafka's authorizer reads this config itself, so DescribeConfigs does not know it.
const SUPER_USERS: &str = "super.users";

/// The minimum size of a cleaner thread's dedupe buffer.
const MIN_DEDUPE_BYTES: i64 = 1 << 20;

/// Checks one value independently of the other configs.
pub(super) fn check_config(config: &BrokerConfig, value: &str) -> Result<(), String> {
    let name = config.name;
    let text = value.trim();
    check_kind(config.kind, name, value)?;
    // Topics without an override use this value, so it must be valid for them.
    let topic_config = TOPIC_CONFIGS.iter().find(|topic| topic.synonym == Some(name));
    check_value(topic_config.map_or(&config.check, |topic| &topic.check), name, value)?;
    match config.kind {
        Kind::List if !text.is_empty() && text.split(',').any(|item| item.trim().is_empty()) => {
            Err(format!("Configuration '{name}' values must not be empty."))
        }
        // Java classes cannot be loaded, so only the default class names are valid.
        Kind::Class if config.default != Some(text) => {
            Err(format!("Invalid value {text} for configuration {name}: Class {text} could not be found."))
        }
        _ => Ok(()),
    }
}

/// Checks that the configs of a broker agree with each other.
pub(super) fn check_all(settings: &Settings) -> Result<(), String> {
    check_groups(settings)?;
    check_logs(settings)?;
    check_connections(settings)
}

fn check_groups(settings: &Settings) -> Result<(), String> {
    let at_least = |name: &str, min: &str| match settings.long(name) < settings.long(min) {
        true => Err(format!("{name} must be greater than or equal to {min}")),
        false => Ok(()),
    };
    let at_most = |name: &str, max: &str| match settings.long(name) > settings.long(max) {
        true => Err(format!("{name} must be less than or equal to {max}")),
        false => Ok(()),
    };
    check_assignors(settings, "group.consumer.assignors", &["uniform", "range"])?;
    check_codec(settings, "offsets.topic.compression.codec")?;
    check_assignors(settings, "group.share.assignors", &["simple"])?;
    for kind in ["consumer", "share", "streams"] {
        let name = |bound: &str, what: &str| format!("group.{kind}.{bound}{what}");
        for what in ["heartbeat.interval.ms", "session.timeout.ms", "assignment.interval.ms"] {
            let own = name("", what);
            let min = name("min.", what);
            let max = name("max.", what);
            at_least(&max, &min)?;
            at_least(&own, &min)?;
            at_most(&own, &max)?;
            let heartbeat = name("", "heartbeat.interval.ms");
            if what == "session.timeout.ms" && settings.long(&heartbeat) >= settings.long(&own) {
                return Err(format!("{heartbeat} must be less than {own}"));
            }
        }
    }
    at_most("group.streams.num.standby.replicas", "group.streams.max.standby.replicas")?;
    for (greater, lesser) in [
        ("group.share.max.delivery.count.limit", "group.share.delivery.count.limit"),
        ("group.share.delivery.count.limit", "group.share.min.delivery.count.limit"),
        ("group.share.max.partition.max.record.locks", "group.share.partition.max.record.locks"),
        ("group.share.partition.max.record.locks", "group.share.min.partition.max.record.locks"),
        ("group.share.record.lock.duration.ms", "group.share.min.record.lock.duration.ms"),
        ("group.share.max.record.lock.duration.ms", "group.share.record.lock.duration.ms"),
        ("group.share.max.share.sessions", "group.share.max.size"),
    ] {
        at_least(greater, lesser)?;
    }
    check_codec(settings, "share.coordinator.state.topic.compression.codec")?;
    let mut protocols = settings.string("group.coordinator.rebalance.protocols").unwrap_or_default().split(',');
    if !protocols.any(|protocol| protocol.trim() == "classic") {
        return Err("Disabling the 'classic' protocol is not supported.".to_owned());
    }
    Ok(())
}

fn check_assignors(settings: &Settings, name: &str, supported: &[&str]) -> Result<(), String> {
    let mut assignors = settings.string(name).unwrap_or_default().split(',').map(str::trim);
    match assignors.find(|assignor| !supported.contains(assignor)) {
        Some(unknown) => Err(format!("Class {unknown} cannot be found")),
        None => Ok(()),
    }
}

fn check_codec(settings: &Settings, name: &str) -> Result<(), String> {
    match settings.long(name) {
        0..=4 => Ok(()),
        unknown => Err(format!("Unknown compression type id: {unknown}")),
    }
}

fn check_logs(settings: &Settings) -> Result<(), String> {
    if settings.static_value("broker.id").is_some() && settings.int("broker.id") != settings.int("node.id") {
        return Err("You must set `node.id` to the same value as `broker.id`.".to_owned());
    }
    let below = |name: &str, min: i64| settings.string(name).is_some_and(|_| settings.long(name) < min);
    if below("log.roll.ms", 1) {
        return requirement_failed("log.roll.ms must be greater than or equal to 1");
    }
    if below("log.roll.jitter.ms", 0) {
        return requirement_failed("log.roll.jitter.ms must be greater than or equal to 0");
    }
    let mut retention = ["log.retention.ms", "log.retention.minutes", "log.retention.hours"].into_iter();
    if retention.find(|name| settings.string(name).is_some()).is_some_and(|name| settings.long(name) == 0) {
        return requirement_failed("log.retention.ms must be unlimited (-1) or, greater than or equal to 1");
    }
    let Some(bytes_per_thread) =
        settings.long("log.cleaner.dedupe.buffer.size").checked_div(settings.long("log.cleaner.threads"))
    else {
        return Err("/ by zero".to_owned());
    };
    if bytes_per_thread <= MIN_DEDUPE_BYTES {
        return requirement_failed("log.cleaner.dedupe.buffer.size must be at least 1MB per cleaner thread.");
    }
    Ok(())
}

fn check_connections(settings: &Settings) -> Result<(), String> {
    let wait = settings.long("replica.fetch.wait.max.ms");
    if wait > settings.long("replica.socket.timeout.ms") {
        return requirement_failed(
            "replica.socket.timeout.ms should always be at least replica.fetch.wait.max.ms to prevent unnecessary \
             socket timeouts",
        );
    }
    if wait > settings.long("replica.lag.time.max.ms") {
        return requirement_failed(
            "replica.fetch.wait.max.ms should always be less than or equal to replica.lag.time.max.ms to prevent \
             frequent changes in ISR",
        );
    }
    let queued = settings.long("queued.max.request.bytes");
    if queued > 0 && queued < settings.long("socket.request.max.bytes") {
        return requirement_failed("queued.max.request.bytes must be larger or equal to socket.request.max.bytes");
    }
    // Java drops empty items at the end, but not elsewhere.
    let overrides = settings.string("max.connections.per.ip.overrides").unwrap_or_default();
    let overrides = overrides.trim().trim_end_matches([',', ' ']);
    check_overrides(overrides)?;
    if settings.long("max.connections.per.ip") == 0 && overrides.is_empty() {
        return requirement_failed(
            "max.connections.per.ip can be set to zero only if max.connections.per.ip.overrides property is set.",
        );
    }
    let delay = settings.long("connection.failed.authentication.delay.ms");
    let idle = settings.long("connections.max.idle.ms");
    if idle >= 0 && delay >= idle {
        return requirement_failed(&format!(
            "connection.failed.authentication.delay.ms={delay} should always be less than \
             connections.max.idle.ms={idle} to prevent failed authentication responses from timing out"
        ));
    }
    Ok(())
}

/// Checks that `max.connections.per.ip.overrides` is a list of `host:count` pairs.
fn check_overrides(text: &str) -> Result<(), String> {
    const NAME: &str = "max.connections.per.ip.overrides";
    let mut invalid = Vec::new();
    for pair in text.split(',').map(str::trim).filter(|_| !text.is_empty()) {
        let Some((host, count)) = pair.rsplit_once(':') else {
            let message = format!("begin 0, end -1, length {}", pair.len());
            return Err(format!("Error parsing configuration property '{NAME}': {message}"));
        };
        if count.trim().parse::<i32>().is_err() {
            return Err(format!("For input string: \"{}\"", count.trim()));
        }
        let host = host.trim();
        if !host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-%._:".contains(&byte)) {
            invalid.push(host);
        }
    }
    if invalid.is_empty() { Ok(()) } else { Err(format!("{NAME} contains invalid addresses : {}", invalid.join(","))) }
}

/// Checks the static configs that a broker starts with. These checks do not apply to dynamic configs.
pub(super) fn check_startup_configs(settings: &Settings) -> Result<(), String> {
    let value = |config: &TopicConfig| topic_value(config, None, Dynamic::default(), settings).0;
    check_topic_configs(&TOPIC_CONFIGS.iter().map(|config| (config.name.to_owned(), value(config))).collect_map())?;
    check_supported(settings)
}

/// Rejects configs that the node does not support.
fn check_supported(settings: &Settings) -> Result<(), String> {
    let text = |name: &str| settings.string(name).unwrap_or_default().trim();
    if settings.static_value("listeners").is_none() && text("security.inter.broker.protocol") != "PLAINTEXT" {
        return Err(unknown_inter_broker_listener("PLAINTEXT"));
    }
    let reject = |name: &str, message: &str| Err(format!("{name} cannot be {}: {message}", text(name)));
    if !["", RACK_AWARE_SELECTOR].contains(&text(SELECTOR_CONFIG)) {
        return reject(SELECTOR_CONFIG, &format!("the only selector is {RACK_AWARE_SELECTOR}"));
    }
    if !["", STANDARD_AUTHORIZER].contains(&text("authorizer.class.name")) {
        return reject("authorizer.class.name", &format!("the only authorizer is {STANDARD_AUTHORIZER}"));
    }
    check_super_users(settings)?;
    if settings.flag("remote.log.storage.system.enable") {
        return reject("remote.log.storage.system.enable", "tiered storage is not supported");
    }
    check_roles(settings)
}

/// Checks the node's roles and its quorum configs.
fn check_roles(settings: &Settings) -> Result<(), String> {
    const VOTERS: &str = "controller.quorum.voters";
    let text = |name: &str| settings.string(name).unwrap_or_default().trim();
    let has_role = |role: &str| {
        settings.static_value("process.roles").is_none_or(|roles| roles.split(',').any(|item| item.trim() == role))
    };
    // Hosts check configs before they choose the id.
    let id = settings.static_value("node.id").and_then(|id| id.trim().parse::<i32>().ok());
    let is_voter = |voters: &[i32]| id.is_none_or(|id| voters.contains(&id));
    let mut voters = Vec::new();
    for voter in text(VOTERS).split(',').map(str::trim).filter(|voter| !voter.is_empty()) {
        let parts = voter.split_once('@').and_then(|(id, address)| {
            let (_, port) = address.rsplit_once(':')?;
            port.parse::<u16>().ok().and(id.parse::<i32>().ok())
        });
        voters.push(parts.ok_or_else(|| format!("Error parsing voter {voter}: it must have the form id@host:port"))?);
    }
    let set = || voters.iter().map(i32::to_string).collect::<Vec<_>>().join(", ");
    if !has_role("controller") && voters.is_empty() {
        return Err(format!(
            "If using process.roles, either controller.quorum.bootstrap.servers must contain the set of bootstrap \
             controllers or {VOTERS} must contain a parseable set of controllers."
        ));
    }
    let id_text = text("node.id");
    if !has_role("controller") && id.is_some() && is_voter(&voters) {
        return requirement_failed(&format!(
            "If process.roles contains just the 'broker' role, the node id {id_text} must not be included in the set of voters \
             {VOTERS}=Set({})",
            set()
        ));
    }
    if has_role("controller") && !voters.is_empty() && !is_voter(&voters) {
        return requirement_failed(&format!(
            "If process.roles contains the 'controller' role, the node id {id_text} must be included in the set of voters \
             {VOTERS}=Set({})",
            set()
        ));
    }
    Ok(())
}

fn requirement_failed(message: &str) -> Result<(), String> {
    Err(format!("requirement failed: {message}"))
}

pub(crate) fn super_users(settings: &Settings) -> impl Iterator<Item = &str> {
    settings.static_value(SUPER_USERS).unwrap_or_default().split(';').map(str::trim).filter(|user| !user.is_empty())
}

fn check_super_users(settings: &Settings) -> Result<(), String> {
    match super_users(settings).find(|user| !user.contains(':')) {
        Some(user) => Err(format!("{SUPER_USERS} cannot contain {user}: write User:{user}, and separate users with ;")),
        None => Ok(()),
    }
}

/// Kafka's error if the listener for other brokers is not among those with these names.
pub(crate) fn unknown_inter_broker_listener(names: &str) -> String {
    format!(
        "requirement failed: inter.broker.listener.name must be a listener name defined in advertised.listeners. The \
         valid options based on currently configured listeners are {names}"
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::ConfigMap;

    /// `tests/configs/configs.mjs` records the results of Apache Kafka.
    #[test]
    fn static_configs_are_accepted_and_rejected_as_by_apache_kafka() {
        let cases = include_str!("../../../../tests/configs/configs.txt").lines().filter(|line| !line.starts_with('#'));
        let mut mismatches = Vec::new();
        for case in cases {
            let (input, expected) = case.split_once(" =>").expect("configs => error message");
            let mut configs: ConfigMap = input
                .split(" & ")
                .map(|config| config.split_once('=').expect("name=value"))
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .collect();
            configs.entry("node.id".to_owned()).or_insert_with(|| "1".to_owned());
            let error = Settings::new(configs).err().unwrap_or_default();
            if error != expected.trim_start() {
                mismatches.push(format!("{input}: `{error}` instead of `{}`", expected.trim_start()));
            }
        }
        assert!(mismatches.is_empty(), "{} differ:\n{}", mismatches.len(), mismatches.join("\n"));
    }

    #[test]
    fn unsupported_configs_are_rejected() {
        for (name, value, error) in [
            (
                "authorizer.class.name",
                "org.example.Acls",
                "authorizer.class.name cannot be org.example.Acls: the only authorizer is \
                 org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            ),
            (
                "replica.selector.class",
                "org.example.Nearest",
                "replica.selector.class cannot be org.example.Nearest: the only selector is \
                 org.apache.kafka.common.replica.RackAwareReplicaSelector",
            ),
            (
                "process.roles",
                "broker",
                "If using process.roles, either controller.quorum.bootstrap.servers must contain the set of bootstrap \
                 controllers or controller.quorum.voters must contain a parseable set of controllers.",
            ),
            (
                "remote.log.storage.system.enable",
                "true",
                "remote.log.storage.system.enable cannot be true: tiered storage is not supported",
            ),
        ] {
            let configs = [(name, value), ("node.id", "1")].map(|(name, value)| (name.to_owned(), value.to_owned()));
            assert_eq!(Settings::new(configs.into()).err().as_deref(), Some(error), "{name}");
        }
    }
}
