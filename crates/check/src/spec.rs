//! Selects a run, and replays or shrinks it.

use std::fmt;

use shore_base::Instant;
use shore_fault_search::search::shrink;

use crate::cluster::{Cluster, FaultStep};
use crate::failover::Plan;
use crate::report::RunReport;
use crate::run::Run;

/// Everything that determines a run. It is displayed as the arguments of `cargo xtask sim`, such as `cluster 42`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunSpec {
    pub(crate) seed: u64,
    kind: RunKind,
    pub(crate) keeps_trace: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RunKind {
    SingleNode,
    Cluster,
    Pipeline,
    Registry,
    Connect,
    Failover,
}

impl RunSpec {
    /// A run with one node and many kinds of clients.
    pub fn single_node(seed: u64) -> Self {
        Self { seed, kind: RunKind::SingleNode, keeps_trace: false }
    }

    /// A run with two to five brokers.
    pub fn cluster(seed: u64) -> Self {
        Self { seed, kind: RunKind::Cluster, keeps_trace: false }
    }

    /// The same with a Kafka Streams application, whose instances have faults too.
    pub fn pipeline(seed: u64) -> Self {
        Self { seed, kind: RunKind::Pipeline, keeps_trace: false }
    }

    /// A run with several brokers and the schema registry, which has faults too.
    pub fn registry(seed: u64) -> Self {
        Self { seed, kind: RunKind::Registry, keeps_trace: false }
    }

    /// A run with several brokers and Kafka Connect, whose workers have faults too.
    pub fn connect(seed: u64) -> Self {
        Self { seed, kind: RunKind::Connect, keeps_trace: false }
    }

    /// A run with two clusters and MirrorMaker.
    pub fn failover(seed: u64) -> Self {
        Self { seed, kind: RunKind::Failover, keeps_trace: false }
    }

    /// Adds the trace and the events to the report. The run stays the same.
    pub fn with_trace(self) -> Self {
        Self { keeps_trace: true, ..self }
    }

    /// Runs until the end of the scenario, or until the first violation or panic.
    pub fn run(self) -> RunReport {
        if self.kind == RunKind::Failover {
            let (virtual_time, violation) = Plan::of_seed(self.seed).play(self.seed);
            return RunReport { violations: Vec::from_iter(violation), virtual_time, ..RunReport::empty(self) };
        }
        let scenario = self.scenario();
        let faults = scenario.plan_faults();
        Run::new(self, scenario).execute(&faults)
    }

    /// Returns the planned faults of a failing run, without those that the failure does not need. This takes dozens of
    /// runs. The script of a failover run is short, and stays whole.
    pub fn shortest_script(self) -> Vec<String> {
        if self.kind == RunKind::Failover {
            return Plan::of_seed(self.seed)
                .steps
                .iter()
                .map(|(second, action)| format!("@{second}s {action}"))
                .collect();
        }
        self.shrink_faults(self.scenario().plan_faults())
    }

    /// The hash takes time, so the larger runs compute it only on request.
    pub(crate) fn has_trace_hash(self) -> bool {
        self.keeps_trace || self.kind == RunKind::SingleNode
    }

    fn scenario(self) -> Cluster {
        match self.kind {
            RunKind::SingleNode => Cluster::with_one_node(self.seed),
            RunKind::Cluster => Cluster::new(self.seed),
            RunKind::Pipeline => Cluster::with_streams(self.seed),
            RunKind::Connect => Cluster::with_connect(self.seed),
            RunKind::Registry => Cluster::with_registry(self.seed),
            RunKind::Failover => unreachable!("a failover run has its own plan"),
        }
    }

    fn shrink_faults(self, planned: Vec<(Instant, FaultStep)>) -> Vec<String> {
        let needed = shrink(planned, |faults| !Run::new(self, self.scenario()).execute(faults).has_passed());
        needed.iter().map(|(at, fault)| format!("@{at} {fault}")).collect()
    }
}

impl fmt::Display for RunSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.kind {
            RunKind::SingleNode => write!(f, "seed {}", self.seed),
            RunKind::Cluster => write!(f, "cluster {}", self.seed),
            RunKind::Pipeline => write!(f, "pipeline {}", self.seed),
            RunKind::Connect => write!(f, "connect-run {}", self.seed),
            RunKind::Failover => write!(f, "failover-run {}", self.seed),
            RunKind::Registry => write!(f, "registry-run {}", self.seed),
        }
    }
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use super::*;

    /// With this seed and every tenth after it, the node acknowledges records before it stores them.
    const MEMORY_SEED: u64 = 8;

    fn faults_with_a_power_loss() -> Vec<(Instant, FaultStep)> {
        let lines = [(5, "slow-disk node=1 latency=5ms"), (6, "heal-disk node=1"), (10, "lose-power node=1")];
        let parse = |(seconds, line): (u64, &str)| {
            (Instant::ZERO + Duration::from_secs(seconds), FaultStep::Act(line.parse().unwrap()))
        };
        lines.map(parse).to_vec()
    }

    #[test]
    fn the_checker_notices_records_that_are_acknowledged_too_early() {
        let reports_lost_records = |seed| {
            let spec = RunSpec::single_node(seed);
            let report = Run::new(spec, spec.scenario()).execute(&faults_with_a_power_loss());
            let mut invariants = report.violations.iter().map(|violation| violation.invariant);
            invariants.any(|invariant| invariant.starts_with("6:") || invariant.starts_with("8:"))
        };
        assert!((MEMORY_SEED..1_000).step_by(10).any(reports_lost_records), "no run reported the lost records");
    }

    #[test]
    fn shrinking_removes_the_faults_that_a_failure_does_not_need() {
        let script = RunSpec::single_node(MEMORY_SEED).shrink_faults(faults_with_a_power_loss());
        assert!(matches!(&script[..], [line] if line.ends_with(" lose-power node=1")), "{script:?}");
    }
}
