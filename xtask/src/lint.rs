//! `cargo xtask lint` checks formatting, the lints of clippy, rustdoc and Biome, and the licences, sources and versions
//! of dependencies. If cargo-deny is installed, it checks security advisories too.

use crate::crates::{Package, duplicates, packages};
use crate::runner::{Outcome, Run, target_directory};
use crate::{setup, style};

/// Clippy and rustdoc share this selection. Another one would change features, and so rebuild dependencies.
const NATIVE_PACKAGES: &str =
    "--workspace --exclude kafka-shore --exclude shore-worker --exclude shore-npm-bindings --exclude codec-tests";

/// The allowed licences.
const LICENCES: &[&str] = &[
    "0BSD",
    "Apache-2.0",
    "Apache-2.0 WITH LLVM-exception",
    "BSD-2-Clause",
    "BSD-3-Clause",
    "BSL-1.0",
    "CC0-1.0",
    "ISC",
    "MIT",
    "MIT-0",
    "Unicode-3.0",
    "Unlicense",
    "Zlib",
];

const SOURCE: &str = "registry+https://github.com/rust-lang/crates.io-index";

/// Crates that may be used in several versions, with the reason.
const DUPLICATES: &[(&str, &str)] = &[
    ("crypto-common", "as digest"),
    ("digest", "kafka-protocol, which only tests use, needs 0.10, the others 0.11"),
    ("getrandom", "gloo and ring use 0.2, the others 0.4"),
    ("heck", "only for macros"),
    ("prettyplease", "only for macros"),
    ("smallvec", "rpds uses 1, we use 2"),
    ("syn", "macros of yew use 1, of pin-project 2, of serde 3; we ship none of them"),
    ("thiserror", "gloo uses 1, the others 2"),
    ("thiserror-impl", "as thiserror"),
    ("windows-sys", "ring uses 0.52, the others 0.61"),
];

pub fn run(_: &[String]) -> Outcome {
    check_sources()?;
    if setup::find("cargo-deny").is_none() {
        println!("lint: security advisories are not checked; `cargo install cargo-deny` enables this");
        return Ok(());
    }
    Run::line("cargo deny check advisories").go()
}

/// The checks that depend only on the repository. The gate runs these, because new advisories must not fail it.
pub fn check_sources() -> Outcome {
    Run::line("cargo fmt --all --check").go().map_err(|why| format!("{why}; run `cargo fmt --all`"))?;
    let separate = Run::line("cargo fmt --check").within(crate::setup::SMALL_WASM_BINDGEN);
    separate.go().map_err(|why| format!("{why}; run `cargo fmt` there"))?;
    check_web_sources()?;
    dependencies()?;
    style::check()?;
    crate::style_sheets::check()?;
    clippy(&format!("--all-targets {NATIVE_PACKAGES}")).go()?;
    check_rustdoc()?;
    setup::wasm_target()?;
    // `--all-targets` would include the binary of bench-wasm, which is native.
    let packages = "-p kafka-shore -p shore-worker -p shore-wasm-storage -p shore-npm-bindings -p bench-wasm";
    clippy(&format!("--target wasm32-unknown-unknown {packages} --lib --bin app --bin worker --test store")).go()?;
    lint_benchmarks()
}

/// Checks TypeScript, JavaScript and CSS with the settings of `biome.jsonc`.
fn check_web_sources() -> Outcome {
    const BIOME: &str = "node xtask/biome/node_modules/@biomejs/biome/bin/biome";
    setup::npm_packages("xtask/biome")?;
    Run::line(BIOME)
        .args(["format"])
        .go()
        .map_err(|why| format!("{why}; run `npm run format --prefix xtask/biome`"))?;
    Run::line(BIOME).args(["lint", "--error-on-warnings"]).go()
}

/// Finds broken links and invalid markup in the public docs of the libraries.
fn check_rustdoc() -> Outcome {
    let command = format!("cargo doc --locked --quiet --no-deps --lib {NATIVE_PACKAGES}");
    Run::line(&command).env("RUSTDOCFLAGS", "-Dwarnings").go()
}

fn clippy(selection: &str) -> Run {
    Run::line(&format!("cargo clippy --locked --quiet {selection} -- -D warnings"))
}

/// `bench/` is a workspace of its own.
fn lint_benchmarks() -> Outcome {
    Run::line("cargo fmt --check").within("bench").go().map_err(|why| format!("{why}; run `cargo fmt` there"))?;
    // These variables keep a build script from compiling librdkafka, which clippy does not need.
    clippy("--all-targets")
        .within("bench")
        .env("CARGO_FEATURE_STATIC_EXTERNAL", "1")
        .env("DEP_LIBRDKAFKA_STATIC_ROOT", "/nowhere")
        .env("CARGO_TARGET_DIR", target_directory().join("bench-lint"))
        .go()
}

fn dependencies() -> Outcome {
    let packages = packages()?;
    let dependencies: Vec<&Package> = packages.iter().filter(|package| !package.is_ours()).collect();
    let mut wrong = Vec::new();
    for package in &dependencies {
        let Package { name, version, .. } = package;
        let licence = package.license.as_deref().unwrap_or("none");
        if !is_allowed(licence) {
            wrong.push(format!("{name} {version} has the licence {licence}"));
        }
        if package.source.as_deref() != Some(SOURCE) {
            wrong.push(format!("{name} {version} comes from {}", package.source.as_deref().unwrap_or("nowhere")));
        }
    }
    for (name, versions) in duplicates()? {
        if !DUPLICATES.iter().any(|(known, _)| *known == name) {
            wrong.push(format!("{name} is used in versions {}", versions.join(" and ")));
        }
    }
    if wrong.is_empty() {
        println!("lint: the licences and sources of {} crates are allowed", dependencies.len());
        return Ok(());
    }
    Err(format!("dependencies:\n  {}", wrong.join("\n  ")))
}

/// Whether one of the alternatives in a licence expression has only allowed licences.
fn is_allowed(expression: &str) -> bool {
    let plain = expression.replace(['(', ')'], "").replace('/', " OR ");
    plain.split(" OR ").any(|alternative| alternative.split(" AND ").all(|licence| LICENCES.contains(&licence.trim())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_alternative_of_a_licence_must_be_allowed() {
        let cases = [
            ("MIT", true),
            ("MIT OR GPL-3.0", true),
            ("MIT/Apache-2.0", true),
            ("(MIT OR Apache-2.0) AND Unicode-3.0", true),
            ("Apache-2.0 WITH LLVM-exception", true),
            ("GPL-3.0", false),
            ("MIT AND GPL-3.0", false),
            ("none", false),
        ];
        for (expression, allowed) in cases {
            assert_eq!(is_allowed(expression), allowed, "{expression}");
        }
    }
}
