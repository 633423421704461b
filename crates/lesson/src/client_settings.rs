//! The configs of the Java clients in the spelling of other libraries.

use crate::lesson::ConfigNote;
use crate::syntax::{LessonError, Section};

/// The column titles of a Markdown table, and the separator below them.
const HEADER_LINES: usize = 2;

/// The table in `lessons/course/client-settings.md`.
#[derive(Debug, Default, PartialEq)]
pub struct ClientSettings {
    rows: Vec<Row>,
}

#[derive(Debug, PartialEq)]
struct Row {
    java: String,
    librdkafka: Spelling,
    kafkajs: Spelling,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub enum Library {
    #[default]
    Java,
    Librdkafka,
    KafkaJs,
}

/// A config in one library.
#[derive(Debug, PartialEq)]
pub struct Spelling {
    /// The name and the default. `None` if the library lacks the setting.
    pub setting: Option<(String, String)>,
    pub remark: String,
}

impl ClientSettings {
    /// Returns `None` for Java, and for any config other than the client configs in the table.
    pub fn spelling(&self, config: &ConfigNote, library: Library) -> Option<&Spelling> {
        let row = self.rows.iter().find(|row| config.is_client_config() && row.java == config.name)?;
        match library {
            Library::Java => None,
            Library::Librdkafka => Some(&row.librdkafka),
            Library::KafkaJs => Some(&row.kafkajs),
        }
    }

    pub(crate) fn read(section: &Section) -> Result<Self, LessonError> {
        let mut rows = Vec::new();
        let table = section.lines.iter().filter(|line| line.text.starts_with('|'));
        for line in table.skip(HEADER_LINES) {
            let malformed = || line.error("a row needs Java's name, and two cells with NAME=DEFAULT or none");
            rows.push(Row::parse(line.text).ok_or_else(malformed)?);
        }
        Ok(Self { rows })
    }
}

impl Row {
    fn parse(line: &str) -> Option<Self> {
        let cells: Vec<&str> = line.split('|').map(str::trim).collect();
        let ["", java, librdkafka, kafkajs, ""] = cells[..] else { return None };
        Some(Self {
            java: java.to_owned(),
            librdkafka: Spelling::parse(librdkafka)?,
            kafkajs: Spelling::parse(kafkajs)?,
        })
    }
}

impl Spelling {
    fn parse(cell: &str) -> Option<Self> {
        let (text, remark) = cell.split_once("; ").unwrap_or((cell, ""));
        let setting = text.split_once('=').map(|(name, default)| (name.to_owned(), default.to_owned()));
        (setting.is_some() || text == "none").then(|| Self { setting, remark: remark.to_owned() })
    }
}
