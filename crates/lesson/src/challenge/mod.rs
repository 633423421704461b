//! Challenges: the learner changes a set-up, and seeded runs with faults test it. docs/writing/challenges.md describes the files.
//!
//! The learner works on a cluster of their own, which a [`Workbench`] watches. A solution is the list of [`Change`]s
//! between the start state and that cluster, so it does not matter whether a dialog or a tool has made them.
//!
//! A [`Test`] applies the changes to the start state once, and clones that world for each run. The number of a run is
//! the seed of its faults. Each [`RunReport`] has a recording, which the page replays like a shared run.
//!
//! If the solution is a program, this crate only parses the file. `editor/src/challenge` runs its test.

mod apply;
mod change;
pub(crate) mod fault;
pub(crate) mod measure;
mod program;
mod test;
mod workbench;

use serde::{Deserialize, Serialize};
use shore_base::Duration;
use shore_sim::{Action, ClockAction, ScriptLine};

pub use self::change::{Change, Difference, Setting};
pub(crate) use self::change::{acl_title, client_differences};
use self::fault::Fault;
use self::measure::Measure;
pub use self::measure::MeasureText;
pub use self::program::{ProgramChallenge, ProgramException, ProgramLine, ProgramLineKind, SourceFile};
pub use self::test::{RUNS, RunReport, RunStep, StepKind, Test};
pub(crate) use self::workbench::permit_consumer;
pub use self::workbench::{CrashedClient, Prepared, Workbench};
use crate::goal::Goal;
use crate::lesson::{Header, read_goals, read_start, script};
use crate::syntax::{Directive, LessonError, Section, group_under, join, require_sections, sections};
use crate::template::Template;

/// A parsed challenge file.
#[derive(Debug, Default)]
pub struct Challenge {
    /// The texts that the worker sends to the page.
    pub text: ChallengeText,
    /// The actions of the reference solution.
    pub reference: Vec<ScriptLine>,
    /// They show that the test finds the usual mistakes. Learners do not see them.
    pub wrong_solutions: Vec<WrongSolution>,
    start: Vec<ScriptLine>,
    guarantees: Vec<Measure>,
    costs: Vec<Measure>,
    /// The length of a run.
    duration: Duration,
    faults: Vec<Fault>,
    observations: Vec<Observation>,
}

/// The parts of a challenge that the page shows. The longer texts are CommonMark.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChallengeText {
    /// The part before the first section.
    pub header: Header,
    /// The problem that the learner has to solve.
    pub situation: String,
    /// The limits that every run must keep.
    pub guarantees: Vec<MeasureText>,
    /// The description of the faults.
    pub test: String,
    /// The learner reveals them one at a time.
    pub hints: Vec<String>,
    /// Figures by which a correct solution is compared with the reference.
    pub costs: Vec<MeasureText>,
    /// Shown once the challenge is solved.
    pub explanation: String,
    /// Set if the solution is a program instead of a set-up.
    pub program: Option<ProgramChallenge>,
    /// The names and sources of the Java files with which the learner begins.
    pub topologies: Vec<(String, String)>,
}

/// A plausible solution that the test must reject.
#[derive(Debug)]
pub struct WrongSolution {
    /// The idea, and why it fails.
    pub description: String,
    /// The index of the guarantee that it breaks.
    pub guarantee: usize,
    /// What a learner would do.
    pub actions: Vec<ScriptLine>,
}

/// A state that helps to explain a run. The report mentions its first occurrence.
#[derive(Clone, Debug)]
struct Observation {
    text: Template,
    when: Vec<Goal>,
}

const REQUIRED_SECTIONS: [&str; 4] = ["Start", "Guarantees", "Test", "Solution"];
const MAX_SECONDS: u32 = 900;

shore_base::message_error! {
    /// Why the cluster of a challenge cannot be prepared or tested. A broken guarantee is not an error.
    pub struct ChallengeError;
}

impl Challenge {
    /// Reads the text of a challenge file, and stops at the first mistake.
    pub fn parse(file: &str) -> Result<Self, LessonError> {
        let file = &crate::topologies::expand(file)?;
        let sections = sections(file);
        let mut challenge = Self::default();
        // Reject the header directives that only lessons support.
        sections[0].split(&["question", "chapter", "order", "minutes", "brokers", "controls", "symptoms"])?;
        challenge.text.header = Header::read(&sections[0])?;
        require_sections("a challenge", &sections, &REQUIRED_SECTIONS)?;
        if sections.iter().any(|section| section.name.starts_with("Program ")) {
            challenge.read_program_sections(&sections)?;
            return Ok(challenge);
        }
        for section in &sections[1..] {
            challenge.read_section(section)?;
        }
        challenge.text.topologies = crate::topologies::files(&challenge.start);
        Ok(challenge)
    }

    fn read_section(&mut self, section: &Section) -> Result<(), LessonError> {
        match section.name {
            "Start" => self.start = without_pause(section, read_start(section)?)?,
            "Guarantees" => self.read_guarantees(section)?,
            "Test" => self.read_test(section)?,
            "Fault" => self.faults.push(Fault::read(section)?),
            "Solution" => self.read_solution(section)?,
            "Wrong solution" => self.read_wrong_solution(section)?,
            other => {
                let known = REQUIRED_SECTIONS.join(", ");
                let message = format!("\"{other}\" cannot be here; a challenge has {known}, Fault and Wrong solution");
                return Err(section.error(message));
            }
        }
        Ok(())
    }

    fn read_guarantees(&mut self, section: &Section) -> Result<(), LessonError> {
        let (directives, text) =
            section.split(&["guarantee", "highest", "final", "limit", "unit", "broken", "hint"])?;
        let (hints, rest): (Vec<_>, Vec<_>) = directives.iter().partition(|directive| directive.name == "hint");
        self.guarantees = Measure::read_all("guarantee", &rest)?;
        if self.guarantees.is_empty() {
            return Err(section.error("this section needs a line such as \"guarantee: No order is lost\""));
        }
        self.text.situation = join(&text);
        self.text.guarantees = self.guarantees.iter().map(|measure| measure.text.clone()).collect();
        self.text.hints = hints.iter().map(|hint| hint.value.to_owned()).collect();
        Ok(())
    }

    fn read_test(&mut self, section: &Section) -> Result<(), LessonError> {
        let (directives, text) = section.split(&["seconds", "report", "when"])?;
        let (seconds, rest): (Vec<_>, Vec<_>) = directives.iter().partition(|directive| directive.name == "seconds");
        let [seconds] = seconds[..] else {
            return Err(section.error("this section needs one line such as \"seconds: 60\""));
        };
        self.duration = Duration::from_secs(seconds.number(1, MAX_SECONDS)?.into());
        for group in group_under("report", &rest)? {
            let [report, when] = group[..] else {
                return Err(group[0].line.error("\"report:\" needs one \"when:\" with a condition after it"));
            };
            let text = Template::read(report)?;
            self.observations.push(Observation { text, when: read_goals(when)? });
        }
        self.text.test = join(&text);
        Ok(())
    }

    fn read_solution(&mut self, section: &Section) -> Result<(), LessonError> {
        let (directives, text) = section.split(&["do", "cost", "highest", "final", "unit"])?;
        let (actions, rest): (Vec<_>, Vec<_>) = directives.iter().partition(|directive| directive.name == "do");
        self.reference = read_actions(section, &actions)?;
        self.costs = Measure::read_all("cost", &rest)?;
        self.text.costs = self.costs.iter().map(|measure| measure.text.clone()).collect();
        self.text.explanation = join(&text);
        Ok(())
    }

    fn read_wrong_solution(&mut self, section: &Section) -> Result<(), LessonError> {
        let (directives, text) = section.split(&["do", "breaks"])?;
        let (actions, rest): (Vec<_>, Vec<_>) = directives.iter().partition(|directive| directive.name == "do");
        let [breaks] = rest[..] else {
            return Err(section.error("this section needs one \"breaks:\" with the text of a guarantee"));
        };
        let guarantee = self.text.guarantees.iter().position(|guarantee| guarantee.label == breaks.value);
        self.wrong_solutions.push(WrongSolution {
            description: join(&text),
            guarantee: guarantee.ok_or_else(|| breaks.error("no guarantee above has this text"))?,
            actions: read_actions(section, &actions)?,
        });
        Ok(())
    }
}

fn read_actions(section: &Section, actions: &[&Directive]) -> Result<Vec<ScriptLine>, LessonError> {
    if actions.is_empty() {
        return Err(section.error("a solution needs an action, such as \"do: create-partitions topic=orders total=6\""));
    }
    without_pause(section, script(actions.iter().map(|directive| (directive.line, directive.value)))?)
}

pub(crate) fn without_pause(section: &Section, script: Vec<ScriptLine>) -> Result<Vec<ScriptLine>, LessonError> {
    if script.iter().any(|line| line.addressed.action == Action::Clock(ClockAction::Pause)) {
        return Err(section.error("only a lesson can pause the clock; to let time pass, write \"@10s resume\""));
    }
    Ok(script)
}
