//! Plays the solutions of lessons, and prints their pages with the figures of the run: `cargo xtask lesson acks`.
//! For a challenge, prints how its start state and each solution do in the test.

#![allow(clippy::disallowed_macros)] // The example prints.

#[path = "../tests/it/player.rs"]
mod player;

use std::process::ExitCode;
use std::rc::Rc;

use shore_base::Duration;
use shore_lesson::challenge::{Challenge, RUNS, RunReport, Test};
use shore_lesson::{Course, Kind, Lesson};
use shore_sim::ScriptLine;

fn main() -> ExitCode {
    let course = player::course();
    let mut names: Vec<String> = std::env::args().skip(1).collect();
    if names.is_empty() {
        names = course.lessons().chain(course.challenges()).map(|entry| entry.name.clone()).collect();
    }
    let failures =
        names.iter().filter_map(|name| play(&course, name).err()).inspect(|error| println!("error: {error}"));
    if failures.count() == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn play(course: &Course, name: &str) -> Result<(), String> {
    let entry = course.lesson(name).ok_or_else(|| format!("no folder of lessons/ has a file {name}.md"))?;
    println!("\n# {name}: {}", entry.header.title);
    if entry.kind == Kind::Incident {
        println!("Test it with `cargo test -p shore-lesson incidents`.");
        return Ok(());
    }
    if entry.kind == Kind::Challenge {
        return test_solutions(
            &Challenge::parse(&entry.file).map_err(|error| format!("lessons/{}, {error}", entry.path))?,
        );
    }
    let lesson = Rc::new(Lesson::parse(&entry.file).map_err(|error| format!("lessons/{}, {error}", entry.path))?);
    let report = player::solve(player::start(&lesson, 1)?, Duration::from_secs(1), |line| println!("  {line}"))?;
    for page in &report.pages {
        println!("\n{}", page.text);
        for (number, callout) in (1..).zip(&page.callouts) {
            println!("  [{number}] {}", callout.as_deref().unwrap_or("has no target"));
        }
    }
    report.failure.map_or(Ok(()), Err)
}

fn test_solutions(challenge: &Challenge) -> Result<(), String> {
    if challenge.text.program.is_some() {
        println!("Test it with `node editor/test/challenges.mjs`, as docs/writing/challenges.md describes.");
        return Ok(());
    }
    test_solution(challenge, "The start state", &[])?;
    test_solution(challenge, "The reference", &challenge.reference)?;
    for wrong in &challenge.wrong_solutions {
        test_solution(challenge, &wrong.description, &wrong.actions)?;
    }
    Ok(())
}

/// Prints the range of each measure, and the report of the worst run.
fn test_solution(challenge: &Challenge, title: &str, actions: &[ScriptLine]) -> Result<(), String> {
    println!("\n{title}");
    let test = Test::new(challenge, &challenge.changes_of(actions)?)?;
    let runs: Vec<RunReport> = (1..=RUNS).map(|number| test.run(number)).collect::<Result<_, _>>()?;
    for (index, measure) in challenge.text.guarantees.iter().chain(&challenge.text.costs).enumerate() {
        let mut values: Vec<i64> = runs.iter().map(|run| [&run.values[..], &run.costs].concat()[index]).collect();
        values.sort_unstable();
        let broken = values.iter().filter(|value| measure.is_broken_by(**value)).count();
        let verdict = if broken > 0 { format!(", broken in {broken} runs") } else { String::new() };
        println!("  {}: {} to {}{verdict}", measure.label, values[0], values[values.len() - 1]);
    }
    let worst = runs.iter().filter(|run| run.broken_count() > 0).max_by_key(|run| run.broken_count());
    for step in worst.into_iter().flat_map(|run| &run.steps) {
        println!("    {:>3} s  {}", step.at_micros / 1_000_000, step.text);
    }
    Ok(())
}
