//! Sends batches to the leaders of their partitions.

use std::collections::BTreeMap;

use shore_base::{Instant, SmallMap};
use shore_wire::messages::produce_request::{PartitionProduceData, TopicProduceData};
use shore_wire::messages::{KafkaMessage, ProduceRequest, StrBytes, Uuid};

use super::batch::{Batch, BatchId};
use super::identity::ProducerIdentity;
use super::queue::PartitionQueue;
use super::{Acks, AppendInfo, Producer, ProducerEvent, Purpose, SendProgress};
use crate::cluster::TopicPartition;
use crate::error::ClientError;
use crate::network::{ReportLevel, Target};

/// A batch in flight.
#[derive(Clone, Debug)]
pub(super) struct InFlightBatch {
    pub tp: TopicPartition,
    pub batch: BatchId,
}

impl Producer {
    /// Sends requests until no batch is ready or no broker accepts more.
    pub(super) fn send_ready(&mut self) {
        let mut has_sent = true;
        while has_sent {
            has_sent = false;
            for (leader, batches) in self.ready_batches() {
                let target = Target::Broker(leader);
                if self.network.ensure_ready_below(self.now, target, self.config.max_in_flight) {
                    has_sent |= self.send_to(target, batches);
                }
            }
        }
        self.network.fetch_metadata_if_needed(self.now);
        if self.network.reports.level == ReportLevel::Everything {
            self.report_queue_sizes();
        }
    }

    fn report_queue_sizes(&mut self) {
        let mut sizes: SmallMap<i32, u32> = SmallMap::new();
        for (topic, topic_queue) in &self.topics {
            for (partition, queue) in (0..).zip(&topic_queue.partitions) {
                let Some(leader) = self.network.cluster.leader(topic, partition) else { continue };
                // Batches count as queued only if they wait behind a batch in flight.
                let first_waiting = queue.next_unsent().filter(|index| *index > 0);
                *sizes.entry(leader.leader).or_default() +=
                    first_waiting.map_or(0, |index| queue.batches.len() - index) as u32;
            }
        }
        for (leader, size) in sizes {
            self.network.report_queue_size(Target::Broker(leader), size);
        }
    }

    /// The batches that can be sent now, at most one per partition, by leader.
    fn ready_batches(&mut self) -> BTreeMap<i32, Vec<(TopicPartition, usize)>> {
        let mut by_leader: BTreeMap<i32, Vec<(TopicPartition, usize)>> = BTreeMap::new();
        for (topic, topic_queue) in &self.topics {
            for (partition, queue) in (0..).zip(&topic_queue.partitions) {
                let Some(index) = self.ready_batch(topic, partition, queue) else { continue };
                match self.network.cluster.leader(topic, partition) {
                    Some(leader) => {
                        let tp = TopicPartition::new(topic.clone(), partition);
                        by_leader.entry(leader.leader).or_default().push((tp, index));
                    }
                    None => self.network.refresh_metadata(),
                }
            }
        }
        by_leader
    }

    /// The batch of a partition that can be sent now.
    fn ready_batch(&self, topic: &str, partition: i32, queue: &PartitionQueue) -> Option<usize> {
        let is_due = |batch: &Batch| !batch.in_flight && batch.not_before <= self.now;
        let index = if self.config.may_overtake() {
            queue.batches.iter().position(is_due)?
        } else {
            let is_allowed = |index: &usize| queue.is_within_window(*index, self.config.max_in_flight);
            queue.next_unsent().filter(|index| is_due(&queue.batches[*index])).filter(is_allowed)?
        };
        let batch = &queue.batches[index];
        if self.config.idempotence && !queue.may_send(index, self.identity.known()) {
            return None;
        }
        if self.transactions.as_ref().is_some_and(|transactions| !transactions.has_partition(topic, partition)) {
            return None;
        }
        let ready = batch.full
            || batch.attempts > 0
            || batch.producer_state.is_some()
            || queue.batches.len() > index + 1
            || self.flushing
            || self.transactions.as_ref().is_some_and(|transactions| transactions.is_completing())
            || batch.size >= u64::from(self.config.batch_size)
            || batch.created + self.config.linger <= self.now
            || self.is_buffer_nearly_full();
        ready.then_some(index)
    }

    fn is_buffer_nearly_full(&self) -> bool {
        self.buffered * 10 >= self.config.buffer_memory * 9
    }

    /// Sends a request with one batch per partition. Returns whether it has tried to, even if that has failed.
    fn send_to(&mut self, target: Target, batches: Vec<(TopicPartition, usize)>) -> bool {
        let Some(version) = self.produce_version(target, &batches) else {
            for (tp, _) in batches {
                while let Some(batch) = self.queue(&tp).batches.pop_front() {
                    self.fail(&tp, batch, ClientError::Unsupported(ProduceRequest::NAME), false);
                }
            }
            return false;
        };
        let identity = self.identity.known();
        let transactional = self.transactions.is_some();
        let (first, index) = &batches[0];
        let own_options = self.queue(first).batches[*index].options;
        let options = own_options.unwrap_or(self.config.send_options());
        let mut request = ProduceRequest::default();
        request.transactional_id = self.transactions.as_ref().map(|transactions| transactions.id());
        request.acks = options.acks.code();
        request.timeout_ms = options.timeout.as_millis() as i32;
        let mut sent: Vec<InFlightBatch> = Vec::new();
        let mut bytes = 0;
        for (tp, index) in batches {
            if self.queue(&tp).batches[index].options != own_options {
                continue;
            }
            let size = self.queue(&tp).batches[index].size;
            if !sent.is_empty() && bytes + size > u64::from(self.config.max_request_size) {
                break;
            }
            bytes += size;
            let batch = self.queue(&tp).mark_sent(index, identity);
            let mut data = PartitionProduceData::default();
            data.index = tp.partition;
            data.records = Some(batch.encode(options.compression, transactional));
            let batch = batch.id;
            self.add_to_request(&mut request, version, &tp.topic, data);
            sent.push(InFlightBatch { tp, batch });
        }
        let correlation_id = self.network.next_correlation_id();
        let result = match options.acks {
            Acks::None => self.network.send_without_response(self.now, target, version, &request),
            _ => self.network.send(self.now, target, version, &request, Purpose::Produce(sent.clone())),
        };
        if result.is_ok() && self.config.client.tracks_records {
            for sent in &sent {
                self.report_transmitted(sent, correlation_id, options.acks);
            }
        }
        if options.acks == Acks::None {
            for sent in sent {
                if let Some(batch) = self.take(&sent) {
                    self.finish(&sent.tp, batch, result.clone().map(|()| AppendInfo::NONE));
                }
            }
        } else if let Err(error) = result {
            self.fail_sent(sent, &error);
        }
        true
    }

    fn report_transmitted(&mut self, sent: &InFlightBatch, correlation_id: i32, acks: Acks) {
        let batch = self.queue(&sent.tp).batches.iter().find(|batch| batch.id == sent.batch);
        let records = batch.iter().flat_map(|batch| &batch.records).map(|record| record.id).collect();
        let progress = SendProgress::Transmitted { partition: sent.tp.clone(), records, correlation_id, acks };
        self.events.push_back(ProducerEvent::Progress(progress));
    }

    fn produce_version(&self, target: Target, batches: &[(TopicPartition, usize)]) -> Option<i16> {
        let cluster = &self.network.cluster;
        let max_version = if self.transactions.as_ref().is_some_and(|transactions| !transactions.adds_implicitly()) {
            // From version 12 on, brokers add the partition to the transaction.
            11
        } else if batches.iter().any(|(tp, _)| cluster.topic_id(&tp.topic).is_zero()) {
            // From version 13 on, topics are identified by id.
            12
        } else {
            13
        };
        self.network.version::<ProduceRequest>(target, max_version)
    }

    fn add_to_request(&self, request: &mut ProduceRequest, version: i16, topic: &str, data: PartitionProduceData) {
        let (name, id) = match version {
            13.. => ("", self.network.cluster.topic_id(topic)),
            _ => (topic, Uuid::ZERO),
        };
        let is_same = |last: &&mut TopicProduceData| last.topic_id == id && *last.name == *name;
        match request.topic_data.last_mut().filter(is_same) {
            Some(topic) => topic.partition_data.push(data),
            None => {
                let mut topic = TopicProduceData::default();
                topic.name = StrBytes::from(name);
                topic.topic_id = id;
                topic.partition_data.push(data);
                request.topic_data.push(topic);
            }
        }
    }

    pub(super) fn queue(&mut self, tp: &TopicPartition) -> &mut PartitionQueue {
        let topic = self.topics.get_mut(&tp.topic).expect("the topic of a batch exists");
        &mut topic.partitions[tp.partition as usize]
    }

    /// The next expiry of a timeout, a backoff or `linger`, with its reason.
    pub(super) fn next_due(&self) -> Option<(Instant, &'static str)> {
        let mut due: Option<(Instant, &'static str)> = None;
        let mut consider = |instant: Instant, reason| {
            if due.is_none_or(|(soonest, _)| instant < soonest) {
                due = Some((instant, reason));
            }
        };
        if let ProducerIdentity::Waiting { until, .. } = self.identity
            && until > self.now
        {
            consider(until, "request a producer id");
        }
        if let Some(until) = self.transactions.as_ref().and_then(|transactions| transactions.next_retry())
            && until > self.now
        {
            consider(until, "retry a transaction step");
        }
        for queue in self.topics.values() {
            if let Some((deadline, _)) = queue.waiting.front() {
                consider(*deadline, "max.block.ms");
            }
            for queue in &queue.partitions {
                if let Some(batch) = queue.batches.front() {
                    consider(batch.created + self.config.delivery_timeout, "delivery.timeout.ms");
                }
                if self.config.may_overtake() {
                    let attempted = queue.batches.iter().take_while(|batch| batch.attempts > 0);
                    for batch in attempted.filter(|batch| batch.not_before > self.now) {
                        consider(batch.not_before, "retry a batch");
                    }
                }
                let Some(batch) = queue.next_unsent().map(|index| &queue.batches[index]) else { continue };
                // A batch that is due but cannot be sent waits for a response, not for time to pass.
                if batch.attempts > 0 && batch.not_before > self.now {
                    consider(batch.not_before, "retry a batch");
                } else if batch.attempts == 0 && batch.created + self.config.linger > self.now {
                    consider(batch.created + self.config.linger, "linger.ms");
                }
            }
        }
        due
    }
}
