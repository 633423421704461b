//! Plays some runs of a challenge's test or of a comparison. This blocks the worker, so the page stops the runs by
//! terminating it.

use std::rc::Rc;

use shore_experiment::compare::{self, Comparison, Limits};
use shore_lesson::challenge::{Challenge, Test};
use shore_page_model::protocol::{FromWorker, Job, RunUpdate, Solution};
use shore_wasm_storage::browser::{now_micros, reserve_memory};

use super::port;

const PROGRESS_INTERVAL_MICROS: u64 = 250_000;

pub fn play(job: Job, runs: &[u32]) {
    let result = match job {
        Job::Test { file, solution } => play_test(&file, solution, runs),
        Job::Comparison(text) => play_comparison(&text, runs),
    };
    if let Err(reason) = result {
        post(RunUpdate::Failed(reason.into()));
    }
}

fn play_test(file: &str, solution: Solution, runs: &[u32]) -> Result<(), String> {
    let challenge = Challenge::parse(file).map_err(|error| error.to_string())?;
    let changes = match solution {
        Solution::Program(_) => return Err("this challenge has no program".to_owned()),
        Solution::Own(changes) => changes,
        Solution::Reference => challenge.changes_of(&challenge.reference)?.into(),
    };
    let test = Test::new(&challenge, &changes)?;
    post(RunUpdate::Prepared(changes));
    for &number in runs {
        post(RunUpdate::Tested(Rc::new(test.run(number)?)));
    }
    Ok(())
}

fn play_comparison(text: &str, runs: &[u32]) -> Result<(), String> {
    let comparison = Comparison::parse(text)?;
    let mut unreported_seconds = 0;
    let mut reported_at = now_micros();
    let mut on_progress = |seconds| {
        reserve_memory();
        unreported_seconds += seconds;
        if now_micros() - reported_at > PROGRESS_INTERVAL_MICROS {
            post(RunUpdate::Progress(std::mem::take(&mut unreported_seconds)));
            reported_at = now_micros();
        }
    };
    for (_, run) in (1..).zip(comparison.schedule()).filter(|(number, _)| runs.contains(number)) {
        post(RunUpdate::Compared(Rc::new(compare::run(&comparison, run, Limits::Tab, &mut on_progress)?)));
    }
    Ok(())
}

fn post(update: RunUpdate) {
    port::post(&FromWorker::Runs(update));
}
