//! The three kinds of files in the course.

use crate::syntax::sections;

/// What a file of the course asks of the learner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// To follow steps.
    Lesson,
    /// To find a set-up or a program that keeps some guarantees.
    Challenge,
    /// To find the cause of alerts, and repair it.
    Incident,
}

impl Kind {
    /// Recognizes the kind by the file's sections.
    pub fn of(file: &str) -> Self {
        let kind = sections(file).iter().find_map(|section| match section.name {
            "Guarantees" => Some(Self::Challenge),
            "Alerts" => Some(Self::Incident),
            _ => None,
        });
        kind.unwrap_or(Self::Lesson)
    }
}
