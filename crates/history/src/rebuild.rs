//! Rebuilds the history from before a reload, while the cluster runs.
//!
//! After a reload, the *live* timeline begins with the restarted nodes. A rebuild replays the stored run up to that
//! reload, and then the inputs of the live timeline until it has caught up. If both have the same files then, the
//! rebuilt timeline can replace the live one.

use shore_base::Duration;
use shore_log::storage::StoreOp;
use shore_sim::World;

use crate::recording::Recording;
use crate::timeline::{Position, Timeline, Watcher};

/// The virtual time that one call of [`Rebuild::advance`] replays.
const SLICE: Duration = Duration::from_millis(250);

/// A rebuild in progress.
pub struct Rebuild<W> {
    timeline: Timeline<W>,
    phase: Phase,
}

enum Phase {
    /// The rest of the stored run, which ends with the reload.
    Stored(Box<Recording>),
    /// Follows the branch of the live timeline with this number.
    Live { branch: u32, beginning: Position, earlier_inputs: usize },
}

/// The state after [`Rebuild::advance`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    Working,
    CaughtUp,
    /// The replay has not led to the live world.
    Diverged,
}

impl<W: Watcher> Rebuild<W> {
    /// `timeline` must have begun with the initial state of the recording.
    pub fn new(timeline: Timeline<W>, recording: Recording) -> Self {
        Self { timeline, phase: Phase::Stored(Box::new(recording)) }
    }

    /// What has been rebuilt so far.
    pub fn timeline(&self) -> &Timeline<W> {
        &self.timeline
    }

    /// Replays a little more. The live timeline must not roll back beyond its current end afterwards.
    pub fn advance(&mut self, live: &Timeline<W>) -> Progress {
        let timeline = &mut self.timeline;
        match &mut self.phase {
            Phase::Stored(recording) => {
                if !recording.replay(timeline, SLICE) {
                    let earlier_inputs = timeline.inputs().len();
                    self.phase =
                        Phase::Live { branch: live.branch_number(), beginning: timeline.end(), earlier_inputs };
                }
                Progress::Working
            }
            Phase::Live { branch, beginning, earlier_inputs } => {
                if std::mem::replace(branch, live.branch_number()) != live.branch_number() {
                    timeline.roll_back(*beginning);
                }
                let limit = timeline.world().now() + SLICE;
                let missing = live.inputs().iter().skip(timeline.inputs().len() - *earlier_inputs);
                for (position, input) in missing.take_while(|(position, _)| position.at <= limit) {
                    timeline.advance_to(*position);
                    // An input that was refused is refused again.
                    let _ = timeline.input(input.clone());
                }
                if limit < live.end().at {
                    timeline.advance(limit);
                    return Progress::Working;
                }
                timeline.advance_to(live.end());
                let is_same = timeline.end() == live.end() && has_same_files(timeline.world(), live.last_world());
                if is_same { Progress::CaughtUp } else { Progress::Diverged }
            }
        }
    }

    /// The timeline that replaces the live one after [`Progress::CaughtUp`]. It has only the current branch.
    pub fn finish(mut self, live: &Timeline<W>) -> Timeline<W> {
        self.timeline.set_numbers(live.branch_number(), live.next_number());
        if !live.is_at_end() {
            self.timeline.seek(live.position());
        }
        self.timeline
    }
}

/// Whether the disks of two worlds have the same contents.
pub fn has_same_files(one: &World, other: &World) -> bool {
    let has_same_second = match (one.second(), other.second()) {
        (Some(one), Some(other)) => has_same_files(one, other),
        (one, other) => one.is_none() && other.is_none(),
    };
    has_same_second
        && one.files().count() == other.files().count()
        && one.files().zip(other.files()).all(|((_, files), (_, others))| {
            // The changes replace each empty file that the two do not share.
            let is_empty_file = |op: &StoreOp| matches!(op, StoreOp::Replace { bytes, .. } if bytes.is_empty());
            files.size_bytes() == others.size_bytes() && files.changes_since(others).iter().all(is_empty_file)
        })
}
