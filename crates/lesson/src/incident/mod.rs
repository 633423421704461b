//! Incidents: alerts fire, and the learner names and repairs their cause. docs/writing/incidents.md describes the file.
//!
//! A seed draws one of the file's causes. [`Incident::begin`] returns a recording in which that cause sets off the
//! alerts, so the learner can rewind to the time before it. A [`Monitor`] watches the timeline, evaluates the alerts,
//! and writes the post-mortem.

mod cause;
mod monitor;

use serde::{Deserialize, Serialize};
use shore_base::Random;
use shore_sim::ScriptLine;

pub use self::cause::Cause;
pub use self::monitor::{Alert, IncidentReport, IncidentStart, Monitor, QUIET_TIME, Requirement};
use crate::challenge::measure::Measure;
use crate::challenge::without_pause;
use crate::goal::Goal;
use crate::lesson::{Header, read_goals, read_start};
use crate::syntax::{Directive, LessonError, Section, group_under, join, require_sections, sections};
use crate::template::Template;

/// A parsed incident file, with the cause that a seed has drawn.
#[derive(Debug, Default)]
pub struct Incident {
    /// The texts that the worker sends to the page.
    pub text: IncidentText,
    causes: Vec<Cause>,
    start: Vec<ScriptLine>,
    alerts: Vec<Check>,
    requirements: Vec<Check>,
    impacts: Vec<Measure>,
}

/// The parts of an incident that the page shows. The longer texts are CommonMark.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct IncidentText {
    /// The part before the first section.
    pub header: Header,
    /// Draws the cause, its target and its time.
    pub seed: u32,
    /// Describes the system when it is healthy.
    pub situation: String,
    /// The names of all causes.
    pub causes: Vec<String>,
    /// The index of the drawn cause.
    pub actual_cause: usize,
    /// They help to find the cause, and are the same for all causes.
    pub diagnosis_hints: Vec<String>,
    /// What has happened. Shown once the learner has named the cause.
    pub diagnosis: String,
    /// They help to repair the drawn cause.
    pub repair_hints: Vec<String>,
    /// The text of "In production".
    pub advice: String,
    /// The name of the lesson about the drawn cause.
    pub lesson: String,
    /// The actions that have added the clients of the start state.
    pub clients: Vec<String>,
}

/// An alert, which fires while its goals hold, or a requirement for the repair, which is met while they hold.
#[derive(Clone, Debug)]
struct Check {
    label: String,
    when: Vec<Goal>,
    status: Template,
}

impl Incident {
    /// Reads the text of an incident file, and stops at the first mistake.
    pub fn parse(file: &str, seed: u32) -> Result<Self, LessonError> {
        let sections = sections(file);
        let mut incident = Self::default();
        let mut random = Random::stream(seed.into(), "incident");
        sections[0].split(&["question", "chapter", "order", "minutes", "brokers", "symptoms"])?;
        incident.text.header = Header::read(&sections[0])?;
        require_sections("an incident", &sections, &["Start", "Alerts", "Repair"])?;
        for section in &sections[1..] {
            match section.name {
                "Start" => incident.start = without_pause(section, read_start(section)?)?,
                "Alerts" => incident.read_alerts(section)?,
                "Repair" => incident.read_repair(section)?,
                "Cause" => incident.causes.push(Cause::read(section, &mut random)?),
                other => {
                    let known = "Start, Alerts, Repair and Cause";
                    return Err(section.error(format!("\"{other}\" cannot be here; an incident has {known}")));
                }
            }
        }
        if incident.causes.len() < 2 {
            return Err(sections[0].error("an incident needs two or more sections \"## Cause\""));
        }

        let actual_cause = draw_cause(seed as usize, incident.causes.len());
        let cause = &incident.causes[actual_cause];
        incident.text = IncidentText {
            seed,
            actual_cause,
            causes: incident.causes.iter().map(|cause| cause.name.clone()).collect(),
            diagnosis: cause.diagnosis.clone(),
            repair_hints: cause.hints.clone(),
            advice: cause.advice.clone(),
            lesson: cause.lesson.clone(),
            clients: incident.start_clients().map(|client| shore_sim::Action::Add(client).to_string()).collect(),
            ..incident.text
        };
        Ok(incident)
    }

    /// The cause that the seed has drawn.
    pub fn cause(&self) -> &Cause {
        &self.causes[self.text.actual_cause]
    }

    fn read_alerts(&mut self, section: &Section) -> Result<(), LessonError> {
        let (directives, text) = section.split(&["alert", "when", "status", "hint"])?;
        let (hints, rest): (Vec<_>, Vec<_>) = directives.iter().partition(|directive| directive.name == "hint");
        self.alerts = Check::read_all("alert", &rest)?;
        if self.alerts.is_empty() {
            return Err(section.error("this section needs a line such as \"alert: Lag above 500\""));
        }
        self.text.situation = join(&text);
        self.text.diagnosis_hints = hints.iter().map(|hint| hint.value.to_owned()).collect();
        Ok(())
    }

    fn read_repair(&mut self, section: &Section) -> Result<(), LessonError> {
        let (directives, _comment) = section.split(&["keep", "when", "status", "impact", "highest", "unit"])?;
        let is_of_impact = |directive: &&Directive| matches!(directive.name, "impact" | "highest" | "unit");
        let (impacts, requirements): (Vec<_>, Vec<_>) = directives.iter().partition(is_of_impact);
        self.requirements = Check::read_all("keep", &requirements)?;
        self.impacts = Measure::read_all("impact", &impacts)?;
        Ok(())
    }
}

/// Any `count` consecutive seeds have all causes, in another order than the list of answers.
fn draw_cause(seed: usize, count: usize) -> usize {
    let mut random = Random::stream(0, "causes");
    let mut order: Vec<(u64, usize)> = (0..count).map(|index| (random.next_u64(), index)).collect();
    order.sort_unstable();
    let (_, index) = order[seed % count];
    index
}

impl Check {
    fn read_all(head: &str, directives: &[&Directive]) -> Result<Vec<Self>, LessonError> {
        let read = |group: &Vec<&Directive>| match group[..] {
            [label, when, status] if when.name == "when" && status.name == "status" => {
                Ok(Self { label: label.value.to_owned(), when: read_goals(when)?, status: Template::read(status)? })
            }
            _ => Err(group[0].line.error(format!("\"{head}:\" needs a \"when:\" and then a \"status:\" after it"))),
        };
        group_under(head, directives)?.iter().map(read).collect()
    }
}
