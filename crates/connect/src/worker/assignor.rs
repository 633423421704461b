//! Divides the jobs among the workers, and moves as few as possible.
//!
//! A job that has to move takes two rebalances. The first one revokes it, and its worker joins again when the job has
//! stopped. The second one assigns it. So two members never run the same job.

use super::state::Job;

/// The changes of one worker's jobs.
#[derive(Clone, Default)]
pub(super) struct Assignment {
    pub assigned: Vec<Job>,
    pub revoked: Vec<Job>,
}

/// `owned` has the current jobs of each worker. Connectors and tasks are balanced separately.
pub(super) fn assign(all: &[Job], owned: &[Vec<Job>]) -> Vec<Assignment> {
    let mut assignments = vec![Assignment::default(); owned.len()];
    let (tasks, connectors): (Vec<&Job>, Vec<&Job>) = all.iter().partition(|job| matches!(job, Job::Task(_)));
    balance(&connectors, owned, &mut assignments);
    balance(&tasks, owned, &mut assignments);
    assignments
}

fn balance(jobs: &[&Job], owned: &[Vec<Job>], assignments: &mut [Assignment]) {
    let workers = 0..owned.len();
    let fair_share = jobs.len() / workers.len();
    // This many workers get one job more.
    let mut remainder = jobs.len() % workers.len();
    let mut loads = vec![0; workers.len()];
    let mut free = Vec::new();
    for &job in jobs {
        let owners: Vec<usize> = workers.clone().filter(|worker| owned[*worker].contains(job)).collect();
        match owners[..] {
            [] => free.push(job),
            [owner] if loads[owner] < fair_share => loads[owner] += 1,
            [owner] if loads[owner] == fair_share && remainder > 0 => {
                loads[owner] += 1;
                remainder -= 1;
            }
            // The owner has too many jobs, or a worker that was cut off has returned.
            _ => {
                for owner in owners {
                    assignments[owner].revoked.push(job.clone());
                }
            }
        }
    }
    for job in free {
        let load = |worker: &usize| (loads[*worker], owned[*worker].len() + assignments[*worker].assigned.len());
        let worker = workers.clone().min_by_key(load).expect("the leader is a member");
        loads[worker] += 1;
        assignments[worker].assigned.push(job.clone());
    }
}
