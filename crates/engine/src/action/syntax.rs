//! The text form of an action is one line: a verb and its fields, as in `set-rate actor=shop rate=2.5`.
//!
//! Parsing is strict. An unknown verb, an unknown or missing field and a bad value are errors that name the problem and
//! the expected input.

use core::fmt;
use core::ops::Range;
use std::collections::BTreeMap;

use shore_base::Collect;
use shore_wire::frame::MAX_STRING_BYTES;
use shore_wire::security::SECRET_NAMES;

use super::ActionError;
use super::values::{Field, ValueError};

/// An error in the text of an action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParseActionError {
    /// The position of the error, in characters. The first one is 1.
    pub column: usize,
    /// The problem, without its position.
    pub message: String,
}

impl fmt::Display for ParseActionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for ParseActionError {}

/// The column at which the suffix `rest` begins in `line`.
pub fn column_of(rest: &str, line: &str) -> usize {
    line[..line.len() - rest.len()].chars().count() + 1
}

/// The fields of a line that is being parsed. Reading a field consumes it; a leftover field is an error.
pub struct Fields<'a> {
    verb: &'a str,
    verb_column: usize,
    /// The text of each field, and the column where the field begins.
    fields: BTreeMap<String, (usize, String)>,
    /// The fields that the action accepts, for error messages and for the reference.
    pub accepted: Vec<FieldInfo>,
}

impl<'a> Fields<'a> {
    pub fn parse(line: &'a str) -> Result<Self, ParseActionError> {
        let start = line.trim_start();
        let (verb, mut rest) = start.split_at(start.find(char::is_whitespace).unwrap_or(start.len()));
        let mut fields = BTreeMap::new();
        loop {
            rest = rest.trim_start();
            if rest.is_empty() {
                return Ok(Self { verb, verb_column: column_of(start, line), fields, accepted: Vec::new() });
            }
            let fail = |message| ParseActionError { column: column_of(rest, line), message };
            let (name, value, remainder) = take_field(rest).map_err(fail)?;
            if fields.contains_key(&name) {
                return Err(fail(format!("{name} is given twice")));
            }
            fields.insert(name, (column_of(rest, line), value));
            rest = remainder;
        }
    }

    pub fn verb(&self) -> &'a str {
        self.verb
    }

    pub fn into_values(self) -> BTreeMap<String, String> {
        self.fields.into_iter().map(|(name, (_, value))| (name, value)).collect_map()
    }

    /// Sets the text of a field, or removes the field.
    pub fn replace(&mut self, name: &str, value: Option<&str>) {
        self.fields.remove(name);
        self.fields.extend(value.map(|value| (name.to_owned(), (self.verb_column, value.to_owned()))));
    }

    /// Returns an error about the line as a whole.
    pub fn error(&self, message: String) -> ParseActionError {
        ParseActionError { column: self.verb_column, message }
    }

    /// Unlike reading a field, this does not add it to the reference.
    pub fn contains(&self, name: &str) -> bool {
        self.fields.contains_key(name)
    }

    /// Returns `None` if the line does not have the field.
    pub fn get<T: Field>(&mut self, name: &'static str) -> Result<Option<T>, ParseActionError> {
        T::read(self, name)
    }

    pub fn require<T: Field>(&mut self, name: &'static str) -> Result<T, ParseActionError> {
        let value = self.get(name)?;
        if let Some(field) = self.accepted.iter_mut().rfind(|field| field.name == name) {
            field.is_required = field.kind != "map";
        }
        value.ok_or_else(|| self.error(format!("{} needs {name}=", self.verb)))
    }

    /// Overwrites `value` if the line has the field.
    pub fn set<T: Field>(&mut self, name: &'static str, value: &mut T) -> Result<(), ParseActionError> {
        if let Some(parsed) = self.get(name)? {
            *value = parsed;
        }
        Ok(())
    }

    /// Fails if the line has an unknown field.
    pub fn finish(self) -> Result<(), ParseActionError> {
        let Some((name, (column, _))) = self.fields.into_iter().min_by_key(|(_, (column, _))| *column) else {
            return Ok(());
        };
        let names: Vec<&str> = self.accepted.iter().map(|field| field.name).collect();
        let accepted_names = if names.is_empty() { "no fields".to_owned() } else { names.join(", ") };
        Err(ParseActionError { column, message: format!("{} has no {name}=: it takes {accepted_names}", self.verb) })
    }

    /// Removes a field and parses its value.
    pub fn take<T>(
        &mut self,
        field: FieldInfo,
        parse: impl FnOnce(&str) -> Result<T, ValueError>,
    ) -> Result<Option<T>, ParseActionError> {
        let name = field.name;
        self.accepted.push(field);
        let Some((column, text)) = self.fields.remove(name) else { return Ok(None) };
        match parse(&text) {
            Ok(value) => Ok(Some(value)),
            Err(reason) => Err(ParseActionError { column, message: format!("{name}={text}: {reason}") }),
        }
    }

    /// Removes all fields named `name.KEY`, and returns their values by key.
    pub fn take_entries(&mut self, name: &'static str) -> BTreeMap<String, String> {
        self.accepted.push(FieldInfo::new(name, "map"));
        let key = |field: &str| Some(field.strip_prefix(name)?.strip_prefix('.')?.to_owned());
        let taken = self.fields.extract_if(.., |field, _| key(field).is_some());
        taken.filter_map(|(field, (_, text))| Some((key(&field)?, text))).collect_map()
    }
}

/// A `name=value` field of an action.
pub struct FieldInfo {
    pub name: &'static str,
    /// The type of its value, such as `text`, `number` or `duration`.
    pub kind: &'static str,
    pub is_list: bool,
    pub is_required: bool,
}

impl FieldInfo {
    pub(super) fn new(name: &'static str, kind: &'static str) -> Self {
        Self { name, kind, is_list: false, is_required: false }
    }
}

/// Parses the first field. Returns its name, its value and the remaining input.
fn take_field(text: &str) -> Result<(String, String, &str), String> {
    let (name, remainder) = take_string(text, |ch| ch == '=' || ch.is_whitespace())?;
    let Some(remainder) = remainder.strip_prefix('=') else {
        return Err(format!("\"{name}\" is not name=value"));
    };
    if remainder.is_empty() || remainder.starts_with(char::is_whitespace) {
        return Err(format!("{name}= has no value: write {name}=\"\" for an empty string"));
    }
    let (value, remainder) = take_string(remainder, char::is_whitespace)?;
    if !remainder.is_empty() && !remainder.starts_with(char::is_whitespace) {
        return Err(format!("a space must follow the closing quote, not \"{remainder}\""));
    }
    Ok((name, value, remainder))
}

/// Parses a leading string: in double quotes, or up to the first character for which `is_delimiter` is true.
fn take_string(text: &str, is_delimiter: fn(char) -> bool) -> Result<(String, &str), String> {
    let Some(quoted) = text.strip_prefix('"') else {
        let (taken, rest) = text.split_at(text.find(is_delimiter).unwrap_or(text.len()));
        return Ok((taken.to_owned(), rest));
    };
    let mut taken = String::new();
    let mut chars = quoted.chars();
    while let Some(ch) = chars.next() {
        match ch {
            '"' => return Ok((taken, chars.as_str())),
            '\\' => match chars.next() {
                Some('n') => taken.push('\n'),
                Some('r') => taken.push('\r'),
                Some(ch @ ('"' | '\\')) => taken.push(ch),
                _ => return Err("a backslash in quotes must be followed by \", \\, n or r".into()),
            },
            ch => taken.push(ch),
        }
    }
    Err("a quote is not closed".into())
}

/// A line that is being written.
#[derive(Default)]
pub struct Line {
    text: String,
    /// The error for the first string that is too long.
    length_error: Option<ActionError>,
    /// Where the values of passwords and keys are in the text.
    secrets: Vec<Range<usize>>,
    /// [`Self::field`] skips the fields with these names.
    pub omitted: Vec<&'static str>,
}

/// Far below the protocol's limit, because names become parts of other strings, such as member ids.
const MAX_NAME_BYTES: usize = 1_000;

impl Line {
    pub fn new(verb: &str) -> Self {
        Self { text: verb.to_owned(), ..Self::default() }
    }

    pub fn field(mut self, name: &str, value: &impl Field) -> Self {
        if !self.omitted.contains(&name) {
            value.write(name, &mut self);
        }
        self
    }

    pub fn finish(self) -> String {
        self.text
    }

    /// The text for a log or an error.
    pub fn finish_without_password(mut self) -> String {
        for secret in self.secrets.into_iter().rev() {
            self.text.replace_range(secret, "[hidden]");
        }
        self.text
    }

    /// Fails if a string of the line is too long for a request.
    pub fn check_lengths(self) -> Result<(), ActionError> {
        self.length_error.map_or(Ok(()), Err)
    }

    /// Appends a field with one value, or with the items of a list.
    pub fn push(&mut self, name: &str, items: &[String]) {
        let longest = items.iter().map(String::len).max().unwrap_or(0);
        match name.split_once('.') {
            // The contents of records, terminals, topologies, schemas and SQL have their own limits.
            Some(("header", _)) => {}
            None if ["key", "value", "line", "source", "schema", "text"].contains(&name) => {}
            Some((_, key)) => {
                self.limit_length("the name of a config", key.len(), MAX_NAME_BYTES);
                self.limit_length(name, longest, MAX_STRING_BYTES);
            }
            None => self.limit_length(name, longest, MAX_NAME_BYTES),
        }
        let value = items.join(",");
        self.text.push(' ');
        self.push_string(name, name.contains('='));
        self.text.push('=');
        let start = self.text.len();
        self.push_string(&value, value.is_empty());
        if SECRET_NAMES.iter().any(|secret| name.ends_with(secret)) {
            self.secrets.push(start..self.text.len());
        }
    }

    fn limit_length(&mut self, what: &str, bytes: usize, limit: usize) {
        if bytes > limit && self.length_error.is_none() {
            self.length_error = Some(format!("{what} has {bytes} bytes; shorten it to at most {limit}").into());
        }
    }

    /// Appends a string, quoted if it contains whitespace, control characters or quotes.
    fn push_string(&mut self, text: &str, must_quote: bool) {
        let is_special = |ch: char| ch.is_whitespace() || ch.is_control() || ch == '"';
        if !must_quote && !text.contains(is_special) {
            return self.text.push_str(text);
        }
        self.text.push('"');
        for ch in text.chars() {
            match ch {
                '"' | '\\' => self.text.extend(['\\', ch]),
                '\n' => self.text.push_str("\\n"),
                '\r' => self.text.push_str("\\r"),
                ch => self.text.push(ch),
            }
        }
        self.text.push('"');
    }
}
