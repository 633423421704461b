//! The keys and values of `_schemas`, in the JSON of Confluent's registry.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use shore_base::SmallSort;
use shore_schema::Format;

/// Compaction compares bytes, so the order of the fields matters. A config or a mode without a subject is global.
#[derive(Serialize, Deserialize)]
#[serde(tag = "keytype", rename_all = "SCREAMING_SNAKE_CASE")]
pub(crate) enum Key {
    Schema {
        subject: String,
        version: i32,
    },
    Config {
        subject: Option<String>,
    },
    Mode {
        subject: Option<String>,
    },
    DeleteSubject {
        subject: String,
    },
    Noop {
        #[serde(skip_serializing_if = "Option::is_none")]
        subject: Option<String>,
    },
}

/// A version of a subject.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Version {
    pub subject: String,
    pub version: i32,
    pub id: i32,
    /// A hash of the schema and its references.
    #[serde(skip)]
    pub guid: String,
    #[serde(default, skip_serializing_if = "is_avro")]
    pub schema_type: Format,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) references: Vec<Reference>,
    pub schema: String,
    /// Whether it is soft-deleted.
    #[serde(default)]
    pub deleted: bool,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Reference {
    pub name: String,
    pub subject: String,
    pub version: i32,
}

/// A record to write.
#[derive(Clone)]
pub(crate) struct Change {
    pub key: Bytes,
    pub value: Option<Bytes>,
}

impl Key {
    pub fn with_value(self, value: &impl Serialize) -> Change {
        Change { value: Some(encode(value)), ..self.tombstone() }
    }

    pub fn tombstone(self) -> Change {
        #[derive(Serialize)]
        struct Versioned {
            #[serde(flatten)]
            key: Key,
            magic: u8,
        }
        let magic = u8::from(matches!(self, Self::Schema { .. }));
        Change { key: encode(&Versioned { key: self, magic }), value: None }
    }
}

impl Version {
    pub(crate) fn key(&self) -> Key {
        Key::Schema { subject: self.subject.clone(), version: self.version }
    }

    pub(crate) fn with_guid(mut self) -> Self {
        let mut references = self.references.clone();
        references.small_sort();
        let identity = (self.schema_type, self.schema_type.normalize(&self.schema), references);
        let hex: String = Sha256::digest(encode(&identity)).iter().map(|byte| format!("{byte:02x}")).collect();
        self.guid = [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..32]].join("-");
        self
    }

    pub(crate) fn refers_to(&self, other: &Self) -> bool {
        self.references.iter().any(|reference| reference.subject == other.subject && reference.version == other.version)
    }
}

pub(crate) fn is_avro(format: &Format) -> bool {
    *format == Format::Avro
}

fn encode(value: &impl Serialize) -> Bytes {
    serde_json::to_vec(value).expect("plain data can always be encoded").into()
}
