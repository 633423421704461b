//! The content of records as text, JSON, hex or an integer.

use super::Content;
use crate::text;

/// How the visitor wants to see keys or values.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Format {
    /// UTF-8, with escapes for invisible characters and invalid bytes.
    Text,
    /// Decodes by schema ids, and indents JSON in an opened record. Other content is shown as text.
    #[default]
    Json,
    /// Two digits per byte. The record panel shows a hex dump.
    Hex,
    /// Big-endian, as Kafka's serializers write it. Content of another length is shown as hex.
    Integer,
}

impl Format {
    /// In the order of their menu.
    pub const ALL: [Self; 4] = [Self::Json, Self::Text, Self::Integer, Self::Hex];

    /// The inverse of [`Self::label`].
    pub fn from_label(label: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|format| format.label() == label)
    }

    /// Its name in the menu.
    pub fn label(self) -> &'static str {
        match self {
            Self::Text => "Text",
            Self::Json => "Automatic",
            Self::Integer => "Integer",
            Self::Hex => "Hex",
        }
    }
}

/// The maximum number of bytes that a row of the list shows.
const MAX_LINE_BYTES: usize = 240;

/// The beginning of the content, in one line.
pub fn line(content: &Content, format: Format) -> String {
    let content = if format == Format::Json { content.readable() } else { content };
    let prefix = &content.bytes[..content.bytes.len().min(MAX_LINE_BYTES)];
    let mut line = match format {
        Format::Integer if let Some(number) = whole_integer(content) => number.to_string(),
        Format::Hex | Format::Integer => prefix.iter().map(|byte| format!("{byte:02x} ")).collect(),
        Format::Json if is_json(content) => text::escape(&minify(prefix), usize::MAX),
        Format::Json | Format::Text => text::escape(trim_partial_char(prefix, content), usize::MAX),
    };
    line.truncate(line.trim_end().len());
    // Use the familiar short escapes for the common control characters.
    for (escaped, short) in [("\\u{a}", "\\n"), ("\\u{d}", "\\r"), ("\\u{9}", "\\t")] {
        if line.contains(escaped) {
            line = line.replace(escaped, short);
        }
    }
    if prefix.len() < content.len {
        line.push('…');
    }
    line
}

/// The content for the record panel, with its line breaks.
pub fn full(content: &Content, format: Format) -> String {
    let content = if format == Format::Json { content.readable() } else { content };
    match format {
        Format::Integer if let Some(number) = whole_integer(content) => number.to_string(),
        Format::Hex | Format::Integer => hex(&content.bytes),
        Format::Json if is_json(content) => escape_lines(&pretty_print(&content.bytes)),
        Format::Json | Format::Text => escape_lines(trim_partial_char(&content.bytes, content)),
    }
}

/// A signed big-endian integer of one to eight bytes.
pub(super) fn integer(content: &Content) -> Option<i64> {
    let (first, rest) = content.bytes.split_first().filter(|_| content.len <= 8)?;
    Some(rest.iter().fold(i64::from(*first as i8), |number, byte| number << 8 | i64::from(*byte)))
}

/// A short, an int or a long.
fn whole_integer(content: &Content) -> Option<i64> {
    integer(content).filter(|_| matches!(content.len, 2 | 4 | 8))
}

fn escape_lines(bytes: &[u8]) -> String {
    let line = |line: &[u8]| {
        let cells: Vec<_> = line.split(|byte| *byte == b'\t').map(|cell| text::escape(cell, usize::MAX)).collect();
        cells.join("\t")
    };
    bytes.split(|byte| *byte == b'\n').map(line).collect::<Vec<_>>().join("\n")
}

fn hex(bytes: &[u8]) -> String {
    let line = |(index, bytes): (usize, &[u8])| {
        let codes: String = bytes.iter().map(|byte| format!(" {byte:02x}")).collect();
        let characters: String =
            bytes.iter().map(|&byte| if (0x20..0x7f).contains(&byte) { char::from(byte) } else { '.' }).collect();
        format!("{:06x} {codes:<24}  {characters}", index * 8)
    };
    bytes.chunks(8).enumerate().map(line).collect::<Vec<_>>().join("\n")
}

/// Drops a trailing UTF-8 sequence that truncation has split. It would be shown as invalid bytes.
fn trim_partial_char<'a>(prefix: &'a [u8], content: &Content) -> &'a [u8] {
    if prefix.len() == content.len {
        return prefix;
    }
    let Some(last) = prefix.iter().rposition(|byte| byte & 0xc0 != 0x80) else { return prefix };
    let len = match prefix[last] {
        0xf0.. => 4,
        0xe0.. => 3,
        0xc0.. => 2,
        _ => 1,
    };
    if prefix.len() - last < len { &prefix[..last] } else { prefix }
}

/// Whether the content looks like one JSON object or array: balanced brackets, with valid scalars between them.
fn is_json(content: &Content) -> bool {
    let bytes = content.bytes.trim_ascii();
    let mut open = Vec::new();
    let mut is_valid = matches!(bytes.first(), Some(b'{' | b'['));
    let mut has_ended = false;
    // The bytes since the last punctuation, without strings.
    let mut scalar = Vec::new();
    scan_json(bytes, |byte, in_string| {
        is_valid &= !has_ended;
        match byte {
            _ if in_string => return,
            b'{' => open.push(b'}'),
            b'[' => open.push(b']'),
            b'}' | b']' => is_valid &= open.pop() == Some(byte),
            b',' | b':' => {}
            _ => return scalar.push(byte),
        }
        let text = String::from_utf8_lossy(scalar.trim_ascii());
        is_valid &= matches!(&*text, "" | "true" | "false" | "null") || text.parse::<f64>().is_ok();
        scalar.clear();
        has_ended = open.is_empty();
    });
    is_valid && (has_ended || content.is_truncated())
}

/// Calls `visit` with each byte, and whether it is inside a string literal.
fn scan_json(bytes: &[u8], mut visit: impl FnMut(u8, bool)) {
    let mut in_string = false;
    let mut is_escaped = false;
    for &byte in bytes {
        let is_quote = byte == b'"' && !is_escaped;
        visit(byte, in_string || is_quote);
        is_escaped = in_string && byte == b'\\' && !is_escaped;
        in_string ^= is_quote;
    }
}

fn minify(json: &[u8]) -> Vec<u8> {
    let mut compact = Vec::with_capacity(json.len());
    scan_json(json, |byte, in_string| {
        if in_string || !byte.is_ascii_whitespace() {
            compact.push(byte);
        }
    });
    compact
}

/// Indents JSON, with one member per line. Only whitespace changes.
fn pretty_print(json: &[u8]) -> Vec<u8> {
    /// A browser needs seconds to lay out many more lines, so such JSON is not indented.
    const MAX_LINES: usize = 20_000;
    /// Deeper members are not indented further.
    const MAX_DEPTH: usize = 20;
    let mut out: Vec<u8> = Vec::with_capacity(json.len() * 2);
    let mut depth = 0_usize;
    // The last bracket has no content yet. Empty objects and arrays stay in one line.
    let mut after_open_bracket = false;
    let new_line = |out: &mut Vec<u8>, depth: usize| {
        out.push(b'\n');
        out.extend(std::iter::repeat_n(b' ', 2 * depth.min(MAX_DEPTH)));
    };
    scan_json(json, |byte, in_string| {
        if !in_string && byte.is_ascii_whitespace() {
            return;
        }
        let is_closing = !in_string && matches!(byte, b'}' | b']');
        if is_closing {
            depth = depth.saturating_sub(1);
        }
        // Break after an opening bracket and before a closing one, but not between the two.
        if after_open_bracket != is_closing {
            new_line(&mut out, depth);
        }
        out.push(byte);
        after_open_bracket = !in_string && matches!(byte, b'{' | b'[');
        match byte {
            _ if in_string => {}
            b'{' | b'[' => depth += 1,
            b',' => new_line(&mut out, depth),
            b':' => out.push(b' '),
            _ => {}
        }
    });
    let lines = out.iter().filter(|byte| **byte == b'\n').count();
    if lines > MAX_LINES { json.to_vec() } else { out }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn content(bytes: &[u8]) -> Content {
        Content::new(bytes, 400)
    }

    #[test]
    fn json_is_indented_when_it_is_opened() {
        let json = content(br#"{"a": [1,2], "b":{}, "c": "x, {\"y\"}"}"#);
        let expected = "{\n  \"a\": [\n    1,\n    2\n  ],\n  \"b\": {},\n  \"c\": \"x, {\\\"y\\\"}\"\n}";
        assert_eq!(full(&json, Format::Json), expected);
        assert_eq!(line(&json, Format::Json), r#"{"a":[1,2],"b":{},"c":"x, {\"y\"}"}"#);
        assert_eq!(line(&json, Format::Text), r#"{"a": [1,2], "b":{}, "c": "x, {\"y\"}"}"#);
        for text in ["{a", "[1}", "plain: text", "][", "[INFO] a b", "[1] 2 3", "{a b}"] {
            assert_eq!(
                full(&content(text.as_bytes()), Format::Json),
                text,
                "only white space is added, and only to JSON"
            );
        }
    }

    #[test]
    fn json_with_too_many_members_stays_in_one_line() {
        let json = "[".repeat(50_000) + &"]".repeat(50_000);
        let content = Content::new(json.as_bytes(), json.len());
        assert_eq!(full(&content, Format::Json).lines().count(), 1);
    }

    #[test]
    fn other_content_is_escaped_or_shown_as_hex() {
        assert_eq!(full(&content(b"a\tb\nc\r\0"), Format::Text), "a\tb\nc\\u{d}\\u{0}");
        assert_eq!(line(&content("\u{202e}x\n".as_bytes()), Format::Text), "\\u{202e}x\\n");
        assert_eq!(line(&content(&[0, 255]), Format::Hex), "00 ff");
        let integers = [&[0, 0, 1, 0][..], &[255; 8], b"two"].map(|bytes| line(&content(bytes), Format::Integer));
        assert_eq!(integers, ["256", "-1", "74 77 6f"]);
        assert_eq!(full(&content(b"kafka\0shore"), Format::Hex).lines().count(), 2);
        let long = line(&content("\u{e9}".repeat(500).as_bytes()), Format::Text);
        assert_eq!(long, format!("{}…", "\u{e9}".repeat(120)));
        let truncated = Content::new("a\u{e9}".as_bytes(), 2);
        assert_eq!(line(&truncated, Format::Text), "a…", "half a character is not shown");
    }
}
