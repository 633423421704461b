//! The group of workers. Rebalances are incremental: a worker keeps its tasks running while it joins, and stops only
//! those that the leader revokes.

use shore_app::{ClientId, Clients};
use shore_base::{Duration, Instant, SmallSort};
use shore_client::{ClientConfig, Consumer, ConsumerConfig, ConsumerEvent};

use super::assignor::assign;
use super::config::Distributed;
use super::protocol::{self, Sender, decode_assignment, decode_subscription, encode_assignment, encode_subscription};
use super::state::Job;
use super::storage::{Storage, SyncTicket};

#[derive(Clone)]
pub(crate) struct Group {
    pub member: ClientId,
    pub phase: Phase,
    pub generation: i32,
    /// The jobs of this worker.
    pub jobs: Vec<Job>,
    is_eager: bool,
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
        Self {
            member,
            phase: Phase::Joining,
            generation: -1,
            jobs: Vec::new(),
            is_eager: config.is_eager,
            worker: worker.to_owned(),
            known_jobs: Vec::new(),
        }
    }

    /// `is_revoking` is true while the worker has tasks that are no longer its own.
    pub fn run(&mut self, is_revoking: bool, storage: &mut Storage, clients: &mut Clients, now: Instant) {
        let member = clients.consumer(self.member);
        match self.phase {
            Phase::Revoking if !is_revoking => self.phase = Phase::Syncing(storage.sync()),
            Phase::Syncing(ticket) if storage.is_synced(ticket) => {
                self.known_jobs = storage.state.jobs();
                let subscription = encode_subscription(&self.sender(member, storage), &self.jobs);
                member.offer_protocols(now, vec![(protocol::NAME.to_owned(), subscription)]);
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
            ConsumerEvent::NeedsProtocols => {
                // Other workers have taken over the jobs of a removed member.
                let was_removed = member.group_metadata().is_some_and(|membership| membership.generation < 0);
                let remaining = if self.is_eager || was_removed { Vec::new() } else { storage.state.jobs() };
                self.jobs.retain(|job| remaining.contains(job));
                self.phase = Phase::Revoking;
            }
            ConsumerEvent::NeedsAssignment { generation, mut members, .. } => {
                self.known_jobs = storage.state.jobs();
                members.small_sort();
                let owned: Vec<_> =
                    members.iter().map(|(_, bytes)| decode_subscription(bytes).unwrap_or_default()).collect();
                let leader = self.sender(member, storage);
                let encoded =
                    assign(&self.known_jobs, &owned).into_iter().map(|changes| encode_assignment(&leader, &changes));
                let assignments = members.into_iter().map(|(id, _)| id).zip(encoded).collect();
                member.assign_members(now, generation, assignments);
            }
            ConsumerEvent::Assigned { generation, member_id, leader_id, .. } => {
                let assignment = decode_assignment(member.assignment_user_data().unwrap_or_default());
                let (leader, changes) = assignment.map_err(|error| format!("The assignment is malformed: {error}"))?;
                self.generation = generation;
                self.jobs.retain(|job| !changes.revoked.contains(job));
                self.jobs.extend(changes.assigned);
                if changes.revoked.is_empty() {
                    self.phase = Phase::Stable { leader: (member_id != leader_id).then_some(leader) };
                } else {
                    member.subscribe(now, &[]);
                }
            }
            ConsumerEvent::Failed { what, error } if member.state() == "fatal" => {
                return Err(format!("{what}: {error}. Check group.id and session.timeout.ms."));
            }
            _ => {}
        }
        Ok(())
    }

    fn sender<'a>(&'a self, member: &'a Consumer, storage: &Storage) -> Sender<'a> {
        let config_offset = storage.topics().map_or(-1, |topics| topics.config_offset);
        Sender { worker: &self.worker, member_id: member.member_id(), config_offset }
    }
}
