//! Behaviour of Java that shows in the output of Kafka's tools.

use regex_lite::Regex;
pub(crate) use shore_base::java::parse_duration;
use shore_base::java::{hash_map_bucket, string_hash};
use shore_client::TopicPartition;

use crate::failure::Failure;

/// Sorts items as a `HashMap` iterates over them, given the hash code of their keys.
pub(crate) fn sort_like_hash_map<T>(items: &mut [T], hash: impl Fn(&T) -> i32) {
    let size = items.len();
    items.sort_by_cached_key(|item| hash_map_bucket(hash(item), size));
}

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

const DAY_MILLIS: i64 = 86_400_000;

/// `2026-01-31 23:59:59,123` in UTC, with `separator` before the milliseconds.
pub(crate) fn format_time(millis: i64, separator: char) -> String {
    let days = millis.div_euclid(DAY_MILLIS);
    let rest = millis.rem_euclid(DAY_MILLIS);
    let year =
        (0..).map(|back| 1971 + days / 365 - back).find(|year| days_since_epoch(*year, 1, 1) <= days).unwrap_or(0);
    let month = (1..=12).rfind(|month| days_since_epoch(year, *month, 1) <= days).unwrap_or(1);
    let day = days - days_since_epoch(year, month, 1) + 1;
    let hours = rest / 3_600_000;
    let minutes = rest / 60_000 % 60;
    let seconds = rest / 1_000 % 60;
    format!("{year}-{month:02}-{day:02} {hours:02}:{minutes:02}:{seconds:02}{separator}{:03}", rest % 1_000)
}

/// Parses `2026-01-31T23:59:59.123`, with an optional zone such as `Z` or `+01:00`. The default is UTC.
pub(crate) fn parse_time(text: &str) -> Option<i64> {
    let pattern = r"^(\d{4})-(\d\d)-(\d\d)T(\d\d):(\d\d):(\d\d)(?:\.(\d{3}))?(?:Z|([+-])(\d\d):?(\d\d)?)?$";
    let parts = Regex::new(pattern).expect("the pattern is valid").captures(text)?;
    let number = |index| parts.get(index).and_then(|part| part.as_str().parse::<i64>().ok()).unwrap_or(0);
    let sign = if parts.get(8).is_some_and(|sign| sign.as_str() == "-") { -1 } else { 1 };
    let minutes = number(4) * 60 + number(5) - sign * (number(9) * 60 + number(10));
    let is_valid = (1..=12).contains(&number(2)) && (1..=31).contains(&number(3)) && number(4) < 24;
    is_valid.then(|| {
        days_since_epoch(number(1), number(2), number(3)) * DAY_MILLIS
            + minutes * 60_000
            + number(6) * 1_000
            + number(7)
    })
}

fn days_since_epoch(year: i64, month: i64, day: i64) -> i64 {
    // A year that begins in March has its leap day at the end.
    let (year, month) = if month <= 2 { (year - 1, month + 9) } else { (year, month - 3) };
    year * 365 + year / 4 - year / 100 + year / 400 + (153 * month + 2) / 5 + day - 719_469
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
