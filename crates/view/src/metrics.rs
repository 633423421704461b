//! The charts of the Metrics tab, and the same figures as CSV.

use std::fmt::Write;
use std::ops::Range;
use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_sim::ledger::{Histogram, Metrics, Traffic};

use crate::text;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Charts {
    /// The second at which the first point begins.
    pub first_second: u64,
    pub seconds_per_point: u64,
    pub charts: Vec<Chart>,
    /// The seconds on the axis. `None` for the whole run, which has the axis of the time bar.
    pub window: Option<Range<u64>>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Chart {
    /// The name that lessons use.
    pub name: Rc<str>,
    pub title: Rc<str>,
    pub subtitle: Rc<str>,
    pub unit: Unit,
    pub series: Vec<Series>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Unit {
    Count,
    /// Drawn on a logarithmic axis.
    Millis,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Series {
    pub name: Rc<str>,
    /// The name of its column in a CSV file.
    pub column: Rc<str>,
    /// `None` where there are no samples.
    pub points: Vec<Option<f32>>,
}

/// The time ranges that a visitor can choose, in seconds.
pub const RANGES: [(Option<u64>, &str); 5] = [
    (None, "Whole run"),
    (Some(60), "1 minute"),
    (Some(300), "5 minutes"),
    (Some(900), "15 minutes"),
    (Some(3_600), "1 hour"),
];

/// The last `length` seconds of a run. After a rewind, the window moves back by whole lengths until it contains the
/// second that is shown, so that a click within the window does not move it.
pub fn window(length: u64, shown: u64, end: u64) -> Range<u64> {
    let pages_back = end.saturating_sub(shown + 1) / length.max(1);
    let start = end.saturating_sub((pages_back + 1) * length);
    start..start + length
}

/// The figures of a topic, or of all, in at most `max_points` points. Leaves out the last point if it is incomplete.
pub fn charts(metrics: &Metrics, seconds: Range<u64>, topic: Option<&str>, max_points: u64) -> Charts {
    // Powers of two keep the old points in place while the history grows.
    let length = seconds.end.saturating_sub(seconds.start);
    let step = length.div_ceil(max_points.max(1)).next_power_of_two().max(metrics.resolution_seconds());
    let first_second = seconds.start / step * step;
    let starts = (first_second / step..seconds.end / step).map(|index| index * step);
    let points: Vec<Traffic> = starts.map(|start| metrics.traffic(start..start + step, topic)).collect();
    let series = |name: &str, column: &str, value: &dyn Fn(&Traffic) -> Option<f32>| Series {
        name: name.into(),
        column: column.into(),
        points: points.iter().map(value).collect(),
    };
    let percentiles = |column: &str, histogram: &dyn Fn(&Traffic) -> Option<&Histogram>| {
        let of = |percent: u64| {
            let millis = |point: &Traffic| Some(histogram(point)?.percentile(percent)?.as_micros() as f32 / 1_000.0);
            series(&format!("p{percent}"), &format!("{column}_p{percent}_ms"), &millis)
        };
        vec![of(50), of(99)]
    };
    let mut groups: Vec<&Rc<str>> = points.iter().flat_map(|point| &point.lags).map(|(group, _)| group).collect();
    groups.extend(points.iter().flat_map(|point| &point.end_to_end_latencies).map(|(group, _)| group));
    groups.sort_unstable();
    groups.dedup();
    let lag = |group: &Rc<str>| {
        let lag = |point: &Traffic| point.lags.iter().find(|(name, _)| name == group).map(|(_, lag)| *lag as f32);
        series(group, &format!("lag_{group}"), &lag)
    };
    let throughput = vec![
        series("In", "records_in_per_second", &|point| Some(point.written as f32 / step as f32)),
        series("Out, all groups", "records_out_per_second", &|point| Some(point.handled as f32 / step as f32)),
    ];
    let under_replicated =
        series("Partitions", "under_replicated_partitions", &|point| Some(point.under_replicated as f32));
    let chart = |name: &str, title: &str, subtitle: &str, unit, series| Chart {
        name: name.into(),
        title: title.into(),
        subtitle: subtitle.into(),
        unit,
        series,
    };
    let latency = |group: &&Rc<str>| {
        let series = percentiles(&format!("end_to_end_latency_{group}"), &|point| {
            point.end_to_end_latencies.iter().find(|(name, _)| name == *group).map(|(_, latency)| latency)
        });
        let title = format!("End-to-end latency of {group}");
        chart("end-to-end-latency", &title, "From send to consumer, log scale", Unit::Millis, series)
    };
    let mut charts = vec![
        chart("throughput", "Throughput", "Records per second", Unit::Count, throughput),
        chart(
            "produce-latency",
            "Produce latency",
            "From send to acknowledgement, log scale",
            Unit::Millis,
            percentiles("produce_latency", &|point| Some(&point.produce_latency)),
        ),
    ];
    charts.extend(groups.iter().map(latency));
    charts.extend([
        chart("lag", "Consumer lag", "Records, by group", Unit::Count, groups.into_iter().map(lag).collect()),
        chart(
            "under-replicated",
            "Under-replicated partitions",
            "Without those of internal topics",
            Unit::Count,
            vec![under_replicated],
        ),
    ]);
    Charts { first_second, seconds_per_point: step, charts, window: None }
}

impl Charts {
    pub fn point_count(&self) -> usize {
        self.charts.iter().flat_map(|chart| &chart.series).map(|series| series.points.len()).next().unwrap_or(0)
    }

    /// The index of the point that contains this time, or of the nearest one.
    pub fn point_at(&self, micros: u64) -> usize {
        let index = (micros / 1_000_000).saturating_sub(self.first_second) / self.seconds_per_point.max(1);
        (index as usize).min(self.point_count().saturating_sub(1))
    }

    pub fn start_micros(&self, point: usize) -> u64 {
        (self.first_second + point as u64 * self.seconds_per_point) * 1_000_000
    }

    pub fn to_csv(&self) -> String {
        let all = || self.charts.iter().flat_map(|chart| &chart.series);
        let mut csv = "second".to_owned();
        for column in all().map(|series| &series.column) {
            let _ = match column.contains([',', '"', '\n', '\r']) {
                true => write!(csv, ",\"{}\"", column.replace('"', "\"\"")),
                false => write!(csv, ",{column}"),
            };
        }
        for index in 0..self.point_count() {
            let _ = write!(csv, "\n{}", self.start_micros(index) / 1_000_000);
            for series in all() {
                let _ = write!(csv, ",{}", series.points[index].map(|value| value.to_string()).unwrap_or_default());
            }
        }
        csv + "\n"
    }
}

impl Series {
    pub fn peak(&self) -> Option<f32> {
        self.points.iter().flatten().copied().reduce(f32::max)
    }
}

impl Chart {
    /// The values at the bottom and at the top of the axis: round numbers, or powers of ten for a logarithmic axis.
    pub fn axis(&self) -> (f32, f32) {
        let max = self.series.iter().filter_map(Series::peak).fold(1.0, f32::max);
        let magnitude = 10_f32.powf(max.log10().floor());
        match self.unit {
            Unit::Count => (
                0.0,
                [1.0, 2.0, 5.0, 10.0].map(|step| step * magnitude).into_iter().find(|top| *top >= max).unwrap_or(max),
            ),
            Unit::Millis => (1.0, 10_f32.powf(max.log10().ceil().max(1.0))),
        }
    }

    /// The height of a value on an axis, from 0 to 1.
    pub fn height(&self, (bottom, top): (f32, f32), value: f32) -> f32 {
        match self.unit {
            Unit::Count => value / top,
            Unit::Millis => (value.max(bottom) / bottom).log10() / (top / bottom).log10(),
        }
    }

    pub fn format(&self, value: f32) -> String {
        match self.unit {
            Unit::Count if value < 10.0 && value.fract() != 0.0 => format!("{value:.1}"),
            Unit::Count => text::format_number(value.round() as i64),
            Unit::Millis => text::duration((value * 1_000.0).round() as u64),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_window_follows_the_end_and_contains_the_shown_second() {
        let cases = [(20, 20, 0..60), (200, 200, 140..200), (140, 200, 140..200), (139, 200, 80..140), (5, 200, 0..60)];
        for (shown, end, expected) in cases {
            assert_eq!(window(60, shown, end), expected, "{shown} of {end}");
        }
    }
}
