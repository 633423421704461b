//! Runs the cluster of an incident.

use std::rc::Rc;
use std::time::Duration;

use shore_base::Instant;
use shore_history::recording::{Recording, VERSION};
use shore_lesson::incident::Incident;
use shore_page_model::protocol::FromWorker;
use shore_view::message::ErrorText;

use super::{Cluster, Inner};
use crate::start;

/// A run is saved right after a change. Without this time to take effect, the change would look undone after a reload.
const SETTLE_TIME: Duration = Duration::from_secs(2);
/// A reload replays the saved run, so a tab that was left open must not make it endless.
const MAX_SAVED_IDLE_TIME: Duration = Duration::from_mins(10);

impl Cluster {
    /// Replays the incident up to the learner's arrival, or else their saved run, which begins in the same way.
    pub async fn start_incident(file: &str, seed: u32, saved: Option<&[u8]>) -> Result<Self, ErrorText> {
        let incident = Rc::new(Incident::parse(file, seed)?);
        let (started, arrival) =
            start::start_incident(&incident).map_err(|reason| format!("in its start, {reason}"))?;
        let saved = saved.and_then(|bytes| Recording::decode(bytes).ok());
        let saved = saved
            .filter(|saved| saved.version == VERSION && saved.initial_state.script == arrival.initial_state.script);
        let cluster = Self::new(start::open_in_memory("").await, started);
        let mut inner = cluster.0.borrow_mut();
        inner.messages.push(FromWorker::Incident(Rc::new(incident.text.clone())));
        inner.screen.hides_faults = true;
        inner.lesson.is_pausing = true;

        inner.replay = Some(saved.map_or(arrival, |saved| saved.extended_by(SETTLE_TIME)));
        drop(inner);
        Ok(cluster)
    }

    pub fn reveal_faults(&self) {
        let screen = &mut self.0.borrow_mut().screen;
        screen.hides_faults = false;
        screen.jump();
    }
}

impl Inner {
    pub(super) fn permit_fork(&self) -> Result<(), String> {
        let monitor = self.timeline.watcher().monitor.as_ref();
        monitor.map_or(Ok(()), |monitor| Ok(monitor.permit_change_at(self.timeline.world().now())?))
    }

    /// The past of an incident cannot be changed, so a change that the learner makes there applies to the present.
    pub(super) fn leave_protected_past(&mut self) {
        if self.permit_fork().is_err() {
            let _ = self.seek(|timeline| timeline.go_to(timeline.end().at));
            self.is_paused = false;
        }
    }

    /// Sends the report and the run to the page, if they have changed.
    pub(super) fn send_incident_report(&mut self) {
        let Some(monitor) = self.timeline.watcher().monitor.as_ref().filter(|_| self.replay.is_none()) else { return };
        if self.sent_report.as_deref() != Some(monitor.report()) {
            let report = Rc::new(monitor.report().clone());
            let last_step = Instant::from_micros(report.steps.last().map_or(0, |step| step.at_micros));
            self.lesson.has_unsaved_changes |= self.timeline.world().now() < last_step + MAX_SAVED_IDLE_TIME;
            self.messages.push(FromWorker::IncidentReport(report.clone()));
            self.sent_report = Some(report);
        }
        // After a reload, the learner should be at the live end.
        if self.timeline.is_at_end() {
            self.save_run();
        }
    }
}
