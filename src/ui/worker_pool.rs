//! Divides the runs of a comparison or of a challenge's test among several workers.

use gloo::utils::window;
use shore_page_model::protocol::{FromWorker, Job, RunUpdate, STORE, Start};
use shore_page_model::state::{Msg, WorkerState};
use yew::Callback;

use super::worker_link::WorkerLink;

/// Ends a worker.
pub type Stop = Box<dyn FnOnce()>;

/// Workers that end when it is dropped.
pub struct WorkerPool(Vec<Stop>);

impl WorkerPool {
    /// One worker for each core, up to a limit.
    pub fn size(limit: usize) -> usize {
        (window().navigator().hardware_concurrency() as usize).min(limit).max(1)
    }

    /// Calls `start_worker` with each worker's share of the runs. The first run is 1.
    pub fn start(runs: u32, limit: usize, start_worker: impl Fn(Vec<u32>) -> Stop) -> Self {
        let size = Self::size(limit);
        Self((1..=runs).take(size).map(|first| start_worker((first..=runs).step_by(size).collect())).collect())
    }
}

impl Drop for WorkerPool {
    fn drop(&mut self) {
        for stop in self.0.drain(..) {
            stop();
        }
    }
}

/// Starts a worker with the core.
pub fn start_worker(job: Job, runs: Vec<u32>, on_update: Callback<RunUpdate>) -> Stop {
    let start = Start::Runs { job, runs };
    let link = WorkerLink::for_cluster(STORE, &start);
    link.start(start, move |message| {
        on_update.emit(match message {
            Msg::FromWorker(FromWorker::Runs(update)) => update,
            Msg::FromWorker(FromWorker::Crashed { .. }) => {
                RunUpdate::Failed("a worker has crashed; try a smaller set-up".into())
            }
            Msg::WorkerState(WorkerState::NotLoaded) => {
                RunUpdate::Failed("a worker could not be loaded; check the connection".into())
            }
            _ => return,
        });
    });
    Box::new(move || link.leave())
}
