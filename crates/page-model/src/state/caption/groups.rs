//! The stories of consumers and of their groups.

use std::rc::Rc;

use shore_view::message::{EventEntry, EventType, Group, Member, NodeState, Ownership, Rebalance, Subject};
use shore_view::text;

use super::state::describe_partitions;
use super::{Caption, Cluster, Deadline, Tone, conjugate, join_names};

/// The story of a client that was added, stopped or killed.
pub(super) fn tell_story(cluster: Cluster<'_>, action: &EventEntry, name: &Rc<str>) -> Option<Caption> {
    let screen = cluster.screen;
    let is_added = action.kind == EventType::ConsumerAdded;
    let is_named = |member: &&Rc<Member>| member.client_id == *name;
    let membership = screen.groups.iter().find_map(|group| Some((group, group.members.iter().find(is_named)?)));
    let cause = match action.kind {
        // An action has an event even if it was refused.
        EventType::ConsumerAdded => format!("{name} was added to {}.", membership?.0.id),
        EventType::ClientStopped => format!("{name} was asked to stop."),
        _ => format!("{name} was killed."),
    };
    if let Some((_, member)) = membership.filter(|(_, member)| !is_added && member.silence.is_some()) {
        return Some(tell_silence(cluster, action, member, cause));
    }
    let is_affected = |rebalance: &&Rc<Rebalance>| {
        let mut spans = rebalance.lanes.iter().flat_map(|lane| &lane.spans);
        let is_of_client =
            membership.is_some_and(|(group, _)| group.id == rebalance.group) || spans.any(|it| it.consumer == *name);
        is_of_client && rebalance.end_micros.is_none_or(|end| end >= action.at_micros)
    };
    match screen.rebalances.iter().filter(is_affected).max_by_key(|rebalance| rebalance.id) {
        Some(rebalance) if rebalance.end_micros.is_none() => {
            Some(Caption::waiting(Tone::Normal, cause, &explain_rebalance(rebalance)))
        }
        Some(rebalance) => tell_outcome(cluster, rebalance),
        // A stop without a rebalance has no consequence to explain.
        None if action.kind == EventType::ClientStopped => None,
        None => cluster.is_recent(action.at_micros).then(|| Caption::new(Tone::Normal, cause)),
    }
}

/// A rebalance that no action of the visitor explains. Problems of partitions matter more.
pub(super) fn describe_last_rebalance(cluster: Cluster<'_>) -> Option<Caption> {
    let rebalance = cluster.screen.rebalances.iter().max_by_key(|rebalance| rebalance.id)?;
    if describe_partitions(cluster.screen).is_some() {
        return None;
    }
    if rebalance.end_micros.is_some() {
        return tell_outcome(cluster, rebalance);
    }
    let waiting = Caption::waiting(Tone::Normal, format!("{} rebalances.", rebalance.group), "");
    Some(Caption { evidence: start_of(cluster, rebalance), ..waiting })
}

/// A failure of a broker can delay the heartbeats of a healthy consumer, which a visitor does not expect.
pub(super) fn describe_expired_member(cluster: Cluster<'_>, failure: &EventEntry) -> Option<String> {
    let is_expiry = |event: &&Rc<EventEntry>| event.kind == EventType::MemberRemoved { has_timed_out: true };
    // The event has a cause only if the consumer was killed.
    let expiry = cluster.after(failure).filter(is_expiry).find(|event| event.cause.is_none())?;
    let removal = format!("{} removed a member that had missed its heartbeats", expiry.subject.label());
    Some(match repetition_since(cluster, &expiry.subject, expiry.at_micros) {
        Some(repetition) => format!("{removal}, and {}.", repetition.text.replacen("Handled", "handled", 1)),
        None => format!("{removal}."),
    })
}

/// The coordinator has not noticed yet that the member's process is gone.
fn tell_silence(cluster: Cluster<'_>, action: &EventEntry, member: &Member, cause: String) -> Caption {
    let partitions = partitions_of(member);
    let explanation = match partitions.is_empty() {
        true => "It stays a member of its group until its session expires.".to_owned(),
        false => format!("It keeps {} until its session expires.", join_names(partitions, "partition")),
    };
    // Its last heartbeat came before the kill. A new coordinator or a rebalance would begin the session again.
    let has_disturbance = cluster.screen.brokers().any(|broker| broker.state == NodeState::Down)
        || cluster.after(action).any(|event| !matches!(event.subject, Subject::Client(_) | Subject::Transaction(_)));
    let timeout = member.silence.filter(|_| !has_disturbance).map(|silence| silence.session_timeout_seconds);
    let deadline = |seconds: u64| Deadline { micros: action.at_micros + seconds * 1_000_000, is_upper_bound: true };
    Caption { deadline: timeout.map(deadline), ..Caption::waiting(Tone::Warning, cause, &explanation) }
}

fn explain_rebalance(rebalance: &Rebalance) -> String {
    let effect = match rebalance.is_cooperative() {
        true => "Only the partitions that move are paused.",
        false => "Each member gives up its partitions, and joins again.",
    };
    format!("{} rebalances. {effect}", rebalance.group)
}

/// Who reads what after a rebalance. `None` if that was long ago.
fn tell_outcome(cluster: Cluster<'_>, rebalance: &Rebalance) -> Option<Caption> {
    let group = cluster.screen.groups.iter().find(|group| group.id == rebalance.group)?;
    let repetition = repetition_since(cluster, &Subject::Group(group.id.clone()), rebalance.start_micros);
    let mut outcome = Caption::new(Tone::Normal, format!("{} has rebalanced.", group.id));
    outcome.facts = describe_assignment(group);
    outcome.evidence = repetition.cloned().or_else(|| start_of(cluster, rebalance));
    if let Some(repetition) = repetition {
        outcome.tone = Tone::Warning;
        outcome.facts = format!("{} {}.", outcome.facts, repetition.text.replacen("Handled", "The group handled", 1));
    }
    cluster.is_recent(rebalance.end_micros?).then_some(outcome)
}

/// The newest event of records that the group has handled twice.
fn repetition_since<'a>(cluster: Cluster<'a>, group: &Subject, micros: u64) -> Option<&'a Rc<EventEntry>> {
    let mut later = cluster.newest_first().filter(|event| event.at_micros >= micros);
    later.find(|event| event.subject == *group && matches!(event.kind, EventType::HandledTwice { .. }))
}

fn describe_assignment(group: &Group) -> String {
    let (readers, idle): (Vec<_>, Vec<_>) = group.members.iter().partition(|it| !partitions_of(it).is_empty());
    let owns = |member: &Member| format!("{} has {}", member.client_id, join_names(partitions_of(member), "partition"));
    let assignment = match readers[..] {
        [] => return "No member has a partition.".to_owned(),
        [only] => owns(only),
        [first, second] => format!("{}, and {}", owns(first), owns(second)),
        _ => format!("{} members share the partitions", readers.len()),
    };
    if idle.is_empty() {
        return format!("{assignment}.");
    }
    let idle_names = join_names(idle.iter().map(|member| member.client_id.to_string()), "member");
    format!("{assignment}. {idle_names} {} none.", conjugate(idle.len(), "has", "have"))
}

fn partitions_of(member: &Member) -> Vec<String> {
    let owned = member.assignment.iter().filter(|it| !matches!(it.ownership, Ownership::Revoked { .. }));
    owned.map(|assigned| text::partition(&assigned.topic, assigned.partition)).collect()
}

fn start_of(cluster: Cluster<'_>, rebalance: &Rebalance) -> Option<Rc<EventEntry>> {
    let subject = Subject::Group(rebalance.group.clone());
    let is_start = |kind| matches!(kind, EventType::RebalanceBegan | EventType::ReconciliationBegan);
    cluster.newest_first().find(|event| event.subject == subject && is_start(event.kind)).cloned()
}
