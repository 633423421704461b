//! A scenario: a set-up, and timed faults and changes of load.
//!
//! Its text is a script with the set-up. Comments have the rest, so the same text also starts a plain cluster:
//!
//! ```text
//! # Brokers: 3
//! # Step: 20s isolate of=leader:orders-0
//! # End: 90s
//! shore-script 1
//! create-topic name=orders partitions=6
//! ```

mod cluster_settings;
mod run_log;
mod set_up;
mod step;

use std::fmt::{self, Write};

use shore_base::Duration;
use shore_sim::{Action, ClusterAction, Value, parse_script};

pub use self::cluster_settings::ClusterSettings;
pub use self::run_log::RunLog;
pub use self::set_up::{DISK_BYTES, SetUp, node_configs};
pub use self::step::{FaultedLeaders, Step, suggestions};
use crate::{ExperimentError, MAX_BROKERS};

/// The groups form before the producers start. Otherwise the first rebalance would cause the highest lag.
pub const PRODUCERS_START: Duration = Duration::from_secs(10);
/// When the first fault of a run happens in its scenario, unless it has MirrorMaker.
const FIRST_STEP: Duration = Duration::from_secs(20);
const DEFAULT_END: Duration = Duration::from_secs(90);
/// The time that a scenario from a run gives the cluster after the last step. A session times out after 45 s.
const RECOVERY_TIME: Duration = Duration::from_secs(60);

/// What each run of a comparison does.
#[derive(Clone, Debug, PartialEq)]
pub struct Scenario {
    pub set_up: SetUp,
    /// Sorted by time.
    pub steps: Vec<Step>,
    pub end: Duration,
}

impl Default for Scenario {
    fn default() -> Self {
        Self { set_up: SetUp::default(), steps: Vec::new(), end: DEFAULT_END }
    }
}

impl Scenario {
    /// Reads the text that `to_string` writes.
    pub fn parse(text: &str) -> Result<Self, ExperimentError> {
        let script = parse_script(text).map_err(|error| format!("in its set-up, {error}"))?;
        let brokers = comments(text, "Brokers").next().map_or(Ok(SetUp::default().brokers), i32::parse);
        let brokers = brokers.ok().filter(|count| (1..=MAX_BROKERS).contains(count));
        let brokers = brokers.ok_or_else(|| format!("a tab runs 1 to {MAX_BROKERS} brokers"))?;
        let end = comments(text, "End").next().map_or(Ok(DEFAULT_END), Duration::parse).map_err(String::from)?;
        let set_up = SetUp::of_actions(brokers, script.into_iter().map(|line| line.addressed).collect())?;
        let set_up = SetUp { has_one_controller: text.contains(shore_view::capture::share::ONE_CONTROLLER), ..set_up };
        let mut scenario = Self { set_up, steps: Vec::new(), end };
        for line in comments(text, "Step") {
            let (at, action) = line.split_once(' ').unwrap_or((line, ""));
            scenario.insert(Step::new(Duration::parse(at).map_err(String::from)?, action)?);
        }
        Ok(scenario)
    }

    /// Adds a step after all that are not later.
    pub fn insert(&mut self, step: Step) {
        let index = self.steps.partition_point(|other| other.at <= step.at);
        self.steps.insert(index, step);
    }

    /// The scenario for a run with these steps and this end. The bursts of its producers become steps, and the first
    /// step moves to [`SetUp::first_step_at`].
    pub fn of_run(mut self) -> Self {
        for step in self.set_up.take_bursts() {
            self.insert(step);
        }
        let start = self.set_up.first_step_at();
        let first = self.steps.first().map_or(start, |step| step.at);
        for step in &mut self.steps {
            let tenths = (step.at - first).as_millis() as u64 / 100;
            step.at = start + Duration::from_millis(tenths * 100);
        }
        self.end = DEFAULT_END;
        self.end_after_steps(RECOVERY_TIME);
        self
    }

    /// Moves the end, if it leaves less than this time after the steps.
    pub fn end_after_steps(&mut self, rest: Duration) {
        let ends = self.steps.iter().map(|step| step.end(&self.set_up).saturating_add(rest));
        let seconds = ends.max().unwrap_or_default().as_secs().min(u32::MAX.into());
        self.end = self.end.max(Duration::from_secs(seconds.next_multiple_of(10)));
    }

    /// Refuses a deployment that the end would cut short. Only a run shows how long a rolling restart takes.
    pub(crate) fn check_deployments(&self) -> Result<(), String> {
        let deployments = self.steps.iter().filter(|step| matches!(step.action(), Action::Group(_)));
        match deployments.map(|step| (step.at, step.end(&self.set_up))).find(|(_, end)| *end > self.end) {
            Some((at, end)) => Err(format!("the step at {} lasts until {}; move the end", clock(at), clock(end))),
            None => Ok(()),
        }
    }

    /// Refuses a step that names the leader of an unknown partition. Only a run shows what other steps create.
    pub(crate) fn check_leaders(&self) -> Result<(), String> {
        for step in self.steps.iter().take_while(|step| !matches!(step.action(), Action::Admin(_))) {
            let Some(cluster) = self.set_up.cluster_of(&step.addressed_action()) else { continue };
            let has_mirror_maker = self.set_up.mirror_properties().is_some();
            for name in step.leaders() {
                let (topic, index) = step::split_partition(name).unwrap_or_default();
                let partitions = cluster.topics().find(|(known, ..)| *known == topic).map(|(_, count, _)| count);
                // MirrorMaker creates topics while the scenario runs.
                if !partitions.map_or(has_mirror_maker, |count| index < count) {
                    return Err(format!("the step at {} names {name}, which is not a partition", clock(step.at)));
                }
            }
        }
        Ok(())
    }

    /// Whether a step moves the clients to the other cluster.
    pub fn has_failover(&self) -> bool {
        self.steps.iter().any(|step| matches!(step.action(), Action::Cluster(ClusterAction::FailOver { .. })))
    }

    /// The time and the description of each step.
    pub fn describe_steps(&self) -> Vec<(String, String)> {
        self.steps.iter().map(|step| (clock(step.at), step.describe())).collect()
    }
}

impl fmt::Display for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "# Brokers: {}", self.set_up.brokers)?;
        for step in &self.steps {
            writeln!(f, "# Step: {} {}", step.at.text(), step.text())?;
        }
        writeln!(f, "# End: {}", self.end.text())?;
        f.write_str(&self.set_up.script())
    }
}

/// The values of the lines such as `# End: 90s`.
pub(crate) fn comments<'a>(text: &'a str, name: &'a str) -> impl Iterator<Item = &'a str> {
    text.lines().filter_map(move |line| Some(line.strip_prefix("# ")?.strip_prefix(name)?.strip_prefix(':')?.trim()))
}

/// A time such as `0:20` or `1:05.5`.
pub fn clock(at: Duration) -> String {
    let mut text = format!("{}:{:02}", at.as_secs() / 60, at.as_secs() % 60);
    if at.subsec_millis() >= 100 {
        let _ = write!(text, ".{}", at.subsec_millis() / 100);
    }
    text
}

/// Reads a time such as `1:05.5`, or a number of seconds.
pub fn parse_clock(text: &str) -> Option<Duration> {
    let (minutes, seconds) = text.trim().split_once(':').unwrap_or(("0", text.trim()));
    let (seconds, tenths) = seconds.split_once('.').unwrap_or((seconds, "0"));
    let number = |text: &str| text.parse::<u32>().ok().map(u64::from);
    let tenths = number(tenths).filter(|_| tenths.len() == 1)?;
    Some(Duration::from_millis((number(minutes)? * 60 + number(seconds)?) * 1_000 + tenths * 100))
}
