//! The group of workers, with Connect's eager protocol: each worker stops all its tasks and stores their offsets
//! before it joins, and the leader then deals out the jobs in turn.

use bytes::Bytes;
use shore_app::{ClientId, Clients};
use shore_base::{Duration, Instant, SmallSort};
use shore_client::{ClientConfig, ConsumerConfig, ConsumerEvent};
use shore_wire::codec::{DecodeError, Reader, Writer};

use super::config::Distributed;
use super::state::Job;
use super::storage::{Storage, SyncTicket};
use crate::task::TaskId;

const PROTOCOL_VERSION: i16 = 0;
const CONNECTOR_TASK_NUMBER: i32 = -1;

#[derive(Clone)]
pub(crate) struct Group {
    pub member: ClientId,
    pub phase: Phase,
    pub generation: i32,
    /// The id of this worker.
    worker: String,
    /// All jobs at the time of the last join. A change needs a rebalance.
    known_jobs: Vec<Job>,
}

#[derive(Clone)]
pub(crate) enum Phase {
    Revoking,
    Syncing(SyncTicket),
    Joining,
    /// `leader` is the id of another worker, or `None` in the leader.
    Stable {
        jobs: Vec<Job>,
        leader: Option<String>,
    },
}

impl Group {
    pub fn join(
        config: &Distributed,
        worker: &str,
        client: &ClientConfig,
        clients: &mut Clients,
        now: Instant,
    ) -> Self {
        let member = clients.open_consumer(ConsumerConfig {
            client: client.clone(),
            group_id: Some(config.group.clone()),
            protocol_type: "connect",
            assignors: Vec::new(),
            auto_commit: None,
            session_timeout: config.session_timeout,
            heartbeat_interval: config.heartbeat_interval,
            rebalance_timeout: Some(Duration::from_secs(60)),
            ..ConsumerConfig::default()
        });
        clients.consumer(member).subscribe(now, &[]);
        // There are never records, so the member stays in this poll.
        clients.consumer(member).poll_records(now);
        Self { member, phase: Phase::Joining, generation: -1, worker: worker.to_owned(), known_jobs: Vec::new() }
    }

    pub fn run(&mut self, has_tasks: bool, storage: &mut Storage, clients: &mut Clients, now: Instant) {
        let member = clients.consumer(self.member);
        match self.phase {
            Phase::Revoking if !has_tasks => self.phase = Phase::Syncing(storage.sync()),
            Phase::Syncing(ticket) if storage.is_synced(ticket) => {
                self.known_jobs = storage.state.jobs();
                let mut metadata = Writer::new();
                metadata.i16(PROTOCOL_VERSION);
                self.write_worker(&mut metadata, storage);
                member.offer_protocols(now, vec![("default".to_owned(), metadata.into_bytes())]);
                self.phase = Phase::Joining;
            }
            Phase::Stable { .. } if self.known_jobs != storage.state.jobs() => {
                member.subscribe(now, &[]);
                self.phase = Phase::Joining;
            }
            _ => {}
        }
    }

    pub(crate) fn handle_event(
        &mut self,
        event: ConsumerEvent,
        storage: &Storage,
        clients: &mut Clients,
        now: Instant,
    ) -> Result<(), String> {
        let member = clients.consumer(self.member);
        match event {
            ConsumerEvent::NeedsProtocols => self.phase = Phase::Revoking,
            ConsumerEvent::NeedsAssignment { generation, mut members, .. } => {
                self.known_jobs = storage.state.jobs();
                members.small_sort();
                let assignments = members.iter().enumerate().map(|(index, (id, _))| {
                    let jobs: Vec<&Job> = self.known_jobs.iter().skip(index).step_by(members.len()).collect();
                    (id.clone(), self.encode_assignment(member.member_id(), jobs, storage))
                });
                let assignments = assignments.collect();
                member.assign_members(now, generation, assignments);
            }
            ConsumerEvent::Assigned { generation, member_id, leader_id, .. } => {
                let assignment = decode_assignment(member.assignment_user_data().unwrap_or_default());
                let (leader, jobs) = assignment.map_err(|error| format!("The assignment is malformed: {error}"))?;
                self.generation = generation;
                self.phase = Phase::Stable { jobs, leader: (member_id != leader_id).then_some(leader) };
            }
            ConsumerEvent::Failed { what, error } if member.state() == "fatal" => {
                return Err(format!("{what}: {error}. Check group.id and session.timeout.ms."));
            }
            _ => {}
        }
        Ok(())
    }

    fn encode_assignment(&self, leader: &str, mut jobs: Vec<&Job>, storage: &Storage) -> Bytes {
        jobs.small_sort_by_key(|job| job.connector());
        let by_connector: Vec<_> = jobs.chunk_by(|one, other| one.connector() == other.connector()).collect();
        let mut w = Writer::new();
        w.i16(PROTOCOL_VERSION);
        // No error.
        w.i16(0);
        w.string(leader);
        self.write_worker(&mut w, storage);
        w.array(&by_connector, |w, jobs| {
            w.string(jobs[0].connector());
            w.array(jobs, |w, job| {
                w.i32(if let Job::Task(task) = job { task.number as i32 } else { CONNECTOR_TASK_NUMBER })
            });
        });
        w.into_bytes()
    }

    fn write_worker(&self, w: &mut Writer, storage: &Storage) {
        w.string(&format!("http://{}/", self.worker));
        w.i64(storage.topics().map_or(-1, |topics| topics.config_offset));
    }
}

/// Returns the id of the leader, and the jobs.
fn decode_assignment(bytes: &[u8]) -> Result<(String, Vec<Job>), DecodeError> {
    let mut r = Reader::new(bytes);
    let _version = r.i16()?;
    let _error = r.i16()?;
    let _leader_member = r.string()?;
    let leader = r.string()?.trim_start_matches("http://").trim_end_matches('/');
    let _config_offset = r.i64()?;
    let by_connector = r.array(|r| {
        let name = r.string()?;
        r.array(|r| {
            Ok(match u32::try_from(r.i32()?) {
                Ok(number) => Job::Task(TaskId { connector: name.to_owned(), number }),
                Err(_) => Job::Connector(name.to_owned()),
            })
        })
    })?;
    Ok((leader.to_owned(), by_connector.concat()))
}
