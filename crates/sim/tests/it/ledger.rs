//! The ledger agrees with the logs after faults of a leader's disk.

use std::ops::ControlFlow;
use std::time::Duration;

use shore_base::NodeId;
use shore_broker::{CONTROLLERS, Durability};
use shore_ledger::Preview;
use shore_ledger::WithLedger;
use shore_sim::testing::{cluster_config, node_config};
use shore_sim::{Disk, DiskModel, World};

/// A failed write can leave its records in the files, although the leader has given their offsets to other records.
#[test]
fn the_ledger_knows_the_records_that_a_failed_write_and_a_crash_have_left() {
    for seed in 0..20 {
        let mut world = World::new(seed);
        world.keep_ledger();
        for config in cluster_config(seed, Durability::Written, 1, &CONTROLLERS[..1]) {
            world.boot(config, Disk::Model(DiskModel::default()));
        }
        let script = [
            (3_000, "create-topic name=t partitions=1 replication=1"),
            (1_000, "add-producer name=north topic=t generator=numbered rate=50 limit=100"),
            (0, "add-producer name=south topic=t generator=numbered rate=30 limit=60"),
            (500, "fail-disk node=1"),
            (100 + seed * 70, "kill-node node=1"),
            (0, "heal-disk node=1"),
            (0, "start-node node=1"),
        ];
        for (millis, action) in script {
            world.advance(world.now() + Duration::from_millis(millis));
            world.act(action.parse().unwrap()).unwrap();
        }
        world.advance(world.now() + Duration::from_secs(30));
        let ledger = world.ledger().unwrap();
        let (_, log) = ledger.partition("t", 0).unwrap().leader_log(&world, 0).unwrap();
        world.read_batches(NodeId(1), log, 0..log.end_offset(), |batch| {
            for record in batch.records(usize::MAX).unwrap().iter().flatten() {
                let entry = ledger.record_at("t", 0, record.offset).map(|(_, entry)| entry);
                let value = entry.and_then(|entry| entry.details.as_ref()?.content.clone()?.1);
                assert!(value == record.value.map(Preview::new), "seed {seed}, offset {}", record.offset);
            }
            ControlFlow::Continue(())
        });
        let counts = ledger.records().counts(|_| true);
        assert_eq!((counts.in_log, log.end_offset()), (160, 160), "seed {seed}");
    }
}

#[test]
fn a_consumer_with_the_name_of_its_group_counts_once() {
    let mut world = World::new(1);
    world.keep_ledger();
    world.boot(node_config(1, Durability::Written), Disk::Model(DiskModel::default()));
    for action in [
        "create-topic name=t partitions=1 replication=1",
        "add-producer name=shop topic=t rate=5",
        "add-consumer name=billing group=billing topics=t",
    ] {
        world.act(action.parse().unwrap()).unwrap();
        world.advance(world.now() + Duration::from_secs(15));
    }
    let ledger = world.ledger().unwrap();
    assert_eq!(ledger.rate("billing", world.now()).round(), 5.0);
    assert_eq!(ledger.group_rate("billing", world.now()).map(f64::round), Some(5.0));
}
