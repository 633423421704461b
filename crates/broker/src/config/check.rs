//! Checks of single config values, and of the configs of topics, groups and client metrics subscriptions. Error
//! messages are those of Apache Kafka.

use shore_base::java::parse_duration;
use shore_wire::error::ErrorCode;

use super::{
    CLIENT_METRICS_CONFIGS, CLIENT_METRICS_MATCHES, ConfigMap, GROUP_CONFIGS, Kind, Settings, broker_config, double,
    group_value, topic_config,
};

/// The constraint on a config's value, in addition to its type.
#[derive(Debug)]
pub(crate) enum Check {
    Any,
    AtLeast(i64),
    Between(i64, i64),
    /// -1 (the codec's default) or 1 to 9.
    GzipLevel,
    /// From 0 to 1.
    Fraction,
    OneOf(&'static [&'static str]),
    /// One of these upper-case words, in any case.
    OneOfAnyCase(&'static [&'static str]),
    NotEmpty,
    ListOf(&'static [&'static str]),
    /// An empty slice accepts any items.
    NonEmptyListOf(&'static [&'static str]),
    /// `[partition]:[broker]` pairs, or `*`.
    ThrottledReplicas,
}

/// Checks the configs that are set on a topic.
pub(crate) fn check_topic_configs(configs: &ConfigMap) -> Result<(), String> {
    for (name, value) in configs {
        let Some(config) = topic_config(name) else {
            return Err(format!("Unknown topic config name: {name}"));
        };
        check_kind(config.kind, name, value)?;
        check_value(&config.check, name, value)?;
    }
    if configs.get("remote.storage.enable").is_some_and(|value| value.trim().eq_ignore_ascii_case("true")) {
        let message = "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote \
                       log storage.";
        return Err(message.to_owned());
    }
    let lag = |name: &str, default| configs.get(name).and_then(|value| value.trim().parse().ok()).unwrap_or(default);
    let min = lag("min.compaction.lag.ms", 0);
    let max = lag("max.compaction.lag.ms", i64::MAX);
    if min > max {
        return Err(format!(
            "conflict topic config setting min.compaction.lag.ms ({min}) > max.compaction.lag.ms ({max})"
        ));
    }
    Ok(())
}

/// Checks the configs that are set on a group.
pub(crate) fn check_group_configs(configs: &ConfigMap, settings: &Settings) -> Result<(), String> {
    let find = |name: &str| GROUP_CONFIGS.iter().find(|config| config.name == name);
    for name in configs.keys() {
        if find(name).is_none() {
            return Err(format!("Unknown group config name: {name}"));
        }
    }
    for (name, value) in configs {
        let config = find(name).expect("it was found");
        check_kind(config.kind, name, value)?;
        check_share_choice(name, value.trim())?;
        // `group.consumer.min.session.timeout.ms` is the smallest `consumer.session.timeout.ms`.
        let Some((family, rest)) = name.split_once('.') else { continue };
        let bound = |bound: &str| {
            let name = format!("group.{family}.{bound}.{rest}");
            let limit = broker_config(&name).map(|_| settings.long(&name))?;
            Some((name, limit))
        };
        let Ok(number) = value.trim().parse::<i64>() else { continue };
        if let Some((min, _)) = bound("min").filter(|(_, min)| number < *min) {
            return Err(format!("{name} must be greater than or equal to {min}"));
        }
        if let Some((max, _)) = bound("max").filter(|(_, max)| number > *max) {
            return Err(format!("{name} must be less than or equal to {max}"));
        }
    }
    for family in ["consumer", "share", "streams"] {
        let [timeout, interval] =
            ["session.timeout.ms", "heartbeat.interval.ms"].map(|name| format!("{family}.{name}"));
        let number = |name: &str| group_value(name, Some(configs), settings).parse::<i64>().ok();
        if number(&timeout) <= number(&interval) {
            return Err(format!("{timeout} must be greater than {interval}"));
        }
    }
    Ok(())
}

fn check_share_choice(name: &str, value: &str) -> Result<(), String> {
    let problem = match (name, value) {
        ("share.auto.offset.reset", "earliest" | "latest")
        | ("share.isolation.level", "read_committed" | "read_uncommitted") => return Ok(()),
        ("share.auto.offset.reset", _) if value.strip_prefix("by_duration:").and_then(parse_duration).is_none() => {
            format!(
                "Invalid value `{value}` for configuration {name}. The value must be either 'earliest', 'latest' or \
                 of the format 'by_duration:<PnDTnHnMn.nS>'."
            )
        }
        ("share.isolation.level", _) => "String must be one of: read_committed, read_uncommitted".to_owned(),
        _ => return Ok(()),
    };
    Err(format!("Invalid value {value} for configuration {name}: {problem}"))
}

/// Checks the configs that are set on a client metrics subscription.
pub(crate) fn check_client_metrics(name: &str, configs: &ConfigMap) -> Result<(), (ErrorCode, String)> {
    let reject = |message: String| Err((ErrorCode::InvalidRequest, message));
    if name.is_empty() {
        return reject("Subscription name can't be empty".to_owned());
    }
    if let Some(unknown) =
        configs.keys().find(|name| !CLIENT_METRICS_CONFIGS.iter().any(|config| config.name == name.as_str()))
    {
        return reject(format!("Unknown client metrics configuration: {unknown}"));
    }
    if let Some(interval) = configs.get("interval.ms") {
        check_kind(Kind::Int, "interval.ms", interval).map_err(|message| (ErrorCode::InvalidConfig, message))?;
        if !(100..=3_600_000).contains(&interval.trim().parse().unwrap_or(0)) {
            return reject(format!(
                "Invalid value {interval} for interval.ms, interval must be between 100 and 3600000 (1 hour)"
            ));
        }
    }
    let patterns = configs.get("match").map_or("", String::as_str).split(',').filter(|pattern| !pattern.is_empty());
    for pattern in patterns {
        let is_valid = match pattern.trim_end_matches('=').split('=').collect::<Vec<_>>()[..] {
            [name, _] => CLIENT_METRICS_MATCHES.contains(&name.trim()),
            _ => false,
        };
        if !is_valid {
            let message = format!("Illegal client matching pattern: {}", pattern.trim());
            return Err((ErrorCode::InvalidConfig, message));
        }
    }
    Ok(())
}

/// Checks the type of a value.
pub(super) fn check_kind(kind: Kind, name: &str, value: &str) -> Result<(), String> {
    let reject = |message: &str| Err(format!("Invalid value {value} for configuration {name}: {message}"));
    let text = value.trim();
    match kind {
        Kind::Boolean if !text.eq_ignore_ascii_case("true") && !text.eq_ignore_ascii_case("false") => {
            reject("Expected value to be either true or false")
        }
        Kind::Int if text.parse::<i32>().is_err() => reject("Not a number of type INT"),
        Kind::Short if text.parse::<i16>().is_err() => reject("Not a number of type SHORT"),
        Kind::Long if text.parse::<i64>().is_err() => reject("Not a number of type LONG"),
        Kind::Double if double::parse(text).is_none() => reject("Not a number of type DOUBLE"),
        _ => Ok(()),
    }
}

/// Checks a value against its constraint. The value must have passed the type check.
pub(super) fn check_value(check: &Check, name: &str, value: &str) -> Result<(), String> {
    let reject =
        |value: &str, message: String| Err(format!("Invalid value {value} for configuration {name}: {message}"));
    let text = value.trim();
    let number = || text.parse::<i64>().expect("the type was checked");
    let reject_number = |message: String| reject(&number().to_string(), message);
    match check {
        Check::Any => Ok(()),
        Check::AtLeast(min) | Check::Between(min, _) if number() < *min => {
            reject_number(format!("Value must be at least {min}"))
        }
        Check::Between(_, max) if number() > *max => reject_number(format!("Value must be no more than {max}")),
        Check::AtLeast(_) | Check::Between(..) => Ok(()),
        Check::GzipLevel if !matches!(number(), -1 | 1..=9) => {
            reject_number("Value must be between 1 and 9 or equal to -1".to_owned())
        }
        Check::GzipLevel => Ok(()),
        Check::Fraction => {
            let fraction = double::parse(text).expect("the type was checked");
            if fraction < 0.0 {
                reject(&double::format(fraction), "Value must be at least 0".to_owned())
            } else if fraction > 1.0 {
                reject(&double::format(fraction), "Value must be no more than 1".to_owned())
            } else {
                Ok(())
            }
        }
        Check::OneOf(allowed) if !allowed.contains(&text) => {
            reject(text, format!("String must be one of: {}", allowed.join(", ")))
        }
        Check::OneOf(_) => Ok(()),
        Check::OneOfAnyCase(allowed) if !allowed.iter().any(|choice| choice.eq_ignore_ascii_case(text)) => {
            reject(text, format!("String must be one of (case insensitive): {}", allowed.join(", ")))
        }
        Check::OneOfAnyCase(_) => Ok(()),
        Check::NotEmpty if text.is_empty() => reject(text, "String must be non-empty".to_owned()),
        Check::NotEmpty => Ok(()),
        Check::NonEmptyListOf(allowed) if text.is_empty() => {
            let valid =
                if allowed.is_empty() { "any non-empty value".to_owned() } else { format!("[{}]", allowed.join(", ")) };
            Err(format!("Configuration '{name}' must not be empty. Valid values include: {valid}"))
        }
        Check::NonEmptyListOf([]) => Ok(()),
        Check::ListOf(allowed) | Check::NonEmptyListOf(allowed) => {
            let mut items = text.split(',').map(str::trim).filter(|_| !text.is_empty());
            match items.find(|item| !allowed.contains(item)) {
                Some("") => Err(format!("Configuration '{name}' values must not be empty.")),
                Some(item) => reject(item, format!("String must be one of: {}", allowed.join(", "))),
                None => Ok(()),
            }
        }
        Check::ThrottledReplicas => {
            let pair = |pair: &str| {
                pair.split_once(':').is_some_and(|(partition, broker)| {
                    [partition, broker].iter().all(|number| number.trim().parse::<u32>().is_ok())
                })
            };
            if text.is_empty() || text == "*" || text.split(',').all(pair) {
                Ok(())
            } else {
                let items: Vec<&str> = text.split(',').map(str::trim).collect();
                reject(
                    &format!("[{}]", items.join(", ")),
                    format!(
                        "{name} must be the literal '*' or a list of replicas in the following format: \
                         [partitionId]:[brokerId],[partitionId]:[brokerId],..."
                    ),
                )
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_values_are_rejected_with_kafkas_messages() {
        for (name, value, error) in [
            ("nonsense", "1", "Unknown topic config name: nonsense"),
            ("retention.ms", "soon", "Invalid value soon for configuration retention.ms: Not a number of type LONG"),
            ("retention.ms", "-2", "Invalid value -2 for configuration retention.ms: Value must be at least -1"),
            (
                "cleanup.policy",
                "shred",
                "Invalid value shred for configuration cleanup.policy: String must be one of: compact, delete",
            ),
            ("cleanup.policy", "delete,", "Configuration 'cleanup.policy' values must not be empty."),
            (
                "min.cleanable.dirty.ratio",
                "1.5",
                "Invalid value 1.5 for configuration min.cleanable.dirty.ratio: Value must be no more than 1",
            ),
            (
                "preallocate",
                "maybe",
                "Invalid value maybe for configuration preallocate: Expected value to be either true or false",
            ),
        ] {
            let configs = ConfigMap::from([(name.to_owned(), value.to_owned())]);
            assert_eq!(check_topic_configs(&configs), Err(error.to_owned()));
        }
    }
}
