//! Tests of the group coordinator: transcripts and a large group. The random runs are in `crates/check`.

mod formatting;
mod large;
mod names;
mod requests;

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use shore_base::{Duration, Instant, Random, WallTime};
use shore_wire::api::ApiKey;
use shore_wire::error::ErrorCode;
use shore_wire::records::modern_group::GroupKind;
use shore_wire::{frame, messages};

use super::config::GroupConfig;
use super::effects::Shared;
use super::input::{Caller, ClusterMetadata};
use super::state_machine::{Command, GroupCoordinator};
use super::types::Group;
use crate::api::group_request::GroupRequest;
use crate::coordinator::{Marker, Output, Producer};
use crate::replica::WriteId;
use crate::request::RequestId;
use crate::transcript::Line;
use formatting::{format_event, format_record, format_response, format_view};
use names::{Names, id_of, name_of};

/// One file per subject. `##` begins a scenario with a new coordinator.
const TRANSCRIPTS: &[(&str, &str)] = &[
    ("join", include_str!("join.txt")),
    ("rebalance", include_str!("rebalance.txt")),
    ("sync", include_str!("sync.txt")),
    ("session", include_str!("session.txt")),
    ("leave", include_str!("leave.txt")),
    ("static", include_str!("static.txt")),
    ("commit", include_str!("commit.txt")),
    ("transactions", include_str!("transactions.txt")),
    ("fetch", include_str!("fetch.txt")),
    ("expire", include_str!("expire.txt")),
    ("delete", include_str!("delete.txt")),
    ("describe", include_str!("describe.txt")),
    ("storage", include_str!("storage.txt")),
    ("events", include_str!("events.txt")),
    ("versions", include_str!("versions.txt")),
];

#[test]
fn transcripts_match() {
    crate::transcript::check_all::<Harness>(TRANSCRIPTS);
}

/// A coordinator and its log. Time moves only with `advance`.
struct Harness {
    config: GroupConfig,
    groups: GroupCoordinator,
    now: Instant,
    names: Names,
    requests: BTreeMap<RequestId, (String, ApiKey, i16)>,
    next_request: u64,
    /// Entries whose writes succeeded. A restart loads them.
    log: Vec<LogEntry>,
    /// After `hold`: writes in flight, until `written` or `fail`.
    writes: Vec<(WriteId, Vec<LogEntry>)>,
    /// Names of the markers. Their `slot` is the index.
    markers: Vec<String>,
    hold: bool,
    /// Deleted topics.
    deleted: Vec<String>,
}

/// An entry of a partition's log.
#[derive(Clone)]
enum LogEntry {
    Record { producer_id: Option<i64>, key: Bytes, value: Option<Bytes> },
    Marker { producer_id: i64, commit: bool },
}

/// All topics whose name is one letter, with three partitions each. `t'` is the id of another topic named `t`.
struct LetterTopics(Vec<String>);

/// Classic groups need topics only for their offsets.
const NO_TOPICS: LetterTopics = LetterTopics(Vec::new());

impl ClusterMetadata for LetterTopics {
    fn topic_id(&self, name: &str) -> Option<shore_base::Uuid> {
        self.0.iter().any(|topic| topic == name).then(|| shore_base::Uuid(id_of(name).to_bytes()))
    }

    fn topic_name(&self, id: shore_base::Uuid) -> Option<&str> {
        let name = name_of(shore_wire::messages::Uuid::from_bytes(id.0));
        self.0.iter().find(|topic| **topic == name.trim_end_matches('\'')).map(String::as_str)
    }

    fn version(&self) -> i64 {
        -(self.0.len() as i64)
    }

    fn topic_names(&self) -> Vec<Arc<str>> {
        self.0.iter().map(|name| name.as_str().into()).collect()
    }

    fn partition_count(&self, _: shore_base::Uuid) -> i32 {
        3
    }

    fn racks(&self, _: shore_base::Uuid, _: i32) -> Vec<&str> {
        Vec::new()
    }

    fn group_number(&self, _: &str, name: &str) -> i32 {
        unreachable!("classic groups do not read {name}")
    }

    fn supports(&self, _: GroupKind) -> bool {
        false
    }
}

fn letter_topics(deleted: &[String]) -> LetterTopics {
    LetterTopics(('a'..='z').map(String::from).filter(|name| !deleted.contains(name)).collect())
}

const WALL: WallTime = WallTime::from_millis(1_000_000);

impl crate::transcript::Harness for Harness {
    /// Options: `delay=` (initial rebalance delay in ms), `size=` (group.max.size), `retention=` (in minutes).
    fn new(options: &str) -> Self {
        let options = Line::parse(options);
        let config = GroupConfig {
            initial_rebalance_delay: Duration::from_millis(options.number("delay", 0) as u64),
            max_size: options.number("size", i64::from(i32::MAX)) as usize,
            offsets_retention: Duration::from_secs(60 * options.number("retention", 7 * 24 * 60) as u64),
            ..GroupConfig::default()
        };
        let mut harness = Self {
            groups: GroupCoordinator::new(config.clone(), Shared::new(Random::stream(1, "members"))),
            config,
            now: Instant::ZERO,
            names: Names::default(),
            requests: BTreeMap::new(),
            next_request: 0,
            log: Vec::new(),
            writes: Vec::new(),
            markers: Vec::new(),
            hold: false,
            deleted: Vec::new(),
        };
        harness.load();
        harness
    }

    fn execute(&mut self, text: &str) -> Vec<String> {
        let line = Line::parse(text);
        let now = self.now;
        let wall = self.wall();
        if let Some((api, version, frame)) = requests::request(&line, &self.names) {
            let id = RequestId(self.next_request);
            self.next_request += 1;
            self.requests.insert(id, (line.words[1].to_owned(), api, version));
            self.send(id, api, version, frame.body());
            return self.drain();
        }
        match line.words[0] {
            "advance" => return self.advance(line.words[1].parse().expect("milliseconds")),
            "hold" => self.hold = true,
            "written" => {
                self.hold = false;
                for (write, records) in std::mem::take(&mut self.writes) {
                    self.log.extend(records);
                    self.groups.set_time(now, wall).finish_write(write, Ok(()));
                }
            }
            "fail" => {
                self.hold = false;
                let error = ErrorCode::ALL.iter().find(|error| error.name() == line.words[1]).expect("an error's name");
                for (write, _) in std::mem::take(&mut self.writes) {
                    self.groups.set_time(now, wall).finish_write(write, Err(*error));
                }
            }
            "restart" => {
                self.config.max_size = line.number("size", self.config.max_size as i64) as usize;
                self.groups = GroupCoordinator::new(self.config.clone(), Shared::new(Random::stream(2, "members")));
                self.load();
            }
            // marker NAME PRODUCER commit|abort
            "marker" => {
                let marker = Marker {
                    producer_id: line.words[2].parse().expect("a producer id"),
                    producer_epoch: 0,
                    coordinator_epoch: 0,
                    commit: line.words[3] == "commit",
                    transaction_version: 2,
                };
                self.markers.push(line.words[1].to_owned());
                let slot = self.markers.len() - 1;
                self.groups.set_time(now, wall).complete_transaction(0, marker, RequestId(0), slot);
            }
            "begin" => self.groups.set_time(self.now, self.wall()).begin_load(0, 0, 1),
            "load" => self.load(),
            "unload" => self.groups.set_time(now, wall).unload(0),
            "delete" => {
                let id = shore_base::Uuid(id_of(line.words[1]).to_bytes());
                self.deleted.push(line.words[1].to_owned());
                self.groups.set_time(now, wall).delete_topic_offsets(line.words[1], id);
            }
            "watch" => self.groups.fx.observed = true,
            "view" => return self.views(),
            other => panic!("unknown command {other}"),
        }
        self.drain()
    }
}

impl Harness {
    fn wall(&self) -> WallTime {
        WALL.at(self.now)
    }

    fn load(&mut self) {
        self.groups.set_time(self.now, self.wall()).begin_load(0, 0, 1);
        for logged in &self.log {
            match logged {
                LogEntry::Record { producer_id, key, value } => {
                    self.groups.replay(0, *producer_id, key, value.as_deref()).expect("our own record");
                }
                LogEntry::Marker { producer_id, commit } => self.groups.replay_marker(0, *producer_id, *commit),
            }
        }
        self.groups.set_time(self.now, self.wall()).finish_load(0);
    }

    fn send(&mut self, request: RequestId, api: ApiKey, version: i16, frame: Bytes) {
        let now = self.now;
        let wall = self.wall();
        let (head, body) = frame::decode_request_head(&frame).expect("our own frame");
        let client_id = head.client_id.unwrap_or_default();
        let caller = Caller { request, version, client_id: &client_id, client_host: "127.0.0.1" };
        let topics = letter_topics(&self.deleted);
        let groups = self.groups.set_time(now, wall);
        macro_rules! serve {
            ($request:ident) => {{
                let request: messages::$request = frame::decode_request(body, version).expect("our own request");
                request.handle(groups, &caller, &mut Default::default(), &topics)
            }};
        }
        match api {
            ApiKey::JoinGroup => serve!(JoinGroupRequest),
            ApiKey::SyncGroup => serve!(SyncGroupRequest),
            ApiKey::Heartbeat => serve!(HeartbeatRequest),
            ApiKey::LeaveGroup => serve!(LeaveGroupRequest),
            ApiKey::OffsetCommit => serve!(OffsetCommitRequest),
            ApiKey::OffsetFetch => serve!(OffsetFetchRequest),
            ApiKey::DescribeGroups => serve!(DescribeGroupsRequest),
            ApiKey::ListGroups => serve!(ListGroupsRequest),
            ApiKey::TxnOffsetCommit => {
                let request: messages::TxnOffsetCommitRequest =
                    frame::decode_request(body, version).expect("our own request");
                let producer = Producer { id: request.producer_id, epoch: request.producer_epoch, guard: None };
                groups.commit_offsets_in_transaction(&caller, &request, producer, &topics, Default::default());
            }
            ApiKey::DeleteGroups => serve!(DeleteGroupsRequest),
            ApiKey::OffsetDelete => serve!(OffsetDeleteRequest),
            other => panic!("{other:?} is not a group API"),
        }
    }

    /// Moves time forward and runs timers when they are due. Prefixes their output with the time.
    fn advance(&mut self, millis: u64) -> Vec<String> {
        let until = self.now + Duration::from_millis(millis);
        let mut lines = Vec::new();
        while let Some((due, _)) = self.groups.next_wake().filter(|(due, _)| *due <= until) {
            self.now = due.max(self.now);
            self.groups.set_time(self.now, self.wall()).wake();
            let at = self.now.as_millis();
            lines.extend(self.drain().into_iter().map(|line| format!("{at}: {line}")));
        }
        self.now = until;
        lines
    }

    /// The outputs as text: events, then responses ordered by request name, then writes.
    fn drain(&mut self) -> Vec<String> {
        let mut events = Vec::new();
        let mut responses = Vec::new();
        let mut writes = Vec::new();
        while let Some(output) = self.groups.poll() {
            match output {
                Output::Append { records, write, producer } => {
                    let producer_id = producer.map(|producer| producer.id);
                    for (key, value) in &records {
                        let of = producer_id.map_or_else(String::new, |id| format!(" by {id}"));
                        writes.push(format_record(key, value.as_deref(), &mut self.names) + &of);
                    }
                    let logged = |(key, value)| LogEntry::Record { producer_id, key, value };
                    self.write(write, records.into_iter().map(logged).collect());
                }
                Output::AppendMarker { marker, write } => {
                    let Marker { producer_id, commit, .. } = marker;
                    writes.push(format!("log {} of {producer_id}", if commit { "commit" } else { "abort" }));
                    self.write(write, vec![LogEntry::Marker { producer_id, commit }]);
                }
                Output::Command(Command::MarkerWritten { slot, result, .. }) => {
                    let result = result.err().map_or("ok", ErrorCode::name);
                    events.push(format!("{} {result}", self.markers[slot]));
                }
                Output::Command(_) => unreachable!("these transcripts have only classic groups"),
                Output::Respond { request, response } => {
                    let (name, api, version) = self.requests.remove(&request).expect("one response per request");
                    let frame =
                        response.encode(1, version).unwrap_or_else(|error| panic!("{api:?} v{version}: {error}"));
                    responses.push((name, api, version, frame.body()));
                }
                Output::Event(event) => events.push(format_event(&event, &mut self.names)),
            }
        }
        for group in self.groups.shards.values().flat_map(|shard| shard.state.groups.latest_values()) {
            if let Group::Classic(group) = group {
                group.assert_invariants();
            }
        }
        responses.sort_by(|left, right| left.0.cmp(&right.0));
        let mut lines = events;
        for (name, api, version, frame) in responses {
            lines.push(format!("{name} {}", format_response(api, version, frame, &mut self.names)));
        }
        lines.extend(writes);
        lines
    }

    fn write(&mut self, write: WriteId, logged: Vec<LogEntry>) {
        if self.hold {
            self.writes.push((write, logged));
        } else {
            self.log.extend(logged);
            self.groups.set_time(self.now, self.wall()).finish_write(write, Ok(()));
        }
    }

    fn views(&mut self) -> Vec<String> {
        let views = self.groups.view(&letter_topics(&self.deleted));
        views.iter().map(|view| format_view(view, &mut self.names)).collect()
    }
}
