//! The checks that follow the progress of groups over time.
//!
//! A broker sees fetches and commits, but not the work between them. A record *waits* if a member has fetched it, and
//! has not committed it yet. That is normal while the member works, so these checks first allow for the work.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use shore_base::{Collect, Duration, Instant};
use shore_broker::group::{GroupView, MemberView};
use shore_ledger::live::{LiveClient, Reading, Refetch, is_recent};
use shore_view::capture::ledger;
use shore_view::capture::live::shown;
use shore_view::message::RecordAddress;
use shore_view::names::{ErrorTopic, split_error_topic};
use shore_view::text::{self, count, format_number};
use shore_wire::api::ApiKey;

use super::checks::Check;
use super::{Scene, Symptom, changes, seconds};

/// Kafka Streams commits every 30 seconds, and Spring's default error handler gives up much sooner.
const STUCK_TIME: Duration = Duration::from_secs(45);

/// For a member that still fetches. It may commit on a timer of a minute.
const UNCOMMITTED_TIME: Duration = Duration::from_secs(90);

/// An idle consumer sends a fetch every half second, and kafkajs every five.
const FETCH_PAUSE: Duration = Duration::from_secs(15);

/// A longer pause between two checks of a partition means that it had no connected member meanwhile.
const MAX_CHECK_PAUSE: Duration = Duration::from_secs(3);

const MIN_REFETCHES: u32 = 3;
const MAX_OTHER_SUSPECTS: usize = 3;

/// With its defaults, the Java client has 300 seconds for a poll of 500 records.
const MAX_RECORD_TIME: Duration = Duration::from_millis(600);
const MAX_POLL_RECORDS: i64 = 500;

/// Work may take this many times as long as it took before.
const TOLERANCE: u32 = 3;

/// The lag rises between two commits even in a healthy group. So the check compares the lowest lag of each period.
const LAG_PERIODS: u32 = 4;
const LAG_PERIOD: Duration = Duration::from_secs(30);
const MIN_LAG_GROWTH: i64 = 20;

/// The commit history of each group, by its id.
#[derive(Default)]
pub(super) struct Progress(BTreeMap<Arc<str>, GroupProgress>);

#[derive(Default)]
struct GroupProgress {
    partitions: BTreeMap<PartitionId, PartitionProgress>,
    /// By member id.
    members: BTreeMap<Arc<str>, MemberProgress>,
    /// The records that the group has committed, and how long its members had records waiting before that.
    committed_records: i64,
    work_time: Duration,
    /// The longest of those waits.
    longest_wait: Duration,
    /// Oldest first.
    lags: VecDeque<LagSample>,
}

type PartitionId = (Arc<str>, i32);

#[derive(Clone, Copy, Default)]
struct PartitionProgress {
    /// The committed offset, or else the offset at which a member has begun.
    offset: i64,
    /// For how long a connected member has had records waiting at `offset`.
    waited: Duration,
    seen_at: Instant,
    /// There was a finding at `offset`. After a restart, the backlog behind it is then no excuse.
    was_stuck: bool,
    /// It has reached `offset` with a record that the member had gone back to.
    follows_retry: bool,
}

#[derive(Default)]
struct MemberProgress {
    has_committed: bool,
    /// Since when records wait without any commit, and how many waited at first.
    wait: Option<(Instant, i64)>,
    /// The member has a finding now. Such a wait must not count as the group's usual time for its work.
    is_reported: bool,
    /// When it has last committed a record that it had gone back to.
    retry_ended_at: Option<Instant>,
}

struct LagSample {
    at: Instant,
    lag: i64,
    committed_records: i64,
}

/// A partition with waiting records.
struct Waiting<'a> {
    id: &'a PartitionId,
    reading: &'a Reading,
    records: i64,
    progress: PartitionProgress,
}

/// A member, with what it has done since the last check.
struct Member<'a, 'v> {
    group: &'a str,
    client: &'a LiveClient,
    committed_records: i64,
    /// It has gone back to one of those records before.
    has_ended_retry: bool,
    lag: i64,
    waiting: Vec<Waiting<'v>>,
}

impl Progress {
    pub fn find_symptoms<'a>(&mut self, scene: &Scene<'a>, symptoms: &mut Vec<Symptom<'a>>) {
        self.0.retain(|id, _| scene.live.group(id).is_some());
        // A sink connector decides itself when it commits.
        let is_checked = |view: &&GroupView| {
            view.protocol_type.as_deref() == Some("consumer") && !view.group.starts_with("connect-")
        };
        for view in scene.groups.iter().filter(is_checked) {
            self.0.entry(view.group.clone()).or_default().find_symptoms(scene, view, symptoms);
        }
    }
}

impl GroupProgress {
    fn find_symptoms<'a>(&mut self, scene: &Scene<'a>, view: &GroupView, symptoms: &mut Vec<Symptom<'a>>) {
        self.members.retain(|id, _| view.members.iter().any(|member| member.member == *id));
        if scene.live.has_recent_fault(MAX_CHECK_PAUSE, scene.now) {
            self.restart_waits();
        }
        let offsets = view.offsets.iter().map(|it| ((&*it.topic, it.partition), it.offset)).collect_map();
        let mut lag = 0;
        let mut last_member = None;
        let symptoms_before = symptoms.len();
        for seen in &view.members {
            let Some(member) = self.observe(scene, view, &offsets, seen) else { continue };
            self.update_wait(scene.now, &seen.member, &member);
            let retry_ended_at = self.members.get(&seen.member).and_then(|progress| progress.retry_ended_at);
            let is_busy = retry_ended_at.is_some_and(|at| is_recent(at, STUCK_TIME, scene.now));
            let symptom = fetches_again(scene, &member, is_busy).or_else(|| self.overdue(scene, &seen.member, &member));
            self.members.entry(seen.member.clone()).or_default().is_reported = symptom.is_some();
            if let Some(record) = symptom.as_ref().and_then(|symptom| symptom.record.as_ref()) {
                let id = ((*record.topic).into(), record.partition);
                self.partitions.entry(id).and_modify(|partition| partition.was_stuck = true);
            }
            symptoms.extend(symptom);
            lag += member.lag;
            last_member = Some((member.group, member.client));
        }
        // A stuck member explains the lag.
        match last_member.filter(|_| symptoms.len() == symptoms_before) {
            Some((group, client)) => {
                self.sample_lag(scene.now, lag);
                symptoms.extend(self.growing_lag(group, client));
            }
            None => self.lags.clear(),
        }
    }

    /// A member can be waiting for the cluster, so the time until the end of a fault does not count.
    fn restart_waits(&mut self) {
        for partition in self.partitions.values_mut() {
            partition.waited = Duration::ZERO;
        }
        for member in self.members.values_mut() {
            member.wait = None;
        }
        self.lags.clear();
    }

    /// `None` unless the member is connected.
    fn observe<'a: 'v, 'v>(
        &mut self,
        scene: &Scene<'a>,
        view: &GroupView,
        offsets: &BTreeMap<(&str, i32), i64>,
        seen: &'v MemberView,
    ) -> Option<Member<'a, 'v>> {
        let (group, live_group) = scene.live.group_with_id(&view.group)?;
        let session = live_group.members.get(&seen.member).filter(|member| scene.live.is_connected(member))?;
        let client = scene.live.client(&session.client)?;
        let mut member =
            Member { group, client, committed_records: 0, has_ended_retry: false, lag: 0, waiting: Vec::new() };
        let shared_topics = topics_of_other_groups(scene, client, group);
        for id in seen.assignment.iter().filter(|(topic, _)| !is_retry_topic(topic)) {
            let name = (&*id.0, id.1);
            let lag = |offset| ledger(scene.world).group_lag(group, name, offset).unwrap_or(0);
            // An earlier run of the program can have had the same client id.
            let reading = client.readings.get(id).filter(|it| it.at >= client.since && !shared_topics.contains(&id.0));
            let committed = offsets.get(&name).copied();
            let Some(offset) = committed.or(reading.map(|it| it.first_offset)) else { continue };
            let moved = PartitionProgress { offset, seen_at: scene.now, ..PartitionProgress::default() };
            // A fast consumer can fetch and commit before the first check sees the partition.
            let first = PartitionProgress { offset: reading.map_or(offset, |it| it.first_offset), ..moved };
            let progress = self.partitions.entry(id.clone()).or_insert(first);
            let records = reading.map_or(0, |reading| lag(offset) - lag(reading.position));
            member.committed_records += committed.map_or(0, |offset| lag(progress.offset) - lag(offset)).max(0);
            member.lag += lag(offset);
            if progress.offset != offset {
                let refetch = reading.and_then(|reading| reading.refetch);
                let follows_retry = refetch.is_some_and(|refetch| refetch.offset >= progress.offset);
                member.has_ended_retry |= follows_retry;
                *progress = PartitionProgress { follows_retry, ..moved };
            }
            let pause = scene.now.since(std::mem::replace(&mut progress.seen_at, scene.now));
            if let Some(reading) = reading.filter(|_| records > 0) {
                progress.waited += pause.min(MAX_CHECK_PAUSE);
                member.waiting.push(Waiting { id, reading, records, progress: *progress });
            }
        }
        Some(member)
    }

    fn update_wait(&mut self, now: Instant, id: &Arc<str>, member: &Member<'_, '_>) {
        let progress = self.members.entry(id.clone()).or_default();
        if member.has_ended_retry {
            progress.retry_ended_at = Some(now);
        }
        if member.committed_records > 0 {
            let wait = progress.wait.take().filter(|_| !progress.is_reported);
            let duration = wait.map_or(Duration::ZERO, |(since, _)| now.since(since));
            progress.has_committed = true;
            self.committed_records += member.committed_records;
            self.work_time += duration;
            self.longest_wait = self.longest_wait.max(duration);
        }
        match member.waiting.iter().map(|waiting| waiting.records).sum() {
            0 => progress.wait = None,
            records => _ = progress.wait.get_or_insert((now, records)),
        }
    }

    /// How long a correct member may need for the records that it has fetched.
    fn allowed_time(&self, client: &LiveClient, records: i64) -> Duration {
        let records = if changes::limits_poll_records(client) { records.min(MAX_POLL_RECORDS) } else { records };
        let records = u32::try_from(records).unwrap_or(u32::MAX);
        match self.committed_records {
            0 => MAX_RECORD_TIME * records,
            committed => {
                let expected = self.work_time.mul_f64(f64::from(records) / committed as f64);
                expected.max(self.longest_wait) * TOLERANCE
            }
        }
    }

    /// A member that has committed nothing for too long.
    fn overdue<'a>(&self, scene: &Scene<'a>, id: &str, member: &Member<'a, '_>) -> Option<Symptom<'a>> {
        let progress = self.members.get(id)?;
        let (since, records) = progress.wait?;
        let duration = scene.now.since(since);
        let client = member.client;
        let fetches = member.waiting.iter().filter_map(|waiting| scene.live.last_fetch_at(waiting.reading));
        let is_fetching = fetches.max().is_some_and(|at| is_recent(at, FETCH_PAUSE, scene.now));
        let fetches_in_background = changes::fetches_in_background(client);
        // Such a library also fetches while the application is stuck, so there the group's history counts too.
        let is_known_to_commit = progress.has_committed || (fetches_in_background && self.committed_records > 0);
        if is_fetching && !is_known_to_commit {
            return (duration >= UNCOMMITTED_TIME).then(|| never_commits(member, duration));
        }
        let minimum = match is_fetching {
            false => STUCK_TIME,
            true if fetches_in_background => UNCOMMITTED_TIME,
            // The application still polls, so it has gone past the records, and may commit them later.
            true => return None,
        };
        // The likely cause is a partition that was stuck before, or else one whose commit is in the middle of a
        // response, or else the one that was fetched first.
        let rank = |it: &&Waiting<'_>| {
            (!it.progress.was_stuck, it.reading.is_fetch_boundary(it.progress.offset), it.reading.at)
        };
        let first = member.waiting.iter().min_by_key(rank)?;
        // A Java consumer that keeps committing the same offsets is polling, and not working.
        let is_polling = changes::limits_poll_records(client) && client.activity(FETCH_PAUSE, scene.now).commits > 1;
        let may_be_working = !first.progress.was_stuck && !is_polling;
        let allowed = if may_be_working { self.allowed_time(client, records) } else { Duration::ZERO };
        if duration < minimum + allowed {
            return None;
        }
        let waiting: i64 = member.waiting.iter().map(|waiting| waiting.records).sum();
        let is_certain = waiting == 1 && !fetches_in_background;
        let fetched = match waiting {
            1 => "this record".to_owned(),
            _ => format!("this record and {} more", format_number(waiting - 1)),
        };
        let name = shown(&client.name);
        let mut evidence =
            format!("{name} has fetched {fetched}, and has committed nothing for {}.", seconds(duration));
        evidence += &describe_suspects(member.waiting.iter().filter(|other| other.id != first.id));
        Some(stuck(scene, member, (first.id, first.progress.offset), is_certain, &evidence))
    }

    fn sample_lag(&mut self, now: Instant, lag: i64) {
        // A request for the advice checks between two samples. The window must not shrink then.
        if self.lags.back().is_some_and(|last| is_recent(last.at, Duration::from_secs(1), now)) {
            return;
        }
        self.lags.push_back(LagSample { at: now, lag, committed_records: self.committed_records });
        while self.lags.get(1).is_some_and(|second| !is_recent(second.at, LAG_PERIOD * LAG_PERIODS, now)) {
            self.lags.pop_front();
        }
    }

    fn growing_lag<'a>(&self, group: &'a str, client: &'a LiveClient) -> Option<Symptom<'a>> {
        let (first, last) = self.lags.front().zip(self.lags.back())?;
        let duration = last.at.since(first.at);
        let growth = last.lag - first.lag;
        let committed = last.committed_records - first.committed_records;
        if duration < LAG_PERIOD * LAG_PERIODS || growth < MIN_LAG_GROWTH || committed == 0 {
            return None;
        }
        let lowest = |period: u32| {
            let start = first.at + LAG_PERIOD * period;
            self.lags.iter().filter(|it| (start..start + LAG_PERIOD).contains(&it.at)).map(|it| it.lag).min()
        };
        let rate = |records: i64| text::records_per_second(records as f64 / duration.as_secs_f64());
        let rises_in_each_period = (1..LAG_PERIODS).all(|period| lowest(period) > lowest(period - 1));
        // With rare commits, `growth` can be the records since the last one, and the lows can rise by chance.
        let rise_of_lows = lowest(LAG_PERIODS - 1)? - lowest(0)?;
        (rises_in_each_period && rise_of_lows >= MIN_LAG_GROWTH / 2).then(|| Symptom {
            subject: group.to_owned(),
            group: Some(group),
            title: format!("The lag of {} keeps growing", shown(group)),
            explanation: "Records arrive faster than the group commits them, so each one waits longer.".to_owned(),
            evidence: format!(
                "In {}, the lag rose from {} to {}. Its topics got {}, and it committed {}.",
                seconds(duration),
                format_number(first.lag),
                format_number(last.lag),
                rate(committed + growth),
                rate(committed)
            ),
            ..Symptom::of_client(Check::GrowingLag, client, &[ApiKey::Fetch, ApiKey::OffsetCommit])
        })
    }
}

/// A member that goes back to the same record again and again, by a seek or by a restart.
///
/// After an error, Spring also seeks back in the partitions of the poll that it has not reached. So a record can be
/// waiting for the retries in another partition, unless the member goes back to it alone. `is_busy` is true if the
/// member has recently finished such retries.
fn fetches_again<'a>(scene: &Scene<'a>, member: &Member<'a, '_>, is_busy: bool) -> Option<Symptom<'a>> {
    let is_lone = |refetch: &Refetch| refetch.lone_count >= MIN_REFETCHES;
    let refetched = member.waiting.iter().filter_map(|waiting| Some((waiting, waiting.reading.refetch?)));
    let suspects = refetched.filter(|(waiting, refetch)| {
        let is_repeating = refetch.count >= MIN_REFETCHES && is_recent(refetch.last_at, STUCK_TIME, scene.now);
        is_repeating && refetch.offset >= waiting.progress.offset && (is_lone(refetch) || !is_busy)
    });
    // A partition whose retries have ended was not waiting for another, so the member handles it first.
    let rank = |(waiting, refetch): &(&Waiting<'_>, Refetch)| {
        Reverse((refetch.lone_count, waiting.progress.follows_retry, refetch.count))
    };
    let (waiting, refetch) = suspects.clone().min_by_key(rank).filter(|(it, _)| it.progress.waited >= STUCK_TIME)?;
    let others = suspects.map(|(other, _)| other).filter(|other| other.id != waiting.id && !is_lone(&refetch));
    let others = describe_suspects(others);
    let evidence = format!(
        "{} has fetched this record {} times, and has not committed it for {}.{others}",
        shown(&member.client.name),
        format_number(i64::from(refetch.count) + 1),
        seconds(waiting.progress.waited)
    );
    // A consumer that restarts goes back to its committed offset, which can be before the record that fails.
    let is_exact = waiting.progress.offset < refetch.offset || !has_restarted(scene, member);
    Some(stuck(scene, member, (waiting.id, refetch.offset), is_exact && others.is_empty(), &evidence))
}

fn describe_suspects<'w>(others: impl Iterator<Item = &'w Waiting<'w>>) -> String {
    let describe = |other: &Waiting<'_>| {
        let partition = text::partition(&other.id.0, other.id.1);
        format!(" The cause can also be near offset {} of {partition}.", format_number(other.progress.offset))
    };
    others.take(MAX_OTHER_SUSPECTS).map(describe).collect()
}

/// kafkajs commits what it has handled before it restarts, so its restarts do not count.
fn has_restarted(scene: &Scene<'_>, member: &Member<'_, '_>) -> bool {
    !changes::is_kafkajs(member.client) && is_recent(member.client.since, STUCK_TIME, scene.now)
}

fn stuck<'a>(
    scene: &Scene<'a>,
    member: &Member<'a, '_>,
    (id, from): (&PartitionId, i64),
    is_certain: bool,
    evidence: &str,
) -> Symptom<'a> {
    let topic = &*id.0;
    let partition = id.1;
    let log = ledger(scene.world).partition(topic, partition);
    let offset = log.map_or(from, |log| log.next_record(from, member.client.is_read_committed));
    let nearness = if is_certain { "at" } else { "near" };
    let position = format!("{nearness} offset {} of {}", format_number(offset), text::partition(topic, partition));
    Symptom {
        subject: format!("{} {topic} {partition}", member.group),
        group: Some(member.group),
        title: format!("{} is stuck {position}", shown(member.group)),
        explanation: "Later records wait behind it. Usually the record cannot be deserialized, or its handler fails \
                      or hangs."
            .to_owned(),
        evidence: format!("{evidence} Its lag is {}.", format_number(member.lag)),
        record: Some(RecordAddress { topic: topic.into(), partition, offset }),
        ..Symptom::of_client(Check::StuckConsumer, member.client, &[ApiKey::Fetch, ApiKey::OffsetCommit])
    }
}

fn never_commits<'a>(member: &Member<'a, '_>, duration: Duration) -> Symptom<'a> {
    let records: i64 = member.waiting.iter().map(|waiting| waiting.records).sum();
    Symptom {
        subject: member.group.to_owned(),
        group: Some(member.group),
        title: format!("{} reads, but does not commit", shown(member.group)),
        explanation:
            "After a restart or a rebalance, it reads these records again, or skips those that came meanwhile."
                .to_owned(),
        evidence: format!(
            "In {}, {} has fetched {} and committed none.",
            seconds(duration),
            shown(&member.client.name),
            count(records, "record")
        ),
        ..Symptom::of_client(Check::NeverCommits, member.client, &[ApiKey::Fetch, ApiKey::OffsetCommit])
    }
}

/// The consumer of a retry topic waits for the back-off of each record.
fn is_retry_topic(name: &str) -> bool {
    matches!(split_error_topic(name), Some((ErrorTopic::Retry, _)))
}

/// A fetch names no group. If several groups share a client id and a topic, nobody can tell whose fetch it was.
fn topics_of_other_groups<'s>(scene: &'s Scene<'_>, client: &LiveClient, group: &str) -> BTreeSet<&'s Arc<str>> {
    let views = if client.only_group().is_some() { &[][..] } else { &scene.groups };
    let others = views.iter().filter(|view| *view.group != *group && client.groups.contains(&view.group));
    others.flat_map(|view| &view.members).flat_map(|member| &member.subscribed).collect_set()
}
