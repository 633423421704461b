//! Pausing the clock and changing its speed.

use core::time::Duration;

use super::ActionError;
use super::values::{Value, ValueError};
use crate::actions;
use crate::world::Engine;

actions! {
    /// Actions on the cluster's clock. Refused unless the host has called [`Engine::allow_speed_changes`].
    pub enum ClockAction {
        /// Stops the clock. A single step still advances it to the next scheduled item.
        "pause" => Pause,
        /// Starts the clock again.
        "resume" => Resume,
        /// Sets how fast the clock runs, compared with real time.
        "set-speed" => SetSpeed { speed: Speed },
    }
}

/// Virtual time per real time, in percent: 100 is real time. Never 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Speed(pub u32);

impl Speed {
    /// One virtual second per real second.
    pub const REAL_TIME: Self = Self(100);
    const MAX_PERCENT: u32 = 100_000;

    /// How much virtual time passes in `real` time.
    pub fn scale(self, real: Duration) -> Duration {
        real * self.0 / 100
    }

    /// How much real time passes in `virtual_time`.
    pub fn unscale(self, virtual_time: Duration) -> Duration {
        virtual_time * 100 / self.0
    }
}

impl Value for Speed {
    const KIND: &'static str = "percent";

    fn parse(text: &str) -> Result<Self, ValueError> {
        match text.strip_suffix('%').map(str::parse::<u32>) {
            Some(Ok(percent)) if (1..=Self::MAX_PERCENT).contains(&percent) => Ok(Self(percent)),
            _ => Err(format!("\"{text}\" is not a speed from 1% to {}%, such as 250%", Self::MAX_PERCENT).into()),
        }
    }

    fn text(&self) -> String {
        format!("{}%", self.0)
    }
}

impl Engine {
    pub fn act_on_clock(&mut self, action: ClockAction) -> Result<(), ActionError> {
        let Some(speed) = &mut self.speed else {
            return Err(
                "the speed of this cluster's clock is fixed, because its host does not support other speeds".into()
            );
        };
        match action {
            ClockAction::Pause => self.is_paused = true,
            ClockAction::Resume => self.is_paused = false,
            ClockAction::SetSpeed { speed: new } => *speed = new,
        }
        Ok(())
    }
}
