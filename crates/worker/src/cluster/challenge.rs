//! Runs the learner's cluster of a challenge, and the replays of its test runs.

use std::rc::Rc;

use shore_base::Instant;
use shore_history::recording::Recording;
use shore_ledger::WithLedger;
use shore_lesson::challenge::{Challenge, Change};
use shore_page_model::protocol::{ChallengeUpdate, FromWorker};
use shore_sim::Action;
use shore_view::message::{ErrorText, decode, encode};

use super::{Cluster, Inner};
use crate::start;

#[derive(Default)]
pub(super) struct ChallengeRun {
    /// The cluster replays a run of a test or of a comparison.
    pub is_replay: bool,
    sent: Option<ChallengeUpdate>,
    saved: Option<Rc<[Change]>>,
}

impl Cluster {
    /// Applies saved changes to the start state of a challenge, in memory.
    pub async fn start_challenge(file: &str, saved: Option<&[u8]>) -> Result<Self, ErrorText> {
        let challenge = Challenge::parse(file)?;
        let changes = saved.map_or(Some(Vec::new()), decode::<Vec<Change>>).ok_or("they are damaged".to_owned());
        let (started, restore_error) = match changes.and_then(|changes| start::start_challenge(&challenge, &changes)) {
            Ok(started) => (started, None),
            Err(reason) => (start::start_challenge(&challenge, &[])?, Some(reason)),
        };
        let consumers = started.watcher.workbench.iter().flat_map(|workbench| workbench.start_consumers()).collect();
        let cluster = Self::new(start::open_in_memory("").await, started);
        let mut inner = cluster.0.borrow_mut();
        inner.screen.storage.memory_only = None;
        inner.messages.push(FromWorker::Challenge(ChallengeUpdate::Began { text: Rc::new(challenge.text), consumers }));
        if let Some(reason) = restore_error {
            // The stored changes stay until the learner makes a new one.
            inner.challenge.saved = Some(Rc::default());
            inner.respond(0, Err(format!("Your changes could not be applied, so the challenge starts over: {reason}")));
        }
        drop(inner);
        Ok(cluster)
    }

    /// Replays a run of a test or of a comparison.
    pub async fn start_test_run(recording: &[u8], shown_micros: Option<u64>) -> Result<Self, ErrorText> {
        let mut recording = Recording::decode(recording).map_err(String::from)?;
        if let Some(micros) = shown_micros {
            recording = recording.shown_at(Instant::from_micros(micros));
        }
        let mut started = start::start_world(recording.initial_state.clone())?;
        // The stage must show the same figures as the results.
        started.world.track_all_records();
        let cluster = Self::new(start::open_in_memory("").await, started);
        let mut inner = cluster.0.borrow_mut();
        inner.screen.storage.memory_only = None;
        inner.challenge.is_replay = true;
        inner.replay = Some(recording);
        inner.is_paused = false;
        drop(inner);
        Ok(cluster)
    }
}

impl Inner {
    /// Refuses an action that a challenge or an incident does not allow.
    pub(super) fn permit(&self, action: &Action) -> Result<(), String> {
        if self.challenge.is_replay {
            return Err("this is a replay; go back to your set-up to change something".to_owned());
        }
        if let Some(monitor) = &self.timeline.watcher().monitor {
            return Ok(monitor.permit(action)?);
        }
        self.timeline.watcher().workbench.as_ref().map_or(Ok(()), |workbench| Ok(workbench.permit(action)?))
    }

    /// Sends the learner's changes to the page, if they differ from the last ones.
    pub(super) fn send_changes(&mut self) {
        let Some(workbench) = &self.timeline.watcher().workbench else { return };
        let changes: Rc<[Change]> = workbench.changes(self.timeline.world()).into();
        let run = &mut self.challenge;
        // Rewinding must not overwrite the saved changes.
        if self.timeline.is_at_end() && run.saved.as_ref() != Some(&changes) {
            self.messages.push(FromWorker::LessonRun(encode(&changes)));
            run.saved = Some(changes.clone());
        }
        let update = ChallengeUpdate::SetUp {
            changes,
            crashed: workbench.crashed_clients(self.timeline.world()),
            recreated_topics: workbench.recreated_topics(),
        };
        if run.sent.as_ref() != Some(&update) {
            self.messages.push(FromWorker::Challenge(update.clone()));
            run.sent = Some(update);
        }
    }
}
