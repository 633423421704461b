//! Randomized tests: members join, sync, send heartbeats, commit, leave, disappear and come back, writes fail, and the
//! coordinator restarts. The invariants of a group hold in every run.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use shore_base::{Duration, Instant, Random, WallTime};
use shore_wire::error::ErrorCode;
use shore_wire::messages::join_group_request::JoinGroupRequestProtocol;
use shore_wire::messages::leave_group_request::MemberIdentity;
use shore_wire::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use shore_wire::messages::sync_group_request::SyncGroupRequestAssignment;
use shore_wire::messages::{
    HeartbeatRequest, JoinGroupRequest, JoinGroupResponse, LeaveGroupRequest, OffsetCommitRequest,
    OffsetCommitResponse, SyncGroupRequest,
};

use super::NO_TOPICS;
use crate::coordinator::{Output, Records};
use crate::group::classic::state::StateName;
use crate::group::config::GroupConfig;
use crate::group::effects::Shared;
use crate::group::input::Caller;
use crate::group::response::GroupResponse;
use crate::group::state_machine::GroupCoordinator;
use crate::group::types::Group;
use crate::replica::WriteId;
use crate::request::RequestId;

const SEEDS: u64 = 60;
const STEPS: u32 = 400;
const WALL: WallTime = WallTime::from_millis(1_000_000);
const SESSION_MS: u64 = 10_000;
const REBALANCE_MS: u64 = 20_000;

#[test]
fn group_invariants_hold_in_random_runs() {
    for seed in 0..SEEDS {
        let mut simulation = Simulation::new(seed);
        for _ in 0..STEPS {
            simulation.step();
        }
        simulation.settle();
    }
}

#[test]
fn the_same_seed_repeats_the_same_run() {
    let run = |seed| {
        let mut simulation = Simulation::new(seed);
        for _ in 0..STEPS {
            simulation.step();
        }
        (format!("{:?}", simulation.groups.view(&NO_TOPICS)), simulation.log)
    };
    assert_eq!(run(7), run(7));
    assert_ne!(run(7), run(8));
}

/// A client, with the member id and generation that it got last.
#[derive(Clone, Debug, Default)]
struct Client {
    instance: Option<String>,
    member: String,
    generation: i32,
    /// The members of the group, if this client leads it.
    led_members: Option<Vec<String>>,
    /// The request that the client waits for.
    request: Option<RequestId>,
    has_assignment: bool,
}

struct Simulation {
    seed: u64,
    random: Random,
    groups: GroupCoordinator,
    now: Instant,
    clients: Vec<Client>,
    /// The client and the purpose of each request without a response.
    requests: BTreeMap<RequestId, (usize, Purpose)>,
    next_request: u64,
    log: Records,
    writes: Vec<(WriteId, Records)>,
    /// The last acknowledged offset of each partition.
    acknowledged: BTreeMap<i32, i64>,
    /// Commits without a response.
    open_commits: BTreeMap<i32, BTreeSet<i64>>,
    next_offset: i64,
    /// Leader and protocol of each generation. Cleared by a restart, which may repeat generation numbers.
    generations: BTreeMap<i32, (String, String)>,
}

#[derive(Clone, Debug)]
enum Purpose {
    Join,
    Sync { generation: i32 },
    Heartbeat,
    Leave,
    Commit { partition: i32, offset: i64 },
}

impl Simulation {
    fn new(seed: u64) -> Self {
        let mut random = Random::stream(seed, "swarm");
        let clients = (0..6)
            .map(|index| Client { instance: random.percent(30).then(|| format!("i{index}")), ..Client::default() })
            .collect();
        let mut simulation = Self {
            seed,
            groups: coordinator(seed),
            random,
            now: Instant::ZERO,
            clients,
            requests: BTreeMap::new(),
            next_request: 0,
            log: Records::new(),
            writes: Vec::new(),
            acknowledged: BTreeMap::new(),
            open_commits: BTreeMap::new(),
            next_offset: 0,
            generations: BTreeMap::new(),
        };
        simulation.load();
        simulation
    }

    fn wall(&self) -> WallTime {
        WALL.at(self.now)
    }

    fn step(&mut self) {
        match self.random.below(100) {
            0..55 => {
                let client = self.random.below(self.clients.len() as u64) as usize;
                self.act(client);
            }
            55..75 => {
                let millis = self.random.below(4_000);
                self.advance(Duration::from_millis(millis));
            }
            75..95 => self.finish_writes(true),
            95..97 => self.finish_writes(false),
            97..98 => self.restart(),
            _ => {
                // A client dies and ignores the response to its request.
                let client = self.random.below(self.clients.len() as u64) as usize;
                self.clients[client] = Client { instance: self.clients[client].instance.clone(), ..Client::default() };
            }
        }
        self.check();
    }

    fn act(&mut self, client: usize) {
        let choice = self.random.below(100);
        let state = &self.clients[client];
        if state.request.is_some() {
            return;
        }
        match choice {
            _ if state.member.is_empty() || state.generation == 0 => self.join(client),
            0..10 => self.join(client),
            10..50 if !state.has_assignment => self.sync(client),
            50..75 => self.heartbeat(client),
            75..80 => self.leave(client),
            _ => self.commit(client),
        }
    }

    // Requests

    fn send(&mut self, client: usize, purpose: Purpose, send: impl FnOnce(&mut GroupCoordinator, &Caller<'_>)) {
        let request = RequestId(self.next_request);
        self.next_request += 1;
        self.requests.insert(request, (client, purpose));
        self.clients[client].request = Some(request);
        let client_id = format!("c{client}");
        let caller = Caller { request, version: 9, client_id: &client_id, client_host: "127.0.0.1" };
        send(self.groups.set_time(self.now, self.wall()), &caller);
        self.drain();
    }

    fn join(&mut self, client: usize) {
        let mut request = JoinGroupRequest::default();
        request.group_id = "g".into();
        request.member_id = self.clients[client].member.as_str().into();
        request.group_instance_id = self.clients[client].instance.as_deref().map(Into::into);
        request.session_timeout_ms = SESSION_MS as i32;
        request.rebalance_timeout_ms = REBALANCE_MS as i32;
        request.protocol_type = "consumer".into();
        for name in ["range", "sticky"] {
            let mut protocol = JoinGroupRequestProtocol::default();
            protocol.name = name.into();
            protocol.metadata = Bytes::from(vec![self.random.below(2) as u8]);
            request.protocols.push(protocol);
        }
        self.send(client, Purpose::Join, |groups, caller| groups.join_group(caller, &request, &NO_TOPICS));
    }

    fn sync(&mut self, client: usize) {
        let (member, generation, instance) = self.identity(client);
        let mut request = SyncGroupRequest::default();
        request.group_id = "g".into();
        request.member_id = member.as_str().into();
        request.generation_id = generation;
        request.group_instance_id = instance.as_deref().map(Into::into);
        for other in self.clients[client].led_members.iter().flatten() {
            let mut assignment = SyncGroupRequestAssignment::default();
            assignment.member_id = other.as_str().into();
            assignment.assignment = Bytes::from(format!("{generation}/{other}"));
            request.assignments.push(assignment);
        }
        self.send(client, Purpose::Sync { generation }, |groups, caller| {
            groups.sync_group(caller, &request, &NO_TOPICS);
        });
    }

    fn heartbeat(&mut self, client: usize) {
        let (member, generation, instance) = self.identity(client);
        let mut request = HeartbeatRequest::default();
        request.group_id = "g".into();
        request.member_id = member.as_str().into();
        request.generation_id = generation;
        request.group_instance_id = instance.as_deref().map(Into::into);
        self.send(client, Purpose::Heartbeat, |groups, caller| groups.heartbeat(caller, &request, &NO_TOPICS));
    }

    fn leave(&mut self, client: usize) {
        let (member, _, instance) = self.identity(client);
        let mut identity = MemberIdentity::default();
        identity.member_id = member.as_str().into();
        identity.group_instance_id = instance.as_deref().map(Into::into);
        let mut request = LeaveGroupRequest::default();
        request.group_id = "g".into();
        request.members.push(identity);
        self.send(client, Purpose::Leave, |groups, caller| groups.leave_group(caller, &request, &NO_TOPICS));
    }

    fn commit(&mut self, client: usize) {
        let (member, generation, instance) = self.identity(client);
        let index = self.random.below(3) as i32;
        self.next_offset += 1;
        let offset = self.next_offset;
        let mut partition = OffsetCommitRequestPartition::default();
        partition.partition_index = index;
        partition.committed_offset = offset;
        let mut topic = OffsetCommitRequestTopic::default();
        topic.name = "t".into();
        topic.partitions.push(partition);
        let mut request = OffsetCommitRequest::default();
        request.group_id = "g".into();
        request.member_id = member.as_str().into();
        request.generation_id_or_member_epoch = generation;
        request.group_instance_id = instance.as_deref().map(Into::into);
        request.topics.push(topic);
        self.open_commits.entry(index).or_default().insert(offset);
        self.send(client, Purpose::Commit { partition: index, offset }, |groups, caller| {
            groups.commit_offsets(caller, &request, OffsetCommitResponse::default());
        });
    }

    fn identity(&self, client: usize) -> (String, i32, Option<String>) {
        let client = &self.clients[client];
        (client.member.clone(), client.generation, client.instance.clone())
    }

    // Responses

    fn drain(&mut self) {
        while let Some(output) = self.groups.poll() {
            match output {
                Output::Append { records, write, .. } => self.writes.push((write, records)),
                Output::Respond { request, response } => {
                    let (client, purpose) = self.requests.remove(&request).expect("one response per request");
                    let is_waiting = self.clients[client].request == Some(request);
                    if is_waiting {
                        self.clients[client].request = None;
                    }
                    self.handle_response(client, is_waiting, purpose, response);
                }
                Output::AppendMarker { .. } | Output::Command(_) => {
                    panic!("these clients have no transactions")
                }
                Output::Event(_) => {}
            }
        }
    }

    fn handle_response(&mut self, client: usize, is_waiting: bool, purpose: Purpose, response: GroupResponse) {
        let error = match (&purpose, response) {
            (Purpose::Join, GroupResponse::JoinGroup(response)) => {
                return self.handle_join(client, is_waiting, &response);
            }
            (Purpose::Sync { generation }, GroupResponse::SyncGroup(response)) => {
                if response.error_code == 0 {
                    let member = self.clients[client].member.clone();
                    if is_waiting && !self.is_unknown_member(client) {
                        let expected = format!("{generation}/{member}");
                        let actual = std::str::from_utf8(&response.assignment).expect("our own assignment");
                        // A restarted static member keeps the assignment of its old member id.
                        let is_static = self.clients[client].instance.is_some();
                        assert!(actual == expected || actual.is_empty() || is_static, "seed {}: {actual}", self.seed);
                        self.clients[client].has_assignment = true;
                    }
                }
                response.error_code
            }
            (Purpose::Heartbeat, GroupResponse::Heartbeat(response)) => response.error_code,
            (Purpose::Leave, GroupResponse::LeaveGroup(response)) => {
                if is_waiting {
                    self.clients[client] =
                        Client { instance: self.clients[client].instance.clone(), ..Client::default() };
                }
                response.error_code
            }
            (Purpose::Commit { partition, offset }, GroupResponse::OffsetCommit(response)) => {
                let code = response.topics[0].partitions[0].error_code;
                self.open_commits.entry(*partition).or_default().remove(offset);
                if code == 0 {
                    let acknowledged = self.acknowledged.entry(*partition).or_insert(*offset);
                    // Commits to one partition are acknowledged in order.
                    assert!(
                        *acknowledged <= *offset,
                        "seed {}: {acknowledged} was acknowledged before {offset}",
                        self.seed
                    );
                    *acknowledged = *offset;
                }
                code
            }
            (purpose, response) => panic!("{purpose:?} got {response:?}"),
        };
        if !is_waiting {
            return;
        }
        match ErrorCode::from_code(error).expect("a known error") {
            ErrorCode::None => {}
            ErrorCode::RebalanceInProgress => {
                self.clients[client].has_assignment = false;
                self.clients[client].led_members = None;
                self.join(client);
            }
            ErrorCode::UnknownMemberId | ErrorCode::FencedInstanceId => {
                self.clients[client] = Client { instance: self.clients[client].instance.clone(), ..Client::default() };
            }
            ErrorCode::IllegalGeneration => self.clients[client].generation = 0,
            ErrorCode::NotCoordinator | ErrorCode::GroupIdNotFound => {}
            other => panic!("seed {}: {purpose:?} was rejected with {}", self.seed, other.name()),
        }
    }

    fn handle_join(&mut self, client: usize, is_waiting: bool, response: &JoinGroupResponse) {
        let members: Vec<String> = response.members.iter().map(|member| member.member_id.to_string()).collect();
        let error = ErrorCode::from_code(response.error_code).expect("a known error");
        if error == ErrorCode::None {
            let is_leader = response.leader == response.member_id;
            assert!(is_leader || members.is_empty(), "seed {}: only the leader gets the members", self.seed);
            // A restarted static member may get its old member id as leader, so only the protocol is compared.
            let leader = (response.leader.to_string(), response.protocol_name.as_deref().unwrap_or("").to_owned());
            let recorded = self.generations.entry(response.generation_id).or_insert_with(|| leader.clone());
            assert_eq!(recorded.1, leader.1, "seed {}: one protocol per generation", self.seed);
        }
        if !is_waiting {
            return;
        }
        let state = &mut self.clients[client];
        state.has_assignment = false;
        state.led_members = None;
        match error {
            ErrorCode::None => {
                state.member = response.member_id.to_string();
                state.generation = response.generation_id;
                state.led_members = (!members.is_empty()).then_some(members);
            }
            ErrorCode::MemberIdRequired => state.member = response.member_id.to_string(),
            ErrorCode::UnknownMemberId | ErrorCode::FencedInstanceId | ErrorCode::NotCoordinator => {
                state.member = String::new();
                state.generation = 0;
            }
            other => panic!("seed {}: a join was rejected with {}", self.seed, other.name()),
        }
    }

    /// Whether the group no longer has the member id of this client.
    fn is_unknown_member(&self, client: usize) -> bool {
        let client = &self.clients[client];
        let view = self.groups.view(&NO_TOPICS);
        let Some(group) = view.first() else { return true };
        !group.members.iter().any(|member| *member.member == *client.member)
    }

    // Time, storage and restarts

    fn advance(&mut self, time: Duration) {
        let until = self.now + time;
        while let Some((due, _)) = self.groups.next_wake().filter(|(due, _)| *due <= until) {
            self.now = due.max(self.now);
            self.groups.set_time(self.now, self.wall()).wake();
            self.drain();
        }
        self.now = until;
    }

    fn finish_writes(&mut self, succeeds: bool) {
        for (write, records) in std::mem::take(&mut self.writes) {
            if succeeds {
                self.log.extend(records);
            }
            let result = if succeeds { Ok(()) } else { Err(ErrorCode::KafkaStorageError) };
            self.groups.set_time(self.now, self.wall()).finish_write(write, result);
        }
        self.drain();
    }

    fn restart(&mut self) {
        self.writes.clear();
        self.open_commits.clear();
        self.generations.clear();
        // A restart closes all connections, so open requests get no response.
        self.requests.clear();
        for client in &mut self.clients {
            client.request = None;
        }
        self.groups = coordinator(self.seed + self.next_request);
        self.load();
    }

    fn load(&mut self) {
        self.groups.set_time(self.now, self.wall()).begin_load(0, 0, 1);
        for (key, value) in &self.log {
            self.groups.replay(0, None, key, value.as_deref()).expect("our own record");
        }
        self.groups.set_time(self.now, self.wall()).finish_load(0);
        self.drain();
    }

    fn check(&self) {
        let groups = self.groups.shards.values().flat_map(|shard| shard.state.groups.latest_values());
        for group in groups {
            let Group::Classic(group) = group else { unreachable!("all clients are classic") };
            group.assert_invariants();
        }
        let view = self.groups.view(&NO_TOPICS);
        let offsets: BTreeMap<i32, i64> =
            view.iter().flat_map(|group| &group.offsets).map(|offset| (offset.partition, offset.offset)).collect();
        for (partition, acknowledged) in &self.acknowledged {
            let latest = offsets.get(partition).copied();
            let open = self.open_commits.get(partition);
            let is_expected =
                latest == Some(*acknowledged) || latest.is_some_and(|at| open.is_some_and(|open| open.contains(&at)));
            // A newer commit may have been written although its response was lost.
            let is_newer = latest.is_some_and(|at| at > *acknowledged);
            assert!(
                is_expected || is_newer,
                "seed {}: {acknowledged} was acknowledged, but the group has {latest:?}",
                self.seed
            );
        }
    }

    /// Runs without faults, then checks that the group is stable, all clients are in it, and a restart restores it.
    fn settle(&mut self) {
        for _ in 0..400 {
            self.finish_writes(true);
            for client in 0..self.clients.len() {
                let state = &self.clients[client];
                if state.request.is_some() {
                    continue;
                }
                if state.member.is_empty() || state.generation == 0 {
                    self.join(client);
                } else if state.has_assignment {
                    self.heartbeat(client);
                } else {
                    self.sync(client);
                }
            }
            self.finish_writes(true);
            self.advance(Duration::from_millis(500));
            self.check();
        }
        let view = self.groups.view(&NO_TOPICS);
        let group = view.first().expect("the group");
        assert_eq!(group.state, StateName::Stable, "seed {}: {group:#?}", self.seed);
        let members: BTreeSet<Arc<str>> = group.members.iter().map(|member| member.member.clone()).collect();
        let clients: BTreeSet<Arc<str>> = self.clients.iter().map(|client| Arc::from(client.member.as_str())).collect();
        assert_eq!(members, clients, "seed {}", self.seed);
        assert!(self.clients.iter().all(|client| client.has_assignment && client.generation == group.generation));
        // A restart restores the same state.
        let before = self.groups.view(&NO_TOPICS);
        self.restart();
        let mut after = self.groups.view(&NO_TOPICS);
        for (after, before) in after.iter_mut().zip(&before) {
            // The log holds only the chosen protocol of each member.
            for (after, before) in after.members.iter_mut().zip(&before.members) {
                after.protocols.clone_from(&before.protocols);
            }
            after.since = before.since;
        }
        assert_eq!(after, before, "seed {}", self.seed);
    }
}

fn coordinator(seed: u64) -> GroupCoordinator {
    let config = GroupConfig { initial_rebalance_delay: Duration::from_millis(500), ..GroupConfig::default() };
    GroupCoordinator::new(config, Shared::new(Random::stream(seed, "members")))
}
