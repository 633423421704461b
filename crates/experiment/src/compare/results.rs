//! Turns the runs of a comparison into a table, charts and a report.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_base::{Duration, SmallSort};
use shore_broker::{broker_config_default, default_configs};
use shore_sim::{Action, ClientSpec, ClusterAction, LinkAction, NodeAction, SecurityAction, ZoneAction};
use shore_view::message::{LEFT_OUT, Pricing};
use shore_view::text;

use super::{Comparison, LETTERS, Measure, RunResult};
use crate::import::TAB_RETENTION;
use crate::report::{Line, MODEL, Plot, Report};
use crate::scenario::{PRODUCERS_START, Scenario, SetUp, clock};

/// A healthy cluster acknowledges a record within this time, also with a usual `linger.ms`.
const USUAL_WRITE_MICROS: u64 = 250_000;
/// A run always ends with some records on their way. An older one is stuck, or in a backlog.
const USUAL_WAIT_MICROS: u64 = 1_000_000;
const FAILOVER_NOTES: [&str; 2] = [
    "Records that were never copied count as lost, also in topics that MirrorMaker leaves out.",
    "MirrorMaker translates offsets at intervals, so the time of the failure decides how many records are handled twice. \
     All runs have the same times, so move the steps to find the worst case.",
];

/// The runs of a comparison that have finished.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Results {
    pub runs: Vec<Rc<RunResult>>,
}

/// One measure, with a cell for each variant. A variant without a finished run has none.
pub struct Row {
    pub measure: Measure,
    pub cells: Vec<Option<Cell>>,
}

/// The values of one variant.
pub struct Cell {
    pub median: Figure,
    /// The lowest and the highest value, if they read differently.
    pub range: Option<(Figure, Figure)>,
}

/// A value, and the run that it is from.
pub struct Figure {
    pub text: String,
    /// The value is 0, or too small to matter.
    pub is_none: bool,
    pub run: Rc<RunResult>,
}

impl Results {
    /// Whether stored results can be those of this comparison.
    pub fn belong_to(&self, comparison: &Comparison) -> bool {
        self.runs.iter().all(|run| run.variant < comparison.variants.len() && run.figures.len() <= Measure::ALL.len())
    }

    /// The runs of a variant, sorted by a figure.
    fn sorted(&self, variant: usize, measure: Measure) -> Vec<&Rc<RunResult>> {
        let mut runs: Vec<_> = self.runs.iter().filter(|run| run.variant == variant).collect();
        runs.small_sort_by_key(|run| (run.figure(measure), run.number));
        runs
    }

    /// With an even number of runs, it is the lower of the two in the middle, so that each figure has a run.
    pub fn median(&self, variant: usize, measure: Measure) -> Option<&Rc<RunResult>> {
        let runs = self.sorted(variant, measure);
        runs.get(runs.len().saturating_sub(1) / 2).copied()
    }

    /// The rows of the table.
    pub fn table(&self, variants: usize, pricing: Pricing) -> Vec<Row> {
        let cell = |variant: usize, measure: Measure| {
            let runs = self.sorted(variant, measure);
            // In a range, a time is always a number.
            let hides_pause = measure == Measure::WritePause && runs.last()?.figure(measure) < USUAL_WRITE_MICROS;
            let lowest = figure(runs.first()?, measure, hides_pause, pricing);
            let highest = figure(runs.last()?, measure, hides_pause, pricing);
            let range = (lowest.text != highest.text).then_some((lowest, highest));
            Some(Cell { median: figure(self.median(variant, measure)?, measure, hides_pause, pricing), range })
        };
        let row = |measure| Row { measure, cells: (0..variants).map(|variant| cell(variant, measure)).collect() };
        Measure::ALL.into_iter().filter(|measure| self.has_row(*measure)).map(row).collect()
    }

    /// Some rows appear only if the other figures would mislead without them.
    fn has_row(&self, measure: Measure) -> bool {
        let values = || self.runs.iter().map(|run| run.figure(measure));
        match measure {
            Measure::LostUnacknowledged
            | Measure::Failed
            | Measure::Duplicated
            | Measure::DeletedUnread
            | Measure::ZoneRate => values().any(|value| value > 0),
            // The latency counts only the records that have arrived.
            Measure::FinalLag | Measure::FinalWait => {
                self.runs.iter().any(|run| run.figure(Measure::FinalWait) > USUAL_WAIT_MICROS)
            }
            // A producer with a full buffer sends fewer records.
            Measure::Sent => values().max().unwrap_or(0) * 98 > values().min().unwrap_or(0) * 100,
            _ => true,
        }
    }

    /// The titles of all charts.
    pub fn chart_titles(&self) -> Vec<&str> {
        self.runs.iter().take(1).flat_map(|run| &run.series).map(|series| series.title.as_str()).collect()
    }

    /// The two charts in which the variants most likely differ.
    pub fn default_charts(&self) -> [usize; 2] {
        let Some(first) = self.runs.first() else { return [0, 1] };
        let varies = |measure: Measure, factor: u64| {
            let values = || self.runs.iter().map(move |run| run.figure(measure));
            values().max().unwrap_or(0) * 10 > values().min().unwrap_or(0) * factor
        };
        let has_lag = self.runs.iter().any(|run| run.figure(Measure::HighestLag) > 100);
        let wanted = [
            (Measure::Lost, varies(Measure::Lost, 0)),
            (Measure::ZoneRate, varies(Measure::ZoneRate, 11)),
            (Measure::NetworkBytes, varies(Measure::NetworkBytes, 15)),
            (Measure::HighestLag, has_lag),
            (Measure::Latency, varies(Measure::Latency, 0)),
            (Measure::WritePause, true),
            (Measure::NetworkBytes, true),
        ];
        // With several groups, the lag of the one that is furthest behind.
        let peak =
            |index: &usize| first.series[*index].points.iter().flatten().fold(0.0_f32, |max, it| max.max(*it)) as u64;
        let find = |measure| {
            let is_match = |index: &usize| {
                let series = &first.series[*index];
                series.measure == measure && (measure != Measure::HighestLag || series.title.starts_with("Lag"))
            };
            (0..first.series.len()).filter(is_match).max_by_key(peak)
        };
        let mut found = wanted.into_iter().filter(|(_, is_wanted)| *is_wanted).filter_map(|(measure, _)| find(measure));
        [found.next().unwrap_or(0), found.next().unwrap_or(1)]
    }

    /// A chart with the median run of each variant as a line, and the range of its runs as a band.
    pub fn plot(&self, comparison: &Comparison, chart: usize) -> Option<Plot> {
        let first = self.runs.first()?;
        let series = first.series.get(chart)?;
        let line = |variant: usize| {
            let points = self.median(variant, series.measure)?.series.get(chart)?.points.clone();
            let runs = self.sorted(variant, series.measure);
            let range_at = |index: usize| {
                let values = runs.iter().filter_map(|run| *run.series.get(chart)?.points.get(index)?);
                values.map(|value| (value, value)).reduce(|one, other| (one.0.min(other.0), one.1.max(other.1)))
            };
            let band = (0..points.len()).map(range_at).collect();
            Some(Line { label: LETTERS[variant].to_owned(), style: variant, points, band })
        };
        let steps = &comparison.scenario.steps;
        Some(Plot {
            title: series.title.clone(),
            subtitle: series.subtitle.clone(),
            unit: series.unit,
            first_second: 0,
            seconds_per_point: first.seconds_per_point,
            marks: steps.iter().map(|step| (step.at, step.describe())).collect(),
            lines: (0..comparison.variants.len()).filter_map(line).collect(),
        })
    }

    /// The run of each line of [`Self::plot`].
    pub fn runs_of_lines(&self, comparison: &Comparison, chart: usize) -> impl Iterator<Item = &Rc<RunResult>> {
        let series = self.runs.first().and_then(|run| run.series.get(chart));
        let medians = (0..comparison.variants.len()).filter_map(move |variant| self.median(variant, series?.measure));
        medians.filter(move |run| chart < run.series.len())
    }

    /// What the figures are, such as "Median and range of 3 runs".
    pub fn caption(&self, comparison: &Comparison) -> String {
        let total = comparison.schedule().len();
        match comparison.runs {
            _ if self.runs.len() < total => format!("Incomplete: {} of {total} runs", self.runs.len()),
            1 => "One run of each variant".to_owned(),
            runs => format!("Median and range of {runs} runs"),
        }
    }

    /// `None` if the table has no costs.
    pub fn cost_note(&self, pricing: Pricing) -> Option<String> {
        self.has_row(Measure::ZoneRate).then(|| pricing.assumptions())
    }

    /// The results for a design document.
    pub fn report(&self, comparison: &Comparison, title: &str, charts: [usize; 2]) -> Report {
        let pricing = comparison.pricing;
        let variants = comparison.variants.len();
        let heads = (0..variants).map(|variant| format!("{}: {}", LETTERS[variant], comparison.title(variant)));
        let mut table = vec![[self.caption(comparison)].into_iter().chain(heads).collect()];
        for Row { measure, cells } in self.table(variants, pricing) {
            let text = |cell: Option<Cell>| match cell {
                Some(Cell { median, range: Some((low, high)) }) => {
                    format!("{} ({} to {})", median.text, low.text, high.text)
                }
                Some(Cell { median, range: None }) => median.text,
                None => "no run".to_owned(),
            };
            table.push([measure.label().to_owned()].into_iter().chain(cells.into_iter().map(text)).collect());
        }
        let scenario = &comparison.scenario;
        let mut steps = vec![(clock(PRODUCERS_START), "The producers start".to_owned())];
        steps.extend(scenario.describe_steps());
        steps.push((clock(scenario.end), "End".to_owned()));
        let mut notes = vec![MODEL.to_owned()];
        notes.extend(comparison.notes());
        notes.extend(self.cost_note(pricing));
        Report {
            title: title.to_owned(),
            set_up: scenario.set_up.describe(),
            steps,
            table,
            plots: charts.into_iter().filter_map(|chart| self.plot(comparison, chart)).collect(),
            notes,
        }
    }
}

fn figure(run: &Rc<RunResult>, measure: Measure, hides_pause: bool, pricing: Pricing) -> Figure {
    let value = run.figure(measure);
    let is_none = value == 0 || hides_pause;
    let wait = run.figure(Measure::FinalWait);
    let is_lower_bound = wait > USUAL_WAIT_MICROS && (measure == Measure::HighestLatency || wait >= value);
    // A pause that lasts until the end is as old as the record that waits for it.
    let is_unfinished = wait > USUAL_WAIT_MICROS && wait.abs_diff(value) < USUAL_WRITE_MICROS;
    let text = match measure {
        Measure::WritePause | Measure::FinalWait if is_none => "none".to_owned(),
        Measure::WritePause if is_unfinished => format!("≥ {}", text::duration(value)),
        Measure::Latency | Measure::HighestLatency if is_none => "nothing read".to_owned(),
        Measure::Latency | Measure::HighestLatency if is_lower_bound => format!("≥ {}", text::duration(value)),
        Measure::WritePause | Measure::Latency | Measure::HighestLatency | Measure::FinalWait => text::duration(value),
        Measure::NetworkBytes => text::size(value),
        Measure::ZoneRate => {
            let scaled = text::size((value as f64 * pricing.scale) as u64);
            format!("{scaled}/s, {} a month", pricing.monthly_cost(value as f64))
        }
        _ => text::format_number(value as i64),
    };
    Figure { text, is_none, run: run.clone() }
}

impl Comparison {
    /// What a reader must know to trust the results.
    pub fn notes(&self) -> Vec<String> {
        let set_ups: Vec<SetUp> =
            (0..self.variants.len()).filter_map(|it| Some(self.scenario_of(it).ok()?.set_up)).collect();
        let by_variant: Vec<Vec<String>> = set_ups.iter().map(SetUp::unusual_timeouts).collect();
        let mut timeouts: Vec<String> = Vec::new();
        for timeout in by_variant.iter().flatten() {
            let letters = LETTERS.iter().zip(&by_variant).filter(|(_, own)| own.contains(timeout));
            let letters: Vec<&str> = letters.map(|(letter, _)| *letter).collect();
            let is_common = letters.len() == by_variant.len();
            let text = if is_common { timeout.clone() } else { format!("{timeout} in {}", letters.join(" and ")) };
            if !timeouts.contains(&text) {
                timeouts.push(text);
            }
        }
        let mut notes = vec![timeouts_note(&timeouts)];
        notes.extend(self.scenario.set_up.mirror_maker_note());
        if set_ups.iter().flat_map(SetUp::producers).any(|spec| spec.compression != shore_sim::Codec::None) {
            notes.push("The records are generated, so your own will compress differently.".to_owned());
        }
        if self.scenario.steps.iter().any(|step| fails_broker(&step.action())) {
            notes.push("Kafka can need a few seconds longer to replace a leader.".to_owned());
        }
        if self.scenario.has_failover() {
            notes.extend(FAILOVER_NOTES.map(str::to_owned));
        }
        if self.scenario.first_outage().is_some() && self.scenario.set_up.racks().len() > 1 {
            notes.push("The traffic between zones is that before the first failure.".to_owned());
        }
        notes.push(LEFT_OUT.to_owned());
        notes
    }
}

impl Scenario {
    /// When the first broker, zone or cluster fails.
    pub(super) fn first_outage(&self) -> Option<Duration> {
        let outages = self.steps.iter().filter(|step| fails_broker(&step.action()) || fails_over(&step.action()));
        outages.map(|step| step.at).min()
    }
}

fn fails_broker(action: &Action) -> bool {
    matches!(action, Action::Node(_, NodeAction::Kill | NodeAction::LosePower))
        || matches!(action, Action::Link(LinkAction::Isolate { .. }))
        || matches!(action, Action::Zone(ZoneAction::Kill { .. } | ZoneAction::Isolate { .. }))
}

fn fails_over(action: &Action) -> bool {
    matches!(action, Action::Cluster(ClusterAction::FailOver { .. }))
}

/// The sentence that lists the results of [`SetUp::unusual_timeouts`].
pub(crate) fn timeouts_note(timeouts: &[String]) -> String {
    format!("Timeouts that are not Kafka's defaults: {}.", timeouts.join(", "))
}

impl SetUp {
    /// Each timeout that differs from Apache Kafka's default, as `name=value`.
    pub(crate) fn unusual_timeouts(&self) -> Vec<String> {
        let mut found = Vec::new();
        for cluster in self.clusters() {
            let producers = cluster.producers().cloned().map(ClientSpec::from);
            for client in producers.chain(cluster.consumers().map(ClientSpec::from)) {
                for config in client.configs().filter(|config| config.is_stated && config.name.ends_with(".ms")) {
                    let text = format!("{}={}", config.name, config.value);
                    if !found.contains(&text) {
                        found.push(text);
                    }
                }
            }
        }
        let mut configs = default_configs(self.brokers as usize);
        if let Some(Action::Security(SecurityAction::ConfigureNodes { config })) = self.actions.first() {
            configs.extend(config.clone());
        }
        configs.extend(self.dynamic_configs().map(|(_, name, value)| (name.clone(), value.clone())));
        for (name, value) in configs {
            let is_timeout = (name.ends_with(".ms") || name.ends_with(".seconds")) && !TAB_RETENTION.contains(&&*name);
            if is_timeout && broker_config_default(&name) != Some(&value) {
                found.push(format!("{name}={value}"));
            }
        }
        found
    }
}
