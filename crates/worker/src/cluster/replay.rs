//! Replays a shared or stored run as fast as possible, while the page shows its progress.

use shore_history::recording::{Recording, VERSION};
use shore_page_model::protocol::Command;
use shore_sim::{Action, ClockAction};
use shore_view::message::ErrorText;
use shore_view::text;
use shore_wasm_storage::browser::now_micros;

use super::{CLOCK_CHECK_INTERVAL, Cluster, Inner};
use crate::start;

/// The real time between two updates of the page.
const SLICE_MICROS: u64 = 100_000;

impl Cluster {
    pub async fn start_recorded(bytes: &[u8]) -> Result<Self, ErrorText> {
        let recording = Recording::decode(bytes).map_err(|reason| format!("The link or file is invalid: {reason}."))?;
        let reason = match recording.version == VERSION {
            true => "This run was opened from a shared link. Your projects are unchanged.",
            false => {
                "This run was recorded with another version of kafka-shore. Its actions are played at the same times, \
                 but leaders and offsets may differ, and its programs are left out."
            }
        };
        let cluster =
            Self::new(start::open_in_memory(reason).await, start::start_world(recording.initial_state.clone())?);
        let mut inner = cluster.0.borrow_mut();
        inner.replay = Some(recording);
        inner.is_paused = false;
        drop(inner);
        Ok(cluster)
    }
}

impl Inner {
    pub(super) fn continue_replay(&mut self) {
        let Some(recording) = &mut self.replay else { return };
        let begin = now_micros();
        let pause = Command::from(Action::Clock(ClockAction::Pause));
        // A long replay can be cut short, except for an incident, which would then lack its fault.
        let mut has_more =
            self.timeline.watcher().monitor.is_some() || !self.commands.iter().any(|(_, command)| *command == pause);
        let is_cut_short = !has_more;
        while has_more && now_micros() - begin < SLICE_MICROS {
            has_more = recording.replay(&mut self.timeline, CLOCK_CHECK_INTERVAL);
            self.marks.entry(self.branch).or_default().record(&self.timeline.watcher().observer);
        }
        if !has_more {
            self.replay = None;
            self.adopt_replayed_run(!is_cut_short);
            self.is_paused = true;
            self.screen.jump();
            self.history_updated_micros = 0;
            if self.timeline.watcher().is_for_learner() {
                return self.follow_lesson();
            }
            if self.challenge.is_replay {
                return;
            }
            let time = text::clock_in_tenths(self.timeline.world().now().as_micros());
            self.respond(0, Ok(format!("Replayed the run up to {time}. Rewind it, or press Play.")));
        }
    }
}
