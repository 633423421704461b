//! The cards of real producers and consumers.

use std::rc::Rc;

use shore_base::{Collect, Duration, Instant, SmallSort};
use shore_ledger::live::{self, LiveLedger, Software, WINDOW, is_recent, is_same_host};
use shore_ledger::{Counts, Ledger, RATE_WINDOW};
use shore_sim::NO_GROUP;

use super::{groups, shown};
use crate::message::{
    AssignedPartition, ClientAccess, Group, GroupLag, GroupType, LagOrigin, LiveClient, LiveGroup, Member, Producer,
    Screen, Silence,
};
use crate::names::{pool_prefix, streams_instance};
use crate::text;

/// A card stays this long after the last connection of its client has closed.
const CARD_RETENTION: Duration = Duration::from_secs(60);

/// A program that creates a client for each record must not fill the stage.
const MAX_CLOSED_CARDS: usize = 3;
const MAX_CARDS: usize = 60;

type Facts = Vec<(Rc<str>, Rc<str>)>;

/// Replaces the producers, and completes the groups and their members.
pub fn add_to_screen(screen: &mut Screen, ledger: &Ledger, live: &LiveLedger, now: Instant) {
    for group in screen.groups.iter_mut().map(Rc::make_mut) {
        complete_group(group, ledger, live, now);
    }
    // The card of a Kafka Streams instance in its group stands for all its clients.
    let members = screen.groups.iter().flat_map(|group| &group.members).filter_map(|member| member.live.as_ref());
    let instances: Vec<String> = members.filter_map(|it| Some(streams_instance(&it.id)?.to_owned())).collect();
    let has_own_card =
        |client: &live::LiveClient| streams_instance(&client.id).is_none_or(|it| !instances.iter().any(|id| id == it));
    let producers = with_cards(live, now, |client| client.producing.acks.is_some() && has_own_card(client));
    screen.producers = pools(producers).iter().map(|pool| Rc::new(producer(pool, now))).collect();
    let is_member = |client: &live::LiveClient| {
        let mut members = screen.groups.iter().flat_map(|group| &group.members);
        members.any(|member| member.live.as_ref().map(|it| &it.id).or(member.actor.as_ref()) == Some(&client.id))
    };
    let reads_alone = |client: &live::LiveClient| {
        let was_member = client.groups.iter().any(|id| live.group(id).is_some_and(|it| !it.rebalances.is_empty()));
        client.current_readings().next().is_some() && !is_member(client) && !was_member && has_own_card(client)
    };
    let readers = with_cards(live, now, reads_alone);
    if !readers.is_empty() {
        let members = readers.into_iter().map(|client| Rc::new(reader(client, ledger, now))).collect();
        screen.groups.push(Rc::new(Group { id: NO_GROUP.into(), state: "Stable".into(), members, ..Group::default() }));
    }
}

/// The clients of one kind that get a card, sorted by name.
fn with_cards(
    live: &LiveLedger,
    now: Instant,
    is_of_kind: impl Fn(&live::LiveClient) -> bool,
) -> Vec<&live::LiveClient> {
    // The card of the registry stands for its clients.
    let is_of_registry = |client: &live::LiveClient| !client.is_of_user && client.id.starts_with(shore_registry::NAME);
    let newest_first = live.clients().rev().filter(|client| is_of_kind(client) && !is_of_registry(client));
    let (mut clients, mut closed): (Vec<_>, Vec<_>) = newest_first.partition(|client| client.closed_at.is_none());
    closed.retain(|client| client.closed_at.is_some_and(|at| is_recent(at, CARD_RETENTION, now)));
    closed.truncate(MAX_CLOSED_CARDS);
    clients.truncate(MAX_CARDS);
    clients.extend(closed);
    clients.small_sort_by(|one, other| one.name.cmp(&other.name));
    clients
}

/// Groups the Java producers whose ids share a prefix, and that have the same host and principal.
fn pools(producers: Vec<&live::LiveClient>) -> Vec<Vec<&live::LiveClient>> {
    let mut pools: Vec<Vec<&live::LiveClient>> = Vec::new();
    for client in producers {
        let prefix = shared_prefix(client);
        let is_sibling = |other: &live::LiveClient| {
            let has_same_origin = other.principal == client.principal && is_same_host(&other.host, &client.host);
            prefix.is_some() && shared_prefix(other) == prefix && has_same_origin
        };
        match pools.iter_mut().find(|pool| is_sibling(pool[0])) {
            Some(pool) => pool.push(client),
            None => pools.push(vec![client]),
        }
    }
    pools
}

fn shared_prefix(client: &live::LiveClient) -> Option<&str> {
    let is_java = client.software.name() == Some("apache-kafka-java");
    streams_instance(&client.id).or_else(|| pool_prefix(&client.id)).filter(|_| is_java)
}

/// One client that stands for all of a pool.
fn pool_sum(pool: &[&live::LiveClient]) -> live::LiveClient {
    let first = pool[0];
    let mut sum = first.clone();
    for other in &pool[1..] {
        sum.absorb(other);
    }
    let prefix = shared_prefix(first).unwrap_or_default();
    // Clients with the same id have a suffix in their names, such as the host. The pool keeps it, to stay unique.
    sum.name = format!("{prefix}*{}", first.name.strip_prefix(&*first.id).unwrap_or_default()).into();
    sum.id = prefix.into();
    sum
}

/// The card of one producer, or of several that form a pool.
fn producer(pool: &[&live::LiveClient], now: Instant) -> Producer {
    let sum = (pool.len() > 1).then(|| pool_sum(pool));
    let client = sum.as_ref().unwrap_or(pool[0]);
    let each_value = |setting: fn(&live::Producing) -> &'static str| {
        Vec::from_iter(pool.iter().map(|client| setting(&client.producing)).collect_set()).join(", ")
    };
    let producing = &client.producing;
    let records = producing.topics.values().sum::<u64>() as i64;
    let busiest = producing.topics.iter().max_by_key(|(_, records)| **records);
    let rate = client.rate(now, |activity| activity.records);
    let recent = Some(client.activity(RATE_WINDOW, now)).filter(|activity| activity.batches > 0);
    let activity = recent.unwrap_or_else(|| client.activity(WINDOW, now));
    let batch = match activity.batches {
        0 => "none in a minute".to_owned(),
        batches => {
            let records = text::count((activity.records + batches / 2) / batches, "record");
            format!("{records}, {}", text::size(activity.bytes / batches))
        }
    };
    let acks = each_value(|producing| acks_text(producing.acks.unwrap_or_default()));
    let mut idempotence = each_value(|producing| match producing.producer_id {
        Some(_) if producing.is_transactional => "On, with transactions",
        Some(_) => "On",
        None => "Off",
    });
    if let Some(id) = producing.producer_id.filter(|_| sum.is_none()) {
        idempotence += &format!(", producer id {id}");
    }
    let bytes_per_second = text::size(client.rate(now, |activity| activity.bytes) as u64);
    let topics: Vec<&str> = producing.topics.keys().map(|topic| &**topic).take(20).collect();
    let behaviour = facts([
        ("Topics", topics.join(", ")),
        ("Records since start", text::format_number(records)),
        ("acks", acks.clone()),
        ("Idempotence", idempotence),
        ("Compression", each_value(|producing| producing.codec.map_or("not reported", |codec| codec.name()))),
        ("Average batch", batch.clone()),
        ("Rate", format!("{}, {bytes_per_second}/s", text::records_per_second(rate))),
    ]);
    let figures = facts([("Rate", text::records_per_second(rate)), ("Batch", batch)]);
    let mut live = LiveClient { figures, behaviour, ..details(client, now) };
    if sum.is_some() {
        live.pool = pool.iter().map(|client| shown(&client.name)).collect();
        live.identity[0] = ("Client ids".into(), live.pool.join(", ").into());
        live.figures.push(("Pool".into(), text::count(pool.len(), "producer").into()));
    }
    Producer {
        name: shown(&client.name),
        topic: busiest.map_or("", |(topic, _)| topic).into(),
        topics: producing.topics.keys().map(|topic| (**topic).into()).collect(),
        rate_milli: (rate * 1_000.0) as u32,
        running: client.closed_at.is_none(),
        acks: Some(acks.into()),
        counts: counts(client, records),
        access: access(client),
        live: Some(Rc::new(live)),
        ..Producer::default()
    }
}

/// The counts of a client that has written this many of the records in question.
pub(super) fn counts(client: &live::LiveClient, records: i64) -> Counts {
    let producing = &client.producing;
    Counts {
        sent: records,
        acknowledged: records,
        in_log: records,
        retried: producing.deduplicated as i64,
        duplicated: producing.duplicates.as_ref().map_or(0, |duplicates| duplicates.records as i64),
        ..Counts::default()
    }
}

fn complete_group(group: &mut Group, ledger: &Ledger, live: &LiveLedger, now: Instant) {
    let seen = live.group(&group.id);
    let summary = seen.map(|seen| groups::summary(seen, now)).unwrap_or_default();
    let topic_lags = add_lags(group, ledger, live);
    let origin = if group.committed.is_empty() { LagOrigin::LogStart } else { LagOrigin::CommittedOffset };
    let records = topic_lags.iter().map(|(_, lag)| *lag).reduce(i64::saturating_add);
    let lag = records.map(|records| GroupLag { records, origin });
    group.live = Some(Rc::new(LiveGroup { lag, topic_lags, ..summary }));
    for member in group.members.iter_mut().map(Rc::make_mut).filter(|member| member.actor.is_none()) {
        let session = seen.and_then(|seen| seen.members.get(&*member.member_id));
        let by_id = || live.clients().rfind(|client| client.id == member.client_id);
        let client = session.and_then(|session| live.client(&session.client)).or_else(by_id);
        member.running = session.is_none_or(|session| live.is_connected(session)) && client.is_some();
        member.silence = member.silence.filter(|_| !member.running).map(|it| Silence { seconds: None, ..it });
        let Some(client) = client else {
            member.client_id = shown(&member.client_id);
            continue;
        };
        let mut details = consumer_details(client, member, client.groups.len() <= 1, now);
        let timeouts = session.map(|it| [("Session timeout", it.session_timeout), ("Poll interval", it.poll_interval)]);
        for (label, timeout) in timeouts.into_iter().flatten() {
            details.behaviour.extend(timeout.map(|it| (label.into(), text::time_span(it.as_millis() as i64).into())));
        }
        if let Some(instance) = streams_instance(&client.id) {
            let siblings = live.clients().filter(|other| streams_instance(&other.id) == Some(instance));
            let topics = siblings.flat_map(|other| other.producing.topics.keys()).collect_set();
            member.output_topics = topics.into_iter().map(|topic| (**topic).into()).collect();
        }
        member.client_id = shown(&client.name);
        member.access = access(client);
        member.live = Some(Rc::new(details));
    }
}

/// A broker knows only the committed offsets, so all lags count from those. Returns the lag in each topic.
fn add_lags(group: &mut Group, ledger: &Ledger, live: &LiveLedger) -> Vec<(Rc<str>, i64)> {
    let id = group.id.clone();
    for committed in &mut group.committed {
        committed.lag = ledger.group_lag(&id, (&committed.topic, committed.partition), committed.offset);
    }
    let has_offsets = group.has_coordinator() && group.kind != GroupType::Share;
    let offsets = group.committed.iter().map(|it| ((it.topic.clone(), it.partition), it.offset)).collect_map();
    let committed = |topic: &Rc<str>, partition| offsets.get(&(topic.clone(), partition)).copied();
    let lag = |topic: &Rc<str>, partition| {
        ledger.group_lag(&id, (topic, partition), committed(topic, partition).unwrap_or(0)).filter(|_| has_offsets)
    };
    for assigned in group.members.iter_mut().flat_map(|member| &mut Rc::make_mut(member).assignment) {
        assigned.position = committed(&assigned.topic, assigned.partition);
        assigned.lag = lag(&assigned.topic, assigned.partition);
    }
    let topic_lag = |topic: Rc<str>| {
        let sum = ledger.partitions_of(&topic).filter_map(|index| lag(&topic, index)).reduce(i64::saturating_add)?;
        Some((topic, sum))
    };
    // A group that has lost its members before its first commit has no topics, but its clients have fetched some.
    let clients =
        live.clients().filter(|client| client.closed_at.is_none() && client.only_group().is_some_and(|it| **it == *id));
    let fetched = clients.flat_map(live::LiveClient::current_readings).map(|((topic, _), _)| Rc::from(&**topic));
    let topics = group.topics();
    let topics = if topics.is_empty() { fetched.collect_set().into_iter().collect() } else { topics };
    topics.into_iter().filter_map(topic_lag).collect()
}

/// A consumer that assigns its partitions itself.
fn reader(client: &live::LiveClient, ledger: &Ledger, now: Instant) -> Member {
    let assignment = client.current_readings().map(|((topic, partition), reading)| {
        let log = ledger.partition(topic, *partition);
        let position = reading.position;
        AssignedPartition {
            topic: (**topic).into(),
            partition: *partition,
            position: Some(position),
            lag: log.map(|log| if client.is_read_committed { log.committed_lag(position) } else { log.lag(position) }),
            ..AssignedPartition::default()
        }
    });
    let mut member = Member {
        member_id: shown(&client.name),
        client_id: shown(&client.name),
        state: "Stable".into(),
        running: client.closed_at.is_none(),
        access: access(client),
        assignment: assignment.collect(),
        ..Member::default()
    };
    member.live = Some(Rc::new(consumer_details(client, &member, true, now)));
    member
}

/// A fetch names neither a group nor a member. Its partition tells the member, if the client id has only one group.
fn consumer_details(client: &live::LiveClient, member: &Member, has_one_group: bool, now: Instant) -> LiveClient {
    let is_assigned = |topic: &str, partition: i32| {
        member.assignment.iter().any(|assigned| *assigned.topic == *topic && assigned.partition == partition)
    };
    let readings = client.readings.iter().filter(|((topic, partition), _)| is_assigned(topic, *partition));
    let rate = match has_one_group {
        true => text::records_per_second(readings.map(|(_, reading)| reading.rate(client, now)).sum()),
        false => "unknown: several groups use this client id".to_owned(),
    };
    let isolation = match (client.readings.is_empty(), client.is_read_committed) {
        (true, _) => "not reported",
        (false, true) => "read_committed",
        (false, false) => "read_uncommitted",
    };
    let commits = format!("{} in the last minute", text::format_number(client.activity(WINDOW, now).commits as i64));
    LiveClient {
        figures: if has_one_group { facts([("Rate", rate.clone())]) } else { Facts::new() },
        behaviour: facts([("Rate", rate), ("Isolation level", isolation.to_owned()), ("Commits", commits)]),
        ..details(client, now)
    }
}

fn details(client: &live::LiveClient, now: Instant) -> LiveClient {
    let software = software(client);
    let minutes = |since: Instant| format!("{} min", now.since(since).as_secs() / 60);
    let connections = match client.closed_at {
        Some(_) => "closed".to_owned(),
        None => format!("{} from {}, for {}", client.connections, client.host, minutes(client.since)),
    };
    let identity = facts([
        ("Client id", if client.id.is_empty() { "not reported".to_owned() } else { shown(&client.id).to_string() }),
        ("Software", software.as_deref().unwrap_or("not reported").to_owned()),
        ("Principal", shown(client.principal.as_deref().unwrap_or("User:ANONYMOUS")).to_string()),
        ("Connections", connections),
    ]);
    LiveClient {
        id: client.id.clone(),
        software,
        is_connected: client.closed_at.is_none(),
        identity,
        ..LiveClient::default()
    }
}

fn software(client: &live::LiveClient) -> Option<Rc<str>> {
    let Software::Reported { name, version } = &client.software else {
        return (client.software == Software::KafkaJs).then(|| "probably kafkajs".into());
    };
    // Confluent's clients append the version of librdkafka.
    let version = version.split("-rdkafka-").next().unwrap_or(version);
    Some(shown(&format!("{name} {version}")))
}

fn access(client: &live::LiveClient) -> ClientAccess {
    ClientAccess { principal: client.principal.as_deref().filter(|_| client.is_of_user).map(shown), throttle_millis: 0 }
}

pub(super) fn acks_text(acks: i16) -> &'static str {
    match acks {
        0 => "0",
        1 => "1",
        _ => "all",
    }
}

fn facts<const N: usize>(rows: [(&str, String); N]) -> Facts {
    rows.into_iter().map(|(label, value)| (label.into(), value.into())).collect()
}
