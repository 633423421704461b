//! Results for a design document: as Markdown, and as a picture. Both have the scenario and the line on the model.

mod plot;

use std::fmt::Write;

use shore_base::Duration;
use shore_view::message::Charts;

pub use self::plot::{Frame, Line, Plot, STYLES};
use crate::compare::timeouts_note;
use crate::scenario::Scenario;

/// What the figures can be used for.
pub const MODEL: &str = "The simulator models the network and the disks, but not the CPU. \
    Compare variants with it, and do not size hardware by it.";

/// The page has the same classes in `www/styles/compare.css`. A picture has the light theme, like most documents.
const WIDTH: usize = 1_100;
const MARGIN: usize = 28;
const LINE_HEIGHT: usize = 20;
const ROW_HEIGHT: usize = 28;
const PLOT_HEIGHT: usize = 280;
/// The widest usual character of the picture's text, in pixels. A picture cannot measure its text.
const CHARACTER_WIDTH: usize = 7;
const GAP_CHARS: usize = 4;

/// A scenario with its results.
pub struct Report {
    pub title: String,
    /// Each part with its description.
    pub set_up: Vec<(String, String)>,
    /// Each with its time.
    pub steps: Vec<(String, String)>,
    /// The sentences above the table.
    pub summary: Vec<String>,
    /// The first row has the heads of the columns.
    pub table: Vec<Vec<String>>,
    pub plots: Vec<Plot>,
    pub notes: Vec<String>,
}

impl Report {
    /// The report of the Metrics tab. The steps of `run` are at their times in the run.
    pub fn of_metrics(title: &str, run: &Scenario, charts: &Charts) -> Self {
        let mut table = vec![["Metric", "Median", "Peak"].map(str::to_owned).to_vec()];
        for chart in &charts.charts {
            for series in &chart.series {
                let mut values: Vec<f32> = series.points.iter().flatten().copied().collect();
                shore_base::SmallSort::small_sort_by(&mut values[..], f32::total_cmp);
                let format = |value: Option<&f32>| value.map_or("none".to_owned(), |value| chart.unit.format(*value));
                let name = format!("{}: {}", chart.title, series.name);
                table.push(vec![name, format(values.get(values.len() / 2)), format(values.last())]);
            }
        }
        let marks: Vec<_> = run.steps.iter().map(|step| (step.at, step.describe())).collect();
        let plot = |chart| Plot { marks: marks.clone(), ..Plot::of_metric(charts, chart) };
        let [from, to] = [0, charts.point_count()].map(|point| Duration::from_micros(charts.start_micros(point)));
        let period = format!(
            "The figures are from {} to {}, with one point for each {} s.",
            crate::scenario::clock(from),
            crate::scenario::clock(to),
            charts.seconds_per_point
        );
        let mut notes = vec![period, MODEL.to_owned(), timeouts_note(&run.set_up.unusual_timeouts())];
        notes.extend(run.set_up.mirror_maker_note());
        Self {
            title: title.to_owned(),
            set_up: run.set_up.describe(),
            steps: run.describe_steps(),
            summary: Vec::new(),
            table,
            plots: charts.charts.iter().map(plot).collect(),
            notes,
        }
    }

    /// `link` reproduces the results.
    pub fn to_markdown(&self, link: Option<&str>) -> String {
        let mut text = format!("### {}\n", escape_markdown(&self.title));
        for (title, rows) in [("Set-up", &self.set_up), ("Faults and load", &self.steps)] {
            let _ = write!(text, "\n**{title}**\n\n");
            for (name, about) in rows {
                let _ = writeln!(text, "- {} {}", markdown_code(name), escape_markdown(about));
            }
            text.extend(rows.is_empty().then_some("- None\n"));
        }
        for sentence in &self.summary {
            let _ = write!(text, "\n{}\n", escape_markdown(sentence));
        }
        text.push('\n');
        for (index, row) in self.table.iter().enumerate() {
            let cells: Vec<String> = row.iter().map(|cell| escape_markdown(cell)).collect();
            let _ = writeln!(text, "| {} |", cells.join(" | "));
            if index == 0 {
                let _ = writeln!(text, "|{}", "---|".repeat(row.len()));
            }
        }
        for note in &self.notes {
            let _ = write!(text, "\n{}\n", escape_markdown(note));
        }
        text.extend(link.map(|link| format!("\n[Run this in kafka-shore]({link})\n")));
        text
    }

    /// A picture of the report. `www/styles/charts.css` has its styles.
    pub fn to_svg(&self) -> String {
        let mut picture = Picture { body: String::new(), y: MARGIN + 16 };
        picture.add_text(MARGIN, "title", &self.title);
        picture.y += LINE_HEIGHT + 12;
        picture.add_scenario(&self.set_up, &self.steps);
        for sentence in &self.summary {
            picture.add_paragraph("", sentence);
            picture.y += LINE_HEIGHT / 2;
        }
        picture.add_table(self.table.clone());
        for pair in self.plots.chunks(2) {
            picture.add_plots(pair);
        }
        for note in &self.notes {
            picture.add_paragraph("remark", note);
        }
        let Picture { body, y: height } = picture;
        format!(
            r#"<svg xmlns="http://www.w3.org/2000/svg" class="report plot" width="{WIDTH}" height="{height}"><rect class="paper" width="100%" height="100%"/>{body}</svg>"#
        )
    }
}

/// A picture that grows downwards.
struct Picture {
    body: String,
    /// The baseline of the next text.
    y: usize,
}

impl Picture {
    fn add_text(&mut self, x: usize, class: &str, text: &str) {
        let _ = write!(self.body, r#"<text class="{class}" x="{x}" y="{}">{}</text>"#, self.y, escape(text));
    }

    fn add_paragraph(&mut self, class: &str, text: &str) {
        for line in wrap(text, WIDTH - 2 * MARGIN) {
            self.add_text(MARGIN, class, &line);
            self.y += LINE_HEIGHT;
        }
    }

    /// The two lists stand side by side if their lines are short.
    fn add_scenario(&mut self, set_up: &[(String, String)], steps: &[(String, String)]) {
        let half = (WIDTH - 3 * MARGIN) / 2;
        let fits_half = |rows: &[(String, String)]| {
            longest(rows.iter().map(|(name, _)| name)) + longest(rows.iter().map(|(_, about)| about)) <= half
        };
        let top = self.y;
        self.add_list(MARGIN, "Set-up", set_up);
        let bottom = self.y;
        if fits_half(set_up) && fits_half(steps) {
            self.y = top;
            self.add_list(half + 2 * MARGIN, "Faults and load", steps);
        } else {
            self.add_list(MARGIN, "Faults and load", steps);
        }
        self.y = self.y.max(bottom);
    }

    fn add_list(&mut self, x: usize, title: &str, rows: &[(String, String)]) {
        self.add_text(x, "heading", title);
        self.y += LINE_HEIGHT;
        let indent = longest(rows.iter().map(|(name, _)| name)).min(WIDTH / 2);
        for (name, about) in rows {
            self.add_text(x, "remark", &shore_view::text::shorten(name, WIDTH / 2 / CHARACTER_WIDTH - GAP_CHARS));
            for line in wrap(about, WIDTH - MARGIN - x - indent) {
                self.add_text(x + indent, "", &line);
                self.y += LINE_HEIGHT;
            }
        }
        self.y += LINE_HEIGHT;
    }

    fn add_table(&mut self, mut table: Vec<Vec<String>>) {
        let first_width = longest(table.iter().map(|row| &row[0])).min(WIDTH / 2);
        let width = (WIDTH - 2 * MARGIN - first_width) / (table[0].len() - 1).max(1);
        // The bold heads need more room.
        let head_width = width * 8 / 10;
        let heads = &mut table[0][1..];
        let breaks_word = |head: &String| head.split(' ').any(|word| wrap(word, head_width).len() > 1);
        let is_too_long =
            |head: &String| head.contains(": ") && (breaks_word(head) || wrap(head, head_width).len() > 2);
        if heads.iter().any(is_too_long) {
            // A variant's head begins with its letter, which is enough for the column if a list explains it.
            let mut variants = Vec::new();
            for head in heads {
                let Some((letter, settings)) = head.split_once(": ") else { continue };
                variants.push((letter.to_owned(), settings.to_owned()));
                head.truncate(letter.len());
            }
            self.add_list(MARGIN, "Variants", &variants);
        }
        for (index, row) in table.iter().enumerate() {
            let top = self.y;
            let mut bottom = top;
            for (column, cell) in row.iter().enumerate() {
                let x = MARGIN + column.checked_sub(1).map_or(0, |column| first_width + column * width);
                self.y = top;
                let room = match (index, column) {
                    (_, 0) => first_width,
                    (0, _) => head_width,
                    _ => width,
                };
                // A range that does not fit beside its median goes below it.
                let range_start = cell.find(" (").filter(|_| wrap(cell, room).len() > 1).unwrap_or(cell.len());
                let parts = <[&str; 2]>::from(cell.split_at(range_start)).into_iter().filter(|part| !part.is_empty());
                for line in parts.flat_map(|part| wrap(part.trim_start(), room)) {
                    self.add_text(x, if index == 0 { "heading" } else { "" }, &line);
                    bottom = bottom.max(self.y);
                    self.y += LINE_HEIGHT;
                }
            }
            let _ = write!(self.body, r#"<path class="rule" d="M{MARGIN} {}H{}"/>"#, bottom + 9, WIDTH - MARGIN);
            self.y = bottom + ROW_HEIGHT;
        }
        self.y += LINE_HEIGHT / 2;
    }

    fn add_plots(&mut self, plots: &[Plot]) {
        let width = (WIDTH - 3 * MARGIN) / 2;
        for (index, plot) in plots.iter().enumerate() {
            let x = MARGIN + index * (width + MARGIN);
            let [title, subtitle] = [&plot.title, &plot.subtitle].map(|text| escape(text));
            let _ = write!(
                self.body,
                r#"<g transform="translate({x} {})"><text class="heading">{title}<tspan class="remark" dx="10">{subtitle}</tspan></text><g transform="translate(0 8)">{}</g></g>"#,
                self.y,
                plot.to_svg(width as f32, PLOT_HEIGHT as f32),
            );
        }
        self.y += PLOT_HEIGHT + 2 * LINE_HEIGHT;
    }
}

/// The width of a column for these texts, in pixels.
fn longest<'a>(texts: impl Iterator<Item = &'a String>) -> usize {
    (texts.map(|text| text.chars().count()).max().unwrap_or(0) + GAP_CHARS) * CHARACTER_WIDTH
}

/// Breaks a text into lines of at most this many pixels. A word that is too long breaks anywhere.
fn wrap(text: &str, width: usize) -> Vec<String> {
    let max_chars = width / CHARACTER_WIDTH;
    let mut lines = vec![String::new()];
    for word in text.split_inclusive(' ') {
        let is_too_long = word.trim_end().chars().count() > max_chars;
        for part in word.split_inclusive(|_| is_too_long) {
            let last = lines.last_mut().expect("there is a first line");
            if !last.is_empty() && last.chars().count() + part.trim_end().chars().count() > max_chars {
                lines.push(part.to_owned());
            } else {
                last.push_str(part);
            }
        }
    }
    lines
}

/// Names come from links and files, and the page inserts the markup of a plot as it is.
fn escape(text: &str) -> String {
    let visible: String = text.chars().filter(|ch| !ch.is_control()).collect();
    visible.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

/// Names come from links and files. They must not add HTML, images, links or table cells to the user's document.
fn escape_markdown(text: &str) -> String {
    let mut escaped = String::new();
    for character in text.replace(char::is_control, " ").chars() {
        if matches!(character, '\\' | '`' | '<' | '&' | '[' | ']' | '|') {
            escaped.push('\\');
        }
        escaped.push(character);
    }
    escaped
}

/// A code span has no escapes, so this replaces the characters that would end it. It cannot be empty either.
fn markdown_code(text: &str) -> String {
    format!("`{:1}`", text.replace('`', "'").replace(char::is_control, " "))
}
