//! JSON Schema. A registry only compares schemas and never validates data, so it needs no library.

mod compatibility;
mod constraints;
mod documents;
mod unevaluated;
mod validate;
mod values;

use std::collections::BTreeMap;

use percent_encoding::percent_decode_str;
use serde_json::{Value, json};

pub(crate) use self::compatibility::check_reading;
use self::documents::Document;
use crate::comparison::{Budget, TooComplex};
use crate::{Import, check_name_length, parse_json};

const TYPES: [&str; 7] = ["null", "boolean", "integer", "number", "string", "array", "object"];
const MAX_REF_CHAIN: usize = 20;

pub(crate) struct JsonSchema {
    /// The schema itself and then its imports.
    documents: Vec<Document>,
}

/// A schema within a document.
#[derive(Clone, Copy)]
struct Node<'a> {
    schema: &'a JsonSchema,
    document: &'a Document,
    value: &'a Value,
    /// Narrows a list of types to one of them.
    only_type: Option<&'static str>,
    /// Narrows an enum to one of its values.
    only_value: Option<&'a Value>,
}

impl JsonSchema {
    pub(crate) fn parse(text: &str, imports: &[Import<'_>]) -> Result<Self, String> {
        let own = Import { name: "", text };
        let mut text_ids = BTreeMap::new();
        let mut documents = Vec::new();
        for import in [&own].into_iter().chain(imports) {
            let mut value = parse_json(import.text)?;
            check_name_length(value["$id"].as_str().unwrap_or_default())?;
            let is_after_draft_7 = value["$schema"].as_str().is_some_and(|url| url.contains("/draft/20"));
            if is_after_draft_7 {
                move_refs_into_all_of(&mut value);
            }
            let text_id = *text_ids.entry(import.text).or_insert(documents.len());
            documents.push(Document::new(import.name, text_id, value));
        }
        let schema = Self { documents };
        validate::validate(schema.root())?;
        Ok(schema)
    }

    fn root(&self) -> Node<'_> {
        let document = &self.documents[0];
        Node { schema: self, document, value: &document.value, only_type: None, only_value: None }
    }
}

impl<'a> Node<'a> {
    /// Follows `$ref`. As in draft 7, the keywords beside it have no effect.
    /// Adds the work to `steps`.
    fn resolve(mut self, steps: &mut usize) -> Result<Self, String> {
        for _ in 0..MAX_REF_CHAIN {
            let Some(target) = self.value["$ref"].as_str() else { return Ok(self) };
            check_name_length(target)?;
            *steps += 1 + target.len() / 8;
            let (url, pointer) = target.split_once('#').unwrap_or((target, ""));
            if !url.is_empty() {
                *steps += self.document.search_cost(url, &self.schema.documents);
                self.document = self.document.find_target(url, &self.schema.documents)?;
            }
            let value = self.document.value.pointer(&percent_decode_str(pointer).decode_utf8_lossy());
            self.value = value.ok_or_else(|| format!("the $ref {target} is not the JSON pointer of a schema"))?;
        }
        Err("a $ref leads only to other $refs, in a cycle or a long chain".to_owned())
    }

    fn resolve_within(self, budget: &mut Budget) -> Result<Self, TooComplex> {
        let mut steps = 0;
        let resolved = self.resolve(&mut steps).unwrap_or(self);
        budget.spend(steps).map(|()| resolved)
    }

    fn at(self, value: &'a Value) -> Self {
        Self { value, only_type: None, only_value: None, ..self }
    }

    /// A missing schema is null, which allows everything.
    fn child(self, keyword: &str) -> Self {
        self.at(&self.value[keyword])
    }

    /// The schema of a keyword, or else that of `fallback`.
    fn child_or(self, keyword: &str, fallback: &str) -> Self {
        self.at(self.value.get(keyword).unwrap_or(&self.value[fallback]))
    }

    /// The schema for the properties that an object does not declare.
    fn other_properties(self) -> Self {
        self.child_or("additionalProperties", "unevaluatedProperties")
    }

    /// The keyword for an array's first items, and that for all others.
    fn item_keywords(self) -> (&'static str, &'static str) {
        if self.value["items"].is_array() { ("items", "additionalItems") } else { ("prefixItems", "items") }
    }

    fn other_items(self) -> Self {
        self.child_or(self.item_keywords().1, "unevaluatedItems")
    }

    fn list(self, keyword: &str) -> Vec<Self> {
        self.value[keyword].as_array().into_iter().flatten().map(|value| self.at(value)).collect()
    }

    fn entries(self, keyword: &str) -> impl Iterator<Item = (&'a str, Self)> {
        self.value[keyword].as_object().into_iter().flatten().map(move |(name, value)| (name.as_str(), self.at(value)))
    }

    /// The values of `const` or `enum`.
    fn constants(self) -> Option<&'a [Value]> {
        let single = self.only_value.or(self.value.get("const"));
        single.map(std::slice::from_ref).or(self.value["enum"].as_array().map(Vec::as_slice))
    }

    /// The types that the schema's own keywords allow.
    fn types(self) -> Vec<&'static str> {
        let declared = &self.value["type"];
        let is_allowed = |name: &&str| {
            let is_declared = declared.is_null() || as_list(declared).iter().any(|listed| includes(listed, name));
            let has_constant = self.constants().is_none_or(|values| values.iter().any(|value| type_of(value) == *name));
            is_declared && has_constant && self.only_type.is_none_or(|only| only == *name)
        };
        TYPES.into_iter().filter(is_allowed).collect()
    }
}

/// After draft 7, the keywords beside a `$ref` apply too. An `allOf` has that meaning in all drafts.
fn move_refs_into_all_of(value: &mut Value) {
    match value {
        Value::Array(items) => {
            for item in items {
                move_refs_into_all_of(item);
            }
        }
        Value::Object(object) => {
            for member in object.values_mut() {
                move_refs_into_all_of(member);
            }
            let has_ref = object.get("$ref").is_some_and(Value::is_string);
            if has_ref && object.keys().any(|keyword| constraints::restricts_values(keyword)) {
                let part = json!({ "$ref": object.remove("$ref") });
                if let Value::Array(parts) = object.entry("allOf").or_insert(json!([])) {
                    parts.push(part);
                }
            }
        }
        _ => {}
    }
}

fn includes(declared: &Value, name: &str) -> bool {
    declared == name || (declared == "number" && name == "integer")
}

fn as_list(value: &Value) -> &[Value] {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
}

fn type_of(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(number) if number.as_f64().is_some_and(|number| number.fract() != 0.0) => "number",
        Value::Number(_) => "integer",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    }
}
