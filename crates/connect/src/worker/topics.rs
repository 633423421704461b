//! Writes and reads the three internal topics of distributed workers.
//!
//! A *sync* waits for the earlier writes, asks for the end offsets, and reads up to them. When it fails or stalls, it
//! begins again with the creation of the topics.

use std::collections::{BTreeSet, VecDeque};

use shore_app::{ClientId, Clients, Clock};
use shore_base::{Duration, Instant, SmallSort};
use shore_client::calls::{self, NewTopic};
use shore_client::{
    AdminEvent, AnyCall, CallId, ClientConfig, ConsumerConfig, Isolation, OffsetReset, Outcome, ProducerEvent, Record,
    Response, SendId, TopicPartition,
};
use shore_wire::error::ErrorCode;
use shore_wire::messages::{ListOffsetsResponse, MetadataResponse};

use super::state::{State, Topic};
use super::storage::SyncTicket;
use super::{CALL_OPTIONS, patient_producer};
use crate::data::Value;

const TOPICS: [Topic; 3] = [Topic::Configs, Topic::Offsets, Topic::Status];
const RETRY_BACKOFF: Duration = Duration::from_millis(250);
const STALL_TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Clone)]
pub(crate) struct Topics {
    pub synced: SyncTicket,
    /// Why the current sync had to begin again.
    pub problem: Option<String>,
    /// The offset after the last config record that was read.
    pub config_offset: i64,
    pub producer: ClientId,
    /// When the current step is given up.
    pub deadline: Option<Instant>,
    pub consumer: ClientId,
    admin: ClientId,
    specs: [NewTopic; 3],
    unsent: VecDeque<(Topic, String, Option<String>)>,
    unacknowledged: BTreeSet<SendId>,
    requested: SyncTicket,
    /// The ticket that the current sync serves.
    serving: SyncTicket,
    step: Step,
    /// The calls for which the step waits.
    calls: BTreeSet<CallId>,
}

#[derive(Clone)]
enum Step {
    Idle,
    Backoff,
    Creating,
    Describing,
    Flushing { last: Option<SendId> },
    Reading { ends: Vec<(TopicPartition, i64)> },
}

impl Topics {
    pub fn open(specs: [NewTopic; 3], admin: ClientId, client: &ClientConfig, clients: &mut Clients) -> Self {
        let client = ClientConfig { allow_auto_create_topics: false, ..client.clone() };
        Self {
            synced: SyncTicket(0),
            problem: None,
            config_offset: -1,
            producer: clients.open_producer(patient_producer(client.clone())),
            deadline: Some(Instant::ZERO),
            consumer: clients.open_consumer(ConsumerConfig {
                client,
                auto_commit: None,
                auto_offset_reset: OffsetReset::Earliest,
                ..ConsumerConfig::default()
            }),
            admin,
            specs,
            unsent: VecDeque::new(),
            unacknowledged: BTreeSet::new(),
            requested: SyncTicket(1),
            serving: SyncTicket(0),
            step: Step::Backoff,
            calls: BTreeSet::new(),
        }
    }

    pub fn write(&mut self, topic: Topic, key: String, value: &Value) {
        self.unsent.push_back((topic, key, value.non_null().map(Value::to_json)));
    }

    pub fn offsets_topic(&self) -> &str {
        &self.specs[Topic::Offsets as usize].name
    }

    pub fn names(&self) -> [&str; 3] {
        self.specs.each_ref().map(|spec| spec.name.as_str())
    }

    pub fn sync(&mut self) -> SyncTicket {
        self.requested.0 += 1;
        self.requested
    }

    /// Returns whether the state has changed, or a sync has ended.
    pub(crate) fn run(&mut self, state: &mut State, clients: &mut Clients, clock: Clock) -> Result<bool, String> {
        while let Some((topic, key, value)) = self.unsent.pop_front() {
            let record = storage_record(key, value, clock);
            let topic = &self.specs[topic as usize].name;
            let id = clients.producer(self.producer).send(clock.now, topic, record);
            self.unacknowledged.insert(id.map_err(|error| format!("Could not write to {topic}: {error}"))?);
        }
        let has_read = self.read(state, clients, clock.now);
        let synced_before = self.synced;
        while let Some(step) = self.next_step(clients, clock.now) {
            self.deadline = (!matches!(step, Step::Idle)).then_some(clock.now + STALL_TIMEOUT);
            self.step = step;
        }
        Ok(has_read || self.synced != synced_before)
    }

    fn read(&mut self, state: &mut State, clients: &mut Clients, now: Instant) -> bool {
        let mut has_read = false;
        while let Some(fetched) = clients.consumer(self.consumer).poll_records(now) {
            has_read = true;
            for records in fetched {
                let index = self.specs.iter().position(|spec| spec.name == records.tp.topic);
                let topic = TOPICS[index.expect("only these topics are assigned")];
                for record in records.records {
                    if topic == Topic::Configs {
                        self.config_offset = record.offset + 1;
                    }
                    // Like Kafka, skip the records that are not from a worker.
                    if let (Some(key), Ok(value)) =
                        (record.key, Value::parse(record.value.as_deref().unwrap_or(b"null")))
                    {
                        state.apply(topic, String::from_utf8_lossy(&key).into_owned(), value);
                    }
                }
            }
        }
        has_read
    }

    fn next_step(&mut self, clients: &mut Clients, now: Instant) -> Option<Step> {
        if self.deadline.is_some_and(|deadline| deadline <= now) {
            self.calls.clear();
            self.call(calls::create_topics(self.specs.to_vec()), clients, now);
            return Some(Step::Creating);
        }
        let consumer = clients.consumer(self.consumer);
        match &self.step {
            _ if !self.calls.is_empty() => None,
            Step::Creating => {
                self.call(calls::metadata(Some(&self.specs.each_ref().map(|spec| spec.name.clone()))), clients, now);
                Some(Step::Describing)
            }
            Step::Idle | Step::Describing if self.synced < self.requested => {
                self.serving = self.requested;
                Some(Step::Flushing { last: self.unacknowledged.last().copied() })
            }
            Step::Flushing { last } if self.unacknowledged.first().is_none_or(|first| Some(*first) > *last) => {
                for partition in consumer.assignment().cloned().collect::<Vec<_>>() {
                    self.call(
                        calls::list_offsets(&[partition], calls::LATEST, Isolation::ReadUncommitted),
                        clients,
                        now,
                    );
                }
                Some(Step::Reading { ends: Vec::new() })
            }
            Step::Reading { ends }
                if ends.iter().all(|(partition, end)| consumer.position(partition) >= Some(*end)) =>
            {
                self.synced = self.serving;
                self.problem = None;
                Some(Step::Idle)
            }
            _ => None,
        }
    }

    fn call(&mut self, call: impl Into<AnyCall>, clients: &mut Clients, now: Instant) {
        self.calls.insert(clients.admin(self.admin).call(now, call.into(), CALL_OPTIONS));
    }

    pub(crate) fn handle_producer_event(&mut self, event: ProducerEvent) -> Result<(), String> {
        match event {
            ProducerEvent::Delivered { records, .. } => self.unacknowledged.retain(|id| !records.contains(id)),
            ProducerEvent::Failed { topic, error, .. } => return Err(format!("Could not write to {topic}: {error}")),
            ProducerEvent::Transaction { .. } | ProducerEvent::Progress(_) => {}
        }
        Ok(())
    }

    /// Returns whether the sync has failed because of a denial.
    pub fn handle_admin_event(&mut self, event: &AdminEvent, clients: &mut Clients, now: Instant) -> bool {
        if !self.calls.remove(&event.call) {
            return false;
        }
        let response = event.result.clone().map_err(|error| error.to_string());
        let Err(problem) = response.and_then(|response| self.handle_response(response, clients, now)) else {
            return false;
        };
        self.problem = Some(problem);
        self.step = Step::Backoff;
        self.calls.clear();
        self.deadline = Some(now + RETRY_BACKOFF);
        event.result.as_ref().is_ok_and(|response| response.outcomes.iter().any(is_denial))
    }

    fn handle_response(&mut self, response: Response, clients: &mut Clients, now: Instant) -> Result<(), String> {
        let is_harmless = |outcome: &Outcome| {
            // As in Kafka Connect, a worker that may not create its topics assumes that they exist.
            let is_denied_creation = matches!(self.step, Step::Creating) && is_denial(outcome);
            [0, ErrorCode::TopicAlreadyExists.code()].contains(&outcome.code) || is_denied_creation
        };
        if let Some(error) = response.outcomes.iter().find(|outcome| !is_harmless(outcome)) {
            return Err(format!("{}: {}", error.name, error.text()));
        }
        match &mut self.step {
            Step::Describing => self.assign(response.into_message(), clients, now)?,
            Step::Reading { ends } => {
                for topic in response.into_message::<ListOffsetsResponse>().topics {
                    ends.extend(
                        topic
                            .partitions
                            .iter()
                            .map(|end| (TopicPartition::new(&*topic.name, end.partition_index), end.offset)),
                    );
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn assign(&self, metadata: MetadataResponse, clients: &mut Clients, now: Instant) -> Result<(), String> {
        let mut partitions = Vec::new();
        for (spec, topic) in self.specs.iter().zip(TOPICS) {
            let described = metadata.topics.iter().find(|described| described.name.as_deref() == Some(&spec.name));
            match described.map_or(0, |described| described.partitions.len() as i32) {
                0 => return Err(format!("{} does not exist yet", spec.name)),
                2.. if topic == Topic::Configs => {
                    return Err(format!("{} must have one partition; delete it", spec.name));
                }
                count => partitions.extend((0..count).map(|index| TopicPartition::new(&spec.name, index))),
            }
        }
        partitions.small_sort();
        let consumer = clients.consumer(self.consumer);
        if !consumer.assignment().eq(&partitions) {
            let position = |partition: &TopicPartition| Some((partition.clone(), consumer.position(partition)?));
            let positions: Vec<_> = partitions.iter().filter_map(position).collect();
            consumer.assign(now, &partitions);
            for (partition, offset) in positions {
                consumer.seek(now, &partition, offset);
            }
        }
        Ok(())
    }
}

fn is_denial(outcome: &Outcome) -> bool {
    outcome.code == ErrorCode::TopicAuthorizationFailed.code()
}

pub(super) fn storage_record(key: String, value: Option<String>, clock: Clock) -> Record {
    Record {
        timestamp: clock.wall.as_millis(),
        key: Some(key.into()),
        value: value.map(Into::into),
        ..Record::default()
    }
}
