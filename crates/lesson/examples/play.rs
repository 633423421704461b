//! Plays the solution of a lesson, and prints which goals hold when: `cargo xtask lesson first-record`.

#![allow(clippy::disallowed_macros)] // The example prints.

use std::process::ExitCode;

use shore_base::{Duration, WallTime};
use shore_lesson::{LESSONS, Lesson, Play, find};

const SEED: u64 = 1;
const TIMEOUT: Duration = Duration::from_secs(120);
const TICK: Duration = Duration::from_millis(250);

fn main() -> ExitCode {
    let name = std::env::args().nth(1).unwrap_or_default();
    match play(&name) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

fn play(name: &str) -> Result<(), String> {
    let Some(text) = find(name) else {
        let names = LESSONS.iter().map(|(name, _)| *name);
        return Err(format!("there is no lesson `{name}`; the lessons are {}", names.collect::<Vec<_>>().join(", ")));
    };
    let lesson = Lesson::parse(text).map_err(|error| format!("lessons/{name}.md, {error}"))?;
    println!("{}: {}\n", lesson.chapter, lesson.title);
    let mut play = Play::start(&lesson, SEED, WallTime::from_millis(1_800_000_000_000), |_, _| {})?;
    let begin = play.world.now();
    let mut script = lesson.solution.iter().peekable();
    let (mut printed_step, mut printed_goals) = (usize::MAX, Vec::new());
    while !play.progress.is_done() {
        if printed_step != play.progress.step() {
            printed_step = play.progress.step();
            println!("Step {}. {}", printed_step + 1, lesson.steps[printed_step].text.join(" "));
        }
        let now = play.world.now().since(begin);
        let goals: Vec<String> = play
            .progress
            .goals()
            .iter()
            .map(|goal| format!("{} {}", if goal.is_met { "reached" } else { "open   " }, goal.text))
            .collect();
        for goal in goals.iter().filter(|goal| !printed_goals.contains(*goal)) {
            println!("  {:>5.1} s  {goal}", now.as_secs_f64());
        }
        printed_goals = goals;
        while let Some(line) = script.next_if(|line| line.at <= now) {
            println!("  {:>5.1} s  > {}", now.as_secs_f64(), line.action);
            play.world.act(line.action.clone())?;
        }
        if play.world.speed().unscale(now) > TIMEOUT {
            return Err("the solution does not reach the goals".to_owned());
        }
        play.advance(TICK);
    }
    println!("\n{}", lesson.end.join("\n"));
    Ok(())
}
