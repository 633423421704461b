//! Lets the cluster's time follow real time, in limited steps, so that no session expires while the process or the machine
//! was asleep.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use shore_base::Wall;
use shore_sim::pace::Pace;

pub struct Clock {
    started: Instant,
    pace: Pace,
}

impl Clock {
    pub fn start() -> Self {
        Self { started: Instant::now(), pace: Pace::new(0) }
    }

    /// Returns how much time passes for the cluster after a sleep with the length `intended`, and whether this is less than
    /// the real time.
    pub fn step(&mut self, intended: Duration) -> (Duration, bool) {
        self.pace.sleep(intended, false);
        let step = self.pace.step(self.started.elapsed().as_micros() as u64);
        (step.passed, !step.lost.is_zero())
    }
}

/// The wall clock of this machine.
pub fn wall() -> Wall {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Wall::from_millis(since.as_millis() as i64)
}
