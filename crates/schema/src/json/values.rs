//! A sample of a schema, and a check for the usual mistakes in a value. Both know only the types, the constants, the
//! properties and the items of a schema.

use serde_json::Value;

use super::{JsonSchema, Node, as_list, type_of};
use crate::Data;
use crate::sample::{SampleBudget, alternatives};

impl JsonSchema {
    pub(crate) fn sample(&self) -> Data {
        sample(self.root(), "text", SampleBudget::FULL)
    }

    pub(crate) fn check_value(&self, value: &Value) -> Result<(), String> {
        check(self.root(), value, "the value")
    }

    pub(crate) fn field_types(&self) -> Vec<(String, String)> {
        let root = self.root().resolve(&mut 0).unwrap_or(self.root());
        root.entries("properties").map(|(name, node)| (name.to_owned(), describe(node))).collect()
    }
}

fn describe(node: Node<'_>) -> String {
    let node = node.resolve(&mut 0).unwrap_or(node);
    match (node.constants(), &node.value["type"]) {
        (Some(constants), _) => alternatives(constants.iter()),
        (None, Value::Null) => "see the schema".to_owned(),
        (None, declared) => alternatives(as_list(declared).iter().filter_map(Value::as_str)),
    }
}

fn sample(node: Node<'_>, name: &str, budget: SampleBudget) -> Data {
    let node = node.resolve(&mut 0).unwrap_or(node);
    let Some(budget) = budget.share(node.entries("properties").count()) else { return Data::Json(Value::Null) };
    let constant = node.constants().and_then(<[_]>::first);
    if let Some(constant) = constant.or(node.value["examples"].get(0)) {
        return Data::Json(constant.clone());
    }
    let mut branches = ["oneOf", "anyOf", "allOf"].into_iter().flat_map(|keyword| node.list(keyword));
    if let Some(branch) = branches.find(|it| it.value["type"] != "null").filter(|_| node.value["type"].is_null()) {
        return sample(branch, name, budget);
    }
    let types = node.types();
    let minimum = node.value.get("minimum").cloned();
    match types.iter().copied().rfind(|it| *it != "null" || types.len() == 1) {
        Some("object") => {
            let wanted = node.entries("properties").filter(|(name, _)| budget.wants_optional() || requires(node, name));
            Data::Fields(wanted.map(|(name, inner)| (name.to_owned(), sample(inner, name, budget))).collect())
        }
        Some("array") if budget.wants_optional() => Data::List(vec![sample(node.other_items(), name, budget)]),
        Some("array") => Data::List(Vec::new()),
        Some("string") => Data::Json(node.value["format"].as_str().and_then(formatted_text).unwrap_or(name).into()),
        Some("integer" | "number") => Data::Json(minimum.unwrap_or(1.into())),
        Some("boolean") => Data::Json(false.into()),
        _ => Data::Json(Value::Null),
    }
}

fn formatted_text(format: &str) -> Option<&'static str> {
    Some(match format {
        "date-time" => "2026-01-01T12:00:00Z",
        "date" => "2026-01-01",
        "email" => "alice@example.com",
        "uri" => "https://example.com",
        "uuid" => "3f2a9c1e-07a2-4d45-b8f3-0123456789ab",
        _ => return None,
    })
}

fn requires(node: Node<'_>, name: &str) -> bool {
    node.list("required").iter().any(|required| required.value == name)
}

fn check(node: Node<'_>, value: &Value, path: &str) -> Result<(), String> {
    let node = node.resolve(&mut 0)?;
    if *node.value == false {
        return Err(format!("{path} is not in the schema; remove it, or add it to the schema"));
    }
    if let Some(constants) = node.constants().filter(|constants| !constants.contains(value)) {
        return Err(format!("{path} must be one of {:.200}", Value::from(constants).to_string()));
    }
    if !node.types().contains(&type_of(value)) {
        return Err(format!("{path} must have the type {}, but is {:.60}", node.value["type"], value.to_string()));
    }
    if let Value::Object(members) = value {
        let required = node.list("required");
        if let Some(name) = required.iter().filter_map(|it| it.value.as_str()).find(|it| !members.contains_key(*it)) {
            return Err(format!("{path} lacks the field {name}"));
        }
        for (name, member) in members {
            let declared = node.value["properties"].get(name).map(|schema| node.at(schema));
            let has_patterns = node.value.get("patternProperties").is_some();
            if let Some(schema) = declared.or((!has_patterns).then(|| node.child("additionalProperties"))) {
                check(schema, member, &format!("{name:.60} in {path}"))?;
            }
        }
    }
    let is_list = node.value["items"].is_object() && node.value["prefixItems"].is_null();
    for item in value.as_array().into_iter().flatten().filter(|_| is_list) {
        check(node.child("items"), item, &format!("an item of {path}"))?;
    }
    Ok(())
}
