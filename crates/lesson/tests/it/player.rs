//! Plays the solution of a lesson, as the page does.

#![allow(clippy::disallowed_methods)] // Reads the files of the lessons.

use std::path::Path;
use std::rc::Rc;

use shore_base::{Duration, WallTime};
use shore_history::timeline::{CHECK_INTERVAL, Input, Timeline};
use shore_lesson::{Course, Lesson, Play, Progress, ProgressReport, Solver};
use shore_sim::{Action, ClockAction};

/// The longest real time between the last action of a task and its end.
const MAX_WAIT: Duration = Duration::from_secs(15);

pub fn course() -> Course {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../lessons");
    let mut files = Vec::new();
    let folders = std::fs::read_dir(root).expect("the folder of the lessons").flatten();
    for folder in folders.filter(|entry| entry.path().is_dir()) {
        for entry in std::fs::read_dir(folder.path()).expect("the folder of a chapter").flatten() {
            let name = format!("{}/{}", folder.file_name().display(), entry.file_name().display());
            files.extend(std::fs::read_to_string(entry.path()).ok().map(|text| (name, text)));
        }
    }
    Course::parse(files.iter().map(|(name, text)| (&**name, &**text))).unwrap_or_else(|error| panic!("{error}"))
}

pub fn start(lesson: &Rc<Lesson>, seed: u64) -> Result<Timeline<Progress>, String> {
    let initial_state = Play::initial_state(lesson, seed, WallTime::from_millis(1_800_000_000_000));
    let Play { mut world, progress } = Play::start(lesson.clone(), &initial_state, |_, _| {})?;
    world.act(Action::Clock(ClockAction::Resume))?;
    Ok(Timeline::new(world, progress, u64::MAX, || 0))
}

/// Plays a lesson until it ends or fails. The learner needs `delay` before each task. `log` gets what happens.
pub fn solve(
    mut timeline: Timeline<Progress>,
    delay: Duration,
    mut log: impl FnMut(String),
) -> Result<ProgressReport, String> {
    let mut solver = Solver::default();
    let mut task = None;
    let mut waiting_since = timeline.world().now();
    while let Some(text) = timeline.watcher().task_text().cloned() {
        let now = timeline.world().now();
        let report = timeline.watcher().report().clone();
        if report.failure.is_some() {
            return Ok(report);
        }
        if task.replace((report.step, report.task)) != Some((report.step, report.task)) {
            log(format!("{now}  step {}: {}", report.step + 1, text.text));
            waiting_since = if text.solution.is_empty() { now } else { now + delay };
        }
        while let Some(action) = solver.next_action(timeline.watcher(), now, delay) {
            log(format!("{now}  > {action}"));
            timeline.input(Input::Act(action))?;
            waiting_since = now;
        }
        if now > waiting_since + MAX_WAIT * text.speed.unwrap_or(1) {
            return Err(format!("\"{}\" takes too long; its status is \"{}\"", text.text, report.status));
        }
        timeline.advance(now + CHECK_INTERVAL);
    }
    log(format!("{}  done", timeline.world().now()));
    Ok(timeline.watcher().report().clone())
}
