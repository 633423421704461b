//! Behaviour of Java that shows in the output of Kafka's tools.

use regex_lite::Regex;
pub(crate) use shore_base::calendar::parse as parse_time;
use shore_base::java::string_hash;
pub(crate) use shore_base::java::{parse_duration, sort_like_hash_map};
use shore_client::TopicPartition;

use crate::failure::Failure;

pub(crate) fn partition_hash(tp: &TopicPartition) -> i32 {
    31_i32.wrapping_add(tp.partition).wrapping_mul(31).wrapping_add(string_hash(&tp.topic))
}

/// A pattern that must match a whole name. As in Kafka's topic filters, a comma separates alternatives.
pub(crate) fn topic_pattern(text: &str) -> Result<Regex, Failure> {
    let pattern = text.trim().replace(',', "|").replace(' ', "");
    let pattern = pattern.trim_matches(['"', '\'']);
    let whole = Regex::new(pattern).and_then(|_| Regex::new(&format!("^(?:{pattern})$")));
    whole.map_err(|_| Failure::new("java.lang.RuntimeException", format!("{text} is an invalid regex.")))
}

pub(crate) fn join<T: ToString>(items: impl IntoIterator<Item = T>, separator: &str) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(separator)
}

/// A JSON string.
pub(crate) fn quote(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

/// `2026-01-31 23:59:59,123` in UTC, with `separator` before the milliseconds.
pub(crate) fn format_time(millis: i64, separator: char) -> String {
    shore_base::calendar::format(millis, ' ', separator)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_and_durations_are_parsed() {
        for (text, millis, in_utc) in [
            ("1970-01-01T00:00:00.000", 0, "1970-01-01 00:00:00,000"),
            ("2024-02-29T23:59:59.123Z", 1_709_251_199_123, "2024-02-29 23:59:59,123"),
            ("2026-01-01T00:30:00+01:00", 1_767_223_800_000, "2025-12-31 23:30:00,000"),
        ] {
            assert_eq!(parse_time(text), Some(millis), "{text}");
            assert_eq!(format_time(millis, ','), in_utc);
        }
        assert_eq!(parse_time("2026-13-01T00:00:00"), None);
        assert_eq!(["P1D", "PT1H30M", "P", "1h"].map(parse_duration), [Some(86_400_000), Some(5_400_000), None, None]);
    }
}
