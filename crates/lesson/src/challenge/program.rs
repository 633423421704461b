//! The sections of a challenge whose solution is a program.

use serde::{Deserialize, Serialize};

use super::{Challenge, MeasureText};
use crate::syntax::{Directive, LessonError, Section, group_under, join, split_code};

/// The code of a challenge. `code/src/challenge/types.ts` has the same type.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProgramChallenge {
    /// The file name and the source with which the learner begins.
    pub program: (String, String),
    /// The file name and the source of the outside system that the program calls.
    pub system: (String, String),
    /// The source of the test.
    pub test: String,
    /// The size of the cluster in a test.
    pub brokers: u32,
    /// The kinds of faults, as `explore` names them.
    pub faults: Vec<String>,
    /// For each guarantee, the name of the list of violations that the test returns.
    pub checks: Vec<String>,
    /// The source of the reference solution.
    pub reference: String,
}

/// A line of a program's output, or a row of its outside system.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ProgramLine {
    pub at_micros: u64,
    pub kind: ProgramLineKind,
    pub text: String,
}

/// Where a [`ProgramLine`] is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ProgramLineKind {
    /// The program has printed it.
    Output,
    /// The outside system has done something.
    Row,
    /// A row that the outside system marks as wrong.
    Problem,
}

const SECTIONS: &str = "Start, Guarantees, \"Program NAME.ts\", \"System NAME.ts\", Test, Solution and Wrong solution";

impl Challenge {
    pub(super) fn read_program_sections(&mut self, sections: &[Section]) -> Result<(), LessonError> {
        let mut code = ProgramChallenge { brokers: self.text.header.brokers, ..ProgramChallenge::default() };
        for section in &sections[1..] {
            match section.name.split_once(' ').unwrap_or((section.name, "")) {
                ("Start", "") => self.read_section(section)?,
                ("Guarantees", "") => code.checks = self.read_checks(section)?,
                ("Program", name) if code.program.0.is_empty() => code.program = read_file(name, section)?,
                ("System", name) if code.system.0.is_empty() => code.system = read_file(name, section)?,
                ("Test", "") => {
                    let (directives, text) = section.split(&["faults"])?;
                    code.faults =
                        directives.iter().flat_map(|it| it.value.split_whitespace()).map(Into::into).collect();
                    (self.text.test, code.test) = text_and_code(section, split_code(&text))?;
                }
                ("Solution", "") => {
                    let (_, text) = section.split(&[])?;
                    (self.text.explanation, code.reference) = text_and_code(section, split_code(&text))?;
                }
                // Only `code/test/challenges.mjs` uses them.
                ("Wrong", "solution") => drop(section.split(&["breaks", "replace", "with"])?),
                _ => {
                    let name = section.name;
                    return Err(section.error(format!("\"{name}\" cannot be here; this challenge has {SECTIONS}")));
                }
            }
        }
        if code.system.0.is_empty() {
            return Err(sections[0].error("a challenge with a program needs a section such as \"## System bank.ts\""));
        }
        self.text.program = Some(code);
        Ok(())
    }

    fn read_checks(&mut self, section: &Section) -> Result<Vec<String>, LessonError> {
        let (directives, text) = section.split(&["guarantee", "check", "hint"])?;
        let (hints, rest): (Vec<&Directive>, Vec<_>) = directives.iter().partition(|it| it.name == "hint");
        self.text.situation = join(&text);
        self.text.hints = hints.iter().map(|hint| hint.value.to_owned()).collect();
        let mut checks = Vec::new();
        for group in group_under("guarantee", &rest)? {
            let [label, check] = group[..] else {
                return Err(group[0].line.error("a guarantee needs one line such as \"check: duplicated\" after it"));
            };
            let unit = check.value.to_owned();
            checks.push(unit.clone());
            self.text.guarantees.push(MeasureText { label: label.value.to_owned(), unit, limit: Some(0) });
        }
        if checks.is_empty() {
            return Err(section.error("this section needs a line such as \"guarantee: No order is lost\""));
        }
        Ok(checks)
    }
}

fn read_file(name: &str, section: &Section) -> Result<(String, String), LessonError> {
    let is_word = |stem: &str| !stem.is_empty() && stem.bytes().all(|byte| byte.is_ascii_alphabetic());
    if !name.strip_suffix(".ts").is_some_and(is_word) {
        return Err(section.error("the name of the file must be one word and \".ts\""));
    }
    Ok((name.to_owned(), section.only_code()?))
}

fn text_and_code(section: &Section, (text, code): (String, String)) -> Result<(String, String), LessonError> {
    if code.trim().is_empty() {
        return Err(section.error("this section needs code, between two lines of ```"));
    }
    Ok((text, code))
}
