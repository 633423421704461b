//! The text form of a lesson.
//!
//! ```text
//! # What becomes of a record you send?
//! chapter: One log
//! brokers: 1
//!
//! ## Start
//! create-topic name=orders partitions=1
//!
//! ## Step
//! This is a topic. Type `tea` in the box below it.
//! guess: What does the list hold then?
//! - nothing
//! + one tea
//! goal: records(orders) >= 1
//!
//! ## Hints
//! - The box is right below the list.
//!
//! ## Solution
//! send topic=orders value=tea
//!
//! ## End
//! A topic grows at its end.
//! ```
//! Start and solution are scripts of actions, as in [`shore_sim::parse_script`]. Everything else is text: an empty line
//! begins a new paragraph.

use std::fmt;

use shore_sim::{ScriptLine, parse_script};

use crate::goal::{Goal, parse_goals};

#[derive(Clone, Debug)]
pub struct Lesson {
    /// The question that the lesson answers.
    pub title: String,
    pub chapter: String,
    pub brokers: i32,
    /// What has happened before the lesson begins.
    pub start: Vec<ScriptLine>,
    pub steps: Vec<Step>,
    /// Ordered from a vague hint to the command that solves the lesson.
    pub hints: Vec<String>,
    /// Actions that reach all goals.
    pub solution: Vec<ScriptLine>,
    /// The last paragraph says in one sentence what the learner has seen.
    pub end: Vec<String>,
}

#[derive(Clone, Debug, Default)]
pub struct Step {
    /// Paragraphs.
    pub text: Vec<String>,
    pub prediction: Option<Prediction>,
    /// All of them must hold at the same time.
    pub goals: Vec<Goal>,
}

/// A multiple-choice question about what will happen. Answering is optional.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Prediction {
    pub question: String,
    pub answers: Vec<String>,
    /// The index of the right answer.
    pub right: usize,
}

/// An error in the text of a lesson.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LessonError {
    /// The first line is 1.
    pub line: usize,
    /// In characters. The first one is 1.
    pub column: usize,
    pub message: String,
}

impl fmt::Display for LessonError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}, column {}: {}", self.line, self.column, self.message)
    }
}

impl std::error::Error for LessonError {}

/// A line of the file with its number.
type Line<'a> = (usize, &'a str);

struct Section<'a> {
    line: usize,
    name: &'a str,
    lines: Vec<Line<'a>>,
}

const SECTIONS: &str = "Start, one or more Steps, Hints, Solution and End, in this order";

impl Lesson {
    pub fn parse(text: &str) -> Result<Self, LessonError> {
        let mut lines = (1..).zip(text.lines().map(str::trim_end)).peekable();
        let title = match lines.next() {
            Some((_, line)) if line.starts_with("# ") => line[2..].trim().to_owned(),
            _ => return fail(1, "a lesson must begin with its title: \"# What becomes of a record?\""),
        };
        let (mut chapter, mut brokers) = (None, None);
        while let Some((line, text)) = lines.next_if(|(_, text)| !text.starts_with("## ")) {
            match text.split_once(':') {
                _ if text.is_empty() => {}
                Some(("chapter", title)) if !title.trim().is_empty() => chapter = Some(title.trim().to_owned()),
                // The page reads this line, with `programs`.
                Some(("programs", _)) => {}
                Some(("brokers", count)) => match count.trim().parse() {
                    Ok(count @ 1..=9) => brokers = Some(count),
                    _ => return fail(line, "brokers takes a number from 1 to 9"),
                },
                _ => {
                    return fail(
                        line,
                        "only \"chapter:\", \"brokers:\" and \"programs:\" can be between the title and the first section",
                    );
                }
            }
        }
        let Some(chapter) = chapter else { return fail(1, "\"chapter: One log\" is missing below the title") };
        let Some(brokers) = brokers else { return fail(1, "\"brokers: 1\" is missing below the title") };
        let mut sections: Vec<Section> = Vec::new();
        for (line, text) in lines {
            match (text.strip_prefix("## "), sections.last_mut()) {
                (Some(name), _) => sections.push(Section { line, name: name.trim(), lines: Vec::new() }),
                (None, Some(section)) => section.lines.push((line, text)),
                (None, None) => unreachable!("the lines begin with a section"),
            }
        }
        let [start, steps @ .., hints, solution, end] = &sections[..] else {
            return fail(1, &format!("a lesson has the sections {SECTIONS}"));
        };
        let expect_name = |section: &Section, name: &str| match section.name == name {
            true => Ok(()),
            false => fail(section.line, &format!("\"{}\" cannot be here; a lesson has {SECTIONS}", section.name)),
        };
        expect_name(start, "Start")?;
        steps.iter().try_for_each(|step| expect_name(step, "Step"))?;
        expect_name(hints, "Hints")?;
        expect_name(solution, "Solution")?;
        expect_name(end, "End")?;
        if steps.is_empty() {
            return fail(hints.line, "a lesson needs a step");
        }
        Ok(Self {
            title,
            chapter,
            brokers,
            start: script(start)?,
            steps: steps.iter().map(Step::parse).collect::<Result<_, _>>()?,
            hints: items(hints)?,
            solution: script(solution)?,
            end: require_non_empty(paragraphs(&end.lines), end.line, "a closing sentence")?,
        })
    }
}

impl Step {
    fn parse(section: &Section) -> Result<Self, LessonError> {
        let mut step = Self::default();
        let mut text = Vec::new();
        let mut lines = section.lines.iter().copied().peekable();
        while let Some((line, content)) = lines.next() {
            if let Some(question) = content.strip_prefix("guess:") {
                let mut prediction =
                    Prediction { question: question.trim().to_owned(), answers: Vec::new(), right: usize::MAX };
                while let Some((line, answer)) =
                    lines.next_if(|(_, next)| next.starts_with("- ") || next.starts_with("+ "))
                {
                    if answer.starts_with('+') && prediction.right != usize::MAX {
                        return fail(line, "a prediction has one right answer, which begins with +");
                    }
                    if answer.starts_with('+') {
                        prediction.right = prediction.answers.len();
                    }
                    prediction.answers.push(answer[2..].trim().to_owned());
                }
                if prediction.answers.len() < 2 || prediction.right == usize::MAX {
                    return fail(line, "a prediction needs two or more answers below it: \"- wrong\" and \"+ right\"");
                }
                if step.prediction.replace(prediction).is_some() {
                    return fail(line, "a step has one prediction at most");
                }
            } else if let Some(goals) = content.strip_prefix("goal:") {
                let column_offset = content.chars().count() - goals.trim_start().chars().count();
                let goals = parse_goals(goals.trim_start());
                step.goals.extend(goals.map_err(|(column, message)| LessonError {
                    line,
                    column: column_offset + column,
                    message,
                })?);
            } else {
                text.push((line, content));
            }
        }
        step.text = require_non_empty(paragraphs(&text), section.line, "a text")?;
        step.goals = require_non_empty(step.goals, section.line, "a goal")?;
        Ok(step)
    }
}

fn fail<T>(line: usize, message: &str) -> Result<T, LessonError> {
    Err(LessonError { line, column: 1, message: message.to_owned() })
}

fn require_non_empty<T>(items: Vec<T>, line: usize, description: &str) -> Result<Vec<T>, LessonError> {
    if items.is_empty() { fail(line, &format!("this section needs {description}")) } else { Ok(items) }
}

fn paragraphs(lines: &[Line]) -> Vec<String> {
    let paragraphs = lines.split(|(_, text)| text.is_empty()).filter(|paragraph| !paragraph.is_empty());
    paragraphs.map(|paragraph| paragraph.iter().map(|(_, text)| text.trim()).collect::<Vec<_>>().join(" ")).collect()
}

/// The items of a list. An item can continue on indented lines.
fn items(section: &Section) -> Result<Vec<String>, LessonError> {
    let mut items: Vec<String> = Vec::new();
    for &(line, text) in section.lines.iter().filter(|(_, text)| !text.is_empty()) {
        match (text.strip_prefix("- "), items.last_mut()) {
            (Some(item), _) => items.push(item.trim().to_owned()),
            (None, Some(item)) if text.starts_with("  ") => {
                item.push(' ');
                item.push_str(text.trim());
            }
            _ => return fail(line, "this section is a list: each line begins with \"- \""),
        }
    }
    require_non_empty(items, section.line, "a list")
}

fn script(section: &Section) -> Result<Vec<ScriptLine>, LessonError> {
    let body: Vec<&str> = section.lines.iter().map(|(_, text)| *text).collect();
    // The script's header takes the place of the section heading, so the line numbers match.
    let script = parse_script(&format!("shore-script 1\n{}", body.join("\n")));
    script.map_err(|error| LessonError {
        line: section.line + error.line - 1,
        column: error.column,
        message: error.message,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const LESSON: &str = "\
# Why?
chapter: One log
brokers: 1

## Start
create-topic name=orders partitions=1

## Step
One line,
and another.

A second paragraph.

guess: What now?
- nothing
+ something
goal: records(orders) >= 1, end(orders-0) >= 1
goal: members(billing) == 0

## Hints
- Think.
  Look.
- Do it.

## Solution
@2s send topic=orders value=tea

## End
Because.
";

    #[test]
    fn a_lesson_is_read_from_its_text() {
        let lesson = Lesson::parse(LESSON).expect("a good lesson");
        assert_eq!((&*lesson.title, &*lesson.chapter, lesson.brokers, lesson.start.len()), ("Why?", "One log", 1, 1));
        let [step] = &lesson.steps[..] else { panic!("{:?}", lesson.steps) };
        assert_eq!(step.text, ["One line, and another.", "A second paragraph."]);
        let answers = ["nothing", "something"].map(str::to_owned).into();
        assert_eq!(step.prediction, Some(Prediction { question: "What now?".into(), answers, right: 1 }));
        assert_eq!(step.goals.len(), 3);
        assert_eq!(lesson.hints, ["Think. Look.", "Do it."]);
        assert_eq!(lesson.end, ["Because."]);
    }

    #[test]
    fn an_error_has_a_line_and_a_column() {
        for (from, to, expected) in [
            ("# Why?", "Why?", "line 1, column 1: a lesson must begin with its title"),
            ("chapter: One log", "", "line 1, column 1: \"chapter: One log\" is missing"),
            ("brokers: 1", "brokers: many", "line 3, column 1: brokers takes a number"),
            ("brokers: 1", "", "line 1, column 1: \"brokers: 1\" is missing"),
            ("brokers: 1", "color: red", "line 3, column 1: only \"chapter:\", "),
            ("## Hints", "## Help", "line 20, column 1: \"Help\" cannot be here"),
            ("create-topic name=orders", "create-topic", "line 6, column 1: create-topic needs name="),
            ("@2s send", "@2s sell", "line 26, column 5: no action \"sell\""),
            ("+ something", "- something", "line 14, column 1: a prediction needs"),
            ("goal: members(billing) == 0", "goal: members(billing) is 0", "line 18, column 24: "),
            ("- Think.", "Think.", "line 21, column 1: this section is a list"),
            ("Because.", "", "line 28, column 1: this section needs a closing sentence"),
        ] {
            assert!(LESSON.contains(from), "{from}");
            let error = Lesson::parse(&LESSON.replace(from, to)).expect_err(to).to_string();
            assert!(error.starts_with(expected), "{to}: {error}");
        }
    }
}
