//! Decides after each response which records are delivered, which have failed, and which are sent again.

use std::collections::VecDeque;

use bytes::Bytes;
use shore_base::Instant;
use shore_wire::error::ErrorCode;
use shore_wire::messages::produce_response::PartitionProduceResponse;
use shore_wire::messages::{ProduceResponse, StrBytes, Uuid};

use super::batch::{Batch, BatchId, ProducerState};
use super::sender::InFlightBatch;
use super::{AppendInfo, Producer};
use crate::cluster::TopicPartition;
use crate::error::{ClientError, is_retriable, is_stale_metadata};
use crate::network::decode;

impl Producer {
    pub(super) fn handle_produce(&mut self, sent: Vec<InFlightBatch>, version: i16, frame: Bytes) {
        let response: ProduceResponse = match decode(version, frame) {
            Ok(response) => response,
            Err(error) => return self.fail_sent(sent, &error),
        };
        for sent in sent {
            let id = self.network.cluster.topic_id(&sent.tp.topic);
            let is_same_topic = |name: &StrBytes, topic_id: Uuid| {
                if version >= 13 { topic_id == id } else { name.as_bytes() == sent.tp.topic.as_bytes() }
            };
            let topics = response.responses.iter().filter(|topic| is_same_topic(&topic.name, topic.topic_id));
            let mut results = topics.flat_map(|topic| &topic.partition_responses);
            match results.find(|result| result.index == sent.tp.partition) {
                Some(result) => self.handle_result(&sent, result),
                // The topic was deleted and created again with another id.
                None => self.handle_missing_result(&sent, ErrorCode::UnknownTopicId),
            }
        }
    }

    pub(super) fn handle_lost_produce(&mut self, sent: Vec<InFlightBatch>) {
        for sent in sent {
            self.handle_missing_result(&sent, ErrorCode::NetworkException);
        }
    }

    /// Handles a batch that got no result as if the broker had returned this error.
    fn handle_missing_result(&mut self, sent: &InFlightBatch, error: ErrorCode) {
        let mut result = PartitionProduceResponse::default();
        result.error_code = error.code();
        result.log_start_offset = -1;
        self.handle_result(sent, &result);
    }

    /// Handles the result of a batch. Ignores batches that have already timed out.
    fn handle_result(&mut self, sent: &InFlightBatch, result: &PartitionProduceResponse) {
        let tp = &sent.tp;
        let code = result.error_code;
        let Some(index) = self.queue(tp).find(sent.batch) else { return };
        self.queue(tp).batches[index].in_flight = false;
        if is_stale_metadata(code) {
            self.network.refresh_metadata();
        }
        match ErrorCode::from_code(code) {
            Some(ErrorCode::None) => {
                let info = AppendInfo {
                    base_offset: result.base_offset,
                    log_append_time: result.log_append_time_ms,
                    log_start_offset: result.log_start_offset,
                };
                self.acknowledge(tp, index, info);
            }
            Some(ErrorCode::MessageTooLarge) if self.queue(tp).batches[index].may_split() => {
                self.split(tp, index);
            }
            _ if self.may_retry(tp, index, result) => {
                let attempts = self.queue(tp).batches[index].attempts;
                let backoff = self.config.batch_backoff.unwrap_or(self.config.client.retry_backoff);
                let not_before = self.now + self.network.backoff_with(backoff, attempts);
                self.queue(tp).batches[index].not_before = not_before;
            }
            // A previous request, whose response was lost, has appended the batch.
            Some(ErrorCode::DuplicateSequenceNumber) => self.acknowledge(tp, index, AppendInfo::NONE),
            _ => {
                // After the last retry it is unknown whether the sequence number was used.
                let is_rejected = self.queue(tp).batches[index].attempts <= self.config.retries;
                if let Some(batch) = self.queue(tp).batches.remove(index) {
                    if !is_rejected && self.config.has_independent_retries && self.transactions.is_none() {
                        self.queue(tp).mark_unresolved(&batch);
                    }
                    self.fail(tp, batch, ClientError::from_code(code), is_rejected);
                }
            }
        }
    }

    fn acknowledge(&mut self, tp: &TopicPartition, index: usize, info: AppendInfo) {
        if let Some(batch) = self.queue(tp).acknowledge(index, info.base_offset) {
            self.finish(tp, batch, Ok(info));
        }
    }

    fn split(&mut self, tp: &TopicPartition, index: usize) {
        let Some(batch) = self.queue(tp).batches.remove(index) else { return };
        let next_batch = &mut self.next_batch;
        let parts = batch.split(u64::from(self.config.batch_size), || {
            *next_batch += 1;
            BatchId(*next_batch)
        });
        self.queue(tp).replace(index, parts);
    }

    /// Whether to send a rejected batch again. Requests a new epoch if the sequence numbers need one.
    fn may_retry(&mut self, tp: &TopicPartition, index: usize, result: &PartitionProduceResponse) -> bool {
        let batch = &self.queue(tp).batches[index];
        let attempts = batch.attempts;
        let created = batch.created;
        let was_sequence_reset = batch.was_sequence_reset;
        let state = batch.producer_state;
        if attempts > self.config.retries || created + self.config.delivery_timeout <= self.now {
            return false;
        }
        match (ErrorCode::from_code(result.error_code), state) {
            (Some(ErrorCode::UnknownProducerId), Some(_)) => {
                was_sequence_reset || self.may_retry_unknown_producer(tp, result.log_start_offset)
            }
            (Some(ErrorCode::OutOfOrderSequenceNumber), Some(state)) => {
                self.may_retry_out_of_order(tp, state, was_sequence_reset)
            }
            _ => is_retriable(result.error_code),
        }
    }

    /// Whether to retry after UNKNOWN_PRODUCER_ID, which means that the broker has no state for the producer.
    fn may_retry_unknown_producer(&mut self, tp: &TopicPartition, log_start_offset: i64) -> bool {
        if log_start_offset < 0 {
            // Without a log start offset, the reason is unknown.
            return true;
        }
        if self.transactions.is_none() {
            self.needs_new_epoch.insert(tp.clone());
            return true;
        }
        let identity = self.identity.known();
        let queue = self.queue(tp);
        let is_producer_state_deleted = queue.is_producer_state_deleted(log_start_offset);
        if is_producer_state_deleted {
            queue.reset_sequences(identity);
        }
        is_producer_state_deleted
    }

    /// Whether to retry after OUT_OF_ORDER_SEQUENCE_NUMBER, which means that the broker is missing earlier batches.
    fn may_retry_out_of_order(&mut self, tp: &TopicPartition, state: ProducerState, was_sequence_reset: bool) -> bool {
        let queue = self.queue(tp);
        let is_unresolved = queue.is_unresolved();
        let follows_unresolved = queue.follows_unresolved(state);
        if !is_unresolved && (was_sequence_reset || !queue.is_next(state)) {
            // Earlier batches are sent again first.
            return true;
        }
        if self.transactions.is_some() {
            return false;
        }
        if !is_unresolved || follows_unresolved {
            // There is no earlier batch that could fill the gap.
            self.needs_new_epoch.insert(tp.clone());
        }
        true
    }

    /// Removes a batch from its queue.
    pub(super) fn take(&mut self, sent: &InFlightBatch) -> Option<Batch> {
        let queue = self.queue(&sent.tp);
        let index = queue.find(sent.batch)?;
        queue.batches.remove(index)
    }

    pub(super) fn fail_sent(&mut self, sent: Vec<InFlightBatch>, error: &ClientError) {
        for sent in sent {
            if let Some(batch) = self.take(&sent) {
                self.fail(&sent.tp, batch, error.clone(), true);
            }
        }
    }

    /// Reports a failed batch, which is no longer in its queue. `is_rejected` means that the batch is not in the log.
    pub(super) fn fail(&mut self, tp: &TopicPartition, batch: Batch, error: ClientError, is_rejected: bool) {
        self.handle_failed_send(&error);
        if batch.producer_state.is_some() {
            let transactional = self.transactions.is_some();
            match error.code() {
                Some(ErrorCode::OutOfOrderSequenceNumber) if !transactional => {
                    self.needs_new_epoch.insert(tp.clone());
                }
                Some(ErrorCode::UnknownProducerId) => self.queue(tp).clear_sequences(),
                _ if is_rejected && transactional => self.queue(tp).close_gap(&batch),
                _ if is_rejected => {
                    self.needs_new_epoch.insert(tp.clone());
                }
                _ => {}
            }
        }
        self.finish(tp, batch, Err(error));
    }

    /// Fails all records.
    pub(super) fn fail_all(&mut self, error: &ClientError) {
        self.fail_matching(error, |_| true);
    }

    /// Fails all records that were never sent.
    pub(super) fn fail_unsent(&mut self, error: &ClientError) {
        self.fail_matching(error, |batch| batch.producer_state.is_none());
    }

    /// Fails the matching batches, and all records that wait for metadata.
    fn fail_matching(&mut self, error: &ClientError, matches: fn(&Batch) -> bool) {
        let mut failed: Vec<(TopicPartition, Batch)> = Vec::new();
        for (topic, queue) in &mut self.topics {
            for (_, queued) in queue.waiting.drain(..) {
                let tp = TopicPartition::new(topic.clone(), queued.record.partition.unwrap_or(-1));
                failed.push((tp, Batch::new(BatchId(0), self.now, queued)));
            }
            for (partition, queue) in (0..).zip(&mut queue.partitions) {
                let (matching, others): (VecDeque<Batch>, _) =
                    core::mem::take(&mut queue.batches).into_iter().partition(matches);
                queue.batches = others;
                failed.extend(matching.into_iter().map(|batch| (TopicPartition::new(topic.clone(), partition), batch)));
            }
        }
        for (tp, batch) in failed {
            self.finish(&tp, batch, Err(error.clone()));
        }
    }

    /// Fails batches after `delivery.timeout.ms`, and records without metadata after `max.block.ms` or a permanent
    /// error. `blocker` means that the producer may not send at all, which fails everything that is not in flight.
    pub(super) fn give_up(&mut self, blocker: Option<&ClientError>) {
        let now = self.now;
        let mut without_metadata: Vec<(TopicPartition, Batch, ClientError)> = Vec::new();
        let mut expired: Vec<(TopicPartition, Batch, ClientError)> = Vec::new();
        for (topic, queue) in &mut self.topics {
            let refusal = self.network.cluster.permanent_error(topic).or_else(|| blocker.cloned());
            let denial = blocker.or(refusal.as_ref().filter(|error| error.is_denial()));
            let is_due = |(deadline, _): &mut (Instant, _)| *deadline <= now || refusal.is_some();
            while let Some((_, queued)) = queue.waiting.pop_front_if(is_due) {
                let error = refusal.clone().unwrap_or(ClientError::Timeout("metadata of the topic"));
                let tp = TopicPartition::new(topic.clone(), queued.record.partition.unwrap_or(-1));
                without_metadata.push((tp, Batch::new(BatchId(0), now, queued), error));
            }
            for (partition, queue) in (0..).zip(&mut queue.partitions) {
                let is_expired = |batch: &mut Batch| {
                    batch.created + self.config.delivery_timeout <= now || (denial.is_some() && !batch.in_flight)
                };
                while let Some(batch) = queue.batches.pop_front_if(is_expired) {
                    queue.mark_unresolved(&batch);
                    let error = denial.cloned().unwrap_or(ClientError::DELIVERY_TIMEOUT);
                    expired.push((TopicPartition::new(topic.clone(), partition), batch, error));
                }
            }
        }
        for (tp, batch, error) in without_metadata {
            self.handle_failed_send(&error);
            self.finish(&tp, batch, Err(error));
        }
        for (tp, batch, error) in expired {
            self.fail(&tp, batch, error, false);
        }
    }

    /// Decides whether timed-out batches have left gaps in the sequence numbers.
    pub(super) fn resolve_sequences(&mut self) {
        if !self.config.idempotence {
            return;
        }
        let mut has_gap = false;
        for (topic, queue) in &mut self.topics {
            for (partition, queue) in (0..).zip(&mut queue.partitions) {
                if queue.resolve_gap() {
                    has_gap = true;
                    if self.transactions.is_none() {
                        self.needs_new_epoch.insert(TopicPartition::new(topic.clone(), partition));
                    }
                }
            }
        }
        if has_gap {
            self.handle_sequence_gap();
        }
    }
}
