//! A kind of fault in a challenge: a script with random waits and random choices.

use shore_base::{Duration, Random};
use shore_experiment::scenario::Step;
use shore_sim::{Action, ClientSpec, ConsumerSpec, ParseActionError};

use super::MAX_SECONDS;
use crate::syntax::{Directive, LessonError, Section};

#[derive(Debug)]
pub(super) struct Fault {
    /// The share of the runs that have this fault.
    percent: u32,
    /// The time before the first step.
    delay: Wait,
    targets: Targets,
    /// The lines are repeated for all targets, in a random order. Otherwise they apply to one random target.
    hits_all_targets: bool,
    lines: Vec<Line>,
}

#[derive(Debug)]
enum Targets {
    Listed(Vec<Variables>),
    /// The consumers of this group in the learner's set-up.
    Members(String),
}

/// The names, each with its `$`, and the values that replace them in the steps.
pub(crate) type Variables = Vec<(String, String)>;

#[derive(Debug)]
enum Line {
    Wait(Wait),
    Do(String),
    Report(String),
}

#[derive(Clone, Copy, Debug, Default)]
struct Wait {
    min_seconds: u64,
    max_seconds: u64,
}

/// The faults of one run, with their times since its start.
#[derive(Default)]
pub(super) struct Faults {
    pub steps: Vec<Step>,
    /// The lines that describe them in the report.
    pub reports: Vec<(Duration, String)>,
}

impl Fault {
    /// Draws the fault for one run, and adds it to `faults`.
    pub(super) fn draw(&self, mut random: Random, clients: &[ClientSpec], faults: &mut Faults) -> Result<(), String> {
        if !random.percent(self.percent.into()) {
            return Ok(());
        }
        let mut targets = self.targets.resolve(clients);
        let mut at = self.delay.draw(&mut random);
        while !targets.is_empty() {
            let variables = targets.swap_remove(random.below(targets.len() as u64) as usize);
            for line in &self.lines {
                match line {
                    Line::Wait(wait) => at += wait.draw(&mut random),
                    Line::Do(text) => faults.steps.push(Step::of(at, &parse_action(text, &variables)?.into())),
                    Line::Report(text) => faults.reports.push((at, substitute(text, &variables))),
                }
            }
            if !self.hits_all_targets {
                break;
            }
        }
        Ok(())
    }

    pub fn read(section: &Section) -> Result<Self, LessonError> {
        let (directives, _comment) = section.split(&["chance", "after", "one", "each", "wait", "do", "report"])?;
        let mut percent = None;
        let mut delay = None;
        let mut choice = None;
        let mut lines = Vec::new();
        for directive in &directives {
            match directive.name {
                "chance" => directive.set_once(&mut percent, directive.number(1, 100)?)?,
                "after" => directive.set_once(&mut delay, Wait::read(directive)?)?,
                "one" | "each" => directive.set_once(&mut choice, directive)?,
                "wait" => lines.push(Line::Wait(Wait::read(directive)?)),
                "do" => lines.push(Line::Do(directive.value.to_owned())),
                _ => lines.push(Line::Report(directive.value.to_owned())),
            }
        }
        let targets = choice.map_or(Ok(Targets::Listed(vec![Vec::new()])), Targets::read)?;
        for variables in targets.examples() {
            for action in directives.iter().filter(|directive| directive.name == "do") {
                parse_action(action.value, &variables).map_err(|message| action.error(message))?;
            }
        }
        Ok(Self {
            percent: percent.unwrap_or(100),
            delay: delay.unwrap_or_default(),
            targets,
            hits_all_targets: choice.is_some_and(|choice| choice.name == "each"),
            lines,
        })
    }
}

impl Targets {
    fn read(directive: &Directive) -> Result<Self, LessonError> {
        if let Some(group) = directive.value.strip_prefix("member of ") {
            return Ok(Self::Members(group.to_owned()));
        }
        read_choices(directive).map(Self::Listed)
    }

    fn resolve(&self, clients: &[ClientSpec]) -> Vec<Variables> {
        match self {
            Self::Listed(targets) => targets.clone(),
            Self::Members(group) => {
                let members = clients.iter().filter(|spec| spec.group() == Some(group));
                let successors = members.clone().cycle().skip(1);
                members.zip(successors).map(|(spec, next)| member_variables(spec, next.name())).collect()
            }
        }
    }

    /// Targets with which the actions can be checked before there is a set-up.
    fn examples(&self) -> Vec<Variables> {
        match self {
            Self::Listed(targets) => targets.clone(),
            Self::Members(group) => vec![member_variables(&ConsumerSpec::new("member", group, "topic").into(), "next")],
        }
    }
}

/// Reads `node=1 | node=2`.
pub(crate) fn read_choices(directive: &Directive) -> Result<Vec<Variables>, LessonError> {
    let variable = |word: &str| word.split_once('=').map(|(name, value)| (format!("${name}"), value.to_owned()));
    let choice = |text: &str| text.split_whitespace().map(variable).collect::<Option<Variables>>();
    let choices: Option<_> = directive.value.split('|').map(choice).collect();
    choices.ok_or_else(|| directive.error("write choices such as \"node=1 | node=2\""))
}

fn member_variables(spec: &ClientSpec, next: &str) -> Variables {
    let start = Action::Add(spec.clone()).to_string();
    vec![
        ("$member".to_owned(), spec.name().to_owned()),
        ("$start".to_owned(), start),
        ("$next".to_owned(), next.to_owned()),
    ]
}

impl Wait {
    fn read(directive: &Directive) -> Result<Self, LessonError> {
        let (min, max) = directive.value.split_once(" to ").unwrap_or((directive.value, directive.value));
        let seconds = |text: &str| text.strip_suffix('s')?.parse::<u64>().ok();
        match (seconds(min), seconds(max)) {
            (Some(min_seconds), Some(max_seconds)) if (min_seconds..=MAX_SECONDS.into()).contains(&max_seconds) => {
                Ok(Self { min_seconds, max_seconds })
            }
            _ => Err(directive.error(format!("write \"5s\" or \"5s to 20s\", with at most {MAX_SECONDS}s"))),
        }
    }

    fn draw(self, random: &mut Random) -> Duration {
        let spread_millis = (self.max_seconds - self.min_seconds) * 1_000;
        Duration::from_secs(self.min_seconds) + Duration::from_millis(random.below(spread_millis + 1))
    }
}

fn parse_action(text: &str, variables: &Variables) -> Result<Action, String> {
    match substitute(text, variables).parse().map_err(|error: ParseActionError| error.message)? {
        Action::Clock(_) => Err("a fault cannot change the clock; use \"wait:\"".to_owned()),
        action => Ok(action),
    }
}

/// Replaces the variables in one pass, so that a value cannot expand again. The longest name wins.
pub(crate) fn substitute(text: &str, variables: &Variables) -> String {
    let mut result = String::new();
    let mut rest = text;
    while let Some(dollar) = rest.find('$') {
        result += &rest[..dollar];
        rest = &rest[dollar..];
        let found = variables.iter().filter(|(name, _)| rest.starts_with(name)).max_by_key(|(name, _)| name.len());
        result += found.map_or("$", |(_, value)| value);
        rest = &rest[found.map_or(1, |(name, _)| name.len())..];
    }
    result + rest
}
