//! The sections of a challenge whose solution is a program.

use serde::{Deserialize, Serialize};

use super::{Challenge, MeasureText};
use crate::syntax::{Directive, LessonError, Section, group_under, join, split_code};

/// The code of a challenge. `editor/src/challenge/types.ts` has the same type.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProgramChallenge {
    /// The code with which the learner begins, in each language. The first file is in TypeScript.
    pub programs: Vec<SourceFile>,
    /// The outside system in TypeScript, and the module through which a Python program calls it.
    pub systems: Vec<SourceFile>,
    /// The source of the test.
    pub test: String,
    /// The size of the cluster in a test.
    pub brokers: u32,
    /// The kinds of faults, as `explore` names them.
    pub faults: Vec<String>,
    /// For each guarantee, the name of the list of violations that the test returns.
    pub checks: Vec<String>,
    /// The reference solution for each of `programs`, under the same name.
    pub references: Vec<SourceFile>,
}

/// The name and the source of a file.
pub type SourceFile = (String, String);

/// An exception that the learner's program has not handled.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProgramException {
    /// Its type and its message.
    pub text: String,
    /// The innermost line of the learner's file.
    pub line: u32,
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

const SECTIONS: &str = "Start, Guarantees, \"Program NAME.ts\", \"System NAME.ts\", Test, Solution and Wrong solution, \
                        and for Python also \"Program NAME.py\", \"System NAME.py\" and \"Solution NAME.py\"";

impl Challenge {
    pub(super) fn read_program_sections(&mut self, sections: &[Section]) -> Result<(), LessonError> {
        let mut code = ProgramChallenge { brokers: self.text.header.brokers, ..ProgramChallenge::default() };
        let mut reference = String::new();
        for section in &sections[1..] {
            match section.name.split_once(' ').unwrap_or((section.name, "")) {
                ("Start", "") => self.read_section(section)?,
                ("Guarantees", "") => code.checks = self.read_checks(section)?,
                ("Program", name) => add_file(&mut code.programs, name, section)?,
                ("System", name) => add_file(&mut code.systems, name, section)?,
                ("Test", "") => {
                    let (directives, text) = section.split(&["faults"])?;
                    code.faults =
                        directives.iter().flat_map(|it| it.value.split_whitespace()).map(Into::into).collect();
                    (self.text.test, code.test) = text_and_code(section, split_code(&text))?;
                }
                ("Solution", "") => {
                    let (_, text) = section.split(&[])?;
                    (self.text.explanation, reference) = text_and_code(section, split_code(&text))?;
                }
                ("Solution", name) if name.ends_with(".py") => {
                    code.references.push((name.to_owned(), section.only_code()?));
                }
                // Only `editor/test/challenges.mjs` uses them.
                ("Wrong", rest) if rest.starts_with("solution") => {
                    section.split(&["breaks", "replace", "with"])?;
                }
                _ => {
                    let name = section.name;
                    return Err(section.error(format!("\"{name}\" cannot be here; this challenge has {SECTIONS}")));
                }
            }
        }
        if code.systems.is_empty() {
            return Err(sections[0].error("a challenge with a program needs a section such as \"## System bank.ts\""));
        }
        code.references.insert(0, (code.programs[0].0.clone(), reference));
        let has_references =
            code.references.iter().map(|(name, _)| name).eq(code.programs.iter().map(|(name, _)| name));
        if !has_references || code.systems.len() != code.programs.len() {
            let needed = "\"## Program billing.py\", \"## System bank.py\" and \"## Solution billing.py\"";
            return Err(sections[0].error(format!("a version in Python needs three sections such as {needed}")));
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

/// The first file of a kind is in TypeScript, and a second one in Python.
fn add_file(files: &mut Vec<SourceFile>, name: &str, section: &Section) -> Result<(), LessonError> {
    let Some(suffix) = [".ts", ".py"].get(files.len()) else {
        return Err(section.error("this challenge has such a file in both languages already"));
    };
    let is_word = |stem: &str| !stem.is_empty() && stem.bytes().all(|byte| byte.is_ascii_alphabetic());
    if !name.strip_suffix(suffix).is_some_and(is_word) {
        return Err(section.error(format!("the name of the file must be one word and \"{suffix}\"")));
    }
    files.push((name.to_owned(), section.only_code()?));
    Ok(())
}

fn text_and_code(section: &Section, (text, code): (String, String)) -> Result<(String, String), LessonError> {
    if code.trim().is_empty() {
        return Err(section.error("this section needs code, between two lines of ```"));
    }
    Ok((text, code))
}
