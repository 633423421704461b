//! Carries out what the page asks for.

use shore_base::Instant;
use shore_lesson::Progress;
use shore_log::memory::MemoryStore;
use shore_sim::timeline::{Input, Timeline};
use shore_sim::{Action, ActionId, ClockAction, ParseActionError};
use shore_view::message::Command;
use shore_view::text;

use super::{Inner, Watch};
use crate::worker::start;

/// A step ends with the first visible event, or after this many invisible ones.
const MAX_INVISIBLE_STEPS: usize = 500;

impl Inner {
    pub(super) fn carry_out(&mut self, id: u32, command: Command) {
        let done = match command {
            Command::Act(text) => self.act(&text),
            Command::Step => self.step().map(|()| None),
            Command::StepBack => self.travel(Timeline::step_back),
            Command::GoTo { micros } => self.travel(|timeline| timeline.go_to(Instant::from_micros(micros))),
            Command::GoToEnd => {
                let done = self.travel(|timeline| timeline.go_to(timeline.end().at));
                self.is_paused = !std::mem::take(&mut self.resumes_at_end);
                done
            }
            Command::ShowRun(number) => self.travel(|timeline| timeline.show_run(number)),
            Command::RunUntil(goals) => Progress::until(&goals, self.timeline.world()).map(|until| {
                (self.until, self.is_paused) = (Some(until), false);
                self.stop_if_reached();
                None
            }),
            Command::ResetStep => {
                let begin = self.timeline.watcher().step_began;
                let done = self.travel(|timeline| timeline.go_to(begin));
                self.timeline.fork();
                self.is_paused = false;
                done
            }
            Command::Fork => {
                self.timeline.fork();
                Ok(None)
            }
            Command::AddBroker if self.timeline.watcher().progress.is_some() => {
                Err("the cluster of a lesson has a fixed number of brokers".into())
            }
            Command::AddBroker => self.add_broker(),
            Command::Keep | Command::Export | Command::Reset => Err("the worker does this without the cluster".into()),
        };
        self.note_fork();
        match done {
            Ok(Some(action)) => drop(self.awaited.insert(action, id)),
            Ok(None) => self.answer(id, Ok(String::new())),
            Err(reason) => self.answer(id, Err(reason)),
        }
    }

    fn act(&mut self, text: &str) -> Result<Option<ActionId>, String> {
        match text.parse().map_err(|error: ParseActionError| error.message)? {
            Action::Clock(ClockAction::Pause) => (self.is_paused, self.until) = (true, None),
            Action::Clock(ClockAction::Resume) => (self.is_paused, self.resumes_at_end) = (false, false),
            Action::Clock(ClockAction::SetSpeed { speed }) => self.speed = speed,
            action => return self.timeline.input(Input::Act(action)),
        }
        Ok(None)
    }

    fn add_broker(&mut self) -> Result<Option<ActionId>, String> {
        let brokers = self.timeline.world().snapshot().nodes.iter().filter(|node| node.is_broker).count();
        self.layout.brokers = brokers as i32 + 1;
        let Some(config) = start::configs(self.layout, self.mirror.store()).pop() else { return Ok(None) };
        let disk = start::disk(self.full_since_micros.is_some(), MemoryStore::new());
        self.timeline.input(Input::Boot(Box::new(config), disk))
    }

    /// Goes from one due event to the next until something visible happens.
    fn step(&mut self) -> Result<(), String> {
        if !self.is_paused {
            return Err("pause the clock before you step".into());
        }
        for _ in 0..MAX_INVISIBLE_STEPS {
            let is_live = self.timeline.is_live();
            let events = self.timeline.step().ok_or("nothing is due")?;
            self.handle(&events, is_live);
            if !events.is_empty() {
                break;
            }
        }
        Ok(())
    }

    /// Shows another moment, and pauses there.
    fn travel(&mut self, go: impl FnOnce(&mut Timeline<Watch>)) -> Result<Option<ActionId>, String> {
        self.resumes_at_end |= self.timeline.is_live() && !self.is_paused;
        go(&mut self.timeline);
        (self.is_paused, self.until) = (true, None);
        self.screen.jump();
        self.past_micros = 0;
        Ok(None)
    }

    /// Tells the page that a change in the past has begun a new run.
    pub(super) fn note_fork(&mut self) {
        let (run, now) = (self.timeline.run_number(), self.timeline.world().now());
        let old_run = std::mem::replace(&mut self.run, run);
        let programs = if self.programs.follow_run(run) { ". The running programs have stopped" } else { "" };
        if self.courses.contains_key(&run) {
            return;
        }
        let old = self.courses.get(&old_run).cloned();
        let mut course = old.unwrap_or_default();
        course.cut(now, &self.timeline.watcher().observer);
        self.courses.insert(run, course);
        self.past_micros = 0;
        self.answer(0, Ok(format!("Run {run} started at {}{programs}", text::clock_in_tenths(now.as_micros()))));
    }
}
