//! The messages about a challenge. Its tests run in separate workers.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_lesson::challenge::{ChallengeText, Change, CrashedClient, SourceFile};

/// A message from the worker that runs the learner's cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum ChallengeUpdate {
    /// `consumers` has the actions that have added the consumers of the start state.
    Began { text: Rc<ChallengeText>, consumers: Vec<String> },
    /// The learner's set-up at the point in time that is shown.
    SetUp { changes: Rc<[Change]>, crashed: Vec<CrashedClient>, recreated_topics: Vec<String> },
}

/// What a test runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Solution {
    Own(Rc<[Change]>),
    Reference,
    /// The source of the learner's program.
    Program(Rc<SourceFile>),
}
