//! A goal: a limit for one figure, which each run of a variant must keep.

use std::fmt;

use shore_sim::settings::Unit;
use shore_view::message::Pricing;

use super::{Figure, Measure, Quantity, RunResult};
use crate::ExperimentError;

/// Such as `latency.p99 <= 2s`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Goal {
    pub measure: Measure,
    /// As the user has typed it. [`Self::limit`] checks it.
    pub limit: String,
}

impl Goal {
    /// A goal with a usual limit.
    pub fn new(measure: Measure) -> Self {
        let limit = match (measure, measure.quantity()) {
            (Measure::SmallestIsr, _) => "2",
            (_, Quantity::Count) => "0",
            (_, Quantity::Time) => "2 s",
            (_, Quantity::Bytes) => "1 GB",
            (_, Quantity::Dollars) => "$100",
        };
        Self { measure, limit: limit.to_owned() }
    }

    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let id = text.split([' ', '<', '>', '=']).next().unwrap_or_default();
        let measure = Measure::find(id).ok_or_else(|| {
            let ids: Vec<&str> = Measure::ALL.iter().map(|measure| measure.id()).collect();
            let advice = if id.contains(':') { "choose a group with \"# Group: NAME\", and " } else { "" };
            format!("the goal \"{text}\" names no figure; {advice}use one of {}", ids.join(", "))
        })?;
        let limit = text[id.len()..].trim_start().strip_prefix(operator(measure));
        let limit = limit.ok_or_else(|| format!("write the goal \"{text}\" as in \"{}\"", Self::new(measure)))?;
        Ok(Self { measure, limit: limit.trim().to_owned() })
    }

    /// In the unit of a [`Figure`].
    pub fn limit(&self) -> Result<u64, ExperimentError> {
        let text = self.limit.trim().trim_end_matches("/s");
        let number = match self.measure.quantity() {
            Quantity::Count => text.replace(',', "").parse().ok(),
            Quantity::Dollars => text.replace([',', '$'], "").parse().ok().map(|dollars: f64| dollars * 100.0),
            // Without a unit, nobody knows whether 2 means seconds.
            _ if text != "0" && text.parse::<f64>().is_ok() => None,
            Quantity::Time => Unit::Millis.convert(text).ok().and_then(|it| it.parse().ok()).map(|it: f64| it * 1e3),
            Quantity::Bytes => Unit::Bytes.convert(text).ok().and_then(|it| it.parse().ok()),
        };
        let limit = number.filter(|number: &f64| *number >= 0.0).map(|number| number.round() as u64);
        let example = Self::new(self.measure).limit;
        limit.ok_or_else(|| format!("the goal \"{}\" needs a limit such as {example}", self.measure.label()).into())
    }

    /// A figure that is unknown does not meet a goal.
    pub(super) fn is_met_by(&self, run: &RunResult, pricing: Pricing) -> bool {
        let Ok(limit) = self.limit() else { return false };
        let Figure { value, is_lower_bound, .. } = run.priced_figure(self.measure, pricing);
        let is_unknown = is_lower_bound || (value == 0 && self.measure.is_missing_if_zero());
        !is_unknown && if self.measure.is_better_if_higher() { value >= limit } else { value <= limit }
    }

    /// "at most" or "at least".
    pub fn relation(&self) -> &'static str {
        if self.measure.is_better_if_higher() { "at least" } else { "at most" }
    }

    /// Such as "Highest lag: at most 1,000".
    pub fn describe(&self) -> String {
        format!("{}: {} {}", self.measure.label(), self.relation(), self.limit.trim())
    }
}

impl fmt::Display for Goal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.measure.id(), operator(self.measure), self.limit)
    }
}

fn operator(measure: Measure) -> &'static str {
    if measure.is_better_if_higher() { ">=" } else { "<=" }
}
