//! Splits SQL into tokens, and reads names and lists.

use crate::database::table::{PUBLIC, check_name, check_table_name};

const RESERVED: [&str; 20] = [
    "and",
    "as",
    "check",
    "constraint",
    "default",
    "distinct",
    "foreign",
    "from",
    "group",
    "in",
    "into",
    "limit",
    "not",
    "null",
    "or",
    "order",
    "select",
    "table",
    "unique",
    "where",
];
const HINT: &str = "HINT:  This database is a model. It has CREATE, ALTER and DROP TABLE, INSERT, UPDATE, DELETE, TRUNCATE, \
    SELECT from one table, BEGIN, COMMIT and ROLLBACK.";

/// The tokens of a statement, and a position in them.
pub(super) struct Tokens<'a> {
    tokens: Vec<&'a str>,
    pub position: usize,
    /// The schema of a table whose name has none.
    search_path: &'a str,
}

impl<'a> Tokens<'a> {
    pub(crate) fn new(mut text: &'a str, search_path: &'a str) -> Result<Self, String> {
        let mut tokens = Vec::new();
        while !text.is_empty() {
            let token;
            (token, text) = text.split_at(token_length(text).ok_or("unterminated quoted string or comment")?);
            let is_comment = token.starts_with("--") || token.starts_with("/*");
            if !is_comment && !token.trim().is_empty() {
                tokens.push(token);
            }
        }
        Ok(Self { tokens, position: 0, search_path })
    }

    /// The next token, or an empty string at the end.
    pub fn peek(&self) -> &'a str {
        self.tokens.get(self.position).unwrap_or(&"")
    }

    pub fn is_at_end(&self) -> bool {
        self.peek().is_empty()
    }

    /// Skips these tokens, which spaces separate, if all of them are next.
    pub fn accept(&mut self, phrase: &str) -> bool {
        let mut rest = self.tokens[self.position..].iter();
        let is_next = phrase.split(' ').all(|word| rest.next().is_some_and(|token| token.eq_ignore_ascii_case(word)));
        if is_next {
            self.position = self.tokens.len() - rest.len();
        }
        is_next
    }

    pub fn accept_any(&mut self, phrases: &[&'static str]) -> Option<&'static str> {
        phrases.iter().copied().find(|phrase| self.accept(phrase))
    }

    pub(crate) fn expect(&mut self, phrase: &str) -> Result<(), String> {
        if self.accept(phrase) { Ok(()) } else { Err(self.syntax_error()) }
    }

    pub(crate) fn expect_end(&self) -> Result<(), String> {
        if self.is_at_end() { Ok(()) } else { Err(self.syntax_error()) }
    }

    pub fn syntax_error(&self) -> String {
        match self.peek() {
            "" => format!("syntax error at or near \";\"\n{HINT}"),
            token if ["foreign", "references", "check"].contains(&&*token.to_lowercase()) => {
                "this database has no foreign keys and no checks; leave the constraint out".to_owned()
            }
            token => format!("syntax error at or near \"{token}\"\n{HINT}"),
        }
    }

    /// Reads the next token, if `parse` accepts it.
    pub(crate) fn read<T>(&mut self, parse: impl FnOnce(&str) -> Option<T>) -> Result<T, String> {
        let value = parse(self.peek()).ok_or_else(|| self.syntax_error())?;
        self.position += 1;
        Ok(value)
    }

    pub(crate) fn number(&mut self) -> Result<u32, String> {
        self.read(|token| token.parse().ok())
    }

    pub(crate) fn name(&mut self) -> Result<String, String> {
        let unquoted = |token: &str| Some(token.to_lowercase()).filter(|name| is_plain_name(name));
        let name = self.read(|token| unquote(token, "\"").or_else(|| unquoted(token)))?;
        check_name(&name)?;
        Ok(name)
    }

    pub(crate) fn table_name(&mut self) -> Result<String, String> {
        let first = self.name()?;
        let (schema, table) =
            if self.accept(".") { (first, self.name()?) } else { (self.search_path.to_owned(), first) };
        check_table_name(&schema, &table)?;
        Ok(if schema == PUBLIC { table } else { format!("{schema}.{table}") })
    }

    /// Reads items that commas separate.
    pub(crate) fn list<T>(&mut self, mut item: impl FnMut(&mut Self) -> Result<T, String>) -> Result<Vec<T>, String> {
        let mut items = vec![item(self)?];
        while self.accept(",") {
            items.push(item(self)?);
        }
        Ok(items)
    }

    /// Reads a list in parentheses.
    pub(crate) fn tuple<T>(&mut self, item: impl FnMut(&mut Self) -> Result<T, String>) -> Result<Vec<T>, String> {
        self.expect("(")?;
        let items = self.list(item)?;
        self.expect(")")?;
        Ok(items)
    }
}

/// Splits text at the semicolon that ends its first statement.
pub fn split_statement(text: &str) -> Option<(&str, &str)> {
    let mut end = 0;
    while !text[end..].starts_with(';') {
        end += token_length(&text[end..])?;
    }
    Some((&text[..end], &text[end + 1..]))
}

/// Writes the name of a table in SQL.
pub fn quote_table(name: &str) -> String {
    name.split('.').map(quote_name).collect::<Vec<_>>().join(".")
}

/// Writes the name of a column in SQL.
pub fn quote_name(name: &str) -> String {
    if is_plain_name(name) { name.to_owned() } else { format!("\"{}\"", name.replace('"', "\"\"")) }
}

/// Writes a string in SQL.
pub fn quote_text(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

pub(super) fn unquote(token: &str, quote: &str) -> Option<String> {
    Some(token.strip_prefix(quote)?.strip_suffix(quote)?.replace(&quote.repeat(2), quote))
}

fn is_plain_name(name: &str) -> bool {
    let is_word = name.starts_with(|first: char| !first.is_ascii_digit()) && name.chars().all(is_in_word);
    is_word && name == name.to_lowercase() && !RESERVED.contains(&name)
}

fn is_in_word(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

/// `None` at the end of the text, and within a string or a comment that does not end.
fn token_length(text: &str) -> Option<usize> {
    let length_while = |belongs: fn(char) -> bool| text.find(|next| !belongs(next)).unwrap_or(text.len());
    Some(match text.chars().next()? {
        quote @ ('\'' | '"') => {
            let mut end = 0;
            // Two quotes within a string stand for one.
            while text[end..].starts_with(quote) {
                end += text[end + 1..].find(quote)? + 2;
            }
            end
        }
        '0'..='9' => length_while(|next| is_in_word(next) || next == '.'),
        first if is_in_word(first) => length_while(is_in_word),
        first => match text.get(..2) {
            Some("--") => length_while(|next| next != '\n'),
            Some("/*") => text[2..].find("*/")? + 4,
            Some("<=" | ">=" | "<>" | "!=" | "||" | "::") => 2,
            _ => first.len_utf8(),
        },
    })
}
