//! The clock of a node, which may run faster or slower than that of the world.

use shore_base::Instant;

use crate::action::Speed;

/// A clock with an adjustable speed. It never jumps.
#[derive(Clone, Copy, Debug)]
pub struct NodeClock {
    speed: Speed,
    /// The world's time at the last speed change, and this clock's reading then.
    since: Instant,
    reading: Instant,
}

impl NodeClock {
    /// A clock that always shows the world's time.
    pub const EXACT: Self = Self { speed: Speed::REAL_TIME, since: Instant::ZERO, reading: Instant::ZERO };

    /// Changes the speed from `now` on. The reading does not jump.
    pub fn set_speed(&mut self, now: Instant, speed: Speed) {
        *self = Self { speed, since: now, reading: self.read(now) };
    }

    /// Converts world time to the node's time.
    pub fn read(self, now: Instant) -> Instant {
        let elapsed = now.as_micros() - self.since.as_micros();
        Instant::from_micros(self.reading.as_micros() + elapsed.saturating_mul(self.speed.0.into()) / 100)
    }

    /// The earliest world time at which this clock reads `reading` or more.
    pub(crate) fn to_world_time(self, reading: Instant) -> Instant {
        let ahead = reading.as_micros().saturating_sub(self.reading.as_micros());
        let elapsed = ahead.saturating_mul(100).div_ceil(self.speed.0.into());
        Instant::from_micros(self.since.as_micros().saturating_add(elapsed))
    }
}

#[cfg(test)]
mod tests {
    use shore_base::Duration;

    use super::*;

    #[test]
    fn a_speed_change_keeps_the_accumulated_drift() {
        let mut clock = NodeClock::EXACT;
        clock.set_speed(Instant::from_millis(1_000), Speed(150));
        clock.set_speed(Instant::from_millis(3_000), Speed::REAL_TIME);
        assert_eq!(clock.read(Instant::from_millis(10_000)), Instant::from_millis(11_000));
    }

    /// A node that is woken too early would ask for the same time again, for ever.
    #[test]
    fn a_node_wakes_neither_early_nor_late() {
        for (percent, micros) in [(1, 8), (70, 1_000), (100, 1_000), (133, 1_001), (100_000, 12_345)] {
            let mut clock = NodeClock::EXACT;
            let due = Instant::from_micros(micros);
            clock.set_speed(Instant::from_micros(7), Speed(percent));
            let at = clock.to_world_time(due);
            assert!(clock.read(at) >= due && clock.read(at - Duration::from_micros(1)) < due, "{percent}%");
        }
    }
}
