//! Two producers, and a group of three consumers. One consumer stops or crashes.

use shore_sim::Action;

use super::Plan;

const TOPIC: &str = "orders";

pub(super) fn plan(plan: &mut Plan<'_>) {
    let create = plan.create_topic(TOPIC, 3, &[]);
    plan.within(0..1, create);
    for name in ["north", "south"] {
        let spec = plan.producer(name, TOPIC);
        plan.within(0..2_000, Action::add(spec));
    }
    let assignor = plan.assignor();
    for name in ["one", "two", "three"] {
        let spec = plan.consumer(name, "readers", TOPIC, assignor);
        plan.within(500..8_500, Action::add(spec));
    }
    let leave = plan.stop_or_vanish("one", 50);
    plan.within(10_000..18_000, leave);
}
