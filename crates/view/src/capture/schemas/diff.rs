//! Compares two schemas line by line.

use crate::message::DiffLine;
use crate::text;

/// The comparison takes quadratic time.
const MAX_LINES: usize = 1_000;
const MAX_LINE_BYTES: usize = 2_000;

/// Keeps a longest common subsequence. A comma at the end of a line is no change.
pub(super) fn compare(old_text: &str, new_text: &str) -> Vec<DiffLine> {
    let [old, new] = [old_text, new_text].map(|text| Vec::from_iter(text.lines().take(MAX_LINES)));
    let is_same = |i: usize, j: usize| old[i].trim_end_matches(',') == new[j].trim_end_matches(',');
    // `common[i][j]` counts the common lines of `old[i..]` and `new[j..]`.
    let mut common = vec![vec![0_u16; new.len() + 1]; old.len() + 1];
    for i in (0..old.len()).rev() {
        for j in (0..new.len()).rev() {
            common[i][j] =
                if is_same(i, j) { common[i + 1][j + 1] + 1 } else { common[i + 1][j].max(common[i][j + 1]) };
        }
    }
    let escape = |line: &str| text::escape(line.as_bytes(), MAX_LINE_BYTES);
    let mut lines = Vec::new();
    let mut i = 0;
    let mut j = 0;
    while i < old.len() && j < new.len() {
        if is_same(i, j) {
            lines.push(DiffLine::Kept(escape(new[j])));
            i += 1;
            j += 1;
        } else if common[i + 1][j] >= common[i][j + 1] {
            lines.push(DiffLine::Removed(escape(old[i])));
            i += 1;
        } else {
            lines.push(DiffLine::Added(escape(new[j])));
            j += 1;
        }
    }
    lines.extend(old[i..].iter().map(|line| DiffLine::Removed(escape(line))));
    lines.extend(new[j..].iter().map(|line| DiffLine::Added(escape(line))));
    if old_text.lines().count().max(new_text.lines().count()) > MAX_LINES {
        lines.push(DiffLine::Kept(format!("… Only the first {MAX_LINES} lines are shown.")));
    }
    lines
}
