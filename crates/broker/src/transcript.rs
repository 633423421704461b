//! Tests that are written as transcripts: commands for a coordinator, each followed by its expected output.
//!
//! Lines that begin with `=` are expected output. A line with `##` begins a scenario with a new coordinator; the rest
//! of the line are its options. Other lines that begin with `#` are comments.

use std::collections::BTreeMap;

/// A coordinator under test.
pub trait Harness {
    fn new(options: &str) -> Self;

    /// Runs a command and returns its output.
    fn execute(&mut self, line: &str) -> Vec<String>;
}

/// Runs `(name, transcript)` pairs, and panics if any output differs.
pub fn check_all<B: Harness>(transcripts: &[(&str, &str)]) {
    let mut differences = String::new();
    for (name, text) in transcripts {
        let actual = execute_all::<B>(text);
        if actual != *text {
            differences += &format!("---- {name}.txt should read:\n{actual}");
        }
    }
    assert!(differences.is_empty(), "{differences}");
}

/// Returns the transcript with the actual output.
fn execute_all<B: Harness>(text: &str) -> String {
    let mut actual = String::new();
    let mut harness = B::new("");
    for line in text.lines() {
        if line.starts_with('=') {
            continue;
        }
        actual += line;
        actual.push('\n');
        if let Some(options) = line.strip_prefix("##") {
            harness = B::new(options);
        } else if !line.is_empty() && !line.starts_with('#') {
            for output in harness.execute(line) {
                actual += &format!("= {output}\n");
            }
        }
    }
    actual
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
            match word.split_once('=').filter(|(key, _)| key.chars().all(|ch| ch.is_ascii_lowercase())) {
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
