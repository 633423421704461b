//! Checks that each keyword of a schema has a valid value, and that each `$ref` leads to a valid schema.

use std::collections::BTreeSet;

use serde_json::Value;

use super::{Node, TYPES, as_list};
use crate::check_name_length;

const MAX_STEPS: usize = 500_000;

/// The keywords whose value is a schema, a list of schemas, and a map of schemas.
pub(super) const WITH_SCHEMA: [&str; 11] = [
    "items",
    "additionalItems",
    "unevaluatedItems",
    "contains",
    "additionalProperties",
    "unevaluatedProperties",
    "propertyNames",
    "not",
    "if",
    "then",
    "else",
];
pub(super) const WITH_LIST: [&str; 5] = ["allOf", "anyOf", "oneOf", "items", "prefixItems"];
pub(super) const WITH_MAP: [&str; 4] = ["properties", "patternProperties", "dependentSchemas", "dependencies"];
const DEFINITIONS: [&str; 2] = ["definitions", "$defs"];

pub(super) fn validate(root: Node<'_>) -> Result<(), String> {
    check_nested_ids(root.value, root.value, false)?;
    let mut validator = Validator { pending: vec![(root, "#")], visited: BTreeSet::new(), steps: 0 };
    while let Some((node, path)) = validator.pending.pop() {
        validator.check_schema(node, path)?;
    }
    Ok(())
}

/// A nested `$id` changes what the `$ref`s within it refer to.
fn check_nested_ids(root: &Value, value: &Value, is_nested: bool) -> Result<(), String> {
    let has_own_base = value["$id"].as_str().is_some_and(|id| !id.starts_with('#'));
    let is_nested = is_nested || (has_own_base && !std::ptr::eq(root, value));
    if is_nested && value["$ref"].as_str().is_some_and(|target| !target.contains("://")) {
        return Err("a relative $ref within a nested $id is not supported; move that part into a reference".to_owned());
    }
    let members = value.as_object().into_iter().flat_map(|object| object.values());
    let items = value.as_array().into_iter().flatten();
    members.chain(items).try_for_each(|child| check_nested_ids(root, child, is_nested))
}

struct Validator<'a> {
    /// The targets of `$ref`s. Recursing into them could overflow the stack.
    pending: Vec<(Node<'a>, &'a str)>,
    visited: BTreeSet<*const Value>,
    steps: usize,
}

impl<'a> Validator<'a> {
    fn check_schema(&mut self, node: Node<'a>, path: &str) -> Result<(), String> {
        if node.value.is_boolean() || !self.visited.insert(node.value) {
            return Ok(());
        }
        let keywords = node.value.as_object().ok_or_else(|| format!("{path} must be an object or a boolean"))?;
        if let Some(target) = node.value["$ref"].as_str() {
            self.pending.push((node.resolve(&mut self.steps)?, target));
        }
        if self.steps > MAX_STEPS {
            return Err("its $refs take too long to resolve; use fewer or shorter chains of them".to_owned());
        }
        keywords.keys().try_for_each(|keyword| self.check_keyword(node, keyword, path))
    }

    fn check_keyword(&mut self, node: Node<'a>, keyword: &str, path: &str) -> Result<(), String> {
        let value = &node.value[keyword];
        if let Some(expected) = find_expected_value(keyword, value) {
            return Err(format!("{path}/{keyword} must be {expected}"));
        }
        if ["$dynamicRef", "$recursiveRef"].contains(&keyword) {
            return Err(format!("{path}/{keyword} is not supported; use $ref"));
        }
        if has_map(keyword) {
            for (name, child) in node.entries(keyword) {
                check_name_length(name)?;
                if keyword != "dependencies" || !is_list_of_names(child.value) {
                    self.check_schema(child, &format!("{path}/{keyword}/{name}"))?;
                }
            }
        } else if WITH_LIST.contains(&keyword) && value.is_array() {
            for (index, child) in node.list(keyword).into_iter().enumerate() {
                self.check_schema(child, &format!("{path}/{keyword}/{index}"))?;
            }
        } else if WITH_SCHEMA.contains(&keyword) {
            self.check_schema(node.at(value), &format!("{path}/{keyword}"))?;
        }
        Ok(())
    }
}

fn is_list_of_names(value: &Value) -> bool {
    value.as_array().is_some_and(|names| names.iter().all(Value::is_string))
}

fn has_map(keyword: &str) -> bool {
    WITH_MAP.contains(&keyword) || DEFINITIONS.contains(&keyword)
}

/// Describes the valid values of a keyword, if this one is invalid.
fn find_expected_value(keyword: &str, value: &Value) -> Option<&'static str> {
    let (is_valid, expected) = match keyword {
        "type" => {
            let is_type = |name: &Value| TYPES.iter().any(|known| name == known);
            (as_list(value).iter().all(is_type), "null, boolean, integer, number, string, array or object")
        }
        _ if has_map(keyword) => (value.is_object(), "an object"),
        "allOf" | "anyOf" | "oneOf" => (value.get(0).is_some(), "an array with at least one schema"),
        "prefixItems" | "enum" => (value.is_array(), "an array"),
        "uniqueItems" => (value.is_boolean(), "true or false"),
        // Draft 4 has flags instead.
        "exclusiveMinimum" | "exclusiveMaximum" => (value.is_number() || value.is_boolean(), "a number"),
        "required" => (is_list_of_names(value), "an array of names"),
        "dependentRequired" => (
            value.as_object().is_some_and(|lists| lists.values().all(is_list_of_names)),
            "an object with arrays of names",
        ),
        "pattern" | "$ref" => (value.is_string(), "a string"),
        "multipleOf" => (value.as_f64().is_some_and(|factor| factor > 0.0), "a number above 0"),
        "minimum" | "maximum" => (value.is_number(), "a number"),
        "minLength" | "maxLength" | "minItems" | "maxItems" | "minProperties" | "maxProperties" | "minContains"
        | "maxContains" => (value.is_u64(), "a whole number of at least 0"),
        _ => return None,
    };
    (!is_valid).then_some(expected)
}
