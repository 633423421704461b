//! Gives the visitor the time to read each stage of a story.

use shore_view::message::Clock;

use super::{Caption, Tone};

/// How long a stage stays at least, in real time.
const READING_MILLIS: f64 = 3_000.0;
/// How long a wait keeps its text. Events arrive after the screen, so the text can change just before the outcome.
const SETTLING_MILLIS: f64 = 1_500.0;
/// Above this speed, a wait is over before anybody has read its explanation.
const MAX_EXPLAINED_PERCENT: u32 = 500;

/// Remembers the caption that the page shows.
#[derive(Default)]
pub struct Pacer {
    shown: Caption,
    shown_since_millis: f64,
    /// When the shown caption was last the current one.
    current_at_millis: f64,
    /// [`App::jumps`](crate::state::App::jumps) at the last call.
    jumps: u32,
}

impl Pacer {
    /// The caption to show, given the `current` one. An earlier stage stays only while the clock runs forward, and never
    /// delays a new action or a loss.
    pub fn choose(&mut self, mut current: Caption, clock: Clock, jumps: u32, now_millis: f64) -> &Caption {
        if current.is_waiting && clock.percent > MAX_EXPLAINED_PERCENT && !clock.paused {
            current = Caption { action: current.action, ..Caption::new(Tone::Quiet, current.headline) };
        }
        let has_jumped = std::mem::replace(&mut self.jumps, jumps) != jumps;
        let is_being_read = self.shown.tone != Tone::Quiet && now_millis - self.shown_since_millis < READING_MILLIS;
        let is_urgent = current.action > self.shown.action || current.tone == Tone::Loss;
        let is_same_wait = current.is_waiting && self.shown.is_waiting && current.headline == self.shown.headline;
        let is_settling = is_same_wait && now_millis - self.current_at_millis < SETTLING_MILLIS;
        if current.text() != self.shown.text() {
            let must_change = is_urgent || has_jumped || clock.paused;
            if (is_being_read || is_settling) && !must_change {
                return &self.shown;
            }
            self.shown_since_millis = now_millis;
        }
        self.shown = current;
        self.current_at_millis = now_millis;
        &self.shown
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stage_stays_until_it_has_been_read() {
        let stage = |action, tone, text: &str| Caption { action: Some(action), ..Caption::new(tone, text.to_owned()) };
        let waiting = |action| Caption { action: Some(action), ..Caption::waiting(Tone::Warning, "k".into(), "why") };
        // The real time, the speed, the number of jumps, the current caption, and the text that is shown.
        let steps = [
            (0.0, 100, 0, waiting(1), "k why"),
            (2_900.0, 100, 0, stage(1, Tone::Warning, "outcome"), "k why"),
            (3_000.0, 100, 0, stage(1, Tone::Warning, "outcome"), "outcome"),
            (3_100.0, 100, 0, stage(2, Tone::Normal, "new action"), "new action"),
            (3_200.0, 100, 0, stage(2, Tone::Loss, "loss"), "loss"),
            (3_300.0, 100, 1, stage(1, Tone::Normal, "rewound"), "rewound"),
            (3_400.0, 1_000, 1, waiting(3), "k"),
            (3_500.0, 1_000, 1, stage(3, Tone::Warning, "outcome"), "outcome"),
            (4_000.0, 100, 1, waiting(4), "k why"),
            (9_000.0, 100, 1, waiting(4), "k why"),
            (9_100.0, 100, 1, Caption { explanation: "other".into(), ..waiting(4) }, "k why"),
            (10_500.0, 100, 1, Caption { explanation: "other".into(), ..waiting(4) }, "k other"),
        ];
        let mut pacer = Pacer::default();
        for (millis, percent, jumps, current, expected) in steps {
            let clock = Clock { percent, ..Clock::default() };
            assert_eq!(pacer.choose(current, clock, jumps, millis).text(), expected, "at {millis} ms");
        }
    }
}
