//! `unevaluatedProperties` and `unevaluatedItems` apply only to properties and items that no subschema has evaluated.

use std::collections::BTreeSet;

use serde_json::Value;

use super::{Node, constraints};
use crate::comparison::{Budget, TooComplex};

/// The keywords that evaluate properties without naming them.
const PROPERTY_WILDCARDS: [&str; 3] = ["patternProperties", "additionalProperties", "unevaluatedProperties"];
const ITEM_KEYWORDS: [&str; 4] = ["items", "prefixItems", "contains", "unevaluatedItems"];

/// A schema, and the subschemas that apply to the same value, such as those of `allOf`.
pub(super) struct Scope<'a> {
    pub node: Node<'a>,
    /// Collected recursively. Empty unless the schema has an `unevaluated` keyword.
    pub subschemas: Vec<Node<'a>>,
}

impl<'a> Scope<'a> {
    pub fn of(node: Node<'a>, budget: &mut Budget) -> Result<Self, TooComplex> {
        let mut pending = if has_unevaluated(node.value) { direct_subschemas(node) } else { Vec::new() };
        let mut visited = BTreeSet::new();
        let mut subschemas = Vec::new();
        while let Some(next) = pending.pop() {
            let next = next.resolve_within(budget)?;
            budget.spend(10 + constraints::size(next.value))?;
            if visited.insert(&raw const *next.value) {
                subschemas.push(next);
                pending.extend(direct_subschemas(next));
            }
        }
        Ok(Self { node, subschemas })
    }

    /// A schema that is certain to apply to an undeclared property, or to every undeclared property if `name` is `None`.
    pub fn certain_for_property(&self, name: Option<&str>) -> Node<'a> {
        let may_evaluate = |schema: &Node<'_>| {
            let properties = &schema.value["properties"];
            let is_declared = !name.map_or(properties, |name| &properties[name]).is_null();
            is_declared || has_any(schema.value, &PROPERTY_WILDCARDS)
        };
        if self.subschemas.iter().any(may_evaluate) {
            self.node.child("additionalProperties")
        } else {
            self.node.other_properties()
        }
    }

    /// A schema that is certain to apply to the items after `prefixItems`.
    pub fn certain_for_items(&self) -> Node<'a> {
        let (_, rest) = self.node.item_keywords();
        let has_evaluating_subschema = self.subschemas.iter().any(|schema| has_any(schema.value, &ITEM_KEYWORDS));
        if has_evaluating_subschema || self.node.value.get("contains").is_some() {
            self.node.child(rest)
        } else {
            self.node.other_items()
        }
    }
}

pub(super) fn has_unevaluated(schema: &Value) -> bool {
    has_any(schema, &["unevaluatedProperties", "unevaluatedItems"])
}

fn has_any(schema: &Value, keywords: &[&str]) -> bool {
    keywords.iter().any(|keyword| schema.get(keyword).is_some())
}

fn direct_subschemas(node: Node<'_>) -> Vec<Node<'_>> {
    let listed = ["allOf", "anyOf", "oneOf"].into_iter().flat_map(|keyword| node.list(keyword));
    let conditional = ["if", "then", "else"].map(|keyword| node.child(keyword));
    let dependent = node.entries("dependentSchemas").map(|(_, schema)| schema);
    listed.chain(conditional).chain(dependent).filter(|schema| !schema.value.is_null()).collect()
}
