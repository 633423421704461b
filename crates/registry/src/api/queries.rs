//! The GET requests for subjects, versions and schemas.

use std::collections::BTreeSet;

use serde::Serialize;
use serde_json::json;
use shore_app::HttpResponse;
use shore_base::Collect;
use shore_schema::Format;

use super::{ApiError, Call, Outcome, ok};
use crate::records::{Reference, Version, is_avro};

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct VersionBody<'a> {
    subject: &'a str,
    version: i32,
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<i32>,
    guid: &'a str,
    #[serde(skip_serializing_if = "is_avro")]
    schema_type: Format,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    references: &'a [Reference],
    schema: String,
    deleted: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    max_id: Option<i32>,
}

impl<'a> Call<'a> {
    pub(super) fn get_version(&self, version: &Version) -> Outcome {
        ok(&self.describe_version(version)?)
    }

    /// Several subjects can have the schema. The response prefers that of the query, and then an active one.
    pub(super) fn get_schema(&self, version: &Version) -> Outcome {
        let subject = self.parameter("subject").unwrap_or_default();
        let uses = self.catalog.all().filter(|other| other.id == version.id);
        let preferred = uses.min_by_key(|other| (other.subject != subject, other.deleted)).unwrap_or(version);
        let max_id = self.has_flag("fetchMaxId").then(|| self.catalog.highest_id());
        ok(&VersionBody { id: None, max_id, ..self.describe_version(preferred)? })
    }

    pub(super) fn get_text(&self, version: &Version) -> Outcome {
        Ok(HttpResponse { status: 200, body: self.describe_version(version)?.schema })
    }

    pub(super) fn list_subjects(&self) -> Outcome {
        let mut subjects: BTreeSet<_> = self.listed(self.catalog.all()).map(|version| &version.subject).collect_set();
        if self.wants_only_deleted() {
            subjects.retain(|subject| self.find_subject(subject, false).is_err());
        }
        ok(&self.page(subjects))
    }

    pub(super) fn list_versions(&self, subject: &str) -> Outcome {
        let versions = self.find_subject(subject, self.has_flag("deleted") || self.wants_only_deleted())?;
        ok(&self.page(self.listed(versions.into_iter()).map(|version| version.version)))
    }

    pub(super) fn list_schemas(&self) -> Outcome {
        let mut versions: Vec<_> = self.listed(self.catalog.all()).collect();
        if self.has_flag("latestOnly") {
            let subjects = versions.chunk_by(|one, next| one.subject == next.subject);
            versions = subjects.filter_map(|versions| versions.last().copied()).collect();
        }
        let versions = self.page(versions);
        self.check_workload(&versions, "Use the parameters offset and limit.")?;
        let bodies = versions.into_iter().map(|version| self.describe_version(version));
        ok(&bodies.collect::<Outcome<Vec<_>>>()?)
    }

    pub(super) fn list_subjects_of(&self, id: &str) -> Outcome {
        let subjects: BTreeSet<_> = self.uses_of(id)?.map(|version| &version.subject).collect_set();
        ok(&self.page(subjects))
    }

    pub(super) fn list_versions_of(&self, id: &str) -> Outcome {
        let uses = self.uses_of(id)?.map(|version| json!({ "subject": version.subject, "version": version.version }));
        ok(&self.page(uses))
    }

    pub(super) fn list_referrers(&self, subject: &str, number: &str) -> Outcome {
        let target = self.find_version(subject, number, true)?;
        let referrers = self.listed(self.catalog.all()).filter(|version| version.refers_to(target));
        ok(&self.page(referrers.map(|version| version.id).collect_set()))
    }

    /// Also finds soft-deleted schemas, because old records still have their ids.
    pub(super) fn find_id(&self, id: &str) -> Outcome<&'a Version> {
        id.parse().ok().and_then(|id| self.catalog.find_id(id)).ok_or_else(|| schema_not_found(id))
    }

    pub(super) fn find_guid(&self, guid: &str) -> Outcome<&'a Version> {
        self.catalog.all().find(|version| version.guid == guid).ok_or_else(|| schema_not_found(guid))
    }

    fn uses_of(&self, id: &str) -> Outcome<impl Iterator<Item = &'a Version>> {
        let id = self.find_id(id)?.id;
        Ok(self.listed(self.catalog.all()).filter(move |version| version.id == id))
    }

    /// Applies the filters of the query.
    fn listed(&self, versions: impl Iterator<Item = &'a Version>) -> impl Iterator<Item = &'a Version> {
        let prefix = self.parameter("subjectPrefix").unwrap_or_default();
        // This stands for all contexts.
        let prefix = prefix.trim_start_matches(":*:").to_owned();
        let lists_active = !self.wants_only_deleted();
        let lists_deleted = self.wants_only_deleted() || self.has_flag("deleted");
        let versions = versions.filter(move |version| version.subject.starts_with(&prefix));
        versions.filter(move |version| if version.deleted { lists_deleted } else { lists_active })
    }

    /// Python's client has its own spelling.
    fn wants_only_deleted(&self) -> bool {
        self.has_flag("deletedOnly") || self.has_flag("deleted_only")
    }

    /// A negative limit means all items.
    fn page<T>(&self, items: impl IntoIterator<Item = T>) -> Vec<T> {
        let number = |name| Some(self.parameter(name)?.parse::<u32>().ok()? as usize);
        let offset = number("offset").unwrap_or(0);
        let limit = number("limit").unwrap_or(usize::MAX);
        items.into_iter().skip(offset).take(limit).collect()
    }

    fn describe_version<'v>(&self, version: &'v Version) -> Outcome<VersionBody<'v>> {
        let mut descriptor = None;
        if self.parameter("format").is_some_and(|format| format == "serialized") {
            descriptor = self.catalog.parse(version).map_err(ApiError::invalid_schema)?.descriptor();
        }
        let schema = descriptor.unwrap_or_else(|| version.schema.clone());
        Ok(VersionBody {
            subject: &version.subject,
            version: version.version,
            id: Some(version.id),
            guid: &version.guid,
            schema_type: version.schema_type,
            references: &version.references,
            schema,
            deleted: version.deleted,
            max_id: None,
        })
    }
}

fn schema_not_found(id: &str) -> ApiError {
    ApiError::new(40403, format!("Schema {id} not found"))
}
