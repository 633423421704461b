//! Random combinations of damaged files, stale replicas and restarts.
//!
//! Unlike the checker's swarm, a run may destroy every copy of a batch. `SHORE_DAMAGE_SEEDS=FROM..TO` selects the
//! seeds.

use std::collections::BTreeSet;
use std::ops::Range;

use shore_base::{NodeId, Random};
use shore_log::storage::{FileName, StoreOp};
use shore_wire::batch::batches;

use crate::damage::{read, records, segments};
use crate::replication::Cluster;

/// Seeds that have found bugs.
const REGRESSIONS: [u64; 3] = [40, 363, 1503];
const BROKERS: [i32; 3] = [1, 2, 3];
const SEGMENTS: usize = 4;
const BATCHES_PER_SEGMENT: usize = 4;
// The positions of bytes in a batch.
const BASE_OFFSET: usize = 7;
const LENGTH: usize = 11;
const LEADER_EPOCH: usize = 15;
const FORMAT_VERSION: usize = 16;
const RECORD: usize = 65;

#[derive(Clone, Copy, Debug)]
enum Damage {
    DeleteDirectory,
    DeleteSegment,
    Truncate,
    Zero,
    /// Flips a bit at this position of the batch.
    Flip(usize),
}

const DAMAGES: [Damage; 10] = [
    Damage::DeleteDirectory,
    Damage::DeleteSegment,
    Damage::DeleteSegment,
    Damage::Truncate,
    Damage::Zero,
    Damage::Flip(BASE_OFFSET),
    Damage::Flip(LENGTH),
    Damage::Flip(LEADER_EPOCH),
    Damage::Flip(FORMAT_VERSION),
    Damage::Flip(RECORD),
];

/// When the topic becomes compacted. Each record has its own key, so the cleaner only merges segments.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Compaction {
    Never,
    BeforeDamage,
    AfterDamage,
}

#[test]
#[expect(clippy::disallowed_methods, clippy::disallowed_macros, reason = "the long run selects and reports seeds")]
fn replicas_converge_and_no_intact_batch_is_destroyed() {
    let seeds = std::env::var("SHORE_DAMAGE_SEEDS").unwrap_or("0..20".into());
    let (from, to) = seeds.split_once("..").expect("SHORE_DAMAGE_SEEDS is a range");
    let mut failures = Vec::new();
    for seed in (from.parse().unwrap()..to.parse().unwrap()).chain(REGRESSIONS) {
        let mut run = Run::new(seed);
        if let Err(problem) = run.check() {
            println!("seed {seed}: {problem}\n{}\n", run.cluster.log.join("\n"));
            failures.push(seed);
        }
    }
    assert!(failures.is_empty(), "these seeds have failed: {failures:?}");
}

struct Run {
    cluster: Cluster,
    random: Random,
    /// The acknowledged batches in the order of their offsets.
    written: Vec<Vec<u8>>,
    /// A wrong base offset or leader epoch can go unnoticed until a later start, and intact batches may end in kept
    /// files.
    has_unchecked_damage: bool,
    /// A replica of a compacted topic may never notice that it lacks batches.
    may_stay_incomplete: bool,
    damages_running_brokers: bool,
    compaction: Compaction,
}

impl Run {
    fn new(seed: u64) -> Self {
        let configs = [("leader.imbalance.check.interval.seconds", "2"), ("offsets.topic.num.partitions", "1")];
        let cluster = Cluster::with_configs(1, &configs);
        Self {
            cluster,
            random: Random::stream(seed, "damage"),
            written: Vec::new(),
            has_unchecked_damage: false,
            may_stay_incomplete: false,
            damages_running_brokers: seed.is_multiple_of(2),
            compaction: match seed % 10 {
                6 | 7 => Compaction::BeforeDamage,
                8 | 9 => Compaction::AfterDamage,
                _ => Compaction::Never,
            },
        }
    }

    fn check(&mut self) -> Result<(), String> {
        self.write_segments();
        self.compact_if(Compaction::BeforeDamage);
        self.end_brokers();
        if self.damages_running_brokers {
            // After a restart, the brokers have no records in memory.
            self.start_brokers();
            self.cluster.advance(20);
        }
        for node in BROKERS {
            if self.random.percent(70) {
                self.damage_replica(node);
            }
        }
        let intact = self.offsets_in_any_file();
        if self.damages_running_brokers {
            self.use_damaged_brokers();
            self.end_brokers();
        }
        self.start_brokers();
        self.compact_if(Compaction::AfterDamage);
        if self.random.percent(30) {
            self.end_brokers();
            self.start_brokers();
        }
        self.cluster.advance(30);
        self.act("send topic=t key=last value=last", 5);
        self.read_from_each_broker("late");

        let kept = self.offsets_in_any_file();
        if !intact.is_subset(&kept) {
            return Err(format!("the last copies of {:?} were destroyed", &intact - &kept));
        }
        let state = self.cluster.state(1, "t");
        let logs = BROKERS.map(|node| checksums(&records(&self.cluster, node)));
        let is_in_sync = state.ends_with(":1,2,3");
        if is_in_sync && self.may_stay_incomplete {
            return Ok(());
        }
        if !is_in_sync || logs.iter().any(|log| *log != logs[0]) {
            let differences = [&logs[0] ^ &logs[1], &logs[0] ^ &logs[2]];
            return Err(format!("the replicas have not converged: {state} {differences:?}"));
        }
        let intact_batches: Vec<u8> = intact.iter().flat_map(|index| self.written[*index].clone()).collect();
        let missing = &checksums(&intact_batches) - &logs[0];
        if !self.has_unchecked_damage && !missing.is_empty() {
            return Err(format!("the logs lack {missing:?}, which were intact somewhere"));
        }
        if self.has_unchecked_damage { Ok(()) } else { self.check_restart() }
    }

    fn compact_if(&mut self, compaction: Compaction) {
        if self.compaction == compaction {
            let lag = self.pick(&[0, 60_000, 9_000_000]);
            self.act(
                &format!("alter-configs topic=t config.min.compaction.lag.ms={lag} config.cleanup.policy=compact"),
                2,
            );
        }
    }

    fn check_restart(&mut self) -> Result<(), String> {
        let old_lines = self.cluster.log.len();
        self.end_brokers();
        self.start_brokers();
        self.cluster.advance(15);
        match self.cluster.log[old_lines..].iter().find(|line| line.contains("is damaged")) {
            Some(line) => Err(format!("a restart begins another repair: {line}")),
            None => Ok(()),
        }
    }

    /// Brokers stop and start between the segments, so the leader epochs differ and some replicas are stale.
    fn write_segments(&mut self) {
        self.act(
            "create-topic name=t partitions=1 replication=3 config.segment.ms=5000 config.min.insync.replicas=1",
            1,
        );
        for segment in 0..SEGMENTS {
            for batch in 0..BATCHES_PER_SEGMENT {
                self.cluster.act(&format!("send topic=t key={segment}-{batch} value=record"));
                self.cluster.advance(1);
            }
            let node = self.pick(&BROKERS);
            let running = self.running();
            if !running.contains(&node) {
                self.act(&format!("start-node node={node}"), 0);
            } else if running.len() > 1 && self.random.percent(25) {
                self.kill_diverged_leader(segment);
            } else if running.len() > 1 && self.random.percent(70) {
                self.act(&format!("stop-node node={node}"), 0);
            }
            self.cluster.advance(8);
        }
        let log = records(&self.cluster, self.running()[0]);
        self.written = batches(&log).map(|batch| batch.unwrap().bytes().to_vec()).collect();
    }

    fn kill_diverged_leader(&mut self, segment: usize) {
        let leader = self.cluster.world.leaders("t")[0];
        self.cut_off_followers(leader, &format!("lost-{segment}"));
        self.act(&format!("kill-node node={leader}"), 12);
        self.heal_links(leader);
    }

    /// Causes truncations and repairs before a restart can notice the damage.
    fn use_damaged_brokers(&mut self) {
        if self.random.percent(50) {
            let leader = self.cluster.world.leaders("t")[0];
            self.cut_off_followers(leader, "isolated");
            self.act(&format!("isolate of={leader}"), 12);
            self.act(&format!("reconnect of={leader}"), 0);
            self.heal_links(leader);
            self.cluster.advance(10);
        }
        self.read_from_each_broker("early");
    }

    /// The leader gets records that no follower has.
    fn cut_off_followers(&mut self, leader: i32, producer: &str) {
        for node in BROKERS.into_iter().filter(|node| *node != leader) {
            self.cluster.act(&format!("cut-link from={leader} to={node}"));
        }
        self.act(&format!("add-producer name={producer} topic=t rate=10 limit=3 acks=1"), 2);
    }

    fn heal_links(&mut self, leader: i32) {
        for node in BROKERS.into_iter().filter(|node| *node != leader) {
            self.cluster.act(&format!("heal-link from={leader} to={node}"));
        }
    }

    fn damage_replica(&mut self, node: i32) {
        for _ in 0..self.pick(&[1, 2]) {
            let damage = self.pick(&DAMAGES);
            let offset = self.random.below(self.written.len() as u64) as usize;
            self.damage_batch(node, offset, damage);
        }
        for suffix in ["leader-epoch-checkpoint", ".index", ".snapshot"] {
            if self.random.percent(25) {
                self.cluster.log.push(format!("> delete {suffix} on {node}"));
                self.delete_files(node, |name| name.ends_with(suffix));
            }
        }
    }

    fn damage_batch(&mut self, node: i32, offset: usize, damage: Damage) {
        let Some((file, mut bytes, batch)) = self.find_batch(node, offset) else { return };
        self.cluster.log.push(format!("> {damage:?} at offset {offset} on {node}"));
        self.has_unchecked_damage |= matches!(damage, Damage::Flip(BASE_OFFSET | LEADER_EPOCH));
        let resembles_compaction =
            matches!(damage, Damage::DeleteSegment | Damage::Truncate | Damage::Flip(BASE_OFFSET));
        self.may_stay_incomplete |= resembles_compaction && self.compaction != Compaction::Never;
        match damage {
            Damage::DeleteDirectory => return self.delete_files(node, |_| true),
            Damage::DeleteSegment => {
                let base_offset = file.base_name().trim_end_matches(".log");
                return self.delete_files(node, |name| name.starts_with(base_offset));
            }
            Damage::Truncate => bytes.truncate(batch.start),
            Damage::Zero => bytes[batch].fill(0),
            Damage::Flip(position) => bytes[batch.start + position] ^= 4,
        }
        self.cluster.world.change_files(NodeId(node), StoreOp::Replace { file, bytes: bytes.into() }).unwrap();
    }

    fn delete_files(&mut self, node: i32, is_deleted: impl Fn(&str) -> bool) {
        let files = self.cluster.world.files_of(NodeId(node)).unwrap().list(&FileName::new(format!("n{node}/d0/t-0")));
        for entry in files.into_iter().filter(|entry| is_deleted(entry.file.base_name())) {
            self.cluster.world.change_files(NodeId(node), StoreOp::Delete { file: entry.file }).unwrap();
        }
    }

    fn end_brokers(&mut self) {
        let verb = self.pick(&["stop", "kill"]);
        for node in self.running() {
            self.act(&format!("{verb}-node node={node}"), 0);
        }
        self.cluster.advance(12);
    }

    fn start_brokers(&mut self) {
        let mut nodes = BROKERS;
        nodes.rotate_left(self.pick(&[0, 1, 2]));
        for node in nodes {
            let delay = self.pick(&[0, 0, 1, 8]);
            self.act(&format!("start-node node={node}"), delay);
            if self.random.percent(15) {
                self.act(&format!("slow-disk node={node} latency=100ms"), 0);
            }
        }
    }

    /// Some damage is only noticed when it is read.
    fn read_from_each_broker(&mut self, round: &str) {
        for (index, replicas) in ["1,2,3", "2,3,1", "3,1,2"].into_iter().enumerate() {
            let reader = format!("{round}-{index}");
            self.act(&format!("reassign topic=t partition=0 replicas={replicas}"), 5);
            self.act(&format!("add-consumer name=reader-{reader} group=readers-{reader} topics=t"), 20);
            self.cluster.act(&format!("stop actor=reader-{reader}"));
        }
    }

    /// The segment that has a batch, its bytes, and the batch's place in them.
    fn find_batch(&self, node: i32, offset: usize) -> Option<(FileName, Vec<u8>, Range<usize>)> {
        let files = self.cluster.world.files_of(NodeId(node)).unwrap();
        segments(files, node).into_iter().find_map(|file| {
            let bytes = read(files, &file);
            let batch = self.position_in(&bytes, offset)?;
            Some((file, bytes, batch))
        })
    }

    fn offsets_in_any_file(&self) -> BTreeSet<usize> {
        let mut offsets = BTreeSet::new();
        for node in BROKERS {
            let files = self.cluster.world.files_of(NodeId(node)).unwrap();
            let entries = files.list(&FileName::new(format!("n{node}/d0/t-0")));
            // The segments that the cleaner has replaced are no copies that a repair could use.
            for entry in entries.iter().filter(|entry| !entry.file.as_str().ends_with(".deleted")) {
                let bytes = read(files, &entry.file);
                offsets.extend((0..self.written.len()).filter(|offset| self.position_in(&bytes, *offset).is_some()));
            }
        }
        offsets
    }

    fn position_in(&self, bytes: &[u8], offset: usize) -> Option<Range<usize>> {
        let batch = &self.written[offset];
        // The bytes 12 to 15 have the leader epoch, which reads may correct.
        let is_copy = |window: &[u8]| window[..12] == batch[..12] && window[16..] == batch[16..];
        let start = bytes.windows(batch.len()).position(is_copy)?;
        Some(start..start + batch.len())
    }

    fn running(&self) -> Vec<i32> {
        BROKERS.into_iter().filter(|node| self.cluster.world.node(NodeId(*node)).is_some()).collect()
    }

    fn act(&mut self, action: &str, seconds: u64) {
        self.cluster.log.push(format!("> {action}"));
        self.cluster.act(action);
        self.cluster.advance(seconds);
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.random.below(choices.len() as u64) as usize]
    }
}

/// The offset and the checksum of each batch that has records. The leader epochs may differ, because reads correct
/// them.
fn checksums(log: &[u8]) -> BTreeSet<(i64, u32)> {
    let intact = batches(log).map_while(Result::ok).filter(|batch| batch.crc_matches() && batch.count() > 0);
    intact.map(|batch| (batch.base_offset(), batch.crc())).collect()
}
