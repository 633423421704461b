//! Two kinds of time. [`Instant`] is virtual, monotonic time and drives every timer. [`WallTime`] is the date and time
//! that record timestamps use: an `Instant` plus an offset that only an input can change.

use core::fmt;
use core::ops::{Add, Sub};
use core::time::Duration;

/// A point in virtual time, in microseconds since the start of the world.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Instant(u64);

impl Instant {
    /// The start of the clock.
    pub const ZERO: Self = Self(0);
    /// Later than every deadline, so it stands for "never".
    pub const MAX: Self = Self(u64::MAX);

    /// Counts from [`Self::ZERO`].
    pub const fn from_micros(micros: u64) -> Self {
        Self(micros)
    }

    /// Counts from [`Self::ZERO`].
    pub const fn from_millis(millis: u64) -> Self {
        Self(millis * 1_000)
    }

    /// Counts from [`Self::ZERO`].
    pub const fn as_micros(self) -> u64 {
        self.0
    }

    /// Counts from [`Self::ZERO`], and rounds down.
    pub const fn as_millis(self) -> u64 {
        self.0 / 1_000
    }

    /// The time that has passed since `earlier`, or zero if `earlier` is later than `self`.
    pub const fn since(self, earlier: Self) -> Duration {
        Duration::from_micros(self.0.saturating_sub(earlier.0))
    }
}

impl Add<Duration> for Instant {
    type Output = Self;

    #[inline]
    fn add(self, duration: Duration) -> Self {
        Self(self.0.saturating_add(saturating_micros(duration)))
    }
}

impl Sub<Duration> for Instant {
    type Output = Self;

    #[inline]
    fn sub(self, duration: Duration) -> Self {
        Self(self.0.saturating_sub(saturating_micros(duration)))
    }
}

/// Avoids the 128-bit multiplication of `Duration::as_micros`, which is slow in wasm.
#[inline]
fn saturating_micros(duration: Duration) -> u64 {
    if duration.as_secs() >= u64::MAX / 1_000_000 {
        return u64::MAX;
    }
    duration.as_secs() * 1_000_000 + u64::from(duration.subsec_micros())
}

impl fmt::Display for Instant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{:06}s", self.0 / 1_000_000, self.0 % 1_000_000)
    }
}

/// The earlier of two wake-ups, each with its reason. On a tie, the first one.
#[inline]
pub fn earlier<T>(one: Option<(Instant, T)>, other: Option<(Instant, T)>) -> Option<(Instant, T)> {
    match (&one, &other) {
        (Some((at, _)), Some((other_at, _))) if other_at < at => other,
        (Some(_), _) => one,
        (None, _) => other,
    }
}

/// A reading of the wall clock in milliseconds since 1970, the unit of Kafka's record timestamps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WallTime(i64);

impl WallTime {
    /// Counts from the Unix epoch, like Kafka's timestamps.
    pub const fn from_millis(millis: i64) -> Self {
        Self(millis)
    }

    /// Counts from the Unix epoch, like Kafka's timestamps.
    pub const fn as_millis(self) -> i64 {
        self.0
    }

    /// The reading at `now` of a wall clock that read `self` at [`Instant::ZERO`].
    pub const fn at(self, now: Instant) -> Self {
        Self(self.0 + now.as_millis() as i64)
    }

    /// The reading at [`Instant::ZERO`] of a wall clock that reads `self` at `now`. The inverse of [`Self::at`].
    pub const fn offset_from(self, now: Instant) -> Self {
        Self(self.0 - now.as_millis() as i64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wall_clock_advances_with_virtual_time() {
        let offset = WallTime::from_millis(1_700_000_000_000).offset_from(Instant::from_millis(40));
        assert_eq!(offset.at(Instant::from_millis(40)), WallTime::from_millis(1_700_000_000_000));
        assert_eq!(offset.at(Instant::from_millis(1_040)), WallTime::from_millis(1_700_000_001_000));
    }

    #[test]
    fn instants_saturate_instead_of_overflowing() {
        assert_eq!(Instant::MAX + Duration::from_secs(1), Instant::MAX);
        assert_eq!(Instant::ZERO - Duration::from_secs(1), Instant::ZERO);
        assert_eq!(Instant::ZERO.since(Instant::MAX), Duration::ZERO);
    }
}
