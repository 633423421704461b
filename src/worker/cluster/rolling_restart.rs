//! Drives a rolling restart at the live end of its branch.

use shore_sim::timeline::Input;
use shore_view::model::{Node, Screen};
use shore_view::racks;
use shore_view::rolling_restart::Restart;

use super::Inner;

impl Inner {
    pub(super) fn restart_brokers(&mut self) -> Result<(), String> {
        let screen = self.capture_screen();
        let restart = |broker: &Node| (broker.id, broker.rack.as_deref().map(Into::into));
        self.begin_rolling_restart(screen.brokers().map(|broker| restart(broker)).collect())
    }

    pub(super) fn assign_racks(&mut self, names: &[String]) -> Result<(), String> {
        let screen = self.capture_screen();
        let brokers: Vec<i32> = screen.brokers().map(|broker| broker.id).collect();
        let mut restarts = racks::divide(&brokers, names)?;
        restarts.retain(|(id, rack)| screen.node(*id).is_some_and(|node| node.rack.as_deref() != rack.as_deref()));
        self.begin_rolling_restart(restarts)
    }

    fn begin_rolling_restart(&mut self, restarts: Vec<Restart>) -> Result<(), String> {
        // Like any other change, a restart in the history forks a branch.
        self.timeline.fork();
        self.handle_branch_change();
        self.resume_lesson();
        self.rolling_restart.begin(restarts)
    }

    pub(super) fn continue_rolling_restart(&mut self) {
        if !self.rolling_restart.is_active() || !self.timeline.is_live() {
            return;
        }
        let screen = self.capture_screen();
        for action in self.rolling_restart.advance(&screen) {
            if let Err(reason) = self.timeline.input(Input::Act(action)) {
                self.rolling_restart.cancel();
                self.respond(0, Err(format!("The rolling restart has ended: {reason}")));
            }
        }
    }

    fn capture_screen(&self) -> Screen {
        self.timeline.watcher().observer.capture(self.timeline.world(), true).1
    }
}
