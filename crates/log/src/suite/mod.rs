//! The test suite that every store must pass.
//!
//! The cases are data in `cases.txt`. Synchronous stores use [`run`]. Asynchronous ones execute the steps of all
//! [`cases`] themselves and [`check`] the replies.

use std::fmt::Write;

use bytes::Bytes;

use crate::storage::{FileName, ReadRange, StoreCall, StoreError, StoreOp, StoreReply, Token};

/// A test case. It begins with an empty store.
#[derive(Clone, Debug)]
pub struct Case {
    /// Identifies the case in a failure message.
    pub name: &'static str,
    /// They run in this order, on the same files.
    pub steps: Vec<CaseStep>,
}

/// What a [`Case`] does with its store.
#[derive(Clone, Debug)]
pub enum CaseStep {
    /// Execute the call and compare the reply.
    Call {
        /// What to pass to the store.
        call: StoreCall,
        /// The reply as formatted by [`reply_text`].
        expected: &'static str,
    },
    /// Close the store and open it again with the same files.
    Reopen,
}

shore_base::message_error! {
    /// How the reply of a store differs from the expected one.
    pub struct Mismatch;
}

/// Parses all test cases.
pub fn cases() -> Vec<Case> {
    let mut cases: Vec<Case> = Vec::new();
    let mut lines = include_str!("cases.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    let mut token = 0;
    while let Some(line) = lines.next() {
        if let Some(name) = line.strip_prefix("== ") {
            cases.push(Case { name, steps: Vec::new() });
            continue;
        }
        let steps = &mut cases.last_mut().expect("a case begins with its name").steps;
        if line == "reopen" {
            steps.push(CaseStep::Reopen);
        } else {
            token += 1;
            let expected = lines.next().expect("every call has a reply");
            steps.push(CaseStep::Call { call: parse_call(line, Token(token)), expected });
        }
    }
    cases
}

/// Compares a reply with the expected one.
pub fn check(case: &Case, call: &StoreCall, expected: &str, reply: &StoreReply) -> Result<(), Mismatch> {
    if call.token() != reply.token() {
        return Err(format!("{}: the call has {:?}, the reply has {:?}", case.name, call.token(), reply.token()).into());
    }
    let actual = reply_text(reply);
    if actual == expected {
        Ok(())
    } else {
        Err(format!("{}: {call:?}\nexpected: {expected}\n  actual: {actual}", case.name).into())
    }
}

/// Runs all cases with a synchronous store. Returns their number.
pub fn run<S>(
    mut create: impl FnMut() -> S,
    mut execute: impl FnMut(&mut S, StoreCall) -> StoreReply,
    mut reopen: impl FnMut(S) -> S,
) -> Result<usize, Mismatch> {
    let cases = cases();
    for case in &cases {
        let mut store = create();
        for step in &case.steps {
            match step {
                CaseStep::Call { call, expected } => {
                    let reply = execute(&mut store, call.clone());
                    check(case, call, expected, &reply)?;
                }
                CaseStep::Reopen => store = reopen(store),
            }
        }
    }
    Ok(cases.len())
}

/// Formats a reply as in `cases.txt`.
pub fn reply_text(reply: &StoreReply) -> String {
    match reply {
        StoreReply::Stored { result: Ok(()), .. } => "stored".to_owned(),
        StoreReply::Loaded { result: Ok(loaded), .. } => {
            let parts: Vec<String> = loaded.iter().map(|bytes| format_bytes(bytes)).collect();
            format!("loaded {}", parts.join(" | "))
        }
        StoreReply::Listed { result: Ok(entries), .. } => {
            let mut text = "listed".to_owned();
            for entry in entries {
                write!(text, " {}:{}", entry.file, entry.len).expect("writing to a string succeeds");
            }
            text
        }
        StoreReply::Stored { result: Err(error), .. }
        | StoreReply::Loaded { result: Err(error), .. }
        | StoreReply::Listed { result: Err(error), .. } => match error {
            StoreError::Full(_) => "full".to_owned(),
            StoreError::NotFound(file) => format!("not found {file}"),
            StoreError::Failed(_) => "failed".to_owned(),
        },
    }
}

fn parse_call(line: &str, token: Token) -> StoreCall {
    let (verb, rest) = line.split_once(' ').unwrap_or((line, ""));
    match verb {
        "store" => {
            let ops = rest.split(", ").filter(|op| !op.is_empty()).map(parse_op).collect();
            StoreCall::Store { token, ops }
        }
        "load" => StoreCall::Load { token, reads: rest.split(" | ").map(parse_range).collect() },
        "list" => StoreCall::List { token, directory: FileName::from(rest) },
        _ => panic!("unknown call: {line}"),
    }
}

fn parse_op(text: &str) -> StoreOp {
    let words: Vec<&str> = text.split(' ').collect();
    let number = |word: &str| word.parse().expect("a number");
    match words[..] {
        ["append", file, position, text] => {
            StoreOp::Append { file: file.into(), position: number(position), bytes: parse_bytes(text) }
        }
        ["truncate", file, len] => StoreOp::Truncate { file: file.into(), len: number(len) },
        ["replace", file, text] => StoreOp::Replace { file: file.into(), bytes: parse_bytes(text) },
        ["rename", from, to] => StoreOp::Rename { from: from.into(), to: to.into() },
        ["delete", file] => StoreOp::Delete { file: file.into() },
        ["delete-directory", directory] => StoreOp::DeleteDirectory { directory: directory.into() },
        ["sync", directory] => StoreOp::Sync { directory: directory.into() },
        _ => panic!("unknown op: {text}"),
    }
}

fn parse_range(text: &str) -> ReadRange {
    let words: Vec<&str> = text.split(' ').collect();
    let [file, position, len] = words[..] else { panic!("invalid range: {text}") };
    let number = |word: &str| word.parse().expect("a number");
    ReadRange { file: file.into(), position: number(position), len: number(len) }
}

fn parse_bytes(text: &str) -> Bytes {
    if text == "-" {
        return Bytes::new();
    }
    let mut out = Vec::new();
    for part in text.split('+') {
        match part.split_once('*') {
            Some((byte, times)) => {
                let times: usize = times.parse().expect("a number");
                out.extend(byte.as_bytes().repeat(times));
            }
            None => out.extend(part.as_bytes()),
        }
    }
    out.into()
}

/// Formats bytes as in `cases.txt`. Eight or more equal bytes are written as `x*8`.
fn format_bytes(bytes: &[u8]) -> String {
    if bytes.is_empty() {
        return "-".to_owned();
    }
    let mut parts: Vec<String> = Vec::new();
    let mut plain = String::new();
    for run in bytes.chunk_by(|a, b| a == b) {
        let byte = char::from(run[0]);
        if run.len() < 8 {
            plain.extend(std::iter::repeat_n(byte, run.len()));
            continue;
        }
        if !plain.is_empty() {
            parts.push(std::mem::take(&mut plain));
        }
        parts.push(format!("{byte}*{}", run.len()));
    }
    if !plain.is_empty() {
        parts.push(plain);
    }
    parts.join("+")
}
