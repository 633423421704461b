//! Executes the page's commands.

use shore_base::Instant;
use shore_history::timeline::{Input, Timeline};
use shore_lesson::goal::Condition;
use shore_page_model::protocol::{Command, FromWorker};
use shore_sim::{Action, ActionId, ClockAction, ClusterAction, Side, TerminalAction};
use shore_view::text;

use super::{Inner, PageWatcher};

/// A step ends with the first visible event, or after this many invisible ones.
const MAX_INVISIBLE_STEPS: usize = 500;

impl Inner {
    pub(super) fn execute(&mut self, id: u32, command: Command) {
        let result = match command {
            Command::Act(action) => self.act(Action::clone(&action)),
            Command::Streams(application, command) => {
                let result = self.execute_for_application(&application, &command);
                self.handle_branch_change();
                self.messages.push(FromWorker::CommandResult { id, result: result.map(Into::into) });
                return;
            }
            Command::Step => self.step().map(|()| None),
            Command::StepBack => self.seek(Timeline::step_back),
            Command::GoTo { micros } => self.seek(|timeline| timeline.go_to(Instant::from_micros(micros))),
            Command::GoToEnd => {
                let result = self.seek(|timeline| timeline.go_to(timeline.end().at));
                self.is_paused = !std::mem::take(&mut self.resumes_at_end);
                result
            }
            Command::ShowBranch(number) => self.seek(|timeline| timeline.switch_branch(number)),
            Command::RunUntil(goals) => self.run_until(&goals).map(|()| None),
            Command::ResetStep => self.reset_step(false).map(|()| None),
            Command::ShowSolution => self.reset_step(true).map(|()| None),
            Command::Fork => self.permit_fork().map(|()| {
                self.timeline.fork();
                None
            }),
            Command::AddBroker if self.has_fixed_brokers() || self.side() == Side::Second => {
                Err("this cluster has a fixed number of brokers".into())
            }
            Command::AddBroker => self.add_broker(),
            Command::Dismiss(_) => Err("only a running broker gives advice".into()),
            Command::Export | Command::Project(_) => {
                Err("this command is handled by the worker, not by the cluster".into())
            }
        };
        self.handle_branch_change();
        match result {
            Ok(Some(action)) => {
                self.pending_commands.insert(action, id);
            }
            Ok(None) => self.respond(id, Ok(String::new())),
            Err(reason) => self.respond(id, Err(reason)),
        }
    }

    pub(super) fn act(&mut self, action: Action) -> Result<Option<ActionId>, String> {
        match action {
            Action::Clock(ClockAction::Pause) => {
                self.is_paused = true;
                self.until = None;
                self.lesson.is_pausing = false;
            }
            Action::Clock(ClockAction::Resume) => {
                self.resume_lesson();
                self.is_paused = false;
                self.resumes_at_end = false;
            }
            Action::Clock(ClockAction::SetSpeed { speed }) => self.speed = speed,
            output @ Action::Terminal(TerminalAction::ProgramOutput { .. }) => {
                self.programs.terminal_output.push(output)
            }
            result @ Action::Terminal(TerminalAction::TestResult { .. }) if !self.timeline.is_at_end() => {
                self.programs.terminal_output.push(result)
            }
            action => {
                self.permit(&action)?;
                let action = match action {
                    Action::Terminal(TerminalAction::TestResult { .. }) => action.into(),
                    action => self.timeline.world().address_to(self.side(), action),
                };
                self.leave_protected_past();
                self.resume_lesson();
                return Ok(self.timeline.input(Input::Act(action))?);
            }
        }
        Ok(None)
    }

    /// The nodes of a lesson have fixed addresses, also in a recording of it, until a reload gives them the usual ones.
    fn has_fixed_brokers(&self) -> bool {
        let now = self.timeline.position();
        let was_reloaded =
            self.timeline.inputs().iter().any(|(at, input)| matches!(input, Input::Reload(_)) && *at < now);
        !was_reloaded && self.initial_state.as_ref().is_some_and(|initial_state| initial_state.disk_capacity.is_none())
    }

    fn add_broker(&mut self) -> Result<Option<ActionId>, String> {
        let action = Action::Cluster(ClusterAction::AddBroker { rack: None });
        let id = self.timeline.input(Input::Act(action.into()))?;
        if self.full_since_micros.is_some() {
            self.set_disks_full(true);
        }
        Ok(id)
    }

    fn run_until(&mut self, goals: &str) -> Result<(), String> {
        self.until = Some(Condition::new(goals, self.timeline.world(), self.side())?);
        self.is_paused = false;
        self.release_clock();
        self.handle_events(&[], false);
        Ok(())
    }

    /// Processes due events until something visible happens.
    fn step(&mut self) -> Result<(), String> {
        if !self.is_paused {
            return Err("pause the clock before you step".into());
        }
        for _ in 0..MAX_INVISIBLE_STEPS {
            let is_at_end = self.timeline.is_at_end();
            let events = self.timeline.step().ok_or("nothing is due")?;
            self.handle_events(&events, is_at_end);
            if !events.is_empty() || !self.timeline.world().second_events().is_empty() {
                break;
            }
        }
        Ok(())
    }

    /// Seeks to another point in time, and pauses there.
    pub(super) fn seek(
        &mut self,
        move_timeline: impl FnOnce(&mut Timeline<PageWatcher>),
    ) -> Result<Option<ActionId>, String> {
        self.resumes_at_end |= self.timeline.is_at_end() && !self.is_paused;
        move_timeline(&mut self.timeline);
        self.is_paused = true;
        self.until = None;
        self.follow_lesson();
        self.release_clock();
        self.screen.jump();
        self.history_updated_micros = 0;
        Ok(None)
    }

    /// Handles a switch to another branch: stops the programs of the old branch, and notifies the page if the branch is
    /// new.
    pub(super) fn handle_branch_change(&mut self) {
        let branch = self.timeline.branch_number();
        let now = self.timeline.world().now();
        let old_branch = std::mem::replace(&mut self.branch, branch);
        let programs = if self.programs.end_programs_of_other_branches(branch) {
            ". The running programs have stopped"
        } else {
            ""
        };
        if self.marks.contains_key(&branch) {
            return;
        }
        let mut marks = self.marks.get(&old_branch).cloned().unwrap_or_default();
        marks.truncate(&self.timeline.watcher().observer);
        self.marks.insert(branch, marks);
        self.history_updated_micros = 0;
        if self.timeline.watcher().is_for_learner() && programs.is_empty() {
            return;
        }
        self.respond(0, Ok(format!("Run {branch} started at {}{programs}", text::clock_in_tenths(now.as_micros()))));
    }
}
