//! The vertical axis of a chart in the Metrics tab.

use super::{Chart, ChartUnit, Series};
use crate::text;

impl Chart {
    /// The values at the bottom and at the top of the axis: round numbers, or powers of ten for a logarithmic axis.
    pub fn axis(&self) -> (f32, f32) {
        let max = self.series.iter().filter_map(Series::peak).fold(1.0, f32::max);
        let magnitude = 10_f32.powf(max.log10().floor());
        match self.unit {
            ChartUnit::Count | ChartUnit::Bytes => (
                0.0,
                [1.0, 2.0, 5.0, 10.0].map(|step| step * magnitude).into_iter().find(|top| *top >= max).unwrap_or(max),
            ),
            ChartUnit::Millis => (1.0, 10_f32.powf(max.log10().ceil().max(1.0))),
        }
    }

    /// The height of a value on an axis, from 0 to 1.
    pub fn height(&self, (bottom, top): (f32, f32), value: f32) -> f32 {
        match self.unit {
            ChartUnit::Count | ChartUnit::Bytes => value / top,
            ChartUnit::Millis => (value.max(bottom) / bottom).log10() / (top / bottom).log10(),
        }
    }

    /// A value as text, with the chart's unit.
    pub fn format(&self, value: f32) -> String {
        self.unit.format(value)
    }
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
