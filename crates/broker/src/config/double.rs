//! Configs of type DOUBLE, parsed and formatted as in Java.

/// Parses a number like Java's `Double.parseDouble`, except for hexadecimal digits.
pub(crate) fn parse(text: &str) -> Option<f64> {
    if matches!(text.trim_start_matches(['+', '-']), "NaN" | "Infinity") {
        return text.parse().ok();
    }
    let number = text.strip_suffix(['d', 'D', 'f', 'F']).unwrap_or(text);
    // Rust also accepts words such as `inf`.
    let has_words = number.bytes().any(|byte| byte.is_ascii_alphabetic() && !matches!(byte, b'e' | b'E'));
    number.parse().ok().filter(|_| !has_words)
}

/// Formats a number like Java's `Double.toString`.
pub(crate) fn format(value: f64) -> String {
    let size = value.abs();
    if size.is_infinite() {
        return if value > 0.0 { "Infinity" } else { "-Infinity" }.to_owned();
    }
    if value.is_nan() || size == 0.0 || (1e-3..1e7).contains(&size) {
        return format!("{value:?}");
    }
    let text = format!("{value:E}");
    if text.contains('.') { text } else { text.replace('E', ".0E") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn doubles_are_parsed_and_formatted_as_in_java() {
        for (text, expected) in [
            ("0", Some("0.0")),
            ("0.5", Some("0.5")),
            (".5", Some("0.5")),
            ("1.", Some("1.0")),
            ("+1", Some("1.0")),
            ("-0.25", Some("-0.25")),
            ("1.5e2", Some("150.0")),
            ("25E-2", Some("0.25")),
            ("1e+1d", Some("10.0")),
            ("0.1f", Some("0.1")),
            ("1e7", Some("1.0E7")),
            ("0.00012", Some("1.2E-4")),
            ("1.7976931348623157E308", Some("1.7976931348623157E308")),
            ("1e999", Some("Infinity")),
            ("-Infinity", Some("-Infinity")),
            ("NaN", Some("NaN")),
            ("", None),
            (".", None),
            ("-", None),
            ("d", None),
            ("e5", None),
            ("1e", None),
            ("1e+", None),
            ("1.2.3", None),
            ("1,5", None),
            ("--1", None),
            ("1dd", None),
            ("inf", None),
            ("half", None),
        ] {
            assert_eq!(parse(text).map(format).as_deref(), expected, "{text}");
        }
    }
}
