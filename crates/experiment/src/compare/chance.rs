//! Draws the placement, the order of joins and the timing of a run from its seed. These are random in a real cluster
//! too, so the range of the runs shows how much a figure depends on chance.

use shore_base::{Duration, Random};
use shore_sim::{Action, AddressedAction, AdminAction, ClientSpec, LinkEnd, World, ZoneAction};

use crate::scenario::{Scenario, Step, consumers_of};

/// The consumers start within this time. With more, a group could still rebalance when the producers start.
const JOIN_PERIOD_MILLIS: u64 = 1_000;
/// The longest usual period of the timers of brokers and clients, and that of MirrorMaker's checkpoints.
const TIMER_PERIOD_SECONDS: u64 = 15;
const MIRROR_PERIOD_SECONDS: u64 = 60;
/// Its first few multiples are spread evenly over periods of 2, 3, 5, 10, 15 and 60 s.
const PHASE_STRIDE_SECONDS: u64 = 23;

/// How long the cluster idles before the scenario begins. This moves all steps against the cluster's timers.
pub(super) fn draw_delay(scenario: &Scenario, seed: u32) -> Duration {
    let has_mirror_maker = scenario.set_up.mirror_properties().is_some();
    let period = if has_mirror_maker { MIRROR_PERIOD_SECONDS } else { TIMER_PERIOD_SECONDS };
    Duration::from_secs(u64::from(seed.saturating_sub(1)) * PHASE_STRIDE_SECONDS % period)
}

/// Exchanges the replica lists among the partitions of each topic. Each broker keeps its number of leaders and
/// replicas, but gets other keys and other consumers.
pub(super) fn shuffle_partitions(scenario: &mut Scenario, seed: u32) {
    let steps: Vec<Action> = scenario.steps.iter().map(Step::action).collect();
    let _ = scenario.set_up.change_clusters(&|cluster| {
        // A reassignment is written for the brokers that its partition has.
        let is_reassignment = |action: &Action| matches!(action, Action::Admin(AdminAction::Reassign { .. }));
        if cluster.actions.iter().chain(&steps).any(is_reassignment) {
            return Ok(false);
        }
        for action in &mut cluster.actions {
            if let Action::Admin(AdminAction::CreateTopic { name, assignment, .. }) = action {
                shuffle(assignment, &mut Random::stream(seed.into(), &format!("partitions of {name}")));
            }
        }
        Ok(true)
    });
}

/// The steps that start the consumers of these actions in a random order. The members of a group also exchange their
/// zones, unless the user has chosen those, because the assignors sort members by their names.
pub(super) fn draw_joins(actions: &[AddressedAction], world: &World, seed: u32) -> Vec<Step> {
    let mut random = Random::stream(seed.into(), "joins");
    let mut consumers = Vec::new();
    for AddressedAction { cluster, action } in actions {
        consumers.extend(consumers_of(action).into_iter().map(|spec| (cluster, spec)));
    }
    shuffle(&mut consumers, &mut random);
    let mut steps = Vec::new();
    for (index, (cluster, spec)) in consumers.iter().enumerate() {
        let address = |action| AddressedAction { cluster: (*cluster).clone(), action };
        let add = address(Action::Add(ClientSpec::Consumer(spec.clone())));
        let own_world = world.side(world.recipient(&add));
        let is_movable = |name: &String| {
            let is_chosen = own_world.chosen_zones().any(|(end, _)| matches!(end, LinkEnd::Client(it) if it == name));
            !name.is_empty() && !is_chosen
        };
        // Each member takes the zone of the next one in the random order, which is a permutation.
        let mut others = consumers[index + 1..].iter().chain(&consumers[..index]);
        let next = others.find(|(its, other)| its == cluster && other.group == spec.group && is_movable(&other.name));
        let zone =
            next.filter(|_| is_movable(&spec.name)).and_then(|(_, next)| own_world.zone_of_application(&next.name));
        let slot_millis = JOIN_PERIOD_MILLIS * index as u64 + random.below(JOIN_PERIOD_MILLIS);
        let at = Duration::from_millis(slot_millis / consumers.len() as u64);
        if let Some(zone) = zone {
            let place = ZoneAction::Set { of: LinkEnd::Client(spec.name.clone()), zone: Some(zone.to_string()) };
            steps.push(Step::of(at, &address(Action::Zone(place))));
        }
        steps.push(Step::of(at, &add));
    }
    steps
}

fn shuffle<T>(items: &mut [T], random: &mut Random) {
    for index in (1..items.len()).rev() {
        items.swap(index, random.below(index as u64 + 1) as usize);
    }
}
