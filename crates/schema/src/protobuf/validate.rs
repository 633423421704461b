//! Refuses files on which the libraries would panic, overflow the stack, or exhaust the memory.

use protox::prost::Message;
use protox::prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use protox::prost_reflect::prost_types::{DescriptorProto, FileDescriptorProto};
use protox::prost_reflect::{DynamicMessage, FileDescriptor, ReflectMessage, Value};
use regex_lite::Regex;

use super::items_of;
use crate::check_name_length;

const MAX_OPTION_PARTS: usize = 32;
const MAX_DECLARATIONS: usize = 10_000;
const MAX_MESSAGE_DEPTH: usize = 32;
const MAX_RANGES_WITH_OPTIONS: usize = 5;
/// Each use of a custom option keeps a copy of its default.
const MAX_DEFAULT_BYTES: usize = 500;

const COMMENT_OR_STRING: &str = r#"(?://|#).*|(?s:/\*.*?(?:\*/|$))|"(?:[^"\\]|\\.)*"?|'(?:[^'\\]|\\.)*'?"#;

/// Checks a text before it is parsed. The parser copies the name after `extend` into each field, and the options of
/// `extensions` into each range.
pub(super) fn check_source(text: &str) -> Result<(), String> {
    if !text.contains("extend") && !text.contains("extensions") {
        return Ok(());
    }
    let regex = |pattern| Regex::new(pattern).expect("the pattern is valid");
    let code = regex(COMMENT_OR_STRING).replace_all(text, " ");
    for extend in regex(r"\bextend\b([\w\s.]*)\{").captures_iter(&code) {
        check_name_length(extend[1].trim())?;
    }
    for ranges in regex(r"\bextensions\b[\w\s,-]*\[").find_iter(&code) {
        if ranges.as_str().split(',').count() > MAX_RANGES_WITH_OPTIONS {
            return Err(format!(
                "more than {MAX_RANGES_WITH_OPTIONS} extension ranges share options; split the statement"
            ));
        }
    }
    Ok(())
}

/// Checks a file before it is compiled.
pub(super) fn check_file(file: &FileDescriptorProto) -> Result<(), String> {
    if !["", "proto2", "proto3"].contains(&file.syntax()) {
        return Err("its syntax is not supported; use proto2 or proto3".to_owned());
    }
    for message in &file.message_type {
        check_message(message, file.package(), 1)?;
    }
    let bytes = FileDescriptorProto { source_code_info: None, ..file.clone() }.encode_to_vec();
    check_limits(&DynamicMessage::decode(file.descriptor(), &bytes[..]).map_err(|error| error.to_string())?, &mut 0)
}

/// The types of custom options are known only after the compilation.
pub(super) fn check_custom_options(file: &FileDescriptor) -> Result<(), String> {
    if let Some(file_type) = file.parent_pool().get_message_by_name("google.protobuf.FileDescriptorProto") {
        DynamicMessage::decode(file_type, &file.encode_to_vec()[..]).map_err(|error| error.to_string())?;
    }
    Ok(())
}

fn check_message(message: &DescriptorProto, scope: &str, depth: usize) -> Result<(), String> {
    let name = format!("{scope}.{}", message.name());
    let name = name.trim_start_matches('.');
    check_name_length(name)?;
    if depth > MAX_MESSAGE_DEPTH {
        return Err(format!("its messages are nested more than {MAX_MESSAGE_DEPTH} levels deep"));
    }
    if name.starts_with("google.protobuf.") && name.ends_with("Options") {
        return Err(format!("{name} is built in; import google/protobuf/descriptor.proto without a reference"));
    }
    if let Some(options) = &message.options {
        let mut parts = options.uninterpreted_option.iter().flat_map(|option| &option.name);
        let is_map_entry = options.map_entry() || parts.any(|part| part.name_part == "map_entry");
        if is_map_entry && !is_valid_map_entry(message) {
            return Err(format!("{name} is not a valid map entry; write map<KEY, VALUE>"));
        }
    }
    message.nested_type.iter().try_for_each(|nested| check_message(nested, name, depth + 1))
}

fn is_valid_map_entry(entry: &DescriptorProto) -> bool {
    use Type::*;
    let [key, value] = &entry.field[..] else { return false };
    let is_valid_key =
        key.type_name.is_none() && !matches!(key.r#type(), Double | Float | Bytes | Group | Message | Enum);
    let has_single_values = key.label() == Label::Optional && value.label() == Label::Optional;
    is_valid_key && has_single_values && key.number() == 1 && value.number() == 2
}

/// Checks the names and the options in a part of a file descriptor.
fn check_limits(part: &DynamicMessage, declarations: &mut usize) -> Result<(), String> {
    *declarations += 1;
    if *declarations > MAX_DECLARATIONS {
        return Err(format!("it has more than {MAX_DECLARATIONS} declarations and options; move some into references"));
    }
    check_ranges(part)?;
    for (field, value) in part.fields() {
        let option_parts = match (field.name(), value) {
            ("name", Value::List(path)) => path.len(),
            ("aggregate_value", Value::String(text)) => text.matches(['{', '<']).count(),
            _ => 0,
        };
        if option_parts > MAX_OPTION_PARTS {
            return Err(format!("an option has more than {MAX_OPTION_PARTS} nested parts; simplify it"));
        }
        match (field.name(), value) {
            ("name" | "package", Value::String(name)) => check_name_length(name)?,
            ("default_value", Value::String(text)) if text.len() > MAX_DEFAULT_BYTES => {
                return Err(format!("the default of a field has more than {MAX_DEFAULT_BYTES} bytes; shorten it"));
            }
            _ => {}
        }
        for child in items_of(value).iter().filter_map(Value::as_message) {
            check_limits(child, declarations)?;
        }
    }
    Ok(())
}

/// Each field within overlapping ranges would get one error for each of them.
fn check_ranges(part: &DynamicMessage) -> Result<(), String> {
    let includes_end = part.descriptor().name() == "EnumDescriptorProto";
    let mut ranges = Vec::new();
    for (_, list) in part.fields().filter(|(field, _)| field.name().ends_with("_range")) {
        for range in items_of(list).iter().filter_map(Value::as_message) {
            let bound = |name| range.get_field_by_name(name).and_then(|value| value.as_i32()).map_or(0, i64::from);
            ranges.push((bound("start"), bound("end") + i64::from(includes_end)));
        }
    }
    if let Some((start, _)) = ranges.iter().find(|(start, end)| end <= start) {
        return Err(format!("the range from {start} ends before it starts"));
    }
    ranges.sort_unstable();
    match ranges.windows(2).find(|pair| pair[1].0 < pair[0].1) {
        Some(pair) => Err(format!("the number {} is reserved twice", pair[1].0)),
        None => Ok(()),
    }
}
