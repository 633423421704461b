//! Divides the runs of a test among several workers.

use std::rc::Rc;

use gloo::utils::window;
use shore_lesson::challenge::RUNS;
use shore_view::message::{FromWorker, Solution, Start, TestUpdate};
use shore_view::state::{Msg, WorkerState};
use yew::prelude::*;

use crate::ui::app::STORE;
use crate::ui::worker_link::WorkerLink;

/// Each worker prepares the set-up again, so more of them would gain little.
const MAX_WORKERS: u32 = 4;

/// Tests `solution`. The workers end when it changes, or when the component is removed.
#[hook]
pub fn use_test_workers<F>(file: Rc<str>, solution: Option<Solution>, on_update: F)
where
    F: Fn(Solution, TestUpdate) + Clone + 'static,
{
    use_effect_with(solution, move |solution| {
        let links = solution.as_ref().map(|solution| start_workers(&file, solution, on_update)).unwrap_or_default();
        move || {
            for link in links {
                link.leave();
            }
        }
    });
}

fn start_workers(
    file: &Rc<str>,
    solution: &Solution,
    on_update: impl Fn(Solution, TestUpdate) + Clone + 'static,
) -> Vec<Rc<WorkerLink>> {
    let count = (window().navigator().hardware_concurrency() as u32).clamp(1, MAX_WORKERS);
    let start_worker = |first_run: u32| {
        let runs = (first_run..=RUNS).step_by(count as usize).collect();
        let start = Start::Test { file: file.clone(), solution: solution.clone(), runs };
        let link = WorkerLink::for_cluster(STORE, &start);
        let solution = solution.clone();
        let on_update = on_update.clone();
        link.start(start, move |message| {
            let update = match message {
                Msg::FromWorker(FromWorker::Test(update)) => update,
                Msg::FromWorker(FromWorker::Crashed { .. }) => {
                    TestUpdate::Failed("its worker has crashed; try a smaller set-up".into())
                }
                Msg::WorkerState(WorkerState::NotLoaded) => {
                    TestUpdate::Failed("its worker could not be loaded; check the connection".into())
                }
                _ => return,
            };
            on_update(solution.clone(), update);
        });
        link
    };
    (1..=count).map(start_worker).collect()
}
