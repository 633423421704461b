//! Fetches and acknowledges records in a share group.
//!
//! The owner acknowledges each record that it has polled. The consumer fetches only while the owner waits for records,
//! because the lock of a record runs from its fetch.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use shore_base::{Collect, Instant, MapValues, SmallMap, Uuid};
use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::share_fetch_response::PartitionData;
use shore_wire::messages::{
    ShareAcknowledgeRequest, ShareAcknowledgeResponse, ShareFetchRequest, ShareFetchResponse,
    share_acknowledge_request as acknowledge, share_fetch_request as fetch,
};
use shore_wire::records::modern_group::{Partitions, by_topic};
use shore_wire::uuid::{from_wire, to_wire};

use super::records::read_all_records;
use super::{Consumer, ConsumerEvent, Purpose, Records};
use crate::cluster::TopicPartition;
use crate::error::{ClientError, is_retriable};
use crate::network::{Target, decode};

const CLOSING_EPOCH: i32 = -1;
/// The acknowledgement type for an offset without a record.
const GAP: i8 = 0;

/// The acknowledgement types of a share group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Acknowledgement {
    /// The record is processed.
    Accept = 1,
    /// Deliver the record again.
    Release = 2,
    /// The record cannot be processed.
    Reject = 3,
    /// Restart the record's lock.
    Renew = 4,
}

impl Acknowledgement {
    /// In the order of their numbers.
    pub const ALL: [Self; 4] = [Self::Accept, Self::Release, Self::Reject, Self::Renew];
}

#[derive(Clone, Default)]
pub(super) struct Share {
    /// By broker.
    sessions: SmallMap<i32, Session>,
    /// Acquired records that the owner has not polled yet, with their broker.
    pub buffered: VecDeque<(i32, Records)>,
}

#[derive(Clone, Default)]
struct Session {
    epoch: i32,
    partitions: Partitions,
    /// The offsets and delivery counts of the records that are not acknowledged yet, and the id of their topic.
    acquired: BTreeMap<TopicPartition, (Uuid, BTreeMap<i64, i16>)>,
    /// Acknowledgements for the next request: the first offset, the last offset and the type.
    unsent: BTreeMap<(Uuid, i32), BTreeMap<i64, (i64, i8)>>,
    is_busy: bool,
    has_acknowledgements_in_flight: bool,
    not_before: Instant,
}

impl Consumer {
    /// Acknowledges a polled record of a share group. [`ConsumerEvent::Failed`] reports if that fails.
    pub fn acknowledge(&mut self, now: Instant, tp: &TopicPartition, offset: i64, acknowledgement: Acknowledgement) {
        self.now = now;
        self.needs_pump = true;
        for session in self.share.sessions.values_mut() {
            let acquired = session.acquired.get_mut(tp).filter(|(_, offsets)| offsets.contains_key(&offset));
            let Some((topic, offsets)) = acquired else { continue };
            if acknowledgement != Acknowledgement::Renew {
                offsets.remove(&offset);
            }
            session.unsent.entry((*topic, tp.partition)).or_default().insert(offset, (offset, acknowledgement as i8));
            return;
        }
        self.report_lost_acknowledgement(ErrorCode::ShareSessionNotFound.code());
    }

    /// How often a polled record of a share group has been delivered, including this time.
    pub fn delivery_count(&self, tp: &TopicPartition, offset: i64) -> Option<i16> {
        self.share.sessions.values().find_map(|session| session.acquired.get(tp)?.1.get(&offset).copied())
    }

    pub(super) fn pump_share(&mut self) {
        let mut wanted: SmallMap<i32, Partitions> =
            self.share.sessions.keys().map(|node| (*node, Partitions::new())).collect_small_map();
        for (id, tp) in self.modern.owned.iter().filter(|_| self.in_poll && self.share.buffered.is_empty()) {
            if self.partitions.get(tp).is_none_or(|state| state.paused) {
                continue;
            }
            match self.network.cluster.leader(&tp.topic, tp.partition) {
                Some(partition) => wanted.entry(partition.leader).or_default().extend([*id]),
                None => self.network.refresh_metadata(),
            }
        }
        for (node, partitions) in wanted {
            let session = self.share.sessions.entry(node).or_default();
            let may_fetch = !partitions.is_empty() && session.not_before <= self.now && !session.renews();
            let has_work = may_fetch || !session.unsent.is_empty();
            if session.is_busy || !has_work || !self.network.ensure_ready(self.now, Target::Broker(node)) {
                continue;
            }
            if may_fetch {
                self.send_share_fetch(node, partitions);
            } else {
                self.send_acknowledgements(node);
            }
        }
    }

    /// Closes the sessions, which releases all unacknowledged records. Returns true when all are closed.
    pub(super) fn close_share_sessions(&mut self) -> bool {
        self.share.buffered.clear();
        self.share.sessions.retain(|_, session| session.is_busy || session.epoch > 0);
        let idle = self.share.sessions.iter().filter(|(_, session)| !session.is_busy);
        for node in idle.map(|(node, _)| *node).collect::<Vec<_>>() {
            self.share.sessions.entry(node).or_default().epoch = CLOSING_EPOCH;
            self.send_acknowledgements(node);
        }
        self.share.sessions.is_empty()
    }

    fn send_share_fetch(&mut self, node: i32, wanted: Partitions) {
        let session = self.share.sessions.entry(node).or_default();
        let mut acknowledgements = session.begin_request();
        // Listing a partition for its acknowledgements also adds it to the session.
        session.partitions.extend(acknowledgements.keys());
        let forgotten = by_topic(session.partitions.difference(&wanted).copied()).into_iter();
        for id in &wanted {
            acknowledgements.entry(*id).or_default();
        }
        session.partitions = wanted;
        let partitions = acknowledgements.into_iter().map(|((topic, partition_index), batches)| {
            let batches = batches.into_iter().map(|(first_offset, last_offset, kind)| {
                message!(fetch::AcknowledgementBatch { first_offset, last_offset, acknowledge_types: vec![kind] })
            });
            (topic, message!(fetch::FetchPartition { partition_index, acknowledgement_batches: batches.collect() }))
        });
        let topic = |(id, partitions)| message!(fetch::FetchTopic { topic_id: to_wire(id), partitions });
        let forgotten_topic = |(id, partitions)| message!(fetch::ForgottenTopic { topic_id: to_wire(id), partitions });
        let config = &self.config;
        let request = message!(ShareFetchRequest {
            share_session_epoch: session.epoch,
            group_id: Some(self.group_id()),
            member_id: Some(self.member_id.as_str().into()),
            max_wait_ms: config.fetch_max_wait.as_millis() as i32,
            min_bytes: config.fetch_min_bytes,
            max_bytes: config.fetch_max_bytes,
            max_records: config.max_poll_records as i32,
            batch_size: config.max_poll_records as i32,
            share_acquire_mode: config.has_record_limit.into(),
            topics: by_topic(partitions).into_iter().map(topic).collect(),
            forgotten_topics_data: forgotten.map(forgotten_topic).collect(),
        });
        self.send_or_fail(Target::Broker(node), "ShareFetch", 2, &request, Purpose::ShareFetch { node });
    }

    fn send_acknowledgements(&mut self, node: i32) {
        let session = self.share.sessions.entry(node).or_default();
        let is_renew_ack = session.renews();
        let partitions = session.begin_request().into_iter().map(|((topic, partition_index), batches)| {
            let batches = batches.into_iter().map(|(first_offset, last_offset, kind)| {
                message!(acknowledge::AcknowledgementBatch { first_offset, last_offset, acknowledge_types: vec![kind] })
            });
            let acknowledgement_batches = batches.collect();
            (topic, message!(acknowledge::AcknowledgePartition { partition_index, acknowledgement_batches }))
        });
        let topic = |(id, partitions)| message!(acknowledge::AcknowledgeTopic { topic_id: to_wire(id), partitions });
        let request = message!(ShareAcknowledgeRequest {
            share_session_epoch: session.epoch,
            group_id: Some(self.group_id()),
            member_id: Some(self.member_id.as_str().into()),
            is_renew_ack,
            topics: by_topic(partitions).into_iter().map(topic).collect(),
        });
        self.send_or_fail(Target::Broker(node), "ShareAcknowledge", 2, &request, Purpose::ShareAcknowledge { node });
    }

    pub(super) fn handle_share_fetch(&mut self, node: i32, version: i16, frame: Bytes) {
        let response = decode::<ShareFetchResponse>(version, frame);
        let Some(response) = self.continue_share_session(node, response, |it| it.error_code) else { return };
        for topic in response.responses {
            for data in topic.partitions {
                self.report_lost_acknowledgement(data.acknowledge_error_code);
                let Err(error) = self.buffer_acquired(node, from_wire(topic.topic_id), &data) else { continue };
                self.network.refresh_metadata();
                let backoff = self.network.backoff(if error.is_denial() { u32::MAX } else { 1 });
                self.share.sessions.entry(node).or_default().not_before = self.now + backoff;
                if !is_retriable(data.error_code) {
                    self.events.push_back(ConsumerEvent::Failed { what: "fetching", error });
                }
            }
        }
    }

    pub(super) fn handle_share_acknowledge(&mut self, node: i32, version: i16, frame: Bytes) {
        let response = decode::<ShareAcknowledgeResponse>(version, frame);
        let Some(response) = self.continue_share_session(node, response, |it| it.error_code) else { return };
        for data in response.responses.iter().flat_map(|topic| &topic.partitions) {
            self.report_lost_acknowledgement(data.error_code);
        }
    }

    /// Returns the response, unless its error has ended the session.
    fn continue_share_session<R>(
        &mut self,
        node: i32,
        response: Result<R, ClientError>,
        code: fn(&R) -> i16,
    ) -> Option<R> {
        let code = response.as_ref().map_or(ErrorCode::UnknownServerError.code(), code);
        if code != 0 {
            self.end_share_session(node, code);
            if !is_retriable(code) {
                self.fail("fetching", ClientError::from_code(code));
            }
            return None;
        }
        let session = self.share.sessions.get_mut(&node)?;
        session.is_busy = false;
        session.has_acknowledgements_in_flight = false;
        session.epoch = session.epoch.checked_add(1).unwrap_or(1);
        response.ok()
    }

    /// Forgets a session. The broker delivers its records again.
    pub(super) fn end_share_session(&mut self, node: i32, code: i16) {
        let Some(session) = self.share.sessions.get_mut(&node) else { return };
        let not_before = self.now + self.network.backoff(1);
        let old = std::mem::replace(session, Session { not_before, ..Session::default() });
        self.share.buffered.retain(|(broker, _)| *broker != node);
        if old.has_acknowledgements_in_flight || !old.unsent.is_empty() {
            self.report_lost_acknowledgement(code);
        }
    }

    /// The batches can also have records that other members have acquired.
    fn buffer_acquired(&mut self, node: i32, topic: Uuid, data: &PartitionData) -> Result<(), ClientError> {
        if data.error_code != 0 {
            return Err(ClientError::from_code(data.error_code));
        }
        let Some(name) = self.network.cluster.topic_name(to_wire(topic)) else { return Ok(()) };
        let tp = TopicPartition::new(name, data.partition_index);
        let mut fetched = read_all_records(&data.records)?.into_iter().peekable();
        let Session { acquired, unsent, .. } = self.share.sessions.entry(node).or_default();
        let (topic_id, offsets) = acquired.entry(tp.clone()).or_insert((topic, BTreeMap::new()));
        *topic_id = topic;
        let mut add_gap = |first: i64, last: i64| {
            if first <= last {
                unsent.entry((topic, tp.partition)).or_default().insert(first, (last, GAP));
            }
        };
        let mut records = Vec::new();
        for range in &data.acquired_records {
            let mut next = range.first_offset;
            while let Some(record) = fetched.next_if(|record| record.offset <= range.last_offset) {
                if record.offset >= next {
                    add_gap(next, record.offset - 1);
                    next = record.offset + 1;
                    offsets.insert(record.offset, range.delivery_count);
                    records.push(record);
                }
            }
            add_gap(next, range.last_offset);
        }
        if !records.is_empty() {
            self.share.buffered.push_back((node, Records { tp, records }));
        }
        Ok(())
    }

    /// Does nothing for the code 0.
    fn report_lost_acknowledgement(&mut self, code: i16) {
        let event = ConsumerEvent::Failed { what: "acknowledging", error: ClientError::from_code(code) };
        if code != 0 && self.events.back() != Some(&event) {
            self.events.push_back(event);
        }
    }

    pub(super) fn share_wake(&self) -> Option<(Instant, &'static str)> {
        let due = self.share.sessions.values().map(|session| session.not_before).filter(|due| *due > self.now).min()?;
        Some((due, "retry a fetch"))
    }
}

/// The first offset, the last offset and the acknowledgement type.
type AcknowledgedRange = (i64, i64, i8);

impl Session {
    fn renews(&self) -> bool {
        self.unsent.values().flat_map(BTreeMap::values).any(|(_, kind)| *kind == Acknowledgement::Renew as i8)
    }

    /// Takes the unsent acknowledgements, with neighbours of the same type joined.
    fn begin_request(&mut self) -> BTreeMap<(Uuid, i32), Vec<AcknowledgedRange>> {
        self.is_busy = true;
        self.has_acknowledgements_in_flight = !self.unsent.is_empty();
        let mut joined: BTreeMap<_, Vec<AcknowledgedRange>> = BTreeMap::new();
        for (id, ranges) in std::mem::take(&mut self.unsent) {
            let batches = joined.entry(id).or_default();
            for (first, (last, kind)) in ranges {
                match batches.last_mut() {
                    Some((_, end, previous_kind)) if *end + 1 == first && *previous_kind == kind => *end = last,
                    _ => batches.push((first, last, kind)),
                }
            }
        }
        joined
    }
}
