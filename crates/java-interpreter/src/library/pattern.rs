//! Regular expressions.

use std::rc::Rc;

use regex_lite::{Captures, Regex, RegexBuilder};

use crate::value::check_size;
use crate::{CollectionKind, Exception, Machine, Result, Value};

pub struct Pattern {
    pub(crate) source: Rc<str>,
    anywhere: Regex,
    whole: Regex,
    /// The cost of searching one byte.
    byte_cost: u64,
    /// An alternative can read to the end of the text and fail, in each search.
    can_read_ahead: bool,
}

const MAX_SOURCE_BYTES: usize = 500;
const COMPILE_COST: u64 = 50_000;

impl Pattern {
    pub(crate) fn compile(source: &str) -> Result<Rc<Self>> {
        let invalid = |problem: &dyn std::fmt::Display| {
            let advice = "use classes such as [a-z] and \\w, groups, |, and the quantifiers ?, *, + and {n,m}";
            Exception::new("java.util.regex.PatternSyntaxException", format!("{problem}; {advice}"))
        };
        // The library's own size limit depends on the size of a pointer.
        let states = repetitions(source).saturating_mul(source.len() as u64);
        if source.len() > MAX_SOURCE_BYTES || states > 5_000 {
            return Err(invalid(&"the regular expression is too large"));
        }
        let build = |source: &str| RegexBuilder::new(source).crlf(true).build().map_err(|error| invalid(&error));
        Ok(Rc::new(Self {
            source: source.into(),
            anywhere: build(source)?,
            whole: build(&format!(r"\A(?:{source})\z"))?,
            byte_cost: 10 + states,
            can_read_ahead: source.contains(['|', '(']),
        }))
    }

    pub(super) fn of(machine: &mut Machine, value: &Value) -> Result<Rc<Self>> {
        if let Value::Pattern(compiled) = value {
            return Ok(compiled.clone());
        }
        let pattern = Self::compile(value.text()?)?;
        machine.charge(COMPILE_COST + 200 * pattern.byte_cost)?;
        Ok(pattern)
    }

    pub(super) fn matches(&self, machine: &mut Machine, text: &str) -> Result<bool> {
        machine.charge(self.search_cost(text))?;
        Ok(self.whole.is_match(text))
    }

    pub(super) fn split(&self, machine: &mut Machine, text: &str, limit: Option<&Value>) -> Result<Value> {
        let limit = limit.map_or(Ok(0), Value::int)?;
        let mut parts = Vec::new();
        let mut start = 0;
        self.for_each_match(machine, text, |found| {
            let has_room = limit <= 0 || parts.len() + 1 < limit as usize;
            if found.end() > 0 && has_room {
                parts.push(&text[start..found.start()]);
                start = found.end();
            }
            check_size(parts.len() as u64 * Value::NULL.weight())
        })?;
        parts.push(&text[start..]);
        while limit == 0 && start > 0 && parts.last() == Some(&"") {
            parts.pop();
        }
        Value::collection(CollectionKind::Array, parts.into_iter().map(Value::from).collect())
    }

    pub(super) fn replace_all(&self, machine: &mut Machine, text: &str, replacement: &str) -> Result<Value> {
        let mut result = String::new();
        let mut start = 0;
        let mut expanded = 0;
        self.for_each_match(machine, text, |found| {
            result.push_str(&text[start..found.start()]);
            start = found.end();
            expanded += replacement.len() as u64;
            check_size(expanded)?;
            let groups = self.anywhere.captures_at(text, found.start());
            groups.map_or(Ok(()), |groups| expand(replacement, &groups, &mut result))
        })?;
        machine.charge(expanded)?;
        result.push_str(&text[start..]);
        Ok(result.into())
    }

    /// Unlike the library's iterator, Java also finds an empty match right after another match.
    fn for_each_match(
        &self,
        machine: &mut Machine,
        text: &str,
        mut visit: impl FnMut(regex_lite::Match<'_>) -> Result<()>,
    ) -> Result<()> {
        machine.charge(self.search_cost(text))?;
        let mut from = 0;
        while let Some(found) = self.anywhere.find_at(text, from) {
            visit(found)?;
            from = found.end();
            if found.is_empty() {
                let Some(next) = text[from..].chars().next() else { break };
                from += next.len_utf8();
            }
            if self.can_read_ahead {
                machine.charge(self.search_cost(&text[from..]))?;
            }
        }
        Ok(())
    }

    fn search_cost(&self, text: &str) -> u64 {
        self.byte_cost * (text.len() as u64 + 1)
    }
}

/// An upper bound of how often counted quantifiers, such as `{3}`, repeat a part of the expression.
fn repetitions(source: &str) -> u64 {
    let mut nested = 1_u64;
    let mut largest = 1;
    for (offset, _) in source.match_indices('{') {
        let bounds = source[offset + 1..].split('}').next().unwrap_or_default();
        let count = bounds.split(',').filter_map(|bound| bound.trim().parse().ok()).fold(1, u64::max);
        if source[..offset].trim_end().ends_with([')', '}', '?', '*', '+']) {
            nested = nested.saturating_mul(count);
        } else {
            largest = largest.max(count);
        }
    }
    nested.saturating_mul(largest)
}

/// Appends a replacement, in which `$1` is a group and a backslash escapes.
fn expand(replacement: &str, groups: &Captures<'_>, result: &mut String) -> Result<()> {
    let mut characters = replacement.chars();
    while let Some(character) = characters.next() {
        match character {
            '\\' => result.push(
                characters.next().ok_or_else(|| Exception::illegal_argument("character to be escaped is missing"))?,
            ),
            '$' => {
                let digit = characters.next().and_then(|digit| digit.to_digit(10));
                let group = digit.ok_or_else(|| Exception::illegal_argument("Illegal group reference"))? as usize;
                if group >= groups.len() {
                    return Err(Exception::new("java.lang.IndexOutOfBoundsException", format!("No group {group}")));
                }
                result.push_str(groups.get(group).map_or("", |group| group.as_str()));
            }
            _ => result.push(character),
        }
        check_size(result.len() as u64)?;
    }
    Ok(())
}
