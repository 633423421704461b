//! What happens when the store has no space.

use shore_log::storage::StoreError;
use shore_sim::timeline::Input;
use shore_sim::{Action, DiskFault, NodeAction};
use shore_view::message::FromWorker;
use shore_web::browser::now_micros;

use super::Inner;

/// How often a full store is tried again.
const SPACE_INTERVAL_MICROS: u64 = 2_000_000;

impl Inner {
    /// Lets the disks accept writes again from time to time. If the store still refuses them, they are taken back.
    pub(super) fn try_space(&mut self) {
        let is_due = |since| now_micros() - since > SPACE_INTERVAL_MICROS;
        if self.full_since_micros.is_some_and(is_due) && self.timeline.is_live() {
            self.full_since_micros = None;
            self.set_disks_full(false);
        }
    }

    pub(super) fn note_full(&mut self, error: &StoreError) {
        web_sys::console::warn_1(&format!("store: {error}").into());
        self.screen.storage.full = Some(error.to_string().into());
        self.full_since_micros = Some(now_micros());
    }

    /// Nobody has seen what could not be written, so it is taken back. From there on, the disks are full.
    pub(super) fn handle_failed_write(&mut self, error: &StoreError) {
        let was_full = self.full_since_micros.is_some();
        self.note_full(error);
        if was_full || !self.timeline.is_live() {
            return;
        }
        self.timeline.take_back(self.settled);
        self.programs.take_back();
        let now = self.timeline.world().now();
        if let Some(course) = self.courses.get_mut(&self.timeline.run_number()) {
            course.cut(now, &self.timeline.watcher().observer);
        }
        self.set_disks_full(true);
        let why = format!("the store is full: {error}");
        for message in &mut self.messages {
            if let FromWorker::Done { result: result @ Ok(_), .. } = message {
                *result = Err(why.as_str().into());
            }
        }
        for (_, id) in std::mem::take(&mut self.awaited) {
            self.answer(id, Err(why.clone()));
        }
    }

    fn set_disks_full(&mut self, is_full: bool) {
        let (before, action) =
            if is_full { (None, NodeAction::FillDisk) } else { (Some(DiskFault::Full), NodeAction::HealDisk) };
        for node in self.timeline.world().snapshot().nodes {
            if node.disk_fault == before {
                let _ = self.timeline.input(Input::Act(Action::Node(node.id, action.clone())));
            }
        }
    }
}
