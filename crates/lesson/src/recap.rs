//! The last page of "Kafka in one hour", from `lessons/course/recap.md`.

use shore_sim::{Action, ClientSpec, ScriptLine};

use crate::lesson::read_start;
use crate::syntax::{LessonError, Section, join};

#[derive(Debug, Default, PartialEq)]
pub struct Recap {
    pub checklist: Vec<Check>,
    /// The safe producer and consumer.
    pub clients: Vec<ClientSpec>,
    /// The names of the lessons and challenges to take next, each with the reason.
    pub next: Vec<(String, String)>,
}

/// An item of the checklist.
#[derive(Debug, PartialEq)]
pub struct Check {
    pub title: String,
    /// One sentence in CommonMark.
    pub reason: String,
    /// The name of the lesson that teaches it.
    pub lesson: String,
}

impl Recap {
    pub(crate) fn read(sections: &[Section]) -> Result<Self, LessonError> {
        let mut recap = Self::default();
        for section in &sections[1..] {
            if section.name == "Clients" {
                recap.clients = read_start(section)?.into_iter().filter_map(added_client).collect();
                continue;
            }
            let (directives, text) = section.split(&["lesson"])?;
            let lesson = directives.first().ok_or_else(|| section.error("this section needs \"lesson: NAME\""))?;
            let lesson = lesson.value.to_owned();
            match section.name {
                "Go deeper" => recap.next.push((lesson, join(&text))),
                title => recap.checklist.push(Check { title: title.to_owned(), reason: join(&text), lesson }),
            }
        }
        Ok(recap)
    }
}

fn added_client(line: ScriptLine) -> Option<ClientSpec> {
    match line.addressed.into_local().ok()? {
        Action::Add(client) => Some(client),
        _ => None,
    }
}
