//! Builds the native test programs without optimization, so that they compile in a third of the time.
//!
//! The tests spend their time in the libraries, and these stay optimized. Cargo has no setting for this, because a
//! profile applies to all targets of a package. So Cargo calls this program in place of `rustc`.

use std::ffi::OsString;
use std::process::{Command, ExitCode};
use std::{env, fs};

use crate::runner::{Outcome, Run, target_directory};

/// Set if Cargo calls this program in place of `rustc`.
const WRAPS_RUSTC: &str = "XTASK_WRAPS_RUSTC";

/// Builds the native programs and their tests. A later `cargo test` finds them up to date.
pub fn build() -> Outcome {
    let build = Run::line("cargo build --locked --bins --examples --tests");
    // Cargo has only one wrapper, and the developer's own is probably a cache.
    if env::var_os("RUSTC_WRAPPER").is_some() {
        return build.go();
    }
    // Cargo runs a copy, because the build may replace this program.
    let copy = target_directory().join(format!("rustc-wrapper{}", env::consts::EXE_SUFFIX));
    env::current_exe()
        .and_then(|program| fs::copy(program, &copy))
        .map_err(|error| format!("cannot write {}: {error}", copy.display()))?;
    build.env("RUSTC_WRAPPER", copy).env(WRAPS_RUSTC, "1").go()
}

pub fn is_called_as_rustc() -> bool {
    env::var_os(WRAPS_RUSTC).is_some()
}

/// Cargo passes the path of `rustc`, followed by its arguments.
pub fn run_rustc() -> ExitCode {
    let mut arguments: Vec<OsString> = env::args_os().skip(1).collect();
    if arguments.iter().any(|argument| argument == "--test") {
        arguments.push("-Copt-level=0".into());
    }
    match Command::new(&arguments[0]).args(&arguments[1..]).status() {
        Ok(status) if status.success() => ExitCode::SUCCESS,
        Ok(_) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("cannot run {}: {error}", arguments[0].display());
            ExitCode::FAILURE
        }
    }
}
