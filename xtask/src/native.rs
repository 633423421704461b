//! Commands that run our native programs: `shore`, the simulator and the examples.

use std::path::PathBuf;

use crate::runner::{Outcome, Run, target_directory};
use crate::setup;

/// Builds all native programs. Like `cargo test`, this selects the default members and their dev-dependencies, so
/// both commands use the same features and share their output.
fn build() -> Outcome {
    Run::line("cargo build --locked --quiet --bins --examples").show()
}

/// Builds a program and prepares its command. Examples are named like `examples/apis`.
pub fn program(name: &str) -> Outcome<Run> {
    Ok(Run::new(&program_path(name)?.to_string_lossy()))
}

/// Builds a program and returns its path.
pub fn program_path(name: &str) -> Outcome<PathBuf> {
    build()?;
    Ok(target_directory().join("debug").join(format!("{name}{}", std::env::consts::EXE_SUFFIX)))
}

/// Prepares the command for a Node script that starts `shore`.
pub fn script(command_line: &str) -> Outcome<Run> {
    setup::node()?;
    build()?;
    Ok(Run::line(&format!("node {command_line}")))
}

/// The simulator, fully optimized for long runs.
pub fn simulator() -> Run {
    Run::line("cargo run --locked --quiet --profile sim -p shore-check --")
}

/// `cargo xtask sim`. Without arguments, it lists its commands.
pub fn sim(arguments: &[String]) -> Outcome {
    simulator().args(arguments).go()
}

/// `cargo xtask oracle [OPTION] [TRANSCRIPT]...`: tests/oracle/README.md describes the options.
pub fn oracle(arguments: &[String]) -> Outcome {
    match arguments {
        [name] if matches!(name.as_str(), "cluster" | "snapshots" | "elections" | "joining") => {
            script(&format!("tests/oracle/{name}.mjs"))?.go()
        }
        options => script("tests/oracle/run.mjs")?.args(options).go(),
    }
}

/// `cargo xtask suites [OPTION] [SUITE[:TEST]]...`: tests/suites/README.md describes the options.
pub fn suites(arguments: &[String]) -> Outcome {
    script("tests/suites/run.mjs")?.args(arguments).go()
}

/// `cargo xtask lesson [NAME]...`
pub fn lesson(arguments: &[String]) -> Outcome {
    program("examples/play")?.args(arguments).show()
}

/// `cargo xtask kills [COUNT]`
pub fn kills(arguments: &[String]) -> Outcome {
    let count = arguments.first().map_or("100", String::as_str);
    if !count.parse::<u32>().is_ok_and(|count| count > 0) {
        return Err(format!("`{count}` is not a number of kills"));
    }
    Run::line("cargo test --locked --quiet -p shore-server --test it crash -- --nocapture")
        .env("SHORE_KILLS", count)
        .go()
}
