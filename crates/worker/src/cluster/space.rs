//! Handles a full store.

use shore_history::timeline::Input;
use shore_log::storage::StoreError;
use shore_page_model::protocol::FromWorker;
use shore_sim::{Action, DiskFault, NodeAction};
use shore_wasm_storage::browser::now_micros;

use super::Inner;

/// The interval between retries while the store is full.
const RETRY_INTERVAL_MICROS: u64 = 2_000_000;

impl Inner {
    /// Periodically lets the disks accept writes again. If the store is still full, those writes are rolled back.
    pub(super) fn retry_full_store(&mut self) {
        let is_due = |since| now_micros() - since > RETRY_INTERVAL_MICROS;
        if self.full_since_micros.is_some_and(is_due) && self.timeline.is_at_end() {
            self.full_since_micros = None;
            self.set_disks_full(false);
        }
    }

    pub(super) fn mark_store_full(&mut self, error: &StoreError) {
        gloo::console::warn!(format!("store: {error}"));
        self.screen.storage.full = Some(error.to_string().into());
        self.full_since_micros = Some(now_micros());
        self.last_full_micros = now_micros();
    }

    /// A small write can succeed while those of records still fail, so the banner outlasts the next retry.
    pub(super) fn clear_store_full(&mut self) {
        if now_micros() - self.last_full_micros > 2 * RETRY_INTERVAL_MICROS {
            self.screen.storage.full = None;
        }
    }

    /// Rolls back the changes that could not be written, which nobody has seen yet, and marks the disks as full.
    pub(super) fn handle_failed_write(&mut self, error: &StoreError) {
        let was_full = self.full_since_micros.is_some();
        self.mark_store_full(error);
        if was_full || !self.timeline.is_at_end() {
            return;
        }
        self.timeline.roll_back(self.persisted);
        self.journal.roll_back(&self.timeline);
        self.programs.roll_back();
        if let Some(marks) = self.marks.get_mut(&self.timeline.branch_number()) {
            marks.truncate(&self.timeline.watcher().observer);
        }
        self.set_disks_full(true);
        let reason = format!("the store is full: {error}");
        for message in &mut self.messages {
            if let FromWorker::CommandResult { result: result @ Ok(_), .. } = message {
                *result = Err(reason.as_str().into());
            }
        }
        for (_, id) in std::mem::take(&mut self.pending_commands) {
            self.respond(id, Err(reason.clone()));
        }
    }

    pub(super) fn set_disks_full(&mut self, is_full: bool) {
        let (before, action) =
            if is_full { (None, NodeAction::FillDisk) } else { (Some(DiskFault::Full), NodeAction::HealDisk) };
        let both = self.timeline.world();
        let mut actions = Vec::new();
        for (side, world) in both.sides() {
            let nodes = world.node_snapshots().into_iter().filter(|node| node.disk_fault == before);
            actions.extend(nodes.map(|node| both.address_to(side, Action::Node(node.id, action.clone()))));
        }
        for action in actions {
            let _ = self.timeline.input(Input::Act(action));
        }
    }
}
