//! Starts the workers of a test.

use std::rc::Rc;

use shore_lesson::challenge::{ChallengeText, RUNS, RunReport, SourceFile};
use shore_page_model::protocol::{Job, RunUpdate, Solution};
use wasm_bindgen::prelude::*;
use yew::prelude::*;

use crate::ui::browser::to_js;
use crate::ui::editor;
use crate::ui::worker_pool::{Stop, WorkerPool, start_worker};

/// Each worker prepares the test again, so more of them would gain little.
const MAX_WORKERS: usize = 4;

/// Tests `solution`. The workers end when it changes, or when the component is removed.
#[hook]
pub fn use_test_workers<F>(file: Rc<str>, text: Rc<ChallengeText>, solution: Option<Solution>, on_update: F)
where
    F: Fn(Solution, RunUpdate) + 'static,
{
    use_effect_with(solution, move |solution| {
        let pool = solution.clone().map(|solution| {
            let tested = solution.clone();
            let on_update = Callback::from(move |update| on_update(tested.clone(), update));
            WorkerPool::start(RUNS, MAX_WORKERS, |runs| match &solution {
                Solution::Program(source) => test_program(&text, source, runs, on_update.clone()),
                _ => {
                    start_worker(Job::Test { file: file.clone(), solution: solution.clone() }, runs, on_update.clone())
                }
            })
        });
        move || drop(pool)
    });
}

fn test_program(text: &ChallengeText, source: &SourceFile, runs: Vec<u32>, on_update: Callback<RunUpdate>) -> Stop {
    let guarantees = text.guarantees.len();
    // The sandbox runs a stranger's code, which can report anything.
    let is_valid = move |run: &RunReport| run.values.len() == guarantees && (1..=RUNS).contains(&run.number);
    let receive = Closure::<dyn Fn(JsValue)>::new(move |update: JsValue| {
        let reason = update.as_string().unwrap_or_else(|| "its sandbox sent a malformed report".to_owned());
        on_update.emit(match serde_wasm_bindgen::from_value(update).ok().filter(is_valid) {
            Some(run) => RunUpdate::Tested(Rc::new(run)),
            None => RunUpdate::Failed(reason.trim_end_matches('.').into()),
        });
    });
    let stop = editor::start_test(to_js(&text.program), to_js(source), runs, receive.into_js_value());
    Box::new(move || drop(stop.call0(&JsValue::UNDEFINED)))
}
