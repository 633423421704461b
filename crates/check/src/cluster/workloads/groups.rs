//! Several groups read one topic: with static members that come and go, with manual commits, with different
//! subscriptions, and one that is abandoned.

use core::time::Duration;
use shore_client::{Acks, OffsetReset};
use shore_sim::{Action, ClientAction, ConsumerSpec, ProducerSpec};

use super::Plan;

const TOPIC: &str = "events";

pub(super) fn plan(plan: &mut Plan<'_>) {
    let partitions = 1 + plan.below(6) as i32;
    let create = plan.create_topic(TOPIC, partitions, &[]);
    plan.within(0..500, create);
    let east = plan.producer("east", TOPIC);
    plan.within(0..3_000, Action::add(east));
    let west = plan.producer("west", TOPIC);
    // Without idempotence, retries may write records twice.
    let acks = plan.one_of(&[Acks::All, Acks::Leader]);
    plan.within(0..3_000, Action::add(ProducerSpec { acks, idempotence: false, ..west }));
    plan_static_members(plan);
    plan_manual_commits(plan);
    plan_abandoned_group(plan);
    plan_mixed_subscriptions(plan);
    let assignor = plan.assignor();
    for name in ["latecomer-a", "latecomer-b"] {
        let spec = plan.consumer(name, name, TOPIC, assignor);
        plan.within(1_000..15_000, Action::add(ConsumerSpec { reset: OffsetReset::Latest, ..spec }));
    }
}

/// The members leave and come back with the same instance ids, before or after their session timeout.
fn plan_static_members(plan: &mut Plan<'_>) {
    let assignor = plan.assignor();
    for name in ["fixed-a", "fixed-b", "fixed-c"] {
        let spec = plan.consumer(name, "fixed", TOPIC, assignor);
        let spec = ConsumerSpec { instance_id: Some(format!("instance-{name}")), ..spec };
        let mut at = plan.millis(500..4_000);
        plan.at(at, Action::add(spec.clone()));
        for _ in 0..plan.below(3) {
            at += plan.millis(2_000..6_000);
            let leave = plan.stop_or_vanish(name, 50);
            plan.at(at, leave);
            at += plan.millis(100..8_000);
            plan.at(at, Action::add(spec.clone()));
        }
    }
}

fn plan_manual_commits(plan: &mut Plan<'_>) {
    let assignor = plan.assignor();
    for name in ["manual-a", "manual-b"] {
        let spec = plan.consumer(name, "manual", TOPIC, assignor);
        plan.within(500..6_000, Action::add(ConsumerSpec { auto_commit: None, ..spec }));
        for _ in 0..plan.below(8) {
            plan.within(1_000..19_000, Action::Client(name.to_owned(), ClientAction::Commit));
        }
    }
}

/// The only member leaves permanently. The group's offsets stay until they expire.
fn plan_abandoned_group(plan: &mut Plan<'_>) {
    let assignor = plan.assignor();
    let spec = plan.consumer("guest", "guests", TOPIC, assignor);
    let from = plan.millis(500..6_000);
    plan.at(from, Action::add(ConsumerSpec { session_timeout: Duration::from_secs(6), ..spec }));
    let until = from + plan.millis(2_000..8_000);
    let leave = plan.stop_or_vanish("guest", 70);
    plan.at(until, leave);
}

/// One member reads two topics, the other only one of them.
fn plan_mixed_subscriptions(plan: &mut Plan<'_>) {
    let assignor = plan.assignor();
    let topics = vec![TOPIC.to_owned(), "orders".to_owned()];
    let both = plan.consumer("both", "late", TOPIC, assignor);
    plan.within(6_000..14_000, Action::add(ConsumerSpec { topics, ..both }));
    let one = plan.consumer("one-of-both", "late", TOPIC, assignor);
    plan.within(6_000..18_000, Action::add(one));
}
