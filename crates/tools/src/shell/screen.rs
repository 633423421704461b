//! The text of a terminal.

use std::collections::VecDeque;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

/// A snapshot of a terminal, for the page.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TerminalView {
    pub number: u32,
    /// The running command.
    pub running: Option<String>,
    /// How many lines have scrolled out or were cleared.
    pub first_line: u64,
    pub lines: Vec<Line>,
    /// The text in front of the cursor.
    pub prompt: String,
    /// The commands so far, oldest first.
    pub history: Vec<Arc<str>>,
}

/// A line on the screen of a terminal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Line {
    pub kind: LineKind,
    pub text: Arc<str>,
}

/// Where the text of a [`Line`] comes from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum LineKind {
    Command,
    /// A line that was typed into a running command.
    Input,
    #[default]
    Stdout,
    Stderr,
    /// See [`crate::ProcessOutput::Hint`].
    Hint,
    /// See [`crate::ProcessOutput::Error`].
    Error,
}

#[derive(Clone, Default)]
pub(super) struct Screen {
    pub lines: VecDeque<Line>,
    pub first_line: u64,
    /// The last line, while it has no line break.
    pub partial: Vec<u8>,
}

const MAX_LINES: usize = 500;
const MAX_LINE_BYTES: usize = 16_000;

impl Screen {
    pub fn write(&mut self, kind: LineKind, bytes: &[u8]) {
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            let text = piece.strip_suffix(b"\n").unwrap_or(piece);
            let room = (MAX_LINE_BYTES + 1).saturating_sub(self.partial.len());
            self.partial.extend_from_slice(&text[..text.len().min(room)]);
            if text.len() < piece.len() {
                self.end_line(kind);
            }
        }
    }

    pub fn print(&mut self, kind: LineKind, line: &str) {
        self.write(kind, format!("{line}\n").as_bytes());
    }

    /// Begins a new line unless the cursor is at the start of one.
    pub fn finish_line(&mut self) {
        if !self.partial.is_empty() {
            self.end_line(LineKind::Stdout);
        }
    }

    pub fn clear(&mut self) {
        self.first_line += self.lines.drain(..).count() as u64;
    }

    fn end_line(&mut self, kind: LineKind) {
        let cut =
            if self.partial.len() > MAX_LINE_BYTES { "… (the terminal shows no more of this line)" } else { "" };
        let text = [&String::from_utf8_lossy(&self.partial), cut].concat().into();
        self.partial.clear();
        self.lines.push_back(Line { kind, text });
        if self.lines.len() > MAX_LINES {
            self.lines.pop_front();
            self.first_line += 1;
        }
    }
}
