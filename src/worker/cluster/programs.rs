//! The programs of the Code tab. Each has a port to its sandbox.
//!
//! A program gets a tick at the end of a turn, and its answer goes into the world at the start of a later one. It gets no other
//! tick in between, and none in the past. A message that is not bytes ends the program: from here, it is the reason.

use js_sys::Uint8Array;
use shore_base::{Duration, Instant};
use shore_sim::remote::{Arrival, Message, ProgramId, Reports};
use shore_sim::timeline::Input;
use shore_sim::{ActorEvent, Event, EventKind};
use shore_web::browser::now_micros;
use wasm_bindgen::prelude::*;
use web_sys::{MessageEvent, MessagePort};

use super::{Cluster, Inner};

/// How far the cluster runs ahead of a program. At a high speed, the program's sessions would expire otherwise.
const MAX_LEAD: Duration = Duration::from_millis(250);
/// The cluster does not wait for a program that is silent for this long. It may be in an endless loop.
const PATIENCE_MICROS: u64 = 1_000_000;
/// The most that a program may send in total, because the timeline keeps it all.
const MAX_BYTES: usize = 64 << 20;
/// The memory that a report takes in the timeline beside its content.
const REPORT_BYTES: usize = 100;

#[derive(Default)]
pub struct Programs {
    running: Vec<Program>,
    last_id: u32,
    /// A program has started since the last turn.
    has_new: bool,
    /// The last turn would have let more time pass without the programs.
    pub hold_clock: bool,
}

struct Program {
    id: ProgramId,
    port: MessagePort,
    _on_message: Closure<dyn Fn(MessageEvent)>,
    /// The run that the program belongs to. `None` before its first turn.
    run: Option<u32>,
    /// The time in the last tick.
    told: Option<Instant>,
    exchange: Exchange,
    arrivals: Vec<(u32, Arrival)>,
    /// This many arrivals are from earlier turns, which cannot be taken back.
    settled: usize,
    sent_bytes: usize,
    /// The reason why the program ends with this turn.
    end: Option<String>,
}

enum Exchange {
    /// A new program begins here too: its first answer says that it is ready.
    Asked {
        since_micros: u64,
    },
    Answered(Uint8Array),
    Done,
}

impl Cluster {
    pub fn add_program(&self, port: MessagePort) {
        let mut inner = self.0.borrow_mut();
        let programs = &mut inner.programs;
        programs.last_id += 1;
        let (id, cluster) = (ProgramId(programs.last_id), self.clone());
        let on_message =
            Closure::<dyn Fn(MessageEvent)>::new(move |event: MessageEvent| cluster.receive(id, event.data()));
        port.set_onmessage(Some(on_message.as_ref().unchecked_ref()));
        programs.has_new = true;
        programs.running.push(Program {
            id,
            port,
            _on_message: on_message,
            run: None,
            told: None,
            exchange: Exchange::Asked { since_micros: 0 },
            arrivals: Vec::new(),
            settled: 0,
            sent_bytes: 0,
            end: None,
        });
        self.plan_turn(inner, Duration::ZERO);
    }

    fn receive(&self, id: ProgramId, message: JsValue) {
        let mut inner = self.0.borrow_mut();
        let Some(program) = inner.programs.find(id) else { return };
        match (&program.exchange, message.dyn_into()) {
            (Exchange::Asked { .. }, Ok(bytes)) => program.exchange = Exchange::Answered(bytes),
            _ => program.end = Some("the program has ended".into()),
        }
        if inner.is_paused || inner.programs.hold_clock {
            self.plan_turn(inner, Duration::ZERO);
        }
    }
}

impl Inner {
    /// Puts the answers of the programs into the world.
    pub(super) fn take_answers(&mut self) {
        // Starting a program is a change, so in the past it begins a new run.
        if std::mem::take(&mut self.programs.has_new) && self.timeline.fork() {
            self.note_fork();
        }
        let run = self.timeline.run_number();
        for program in &mut self.programs.running {
            if *program.run.get_or_insert(run) != run || !self.timeline.is_live() {
                continue;
            }
            let result = program.take_reports().and_then(|reports| match reports.is_empty() {
                true => Ok(None),
                false => self.timeline.input(Input::Reports(program.id, reports.into())),
            });
            if let Err(why) = result {
                program.end = Some(why);
            }
        }
    }

    /// Forgets the programs that have ended, and removes their clients from the world.
    pub(super) fn end_programs(&mut self) {
        self.programs.running.retain(|program| {
            let Some(why) = &program.end else { return true };
            let _ = program.port.post_message(&why.into());
            program.port.set_onmessage(None);
            program.port.close();
            false
        });
        // The past stays as it was. A fork there finds the clients of programs that have ended long ago.
        while self.timeline.is_live() {
            let ended = self.timeline.world().programs().find(|id| self.programs.find(*id).is_none());
            let Some(ended) = ended else { break };
            let _ = self.timeline.input(Input::EndProgram(ended));
        }
    }

    /// Tells the programs what has happened. All of it must be in the store.
    pub(super) fn send_ticks(&mut self) {
        let world = self.timeline.world();
        for program in &mut self.programs.running {
            let has_news = program.told != Some(world.now()) || !program.arrivals.is_empty();
            if has_news && self.timeline.is_live() && matches!(program.exchange, Exchange::Done) {
                let tick = world.tick(std::mem::take(&mut program.arrivals));
                let _ = program.port.post_message(&Uint8Array::from(&tick.encode()[..]));
                (program.told, program.exchange) = (Some(world.now()), Exchange::Asked { since_micros: now_micros() });
            }
            program.settled = program.arrivals.len();
        }
    }
}

impl Programs {
    pub fn is_empty(&self) -> bool {
        self.running.is_empty()
    }

    /// The time until which the cluster may run.
    pub fn time_limit(&self) -> Instant {
        let is_awaited = |program: &&Program| match program.exchange {
            Exchange::Asked { since_micros } => now_micros() - since_micros < PATIENCE_MICROS,
            _ => true,
        };
        let slowest = self.running.iter().filter(is_awaited).filter_map(|program| program.told).min();
        slowest.map_or(Instant::MAX, |told| told + MAX_LEAD)
    }

    /// Follows an event that happens for the first time.
    pub fn note(&mut self, event: &Event) {
        match &event.kind {
            EventKind::Actor { event: ActorEvent::Arrived { program, client, arrival }, .. } => {
                if let Some(program) = self.find(*program) {
                    program.arrivals.push((*client, arrival.clone()));
                }
            }
            EventKind::ProgramCrashed { program } => {
                if let Some(program) = self.find(*program) {
                    program.end = Some("a client of the program has crashed".into());
                }
            }
            _ => {}
        }
    }

    /// Forgets what has arrived in a turn that is taken back. The answers stay in the world, because they came before it.
    pub fn take_back(&mut self) {
        self.running.iter_mut().for_each(|program| program.arrivals.truncate(program.settled));
    }

    /// Ends the programs of other runs. Returns whether there were any.
    pub fn follow_run(&mut self, run: u32) -> bool {
        let mut has_ended = false;
        for program in self.running.iter_mut().filter(|program| program.run.is_some_and(|own| own != run)) {
            program.end = Some(format!("the cluster went on in run {run}, and a program cannot be rewound"));
            has_ended = true;
        }
        has_ended
    }

    fn find(&mut self, id: ProgramId) -> Option<&mut Program> {
        self.running.iter_mut().find(|program| program.id == id)
    }
}

impl Program {
    /// Empty if the program has not answered, or has nothing to report.
    fn take_reports(&mut self) -> Result<Reports, String> {
        let Exchange::Answered(bytes) = &self.exchange else { return Ok(Vec::new()) };
        let len = bytes.length() as usize;
        if self.sent_bytes.saturating_add(len) > MAX_BYTES {
            return Err("the program has sent 64 MiB, which is all that the page keeps for rewinding".into());
        }
        let reports = Reports::decode(&bytes.to_vec()).ok_or("the program sent a malformed message")?;
        if !reports.is_empty() {
            self.sent_bytes += len + reports.len() * REPORT_BYTES;
        }
        self.exchange = Exchange::Done;
        Ok(reports)
    }
}
