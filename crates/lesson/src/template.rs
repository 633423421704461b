//! Text with figures from the run: `lost {lost(orders)} records`.

use crate::goal::{ClusterState, FACTS, Query, SyntaxError, parse_query};
use crate::syntax::{Directive, LessonError};

#[derive(Clone, Debug, Default)]
pub(crate) struct Template {
    /// Each figure with the text in front of it.
    parts: Vec<(String, Query)>,
    end: String,
}

impl Template {
    /// Braces are ordinary text, unless they begin a figure: see [`starts_with_figure`].
    pub fn parse(text: &str) -> Result<Self, SyntaxError> {
        let mut parts = Vec::new();
        let mut done = 0;
        for (open, _) in text.match_indices('{') {
            let rest = &text[open + 1..];
            if open < done || !starts_with_figure(rest) {
                continue;
            }
            let column = text[..=open].chars().count();
            let length = rest.find('}').ok_or((column, "this figure needs a closing \"}\"".to_owned()))?;
            let query = parse_query(&rest[..length]).map_err(|(within, message)| (column + within, message))?;
            parts.push((text[done..open].to_owned(), query));
            done = open + length + 2;
        }
        Ok(Self { parts, end: text[done..].to_owned() })
    }

    /// Parses the value of a directive.
    pub fn read(directive: &Directive) -> Result<Self, LessonError> {
        Self::parse(directive.value).map_err(|error| directive.error_at(error))
    }

    pub fn append_line(&mut self, mut line: Self) {
        let before = std::mem::take(&mut self.end) + "\n";
        line.parts.first_mut().map_or(&mut line.end, |(text, _)| text).insert_str(0, &before);
        self.parts.append(&mut line.parts);
        self.end = line.end;
    }

    /// The text before the first figure.
    pub fn prefix(&self) -> &str {
        self.parts.first().map_or(&self.end, |(text, _)| text)
    }

    pub fn fill(&self, cluster: &ClusterState) -> String {
        let mut filled = String::new();
        let mut value = String::new();
        for (text, query) in self.parts.iter().map(|(text, query)| (text, Some(query))).chain([(&self.end, None)]) {
            match (&*value, PLURALS.iter().find(|plural| text.starts_with(**plural))) {
                ("0", Some(_)) => filled.extend(["no", text]),
                ("1", Some(plural)) => filled.extend(["1", &plural[..plural.len() - 1], &text[plural.len()..]]),
                _ => filled.extend([&*value, text]),
            }
            value = query.map(|query| query.evaluate(cluster).to_string()).unwrap_or_default();
        }
        filled.trim().to_owned()
    }
}

/// A figure begins with a name and a parenthesis. Any lowercase word counts as a name, so that a misspelled fact is an
/// error. A name with an underscore counts only if it is a fact, because lessons quote code such as `{my_func(x)}`.
fn starts_with_figure(text: &str) -> bool {
    let Some((name, _)) = text.split_once('(') else { return false };
    let is_word = !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_lowercase());
    is_word || FACTS.iter().any(|fact| fact.name == name)
}

/// After the figure 1, these words lose their last letter. In front of them, 0 becomes "no".
const PLURALS: [&str; 10] = [
    " records",
    " partitions",
    " orders",
    " seconds",
    " segments",
    " replicas",
    " consumers",
    " e-mails",
    " payments",
    " customers",
];
