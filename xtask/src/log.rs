//! While a part of the tests runs, the output of its programs goes to a log file, and the screen shows only progress.

use std::collections::VecDeque;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, IsTerminal, Write};
use std::process::{Command, ExitStatus};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use crate::runner::{Outcome, root};

pub const FOLDER: &str = "target/test-logs";

/// How many of its last lines the error of a failed program includes.
const TAIL_LINES: usize = 100;
const TAIL_LINE_CHARS: usize = 300;
/// A progress line must fit a narrow terminal, because a wrapped line cannot be overwritten.
const PROGRESS_CHARS: usize = 68;
/// How often progress is printed to a file or a pipe.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(60);

static CURRENT: Mutex<Option<File>> = Mutex::new(None);

/// Sends the output of all following programs to the log of this part.
pub fn start(part: &str) -> Outcome {
    let folder = root().join(FOLDER);
    let file = fs::create_dir_all(&folder).and_then(|()| File::create(folder.join(format!("{part}.log"))));
    let file = file.map_err(|error| format!("cannot write a log in {FOLDER}: {error}"))?;
    *CURRENT.lock().expect("no thread panics with the lock") = Some(file);
    Ok(())
}

/// The log of the running part, if there is one.
pub fn current() -> Option<File> {
    CURRENT.lock().ok()?.as_ref()?.try_clone().ok()
}

/// Runs a program, and appends its output and errors to the log. Returns its status and its last lines.
pub fn capture(mut command: Command, mut log: File) -> io::Result<(ExitStatus, String)> {
    let (output, writer) = io::pipe()?;
    let mut child = command.stdout(writer.try_clone()?).stderr(writer).spawn()?;
    // It holds the pipe open.
    drop(command);
    let mut progress = Progress::new();
    let mut tail = VecDeque::new();
    for line in BufReader::new(output).split(b'\n') {
        let line = line?;
        let line = String::from_utf8_lossy(&line);
        writeln!(log, "{line}")?;
        if line.trim().is_empty() {
            continue;
        }
        progress.show(&line);
        if tail.len() == TAIL_LINES {
            tail.pop_front();
        }
        tail.push_back(shorten(&line, TAIL_LINE_CHARS));
    }
    progress.clear();
    Ok((child.wait()?, Vec::from(tail).join("\n")))
}

/// Shows how long a program has run, and its latest line. In a terminal, each line replaces the previous one.
struct Progress {
    is_terminal: bool,
    start: Instant,
    last_printed: Instant,
}

impl Progress {
    fn new() -> Self {
        Self { is_terminal: io::stderr().is_terminal(), start: Instant::now(), last_printed: Instant::now() }
    }

    fn show(&mut self, line: &str) {
        let seconds = self.start.elapsed().as_secs();
        let text = format!("  {seconds:>4} s  {}", shorten(line.trim(), PROGRESS_CHARS));
        if self.is_terminal {
            self.clear();
            eprint!("{text}");
        } else if self.last_printed.elapsed() >= PROGRESS_INTERVAL {
            self.last_printed = Instant::now();
            eprintln!("{text}");
        }
    }

    fn clear(&self) {
        if self.is_terminal {
            eprint!("\r\x1b[K");
        }
    }
}

fn shorten(line: &str, max_chars: usize) -> String {
    if line.chars().count() <= max_chars {
        return line.to_owned();
    }
    line.chars().take(max_chars - 1).chain(['…']).collect()
}
