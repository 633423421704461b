//! A sealed cluster with one program in the same thread, for the npm package's `explore`.
//!
//! As in the editor, the program's clients live in a world without nodes, and their reports are inputs of the
//! cluster's timeline. So the page can replay the run without the program.

use shore_base::Instant;
use shore_ledger::WithLedger;

use shore_history::recording::{InitialState, Recording, RecordingError};
use shore_history::timeline::{Input, Timeline};
use shore_sim::remote::{Arrival, ProgramId};
use shore_sim::{Action, Ticket};
use shore_sim::{ActionError, StartError, World};
use shore_sim::{Event, EventKind};

use crate::Incident;

const PROGRAM: ProgramId = ProgramId(1);

/// A cluster without outside connections. Its inputs are recorded, so that a failure can be replayed.
pub struct SealedCluster {
    initial_state: InitialState,
    timeline: Timeline<()>,
    /// Why the cluster has refused the program's reports.
    pub error: Option<String>,
}

impl SealedCluster {
    /// Returns a cluster that is ready, and the world for the program's clients.
    pub fn start(initial_state: InitialState) -> Result<(Self, World), StartError> {
        let world = initial_state.start(|_, _| {})?;
        let mut program = World::without_nodes(initial_state.seed);
        program.follow(world.tick(Vec::new()));
        Ok((Self { initial_state, timeline: Timeline::new(world, (), u64::MAX, || 0), error: None }, program))
    }

    /// The cluster's world. The program's clients live in another one.
    pub fn world(&self) -> &World {
        self.timeline.world()
    }

    /// Performs and records an action, without waiting for its outcome.
    pub fn act(&mut self, action: Action) -> Result<(), ActionError> {
        self.timeline.input(Input::Act(action.into())).map(drop)
    }

    /// Like [`Self::act`], but [`Self::take_action_result`] returns the outcome.
    pub fn act_and_track(&mut self, action: Action) -> Ticket {
        self.timeline.act_and_track(action)
    }

    /// `None` while the action is still in progress.
    pub fn take_action_result(&mut self, ticket: Ticket) -> Option<Result<(), ActionError>> {
        self.timeline.take_action_result(ticket)
    }

    /// The time of the next scheduled item in either world.
    pub fn next_due(&self, program: &World) -> Option<Instant> {
        [self.world(), program].iter().filter_map(|world| Some(world.next_due()?.0)).min()
    }

    /// Advances both worlds to `until`, or to the first time at which the program has an event or a timer.
    pub fn advance(&mut self, program: &mut World, until: Instant) {
        loop {
            self.apply_reports(program);
            let program_due = program.next_due().map_or(until, |(due, _)| due.min(until));
            let mut arrivals = Vec::new();
            loop {
                let next = self.world().next_due().map_or(program_due, |(due, _)| due.min(program_due));
                arrivals.extend(self.timeline.advance(next.max(self.world().now())).into_iter().filter_map(arrival));
                if next == program_due || !arrivals.is_empty() {
                    break;
                }
            }
            let is_done = arrivals.is_empty() && program.next_due().is_none_or(|(due, _)| due > until);
            if is_done && program.now() == self.world().now() {
                return;
            }
            // Advance the clock first, because the clients measure their backoffs from the time of an arrival.
            program.follow(self.world().tick(Vec::new()));
            program.follow(self.world().tick(arrivals));
            if is_done || program.has_outputs() {
                return self.apply_reports(program);
            }
        }
    }

    fn apply_reports(&mut self, program: &mut World) {
        while let reports = program.take_reports()
            && !reports.is_empty()
        {
            let result = self.timeline.input(Input::Reports(PROGRAM, reports.into()));
            self.error = self.error.take().or(result.err().map(String::from));
        }
    }

    /// The name by which actions find a client of the program. Unlike its client id, the name is unique.
    pub fn name_of_client(&mut self, program: &mut World, client: u32) -> Option<&str> {
        // The cluster may not know the client yet.
        self.apply_reports(program);
        self.world().name_of_client(PROGRAM, client)
    }

    /// A group's committed offset, or -1 if it has none. `None` while no running broker coordinates the group.
    pub fn committed_offset(&self, group: &str, topic: &str, partition: i32) -> Option<i64> {
        let world = self.world();
        let views = world.running_nodes().flat_map(|node| node.groups());
        // A coordinator that is cut off has an old state of the group.
        let newest = views
            .filter(|view| &*view.group == group)
            .max_by_key(|view| (view.generation, view.offsets.iter().map(|offset| offset.committed_at).max()))?;
        let found = newest.offsets.iter().find(|offset| &*offset.topic == topic && offset.partition == partition);
        Some(found.map_or(-1, |offset| offset.offset))
    }

    /// Encodes the run as a recording that the page can open.
    pub fn recording(&self) -> Result<Vec<u8>, RecordingError> {
        Recording::new(self.initial_state.clone(), &self.timeline).encode()
    }

    /// The records that were duplicated, lost or given up on, in the order in which they were sent.
    pub fn incidents(&self) -> Vec<Incident> {
        let Some(records) = self.world().ledger().map(|ledger| ledger.records()) else { return Vec::new() };
        let mut incidents: Vec<_> =
            records.newest_first().filter_map(|(_, entry)| Incident::of(records.stream_of(entry), entry)).collect();
        incidents.reverse();
        incidents
    }
}

fn arrival(event: Event) -> Option<(u32, Arrival)> {
    match event.kind {
        EventKind::Arrived { client, arrival, .. } => Some((client, arrival)),
        _ => None,
    }
}
