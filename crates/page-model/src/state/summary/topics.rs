//! The retention, the consumer groups and the size of a topic, as the page shows them.

use std::rc::Rc;

use shore_view::message::{Config, Group, Partition, Screen, Topic};
use shore_view::text;

/// Summarizes a topic's retention: `7 days`, `compacted`, `1 hour or 10 MB`. `defaults` are the default configs.
pub fn retention(topic: &Topic, defaults: &[Config]) -> Option<String> {
    let config = |name: &str| {
        let overridden = topic.configs.iter().find(|(key, _)| &**key == name).map(|(_, value)| value);
        overridden.or_else(|| defaults.iter().find(|config| &*config.name == name).map(|config| &config.value))
    };
    let policy = config("cleanup.policy")?;
    let limit = |name: &str| config(name)?.parse().ok().filter(|limit: &u64| *limit > 0);
    let time = limit("retention.ms").map(format_period);
    let size = limit("retention.bytes").map(text::size);
    let limits = match (time, size) {
        (Some(time), Some(size)) => format!("{time} or {size}"),
        (Some(limit), None) | (None, Some(limit)) => limit,
        (None, None) => "forever".into(),
    };
    Some(match (policy.contains("compact"), policy.contains("delete")) {
        (true, false) => "compacted".into(),
        (true, true) => format!("compacted, {limits}"),
        _ => limits,
    })
}

/// A duration in the largest unit that divides it: `7 days`, `90 minutes`, `1,500 ms`.
pub fn format_period(millis: u64) -> String {
    const UNITS: [(u64, &str); 4] = [(86_400_000, "day"), (3_600_000, "hour"), (60_000, "minute"), (1_000, "second")];
    match UNITS.iter().find(|(unit, _)| millis >= *unit && millis.is_multiple_of(*unit)) {
        Some((unit, name)) => text::count(millis / unit, name),
        None => format!("{} ms", text::format_number(i64::try_from(millis).unwrap_or(i64::MAX))),
    }
}

/// The groups that read a topic now, or have committed an offset in it.
pub fn consumer_groups(screen: &Screen, topic: &str) -> Vec<Rc<str>> {
    let reads = |group: &&Rc<Group>| {
        let mut assigned = group.members.iter().flat_map(|member| &member.assignment);
        assigned.any(|entry| &*entry.topic == topic) || group.committed.iter().any(|entry| &*entry.topic == topic)
    };
    screen.groups.iter().filter(reads).map(|group| group.id.clone()).collect()
}

/// The partitions that a table lists: all except the partitions of internal topics that have never had a record.
pub fn listed_partitions(topic: &Topic) -> impl Iterator<Item = &Rc<Partition>> {
    topic.partitions.iter().filter(|partition| !topic.internal || partition.log_end > 0)
}

/// The records that consumers can read.
pub fn record_count(partitions: &[Rc<Partition>]) -> i64 {
    partitions.iter().map(|partition| partition.records).sum()
}

/// The number of readable offsets. Compaction and transaction markers leave gaps, so there may be fewer records.
pub fn offset_count(partitions: &[Rc<Partition>]) -> i64 {
    partitions.iter().map(|partition| (partition.high_watermark - partition.log_start).max(0)).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retention_is_summarized() {
        let describe = |configs: &[(&str, &str)]| {
            let configs = configs.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect();
            let default =
                |(name, value): (&str, &str)| Config { name: name.into(), value: value.into(), ..Config::default() };
            let defaults = [("cleanup.policy", "delete"), ("retention.ms", "604800000"), ("retention.bytes", "-1")];
            retention(&Topic { configs, ..Topic::default() }, &defaults.map(default)).unwrap()
        };
        assert_eq!(describe(&[]), "7 days");
        assert_eq!(describe(&[("retention.ms", "3600000"), ("retention.bytes", "10000000")]), "1 hour or 10 MB");
        assert_eq!(describe(&[("retention.ms", "-1")]), "forever");
        assert_eq!(describe(&[("cleanup.policy", "compact")]), "compacted");
        assert_eq!(describe(&[("cleanup.policy", "compact,delete"), ("retention.ms", "1500")]), "compacted, 1,500 ms");
        assert_eq!(retention(&Topic::default(), &[]), None, "the defaults are not known yet");
    }
}
