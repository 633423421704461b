//! What the page sends in the first minute of a visit. A hosted release starts from the code that these messages need,
//! and downloads the rest in the background (`scripts/split-wasm.mjs`).

use std::iter::repeat_n;

use js_sys::{Array, Uint8Array};
use shore_page_model::protocol::{Command, STORE, Start, ToWorker};
use shore_view::message::{Query, SentQuery, TapeQuery, encode};
use wasm_bindgen::prelude::wasm_bindgen;

/// More than any lesson has.
const LESSON_STEPS: usize = 6;

/// Returns the encoded messages of each visit: a new Sandbox, and this lesson. A reload finds the rest in the cache.
#[wasm_bindgen(js_name = firstVisits)]
pub fn first_visits(lesson: &str) -> Array {
    let fast = || act("set-speed speed=10000%");
    let leave = [act("pause"), vec![ToWorker::Suspend, ToWorker::Resume]].concat();
    let sandbox = [start(Start::Stored), fast(), watch(8), kill_and_start(1), leave];
    let step = [command(Command::ShowSolution), fast(), watch(2), act("resume")].concat();
    let lesson = [start(Start::Lesson { file: lesson.into(), saved: None }), vec![step; LESSON_STEPS].concat()];
    let encode_all = |messages: Vec<ToWorker>| -> Array {
        messages.iter().map(|message| Uint8Array::from(encode(message).as_slice())).collect()
    };
    [sandbox.concat(), lesson.concat()].into_iter().map(encode_all).collect()
}

fn start(start: Start) -> Vec<ToWorker> {
    let settings = [
        ToWorker::ShowInternal(false),
        ToWorker::ShowNodeRequests(false),
        ToWorker::StorageEstimate { used: 0, quota: u64::MAX, persisted: false },
    ];
    [vec![ToWorker::Start { store: STORE.into(), start }], watch(1), settings.into(), watch(1)].concat()
}

fn kill_and_start(node: i32) -> Vec<ToWorker> {
    [act(&format!("kill-node node={node}")), watch(4), act(&format!("start-node node={node}")), watch(4)].concat()
}

/// The page draws the stage, a record and the Records tab this many times.
fn watch(count: usize) -> Vec<ToWorker> {
    let tape = TapeQuery { topic: "orders".into(), partition: 0, cells: 10, ..TapeQuery::default() };
    let queries = [
        Query::Tape(TapeQuery { from: Some(0), sticky: Some(0), ..tape.clone() }),
        Query::Tape(tape),
        Query::Record { topic: "orders".into(), partition: 0, offset: 0 },
        Query::Sent(SentQuery { limit: 50, ..SentQuery::default() }),
    ];
    let frame = queries.map(|query| ToWorker::Query { id: 1, query }).into_iter().chain([ToWorker::RequestFrame]);
    repeat_n(frame, count).flatten().collect()
}

fn act(action: &str) -> Vec<ToWorker> {
    vec![ToWorker::Act { id: 0, action: action.into() }]
}

fn command(command: Command) -> Vec<ToWorker> {
    vec![ToWorker::Command { id: 1, command }]
}
