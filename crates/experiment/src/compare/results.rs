//! Turns the runs of a comparison into a table and a report.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_base::{Collect, SmallSort};
use shore_view::text;

use super::{Comparison, Figure, LETTERS, Measure, Quantity, RunResult};
use crate::report::{MODEL, Report};
use crate::scenario::clock;

/// A healthy cluster acknowledges a record within this time, also with a usual `linger.ms`.
const USUAL_WRITE_MICROS: u64 = 250_000;

/// The runs of a comparison that have finished. Their order has no effect.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Results {
    pub runs: Vec<Rc<RunResult>>,
}

/// One measure, with a cell for each variant. A variant without a finished run has none.
pub struct Row {
    pub measure: Measure,
    /// A qualifier for the label, such as the name of the group or the scale. Can be empty.
    pub detail: String,
    pub cells: Vec<Option<Cell>>,
}

/// The values of one variant.
pub struct Cell {
    pub median: Entry,
    /// The lowest and the highest value, if they read differently.
    pub range: Option<(Entry, Entry)>,
    /// The value is 0, or too small to matter.
    pub is_none: bool,
    /// Some run has missed a goal for this measure.
    pub misses_goal: bool,
}

/// A value in a cell, and the run that it is from.
pub struct Entry {
    pub text: String,
    /// With the pricing applied.
    pub figure: Figure,
    pub run: Rc<RunResult>,
}

/// How many runs of a variant have met all goals.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Verdict {
    pub passed: u32,
    pub finished: u32,
    planned: u32,
}

impl Results {
    /// Whether stored results can be those of this comparison.
    pub fn belong_to(&self, comparison: &Comparison) -> bool {
        let variants = comparison.played_variants().len();
        self.runs.iter().all(|run| run.variant < variants && run.figures.len() == Measure::ALL.len())
    }

    pub fn is_complete(&self, comparison: &Comparison) -> bool {
        self.runs.len() >= comparison.schedule().len()
    }

    /// The runs of a variant, sorted by a figure.
    pub(super) fn sorted(&self, variant: usize, measure: Measure) -> Vec<&Rc<RunResult>> {
        let mut runs: Vec<_> = self.runs.iter().filter(|run| run.variant == variant).collect();
        runs.small_sort_by_key(|run| (run.figure(measure).value, run.number));
        runs
    }

    /// With an even number of runs, it is the lower of the two in the middle, so that each figure has a run.
    pub fn median(&self, variant: usize, measure: Measure) -> Option<&Rc<RunResult>> {
        let runs = self.sorted(variant, measure);
        runs.get(runs.len().saturating_sub(1) / 2).copied()
    }

    /// The rows of the table. A search has those of its goals and of its losses, and shows them as columns.
    pub fn table(&self, comparison: &Comparison) -> Vec<Row> {
        let mut measures = self.measures(comparison);
        if comparison.search.is_some() {
            let has_loss =
                |measure: Measure| measure.is_loss() && self.runs.iter().any(|run| run.figure(measure).value > 0);
            measures
                .retain(|measure| has_loss(*measure) || comparison.goals.iter().any(|goal| goal.measure == *measure));
        }
        measures.into_iter().map(|measure| self.row(comparison, measure)).collect()
    }

    pub fn row(&self, comparison: &Comparison, measure: Measure) -> Row {
        let variants = 0..comparison.played_variants().len();
        let cells: Vec<_> = variants.map(|variant| self.cell(comparison, variant, measure)).collect();
        let subject_of = |cell: &Option<Cell>| {
            let subjects = cell.iter().flat_map(|cell| &cell.median.run.subjects).filter(|(of, _)| *of == measure);
            subjects.map(|(_, subject)| subject.as_str()).collect::<Vec<_>>().join(", ")
        };
        let subjects: Vec<String> = cells.iter().map(subject_of).collect();
        let mut details = Vec::from_iter(subjects.iter().filter(|it| !it.is_empty()).cloned().collect_set());
        if details.len() > 1 && comparison.search.is_none() {
            for detail in &mut details {
                let letters =
                    LETTERS.iter().zip(&subjects).filter(|(_, own)| *own == detail).map(|(letter, _)| *letter);
                *detail = format!("{}: {detail}", letters.collect::<Vec<_>>().join(", "));
            }
            details.small_sort();
        }
        let scale = comparison.pricing.scale;
        if measure.is_projection() {
            let has_steps = !comparison.scenario.steps.is_empty();
            details.extend(has_steps.then(|| format!("load before {}", clock(comparison.scenario.steady_until()))));
            details.extend((scale != 1.0).then(|| format!("× {scale}")));
        } else if scale != 1.0 && measure.quantity() == Quantity::Bytes {
            details.push("not scaled".to_owned());
        }
        Row { measure, detail: details.join("; "), cells }
    }

    fn cell(&self, comparison: &Comparison, variant: usize, measure: Measure) -> Option<Cell> {
        let priced = |run: &Rc<RunResult>| run.priced_figure(measure, comparison.pricing);
        let mut runs = self.sorted(variant, measure);
        runs.small_sort_by_key(|run| priced(run).value);
        let [lowest, median, highest] = [*runs.first()?, runs[(runs.len() - 1) / 2], *runs.last()?];
        // In a range, a time is always a number.
        let is_usual_pause = measure.is_write_pause() && priced(highest).value < USUAL_WRITE_MICROS;
        let entry = |run: &Rc<RunResult>| {
            let text = measure.format(if is_usual_pause { Figure::default() } else { priced(run) });
            Entry { text, figure: priced(run), run: run.clone() }
        };
        let mut goals = comparison.goals.iter().filter(|goal| goal.measure == measure);
        Some(Cell {
            is_none: is_usual_pause || priced(highest).value == 0,
            misses_goal: goals.any(|goal| runs.iter().any(|run| !goal.is_met_by(run, comparison.pricing))),
            median: entry(median),
            range: Some((entry(lowest), entry(highest))).filter(|(low, high)| low.text != high.text),
        })
    }

    /// The measures that matter in this comparison.
    pub fn measures(&self, comparison: &Comparison) -> Vec<Measure> {
        let has_row = |measure: &Measure| {
            let figures = || self.runs.iter().map(|run| run.figure(*measure));
            let is_goal = comparison.goals.iter().any(|goal| goal.measure == *measure);
            let is_telling = match measure {
                // A producer with a full buffer sends fewer records.
                Measure::Sent => self.medians_differ(comparison, *measure, 2),
                Measure::NetworkBytes => self.medians_differ(comparison, *measure, 20),
                Measure::ProjectedDisk => {
                    self.medians_differ(comparison, *measure, 20) && self.differs(comparison, *measure)
                }
                _ => false,
            };
            comparison.has_all_rows || is_goal || is_telling || figures().any(|figure| figure.is_notable)
        };
        Measure::ALL.iter().copied().filter(has_row).collect()
    }

    fn medians_differ(&self, comparison: &Comparison, measure: Measure, percent: u64) -> bool {
        let row = self.row(comparison, measure);
        let medians = row.cells.iter().flatten().map(|cell| cell.median.figure.value);
        medians.clone().max().unwrap_or(0) / 100 * (100 - percent) > medians.min().unwrap_or(0)
    }

    /// Whether the ranges of some two variants are disjoint.
    pub(super) fn differs(&self, comparison: &Comparison, measure: Measure) -> bool {
        let row = self.row(comparison, measure);
        let cells = || row.cells.iter().flatten();
        cells().any(|one| cells().any(|other| one.is_below(other)))
    }

    /// One for each variant. Empty without goals.
    pub fn verdicts(&self, comparison: &Comparison) -> Vec<Verdict> {
        let meets_goals =
            |run: &&Rc<RunResult>| comparison.goals.iter().all(|goal| goal.is_met_by(run, comparison.pricing));
        let verdict = |variant: usize| {
            let runs = self.runs.iter().filter(|run| run.variant == variant);
            let passed = runs.clone().filter(meets_goals).count() as u32;
            Verdict { passed, finished: runs.count() as u32, planned: comparison.runs }
        };
        (0..comparison.played_variants().len()).filter(|_| !comparison.goals.is_empty()).map(verdict).collect()
    }

    /// Whether all variants meet the goals in every run, or in a search some value does.
    pub fn meets_goals(&self, comparison: &Comparison) -> bool {
        let verdicts = self.verdicts(comparison);
        if comparison.search.is_some() {
            verdicts.iter().any(Verdict::is_met)
        } else {
            verdicts.iter().all(Verdict::is_met)
        }
    }

    /// The result of a search that has finished.
    pub fn conclusion(&self, comparison: &Comparison) -> Option<String> {
        let search =
            comparison.search.as_ref().filter(|_| self.is_complete(comparison) && !comparison.goals.is_empty())?;
        Some(search.conclude(&self.verdicts(comparison)))
    }

    /// What the figures are, such as "Median and range of 3 runs".
    pub fn caption(&self, comparison: &Comparison) -> String {
        match comparison.runs {
            _ if !self.is_complete(comparison) => {
                format!("Incomplete: {} of {} runs", self.runs.len(), comparison.schedule().len())
            }
            1 => "One run of each variant".to_owned(),
            runs => format!("Median and range of {runs} runs"),
        }
    }

    /// Whether the table says which ranges overlap.
    pub fn shows_overlaps(&self, comparison: &Comparison) -> bool {
        comparison.search.is_none() && comparison.variants.len() > 1 && comparison.runs > 1
    }

    /// The warnings of the comparison, and what the signs in the table mean.
    pub fn warnings(&self, comparison: &Comparison) -> Vec<String> {
        let mut warnings = comparison.warnings();
        let rows = self.table(comparison);
        if rows.iter().any(|row| self.runs.iter().any(|run| run.figure(row.measure).is_lower_bound)) {
            let meaning = "A figure with ≥ includes a backlog, an outage or a growth that had not ended with its run";
            warnings.push(format!("{meaning}, and meets no goal."));
        }
        warnings
    }

    /// What else a reader must know to trust the results.
    pub fn notes(&self, comparison: &Comparison) -> Vec<String> {
        comparison.notes(&Vec::from_iter(self.table(comparison).iter().map(|row| row.measure)))
    }

    /// The results for a design document, with the charts that have these titles.
    pub fn report(&self, comparison: &Comparison, title: &str, charts: &[String]) -> Report {
        let scenario = &comparison.scenario;
        let mut steps = vec![scenario.describe_start()];
        steps.extend(scenario.describe_steps());
        steps.push((clock(scenario.end), "End".to_owned()));
        let goals: Vec<String> = comparison.goals.iter().map(|goal| goal.describe()).collect();
        let mut summary = Vec::from_iter(self.conclusion(comparison));
        summary.extend((!goals.is_empty()).then(|| format!("Goals. {}.", goals.join(". "))));
        let fixed = comparison.search.as_ref().filter(|search| search.settings.contains('='));
        summary.extend(fixed.map(|search| format!("The search is for {search}.")));
        Report {
            title: title.to_owned(),
            set_up: scenario.set_up.describe(),
            steps,
            summary,
            table: if comparison.search.is_some() { self.texts_by_value(comparison) } else { self.texts(comparison) },
            plots: charts.iter().filter_map(|chart| Some(self.plot(comparison, chart)?.0)).collect(),
            notes: [self.warnings(comparison), vec![MODEL.to_owned()], self.notes(comparison)].concat(),
        }
    }

    /// A row for each measure.
    fn texts(&self, comparison: &Comparison) -> Vec<Vec<String>> {
        let shows_overlaps = self.shows_overlaps(comparison);
        let mut head = vec![self.caption(comparison)];
        for (variant, letter) in comparison.variants.iter().zip(LETTERS) {
            head.push(match variant.name.trim() {
                "" => format!("{letter}: {}", variant.describe()),
                name => format!("{letter}: {name} ({})", variant.describe()),
            });
        }
        head.extend(shows_overlaps.then(|| Row::OVERLAPS.to_owned()));
        let mut table = vec![head];
        for row in self.table(comparison) {
            let mut texts = vec![row.title()];
            texts.extend(row.cells.iter().map(cell_text));
            texts.extend(shows_overlaps.then(|| row.describe_overlaps()));
            table.push(texts);
        }
        if !comparison.goals.is_empty() {
            let mut texts = vec!["Goals".to_owned()];
            texts.extend(self.verdicts(comparison).iter().map(Verdict::describe));
            texts.extend(shows_overlaps.then(String::new));
            table.push(texts);
        }
        table
    }

    /// A row for each value of a search.
    fn texts_by_value(&self, comparison: &Comparison) -> Vec<Vec<String>> {
        let columns = self.table(comparison);
        let setting = comparison.search.as_ref().map(|search| search.title()).unwrap_or_default();
        let mut head = vec![format!("{setting} ({})", self.caption(comparison).to_lowercase())];
        head.extend(columns.iter().map(|column| column.title()));
        head.push("Goals".to_owned());
        let mut table = vec![head];
        for (index, (variant, verdict)) in
            comparison.played_variants().into_iter().zip(self.verdicts(comparison)).enumerate()
        {
            let cells = columns.iter().map(|column| cell_text(&column.cells[index]));
            table.push([variant.name].into_iter().chain(cells).chain([verdict.describe()]).collect());
        }
        table
    }
}

fn cell_text(cell: &Option<Cell>) -> String {
    match cell {
        Some(Cell { median, range: Some((low, high)), .. }) => {
            format!("{} ({} to {})", median.text, low.text_before(high), high.text)
        }
        Some(Cell { median, .. }) => median.text.clone(),
        None => "no run".to_owned(),
    }
}

impl Row {
    /// The head of the column with [`Self::describe_overlaps`].
    pub const OVERLAPS: &str = "No difference shown";

    /// The label with the detail.
    fn title(&self) -> String {
        match &*self.detail {
            "" => self.measure.label().to_owned(),
            detail => format!("{} ({detail})", self.measure.label()),
        }
    }

    /// The variants whose ranges overlap, such as "A and B" or "all". Empty if all differ, or if all have nothing.
    pub fn describe_overlaps(&self) -> String {
        let cells: Vec<(&str, &Cell)> =
            LETTERS.into_iter().zip(&self.cells).filter_map(|(letter, cell)| Some((letter, cell.as_ref()?))).collect();
        let overlap = |one: &Cell, other: &Cell| !one.is_below(other) && !other.is_below(one);
        // Each set of variants is a bit mask. Supersets come first, so that only the largest sets are listed.
        let members =
            |set: usize| cells.iter().enumerate().filter(move |(index, _)| set >> index & 1 == 1).map(|(_, it)| it);
        let mut sets: Vec<usize> = Vec::new();
        for set in (0..1_usize << cells.len()).rev().filter(|set| set.count_ones() > 1) {
            let is_alike = members(set).all(|(_, one)| members(set).all(|(_, other)| overlap(one, other)));
            if is_alike && !sets.iter().any(|known| known & set == set) {
                sets.push(set);
            }
        }
        let describe = |set: &usize| match members(*set).map(|(letter, _)| *letter).collect::<Vec<_>>()[..] {
            [_, _, ..] if set.count_ones() as usize == self.cells.len() && self.cells.len() > 2 => "all".to_owned(),
            [ref first @ .., last] => format!("{} and {last}", first.join(", ")),
            [] => String::new(),
        };
        let is_empty = cells.iter().all(|(_, cell)| cell.is_none);
        sets.iter().rev().filter(|_| !is_empty).map(describe).collect::<Vec<_>>().join("; ")
    }
}

impl Entry {
    /// Its text as the start of a range, without the unit if the end has the same.
    pub fn text_before(&self, end: &Self) -> &str {
        let unit = end.text.rfind(' ').map_or("", |space| &end.text[space..]);
        self.text.strip_suffix(unit).filter(|_| unit.ends_with(char::is_alphabetic)).unwrap_or(&self.text)
    }
}

impl Cell {
    /// Whether all its runs are below those of another cell. A lower bound can still grow, so it is never below.
    fn is_below(&self, other: &Self) -> bool {
        let highest = self.range.as_ref().map_or(&self.median, |(_, highest)| highest);
        let lowest = other.range.as_ref().map_or(&other.median, |(lowest, _)| lowest);
        highest.text != lowest.text && highest.figure.value < lowest.figure.value && !highest.figure.is_lower_bound
    }
}

impl Verdict {
    pub fn is_met(&self) -> bool {
        self.passed == self.planned
    }

    pub fn describe(&self) -> String {
        match self.finished - self.passed {
            _ if self.finished == 0 => "not run".to_owned(),
            0 if self.is_met() => "met in every run".to_owned(),
            0 => format!("met in {} so far", text::count(self.passed, "run")),
            missed => format!("missed in {missed} of {}", text::count(self.finished, "run")),
        }
    }
}
