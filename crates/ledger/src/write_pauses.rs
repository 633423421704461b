//! Measures the longest time in which a producer had records for a partition, and none of them was acknowledged.

use std::collections::BTreeMap;

use shore_base::{Duration, Instant};

use crate::{Ledger, RecordEntry};

#[derive(Clone, Default)]
pub(crate) struct WritePauses {
    /// By the index of the stream, and the partition if the records have been in a request.
    partitions: BTreeMap<(u32, Option<i32>), Writes>,
    longest: Duration,
}

#[derive(Clone, Copy, Default)]
struct Writes {
    last_success: Instant,
    /// When the pause began, if a record has failed in it. Later records continue that pause.
    failing_since: Option<Instant>,
}

impl Ledger {
    /// The longest time without writes of any partition, including a pause that has not ended yet.
    pub fn longest_write_pause(&self, now: Instant) -> Duration {
        let waiting = self.clients.values().flat_map(|client| client.sends.unfinished());
        let pauses =
            waiting.filter_map(|id| Some(now.since(self.write_pauses.start_of_waiting(self.records.get(id)?))));
        pauses.fold(self.write_pauses.longest, Duration::max)
    }
}

impl WritePauses {
    pub fn add_success(&mut self, now: Instant, entry: &RecordEntry) {
        self.longest = self.longest.max(now.since(self.start(entry, entry.partition)));
        // A record that has failed without a partition could have been for any partition.
        self.partitions.remove(&(entry.stream, None));
        self.partitions.insert((entry.stream, entry.partition), Writes { last_success: now, failing_since: None });
    }

    /// A record can expire before its first request, so only the producer may know its `partition`.
    pub fn add_failure(&mut self, now: Instant, entry: &RecordEntry, partition: Option<i32>) {
        let partition = entry.partition.or(partition);
        let start = self.start(entry, partition);
        self.longest = self.longest.max(now.since(start));
        self.partitions.entry((entry.stream, partition)).or_default().failing_since = Some(start);
    }

    /// The time until a producer has a successor is no pause of the cluster.
    pub fn end_pauses_of(&mut self, streams: &[u32]) {
        self.partitions.retain(|(stream, _), _| !streams.contains(stream));
    }

    /// A reload fails the records in flight, which starts a pause even on a healthy partition. This ends those pauses.
    /// As a heuristic, a pause of a second or more counts as a real outage, and continues after the reload.
    pub fn end_short_pauses(&mut self, now: Instant) {
        const MIN_OUTAGE: Duration = Duration::from_secs(1);
        self.partitions.retain(|_, writes| writes.failing_since.is_some_and(|since| now.since(since) >= MIN_OUTAGE));
    }

    /// A record that was in no request yet may wait for any partition in which records are failing.
    fn start_of_waiting(&self, entry: &RecordEntry) -> Instant {
        let of_stream = self.partitions.range((entry.stream, None)..=(entry.stream, Some(i32::MAX)));
        let failing = of_stream.filter(|_| entry.partition.is_none()).filter_map(|(_, writes)| writes.failing_since);
        failing.fold(self.start(entry, entry.partition), Instant::min)
    }

    /// The start of the pause that keeps a record waiting.
    fn start(&self, entry: &RecordEntry, partition: Option<i32>) -> Instant {
        let writes = self.partitions.get(&(entry.stream, partition)).copied().unwrap_or_default();
        writes.failing_since.unwrap_or(writes.last_success.max(entry.sent_at))
    }
}
