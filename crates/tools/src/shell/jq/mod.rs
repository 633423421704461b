//! The part of `jq` that tutorials use. A complete implementation could run forever, and so freeze the cluster.

mod evaluate;
mod parse;

use std::rc::Rc;

use shore_app::json::Value;

use self::parse::Filter;
use super::commands::Launch;
use super::flags::Flags;
use crate::process::{Files, Io, Job};

const MAX_DOCUMENT_BYTES: usize = 1 << 20;
const INPUT_ERROR: u8 = 2;
const FILTER_ERROR: u8 = 5;

#[derive(Clone)]
struct Jq {
    filter: Rc<Filter>,
    is_raw: bool,
    is_compact: bool,
    /// The beginning of a document.
    unfinished: Vec<u8>,
    status: u8,
}

pub(super) fn launch(arguments: &[&str], files: &dyn Files) -> Result<Launch, String> {
    let mut is_raw = false;
    let mut is_compact = false;
    let mut operands = Vec::new();
    for word in Flags::new(arguments) {
        match &*word {
            "-r" | "--raw-output" => is_raw = true,
            "-c" | "--compact-output" => is_compact = true,
            // The terminal has no colours and no buffers.
            "-M" | "-C" | "--unbuffered" => {}
            _ if word.starts_with('-') => {
                return Err(format!("{word} is not supported here; the options are -r and -c"));
            }
            _ => operands.push(word),
        }
    }
    let input = match &operands[..] {
        [] | [_] => None,
        [_, path] => Some(files.read(path).map_err(|reason| format!("{path}: {reason}"))?),
        _ => return Err("usage: jq [-r] [-c] 'FILTER' [FILE]".to_owned()),
    };
    let filter = Rc::new(parse::parse(operands.first().map_or(".", String::as_str))?);
    Ok(Launch::Job(Box::new(Jq { filter, is_raw, is_compact, unfinished: Vec::new(), status: 0 }), input))
}

impl Job for Jq {
    fn run(&mut self, io: &mut Io) -> Option<u8> {
        let mut text = core::mem::take(&mut self.unfinished);
        while let Some(line) = io.read_line() {
            text.extend(line.iter().chain(b"\n"));
        }
        let may_continue = !io.is_at_end_of_input();
        let mut budget = evaluate::Budget::for_input(text.len());
        let mut documents = serde_json::Deserializer::from_slice(&text).into_iter::<Value>();
        for document in &mut documents {
            match document {
                Ok(value) => self.print(evaluate::run(&self.filter, &value, &mut budget), io),
                Err(error) if error.is_eof() && may_continue && text.len() < MAX_DOCUMENT_BYTES => break,
                Err(error) => {
                    io.print_error(&format!("jq: parse error: {error}"));
                    return Some(INPUT_ERROR);
                }
            }
        }
        self.unfinished = text[documents.byte_offset()..].to_vec();
        (!may_continue).then_some(self.status)
    }

    fn reads_input(&self) -> bool {
        true
    }
}

impl Jq {
    fn print(&mut self, result: Result<Vec<Value>, String>, io: &mut Io) {
        let format = |value: &Value| match value {
            Value::String(text) if self.is_raw => text.to_string(),
            _ if self.is_compact => value.to_json(),
            _ => serde_json::to_string_pretty(value).expect("all keys are strings"),
        };
        match result {
            Ok(values) => io.write(values.iter().map(|value| format(value) + "\n").collect::<String>()),
            Err(message) => {
                io.print_error(&format!("jq: error: {message}"));
                self.status = FILTER_ERROR;
            }
        }
    }
}
