//! Plays the solutions of lessons, and prints their pages with the figures of the run: `cargo xtask lesson acks`.

#![allow(clippy::disallowed_macros)] // The example prints.

#[path = "../tests/it/player.rs"]
mod player;

use std::process::ExitCode;
use std::rc::Rc;

use shore_base::Duration;
use shore_lesson::{Course, Lesson};

fn main() -> ExitCode {
    let course = player::course();
    let mut names: Vec<String> = std::env::args().skip(1).collect();
    if names.is_empty() {
        names = course.lessons().map(|entry| entry.name.clone()).collect();
    }
    let failures =
        names.iter().filter_map(|name| play(&course, name).err()).inspect(|error| println!("error: {error}"));
    if failures.count() == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn play(course: &Course, name: &str) -> Result<(), String> {
    let entry = course.lesson(name).ok_or_else(|| format!("no folder of lessons/ has a file {name}.md"))?;
    println!("\n# {name}: {}", entry.header.title);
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
