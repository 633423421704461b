//! The cluster's side: proxies, which are actors that replay the reports of a program's clients.

use bytes::{BufMut, Bytes};
use shore_app::{ActorEvent, ActorState, HttpRequest, PartitionSnapshot, Rate, SendFailure};
use shore_base::{ConnId, NodeId};
use shore_client::{Acks, Input, SendId, SendProgress, TopicPartition};
use shore_wire::api::ApiKey;
use shore_wire::security::SecurityProtocol;

use super::{
    Arrival, MAX_RECORDS, MAX_REPORTS, Partition, PartitionStatus, ProgramId, RecordNumber, Report, SecuredListener,
    Status, Tick,
};
use crate::action::ActionError;
use crate::actor::{ActorId, Body};
use crate::event::EventKind;
use crate::links::{Endpoint, Transport};
use crate::world::{Engine, Sender};

/// Limits for one program, and for each of its clients. They keep the stage small enough to draw.
const MAX_CLIENTS: usize = 64;
const MAX_CONNECTIONS: usize = 64;
const MAX_PARTITIONS: usize = 1_000;
const MAX_HEADERS: usize = 64;
/// The limit for the Kafka responses to a program per tick. Without it, a few small Fetch requests could exhaust the
/// memory.
const MAX_RESPONSE_BYTES: u64 = 64 << 20;

const MALFORMED: &str = "the program sent a malformed message";

#[derive(Clone)]
pub(crate) struct Proxy {
    pub program: ProgramId,
    /// The program's id for the client.
    client: u32,
    status: Status,
    /// The topic of the last acknowledged records.
    topic: String,
    /// Records that were acknowledged or consumed.
    finished: u64,
    failed: u64,
    /// The broker that got the last JoinGroup request.
    coordinator: Option<NodeId>,
    /// The size of the responses since the program's last reports.
    response_bytes: u64,
}

impl Engine {
    /// Builds the next tick for a program.
    pub fn tick(&self, arrivals: Vec<(u32, Arrival)>) -> Tick {
        Tick {
            now_micros: self.now.as_micros(),
            wall_millis: self.wall().as_millis(),
            brokers: self.app_host().bootstrap_servers(),
            secured_listener: self.secured_listener(),
            arrivals,
        }
    }

    fn secured_listener(&self) -> Option<SecuredListener> {
        let broker = &self.nodes.values().find(|slot| slot.is_broker())?.config;
        let listener = broker.listeners().into_iter().next()?;
        (listener.protocol != SecurityProtocol::Plaintext).then(|| SecuredListener {
            name: listener.name.to_string(),
            protocol: listener.protocol.to_string(),
            mechanisms: listener.mechanism_names(&broker.static_configs),
        })
    }

    /// Replays the reports of a program's clients. After an error, the host must end the program.
    pub fn apply_reports(&mut self, program: ProgramId, reports: &[(u32, Report)]) -> Result<(), ActionError> {
        if reports.len() > MAX_REPORTS || !reports.iter().all(|(_, report)| is_within_limits(report)) {
            return Err(MALFORMED.into());
        }
        for id in self.clients_of(program) {
            if let Some(Body::Proxy(proxy)) = self.actors.body_mut(id) {
                proxy.response_bytes = 0;
            }
        }
        for (client, report) in reports {
            let Some(report) = self.without_unknown_partitions(report.clone()) else { continue };
            let existing = self.proxies().find(|(_, proxy)| (proxy.program, proxy.client) == (program, *client));
            match (existing.map(|(id, _)| id), report) {
                (_, Report::Http { method, path, headers, body }) => {
                    let headers = headers.lines().filter_map(|line| line.split_once(':')).take(MAX_HEADERS);
                    let headers = headers.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
                    self.send_http(Sender::Program(program), *client, HttpRequest { method, path, headers, body });
                }
                (Some(id), report) => self.apply_report(id, report)?,
                (None, Report::Opened { client_id, status }) => {
                    self.add_proxy(program, *client, &client_id, &status)?
                }
                (None, _) => return Err("a client of the program has crashed".into()),
            }
            self.update_observer();
        }
        Ok(())
    }

    /// Removes unknown partitions from a report. The page draws every reported partition, and a program could forge
    /// them.
    fn without_unknown_partitions(&self, mut report: Report) -> Option<Report> {
        let exists = |topic: &str, partition| self.running_nodes().any(|node| node.knows_partition(topic, partition));
        match &mut report {
            Report::Opened { status: Status::Consumer { partitions, .. }, .. }
            | Report::Changed { status: Status::Consumer { partitions, .. } } => {
                partitions.retain(|assigned| exists(&assigned.topic, assigned.partition));
            }
            Report::Assigned { partitions, .. } => {
                partitions.retain(|assigned| exists(&assigned.topic, assigned.partition))
            }
            Report::Consumed { topic, partition, .. } if !exists(topic, *partition) => return None,
            _ => {}
        }
        Some(report)
    }

    /// Counts a response if it is for a program. Returns false if that program exceeds its limit.
    pub(crate) fn count_response(&mut self, conn: ConnId, len: usize) -> bool {
        let Some(Body::Proxy(proxy)) = self.actor_of_connection(conn).and_then(|id| self.actors.body_mut(id)) else {
            return true;
        };
        proxy.response_bytes += len as u64;
        let program = proxy.program;
        let program_proxies = self.proxies().filter(|(_, proxy)| proxy.program == program);
        program_proxies.map(|(_, proxy)| proxy.response_bytes).sum::<u64>() <= MAX_RESPONSE_BYTES
    }

    /// Removes the clients of a program. Its consumers leave their groups, so that the next run of the program does not
    /// wait for their sessions to expire.
    pub fn end_program(&mut self, program: ProgramId) {
        for id in self.clients_of(program) {
            if let Some(Body::Proxy(proxy)) = self.actors.body_mut(id)
                && let Some((coordinator, request)) = proxy.leave_request()
            {
                // The client's own connection may be waiting for the response to a JoinGroup request.
                let conn = self.connect(coordinator);
                self.receive(conn, request);
                self.disconnect(conn);
            }
            self.remove_actor(id);
        }
        self.cancel_requests(Sender::Program(program), None);
    }

    /// Kills a program with all its clients. Its consumers stay in their groups until their sessions expire.
    pub fn crash_program(&mut self, program: ProgramId) {
        for id in self.clients_of(program) {
            self.remove_actor(id);
        }
        self.recorder.add(self.now, || EventKind::ProgramCrashed { program });
    }

    /// The program of each proxy.
    pub fn programs(&self) -> impl Iterator<Item = ProgramId> {
        self.proxies().map(|(_, proxy)| proxy.program)
    }

    /// The name of the producer or consumer, of a program or a tool, that owns this connection. Unlike a client id, the
    /// name is unique.
    pub fn proxy_name(&self, conn: ConnId) -> Option<&str> {
        let actor = self.actors.get(self.actor_of_connection(conn)?)?;
        match &actor.body {
            Body::Proxy(proxy) if !matches!(proxy.status, Status::Admin) => Some(&actor.name),
            Body::Client(card) if !matches!(card.state, ActorState::Program) => Some(&actor.name),
            _ => None,
        }
    }

    /// The name by which actions find a client of a program.
    pub fn name_of_client(&self, program: ProgramId, client: u32) -> Option<&str> {
        let (id, _) = self.proxies().find(|(_, proxy)| (proxy.program, proxy.client) == (program, client))?;
        Some(&self.actors.get(id)?.name)
    }

    fn proxies(&self) -> impl Iterator<Item = (ActorId, &Proxy)> {
        self.actors.iter().filter_map(|(id, actor)| match &actor.body {
            Body::Proxy(proxy) => Some((id, &**proxy)),
            _ => None,
        })
    }

    fn clients_of(&self, program: ProgramId) -> Vec<ActorId> {
        self.proxies().filter(|(_, proxy)| proxy.program == program).map(|(id, _)| id).collect()
    }

    fn add_proxy(&mut self, program: ProgramId, client: u32, client_id: &str, status: &Status) -> Result<(), String> {
        if self.clients_of(program).len() >= MAX_CLIENTS {
            return Err("the program has too many clients; disconnect those that it no longer needs".into());
        }
        let name = self.unused_name(client_id, matches!(status, Status::Admin));
        let proxy = Proxy {
            program,
            client,
            status: status.clone(),
            topic: String::new(),
            finished: 0,
            failed: 0,
            coordinator: None,
            response_bytes: 0,
        };
        self.add_actor(name.clone(), Body::Proxy(Box::new(proxy)));
        if let Status::Consumer { group, .. } = status {
            self.recorder.add(self.now, || EventKind::ProgramConsumerAdded { name, group: group.clone() });
        }
        Ok(())
    }

    fn apply_report(&mut self, id: ActorId, report: Report) -> Result<(), String> {
        let endpoint = Endpoint::Actor(id);
        let Some(actor) = self.actors.get_mut(id) else { return Ok(()) };
        let Body::Proxy(proxy) = &mut actor.body else { return Ok(()) };
        let mut emit = |event| {
            self.recorder.add(self.now, || EventKind::Actor { actor: id, event });
        };
        match report {
            Report::Opened { .. } | Report::Http { .. } => return Err(MALFORMED.into()),
            Report::Changed { status } => proxy.status = status,
            Report::Closed => self.remove_actor(id),
            Report::Dial { conn, host, port } => {
                if actor.conns.len() >= MAX_CONNECTIONS || actor.conns.contains_key(&ConnId(conn).into()) {
                    return Err(MALFORMED.into());
                }
                self.dial(endpoint, ConnId(conn).into(), &host, port, Transport::Matching);
            }
            Report::Send { conn, frame } => {
                if frame.starts_with(&ApiKey::JoinGroup.key().to_be_bytes()) {
                    let connection = actor.conns.get(&ConnId(conn).into()).and_then(|conn| self.links.get(*conn));
                    proxy.coordinator = connection.map(|connection| connection.node);
                }
                self.send_request(endpoint, ConnId(conn).into(), frame);
            }
            Report::Disconnect { conn } => self.disconnect_client(endpoint, ConnId(conn).into()),
            Report::Queued { topic, numbers } => {
                let records = send_ids(numbers);
                let contents = Vec::new();
                emit(ActorEvent::Sending(SendProgress::Queued { topic, records, contents }));
            }
            Report::Transmitted { partition, numbers, correlation_id, acks } => {
                let acks = [Acks::All, Acks::Leader, Acks::None].into_iter().find(|known| known.code() == acks);
                let partition = TopicPartition::new(partition.topic, partition.partition);
                let records = send_ids(numbers);
                let acks = acks.ok_or(MALFORMED)?;
                emit(ActorEvent::Sending(SendProgress::Transmitted { partition, records, correlation_id, acks }));
            }
            Report::Acknowledged { topic, partition, base_offset, numbers } => {
                proxy.finished += numbers.len() as u64;
                proxy.topic.clone_from(&topic);
                emit(ActorEvent::Acknowledged { topic, partition, base_offset, numbers: unwrap_numbers(numbers) });
            }
            Report::Failed { topic, partition, error, numbers } => {
                proxy.failed += numbers.len() as u64;
                emit(ActorEvent::Failed {
                    topic,
                    partition,
                    error: SendFailure::Reported(error),
                    numbers: unwrap_numbers(numbers),
                });
            }
            Report::Consumed { topic, partition, offsets } => {
                proxy.finished += offsets.len() as u64;
                let records = offsets.into_iter().map(|offset| (offset.0, None)).collect();
                emit(ActorEvent::Consumed { topic, partition, records });
            }
            Report::Assigned { generation, partitions } => {
                emit(ActorEvent::Assigned { generation, partitions: pairs(partitions) })
            }
            Report::Revoked { partitions } => emit(ActorEvent::Revoked { partitions: pairs(partitions) }),
        }
        Ok(())
    }
}

fn unwrap_numbers(numbers: Vec<RecordNumber>) -> Vec<u64> {
    numbers.into_iter().map(|number| number.0).collect()
}

fn send_ids(numbers: Vec<RecordNumber>) -> Vec<SendId> {
    numbers.into_iter().map(|number| SendId(number.0)).collect()
}

fn pairs(partitions: Vec<Partition>) -> Vec<(String, i32)> {
    partitions.into_iter().map(|Partition { topic, partition }| (topic, partition)).collect()
}

fn is_within_limits(report: &Report) -> bool {
    match report {
        Report::Opened { status: Status::Consumer { partitions, .. }, .. }
        | Report::Changed { status: Status::Consumer { partitions, .. } } => {
            // The page requires unique partitions, which a strict order guarantees.
            let is_ordered = |one: &PartitionStatus, next: &PartitionStatus| {
                (&one.topic, one.partition) < (&next.topic, next.partition)
            };
            partitions.len() <= MAX_PARTITIONS && partitions.is_sorted_by(is_ordered)
        }
        Report::Assigned { partitions, .. } | Report::Revoked { partitions } => partitions.len() <= MAX_PARTITIONS,
        Report::Consumed { offsets, .. } => offsets.len() <= MAX_RECORDS,
        _ => true,
    }
}

impl Proxy {
    /// The event that forwards an input to the program.
    pub fn arrival(&self, input: Input) -> Option<EventKind> {
        let arrival = match input {
            Input::Connected { conn } => Arrival::Connected { conn: conn.0 },
            Input::Response { conn, frame } => Arrival::Response { conn: conn.0, frame },
            Input::Closed { conn } | Input::Refused { conn, .. } => Arrival::Closed { conn: conn.0 },
            Input::Wake => return None,
        };
        Some(EventKind::Arrived { program: self.program, client: self.client, arrival })
    }

    pub fn state(&self) -> ActorState {
        match &self.status {
            Status::Admin => ActorState::Program,
            Status::Producer { unfinished } => ActorState::Producer {
                topic: self.topic.clone(),
                rate: Rate::default(),
                sent: self.finished + self.failed + u64::from(*unfinished),
                acknowledged: self.finished,
                failed: self.failed,
                unfinished: u64::from(*unfinished),
                buffer: None,
                producer_id: None,
                transactions: None,
            },
            Status::Consumer { group, member_id, is_stable, partitions } => {
                let non_negative = |number: i64| (number >= 0).then_some(number);
                let partition = |assigned: &PartitionStatus| PartitionSnapshot {
                    topic: assigned.topic.clone(),
                    partition: assigned.partition,
                    position: non_negative(assigned.position),
                    lag: non_negative(assigned.lag),
                    read_replica: None,
                };
                ActorState::Consumer {
                    group: group.clone(),
                    instance: None,
                    topics: Vec::new(),
                    state: if *is_stable { "stable" } else { "joining" },
                    member_id: member_id.clone(),
                    consumed: self.finished,
                    paused: !partitions.is_empty() && partitions.iter().all(|assigned| assigned.is_paused),
                    partitions: partitions.iter().map(partition).collect(),
                }
            }
        }
    }

    /// A LeaveGroup request of version 0, and the broker for it. `None` if the client has not joined a group.
    fn leave_request(&self) -> Option<(NodeId, Bytes)> {
        let Status::Consumer { group, member_id, .. } = &self.status else { return None };
        let version = 0;
        let correlation_id = 0;
        let client_id = "";
        let mut frame = Vec::new();
        frame.put_i16(ApiKey::LeaveGroup.key());
        frame.put_i16(version);
        frame.put_i32(correlation_id);
        for text in [client_id, group, member_id] {
            frame.put_i16(text.len() as i16);
            frame.put_slice(text.as_bytes());
        }
        Some((self.coordinator?, frame.into()))
    }
}
