//! The requests that contain a schema: registration, lookup and compatibility tests.

use serde::Deserialize;
use serde_json::json;
use shore_schema::{Budget, Format, Schema, TooComplex};

use super::{ApiError, Call, Outcome, check_subject_name, check_unsupported, ok, parse_version};
use crate::Rejection;
use crate::catalog::Setting;
use crate::records::{Reference, Version};

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct SchemaRequest {
    schema_type: Option<Format>,
    references: Option<Vec<Reference>>,
    id: Option<i32>,
    version: Option<i32>,
}

impl<'a> Call<'a> {
    pub(super) fn register(&mut self, subject: &str) -> Outcome {
        check_subject_name(subject)?;
        let (mut new, schema) = self.read_schema(subject, false)?;
        let active = self.find_subject(subject, false).unwrap_or_default();
        let is_import = self.catalog.effective(Setting::Mode, Some(subject)) == "IMPORT";
        let is_same = |version: &Version| {
            let has_number = !is_import || [0, version.version].contains(&new.version);
            version.guid == new.guid && [0, version.id].contains(&new.id) && has_number
        };
        if let Some(existing) = active.iter().rfind(|version| is_same(version)) {
            return self.get_version(existing);
        }
        if new.id == 0
            && let Some(existing) = self.find_inlined(&new, &active)?
        {
            return self.get_version(existing);
        }
        self.check_writable(Some(subject))?;
        if is_import {
            self.check_import(&new)?;
        } else {
            schema.check_defaults().map_err(ApiError::invalid_schema)?;
            self.check_next_version(&new, &schema)?;
            let existing_id = self.find_guid(&new.guid).ok().map(|existing| existing.id);
            new.id = existing_id.or(self.catalog.next_id()).ok_or_else(number_overflow)?;
        }
        // An id always returns the same spelling.
        if let Some(existing) = self.catalog.find_id(new.id) {
            new.schema.clone_from(&existing.schema);
        }
        if new.version == 0 {
            new.version = self.next_version(subject)?;
        }
        self.check_capacity()?;
        self.changes.push(new.key().with_value(&new));
        self.get_version(&new)
    }

    pub(super) fn look_up(&self, subject: &str) -> Outcome {
        let versions = self.find_subject(subject, self.has_flag("deleted"))?;
        let (wanted, _) = self.read_schema(subject, self.has_flag("deleted"))?;
        let found = match versions.iter().rfind(|version| version.guid == wanted.guid) {
            Some(version) => Some(*version),
            None => self.find_inlined(&wanted, &versions)?,
        };
        self.get_version(found.ok_or_else(|| ApiError::new(40403, "Schema not found"))?)
    }

    /// Finds a version with references by its inlined form, which is all that a generated Java class knows.
    fn find_inlined(&self, wanted: &Version, versions: &[&'a Version]) -> Outcome<Option<&'a Version>> {
        if wanted.schema_type != Format::Avro || !wanted.references.is_empty() {
            return Ok(None);
        }
        let mut candidates = versions.to_vec();
        candidates.retain(|version| version.schema_type == Format::Avro && !version.references.is_empty());
        let compared: Vec<&Version> = candidates.iter().flat_map(|version| [*version, wanted]).collect();
        self.check_workload(&compared, "Send the references with the schema, or delete old versions.")?;
        Ok(candidates.into_iter().rfind(|version| self.catalog.is_inlined_form(wanted, version)))
    }

    /// Without a version, checks the versions that the registration of a new schema would check.
    pub(super) fn test_compatibility(&self, subject: &str, number: Option<&str>) -> Outcome {
        let earlier = match number {
            None => self.versions_to_check(subject),
            // Any schema can be the first one.
            Some(number) if parse_version(number)?.is_none() => {
                Vec::from_iter(self.find_version(subject, number, false))
            }
            Some(number) => vec![self.find_version(subject, number, false)?],
        };
        let (_, schema) = self.read_schema(subject, false)?;
        schema.check_defaults().map_err(ApiError::invalid_schema)?;
        let messages = self.find_incompatibilities(subject, &schema, &earlier)?;
        let mut response = json!({ "is_compatible": messages.is_empty() });
        if self.has_flag("verbose") {
            response["messages"] = messages.into();
        }
        ok(&response)
    }

    /// The id and the number of the result are 0, unless the request has them.
    fn read_schema(&self, subject: &str, includes_deleted: bool) -> Outcome<(Version, Schema)> {
        let body = self.json_body()?;
        check_unsupported(&body, &["metadata", "ruleSet"])?;
        let Some(text) = body["schema"].as_str().filter(|text| !text.trim().is_empty()) else {
            return Err(ApiError::new(42201, "The field 'schema' must be a string with the text of the schema."));
        };
        let request = SchemaRequest::deserialize(&body).map_err(|error| ApiError::invalid_schema(error.to_string()))?;
        let references = request
            .references
            .into_iter()
            .flatten()
            .map(|reference| self.resolve_reference(reference, includes_deleted));
        let mut version = Version {
            subject: subject.to_owned(),
            version: request.version.unwrap_or(0).max(0),
            id: request.id.unwrap_or(0).max(0),
            guid: String::new(),
            schema_type: request.schema_type.unwrap_or_default(),
            references: references.collect::<Outcome<_>>()?,
            schema: text.to_owned(),
            deleted: false,
        };
        let schema = self.catalog.parse(&version).map_err(ApiError::invalid_schema)?;
        schema.text().clone_into(&mut version.schema);
        Ok((version.with_guid(), schema))
    }

    /// Replaces the version -1 with the latest one.
    fn resolve_reference(&self, reference: Reference, includes_deleted: bool) -> Outcome<Reference> {
        let invalid = |problem| ApiError::invalid_schema(format!("the reference {:.100} {problem}", reference.name));
        if !(1..=500).contains(&reference.name.len()) || reference.name.contains(char::is_control) {
            return Err(invalid("needs a name of 1 to 500 bytes, without control characters".to_owned()));
        }
        let found = self.find_version(&reference.subject, &reference.version.to_string(), includes_deleted);
        let version = found.map_err(|error| invalid(format!("is not registered. {}", error.message)))?.version;
        Ok(Reference { version, ..reference })
    }

    fn next_version(&self, subject: &str) -> Outcome<i32> {
        let last = self.catalog.versions_of(subject).next_back();
        last.map_or(Some(1), |last| last.version.checked_add(1)).ok_or_else(number_overflow)
    }

    fn check_next_version(&mut self, new: &Version, schema: &Schema) -> Outcome<()> {
        let subject = &new.subject;
        if new.id != 0 || ![0, self.next_version(subject)?].contains(&new.version) {
            return Err(ApiError::new(42205, "A request can choose its id or its version only in the mode IMPORT."));
        }
        let messages = self.find_incompatibilities(subject, schema, &self.versions_to_check(subject))?;
        if messages.is_empty() {
            return Ok(());
        }
        // Programs search for the beginning of this message.
        let message = format!(
            "Schema being registered is incompatible with an earlier schema for subject \"{subject}\", whose level is {}. {}",
            self.catalog.effective(Setting::Compatibility, Some(subject)),
            messages.join(" ")
        );
        let latest = self.find_version(subject, "latest", false)?.clone();
        self.rejection = Some(Rejection { rejected: new.clone(), latest, reasons: messages });
        Err(ApiError::new(40901, message))
    }

    fn check_import(&self, new: &Version) -> Outcome<()> {
        let has_same_number = |existing: &Version| existing.version == new.version && !existing.deleted;
        let problem = if new.id == 0 {
            "In the mode IMPORT, a schema needs an id.".to_owned()
        } else if self.catalog.find_id(new.id).is_some_and(|existing| existing.guid != new.guid) {
            format!("The id {} belongs to another schema.", new.id)
        } else if self.catalog.versions_of(&new.subject).any(has_same_number) {
            format!("Version {} exists already.", new.version)
        } else {
            return Ok(());
        };
        Err(ApiError::new(42205, problem))
    }

    /// Newest first.
    fn versions_to_check(&self, subject: &str) -> Vec<&'a Version> {
        let is_transitive = self.catalog.effective(Setting::Compatibility, Some(subject)).ends_with("_TRANSITIVE");
        let active = self.catalog.versions_of(subject).rev().filter(|version| !version.deleted);
        active.take(if is_transitive { usize::MAX } else { 1 }).collect()
    }

    /// Describes the conflicts with the first version that has any.
    fn find_incompatibilities(&self, subject: &str, new: &Schema, earlier: &[&Version]) -> Outcome<Vec<String>> {
        let level = self.catalog.effective(Setting::Compatibility, Some(subject)).trim_end_matches("_TRANSITIVE");
        if level == "NONE" {
            return Ok(Vec::new());
        }
        self.check_workload(earlier, "Delete old versions, or use a level that is not transitive.")?;
        let mut messages = Vec::new();
        let mut budget = Budget::default();
        for version in earlier {
            let name = format!("version {}", version.version);
            let old =
                self.catalog.parse(version).map_err(|reason| ApiError::invalid_schema(format!("{name}: {reason}")))?;
            if level != "FORWARD" {
                messages.extend(describe_conflicts(("the new schema", new), (&name, &old), &mut budget)?);
            }
            if level != "BACKWARD" {
                messages.extend(describe_conflicts((&name, &old), ("the new schema", new), &mut budget)?);
            }
            if !messages.is_empty() {
                break;
            }
        }
        Ok(messages)
    }
}

fn describe_conflicts(
    (reader_name, reader): (&str, &Schema),
    (writer_name, writer): (&str, &Schema),
    budget: &mut Budget,
) -> Outcome<Vec<String>> {
    let conflicts = reader.check_reading_within(writer, budget).map_err(|TooComplex| {
        let other_cause = match reader.format() {
            Format::Json => ", or a key of patternProperties has a lookaround, \\p or a large repeat count",
            Format::Avro | Format::Protobuf => "",
        };
        let advice = "Simplify them, or set the compatibility to NONE.";
        ApiError::new(42201, format!("The schemas are too complex to compare{other_cause}. {advice}"))
    })?;
    let roles = format!("With {reader_name} as the reader and {writer_name} as the writer");
    Ok(conflicts.iter().map(|conflict| format!("{roles}, {conflict}.")).collect())
}

fn number_overflow() -> ApiError {
    ApiError::new(42205, "An import has used the highest possible id or version. Choose lower ones in the mode IMPORT.")
}
