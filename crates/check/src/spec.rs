//! Selects a run, and replays or shrinks it.

use std::fmt;

use shore_base::Instant;
use shore_explore::search::shrink;

use crate::cluster::Cluster;
use crate::report::RunReport;
use crate::run::{Run, Scenario};
use crate::single_node::{Settings, SingleNode};

/// Everything that determines a run. It is displayed as the arguments of `cargo xtask sim`, such as `cluster 42`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunSpec {
    pub(crate) seed: u64,
    scenario: ScenarioKind,
    pub(crate) keeps_trace: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ScenarioKind {
    SingleNode(Settings),
    Cluster,
    Pipeline,
    Registry,
    Connect,
}

impl RunSpec {
    /// A run with one node and the settings of its seed.
    pub fn single_node(seed: u64) -> Self {
        Self::with_settings(seed, Settings::of_seed(seed))
    }

    /// A run with one node and other settings, which the command line cannot replay.
    pub fn with_settings(seed: u64, settings: Settings) -> Self {
        Self { seed, scenario: ScenarioKind::SingleNode(settings), keeps_trace: false }
    }

    /// A run with two to five brokers.
    pub fn cluster(seed: u64) -> Self {
        Self { seed, scenario: ScenarioKind::Cluster, keeps_trace: false }
    }

    /// The same with a Kafka Streams application, whose instances have faults too.
    pub fn pipeline(seed: u64) -> Self {
        Self { seed, scenario: ScenarioKind::Pipeline, keeps_trace: false }
    }

    /// A run with several brokers and the schema registry, which has faults too.
    pub fn registry(seed: u64) -> Self {
        Self { seed, scenario: ScenarioKind::Registry, keeps_trace: false }
    }

    /// A run with several brokers and Kafka Connect, whose workers have faults too.
    pub fn connect(seed: u64) -> Self {
        Self { seed, scenario: ScenarioKind::Connect, keeps_trace: false }
    }

    /// Adds the trace and the events to the report. The run stays the same.
    pub fn with_trace(self) -> Self {
        Self { keeps_trace: true, ..self }
    }

    /// Runs until the end of the scenario, or until the first violation or panic.
    pub fn run(self) -> RunReport {
        match self.scenario {
            ScenarioKind::SingleNode(settings) => self.run_scenario(SingleNode::new(self.seed, settings)),
            ScenarioKind::Cluster => self.run_scenario(Cluster::new(self.seed)),
            ScenarioKind::Pipeline => self.run_scenario(Cluster::with_streams(self.seed)),
            ScenarioKind::Connect => self.run_scenario(Cluster::with_connect(self.seed)),
            ScenarioKind::Registry => self.run_scenario(Cluster::with_registry(self.seed)),
        }
    }

    /// Returns the planned faults of a failing run, without those that the failure does not need. This takes dozens of
    /// runs.
    pub fn shortest_script(self) -> Vec<String> {
        match self.scenario {
            ScenarioKind::SingleNode(settings) => self.shrink_faults(|| SingleNode::new(self.seed, settings)),
            ScenarioKind::Cluster => self.shrink_faults(|| Cluster::new(self.seed)),
            ScenarioKind::Pipeline => self.shrink_faults(|| Cluster::with_streams(self.seed)),
            ScenarioKind::Connect => self.shrink_faults(|| Cluster::with_connect(self.seed)),
            ScenarioKind::Registry => self.shrink_faults(|| Cluster::with_registry(self.seed)),
        }
    }

    pub(crate) fn replay_command(self) -> String {
        match self.scenario {
            ScenarioKind::SingleNode(settings) if settings != Settings::of_seed(self.seed) => {
                format!("RunSpec::with_settings({}, {settings:?}).run()", self.seed)
            }
            _ => format!("cargo xtask sim {self}"),
        }
    }

    fn run_scenario(self, scenario: impl Scenario) -> RunReport {
        let faults = scenario.plan_faults();
        Run::new(self, scenario).execute(&faults)
    }

    fn shrink_faults<S: Scenario>(self, new_scenario: impl Fn() -> S) -> Vec<String> {
        let planned = new_scenario().plan_faults();
        let select = |indexes: &[usize]| -> Vec<(Instant, S::Fault)> {
            let is_kept = |index: &usize| indexes.contains(index) || S::is_required(&planned[*index].1);
            (0..planned.len()).filter(is_kept).map(|index| planned[index].clone()).collect()
        };
        let fails = |indexes: &[usize]| !Run::new(self, new_scenario()).execute(&select(indexes)).has_passed();
        let needed = shrink((0..planned.len()).collect(), fails);
        let mut faults = select(&needed);
        faults.sort_by_key(|(at, _)| *at);
        faults.iter().map(|(at, fault)| format!("@{at} {fault}")).collect()
    }
}

impl fmt::Display for RunSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.scenario {
            ScenarioKind::SingleNode(_) => write!(f, "seed {}", self.seed),
            ScenarioKind::Cluster => write!(f, "cluster {}", self.seed),
            ScenarioKind::Pipeline => write!(f, "pipeline {}", self.seed),
            ScenarioKind::Connect => write!(f, "connect-run {}", self.seed),
            ScenarioKind::Registry => write!(f, "registry-run {}", self.seed),
        }
    }
}
