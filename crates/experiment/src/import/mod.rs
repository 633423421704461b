//! Builds a set-up from the output of Kafka's tools, and says what it has left out and assumed.

mod parse;

use std::collections::BTreeMap;

use shore_base::Collect;
use shore_broker::{broker_config_default, is_valid_topic_config, topic_config_default, used_topic_configs};
use shore_sim::{Action, AdminAction, ConsumerSpec, ProducerSpec, Rate, Replicas, SecurityAction};
use shore_view::{demo, text};

use self::parse::{Described, Topic};
use crate::scenario::{DISK_BYTES, SetUp};
use crate::{ExperimentError, MAX_BROKERS};

/// The broker configs that keep the topics of an import within the disks of a tab.
pub const TAB_RETENTION: [&str; 4] =
    ["log.retention.bytes", "log.segment.bytes", "log.retention.check.interval.ms", "log.segment.delete.delay.ms"];

/// With more of these, the page could not keep up with real time.
const MAX_TOPICS: usize = 60;
const MAX_GROUPS: usize = 60;
const MAX_REPLICAS: usize = 900;
const MAX_MEMBERS: usize = 150;
/// The smallest segment that Kafka allows. A replica can exceed its retention by one segment.
const SEGMENT_BYTES: u64 = 1 << 20;
const MIN_RETENTION_BYTES: u64 = 256 << 10;
/// What the topics may use of all disks, and of one. The rest is for internal topics, and for the time between checks.
const ALL_DISKS_BYTES: u64 = 400 << 20;
const ONE_DISK_BYTES: u64 = DISK_BYTES * 3 / 4;
const RATE: Rate = Rate::per_second(10);
/// Enough to spread the records over all partitions.
const KEYS: u32 = 10_000;
const MAX_LISTED: usize = 3;

/// A set-up from pasted output. In its notes, backticks enclose names.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Import {
    pub set_up: SetUp,
    /// Such as "6 brokers, with the replicas where they are today".
    pub summary: String,
    /// The name, the partitions, the replicas and the retention of each topic.
    pub topics: Vec<[String; 4]>,
    /// The name, the members and the topics of each group.
    pub groups: Vec<[String; 3]>,
    pub left_out: Vec<String>,
    pub assumed: Vec<String>,
}

/// The number of lines in a text that the import understands.
pub fn count_lines(text: &str) -> usize {
    let mut described = Described::default();
    described.read(text);
    described.read_lines
}

impl Import {
    /// Either text can be empty.
    pub fn new(topics: &str, groups: &str) -> Result<Self, ExperimentError> {
        let mut described = Described::default();
        described.read(topics);
        described.read(groups);
        let mut import = Self::default();
        import.left_out.push("Records and offsets: topics start empty".to_owned());
        import.select(&mut described)?;
        let is_scaled = import.scale_down(&mut described);
        let placements = import.place(&mut described, is_scaled);
        let retention = retention_bytes(&placements);
        let values = [retention, SEGMENT_BYTES, 5_000, 1_000].map(|value| value.to_string());
        let config = TAB_RETENTION.map(str::to_owned).into_iter().zip(values).collect_map();
        import.set_up.actions.push(Action::Security(SecurityAction::ConfigureNodes { config }));
        // The page's short timers would change how long a failure lasts.
        for name in demo::SHORTENED_CONFIGS {
            import.set_up.set_static_config(name, broker_config_default(name));
        }
        import.add_topics(&described, placements, retention);
        import.add_clients(&described);
        Ok(import)
    }

    /// Removes what is not imported, and adds the topics that only the groups name.
    fn select(&mut self, Described { topics, groups, unreadable, .. }: &mut Described) -> Result<(), String> {
        let is_internal = |name: &str| name.starts_with("__") || name == "_schemas" || name.starts_with("_confluent");
        let internal = topics.extract_if(.., |name, _| is_internal(name)).count();
        if internal > 0 {
            self.left_out.push(format!("{}: the cluster creates its own", text::count(internal, "internal topic")));
        }
        let has_topics = !topics.is_empty();
        for group in groups.values_mut() {
            group.topics.retain(|name, _| !is_internal(name) && (!has_topics || topics.contains_key(name)));
            for (name, partitions) in &group.topics {
                let topic = topics.entry(name.clone()).or_default();
                topic.partitions = topic.partitions.max(*partitions);
            }
        }
        let empty = groups.extract_if(.., |_, group| group.members.is_empty()).map(|(name, _)| name);
        self.leave_out("Groups without members", empty.collect());
        let idle = groups.extract_if(.., |_, group| group.topics.is_empty()).map(|(name, _)| name);
        self.leave_out("Groups without a row for one of these topics", idle.collect());
        let title = format!("{} that could not be read", text::count(unreadable.len(), "line"));
        self.leave_out(&title, unreadable.iter().map(|line| text::shorten(line, 50)).collect());
        if topics.is_empty() {
            return Err("This has no topics of your own. Paste the whole output, with the heads of its tables.".into());
        }
        if topics.len() > MAX_TOPICS {
            let advice = "Describe only those of your question, for example with --topic 'orders.*'.";
            return Err(format!("This has {} topics, and a tab runs {MAX_TOPICS}. {advice}", topics.len()));
        }
        if groups.len() > MAX_GROUPS {
            let advice = "Describe only those of your question, each with --group.";
            return Err(format!("This has {} groups, and a tab runs {MAX_GROUPS}. {advice}", groups.len()));
        }
        Ok(())
    }

    fn leave_out(&mut self, title: &str, names: Vec<String>) {
        let listed: Vec<String> =
            names.iter().take(MAX_LISTED).map(|name| format!("`{}`", name.replace('`', "'"))).collect();
        let more =
            if names.len() > MAX_LISTED { format!(" and {} more", names.len() - MAX_LISTED) } else { String::new() };
        if !names.is_empty() {
            self.left_out.push(format!("{title}: {}{more}", listed.join(", ")));
        }
    }

    /// Divides the partitions and the members by the same number, so that their ratios stay. Returns whether it has.
    fn scale_down(&mut self, Described { topics, groups, .. }: &mut Described) -> bool {
        for topic in topics.values_mut() {
            let listed = topic.replicas.values().map(Vec::len).min();
            let stated = Some(topic.replication).filter(|count| *count > 0);
            topic.replication = listed.or(stated).unwrap_or(3).min(MAX_BROKERS as usize / 2);
        }
        let fits = |divisor: &usize| {
            let replicas = topics.values().map(|topic| topic.partitions.div_ceil(*divisor) * topic.replication);
            let members = groups.values().map(|group| group.members.len().div_ceil(*divisor));
            replicas.sum::<usize>() <= MAX_REPLICAS && members.sum::<usize>() <= MAX_MEMBERS
        };
        let divisor = (1..).find(fits).expect("one partition for each topic and one member for each group fit");
        if divisor == 1 {
            return false;
        }
        for topic in topics.values_mut() {
            topic.partitions = topic.partitions.div_ceil(divisor);
        }
        for group in groups.values_mut() {
            let count = group.members.len().div_ceil(divisor);
            group.members = std::mem::take(&mut group.members).into_iter().take(count).collect_set();
        }
        self.assumed.push(format!(
            "A tab runs {MAX_REPLICAS} replicas and {MAX_MEMBERS} members, so all partitions and members are divided \
             by {divisor}. Divide your load by {divisor} too."
        ));
        true
    }

    /// Chooses the number of brokers, and returns the replicas of each topic.
    fn place(&mut self, described: &mut Described, is_scaled: bool) -> Vec<Vec<Replicas>> {
        let topics = &described.topics;
        let ids = topics.values().flat_map(|topic| topic.replicas.values().flatten().copied()).collect_set();
        let ids: Vec<i32> = ids.into_iter().collect();
        let most_replicas = topics.values().map(|topic| topic.replication).max().unwrap_or(1);
        let count = ids.len().min(MAX_BROKERS as usize).max(most_replicas);
        self.set_up.brokers = count as i32;
        let number_of = |id: &i32| ids.partition_point(|other| other < id) as i32 + 1;
        let mut is_exact = true;
        let mut next_leader = 0;
        let mut placements = Vec::new();
        for topic in topics.values() {
            let mut placement = Vec::new();
            for partition in 0..topic.partitions {
                let listed = topic.replicas.get(&partition).filter(|_| ids.len() <= count && !is_scaled);
                is_exact &= listed.is_some_and(|brokers| brokers.len() == topic.replication);
                placement.push(Replicas(match listed {
                    Some(brokers) => brokers.iter().take(topic.replication).map(number_of).collect(),
                    None => (0..topic.replication).map(|index| ((next_leader + index) % count) as i32 + 1).collect(),
                }));
                next_leader += 1;
            }
            placements.push(placement);
        }
        let brokers = text::count(count, "broker");
        self.summary = match is_exact {
            true => format!("{brokers}, with the replicas where they are today"),
            false => format!("{brokers}, with replicas that are placed anew"),
        };
        if ids.is_empty() {
            self.assumed.push(format!("This output does not show the brokers, so there are {count}."));
        } else if ids.len() > count {
            self.assumed.push(format!("A tab runs {count} brokers, which replace your {}.", ids.len()));
        } else if ids.iter().any(|id| number_of(id) != *id) {
            self.assumed.push(format!("Your brokers {} are numbered from 1 here.", text::list(&ids)));
        }
        placements
    }

    fn add_topics(&mut self, described: &Described, placements: Vec<Vec<Replicas>>, retention: u64) {
        let mut dropped: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        let mut with_size_limit = Vec::new();
        for ((name, topic), assignment) in described.topics.iter().zip(placements) {
            let mut config = BTreeMap::new();
            for (key, value) in &topic.configs {
                let is_smaller = value.parse().is_ok_and(|bytes: u64| bytes <= retention);
                let is_used = used_topic_configs().any(|used| used == key) && !key.ends_with("throttled.replicas");
                // The broker's defaults replace the sizes, and the notes say so.
                if key == "segment.bytes" || (key == "retention.bytes" && !is_smaller) {
                    with_size_limit.extend((key == "retention.bytes" && value != "-1").then(|| name.clone()));
                    continue;
                } else if is_used && is_valid_topic_config(key, value) {
                    config.insert(key.clone(), value.clone());
                } else if topic_config_default(key) != Some(value) {
                    dropped.entry(key).or_default().push(name.clone());
                }
            }
            let [partitions, replicas] = [topic.partitions, topic.replication].map(|count| count.to_string());
            self.topics.push([name.clone(), partitions, replicas, describe_retention(topic)]);
            let create =
                AdminAction::CreateTopic { name: name.clone(), partitions: -1, replication: -1, assignment, config };
            self.set_up.actions.push(Action::Admin(create));
        }
        let title = "`retention.bytes`, which exceeds a tab. For a disk projection, set it in the variants. Topics";
        self.leave_out(title, with_size_limit);
        for (key, topics) in dropped {
            self.leave_out(&format!("`{}`, which is not simulated, of", key.replace('`', "'")), topics);
        }
        self.assumed.push(format!(
            "To fit the disks, topics get `retention.bytes={retention}` and segments of 1 MiB. Compare runs without \
             that limit."
        ));
    }

    fn add_clients(&mut self, described: &Described) {
        // The number in a client's name chooses its zone. The numbers continue, so that small groups are spread too.
        let mut numbers = 1..;
        for (name, group) in &described.groups {
            let topics: Vec<String> = group.topics.keys().cloned().collect();
            let members = group.members.len();
            self.groups.push([name.clone(), members.to_string(), topics.join(", ")]);
            let settings = ConsumerSpec { topics, ..ConsumerSpec::new("", name, "") };
            for number in numbers.by_ref().take(members) {
                self.set_up.actions.push(Action::add(settings.for_member(&format!("{name}-{number}"))));
            }
        }
        for (number, topic) in (1..).zip(described.topics.keys()) {
            let name = format!("{topic}-producer-{number}");
            let spec = ProducerSpec { rate: RATE, keys: KEYS, ..ProducerSpec::new(name, topic) };
            self.set_up.actions.push(Action::add(spec));
        }
        let load =
            "This output does not show the load. Each topic gets a producer with 10 records/s, which you can change.";
        self.assumed.insert(0, load.to_owned());
        if !described.groups.is_empty() {
            let consumers = "Consumers have Kafka's defaults, and need no time for a record. Members without a \
                             partition count only if you also paste the output with `--members`.";
            self.assumed.insert(1, consumers.to_owned());
        }
    }
}

fn retention_bytes(placements: &[Vec<Replicas>]) -> u64 {
    let mut by_broker = [0; MAX_BROKERS as usize];
    for broker in placements.iter().flatten().flat_map(|replicas| &replicas.0) {
        by_broker[*broker as usize - 1] += 1;
    }
    let most = by_broker.into_iter().max().unwrap_or(1);
    let room = (ALL_DISKS_BYTES / by_broker.into_iter().sum::<u64>()).min(ONE_DISK_BYTES / most);
    (room.saturating_sub(SEGMENT_BYTES) / MIN_RETENTION_BYTES).max(1) * MIN_RETENTION_BYTES
}

fn describe_retention(topic: &Topic) -> String {
    let config = |name| topic.configs.get(name).map(String::as_str).or(topic_config_default(name)).unwrap_or_default();
    match config("retention.ms").parse() {
        _ if config("cleanup.policy") == "compact" => "compacted".to_owned(),
        Ok(millis @ 0..) if config("cleanup.policy").contains("compact") => {
            format!("compacted, {}", text::time_span(millis))
        }
        Ok(millis @ 0..) => text::time_span(millis),
        _ => "unlimited".to_owned(),
    }
}
