//! All lessons, in the order in which they build on each other.

macro_rules! lessons {
    ($($name:literal),* $(,)?) => { &[$(($name, include_str!(concat!("../../../lessons/", $name, ".md")))),*] };
}

/// The names and the texts of all lessons.
pub const LESSONS: &[(&str, &str)] = lessons![
    "first-record",
    "reading-takes-nothing",
    "reader-takes-a-break",
    "read-it-again",
    "first-program",
    "serverless-door",
    "several-logs",
    "same-key",
    "order-has-limits",
    "growing-moves-keys",
    "two-clients-one-key",
    "three-cases",
    "takeover",
    "lag",
    "calm-rebalance",
    "commit-too-early",
    "crash-before-commit",
    "lost-answer",
    "half-a-transfer",
    "exactly-once",
    "retention",
    "log-is-a-table",
    "batches",
    "broker-dies",
    "in-sync",
    "acks",
    "min-isr",
    "unclean",
    "controller",
    "replayed-mails",
    "hot-key",
    "poison-record",
    "how-many-partitions",
    "order-pipeline",
    "rolling-restart",
    "bad-night",
];

pub struct Chapter {
    pub title: &'static str,
    pub lessons: &'static [(&'static str, &'static str)],
}

pub fn chapters() -> impl Iterator<Item = Chapter> {
    let chapters = LESSONS.chunk_by(|(_, one), (_, next)| chapter(one) == chapter(next));
    chapters.map(|lessons| Chapter { title: chapter(lessons[0].1), lessons })
}

/// The text of a lesson.
pub fn find(name: &str) -> Option<&'static str> {
    LESSONS.iter().find(|(candidate, _)| *candidate == name).map(|(_, text)| *text)
}

/// The title in the text of a lesson.
pub fn title(text: &str) -> &str {
    text.lines().next().unwrap_or_default().trim_start_matches("# ")
}

/// The space-separated names of the samples that a lesson opens in the Code tab. Empty if there are none.
pub fn programs(name: &str) -> &'static str {
    find(name).unwrap_or_default().lines().find_map(|line| line.strip_prefix("programs: ")).unwrap_or_default()
}

/// The chapter in the text of a lesson.
fn chapter(text: &str) -> &str {
    text.lines().find_map(|line| line.strip_prefix("chapter: ")).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use shore_base::{Duration, WallTime};

    use super::*;
    use crate::{Lesson, Play};

    /// The longest time that a learner waits between the last action of a step and its end, at the speed that the
    /// lesson sets.
    const MAX_WAIT: Duration = Duration::from_secs(10);
    const TICK: Duration = Duration::from_millis(500);

    #[test]
    fn every_lesson_begins_without_its_goals_and_its_solution_reaches_them() {
        for (name, text) in LESSONS {
            let lesson = Lesson::parse(text).unwrap_or_else(|error| panic!("lessons/{name}.md, {error}"));
            for seed in 1..=5 {
                let start = Play::start(&lesson, seed, WallTime::from_millis(1_800_000_000_000), |_, _| {})
                    .unwrap_or_else(|error| panic!("{name}, seed {seed}: {error}"));
                assert_eq!(
                    start.progress.step(),
                    0,
                    "{name}, seed {seed}: the first step begins with its goals reached"
                );
                let mut play = start.clone();
                play.advance(Duration::from_secs(60));
                assert!(!play.progress.is_done(), "{name}, seed {seed}: the goals are reached without the learner");
                solve(&lesson, start).unwrap_or_else(|error| panic!("{name}, seed {seed}: {error}"));
            }
        }
    }

    /// Plays the solution. Fails if a step takes too long.
    fn solve(lesson: &Lesson, mut play: Play) -> Result<(), String> {
        let begin = play.world.now();
        let (mut script, mut acted_at) = (lesson.solution.iter().peekable(), begin);
        while !play.progress.is_done() {
            while let Some(line) = script.next_if(|line| begin + line.at <= play.world.now()) {
                play.world.act(line.action.clone())?;
                acted_at = play.world.now();
            }
            let (step, goals) = (play.progress.step(), play.progress.goals().to_vec());
            play.advance(TICK);
            let waited = play.world.speed().unscale(play.world.now().since(acted_at));
            let should_have_finished = play.progress.step() > step || script.peek().is_none();
            if should_have_finished && waited > MAX_WAIT {
                return Err(format!("step {} takes {waited:?}: {goals:?}", step + 1));
            }
        }
        Ok(())
    }
}
