//! Medians and ratios, as rows of the table that `cargo xtask bench` prints.

use crate::brokers::{Broker, Kind};

/// The measurements of one case: for each broker, one value per round.
pub struct Case {
    name: String,
    unit: &'static str,
    brokers: Vec<(Kind, Vec<f64>)>,
}

impl Case {
    pub fn new(name: String, unit: &'static str, brokers: &[Broker]) -> Self {
        Self { name, unit, brokers: brokers.iter().map(|broker| (broker.kind, Vec::new())).collect() }
    }

    pub fn add(&mut self, broker: usize, value: f64) {
        self.brokers[broker].1.push(value);
    }

    /// Adds the measurements of something that is not one of the brokers.
    pub fn add_reference(&mut self, kind: Kind, values: Vec<f64>) {
        self.brokers.push((kind, values));
    }

    /// Prints a row for each pair of brokers, if both ran: ours and the reference.
    pub fn print(mut self, pairs: &[(Kind, Kind, &str)]) {
        let medians: Vec<(Kind, f64)> = self.brokers.iter_mut().map(|(kind, rates)| (*kind, median(rates))).collect();
        let of = |kind: Kind| medians.iter().find(|(other, _)| *other == kind).map(|&(_, rate)| rate);
        for &(ours, reference, goal) in pairs {
            let Some(our_rate) = of(ours) else { continue };
            let Some(reference_rate) = of(reference) else { continue };
            let name = &self.name;
            let unit = self.unit;
            let ours = ours.name();
            let reference = reference.name();
            let ratio = our_rate / reference_rate;
            println!(
                "| {name}: {ours} to {reference} | {our_rate:.0} {unit} | {reference_rate:.0} {unit} | {ratio:.2}x | {goal} |"
            );
        }
    }
}

pub fn median(values: &mut [f64]) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}
