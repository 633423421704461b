//! What a caption must satisfy. These checks read its sentences, as a visitor does.

use shore_base::{Duration, Instant, NodeId};
use shore_ledger::Outcome;
use shore_page_model::state::App;
use shore_page_model::state::caption::{Caption, Deadline};
use shore_sim::World;
use shore_view::capture::ledger;
use shore_view::message::Screen;

use crate::truth::Truth;

/// Returns the violations.
pub fn check(app: &App, world: &World, truth: &Truth) -> Vec<String> {
    let caption = Caption::of(&app.screen, &app.events);
    let text = caption.text();
    let is_true =
        |sentence: &&str| is_true(&sentence.trim_end_matches('.').split(' ').collect::<Vec<_>>(), world, truth);
    let mut claims: Vec<&str> = text.split(". ").filter(|sentence| !is_true(sentence)).collect();
    let exact_deadline = caption.deadline.filter(|deadline| !deadline.is_upper_bound);
    if exact_deadline.is_some_and(|deadline| !is_fenced_on_time(&caption, deadline, &app.screen, world)) {
        claims.push("its countdown");
    }
    claims.iter().map(|claim| format!("the caption is `{text}`, but this is false: {claim}")).collect()
}

fn is_true(words: &[&str], world: &World, truth: &Truth) -> bool {
    let has_loss = || ledger(world).losses().any(|loss| loss.outcome == Outcome::AcknowledgedThenLost);
    // A broker can lag behind, so one that agrees is enough.
    let has_leader = |partition: &str, leader: i32| {
        let Some((topic, Ok(index))) = partition.rsplit_once('-').map(|(topic, index)| (topic, index.parse())) else {
            // The sentence counts its partitions.
            return true;
        };
        let mut known = truth.metadata.iter().filter_map(|partitions| partitions.get(&(topic.to_owned(), index)));
        truth.metadata.is_empty() || known.any(|real| real.leader == leader)
    };
    let id = |text: &str| text.parse::<i32>().expect("the id of a node");
    match words {
        ["Broker", node, "was", "killed"] | ["Broker", node, "has", "stopped"] | ["Broker", node, "is", "down"] => {
            world.node(NodeId(id(node))).is_none()
        }
        ["Broker", node, "is", "back"] => world.node(NodeId(id(node))).is_some(),
        ["Broker", node, "now", "leads", partitions @ ..] => partitions.iter().all(|it| has_leader(it, id(node))),
        [partitions @ .., "has" | "have", "no", "leader"] => partitions.iter().all(|it| has_leader(it, -1)),
        ["No", "acknowledged", "record", "was", "lost"] => !has_loss(),
        ["Acknowledged", "records", .., "were", "lost"] => has_loss(),
        _ => true,
    }
}

/// Runs a copy of the world to both sides of the deadline.
fn is_fenced_on_time(caption: &Caption, deadline: Deadline, screen: &Screen, world: &World) -> bool {
    // A heartbeat can still be on its way, and the controller needs a moment to commit its record.
    const TOLERANCE: Duration = Duration::from_millis(300);
    let broker = screen.brokers().find(|it| caption.headline.starts_with(&format!("{} ", it.name())));
    let broker = broker.expect("the headline names the broker");
    let has_just_failed = |at: u64| screen.clock.now_micros - at < TOLERANCE.as_micros() as u64;
    // A rolling restart would start the broker again.
    if caption.evidence.as_ref().is_some_and(|it| has_just_failed(it.at_micros))
        || world.rolling_restart_status().is_some()
    {
        return true;
    }
    let mut future = world.clone();
    let mut is_fenced_at = |time: Instant| {
        future.advance(time.max(future.now()));
        let mut controllers = screen.nodes.iter().filter(|node| node.is_controller);
        controllers.all(|node| future.broker_session_end(NodeId(node.id), NodeId(broker.id)).is_none())
    };
    let end = Instant::from_micros(deadline.micros);
    let is_early = end - TOLERANCE > world.now() && is_fenced_at(end - TOLERANCE);
    !is_early && is_fenced_at(end + TOLERANCE)
}
