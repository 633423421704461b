//! Rearranges valid JSON as text. That keeps the order of the keys, which printing a parsed value would not.

use crate::Span;

/// The members of these arrays and objects each get a line.
const LISTS: [&str; 4] = [r#""fields": ["#, r#""properties": {"#, r#""$defs": {"#, r#""definitions": {"#];

pub(crate) fn minify(text: &str) -> String {
    let kept = scan(text).filter(|(_, character, is_in_string)| *is_in_string || !character.is_ascii_whitespace());
    kept.map(|(_, character, _)| character).collect()
}

/// Turns the numbers that a parser could round into strings that begin with a null character.
pub(crate) fn quote_long_numbers(text: &str) -> String {
    const EXACT_DIGITS: usize = 15;
    let is_in_number =
        |&(_, character, is_in_string): &(usize, char, bool)| !is_in_string && "0123456789+-.eE".contains(character);
    let mut quoted = String::new();
    for run in Vec::from_iter(scan(text)).chunk_by(|one, next| is_in_number(one) == is_in_number(next)) {
        let part: String = run.iter().map(|(_, character, _)| character).collect();
        let may_be_rounded = is_in_number(&run[0]) && part.len() > EXACT_DIGITS && part.parse::<i64>().is_err();
        quoted += &if may_be_rounded { format!(r#""\u0000{part}""#) } else { part };
    }
    quoted
}

/// Lays out a schema with one line for each field.
pub(crate) fn indent(text: &str) -> String {
    let mut indented = String::new();
    // For each open bracket, whether it is one of the lists.
    let mut open = Vec::new();
    let line_break = |open: &[bool]| format!("\n{}", "  ".repeat(open.iter().filter(|is_list| **is_list).count()));
    for (_, character, is_in_string) in scan(&minify(text)) {
        let is_closing = !is_in_string && matches!(character, ']' | '}');
        if is_closing && open.pop() == Some(true) {
            indented.truncate(indented.trim_end().len());
            indented += &line_break(&open);
        }
        indented.push(character);
        match character {
            _ if is_in_string => {}
            '[' | '{' if LISTS.iter().any(|list| indented.ends_with(list)) => {
                open.push(true);
                indented += &line_break(&open);
            }
            '[' | '{' => open.push(false),
            ',' if open.last() == Some(&true) => indented += &line_break(&open),
            ',' | ':' => indented.push(' '),
            _ => {}
        }
    }
    indented
}

/// Splits a JSON object into its members, each with its punctuation. Returns none for other bytes.
pub fn locate_json_fields(payload: &[u8]) -> Vec<Span> {
    let text = str::from_utf8(payload).unwrap_or_default();
    if !crate::parse_json(text).is_ok_and(|value| value.is_object()) {
        return Vec::new();
    }
    let mut spans = Vec::new();
    let mut depth = 0;
    let mut start = 0;
    for (index, character, _) in scan(text).filter(|(.., is_in_string)| !is_in_string) {
        match (character, depth) {
            (',' | '}', 1) => {
                let member = &text[start..=index];
                let name = member.split('"').nth(1).unwrap_or_default();
                spans.push(Span::new(name, member.len(), member.trim()));
                start = index + 1;
            }
            ('[' | '{', _) => depth += 1,
            (']' | '}', _) => depth -= 1,
            _ => {}
        }
    }
    spans
}

/// Each character with its index, and whether it is within a string.
fn scan(text: &str) -> impl Iterator<Item = (usize, char, bool)> {
    let mut is_in_string = false;
    let mut is_escaped = false;
    text.char_indices().map(move |(index, character)| {
        is_in_string ^= character == '"' && !is_escaped;
        is_escaped = character == '\\' && !is_escaped;
        (index, character, is_in_string)
    })
}
