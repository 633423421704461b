//! The charts of a comparison: figures over time, or in a search over the values of its setting.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_base::Duration;
use shore_ledger::Traffic;
use shore_view::message::ChartUnit;

use super::figures::{sum, worst_latency};
use super::tracker::{Second, Tracker};
use super::{Comparison, LETTERS, Measure, Results, RunResult};
use crate::report::{Line, Plot};
use crate::scenario::{PRODUCERS_START, Scenario};

const MAX_POINTS: u64 = 240;
/// The records in flight can cause a lag up to this, which is not worth a chart.
const USUAL_LAG: u64 = 100;

/// A figure over time, from the start of the producers.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Series {
    pub title: String,
    pub subtitle: String,
    pub unit: ChartUnit,
    /// A chart draws the run that has the median of this figure.
    pub measure: Measure,
    pub points: Vec<Option<f32>>,
}

fn seconds_per_point(scenario: &Scenario) -> u64 {
    scenario.end.as_secs().div_ceil(MAX_POINTS).max(1)
}

/// `traffic` has one entry for each second.
pub(super) fn series(scenario: &Scenario, tracker: &Tracker, traffic: &[Traffic]) -> Vec<Series> {
    use ChartUnit::{Bytes, Count, Millis};
    type Point<'a> = (&'a [Second], Traffic);
    let seconds = &tracker.seconds;
    let step = seconds_per_point(scenario) as usize;
    let points: Vec<Point> = seconds.chunks(step).zip(traffic.chunks(step).map(sum)).collect();
    let mut all = Vec::new();
    let mut add = |title: &str, subtitle: &str, unit, measure, value: &dyn Fn(&Point) -> Option<f32>| {
        let [title, subtitle] = [title, subtitle].map(str::to_owned);
        all.push(Series { title, subtitle, unit, measure, points: points.iter().map(value).collect() });
    };
    let per_second = |seconds: &[Second], count: u64| Some(count as f32 / seconds.len() as f32);
    let millis = |time: Option<Duration>| Some(time?.as_secs_f32() * 1_000.0);

    let total = "Records, in total";
    add(Measure::Lost.label(), total, Count, Measure::Lost, &|(it, _)| Some(it.last()?.lost as f32));
    let twice = Measure::HandledTwice;
    add(twice.label(), total, Count, twice, &|(it, _)| Some(it.last()?.handled_twice as f32));
    for name in tracker.groups.keys() {
        let lag = |(_, it): &Point| Some(it.lags.iter().find(|(group, _)| **group == **name)?.1 as f32);
        add(&format!("Lag of {name}"), "Records", Count, Measure::HighestLag, &lag);
    }
    add(Measure::Latency.label(), "Of the records that arrived", Millis, Measure::Latency, &|(_, it)| {
        millis(worst_latency(it, 99))
    });
    let produce = Measure::ProduceLatency;
    add(produce.label(), "Of acknowledged records", Millis, produce, &|(_, it)| {
        millis(it.produce_latency.percentile(99))
    });
    let written = if scenario.set_up.second.is_some() { "Per second, with the copies" } else { "Per second" };
    add("Records written", written, Count, Measure::WritePause, &|(at, it)| per_second(at, it.written));
    add("Records handled", "Per second", Count, Measure::FinalLag, &|(at, it)| per_second(at, it.handled));
    let not_read = |(it, _): &Point| Some(it.iter().map(|it| it.not_read).sum::<f32>() / it.len() as f32);
    add("Partitions not read", "Of all groups", Count, Measure::NotRead, &not_read);
    let under_replicated = |(it, _): &Point| Some(it.iter().map(|it| it.under_replicated).max()? as f32);
    add("Under-replicated partitions", "Without internal topics", Count, Measure::Recovery, &under_replicated);
    let network = Measure::NetworkBytes;
    add(network.label(), "Per second", Bytes, network, &|(at, it)| per_second(at, it.network_bytes));
    if scenario.set_up.racks().len() > 1 {
        let rate = |(at, it): &Point| per_second(at, it.zone_bytes(None));
        add(Measure::ZoneRate.label(), "Per second, not scaled", Bytes, Measure::ZoneRate, &rate);
    }
    for broker in 0..seconds.last().map_or(0, |last| last.disk_bytes.len()) {
        let bytes = |(it, _): &Point| Some(*it.last()?.disk_bytes.get(broker)? as f32);
        add(&format!("Disk of broker {}", broker + 1), "Not scaled", Bytes, Measure::FullestDisk, &bytes);
    }
    all
}

impl Results {
    /// The titles of all charts.
    pub fn chart_titles(&self, comparison: &Comparison) -> Vec<String> {
        if comparison.search.is_some() {
            return self.measures(comparison).into_iter().map(|measure| measure.label().to_owned()).collect();
        }
        // Variants can differ in their brokers.
        let most = self.runs.iter().max_by_key(|run| run.series.len());
        most.iter().flat_map(|run| &run.series).map(|series| series.title.clone()).collect()
    }

    /// The titles of the two charts that most likely explain the table.
    pub fn default_charts(&self, comparison: &Comparison) -> Vec<String> {
        let mut titles: Vec<String> = Vec::new();
        for measure in self.telling_measures(comparison) {
            let title = match comparison.search {
                Some(_) => Some(measure.label()),
                None => self.fullest_series(measure).map(|series| series.title.as_str()),
            };
            if let Some(title) = title.filter(|title| !titles.iter().any(|known| known == title)) {
                titles.push(title.to_owned());
            }
        }
        titles.truncate(2);
        titles
    }

    /// The most telling one is first.
    fn telling_measures(&self, comparison: &Comparison) -> Vec<Measure> {
        let highest = |measure| self.runs.iter().map(|run| run.figure(measure).value).max().unwrap_or(0);
        let rows = self.measures(comparison);
        let differs = |measure| rows.contains(&measure) && self.differs(comparison, measure);
        let goals = comparison.goals.iter().map(|goal| (goal.measure, highest(goal.measure) > 0));
        let usual = [
            (Measure::Lost, highest(Measure::Lost) > 0),
            (Measure::Recovery, differs(Measure::Recovery)),
            (Measure::NotRead, differs(Measure::NotRead)),
            (Measure::ZoneRate, differs(Measure::ZoneRate) && comparison.scenario.steps.is_empty()),
            (Measure::HighestLag, highest(Measure::HighestLag) > USUAL_LAG),
            (Measure::NetworkBytes, differs(Measure::NetworkBytes)),
            (Measure::Latency, highest(Measure::Latency) > 0),
            (Measure::WritePause, true),
            (Measure::ProduceLatency, true),
        ];
        let wanted = goals.chain(usual).filter(|(_, is_wanted)| *is_wanted).map(|(measure, _)| measure);
        wanted.filter(|measure| rows.contains(measure)).chain(rows.iter().copied()).collect()
    }

    /// With several groups or brokers, the one with the highest peak.
    fn fullest_series(&self, measure: Measure) -> Option<&Series> {
        let peak = |series: &&Series| series.points.iter().flatten().fold(0.0_f32, |max, it| max.max(*it)) as u64;
        self.runs.iter().flat_map(|run| &run.series).filter(|series| series.measure == measure).max_by_key(peak)
    }

    /// A chart with the median run of each variant, and the range of its runs as a band. Also returns those median runs:
    /// one for each line, or in a search one for each point.
    pub fn plot(&self, comparison: &Comparison, title: &str) -> Option<(Plot, Vec<Option<Rc<RunResult>>>)> {
        if comparison.search.is_some() {
            let measure = *Measure::ALL.iter().find(|measure| measure.label() == title)?;
            return Some(self.plot_over_values(comparison, measure));
        }
        let points_of = |run: &RunResult| Some(run.series.iter().find(|series| series.title == title)?.points.clone());
        let model = self.runs.iter().flat_map(|run| &run.series).find(|series| series.title == title)?;
        let mut lines = Vec::new();
        let mut medians = Vec::new();
        for (variant, letter) in LETTERS.iter().enumerate() {
            let Some(median) = self.median(variant, model.measure) else { continue };
            let Some(points) = points_of(median) else { continue };
            let all: Vec<_> =
                self.sorted(variant, model.measure).into_iter().filter_map(|run| points_of(run)).collect();
            let band = (0..points.len()).map(|index| range(all.iter().filter_map(|it| *it.get(index)?))).collect();
            lines.push(Line { label: (*letter).to_owned(), style: variant, points, band });
            medians.push(Some(median.clone()));
        }
        let plot = Plot {
            title: model.title.clone(),
            subtitle: model.subtitle.clone(),
            unit: model.unit,
            first_second: PRODUCERS_START.as_secs(),
            seconds_per_point: seconds_per_point(&comparison.scenario),
            marks: comparison.scenario.steps.iter().map(|step| (step.at, step.describe())).collect(),
            lines,
            categories: Vec::new(),
            limit: None,
        };
        Some((plot, medians))
    }

    fn plot_over_values(&self, comparison: &Comparison, measure: Measure) -> (Plot, Vec<Option<Rc<RunResult>>>) {
        let quantity = measure.quantity();
        let variants = comparison.played_variants();
        let point = |run: &Rc<RunResult>| quantity.to_point(run.priced_figure(measure, comparison.pricing).value);
        let medians: Vec<_> = (0..variants.len()).map(|variant| self.median(variant, measure).cloned()).collect();
        let line = Line {
            label: String::new(),
            style: 0,
            points: medians.iter().map(|run| run.as_ref().map(point)).collect(),
            band: (0..variants.len())
                .map(|variant| range(self.sorted(variant, measure).into_iter().map(point)))
                .collect(),
        };
        let goal = comparison.goals.iter().find(|goal| goal.measure == measure);
        let plot = Plot {
            title: measure.label().to_owned(),
            subtitle: format!("By {}", comparison.search.as_ref().map(|search| search.title()).unwrap_or_default()),
            unit: quantity.chart_unit(),
            first_second: 0,
            seconds_per_point: 1,
            marks: Vec::new(),
            lines: vec![line],
            categories: variants.into_iter().map(|variant| variant.name).collect(),
            limit: goal.and_then(|goal| goal.limit().ok()).map(|limit| quantity.to_point(limit)),
        };
        (plot, medians)
    }
}

fn range(values: impl Iterator<Item = f32>) -> Option<(f32, f32)> {
    values.map(|value| (value, value)).reduce(|one, other| (one.0.min(other.0), one.1.max(other.1)))
}
