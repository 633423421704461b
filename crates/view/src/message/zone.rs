//! Zones, the traffic between them, and what it costs.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
pub use shore_ledger::Purpose;

use crate::text;

/// A rack, or a site without brokers. Nodes, producers and members name their zones.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Zone {
    pub name: Rc<str>,
    /// It was killed as a whole, and has not been started since.
    pub is_down: bool,
    pub is_isolated: bool,
    /// The names of the clients that start when the zone does.
    pub down_clients: Vec<Rc<str>>,
    /// The microseconds that a message needs to each other zone.
    pub latencies: Vec<(Rc<str>, u64)>,
}

/// The average traffic between the zones.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ZoneRates {
    /// The length of the period.
    pub seconds: u64,
    pub routes: Vec<RouteRates>,
}

/// The traffic from one zone to another.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RouteRates {
    pub from: Rc<str>,
    pub to: Rc<str>,
    /// Bytes per second, in the order of [`Purpose::ALL`].
    pub rates: [f64; 3],
}

impl ZoneRates {
    /// The bytes per second of each purpose.
    pub fn between(&self, from: &str, to: &str) -> [f64; 3] {
        self.routes.iter().find(|it| *it.from == *from && *it.to == *to).map_or([0.0; 3], |route| route.rates)
    }

    /// The bytes per second on all routes.
    pub fn total(&self, purpose: Purpose) -> f64 {
        self.routes.iter().map(|route| route.rates[purpose as usize]).sum()
    }
}

/// How the visitor turns traffic into money.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Pricing {
    /// For both directions together.
    pub dollars_per_gigabyte: f64,
    /// The real load is this many times the simulated one.
    pub scale: f64,
}

impl Default for Pricing {
    /// Large clouds charge a cent for each gigabyte that leaves a zone, and a cent for each that enters one.
    fn default() -> Self {
        Self { dollars_per_gigabyte: 0.02, scale: 1.0 }
    }
}

impl Pricing {
    pub const MAX_PRICE: f64 = 100.0;
    pub const MAX_SCALE: f64 = 1_000_000.0;

    /// The inverse of [`Self::to_text`]. `None` unless both numbers are in their ranges.
    pub fn parse(text: &str) -> Option<Self> {
        let (price, scale) = text.split_once(' ')?;
        let dollars_per_gigabyte = price.parse().ok().filter(|price| (0.0..=Self::MAX_PRICE).contains(price))?;
        let scale = scale.parse().ok().filter(|scale| (1.0..=Self::MAX_SCALE).contains(scale))?;
        Some(Self { dollars_per_gigabyte, scale })
    }

    pub fn to_text(self) -> String {
        format!("{} {}", self.dollars_per_gigabyte, self.scale)
    }

    /// The gigabytes in 30 days, at the scaled load.
    pub fn monthly_gigabytes(self, bytes_per_second: f64) -> f64 {
        const MONTH_SECONDS: f64 = 30.0 * 86_400.0;
        bytes_per_second * self.scale * MONTH_SECONDS / 1e9
    }

    pub fn monthly_dollars(self, bytes_per_second: f64) -> f64 {
        self.monthly_gigabytes(bytes_per_second) * self.dollars_per_gigabyte
    }

    /// Such as `$1,555` or `$3.11`.
    pub fn monthly_cost(self, bytes_per_second: f64) -> String {
        text::dollars(self.monthly_dollars(bytes_per_second))
    }

    /// What a reader must know about a cost.
    pub fn assumptions(self) -> String {
        let price = format!("Costs are for 30 days at ${} per GB", self.dollars_per_gigabyte);
        if self.scale == 1.0 {
            return format!("{price}, without TCP and TLS overhead.");
        }
        format!(
            "{price}, scaled to {} times the simulated traffic. A real load has larger batches, and so less overhead.",
            self.scale
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_has_a_monthly_cost() {
        for (pricing, bytes_per_second, cost) in [
            ("0.02 1", 30e6, Some("$1,555")),
            ("0.02 1", 60e3, Some("$3.11")),
            ("0.01 1000", 60e3, Some("$1,555")),
            ("0 1", 30e6, Some("$0.00")),
            ("-1 1", 30e6, None),
            ("0.02 NaN", 30e6, None),
        ] {
            assert_eq!(Pricing::parse(pricing).map(|it| it.monthly_cost(bytes_per_second)).as_deref(), cost);
        }
    }
}
