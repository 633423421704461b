//! A lesson, and the parser of its file. docs/writing/lessons.md describes the format.

use serde::{Deserialize, Serialize};
use shore_base::{Duration, Uuid, WallTime};
use shore_history::recording::InitialState;
use shore_sim::layout::{Layout, base_config, fixed_node_configs, on_localhost};
use shore_sim::{ScriptLine, parse_script};

use crate::code::{Library, MARKS};
use crate::figure::Figure;
use crate::goal::{Goal, parse_goals};
use crate::syntax::{Choice, Directive, LessonError, Line, Section, group_under, join, sections};
use crate::target::{Control, Drawer, check_kind};
use crate::template::Template;

/// A parsed lesson file. [`Play`](crate::Play) runs it.
#[derive(Clone, Debug)]
pub struct Lesson {
    /// What the worker sends to the page.
    pub text: LessonText,
    /// What has happened before the lesson begins.
    pub start: Vec<ScriptLine>,
    /// One for each step, and then "What happened".
    pub(crate) pages: Vec<PageTemplate>,
    /// The tasks of each step.
    pub(crate) tasks: Vec<Vec<Task>>,
    /// The failures that apply during all tasks.
    pub(crate) failures: Vec<Failure>,
}

/// The parts of a lesson that do not depend on the run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LessonText {
    /// The part before the first section.
    pub header: Header,
    /// At least one.
    pub steps: Vec<StepText>,
    /// The drawer of each step, and then of "What happened".
    pub drawers: Vec<Drawer>,
    /// The figure of each of these pages.
    pub figures: Vec<Option<Figure>>,
    /// The configs that "In production" lists.
    pub configs: Vec<ConfigNote>,
    /// The text of "In production".
    pub advice: String,
    /// Advice for the users of one library, shown before the general advice.
    pub library_advice: Vec<(Library, String)>,
    /// The names and sources of the lesson's own programs.
    pub programs: Vec<(String, String)>,
}

/// The title of a lesson and the directives below it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Header {
    /// The concept that the lesson teaches.
    pub title: String,
    /// The subtitle, which the lesson answers.
    pub question: String,
    /// Empty for a lesson outside the course.
    pub chapter: String,
    /// The position within the chapter.
    pub order: u32,
    /// How long a learner is expected to need.
    pub minutes: u32,
    /// How many brokers the cluster has.
    pub brokers: u32,
    /// What the stage shows until the learner asks for all controls.
    pub controls: Vec<Control>,
    /// The files of `editor/samples` that the editor opens.
    pub samples: Vec<String>,
    /// What people search for when they have the problem that the lesson explains, such as `data loss`.
    pub symptoms: String,
    /// The program that is shown below the stage.
    pub code: Option<CodeFocus>,
}

/// Which client a lesson shows as code, and which of its lines.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CodeFocus {
    /// The names of clients and groups. The last one that exists is shown, and of a group its newest member.
    pub clients: Vec<String>,
    /// The marks of the lines that the lesson highlights: some of [`MARKS`].
    pub marks: Vec<String>,
}

/// The section "In production".
#[derive(Default)]
pub(crate) struct Production {
    pub configs: Vec<ConfigNote>,
    pub library_advice: Vec<(Library, String)>,
    pub advice: String,
}

/// What a step asks of the learner.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepText {
    /// A question that the learner must answer before the tasks appear.
    pub prediction: Option<Choice>,
    /// They are done in this order.
    pub tasks: Vec<TaskText>,
    /// The learner reveals them one at a time.
    pub hints: Vec<String>,
}

/// A task without its conditions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TaskText {
    /// The instruction for the learner.
    pub text: String,
    /// The actions of the solution. Empty if the task is to wait.
    pub solution: Vec<String>,
    /// Dialogs open with the values of these actions. By default, they are the solution.
    pub presets: Vec<String>,
    /// The speed of the clock during this task, as a multiple of real time.
    pub speed: Option<u32>,
}

/// A config and its default.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfigNote {
    /// `producer`, `consumer`, `topic` or `broker`.
    pub owner: String,
    /// Kafka's name, such as `linger.ms`.
    pub name: String,
    /// The default in Apache Kafka or its Java client.
    pub default: String,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct PageTemplate {
    pub text: Template,
    pub callouts: Vec<Template>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Task {
    pub until: Vec<Goal>,
    pub failures: Vec<Failure>,
    pub status: Option<Template>,
    pub highlights: Vec<Template>,
    pub solution: Vec<ScriptLine>,
}

/// A task can no longer be done if these goals hold.
#[derive(Clone, Debug)]
pub(crate) struct Failure {
    pub goals: Vec<Goal>,
    pub reason: String,
}

const HEADER_DIRECTIVES: [&str; 11] = [
    "question", "chapter", "order", "minutes", "brokers", "controls", "samples", "symptoms", "code", "fails", "because",
];
pub(crate) const STEP_DIRECTIVES: [&str; 15] = [
    "predict",
    "practice",
    "task",
    "until",
    "do",
    "status",
    "fails",
    "because",
    "speed",
    "highlight",
    "dialog",
    "hint",
    "callout",
    "tab",
    "figure",
];
const SECTIONS: &str = "Start, one or more Steps, What happened, In production, and any Programs, in this order";
/// The start of clusters that must be the same for every learner: the first of January 2026.
pub(crate) const FIXED_WALL_TIME: WallTime = WallTime::from_millis(1_767_225_600_000);
const MAX_CALLOUTS: usize = 3;
/// A longer start would keep the learner waiting.
const MAX_START: Duration = Duration::from_secs(3_600);

impl Lesson {
    /// Reads the text of a lesson file, and stops at the first mistake.
    pub fn parse(file: &str) -> Result<Self, LessonError> {
        let file = &crate::topologies::expand(file)?;
        let sections = sections(file);
        let text = LessonText { header: Header::read(&sections[0])?, ..LessonText::default() };
        let mut rest = sections[1..].iter().peekable();
        let start = expect_section(rest.next(), "Start", file)?;
        let mut lesson = Self {
            text,
            start: read_start(start)?,
            pages: Vec::new(),
            tasks: Vec::new(),
            failures: read_failures(&sections[0].split(&HEADER_DIRECTIVES)?.0)?,
        };

        lesson.read_step(expect_section(rest.next(), "Step", file)?)?;
        while let Some(step) = rest.next_if(|section| section.name == "Step") {
            lesson.read_step(step)?;
        }
        let outcome = expect_section(rest.next(), "What happened", file)?;
        let (directives, text) = outcome.split(&["callout", "tab", "figure"])?;
        lesson.read_page(outcome, &directives, &text)?;
        let production = Production::read(expect_section(rest.next(), "In production", file)?)?;
        lesson.text.configs = production.configs;
        lesson.text.library_advice = production.library_advice;
        lesson.text.advice = production.advice;
        lesson.text.programs = rest.map(program).collect::<Result<_, _>>()?;
        lesson.text.programs.extend(crate::topologies::files(&lesson.start));
        Ok(lesson)
    }

    fn read_step(&mut self, section: &Section) -> Result<(), LessonError> {
        let (directives, text) = section.split(&STEP_DIRECTIVES)?;
        self.read_page(section, &directives, &text)?;
        let mut step = StepText::default();
        let mut of_tasks = Vec::new();
        for directive in &directives {
            match directive.name {
                "callout" | "tab" | "figure" | "practice" => {}
                "predict" => directive.set_once(&mut step.prediction, directive.choice()?)?,
                "hint" => step.hints.push(directive.value.to_owned()),
                _ => of_tasks.push(directive),
            }
        }
        let of_tasks = group_under("task", &of_tasks)?;
        if of_tasks.is_empty() {
            return Err(section.error("a step needs a task, such as \"task: Kill broker 1.\""));
        }
        let tasks;
        (step.tasks, tasks) = of_tasks.iter().map(|directives| read_task(directives)).collect::<Result<_, _>>()?;
        self.text.steps.push(step);
        self.tasks.push(tasks);
        Ok(())
    }

    fn read_page(&mut self, section: &Section, directives: &[Directive], text: &[Line]) -> Result<(), LessonError> {
        let mut page = PageTemplate::default();
        let mut drawer = None;
        let mut figure = None;
        for line in text {
            let template = Template::parse(line.text);
            page.text.append_line(template.map_err(|(column, message)| LessonError { column, ..line.error(message) })?);
        }
        let text = join(text);
        if text.is_empty() {
            return Err(section.error("this section needs a text"));
        }
        for directive in directives {
            let number = page.callouts.len() + 1;
            match directive.name {
                "tab" => directive
                    .set_once(&mut drawer, Drawer::parse(directive.value).map_err(|error| directive.error(error))?)?,
                "figure" => directive
                    .set_once(&mut figure, Figure::parse(directive.value).map_err(|error| directive.error(error))?)?,
                "callout" if number > MAX_CALLOUTS => {
                    return Err(directive.error("a section has three callouts at most"));
                }
                "callout" if !text.contains(&format!("[{number}]")) => {
                    return Err(directive.error(format!("the text must refer to this callout with [{number}]")));
                }
                "callout" => page.callouts.push(target(directive, directive.value)?),
                _ => {}
            }
        }
        if text.contains(&format!("[{}]", page.callouts.len() + 1)) {
            return Err(
                section.error(format!("[{}] needs a line such as \"callout: topic:orders\"", page.callouts.len() + 1))
            );
        }
        self.text.drawers.push(drawer.or(self.text.drawers.last().cloned()).unwrap_or_default());
        self.text.figures.push(figure.or(self.text.figures.last().cloned()).flatten());
        self.pages.push(page);
        Ok(())
    }
}

impl Header {
    /// The cluster before the start script.
    pub(crate) fn empty_initial_state(&self, seed: u64, wall: WallTime) -> InitialState {
        let layout = Layout::new(self.brokers as i32);
        let base = base_config(Uuid(*b"kafka-shore test"), layout.brokers as usize, seed);
        let nodes = fixed_node_configs(base, &layout.addresses(on_localhost), &layout.controllers);
        InitialState { seed, wall, nodes, disk_capacity: None, script: Vec::new() }
    }

    pub(crate) fn read(section: &Section) -> Result<Self, LessonError> {
        let (directives, text) = section.split(&HEADER_DIRECTIVES)?;
        let mut text = text.iter().filter(|line| !line.text.is_empty());
        let Some(title) = text.next().and_then(|line| line.text.strip_prefix("# ")) else {
            return Err(section.error("a lesson must begin with its title, such as \"# Records and offsets\""));
        };
        if let Some(line) = text.next() {
            return Err(line.error("only settings such as \"brokers: 3\" can be between the title and \"## Start\""));
        }
        let mut header = Self { title: title.trim().to_owned(), brokers: 1, ..Self::default() };
        for directive in directives {
            let words = directive.value.split_whitespace();
            match directive.name {
                "question" => header.question = directive.value.to_owned(),
                "chapter" => header.chapter = directive.value.to_owned(),
                "order" => header.order = directive.number(1, 1_000)?,
                "minutes" => header.minutes = directive.number(1, 120)?,
                "brokers" => header.brokers = directive.number(1, 9)?,
                "controls" => {
                    header.controls =
                        words.map(Control::parse).collect::<Result<_, _>>().map_err(|error| directive.error(error))?;
                }
                "symptoms" => header.symptoms = directive.value.to_owned(),
                "code" => directive.set_once(&mut header.code, CodeFocus::read(&directive)?)?,
                "samples" => header.samples = words.map(str::to_owned).collect(),
                _ => {}
            }
        }
        Ok(header)
    }
}

impl CodeFocus {
    fn read(directive: &Directive) -> Result<Self, LessonError> {
        let usage = || directive.error("write the clients or groups, \" | \" and what to mark: billing | commit");
        let (clients, marks) = directive.value.split_once(" | ").ok_or_else(usage)?;
        if let Some(unknown) = marks.split_whitespace().find(|mark| !MARKS.contains(mark)) {
            return Err(directive.error(format!("a program has no line \"{unknown}\"; use {}", MARKS.join(", "))));
        }
        let words = |text: &str| text.split_whitespace().map(str::to_owned).collect();
        Ok(Self { clients: words(clients), marks: words(marks) })
    }
}

impl Production {
    pub fn read(section: &Section) -> Result<Self, LessonError> {
        let (directives, text) = section.split(&["config", "library"])?;
        let mut production = Self { advice: join(&text), ..Self::default() };
        for directive in &directives {
            if directive.name == "config" {
                production.configs.push(ConfigNote::read(directive)?);
                continue;
            }
            let ids = Library::ALL.map(Library::id).join(", ");
            let usage = || directive.error(format!("write some of {ids}, then \" | \" and the advice"));
            let (libraries, advice) = directive.value.split_once(" | ").ok_or_else(usage)?;
            for id in libraries.split_whitespace() {
                production.library_advice.push((Library::from_id(id).ok_or_else(usage)?, advice.to_owned()));
            }
        }
        Ok(production)
    }
}

impl ConfigNote {
    pub fn is_client_config(&self) -> bool {
        matches!(self.owner.as_str(), "producer" | "consumer")
    }

    pub(crate) fn read(directive: &Directive) -> Result<Self, LessonError> {
        let parts = directive.value.split_once(' ').and_then(|(owner, config)| Some((owner, config.split_once('=')?)));
        match parts {
            Some((
                owner @ ("producer" | "consumer" | "topic" | "group" | "broker" | "streams" | "connect"),
                (name, default),
            )) => Ok(Self { owner: owner.to_owned(), name: name.to_owned(), default: default.to_owned() }),
            _ => Err(directive.error(
                "write producer, consumer, topic or broker, then the config and its default: producer acks=all",
            )),
        }
    }
}

pub(crate) fn read_start(section: &Section) -> Result<Vec<ScriptLine>, LessonError> {
    let start = script(section.lines.iter().map(|line| (*line, line.text)))?;
    if start.last().is_some_and(|line| line.at > MAX_START) {
        return Err(section.error("the start may take one hour at most"));
    }
    Ok(start)
}

/// Reads `task:` and the directives after it.
fn read_task(directives: &[&Directive]) -> Result<(TaskText, Task), LessonError> {
    let mut task = Task { failures: read_failures(directives.iter().copied())?, ..Task::default() };
    let mut speed = None;
    let mut presets = None;
    for directive in directives {
        match directive.name {
            "until" => task.until.extend(read_goals(directive)?),
            "speed" => directive.set_once(&mut speed, directive.number(2, 1_000)?)?,
            "highlight" => task.highlights.push(target(directive, directive.value)?),
            "dialog" => {
                let action = (directive.value != "empty").then_some((directive.line, directive.value));
                directive.set_once(&mut presets, script(action.into_iter())?)?;
            }
            "status" => {
                let status = Template::read(directive)?;
                directive.set_once(&mut task.status, status)?;
            }
            _ => {}
        }
    }
    let first = directives[0];
    if task.until.is_empty() {
        return Err(first.line.error("a task needs a condition, such as \"until: records(orders) >= 1\""));
    }
    let actions = directives.iter().filter(|directive| directive.name == "do");
    task.solution = script(actions.map(|directive| (directive.line, directive.value)))?;
    let texts = |script: &[ScriptLine]| script.iter().map(|line| line.addressed.to_string()).collect();
    let solution = texts(&task.solution);
    let presets = texts(presets.as_ref().unwrap_or(&task.solution));
    Ok((TaskText { text: first.value.to_owned(), solution, presets, speed }, task))
}

pub(crate) fn read_goals(directive: &Directive) -> Result<Vec<Goal>, LessonError> {
    parse_goals(directive.value).map_err(|error| directive.error_at(error))
}

/// Reads each pair of `fails:` and `because:`.
fn read_failures<'a>(directives: impl IntoIterator<Item = &'a Directive<'a>>) -> Result<Vec<Failure>, LessonError> {
    let parts: Vec<_> = directives.into_iter().filter(|part| ["fails", "because"].contains(&part.name)).collect();
    let read = |pair: &[&Directive]| match pair {
        [fails, because] if fails.name == "fails" && because.name == "because" => {
            Ok(Failure { goals: read_goals(fails)?, reason: because.value.to_owned() })
        }
        _ => {
            Err(pair[0].line.error("\"fails:\" needs a \"because:\" with the reason after it, and the other way round"))
        }
    };
    parts.chunks(2).map(read).collect()
}

fn target(directive: &Directive, text: &str) -> Result<Template, LessonError> {
    let template = Template::parse(text).map_err(|error| directive.error_at(error))?;
    check_kind(template.prefix()).map_err(|error| directive.error(error))?;
    Ok(template)
}

fn expect_section<'a>(
    section: Option<&'a Section<'a>>,
    name: &str,
    file: &str,
) -> Result<&'a Section<'a>, LessonError> {
    let message = format!("\"## {name}\" must come here; a lesson has the sections {SECTIONS}");
    match section {
        Some(section) if section.name == name => Ok(section),
        Some(section) => Err(section.error(message)),
        None => Err(LessonError { line: file.lines().count().max(1), column: 1, message }),
    }
}

/// Parses actions. Each comes with the line that it ends, for the position of an error.
pub(crate) fn script<'a>(actions: impl Iterator<Item = (Line<'a>, &'a str)>) -> Result<Vec<ScriptLine>, LessonError> {
    let actions: Vec<_> = actions.collect();
    let text = actions.iter().fold("shore-script 1".to_owned(), |text, (_, action)| text + "\n" + action);
    parse_script(&text).map_err(|error| {
        let (line, action) = actions[error.line - 2];
        let column = line.text.chars().count() - action.chars().count() + error.column;
        LessonError { column, ..line.error(error.message) }
    })
}

fn program(section: &Section) -> Result<(String, String), LessonError> {
    let Some(name) = section.name.strip_prefix("Program ") else {
        return Err(section.error(format!("\"{}\" cannot be here; a lesson has the sections {SECTIONS}", section.name)));
    };
    Ok((name.trim().to_owned(), section.only_code()?))
}

/// Splits a part of an ending into the text that is shown at once, and the text under "More detail".
pub fn split_detail(text: &str) -> (&str, &str) {
    text.split_once("\n---\n").unwrap_or((text, ""))
}
