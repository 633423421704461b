//! The charts of the Metrics tab, and the same figures as CSV.

use std::fmt::Write;
use std::ops::Range;
use std::rc::Rc;

use serde::{Deserialize, Serialize};

use crate::text;

/// The topic and the time range of the charts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MetricsQuery {
    /// `None` for all topics.
    pub topic: Option<Rc<str>>,
    /// `None` for the whole branch.
    pub range_seconds: Option<u64>,
}

/// Charts with a common time axis. All their series have the same number of points.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Charts {
    /// The second at which the first point begins.
    pub first_second: u64,
    pub seconds_per_point: u64,
    pub charts: Vec<Chart>,
    /// The seconds on the axis. `None` for the whole run, which has the axis of the time bar.
    pub window: Option<Range<u64>>,
}

impl Charts {
    /// The length of every series.
    pub fn point_count(&self) -> usize {
        self.charts.iter().flat_map(|chart| &chart.series).map(|series| series.points.len()).next().unwrap_or(0)
    }

    /// The index of the point that contains this time, or of the nearest one.
    pub fn point_at(&self, micros: u64) -> usize {
        let index = (micros / 1_000_000).saturating_sub(self.first_second) / self.seconds_per_point.max(1);
        (index as usize).min(self.point_count().saturating_sub(1))
    }

    /// The time at which a point begins. The index may be one past the last point.
    pub fn start_micros(&self, point: usize) -> u64 {
        (self.first_second + point as u64 * self.seconds_per_point) * 1_000_000
    }

    /// One row for each point, and one column for each series.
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

/// Series that share a vertical axis.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Chart {
    /// The name that lessons use.
    pub name: Rc<str>,
    pub title: Rc<str>,
    pub subtitle: Rc<str>,
    pub unit: ChartUnit,
    pub series: Vec<Series>,
}

/// Decides the scale of the vertical axis and the format of the values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ChartUnit {
    /// Drawn on a linear axis that starts at 0.
    Count,
    /// Drawn like a count.
    Bytes,
    /// Drawn on a logarithmic axis.
    Millis,
}

impl ChartUnit {
    /// A value as text, with this unit.
    pub fn format(self, value: f32) -> String {
        match self {
            Self::Count if value < 10.0 && value.fract() != 0.0 => format!("{value:.1}"),
            Self::Count => text::format_number(value.round() as i64),
            Self::Bytes => text::size(value as u64),
            Self::Millis => text::duration((value * 1_000.0).round() as u64),
        }
    }
}

/// One line of a chart.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Series {
    /// Its label beside the chart.
    pub name: Rc<str>,
    /// The name of its column in a CSV file.
    pub column: Rc<str>,
    /// `None` where there are no samples.
    pub points: Vec<Option<f32>>,
}

impl Series {
    /// The largest value. `None` without samples.
    pub fn peak(&self) -> Option<f32> {
        self.points.iter().flatten().copied().reduce(f32::max)
    }
}
