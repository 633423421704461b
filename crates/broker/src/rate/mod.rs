//! Rates over a sliding series of samples, measured as Kafka measures them.

mod sensors;

use shore_base::{Duration, Instant};

use crate::config::Settings;

pub(crate) use sensors::Sensors;

/// The amounts of the recent past.
#[derive(Clone, Debug, Default)]
pub(crate) struct Rate {
    /// A ring with at most one sample more than [`Windows::count`].
    samples: Vec<Sample>,
    current: usize,
}

#[derive(Clone, Copy, Debug)]
struct Sample {
    start_ms: u64,
    last_ms: u64,
    amount: u64,
}

/// The number and the length of the samples of a rate. Both are positive.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Windows {
    pub count: u64,
    pub millis: u64,
}

impl Rate {
    pub fn record(&mut self, now: Instant, windows: Windows, amount: u64) {
        let now = now.as_millis();
        if self.samples.get(self.current).is_some_and(|sample| now.saturating_sub(sample.start_ms) >= windows.millis) {
            self.current = if self.current as u64 >= windows.count { 0 } else { self.current + 1 };
            if let Some(sample) = self.samples.get_mut(self.current) {
                *sample = Sample::empty(now);
            }
        }
        if self.current == self.samples.len() {
            self.samples.push(Sample::empty(now));
        }
        let sample = &mut self.samples[self.current];
        sample.amount = sample.amount.saturating_add(amount);
        sample.last_ms = now;
    }

    /// The pause that brings the rate, with `extra` more, down to `limit` per second. Kafka's formula is
    /// `(rate - limit) / limit * span`, which equals `amount / limit - span`.
    pub fn throttle_ms(&mut self, now: Instant, windows: Windows, extra: u64, limit: u64) -> i32 {
        let (amount, elapsed) = self.measure(now, windows);
        // Missing samples count as empty ones, so that a new client can send a burst.
        let missing = (windows.count - 1).saturating_sub(elapsed / windows.millis);
        let span = missing.saturating_mul(windows.millis).saturating_add(elapsed).max(1);
        let scaled = amount.saturating_add(extra).saturating_mul(1000);
        let needed = scaled.saturating_add(limit / 2).checked_div(limit).unwrap_or(u64::MAX);
        needed.saturating_sub(span).try_into().unwrap_or(i32::MAX)
    }

    /// Whether the rate is above `limit` per second. Unlike [`Self::throttle_ms`], this allows no initial burst.
    pub fn is_above(&mut self, now: Instant, windows: Windows, limit: u64) -> bool {
        let (amount, elapsed) = self.measure(now, windows);
        amount.saturating_mul(1000) > limit.saturating_mul(elapsed.max(windows.millis))
    }

    /// Returns the sum of the samples that have not expired, and the milliseconds since the oldest one began.
    fn measure(&mut self, now: Instant, windows: Windows) -> (u64, u64) {
        let now = now.as_millis();
        let mut amount = 0_u64;
        let mut oldest = now;
        for sample in &mut self.samples {
            if now.saturating_sub(sample.last_ms) >= windows.total_ms() {
                *sample = Sample::empty(now);
            }
            amount = amount.saturating_add(sample.amount);
            oldest = oldest.min(sample.start_ms);
        }
        (amount, now - oldest)
    }
}

impl Sample {
    fn empty(now_ms: u64) -> Self {
        Self { start_ms: now_ms, last_ms: now_ms, amount: 0 }
    }
}

impl Windows {
    pub fn of_clients(settings: &Settings) -> Self {
        Self::new(settings, "quota.window.num", "quota.window.size.seconds")
    }

    pub fn new(settings: &Settings, count: &str, seconds: &str) -> Self {
        Self { count: settings.long(count) as u64, millis: settings.long(seconds) as u64 * 1000 }
    }

    /// How long a rate remembers an amount.
    pub fn total(self) -> Duration {
        Duration::from_millis(self.total_ms())
    }

    pub fn total_ms(self) -> u64 {
        self.count.saturating_mul(self.millis)
    }

    /// The amount that an idle client can use at once without a throttle.
    pub fn burst(self, limit: u64) -> u64 {
        limit.saturating_mul(self.count - 1).saturating_mul(self.millis / 1000)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WINDOWS: Windows = Windows { count: 11, millis: 1000 };

    #[test]
    fn throttle_times_follow_kafkas_formula() {
        let steady: Vec<(u64, u64)> = (0..10).map(|second| (second * 1000, 400)).collect();
        for (limit, amounts, expected) in [
            (500, vec![(0, 5000)], 0),
            (500, vec![(0, 5001)], 2),
            (3, vec![(0, 32)], 667),
            // 7,100 bytes in 10.5 s are 676 per second: (676 - 500) / 500 * 10.5 s.
            (500, [&steady[..], &[(10_500, 3100)]].concat(), 3700),
            // Missing samples are added as whole windows: the span is 10.3 s.
            (500, vec![(0, 3000), (2300, 3000)], 1700),
            // A sample expires 11 s after its last amount.
            (500, vec![(0, 6000), (10_999, 0)], 1001),
            (500, vec![(0, 6000), (11_000, 0)], 0),
            (0, vec![(0, 1)], i32::MAX),
            (1, vec![(0, u64::MAX), (1, 1)], i32::MAX),
            (i64::MAX as u64, vec![(0, 1 << 40)], 0),
        ] {
            let mut rate = Rate::default();
            let mut throttle = 0;
            for &(at, amount) in &amounts {
                rate.record(Instant::from_millis(at), WINDOWS, amount);
                throttle = rate.throttle_ms(Instant::from_millis(at), WINDOWS, 0, limit);
            }
            assert_eq!(throttle, expected, "{amounts:?} at {limit} per second");
        }
    }

    #[test]
    fn a_replication_rate_allows_no_burst() {
        let mut rate = Rate::default();
        rate.record(Instant::ZERO, WINDOWS, 3000);
        let is_above = [0, 2999, 3000].map(|at| rate.is_above(Instant::from_millis(at), WINDOWS, 1000));
        assert_eq!(is_above, [true, true, false]);
    }
}
