//! The tools for records: which ones the visitor has chosen, how they are sent again, and how their content is typed.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use bytes::Bytes;
use shore_sim::RecordLine;
use shore_view::message::dead_letter::{DeadLetter, is_error_header};
use shore_view::message::format::Format;
use shore_view::message::{Content, Record, RecordFilter, SchemaType};
use shore_view::{names, text};

/// A partition and an offset.
pub type PartitionOffset = (i32, i64);

/// The records that a tool works on.
#[derive(Clone, Debug, PartialEq)]
pub struct RecordSet {
    pub topic: Rc<str>,
    pub choice: RecordChoice,
}

#[derive(Clone, Debug, PartialEq)]
pub enum RecordChoice {
    /// All committed records that match, whether the list has loaded them or not.
    Search {
        partition: Option<i32>,
        filter: RecordFilter,
        except: BTreeSet<PartitionOffset>,
    },
    Listed(BTreeSet<PartitionOffset>),
}

/// A record that may be sent again.
#[derive(Clone, Debug, PartialEq)]
pub struct Resendable {
    topic: Rc<str>,
    pub stored_at: PartitionOffset,
    /// Without the headers of its error, and without a partition or a timestamp.
    pub line: RecordLine,
    /// The topic in which it has failed, and the partition if its headers have that.
    pub origin: Option<(Rc<str>, Option<i32>)>,
}

impl Resendable {
    /// `record` must have its whole content.
    pub fn new(topic: &str, record: &Record) -> Self {
        let mut line = RecordLine { partition: None, offset: None, timestamp: None, ..to_line(record) };
        line.headers.retain(|(name, _)| !is_error_header(name.as_bytes()));
        Self { topic: topic.into(), stored_at: (record.partition, record.offset), line, origin: origin(topic, record) }
    }

    /// In its own topic and in its original one, the record returns to its partition. Our partitioner could choose
    /// another one than that of the user's producer.
    pub fn line_for(&self, topic: &str, partitions: usize) -> RecordLine {
        let original = self.origin.as_ref().filter(|(origin, _)| **origin == *topic).and_then(|(_, index)| *index);
        let known = original.or((*self.topic == *topic).then_some(self.stored_at.0));
        RecordLine { partition: known.filter(|index| (0..partitions as i32).contains(index)), ..self.line.clone() }
    }
}

/// Where a dead letter came from, according to its headers or else to the name of its topic.
pub fn origin(topic: &str, record: &Record) -> Option<(Rc<str>, Option<i32>)> {
    let from_headers = DeadLetter::of(record).and_then(|letter| Some((letter.topic?.into(), letter.partition)));
    from_headers.or_else(|| Some((names::split_error_topic(topic)?.1.into(), None)))
}

/// `record` must have its whole content.
pub fn to_line(record: &Record) -> RecordLine {
    let bytes = |content: &Option<Content>| content.as_ref().map(|content| content.bytes.clone().into());
    let header = |(name, value): &(Content, _)| (String::from_utf8_lossy(&name.bytes).into_owned(), bytes(value));
    RecordLine {
        partition: Some(record.partition),
        offset: Some(record.offset),
        // The oldest message format has no timestamps.
        timestamp: Some(record.timestamp).filter(|timestamp| *timestamp >= 0),
        key: bytes(&record.key),
        value: bytes(&record.value),
        headers: record.headers.iter().map(header).collect(),
    }
}

/// How the keys and the values of a topic are read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Formats {
    pub key: Format,
    pub value: Format,
}

/// The formats that the visitor has chosen, by topic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TopicFormats(BTreeMap<Rc<str>, Formats>);

impl TopicFormats {
    pub fn of(&self, topic: &str) -> Formats {
        self.0.get(topic).copied().unwrap_or_default()
    }

    pub(super) fn set(&mut self, topic: Rc<str>, formats: Formats) {
        self.0.insert(topic, formats);
        self.0.retain(|_, formats| *formats != Formats::default());
    }

    /// Skips what it cannot read.
    pub fn parse(text: &str) -> Self {
        let entry = |line: &str| {
            let [topic, key, value] = line.split(' ').collect::<Vec<_>>()[..] else { return None };
            Some((topic.into(), Formats { key: Format::from_label(key)?, value: Format::from_label(value)? }))
        };
        let mut formats = Self::default();
        formats.0.extend(text.lines().filter_map(entry));
        formats
    }

    pub fn to_text(&self) -> String {
        self.0.iter().map(|(topic, it)| [topic, it.key.label(), it.value.label()].join(" ") + "\n").collect()
    }
}

/// How the text in the dialog becomes a key or a value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Encoding {
    #[default]
    Text,
    Int,
    Long,
    Hex,
    /// JSON, for a schema of the registry. Only the cluster can convert it.
    Schema(SchemaType),
}

impl Encoding {
    /// Those that need no schema, with their labels.
    pub const PLAIN: [(Self, &str); 4] =
        [(Self::Text, "Text"), (Self::Int, "Integer, 4 bytes"), (Self::Long, "Integer, 8 bytes"), (Self::Hex, "Hex")];

    /// The encoding and the text in which these bytes can be edited without loss.
    pub fn for_editing(bytes: &[u8], format: Format, allows_lines: bool) -> (Self, String) {
        let is_editable = |it: char| !it.is_control() || it == '\t' || (it == '\n' && allows_lines);
        let integers = [Self::Int, Self::Long].into_iter().filter(|_| format == Format::Integer);
        let mut texts = integers.chain([Self::Text, Self::Hex]).filter_map(|it| Some((it, it.decode(bytes)?)));
        texts.find(|(_, text)| text.chars().all(is_editable)).unwrap_or_default()
    }

    /// The text for these bytes. `None` if this encoding has none.
    pub fn decode(self, bytes: &[u8]) -> Option<String> {
        match self {
            Self::Text => str::from_utf8(bytes).ok().map(str::to_owned),
            Self::Int => Some(i32::from_be_bytes(bytes.try_into().ok()?).to_string()),
            Self::Long => Some(i64::from_be_bytes(bytes.try_into().ok()?).to_string()),
            Self::Hex => Some(bytes.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().join(" ")),
            Self::Schema(_) => None,
        }
    }

    /// `None` for a schema.
    pub fn encode(self, text: &str) -> Option<Result<Vec<u8>, String>> {
        let not_a_number = |bytes| format!("it must be a whole number that fits into {bytes} bytes");
        Some(match self {
            Self::Text => Ok(text.into()),
            Self::Int => text.trim().parse::<i32>().map(|it| it.to_be_bytes().into()).map_err(|_| not_a_number(4)),
            Self::Long => text.trim().parse::<i64>().map(|it| it.to_be_bytes().into()).map_err(|_| not_a_number(8)),
            Self::Hex => parse_hex(text).ok_or_else(|| "it must have two hex digits for each byte".to_owned()),
            Self::Schema(_) => return None,
        })
    }
}

fn parse_hex(text: &str) -> Option<Vec<u8>> {
    let digits: Vec<u32> =
        text.chars().filter(|it| !it.is_whitespace()).map(|it| it.to_digit(16)).collect::<Option<_>>()?;
    digits.chunks(2).map(|pair| Some((pair[0] * 16 + pair.get(1)?) as u8)).collect()
}

/// A header while the visitor edits it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct HeaderDraft {
    pub name: String,
    pub value: String,
    /// The texts above have escapes for what cannot be typed. So a text that is unchanged stands for these bytes.
    original: Option<Header>,
}

type Header = (String, Option<Bytes>);

impl HeaderDraft {
    pub fn new(header: &Header) -> Self {
        let escape = |bytes: &[u8]| text::escape(bytes, usize::MAX);
        let value = header.1.as_deref().map_or("(null)".to_owned(), escape);
        Self { name: escape(header.0.as_bytes()), value, original: Some(header.clone()) }
    }

    /// `None` for a row that was added and left empty.
    pub fn to_header(&self) -> Option<Header> {
        let typed = (self.name.clone(), Some(self.value.clone().into()));
        let Some(original) = &self.original else { return (*self != Self::default()).then_some(typed) };
        let initial = Self::new(original);
        let name = if self.name == initial.name { original.0.clone() } else { typed.0 };
        let value = if self.value == initial.value { original.1.clone() } else { typed.1 };
        Some((name, value))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dead_letter_returns_to_its_partition_without_its_error() {
        let content = |bytes: &[u8]| Content { bytes: bytes.to_vec(), len: bytes.len(), ..Content::default() };
        let headers: [(&str, &[u8]); 3] =
            [("kafka_dlt-original-topic", b"jobs"), ("trace", &[255]), ("kafka_dlt-original-partition", &[0, 0, 0, 2])];
        let headers = headers.map(|(name, value)| (content(name.as_bytes()), Some(content(value)))).into();
        let record = Record { value: Some(content(b"a")), headers, ..Record::default() };
        let letter = Resendable::new("failures", &record);
        let rest = r#""key":null,"value":"a","headers":[["trace",{"base64":"/w=="}]]}"#;
        assert_eq!(letter.line_for("jobs", 3).to_json(), format!(r#"{{"partition":2,{rest}"#));
        assert_eq!(letter.line_for("jobs", 2).to_json(), format!("{{{rest}"));
        assert_eq!(letter.line_for("other", 3).to_json(), format!("{{{rest}"));
        assert_eq!(letter.line_for("failures", 3).to_json(), format!(r#"{{"partition":0,{rest}"#));
        assert_eq!(origin("jobs-dead", &Record::default()), Some(("jobs".into(), None)));
    }

    #[test]
    fn any_bytes_can_be_edited_without_loss() {
        for (bytes, format, encoding) in [
            ("two\näpples".as_bytes(), Format::Json, Encoding::Text),
            (b"a\r\nb", Format::Json, Encoding::Hex),
            (&[0, 0, 1, 0], Format::Json, Encoding::Hex),
            (&[255, 0, 1, 0], Format::Integer, Encoding::Int),
            (&[0; 8], Format::Integer, Encoding::Long),
        ] {
            let (chosen, text) = Encoding::for_editing(bytes, format, true);
            assert_eq!((chosen, chosen.encode(&text)), (encoding, Some(Ok(bytes.to_vec()))));
        }
        assert!(Encoding::Hex.encode("0 1 2").unwrap().is_err());
    }

    #[test]
    fn an_unchanged_header_keeps_its_bytes() {
        let original = RecordLine::parse(r#"{"value":"","headers":[["a",{"base64":"AP8="}],["b",null],["c"," x"]]}"#);
        let original = original.unwrap();
        let mut drafts: Vec<_> = original.headers.iter().map(HeaderDraft::new).collect();
        drafts.push(HeaderDraft { name: "d".into(), ..drafts[0].clone() });
        drafts.push(HeaderDraft { value: "new".into(), ..drafts[1].clone() });
        drafts.push(HeaderDraft::default());
        let edited: Vec<_> = drafts.iter().filter_map(HeaderDraft::to_header).collect();
        assert_eq!(edited[..3], original.headers);
        assert_eq!(edited[3..], [("d".into(), original.headers[0].1.clone()), ("b".into(), Some("new".into()))]);
    }

    #[test]
    fn the_formats_of_topics_survive_as_text() {
        let mut formats = TopicFormats::default();
        formats.set("counts".into(), Formats { value: Format::Integer, ..Formats::default() });
        assert_eq!(TopicFormats::parse(&(formats.to_text() + "bad line\n")), formats);
    }
}
