//! Converts real time to a cluster's virtual time, and skips the time during which the host was frozen. Also
//! limits the work of one iteration of a host.

use shore_base::Duration;

/// How far a step may exceed the planned sleep. A longer delay means that the host was frozen, for example by
/// a breakpoint, a suspended laptop or a background tab. The cluster skips that time, so that no session expires.
const MAX_DELAY: Duration = Duration::from_millis(250);
/// The longest sleep while clients are connected. A freeze during a planned sleep goes unnoticed, so the sleep
/// must be short.
const MAX_SLEEP_WITH_CLIENTS: Duration = Duration::from_millis(200);
/// The longest sleep that `setTimeout` accepts.
const MAX_SLEEP: Duration = Duration::from_millis(i32::MAX as u64);

/// Turns readings of a monotonic clock, in microseconds, into steps of virtual time.
#[derive(Clone, Debug)]
pub struct Pace {
    last_micros: u64,
    planned_sleep: Duration,
}

/// The real time since the last step.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Elapsed {
    /// The part by which the virtual clock advances.
    pub passed: Duration,
    /// The part that is skipped, because the host was frozen.
    pub skipped: Duration,
}

impl Pace {
    /// `now_micros` is a reading of the host's clock.
    pub fn new(now_micros: u64) -> Self {
        Self { last_micros: now_micros, planned_sleep: Duration::ZERO }
    }

    /// Returns the time that has elapsed since the last step, and begins the next one.
    pub fn step(&mut self, now_micros: u64) -> Elapsed {
        let step = self.peek(now_micros);
        self.last_micros = now_micros;
        self.planned_sleep = Duration::ZERO;
        step
    }

    /// Returns what [`Pace::step`] would return.
    pub fn peek(&self, now_micros: u64) -> Elapsed {
        let elapsed = Duration::from_micros(now_micros.saturating_sub(self.last_micros));
        let passed = elapsed.min(self.planned_sleep + MAX_DELAY);
        Elapsed { passed, skipped: elapsed - passed }
    }

    /// Plans a sleep until something is due in `wait`. Returns how long to sleep.
    pub fn sleep(&mut self, wait: Duration, has_clients: bool) -> Duration {
        self.planned_sleep = wait.min(if has_clients { MAX_SLEEP_WITH_CLIENTS } else { MAX_SLEEP });
        self.planned_sleep
    }
}

/// The work that applications may cause before the host polls its sockets again. Without a limit, an application that
/// reads its own output would leave all other clients without a response.
#[derive(Clone, Copy, Debug)]
pub enum Budget {
    Unlimited,
    /// `now_micros` reads the host's clock.
    Time {
        now_micros: fn() -> u64,
        end_micros: u64,
    },
    /// The remaining steps.
    Steps(u32),
}

impl Budget {
    /// The real time of one budget.
    pub const TIME: Duration = Duration::from_millis(10);
    /// For a run that must not depend on the machine's speed.
    pub const DETERMINISTIC: Self = Self::Steps(1_000);

    /// A budget of [`Self::TIME`] that begins now.
    pub fn start(now_micros: fn() -> u64) -> Self {
        Self::Time { now_micros, end_micros: now_micros() + Self::TIME.as_micros() as u64 }
    }

    pub fn is_spent(&self) -> bool {
        matches!(self, Self::Steps(0))
    }

    pub(crate) fn charge_step(&mut self) {
        match self {
            Self::Time { now_micros, end_micros } if now_micros() >= *end_micros => *self = Self::Steps(0),
            Self::Steps(remaining) => *remaining -= 1,
            Self::Unlimited | Self::Time { .. } => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn millis(passed: u64, skipped: u64) -> Elapsed {
        Elapsed { passed: Duration::from_millis(passed), skipped: Duration::from_millis(skipped) }
    }

    #[test]
    fn virtual_time_follows_real_time() {
        let mut pace = Pace::new(0);
        assert_eq!(pace.step(16_000), millis(16, 0));
        assert_eq!(pace.step(5_000), millis(0, 0), "a clock that runs backwards");
    }

    #[test]
    fn a_frozen_host_skips_the_missed_time() {
        let mut pace = Pace::new(0);
        assert_eq!(pace.step(60_000_000), millis(250, 59_750));
        assert_eq!(pace.step(60_010_000), millis(10, 0));
    }

    #[test]
    fn a_planned_sleep_is_never_skipped() {
        let mut pace = Pace::new(0);
        assert_eq!(pace.sleep(Duration::from_secs(30), false), Duration::from_secs(30));
        assert_eq!(pace.step(30_001_000), millis(30_001, 0));
        pace.sleep(Duration::from_secs(30), false);
        assert_eq!(pace.step(3_630_001_000), millis(30_250, 3_569_750));
    }

    #[test]
    fn sleeps_are_short_while_clients_are_connected() {
        let mut pace = Pace::new(0);
        assert_eq!(pace.sleep(Duration::MAX, true), MAX_SLEEP_WITH_CLIENTS);
        assert_eq!(pace.step(60_000_000), millis(450, 59_550));
        assert_eq!(pace.sleep(Duration::MAX, false), MAX_SLEEP);
    }
}
