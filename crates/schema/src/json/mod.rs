//! JSON Schema. A registry only compares schemas and never validates data, so it needs no library.

mod compatibility;
mod constraints;

use percent_encoding::percent_decode_str;
use serde_json::Value;

pub(crate) use self::compatibility::check_reading;
use crate::{Import, check_name_length, parse_json};

const TYPES: [&str; 7] = ["null", "boolean", "integer", "number", "string", "array", "object"];
const MAX_REF_CHAIN: usize = 20;
const MAX_VALIDATION_STEPS: usize = 500_000;

pub(crate) struct JsonSchema {
    /// The schema itself and then its imports, with their names.
    documents: Vec<(String, Value)>,
}

/// A schema within a document.
#[derive(Clone, Copy)]
struct Node<'a> {
    schema: &'a JsonSchema,
    document: &'a Value,
    value: &'a Value,
    /// Narrows a list of types to one of them.
    only_type: Option<&'static str>,
    /// Narrows an enum to one of its values.
    only_value: Option<&'a Value>,
}

impl JsonSchema {
    pub fn parse(text: &str, imports: &[Import<'_>]) -> Result<Self, String> {
        let mut documents = vec![(String::new(), parse_json(text)?)];
        for import in imports {
            documents.push((import.name.to_owned(), parse_json(import.text)?));
        }
        for (_, document) in &documents {
            check_name_length(document["$id"].as_str().unwrap_or_default())?;
        }
        let schema = Self { documents };
        schema.root().validate("#", &mut 0)?;
        Ok(schema)
    }

    fn root(&self) -> Node<'_> {
        let (_, document) = &self.documents[0];
        Node { schema: self, document, value: document, only_type: None, only_value: None }
    }

    /// The work of [`Self::find_document`].
    fn search_cost(&self, url: &str) -> usize {
        let compared_bytes =
            |(name, document): &(String, Value)| url.len() + name.len() + document["$id"].as_str().map_or(0, str::len);
        self.documents.iter().map(|entry| 1 + compared_bytes(entry) / 32).sum()
    }

    /// Either the URL or the name may be relative.
    fn find_document(&self, url: &str) -> Option<&Value> {
        let names = self.documents.iter().flat_map(|(name, document)| {
            [name.as_str(), document["$id"].as_str().unwrap_or_default()].map(|name| (name, document))
        });
        let ends_with = |long: &str, short: &str| {
            long.strip_suffix(short.trim_start_matches(['.', '/'])).is_some_and(|folder| folder.ends_with('/'))
        };
        let exact = names.clone().find(|(name, _)| *name == url);
        let found = exact.or_else(|| names.rev().find(|(name, _)| ends_with(name, url) || ends_with(url, name)));
        found.map(|(_, document)| document)
    }
}

impl<'a> Node<'a> {
    fn validate(self, path: &str, steps: &mut usize) -> Result<(), String> {
        if self.value.is_boolean() {
            return Ok(());
        }
        let keywords = self.value.as_object().ok_or_else(|| format!("{path} must be an object or a boolean"))?;
        self.resolve(steps)?;
        if *steps > MAX_VALIDATION_STEPS {
            return Err("its $refs take too long to resolve; use fewer or shorter chains of them".to_owned());
        }
        for (keyword, value) in keywords {
            if let Some(expected) = find_expected_value(keyword, value) {
                return Err(format!("{path}/{keyword} must be {expected}"));
            }
            match (keyword.as_str(), value) {
                ("properties" | "patternProperties" | "definitions" | "$defs", _) => {
                    for (name, child) in self.entries(keyword) {
                        check_name_length(name)?;
                        child.validate(&format!("{path}/{keyword}/{name}"), steps)?;
                    }
                }
                ("allOf" | "anyOf" | "oneOf" | "items" | "prefixItems", Value::Array(_)) => {
                    for (index, child) in self.list(keyword).into_iter().enumerate() {
                        child.validate(&format!("{path}/{keyword}/{index}"), steps)?;
                    }
                }
                ("items" | "additionalItems" | "additionalProperties" | "not", _) => {
                    self.at(value).validate(&format!("{path}/{keyword}"), steps)?;
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Follows `$ref`. As in draft 7, the keywords beside it have no effect.
    /// Adds the work to `steps`.
    fn resolve(mut self, steps: &mut usize) -> Result<Self, String> {
        for _ in 0..MAX_REF_CHAIN {
            let Some(target) = self.value["$ref"].as_str() else { return Ok(self) };
            check_name_length(target)?;
            *steps += 1 + target.len() / 8;
            let (url, pointer) = target.split_once('#').unwrap_or((target, ""));
            if !url.is_empty() {
                *steps += self.schema.search_cost(url);
                let unknown =
                    || format!("the $ref {url} is unknown; register that schema, and add it to the references");
                self.document = self.schema.find_document(url).ok_or_else(unknown)?;
            }
            let value = self.document.pointer(&percent_decode_str(pointer).decode_utf8_lossy());
            self.value = value.ok_or_else(|| format!("the $ref {target} is not the JSON pointer of a schema"))?;
        }
        Err("a $ref leads only to other $refs, in a cycle or a long chain".to_owned())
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

/// Describes the valid values of a keyword, if this one is invalid.
fn find_expected_value(keyword: &str, value: &Value) -> Option<&'static str> {
    let (is_valid, expected) = match keyword {
        "type" => {
            let is_type = |name: &Value| TYPES.iter().any(|known| name == known);
            (as_list(value).iter().all(is_type), "null, boolean, integer, number, string, array or object")
        }
        "properties" | "patternProperties" | "definitions" | "$defs" => (value.is_object(), "an object"),
        "allOf" | "anyOf" | "oneOf" | "prefixItems" | "enum" => (value.is_array(), "an array"),
        "required" => (value.is_array() && as_list(value).iter().all(Value::is_string), "an array of names"),
        "pattern" | "$ref" => (value.is_string(), "a string"),
        "multipleOf" => (value.as_f64().is_some_and(|factor| factor > 0.0), "a number above 0"),
        "minimum" | "maximum" => (value.is_number(), "a number"),
        "minLength" | "maxLength" | "minItems" | "maxItems" | "minProperties" | "maxProperties" => {
            (value.is_u64(), "a whole number of at least 0")
        }
        _ => return None,
    };
    (!is_valid).then_some(expected)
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
        Value::Number(number) if number.is_f64() => "number",
        Value::Number(_) => "integer",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    }
}
