//! Commits the input offsets once all output is delivered. With exactly-once, both are in one transaction.

use std::collections::BTreeMap;

use shore_app::{ClientId, producer_event};
use shore_base::{Duration, Instant};
use shore_client::{
    CallOptions, ClientConfig, ClientError, Commit, GroupMetadata, Producer, ProducerConfig, ProducerEvent,
    TopicPartition, TransactionCall, TransactionState, calls,
};
use shore_wire::error::ErrorCode;

use super::{Instance, Partition, Phase, next_event};
use crate::Config;
use crate::topology::TopicKind;

/// Kafka's `max.block.ms`.
const MAX_BLOCK: Duration = Duration::from_secs(60);

#[derive(Clone)]
pub(super) struct Commits {
    step: Step,
    /// The next offset of each partition with records that are processed but not committed.
    offsets: BTreeMap<Partition, i64>,
    /// The membership under which the records were read. The coordinator rejects it once the tasks have moved.
    pub membership: Option<GroupMetadata>,
    interval: Duration,
    due: Instant,
    /// The committed offsets of repartition topics, before which nothing is needed any more.
    purgeable: BTreeMap<Partition, i64>,
    purge_due: Instant,
    /// When the instance stops waiting for the current call of its transactional producer.
    pub call_deadline: Option<Instant>,
}

#[derive(Clone, Copy, PartialEq)]
enum Step {
    Processing,
    Flushing,
    InFlight,
}

impl Commits {
    pub fn new(config: &Config, now: Instant) -> Self {
        Self {
            step: Step::Processing,
            offsets: BTreeMap::new(),
            membership: None,
            interval: config.commit_interval,
            due: now,
            purgeable: BTreeMap::new(),
            purge_due: now + config.purge_interval,
            call_deadline: None,
        }
    }

    pub fn add(&mut self, partition: Partition, next_offset: i64, now: Instant) {
        if self.is_clean() {
            self.due = now + self.interval;
        }
        self.offsets.insert(partition, next_offset);
    }

    pub fn discard(&mut self) {
        self.step = Step::Processing;
        self.offsets.clear();
    }

    pub fn is_clean(&self) -> bool {
        self.offsets.is_empty()
    }

    pub fn is_under_way(&self) -> bool {
        self.step != Step::Processing
    }

    pub fn is_in_flight(&self) -> bool {
        self.step == Step::InFlight
    }

    pub fn next_due(&self) -> Option<Instant> {
        (!self.is_clean()).then_some(self.due)
    }
}

impl Instance {
    pub(super) fn commit_if_due(&mut self) {
        let is_urgent = self.stop_by.is_some() || matches!(self.phase, Phase::Preparing);
        let is_due = self.commits.next_due().is_some_and(|due| is_urgent || due <= self.now);
        if !is_due || self.commits.is_in_flight() || matches!(self.phase, Phase::Closing) {
            return;
        }
        self.commits.step = Step::Flushing;
        if !self.unsent.is_empty() || self.producer.unfinished() > 0 {
            return self.producer.flush(self.now);
        }
        self.commits.step = Step::InFlight;
        let offsets = self.uncommitted_offsets().into_iter();
        let Some(membership) = self.commits.membership.clone().filter(|_| self.config.is_exactly_once) else {
            let commits = offsets.map(|(tp, offset)| Commit { tp, offset, metadata: String::new() }).collect();
            return self.consumer.commit_offsets(self.now, commits);
        };
        let offsets = offsets.collect();
        if let Err(error) = self.producer.send_offsets_to_transaction(self.now, offsets, membership) {
            self.recover(&error.to_string());
        }
    }

    pub(super) fn uncommitted_offsets(&self) -> Vec<(TopicPartition, i64)> {
        let offsets = self.commits.offsets.iter().map(|(partition, processed)| {
            // Transaction markers can follow the last processed record.
            let tp = self.topic_partition(*partition);
            let next = self.next_queued(*partition).or_else(|| self.consumer.position(&tp)).unwrap_or(*processed);
            (tp, next)
        });
        offsets.collect()
    }

    /// The consumer has moved back if the topic was created again. Offsets of the old topic must not be committed.
    pub(super) fn handle_new_position(&mut self, tp: &TopicPartition, position: i64) {
        let Some(partition) = self.find_partition(tp) else { return };
        if self.next_queued(partition).is_some_and(|queued| queued >= position) {
            self.recover(&format!("{tp} has been replaced"));
        } else if let Some(processed) = self.commits.offsets.get_mut(&partition) {
            *processed = position.min(*processed);
        }
    }

    /// An isolated broker still acts as a coordinator, and asks for retries for ever.
    pub(super) fn check_call_deadline(&mut self) {
        let Some(state) = self.producer.transaction_state() else { return };
        let is_waiting = *state == TransactionState::Initializing || self.commits.is_in_flight();
        if is_waiting && *self.commits.call_deadline.get_or_insert(self.now + MAX_BLOCK) <= self.now {
            self.recover("the transaction coordinator has not completed a request within max.block.ms");
        }
    }

    pub(super) fn finish_commit(&mut self) {
        let commits = &mut self.commits;
        let is_repartition =
            |((topic, _), _): &(Partition, i64)| self.topology.topics[*topic].kind != TopicKind::External;
        commits.purgeable.extend(std::mem::take(&mut commits.offsets).into_iter().filter(is_repartition));
        commits.step = Step::Processing;

        if commits.purge_due <= self.now {
            commits.purge_due = self.now + self.config.purge_interval;
            // The next purge makes up for one that fails.
            for (partition, offset) in std::mem::take(&mut commits.purgeable) {
                let call = calls::delete_records(self.topic_partition(partition), offset);
                self.admin.call(
                    self.now,
                    call.into(),
                    CallOptions { retry_for: Duration::ZERO, ..CallOptions::default() },
                );
            }
        }
    }

    pub(super) fn handle_producer_event(&mut self, event: ProducerEvent) {
        match &event {
            ProducerEvent::Transaction { call, result } => self.handle_transaction_result(*call, result),
            ProducerEvent::Delivered { topic, partition, base_offset, records, .. } => {
                let changelog =
                    self.topology.find_topic(topic).and_then(|topic| self.changelogs.get_mut(&(topic, *partition)));
                if let Some(changelog) = changelog.filter(|changelog| changelog.task.is_some() && *base_offset >= 0) {
                    changelog.position = changelog.position.max(base_offset + records.len() as i64);
                }
            }
            ProducerEvent::Failed { topic, error, .. } => match error.code().filter(|code| is_about_record(*code)) {
                Some(code) => self.fail_with(format!(
                    "Error encountered sending record to topic {topic}: {error}. {}",
                    code.message()
                )),
                None => self.recover(&format!("sending to {topic}: {error}")),
            },
            ProducerEvent::Progress(_) => {}
        }
        self.report(event);
    }

    fn handle_transaction_result(&mut self, call: TransactionCall, result: &Result<(), ClientError>) {
        self.commits.call_deadline = None;
        match (call, result) {
            _ if matches!(self.phase, Phase::Closing) => {}
            (TransactionCall::Init, Err(error)) => {
                self.fail_with(format!("Error encountered trying to initialize transactions: {error}"))
            }
            (_, Err(error)) => self.recover(&format!("it cannot {call}: {error}")),
            (TransactionCall::SendOffsets, Ok(())) => {
                if let Err(error) = self.producer.commit_transaction(self.now) {
                    self.recover(&error.to_string());
                }
            }
            (TransactionCall::Commit, Ok(())) => self.finish_commit(),
            (TransactionCall::Init | TransactionCall::Abort, Ok(())) => {}
        }
    }

    /// The new producer fences the old one, and the coordinator aborts its transaction.
    pub(super) fn replace_producer(&mut self) {
        // The first bootstrap server may be an isolated broker with stale metadata.
        if !self.client.bootstrap.is_empty() {
            self.client.bootstrap.rotate_left(1);
        }
        let mut last_outputs =
            std::mem::replace(&mut self.producer, new_producer(&self.client, &self.config, self.now)).abandon();
        while let Some(event) = next_event(&mut self.outputs, self.producer_id, || last_outputs.next()) {
            self.report(event);
        }
        self.producer_id = ClientId(self.producer_id.0 + 1);
        self.lineage.clear();
        self.commits.call_deadline = None;
    }

    fn report(&mut self, event: ProducerEvent) {
        if self.client.tracks_records && !matches!(event, ProducerEvent::Transaction { .. }) {
            self.emit(producer_event(event, |_, _| unreachable!("left out above")));
        }
    }
}

pub(super) fn new_producer(client: &ClientConfig, config: &Config, now: Instant) -> Producer {
    let mut producer = Producer::new(ProducerConfig {
        client: client.clone(),
        linger: config.linger,
        transactional_id: config.is_exactly_once.then(|| format!("{}-{}", config.application_id, client.client_id)),
        transaction_timeout: config.transaction_timeout,
        ..ProducerConfig::default()
    });
    if config.is_exactly_once {
        producer.init_transactions(now).expect("the producer is new");
    }
    producer
}

/// Whether the same record would fail again.
fn is_about_record(code: ErrorCode) -> bool {
    use ErrorCode::*;
    matches!(
        code,
        MessageTooLarge
            | RecordListTooLarge
            | InvalidRecord
            | InvalidTimestamp
            | InvalidTopicException
            | TopicAuthorizationFailed
    )
}
