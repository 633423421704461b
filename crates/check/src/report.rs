//! The result of a run.

use std::fmt;

use shore_base::Instant;
use shore_sim::Event;

use crate::checker::{ReadRecords, Violation};
use crate::counts::Counts;
use crate::spec::RunSpec;

const MAX_PRINTED_VIOLATIONS: usize = 10;

/// What happened in a run. It is displayed as a summary, with the command that replays a failure.
#[derive(Clone, Debug)]
pub struct RunReport {
    /// Reproduces this run.
    pub spec: RunSpec,
    /// The first violation, and others from the same simulation step.
    pub violations: Vec<Violation>,
    /// Runs with the same hash are identical. A cluster run has a hash only with [`RunSpec::with_trace`].
    pub trace_hash: Option<u64>,
    /// When the run ended.
    pub virtual_time: Instant,
    /// How many events the checker has seen.
    pub event_count: u64,
    /// The store calls of all nodes.
    pub disk_calls: u64,
    /// How much work the clients did, and which faults occurred.
    pub counts: Counts,
    /// All records that were in the logs at the end, as a consumer with `read_uncommitted` read them.
    pub all_records: ReadRecords,
    /// The same for a consumer with `read_committed`.
    pub committed_records: ReadRecords,
    /// The setup, crashes, elections and the lines that the nodes have logged.
    pub log: Vec<String>,
    /// The lines from which `trace_hash` is computed. Empty without [`RunSpec::with_trace`].
    pub trace: Vec<String>,
    /// Empty without [`RunSpec::with_trace`].
    pub events: Vec<Event>,
}

impl RunReport {
    pub(crate) fn empty(spec: RunSpec) -> Self {
        Self {
            spec,
            violations: Vec::new(),
            trace_hash: None,
            virtual_time: Instant::ZERO,
            event_count: 0,
            disk_calls: 0,
            counts: Counts::default(),
            all_records: ReadRecords::default(),
            committed_records: ReadRecords::default(),
            log: Vec::new(),
            trace: Vec::new(),
            events: Vec::new(),
        }
    }

    /// Whether all invariants held and nothing panicked.
    pub fn has_passed(&self) -> bool {
        self.violations.is_empty()
    }
}

impl fmt::Display for RunReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { spec, virtual_time, event_count, disk_calls, counts, .. } = self;
        let mut violations = self.violations.iter().take(MAX_PRINTED_VIOLATIONS);
        match violations.next() {
            Some(first) => write!(f, "{spec} failed {first}; replay it with: cargo xtask sim {spec}")?,
            None => write!(f, "{spec} passed")?,
        }
        for violation in violations {
            write!(f, "\n  then {violation}")?;
        }
        write!(f, "\n  {virtual_time} of virtual time, {event_count} events, {disk_calls} disk calls")?;
        if let Some(hash) = self.trace_hash {
            write!(f, ", trace hash {hash:016x}")?;
        }
        write!(f, "; {counts}")
    }
}
