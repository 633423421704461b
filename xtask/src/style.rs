//! Checks the rules of docs/project/style.md that neither rustfmt nor clippy has. The sources must be formatted.

use std::fs;

use crate::runner::{Outcome, Run, root};

/// The `max_width` of rustfmt, which does not format `html!`.
const MAX_LINE_CHARS: usize = 120;

pub fn check() -> Outcome {
    let files = Run::line("git ls-files --cached --others --exclude-standard *.rs").output()?;
    let mut problems = Vec::new();
    for file in files.lines().filter(|file| !file.ends_with("xtask/src/style.rs")) {
        // Git also lists deleted files.
        let Ok(source) = fs::read_to_string(root().join(file)) else { continue };
        let mut rest = source.as_str();
        for (index, line) in source.split_inclusive('\n').enumerate() {
            if let Some(problem) = find_problem(rest).or(check_width(file, line)) {
                problems.push(format!("{file}:{}: {problem}", index + 1));
            }
            rest = &rest[line.len()..];
        }
    }
    if problems.is_empty() {
        return Ok(());
    }
    Err(format!("style:\n  {}", problems.join("\n  ")))
}

/// Only the page's sources have markup.
fn check_width(file: &str, line: &str) -> Option<&'static str> {
    let is_too_wide = file.starts_with("src/") && line.trim_end().chars().count() > MAX_LINE_CHARS;
    is_too_wide.then_some("the line has more than 120 characters; name its values, or extract a function")
}

/// Checks the statement that begins in the first line of `source`.
fn find_problem(source: &str) -> Option<&'static str> {
    let line = source.lines().next()?;
    if line.contains(".for_each(") && !line.contains(".for_each(drop)") {
        return Some("write a loop or `if let` instead of `for_each`");
    }
    let value = destructured_value(source.trim_start_matches(' '))?;
    let is_tuple = skip_parentheses(value).is_some_and(|rest| rest.starts_with(';'));
    let is_default = value.starts_with("Default::default();");
    (is_tuple || is_default).then_some("assign each value in a statement of its own")
}

/// The text after the `=`, if a statement assigns to a tuple pattern.
fn destructured_value(statement: &str) -> Option<&str> {
    let pattern = statement.strip_prefix("let ").unwrap_or(statement);
    let mut rest = skip_parentheses(pattern)?;
    if let Some(annotation) = rest.strip_prefix(": ") {
        rest = skip_parentheses(annotation)?;
    }
    Some(rest.strip_prefix(" =")?.trim_start())
}

/// The text after the matching `)`, if `text` begins with `(`.
fn skip_parentheses(text: &str) -> Option<&str> {
    let inside = text.strip_prefix('(')?;
    let mut depth = 0;
    for (index, character) in inside.char_indices() {
        match character {
            '(' => depth += 1,
            ')' if depth == 0 => return Some(&inside[index + 1..]),
            ')' => depth -= 1,
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_of_the_page_has_at_most_120_characters() {
        let cases = [
            ("src/ui/app.rs", "x", 120, true),
            ("src/ui/app.rs", "×", 120, true),
            ("src/ui/app.rs", "x", 121, false),
            ("crates/view/src/lib.rs", "x", 121, true),
        ];
        for (file, character, count, is_allowed) in cases {
            let line = character.repeat(count) + "\n";
            assert_eq!(check_width(file, &line).is_none(), is_allowed, "{count} times {character} in {file}");
        }
    }

    #[test]
    fn a_statement_does_one_thing() {
        let cases = [
            ("let (a, b) = (x, f(y));", false),
            ("    let (a, b) =\n        (x, y);", false),
            ("let (a, b): (u8, _) = (x, y);", false),
            ("(self.a, self.b) = (x, y);", false),
            ("let (a, b) = Default::default();", false),
            ("list.iter().for_each(print);", false),
            ("let (a, b) = split(x);", true),
            ("let (a, b) = (*pair).clone();", true),
            ("let (Some(a), Some(b)) = (x, y) else { return };", true),
            ("(a, b) => (x, y),", true),
            ("set.extract_if(.., is_old).for_each(drop);", true),
        ];
        for (source, is_allowed) in cases {
            assert_eq!(find_problem(source).is_none(), is_allowed, "{source}");
        }
    }
}
