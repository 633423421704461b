//! Retention: `retention.ms` deletes segments, and `offsets.retention.minutes` deletes committed offsets.

use std::time::Duration;

use shore_base::{Instant, NodeId};
use shore_broker::Durability;
use shore_broker::event::Event as NodeEvent;
use shore_broker::group::GroupEvent;
use shore_check::Checker;
use shore_sim::testing::node_config;
use shore_sim::{Disk, DiskModel, EventKind, World, parse_script};

const NODE: NodeId = NodeId(1);

/// While the consumer `stays` pauses, the records that it would read next expire.
const SCRIPT: &str = "shore-script 1
create-topic name=t partitions=2 config.retention.ms=4000 config.segment.ms=1000
@1s add-producer name=north topic=t generator=numbered rate=20 limit=1500
add-consumer name=stays group=stable topics=t
add-consumer name=goes group=empty topics=t
@10s stop actor=goes
@15s pause-consumer actor=stays
@40s resume-consumer actor=stays
@50s seek actor=stays topic=t partition=0 offset=0";

#[test]
fn expired_segments_and_offsets_are_deleted_and_no_longer_returned() {
    let mut world = World::new(11);
    let mut config = node_config(11, Durability::Written);
    for (name, value) in [
        ("offsets.retention.minutes", "1"),
        ("offsets.retention.check.interval.ms", "5000"),
        ("log.retention.check.interval.ms", "1000"),
    ] {
        config.static_configs.insert(name.to_owned(), value.to_owned());
    }
    let mut checker = Checker::default();
    checker.set_offsets_retention(Duration::from_secs(60), Duration::from_secs(5));
    world.subscribe();
    world.boot(config, Disk::Model(DiskModel::default()));
    for line in parse_script(SCRIPT).expect("the script is valid") {
        world.act_at(Instant::ZERO + line.at, line.addressed.into_local().unwrap());
    }
    let end = Instant::ZERO + Duration::from_secs(180);
    let mut expired_offsets = 0;
    let mut moved_log_starts = 0;
    let mut next_check = Instant::ZERO;
    while world.next_due().is_some_and(|(due, _)| due <= end) {
        world.step();
        for event in world.events() {
            match &event.kind {
                EventKind::Node { event: NodeEvent::Group(GroupEvent::OffsetsExpired { group, .. }), .. } => {
                    assert_eq!(group.as_ref(), "empty");
                    expired_offsets += 1;
                }
                EventKind::Node { event: NodeEvent::LogStartMoved { .. }, .. } => moved_log_starts += 1,
                _ => {}
            }
            checker.observe(&event);
        }
        while world.poll().is_some() {}
        if let Some(node) = world.node(NODE).filter(|_| next_check <= world.now()) {
            next_check = world.now() + Duration::from_millis(50);
            checker.check_node(world.now(), world.wall(), &node.view());
        }
    }
    assert_eq!(checker.violations(), []);
    assert!(
        expired_offsets > 0 && moved_log_starts > 20,
        "{expired_offsets} expired offsets, {moved_log_starts} moved log starts"
    );
    assert!(checker.counts.out_of_range >= 2, "{:?}", checker.counts);
    let groups = world.node(NODE).expect("the node exists").view().groups;
    assert_eq!(
        groups.iter().map(|group| (group.group.as_ref(), group.offsets.len())).collect::<Vec<_>>(),
        [("stable", 2)]
    );
}
