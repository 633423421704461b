//! Prints what `tests/mirror/Formats.java` checks with Apache Kafka's own classes: the records that our MirrorMaker has
//! written to its internal topics in one run, and our translations for random histories of offset syncs.

#![allow(clippy::disallowed_macros)] // The example prints.

use std::ops::ControlFlow;

use shore_base::{Duration, NodeId, Random};
use shore_connect::mirror::OffsetSyncStore;
use shore_sim::testing::node_config;
use shore_sim::{Disk, DiskModel, SecondClusterOptions, Side, World, parse_script};
use shore_wire::compress::MAX_DECOMPRESSED;

const HISTORIES: u64 = 1_000;
const SCRIPT: &str = "shore-script 1
add-cluster brokers=1
create-topic name=orders partitions=1
add-producer topic=orders rate=100 limit=250
add-consumer group=billing topics=orders
start-mirror-maker config.clusters=east,west config.east->west.enabled=true config.emit.checkpoints.interval.seconds=10
";

fn main() {
    let mut world = World::new(1);
    world.subscribe();
    world.allow_second_cluster(SecondClusterOptions { disk_capacity: None, prepare: |_| {} });
    world.boot(node_config(1, shore_broker::Durability::Written), Disk::Model(DiskModel::default()));
    world.start(&parse_script(SCRIPT).expect("a script"), |_, _| {}).expect("the script runs");
    world.advance(world.now() + Duration::from_secs(15));
    print_records("sync", world.side(Side::First), "mm2-offset-syncs.west.internal");
    print_records("checkpoint", world.side(Side::Second), "east.checkpoints.internal");
    print_records("heartbeat", world.side(Side::Second), "heartbeats");
    for seed in 0..HISTORIES {
        print_history(&mut Random::stream(seed, "offset syncs"));
    }
}

fn print_records(kind: &str, world: &World, topic: &str) {
    let node = world.node(NodeId(1)).expect("the broker runs");
    let id = node.view().topics.iter().find(|it| &*it.name == topic).expect("the topic exists").id;
    let log = node.log(id, 0).expect("the broker has the partition");
    let hex = |bytes: Option<&[u8]>| String::from_iter(bytes.into_iter().flatten().map(|byte| format!("{byte:02x}")));
    world.read_batches(NodeId(1), log, 0..log.high_watermark(), |batch| {
        for record in batch.records(MAX_DECOMPRESSED).expect("a valid batch").iter().flatten() {
            println!("{kind} {} {}", hex(record.key), hex(record.value));
        }
        ControlFlow::Continue(())
    });
}

/// `UP:DOWN` adds a sync, and `OFFSET=RESULT` is a translation. -1 stands for none.
fn print_history(random: &mut Random) {
    let longest_step = 1 << random.below(34);
    let mut upstream = random.below(1_000) as i64;
    let mut downstream = 0;
    let mut store = OffsetSyncStore::new(upstream, downstream);
    print!("history {upstream}:{downstream}");
    for _ in 0..random.below(300) {
        // A few syncs repeat the last offset, or go back as after a crash.
        let step = match random.below(100) {
            0 => -(random.below(upstream as u64 + 1) as i64),
            1..=4 => 0,
            _ => 1 + random.below(longest_step) as i64,
        };
        upstream += step;
        downstream += 1 + random.below(step.unsigned_abs() + 1) as i64;
        store.add(upstream, downstream);
        let distance = random.below(longest_step << random.clone().below(8)) as i64;
        let committed = (upstream + 1 - distance).max(0);
        print!(" {upstream}:{downstream} {committed}={}", store.translate(committed).unwrap_or(-1));
    }
    println!();
}
