//! Topics that change: they are deleted and created again, get partitions, are trimmed and compacted, and their configs
//! change.

use shore_client::Acks;
use shore_sim::{Action, AdminAction, ConsumerSpec, ProducerSpec};

use super::Plan;

const RECREATED: &str = "recreated";
const GROWN: &str = "grown";
const TRIMMED: &str = "trimmed";
const COMPACTED: &str = "compacted";

pub(super) fn plan(plan: &mut Plan<'_>) {
    plan.needs_topic_ids = true;
    plan_recreated_topic(plan);
    plan_growing_topic(plan);
    plan_trimmed_topic(plan);
    plan_compacted_topic(plan);
    let assignor = plan.assignor();
    let topics: Vec<String> = [RECREATED, GROWN, TRIMMED, COMPACTED].map(str::to_owned).to_vec();
    for name in ["watcher-a", "watcher-b"] {
        let spec = plan.consumer(name, "watchers", RECREATED, assignor);
        plan.within(1_000..8_000, Action::add(ConsumerSpec { topics: topics.clone(), ..spec }));
    }
    for _ in 0..plan.below(6) {
        let topic = plan.one_of(&[RECREATED, GROWN, TRIMMED, COMPACTED]);
        let (name, value) = plan.one_of(&[
            ("compression.type", "gzip"),
            ("compression.type", "zstd"),
            ("compression.type", "uncompressed"),
            ("compression.type", "producer"),
            ("message.timestamp.type", "LogAppendTime"),
            ("message.timestamp.type", "CreateTime"),
            ("segment.ms", "300"),
            ("index.interval.bytes", "64"),
            ("max.message.bytes", "600"),
            ("max.message.bytes", "1048588"),
        ]);
        let set = plan.set_config(topic, name, value);
        plan.within(1_000..18_000, set);
    }
}

fn plan_recreated_topic(plan: &mut Plan<'_>) {
    let partitions = 1 + plan.below(3) as i32;
    let create = plan.create_topic(RECREATED, partitions, &[]);
    plan.within(0..500, create);
    let spec = plan.producer("phoenix", RECREATED);
    plan.within(0..2_000, Action::add(spec));
    let mut at = plan.millis(2_000..6_000);
    for _ in 0..1 + plan.below(3) {
        plan.at(at, Action::Admin(AdminAction::DeleteTopic { name: RECREATED.to_owned() }));
        at += plan.millis(0..1_500);
        let partitions = 1 + plan.below(4) as i32;
        let create = plan.create_topic(RECREATED, partitions, &[]);
        plan.at(at, create);
        at += plan.millis(500..5_000);
    }
}

fn plan_growing_topic(plan: &mut Plan<'_>) {
    let create = plan.create_topic(GROWN, 1, &[]);
    plan.within(0..500, create);
    let spec = plan.producer("grower", GROWN);
    plan.within(0..2_000, Action::add(spec));
    let mut total = 1;
    for _ in 0..1 + plan.below(3) {
        total += 1 + plan.below(3) as i32;
        plan.within(1_000..16_000, Action::Admin(AdminAction::CreatePartitions { topic: GROWN.to_owned(), total }));
    }
}

/// The segments are short, so that retention has something to delete.
fn plan_trimmed_topic(plan: &mut Plan<'_>) {
    let partitions = 1 + plan.below(2) as i32;
    let retention = plan.one_of(&["1000", "4000", "60000"]);
    let create = plan.create_topic(TRIMMED, partitions, &[("segment.ms", "500"), ("retention.ms", retention)]);
    plan.within(0..500, create);
    let spec = plan.producer("trimmer", TRIMMED);
    plan.within(0..2_000, Action::add(ProducerSpec { limit: Some(300), ..spec }));
    for _ in 0..plan.below(5) {
        let partition = plan.below(partitions as u64) as i32;
        let offset = plan.one_of(&[-1, 5, 20, 60, 100]);
        let delete = AdminAction::DeleteRecords { topic: TRIMMED.to_owned(), partition, offset };
        plan.within(2_000..18_000, Action::Admin(delete));
    }
}

/// There are few keys, so that compaction removes most records.
fn plan_compacted_topic(plan: &mut Plan<'_>) {
    let policy = plan.one_of(&["compact", "compact", "compact,delete"]);
    let configs = [("cleanup.policy", policy), ("segment.ms", "400"), ("min.cleanable.dirty.ratio", "0.01")];
    let create = plan.create_topic(COMPACTED, 2, &configs);
    plan.within(0..500, create);
    for name in ["keeper", "holder"] {
        let spec = plan.producer(name, COMPACTED);
        let keys = 1 + plan.below(8) as u32;
        let idempotence = plan.percent(70);
        let spec = ProducerSpec { keys, idempotence, acks: Acks::All, limit: Some(250), ..spec };
        plan.within(0..3_000, Action::add(spec));
    }
}
