//! The logical types in a value that a person edits. The parsed schema has none, so this walks the schema's JSON.
//!
//! In Avro's JSON encoding, a decimal is the bytes of an integer, and `"12.50"` would be a valid but huge number. So
//! the edited text has decimals as numbers in strings, and all other logical types as their underlying values.

use std::collections::BTreeMap;

use serde_json::Value as Json;

use crate::Data;

/// Calls `change` with each part of a value that has a logical type, and with the JSON of that type.
type Change<'a> = &'a dyn Fn(&Json, &mut Json) -> Result<(), String>;

/// The JSON of a schema, followed by that of its imports.
pub(crate) struct LogicalTypes(Vec<Json>);

impl LogicalTypes {
    pub fn parse(texts: &[String]) -> Self {
        Self(texts.iter().map(|text| serde_json::from_str(text).unwrap_or_default()).collect())
    }

    /// Replaces the placeholders of a sample with values that their logical types allow.
    pub fn complete_sample(&self, sample: &mut Data) {
        const NEW_YEAR_SECONDS: i64 = 1_767_225_600;
        let _ = self.visit(sample, &|schema, value| {
            *value = match schema["logicalType"].as_str().unwrap_or_default().trim_start_matches("local-") {
                "decimal" => format_decimal(1, scale(schema)).into(),
                "uuid" if schema["type"] == "string" => "3f2a9c1e-07a2-4d45-b8f3-0123456789ab".into(),
                "date" => (NEW_YEAR_SECONDS / 86_400).into(),
                "timestamp-millis" => (NEW_YEAR_SECONDS * 1_000).into(),
                "timestamp-micros" => (NEW_YEAR_SECONDS * 1_000_000).into(),
                _ => return Ok(()),
            };
            Ok(())
        });
    }

    pub fn decode_decimals(&self, data: &mut Data) -> Result<(), String> {
        self.visit(data, &|schema, value| {
            if schema["logicalType"] == "decimal" {
                let bytes: Vec<u8> = value.as_str().unwrap_or_default().chars().map(|it| it as u8).collect();
                *value = format_decimal(from_bytes(&bytes).ok_or("a decimal is too long")?, scale(schema)).into();
            }
            Ok(())
        })
    }

    pub fn encode_decimals(&self, data: &mut Data) -> Result<(), String> {
        self.visit(data, &|schema, value| {
            if schema["logicalType"] == "decimal" {
                *value = encode_decimal(schema, value)?.into_iter().map(char::from).collect::<String>().into();
            }
            Ok(())
        })
    }

    fn visit(&self, data: &mut Data, change: Change<'_>) -> Result<(), String> {
        let mut names = BTreeMap::new();
        for schema in self.0.iter().rev() {
            collect_names(schema, "", &mut names);
        }
        self.0.first().map_or(Ok(()), |root| visit(root, "", data, &names, change))
    }
}

type Names<'a> = BTreeMap<String, &'a Json>;

fn collect_names<'a>(schema: &'a Json, namespace: &str, names: &mut Names<'a>) {
    let name = schema["name"].as_str().map(|name| full_name(name, schema["namespace"].as_str().unwrap_or(namespace)));
    let namespace = name.as_deref().map_or(namespace, namespace_of);
    let fields = schema["fields"].as_array().into_iter().flatten().map(|field| &field["type"]);
    let branches = schema.as_array().into_iter().flatten();
    for inner in fields.chain(branches).chain(["items", "values"].iter().filter_map(|key| schema.get(key))) {
        collect_names(inner, namespace, names);
    }
    names.extend(name.map(|name| (name, schema)));
}

fn full_name(name: &str, namespace: &str) -> String {
    if name.contains('.') || namespace.is_empty() { name.to_owned() } else { format!("{namespace}.{name}") }
}

fn namespace_of(full_name: &str) -> &str {
    full_name.rsplit_once('.').map_or("", |(namespace, _)| namespace)
}

/// Returns the definition of a type, and the name that a union uses for it.
fn resolve<'a>(schema: &'a Json, namespace: &str, names: &Names<'a>) -> (&'a Json, String) {
    if let Some(name) = schema["name"].as_str() {
        return (schema, full_name(name, schema["namespace"].as_str().unwrap_or(namespace)));
    }
    let name = schema.as_str().or(schema["type"].as_str()).unwrap_or_default();
    let found = names.get_key_value(&full_name(name, namespace)).or_else(|| names.get_key_value(name));
    found.map_or((schema, name.to_owned()), |(name, definition)| (definition, name.clone()))
}

/// Skips the parts that do not fit the schema. The encoder reports them.
fn visit(schema: &Json, namespace: &str, data: &mut Data, names: &Names<'_>, change: Change<'_>) -> Result<(), String> {
    let (schema, name) = resolve(schema, namespace, names);
    let namespace = if schema["name"].is_string() { namespace_of(&name) } else { namespace };
    match data {
        Data::Json(value) if schema["logicalType"].is_string() => change(schema, value)?,
        Data::Json(_) => {}
        Data::List(items) => {
            for item in items {
                visit(&schema["items"], namespace, item, names, change)?;
            }
        }
        Data::Fields(members) => {
            for (key, member) in members {
                let inner = match (schema.as_array(), schema["fields"].as_array()) {
                    (Some(branches), _) => branches.iter().find(|branch| resolve(branch, namespace, names).1 == *key),
                    (_, Some(fields)) => fields.iter().find(|field| field["name"] == **key).map(|it| &it["type"]),
                    _ => schema.get("values"),
                };
                let result = inner.map_or(Ok(()), |inner| visit(inner, namespace, member, names, change));
                result.map_err(|problem| format!("{key:.60}: {problem}"))?;
            }
        }
    }
    Ok(())
}

/// An `i128` has this many digits.
const MAX_DIGITS: u64 = 38;

fn scale(schema: &Json) -> usize {
    schema["scale"].as_u64().unwrap_or(0).min(MAX_DIGITS) as usize
}

fn format_decimal(unscaled: i128, scale: usize) -> String {
    let digits = format!("{:0width$}", unscaled.unsigned_abs(), width = scale + 1);
    let (whole, fraction) = digits.split_at(digits.len() - scale);
    let sign = if unscaled < 0 { "-" } else { "" };
    format!("{sign}{whole}.{fraction}").trim_end_matches('.').to_owned()
}

fn from_bytes(bytes: &[u8]) -> Option<i128> {
    let (first, rest) = bytes.split_first()?;
    rest.iter().try_fold(i128::from(*first as i8), |number, byte| number.checked_mul(256)?.checked_add((*byte).into()))
}

fn encode_decimal(schema: &Json, value: &Json) -> Result<Vec<u8>, String> {
    let scale = scale(schema);
    let precision = schema["precision"].as_u64().unwrap_or(MAX_DIGITS).min(MAX_DIGITS) as u32;
    let example = format_decimal(1, scale);
    let form = || format!("it must be a decimal in a string, such as \"{example}\", with at most {precision} digits");
    // A JSON number would have been rounded by now.
    let text = value.as_str().filter(|text| text.ends_with(|it: char| it.is_ascii_digit())).ok_or_else(form)?;
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let unscaled = format!("{whole}{fraction:0<scale$}").parse::<i128>().ok().filter(|_| fraction.len() <= scale);
    let unscaled = unscaled.filter(|number| number.unsigned_abs() < 10_u128.pow(precision)).ok_or_else(form)?;
    let bytes = unscaled.to_be_bytes();
    let shortest = (0..bytes.len()).rev().map(|start| &bytes[start..]).find(|it| from_bytes(it) == Some(unscaled));
    let shortest = shortest.unwrap_or(&bytes);
    let size = schema["size"].as_u64().map_or(shortest.len(), |size| size.min(1_000) as usize);
    let padding = vec![if unscaled < 0 { 0xff } else { 0 }; size.checked_sub(shortest.len()).ok_or_else(form)?];
    Ok([&padding, shortest].concat())
}
