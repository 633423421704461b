//! The random actions of a run, and the cluster that they apply to.

use shore_base::{NodeId, Random, Uuid};
use shore_sim::layout::{Layout, base_config, on_localhost};
use shore_sim::{Disk, DiskModel, World};

/// Enough for the stage to show a list of topics.
const TOPICS: [&str; 5] = ["a", "b", "c", "compacted", "short"];
const BROKERS: i32 = 3;

/// Boots the nodes of a world, on the files of the `old` one or on empty disks.
pub fn boot(world: &mut World, seed: u64, old: Option<&World>) {
    let base = base_config(Uuid([1; 16]), BROKERS as usize, seed);
    for config in Layout::new(BROKERS).node_configs(&base, on_localhost) {
        let files = old.and_then(|old| old.files_of(config.node_id)).cloned();
        world.boot(config, Disk::Files(DiskModel::default(), files.unwrap_or_default()));
    }
    if let Some(old) = old {
        world.set_wall(old.wall());
    }
}

#[derive(Default)]
pub struct Scenario {
    clients: Vec<String>,
    /// The action that ends the last fault. Most faults end before the next one, so that the clients make progress.
    repair: Option<String>,
}

impl Scenario {
    pub fn set_up(&mut self, random: &mut Random) -> Vec<String> {
        let mut actions: Vec<String> = TOPICS.iter().map(|topic| create_topic(topic)).collect();
        actions.extend([self.add_producer(random), self.add_producer(random), self.add_consumer(random)]);
        actions
    }

    pub fn topics(&self) -> &'static [&'static str] {
        &TOPICS
    }

    pub fn next_action(&mut self, random: &mut Random) -> String {
        if let Some(repair) = self.repair.take_if(|_| random.percent(40)) {
            return repair;
        }
        let topic = choose(random, &TOPICS);
        let client = choose(random, &self.clients).clone();
        let broker = NodeId(1 + random.below(BROKERS as u64) as i32);
        match random.below(20) {
            0..3 => self.add_producer(random),
            3..6 => self.add_consumer(random),
            6 => format!("{} actor={client}", choose(random, &["stop", "vanish", "pause-consumer"])),
            7 => format!("delete-records topic={topic} partition=0 offset={}", random.below(10)),
            8 => format!("delete-topic name={topic}"),
            9 | 10 => create_topic(topic),
            11 => format!("reassign topic={topic} partition=0 replicas={}", choose(random, &["1,2", "3,2,1", "3"])),
            12 => format!("elect-leader topic={topic} partition=0"),
            13 => "rolling-restart".to_owned(),
            14 => format!("add-processor name={0} group={0} from=a to={topic}", self.new_client("processor")),
            _ if let Some(repair) = self.repair.take() => repair,
            15 | 16 => self.begin_fault(format!("isolate of={broker}"), format!("reconnect of={broker}")),
            _ => {
                let fault = choose(random, &["kill-node", "kill-node", "stop-node", "lose-power", "replace-disk"]);
                self.begin_fault(format!("{fault} node={broker}"), format!("start-node node={broker}"))
            }
        }
    }

    fn begin_fault(&mut self, fault: String, repair: String) -> String {
        self.repair = Some(repair);
        fault
    }

    /// Each value is the producer's name with a number, which tells the truth who has written it.
    fn add_producer(&mut self, random: &mut Random) -> String {
        let name = self.new_client("producer");
        let topic = choose(random, &TOPICS);
        let transactional = format!("transactional-id={name} transaction-records=3 transaction-aborts=30%");
        let settings = choose(random, &["", "", "acks=1", "linger=400ms", &transactional]).to_owned();
        format!("add-producer name={name} topic={topic} generator=numbered keys=4 rate=3 {settings}")
    }

    fn add_consumer(&mut self, random: &mut Random) -> String {
        let name = self.new_client("consumer");
        let (group, protocol) = choose(random, &[("g", "classic"), ("h", "classic"), ("i", "consumer")]);
        let topics = choose(random, &["a", "b", "a,c", "compacted", "short,b"]);
        let pace = choose(random, &["", "pace=1"]);
        format!("add-consumer name={name} group={group} topics={topics} protocol={protocol} auto-commit=2s {pace}")
    }

    fn new_client(&mut self, kind: &str) -> String {
        self.clients.push_mut(format!("{kind}{}", self.clients.len())).clone()
    }
}

fn create_topic(name: &str) -> String {
    let configs = match name {
        "compacted" => "config.cleanup.policy=compact config.segment.ms=2000 config.min.cleanable.dirty.ratio=0.1",
        "short" => "config.retention.ms=5000 config.segment.ms=2000",
        "c" => "config.unclean.leader.election.enable=true",
        _ => "",
    };
    format!("create-topic name={name} partitions=2 replication=3 {configs}")
}

pub fn choose<'a, T>(random: &mut Random, choices: &'a [T]) -> &'a T {
    &choices[random.below(choices.len() as u64) as usize]
}
