//! Keeps raw sizes out of the page's style sheets. Type, space and corners come from `www/styles/tokens.css`.
//!
//! The size of a drawing, such as the width of a record, is no token. If it sets a space too, it gets a variable.

use std::fs;

use crate::runner::{Outcome, Run, root};

/// The widths at which the layout changes. A query for the room of a text uses `ch` instead.
const WIDTHS: [u32; 4] = [400, 640, 880, 1100];
const HEIGHTS: [u32; 2] = [500, 820];

pub fn check() -> Outcome {
    let files = Run::line("git ls-files --cached --others --exclude-standard www/styles").output()?;
    let mut problems = Vec::new();
    for file in files.lines() {
        // Git also lists deleted files.
        let Ok(source) = fs::read_to_string(root().join(file)) else { continue };
        for (index, line) in source.lines().enumerate() {
            problems.extend(find_problem(line.trim()).map(|problem| format!("{file}:{}: {problem}", index + 1)));
        }
    }
    if problems.is_empty() {
        return Ok(());
    }
    Err(format!("style sheets:\n  {}", problems.join("\n  ")))
}

fn find_problem(line: &str) -> Option<String> {
    if line.starts_with("@media") || line.starts_with("@container") {
        return line.split('(').find_map(check_query);
    }
    let (property, value) = line.split_once(": ")?;
    let (checked, tokens) = match property {
        "font-size" => (value, "--text-*"),
        // The line height follows the slash.
        "font" => (value.split('/').next()?, "--text-*"),
        "border-radius" => (value, "--radius*"),
        "gap" | "row-gap" | "column-gap" => (value, "--space-*"),
        _ if property.starts_with("margin") || property.starts_with("padding") => (value, "--space-*"),
        _ => return None,
    };
    // One pixel makes up for a border.
    let is_raw = numbers_with(checked, "px").any(|pixels| pixels != 1.0) || numbers_with(checked, "rem").count() > 0;
    is_raw.then(|| format!("use one of the tokens {tokens} for {property}"))
}

fn check_query(condition: &str) -> Option<String> {
    let allowed = if condition.contains("height") { &HEIGHTS[..] } else { &WIDTHS };
    let is_allowed = |pixels: f64| allowed.iter().any(|it| f64::from(*it) == pixels);
    (!numbers_with(condition, "px").all(is_allowed)).then(|| format!("a query can use only {allowed:?} px"))
}

/// The numbers in `text` that have this unit, without their signs.
fn numbers_with<'a>(text: &'a str, unit: &'a str) -> impl Iterator<Item = f64> + 'a {
    let words = text.split(|character: char| !character.is_ascii_alphanumeric() && character != '.');
    words.filter_map(move |word| word.strip_suffix(unit)?.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_come_from_tokens() {
        let cases = [
            ("font-size: 13px;", false),
            ("font: 600 0.8rem / 1.4 var(--mono);", false),
            ("padding-left: calc(100% - 6px);", false),
            ("margin: 0 -8px;", false),
            ("gap: var(--gap, 16px);", false),
            ("border-radius: 3px;", false),
            ("@media (max-width: 719px) {", false),
            ("@container stage (width < 640px) and (height < 640px) {", false),
            ("font: var(--text-s) / 18px var(--mono);", true),
            ("margin: -1px var(--space-2) 0;", true),
            ("width: 82px;", true),
            ("@container stage (640px <= width < 880px) {", true),
            ("@container column (width < 9ch) {", true),
        ];
        for (line, is_allowed) in cases {
            assert_eq!(find_problem(line).is_none(), is_allowed, "{line}");
        }
    }
}
