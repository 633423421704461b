//! Stores the learner's progress in the browser: finished lessons, lessons in progress, and the practice schedule.

use std::rc::Rc;

use shore_base::SmallSort;
use shore_lesson::practice::Schedule;
use shore_lesson::{RENAMED_LESSONS, current_name};
use shore_page_model::state::{Notes, SavedTest};
use shore_view::message::{decode, encode};

use crate::ui::browser::{self, from_base64, to_base64};

const FINISHED_KEY: &str = "kafka-shore lessons";
const PATH_KEY: &str = "kafka-shore follows path";
const PRACTICE_KEY: &str = "kafka-shore practice";
const TEST_KEY: &str = "kafka-shore test";
const INCIDENT_KEY: &str = "kafka-shore incident";

pub fn finished() -> Vec<String> {
    browser::load(FINISHED_KEY).unwrap_or_default().split_whitespace().map(current_name).map(str::to_owned).collect()
}

pub fn add_finished(names: &[&str]) {
    let mut all = finished();
    all.extend(names.iter().map(|name| (*name).to_owned()));
    all.small_sort();
    all.dedup();
    browser::store(FINISHED_KEY, Some(&all.join(" ")));
}

/// Whether the learner has last chosen a lesson from "Kafka in one hour", and not from a chapter.
pub fn follows_path() -> bool {
    browser::load(PATH_KEY).is_some()
}

pub fn set_follows_path(follows: bool) {
    browser::store(PATH_KEY, follows.then_some("yes"));
}

pub fn practice() -> Schedule {
    Schedule::parse(&browser::load(PRACTICE_KEY).unwrap_or_default())
}

pub fn update_practice(change: impl FnOnce(&mut Schedule)) {
    let mut schedule = practice();
    change(&mut schedule);
    browser::store(PRACTICE_KEY, Some(&schedule.to_string()));
}

pub fn notes(lesson: &str) -> Notes {
    browser::load(&format!("kafka-shore notes {lesson}"))
        .and_then(|text| decode(&from_base64(&text)))
        .unwrap_or_default()
}

pub fn set_notes(lesson: &str, notes: &Notes) {
    let text = (*notes != Notes::default()).then(|| to_base64(&encode(notes)));
    browser::store(&format!("kafka-shore notes {lesson}"), text.as_deref());
}

/// The recording from which a lesson continues.
pub fn run(lesson: &str) -> Option<Rc<[u8]>> {
    browser::load(&format!("kafka-shore run {lesson}")).map(|text| from_base64(&text).into())
}

pub fn set_run(lesson: &str, run: Option<&[u8]>) {
    browser::store(&format!("kafka-shore run {lesson}"), run.map(to_base64).as_deref());
}

/// The last test in this browser tab, if it has tested this challenge with the same text.
pub fn test(name: &str, file: &str) -> Option<SavedTest> {
    let bytes = from_base64(&browser::session_storage()?.get_item(TEST_KEY).ok()??);
    let (tested, test): ((&str, &str), SavedTest) = decode(&bytes)?;
    (tested == (name, file)).then_some(test)
}

/// Uses the session storage, because recordings are large, and must not take the space of the learner's code.
pub fn set_test(name: &str, file: &str, mut test: SavedTest) {
    let Some(storage) = browser::session_storage() else { return };
    let store = |test: &SavedTest| storage.set_item(TEST_KEY, &to_base64(&encode(&((name, file), test))));
    if store(&test).is_err() {
        for run in &mut test.runs {
            run.recording = Rc::default();
        }
        let _ = store(&test);
    }
}

/// Moves everything that is stored under the former name of a lesson to its current name.
pub fn migrate_renamed_lessons() {
    for (former, current) in RENAMED_LESSONS {
        // editor/src/pane.ts stores the programs.
        for kind in ["notes", "run", "programs"] {
            move_value(&format!("kafka-shore {kind} {former}"), &format!("kafka-shore {kind} {current}"));
        }
    }
}

/// Keeps an existing value at `to`, which is newer than the one at `from`.
fn move_value(from: &str, to: &str) {
    let Some(value) = browser::load(from) else { return };
    if browser::load(to).is_none() {
        browser::store(to, Some(&value));
    }
    // If the storage is full, the value stays for the next attempt.
    if browser::load(to).is_some() {
        browser::store(from, None);
    }
}

/// The seed of the incident that the learner has opened last.
pub fn incident_seed() -> Option<u32> {
    browser::load(INCIDENT_KEY)?.parse().ok()
}

pub fn set_incident_seed(seed: u32) {
    browser::store(INCIDENT_KEY, Some(&seed.to_string()));
}
