//! Divides the runs of a comparison among several workers.

use std::rc::Rc;

use gloo::utils::window;
use shore_experiment::compare::{Comparison, Cost};
use shore_page_model::protocol::{CompareUpdate, FromWorker, STORE, Start};
use shore_page_model::state::{CompareMsg, CompareState, Msg, WorkerState};
use yew::prelude::*;

use crate::ui::context::Ui;
use crate::ui::worker_link::WorkerLink;

/// The memory that all workers may use together, and what one needs beside its disks.
const MEMORY_BYTES: u64 = 3_000_000_000;
const WORKER_BYTES: u64 = 150_000_000;

/// Runs the workers while the comparison is in progress.
#[hook]
pub fn use_workers(ui: &Ui, state: &CompareState) {
    let ui = ui.clone();
    let played = state.played.clone();
    use_effect_with(state.attempt, move |attempt| {
        let links = played.filter(|_| attempt.is_some()).map(|played| start_workers(&ui, &played));
        move || {
            for link in links.into_iter().flatten() {
                link.leave();
            }
        }
    });
}

/// All cores but one, which keeps the page responsive.
pub fn worker_count(comparison: &Comparison, costs: &[Cost]) -> usize {
    let cores = window().navigator().hardware_concurrency() as usize;
    let bytes = costs.iter().map(|cost| cost.disk_bytes).max().unwrap_or(0) + WORKER_BYTES;
    cores.saturating_sub(1).min((MEMORY_BYTES / bytes) as usize).clamp(1, comparison.schedule().len())
}

fn start_workers(ui: &Ui, comparison: &Comparison) -> Vec<Rc<WorkerLink>> {
    let count = worker_count(comparison, &comparison.check().unwrap_or_default());
    let text: Rc<str> = comparison.to_string().into();
    let start_worker = |index: usize| {
        let runs = comparison.schedule().into_iter().skip(index).step_by(count).collect();
        let start = Start::Compare { text: text.clone(), runs };
        let link = WorkerLink::for_cluster(STORE, &start);
        let ui = ui.clone();
        link.start(start, move |message| {
            let update = match message {
                Msg::FromWorker(FromWorker::Compare(update)) => update,
                Msg::FromWorker(FromWorker::Crashed { .. }) => {
                    CompareUpdate::Failed("a worker has crashed; try a smaller scenario".into())
                }
                Msg::WorkerState(WorkerState::NotLoaded) => {
                    CompareUpdate::Failed("a worker could not be loaded; check the connection".into())
                }
                _ => return,
            };
            ui.send(Msg::Compare(CompareMsg::Update(update)));
        });
        link
    };
    (0..count).map(start_worker).collect()
}
