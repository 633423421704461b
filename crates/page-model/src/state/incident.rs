//! The state of an incident on the page.

use std::rc::Rc;

use shore_lesson::incident::{IncidentReport, IncidentText};

use super::{App, Notes};

/// What the worker has sent about an incident.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct IncidentState {
    /// The texts of the drawn incident.
    pub text: Rc<IncidentText>,
    /// The report at the point in time that is shown. `None` while the incident is being replayed.
    pub report: Option<Rc<IncidentReport>>,
    /// The facts at the learner's arrival. They stay when the clock is rewound.
    pub refutations: Vec<Option<String>>,
    /// The report of the resolved incident. It also stays.
    pub post_mortem: Option<Rc<IncidentReport>>,
}

impl IncidentState {
    pub(super) fn apply(&mut self, report: Rc<IncidentReport>) {
        if self.refutations.is_empty() {
            self.refutations.clone_from(&report.refutations);
        }
        if report.is_resolved {
            self.post_mortem = Some(report.clone());
        }
        self.report = Some(report);
    }
}

impl Notes {
    /// Whether the learner has given this cause of an incident as an answer.
    pub fn has_named(&self, cause: usize) -> bool {
        self.predictions.values().any(|answer| *answer == cause)
    }

    /// Records an answer in an incident, whose attempts take the place of a lesson's steps.
    pub fn name_cause(&mut self, cause: usize) {
        self.predictions.insert(self.predictions.len(), cause);
    }
}

impl App {
    /// Whether this is an incident whose cause the learner has named.
    pub(super) fn has_named_cause(&self) -> bool {
        self.incident.as_ref().is_some_and(|incident| self.notes.has_named(incident.text.actual_cause))
    }
}
