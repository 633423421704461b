//! A line chart as SVG markup, for the Metrics tab, for Compare and for pictures. `www/styles/charts.css` has its styles.

use std::fmt::Write;

use shore_base::Duration;
use shore_view::message::{Chart, ChartUnit, Charts, Series};
use shore_view::text;

use super::escape;
use crate::scenario::clock;

/// The colours and dashes of the lines repeat after this many.
pub const STYLES: usize = 4;
const LABEL_HEIGHT: f32 = 18.0;
/// The width of a character of a label, in pixels.
const CHARACTER_WIDTH: f32 = 6.4;

/// Lines over time, with the steps of their scenario.
#[derive(Clone, Debug, PartialEq)]
pub struct Plot {
    pub title: String,
    pub subtitle: String,
    pub unit: ChartUnit,
    pub first_second: u64,
    pub seconds_per_point: u64,
    pub marks: Vec<(Duration, String)>,
    pub lines: Vec<Line>,
    /// If not empty, the points are not times, and these are their labels. Each then counts as one second.
    pub categories: Vec<String>,
    /// The value of a goal, which is drawn as a horizontal line.
    pub limit: Option<f32>,
}

/// One line of a plot.
#[derive(Clone, Debug, PartialEq)]
pub struct Line {
    pub label: String,
    /// Chooses the colour and the dashes.
    pub style: usize,
    /// `None` where there are no samples.
    pub points: Vec<Option<f32>>,
    /// The lowest and the highest value at each point. Can be empty.
    pub band: Vec<Option<(f32, f32)>>,
}

/// Maps the times and the values of a plot to pixels.
pub struct Frame {
    left: f32,
    right: f32,
    top: f32,
    bottom: f32,
    seconds: (f32, f32),
    /// The values of the horizontal rules. The first is at the bottom and the last at the top.
    ticks: Vec<f32>,
    is_logarithmic: bool,
}

impl Plot {
    /// One of the charts of the Metrics tab.
    pub fn of_metric(charts: &Charts, chart: &Chart) -> Self {
        let line = |(style, series): (usize, &Series)| Line {
            label: series.name.to_string(),
            style,
            points: series.points.clone(),
            band: Vec::new(),
        };
        Self {
            title: chart.title.to_string(),
            subtitle: chart.subtitle.to_string(),
            unit: chart.unit,
            first_second: charts.first_second,
            seconds_per_point: charts.seconds_per_point,
            marks: Vec::new(),
            lines: chart.series.iter().enumerate().map(line).collect(),
            categories: Vec::new(),
            limit: None,
        }
    }

    /// An `<svg>` with only the lines, which stretches to its box. Also returns the values at its bottom and its top.
    pub fn to_strip(&self) -> (String, [f32; 2]) {
        const WIDTH: f32 = 1_000.0;
        const HEIGHT: f32 = 100.0;
        let frame = Frame { left: 0.0, right: WIDTH, top: 0.0, bottom: HEIGHT, ..self.frame(WIDTH, HEIGHT) };
        let mut svg = format!(r#"<svg viewBox="0 0 {WIDTH} {HEIGHT}" preserveAspectRatio="none">"#);
        self.add_lines(&mut svg, &frame);
        (svg + "</svg>", [frame.ticks[0], frame.ticks[frame.ticks.len() - 1]])
    }

    /// The axes for a plot of this size.
    pub fn frame(&self, width: f32, height: f32) -> Frame {
        let count = self.lines.iter().map(|line| line.points.len()).max().unwrap_or(0).max(1);
        let of_line = |line: &Line| {
            let bands = line.band.iter().flatten().flat_map(|(low, high)| [*low, *high]);
            line.points.iter().flatten().copied().chain(bands).collect::<Vec<_>>()
        };
        let values: Vec<f32> = self.lines.iter().flat_map(of_line).chain(self.limit).collect();
        let highest = values.iter().copied().fold(1.0, f32::max);
        let is_logarithmic = self.unit == ChartUnit::Millis;
        let mut ticks = Vec::new();
        if is_logarithmic {
            let lowest = values.iter().copied().fold(highest, f32::min).max(1.0);
            ticks.push(10_f32.powf(lowest.log10().floor()));
        } else {
            ticks.push(0.0);
        }
        let step = round_step(highest / 5.0);
        while ticks.len() < 2 || ticks[ticks.len() - 1] < highest {
            let last = ticks[ticks.len() - 1];
            ticks.push(if is_logarithmic { last * 10.0 } else { last + step });
        }
        let first = self.first_second as f32;
        Frame {
            left: 56.0,
            right: width - 16.0,
            top: if self.marks.is_empty() { 8.0 } else { 34.0 },
            bottom: height - 22.0,
            seconds: (first, first + (count as u64 * self.seconds_per_point) as f32),
            ticks,
            is_logarithmic,
        }
    }

    /// The second in the middle of a point.
    pub fn second_of(&self, point: usize) -> f32 {
        self.first_second as f32 + (point as f32 + 0.5) * self.seconds_per_point as f32
    }

    /// The indexes of the line and of its point that are nearest to a pixel.
    pub fn nearest(&self, frame: &Frame, x: f32, y: f32) -> Option<(usize, usize)> {
        let mut nearest = None;
        let mut shortest = f32::MAX;
        for (index, line) in self.lines.iter().enumerate() {
            for (point, value) in line.points.iter().enumerate() {
                let Some(value) = value else { continue };
                let distance = (frame.x(self.second_of(point)) - x).powi(2) + (frame.y(*value) - y).powi(2);
                if distance < shortest {
                    shortest = distance;
                    nearest = Some((index, point));
                }
            }
        }
        nearest
    }

    /// A value as text, with its unit.
    pub fn format(&self, value: f32) -> String {
        self.unit.format(value).replace(".0 ", " ")
    }

    /// The elements of the plot, without an `<svg>` around them.
    pub fn to_svg(&self, width: f32, height: f32) -> String {
        let frame = self.frame(width, height);
        let mut svg = String::new();
        let Frame { left, right, top, bottom, .. } = frame;
        let marks = self.marks.iter().filter(|(at, _)| (frame.seconds.0..frame.seconds.1).contains(&at.as_secs_f32()));
        let marks: Vec<(f32, &String)> = marks.map(|(at, label)| (frame.x(at.as_secs_f32()), label)).collect();
        if let [(from, _), .., (to, _)] = marks[..] {
            let size = format!(r#"width="{:.1}" height="{}""#, to - from, bottom - top);
            let _ = write!(svg, r#"<rect class="during" x="{from:.1}" y="{top}" {size}/>"#);
        }
        for &tick in &frame.ticks {
            let y = frame.y(tick);
            let _ = write!(svg, r#"<path class="rule" d="M{left} {y:.1}H{right}"/>"#);
            add_text(&mut svg, "tick", (left - 7.0, y + 4.0), "end", &self.format(tick));
        }
        for (second, label) in self.horizontal_ticks(&frame) {
            add_text(&mut svg, "tick", (frame.x(second), height - 4.0), "middle", &label);
        }
        if let Some(y) = self.limit.map(|limit| frame.y(limit)) {
            let _ = write!(svg, r#"<path class="step" d="M{left} {y:.1}H{right}"/>"#);
            let label_y = if y < top + LABEL_HEIGHT { y + 13.0 } else { y - 4.0 };
            add_text(&mut svg, "step-label", (right, label_y), "end", "Goal");
        }
        // The labels take turns in two rows, so each has room up to the next but one.
        for (index, (x, label)) in marks.iter().enumerate() {
            let y = if index % 2 == 0 { 12.0 } else { 27.0 };
            let room = marks.get(index + 2).map_or(width, |(next, _)| *next) - x - 10.0;
            let _ = write!(svg, r#"<path class="step" d="M{x:.1} {}V{bottom}"/>"#, y - 9.0);
            if room > 4.0 * CHARACTER_WIDTH {
                let label = text::shorten(label, (room / CHARACTER_WIDTH) as usize - 1);
                add_text(&mut svg, "step-label", (x + 5.0, y), "start", &label);
            }
        }
        self.add_lines(&mut svg, &frame);
        self.add_labels(&mut svg, &frame);
        svg
    }

    fn horizontal_ticks(&self, frame: &Frame) -> Vec<(f32, String)> {
        let Some(longest) = self.categories.iter().map(String::len).max() else {
            return frame.time_ticks().map(|second| (second as f32, clock(Duration::from_secs(second)))).collect();
        };
        let needed = (longest + 1) as f32 * CHARACTER_WIDTH * self.categories.len() as f32;
        let step = (needed / (frame.right - frame.left).max(1.0)).ceil() as usize;
        let labels = self.categories.iter().enumerate().step_by(step);
        labels.map(|(point, label)| (self.second_of(point), label.clone())).collect()
    }

    fn add_lines(&self, svg: &mut String, frame: &Frame) {
        for line in &self.lines {
            let band = self.band(frame, line);
            let curve = self.curve(frame, line);
            let style = line.style % STYLES;
            let _ = write!(
                svg,
                r#"<g class="variant-{style}"><path class="band" d="{band}"/><path class="curve" d="{curve}"/></g>"#
            );
        }
    }

    fn curve(&self, frame: &Frame, line: &Line) -> String {
        let mut path = String::new();
        let mut is_drawing = false;
        for (point, value) in line.points.iter().enumerate() {
            if let Some(value) = value {
                let position = format!("{:.1} {:.1}", frame.x(self.second_of(point)), frame.y(*value));
                // A sample between two gaps must be visible too.
                let _ = if is_drawing { write!(path, "L{position}") } else { write!(path, "M{position}h2h-2") };
            }
            is_drawing = value.is_some();
        }
        path
    }

    fn band(&self, frame: &Frame, line: &Line) -> String {
        let ranges = line.band.iter().enumerate().filter_map(|(point, range)| Some((point, (*range)?)));
        let upper = ranges.clone().map(|(point, (_, high))| (point, high));
        let lower = ranges.rev().map(|(point, (low, _))| (point, low));
        let mut path = String::new();
        for (point, value) in upper.chain(lower) {
            let command = if path.is_empty() { 'M' } else { 'L' };
            let _ = write!(path, "{command}{:.1} {:.1}", frame.x(self.second_of(point)), frame.y(value));
        }
        path
    }

    /// Puts each label on its line, where that is furthest from the other lines and no other label is.
    fn add_labels(&self, svg: &mut String, frame: &Frame) {
        let mut taken: Vec<(f32, f32, f32)> = Vec::new();
        for line in self.lines.iter().filter(|line| !line.label.is_empty()) {
            let label = text::shorten(&line.label, 24);
            let half_width = (label.chars().count() as f32 * (CHARACTER_WIDTH + 0.6) + 11.0) / 2.0;
            let mut best = None;
            let mut best_room = f32::MIN;
            for (point, value) in line.points.iter().enumerate() {
                let Some(y) = value.map(|value| frame.y(value)) else { continue };
                let x = frame.x(self.second_of(point)).clamp(frame.left + half_width, frame.right - half_width);
                let others = self.lines.iter().filter(|other| !std::ptr::eq(*other, line));
                let distances = others.filter_map(|other| Some((frame.y((*other.points.get(point)?)?) - y).abs()));
                let overlaps = |(other_x, other_y, other_width): &(f32, f32, f32)| {
                    (other_x - x).abs() < half_width + other_width + 4.0 && (other_y - y).abs() < LABEL_HEIGHT + 2.0
                };
                // Among equal places, the later ones are clear of the steps.
                let room = distances.fold(frame.bottom, f32::min) + point as f32 / line.points.len() as f32 * 3.0;
                let y = y.min(frame.bottom - LABEL_HEIGHT / 4.0);
                if room > best_room && !taken.iter().any(overlaps) {
                    best_room = room;
                    best = Some((x, y));
                }
            }
            let Some((x, y)) = best else { continue };
            taken.push((x, y, half_width));
            let _ = write!(
                svg,
                r#"<g class="letter variant-{}" transform="translate({x:.1} {y:.1})">"#,
                line.style % STYLES
            );
            let _ = write!(
                svg,
                r#"<rect x="{:.1}" y="-9" width="{:.1}" height="18" rx="4"/>"#,
                -half_width,
                2.0 * half_width
            );
            add_text(svg, "", (0.0, 4.0), "middle", &label);
            svg.push_str("</g>");
        }
    }
}

impl Frame {
    /// The horizontal position of a second.
    pub fn x(&self, second: f32) -> f32 {
        self.left + (second - self.seconds.0) / (self.seconds.1 - self.seconds.0) * (self.right - self.left)
    }

    /// The vertical position of a value.
    pub fn y(&self, value: f32) -> f32 {
        let scale = |value: f32| if self.is_logarithmic { value.max(self.ticks[0]).log10() } else { value };
        let lowest = scale(self.ticks[0]);
        let highest = scale(self.ticks[self.ticks.len() - 1]);
        self.bottom - (scale(value) - lowest) / (highest - lowest) * (self.bottom - self.top)
    }

    fn time_ticks(&self) -> impl Iterator<Item = u64> {
        let least = (self.seconds.1 - self.seconds.0) * 60.0 / (self.right - self.left).max(60.0);
        let usual = [5, 10, 15, 30, 60, 120, 300, 600].into_iter().find(|step| *step as f32 >= least);
        let step = usual.unwrap_or((least as u64).next_multiple_of(600).max(600));
        ((self.seconds.0 as u64).next_multiple_of(step)..=self.seconds.1 as u64).step_by(step as usize)
    }
}

/// The next of 1, 2, 5, 10, 20 and so on.
fn round_step(least: f32) -> f32 {
    let magnitude = 10_f32.powf(least.max(1.0).log10().floor());
    [1.0, 2.0, 5.0].map(|step| step * magnitude).into_iter().find(|step| *step >= least).unwrap_or(10.0 * magnitude)
}

fn add_text(svg: &mut String, class: &str, (x, y): (f32, f32), anchor: &str, text: &str) {
    let _ =
        write!(svg, r#"<text class="{class}" x="{x:.1}" y="{y:.1}" text-anchor="{anchor}">{}</text>"#, escape(text));
}
