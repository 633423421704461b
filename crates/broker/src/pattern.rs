//! The regular expressions of ListTransactions and of subscriptions, which must match a whole id or topic name.
//!
//! Apache Kafka uses RE2/J. `regex-lite` has nearly the same syntax, and also matches in linear time. The tests
//! below list the differences.

use regex_lite::{Regex, RegexBuilder};

const MAX_PATTERN_BYTES: usize = 8 << 10;
const MAX_COMPILED_BYTES: usize = 512 << 10;
/// Limits the stack that compiling needs.
const MAX_NESTING: u32 = 50;
/// Matching allocates memory for each capture group in each state, which [`MAX_COMPILED_BYTES`] does not count.
const MAX_CAPTURE_GROUPS: usize = 32;
/// RE2/J's limit for the counts in `{min,max}`.
const MAX_REPETITION_COUNT: u32 = 1000;

#[derive(Debug)]
pub(crate) struct Pattern(Regex);

/// The pattern is malformed, too large, or uses a feature that is not supported.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Invalid;

impl Pattern {
    pub fn compile(text: &str) -> Result<Self, Invalid> {
        if text.len() > MAX_PATTERN_BYTES {
            return Err(Invalid);
        }
        // Validate the pattern on its own first: the parentheses added below would make `a)(b` valid.
        let capture_groups = build_regex(text)?.captures_len() - 1;
        if capture_groups > MAX_CAPTURE_GROUPS || has_invalid_repetition(text) {
            return Err(Invalid);
        }
        build_regex(&format!(r"\A(?:{text})\z")).map(Self)
    }

    /// Whether the whole string matches.
    pub fn matches(&self, text: &str) -> bool {
        self.0.is_match(text)
    }
}

fn build_regex(text: &str) -> Result<Regex, Invalid> {
    RegexBuilder::new(text).size_limit(MAX_COMPILED_BYTES).nest_limit(MAX_NESTING).build().map_err(|_| Invalid)
}

/// Whether a pattern that `regex-lite` accepts has a repetition that RE2/J rejects, such as `a**` or `a{1001}`.
fn has_invalid_repetition(text: &str) -> bool {
    const TOKEN: &str = r"(?sx)
        \\[xuU]\{\w*\} | \\.                                     # Skip escapes.
        | \[ \^? \]? (?: \[:\^?\w+:\] | \\. | [^\]] )* \]        # Skip character classes.
        | (?: [*+?] | \{ (?<counts>[^}]*) \} ) \?? (?<second_operator>[*+?{])?";
    let exceeds_max_count = |count: &str| count.trim().parse::<u32>().is_ok_and(|count| count > MAX_REPETITION_COUNT);
    Regex::new(TOKEN).expect("TOKEN is a valid regular expression").captures_iter(text).any(|token| {
        token.name("second_operator").is_some()
            || token.name("counts").is_some_and(|counts| counts.as_str().split(',').any(exceeds_max_count))
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// Patterns that RE2/J accepts and [`Pattern`] rejects.
    #[rustfmt::skip]
    const REJECTED_ONLY_HERE: &[&str] = &[
        // Unicode classes
        r"\pL", r"\p{Greek}", r"[\pL]",
        // Octal escapes
        r"\0", r"\07", r"\08", r"\12", r"\777",
        // Quoted text
        r"\Q", r"\Qa", r"\Qa.b\E", r"\Qab\E*", r"a\Q\E*",
        // A literal `{` without a backslash
        "{", "a{", "a{1", "a{1,", "a{,3}", "a{a}",
        // A literal `[`, `&&` or `-` without a backslash in a character class
        "[[a]", "[[:alpha]", "[a&&b]", r"[\w-z]",
        // Empty or repeated flags
        "(?)a", "(?ii)a",
    ];
    /// Patterns that RE2/J rejects and [`Pattern`] accepts.
    const ACCEPTED_ONLY_HERE: &[&str] = &["(?x)a"];
    /// Patterns that both accept, each with the strings that only one of them matches.
    const DIFFERENT_MATCHES: &[(&str, &[&str])] = &[
        // `(?i)` only applies to ASCII letters. U+017F is the long s, U+212A the Kelvin sign.
        ("(?i)É", &["é"]),
        ("(?i)k", &["\u{212a}"]),
        ("(?i)[[:lower:]]", &["\u{17f}", "\u{212a}"]),
        // `(?i)` applies after the negation, so this class contains all letters.
        (
            "(?i)[[:^lower:]]",
            &["A", "B", "E", "K", "Q", "Z", "a", "b", "c", "d", "k", "s", "x", "z", "\u{17f}", "\u{212a}"],
        ),
        // RE2/J reads a count with a leading zero as literal text.
        ("a{01}", &["a", "a{01}"]),
    ];

    /// Decodes a hex string that has a one-character prefix.
    fn decode_hex(hexadecimal: &str) -> String {
        let digits = &hexadecimal[1..];
        let byte = |at| u8::from_str_radix(&digits[at..at + 2], 16).expect("two digits");
        String::from_utf8((0..digits.len()).step_by(2).map(byte).collect()).expect("text")
    }

    #[test]
    fn patterns_match_as_in_re2j_except_for_the_known_differences() {
        let table = include_str!("../../../tests/wire/re2j.txt");
        let mut lines: Vec<&str> = table.lines().skip(1).collect();
        let inputs: Vec<String> = lines.pop().expect("a last line").split(' ').skip(1).map(decode_hex).collect();
        let rows = lines.iter().map(|line| line.split_once(' ').expect("a pattern and a result"));
        let rows: Vec<(String, &str)> = rows.map(|(pattern, expected)| (decode_hex(pattern), expected)).collect();
        assert!(rows.len() > 150 && inputs.len() > 60);

        let mut rejected = BTreeSet::new();
        let mut accepted = BTreeSet::new();
        let mut different = BTreeSet::new();
        for (source, expected) in &rows {
            match (Pattern::compile(source), *expected) {
                (Err(Invalid), "error") => {}
                (Err(Invalid), _) => {
                    rejected.insert(source.as_str());
                }
                (Ok(_), "error") => {
                    accepted.insert(source.as_str());
                }
                (Ok(pattern), _) => {
                    for (text, expected) in inputs.iter().zip(expected.chars()) {
                        if pattern.matches(text) != (expected == '1') {
                            different.insert((source.as_str(), text.as_str()));
                        }
                    }
                }
            }
        }
        assert_eq!(rejected, REJECTED_ONLY_HERE.iter().copied().collect());
        assert_eq!(accepted, ACCEPTED_ONLY_HERE.iter().copied().collect());
        let expected_differences =
            DIFFERENT_MATCHES.iter().flat_map(|&(source, inputs)| inputs.iter().map(move |&text| (source, text)));
        assert_eq!(different, expected_differences.collect());
    }

    #[test]
    fn operators_in_escapes_and_character_classes_are_not_repetitions() {
        for source in [r"\**", r"\x{1001}+", "[**]", "[]**]", r"[\]**]", "[[:alpha:]**]", "[{1001}]"] {
            assert!(Pattern::compile(source).is_ok(), "{source}");
        }
        for source in [r"\\**", "[a]**", "[[:alpha:]]{1,1001}"] {
            assert!(Pattern::compile(source).is_err(), "{source}");
        }
    }

    #[test]
    fn a_pattern_cannot_close_the_group_that_anchors_it() {
        assert!(Pattern::compile("a)|(b").is_err());
    }

    #[test]
    fn patterns_that_are_too_large_or_too_deep_are_rejected() {
        let too_large = [
            "(((a{1000}){1000}){1000}){1000}".to_owned(),
            "(?:(?:(?:(?:){1000}){1000}){1000}){1000}".to_owned(),
            "(".repeat(100_000),
            "(".repeat(MAX_PATTERN_BYTES),
            format!("a{}", "*".repeat(MAX_PATTERN_BYTES - 1)),
            "a".repeat(70_000),
            "(a)".repeat(MAX_CAPTURE_GROUPS + 1),
        ];
        for source in too_large {
            assert!(Pattern::compile(&source).is_err(), "{source:.50}");
        }
    }

    #[test]
    fn matching_does_not_backtrack() {
        let pattern = Pattern::compile("(a*)*(a|a)*b").expect("a valid pattern");
        assert!(!pattern.matches(&"a".repeat(20_000)));
    }
}
