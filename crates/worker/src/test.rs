//! Takes some runs of a challenge's test. This blocks the worker, so the page stops a test by terminating it.

use std::rc::Rc;

use shore_lesson::challenge::{Challenge, Test};
use shore_page_model::protocol::{FromWorker, Solution, TestUpdate};

use super::port;

pub fn run(file: &str, solution: Solution, runs: &[u32]) {
    if let Err(reason) = report_runs(file, solution, runs) {
        post(TestUpdate::Failed(reason.into()));
    }
}

fn report_runs(file: &str, solution: Solution, runs: &[u32]) -> Result<(), String> {
    let challenge = Challenge::parse(file).map_err(|error| error.to_string())?;

    let changes = match solution {
        Solution::Program(_) => return Err("this challenge has no program".to_owned()),
        Solution::Own(changes) => changes,
        Solution::Reference => challenge.changes_of(&challenge.reference)?.into(),
    };
    let test = Test::new(&challenge, &changes)?;
    post(TestUpdate::Prepared(changes));
    for &number in runs {
        post(TestUpdate::Run(Rc::new(test.run(number)?)));
    }
    Ok(())
}

fn post(update: TestUpdate) {
    port::post(&FromWorker::Test(update));
}
