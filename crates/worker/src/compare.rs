//! Plays some runs of a comparison. This blocks the worker, so the page stops a comparison by terminating it.

use std::rc::Rc;

use shore_experiment::compare::{self, Comparison};
use shore_page_model::protocol::{CompareUpdate, FromWorker};
use shore_wasm_storage::browser::{now_micros, reserve_memory};

use super::port;

const PROGRESS_INTERVAL_MICROS: u64 = 250_000;

pub fn run(text: &str, runs: &[(usize, u32)]) {
    if let Err(reason) = report_runs(text, runs) {
        post(CompareUpdate::Failed(reason.into()));
    }
}

fn report_runs(text: &str, runs: &[(usize, u32)]) -> Result<(), String> {
    let comparison = Comparison::parse(text)?;
    let mut unreported_seconds = 0;
    let mut reported_at = now_micros();
    let mut on_second = || {
        reserve_memory();
        unreported_seconds += 1;
        if now_micros() - reported_at > PROGRESS_INTERVAL_MICROS {
            post(CompareUpdate::Progress(std::mem::take(&mut unreported_seconds)));
            reported_at = now_micros();
        }
    };
    for &(variant, number) in runs {
        post(CompareUpdate::Run(Rc::new(compare::run(&comparison, variant, number, &mut on_second)?)));
    }
    Ok(())
}

fn post(update: CompareUpdate) {
    port::post(&FromWorker::Compare(update));
}
