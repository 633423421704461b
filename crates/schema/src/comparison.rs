//! The result types and the work limit of the compatibility checks.

use std::fmt;

/// A reason why a reader cannot read the data of a writer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Incompatibility {
    /// Such as `READER_FIELD_MISSING_DEFAULT_VALUE`.
    pub rule: &'static str,
    /// The field or the type, such as `Order.country`.
    pub path: String,
    /// Completes a sentence that begins with the path.
    pub problem: String,
}

/// Comparing two schemas would take too much time or stack, or needs a pattern that we cannot compile.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TooComplex;

/// The first distinct incompatibilities.
#[derive(Clone, Default)]
pub(crate) struct Findings(pub Vec<Incompatibility>);

/// Limits the work of recursive comparisons.
#[derive(Default)]
pub struct Budget {
    depth: u32,
    steps: u64,
}

pub(crate) const MAX_QUOTED_LENGTH: usize = 300;
const MAX_FINDINGS: usize = 10;
const MAX_DEPTH: u32 = 100;
const MAX_STEPS: u64 = 3_000_000;

impl Incompatibility {
    /// Shortens long texts, because they quote the schemas.
    pub(crate) fn new(rule: &'static str, path: &str, problem: &str) -> Self {
        Self { rule, path: format!("{path:.MAX_QUOTED_LENGTH$}"), problem: format!("{problem:.MAX_QUOTED_LENGTH$}") }
    }
}

impl fmt::Display for Incompatibility {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} ({})", self.path, self.problem, self.rule)
    }
}

impl Findings {
    pub fn add(&mut self, rule: &'static str, path: &str, problem: &str) {
        self.merge(Self(vec![Incompatibility::new(rule, path, problem)]));
    }

    pub fn merge(&mut self, other: Self) {
        for finding in other.0 {
            if self.0.len() < MAX_FINDINGS && !self.0.contains(&finding) {
                self.0.push(finding);
            }
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Budget {
    pub(crate) fn enter(&mut self) -> Result<(), TooComplex> {
        self.depth += 1;
        // A step can keep findings in memory.
        self.spend(10)
    }

    pub(crate) fn leave(&mut self) {
        self.depth -= 1;
    }

    pub(crate) fn spend(&mut self, steps: usize) -> Result<(), TooComplex> {
        self.steps += steps as u64;
        if self.depth > MAX_DEPTH || self.steps > MAX_STEPS { Err(TooComplex) } else { Ok(()) }
    }
}
