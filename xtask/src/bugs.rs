//! `cargo xtask bugs [WORD]...` plants known bugs, and fails unless the simulated runs find each of them.
//!
//! All bugs of `crates/check/bugs.txt` are planted in one copy of the sources, each behind a switch. So one build is
//! enough.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use crate::runner::{Outcome, Run, root};

const BUGS: &str = "crates/check/bugs.txt";
const COPY: &str = "target/bugs";
/// The switches: an environment variable has the number of the bug.
const SWITCHES: &str = r#"
pub fn is_planted(bug: usize) -> bool {
    static PLANTED: std::sync::OnceLock<Option<usize>> = std::sync::OnceLock::new();
    *PLANTED.get_or_init(|| std::env::var("PLANTED_BUG").ok()?.parse().ok()) == Some(bug)
}
"#;
/// How many seeds of each kind may run until a bug is found.
const SEEDS: &str = "500";
/// How many seeds must pass with all bugs switched off.
const CONTROL_SEEDS: &str = "20";
/// Stands for the tests in `crates/page-model/tests/checker`.
const PAGE_CHECKER: &str = "page";
const PAGE_SEEDS: &str = "0..20";

struct Bug<'a> {
    description: &'a str,
    /// A bug needs several edits if the code has several defences against it.
    edits: Vec<Edit<'a>>,
}

struct Edit<'a> {
    file: &'a str,
    right: &'a str,
    wrong: &'a str,
}

impl<'a> Bug<'a> {
    fn parse(paragraph: &'a str) -> Outcome<Self> {
        let malformed = || format!("{BUGS}: expected a description, a file, - and + in:\n{paragraph}");
        let (description, rest) = paragraph.split_once('\n').ok_or_else(malformed)?;
        let lines: Vec<&str> = rest.lines().collect();
        let edits = lines.chunks(3).map(Edit::parse).collect::<Option<_>>().ok_or_else(malformed)?;
        Ok(Self { description, edits })
    }

    /// The command of `shore-check` whose runs execute the bug's code, or [`PAGE_CHECKER`].
    fn hunt_command(&self) -> &'static str {
        let crate_name = self.edits[0].file.split('/').nth(1);
        match crate_name {
            Some("streams") => "pipeline-hunt",
            Some("registry") => "registry-run-hunt",
            Some("connect") if self.edits[0].file.contains("/mirror/") => "failover-run-hunt",
            Some("connect") => "connect-run-hunt",
            Some("view") => PAGE_CHECKER,
            _ => "hunt",
        }
    }
}

impl<'a> Edit<'a> {
    fn parse(lines: &[&'a str]) -> Option<Self> {
        let [file, right, wrong] = lines else { return None };
        Some(Self { file, right: right.strip_prefix("- ")?, wrong: wrong.strip_prefix("+ ")? })
    }

    /// Puts both expressions into the source, with a switch.
    fn plant(&self, number: usize, source: &str) -> Outcome<String> {
        let Self { file, right, wrong } = self;
        match source.matches(right).count() {
            1 => {
                let both = format!("(if shore_base::is_planted({number}) {{ {wrong} }} else {{ {right} }})");
                Ok(source.replace(right, &both))
            }
            count => Err(format!("{file} contains `{right}` {count} times instead of once; change {BUGS}")),
        }
    }
}

pub fn run(words: &[String]) -> Outcome {
    let text = read(BUGS)?;
    let bugs = parse(&text)?;
    let is_chosen = |bug: &Bug<'_>| words.is_empty() || words.iter().any(|word| bug.description.contains(word));
    if !bugs.iter().any(is_chosen) {
        return Err(format!("no description in {BUGS} contains one of these words"));
    }
    plant(&bugs)?;
    let build = Run::line("cargo build --locked --quiet --profile sim -p shore-check --target-dir target").within(COPY);
    build.env("RUSTFLAGS", "--allow warnings").go()?;
    let program = root().join(COPY).join("target/sim/shore-check");
    let hunt = |command, seeds, bug: &str| {
        if command == PAGE_CHECKER {
            return hunt_in_page(bug);
        }
        Run::new(&program.to_string_lossy()).args([command, seeds]).env("PLANTED_BUG", bug).output()
    };
    let is_found = |result: &str| {
        ["seed ", "cluster ", "pipeline ", "registry-run ", "connect-run ", "failover-run "]
            .iter()
            .any(|kind| result.starts_with(kind))
    };
    let commands: BTreeSet<_> = bugs.iter().filter(|bug| is_chosen(bug)).map(Bug::hunt_command).collect();
    for command in commands {
        let control = hunt(command, CONTROL_SEEDS, "none")?;
        if is_found(&control) {
            return Err(format!("a run fails although no bug is switched on: {control}"));
        }
    }
    let mut missed = Vec::new();
    for (number, bug) in bugs.iter().enumerate().filter(|(_, bug)| is_chosen(bug)) {
        let result = hunt(bug.hunt_command(), SEEDS, &number.to_string())?;
        println!("{}\n    {}", bug.description, result.trim().chars().take(300).collect::<String>());
        if !is_found(&result) {
            missed.push(bug.description);
        }
    }
    if missed.is_empty() {
        println!("All planted bugs were found");
        return Ok(());
    }
    Err(format!("{SEEDS} seeds did not find these planted bugs:\n  {}", missed.join("\n  ")))
}

/// Returns the first failure, which begins with its seed, as the output of `shore-check` does.
fn hunt_in_page(bug: &str) -> Outcome<String> {
    let test = Run::line("cargo test --locked --profile sim -p shore-page-model --test checker --target-dir target");
    let test = test.within(COPY).env("RUSTFLAGS", "--allow warnings").env("SHORE_PAGE_SEEDS", PAGE_SEEDS);
    match test.env("PLANTED_BUG", bug).args(["--", "--nocapture"]).output() {
        Ok(_) => Ok("all seeds pass".to_owned()),
        Err(output) => output.lines().find(|line| line.starts_with("seed ")).map(str::to_owned).ok_or(output.clone()),
    }
}

fn parse(text: &str) -> Outcome<Vec<Bug<'_>>> {
    text.trim_end().split("\n\n").skip(1).map(Bug::parse).collect()
}

fn read(file: &str) -> Outcome<String> {
    fs::read_to_string(root().join(file)).map_err(|error| format!("cannot read {file}: {error}"))
}

/// Copies the sources and plants the bugs. Files that stay the same are not written again, so the next build is faster.
fn plant(bugs: &[Bug<'_>]) -> Outcome {
    let failed = |path: &Path, error: std::io::Error| format!("cannot copy {}: {error}", path.display());
    let workspace = "bench/wasm crates fuzz src tests/codecs xtask Cargo.toml Cargo.lock rust-toolchain.toml";
    let files = Run::line(&format!("git ls-files --cached --others --exclude-standard {workspace}")).output()?;
    for name in workspace.split(' ') {
        let copy = root().join(COPY).join(name);
        remove_stale_files(&root().join(name), &copy).map_err(|error| failed(&copy, error))?;
    }
    for file in files.lines() {
        let from = root().join(file);
        let to = root().join(COPY).join(file);
        let Ok(mut content) = fs::read(&from) else { continue };
        for (number, bug) in bugs.iter().enumerate() {
            for edit in bug.edits.iter().filter(|edit| edit.file == file) {
                content = edit.plant(number, &String::from_utf8_lossy(&content))?.into();
            }
        }
        if file == "crates/base/src/lib.rs" {
            content.extend(SWITCHES.bytes());
        }
        if fs::read(&to).ok().as_ref() != Some(&content) {
            let folder = to.parent().unwrap_or(&to);
            fs::create_dir_all(folder).and_then(|()| fs::write(&to, &content)).map_err(|error| failed(&to, error))?;
        }
    }
    Ok(())
}

/// Removes the files that the original no longer has. A module that has moved would otherwise exist twice.
fn remove_stale_files(original: &Path, copy: &Path) -> std::io::Result<()> {
    match (original.exists(), copy.is_dir()) {
        (true, true) => {
            for entry in fs::read_dir(copy)? {
                let name = entry?.file_name();
                remove_stale_files(&original.join(&name), &copy.join(&name))?;
            }
            Ok(())
        }
        (false, true) => fs::remove_dir_all(copy),
        (false, false) if copy.exists() => fs::remove_file(copy),
        (_, false) => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_copy_loses_deleted_files_and_folders() {
        let copy = std::env::temp_dir().join(format!("shore-stale-{}", std::process::id()));
        fs::create_dir_all(copy.join("src/deleted")).unwrap();
        for file in ["src/bugs.rs", "src/deleted.rs", "src/deleted/mod.rs"] {
            fs::write(copy.join(file), "").unwrap();
        }
        remove_stale_files(&root().join("xtask"), &copy).unwrap();
        let left: Vec<_> = fs::read_dir(copy.join("src")).unwrap().map(|entry| entry.unwrap().file_name()).collect();
        fs::remove_dir_all(&copy).unwrap();
        assert_eq!(left, ["bugs.rs"]);
    }

    /// Otherwise only the long run would notice that a refactoring has changed one of the expressions.
    #[test]
    fn each_bug_can_be_planted() {
        let text = read(BUGS).unwrap();
        let bugs = parse(&text).unwrap();
        assert!(!bugs.is_empty());
        for edit in bugs.iter().flat_map(|bug| &bug.edits) {
            edit.plant(0, &read(edit.file).unwrap()).unwrap();
        }
    }
}
