//! Protobuf's rules for updating a message type. Fields are matched by number, and messages by name. The type of a field
//! can move to another file or package.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use protox::prost_reflect::{FieldDescriptor, Kind, MessageDescriptor};

use super::Protobuf;
use super::print::{declared_oneof, type_name};
use crate::comparison::{Findings, Incompatibility};

pub(crate) fn check_reading(reader: &Protobuf, writer: &Protobuf) -> Vec<Incompatibility> {
    let [reader_package, writer_package] = [reader, writer].map(|schema| schema.file.package_name());
    if reader_package != writer_package {
        let problem = format!("is '{writer_package}' in the writer, but '{reader_package}' in the reader");
        return vec![Incompatibility::new("PACKAGE_CHANGED", "the package", &problem)];
    }
    let mut check = Check { pending: VecDeque::new(), missing: Vec::new(), found: Findings::default() };
    for written in writer.file.messages() {
        check.add(reader.file.parent_pool().get_message_by_name(written.full_name()), written);
    }
    // For each message of the writer, the reader's messages that it was compared with.
    let mut compared: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    while let Some((read, written)) = check.pending.pop_front() {
        if compared.entry(written.full_name().to_owned()).or_default().insert(read.full_name().to_owned()) {
            check.compare_messages(&read, &written);
        }
    }
    for written in check.missing.iter().filter(|written| !compared.contains_key(written.full_name())) {
        check.found.add("MESSAGE_REMOVED", written.full_name(), "is missing in the reader");
    }
    check.found.0
}

struct Check {
    /// The reader's and the writer's version of each message, including the imported ones that fields use.
    pending: VecDeque<(MessageDescriptor, MessageDescriptor)>,
    /// The writer's messages whose full names the reader lacks.
    missing: Vec<MessageDescriptor>,
    found: Findings,
}

impl Check {
    fn add(&mut self, read: Option<MessageDescriptor>, written: MessageDescriptor) {
        match read {
            Some(read) => self.pending.push_back((read, written)),
            None => self.missing.push(written),
        }
    }

    fn compare_messages(&mut self, reader: &MessageDescriptor, writer: &MessageDescriptor) {
        for child in writer.child_messages().filter(|child| !child.is_map_entry()) {
            let name = format!("{}.{}", reader.full_name(), child.name());
            self.add(reader.parent_pool().get_message_by_name(&name), child);
        }
        for written in writer.fields() {
            let path = written.full_name();
            let read = reader.get_field(written.number());
            if written.is_required() && read.is_none() {
                self.found.add("REQUIRED_FIELD_REMOVED", path, "is required in the writer, but missing in the reader");
            }
            if declared_oneof(&written).is_some() && read.is_none() {
                self.found.add("ONEOF_FIELD_REMOVED", path, "is in a oneof of the writer, but missing in the reader");
            }
            if let Some(read) = read {
                self.compare_fields(&read, &written, path);
            }
        }
        for read in reader.fields().filter(FieldDescriptor::is_required) {
            if !writer.get_field(read.number()).is_some_and(|written| written.is_required()) {
                self.found.add("REQUIRED_FIELD_ADDED", read.full_name(), "is required only in the reader");
            }
        }
        self.compare_oneofs(reader, writer);
    }

    /// The reader keeps only one field of a `oneof`, so the writer must not be able to set two.
    fn compare_oneofs(&mut self, reader: &MessageDescriptor, writer: &MessageDescriptor) {
        for oneof in reader.oneofs() {
            let written: Vec<_> = oneof.fields().filter_map(|field| writer.get_field(field.number())).collect();
            let (rule, moved) = match written.iter().find_map(declared_oneof) {
                Some(existing) => {
                    let moved = written.iter().find(|field| declared_oneof(field).as_ref() != Some(&existing));
                    ("FIELD_MOVED_TO_EXISTING_ONEOF", moved)
                }
                None => ("MULTIPLE_FIELDS_MOVED_TO_ONEOF", written.get(1)),
            };
            if let Some(field) = moved {
                let problem =
                    format!("shares the reader's oneof {} with a field that the writer can also set", oneof.name());
                self.found.add(rule, field.full_name(), &problem);
            }
        }
    }

    fn compare_fields(&mut self, reader: &FieldDescriptor, writer: &FieldDescriptor, path: &str) {
        let rule = match (reader.kind(), writer.kind()) {
            (Kind::Message(read), Kind::Message(written)) if reader.is_map() && writer.is_map() => {
                for (read, written) in read.fields().zip(written.fields()) {
                    self.compare_fields(&read, &written, path);
                }
                return;
            }
            (Kind::Message(read), Kind::Message(written)) if local_name(&read) == local_name(&written) => {
                self.pending.push_back((read, written));
                return;
            }
            (Kind::Message(_), Kind::Message(_)) => "FIELD_NAMED_TYPE_CHANGED",
            (Kind::Message(_), _) | (_, Kind::Message(_)) => "FIELD_KIND_CHANGED",
            (read, written) if encoding(&read) != encoding(&written) => "FIELD_SCALAR_KIND_CHANGED",
            // Repeated numbers can be packed.
            (read, _) if encoding(&read) != Kind::Bytes && reader.is_list() != writer.is_list() => {
                "FIELD_NUMERIC_LABEL_CHANGED"
            }
            _ => return,
        };
        let problem = format!("is {} in the writer, but {} in the reader", describe(writer), describe(reader));
        self.found.add(rule, path, &problem);
    }
}

/// The name without the package.
fn local_name(message: &MessageDescriptor) -> &str {
    message.full_name()[message.package_name().len()..].trim_start_matches('.')
}

/// One type for each set of interchangeable types.
fn encoding(kind: &Kind) -> Kind {
    match kind {
        Kind::Int32 | Kind::Uint32 | Kind::Uint64 | Kind::Bool | Kind::Enum(_) => Kind::Int64,
        Kind::Sint32 => Kind::Sint64,
        Kind::Sfixed32 => Kind::Fixed32,
        Kind::Sfixed64 => Kind::Fixed64,
        Kind::String => Kind::Bytes,
        other => other.clone(),
    }
}

fn describe(field: &FieldDescriptor) -> String {
    let label = if field.is_list() { "repeated " } else { "" };
    format!("{label}{}", type_name(&field.kind()).trim_start_matches('.'))
}
