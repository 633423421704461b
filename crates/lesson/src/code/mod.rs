//! Shows a simulated client as a program for a real client library.
//!
//! `lessons/course/library-NAME.md` has a library's templates, one for each kind of client. [`Values`] has the settings
//! of a client, and `template.rs` fills them in. A *mark* names the lines that decide one thing, such as `commit`. A
//! lesson highlights the lines with its marks, and `lessons/course/code-notes.md` has a note for each.

mod highlight;
mod library;
mod template;
mod values;

pub use highlight::{Token, highlight};
pub use library::Library;
pub use template::ProgramLine;
pub use values::{Endpoint, Values};

use self::template::{Filler, Template};
use crate::Course;
use crate::syntax::{LessonError, Section};

/// The marks that a lesson can use. Those with the name of a config make the program state it, even at its default.
pub const MARKS: [&str; 30] = [
    "acks",
    "auto.offset.reset",
    "batch.size",
    "bootstrap.servers",
    "buffer.memory",
    "client.rack",
    "close",
    "commit",
    "compression.type",
    "delivery.timeout.ms",
    "enable.idempotence",
    "fetch.min.bytes",
    "group.id",
    "group.instance.id",
    "group.protocol",
    "handle",
    "isolation.level",
    "linger.ms",
    "login",
    "max.in.flight.requests.per.connection",
    "max.poll.interval.ms",
    "max.poll.records",
    "partition.assignment.strategy",
    "partitioner.class",
    "poll",
    "result",
    "revoke",
    "security.protocol",
    "send",
    "session.timeout.ms",
];

/// A complete program.
#[derive(Clone, Debug, PartialEq)]
pub struct Program {
    pub file_name: String,
    /// The command that installs the library, or the line for a Gradle file.
    pub install: String,
    pub lines: Vec<ProgramLine>,
}

/// The templates of all libraries.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Templates {
    libraries: Vec<LibraryFile>,
    notes: Template,
}

#[derive(Debug, PartialEq)]
struct LibraryFile {
    library: Library,
    choice: String,
    how_to_run: String,
    template: Template,
}

impl Course {
    pub fn program(&self, library: Library, values: &Values) -> Program {
        let no_template = Template::default();
        let template = self.templates.find(library).map_or(&no_template, |file| &file.template);
        let filler = Filler { template, values, library, spellings: &self.client_settings };
        let has_share_consumer = values.is_true("share") && template.has_section("share-consumer");
        Program {
            file_name: library.file_name(values.kind),
            install: filler.fill("install").into_iter().map(|line| line.text).collect::<Vec<_>>().join("\n"),
            lines: filler.fill(if has_share_consumer { "share-consumer" } else { values.kind }),
        }
    }

    /// The note that explains the effect of the lines with this mark on this client.
    pub fn code_note(&self, library: Library, values: &Values, mark: &str) -> Option<String> {
        let filler = Filler { template: &self.templates.notes, values, library, spellings: &self.client_settings };
        filler.fill("notes").into_iter().find(|line| line.has_mark(mark)).map(|line| line.text)
    }

    /// When to choose a library, in CommonMark.
    pub fn library_choice(&self, library: Library) -> &str {
        self.templates.find(library).map_or("", |file| &file.choice)
    }

    /// How to start the programs of the recap, in CommonMark.
    pub fn how_to_run(&self, library: Library) -> &str {
        self.templates.find(library).map_or("", |file| &file.how_to_run)
    }

    /// The numbers of the lines in a library's file that can become a line of a program.
    pub fn template_lines(&self, library: Library) -> Vec<usize> {
        self.templates.find(library).map(|file| file.template.text_lines()).unwrap_or_default()
    }
}

impl Program {
    pub fn source(&self) -> String {
        self.lines.iter().flat_map(|line| [line.text.as_str(), "\n"]).collect()
    }
}

impl Templates {
    pub fn read_library(&mut self, library: Library, sections: &[Section]) -> Result<(), LessonError> {
        let (directives, _) = sections[0].split(&["choose", "run"])?;
        let [choice, how_to_run] = &directives[..] else {
            return Err(sections[0].error("a library needs \"choose:\" and then \"run:\""));
        };
        self.libraries.push(LibraryFile {
            library,
            choice: choice.value.to_owned(),
            how_to_run: how_to_run.value.to_owned(),
            template: Template::read(&sections[1..])?,
        });
        Ok(())
    }

    pub fn read_notes(&mut self, sections: &[Section]) -> Result<(), LessonError> {
        self.notes = Template::read(&sections[1..])?;
        Ok(())
    }

    fn find(&self, library: Library) -> Option<&LibraryFile> {
        self.libraries.iter().find(|file| file.library == library)
    }
}
