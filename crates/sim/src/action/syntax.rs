//! The text form of an action is one line: a verb and its fields, as in `set-rate actor=shop rate=2.5`.
//!
//! Parsing is strict. An unknown verb, an unknown or missing field and a bad value are errors that name the problem and
//! what would be right.

use core::fmt;
use std::collections::BTreeMap;

use super::values::Field;

/// An error in the text of an action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParseActionError {
    /// The position of the error, in characters. The first one is 1.
    pub column: usize,
    pub message: String,
}

impl fmt::Display for ParseActionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for ParseActionError {}

/// The column at which `rest`, the end of `line`, begins.
pub(crate) fn column_of(rest: &str, line: &str) -> usize {
    line[..line.len() - rest.len()].chars().count() + 1
}

/// The fields of a line that is being read. Each is taken once; a field that is left over is an error.
pub(crate) struct Fields<'a> {
    verb: &'a str,
    verb_column: usize,
    /// The text of each field, and the column where the field begins.
    fields: BTreeMap<String, (usize, String)>,
    /// The names of the fields that the action has.
    known: Vec<&'static str>,
}

impl<'a> Fields<'a> {
    pub fn parse(line: &'a str) -> Result<Self, ParseActionError> {
        let start = line.trim_start();
        let (verb, mut rest) = start.split_at(start.find(char::is_whitespace).unwrap_or(start.len()));
        let mut fields = BTreeMap::new();
        loop {
            rest = rest.trim_start();
            if rest.is_empty() {
                return Ok(Self { verb, verb_column: column_of(start, line), fields, known: Vec::new() });
            }
            let fail = |message| ParseActionError { column: column_of(rest, line), message };
            let (name, value, after) = take_field(rest).map_err(fail)?;
            if fields.contains_key(&name) {
                return Err(fail(format!("{name} is given twice")));
            }
            fields.insert(name, (column_of(rest, line), value));
            rest = after;
        }
    }

    pub fn verb(&self) -> &'a str {
        self.verb
    }

    /// Returns an error about the line as a whole.
    pub fn error(&self, message: String) -> ParseActionError {
        ParseActionError { column: self.verb_column, message }
    }

    /// Returns `None` if the line does not have the field.
    pub fn get<T: Field>(&mut self, name: &'static str) -> Result<Option<T>, ParseActionError> {
        T::read(self, name)
    }

    pub fn need<T: Field>(&mut self, name: &'static str) -> Result<T, ParseActionError> {
        self.get(name)?.ok_or_else(|| self.error(format!("{} needs {name}=", self.verb)))
    }

    /// Overwrites `value` if the line has the field.
    pub fn set<T: Field>(&mut self, name: &'static str, value: &mut T) -> Result<(), ParseActionError> {
        if let Some(given) = self.get(name)? {
            *value = given;
        }
        Ok(())
    }

    /// Fails if a field was not taken.
    pub fn finish(self) -> Result<(), ParseActionError> {
        let Some((name, (column, _))) = self.fields.into_iter().min_by_key(|(_, (column, _))| *column) else {
            return Ok(());
        };
        let known = if self.known.is_empty() { "no fields".to_owned() } else { self.known.join(", ") };
        Err(ParseActionError { column, message: format!("{} has no {name}=: it takes {known}", self.verb) })
    }

    /// Takes a field and parses its text.
    pub fn take<T>(
        &mut self,
        name: &'static str,
        parse: impl FnOnce(&str) -> Result<T, String>,
    ) -> Result<Option<T>, ParseActionError> {
        self.known.push(name);
        let Some((column, text)) = self.fields.remove(name) else { return Ok(None) };
        match parse(&text) {
            Ok(value) => Ok(Some(value)),
            Err(why) => Err(ParseActionError { column, message: format!("{name}={text}: {why}") }),
        }
    }

    /// Takes all fields whose name begins with `name` and a dot. Returns them by the rest of their name.
    pub fn take_entries(&mut self, name: &'static str) -> BTreeMap<String, String> {
        self.known.push(name);
        let key = |field: &str| Some(field.strip_prefix(name)?.strip_prefix('.')?.to_owned());
        let taken = self.fields.extract_if(.., |field, _| key(field).is_some());
        taken.filter_map(|(field, (_, text))| Some((key(&field)?, text))).collect()
    }
}

/// Parses the first field. Returns its name, its text and what follows.
fn take_field(text: &str) -> Result<(String, String, &str), String> {
    let (name, after) = take_text(text, |letter| letter == '=' || letter.is_whitespace())?;
    let Some(after) = after.strip_prefix('=') else {
        return Err(format!("\"{name}\" is not name=value"));
    };
    if after.is_empty() || after.starts_with(char::is_whitespace) {
        return Err(format!("{name}= has no value: write {name}=\"\" for an empty text"));
    }
    let (value, after) = take_text(after, char::is_whitespace)?;
    if !after.is_empty() && !after.starts_with(char::is_whitespace) {
        return Err(format!("a space must follow the closing quote, not \"{after}\""));
    }
    Ok((name, value, after))
}

/// Parses a leading string: in double quotes, or up to the first character for which `ends` is true.
fn take_text(text: &str, ends: fn(char) -> bool) -> Result<(String, &str), String> {
    let Some(quoted) = text.strip_prefix('"') else {
        let (taken, rest) = text.split_at(text.find(ends).unwrap_or(text.len()));
        return Ok((taken.to_owned(), rest));
    };
    let mut taken = String::new();
    let mut letters = quoted.chars();
    while let Some(letter) = letters.next() {
        match letter {
            '"' => return Ok((taken, letters.as_str())),
            '\\' => match letters.next() {
                Some('n') => taken.push('\n'),
                Some('r') => taken.push('\r'),
                Some(letter @ ('"' | '\\')) => taken.push(letter),
                _ => return Err("a backslash in quotes must be followed by \", \\, n or r".into()),
            },
            letter => taken.push(letter),
        }
    }
    Err("a quote is not closed".into())
}

/// A line that is being written.
pub(crate) struct Line(String);

impl Line {
    pub fn new(verb: &str) -> Self {
        Self(verb.to_owned())
    }

    pub fn field(mut self, name: &str, value: &impl Field) -> Self {
        value.write(name, &mut self);
        self
    }

    pub fn finish(self) -> String {
        self.0
    }

    pub fn push(&mut self, name: &str, value: &str) {
        self.0.push(' ');
        self.push_text(name, name.contains('='));
        self.0.push('=');
        self.push_text(value, value.is_empty());
    }

    /// Adds a text, in double quotes if it contains characters that would end it.
    fn push_text(&mut self, text: &str, must_quote: bool) {
        let is_special = |letter: char| letter.is_whitespace() || letter.is_control() || letter == '"';
        if !must_quote && !text.contains(is_special) {
            return self.0.push_str(text);
        }
        self.0.push('"');
        for letter in text.chars() {
            match letter {
                '"' | '\\' => self.0.extend(['\\', letter]),
                '\n' => self.0.push_str("\\n"),
                '\r' => self.0.push_str("\\r"),
                letter => self.0.push(letter),
            }
        }
        self.0.push('"');
    }
}
