//! Compares the keywords that need no recursion. The reader may only be less strict than the writer.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use serde_json::Value;
use shore_base::Collect;

use super::unevaluated::has_unevaluated;
use super::validate::{WITH_LIST, WITH_MAP, WITH_SCHEMA};
use super::{Node, as_list};
use crate::comparison::Findings;

const NUMBERS: &[&str] = &["integer", "number"];

/// Each keyword, the types to which it applies, and the rules against adding it and against tightening it.
const CONSTRAINTS: [(&str, &[&str], &str, &str); 13] = [
    ("minLength", &["string"], "MIN_LENGTH_ADDED", "MIN_LENGTH_INCREASED"),
    ("maxLength", &["string"], "MAX_LENGTH_ADDED", "MAX_LENGTH_DECREASED"),
    ("pattern", &["string"], "PATTERN_ADDED", "PATTERN_CHANGED"),
    ("minimum", NUMBERS, "MINIMUM_ADDED", "MINIMUM_INCREASED"),
    ("maximum", NUMBERS, "MAXIMUM_ADDED", "MAXIMUM_DECREASED"),
    ("exclusiveMinimum", NUMBERS, "EXCLUSIVE_MINIMUM_ADDED", "EXCLUSIVE_MINIMUM_INCREASED"),
    ("exclusiveMaximum", NUMBERS, "EXCLUSIVE_MAXIMUM_ADDED", "EXCLUSIVE_MAXIMUM_DECREASED"),
    ("multipleOf", NUMBERS, "MULTIPLE_OF_ADDED", "MULTIPLE_OF_CHANGED"),
    ("minItems", &["array"], "MIN_ITEMS_ADDED", "MIN_ITEMS_INCREASED"),
    ("maxItems", &["array"], "MAX_ITEMS_ADDED", "MAX_ITEMS_DECREASED"),
    ("uniqueItems", &["array"], "UNIQUE_ITEMS_ADDED", "UNIQUE_ITEMS_ADDED"),
    ("minProperties", &["object"], "MIN_PROPERTIES_ADDED", "MIN_PROPERTIES_INCREASED"),
    ("maxProperties", &["object"], "MAX_PROPERTIES_ADDED", "MAX_PROPERTIES_DECREASED"),
];

/// These are not analysed, so the reader can only keep or remove them.
pub(super) const OPAQUE: [&str; 9] = [
    "if",
    "then",
    "else",
    "contains",
    "minContains",
    "maxContains",
    "propertyNames",
    "unevaluatedItems",
    "unevaluatedProperties",
];

pub(super) fn compare(reader: Node<'_>, writer: Node<'_>, path: &str) -> Findings {
    let mut found = compare_types(reader, writer, path);
    let written_types = writer.types();
    for (keyword, types, added, tightened) in CONSTRAINTS {
        let read = &reader.value[keyword];
        let written = &writer.value[keyword];
        let applies = !read.is_null() && read != false && types.iter().any(|name| written_types.contains(name));
        if !applies || is_implied(keyword, read, writer) {
            continue;
        }
        if written.is_null() {
            found.add(added, path, &format!("has {keyword} {read} only in the reader"));
        } else if is_tighter(keyword, read, written) {
            found.add(tightened, path, &format!("has {keyword} {written} in the writer, but {read} in the reader"));
        }
    }
    for keyword in OPAQUE {
        if reader.value.get(keyword).is_some_and(|read| *read != writer.value[keyword]) {
            found.add("KEYWORD_CHANGED", path, &format!("has a new or changed '{keyword}' in the reader"));
        }
    }
    let has_default_min_contains = reader.value.get("contains").is_some() && reader.value["minContains"].is_null();
    if has_default_min_contains && writer.value["minContains"].as_f64() == Some(0.0) {
        found.add("KEYWORD_CHANGED", path, "has minContains 0 in the writer, but the default of 1 in the reader");
    }
    // Which properties and items are evaluated also depends on these keywords.
    for keyword in ["allOf", "anyOf", "oneOf", "if", "then", "else", "contains", "dependentSchemas"] {
        if has_unevaluated(reader.value) && reader.value[keyword] != writer.value[keyword] {
            found.add("KEYWORD_CHANGED", path, &format!("has a changed '{keyword}' beside an 'unevaluated' keyword"));
        }
    }
    found
}

pub(super) fn restricts_values(keyword: &str) -> bool {
    let others = ["type", "enum", "const", "required", "dependentRequired"];
    let lists: [&[&str]; 5] = [&WITH_SCHEMA, &WITH_LIST, &WITH_MAP, &OPAQUE, &others];
    lists.iter().any(|list| list.contains(&keyword)) || CONSTRAINTS.iter().any(|(name, ..)| *name == keyword)
}

fn compare_types(reader: Node<'_>, writer: Node<'_>, path: &str) -> Findings {
    let mut found = Findings::default();
    let read_types = reader.types();
    let (kept, lost): (Vec<_>, Vec<_>) = writer.types().into_iter().partition(|name| read_types.contains(name));
    if let Some(name) = lost.last() {
        let rule = if kept.is_empty() { "TYPE_CHANGED" } else { "TYPE_NARROWED" };
        found.add(rule, path, &format!("can have the type {name} in the writer, but not in the reader"));
    }
    match (reader.constants(), writer.constants()) {
        (Some(read), Some(written)) => {
            let mut lost = subtract(written, read);
            // `constants` ignores an enum beside a const.
            if reader.value.get("const").is_some() && reader.value["enum"] != writer.value["enum"] {
                lost.extend(reader.value["enum"].as_array().into_iter().flat_map(|listed| subtract(written, listed)));
            }
            if let Some(value) = lost.first() {
                found.add("ENUM_ARRAY_NARROWED", path, &format!("can be {value} in the writer, but not in the reader"));
            }
        }
        (Some(_), None) => found.add("ENUM_ADDED", path, "is limited to a list of values only in the reader"),
        (None, _) => {}
    }
    found
}

/// Whether the writer meets a constraint even without having its keyword.
fn is_implied(keyword: &str, read: &Value, writer: Node<'_>) -> bool {
    let follows_from = |bound: &Value| bound.is_number() && !is_tighter(keyword, read, bound);
    match keyword {
        "minLength" | "minItems" | "minProperties" => read == 0,
        "minimum" => follows_from(&writer.value["exclusiveMinimum"]),
        "maximum" => follows_from(&writer.value["exclusiveMaximum"]),
        "multipleOf" => read == 1 && !writer.types().contains(&"number"),
        _ => false,
    }
}

fn is_tighter(keyword: &str, read: &Value, written: &Value) -> bool {
    let to_integer = |value: &Value| value.as_number()?.as_i128();
    let integers = to_integer(read).zip(to_integer(written));
    let exact_order = integers.map(|(read, written)| read.cmp(&written));
    let (Some(read), Some(written)) = (read.as_f64(), written.as_f64()) else { return read != written };
    let order = exact_order.or(read.partial_cmp(&written));
    match keyword {
        "multipleOf" if let Some((read @ 1.., written)) = integers => written % read != 0,
        // 0.3 is not an exact multiple of 0.1 in binary.
        "multipleOf" => ((written / read).round() * read - written).abs() > written.abs() * 1e-12,
        _ if keyword.starts_with("min") || keyword == "exclusiveMinimum" => order == Some(Ordering::Greater),
        _ => order == Some(Ordering::Less),
    }
}

/// The names that only the reader's list has.
pub(super) fn added_names<'a>(read: &'a Value, written: &Value) -> impl Iterator<Item = &'a str> {
    subtract(as_list(read), as_list(written)).into_iter().filter_map(Value::as_str)
}

fn subtract<'a>(values: &'a [Value], others: &[Value]) -> Vec<&'a Value> {
    // 1.0 equals 1.
    let to_key = |value: &Value| {
        let text = value.to_string();
        text.strip_suffix(".0").map(str::to_owned).unwrap_or(text)
    };
    let others: BTreeSet<_> = others.iter().map(to_key).collect_set();
    values.iter().filter(|value| !others.contains(&to_key(value))).collect()
}

/// A measure of the work of reading a whole value.
pub(super) fn size(value: &Value) -> usize {
    value.to_string().len() / 8
}

/// A measure of the work on a schema, without that on the schemas within it.
pub(super) fn cost(schema: &Value) -> usize {
    let cost_of = |(keyword, value): (&String, &Value)| match keyword.as_str() {
        "properties" | "definitions" | "$defs" => {
            value.as_object().into_iter().flatten().map(|(name, _)| 1 + name.len() / 32).sum()
        }
        "allOf" | "anyOf" | "oneOf" if has_unevaluated(schema) => as_list(value).len() + size(value),
        "dependencies" | "dependentRequired" | "dependentSchemas" => value.to_string().len() / 2,
        "type" | "items" | "additionalProperties" | "allOf" | "anyOf" | "oneOf" => as_list(value).len(),
        "required" => as_list(value).len() + value.to_string().len() / 32,
        "enum" => (as_list(value).len() + size(value)) / 4,
        _ => 1 + value.to_string().len() / 32,
    };
    schema.as_object().into_iter().flatten().map(cost_of).sum()
}
