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

use std::collections::BTreeSet;
use std::fmt::{self, Write};

use shore_base::{Collect, Duration};
use shore_sim::settings::Unit;
use shore_sim::{Action, AdminAction, ClusterAction, GroupAction, NodeAction, Value, ZoneAction, parse_script};
use shore_view::text;

pub use self::cluster_settings::ClusterSettings;
pub use self::run_log::RunLog;
pub(crate) use self::set_up::consumers_of;
pub use self::set_up::{DISK_BYTES, SetUp, node_configs};
pub(crate) use self::step::FaultedLeaders;
pub use self::step::{Step, suggestions};
use crate::{ExperimentError, MAX_BROKERS};

/// The groups form before the producers start. Otherwise the first rebalance would cause the highest lag.
pub const PRODUCERS_START: Duration = Duration::from_secs(10);
/// When the first fault of a run happens in its scenario, unless it has MirrorMaker.
const FIRST_STEP: Duration = Duration::from_secs(20);
const MIN_STEADY: Duration = Duration::from_secs(5);
const DEFAULT_END: Duration = Duration::from_secs(90);
/// The time that a scenario from a run gives the cluster after the last step. A session times out after 45 s.
const RECOVERY_TIME: Duration = Duration::from_secs(60);

/// What each run of a comparison does.
#[derive(Clone, Debug, PartialEq)]
pub struct Scenario {
    pub set_up: SetUp,
    /// The data that each broker holds when the producers start.
    pub stored_bytes: u64,
    /// The only group whose latency, lag and rebalances count. With `None`, those of the worst group do.
    pub group: Option<String>,
    /// Sorted by time.
    pub steps: Vec<Step>,
    pub end: Duration,
}

impl Default for Scenario {
    fn default() -> Self {
        Self { set_up: SetUp::default(), stored_bytes: 0, group: None, steps: Vec::new(), end: DEFAULT_END }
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
        let stored_bytes = comments(text, "Stored").next().map_or(Ok(0), parse_size)?;
        let group = comments(text, "Group").next().map(str::to_owned);
        let mut scenario = Self { set_up, stored_bytes, group, steps: Vec::new(), end };
        for line in comments(text, "Step") {
            let (at, action) = line.split_once(' ').unwrap_or((line, ""));
            let step = Duration::parse(at).map_err(String::from).and_then(|at| Ok(Step::new(at, action)?));
            scenario.insert(step.map_err(|error| format!("in the step \"{line}\", {error}"))?);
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

    /// The end of the period with the usual load, in whole seconds. Projections use that period, because over a month an
    /// outage would look like a saving, and a burst like the rule. If the steps begin at once, it ends with the first fault.
    pub(crate) fn steady_until(&self) -> Duration {
        let is_disturbance =
            |step: &&Step| step.at >= PRODUCERS_START + MIN_STEADY || step.fails_broker() || step.fails_over();
        let until = self.steps.iter().find(is_disturbance).map_or(self.end, |step| step.at);
        Duration::from_secs(until.as_secs()).max(PRODUCERS_START + Duration::from_secs(1))
    }

    /// The groups of the simulated clients, also of those that steps add.
    pub fn group_names(&self) -> BTreeSet<String> {
        let of_set_up = self.set_up.clusters().flat_map(|cluster| cluster.actions.iter().cloned());
        let group_of = |action: Action| match action {
            Action::Add(client) => client.group().map(str::to_owned),
            Action::Group(GroupAction::Set { settings, .. }) => Some(settings.group),
            _ => None,
        };
        of_set_up.chain(self.steps.iter().map(Step::action)).filter_map(group_of).collect_set()
    }

    /// From the start of the producers to the end.
    pub fn measured_seconds(&self) -> u64 {
        self.end.saturating_sub(PRODUCERS_START).as_secs()
    }

    /// Whether the scenario is about the data on the disks.
    pub(crate) fn moves_data(&self) -> bool {
        let moves_data = |step: &Step| {
            matches!(
                step.action(),
                Action::Node(_, NodeAction::ReplaceDisk)
                    | Action::Cluster(ClusterAction::AddBroker { .. })
                    | Action::Admin(AdminAction::Reassign { .. } | AdminAction::SpreadPartitions)
            )
        };
        self.stored_bytes > 0 || self.steps.iter().any(moves_data)
    }

    pub(crate) fn check_times(&self, max_end: Duration) -> Result<(), String> {
        if self.end <= PRODUCERS_START || self.end > max_end || self.end.subsec_nanos() > 0 {
            let [min, max] = [PRODUCERS_START, max_end].map(clock);
            return Err(format!("the end must be a whole second after {min}, and at most {max}"));
        }
        match self.steps.iter().find(|step| !(PRODUCERS_START..self.end).contains(&step.at)) {
            Some(step) => Err(format!(
                "the step at {} is not between the start of the producers and the end; change its time",
                clock(step.at)
            )),
            None => Ok(()),
        }
    }

    /// Refuses a deployment or a burst that the end would cut short. Only a run shows how long a rolling restart takes.
    pub(crate) fn check_deployments(&self) -> Result<(), String> {
        let deployments = self.steps.iter().filter(|step| matches!(step.action(), Action::Group(_)));
        match deployments.map(|step| (step.at, step.end(&self.set_up))).find(|(_, end)| *end > self.end) {
            Some((at, end)) => Err(format!("the step at {} lasts until {}; move the end", clock(at), clock(end))),
            None => Ok(()),
        }
    }

    /// Refuses an unknown group, and a step that names an unknown zone or partition. Only a run shows what other steps create.
    pub(crate) fn check_names(&self) -> Result<(), String> {
        if let Some(group) = self.group.as_ref().filter(|group| !self.group_names().contains(*group)) {
            return Err(format!("the figures are for the group {group}, which the set-up lacks; choose another"));
        }
        let creates_names = |step: &&Step| {
            matches!(step.action(), Action::Admin(_) | Action::Zone(ZoneAction::Set { .. }))
                || step.text().contains("rack")
        };
        for step in self.steps.iter().take_while(|step| !creates_names(step)) {
            let Some(cluster) = self.set_up.cluster_of(&step.addressed_action()) else { continue };
            let has_mirror_maker = self.set_up.mirror_properties().is_some();
            if let Some(zone) = step.action().fields().get("zone").filter(|zone| !cluster.zones().contains(&&***zone)) {
                return Err(format!("the step at {} names {zone}, which is not a zone", clock(step.at)));
            }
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
        self.steps.iter().any(Step::fails_over)
    }

    /// The time and the description of the start.
    pub fn describe_start(&self) -> (String, String) {
        let mut about = "The producers start".to_owned();
        if self.stored_bytes > 0 {
            about += &format!(", and each broker holds {}", text::size(self.stored_bytes));
        }
        (clock(PRODUCERS_START), about)
    }

    /// The time and the description of each step.
    pub fn describe_steps(&self) -> Vec<(String, String)> {
        self.steps.iter().map(|step| (clock(step.at), step.describe())).collect()
    }
}

impl fmt::Display for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "# Brokers: {}", self.set_up.brokers)?;
        if let Some(group) = &self.group {
            writeln!(f, "# Group: {group}")?;
        }
        if self.stored_bytes > 0 {
            writeln!(f, "# Stored: {}", self.stored_bytes)?;
        }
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

/// Reads a number of bytes, or a size such as `200 MB`.
pub fn parse_size(text: &str) -> Result<u64, ExperimentError> {
    let bytes = Unit::Bytes.convert(text).ok().and_then(|bytes| bytes.parse().ok()).filter(|bytes| *bytes < 1 << 48);
    bytes.ok_or_else(|| format!("\"{text}\" is not a size such as 200 MB").into())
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
