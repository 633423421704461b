//! A run with two clusters: MirrorMaker copies a topic while brokers, the link and its worker fail. Most runs end with
//! a failover. The invariants compare what consumers have received in both clusters, and do not use the ledgers.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};

use bytes::Bytes;
use shore_base::{Duration, Instant, Random, Uuid};
use shore_sim::layout::{Layout, base_config, on_localhost};
use shore_sim::{ActorEvent, Disk, DiskModel, EventKind, SecondClusterOptions, Side, World};

use crate::checker::Violation;

const NO_SKIP: &str = "60: a translated offset never skips a copied record";
const NO_LOSS: &str = "61: MirrorMaker copies every record";
const FAULTS_BEGIN: u64 = 8;
/// Long enough for the second cluster to recover, and for its auditor to read all copies.
const FAILOVER_DELAY: u64 = 20;
/// Longer than the timeouts of requests and of sessions.
const RECOVERY_TIME: u64 = 50;

/// The actions of a run, by their second.
pub(crate) struct Plan {
    brokers: [i32; 2],
    pub steps: Vec<(u64, String)>,
    /// The second of the failover, or of the last repair.
    end_of_faults: u64,
    fails_over: bool,
}

/// The values that each group has received, by cluster and partition, in their order.
type Received = BTreeMap<(Side, String, i32), Vec<Bytes>>;

impl Plan {
    pub fn of_seed(seed: u64) -> Self {
        let random = &mut Random::stream(seed, "failover");
        let brokers = [0, 1].map(|_| pick(random, &[1, 3]));
        let end_of_faults = 20 + random.below(20);
        let fails_over = random.percent(80);
        let keeps_names = random.percent(30);
        let mirror_maker = mirror_maker(random, keeps_names);
        let transactions =
            pick(random, &["", "", " transactional-id=shop transaction-records=3 transaction-aborts=20%"]);
        let copy = if keeps_names { "orders" } else { "east.orders" };
        let mut steps = vec![
            (1, format!("create-topic name=orders partitions={}", 1 + random.below(3))),
            (2, mirror_maker.clone()),
            (2, format!("add-producer name=shop topic=orders rate=30 generator=numbered{transactions}")),
            (2, format!("add-consumer group=billing topics=orders commit=after pace={}", pick(random, &[0, 10, 25]))),
            (FAULTS_BEGIN - 1, format!("add-consumer group=audit topics={copy} cluster=west")),
        ];
        let kinds: Vec<u64> = (0..4).filter(|_| random.percent(50)).collect();
        let mut at = FAULTS_BEGIN;
        while !kinds.is_empty() && at + 1 < end_of_faults {
            let side = random.below(2) as usize;
            let node = format!("node={} cluster={}", 1 + random.below(brokers[side] as u64), ["east", "west"][side]);
            let slow_link = format!("set-cluster-link latency=200ms bandwidth={}", 2_000 + random.below(20_000));
            let [fault, repair] = match pick(random, &kinds) {
                0 => [format!("kill-node {node}"), format!("start-node {node}")],
                1 => ["cut-cluster-link".into(), "heal-cluster-link".into()],
                2 => [slow_link, "set-cluster-link latency=35ms".into()],
                _ => ["vanish actor=mirror-maker-west cluster=west".into(), mirror_maker.clone()],
            };
            let repaired_at = (at + 1 + random.below(5)).min(end_of_faults);
            steps.extend([(at, fault), (repaired_at, repair)]);
            at = repaired_at + 1 + random.below(8);
        }
        let last =
            if fails_over { format!("fail-over from=east delay={FAILOVER_DELAY}s") } else { "stop actor=shop".into() };
        steps.push((end_of_faults, last));
        if fails_over {
            let started = end_of_faults + FAILOVER_DELAY + 1;
            steps.extend(
                ["set-pace actor=billing-1 pace=0", "stop actor=shop"]
                    .map(|it| (started, format!("{it} cluster=west"))),
            );
        }
        Self { brokers, steps, end_of_faults, fails_over }
    }

    /// Returns the time at the end, and the first violation.
    pub fn play(&self, seed: u64) -> (Instant, Option<Violation>) {
        let mut world = World::new(seed);
        let outcome = catch_unwind(AssertUnwindSafe(|| self.play_in(&mut world, seed)));
        let outcome = outcome.unwrap_or_else(|panic| Err(("nothing panics", crate::run::panic_message(&*panic))));
        (world.now(), outcome.err().map(|(invariant, details)| Violation { at: world.now(), invariant, details }))
    }

    fn play_in(&self, world: &mut World, seed: u64) -> Result<(), (&'static str, String)> {
        world.subscribe();
        world.allow_second_cluster(SecondClusterOptions { disk_capacity: None, prepare: |world| world.subscribe() });
        let base = base_config(Uuid([1; 16]), self.brokers[0] as usize, seed);
        for node in Layout::new(self.brokers[0]).node_configs(&base, on_localhost) {
            world.boot(node, Disk::Model(DiskModel::default()));
        }
        act(world, &format!("add-cluster brokers={}", self.brokers[1]));
        let mut received = Received::new();
        let mut copies = Received::new();
        for second in 1..=self.end_of_faults + FAILOVER_DELAY + RECOVERY_TIME {
            advance(world, second, &mut received);
            for (_, line) in self.steps.iter().filter(|(at, _)| *at == second) {
                act(world, line);
            }
            if !self.fails_over || second < self.end_of_faults + FAILOVER_DELAY {
                copies.extend(
                    received.iter().filter(|((_, group, _), _)| group == "audit").map(|(k, v)| (k.clone(), v.clone())),
                );
            }
        }
        let of = |side, group: &str, partition| -> BTreeSet<&Bytes> {
            received.get(&(side, group.to_owned(), partition)).into_iter().flatten().collect()
        };
        for ((.., partition), copied) in copies.iter().filter(|_| self.fails_over) {
            let handled = &of(Side::First, "billing", *partition) | &of(Side::Second, "billing", *partition);
            if let Some(value) = without_interrupted_repetition(copied).iter().find(|it| !handled.contains(it)) {
                return Err((NO_SKIP, format!("billing has skipped {value:?} in partition {partition}")));
            }
        }
        for ((.., partition), values) in
            received.iter().filter(|((side, ..), _)| *side == Side::First && !self.fails_over)
        {
            let copied = of(Side::Second, "audit", *partition);
            if let Some(value) = values.iter().find(|value| !copied.contains(value)) {
                return Err((NO_LOSS, format!("{value:?} of partition {partition} has no copy")));
            }
        }
        if copies.is_empty() { Err((NO_LOSS, "nothing was copied".to_owned())) } else { Ok(()) }
    }
}

/// After a crash, MirrorMaker copies records again. If the source fails before it has caught up, Kafka's translation
/// skips the first copies of the rest. So this ends at the first copy of the last record.
fn without_interrupted_repetition(copies: &[Bytes]) -> &[Bytes] {
    let end = copies.iter().position(|value| Some(value) == copies.last()).map_or(0, |index| index + 1);
    &copies[..end]
}

fn mirror_maker(random: &mut Random, keeps_names: bool) -> String {
    let mut configs = vec![
        "clusters=east,west".to_owned(),
        "east->west.enabled=true".to_owned(),
        "sync.group.offsets.enabled=true".to_owned(),
        "refresh.groups.interval.seconds=2".to_owned(),
        format!("emit.heartbeats.enabled={}", random.percent(20)),
        format!("offset.lag.max={}", pick(random, &[0, 10, 100])),
        format!("offset-syncs.topic.location={}", pick(random, &["source", "target"])),
        format!("west.offset.flush.interval.ms={}", pick(random, &[1_000, 60_000])),
        format!("emit.checkpoints.interval.seconds={}", 1 + random.below(4)),
        format!("sync.group.offsets.interval.seconds={}", 1 + random.below(4)),
    ];
    configs.extend(keeps_names.then(|| "replication.policy.class=IdentityReplicationPolicy".to_owned()));
    format!("start-mirror-maker config.{}", configs.join(" config."))
}

fn pick<T: Copy>(random: &mut Random, choices: &[T]) -> T {
    choices[random.below(choices.len() as u64) as usize]
}

fn act(world: &mut World, line: &str) {
    world.act_addressed(line.parse().expect(line)).unwrap_or_else(|error| panic!("{line}: {error}"));
}

fn advance(world: &mut World, second: u64, received: &mut Received) {
    world.advance(Instant::ZERO + Duration::from_secs(second));
    while world.poll().is_some() {}
    let first_events = world.events();
    for (side, events) in [(Side::First, &first_events[..]), (Side::Second, world.second_events())] {
        for event in events {
            if let EventKind::Actor { actor, event: ActorEvent::Consumed { partition, records, .. } } = &event.kind {
                let consumer = world.side(side).actor(*actor).expect("consumers end only in actions");
                let group = consumer.name.split('-').next().unwrap_or_default().to_owned();
                let values = records.iter().filter_map(|(_, value)| value.clone());
                received.entry((side, group, *partition)).or_default().extend(values);
            }
        }
    }
}
