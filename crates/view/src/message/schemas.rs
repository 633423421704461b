//! The schema registry: its card, the Schemas screen, and the bytes of a record by field.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
pub use shore_registry::schema::Format as SchemaFormat;

use super::Record;

/// The registry on the stage.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegistryCard {
    /// Whether it has loaded its topic. The first request makes it do so.
    pub is_running: bool,
    pub error: Option<Rc<str>>,
    pub subjects: usize,
    pub requests: u64,
    /// Changes with the contents of `_schemas`.
    pub next_offset: i64,
    pub last_rejection_micros: Option<u64>,
}

/// Selects a version of a subject. The defaults are the first subject and its latest version.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SchemaQuery {
    pub subject: Option<String>,
    pub version: Option<i32>,
}

/// The contents of the Schemas screen.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SchemaPage {
    /// Each name with a summary.
    pub subjects: Vec<(String, String)>,
    /// `None` if there are no subjects.
    pub selected: Option<SubjectDetails>,
}

/// A subject, of which one version is selected.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SubjectDetails {
    pub latest: SchemaDraft,
    pub compatibility: String,
    /// The newest versions, oldest first.
    pub versions: Vec<VersionSummary>,
    pub selected_version: i32,
    pub previous_version: Option<i32>,
    /// From the previous version to the selected one.
    pub diff: Vec<DiffLine>,
    /// Whether each of the two can read the other's data, unless they cannot be compared.
    pub verdicts: Vec<Verdict>,
    pub rejection: Option<RejectedChange>,
    pub samples: Rc<Samples>,
}

/// A schema from which the visitor can make a new version.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SchemaDraft {
    pub subject: String,
    pub format: SchemaFormat,
    pub text: String,
}

/// A version in the list of its subject.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionSummary {
    pub number: i32,
    pub id: i32,
    /// Such as `adds gift`.
    pub change: String,
}

/// A line in the comparison of two schemas.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DiffLine {
    Kept(String),
    Removed(String),
    Added(String),
}

/// The result of a compatibility check in one direction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verdict {
    /// `backward` or `forward`.
    pub direction: String,
    /// `None` if the versions are compatible.
    pub conflict: Option<String>,
}

/// The last schema that the registry has rejected for a subject.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RejectedChange {
    pub at_micros: u64,
    pub draft: SchemaDraft,
    /// The latest version at that time.
    pub base_version: i32,
    pub changed_lines: Vec<DiffLine>,
    pub reasons: Vec<String>,
}

/// Recent records of a topic with their [`ByteLayout`]s, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Samples {
    pub topic: String,
    /// Whether the keys are of interest, and not the values.
    pub shows_keys: bool,
    pub records: Vec<Record>,
}

/// Says which bytes of a key or a value belong to which field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ByteLayout {
    /// `None` for JSON without a schema id.
    pub format: Option<SchemaFormat>,
    /// The magic byte and the schema id.
    pub prefix: Vec<FieldBytes>,
    /// The top-level fields.
    pub payload: Vec<FieldBytes>,
    /// Why the payload cannot be decoded.
    pub error: Option<String>,
}

/// A part of a [`ByteLayout`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FieldBytes {
    pub name: String,
    pub note: String,
    pub first_bytes: Vec<u8>,
    pub length: usize,
}

/// A schema, and for Protobuf the index of one of its message types.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SchemaType {
    pub id: i32,
    pub message: usize,
}

/// A version of a subject, with which a record can be sent. Each message type is a choice of its own.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SchemaChoice {
    pub value_type: SchemaType,
    /// Only if the schema has several message types.
    pub message_name: Option<String>,
    /// The topic's newest record has this message type, or else it is the first one.
    pub is_default: bool,
    pub subject: String,
    pub version: i32,
    pub format: SchemaFormat,
    /// The name and the type of each top-level field.
    pub fields: Vec<(String, String)>,
}

/// What to do with a schema. Bytes begin with the schema id, and texts are JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Conversion {
    Sample,
    Decode(Rc<[u8]>),
    /// `original` is the content that the text was decoded from.
    Encode {
        text: Rc<str>,
        original: Option<Rc<[u8]>>,
    },
}
