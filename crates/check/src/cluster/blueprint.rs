//! The nodes, configs and clients of a run. The seed chooses them.

use core::time::Duration;
use shore_base::{NodeId, Random};
use shore_broker::{CONTROLLERS, Durability, NodeConfig, RACK_AWARE_SELECTOR, SELECTOR_CONFIG};
use shore_client::Isolation;
use shore_sim::testing::{cluster_config, node_config};
use shore_sim::{
    Action, ConsumerSpec, Generator, NodeAction, ProcessorSpec, ProducerSpec, RACK_CONFIG, Rate, TransactionSpec,
};

use super::workloads::{self, Script};
use super::{access, modern_groups};

/// The topic that producers write, and the one to which the processor copies it.
pub(super) const SOURCE: &str = "source";
pub(super) const COPY: &str = "copy";
/// The topic whose large records fill the memory.
pub(super) const BALLAST: &str = "ballast";
/// The topic that is deleted and created again, gets more partitions, and loses its oldest records.
pub(super) const CHANGING: &str = "changing";
/// The number of partitions of each topic, internal ones included.
pub(super) const PARTITIONS: i32 = 3;
/// The clients that run from the start.
pub(super) const CLIENTS: [&str; 6] = ["north", "south", "bank", "copier", "one", "two"];
pub(super) const ZONES: [&str; 3] = ["a", "b", "c"];
pub(super) const SINGLE_NODE: NodeId = NodeId(1);
/// The value of `offsets.retention.minutes` with which offsets expire during a run.
pub(super) const SHORT_OFFSETS_RETENTION: Duration = Duration::from_secs(60);
/// The value of `offsets.retention.check.interval.ms` on a single node.
pub(super) const OFFSETS_CHECK_INTERVAL: Duration = Duration::from_secs(5);

pub(super) struct Blueprint {
    seed: u64,
    pub brokers: Vec<NodeId>,
    /// Some of them may be brokers too.
    pub controllers: Vec<NodeId>,
    pub durability: Durability,
    pub session_timeout: Duration,
    pub has_changing_topic: bool,
    pub has_modern_groups: bool,
    /// Whether the brokers have racks from the start, and consumers fetch from followers.
    pub has_zones: bool,
    /// Whether the nodes have SASL and an authorizer.
    pub is_secured: bool,
    pub has_short_offsets_retention: bool,
    /// A single node has these in place of [`Self::clients`] and [`Self::topics`].
    pub workloads: Script,
    /// The clients whose links have faults.
    pub client_names: Vec<String>,
    /// The limit applies to each broker separately.
    pub memory_ceiling_bytes: Option<u64>,
    /// The cache size of each broker. With a small cache, fetches and coordinators load their records from the disk.
    cache_bytes: Option<u64>,
    configs: Vec<(&'static str, &'static str)>,
}

impl Blueprint {
    pub fn of_seed(seed: u64) -> Self {
        let random = &mut Random::stream(seed, "cluster setup");
        let brokers = one_of(random, &[2, 3, 3, 3, 3, 4, 5]);
        let combined = [NodeId(1), NodeId(2), NodeId(3)];
        let controllers = match brokers {
            2 => one_of(random, &[&combined[..1], &combined[..2], &CONTROLLERS]),
            _ => one_of(random, &[&CONTROLLERS[..], &CONTROLLERS, &CONTROLLERS[..1], &combined]),
        };
        let min_isr = one_of(random, &["1", "2", "2"]);
        let choices: [(&str, &[&str]); 6] = [
            // With small responses, a follower needs many fetches to catch up.
            ("replica.fetch.response.max.bytes", &["1024", "10485760"]),
            ("replica.lag.time.max.ms", &["2000", "30000"]),
            ("leader.imbalance.check.interval.seconds", &["1", "300"]),
            // With short segments, the internal topics are compacted during the run.
            ("log.roll.ms", &["3000", "604800000", "604800000"]),
            ("log.cleaner.backoff.ms", &["2000"]),
            ("transaction.abort.timed.out.transaction.cleanup.interval.ms", &["2000"]),
        ];
        let mut configs: Vec<_> = choices.iter().map(|(name, values)| (*name, one_of(random, values))).collect();
        configs.extend([
            ("min.insync.replicas", min_isr),
            ("transaction.state.log.min.isr", min_isr),
            ("transaction.state.log.num.partitions", "3"),
            ("broker.heartbeat.interval.ms", "1000"),
        ]);
        // With tiny limits, snapshots of the metadata are written, fetched in chunks and trimmed while nodes crash.
        let snapshots = &mut Random::stream(seed, "metadata snapshots");
        let has_changing_topic = Random::stream(seed, "changing topic").percent(40);
        if snapshots.percent(if has_changing_topic { 80 } else { 40 }) {
            // With the largest interval, a topic can come and go between two snapshots.
            let intervals = ["1", "500", "3000", "30000", "30000", "30000"];
            let intervals = if has_changing_topic { &intervals[..] } else { &intervals[..3] };
            configs.extend([
                ("metadata.log.max.record.bytes.between.snapshots", one_of(snapshots, intervals)),
                ("metadata.max.retention.bytes", one_of(snapshots, &["0", "0", "20000"])),
                ("controller.quorum.fetch.snapshot.max.bytes", one_of(snapshots, &["500", "1048576"])),
            ]);
        }
        let has_modern_groups = Random::stream(seed, "has modern groups").percent(50);
        if has_modern_groups {
            configs.extend(modern_groups::CONFIGS);
            configs.push(("share.coordinator.state.topic.min.isr", min_isr));
        }
        let security = &mut Random::stream(seed, "security");
        let is_secured = security.percent(25);
        if is_secured {
            configs.extend(access::CONFIGS);
            configs.push(("connections.max.reauth.ms", one_of(security, &["0", "6000"])));
        }
        let has_zones = Random::stream(seed, "has zones").percent(30);
        if has_zones {
            configs.push((SELECTOR_CONFIG, RACK_AWARE_SELECTOR));
        }
        Self {
            seed,
            has_zones,
            is_secured,
            has_changing_topic,
            has_modern_groups,
            has_short_offsets_retention: false,
            workloads: Script::new(),
            client_names: CLIENTS.map(str::to_owned).to_vec(),
            brokers: (1..=brokers).map(NodeId).collect(),
            controllers: controllers.to_vec(),
            durability: one_of(random, &[Durability::Written, Durability::Synced]),
            session_timeout: Duration::from_secs(one_of(random, &[4, 9])),
            memory_ceiling_bytes: random.percent(12).then(|| (256 << 10) + random.below(2 << 20)),
            cache_bytes: random.percent(10).then(|| random.below(200_000)),
            configs,
        }
    }

    pub fn with_one_node(seed: u64) -> Self {
        let random = &mut Random::stream(seed, "single node setup");
        let choices: [(&str, &[&str]); 8] = [
            // Short intervals, so that the node's periodic work happens during the run.
            ("log.retention.check.interval.ms", &["1000"]),
            ("log.cleaner.backoff.ms", &["700"]),
            ("offsets.retention.check.interval.ms", &["5000"]),
            ("offsets.topic.num.partitions", &["1", "3", "5"]),
            ("transaction.state.log.num.partitions", &["1", "3"]),
            ("group.initial.rebalance.delay.ms", &["0", "100", "1000"]),
            // A small limit splits a log across many Fetch responses.
            ("fetch.max.bytes", &["1024", "57671680"]),
            ("auto.create.topics.enable", &["true", "false"]),
        ];
        let mut configs: Vec<_> = choices.iter().map(|(name, values)| (*name, one_of(random, values))).collect();
        let has_short_offsets_retention = random.percent(20);
        if has_short_offsets_retention {
            configs.push(("offsets.retention.minutes", "1"));
        }
        // The last digit of the seed decides, so that tests can select a durability.
        let durability = match seed % 10 {
            8 => Durability::Memory,
            0 | 2 | 4 | 6 => Durability::Written,
            _ => Durability::Synced,
        };
        let (workloads, client_names) = workloads::plan(seed);
        Self {
            seed,
            has_changing_topic: false,
            has_modern_groups: false,
            has_zones: false,
            is_secured: false,
            has_short_offsets_retention,
            workloads,
            client_names,
            brokers: vec![SINGLE_NODE],
            controllers: vec![SINGLE_NODE],
            durability,
            session_timeout: Duration::from_secs(9),
            memory_ceiling_bytes: None,
            cache_bytes: None,
            configs,
        }
    }

    pub fn is_single_node(&self) -> bool {
        self.brokers.len() == 1
    }

    /// Whether the records survive a power loss, so that crashes should cut the power.
    pub fn is_synced(&self) -> bool {
        self.durability == Durability::Synced
    }

    /// Whether acknowledged records survive a crash of the node.
    pub fn is_crash_safe(&self) -> bool {
        self.durability != Durability::Memory
    }

    /// The hardest crash that loses no stored record.
    pub fn crash_action(&self) -> NodeAction {
        if self.is_synced() { NodeAction::LosePower } else { NodeAction::Kill }
    }

    pub fn nodes(&self) -> Vec<NodeId> {
        let dedicated = self.controllers.iter().filter(|node| !self.brokers.contains(node));
        self.brokers.iter().chain(dedicated).copied().collect()
    }

    pub fn node_configs(&self) -> Vec<NodeConfig> {
        let mut nodes = match self.is_single_node() {
            true => vec![node_config(self.seed, self.durability)],
            false => cluster_config(self.seed, self.durability, self.brokers.len() as i32, &self.controllers),
        };
        for node in &mut nodes {
            let configs = &mut node.static_configs;
            configs.extend(self.configs.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())));
            configs.insert("broker.session.timeout.ms".to_owned(), self.session_timeout.as_millis().to_string());
            if self.has_zones && self.brokers.contains(&node.node_id) {
                configs.insert(RACK_CONFIG.to_owned(), ZONES[(node.node_id.0 - 1) as usize % ZONES.len()].to_owned());
            }
            node.memory_ceiling_bytes = self.memory_ceiling_bytes;
            node.cache_bytes = self.cache_bytes.unwrap_or(node.cache_bytes);
        }
        nodes
    }

    pub fn topics(&self) -> Vec<&'static str> {
        if self.is_single_node() {
            return Vec::new();
        }
        let has_ballast = self.memory_ceiling_bytes.is_some() || self.cache_bytes.is_some();
        let optional = [has_ballast.then_some(BALLAST), self.has_changing_topic.then_some(CHANGING)];
        [SOURCE, COPY].into_iter().chain(optional.into_iter().flatten()).collect()
    }

    /// The actions that add the clients. The producers run for about as long as the faults.
    pub fn clients(&self) -> Vec<Action> {
        if self.is_single_node() {
            return Vec::new();
        }
        let [north, south, bank, copier, one, two] = CLIENTS;
        let producer = |name: &str, per_second: u64| ProducerSpec {
            rate: Rate::per_second(per_second),
            limit: Some(per_second * 24),
            generator: Generator::Numbered,
            ..ProducerSpec::new(name, SOURCE)
        };
        let timeout = Duration::from_secs(10);
        let transactions = |id: &str| TransactionSpec { timeout, ..TransactionSpec::new(id) };
        let consumer = |name: &str| ConsumerSpec {
            auto_commit: Some(Duration::from_millis(500)),
            session_timeout: timeout,
            isolation: Isolation::ReadCommitted,
            is_rack_aware: self.has_zones,
            ..ConsumerSpec::new(name, "readers", SOURCE)
        };
        let mut clients = vec![
            Action::add(producer(north, 10)),
            Action::add(producer(south, 5)),
            Action::add(ProducerSpec {
                transactions: Some(TransactionSpec { abort_percent: 25, ..transactions(bank) }),
                ..producer(bank, 5)
            }),
            Action::add(ProcessorSpec {
                transactions: TransactionSpec { records: 100, ..transactions(copier) },
                session_timeout: timeout,
                ..ProcessorSpec::new(copier, "copiers", SOURCE, COPY)
            }),
            Action::add(consumer(one)),
            Action::add(consumer(two)),
        ];
        if self.topics().contains(&BALLAST) {
            let topic = BALLAST.to_owned();
            let generator = Generator::Noise(100_000);
            clients.push(Action::add(ProducerSpec { topic, generator, ..producer("loader", 2) }));
        }
        if self.has_changing_topic {
            let topic = CHANGING.to_owned();
            clients.push(Action::add(ProducerSpec { topic: topic.clone(), ..producer("phoenix", 10) }));
            clients.push(Action::add(ConsumerSpec {
                group: "watchers".to_owned(),
                topics: vec![topic],
                ..consumer("watcher")
            }));
        }
        clients
    }
}

impl std::fmt::Display for Blueprint {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { durability, session_timeout, memory_ceiling_bytes: ceiling, cache_bytes: cache, .. } = self;
        let controllers: Vec<i32> = self.controllers.iter().map(|node| node.0).collect();
        write!(f, "{} brokers, controllers {controllers:?}, {durability:?}, ", self.brokers.len())?;
        write!(f, "session timeout {session_timeout:?}, memory ceiling {ceiling:?}, cache {cache:?}")?;
        for (name, value) in &self.configs {
            write!(f, ", {name}={value}")?;
        }
        Ok(())
    }
}

pub(super) fn one_of<T: Clone>(random: &mut Random, choices: &[T]) -> T {
    choices[random.below(choices.len() as u64) as usize].clone()
}

pub(super) fn shuffle(random: &mut Random, items: &mut [i32]) {
    for index in 1..items.len() {
        items.swap(index, random.below(index as u64 + 1) as usize);
    }
}
