//! The programs of the editor. Each has a port to its sandbox.
//!
//! A program gets a tick at the end of an iteration, and its response is applied to the world at the start of a later
//! one. It gets no other tick in between, and none while the history is shown. In either direction, a message that is
//! not a byte array ends the program. The worker sends the reason as that message.

use js_sys::Uint8Array;
use shore_base::{Duration, Instant};
use shore_history::timeline::Input;
use shore_sim::remote::{Arrival, Message, ProgramId, Reports};
use shore_sim::{Action, Event, EventKind};
use shore_wasm_storage::browser::now_micros;
use wasm_bindgen::prelude::*;
use web_sys::{MessageEvent, MessagePort};

use super::{Cluster, Inner};

/// How far the cluster may run ahead of a program. At a high speed, the program's sessions would expire otherwise.
const MAX_LEAD: Duration = Duration::from_millis(250);
/// The cluster does not wait for a program that is silent for this long. It may be in an endless loop.
const RESPONSE_TIMEOUT_MICROS: u64 = 1_000_000;
/// The most that a program may send in total, because the timeline keeps it all.
const MAX_BYTES: usize = 64 << 20;
/// The memory overhead of one report in the timeline.
const REPORT_BYTES: usize = 100;

#[derive(Default)]
pub struct Programs {
    running: Vec<Program>,
    last_id: u32,
    /// A program has started since the last iteration.
    has_new: bool,
    /// The programs limited how far the last iteration advanced the clock.
    pub is_limiting_clock: bool,
    /// The output of programs that run in terminals. It waits while the history is shown, so that it forks no branch.
    pub terminal_output: Vec<Action>,
}

struct Program {
    id: ProgramId,
    port: MessagePort,
    _on_message: Closure<dyn Fn(MessageEvent)>,
    /// The branch that the program belongs to. `None` before its first iteration.
    branch: Option<u32>,
    /// The time in the last tick.
    last_tick: Option<Instant>,
    tick_state: TickState,
    arrivals: Vec<(u32, Arrival)>,
    /// The number of arrivals from earlier iterations, which cannot be rolled back.
    persisted_arrivals: usize,
    sent_bytes: usize,
    /// The reason why the program ends in this iteration.
    end_reason: Option<String>,
}

enum TickState {
    /// Also the initial state: a program's first response signals that it is ready.
    Waiting {
        since_micros: u64,
    },
    Responded(Uint8Array),
    Idle,
}

impl Cluster {
    pub fn add_program(&self, port: MessagePort) {
        let mut inner = self.0.borrow_mut();
        inner.resume_lesson();
        // A replayed run has the programs of an earlier page.
        let replayed = inner.timeline.world().programs().map(|id| id.0).max().unwrap_or(0);
        let programs = &mut inner.programs;
        programs.last_id = programs.last_id.max(replayed) + 1;
        let id = ProgramId(programs.last_id);
        let cluster = self.clone();
        let on_message =
            Closure::<dyn Fn(MessageEvent)>::new(move |event: MessageEvent| cluster.receive(id, event.data()));
        port.set_onmessage(Some(on_message.as_ref().unchecked_ref()));
        programs.has_new = true;
        programs.running.push(Program {
            id,
            port,
            _on_message: on_message,
            branch: None,
            last_tick: None,
            tick_state: TickState::Waiting { since_micros: 0 },
            arrivals: Vec::new(),
            persisted_arrivals: 0,
            sent_bytes: 0,
            end_reason: None,
        });
        self.schedule_iteration(inner, Duration::ZERO);
    }

    fn receive(&self, id: ProgramId, message: JsValue) {
        let mut inner = self.0.borrow_mut();
        let Some(program) = inner.programs.find(id) else { return };
        match (&program.tick_state, message.dyn_into()) {
            (TickState::Waiting { .. }, Ok(bytes)) => program.tick_state = TickState::Responded(bytes),
            _ => program.end_reason = Some("the program has ended".into()),
        }
        if inner.is_paused || inner.programs.is_limiting_clock {
            self.schedule_iteration(inner, Duration::ZERO);
        }
    }
}

impl Inner {
    /// Applies the programs' responses to the world.
    pub(super) fn apply_program_responses(&mut self) {
        if self.programs.has_new {
            self.leave_protected_past();
        }
        // Starting a program changes the world, so it forks a new branch if the history is shown.
        if std::mem::take(&mut self.programs.has_new) && self.timeline.fork() {
            self.handle_branch_change();
        }
        let branch = self.timeline.branch_number();
        for program in &mut self.programs.running {
            if *program.branch.get_or_insert(branch) != branch || !self.timeline.is_at_end() {
                continue;
            }
            let result = program.take_reports().and_then(|reports| match reports.is_empty() {
                true => Ok(None),
                false => self.timeline.input(Input::Reports(program.id, reports.into())).map_err(String::from),
            });
            if let Err(reason) = result {
                program.end_reason = Some(reason);
            }
        }
    }

    pub(super) fn apply_terminal_output(&mut self) {
        if self.timeline.is_at_end() {
            for action in std::mem::take(&mut self.programs.terminal_output) {
                let _ = self.timeline.input(Input::Act(action.into()));
            }
        }
    }

    /// Closes the ports of the programs that have ended, and removes their clients from the world.
    pub(super) fn remove_ended_programs(&mut self) {
        self.programs.running.retain(|program| {
            let Some(reason) = &program.end_reason else { return true };
            let _ = program.port.post_message(&reason.into());
            program.port.set_onmessage(None);
            program.port.close();
            false
        });
        // The history is immutable. A branch forked from it may still contain the clients of programs that ended long
        // ago.
        while self.timeline.is_at_end() {
            let ended = self.timeline.world().programs().find(|id| self.programs.find(*id).is_none());
            let Some(ended) = ended else { break };
            let _ = self.timeline.input(Input::EndProgram(ended));
        }
    }

    /// Sends each program a tick with its new arrivals. Call this only after the changes are in the store.
    pub(super) fn send_ticks(&mut self) {
        let world = self.timeline.world();
        for program in &mut self.programs.running {
            let has_update = program.last_tick != Some(world.now()) || !program.arrivals.is_empty();
            if has_update && self.timeline.is_at_end() && matches!(program.tick_state, TickState::Idle) {
                let tick = world.tick(std::mem::take(&mut program.arrivals));
                let _ = program.port.post_message(&Uint8Array::from(&tick.encode()[..]));
                program.last_tick = Some(world.now());
                program.tick_state = TickState::Waiting { since_micros: now_micros() };
            }
            program.persisted_arrivals = program.arrivals.len();
        }
    }
}

impl Programs {
    pub fn is_empty(&self) -> bool {
        self.running.is_empty()
    }

    /// The time until which the cluster may run.
    pub fn time_limit(&self) -> Instant {
        let is_awaited = |program: &&Program| match program.tick_state {
            TickState::Waiting { since_micros } => now_micros() - since_micros < RESPONSE_TIMEOUT_MICROS,
            _ => true,
        };
        let slowest = self.running.iter().filter(is_awaited).filter_map(|program| program.last_tick).min();
        slowest.map_or(Instant::MAX, |last_tick| last_tick + MAX_LEAD)
    }

    /// Handles a live event. Replayed events must not be passed in.
    pub fn handle_event(&mut self, event: &Event) {
        match &event.kind {
            EventKind::Arrived { program, client, arrival } => {
                if let Some(program) = self.find(*program) {
                    program.arrivals.push((*client, arrival.clone()));
                }
            }
            EventKind::ProgramCrashed { program } => {
                if let Some(program) = self.find(*program) {
                    program.end_reason = Some("a client of the program has crashed".into());
                }
            }
            _ => {}
        }
    }

    /// Discards the arrivals of an iteration that is rolled back. The programs' responses stay in the world, because
    /// they were applied before the rollback point.
    pub fn roll_back(&mut self) {
        for program in &mut self.running {
            program.arrivals.truncate(program.persisted_arrivals);
        }
    }

    /// Ends the programs of other branches. Returns whether there were any.
    pub fn end_programs_of_other_branches(&mut self, branch: u32) -> bool {
        let mut has_ended = false;
        for program in self.running.iter_mut().filter(|program| program.branch.is_some_and(|number| number != branch)) {
            program.end_reason =
                Some(format!("the cluster continued in run {branch}, and a program cannot be rewound"));
            has_ended = true;
        }
        has_ended
    }

    fn find(&mut self, id: ProgramId) -> Option<&mut Program> {
        self.running.iter_mut().find(|program| program.id == id)
    }
}

impl Program {
    /// Empty if the program has not responded, or has nothing to report.
    fn take_reports(&mut self) -> Result<Reports, String> {
        let TickState::Responded(bytes) = &self.tick_state else { return Ok(Vec::new()) };
        let len = bytes.length() as usize;
        if self.sent_bytes.saturating_add(len) > MAX_BYTES {
            return Err("the program has sent 64 MiB, which is all that the page keeps for rewinding".into());
        }
        let reports = Reports::decode(&bytes.to_vec()).ok_or("the program sent a malformed message")?;
        if !reports.is_empty() {
            self.sent_bytes += len + reports.len() * REPORT_BYTES;
        }
        self.tick_state = TickState::Idle;
        Ok(reports)
    }
}
