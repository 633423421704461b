//! Completes the clean stop of applications that have ended with their page: removes their group members, delivers
//! their output, and then commits their offsets.

use std::collections::VecDeque;

use shore_app::{ActorEvent, ActorState, Application, ClientId, Context, Output, PendingOffset, PendingWork};
use shore_base::{Duration, Instant, earlier};
use shore_client::{
    Admin, AnyCall, CallOptions, ClientConfig, ClientError, Input, Producer, ProducerConfig, ProducerEvent, Response,
    TopicPartition, calls,
};
use shore_wire::message;
use shore_wire::messages::leave_group_request::MemberIdentity;
use shore_wire::messages::{
    ConsumerGroupDescribeResponse, DescribeGroupsResponse, LeaveGroupRequest, OffsetFetchResponse,
    ShareGroupDescribeResponse, ShareGroupHeartbeatRequest, StrBytes,
};

const ADMIN: ClientId = ClientId::MAIN;
const PRODUCER: ClientId = ClientId(1);

/// For each step. After a crash of all brokers, a partition can be without a leader for a broker session timeout.
const TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Clone)]
pub(super) struct Finisher {
    /// The applications take turns, each with its name and its remaining work.
    applications: VecDeque<(String, PendingWork)>,
    /// The calls that must precede the work of the current application.
    preparations: VecDeque<(AnyCall, Step)>,
    /// The offsets to commit for the current application, each with the committed one.
    uncommitted: Vec<(PendingOffset, i64)>,
    awaited: Option<Step>,
    /// Why the current application cannot be finished.
    error: Option<String>,
    admin: Admin,
    producer: Producer,
    outputs: VecDeque<Output>,
}

/// A call of the admin client.
#[derive(Clone)]
enum Step {
    FetchOffsets { group: String },
    DescribeClassicGroup,
    DescribeConsumerGroup,
    DescribeShareGroup,
    RemoveMembers,
    SendBatch,
    Commit { group: String },
}

impl Step {
    /// Members that stay in a group only cause a delay, or else the error of a commit.
    fn is_optional(&self) -> bool {
        !matches!(self, Self::FetchOffsets { .. } | Self::SendBatch | Self::Commit { .. })
    }
}

impl Finisher {
    pub fn new(abandoned_groups: &[String], applications: Vec<(String, PendingWork)>, client: ClientConfig) -> Self {
        let client = ClientConfig { tracks_records: false, request_timeout: TIMEOUT, ..client };
        let mut finisher = Self {
            applications: applications.into(),
            preparations: VecDeque::new(),
            uncommitted: Vec::new(),
            awaited: None,
            error: None,
            admin: Admin::new(client.clone()),
            producer: Producer::new(ProducerConfig {
                client,
                delivery_timeout: TIMEOUT,
                max_block: TIMEOUT,
                linger: Duration::ZERO,
                ..ProducerConfig::default()
            }),
            outputs: VecDeque::new(),
        };
        for group in abandoned_groups {
            finisher.empty_group(group);
        }
        finisher.begin_application();
        finisher
    }

    fn begin_application(&mut self) {
        let Some((_, work)) = self.applications.front() else { return };
        let mut groups: Vec<&String> = work.offsets.iter().map(|pending| &pending.group).collect();
        groups.dedup();
        for group in groups {
            self.preparations
                .push_back((calls::fetch_offsets(group, None).into(), Step::FetchOffsets { group: group.clone() }));
        }
        self.error = work.is_too_large.then(|| "it had too much undelivered output".to_owned());
    }

    fn begin_next_step(&mut self, context: &mut Context<'_>) {
        let now = context.clock.now;
        if let Some((call, step)) = self.preparations.pop_front() {
            return self.call(now, call, step);
        }
        let Some((_, work)) = self.applications.front_mut() else { return };
        if self.error.is_some() {
            self.end_application();
        } else if !work.batches.is_empty() {
            let batch = work.batches.remove(0);
            let call = calls::produce(TopicPartition::new(batch.topic, batch.partition), batch.bytes.into());
            self.call(now, call.into(), Step::SendBatch);
        } else if !work.records.is_empty() {
            for pending in work.records.drain(..) {
                if let Err(error) =
                    self.producer.send_with_hash(now, &pending.topic, pending.to_record(), pending.key_hash)
                {
                    self.error = Some(error.to_string());
                }
            }
        } else if !work.commit_records.is_empty() {
            work.records = std::mem::take(&mut work.commit_records);
        } else if let Some((path, content)) = work.commit_file.take() {
            self.error = context.external.files.write(&path, &content, false).err().map(|error| error.to_string());
        } else if let Some(group) = self.uncommitted.first().map(|(pending, _)| pending.group.clone()) {
            let of_group = self.uncommitted.iter().filter(|(pending, _)| pending.group == group);
            let offsets =
                of_group.map(|(pending, _)| (TopicPartition::new(&pending.topic, pending.partition), pending.offset));
            self.call(now, calls::commit_offsets(&group, offsets).into(), Step::Commit { group });
        } else {
            self.end_application();
        }
    }

    fn call(&mut self, now: Instant, call: AnyCall, step: Step) {
        self.admin.call(now, call, CallOptions { retry_for: TIMEOUT, timeout: TIMEOUT });
        self.awaited = Some(step);
    }

    fn handle_response(&mut self, result: Result<Response, ClientError>) -> Result<(), ClientError> {
        let step = self.awaited.take().expect("each response has a call");
        if result.is_err() && step.is_optional() {
            // In an outage, each further call would wait for its timeout.
            self.preparations.retain(|(_, step)| !step.is_optional());
            return Ok(());
        }
        let response = result?;
        if let Some(error) = response.first_error().filter(|_| !step.is_optional()) {
            return Err(ClientError::from_code(error.code));
        }
        match step {
            Step::FetchOffsets { group } => {
                self.find_uncommitted(&group, &response.into_message());
                self.empty_group(&group);
            }
            Step::DescribeClassicGroup => {
                for group in response.into_message::<DescribeGroupsResponse>().groups {
                    self.remove_members(group.group_id, group.members.into_iter().map(|member| member.member_id));
                }
            }
            Step::DescribeConsumerGroup => {
                for group in response.into_message::<ConsumerGroupDescribeResponse>().groups {
                    self.remove_members(group.group_id, group.members.into_iter().map(|member| member.member_id));
                }
            }
            Step::DescribeShareGroup => self.remove_share_members(response.into_message()),
            Step::RemoveMembers | Step::SendBatch => {}
            Step::Commit { group } => self.uncommitted.retain(|(pending, _)| pending.group != group),
        }
        Ok(())
    }

    /// Each type of group has its own API, to which the other types are unknown.
    fn empty_group(&mut self, group: &str) {
        self.preparations.extend([
            (calls::describe_group(group).into(), Step::DescribeClassicGroup),
            (calls::describe_consumer_group(group).into(), Step::DescribeConsumerGroup),
            (calls::describe_share_group(group).into(), Step::DescribeShareGroup),
        ]);
    }

    fn remove_share_members(&mut self, response: ShareGroupDescribeResponse) {
        for group in response.groups {
            for member in group.members {
                let group_id = group.group_id.clone();
                let request =
                    message!(ShareGroupHeartbeatRequest { group_id, member_id: member.member_id, member_epoch: -1 });
                self.preparations
                    .push_back((calls::to_coordinator(&group.group_id, request).into(), Step::RemoveMembers));
            }
        }
    }

    fn remove_members(&mut self, group: StrBytes, ids: impl Iterator<Item = StrBytes>) {
        let members: Vec<_> = ids.map(|member_id| message!(MemberIdentity { member_id })).collect();
        if !members.is_empty() {
            let request = message!(LeaveGroupRequest { group_id: group.clone(), members });
            self.preparations.push_back((calls::to_coordinator(&group, request).into(), Step::RemoveMembers));
        }
    }

    /// Offsets only move forward. A member that was cut off must not undo the commits of the partition's new owner.
    fn find_uncommitted(&mut self, group: &str, response: &OffsetFetchResponse) {
        let Some((_, work)) = self.applications.front_mut() else { return };
        for pending in work.offsets.extract_if(.., |pending| pending.group == group) {
            let topics = response.topics.iter().filter(|topic| topic.name.as_str() == pending.topic);
            let mut partitions = topics.flat_map(|topic| &topic.partitions);
            let found = partitions.find(|partition| partition.partition_index == pending.partition);
            let committed = found.map_or(-1, |partition| partition.committed_offset);
            if committed < pending.offset {
                self.uncommitted.push((pending, committed));
            }
        }
    }

    fn end_application(&mut self) {
        let Some((name, _)) = self.applications.pop_front() else { return };
        if let Some(error) = self.error.take() {
            let ranges: Vec<String> = self.uncommitted.drain(..).filter_map(describe_range).collect();
            let effect = match ranges.is_empty() {
                true => "It continues from its last commit".to_owned(),
                false => format!("It handles these offsets twice: {}", ranges.join(", ")),
            };
            let problem = format!("For {name}, the reload was a crash ({error}). {effect}.");
            self.outputs.push_back(Output::Event(ActorEvent::Problem(problem)));
        }
        self.begin_application();
    }

    fn poll_clients(&mut self) {
        while let Some(output) = self.admin.poll() {
            match output.split_event() {
                Ok(event) => {
                    if let Err(error) = self.handle_response(event.result) {
                        self.error = Some(error.to_string());
                    }
                }
                Err(output) => self.outputs.push_back(Output::of_client(ADMIN, output)),
            }
        }
        while let Some(output) = self.producer.poll() {
            match output.split_event() {
                Ok(ProducerEvent::Failed { error, .. }) => self.error = Some(error.to_string()),
                Ok(_) => {}
                Err(output) => self.outputs.push_back(Output::of_client(PRODUCER, output)),
            }
        }
    }
}

impl Application for Finisher {
    fn handle(&mut self, now: Instant, client: ClientId, input: Input) {
        if client == ADMIN {
            self.admin.handle(now, input);
        } else {
            self.producer.handle(now, input);
        }
    }

    fn wake(&mut self, now: Instant) {
        self.admin.handle(now, Input::Wake);
        self.producer.handle(now, Input::Wake);
    }

    fn run(&mut self, context: &mut Context<'_>) {
        self.poll_clients();
        while !self.is_done() && self.awaited.is_none() && self.producer.unfinished() == 0 {
            self.begin_next_step(context);
            self.poll_clients();
        }
    }

    fn poll(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    fn next_wake(&self) -> Option<(Instant, &'static str)> {
        earlier(self.admin.next_wake(), self.producer.next_wake())
    }

    fn is_done(&self) -> bool {
        self.applications.is_empty() && self.preparations.is_empty() && self.awaited.is_none()
    }

    fn state(&self) -> ActorState {
        ActorState::Admin { pending_calls: self.admin.pending_calls() as u64 }
    }
}

fn describe_range((pending, committed): (PendingOffset, i64)) -> Option<String> {
    let PendingOffset { topic, partition, offset, .. } = pending;
    (offset > 0).then(|| format!("{} to {} of {topic}-{partition}", committed.max(0), offset - 1))
}
