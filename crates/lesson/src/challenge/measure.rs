//! The numbers that a run measures: guarantees, which have a limit, and costs, which have none.

use serde::{Deserialize, Serialize};

use crate::goal::{ClusterState, Query, Value, parse_query};
use crate::syntax::{Directive, LessonError, group_under};
use crate::template::Template;

#[derive(Debug)]
pub(crate) struct Measure {
    pub text: MeasureText,
    query: Query,
    /// Only the value at the end of the run counts. Otherwise the highest one does.
    pub is_final: bool,
    /// The line of the report when the value first exceeds the limit.
    pub broken: Template,
}

/// A guarantee or a cost, as the page lists it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MeasureText {
    /// Such as "Each send succeeds or fails within 15 s".
    pub label: String,
    /// Follows a value, such as `s` or `lost`. Can be empty.
    pub unit: String,
    /// The highest value that keeps a guarantee. `None` for a cost.
    pub limit: Option<i64>,
}

impl MeasureText {
    /// Whether this value breaks the guarantee.
    pub fn is_broken_by(&self, value: i64) -> bool {
        self.limit.is_some_and(|limit| value > limit)
    }
}

impl Measure {
    /// `kind` is the directive that begins each measure: `guarantee` or `cost`.
    pub fn read_all(kind: &str, directives: &[&Directive]) -> Result<Vec<Self>, LessonError> {
        group_under(kind, directives)?.iter().map(|group| Self::read(group[0], &group[1..])).collect()
    }

    fn read(head: &Directive, details: &[&Directive]) -> Result<Self, LessonError> {
        let mut source = None;
        let mut limit = None;
        let mut unit = None;
        let mut broken = None;
        for directive in details {
            match directive.name {
                "limit" => directive.set_once(&mut limit, directive.number(0, 1_000_000_000)?.into())?,
                "unit" => directive.set_once(&mut unit, directive.value.to_owned())?,
                "broken" => {
                    let text = Template::read(directive)?;
                    directive.set_once(&mut broken, text)?;
                }
                _ => directive.set_once(&mut source, directive)?,
            }
        }
        let Some(source) = source else {
            return Err(head
                .line
                .error("a line such as \"highest: lag(billing)\" or \"final: lost(orders)\" must follow"));
        };
        if head.name == "guarantee" && (limit.is_none() || broken.is_none()) {
            return Err(head
                .line
                .error("a guarantee needs a \"limit:\", and a \"broken:\" with a line for the report"));
        }
        Ok(Self {
            text: MeasureText { label: head.value.to_owned(), unit: unit.unwrap_or_default(), limit },
            query: parse_query(source.value).map_err(|error| source.error_at(error))?,
            is_final: source.name == "final",
            broken: broken.unwrap_or_default(),
        })
    }

    /// Fails on a misspelled name, for which most facts are 0, so that the guarantee would always hold.
    pub(crate) fn check_names(&self, cluster: &ClusterState) -> Result<(), String> {
        cluster.check_argument(&self.query).map_err(|reason| format!("for \"{}\", {reason}", self.text.label))
    }

    pub(crate) fn evaluate(&self, cluster: &ClusterState) -> Result<i64, String> {
        match self.query.evaluate(cluster) {
            Value::Number(number) => Ok(number.ceil() as i64),
            Value::Text(text) => Err(format!("\"{}\" measures \"{text}\", which is not a number", self.text.label)),
        }
    }
}
