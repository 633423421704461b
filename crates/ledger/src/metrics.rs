//! Throughput, latency, lag and under-replicated partitions over time, by topic.

use std::rc::Rc;

use shore_base::{Duration, Instant, SmallMap};

use crate::Lag;
use crate::shared_map::SharedMap;
use crate::zones::{Purpose, ZoneTraffic, bytes_between};

/// A bucket is a second at first. Whenever there are more buckets than this, pairs of them are merged.
const MAX_BUCKETS: i64 = 8_192;

/// Time series by topic. The buckets become wider as the world gets older.
#[derive(Clone, Default)]
pub struct Metrics {
    buckets: SharedMap<Bucket>,
    /// A bucket has 2 to the power of this many seconds.
    doublings: u32,
    /// The first second without a sample.
    next_sample: u64,
    /// If set, older buckets are dropped, and none are merged.
    kept_seconds: Option<u64>,
}

type Bucket = Vec<(Rc<str>, Traffic)>;

/// The metrics of one or more topics over a time interval.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    /// Records that leaders have appended.
    pub written: u64,
    /// The size of their batches.
    pub written_bytes: u64,
    /// All requests and responses, also between nodes. They belong to no topic.
    pub network_bytes: u64,
    /// The part of those that has crossed zones.
    pub between_zones: Vec<ZoneTraffic>,
    /// Records that consumers have received, summed over all groups.
    pub handled: u64,
    /// From the send to the acknowledgement.
    pub produce_latency: Histogram,
    /// From the send until a consumer has first handled the record, by group.
    pub end_to_end_latencies: Vec<(Rc<str>, Histogram)>,
    /// Records that were handled out of order, by group.
    pub out_of_order: Vec<(Rc<str>, u64)>,
    /// The highest lag of each group.
    pub lags: Vec<(Rc<str>, i64)>,
    /// The highest number of under-replicated partitions.
    pub under_replicated: u32,
}

/// Counts durations by their first six bits, so a percentile is at most 2 % off.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Histogram {
    /// Rounded microseconds and their counts, sorted.
    counts: Vec<(u64, u64)>,
}

const SIGNIFICANT_BITS: u32 = 6;

impl Metrics {
    /// For a cluster that runs for days, whose last minutes matter most.
    pub(crate) fn of_last_hour() -> Self {
        Self { kept_seconds: Some(3_600), ..Self::default() }
    }

    /// The first second that still has its metrics.
    pub fn first_second(&self, now: Instant) -> u64 {
        self.kept_seconds.map_or(0, |kept| now.since(Instant::ZERO).as_secs().saturating_sub(kept))
    }

    /// The length of one bucket.
    pub fn resolution_seconds(&self) -> u64 {
        1 << self.doublings
    }

    /// The traffic of one topic, or of all, in the buckets that begin within these seconds.
    pub fn traffic(&self, seconds: std::ops::Range<u64>, topic: Option<&str>) -> Traffic {
        let mut total = Traffic::default();
        for bucket in self.buckets_in(seconds) {
            let mut sum = Traffic::default();
            for (_, traffic) in bucket.iter().filter(|(name, _)| topic.is_none_or(|topic| **name == *topic)) {
                sum.add(traffic);
            }
            total.append(&sum);
        }
        total
    }

    /// The records that each topic has got.
    pub fn written_by_topic(&self, seconds: std::ops::Range<u64>) -> SmallMap<Rc<str>, u64> {
        let mut totals = SmallMap::new();
        for (topic, traffic) in self.buckets_in(seconds).flatten().filter(|(_, traffic)| traffic.written > 0) {
            *totals.entry(topic.clone()).or_default() += traffic.written;
        }
        totals
    }

    /// Like [`Traffic::written`] of some topics, without the cost of merging histograms.
    pub fn written(&self, seconds: std::ops::Range<u64>, is_counted: impl Fn(&str) -> bool) -> u64 {
        let counted = self.buckets_in(seconds).flatten().filter(|(topic, _)| is_counted(topic));
        counted.map(|(_, traffic)| traffic.written).sum()
    }

    fn buckets_in(&self, seconds: std::ops::Range<u64>) -> impl Iterator<Item = &Bucket> {
        let bucket = |second: u64| second.div_ceil(self.resolution_seconds()) as i64;
        self.buckets.range(bucket(seconds.start)..bucket(seconds.end)).map(|(_, bucket)| bucket)
    }

    pub(crate) fn traffic_at(&mut self, at: Instant, topic: &str) -> &mut Traffic {
        let second = at.since(Instant::ZERO).as_secs();
        while self.kept_seconds.is_none() && (second >> self.doublings) as i64 >= MAX_BUCKETS {
            self.halve_resolution();
        }
        let key = (second >> self.doublings) as i64;
        if self.buckets.get(key).is_none() {
            self.buckets.remove_range(0..self.first_second(at) as i64);
            self.buckets.insert(key, Bucket::new());
        }
        entry(self.buckets.get_mut(key).expect("the bucket was added"), topic)
    }

    pub(crate) fn add_network_bytes(&mut self, at: Instant, bytes: usize) {
        self.traffic_at(at, "").network_bytes += bytes as u64;
    }

    pub(crate) fn is_sample_due(&self, now: Instant) -> bool {
        now.since(Instant::ZERO).as_secs() >= self.next_sample
    }

    pub(crate) fn skip_sample(&mut self, now: Instant) {
        self.next_sample = now.since(Instant::ZERO).as_secs() + 1;
    }

    /// Adds the gauges to all seconds since the last sample: nothing has happened in between.
    pub(crate) fn add_sample(&mut self, now: Instant, lags: &[Lag], under_replicated: &[(Rc<str>, u32)]) {
        let last = now.since(Instant::ZERO).as_secs();
        let first = std::mem::replace(&mut self.next_sample, last + 1).max(self.first_second(now));
        // An ISR that is incomplete now has shrunk in the second of the previous sample, or earlier.
        for (topic, count) in under_replicated.iter().filter(|(_, count)| *count > 0 && first > 0) {
            let traffic = self.traffic_at(Instant::ZERO + Duration::from_secs(first - 1), topic);
            traffic.under_replicated = traffic.under_replicated.max(*count);
        }
        for second in first..=last {
            for (topic, count) in under_replicated {
                let mut sample = Traffic { under_replicated: *count, ..Traffic::default() };
                for lag in lags.iter().filter(|lag| lag.topic == *topic) {
                    sample.add_lag(&lag.group, lag.lag);
                }
                self.traffic_at(Instant::ZERO + Duration::from_secs(second), topic).append(&sample);
            }
        }
    }

    fn halve_resolution(&mut self) {
        let old = std::mem::take(&mut self.buckets);
        for (key, bucket) in old.iter() {
            let mut merged = self.buckets.remove(key / 2).unwrap_or_default();
            for (topic, traffic) in bucket {
                entry(&mut merged, topic).append(traffic);
            }
            self.buckets.insert(key / 2, merged);
        }
        self.doublings += 1;
    }
}

impl Traffic {
    /// The bytes between all zones, for one purpose or for all.
    pub fn zone_bytes(&self, purpose: Option<Purpose>) -> u64 {
        let of_route = |route: &ZoneTraffic| purpose.map_or(route.bytes.iter().sum(), |it| route.bytes[it as usize]);
        self.between_zones.iter().map(of_route).sum()
    }

    /// Adds a sample to the histogram of a group.
    pub fn add_end_to_end_latency(&mut self, group: &str, latency: Duration) {
        entry(&mut self.end_to_end_latencies, group).add(latency);
    }

    pub(crate) fn add_lag(&mut self, group: &str, lag: i64) {
        *entry(&mut self.lags, group) += lag;
    }

    pub(crate) fn add_out_of_order(&mut self, group: &str, count: u64) {
        *entry(&mut self.out_of_order, group) += count;
    }

    /// Adds the traffic of another topic or cluster in the same interval.
    pub fn add(&mut self, other: &Self) {
        self.merge(other, |one, other| one + other);
    }

    /// Adds the traffic of a later interval.
    pub fn append(&mut self, later: &Self) {
        self.merge(later, i64::max);
    }

    /// Adds the traffic of `other`. `combine` merges the gauges: the sum over topics, or the maximum over time.
    fn merge(&mut self, other: &Self, combine: fn(i64, i64) -> i64) {
        self.written += other.written;
        self.written_bytes += other.written_bytes;
        self.network_bytes += other.network_bytes;
        for ZoneTraffic { from, to, bytes } in &other.between_zones {
            for (own, added) in bytes_between(&mut self.between_zones, from, to).iter_mut().zip(bytes) {
                *own += added;
            }
        }
        self.handled += other.handled;
        self.produce_latency.merge(&other.produce_latency);
        for (group, latency) in &other.end_to_end_latencies {
            entry(&mut self.end_to_end_latencies, group).merge(latency);
        }
        for (group, count) in &other.out_of_order {
            self.add_out_of_order(group, *count);
        }
        for (group, lag) in &other.lags {
            let own = entry(&mut self.lags, group);
            *own = combine(*own, *lag);
        }
        self.under_replicated = combine(self.under_replicated.into(), other.under_replicated.into()) as u32;
    }
}

impl Histogram {
    /// `None` without samples.
    pub fn percentile(&self, percent: u64) -> Option<Duration> {
        let mut rank = (self.counts.iter().map(|(_, count)| count).sum::<u64>() * percent).div_ceil(100);
        let found = self.counts.iter().find(|(_, count)| {
            rank = rank.saturating_sub(*count);
            rank == 0
        });
        found.map(|(micros, _)| Duration::from_micros(*micros))
    }

    /// Adds a sample.
    pub fn add(&mut self, duration: Duration) {
        let micros = duration.as_micros() as u64;
        let unit = 1 << (u64::BITS - micros.leading_zeros()).saturating_sub(SIGNIFICANT_BITS);
        self.add_count((micros + unit / 2) / unit * unit, 1);
    }

    /// Adds the samples of `other`.
    pub fn merge(&mut self, other: &Self) {
        for &(micros, count) in &other.counts {
            self.add_count(micros, count);
        }
    }

    fn add_count(&mut self, micros: u64, count: u64) {
        match self.counts.binary_search_by_key(&micros, |(micros, _)| *micros) {
            Ok(index) => self.counts[index].1 += count,
            Err(index) => self.counts.insert(index, (micros, count)),
        }
    }
}

/// Finds or adds a value in a short list. A map would take a kilobyte for its first entry.
fn entry<'a, T: Default>(list: &'a mut Vec<(Rc<str>, T)>, name: &str) -> &'a mut T {
    let index = list.iter().position(|(known, _)| **known == *name).unwrap_or_else(|| {
        list.reserve_exact(1);
        list.push((name.into(), T::default()));
        list.len() - 1
    });
    &mut list[index].1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_within_two_percent() {
        let mut histogram = Histogram::default();
        assert_eq!(histogram.percentile(50), None);
        for millis in 1..=1_000 {
            histogram.add(Duration::from_millis(millis));
        }
        for (percent, exact) in [(50, 500_000), (99, 990_000), (100, 1_000_000)] {
            let found = histogram.percentile(percent).unwrap().as_micros() as u64;
            assert!(found.abs_diff(exact) * 50 <= exact, "p{percent} is {found}");
        }
    }

    #[test]
    fn a_long_history_has_coarser_buckets_and_the_same_totals() {
        let mut metrics = Metrics::default();
        for second in 0..20_000 {
            let at = Instant::ZERO + Duration::from_secs(second);
            metrics.traffic_at(at, "orders").written += 2;
            metrics.add_sample(at, &[], &[("orders".into(), 1), ("clicks".into(), 2)]);
        }
        let total = metrics.traffic(0..20_000, None);
        assert_eq!((metrics.resolution_seconds(), total.written, total.under_replicated), (4, 40_000, 3));
        assert_eq!(metrics.traffic(8..12, Some("orders")).written, 8);
    }
}
