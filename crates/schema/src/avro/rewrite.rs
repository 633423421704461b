//! Rewrites the JSON of a schema with full names, and without needless objects such as `{"type": "int"}`.
//!
//! For apache-avro's parser, it also hides three attributes that Java treats differently:
//! - Logical types change neither the encoding nor the compatibility.
//! - The parser could take exponential time to validate the defaults of fields. `defaults` does that instead.
//! - The alias of a type does not define a name.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use crate::{Import, check_name_length, parse_json};

/// The custom attributes in which the parsed schema has the hidden ones.
pub(super) const DEFAULT: &str = "shore:default";
pub(super) const ALIASES: &str = "shore:aliases";

const PRIMITIVES: [&str; 8] = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"];
/// Each full name repeats its namespace, so a small schema could otherwise expand a hundredfold.
const MAX_TOTAL_NAME_BYTES: usize = 1_000_000;
/// The parser keeps a copy of each named type, with all the types within it.
const MAX_COPIED_VALUES: usize = 500_000;
const MAX_FIXED_BYTES: u64 = i32::MAX as u64;

#[derive(Default)]
pub(super) struct Rewriter {
    is_for_parser: bool,
    /// The [`outline`] of each definition so far, by full name. A name without a namespace begins with a dot.
    defined: BTreeMap<String, String>,
    /// The total length of the full names in the current schema.
    name_bytes: usize,
    /// The number of JSON values in all definitions so far.
    copied_values: usize,
}

pub(crate) fn normalize(text: &str) -> Result<Value, String> {
    Rewriter::default().rewrite(text)
}

/// Whether `inlined` is the schema `text`, with the definitions of the imported types in their places.
pub fn is_inlined_avro(inlined: &str, text: &str, imports: &[Import<'_>]) -> bool {
    let outlines = |text: &str, imports: &[Import<'_>]| {
        let mut rewriter = Rewriter::default();
        for import in imports {
            rewriter.rewrite(import.text).ok()?;
        }
        Some((outline_nested(&rewriter.rewrite(text).ok()?), rewriter.defined))
    };
    let Some((inlined_root, used)) = outlines(inlined, &[]) else { return false };
    let Some((root, available)) = outlines(text, imports) else { return false };
    inlined_root == root && used.iter().all(|(name, definition)| available.get(name) == Some(definition))
}

impl Rewriter {
    pub fn for_parser() -> Self {
        Self { is_for_parser: true, ..Self::default() }
    }

    pub(crate) fn rewrite(&mut self, text: &str) -> Result<Value, String> {
        let mut schema = parse_json(text)?;
        self.name_bytes = 0;
        self.rewrite_type(&mut schema, "")?;
        Ok(schema)
    }

    fn rewrite_type(&mut self, schema: &mut Value, namespace: &str) -> Result<(), String> {
        match schema {
            Value::String(name) => *name = self.resolve(name, namespace)?,
            Value::Array(branches) => {
                for branch in branches {
                    self.rewrite_type(branch, namespace)?;
                }
            }
            Value::Object(object) => {
                self.rewrite_object(object, namespace)?;
                if object.len() == 1 {
                    *schema = schema["type"].take();
                }
            }
            _ => return Err(format!("{schema} is not a type; write a name in quotes, an object or a union")),
        }
        Ok(())
    }

    fn rewrite_object(&mut self, object: &mut Map<String, Value>, namespace: &str) -> Result<(), String> {
        if self.is_for_parser {
            object.remove("logicalType");
        }
        let kind = object.get("type").and_then(Value::as_str).ok_or(r#"each type needs a string as its "type""#)?;
        let key = match kind {
            "record" | "enum" | "fixed" => return self.rewrite_definition(object, namespace),
            "array" => "items",
            "map" => "values",
            _ => "type",
        };
        let missing = format!(r#"the {kind} has no "{key}""#);
        self.rewrite_type(object.get_mut(key).ok_or(missing)?, namespace)
    }

    fn rewrite_definition(&mut self, object: &mut Map<String, Value>, outer: &str) -> Result<(), String> {
        let declared = object.remove("namespace").unwrap_or_default();
        let name = object.get("name").and_then(Value::as_str).ok_or(r#"each record, enum and fixed needs a "name""#)?;
        let name = self.qualify(name, declared.as_str().unwrap_or(outer))?;
        let (namespace, short_name) = name.rsplit_once('.').expect("a full name has a dot");
        if namespace.is_empty() && PRIMITIVES.contains(&short_name) {
            return Err(format!("{short_name} is the name of a primitive type; choose another"));
        }
        if object["type"] == "fixed" && object.get("size").and_then(Value::as_u64) > Some(MAX_FIXED_BYTES) {
            return Err(format!("the size of {short_name} must be at most {MAX_FIXED_BYTES}"));
        }
        object.insert("name".to_owned(), name.as_str().into());
        // The fields can refer to the type itself.
        let earlier = self.defined.insert(name.clone(), String::new());
        self.rewrite_members(object, namespace)?;
        let definition = outline(object).to_string();
        match earlier {
            None => {}
            // Two references can each contain the same type.
            Some(earlier) if earlier == definition => {
                *object = Map::from_iter([("type".to_owned(), name.as_str().into())])
            }
            Some(_) => return Err(format!("{} has two different definitions; rename one", name.trim_matches('.'))),
        }
        self.defined.insert(name, definition);
        Ok(())
    }

    fn rewrite_members(&mut self, object: &mut Map<String, Value>, namespace: &str) -> Result<(), String> {
        self.copied_values += object.values().map(count_values).sum::<usize>();
        if self.copied_values > MAX_COPIED_VALUES {
            return Err("its types are too large for their nesting depth; remove fields or attributes".to_owned());
        }
        for alias in list(object, "aliases") {
            *alias = self.qualify(alias.as_str().ok_or("an alias must be a string")?, namespace)?.into();
        }
        self.hide(object, "aliases", ALIASES);
        for symbol in list(object, "symbols") {
            check_name_length(symbol.as_str().unwrap_or_default())?;
        }
        for field in list(object, "fields").filter_map(Value::as_object_mut) {
            check_name_length(field.get("name").and_then(Value::as_str).unwrap_or_default())?;
            self.hide(field, "default", DEFAULT);
            if let Some(field_type) = field.get_mut("type") {
                self.rewrite_type(field_type, namespace)?;
            }
        }
        Ok(())
    }

    /// Like Java, falls back to a type without a namespace.
    fn resolve(&mut self, name: &str, namespace: &str) -> Result<String, String> {
        if PRIMITIVES.contains(&name) {
            return Ok(name.to_owned());
        }
        let full_name = self.qualify(name, namespace)?;
        let candidates = [full_name.clone(), format!(".{name}")];
        match candidates.into_iter().find(|candidate| self.defined.contains_key(candidate)) {
            Some(known) => Ok(known),
            None if self.is_for_parser => Err(format!(
                "the type {name} is unknown; define it first, add a reference, or use one of {}",
                PRIMITIVES.join(", ")
            )),
            None => Ok(full_name),
        }
    }

    fn hide(&self, object: &mut Map<String, Value>, key: &str, hidden_key: &str) {
        if !self.is_for_parser {
            return;
        }
        // The schema could have a custom attribute of that name.
        object.remove(hidden_key);
        if let Some(value) = object.remove(key) {
            object.insert(hidden_key.to_owned(), value);
        }
    }

    fn qualify(&mut self, name: &str, namespace: &str) -> Result<String, String> {
        let full_name = if name.contains('.') { name.to_owned() } else { format!("{namespace}.{name}") };
        check_name_length(&full_name)?;
        self.name_bytes += full_name.len();
        if self.name_bytes > MAX_TOTAL_NAME_BYTES {
            return Err(format!(
                "its full names have more than {MAX_TOTAL_NAME_BYTES} bytes in all; shorten the namespaces"
            ));
        }
        Ok(full_name)
    }
}

/// Copies a definition, and replaces each nested definition with its name. Equal types then have equal outlines,
/// wherever their nested types are defined.
fn outline(object: &Map<String, Value>) -> Value {
    let entries = object.iter().map(|(key, value)| match key.as_str() {
        "fields" | "type" | "items" | "values" => (key, outline_nested(value)),
        _ => (key, value.clone()),
    });
    entries.collect()
}

fn outline_nested(value: &Value) -> Value {
    match value {
        _ if matches!(value["type"].as_str(), Some("record" | "enum" | "fixed")) => value["name"].clone(),
        Value::Object(object) => outline(object),
        Value::Array(items) => items.iter().map(outline_nested).collect(),
        _ => value.clone(),
    }
}

fn count_values(value: &Value) -> usize {
    let nested = match value {
        Value::Array(items) => items.iter().map(count_values).sum(),
        Value::Object(object) => object.values().map(count_values).sum(),
        _ => 0,
    };
    1 + nested
}

fn list<'a>(object: &'a mut Map<String, Value>, key: &str) -> impl Iterator<Item = &'a mut Value> {
    object.get_mut(key).and_then(Value::as_array_mut).into_iter().flatten()
}
