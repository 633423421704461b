//! A reader is compatible if it accepts each document that is valid for the writer.
//!
//! So a new optional property is incompatible if the writer has an *open content model*, which allows additional
//! properties: an old document can have that property with any type.

use std::collections::BTreeMap;

use regex_lite::{Regex, RegexBuilder};
use serde_json::Value;
use shore_base::Collect;

use super::unevaluated::{Scope, has_unevaluated};
use super::{JsonSchema, Node, constraints};
use crate::comparison::{Budget, Findings, Incompatibility, MAX_QUOTED_LENGTH, TooComplex};

pub(crate) fn check_reading(
    reader: &JsonSchema,
    writer: &JsonSchema,
    budget: &mut Budget,
) -> Result<Vec<Incompatibility>, TooComplex> {
    Ok(Check { known: BTreeMap::new(), compatible: Vec::new(), budget }.compare(reader.root(), writer.root(), "#")?.0)
}

struct Check<'b> {
    /// The results for the targets of `$ref`s. A pair counts as compatible while it is being compared.
    known: BTreeMap<Pair, Findings>,
    /// The pairs that were found compatible, in that order.
    compatible: Vec<Pair>,
    budget: &'b mut Budget,
}

/// The addresses of a reader and a writer, and the type or the value to which the writer is narrowed.
type Pair = (*const Value, *const Value, Option<&'static str>, Option<*const Value>);
type Outcome = Result<Findings, TooComplex>;

impl Check<'_> {
    fn compare(&mut self, reader: Node<'_>, writer: Node<'_>, path: &str) -> Outcome {
        let has_ref = [reader, writer].iter().any(|node| node.value.get("$ref").is_some());
        // The subschemas beside an `unevaluated` keyword arrive with their `$ref`s resolved.
        let may_recur = has_ref || path == "#" || has_unevaluated(reader.value);
        let reader = reader.resolve_within(self.budget)?;
        let writer = writer.resolve_within(self.budget)?;
        self.budget.spend(1 + path.len() / 100)?;
        // Each finding and each nested comparison copies the path.
        let path = &path[..path.floor_char_boundary(MAX_QUOTED_LENGTH)];
        if reader.value.is_null() || reader.value == true || writer.value == false {
            return Ok(Findings::default());
        }
        let pair = (
            &raw const *reader.value,
            &raw const *writer.value,
            writer.only_type,
            writer.only_value.map(std::ptr::from_ref),
        );
        if may_recur {
            if let Some(known) = self.known.get(&pair) {
                return Ok(known.clone());
            }
            self.known.insert(pair, Findings::default());
        }
        self.budget.enter()?;
        let compatible_before = self.compatible.len();
        let mut found = self.compare_with_parts(reader, writer, path)?;
        found.merge(self.compare_combinations(reader, writer, path)?);
        self.budget.leave();
        if may_recur {
            self.known.insert(pair, found.clone());
            if found.is_empty() {
                self.compatible.push(pair);
            } else {
                // These results may rest on the assumption that this pair is compatible.
                for dependent in self.compatible.drain(compatible_before..) {
                    self.known.remove(&dependent);
                }
            }
        }
        Ok(found)
    }

    /// The reader's own keywords must follow from those of the writer, from one schema of its `allOf`, or from each of
    /// its alternatives.
    fn compare_with_parts(&mut self, reader: Node<'_>, writer: Node<'_>, path: &str) -> Outcome {
        let writer = writer.resolve_within(self.budget)?;
        let mut found = self.compare_keywords(reader, writer, path)?;
        if found.is_empty() {
            return Ok(found);
        }
        self.budget.enter()?;
        let single_parts = writer.list("allOf").into_iter().map(|part| vec![part]);
        let groups = single_parts.chain([writer.list("anyOf"), writer.list("oneOf")]);
        for group in groups.filter(|group| !group.is_empty()) {
            let mut reasons = Findings::default();
            for part in group {
                reasons.merge(self.compare_with_parts(reader, part, path)?);
            }
            // If only the parts have types, their reasons are more exact.
            let has_type_in_parts = writer.value["type"].is_null() && !reader.value["type"].is_null();
            if reasons.is_empty() || has_type_in_parts {
                found = reasons;
            }
            if found.is_empty() {
                break;
            }
        }
        self.budget.leave();
        Ok(found)
    }

    /// Compares the reader's `allOf`, `anyOf`, `oneOf` and `not`.
    fn compare_combinations(&mut self, reader: Node<'_>, writer: Node<'_>, path: &str) -> Outcome {
        let mut found = Findings::default();
        let mut sources = writer.list("allOf");
        sources.push(writer);
        for part in reader.list("allOf") {
            if self.find_reader(&[part], &sources, path)?.is_none() {
                found.merge(self.compare(part, writer, path)?);
            }
        }
        for keyword in ["anyOf", "oneOf"] {
            found.merge(self.compare_alternatives(reader, writer, keyword, path)?);
        }
        if let Some(excluded) = reader.value.get("not") {
            let was_excluded = writer.at(writer.value.get("not").unwrap_or(&Value::Bool(false)));
            if !self.compare(was_excluded, reader.at(excluded), path)?.is_empty() {
                found.add("NOT_TYPE_EXTENDED", path, "excludes more values with 'not' in the reader");
            }
        }
        Ok(found)
    }

    fn compare_alternatives(&mut self, reader: Node<'_>, writer: Node<'_>, keyword: &str, path: &str) -> Outcome {
        if reader.value.get(keyword).is_none() {
            return Ok(Findings::default());
        }
        let found = self.compare_cases(reader, writer, split_alternatives(writer, keyword), keyword, path)?;
        match writer.constants() {
            // Each value may match another alternative.
            Some(values) if !found.is_empty() => {
                let cases = values.iter().map(|value| Node { only_value: Some(value), ..writer }).collect();
                self.compare_cases(reader, writer, cases, keyword, path)
            }
            _ => Ok(found),
        }
    }

    /// Together, the cases allow all values of the writer. An alternative of the reader must accept each one.
    fn compare_cases(
        &mut self,
        reader: Node<'_>,
        writer: Node<'_>,
        cases: Vec<Node<'_>>,
        keyword: &str,
        path: &str,
    ) -> Outcome {
        let mut found = Findings::default();
        let alternatives = reader.list(keyword);
        // The order rarely changes, so each search begins after the last match, and wraps around.
        let repeated = alternatives.repeat(2);
        let mut start = 0;
        for written in cases {
            if let Some(index) = self.find_reader(&repeated[start..start + alternatives.len()], &[written], path)? {
                start = (start + index + 1) % alternatives.len();
                continue;
            }
            let is_nested = !std::ptr::eq(written.value, writer.value)
                && has_alternatives(written.resolve_within(self.budget)?.value);
            if is_nested && self.compare(reader, written, path)?.is_empty() {
                continue;
            }
            // One alternative may accept the whole writer, whose own keywords restrict its alternatives.
            if self.find_reader(&alternatives, &[writer], path)?.is_none() {
                let problem = format!("has values in the writer that nothing in the reader's {keyword} accepts");
                found.add("SUM_TYPE_NARROWED", path, &problem);
                found.merge(self.explain_alternative(&alternatives, written, path)?);
            }
            break;
        }
        Ok(found)
    }

    /// The index of the first reader that is compatible with one of the writers.
    fn find_reader(
        &mut self,
        readers: &[Node<'_>],
        writers: &[Node<'_>],
        path: &str,
    ) -> Result<Option<usize>, TooComplex> {
        for (index, &reader) in readers.iter().enumerate() {
            for &writer in writers {
                if self.compare(reader, writer, path)?.is_empty() {
                    return Ok(Some(index));
                }
            }
        }
        Ok(None)
    }

    /// If only one alternative has the writer's types, its reasons name the property to change.
    fn explain_alternative(&mut self, alternatives: &[Node<'_>], writer: Node<'_>, path: &str) -> Outcome {
        let mut types = |node: Node<'_>| {
            let node = node.resolve_within(self.budget)?;
            self.budget.spend(constraints::cost(node.value)).map(|()| node.types())
        };
        let written_types = types(writer)?;
        let mut similar = Vec::new();
        for reader in alternatives {
            if types(*reader)? == written_types {
                similar.push(reader);
            }
        }
        match similar[..] {
            [&reader] => self.compare(reader, writer, path),
            _ => Ok(Findings::default()),
        }
    }

    fn compare_keywords(&mut self, reader: Node<'_>, writer: Node<'_>, path: &str) -> Outcome {
        self.budget.spend(1 + constraints::cost(reader.value) + constraints::cost(writer.value))?;
        let mut found = constraints::compare(reader, writer, path);
        if reader.value == false {
            found.add("VALUE_FORBIDDEN", path, "is allowed only in the writer");
        }
        // An unchanged keyword can refer to a changed schema.
        for keyword in constraints::OPAQUE {
            if reader.value[keyword].is_object() && reader.value[keyword] == writer.value[keyword] {
                let [read, written] = [reader, writer].map(|node| node.child(keyword));
                let path = format!("{path}/{keyword}");
                found.merge(self.compare(read, written, &path)?);
                let has_upper_bound = keyword == "contains" && reader.value.get("maxContains").is_some();
                if keyword == "if" || has_upper_bound {
                    found.merge(self.compare(written, read, &path)?);
                }
            }
        }
        let scope = Scope::of(writer, self.budget)?;
        if has_unevaluated(reader.value) && found.is_empty() {
            found = self.compare_subschemas(reader, &scope, path)?;
        }
        let is_shared = |name| reader.types().contains(&name) && writer.types().contains(&name);
        if is_shared("object") {
            found.merge(self.compare_properties(reader, &scope, path)?);
            found.merge(self.compare_other_properties(reader, &scope, path)?);
            found.merge(self.compare_requirements(reader, writer, path)?);
        }
        if is_shared("array") {
            found.merge(self.compare_items(reader, &scope, path)?);
        }
        Ok(found)
    }

    /// The reader's subschemas must evaluate the same members as the writer's. Equal texts can have changed `$ref`s.
    fn compare_subschemas(&mut self, reader: Node<'_>, writer: &Scope<'_>, path: &str) -> Outcome {
        let mut found = Findings::default();
        let subschemas = Scope::of(reader, self.budget)?.subschemas;
        if subschemas.iter().map(|read| read.value).ne(writer.subschemas.iter().map(|written| written.value)) {
            found.add("KEYWORD_CHANGED", path, "refers to a changed schema beside an 'unevaluated' keyword");
            return Ok(found);
        }
        for (read, written) in subschemas.into_iter().zip(&writer.subschemas) {
            found.merge(self.compare(read, *written, path)?);
        }
        Ok(found)
    }

    fn compare_properties(&mut self, reader: Node<'_>, scope: &Scope<'_>, path: &str) -> Outcome {
        let writer = scope.node;
        let mut found = Findings::default();
        let properties = reader.entries("properties").chain(writer.entries("properties"));
        for name in properties.map(|(name, _)| name).collect_set() {
            let path = format!("{path}/properties/{name}");
            self.budget.spend(scope.subschemas.len() * (1 + name.len() / 32))?;
            let all_written = self.find_property(writer, name, scope.certain_for_property(Some(name)))?;
            let written = all_written[0];
            for read in self.find_property(reader, name, reader.other_properties())? {
                let reasons = self.compare(read, written, &path)?;
                if reasons.is_empty() || self.find_reader(&[read], &all_written[1..], &path)?.is_some() {
                    continue;
                }
                let is_new = writer.value["properties"].get(name).is_none();
                if read.value == false {
                    let problem = "is allowed in the writer, but forbidden in the reader";
                    found.add("PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL", &path, problem);
                } else if is_new && !written.value.is_object() {
                    let problem =
                        "is only in the reader, but can have any value in the writer, which allows other properties";
                    found.add("PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL", &path, problem);
                } else {
                    found.merge(reasons);
                }
            }
        }
        Ok(found)
    }

    /// The schemas that apply to the property with this name, or else `fallback`.
    fn find_property<'a>(
        &mut self,
        object: Node<'a>,
        name: &str,
        fallback: Node<'a>,
    ) -> Result<Vec<Node<'a>>, TooComplex> {
        let mut schemas = Vec::from_iter(object.value["properties"].get(name).map(|declared| object.at(declared)));
        for (pattern, schema) in object.entries("patternProperties") {
            // A repeat count can expand a short pattern to the size limit.
            let states = if pattern.contains('{') { 200 } else { 0 } + pattern.len();
            self.budget.spend(100 + 10 * (name.len() + states))?;
            if compile(pattern).ok_or(TooComplex)?.is_match(name) {
                schemas.push(schema);
            }
        }
        Ok(if schemas.is_empty() { vec![fallback] } else { schemas })
    }

    /// Compares the schemas for properties that neither object lists.
    fn compare_other_properties(&mut self, reader: Node<'_>, scope: &Scope<'_>, path: &str) -> Outcome {
        let writer = scope.node;
        let read = reader.other_properties();
        let certain = scope.certain_for_property(None);
        // If the reader has `unevaluatedProperties` instead, both schemas exempt the same properties.
        let written =
            if reader.value.get("additionalProperties").is_some() { certain } else { writer.other_properties() };
        let mut found = Findings::default();
        if read.value == false && written.value != false {
            found.add("ADDITIONAL_PROPERTIES_REMOVED", path, "allows additional properties only in the writer");
        } else {
            found = self.compare(read, written, &format!("{path}/additionalProperties"))?;
        }
        // Different patterns are assumed not to overlap, so each is compared on its own.
        let patterns = reader.entries("patternProperties").chain(writer.entries("patternProperties"));
        for pattern in patterns.map(|(pattern, _)| pattern).collect_set() {
            let read = reader.value["patternProperties"].get(pattern).map_or(read, |value| reader.at(value));
            let written = writer.value["patternProperties"].get(pattern).map_or(certain, |value| writer.at(value));
            found.merge(self.compare(read, written, &format!("{path}/patternProperties/{pattern}"))?);
        }
        Ok(found)
    }

    fn compare_requirements(&mut self, reader: Node<'_>, writer: Node<'_>, path: &str) -> Outcome {
        let mut found = Findings::default();
        for name in constraints::added_names(&reader.value["required"], &writer.value["required"]) {
            if reader.value["properties"][name].get("default").is_none() {
                let path = format!("{path}/properties/{name}");
                found.add("REQUIRED_ATTRIBUTE_ADDED", &path, "is required only in the reader, and has no default");
            }
        }
        for keyword in ["dependencies", "dependentRequired", "dependentSchemas"] {
            for (name, read) in reader.entries(keyword) {
                let path = format!("{path}/{keyword}/{name:.100}");
                let written = writer.child(keyword).child(name);
                if !read.value.is_array() {
                    found.merge(self.compare(read, written, &path)?);
                } else if let Some(added) = constraints::added_names(read.value, written.value).next() {
                    found.add("DEPENDENCY_ARRAY_EXTENDED", &path, &format!("requires {added} only in the reader"));
                }
            }
        }
        Ok(found)
    }

    fn compare_items(&mut self, reader: Node<'_>, scope: &Scope<'_>, path: &str) -> Outcome {
        let writer = scope.node;
        let [read_prefix, written_prefix] = [reader, writer].map(|array| array.list(array.item_keywords().0));
        let read_rest = reader.other_items();
        let certain = scope.certain_for_items();
        // If the reader has `unevaluatedItems` instead, both schemas exempt the same items.
        let written_rest =
            if reader.value.get(reader.item_keywords().1).is_some() { certain } else { writer.other_items() };
        let mut found = self.compare(read_rest, written_rest, &format!("{path}/items"))?;
        for index in 0..read_prefix.len().max(written_prefix.len()) {
            let read = *read_prefix.get(index).unwrap_or(&read_rest);
            let written = *written_prefix.get(index).unwrap_or(&certain);
            found.merge(self.compare(read, written, &format!("{path}/items/{index}"))?);
        }
        Ok(found)
    }
}

/// Schemas that together allow all values of this one.
fn split_alternatives<'a>(node: Node<'a>, preferred_keyword: &str) -> Vec<Node<'a>> {
    let mut lists = [preferred_keyword, "anyOf", "oneOf"].into_iter().map(|keyword| node.list(keyword));
    let by_type = || node.types().into_iter().map(|name| Node { only_type: Some(name), ..node }).collect();
    lists.find(|list| !list.is_empty()).unwrap_or_else(by_type)
}

fn has_alternatives(value: &Value) -> bool {
    ["anyOf", "oneOf", "enum", "type"].iter().any(|keyword| value[keyword].is_array())
}

fn compile(pattern: &str) -> Option<Regex> {
    RegexBuilder::new(pattern).size_limit(50_000).build().ok()
}
