//! Describes a cluster in which no story is under way: its worst problem, or else what it does.

use shore_view::message::{NodeState, Outage, Partition, Screen, Topic};
use shore_view::text;

use super::{Caption, Tone, conjugate, join_names};
use crate::state::summary::replica::{Health, health};

pub(super) fn describe(screen: &Screen) -> Caption {
    match screen.outage() {
        Some(Outage::Starting) => Caption::new(Tone::Quiet, "The cluster is starting.".to_owned()),
        Some(outage) => Caption::new(Tone::Warning, outage.text().to_owned()),
        None => describe_nodes(screen)
            .or_else(|| describe_partitions(screen))
            .or_else(|| describe_client_errors(screen))
            .unwrap_or_else(|| Caption::new(Tone::Quiet, describe_work(screen))),
    }
}

/// The nodes that are down, or else the first one with a fault.
fn describe_nodes(screen: &Screen) -> Option<Caption> {
    let down: Vec<_> = screen.nodes.iter().filter(|it| it.state == NodeState::Down).map(|it| it.name()).collect();
    let headline = if down.is_empty() {
        let faulty = screen.nodes.iter().find(|node| !node.faults.text().is_empty())?;
        format!("{}: {}.", faulty.name(), faulty.faults.text())
    } else {
        let verb = conjugate(down.len(), "is", "are");
        format!("{} {verb} down.", join_names(down, "node"))
    };
    let Caption { headline: facts, explanation, .. } = describe_partitions(screen).unwrap_or_default();
    Some(Caption { facts, explanation, ..Caption::new(Tone::Warning, headline) })
}

/// The worst problem of the partitions. It has an explanation only if it stops writes.
pub(super) fn describe_partitions(screen: &Screen) -> Option<Caption> {
    type Test = fn(&Topic, &Partition) -> bool;
    let problems: [(Test, &str, &str); 3] = [
        (|_, partition| partition.leader < 0, "no leader", "Without one, nothing can be written or read."),
        (
            |topic, partition| health(topic, partition).0 == Health::Failing,
            "fewer in-sync replicas than min.insync.replicas",
            "Writes with acks=all fail.",
        ),
        (|topic, partition| health(topic, partition).0 == Health::UnderReplicated, "replicas that are out of sync", ""),
    ];
    problems.into_iter().find_map(|(has_problem, problem, explanation)| {
        let partitions = Some(partitions_where(screen, has_problem)).filter(|found| !found.is_empty())?;
        let verb = conjugate(partitions.len(), "has", "have");
        let headline = format!("{} {verb} {problem}.", join_names(partitions, "partition"));
        Some(Caption { explanation: explanation.to_owned(), ..Caption::new(Tone::Warning, headline) })
    })
}

/// The names of the matching partitions, without those of internal topics.
pub(super) fn partitions_where(screen: &Screen, is_match: impl Fn(&Topic, &Partition) -> bool) -> Vec<String> {
    let mut names = Vec::new();
    for topic in screen.topics.iter().filter(|topic| !topic.internal) {
        let matching = topic.partitions.iter().filter(|partition| is_match(topic, partition));
        names.extend(matching.map(|partition| text::partition(&topic.name, partition.index)));
    }
    names
}

fn describe_client_errors(screen: &Screen) -> Option<Caption> {
    let producers = screen.producers.iter().filter(|it| it.last_error.is_some()).map(|it| it.name.to_string());
    let members = screen.groups.iter().flat_map(|group| &group.members);
    let members = members.filter(|it| it.last_error.is_some()).map(|it| it.client_id.to_string());
    let failing: Vec<String> = producers.chain(members).collect();
    let verb = conjugate(failing.len(), "reports", "report");
    let headline = || format!("{} {verb} an error.", join_names(failing.clone(), "client"));
    (!failing.is_empty()).then(|| Caption::new(Tone::Warning, headline()))
}

/// `shop sends to orders, and billing reads orders.`
fn describe_work(screen: &Screen) -> String {
    let is_own_topic = |name: &str| screen.topic(name).is_some_and(|topic| !topic.internal);
    let producers: Vec<_> = screen.producers.iter().filter(|it| it.running && is_own_topic(&it.topic)).collect();
    let mut groups = Vec::new();
    let mut read_topics = Vec::new();
    for group in &screen.groups {
        let assigned = group.members.iter().filter(|member| member.running).flat_map(|member| &member.assignment);
        let topics: Vec<_> = assigned.filter(|it| is_own_topic(&it.topic)).map(|it| it.topic.to_string()).collect();
        groups.extend((!topics.is_empty()).then(|| group.id.to_string()));
        read_topics.extend(topics);
    }
    let mut clauses = Vec::new();
    if !producers.is_empty() {
        let names = producers.iter().map(|producer| producer.name.to_string()).collect();
        let topics = producers.iter().map(|producer| producer.topic.to_string()).collect();
        let (names, topics) = name_clients_and_topics(names, "producer", topics);
        clauses.push(format!("{names} {} to {topics}", conjugate(producers.len(), "sends", "send")));
    }
    if !groups.is_empty() {
        let verb = conjugate(groups.len(), "reads", "read");
        let (names, topics) = name_clients_and_topics(groups, "group", read_topics);
        clauses.push(format!("{names} {verb} {topics}"));
    }
    if clauses.is_empty() {
        let running = screen.brokers().filter(|broker| broker.state == NodeState::Running).count();
        clauses.push(format!("{} {} running", text::count(running, "broker"), conjugate(running, "is", "are")));
    }
    format!("{}.", clauses.join(", and "))
}

/// Two lists of names would suggest which client has which topic, so several clients of several topics are counted.
fn name_clients_and_topics(clients: Vec<String>, noun: &str, topics: Vec<String>) -> (String, String) {
    let is_ambiguous = clients.len() > 1 && topics.iter().any(|topic| *topic != topics[0]);
    let clients = if is_ambiguous { text::count(clients.len(), noun) } else { join_names(clients, noun) };
    (clients, join_names(topics, "topic"))
}
