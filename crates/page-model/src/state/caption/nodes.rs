//! The stories of brokers and controllers.

use std::rc::Rc;

use shore_view::message::{EventEntry, EventType, Node, NodeState, Partition, Screen, Subject};

use super::groups::describe_expired_member;
use super::state::{describe_partitions, partitions_where};
use super::{Caption, Cluster, Deadline, Tone, join_names};

const NO_MAJORITY: &str = "Without a majority of the controllers, no leader can change.";

pub(super) fn tell_story(cluster: Cluster<'_>, action: &EventEntry, node: &Node) -> Option<Caption> {
    let name = node.name();
    let cause = match (action.kind, node.state) {
        (EventType::Killed, NodeState::Down) => format!("{name} was killed."),
        (EventType::Stopped, NodeState::Down) => format!("{name} has stopped."),
        (EventType::FaultSet { .. }, NodeState::Running) if node.faults.is_isolated => {
            format!("{name} is isolated from the other nodes.")
        }
        (EventType::ShutdownRequested, NodeState::Stopping) if node.is_broker => {
            let explanation = "It first asks the controller to move its leaders.";
            return Some(Caption::waiting(Tone::Normal, format!("{name} is shutting down."), explanation));
        }
        (EventType::Started, _) => return tell_return(cluster, action, node),
        (EventType::FaultCleared { .. }, _) if node.is_broker && node.faults.text().is_empty() => {
            return tell_catching_up(cluster, node).or_else(|| cluster.quote(action));
        }
        _ => return cluster.quote(action),
    };
    let mut story = tell_failure(cluster, node, cause);
    // A caption that explains why writes stop is already long, so it leaves out the removed member.
    if story.explanation.is_empty()
        && let Some(expiry) = describe_expired_member(cluster, action)
    {
        story.facts = format!("{} {expiry}", story.facts).trim_start().to_owned();
    }
    Some(story)
}

fn tell_failure(cluster: Cluster<'_>, node: &Node, cause: String) -> Caption {
    let screen = cluster.screen;
    let with_facts = |facts: &str| Caption { facts: facts.to_owned(), ..Caption::new(Tone::Warning, cause.clone()) };
    if screen.brokers().all(|broker| broker.state == NodeState::Down) {
        return Caption { explanation: "Nothing can be written or read.".to_owned(), ..with_facts("No broker runs.") };
    }
    if !screen.has_controller_majority() {
        return Caption { explanation: NO_MAJORITY.to_owned(), ..with_facts("") };
    }
    if !node.is_broker {
        let mut others = screen.nodes.iter().filter(|other| other.is_active && other.id != node.id);
        return match others.next() {
            Some(active) => with_facts(&format!("{} is the active controller.", active.name())),
            None => Caption::waiting(Tone::Warning, cause, "The quorum needs a new active controller."),
        };
    }
    // The events follow the screen by up to one check, and the outcome must not come before a loss is known.
    let mut own = events_of(cluster, node);
    let fencing = own.find(|event| matches!(event.kind, EventType::Fenced | EventType::Unfenced));
    let has_just_failed = node.down_since_micros.is_some_and(|since| screen.clock.now_micros < since + 1_000_000);
    match fencing.filter(|event| node.is_fenced && event.kind == EventType::Fenced) {
        Some(fencing) => tell_failover(cluster, node, fencing),
        None if node.is_fenced && node.state == NodeState::Down && !has_just_failed => {
            // The fencing has no event if no other broker was running at the time.
            let problem = describe_partitions(screen).unwrap_or_default();
            Caption { explanation: problem.explanation, is_waiting: true, ..with_facts(&problem.headline) }
        }
        None => Caption {
            deadline: node.session_end_micros.map(|micros| Deadline { micros, is_upper_bound: false }),
            ..Caption::waiting(Tone::Warning, cause, &explain_wait(screen, node))
        },
    }
}

/// What happens until a silent broker is fenced.
fn explain_wait(screen: &Screen, node: &Node) -> String {
    const UNTIL: &str = "until its session expires and the controller fences it";
    let led = partitions_where(screen, |_, partition| partition.leader == node.id);
    let is_follower = |partition: &Partition| partition.leader != node.id && is_in_sync(partition, node) == Some(true);
    let followed = partitions_where(screen, |_, partition| is_follower(partition));
    if !led.is_empty() && node.state == NodeState::Down {
        let others = match followed.is_empty() {
            true => String::new(),
            false => format!(", and those with acks=all to {},", join_names(followed, "partition")),
        };
        format!("Writes to {}{others} wait {UNTIL}.", join_names(led, "partition"))
    } else if !led.is_empty() {
        format!("It leads {} without replicating, {UNTIL}.", join_names(led, "partition"))
    } else if !followed.is_empty() {
        format!("Writes with acks=all wait for its replicas, at most {UNTIL}.")
    } else {
        format!("It stays registered {UNTIL}.")
    }
}

/// The outcome: which brokers have taken over.
fn tell_failover(cluster: Cluster<'_>, node: &Node, fencing: &Rc<EventEntry>) -> Caption {
    let screen = cluster.screen;
    let moves = current_moves(cluster, node, |from, to| from == node.id && to >= 0);
    let fenced = format!("The controller has fenced {}.", node.name().to_lowercase());
    let evidence = Some(moves.first().map_or(fencing, |(event, _)| event).clone());
    let problem = describe_partitions(screen).filter(|problem| !problem.explanation.is_empty());
    if let Some(Caption { headline, explanation, .. }) = problem {
        return Caption { facts: headline, explanation, evidence, ..Caption::new(Tone::Warning, fenced) };
    }
    let partitions = join_names(moves.iter().map(|(event, _)| event.subject.label()), "partition");
    let headline = match moves.first() {
        None => fenced,
        Some((_, leader)) if moves.iter().all(|(_, other)| other == leader) => {
            format!("Broker {leader} now leads {partitions}.")
        }
        Some(_) => format!("Other brokers now lead {partitions}."),
    };
    let facts = if cluster.has_kept_all_records() { "No acknowledged record was lost." } else { "" };
    Caption { facts: facts.to_owned(), evidence, ..Caption::new(Tone::Warning, headline) }
}

fn tell_return(cluster: Cluster<'_>, action: &EventEntry, node: &Node) -> Option<Caption> {
    let screen = cluster.screen;
    let name = node.name();
    if node.is_broker && (node.state == NodeState::Starting || node.is_fenced) {
        let explanation = match screen.has_controller_majority() {
            true => "It reads its logs, and registers with the controller.",
            false => "It can register only when a majority of the controllers runs.",
        };
        return Some(Caption::waiting(Tone::Warning, format!("{name} has started."), explanation));
    }
    if let Some(stage) = tell_catching_up(cluster, node) {
        return Some(stage);
    }
    let regained = current_moves(cluster, node, |_, to| to == node.id);
    let partitions = join_names(regained.iter().map(|(event, _)| event.subject.label()), "partition");
    let has_replicas = !partitions_where(screen, |_, partition| is_in_sync(partition, node).is_some()).is_empty();
    let facts = match regained.first() {
        Some(_) => format!("It leads {partitions} again."),
        None if has_replicas => "All its replicas are in sync.".to_owned(),
        None => String::new(),
    };
    let evidence = regained.first().map(|(event, _)| Rc::clone(event));
    let tone = if describe_partitions(screen).is_some() { Tone::Warning } else { Tone::Normal };
    let outcome = Caption { facts, evidence, ..Caption::new(tone, format!("{name} is back.")) };
    cluster.is_recent(cluster.last_change_after(action)).then_some(outcome)
}

/// `None` if all replicas of the broker are in sync.
fn tell_catching_up(cluster: Cluster<'_>, node: &Node) -> Option<Caption> {
    let behind = partitions_where(cluster.screen, |_, partition| is_in_sync(partition, node) == Some(false));
    if behind.is_empty() {
        return None;
    }
    let headline = format!("{} is not in the ISR of {}.", node.name(), join_names(behind, "partition"));
    let explanation = match describe_partitions(cluster.screen).filter(|problem| !problem.explanation.is_empty()) {
        Some(problem) => problem.text(),
        None => "It rejoins when it has caught up with the leader.".to_owned(),
    };
    Some(Caption::waiting(Tone::Warning, headline, &explanation))
}

/// The matching changes of leaders since the node last started, each with its new leader, if that still leads.
fn current_moves<'a>(
    cluster: Cluster<'a>,
    node: &Node,
    is_match: impl Fn(i32, i32) -> bool,
) -> Vec<(&'a Rc<EventEntry>, i32)> {
    let start = events_of(cluster, node).find(|event| event.kind == EventType::Started).map_or(0, |event| event.id);
    let current_move = |event: &'a Rc<EventEntry>| {
        let (EventType::LeaderMoved { from, to }, Subject::Partition(topic, index)) = (event.kind, &event.subject)
        else {
            return None;
        };
        (is_match(from, to) && cluster.screen.partition(topic, *index)?.leader == to).then_some((event, to))
    };
    cluster.newest_first().take_while(|event| event.id > start).filter_map(current_move).collect()
}

fn events_of<'a>(cluster: Cluster<'a>, node: &Node) -> impl Iterator<Item = &'a Rc<EventEntry>> + use<'a> {
    let id = node.id;
    cluster.newest_first().filter(move |event| matches!(event.subject, Subject::Node(other, _) if other == id))
}

/// `None` if the broker has no replica of the partition.
fn is_in_sync(partition: &Partition, node: &Node) -> Option<bool> {
    partition.replicas.iter().find(|replica| replica.broker == node.id).map(|replica| replica.is_in_sync)
}
