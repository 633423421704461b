//! Scripts: a line that names the version, then one line for each action.
//!
//! ```text
//! shore-script 1
//! create-topic name=orders partitions=3
//! @0s add-producer name=shop topic=orders rate=10
//! @2s add-consumer name=books group=accounts topics=orders pace=50
//! @30s kill-node node=1
//! ```
//! `@` is the virtual time since the start of the script. A line without a time happens together with the line before.

use core::fmt;
use core::time::Duration;

use shore_engine::action::syntax::{ParseActionError, column_of};
use shore_engine::action::values::Value;

use crate::{Action, AddressedAction};

const HEADER: &str = "shore-script 1";

/// An action and its time, counted from the start of the script.
#[derive(Clone, Debug, PartialEq)]
pub struct ScriptLine {
    pub at: Duration,
    pub addressed: AddressedAction,
}

impl ScriptLine {
    /// A line for the first cluster.
    pub fn new(at: Duration, action: Action) -> Self {
        Self { at, addressed: action.into() }
    }

    /// The action, unless it names a cluster.
    pub fn local_action(&self) -> Option<&Action> {
        self.addressed.cluster.is_none().then_some(&self.addressed.action)
    }
}

/// An error in a script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScriptError {
    /// The first line is 1.
    pub line: usize,
    /// In characters. The first one is 1.
    pub column: usize,
    /// The problem, without its position.
    pub message: String,
}

impl fmt::Display for ScriptError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}, column {}: {}", self.line, self.column, self.message)
    }
}

impl std::error::Error for ScriptError {}

/// Parses a script. Skips empty lines and lines that start with `#`.
pub fn parse_script(text: &str) -> Result<Vec<ScriptLine>, ScriptError> {
    let is_skipped = |line: &str| line.trim().is_empty() || line.trim_start().starts_with('#');
    let mut lines = (1..).zip(text.lines()).filter(|(_, text)| !is_skipped(text));
    match lines.next() {
        Some((_, text)) if text.trim() == HEADER => {}
        Some((line, text)) => {
            let message = format!("a script must start with \"{HEADER}\", not with \"{}\"", text.trim());
            return Err(ScriptError { line, column: column_of(text.trim_start(), text), message });
        }
        None => {
            let message = format!("the script is empty; it must start with \"{HEADER}\"");
            return Err(ScriptError { line: 1, column: 1, message });
        }
    }
    let mut script: Vec<ScriptLine> = Vec::new();
    for (line, text) in lines {
        let previous_time = script.last().map_or(Duration::ZERO, |line| line.at);
        let parsed = parse_line(text, previous_time);
        script.push(parsed.map_err(|ParseActionError { column, message }| ScriptError { line, column, message })?);
    }
    Ok(script)
}

/// Parses a line such as `@30s kill-node node=1`. `previous_time` is the time of the line above.
fn parse_line(line: &str, previous_time: Duration) -> Result<ScriptLine, ParseActionError> {
    let start = line.trim_start();
    let fail = |rest, message| Err(ParseActionError { column: column_of(rest, line), message });
    let (time, action) = match start.strip_prefix('@') {
        Some(rest) => rest.split_at(rest.find(char::is_whitespace).unwrap_or(rest.len())),
        None => ("", start),
    };
    let at = match Duration::parse(time) {
        _ if time.is_empty() => previous_time,
        Ok(at) if at >= previous_time => at,
        Ok(at) => {
            return fail(start, format!("@{} is earlier than the line above (@{})", at.text(), previous_time.text()));
        }
        Err(error) => return fail(start, error.into()),
    };
    if action.trim().is_empty() {
        return fail(action, "an action must follow the time".into());
    }
    match AddressedAction::parse_stored(action) {
        Ok(addressed) => Ok(ScriptLine { at, addressed }),
        Err(ParseActionError { column, message }) => {
            Err(ParseActionError { column: column_of(action, line) + column - 1, message })
        }
    }
}

/// Writes the text that [`parse_script`] reads.
pub fn format_script(lines: &[ScriptLine]) -> String {
    let mut text = format!("{HEADER}\n");
    for line in lines {
        text.push_str(&format!("@{} {}\n", line.at.text(), line.addressed));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_has_a_version_and_ascending_times() {
        let text = "shore-script 1\n@0s delete-topic name=x\n@1500ms commit actor=a\n";
        let script = parse_script(text).expect("a good script");
        assert_eq!(format_script(&script), text);
        assert_eq!(parse_script("\n shore-script 1\n\n# nothing\n\tcommit\tactor=a ").expect("a comment").len(), 1);
    }

    #[test]
    fn a_producer_loses_only_a_transactional_id_that_had_no_effect() {
        for (acks, is_kept) in [("all", true), ("1", false)] {
            let script = parse_script(&format!("{HEADER}\nadd-producer topic=t transactional-id=t acks={acks}"));
            assert_eq!(format_script(&script.expect(acks)).contains("transactional-id"), is_kept, "acks={acks}");
        }
    }

    #[test]
    fn an_error_names_line_and_column() {
        let cases = [
            ("", "line 1, column 1: the script is empty; it must start with \"shore-script 1\""),
            ("\n  shore-script 2", "line 2, column 3: a script must start with \"shore-script 1\", not with"),
            ("shore-script 1\n@2s commit actor=a\n@1s commit actor=a", "line 3, column 1: @1s is earlier"),
            ("shore-script 1\n@soon commit actor=a", "line 2, column 1: \"soon\" is not a duration"),
            ("shore-script 1\n@5s", "line 2, column 4: an action must follow the time"),
            ("shore-script 1\n @5s  fly", "line 2, column 7: no action \"fly\""),
            ("shore-script 1\n@5s kill-node", "line 2, column 5: kill-node needs node="),
            ("shore-script 1\n@5s commit actor=\"é\" x=1", "line 2, column 22: commit has no x="),
            ("shore-script 1\nset-rate actor=a rate=fast", "line 2, column 18: rate=fast: \"fast\" is not"),
        ];
        for (text, expected) in cases {
            let error = parse_script(text).expect_err(text).to_string();
            assert!(error.starts_with(expected), "{text}: {error}");
        }
    }
}
