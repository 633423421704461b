//! The checks of consumers and their groups.

use std::sync::Arc;

use shore_base::{Collect, Duration};
use shore_broker::group::{GroupView, StateName};
use shore_ledger::live::{Departure, DepartureKind, LiveClient, LiveGroup, WINDOW, is_recent};
use shore_view::capture::ledger;
use shore_view::capture::live::shown;
use shore_view::text::{count, format_number};
use shore_wire::api::ApiKey;

use super::checks::Check;
use super::{INCIDENT_TIME, Scene, Symptom, changes, seconds};

/// Commits in the middle of the fetched records, each for one record.
const MIN_EARLY_COMMITS: u64 = 20;

/// Commits of one record each, if a consumer keeps up with its producer. The usual timer commits twelve times a minute.
const MIN_SINGLE_COMMITS: u64 = 50;

/// Starting several consumers is normal, so only the members count that have taken the place of another.
const MIN_REPLACED_MEMBERS: usize = 4;

/// Applications start in any order, so a missing topic or an idle member is normal for a moment.
const GRACE: Duration = Duration::from_secs(5);

const GROUP_APIS: [ApiKey; 5] =
    [ApiKey::JoinGroup, ApiKey::SyncGroup, ApiKey::Heartbeat, ApiKey::LeaveGroup, ApiKey::ConsumerGroupHeartbeat];

pub(super) fn find_symptoms<'a>(scene: &Scene<'a>, symptoms: &mut Vec<Symptom<'a>>) {
    for client in scene.live.clients() {
        symptoms.extend(commit_per_record(scene, client));
        if client.has_asked_for_coordinator && client.closed_at.is_none() {
            let unknown = client.unknown_topics.iter().filter(|(_, since)| !is_recent(**since, GRACE, scene.now));
            symptoms.extend(unknown.filter_map(|(topic, _)| unknown_topic(scene, client, topic)));
        }
    }
    for (id, group) in scene.live.groups() {
        symptoms.extend(repeated_rebalances(scene, id, group));
        let unresolved = group.departures.iter().filter(|departure| is_unresolved(scene, departure));
        symptoms.extend(unresolved.filter_map(|departure| timeout(scene, id, departure)));
    }
    if scene.live.groups().all(|(_, group)| group.members.is_empty()) {
        return;
    }
    for view in scene.world.running_nodes().flat_map(|node| node.groups()) {
        let Some((id, group)) = scene.live.groups().find(|(id, _)| **id == view.group) else { continue };
        let is_settled = group.stable_since().is_none_or(|since| !is_recent(since, GRACE, scene.now));
        if view.state == StateName::Stable && view.protocol_type.as_deref() == Some("consumer") && is_settled {
            symptoms.extend(idle_members(scene, id, group, &view));
            subscriptions(scene, id, group, &view, symptoms);
        }
    }
}

fn commit_per_record<'a>(scene: &Scene<'a>, client: &'a LiveClient) -> Option<Symptom<'a>> {
    let activity = client.activity(WINDOW, scene.now);
    // A library that commits after each fetch by default does so for each record if records arrive one by one.
    let is_faster_than_timers =
        activity.single_commits >= MIN_SINGLE_COMMITS * u64::from(client.connections / 2).max(1);
    let has_backlog_shown_it = client.early_commits.min(activity.single_commits) >= MIN_EARLY_COMMITS;
    let is_frequent = has_backlog_shown_it || (is_faster_than_timers && changes::commits_on_a_timer(client));
    let cause =
        if has_backlog_shown_it { "" } else { " Its records arrive one by one, so a commit per poll does this too." };
    (is_frequent && activity.single_commits * 10 >= activity.commits * 8).then(|| Symptom {
        group: client.only_group().map(|group| &**group),
        title: format!("{} commits after every record", shown(&client.name)),
        explanation: "Each commit is a request, and a write to __consumer_offsets.".to_owned(),
        evidence: format!(
            "In the last minute, it fetched {} and committed {} times.{cause}",
            count(activity.fetched, "record"),
            format_number(activity.commits as i64)
        ),
        ..Symptom::of_client(Check::CommitPerRecord, client, &[ApiKey::OffsetCommit])
    })
}

/// A symptom whose evidence is the timeline of a group.
fn of_group<'a>(check: Check, id: &'a str, client: &'a LiveClient) -> Symptom<'a> {
    let mut symptom = Symptom::of_client(check, client, &GROUP_APIS);
    symptom.requests.group = Some(id.into());
    Symptom { subject: id.to_owned(), group: Some(id), ..symptom }
}

fn repeated_rebalances<'a>(scene: &Scene<'a>, id: &'a str, group: &LiveGroup) -> Option<Symptom<'a>> {
    let is_recent = |at| is_recent(at, INCIDENT_TIME, scene.now);
    let replaced: Vec<&Departure> = group
        .departures
        .iter()
        .filter(|departure| is_recent(departure.at) && departure.replaced_at.is_some())
        .collect();
    let last = replaced.last().filter(|_| replaced.len() >= MIN_REPLACED_MEMBERS)?;
    let rebalances = group.rebalances.iter().filter(|rebalance| is_recent(rebalance.start));
    let duration: Duration = rebalances.clone().map(|it| it.end.unwrap_or(scene.now).since(it.start)).sum();
    Some(Symptom {
        title: format!("{} rebalanced {} in 2 minutes", shown(id), count(rebalances.count(), "time")),
        explanation:
            "Members leave and join again, and their partitions are not read meanwhile. A handler that throws \
                      can cause this, and so can your own restarts."
                .to_owned(),
        evidence: format!(
            "{} were replaced. The last one, {}, {}. The rebalances took {}.",
            count(replaced.len(), "member"),
            shown(&last.member.client),
            last.kind.text(),
            seconds(duration)
        ),
        ..of_group(Check::RepeatedRebalances, id, scene.live.client(&last.member.client)?)
    })
}

/// A consumer that is stuck in its handler cannot time out again, so its time counts from when it has joined again.
fn is_unresolved(scene: &Scene<'_>, departure: &Departure) -> bool {
    let is_recent = |at| is_recent(at, INCIDENT_TIME, scene.now);
    let may_be_stuck = scene.live.is_connected(&departure.member) && departure.replaced_at.is_none_or(is_recent);
    is_recent(departure.at) || may_be_stuck
}

fn timeout<'a>(scene: &Scene<'a>, id: &'a str, departure: &Departure) -> Option<Symptom<'a>> {
    let member = &departure.member;
    let client = scene.live.client(&member.client)?;
    let name = shown(&client.name);
    let silence = seconds(departure.at.since(departure.silent_since));
    let removed = format!("The group {} removed it. Its uncommitted records are delivered again.", shown(id));
    let (check, title, explanation, evidence) = match departure.kind {
        DepartureKind::Left => return None,
        DepartureKind::Stalled => (
            Check::SessionTimeout,
            format!("{name} missed its session timeout"),
            removed,
            format!("It was connected, but sent no heartbeat for {silence}."),
        ),
        DepartureKind::PollTimeout => (
            Check::PollTimeout,
            format!("{name} did not poll in time"),
            removed,
            format!("It lost its membership while it was connected. Its limit is {}.", seconds(member.poll_interval?)),
        ),
        DepartureKind::Vanished => (
            Check::ConsumerNotClosed,
            format!("{name} ended without leaving its group"),
            format!("Nobody in the group {} read its partitions until its session expired.", shown(id)),
            format!("Its connection closed without LeaveGroup, and the group waited for {silence}."),
        ),
    };
    Some(Symptom { subject: format!("{id} {name}"), title, explanation, evidence, ..of_group(check, id, client) })
}

fn idle_members<'a>(scene: &Scene<'a>, id: &'a str, group: &LiveGroup, view: &GroupView) -> Option<Symptom<'a>> {
    let idle: Vec<_> = view.members.iter().filter(|member| member.target.is_empty()).collect();
    let partitions: usize = view.members.iter().map(|member| member.target.len()).sum();
    // The members of Kafka Streams can have standby tasks.
    let is_streams = view.protocol.as_deref() == Some("stream");
    let first = idle.first().filter(|_| partitions > 0 && !is_streams)?;
    let member = group.members.get(&first.member).filter(|member| scene.live.is_connected(member))?;
    let cause = if partitions < view.members.len() { "" } else { " Its assignor divides each topic by itself." };
    Some(Symptom {
        title: format!("{} has {} without a partition", shown(id), count(idle.len(), "member")),
        explanation: "Only one member of a group reads a partition, so further members do nothing.".to_owned(),
        evidence: format!(
            "It has {} for {}.{cause}",
            count(view.members.len(), "member"),
            count(partitions, "partition")
        ),
        ..of_group(Check::IdleMembers, id, scene.live.client(&member.client)?)
    })
}

fn subscriptions<'a>(
    scene: &Scene<'a>,
    id: &'a str,
    group: &LiveGroup,
    view: &GroupView,
    symptoms: &mut Vec<Symptom<'a>>,
) {
    let all_topics = view.members.iter().flat_map(|member| &member.subscribed).collect_set();
    for topic in &all_topics {
        let subscriber = view.members.iter().find(|member| member.subscribed.contains(topic));
        let member = subscriber.and_then(|member| group.members.get(&member.member));
        let Some(client) = member.and_then(|member| scene.live.client(&member.client)) else { continue };
        let meant = || similar_topic(scene, topic).filter(|meant| !all_topics.contains(meant));
        let symptom =
            unknown_topic(scene, client, topic).or_else(|| created_by_mistake(scene, client, topic, meant()?));
        symptoms.extend(symptom.map(|symptom| Symptom { group: Some(id), ..symptom }));
    }
}

fn unknown_topic<'a>(scene: &Scene<'a>, client: &'a LiveClient, topic: &str) -> Option<Symptom<'a>> {
    if !scene.world.leaders(topic).is_empty() || scene.world.newest_broker().is_none() {
        return None;
    }
    let guess = similar_topic(scene, topic).map(|meant| format!(" There is a topic {meant}.")).unwrap_or_default();
    Some(Symptom {
        subject: format!("{topic} {}", client.name),
        title: format!("{} subscribes to {}, which does not exist", shown(&client.name), shown(topic)),
        explanation: "The consumer gets no records. Most libraries wait for the topic without an error.".to_owned(),
        evidence: format!("No broker knows this topic.{guess}"),
        ..Symptom::of_client(Check::UnknownTopic, client, &[ApiKey::Metadata])
    })
}

/// Many clients create the topics that they use, so a typing mistake gives a second topic and no error. The mistake can
/// be that of the consumer or of the producer.
fn created_by_mistake<'a>(scene: &Scene<'a>, client: &'a LiveClient, topic: &str, meant: &str) -> Option<Symptom<'a>> {
    let partitions = 0..scene.world.leaders(topic).len() as i32;
    let mut logs = partitions.map(|partition| ledger(scene.world).partition(topic, partition));
    let producer = scene.live.clients().rfind(|other| other.producing.topics.contains_key(meant));
    let producer = producer.map_or("a producer".into(), |producer| shown(&producer.name));
    logs.all(|log| log.is_some_and(|log| log.high_watermark == 0)).then(|| Symptom {
        subject: format!("{topic} {}", client.name),
        title: format!("{} subscribes to {topic}, but {producer} writes to {meant}", shown(&client.name)),
        explanation:
            "One of the two names seems to be mistyped. Both clients can create a topic, so neither gets an error."
                .to_owned(),
        evidence: format!("{topic} has never had a record, and the group does not read {meant}."),
        ..Symptom::of_client(Check::UnknownTopic, client, &[ApiKey::Metadata])
    })
}

/// A topic with records whose name differs by one typing mistake. Names that differ in a digit are on purpose.
fn similar_topic<'a>(scene: &Scene<'a>, name: &str) -> Option<&'a Arc<str>> {
    const MIN_LENGTH: usize = 5;
    let letters = |name: &str| name.replace(|character: char| character.is_ascii_digit(), "");
    let is_similar = |other: &&Arc<str>| {
        let has_typo = other.len().abs_diff(name.len()) <= 1 && strsim::osa_distance(other, name) == 1;
        has_typo && name.len().max(other.len()) >= MIN_LENGTH && letters(other) != letters(name)
    };
    scene.live.topics().map(|(other, _)| other).find(is_similar)
}
