//! Divides the runs of a test among several workers.

use std::rc::Rc;

use gloo::utils::window;
use shore_lesson::challenge::{ChallengeText, RUNS, RunReport, SourceFile};
use shore_page_model::protocol::{FromWorker, STORE, Solution, Start, TestUpdate};
use shore_page_model::state::{Msg, WorkerState};
use wasm_bindgen::prelude::*;
use yew::prelude::*;

use crate::ui::browser::to_js;
use crate::ui::editor;
use crate::ui::worker_link::WorkerLink;

/// Each worker prepares the test again, so more of them would gain little.
const MAX_WORKERS: u32 = 4;

/// Ends a worker.
type Stop = Box<dyn FnOnce()>;

/// Tests `solution`. The workers end when it changes, or when the component is removed.
#[hook]
pub fn use_test_workers<F>(file: Rc<str>, text: Rc<ChallengeText>, solution: Option<Solution>, on_update: F)
where
    F: Fn(Solution, TestUpdate) + 'static,
{
    use_effect_with(solution, move |solution| {
        let stops = solution.clone().map(|solution| {
            let tested = solution.clone();
            start_workers(&file, &text, &solution, &Callback::from(move |update| on_update(tested.clone(), update)))
        });
        move || {
            for stop in stops.into_iter().flatten() {
                stop();
            }
        }
    });
}

fn start_workers(
    file: &Rc<str>,
    text: &ChallengeText,
    solution: &Solution,
    on_update: &Callback<TestUpdate>,
) -> Vec<Stop> {
    let count = (window().navigator().hardware_concurrency() as u32).clamp(1, MAX_WORKERS);
    let start_worker = |first_run: u32| {
        let runs = (first_run..=RUNS).step_by(count as usize).collect();
        match solution {
            Solution::Program(source) => test_program(text, source, runs, on_update.clone()),
            _ => test_set_up(Start::Test { file: file.clone(), solution: solution.clone(), runs }, on_update.clone()),
        }
    };
    (1..=count).map(start_worker).collect()
}

fn test_set_up(start: Start, on_update: Callback<TestUpdate>) -> Stop {
    let link = WorkerLink::for_cluster(STORE, &start);
    link.start(start, move |message| {
        on_update.emit(match message {
            Msg::FromWorker(FromWorker::Test(update)) => update,
            Msg::FromWorker(FromWorker::Crashed { .. }) => {
                TestUpdate::Failed("its worker has crashed; try a smaller set-up".into())
            }
            Msg::WorkerState(WorkerState::NotLoaded) => {
                TestUpdate::Failed("its worker could not be loaded; check the connection".into())
            }
            _ => return,
        });
    });
    Box::new(move || link.leave())
}

fn test_program(text: &ChallengeText, source: &SourceFile, runs: Vec<u32>, on_update: Callback<TestUpdate>) -> Stop {
    let guarantees = text.guarantees.len();
    // The sandbox runs a stranger's code, which can report anything.
    let is_valid = move |run: &RunReport| run.values.len() == guarantees && (1..=RUNS).contains(&run.number);
    let receive = Closure::<dyn Fn(JsValue)>::new(move |update: JsValue| {
        let reason = update.as_string().unwrap_or_else(|| "its sandbox sent a malformed report".to_owned());
        on_update.emit(match serde_wasm_bindgen::from_value(update).ok().filter(is_valid) {
            Some(run) => TestUpdate::Run(Rc::new(run)),
            None => TestUpdate::Failed(reason.trim_end_matches('.').into()),
        });
    });
    let stop = editor::start_test(to_js(&text.program), to_js(source), runs, receive.into_js_value());
    Box::new(move || drop(stop.call0(&JsValue::UNDEFINED)))
}
