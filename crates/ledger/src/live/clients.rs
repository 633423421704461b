//! Who is connected, and what each client has done in the last minute.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;

use bytes::Bytes;
use shore_base::{ConnId, Duration, Instant};
use shore_engine::{Engine, HOST_CLIENT_ID};
use shore_wire::api::ApiKey;
use shore_wire::compress::Codec;
use shore_wire::error::ErrorCode;
use shore_wire::frame::{Frame, decode_request, decode_request_head, decode_response, produce_acks};
use shore_wire::messages::{ApiVersionsRequest, MetadataRequest, MetadataResponse};

use super::appends::{Duplicates, PendingProduce, WrittenBatch};
use super::{LiveLedger, Request, is_recent, push_bounded};
use crate::{Ledger, RATE_WINDOW};

/// A client's [`Activity`] covers this time.
pub const WINDOW: Duration = Duration::from_secs(60);

/// A client is remembered this long after its last connection has closed.
pub const CLIENT_RETENTION: Duration = Duration::from_secs(300);

const MAX_RECONNECT_TIME: Duration = Duration::from_secs(2);
const MAX_CLIENTS: usize = 2_000;
const MAX_TEXT_BYTES: usize = 200;
const MAX_UNKNOWN_TOPICS: usize = 20;
const MAX_SINGLE_USES: usize = 1_000;

/// Later clients have greater numbers.
pub(super) type ClientNumber = u64;

/// The connections with the same client id, principal, host and software.
#[derive(Clone, Debug, Default)]
pub struct LiveClient {
    /// Unique. It is the client id, followed by what is different if another client has the same id.
    pub name: Rc<str>,
    pub id: Rc<str>,
    /// `None` in a cluster without security.
    pub principal: Option<Rc<str>>,
    pub software: Software,
    /// The IP address of its newest connection.
    pub host: Rc<str>,
    /// False for the tools and applications within the cluster's own process.
    pub is_of_user: bool,
    pub since: Instant,
    pub connections: u32,
    /// Set while it has no connections.
    pub closed_at: Option<Instant>,
    pub producing: Producing,
    /// By topic and partition. Includes those of earlier runs, unlike [`Self::current_readings`].
    pub readings: BTreeMap<(Arc<str>, i32), Reading>,
    pub is_read_committed: bool,
    /// The groups in which it is a member or commits offsets.
    pub groups: BTreeSet<Arc<str>>,
    /// The topics that did not exist when it asked for them, each with the time of its first request.
    pub unknown_topics: BTreeMap<Rc<str>, Instant>,
    /// The newest missing topics that its Metadata requests have allowed the broker to create.
    pub created_topics: VecDeque<Rc<str>>,
    pub has_asked_for_coordinator: bool,
    /// The greatest value of `early_commit_lead`.
    pub early_commits: u64,
    /// Rises with each commit of one record in the middle of a fetch response, and falls with each other commit.
    /// So occasional ones do not add up.
    pub(super) early_commit_lead: u64,
    /// How often it has gone back in any partition.
    refetches: u64,
    /// The seconds in which it was active, oldest first.
    seconds: VecDeque<(u64, Activity)>,
}

/// What a client has said about itself in ApiVersions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Software {
    /// It has not sent the request.
    #[default]
    Unknown,
    /// The request's version has no field for the software.
    Unreported,
    /// Inferred from the versions of its requests, which no other common client uses.
    KafkaJs,
    Reported {
        name: Rc<str>,
        version: Rc<str>,
    },
}

impl Software {
    pub fn name(&self) -> Option<&str> {
        if let Self::Reported { name, .. } = self { Some(name) } else { None }
    }
}

impl LiveClient {
    /// Whether both can be the same program. Some libraries name their software only on one of their connections.
    fn may_be(&self, other: &Self) -> bool {
        let is_unknown = [&self.software, &other.software].contains(&&Software::Unknown);
        let has_same_software = is_unknown || self.software.name() == other.software.name();
        let has_same_login = self.id == other.id && self.principal == other.principal;
        has_same_login && has_same_software && is_same_host(&self.host, &other.host)
    }
}

/// A client of `localhost` can use both of its addresses.
pub fn is_same_host(one: &str, other: &str) -> bool {
    let is_localhost = |host: &str| matches!(host, "127.0.0.1" | "::1" | "0:0:0:0:0:0:0:1");
    one == other || (is_localhost(one) && is_localhost(other))
}

/// What the Produce requests of a client have shown.
#[derive(Clone, Debug, Default)]
pub struct Producing {
    /// `None` until its first request.
    pub acks: Option<i16>,
    /// `None` without idempotence.
    pub producer_id: Option<i64>,
    pub is_transactional: bool,
    /// The ids of its newest producers that have written in a transaction.
    pub transactional_producers: VecDeque<i64>,
    /// Its open connections that have written records.
    pub connections: u32,
    pub codec: Option<Codec>,
    /// The appended records, by topic.
    pub topics: BTreeMap<Arc<str>, u64>,
    pub last_topic: Option<Arc<str>>,
    /// The records of the retries that a broker has recognized.
    pub deduplicated: u64,
    pub duplicates: Option<Duplicates>,
    /// The connections that have written exactly one record, with the time of that record. Oldest first.
    pub single_uses: VecDeque<(ConnId, Instant)>,
    /// Whether the last record that was sampled had a key.
    pub(super) has_keys: bool,
    /// Its newest batches without a producer id, oldest first.
    pub(super) written: VecDeque<WrittenBatch>,
}

/// A client's fetches from one partition.
#[derive(Clone, Debug, Default)]
pub struct Reading {
    /// The offset after the last fetched record.
    pub position: i64,
    pub records: u64,
    /// Where this run of the client has begun.
    pub first_offset: i64,
    /// The time of the last response with records.
    pub at: Instant,
    /// The connection of that response. Consumers that share a client id still have their own connections.
    pub(super) conn: Option<ConnId>,
    /// The client itself has closed that connection, or its last one.
    has_ended: bool,
    /// The last offset to which the client has gone back.
    pub refetch: Option<Refetch>,
    /// The offsets at which the last responses have begun. A client fetches ahead while it works on one.
    starts: [i64; 4],
    /// The number of the newest period of half a [`RATE_WINDOW`], its records, and those of the period before it.
    periods: (u64, u64, u64),
}

/// The fetches from an offset that a client had received before.
#[derive(Clone, Copy, Debug)]
pub struct Refetch {
    pub offset: i64,
    pub count: u32,
    /// The number of refetches that followed the previous one with no refetch in another partition between them.
    pub lone_count: u32,
    pub last_at: Instant,
    /// The position of the last one among all refetches of the client.
    number: u64,
}

/// What a client has done in some time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Activity {
    /// Appended, like `records` and `bytes`.
    pub batches: u64,
    pub records: u64,
    pub bytes: u64,
    /// The batches with one record.
    pub single_batches: u64,
    /// A bit for each partition that it has written. Partitions can share a bit.
    pub partitions: u64,
    pub fetched: u64,
    pub commits: u64,
    /// The commits that have advanced by one record.
    pub single_commits: u64,
}

#[derive(Clone)]
pub(super) struct Connection {
    /// Set by the first request after the login.
    client: Option<ClientNumber>,
    host: Rc<str>,
    is_of_user: bool,
    software: Software,
    /// A fault has broken it, so its client is not responsible for the next connection.
    is_dropped: bool,
    pub appended_records: u64,
    pub acks: i16,
    /// The Produce requests without a response, oldest first.
    pub produces: VecDeque<PendingProduce>,
    /// The correlation id and the version of a Metadata request without a response.
    metadata: Option<(i32, i16)>,
    last_fetch_at: Option<Instant>,
}

impl LiveLedger {
    /// The connected clients, and those that have closed within [`CLIENT_RETENTION`]. Oldest first.
    pub fn clients(&self) -> impl DoubleEndedIterator<Item = &LiveClient> + Clone {
        self.clients.values()
    }

    /// Finds a client by its name.
    pub fn client(&self, name: &str) -> Option<&LiveClient> {
        self.clients().find(|client| *client.name == *name)
    }

    /// The client of an open connection.
    pub fn client_of(&self, conn: ConnId) -> Option<&LiveClient> {
        self.clients.get(&self.connections.get(&conn)?.client?)
    }

    /// When the consumer of a partition has last sent a Fetch request, whether it got records or not.
    pub fn last_fetch_at(&self, reading: &Reading) -> Option<Instant> {
        self.connections.get(&reading.conn?)?.last_fetch_at
    }

    pub(super) fn client_of_mut(&mut self, conn: ConnId) -> Option<&mut LiveClient> {
        self.clients.get_mut(&self.connections.get(&conn)?.client?)
    }

    pub(super) fn record_software(&mut self, conn: ConnId, frame: &Bytes) {
        let Some(connection) = self.connections.get_mut(&conn) else { return };
        let Ok((head, body)) = decode_request_head(frame) else { return };
        let request = decode_request::<ApiVersionsRequest>(body, head.api_version).unwrap_or_default();
        if !request.client_software_name.is_empty() {
            let name = shorten(request.client_software_name.as_str());
            connection.software =
                Software::Reported { name, version: shorten(request.client_software_version.as_str()) };
        } else if connection.software == Software::Unknown {
            connection.software = if head.api_version == 2 { Software::KafkaJs } else { Software::Unreported };
        }
    }

    pub(super) fn record_request(&mut self, engine: &Engine, now: Instant, request: &Request, correlation_id: i32) {
        let Request { conn, api, version, .. } = *request;
        let is_new = self.connections.get(&conn).is_some_and(|connection| connection.client.is_none());
        if is_new && api != ApiKey::ApiVersions {
            self.identify_client(engine, now, request);
        }
        if (api, version) == (ApiKey::Metadata, 6)
            && let Some(client) = self.client_of_mut(conn)
            && client.software == Software::Unknown
        {
            // kafkajs does not ask a restarted broker for its versions.
            client.software = Software::KafkaJs;
        }
        let Some(connection) = self.connections.get_mut(&conn) else { return };
        match api {
            ApiKey::Produce => {
                connection.acks = produce_acks(&request.frame).ok().flatten().unwrap_or(0);
                if connection.acks != 0 {
                    connection.produces.push_back(PendingProduce::new(now, correlation_id, version));
                }
            }
            ApiKey::Fetch => connection.last_fetch_at = Some(now),
            ApiKey::Metadata if connection.is_of_user => connection.metadata = Some((correlation_id, version)),
            _ => {}
        }
    }

    pub(super) fn record_topic_creation(&mut self, ledger: &Ledger, request: &Request) -> Option<()> {
        let metadata = request.decode::<MetadataRequest>().filter(|it| it.allow_auto_topic_creation)?;
        let created = &mut self.client_of_mut(request.conn)?.created_topics;
        for name in metadata.topics.iter().flatten().filter_map(|topic| topic.name.as_deref()) {
            if ledger.partition(name, 0).is_none() && created.iter().all(|known| **known != *name) {
                push_bounded(created, shorten(name), MAX_UNKNOWN_TOPICS);
            }
        }
        Some(())
    }

    fn identify_client(&mut self, engine: &Engine, now: Instant, request: &Request) -> Option<()> {
        let (head, _) = decode_request_head(&request.frame).ok()?;
        let id = shorten(head.client_id.as_ref().map_or("", |id| id.as_str()));
        if *id == *HOST_CLIENT_ID && engine.actor_of_connection(request.conn).is_some() {
            // It reads for `shore.records()` and the like, and is none of the user's clients.
            return None;
        }
        let principal = if engine.is_secured() { Some(engine.principal_of(request.conn)?) } else { None };
        let principal = principal.map(|principal| shorten(principal.as_str()));
        let connection = self.connections.get(&request.conn)?;
        let host = connection.host.clone();
        let software = connection.software.clone();
        let new = LiveClient { id, principal, host, software, since: now, ..LiveClient::default() };
        let known = self.clients.iter().filter(|(_, client)| client.may_be(&new));
        let number = match known.min_by_key(|(_, client)| client.software.name() != new.software.name()) {
            Some((number, _)) => *number,
            None => self.add_client(new)?,
        };
        let connection = self.connections.get_mut(&request.conn)?;
        let client = self.clients.get_mut(&number)?;
        connection.client = Some(number);
        client.connections += 1;
        client.host = connection.host.clone();
        client.is_of_user = connection.is_of_user;
        if let Some(closed_at) = client.closed_at.take() {
            // This may be another run of the program.
            client.since = now;
            client.groups.clear();
            client.unknown_topics.clear();
            client.early_commits = 0;
            client.early_commit_lead = 0;
            // A consumer can ask on its bootstrap connection, and close that before it opens the next.
            client.has_asked_for_coordinator &= now.since(closed_at) < MAX_RECONNECT_TIME;
        }
        // kafkajs asks for the versions only on its first connection.
        if connection.software != Software::Unknown {
            client.software = connection.software.clone();
        }
        self.has_had_clients |= connection.is_of_user;
        Some(())
    }

    /// `None` if too many clients are connected.
    fn add_client(&mut self, mut new: LiveClient) -> Option<ClientNumber> {
        if self.clients.len() >= MAX_CLIENTS {
            let (&oldest, _) = self.clients.iter().find(|(_, client)| client.closed_at.is_some())?;
            self.clients.remove(&oldest);
        }
        new.name = if new.id.is_empty() { "(no client id)".into() } else { new.id.clone() };
        while let Some(other) = self.client(&new.name) {
            let difference = match &new.principal {
                Some(principal) if other.principal != new.principal => principal,
                _ if !is_same_host(&other.host, &new.host) => &new.host,
                _ => new.software.name().unwrap_or("another"),
            };
            new.name = format!("{} ({difference})", new.name).into();
        }
        self.last_client += 1;
        self.clients.insert(self.last_client, new);
        Some(self.last_client)
    }

    pub(super) fn record_response(&mut self, ledger: &mut Ledger, now: Instant, conn: ConnId, frame: &Frame) {
        let Some(connection) = self.connections.get_mut(&conn) else { return };
        if let Some((correlation_id, version)) = connection.metadata {
            let response = decode_response::<MetadataResponse>(frame.body(), version).ok();
            if let Some((_, response)) = response.filter(|(id, _)| *id == correlation_id) {
                connection.metadata = None;
                return self.record_metadata(now, conn, &response);
            }
        }
        if !connection.produces.is_empty() {
            self.record_produce_response(ledger, now, conn, frame.body());
        }
    }

    fn record_metadata(&mut self, now: Instant, conn: ConnId, response: &MetadataResponse) {
        let Some(client) = self.client_of_mut(conn) else { return };
        for topic in &response.topics {
            let Some(name) = &topic.name else { continue };
            if topic.error_code != ErrorCode::UnknownTopicOrPartition.code() {
                client.unknown_topics.remove(name.as_str());
            } else if client.unknown_topics.len() < MAX_UNKNOWN_TOPICS {
                client.unknown_topics.entry(name.as_str().into()).or_insert(now);
            }
        }
    }

    pub(super) fn mark_dropped(&mut self, conn: ConnId) {
        if let Some(connection) = self.connections.get_mut(&conn) {
            connection.is_dropped = true;
            connection.produces.clear();
        }
    }

    pub(super) fn close_connection(&mut self, now: Instant, conn: ConnId, is_by_client: bool) {
        let Some(connection) = self.connections.remove(&conn) else { return };
        let Some(client) = connection.client.and_then(|number| self.clients.get_mut(&number)) else { return };
        client.connections -= 1;
        if client.connections == 0 {
            client.closed_at = Some(now);
        }
        for reading in client.readings.values_mut().filter(|_| is_by_client) {
            reading.has_ended |= reading.conn == Some(conn) || client.connections == 0;
        }
        client.producing.connections -= u32::from(connection.appended_records > 0);
        if connection.is_dropped {
            client.producing.single_uses.retain(|(other, _)| *other != conn);
        }
    }

    pub(super) fn forget_closed_clients(&mut self, now: Instant) {
        self.clients.retain(|_, client| client.closed_at.is_none_or(|at| is_recent(at, CLIENT_RETENTION, now)));
    }
}

impl LiveClient {
    /// The sum of [`Self::seconds`].
    pub fn activity(&self, within: Duration, now: Instant) -> Activity {
        let mut sum = Activity::default();
        for second in self.seconds(within, now) {
            sum.batches += second.batches;
            sum.records += second.records;
            sum.bytes += second.bytes;
            sum.single_batches += second.single_batches;
            sum.partitions |= second.partitions;
            sum.fetched += second.fetched;
            sum.commits += second.commits;
            sum.single_commits += second.single_commits;
        }
        sum
    }

    /// What it has done in each active second within some time, which is at most [`WINDOW`].
    pub fn seconds(&self, within: Duration, now: Instant) -> impl Iterator<Item = &Activity> {
        let first = (second_of(now) + 1).saturating_sub(within.as_secs());
        self.seconds.iter().filter(move |(second, _)| *second >= first).map(|(_, activity)| activity)
    }

    /// A figure per second, within the [`RATE_WINDOW`] or since the client has connected.
    pub fn rate(&self, now: Instant, figure: fn(&Activity) -> u64) -> f64 {
        let window_start = Instant::from_millis((second_of(now) + 1).saturating_sub(RATE_WINDOW.as_secs()) * 1_000);
        let seconds = now.since(window_start.max(self.since)).as_secs_f64().max(1.0);
        figure(&self.activity(RATE_WINDOW, now)) as f64 / seconds
    }

    /// Adds the connections and the records of another producer, for the figures of a pool.
    pub fn absorb(&mut self, other: &Self) {
        self.since = self.since.min(other.since);
        self.connections += other.connections;
        self.closed_at = self.closed_at.zip(other.closed_at).map(|(own, other)| own.max(other));
        self.seconds.extend(&other.seconds);
        self.producing.deduplicated += other.producing.deduplicated;
        for (topic, records) in &other.producing.topics {
            *self.producing.topics.entry(topic.clone()).or_default() += records;
        }
    }

    /// The partitions that it reads, or has read in its last run if it has closed. All runs of a tool share its client
    /// id, but not their topics.
    pub fn current_readings(&self) -> impl Iterator<Item = (&(Arc<str>, i32), &Reading)> {
        let is_of_last_run = |reading: &Reading| self.closed_at.is_some() && reading.at >= self.since;
        self.readings.iter().filter(move |(_, reading)| !reading.has_ended || is_of_last_run(reading))
    }

    /// A fetch does not name its group, so it can be attributed only if there is no choice.
    pub fn only_group(&self) -> Option<&Arc<str>> {
        self.groups.first().filter(|_| self.groups.len() == 1)
    }

    pub(super) fn activity_mut(&mut self, now: Instant) -> &mut Activity {
        if self.seconds.back().is_none_or(|(second, _)| *second != second_of(now)) {
            push_bounded(&mut self.seconds, (second_of(now), Activity::default()), WINDOW.as_secs() as usize);
        }
        &mut self.seconds.back_mut().expect("a second was added").1
    }

    pub(super) fn record_fetch(
        &mut self,
        now: Instant,
        (topic, partition): (&Arc<str>, i32),
        offsets: Range<i64>,
        records: u64,
        is_read_committed: bool,
    ) -> &mut Reading {
        self.activity_mut(now).fetched += records;
        self.is_read_committed = is_read_committed;
        let reading = self.readings.entry((topic.clone(), partition)).or_default();
        let (current, previous) = reading.recent_records(now);
        reading.periods = (period_of(now), current + records, previous);
        if reading.records == 0 || reading.at < self.since {
            reading.first_offset = offsets.start;
        }
        if offsets.start < reading.position {
            self.refetches += 1;
            let mut refetch =
                Refetch { offset: offsets.start, count: 1, lone_count: 0, last_at: now, number: self.refetches };
            if let Some(earlier) = reading.refetch.filter(|it| it.offset == offsets.start) {
                refetch.count = earlier.count.saturating_add(1);
                refetch.lone_count = earlier.lone_count.saturating_add(u32::from(earlier.number + 1 == refetch.number));
            }
            reading.refetch = Some(refetch);
        }
        reading.starts.rotate_right(1);
        reading.starts[0] = offsets.start;
        reading.at = now;
        reading.has_ended = false;
        reading.position = offsets.end;
        reading.records += records;
        reading
    }
}

impl Producing {
    /// Notes how many records a connection had written before its newest batch, and has now.
    pub(super) fn count_use(&mut self, now: Instant, conn: ConnId, before: u64, after: u64) {
        self.connections += u32::from(before == 0);
        if after == 1 {
            push_bounded(&mut self.single_uses, (conn, now), MAX_SINGLE_USES);
        } else if before == 1 {
            self.single_uses.retain(|(other, _)| *other != conn);
        }
    }
}

impl Reading {
    /// Whether one of the last responses has begun or ended at this offset.
    pub fn is_fetch_boundary(&self, offset: i64) -> bool {
        offset == self.position || self.starts.contains(&offset)
    }

    /// The records per second in the last five to ten seconds, or since the client has connected.
    pub fn rate(&self, client: &LiveClient, now: Instant) -> f64 {
        let (current, previous) = self.recent_records(now);
        let start = Instant::from_millis(period_of(now).saturating_sub(1) * PERIOD_MILLIS);
        (current + previous) as f64 / now.since(start.max(client.since)).as_secs_f64().max(1.0)
    }

    /// The records of the current period and of the one before it.
    fn recent_records(&self, now: Instant) -> (u64, u64) {
        let (period, current, previous) = self.periods;
        match period_of(now) - period {
            0 => (current, previous),
            1 => (0, current),
            _ => (0, 0),
        }
    }
}

impl Connection {
    pub fn new(host: &str, is_of_user: bool) -> Self {
        Self {
            client: None,
            host: host.into(),
            is_of_user,
            software: Software::Unknown,
            is_dropped: false,
            appended_records: 0,
            acks: 0,
            produces: VecDeque::new(),
            metadata: None,
            last_fetch_at: None,
        }
    }
}

const PERIOD_MILLIS: u64 = RATE_WINDOW.as_millis() as u64 / 2;

fn period_of(at: Instant) -> u64 {
    at.as_millis() / PERIOD_MILLIS
}

pub(super) fn second_of(at: Instant) -> u64 {
    at.as_millis() / 1_000
}

/// A client chooses these texts, and each can have 32 KiB.
pub(super) fn shorten(text: &str) -> Rc<str> {
    text[..text.floor_char_boundary(MAX_TEXT_BYTES)].into()
}
