//! The contents of the Schemas screen.

use std::collections::BTreeSet;
use std::rc::Rc;

use shore_base::Collect;
use shore_registry::schema::split_schema_id;
use shore_registry::{Decoder, Version};
use shore_sim::World;

use super::diff;
use crate::capture::Nodes;
use crate::capture::records::{self, RecoveredLogs};
use crate::message::{
    DiffLine, Direction, Record, RecordFilter, RecordQuery, RejectedChange, Samples, SchemaDraft, SchemaPage,
    SchemaQuery, SeekTarget, SubjectDetails, Verdict, VersionSummary,
};
use crate::text;

const MAX_VERSIONS: usize = 30;
const MAX_SAMPLES: usize = 5;
/// Samples are among this many of the topic's newest records.
const SEARCHED_RECORDS: usize = 200;

pub fn capture(query: &SchemaQuery, world: &World, nodes: &Nodes, recovered: &mut RecoveredLogs) -> SchemaPage {
    let all: Vec<_> = nodes.schemas.decoder.catalog().active_versions().collect();
    let subjects: Vec<_> = all.chunk_by(|one, next| one.subject == next.subject).collect();
    let summarize = |versions: &&[&Version]| {
        let latest = versions[versions.len() - 1];
        (latest.subject.clone(), format!("{}, {}", latest.schema_type.label(), text::count(versions.len(), "version")))
    };
    let wanted = subjects.iter().find(|versions| query.subject.as_ref() == Some(&versions[0].subject));
    SchemaPage {
        subjects: subjects.iter().map(summarize).collect(),
        selected: wanted
            .or(subjects.first())
            .map(|versions| describe_subject(versions, query, world, nodes, recovered)),
    }
}

/// The newest value of a topic in each format.
pub fn sample_formats(topic: &str, world: &World, nodes: &Nodes, recovered: &mut RecoveredLogs) -> Samples {
    let format_of = |bytes: &[u8]| {
        let (id, _) = split_schema_id(bytes)?;
        Some(nodes.schemas.decoder.catalog().find_id(id)?.schema_type.name())
    };
    let mut seen = BTreeSet::new();
    let has_new_format =
        |record: &Record| record.value.as_ref().is_some_and(|value| seen.insert(format_of(&value.bytes)));
    find_samples(topic, world, nodes, recovered, has_new_format)
}

/// Offers the records of a topic to `is_wanted`, newest first.
fn find_samples(
    topic: &str,
    world: &World,
    nodes: &Nodes,
    recovered: &mut RecoveredLogs,
    mut is_wanted: impl FnMut(&Record) -> bool,
) -> Samples {
    let query = RecordQuery {
        topic: topic.into(),
        partition: None,
        from: SeekTarget::End,
        direction: Direction::Older,
        limit: SEARCHED_RECORDS,
        filter: RecordFilter::default(),
    };
    let found = records::read(&query, world, nodes, recovered).unwrap_or_default().records;
    let wanted: Vec<_> = found.iter().rev().filter(|record| is_wanted(record)).take(MAX_SAMPLES).collect();
    let open =
        |record: &Rc<Record>| records::record_at(topic, record.partition, record.offset, world, nodes, recovered);
    let records = wanted.into_iter().rev().filter_map(open).collect();
    Samples { topic: topic.to_owned(), shows_keys: false, records }
}

fn describe_subject(
    versions: &[&Version],
    query: &SchemaQuery,
    world: &World,
    nodes: &Nodes,
    recovered: &mut RecoveredLogs,
) -> SubjectDetails {
    let decoder = &nodes.schemas.decoder;
    let last_index = versions.len() - 1;
    let index = versions.iter().position(|version| query.version == Some(version.version)).unwrap_or(last_index);
    let selected = versions[index];
    let previous = versions[..index].last().copied();
    let summarize = |index: usize| {
        let new = versions[index];
        let change = versions[..index].last().map(|old| describe_change(old, new, decoder));
        VersionSummary { number: new.version, id: new.id, change: change.unwrap_or_else(|| "first version".to_owned()) }
    };
    let directions = previous.into_iter().flat_map(|old| [("backward", selected, old), ("forward", old, selected)]);
    let verdicts = directions.filter_map(|(name, reader, writer)| check_compatibility(name, reader, writer, decoder));
    let topic_and_part = selected.subject.rsplit_once('-').filter(|(_, part)| ["key", "value"].contains(part));
    let (topic, part) = topic_and_part.unwrap_or_default();
    let shows_keys = part == "key";
    let has_schema = |record: &Record| {
        let content = if shows_keys { &record.key } else { &record.value };
        content.as_ref().and_then(|content| split_schema_id(&content.bytes)).is_some_and(|(id, _)| id == selected.id)
    };
    SubjectDetails {
        latest: draft(versions[last_index]),
        compatibility: decoder.catalog().compatibility(&selected.subject).to_owned(),
        versions: (versions.len().saturating_sub(MAX_VERSIONS)..versions.len()).map(summarize).collect(),
        selected_version: selected.version,
        previous_version: previous.map(|old| old.version),
        diff: diff::compare(&draft(previous.unwrap_or(selected)).text, &draft(selected).text),
        verdicts: verdicts.collect(),
        rejection: find_rejection(versions[last_index], world),
        samples: Rc::new(Samples { shows_keys, ..find_samples(topic, world, nodes, recovered, has_schema) }),
    }
}

fn describe_change(old: &Version, new: &Version, decoder: &Decoder) -> String {
    if old.schema_type != new.schema_type {
        return format!("changes to {}", new.schema_type.label());
    }
    let fields = |version: &Version| decoder.schema(version.id).map(|schema| schema.field_names()).unwrap_or_default();
    let [old, new] = [old, new].map(fields).map(|fields| fields.into_iter().collect_set());
    if old == new {
        return "same field names".to_owned();
    }
    let describe = |verb: &str, names: Vec<&String>| match names[..] {
        [] => String::new(),
        [only] => format!("{verb} {only:.40}"),
        _ => format!("{verb} {} fields", names.len()),
    };
    let added = describe("adds", new.difference(&old).collect());
    let removed = describe("removes", old.difference(&new).collect());
    text::join_non_empty([&added, &removed])
}

fn check_compatibility(direction: &str, reader: &Version, writer: &Version, decoder: &Decoder) -> Option<Verdict> {
    let conflicts = decoder.schema(reader.id).ok()?.check_reading(&*decoder.schema(writer.id).ok()?).ok()?;
    let roles = format!("Version {} cannot read data of version {}", reader.version, writer.version);
    let conflict = conflicts.first().map(|first| format!("{roles}: {} {}.", first.path, first.problem));
    Some(Verdict { direction: direction.to_owned(), conflict })
}

/// A later version makes a rejection obsolete.
fn find_rejection(latest: &Version, world: &World) -> Option<RejectedChange> {
    let rejections = &world.registry().activity().rejections;
    let is_latest = |version: &Version| version.subject == latest.subject && version.schema == latest.schema;
    let (at, rejection) = rejections.iter().find(|(_, rejection)| is_latest(&rejection.latest))?;
    let rejected = draft(&rejection.rejected);
    let mut changed_lines = diff::compare(&draft(&rejection.latest).text, &rejected.text);
    changed_lines.retain(|line| !matches!(line, DiffLine::Kept(_)));
    Some(RejectedChange {
        at_micros: at.as_micros(),
        draft: rejected,
        base_version: rejection.latest.version,
        changed_lines,
        reasons: rejection.reasons.clone(),
    })
}

fn draft(version: &Version) -> SchemaDraft {
    let format = version.schema_type;
    SchemaDraft { subject: version.subject.clone(), format, text: format.indent(&version.schema) }
}
