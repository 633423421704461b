//! Splits the source into tokens.

use crate::{Exception, Position, Result, Value};

#[derive(Clone)]
pub(crate) struct Token<'a> {
    /// Empty at the end of the source.
    pub text: &'a str,
    pub literal: Option<Value>,
    pub position: Position,
    pub offset: usize,
}

/// `>>` is missing, because it also ends type arguments.
const LONG_SYMBOLS: &[&str] =
    &["...", "->", "::", "==", "!=", "<=", ">=", "&&", "||", "++", "--", "+=", "-=", "*=", "/=", "%=", "<<"];

/// The last token marks the end of the source.
pub(crate) fn tokenize(source: &str) -> Result<Vec<Token<'_>>> {
    let mut tokens: Vec<Token<'_>> = Vec::new();
    let mut position = Position { line: 1, column: 1 };
    let mut offset = 0;
    while offset < source.len() {
        let rest = &source[offset..];
        let mut length = blank_length(rest).map_err(|error| error.at(position))?;
        if length == 0 {
            let is_negated = tokens.last().is_some_and(|last| last.text == "-");
            let (text, literal) = read_token(rest, is_negated).map_err(|error| error.at(position))?;
            tokens.push(Token { text, literal, position, offset });
            length = text.len();
        }
        for character in rest[..length].chars() {
            position.column += 1;
            if character == '\n' {
                position = Position { line: position.line + 1, column: 1 };
            }
        }
        offset += length;
    }
    tokens.push(Token { text: "", literal: None, position, offset });
    Ok(tokens)
}

impl Token<'_> {
    pub fn is_word(&self) -> bool {
        self.literal.is_none() && self.text.starts_with(is_word_part)
    }
}

fn is_word_part(character: char) -> bool {
    character.is_alphanumeric() || character == '_' || character == '$'
}

/// The length of the white space or comment at the start.
fn blank_length(rest: &str) -> Result<usize> {
    if rest.starts_with("//") {
        return Ok(rest.find('\n').unwrap_or(rest.len()));
    }
    if let Some(comment) = rest.strip_prefix("/*") {
        return comment
            .find("*/")
            .map(|end| end + 4)
            .ok_or_else(|| Exception::invalid("this comment needs a closing */"));
    }
    Ok(rest.len() - rest.trim_start().len())
}

fn read_token(rest: &str, is_negated: bool) -> Result<(&str, Option<Value>)> {
    if rest.strip_prefix('.').unwrap_or(rest).starts_with(|first: char| first.is_ascii_digit()) {
        let text = number_text(rest);
        return Ok((text, Some(parse_number(text, is_negated)?)));
    }
    let first = rest.chars().next().unwrap_or_default();
    if first == '"' || first == '\'' {
        return read_quoted(rest, first);
    }
    if is_word_part(first) {
        let word = &rest[..rest.find(|next| !is_word_part(next)).unwrap_or(rest.len())];
        let literal = if word == "null" { Some(Value::NULL) } else { word.parse().ok().map(Value::Boolean) };
        return Ok((word, literal));
    }
    match LONG_SYMBOLS.iter().find(|symbol| rest.starts_with(**symbol)) {
        Some(symbol) => Ok((symbol, None)),
        None if first.is_ascii_punctuation() => Ok((&rest[..1], None)),
        None if "“”„‘’".contains(first) => Err(Exception::invalid("this is a typographic quote; use \"")),
        None => Err(Exception::invalid(format!("the character {first:?} is not valid here; remove it"))),
    }
}

fn number_text(rest: &str) -> &str {
    let is_hex = rest.starts_with("0x") || rest.starts_with("0X");
    let is_end = |(index, character): &(usize, char)| {
        let is_exponent_sign = matches!(character, '+' | '-') && !is_hex && rest[..*index].ends_with(['e', 'E']);
        !(is_word_part(*character) || *character == '.' || is_exponent_sign)
    };
    &rest[..rest.char_indices().find(is_end).map_or(rest.len(), |(index, _)| index)]
}

fn parse_number(text: &str, is_negated: bool) -> Result<Value> {
    let malformed = || Exception::invalid(format!("{text} is not a valid number; examples are 12, 12L and 1.5"));
    let plain = text.replace('_', "").to_ascii_lowercase();
    if !plain.starts_with("0x") && plain.contains(['.', 'e', 'd', 'f']) {
        if plain.ends_with('f') {
            return Err(Exception::invalid("float is not supported; remove the f to get a double"));
        }
        return plain.strip_suffix('d').unwrap_or(&plain).parse().map(Value::Double).map_err(|_| malformed());
    }
    let is_long = plain.ends_with('l');
    let whole = plain.strip_suffix('l').unwrap_or(&plain);
    let (digits, radix) = match whole.as_bytes() {
        [b'0', b'x', ..] => (&whole[2..], 16),
        [b'0', b'b', ..] => (&whole[2..], 2),
        [b'0', _, ..] => (whole, 8),
        _ => (whole, 10),
    };
    let number = u64::from_str_radix(digits, radix).map_err(|_| malformed())?;
    let all_bits = if is_long { u64::MAX } else { u32::MAX.into() };
    let largest = if radix == 10 { all_bits / 2 + u64::from(is_negated) } else { all_bits };
    match (number <= largest, is_long) {
        (true, true) => Ok(Value::Long(number as i64)),
        (true, false) => Ok(Value::Int(number as i32)),
        (false, true) => Err(Exception::invalid(format!("{text} is too large for a long; use a double"))),
        (false, false) => Err(Exception::invalid(format!("{text} is too large for an int; write {text}L"))),
    }
}

fn read_quoted(rest: &str, quote: char) -> Result<(&str, Option<Value>)> {
    if rest.starts_with("\"\"\"") {
        return Err(Exception::invalid("text blocks are not supported; use a string with \\n"));
    }
    let mut units = Vec::new();
    let mut characters = rest[1..].chars();
    loop {
        match characters.next() {
            None | Some('\n') => return Err(Exception::invalid(format!("this text needs a closing {quote}"))),
            Some('\\') => units.push(read_escape(&mut characters)?),
            Some(character) if character == quote => break,
            Some(character) => units.extend_from_slice(character.encode_utf16(&mut [0; 2])),
        }
    }
    let value = match (quote, units.as_slice()) {
        ('"', _) => Value::from_utf16(&units),
        (_, [unit]) => Value::Char(*unit),
        _ => return Err(Exception::invalid("single quotes hold one character; use double quotes for a string")),
    };
    Ok((&rest[..rest.len() - characters.as_str().len()], Some(value)))
}

fn read_escape(characters: &mut std::str::Chars<'_>) -> Result<u16> {
    let escaped = match characters.next().unwrap_or(' ') {
        'n' => '\n',
        't' => '\t',
        'r' => '\r',
        's' => ' ',
        'b' => '\u{8}',
        'f' => '\u{c}',
        same @ ('"' | '\'' | '\\') => same,
        'u' => {
            let digits: String = characters.take(4).collect();
            return u16::from_str_radix(&digits, 16)
                .map_err(|_| Exception::invalid("\\u needs four hexadecimal digits"));
        }
        '0'..='7' => return Err(Exception::invalid("octal escapes are not supported; use the form \\u0000")),
        other => {
            let message = format!("\\{other} is not an escape sequence; in a regular expression, write \\\\{other}");
            return Err(Exception::invalid(message));
        }
    };
    Ok(escaped as u16)
}
