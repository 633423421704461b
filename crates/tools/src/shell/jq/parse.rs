//! The syntax of filters.

use regex_lite::Regex;
use shore_app::json::Value;

/// Turns one input into any number of outputs.
pub(super) enum Filter {
    Identity,
    Constant(Value),
    /// `.[]`
    Each,
    /// `FILTER?`
    Try(Box<Self>),
    /// `[FILTER]`
    Collect(Box<Self>),
    /// One of the [`OPERATORS`], [`INDEX`] or [`ENTRY`].
    Binary(Box<Self>, &'static str, Box<Self>),
    /// A function without a parameter has [`Self::Identity`] as its argument.
    Call(&'static str, Box<Self>),
}

/// `LEFT[RIGHT]`
pub(super) const INDEX: &str = "[]";
/// `{LEFT: RIGHT}`. A larger object is the sum of its entries.
pub(super) const ENTRY: &str = ":";
/// In the order of rising precedence.
const OPERATORS: [&[&str]; 7] =
    [&["|"], &[","], &["//"], &["or"], &["and"], &["==", "!=", "<", "<=", ">", ">="], &["+"]];
/// The precedence above that of the comma.
const ABOVE_COMMA: usize = 2;
const FUNCTIONS: [&str; 8] = ["fromjson", "keys", "length", "not", "sort", "to_entries", "tojson", "tostring"];
const FUNCTIONS_WITH_ARGUMENT: [&str; 4] = ["contains", "join", "map", "select"];
const TOKEN: &str = r#"\.?"(?:[^"\\]|\\.)*"|\.?[A-Za-z_]\w*|-?\d+(?:\.\d+)?|[=!<>]=|//|\S"#;
/// This also limits the depth of the recursion.
const MAX_TOKENS: usize = 120;

pub(super) fn parse(text: &str) -> Result<Filter, String> {
    let regex = Regex::new(TOKEN).expect("the pattern is valid");
    let tokens: Vec<&str> = regex.find_iter(text).map(|token| token.as_str()).take(MAX_TOKENS + 1).collect();
    if tokens.len() > MAX_TOKENS {
        return Err(format!("a filter can have at most {MAX_TOKENS} tokens here; use several commands"));
    }
    let mut parser = Parser { tokens: &tokens };
    let filter = parser.operation(0)?;
    parser.expect("")?;
    Ok(filter)
}

struct Parser<'a> {
    tokens: &'a [&'a str],
}

impl<'a> Parser<'a> {
    fn operation(&mut self, precedence: usize) -> Result<Filter, String> {
        let mut left = self.path()?;
        while let Some((level, operator)) = self.accept_operator(precedence) {
            left = binary(left, operator, self.operation(level + 1)?);
        }
        Ok(left)
    }

    fn accept_operator(&mut self, precedence: usize) -> Option<(usize, &'static str)> {
        (precedence..OPERATORS.len()).find_map(|level| Some((level, self.accept_any(OPERATORS[level])?)))
    }

    fn path(&mut self) -> Result<Filter, String> {
        let mut filter = if self.peek().starts_with('.') { Filter::Identity } else { self.term()? };
        loop {
            let tokens = self.tokens;
            filter = match tokens {
                [".", ".", ..] => return Err(unexpected("..")),
                ["[", "]", rest @ ..] => {
                    self.tokens = rest;
                    binary(filter, "|", Filter::Each)
                }
                _ if self.accept(".") => filter,
                _ if self.accept("?") => Filter::Try(filter.into()),
                _ if self.accept("[") => binary(filter, INDEX, self.until("]")?),
                _ if self.peek().starts_with('.') => binary(filter, INDEX, read_key(&self.take()[1..])?),
                _ => return Ok(filter),
            };
        }
    }

    fn term(&mut self) -> Result<Filter, String> {
        if let Some(name) = self.accept_any(&FUNCTIONS) {
            return Ok(Filter::Call(name, Filter::Identity.into()));
        }
        if let Some(name) = self.accept_any(&FUNCTIONS_WITH_ARGUMENT) {
            self.expect("(")?;
            return Ok(Filter::Call(name, self.until(")")?.into()));
        }
        match self.take() {
            "(" => self.until(")"),
            "[" if self.accept("]") => Ok(Filter::Constant(Value::Array(Vec::new()))),
            "[" => Ok(Filter::Collect(self.until("]")?.into())),
            "{" => self.object(),
            token => read_constant(token),
        }
    }

    fn object(&mut self) -> Result<Filter, String> {
        let mut object = Filter::Constant(Value::Map(Vec::new()));
        while !self.accept("}") {
            let name = self.take();
            let key = read_key(name)?;
            let mut value = if self.accept(":") {
                self.operation(ABOVE_COMMA)?
            } else {
                binary(Filter::Identity, INDEX, read_key(name)?)
            };
            while self.accept("|") {
                value = binary(value, "|", self.operation(ABOVE_COMMA)?);
            }
            object = binary(object, "+", binary(key, ENTRY, value));
            if self.peek() != "}" {
                self.expect(",")?;
            }
        }
        Ok(object)
    }

    fn until(&mut self, end: &str) -> Result<Filter, String> {
        let filter = self.operation(0)?;
        self.expect(end)?;
        Ok(filter)
    }

    /// The next token, or an empty string at the end.
    fn peek(&self) -> &'a str {
        self.tokens.first().unwrap_or(&"")
    }

    fn take(&mut self) -> &'a str {
        self.tokens.split_off_first().unwrap_or(&"")
    }

    fn accept(&mut self, token: &str) -> bool {
        let is_next = self.peek() == token;
        if is_next {
            self.take();
        }
        is_next
    }

    fn accept_any(&mut self, tokens: &[&'static str]) -> Option<&'static str> {
        tokens.iter().copied().find(|token| self.accept(token))
    }

    fn expect(&mut self, token: &str) -> Result<(), String> {
        if self.accept(token) { Ok(()) } else { Err(unexpected(self.peek())) }
    }
}

fn binary(left: Filter, operator: &'static str, right: Filter) -> Filter {
    Filter::Binary(left.into(), operator, right.into())
}

fn read_key(token: &str) -> Result<Filter, String> {
    let is_name = token.starts_with(|first: char| first.is_alphabetic() || first == '_');
    if is_name { Ok(Filter::Constant(token.into())) } else { read_constant(token) }
}

fn read_constant(token: &str) -> Result<Filter, String> {
    Value::parse(token.as_bytes()).map(Filter::Constant).map_err(|_| unexpected(token))
}

fn unexpected(token: &str) -> String {
    let token = if token.is_empty() { "the end of the filter" } else { token };
    let operators = OPERATORS.concat().join(" ");
    let functions = [&FUNCTIONS[..], &FUNCTIONS_WITH_ARGUMENT].concat().join(", ");
    format!("{token} is unexpected. This jq has paths, [...], {{...}}, the operators {operators} and {functions}.")
}
