//! Maps real time to virtual time. Time during which the process was suspended is skipped, so that no session expires.

use std::sync::LazyLock;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use shore_base::WallTime;
use shore_sim::pace::Pace;

pub struct Clock {
    pace: Pace,
}

impl Clock {
    pub fn start() -> Self {
        Self { pace: Pace::new(now_micros()) }
    }

    /// Returns the virtual time that has passed since the last call, and whether the process was suspended meanwhile.
    pub fn step(&mut self, planned_sleep: Duration) -> (Duration, bool) {
        self.pace.sleep(planned_sleep, false);
        let step = self.pace.step(now_micros());
        (step.passed, !step.skipped.is_zero())
    }
}

/// Reads a monotonic clock.
pub fn now_micros() -> u64 {
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    START.elapsed().as_micros() as u64
}

/// The wall clock of this machine.
pub fn wall() -> WallTime {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    WallTime::from_millis(since.as_millis() as i64)
}
