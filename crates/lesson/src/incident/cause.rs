//! One of the possible causes of an incident.

use shore_base::Random;
use shore_sim::ScriptLine;

use crate::challenge::fault::{Variables, read_choices, substitute};
use crate::challenge::without_pause;
use crate::goal::Goal;
use crate::lesson::{read_goals, script};
use crate::syntax::{Directive, LessonError, Line, Section, join};
use crate::template::Template;

/// A cause with its target filled in.
#[derive(Debug)]
pub struct Cause {
    /// The answer in the list of causes.
    pub name: String,
    /// The actions of a repair that works.
    pub repair: Vec<ScriptLine>,
    /// The actions of a plausible repair that does not work.
    pub wrong_repair: Vec<ScriptLine>,
    pub(super) fault: Vec<ScriptLine>,
    /// Holds when the learner arrives, if and only if this is the drawn cause.
    pub(super) evidence: Vec<Goal>,
    /// Rules this cause out if another one was drawn.
    pub(super) refutation: Template,
    pub(super) diagnosis: String,
    pub(super) hints: Vec<String>,
    pub(super) advice: String,
    pub(super) lesson: String,
}

const DIRECTIVES: [&str; 10] =
    ["name", "one", "do", "report", "evidence", "otherwise", "hint", "repair", "wrong", "lesson"];

impl Cause {
    /// Checks the section with each of its targets, and draws one of them.
    pub(super) fn read(section: &Section, random: &mut Random) -> Result<Self, LessonError> {
        let mut targets = None;
        for directive in section.split(&DIRECTIVES)?.0.iter().filter(|directive| directive.name == "one") {
            directive.set_once(&mut targets, read_choices(directive)?)?;
        }
        let targets = targets.unwrap_or_else(|| vec![Variables::new()]);
        let mut causes: Vec<Self> =
            targets.iter().map(|target| Self::read_with(section, target)).collect::<Result<_, _>>()?;
        Ok(causes.swap_remove(random.below(causes.len() as u64) as usize))
    }

    fn read_with(section: &Section, variables: &Variables) -> Result<Self, LessonError> {
        let texts: Vec<String> = section.lines.iter().map(|line| substitute(line.text, variables)).collect();
        let lines = section.lines.iter().zip(&texts).map(|(line, text)| Line { text, ..*line }).collect();
        let section = Section { lines, ..*section };
        let (directives, advice) = section.split(&DIRECTIVES)?;

        let all = |name: &str| -> Vec<&Directive> { directives.iter().filter(|it| it.name == name).collect() };
        let only = |name: &str| match all(name)[..] {
            [directive] => Ok(directive),
            _ => Err(section.error(format!("a cause needs exactly one \"{name}:\""))),
        };
        let actions = |name: &str| without_pause(&section, script(all(name).iter().map(|it| (it.line, it.value)))?);
        let fault = actions("do")?;
        if fault.last().is_none_or(|line| line.at >= super::monitor::RESPONSE_TIME) {
            return Err(section.error("a cause needs a \"do:\", and its actions must end within a minute"));
        }
        Ok(Self {
            name: only("name")?.value.to_owned(),
            fault,
            repair: actions("repair")?,
            wrong_repair: actions("wrong")?,
            evidence: read_goals(only("evidence")?)?,
            refutation: Template::read(only("otherwise")?)?,
            diagnosis: only("report")?.value.to_owned(),
            hints: all("hint").iter().map(|hint| hint.value.to_owned()).collect(),
            advice: join(&advice),
            lesson: only("lesson")?.value.to_owned(),
        })
    }
}
