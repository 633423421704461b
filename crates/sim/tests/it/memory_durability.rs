//! With memory durability, a fault of the host's store makes the responses wait for the store until it is healed.

use shore_base::{Duration, Random};
use shore_broker::{CONTROLLERS, Durability};
use shore_log::memory::MemoryStore;
use shore_sim::testing::cluster_config;
use shore_sim::{ActorEvent, Disk, EventKind, World, WorldOutput};

const RECORDS: usize = 200;

#[test]
fn short_disk_faults_lose_no_acknowledged_record() {
    for seed in 0..6 {
        let brokers = if seed % 2 == 0 { 1 } else { 3 };
        let mut host = Host { world: World::new(seed), store: MemoryStore::new() };
        host.world.subscribe();
        for mut config in cluster_config(seed, Durability::Memory, brokers, &CONTROLLERS[..1]) {
            config.static_configs.extend([("offsets.topic.num.partitions".into(), "1".into())]);
            host.world.boot(config, Disk::External);
        }
        host.advance(3_000);
        host.act(&format!("create-topic name=t partitions=3 replication={brokers}"), 1_000);
        host.act(&format!("add-producer name=shop topic=t rate=20 limit={RECORDS}"), 0);
        let mut random = Random::stream(seed, "faults");
        for _ in 0..15 {
            host.act("fill-disk node=1", random.below(1_000));
            host.act("heal-disk node=1", random.below(400));
        }
        host.act("add-consumer name=books group=readers topics=t", 20_000);
        assert_eq!(host.consumed(), RECORDS, "seed {seed}");
    }
}

struct Host {
    world: World,
    store: MemoryStore,
}

impl Host {
    fn act(&mut self, action: &str, millis: u64) {
        self.world.act(action.parse().unwrap()).unwrap();
        self.advance(millis);
    }

    /// The store takes up to 20 ms, so a fault can begin between an acknowledgement and its write.
    fn advance(&mut self, millis: u64) {
        for _ in 0..millis / 20 {
            let outputs: Vec<WorldOutput> = std::iter::from_fn(|| self.world.poll()).collect();
            for output in outputs {
                if let WorldOutput::Store { node, call } = output {
                    self.world.store_reply(node, self.store.execute(call));
                }
            }
            self.world.advance(self.world.now() + Duration::from_millis(20));
        }
    }

    fn consumed(&mut self) -> usize {
        let counts = self.world.events().into_iter().map(|event| match event.kind {
            EventKind::Actor { event: ActorEvent::Consumed { records, .. }, .. } => records.len(),
            _ => 0,
        });
        counts.sum()
    }
}
