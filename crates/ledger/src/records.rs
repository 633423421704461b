//! The state and the history of each record, and the counts of each producer.

use std::collections::VecDeque;
use std::ops::AddAssign;
use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_app::SendFailure;
use shore_base::{Instant, NodeId};
use shore_client::Acks;

use crate::shared_map::SharedMap;
use crate::shares::ShareStep;

/// Identifies a record within its world. Later sends have greater ids.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct RecordId(pub i64);

/// This many of the newest records keep their details, and so do some older ones with an unusual outcome.
pub const MAX_DETAILED: i64 = 10_000;
const MAX_UNUSUAL: usize = 1_000;
/// The ledger follows this many of the newest records. Older ones stay in the counts as they were last seen.
const MAX_TRACKED: i64 = 100_000;
/// Replaces `MAX_TRACKED` while the oldest tracked record has no result. A producer's buffer holds fewer records.
const MAX_UNFINISHED: i64 = 500_000;
/// A consumer that reads a record again and again must not grow its history for ever.
const MAX_EVENTS: usize = 40;
const MAX_PREVIEW_BYTES: usize = 256;
/// For bytes that begin like a schema id. They can be decoded only as a whole.
const MAX_ENCODED_PREVIEW_BYTES: usize = 1_024;

/// The records that producers have sent. Old ones are dropped, but remain in the counts of their streams.
#[derive(Clone, Default)]
pub struct Records {
    entries: SharedMap<RecordEntry>,
    streams: Vec<Stream>,
    next_id: i64,
    /// Records with a lower id were dropped, unless they are in `unusual`.
    first_tracked: i64,
    /// The old records that keep their details, oldest first.
    unusual: Rc<VecDeque<RecordId>>,
    /// Lifts [`MAX_TRACKED`].
    pub(crate) tracks_all: bool,
}

/// The records that the producers with one name have sent to one topic.
#[derive(Clone, Debug)]
pub struct Stream {
    pub producer: Rc<str>,
    pub topic: Rc<str>,
    /// The `acks` of the last request.
    pub acks: Option<Acks>,
    pub counts: Counts,
    pub newest: RecordId,
}

/// What the ledger knows about one record.
#[derive(Clone, Debug)]
pub struct RecordEntry {
    pub(crate) stream: u32,
    pub sent_at: Instant,
    /// Known from the first request on, and so is `acks`.
    pub partition: Option<i32>,
    pub acks: Option<Acks>,
    pub(crate) result: SendResult,
    /// The number of requests that contained the record.
    pub attempts: u16,
    /// With `acks=0`: the request may still reach its broker.
    pub(crate) is_in_transit: bool,
    pub(crate) was_appended: bool,
    /// How often the record is in the leader's log, including copies that were compacted or deleted since.
    pub(crate) copies: u16,
    /// Like `copies`, without the copies that were compacted or deleted.
    pub(crate) remaining_copies: u16,
    pub(crate) was_compacted: bool,
    pub is_aborted: bool,
    /// A group has handled the record more than once.
    pub is_handled_twice: bool,
    pub details: Option<Rc<Details>>,
}

/// What the producer has told its application.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SendResult {
    Pending,
    Acknowledged,
    /// Sent with `acks=0`.
    Unconfirmed,
    Failed,
    /// The page was reloaded before the producer had a result.
    CutOff,
}

/// The content and the history of a record.
#[derive(Clone, Debug, Default)]
pub struct Details {
    /// The key and the value. `None` for a record of a program until the record is in a request.
    pub content: Option<(Option<Preview>, Option<Preview>)>,
    /// Everything after the send, in order.
    pub events: Vec<(Instant, RecordEvent)>,
    /// The records from which an application has computed this one.
    pub sources: Vec<RecordId>,
}

/// The first bytes of a key or a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Preview {
    pub bytes: Rc<[u8]>,
    /// The full length.
    pub len: usize,
}

/// What went wrong while consumers handled a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Handling {
    /// A group has handled the record more than once.
    Repeated,
    /// A consumer crashed during its work on the record, and nobody has handled it since.
    Interrupted,
}

/// Something that happened to a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RecordEvent {
    /// The producer sent a request with the record.
    Transmitted {
        broker: NodeId,
    },
    Appended {
        broker: NodeId,
        offset: i64,
        leader_epoch: i32,
    },
    /// The broker recognized a retry by its sequence number.
    Deduplicated {
        broker: NodeId,
    },
    Rejected {
        broker: NodeId,
        error: &'static str,
    },
    /// The connection ended before the producer had a response.
    Disconnected {
        broker: NodeId,
    },
    /// The high watermark passed the record.
    Replicated,
    Acknowledged,
    Failed {
        error: Rc<SendFailure>,
    },
    /// The page was reloaded before the producer had a result.
    CutOff,
    /// The broker that appended the record went down.
    BrokerDown {
        broker: NodeId,
    },
    /// The partition has a leader that lacks the record at `offset`. The leader's log ended at `leader_end`.
    Missing {
        leader: NodeId,
        offset: i64,
        leader_end: i64,
    },
    /// A later leader has the record after all.
    Restored {
        leader: NodeId,
        offset: i64,
    },
    /// The leader could not write the record to its disk.
    RolledBack {
        broker: NodeId,
    },
    /// A replica removed the record from its log.
    Truncated {
        broker: NodeId,
    },
    TransactionEnded {
        is_committed: bool,
    },
    Compacted,
    Deleted,
    Handled {
        group: Rc<str>,
        consumer: Rc<str>,
        is_repeated: bool,
        /// The consumer is not a tool, a program or a REST client.
        is_simulated: bool,
    },
    /// The consumer crashed before it had finished its work on the record.
    Interrupted {
        consumer: Rc<str>,
    },
    /// Its state in a share group has changed.
    Shared(Rc<ShareStep>),
}

/// The most important fact about a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The record has no result yet.
    Sending,
    /// Acknowledged after one request, and in the log once.
    Acknowledged,
    /// In the leader's log, but not acknowledged: it was sent with `acks=0`, or just before a reload.
    Stored,
    /// Acknowledged after more than one request, and in the log once.
    Retried,
    /// In the leader's log more than once.
    Duplicated,
    /// Acknowledged, but the current leader lacks the record.
    AcknowledgedThenLost,
    /// Sent with `acks=0` and appended by a former leader.
    SentThenLost,
    /// Sent with `acks=0`, but no broker appended it.
    NeverStored,
    /// The producer reported an error, and the record is not in the log.
    Failed,
    /// The producer reported an error, but the record is in the log.
    FailedButStored,
    /// The page was reloaded before the producer had a result, and the record is not in the log.
    CutOff,
    /// Part of an aborted transaction.
    Aborted,
    /// Removed by the log cleaner.
    Compacted,
    /// Removed by retention or by a deletion.
    Deleted,
}

/// Numbers of records. A record can count in several.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts {
    pub sent: i64,
    /// Records without a result.
    pub pending: i64,
    pub acknowledged: i64,
    pub failed: i64,
    /// Records that are in the leader's log.
    pub in_log: i64,
    /// Records that retention, compaction or a deletion removed from the leader's log.
    pub removed: i64,
    pub acknowledged_then_lost: i64,
    pub sent_then_lost: i64,
    pub never_stored: i64,
    pub duplicated: i64,
    pub retried: i64,
    /// Records that a group has handled more than once.
    pub handled_twice: i64,
}

impl Records {
    /// `None` if the record is no longer tracked.
    pub fn get(&self, id: RecordId) -> Option<&RecordEntry> {
        self.entries.get(id.0)
    }

    /// All records that are still tracked.
    pub fn newest_first(&self) -> impl Iterator<Item = (RecordId, &RecordEntry)> {
        self.entries.iter().rev().map(|(id, entry)| (RecordId(id), entry))
    }

    pub(crate) fn detailed_after(&self, id: RecordId) -> impl Iterator<Item = (RecordId, &RecordEntry)> {
        let first = (id.0 + 1).max(self.next_id - MAX_DETAILED);
        self.entries.range(first..i64::MAX).map(|(id, entry)| (RecordId(id), entry))
    }

    /// The producer and the topic of an entry, which must belong to this ledger.
    pub fn stream_of(&self, entry: &RecordEntry) -> &Stream {
        &self.streams[entry.stream as usize]
    }

    /// One stream for each pair of producer name and topic.
    pub fn streams(&self) -> &[Stream] {
        &self.streams
    }

    /// The sum over some producers and topics.
    pub fn counts(&self, is_included: impl Fn(&Stream) -> bool) -> Counts {
        let mut sum = Counts::default();
        for stream in self.streams.iter().filter(|stream| is_included(stream)) {
            sum += stream.counts;
        }
        sum
    }

    pub(crate) fn is_tracked(&self, id: RecordId) -> bool {
        id.0 >= self.first_tracked
    }

    pub(crate) fn add(&mut self, now: Instant, producer: &Rc<str>, topic: &str, details: Details) -> RecordId {
        let known = self.streams.iter().position(|stream| stream.producer == *producer && *stream.topic == *topic);
        let stream = known.unwrap_or_else(|| {
            let producer = producer.clone();
            let topic = topic.into();
            self.streams.push(Stream {
                producer,
                topic,
                acks: None,
                counts: Counts::default(),
                newest: RecordId::default(),
            });
            self.streams.len() - 1
        });
        let entry = RecordEntry {
            stream: stream as u32,
            sent_at: now,
            partition: None,
            acks: None,
            result: SendResult::Pending,
            attempts: 0,
            is_in_transit: false,
            was_appended: false,
            copies: 0,
            remaining_copies: 0,
            was_compacted: false,
            is_aborted: false,
            is_handled_twice: false,
            details: Some(Rc::new(details)),
        };
        self.streams[stream].counts += entry.counts();
        let id = RecordId(self.next_id);
        self.streams[stream].newest = id;
        self.entries.insert(id.0, entry);
        self.next_id += 1;
        self.evict();
        id
    }

    /// Changes a record, and the counts with it. Returns the record's new outcome if that has changed.
    pub(crate) fn update(&mut self, id: RecordId, change: impl FnOnce(&mut RecordEntry)) -> Option<Outcome> {
        let entry = self.entries.get_mut(id.0)?;
        let stream = &mut self.streams[entry.stream as usize];
        let outcome = entry.outcome();
        stream.counts.add(entry.counts(), -1);
        change(entry);
        stream.counts += entry.counts();
        Some(entry.outcome()).filter(|new| *new != outcome)
    }

    pub(crate) fn set_acks(&mut self, id: RecordId, acks: Acks) {
        if let Some(entry) = self.entries.get_mut(id.0) {
            entry.acks = Some(acks);
            self.streams[entry.stream as usize].acks = Some(acks);
        }
    }

    pub(crate) fn add_event(&mut self, ids: &[RecordId], now: Instant, event: &RecordEvent) {
        for id in ids {
            if let Some(entry) = self.entries.get_mut(id.0) {
                entry.add_event(now, event.clone());
            }
        }
    }

    /// Drops the details and the entries that a new record has pushed out of their limits.
    fn evict(&mut self) {
        let old = RecordId(self.next_id - MAX_DETAILED - 1);
        if self.get(old).is_some_and(RecordEntry::is_unusual) {
            let unusual = Rc::make_mut(&mut self.unusual);
            unusual.push_back(old);
            if unusual.len() > MAX_UNUSUAL {
                let oldest = unusual.pop_front().expect("the queue is not empty");
                self.drop_details(oldest);
            }
        } else {
            self.drop_details(old);
        }
        while !self.tracks_all && self.next_id - self.first_tracked > MAX_TRACKED {
            let entry = self.entries.get(self.first_tracked).expect("tracked records have an entry");
            if entry.outcome() == Outcome::Sending && self.next_id - self.first_tracked <= MAX_UNFINISHED {
                break;
            }
            if entry.details.is_none() {
                self.entries.remove(self.first_tracked);
            }
            self.first_tracked += 1;
        }
    }

    fn drop_details(&mut self, id: RecordId) {
        if !self.is_tracked(id) {
            self.entries.remove(id.0);
        } else if let Some(entry) = self.entries.get_mut(id.0) {
            entry.details = None;
        }
    }
}

impl Stream {
    /// Whether the records are copies from another cluster, or those of MirrorMaker itself.
    pub fn is_of_mirror_maker(&self) -> bool {
        self.producer.starts_with("connector-producer-Mirror")
    }
}

impl RecordEntry {
    /// The outcome so far. Later events, such as an election, can change it.
    pub fn outcome(&self) -> Outcome {
        match (self.result, self.copies) {
            (_, 2..) => Outcome::Duplicated,
            (SendResult::Pending, _) => Outcome::Sending,
            (SendResult::Acknowledged, 0) => Outcome::AcknowledgedThenLost,
            (SendResult::Unconfirmed, 0) if self.is_in_transit => Outcome::Sending,
            (SendResult::Unconfirmed, 0) if self.was_appended => Outcome::SentThenLost,
            (SendResult::Unconfirmed, 0) => Outcome::NeverStored,
            (SendResult::Failed, 0) => Outcome::Failed,
            (SendResult::CutOff, 0) => Outcome::CutOff,
            _ if self.is_aborted => Outcome::Aborted,
            (SendResult::Failed, _) => Outcome::FailedButStored,
            _ if self.remaining_copies == 0 && self.was_compacted => Outcome::Compacted,
            _ if self.remaining_copies == 0 => Outcome::Deleted,
            _ if self.is_retried() => Outcome::Retried,
            (SendResult::Unconfirmed | SendResult::CutOff, _) => Outcome::Stored,
            (SendResult::Acknowledged, _) => Outcome::Acknowledged,
        }
    }

    /// What has gone wrong when groups have handled the record.
    pub fn handling(&self) -> Option<Handling> {
        let events = self.details.iter().flat_map(|details| &details.events);
        events.fold(None, |handling, (_, event)| match event {
            RecordEvent::Interrupted { .. } => Some(Handling::Interrupted),
            RecordEvent::Handled { is_repeated: true, .. } => Some(Handling::Repeated),
            RecordEvent::Handled { .. } => handling.filter(|handling| *handling == Handling::Repeated),
            _ => handling,
        })
    }

    /// Whether the producer has not reported a result yet.
    pub fn is_pending(&self) -> bool {
        self.result == SendResult::Pending
    }

    /// Whether the leader's log has the record now.
    pub fn is_in_log(&self) -> bool {
        self.remaining_copies > 0
    }

    /// Whether the producer has given up. The record may be in the log nevertheless.
    pub fn has_failed(&self) -> bool {
        self.result == SendResult::Failed
    }

    /// Whether more than one request contained the record.
    pub fn is_retried(&self) -> bool {
        self.attempts > 1
    }

    /// Why the producer has last had to send the record again, if the record has its details.
    pub fn retry_reason(&self) -> Option<&'static str> {
        let events = self.details.iter().flat_map(|details| &details.events).map(|(_, event)| event);
        let mut before_last_request =
            events.rev().skip_while(|event| !matches!(event, RecordEvent::Transmitted { .. }));
        before_last_request.find_map(|event| match event {
            RecordEvent::Rejected { error, .. } => Some(*error),
            RecordEvent::Disconnected { .. } => Some("no response"),
            _ => None,
        })
    }

    pub(crate) fn sources(&self) -> &[RecordId] {
        self.details.as_ref().map_or(&[], |details| &details.sources)
    }

    fn is_unusual(&self) -> bool {
        let is_usual =
            matches!(self.outcome(), Outcome::Acknowledged | Outcome::Stored | Outcome::Compacted | Outcome::Deleted);
        !is_usual || self.is_retried() || self.is_handled_twice
    }

    /// The offset and the leader epoch of each append, if the record has its details.
    pub fn appends(&self) -> impl DoubleEndedIterator<Item = (i64, i32)> {
        self.details.iter().flat_map(|details| &details.events).filter_map(|(_, event)| match event {
            RecordEvent::Appended { offset, leader_epoch, .. } => Some((*offset, *leader_epoch)),
            _ => None,
        })
    }

    pub(crate) fn add_event(&mut self, now: Instant, event: RecordEvent) {
        let Some(details) = &mut self.details else { return };
        let events = &mut Rc::make_mut(details).events;
        if events.len() == MAX_EVENTS {
            // The appends say where the record is, and the last events explain its outcome.
            let is_repetition = |(_, event): &(Instant, RecordEvent)| !matches!(event, RecordEvent::Appended { .. });
            let index = events.iter().skip(MAX_EVENTS / 2).position(is_repetition).unwrap_or(0);
            events.remove(MAX_EVENTS / 2 + index);
        }
        events.insert(events.partition_point(|(at, _)| *at <= now), (now, event));
    }

    fn counts(&self) -> Counts {
        let outcome = self.outcome();
        Counts {
            sent: 1,
            pending: (self.result == SendResult::Pending).into(),
            acknowledged: (self.result == SendResult::Acknowledged).into(),
            failed: (self.result == SendResult::Failed).into(),
            in_log: (self.remaining_copies > 0).into(),
            removed: (self.copies > 0 && self.remaining_copies == 0).into(),
            acknowledged_then_lost: (outcome == Outcome::AcknowledgedThenLost).into(),
            sent_then_lost: (outcome == Outcome::SentThenLost).into(),
            never_stored: (outcome == Outcome::NeverStored).into(),
            duplicated: (outcome == Outcome::Duplicated).into(),
            retried: self.is_retried().into(),
            handled_twice: self.is_handled_twice.into(),
        }
    }
}

impl Outcome {
    /// Whether the record is gone although its producer reported no error.
    pub fn is_lost(self) -> bool {
        matches!(self, Self::AcknowledgedThenLost | Self::SentThenLost | Self::NeverStored)
    }
}

impl Counts {
    /// The records for which [`Outcome::is_lost`] holds.
    pub fn lost(&self) -> i64 {
        self.acknowledged_then_lost + self.sent_then_lost + self.never_stored
    }

    fn add(&mut self, other: Self, factor: i64) {
        self.sent += factor * other.sent;
        self.pending += factor * other.pending;
        self.acknowledged += factor * other.acknowledged;
        self.failed += factor * other.failed;
        self.in_log += factor * other.in_log;
        self.removed += factor * other.removed;
        self.acknowledged_then_lost += factor * other.acknowledged_then_lost;
        self.sent_then_lost += factor * other.sent_then_lost;
        self.never_stored += factor * other.never_stored;
        self.duplicated += factor * other.duplicated;
        self.retried += factor * other.retried;
        self.handled_twice += factor * other.handled_twice;
    }
}

impl AddAssign for Counts {
    fn add_assign(&mut self, other: Self) {
        self.add(other, 1);
    }
}

impl Preview {
    /// Copies the first bytes, so that the ledger does not keep whole batches in memory.
    pub fn new(bytes: &[u8]) -> Self {
        let keeps_all = bytes.starts_with(&[0, 0]) && bytes.len() <= MAX_ENCODED_PREVIEW_BYTES;
        Self { bytes: if keeps_all { bytes } else { beginning(bytes) }.into(), len: bytes.len() }
    }

    /// Whether `bytes` have this preview. Ignores the full length, so `bytes` can be a preview too.
    pub(crate) fn is_of(&self, bytes: &[u8]) -> bool {
        beginning(&self.bytes) == beginning(bytes)
    }
}

fn beginning(bytes: &[u8]) -> &[u8] {
    &bytes[..bytes.len().min(MAX_PREVIEW_BYTES)]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_stay_exact_when_details_and_entries_are_dropped() {
        let mut records = Records::default();
        let total = MAX_TRACKED + 20_000;
        for number in 0..total {
            let id = records.add(Instant::ZERO, &"shop".into(), "orders", Details::default());
            records.update(id, |entry| {
                entry.result = SendResult::Acknowledged;
                // The first 1,500 records are lost.
                entry.copies = (number >= 1_500).into();
                entry.remaining_copies = entry.copies;
            });
        }
        let counts = records.counts(|_| true);
        assert_eq!((counts.sent, counts.in_log, counts.lost()), (total, total - 1_500, 1_500));
        let detailed = records.newest_first().filter(|(_, entry)| entry.details.is_some()).map(|(id, _)| id.0);
        assert!(detailed.eq((500..1_500).chain(total - MAX_DETAILED..total).rev()));
        assert_eq!(records.newest_first().count(), MAX_TRACKED as usize + MAX_UNUSUAL);
    }
}
