//! The results of actions that take time.

use std::time::Duration;

use shore_broker::{CONTROLLERS, Durability};
use shore_sim::testing::cluster_config;
use shore_sim::{Disk, DiskModel, World};

#[test]
fn an_action_that_cannot_finish_fails_and_says_what_is_missing() {
    let mut world = World::new(7);
    for config in cluster_config(7, Durability::Written, 2, &CONTROLLERS[..1]) {
        world.boot(config, Disk::Model(DiskModel::default()));
    }
    world.advance(world.now() + Duration::from_secs(3));
    for (action, expected) in [
        ("create-topic name=t partitions=1 replication=1", Ok(())),
        ("reassign topic=t partition=0 replicas=1", Ok(())),
        ("cut-link from=1 to=2", Ok(())),
        ("reassign topic=t partition=0 replicas=1,2", Err("t-0 is still moving after 60 s; the action continues")),
        ("heal-link from=1 to=2", Ok(())),
        ("reassign topic=t partition=0 replicas=2", Ok(())),
        ("stop-node node=1", Ok(())),
        ("kill-node node=101", Ok(())),
        ("start-node node=1", Err("node 1 is not ready after 60 s; the action continues")),
    ] {
        let ticket = world.act_and_track(action.parse().unwrap());
        let result = loop {
            match world.take_action_result(ticket) {
                Some(result) => break result,
                None => world.advance(world.now() + Duration::from_millis(10)),
            }
        };
        assert_eq!(result, expected.map_err(Into::into), "{action}");
    }
}
