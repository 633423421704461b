//! Divides the tasks among the instances. A task stays where its state is, as far as the balance allows.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use shore_base::SmallSort;

use super::TaskId;

/// What an instance tells the group's leader.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Candidate {
    /// The hash of `describe()`. Task ids mean the same only in equal topologies.
    pub topology: i32,
    pub active: BTreeSet<TaskId>,
    /// The tasks of which it has stores, with the sum of their changelog offsets.
    pub state: BTreeMap<TaskId, i64>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Assignment {
    pub active: BTreeSet<TaskId>,
    pub standby: BTreeSet<TaskId>,
}

/// Returns the assignment of each candidate.
pub(super) fn assign(
    candidates: &[Candidate],
    stateful: &[TaskId],
    stateless: &[TaskId],
    standby_replicas: usize,
) -> Vec<Assignment> {
    let mut assignments = vec![Assignment::default(); candidates.len()];
    assign_active(candidates, &mut assignments, stateful, stateful.len());
    assign_active(candidates, &mut assignments, stateless, stateful.len() + stateless.len());
    for task in stateful {
        let mut others: Vec<usize> =
            (0..candidates.len()).filter(|index| !assignments[*index].active.contains(task)).collect();
        others.small_sort_by_key(|index| {
            (Reverse(candidates[*index].state.get(task)), assignments[*index].standby.len())
        });
        for index in others.into_iter().take(standby_replicas) {
            assignments[index].standby.insert(*task);
        }
    }
    assignments
}

/// `total` includes the tasks that are already assigned.
fn assign_active(candidates: &[Candidate], assignments: &mut [Assignment], tasks: &[TaskId], total: usize) {
    let Some(share) = total.checked_div(candidates.len()) else { return };
    let owner = |task| candidates.iter().position(|candidate| candidate.active.contains(task));
    let mut rest = Vec::new();
    for task in tasks {
        let has_spare =
            assignments.iter().filter(|other| other.active.len() > share).count() < total % candidates.len();
        match owner(task).filter(|index| assignments[*index].active.len() < share + usize::from(has_spare)) {
            Some(index) => {
                assignments[index].active.insert(*task);
            }
            None => rest.push(task),
        }
    }
    for task in rest {
        let best = (0..candidates.len()).min_by_key(|index| {
            let state = candidates[*index].state.get(task);
            // After a crash, a quick start matters more than the balance.
            let takes_over = state.filter(|_| owner(task).is_none());
            (Reverse(takes_over), assignments[*index].active.len(), Reverse(state))
        });
        assignments[best.unwrap_or(0)].active.insert(*task);
    }
}
