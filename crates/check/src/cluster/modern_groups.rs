//! A share group, and a consumer group whose members come and go with both protocols.

use core::time::Duration;
use shore_base::{NodeId, Random};
use shore_broker::view::NodeView;
use shore_sim::{Action, World};

use super::blueprint::{SOURCE, one_of};
use crate::checker::modern_groups::{DELIVERY_LIMIT, MIXED_GROUP, SHARE_GROUP};

/// Short times, so that sessions and locks expire and the state topic is pruned during a run.
pub(super) const CONFIGS: &[(&str, &str)] = &[
    ("group.consumer.heartbeat.interval.ms", "1000"),
    ("group.consumer.min.heartbeat.interval.ms", "1000"),
    ("group.consumer.session.timeout.ms", "6000"),
    ("group.consumer.min.session.timeout.ms", "6000"),
    ("group.share.heartbeat.interval.ms", "1000"),
    ("group.share.min.heartbeat.interval.ms", "1000"),
    ("group.share.session.timeout.ms", "6000"),
    ("group.share.min.session.timeout.ms", "6000"),
    ("group.share.record.lock.duration.ms", "2000"),
    ("group.share.min.record.lock.duration.ms", "2000"),
    ("share.coordinator.snapshot.update.records.per.snapshot", "20"),
    ("share.coordinator.state.topic.num.partitions", "3"),
    ("share.coordinator.state.topic.prune.interval.ms", "3000"),
];

pub(super) fn configure_share_group() -> Action {
    let line = format!(
        "configure-group group={SHARE_GROUP} config.share.auto.offset.reset=earliest \
         config.share.isolation.level=read_committed config.share.delivery.count.limit={DELIVERY_LIMIT}"
    );
    line.parse().expect("an action")
}

/// The actions of the members, each with its delay. The first member of each group stays.
pub(super) fn plan_members(seed: u64) -> Vec<(Duration, Action)> {
    let random = &mut Random::stream(seed, "modern groups");
    let classic = format!("session-timeout=6s assignors={}", one_of(random, &["range", "cooperative-sticky"]));
    let mut plan = Vec::new();
    for number in 0..5 {
        let protocol =
            one_of(random, &[&classic, &classic, "protocol=consumer", "protocol=consumer remote-assignor=range"]);
        // The manual worker is slow, so some of its locks expire.
        let pace = if number == 1 { "manual=true" } else { one_of(random, &["pace=0", "pace=20"]) };
        let is_static = number > 0 && random.percent(50);
        // A static member may take over from an earlier one, or be refused.
        let instance = if is_static { format!("instance=host-{}", number % 2) } else { String::new() };
        let members = [
            (MIXED_GROUP, format!("isolation=read_committed auto-commit=500ms {protocol} {instance}")),
            (SHARE_GROUP, format!("protocol=share fail-percent=25 {pace}")),
        ];
        for (group, settings) in members {
            let start = random.below(1 + 4_000 * number);
            plan.push((start, format!("add-consumer name={group}-{number} group={group} topics={SOURCE} {settings}")));
            if number > 0 {
                let verb = one_of(random, &["stop", "vanish"]);
                plan.push((start + 1 + random.below(8_000), format!("{verb} actor={group}-{number}")));
            }
        }
    }
    // These actions fail without harm while the manual worker has no record.
    for _ in 0..12 {
        let acknowledgement = one_of(random, &["renew", "renew", "release"]);
        plan.push((random.below(12_000), format!("acknowledge actor={SHARE_GROUP}-1 with={acknowledgement}")));
    }
    plan.into_iter().map(|(millis, line)| (Duration::from_millis(millis), line.parse().expect("an action"))).collect()
}

/// Whether the share group is done with all records. `view` has the log of each partition's leader.
pub(super) fn is_share_group_done(world: &World, view: &NodeView) -> bool {
    let partitions = view.topics.iter().filter(|topic| &*topic.name == SOURCE).flat_map(|topic| &topic.partitions);
    partitions.into_iter().all(|partition| {
        let shares = world.node(NodeId(partition.leader)).map(|node| node.share_partitions()).unwrap_or_default();
        let share = shares.iter().find(|share| !share.is_stored && share.partition == partition.partition);
        share.zip(partition.log.as_ref()).is_some_and(|(share, log)| share.start_offset == log.high_watermark)
    })
}
