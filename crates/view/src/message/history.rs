//! The data of the time bar: the history of each branch of a cluster.

use std::rc::Rc;

use serde::{Deserialize, Serialize};

/// The history of a cluster, as the page shows it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct History {
    /// The earliest point in time to which the page can rewind.
    pub begin_micros: u64,
    /// The live end of the branch that is shown.
    pub end_micros: u64,
    /// The page shows the live end, not a replay.
    pub is_at_end: bool,
    /// The number of the branch that is shown.
    pub branch: u32,
    /// All branches, including the shown one.
    pub branches: Vec<Branch>,
    /// Appended records per second, in buckets of equal duration.
    pub throughput: Vec<u32>,
    /// Oldest first.
    pub marks: Vec<Rc<EventMark>>,
}

impl History {
    /// The right end of the time bar, for a branch that ends at `end_micros`. Its parent may be longer.
    pub fn bar_end(&self, end_micros: u64) -> u64 {
        let end = self.parent_branch().map_or(end_micros, |(parent, _)| parent.end_micros.max(end_micros));
        end.max(self.begin_micros + 1)
    }

    /// The time of the last mark within `reach` of `micros`, so that all events there have happened. Returns `micros`
    /// if no mark is in reach.
    pub fn snap_to_mark(&self, micros: u64, reach: u64) -> u64 {
        self.marks.iter().map(|mark| mark.at_micros).rfind(|at| at.abs_diff(micros) <= reach).unwrap_or(micros)
    }

    /// The parent of the shown branch, and the time of the fork.
    pub fn parent_branch(&self) -> Option<(&Branch, u64)> {
        let find = |number| self.branches.iter().find(|branch| branch.number == number);
        let (parent, at_micros) = find(self.branch)?.parent?;
        Some((find(parent)?, at_micros))
    }
}

/// A branch of the timeline. A change to the history forks a new one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Branch {
    /// The first branch is 1. The page labels it "Run 1".
    pub number: u32,
    /// The number of the parent branch, and the time of the fork in microseconds.
    pub parent: Option<(u32, u64)>,
    /// How far the branch has run.
    pub end_micros: u64,
}

/// An event on the time bar.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventMark {
    /// Just after the event, so that a seek to this time shows it.
    pub at_micros: u64,
    /// The subject and a short label: `Broker 1 killed`.
    pub text: Rc<str>,
    /// The name that CSS classes use.
    pub kind: Rc<str>,
}
