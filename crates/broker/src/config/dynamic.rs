//! Checks of the dynamic configs of a broker. Error messages are those of Apache Kafka, oddities included.

use super::{
    BrokerConfig, ConfigMap, Dynamic, Effect, PLUGIN_CONFIGS, Settings, THROTTLES, broker_config, check_broker,
    topic_config, topic_value,
};

/// Sizes of thread pools. A change can at most halve or double them.
const THREAD_POOLS: &[&str] = &[
    "background.threads",
    "num.io.threads",
    "num.network.threads",
    "num.recovery.threads.per.data.dir",
    "num.replica.fetchers",
    "remote.log.manager.copier.thread.pool.size",
    "remote.log.manager.expiration.thread.pool.size",
    "remote.log.manager.follower.thread.pool.size",
    "remote.log.reader.threads",
];

/// Checks each dynamic config on its own. `for_one_broker` is false for cluster-wide configs.
pub(crate) fn check_dynamic(configs: &ConfigMap, for_one_broker: bool) -> Result<(), String> {
    let names_of = |predicate: &dyn Fn(&str, Option<&BrokerConfig>) -> bool| {
        let names = configs.keys().filter(|name| predicate(name, broker_config(name)));
        names.map(String::as_str).collect::<Vec<_>>().join(", ")
    };
    let reject = |message: &str, names: String| Err(format!("{message}: [{names}]"));
    let fixed = names_of(&|_, config| config.is_some_and(|config| !config.dynamic));
    if !fixed.is_empty() {
        return reject("Cannot update these configs dynamically", fixed);
    }
    let per_listener = names_of(&|name, _| is_per_listener(name));
    if !per_listener.is_empty() {
        let message = "These security configs can be dynamically updated only per-listener using the listener prefix";
        return reject(message, per_listener);
    }
    for (name, value) in configs {
        let throttle = || THROTTLES.iter().find(|config| config.name == name);
        if let Some(config) = broker_config(name).or_else(throttle) {
            check_broker::check_config(config, value)?;
        }
    }
    let per_broker = names_of(&|name, config| config.is_some() && is_per_broker(name));
    if !for_one_broker && !per_broker.is_empty() {
        return reject("Cannot update these configs at default cluster level, broker id must be specified", per_broker);
    }
    Ok(())
}

/// Refuses a change of the listeners or of security. Nodes read these configs only when they start.
pub(crate) fn check_security_change(name: &str) -> Result<(), String> {
    let of_listener = name.strip_prefix("listener.name.");
    let is_of_listener = of_listener.is_some_and(|name| name.contains(".ssl.") || name.contains(".sasl."));
    let has_effect = broker_config(name).is_some_and(|config| config.effect == Effect::Used);
    if is_of_listener || (is_about_listeners(name) && has_effect) || PLUGIN_CONFIGS.contains(&name) {
        return Err(format!("kafka-shore cannot change {name} while a node runs; set it as a static config"));
    }
    Ok(())
}

/// Returns whether a config can only be set per broker, not cluster-wide: listeners, security and directories.
fn is_per_broker(name: &str) -> bool {
    is_about_listeners(name) || matches!(name, "principal.builder.class" | "cordoned.log.dirs")
}

fn is_about_listeners(name: &str) -> bool {
    ["ssl.", "sasl.", "listener"].iter().any(|prefix| name.starts_with(prefix))
}

fn is_per_listener(name: &str) -> bool {
    name == "ssl.key.password" || ["ssl.keystore.", "ssl.truststore."].iter().any(|prefix| name.starts_with(prefix))
}

/// Checks a change of a running broker from `current` to `new`, which has the dynamic configs `dynamic`.
pub(crate) fn check_reconfiguration(current: &Settings, new: &Settings, dynamic: Dynamic) -> Result<(), String> {
    check_broker::check_all(new)?;
    check_changes(current, new, dynamic).map_err(|message| {
        let exception = "org.apache.kafka.common.config.ConfigException";
        format!("Invalid value {exception}: {message} for configuration Invalid dynamic configuration")
    })
}

/// Checks that only apply to changes: thread pools, connections and local retention.
fn check_changes(current: &Settings, new: &Settings, dynamic: Dynamic) -> Result<(), String> {
    for name in THREAD_POOLS {
        let old_size = current.long(name);
        let new_size = new.long(name);
        let message = if new_size < old_size / 2 {
            format!("value should be at least half the current value {old_size}")
        } else if new_size > old_size * 2 {
            format!("value should not be greater than double the current value {old_size}")
        } else {
            continue;
        };
        return Err(format!("Dynamic thread count update validation failed for {name}={new_size}, {message}"));
    }
    let old_size = current.long("log.cleaner.threads");
    let new_size = new.long("log.cleaner.threads");
    if new_size < old_size / 2 {
        return Err(format!("Log cleaner threads cannot be reduced to less than half the current value {old_size}"));
    }
    if new_size > old_size * 2 {
        return Err(format!(
            "Log cleaner threads cannot be increased to more than double the current value {old_size}"
        ));
    }
    for name in ["max.connections", "max.connection.creation.rate"] {
        if new.long(name) == 0 {
            return Err(format!("Invalid {name} 0"));
        }
    }
    for unit in ["ms", "bytes"] {
        let local = format!("log.local.retention.{unit}");
        let total = format!("log.retention.{unit}");
        let topic_config = topic_config(&format!("retention.{unit}")).expect("a topic config");
        let retention: i64 = topic_value(topic_config, None, dynamic, new).0.trim().parse().unwrap_or(-1);
        let value = new.long(&local);
        if retention < 0 || value == -2 {
            continue;
        }
        let message = if value == -1 {
            format!("Value must not be -1 as {total} value is set as {retention}.")
        } else if value > retention {
            format!("Value must not be more than {total} property value: {retention}")
        } else {
            continue;
        };
        return Err(format!("Invalid value {value} for configuration {local}: {message}"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_dynamic_configs_can_change_and_some_only_per_broker() {
        for (name, value, for_one_broker, result) in [
            ("message.max.bytes", "5", false, Ok(())),
            ("unheard.of", "5", false, Ok(())),
            ("num.partitions", "5", true, Err("Cannot update these configs dynamically: [num.partitions]")),
            ("listeners", "PLAINTEXT://:1", true, Ok(())),
            (
                "listeners",
                "PLAINTEXT://:1",
                false,
                Err("Cannot update these configs at default cluster level, broker id must be specified: [listeners]"),
            ),
            (
                "message.max.bytes",
                "many",
                true,
                Err("Invalid value many for configuration message.max.bytes: Not a number of type INT"),
            ),
        ] {
            let configs = ConfigMap::from([(name.to_owned(), value.to_owned())]);
            assert_eq!(check_dynamic(&configs, for_one_broker), result.map_err(str::to_owned), "{name}");
        }
    }

    #[test]
    fn security_configs_that_have_an_effect_cannot_change() {
        for name in ["ssl.client.auth", "sasl.enabled.mechanisms", "listener.name.a.ssl.client.auth", "super.users"] {
            assert!(check_security_change(name).is_err(), "{name}");
        }
        assert_eq!(check_security_change("listener.name.a.max.connections"), Ok(()));
    }

    #[test]
    fn invalid_dynamic_values_and_combinations_are_rejected() {
        let current = Settings::new(ConfigMap::new()).expect("no configs");
        let wrapped = |message: &str| {
            let exception = "org.apache.kafka.common.config.ConfigException";
            format!("Invalid value {exception}: {message} for configuration Invalid dynamic configuration")
        };
        let pool = "Dynamic thread count update validation failed for num.io.threads";
        let local = "Invalid value 2000 for configuration log.local.retention.ms";
        for (configs, error) in [
            (&[("num.io.threads", "4")][..], None),
            (&[("num.io.threads", "16")], None),
            (
                &[("num.io.threads", "0")],
                Some("Invalid value 0 for configuration num.io.threads: Value must be at least 1".to_owned()),
            ),
            (
                &[("num.io.threads", "3")],
                Some(wrapped(&format!("{pool}=3, value should be at least half the current value 8"))),
            ),
            (
                &[("num.io.threads", "17")],
                Some(wrapped(&format!("{pool}=17, value should not be greater than double the current value 8"))),
            ),
            (
                &[("log.segment.bytes", "100")],
                Some(
                    "Invalid value 100 for configuration log.segment.bytes: Value must be at least 1048576".to_owned(),
                ),
            ),
            (&[("log.cleaner.threads", "0")], Some("/ by zero".to_owned())),
            (
                &[("log.cleaner.threads", "2"), ("log.cleaner.dedupe.buffer.size", "2000000")],
                Some(
                    "requirement failed: log.cleaner.dedupe.buffer.size must be at least 1MB per cleaner thread."
                        .to_owned(),
                ),
            ),
            (
                &[("log.retention.ms", "0")],
                Some(
                    "requirement failed: log.retention.ms must be unlimited (-1) or, greater than or equal to 1"
                        .to_owned(),
                ),
            ),
            (&[("log.retention.ms", "1000"), ("log.local.retention.ms", "500")], None),
            (
                &[("log.retention.ms", "1000"), ("log.local.retention.ms", "2000")],
                Some(wrapped(&format!("{local}: Value must not be more than log.retention.ms property value: 1000"))),
            ),
            (&[("max.connections", "0")], Some(wrapped("Invalid max.connections 0"))),
            (&[("max.connections.per.ip.overrides", "::1:5,127.0.0.1:3")], None),
            (&[("max.connections.per.ip.overrides", "a:b")], Some("For input string: \"b\"".to_owned())),
            (
                &[("ssl.keystore.type", "JKS")],
                Some(
                    "These security configs can be dynamically updated only per-listener using the listener prefix: \
                     [ssl.keystore.type]"
                        .to_owned(),
                ),
            ),
        ] {
            let configs: ConfigMap = configs.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())).collect();
            let dynamic = Dynamic { per_broker: Some(&configs), cluster_wide: None };
            let check_combined = || check_reconfiguration(&current, &current.with_dynamic(dynamic), dynamic);
            assert_eq!(check_dynamic(&configs, true).and_then(|()| check_combined()).err(), error, "{configs:?}");
        }
    }
}
