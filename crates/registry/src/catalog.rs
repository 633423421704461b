//! The contents of `_schemas` in memory.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::Deserialize;
use serde_json::{Value, json};
use shore_base::Collect;
use shore_schema::{Import, InvalidSchema, Schema, is_inlined_avro};

use crate::records::{Change, Key, Reference, Version};

/// The first one is the default.
pub const COMPATIBILITY_LEVELS: [&str; 7] =
    ["BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"];

pub(crate) const MAX_IMPORTS: usize = 100;
const MAX_IMPORTED_BYTES: usize = 2_000_000;

/// All subjects with their versions and settings.
#[derive(Clone, Default)]
pub struct Catalog {
    /// By subject and number, including the soft-deleted ones.
    versions: BTreeMap<(Arc<str>, i32), Arc<Version>>,
    /// Those without a subject are global.
    settings: BTreeMap<(Setting, Option<String>), &'static str>,
    /// Includes the ids of deleted schemas.
    highest_id: i32,
}

/// A global setting that a subject can override.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Setting {
    Compatibility,
    Mode,
}

impl Catalog {
    /// Applies the next committed record of `_schemas`. Skips a malformed one, because anybody can write to the topic.
    pub fn apply(&mut self, key: &[u8], value: Option<&[u8]>) {
        let Ok(key) = serde_json::from_slice(key) else { return };
        let Ok(value) = value.map_or(Ok(Value::Null), serde_json::from_slice) else { return };
        match key {
            Key::Schema { subject, version } if value.is_null() => {
                self.versions.remove(&(subject.into(), version));
            }
            Key::Schema { subject, version } => {
                let Ok(stored) = Version::deserialize(&value) else { return };
                self.highest_id = self.highest_id.max(stored.id);
                let key = (subject.as_str().into(), version);
                self.versions.insert(key, Arc::new(Version { subject, version, ..stored }.with_guid()));
            }
            Key::DeleteSubject { subject } => {
                let Ok(last) = i32::deserialize(&value["version"]) else { return };
                let subject: Arc<str> = subject.into();
                for (_, version) in self.versions.range_mut((subject.clone(), i32::MIN)..=(subject, last)) {
                    Arc::make_mut(version).deleted = true;
                }
            }
            Key::Config { subject } => self.apply_setting(Setting::Compatibility, subject, &value),
            Key::Mode { subject } => self.apply_setting(Setting::Mode, subject, &value),
            Key::Noop { .. } => self.highest_id = self.highest_id.max(i32::deserialize(&value["id"]).unwrap_or(0)),
        }
    }

    fn apply_setting(&mut self, setting: Setting, subject: Option<String>, value: &Value) {
        match setting.parse(&value[setting.field()]) {
            Some(value) => self.settings.insert((setting, subject), value),
            None => self.settings.remove(&(setting, subject)),
        };
    }

    /// The versions that are not deleted, by subject and number.
    pub fn active_versions(&self) -> impl Iterator<Item = &Version> {
        self.all().filter(|version| !version.deleted)
    }

    /// The level that applies to a subject.
    pub fn compatibility(&self, subject: &str) -> &'static str {
        self.effective(Setting::Compatibility, Some(subject))
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &Version> {
        self.versions.values().map(Arc::as_ref)
    }

    /// Oldest first, including the soft-deleted ones.
    pub(crate) fn versions_of(&self, subject: &str) -> impl DoubleEndedIterator<Item = &Version> + use<'_> {
        self.versions.range((subject.into(), i32::MIN)..=(subject.into(), i32::MAX)).map(|(_, version)| &**version)
    }

    /// Estimates the catalog's memory use. The topic is about as large.
    pub(crate) fn size_in_bytes(&self) -> usize {
        // Includes the name of a subject.
        const ENTRY_BYTES: usize = 2_000;
        let versions = self.all().map(|version| version.schema.len() + ENTRY_BYTES * (1 + version.references.len()));
        versions.sum::<usize>() + ENTRY_BYTES * self.settings.len()
    }

    /// The first version with this id, which may be soft-deleted.
    pub fn find_id(&self, id: i32) -> Option<&Version> {
        self.all().find(|version| version.id == id)
    }

    pub(crate) fn highest_id(&self) -> i32 {
        self.highest_id
    }

    pub(crate) fn next_id(&self) -> Option<i32> {
        self.highest_id.checked_add(1)
    }

    /// A record that keeps ids from being used again after compaction has removed their schemas.
    pub(crate) fn save_highest_id(&self) -> Change {
        Key::Noop { subject: Some("__highest_id".to_owned()) }.with_value(&json!({ "id": self.highest_id }))
    }

    /// The value that was set for exactly this subject, or globally for `None`.
    pub(crate) fn override_of(&self, setting: Setting, subject: Option<&str>) -> Option<&'static str> {
        self.settings.get(&(setting, subject.map(str::to_owned))).copied()
    }

    pub(crate) fn effective(&self, setting: Setting, subject: Option<&str>) -> &'static str {
        self.override_of(setting, subject).or(self.override_of(setting, None)).unwrap_or(setting.values()[0])
    }

    /// Parses a version together with its references.
    pub fn parse(&self, version: &Version) -> Result<Schema, InvalidSchema> {
        let imports = self.find_imports(version)?;
        if imports.iter().map(|import| import.text.len()).sum::<usize>() > MAX_IMPORTED_BYTES {
            return Err(format!("its references have more than {MAX_IMPORTED_BYTES} bytes").into());
        }
        Schema::parse(version.schema_type, &version.schema, &imports)
    }

    /// Whether `inlined` is the Avro schema `version`, with the definitions of its references in their places.
    pub(crate) fn is_inlined_form(&self, inlined: &Version, version: &Version) -> bool {
        let imports = self.find_imports(version);
        imports.is_ok_and(|imports| is_inlined_avro(&inlined.schema, &version.schema, &imports))
    }

    /// How many bytes [`Self::parse`] reads, including the list of references.
    pub(crate) fn size_with_imports(&self, version: &Version) -> usize {
        let imports = self.find_imports(version).unwrap_or_default();
        const FIELD_NAME_BYTES: usize = 40;
        let listed: usize =
            version.references.iter().map(|entry| FIELD_NAME_BYTES + entry.name.len() + entry.subject.len()).sum();
        version.schema.len() + listed + imports.iter().map(|import| import.text.len()).sum::<usize>()
    }

    fn find_imports<'a>(&'a self, version: &'a Version) -> Result<Vec<Import<'a>>, String> {
        let mut imports = Vec::new();
        self.collect_imports(version, &version.references, &mut Vec::new(), &mut imports)?;
        Ok(imports)
    }

    /// Adds the direct and indirect references, each after those that it uses. If several have the same name, that of
    /// `root` wins. Their order must not matter, because it does not affect the id.
    fn collect_imports<'a>(
        &'a self,
        root: &'a Version,
        references: &'a [Reference],
        names: &mut Vec<&'a str>,
        imports: &mut Vec<Import<'a>>,
    ) -> Result<(), String> {
        for reference in references.iter().collect_set() {
            let direct = root.references.iter().filter(|direct| direct.name == reference.name).min();
            let Reference { name, subject, version } = direct.unwrap_or(reference);
            if names.contains(&name.as_str()) {
                continue;
            }
            names.push(name);
            if names.len().max(references.len()) > MAX_IMPORTS {
                return Err(format!("it has more than {MAX_IMPORTS} direct and indirect references"));
            }
            let found = self
                .versions
                .get(&(subject.as_str().into(), *version))
                .filter(|found| found.schema_type == root.schema_type);
            let found = found
                .ok_or_else(|| format!("version {version} of '{subject}' is missing, or has another schemaType"))?;
            self.collect_imports(root, &found.references, names, imports)?;
            imports.push(Import { name, text: &found.schema });
        }
        Ok(())
    }
}

impl Setting {
    /// The first value is the default.
    pub fn values(self) -> &'static [&'static str] {
        match self {
            Self::Compatibility => &COMPATIBILITY_LEVELS,
            Self::Mode => &["READWRITE", "READONLY", "IMPORT"],
        }
    }

    pub fn parse(self, value: &Value) -> Option<&'static str> {
        let text = value.as_str()?;
        self.values().iter().copied().find(|known| known.eq_ignore_ascii_case(text))
    }

    /// The name of the value in a record, and in the response to a GET.
    pub fn field(self) -> &'static str {
        match self {
            Self::Compatibility => "compatibilityLevel",
            Self::Mode => "mode",
        }
    }

    pub fn key(self, subject: Option<&str>) -> Key {
        let subject = subject.map(str::to_owned);
        match self {
            Self::Compatibility => Key::Config { subject },
            Self::Mode => Key::Mode { subject },
        }
    }
}
