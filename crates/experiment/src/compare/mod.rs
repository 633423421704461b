//! Compares variants: plays one scenario for each, with the same seeds.
//!
//! - `variant` changes the settings of a scenario.
//! - `run` plays it once, and reads the figures from the ledger.
//! - `results` turns the runs into a table, charts and a report.

mod results;
mod run;
mod variant;

use std::fmt;

use shore_base::Duration;
use shore_history::recording::VERSION;
use shore_sim::{Action, ClientAction};
use shore_view::message::Pricing;
use shore_view::text;

pub(crate) use self::results::timeouts_note;
pub use self::results::{Cell, Figure, Results, Row};
pub use self::run::{Measure, RunResult, Series, run};
pub use self::variant::{Variant, completions};
use crate::ExperimentError;
use crate::scenario::{PRODUCERS_START, Scenario, clock, comments};

/// Each variant has a letter.
pub const LETTERS: [&str; 4] = ["A", "B", "C", "D"];
/// The choices for the runs of each variant.
pub const RUN_COUNTS: [u32; 4] = [1, 3, 5, 10];
const DEFAULT_RUNS: u32 = 3;
const MAX_END: Duration = Duration::from_mins(30);
/// The ledger follows every record of a run.
const MAX_RECORDS: u64 = 1_000_000;
/// All disks of a run are in the memory of its worker.
const MAX_DISK_BYTES: u64 = 1_000_000_000;
/// The size of a generated record in a log, without a `size`, and what a batch adds to one with a `size`.
const USUAL_RECORD_BYTES: u64 = 130;
const RECORD_OVERHEAD_BYTES: u64 = 30;

/// A scenario with its variants.
#[derive(Clone, Debug, PartialEq)]
pub struct Comparison {
    pub scenario: Scenario,
    /// As the visitor has typed them. An empty one is the set-up as it is.
    pub variants: Vec<String>,
    /// The number of runs of each variant. Run `n` has the seed `n`.
    pub runs: u32,
    /// Turns the traffic between zones into money. It does not affect the runs.
    pub pricing: Pricing,
}

/// What one run of a variant needs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cost {
    pub records: u64,
    pub disk_bytes: u64,
    /// The time on one core of a usual laptop.
    pub millis: u64,
}

impl Default for Comparison {
    fn default() -> Self {
        let variants = vec![String::new(); 2];
        Self { scenario: Scenario::default(), variants, runs: DEFAULT_RUNS, pricing: Pricing::default() }
    }
}

impl Comparison {
    /// Reads the text that `to_string` writes: a [`Scenario`] with the comments `Variant`, `Runs` and `Pricing`.
    pub fn parse(text: &str) -> Result<Self, ExperimentError> {
        let mut variants: Vec<String> = comments(text, "Variant").map(str::to_owned).collect();
        if variants.len() > LETTERS.len() {
            return Err(format!("a comparison has at most {} variants", LETTERS.len()).into());
        }
        variants.resize(variants.len().max(2), String::new());
        let runs = comments(text, "Runs").next().map_or(Some(DEFAULT_RUNS), |runs| runs.parse().ok());
        let runs = runs.filter(|runs| RUN_COUNTS.contains(runs)).ok_or("a variant has 1, 3, 5 or 10 runs")?;
        let pricing = comments(text, "Pricing").next().map_or(Some(Pricing::default()), Pricing::parse);
        let pricing = pricing.ok_or("the pricing needs the dollars per GB and a scale, as in 0.02 100")?;
        Ok(Self { scenario: Scenario::parse(text)?, variants, runs, pricing })
    }

    /// Whether the text of an example is a comparison.
    pub fn is_in(text: &str) -> bool {
        comments(text, "Variant").next().is_some()
    }

    /// The text for a link, which also names the version and the project.
    pub fn to_link_text(&self, project: &str) -> String {
        format!("# Version: {VERSION}\n# Project: {}\n{self}", project.replace(char::is_control, " "))
    }

    /// The project that the text of a link is from.
    pub fn project_in(text: &str) -> Option<&str> {
        comments(text, "Project").next().filter(|name| !name.is_empty())
    }

    /// Whether the text is from a version that plays other runs.
    pub fn is_from_other_version(text: &str) -> bool {
        comments(text, "Version").any(|version| version != VERSION.to_string())
    }

    /// The name of a variant in tables and charts.
    pub fn title(&self, variant: usize) -> &str {
        Some(self.variants[variant].trim()).filter(|text| !text.is_empty()).unwrap_or("as set up")
    }

    /// The scenario of a variant.
    pub fn scenario_of(&self, variant: usize) -> Result<Scenario, ExperimentError> {
        Variant::parse(&self.variants[variant])?.apply(&self.scenario)
    }

    /// Refuses a comparison that cannot run. Otherwise returns the cost of each variant.
    pub fn check(&self) -> Result<Vec<Cost>, ExperimentError> {
        self.check_times()?;
        let mut scenarios: Vec<Scenario> = Vec::new();
        let mut costs = Vec::new();
        for (variant, letter) in LETTERS.iter().enumerate().take(self.variants.len()) {
            let scenario = self.scenario_of(variant).map_err(|error| format!("in variant {letter}, {error}"))?;
            if let Some(same) = scenarios.iter().position(|other| *other == scenario) {
                let advice = "enter the settings that differ, such as acks=1";
                return Err(format!("the variants {} and {letter} are the same; {advice}", LETTERS[same]).into());
            }
            scenario.check_leaders()?;
            scenario.check_deployments().map_err(|error| format!("in variant {letter}, {error}"))?;
            let cost = estimate(&scenario);
            if let Some((first, ..)) = scenario.set_up.second_cluster().filter(|_| cost.records == 0) {
                let way_out = "add one there, or rewind to a time before the failover";
                return Err(format!("no simulated producer sends records in {first}; {way_out}").into());
            }
            if cost.records == 0 {
                return Err("no simulated producer sends records; add one on the stage".into());
            }
            if cost.records > MAX_RECORDS {
                let [records, limit] = [cost.records, MAX_RECORDS].map(|count| text::format_number(count as i64));
                let problem = format!("a run has {records} records, and Compare can count {limit}");
                return Err(format!("{problem}; lower the load, or end the run earlier").into());
            }
            if cost.disk_bytes > MAX_DISK_BYTES {
                let [bytes, limit] = [cost.disk_bytes, MAX_DISK_BYTES].map(text::size);
                let problem = format!("a run writes {bytes} to its replicas, and a tab holds {limit}");
                return Err(format!("{problem}; use smaller records, lower the load, or end the run earlier").into());
            }
            scenarios.push(scenario);
            costs.push(cost);
        }
        Ok(costs)
    }

    fn check_times(&self) -> Result<(), String> {
        let Scenario { steps, end, .. } = &self.scenario;
        if *end <= PRODUCERS_START || *end > MAX_END {
            return Err(format!("the end must be after {} and at most {}", clock(PRODUCERS_START), clock(MAX_END)));
        }
        match steps.iter().find(|step| !(PRODUCERS_START..*end).contains(&step.at)) {
            Some(step) => Err(format!(
                "the step at {} is not between the start of the producers and the end; change its time",
                clock(step.at)
            )),
            None => Ok(()),
        }
    }

    /// All runs as pairs of a variant and a number. The variants take turns, so that all columns fill together.
    pub fn schedule(&self) -> Vec<(usize, u32)> {
        (1..=self.runs).flat_map(|number| (0..self.variants.len()).map(move |variant| (variant, number))).collect()
    }
}

impl fmt::Display for Comparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for variant in &self.variants {
            writeln!(f, "# Variant: {variant}")?;
        }
        if self.pricing != Pricing::default() {
            writeln!(f, "# Pricing: {}", self.pricing.to_text())?;
        }
        write!(f, "# Runs: {}\n{}", self.runs, self.scenario)
    }
}

/// The factors are between the times of the release build in Chromium on a slow core and on a fast one.
fn estimate(scenario: &Scenario) -> Cost {
    let mut cost = Cost::default();
    let set_up = &scenario.set_up;
    let mut requests = 0;
    for producer in set_up.producers() {
        let rate_change = |step: &crate::scenario::Step| match step.action() {
            Action::Client(name, ClientAction::SetRate { rate }) if name == producer.name => Some((step.at, rate)),
            _ => None,
        };
        let (_, partitions, replicas) =
            set_up.topics().find(|(name, ..)| *name == producer.topic).unwrap_or(("", 1, 1));
        let mut records = 0;
        let mut since = PRODUCERS_START;
        let mut rate = producer.rate;
        for (at, next_rate) in scenario.steps.iter().filter_map(rate_change).chain([(scenario.end, rate)]) {
            let millis = at.saturating_sub(since).as_millis() as u64;
            let in_period = (rate.in_1000_seconds() * millis).div_ceil(1_000_000);
            records += in_period;
            let batches =
                millis * partitions.min(set_up.brokers as usize) as u64 / (producer.linger.as_millis() as u64 + 2);
            requests += in_period.min(batches) * (replicas as u64 + 1);
            since = at;
            rate = next_rate;
        }
        let records = records.min(producer.limit.unwrap_or(u64::MAX));
        let size = match (producer.size, producer.generator) {
            (Some(size), _) | (None, shore_sim::Generator::Noise(size)) => u64::from(size) + RECORD_OVERHEAD_BYTES,
            (None, _) => USUAL_RECORD_BYTES,
        };
        cost.records += records;
        cost.disk_bytes = cost.disk_bytes.saturating_add(records.saturating_mul(size * replicas as u64));
    }
    if set_up.second_cluster().is_some() {
        // MirrorMaker writes each record again.
        cost.records *= 2;
        cost.disk_bytes = cost.disk_bytes.saturating_mul(2);
        requests *= 2;
    }
    let clients = set_up.consumers().count() as u64 + set_up.brokers as u64;
    cost.millis =
        100 + scenario.end.as_secs() * clients / 10 + requests / 70 + cost.records / 200 + cost.disk_bytes / 400_000;
    cost
}
