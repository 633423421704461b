//! The messages of the workers that only play runs: those of a challenge's test, or of a comparison.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_experiment::compare::RunResult;
use shore_lesson::challenge::{Change, RunReport};

use super::Solution;

/// The test or the comparison whose runs a worker plays.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Job {
    Test {
        file: Rc<str>,
        solution: Solution,
    },
    /// The text of a [`Comparison`](shore_experiment::compare::Comparison). Its schedule numbers the runs.
    Comparison(Rc<str>),
}

/// A message from such a worker.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum RunUpdate {
    /// These changes were applied to the start state of the challenge.
    Prepared(Rc<[Change]>),
    /// The worker has played this many more seconds of the comparison.
    Progress(u32),
    /// A run of the test has finished.
    Tested(Rc<RunReport>),
    /// A run of the comparison has finished.
    Compared(Rc<RunResult>),
    /// The runs cannot continue, for this reason.
    Failed(Rc<str>),
}
