//! Reads the output of `kafka-topics --describe` and of `kafka-consumer-groups --describe`, from Kafka 2.8 to 4.3.
//!
//! Terminals turn tabs into spaces, and versions add fields. So this finds values by their labels, not by positions.

use std::collections::{BTreeMap, BTreeSet};

/// No real topic has more partitions. The limit keeps a typing mistake from allocating much.
const MAX_PARTITIONS: usize = 1_000_000;

/// What a text has described.
#[derive(Default)]
pub(super) struct Described {
    pub topics: BTreeMap<String, Topic>,
    pub groups: BTreeMap<String, Group>,
    /// The number of lines that were understood.
    pub read_lines: usize,
    pub unreadable: Vec<String>,
}

#[derive(Default)]
pub(super) struct Topic {
    pub partitions: usize,
    /// 0 if unknown.
    pub replication: usize,
    /// The brokers of the partitions that were listed.
    pub replicas: BTreeMap<usize, Vec<i32>>,
    pub configs: BTreeMap<String, String>,
}

#[derive(Default)]
pub(super) struct Group {
    /// The topics that its members are assigned, each with its number of partitions.
    pub topics: BTreeMap<String, usize>,
    pub members: BTreeSet<String>,
}

impl Described {
    /// Reads either kind of output, or both.
    pub fn read(&mut self, text: &str) {
        let mut columns = Vec::new();
        for line in text.lines().map(str::trim).filter(|line| !line.is_empty() && !is_command(line)) {
            let words: Vec<&str> = line.split_whitespace().collect();
            let is_read = if line.starts_with("Topic:") {
                self.read_topic_line(line).is_some()
            } else if words[0] == "GROUP" && words.contains(&"CONSUMER-ID") {
                columns = words;
                true
            } else if let Some(group) = line.strip_prefix("Consumer group '").and_then(|rest| rest.split_once('\'')) {
                // It has no active members.
                self.groups.entry(group.0.to_owned()).or_default();
                true
            } else {
                self.read_group_row(&columns, &words).is_some()
            };
            if is_read {
                self.read_lines += 1;
            } else {
                self.unreadable.push(line.to_owned());
            }
        }
    }

    fn read_topic_line(&mut self, line: &str) -> Option<()> {
        let name = value_of(line, "Topic:").filter(|name| is_topic_name(name))?;
        let count = |text: &str| text.parse().ok().filter(|count| *count < MAX_PARTITIONS);
        if let Some(partitions) = value_of(line, "PartitionCount:") {
            let partitions = count(partitions).filter(|count| *count > 0)?;
            let replication = count(value_of(line, "ReplicationFactor:")?)?;
            let topic = self.topics.entry(name.to_owned()).or_default();
            topic.partitions = partitions;
            topic.replication = replication;
            topic.configs = read_configs(value_of(line, "Configs:").unwrap_or_default());
            return Some(());
        }
        let partition = count(value_of(line, "Partition:")?)?;
        let brokers = |label| value_of(line, label)?.split(',').map(|id| id.parse().ok()).collect::<Option<Vec<i32>>>();
        let mut replicas = brokers("Replicas:")?;
        // During a reassignment, the partition is imported as it will be afterwards.
        let leaving = brokers("Removing Replicas:").unwrap_or_default();
        replicas.retain(|broker| !leaving.contains(broker));
        let is_valid = !replicas.is_empty() && (1..replicas.len()).all(|at| !replicas[..at].contains(&replicas[at]));
        let topic = is_valid.then(|| self.topics.entry(name.to_owned()).or_default())?;
        topic.partitions = topic.partitions.max(partition + 1);
        topic.replicas.insert(partition, replicas);
        Some(())
    }

    fn read_group_row(&mut self, columns: &[&str], words: &[&str]) -> Option<()> {
        let cell = |name: &str| words.get(columns.iter().position(|column| *column == name)?).copied();
        let member = cell("CONSUMER-ID")?;
        // With `--members`, the table has no partitions, but also the members that are idle.
        let assigned = match (cell("TOPIC"), cell("PARTITION")) {
            (Some("-"), _) => None,
            (Some(topic), Some(partition)) if is_topic_name(topic) => {
                Some((topic, partition.parse::<usize>().ok().filter(|index| *index < MAX_PARTITIONS)?))
            }
            (None, None) if words.last()?.parse::<u32>().is_ok() => None,
            _ => return None,
        };
        let group = self.groups.entry(words[0].to_owned()).or_default();
        if member != "-" {
            group.members.insert(member.to_owned());
            if let Some((topic, partition)) = assigned {
                let partitions = group.topics.entry(topic.to_owned()).or_default();
                *partitions = (partition + 1).max(*partitions);
            }
        }
        Some(())
    }
}

/// People paste the prompt and the command together with the output.
fn is_command(line: &str) -> bool {
    line.contains("--describe")
}

fn is_topic_name(name: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    name.len() < 250 && name.bytes().all(is_allowed) && name.bytes().any(|byte| byte != b'.')
}

/// The word after a label.
fn value_of<'a>(line: &'a str, label: &str) -> Option<&'a str> {
    line.split_once(label)?.1.split_whitespace().next()
}

/// Commas separate the configs, and also the items of a list such as `cleanup.policy=compact,delete`.
fn read_configs(text: &str) -> BTreeMap<String, String> {
    let mut configs: BTreeMap<String, String> = BTreeMap::new();
    let mut last = "";
    for part in text.split(',') {
        if let Some((name, value)) = part.split_once('=') {
            configs.insert(name.to_owned(), value.to_owned());
            last = name;
        } else if let Some(value) = configs.get_mut(last) {
            *value += &format!(",{part}");
        }
    }
    configs
}
