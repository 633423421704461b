//! The checks of consumers and their groups.

use shore_base::Duration;
use shore_broker::group::{GroupView, StateName};
use shore_ledger::live::{Departure, DepartureKind, LiveClient, LiveGroup, WINDOW, is_recent};
use shore_view::capture::live::shown;
use shore_view::names::{is_framework_topic, streams_instance};
use shore_view::text::{count, format_number};
use shore_wire::api::ApiKey;

use super::checks::Check;
use super::{INCIDENT_TIME, Scene, Symptom, seconds};

/// Commits in the middle of the fetched records, each for one record.
const MIN_EARLY_COMMITS: u64 = 20;

/// Starting several consumers is normal, so only the members count that have taken the place of another.
const MIN_REPLACED_MEMBERS: usize = 4;

/// Applications start in any order, so a missing topic or an idle member is normal for a moment.
pub(super) const GRACE: Duration = Duration::from_secs(5);

const GROUP_APIS: [ApiKey; 5] =
    [ApiKey::JoinGroup, ApiKey::SyncGroup, ApiKey::Heartbeat, ApiKey::LeaveGroup, ApiKey::ConsumerGroupHeartbeat];

pub(super) fn find_symptoms<'a>(scene: &Scene<'a>, symptoms: &mut Vec<Symptom<'a>>) {
    for client in scene.live.clients() {
        symptoms.extend(commit_per_record(scene, client));
    }
    for (id, group) in scene.live.groups() {
        symptoms.extend(repeated_rebalances(scene, id, group));
        let unresolved = own_departures(group).filter(|departure| is_unresolved(scene, departure));
        symptoms.extend(unresolved.filter_map(|departure| timeout(scene, id, departure)));
    }
    for (id, group, view) in settled_groups(scene) {
        symptoms.extend(idle_members(scene, id, group, view));
    }
}

/// The consumer groups that have been stable for a moment.
pub(super) fn settled_groups<'a, 's>(
    scene: &'s Scene<'a>,
) -> impl Iterator<Item = (&'a str, &'a LiveGroup, &'s GroupView)> {
    scene.groups.iter().filter_map(|view| {
        let (id, group) = scene.live.group_with_id(&view.group)?;
        let is_settled = group.stable_since().is_none_or(|since| !is_recent(since, GRACE, scene.now));
        let is_stable = view.state == StateName::Stable && view.protocol_type.as_deref() == Some("consumer");
        (is_stable && is_settled).then_some((id, group, view))
    })
}

fn commit_per_record<'a>(scene: &Scene<'a>, client: &'a LiveClient) -> Option<Symptom<'a>> {
    let activity = client.activity(WINDOW, scene.now);
    // While records arrive one by one, the usual commit after each poll looks the same. Only a backlog tells them apart.
    let is_frequent = client.early_commits.min(activity.single_commits) >= MIN_EARLY_COMMITS;
    let reads_own_topics = client.readings.keys().any(|(topic, _)| !is_framework_topic(topic));
    (is_frequent && reads_own_topics && activity.single_commits * 10 >= activity.commits * 8).then(|| Symptom {
        group: client.only_group().map(|group| &**group),
        title: format!("{} commits after every record", shown(&client.name)),
        explanation: "Each commit is a request, and a write to __consumer_offsets.".to_owned(),
        evidence: format!(
            "In the last minute, it fetched {} and committed {} times.",
            count(activity.fetched, "record"),
            format_number(activity.commits as i64)
        ),
        ..Symptom::of_client(Check::CommitPerRecord, client, &[ApiKey::OffsetCommit])
    })
}

/// The departures that no fault of the cluster explains.
fn own_departures(group: &LiveGroup) -> impl Iterator<Item = &Departure> {
    group.departures.iter().filter(|departure| !departure.follows_fault)
}

/// A symptom whose evidence is the timeline of a group.
fn of_group<'a>(check: Check, id: &'a str, client: &'a LiveClient) -> Symptom<'a> {
    let mut symptom = Symptom::of_client(check, client, &GROUP_APIS);
    symptom.requests.group = Some(id.into());
    Symptom { subject: id.to_owned(), group: Some(id), ..symptom }
}

fn repeated_rebalances<'a>(scene: &Scene<'a>, id: &'a str, group: &LiveGroup) -> Option<Symptom<'a>> {
    let is_recent = |at| is_recent(at, INCIDENT_TIME, scene.now);
    let mut replaced: Vec<&Departure> = Vec::new();
    for departure in own_departures(group).filter(|it| is_recent(it.at) && it.replaced_at.is_some()) {
        // One restart of a service replaces all its members, so members that were gone together count once.
        if replaced.last().is_none_or(|last| last.replaced_at <= Some(departure.at)) {
            replaced.push(departure);
        }
    }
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
            "Members were replaced {}. The last one, {}, {}. The rebalances took {}.",
            count(replaced.len(), "time"),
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
        // Kafka Streams does not leave its group when it closes, so that a restart keeps its tasks.
        DepartureKind::Vanished if streams_instance(&client.id).is_some() => return None,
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
    // Spring gives a retry topic one partition, and as many consumers as its original topic.
    let members = view.members.iter().filter(|member| member.subscribed.iter().any(|it| !is_framework_topic(it)));
    let members: Vec<_> = members.collect();
    let idle: Vec<_> = members.iter().filter(|member| member.target.is_empty()).collect();
    let partitions: usize = members.iter().map(|member| member.target.len()).sum();
    // The members of Kafka Streams can have standby tasks.
    let is_streams = view.protocol.as_deref() == Some("stream");
    let first = idle.first().filter(|_| partitions > 0 && !is_streams)?;
    let member = group.members.get(&first.member).filter(|member| scene.live.is_connected(member))?;
    let cause = if partitions < members.len() { "" } else { " Its assignor divides each topic by itself." };
    Some(Symptom {
        title: format!("{} has {} without a partition", shown(id), count(idle.len(), "member")),
        explanation: "Only one member of a group reads a partition, so further members do nothing.".to_owned(),
        evidence: format!("It has {} for {}.{cause}", count(members.len(), "member"), count(partitions, "partition")),
        ..of_group(Check::IdleMembers, id, scene.live.client(&member.client)?)
    })
}
