//! The syntax that lessons, reviews and the glossary share: sections, directives, and CommonMark between them.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The lines below a `## ` heading, or those before the first one.
pub(crate) struct Section<'a> {
    pub line: usize,
    pub name: &'a str,
    pub lines: Vec<Line<'a>>,
}

#[derive(Clone, Copy)]
pub(crate) struct Line<'a> {
    /// The first line is 1.
    pub number: usize,
    pub text: &'a str,
    /// Within a fenced code block, nothing is a heading or a directive.
    pub is_code: bool,
}

/// A line such as `task: Kill broker 1.`
pub(crate) struct Directive<'a> {
    pub line: Line<'a>,
    pub name: &'a str,
    pub value: &'a str,
    /// The list items directly below it.
    pub items: Vec<Line<'a>>,
}

/// A multiple-choice question.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Choice {
    pub question: String,
    pub answers: Vec<String>,
    /// The index of the correct answer.
    pub correct: usize,
}

/// A mistake in a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LessonError {
    /// The first line is 1.
    pub line: usize,
    /// In characters. The first one is 1.
    pub column: usize,
    /// What is wrong, without the position.
    pub message: String,
}

impl From<LessonError> for shore_view::message::ErrorText {
    fn from(error: LessonError) -> Self {
        Self { text: error.to_string().into(), line: Some(error.line as u32) }
    }
}

/// Splits a file. The first section is the part before the first heading, and has no name.
pub(crate) fn sections(text: &str) -> Vec<Section<'_>> {
    let mut sections = vec![Section { line: 1, name: "", lines: Vec::new() }];
    let mut is_code = false;
    for (number, text) in (1..).zip(text.trim_start_matches('\u{feff}').lines().map(str::trim_end)) {
        let is_fence = text.starts_with("```");
        is_code ^= is_fence;
        match (text.strip_prefix("## ").filter(|_| !is_code), sections.last_mut()) {
            (None, Some(section)) => section.lines.push(Line { number, text, is_code: is_code || is_fence }),
            (name, _) => {
                sections.push(Section { line: number, name: name.unwrap_or_default().trim(), lines: Vec::new() })
            }
        }
    }
    sections
}

impl<'a> Section<'a> {
    /// Separates the directives from the CommonMark text. Fails on a directive that is not in `known`.
    pub fn split(&self, known: &[&str]) -> Result<(Vec<Directive<'a>>, Vec<Line<'a>>), LessonError> {
        let mut directives = Vec::new();
        let mut text = Vec::new();
        let mut lines = self.lines.iter().copied().peekable();
        while let Some(line) = lines.next() {
            let Some((name, value)) = line.directive() else {
                text.push(line);
                continue;
            };
            if !known.contains(&name) {
                let known = if known.is_empty() { "text".to_owned() } else { known.join(", ") };
                return Err(line.error(format!("\"{name}:\" cannot be here; this section takes {known}")));
            }
            let is_item = |next: &Line| next.text.starts_with("- ") || next.text.starts_with("+ ");
            let takes_items = matches!(name, "predict" | "ask");
            let items = std::iter::from_fn(|| lines.next_if(|next| takes_items && is_item(next))).collect();
            directives.push(Directive { line, name, value: value.trim(), items });
        }
        Ok((directives, text))
    }

    /// The code of a section that has nothing else.
    pub fn only_code(&self) -> Result<String, LessonError> {
        match self.lines.iter().find(|line| !line.is_code && !line.text.is_empty()) {
            Some(line) => Err(line.error("a program's section has only its code, between two lines of ```")),
            None => Ok(split_code(&self.lines).1),
        }
    }

    pub fn error(&self, message: impl Into<String>) -> LessonError {
        LessonError { line: self.line, column: 1, message: message.into() }
    }
}

/// Separates the text from the contents of its code blocks.
pub(crate) fn split_code(lines: &[Line]) -> (String, String) {
    let without_fences = lines.iter().copied().filter(|line| !line.text.starts_with("```"));
    let (code, text): (Vec<Line>, Vec<Line>) = without_fences.partition(|line| line.is_code);
    (join(&text), join(&code) + "\n")
}

/// Fails unless each of these sections occurs once. `kind` names the file in the error: "a challenge".
pub(crate) fn require_sections(kind: &str, sections: &[Section], names: &[&str]) -> Result<(), LessonError> {
    for name in names {
        let found: Vec<&Section> = sections.iter().filter(|section| section.name == *name).collect();
        if found.len() != 1 {
            let culprit = found.last().copied().unwrap_or(&sections[0]);
            return Err(culprit.error(format!("{kind} needs exactly one section \"## {name}\"")));
        }
    }
    Ok(())
}

/// Splits directives into groups, each of which begins with the directive `head`.
pub(crate) fn group_under<'a, 'b>(
    head: &str,
    directives: &[&'a Directive<'b>],
) -> Result<Vec<Vec<&'a Directive<'b>>>, LessonError> {
    if let Some(first) = directives.first().filter(|first| first.name != head) {
        return Err(first.line.error(format!("\"{}:\" must follow a \"{head}:\"", first.name)));
    }
    Ok(directives.chunk_by(|_, next| next.name != head).map(<[_]>::to_vec).collect())
}

pub(crate) fn join(lines: &[Line]) -> String {
    lines.iter().map(|line| line.text).collect::<Vec<_>>().join("\n").trim().to_owned()
}

impl<'a> Line<'a> {
    /// The name and the value, if this line is a directive.
    pub fn directive(&self) -> Option<(&'a str, &'a str)> {
        let is_name = |name: &str| !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_lowercase());
        self.text.trim_start().split_once(": ").filter(|(name, _)| is_name(name) && !self.is_code)
    }

    pub fn error(&self, message: impl Into<String>) -> LessonError {
        LessonError { line: self.number, column: 1, message: message.into() }
    }
}

impl Directive<'_> {
    /// An error at a column of the value, counted from 1.
    pub fn error_at(&self, (column, message): (usize, String)) -> LessonError {
        let before = self.line.text.chars().count() - self.value.chars().count();
        LessonError { line: self.line.number, column: before + column, message }
    }

    pub fn error(&self, message: impl Into<String>) -> LessonError {
        self.error_at((1, message.into()))
    }

    pub fn number(&self, min: u32, max: u32) -> Result<u32, LessonError> {
        let number = self.value.parse().ok().filter(|number| (min..=max).contains(number));
        number.ok_or_else(|| self.error(format!("{} takes a number from {min} to {max}", self.name)))
    }

    pub fn choice(&self) -> Result<Choice, LessonError> {
        let mut correct = (0..self.items.len()).filter(|&index| self.items[index].text.starts_with('+'));
        let (Some(correct), None, 2..) = (correct.next(), correct.next(), self.items.len()) else {
            return Err(
                self.error("list two or more answers below the question: one with \"+ \", the others with \"- \"")
            );
        };
        let answers = self.items.iter().map(|item| item.text[2..].trim().to_owned()).collect();
        Ok(Choice { question: self.value.to_owned(), answers, correct })
    }

    /// Stores the value of a directive that may occur only once.
    pub fn set_once<T>(&self, slot: &mut Option<T>, value: T) -> Result<(), LessonError> {
        match slot.replace(value) {
            Some(_) => Err(self.line.error(format!("\"{}:\" is there twice; remove one", self.name))),
            None => Ok(()),
        }
    }
}

impl fmt::Display for LessonError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}, column {}: {}", self.line, self.column, self.message)
    }
}

impl std::error::Error for LessonError {}
