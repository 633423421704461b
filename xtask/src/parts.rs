//! Runs the parts of a list of tests, and prints a summary.

use std::time::Instant;

use crate::runner::Outcome;
use crate::{log, test};

pub struct Part {
    pub name: &'static str,
    pub about: &'static str,
    /// Finds or installs the tools that the part needs. An error is the reason to skip the part.
    pub needs: &'static [fn() -> Outcome],
    pub run: fn() -> Outcome,
}

/// Runs the parts that the arguments name, or all if they name none. With `--strict`, a skipped part is a failure.
pub fn run(parts: &'static [Part], arguments: &[String]) -> Outcome {
    let is_strict = arguments.iter().any(|argument| argument == "--strict");
    let chosen = choose_parts(parts, arguments)?;
    let start = Instant::now();
    let mut reports = Vec::new();
    for (index, part) in chosen.iter().enumerate() {
        println!("\n[{}/{}] {}: {}", index + 1, chosen.len(), part.name, part.about);
        reports.push(run_part(part)?);
    }
    println!();
    for report in &reports {
        report.print_failure_output();
    }
    for report in &reports {
        report.print_summary();
    }
    println!("{:<10} {:>4} s", "total", start.elapsed().as_secs());
    let failed = reports.iter().filter(|report| report.verdict.is_failure(is_strict));
    let failed: Vec<&str> = failed.map(|report| report.name).collect();
    if failed.is_empty() {
        println!("No part has failed. Their output is in {}.", log::FOLDER);
        return Ok(());
    }
    Err(format!("these parts did not pass: {}; their whole output is in {}", failed.join(", "), log::FOLDER))
}

fn choose_parts(parts: &'static [Part], arguments: &[String]) -> Outcome<Vec<&'static Part>> {
    let names: Vec<&str> = arguments.iter().map(String::as_str).filter(|argument| *argument != "--strict").collect();
    if let Some(unknown) = names.iter().find(|name| !parts.iter().any(|part| part.name == **name)) {
        let mut error = format!("unknown part or option `{unknown}`");
        for (command, parts) in test::LISTS {
            let names: Vec<&str> = parts.iter().map(|part| part.name).collect();
            error += &format!("\n`cargo xtask {command}` has the parts {}", names.join(", "));
        }
        return Err(error);
    }
    Ok(parts.iter().filter(|part| names.is_empty() || names.contains(&part.name)).collect())
}

fn run_part(part: &Part) -> Outcome<Report> {
    log::start(part.name)?;
    let start = Instant::now();
    let verdict = match part.needs.iter().try_for_each(|prepare| prepare()) {
        Err(reason) => Verdict::Skipped(reason),
        Ok(()) => (part.run)().map_or_else(Verdict::Failed, |()| Verdict::Passed),
    };
    let report = Report { name: part.name, seconds: start.elapsed().as_secs(), verdict };
    report.print_summary();
    Ok(report)
}

struct Report {
    name: &'static str,
    seconds: u64,
    verdict: Verdict,
}

enum Verdict {
    Passed,
    /// A tool is missing.
    Skipped(String),
    Failed(String),
}

impl Verdict {
    fn is_failure(&self, is_strict: bool) -> bool {
        match self {
            Self::Passed => false,
            Self::Skipped(_) => is_strict,
            Self::Failed(_) => true,
        }
    }
}

impl Report {
    fn print_failure_output(&self) {
        let (Verdict::Skipped(reason) | Verdict::Failed(reason)) = &self.verdict else { return };
        if let Some((_, details)) = reason.split_once('\n') {
            println!("=== {} ended with\n{details}\n", self.name);
        }
    }

    fn print_summary(&self) {
        let first_line = |reason: &str| reason.lines().next().unwrap_or_default().to_owned();
        let verdict = match &self.verdict {
            Verdict::Passed => "passed".to_owned(),
            Verdict::Skipped(reason) => format!("SKIPPED: {}", first_line(reason)),
            Verdict::Failed(reason) => format!("FAILED: {}", first_line(reason)),
        };
        println!("{:<10} {:>4} s  {verdict}", self.name, self.seconds);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test::{LONG_RUN, TESTS};

    #[test]
    fn arguments_choose_parts() {
        let chosen = |parts, line: &str| {
            let arguments: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
            choose_parts(parts, &arguments).map(|parts| parts.iter().map(|part| part.name).collect::<Vec<_>>())
        };
        assert_eq!(chosen(TESTS, "--strict").unwrap().len(), TESTS.len());
        assert_eq!(chosen(TESTS, "web unit"), Ok(vec!["unit", "web"]));
        assert_eq!(chosen(LONG_RUN, "bugs"), Ok(vec!["bugs"]));
        assert!(chosen(TESTS, "lint").unwrap_err().contains("`cargo xtask check` has the parts lint"));
        assert!(chosen(TESTS, "--lnog").unwrap_err().starts_with("unknown part or option `--lnog`"));
    }

    #[test]
    fn a_skipped_part_fails_only_a_strict_run() {
        let skipped = Verdict::Skipped("`node` is missing".to_owned());
        assert!(skipped.is_failure(true) && !skipped.is_failure(false));
        assert!(Verdict::Failed(String::new()).is_failure(false));
    }
}
