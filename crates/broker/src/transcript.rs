//! Tests that are written as transcripts: commands for a coordinator, each followed by its expected output.
//!
//! Lines that begin with `=` are expected output. A line with `##` begins a scenario with a new coordinator; the rest
//! of the line are its options. Other lines that begin with `#` are comments.

use std::collections::BTreeMap;

/// A coordinator under test.
pub trait Bench {
    fn new(options: &str) -> Self;

    /// Runs a command and returns its output.
    fn play(&mut self, line: &str) -> Vec<String>;
}

/// Plays transcripts, given with their names, and panics if any output differs.
pub fn check_all<B: Bench>(transcripts: &[(&str, &str)]) {
    let mut differences = String::new();
    for (name, text) in transcripts {
        let played = play_all::<B>(text);
        if played != *text {
            differences += &format!("---- {name}.txt should read:\n{played}");
        }
    }
    assert!(differences.is_empty(), "{differences}");
}

/// Returns the transcript with the actual output.
fn play_all<B: Bench>(text: &str) -> String {
    let mut played = String::new();
    let mut bench = B::new("");
    for line in text.lines() {
        if line.starts_with('=') {
            continue;
        }
        played += line;
        played.push('\n');
        if let Some(options) = line.strip_prefix("##") {
            bench = B::new(options);
        } else if !line.is_empty() && !line.starts_with('#') {
            for output in bench.play(line) {
                played += &format!("= {output}\n");
            }
        }
    }
    played
}

/// A command: its words, and its options. `key=value` is an option if the key is a lowercase word.
pub struct Line<'a> {
    pub words: Vec<&'a str>,
    options: BTreeMap<&'a str, &'a str>,
}

impl<'a> Line<'a> {
    pub fn parse(line: &'a str) -> Self {
        let mut words = Vec::new();
        let mut options = BTreeMap::new();
        for word in line.split_whitespace() {
            match word.split_once('=').filter(|(key, _)| key.chars().all(|letter| letter.is_ascii_lowercase())) {
                Some((key, value)) => {
                    options.insert(key, value);
                }
                None => words.push(word),
            }
        }
        Self { words, options }
    }

    pub fn option(&self, key: &str) -> Option<&'a str> {
        self.options.get(key).copied()
    }

    pub fn number(&self, key: &str, default: i64) -> i64 {
        self.option(key).map_or(default, |value| value.parse().unwrap_or_else(|_| panic!("{key}={value}")))
    }

    pub fn word(&self, index: usize) -> &'a str {
        self.words.get(index).copied().unwrap_or_else(|| panic!("{:?} needs more words", self.words))
    }
}
