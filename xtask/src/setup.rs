//! Installs missing tools. If that fails, the error has the command to run.

use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use crate::crates::locked_version;
use crate::runner::{Outcome, Run, root};

const TRUNK_VERSION: &str = "0.21.14";
pub const SMALL_WASM_BINDGEN: &str = "xtask/wasm-bindgen";

/// Where Cargo and conda install our tools. Both put programs into `bin`.
const TOOLS: &str = "target/tools";
/// Each package has its own environment, because creating one replaces what was there.
const TRUNK_ENVIRONMENT: &str = "target/tools/conda";
const BINARYEN_ENVIRONMENT: &str = "target/tools/binaryen";

/// PATH, with our own tools first.
pub fn search_path() -> OsString {
    let ours = [TOOLS, TRUNK_ENVIRONMENT, BINARYEN_ENVIRONMENT].map(|directory| root().join(directory).join("bin"));
    let theirs = env::var_os("PATH").unwrap_or_default();
    env::join_paths(ours.into_iter().chain(env::split_paths(&theirs))).unwrap_or(theirs)
}

/// Finds a program in PATH.
pub fn find(program: &str) -> Option<PathBuf> {
    let file = format!("{program}{}", env::consts::EXE_SUFFIX);
    env::split_paths(&search_path()).map(|directory| directory.join(&file)).find(|path| path.is_file())
}

/// Fails with the remedy if a program is missing.
fn require(program: &str, remedy: &str) -> Outcome {
    find(program).map(drop).ok_or_else(|| format!("`{program}` is missing; {remedy}"))
}

pub fn wasm_target() -> Outcome {
    let installed = wasm_target_directory().is_some_and(|directory| directory.is_dir());
    if installed {
        return Ok(());
    }
    Run::line("rustup target add wasm32-unknown-unknown")
        .quiet_step("Installing the Rust target wasm32-unknown-unknown (30 seconds, once)")
        .map_err(|why| format!("{why}; run `rustup target add wasm32-unknown-unknown`"))
}

fn wasm_target_directory() -> Option<PathBuf> {
    let sysroot = Run::line("rustc --print sysroot").output().ok()?;
    Some(Path::new(sysroot.trim()).join("lib/rustlib/wasm32-unknown-unknown/lib"))
}

pub fn node() -> Outcome {
    require("node", "install Node.js 26 or newer (https://nodejs.org)")
}

pub fn python() -> Outcome {
    require("python3", "install Python 3.14 or newer with its venv module")
}

pub fn java() -> Outcome {
    require("javac", "install a JDK, version 25 or newer")?;
    require("mvn", "install Maven 3.10 or newer")
}

pub fn go() -> Outcome {
    require("go", "install Go 1.27 or newer (https://go.dev)")
}

pub fn kcat() -> Outcome {
    require("kcat", "install kcat 1.7 (https://github.com/edenhill/kcat)")
}

pub fn firefox() -> Outcome {
    require("firefox-esr", "").or_else(|_| require("firefox", "install Firefox (in Debian, firefox-esr)"))
}

pub fn webkit() -> Outcome {
    const REMEDY: &str = "as root, run `apt-get install -y webkit2gtk-driver xvfb xauth`";
    require("WebKitWebDriver", REMEDY)?;
    require("xvfb-run", REMEDY)
}

pub fn postgres() -> Outcome {
    require("initdb", "install PostgreSQL, and add the directory of `pg_config --bindir` to PATH")
}

pub fn cmake() -> Outcome {
    require("cmake", "install CMake, a C++ compiler and OpenSSL's headers")
}

/// Installs Trunk unless PATH has a recent one: a prebuilt one if possible, because compiling it takes minutes.
pub fn trunk() -> Outcome {
    if has_trunk() {
        return Ok(());
    }
    let package = format!("trunk@{TRUNK_VERSION}");
    if (binstall(&package) || install_from_conda_forge(&format!("trunk={TRUNK_VERSION}"), TRUNK_ENVIRONMENT))
        && has_trunk()
    {
        return Ok(());
    }
    compile(&package, &[], "3 minutes")
}

/// Installs Binaryen's `wasm-split` if that is possible. Without it, the core of the site stays one module.
pub fn wasm_split() {
    if find("wasm-split").is_none() && !install_from_conda_forge("binaryen=121", BINARYEN_ENVIRONMENT) {
        eprintln!("wasm-split is missing, so a first visit will be slower; install Binaryen, or micromamba");
    }
}

fn has_trunk() -> bool {
    Run::line("trunk --version").output().is_ok_and(|printed| is_recent_trunk(&printed))
}

fn is_recent_trunk(printed_version: &str) -> bool {
    let numbers = |version: &str| version.split(['.', '-']).map_while(|part| part.parse().ok()).collect::<Vec<u32>>();
    printed_version.trim().strip_prefix("trunk ").is_some_and(|version| numbers(version) >= numbers(TRUNK_VERSION))
}

/// Installs `wasm-bindgen`, unless PATH has it in the version of the crate `wasm-bindgen`.
pub fn wasm_bindgen() -> Outcome {
    if has_wasm_bindgen()? || binstall(&wasm_bindgen_package()?) {
        return Ok(());
    }
    let install = Run::line("cargo install --force --locked --path").args([SMALL_WASM_BINDGEN, "--root", TOOLS]);
    install.args(["--target-dir", "target/tools/build"]).step("Compiling wasm-bindgen (about a minute, once)")
}

pub fn wasm_bindgen_test_runner() -> Outcome {
    const RUNNER: &str = "wasm-bindgen-test-runner";
    let package = wasm_bindgen_package()?;
    if has_version_of_wasm_bindgen(RUNNER)? || binstall(&package) {
        return Ok(());
    }
    let hot_crates = ["walrus", "wasmparser"];
    let optimize = hot_crates.map(|name| format!("--config=profile.release.package.{name}.opt-level=1"));
    // The default feature is a TLS library in C, which only remote WebDriver servers need.
    let selection = ["--no-default-features", "--bin", RUNNER].map(String::from);
    compile(&package, &[&optimize[..], &selection].concat(), "1 minute")
}

pub fn has_wasm_bindgen() -> Outcome<bool> {
    has_version_of_wasm_bindgen("wasm-bindgen")
}

fn has_version_of_wasm_bindgen(program: &str) -> Outcome<bool> {
    let version = locked_version("wasm-bindgen")?;
    let printed = Run::new(program).args(["--version"]).output();
    Ok(printed.is_ok_and(|text| text.split_whitespace().any(|word| word == version)))
}

fn wasm_bindgen_package() -> Outcome<String> {
    Ok(format!("wasm-bindgen-cli@{}", locked_version("wasm-bindgen")?))
}

/// Returns whether cargo-binstall is present and has downloaded the package.
fn binstall(package: &str) -> bool {
    let install =
        Run::line("cargo binstall --force --no-confirm --disable-strategies compile --root").args([TOOLS, package]);
    find("cargo-binstall").is_some() && install.quiet_step(&format!("Downloading {package} (10 seconds, once)")).is_ok()
}

/// Returns whether micromamba or conda is present and has installed the package.
fn install_from_conda_forge(package: &str, environment: &str) -> bool {
    ["micromamba", "conda"].into_iter().filter(|program| find(program).is_some()).any(|program| {
        let create = Run::new(program).args(["create", "--yes", "--override-channels", "--channel", "conda-forge"]);
        let create = create.args(["--prefix"]).args([root().join(environment)]).args([package]);
        create.quiet_step(&format!("Downloading {package} from conda-forge (10 seconds, once)")).is_ok()
    })
}

/// Compiles a tool without optimization, which would double the time. `options` are for `cargo install`.
fn compile(package: &str, options: &[String], usual_time: &str) -> Outcome {
    eprintln!("Compiling {package} ({usual_time}, once)");
    let install = |locked: Option<&str>| {
        Run::line("cargo install --force --config profile.release.opt-level=0 --config profile.release.lto='off'")
            .args(options)
            .args(["--config=profile.release.codegen-units=16", "--root", TOOLS, package])
            .args(locked)
            .show()
    };
    // Some registries lack a version that the package's own lock file names.
    install(Some("--locked")).or_else(|_| {
        eprintln!("Trying again without the lock file of {package}");
        install(None)
    })
}

/// Installs the npm packages of a directory if its lock file has changed.
pub fn npm_packages(directory: &str) -> Outcome {
    node()?;
    Run::line("node scripts/install-packages.mjs").args([directory]).show()
}

/// Installs Chromium and its driver.
pub fn chromium() -> Outcome {
    const REMEDY: &str = "apt-get install -y chromium chromium-driver";
    if (env::var_os("CHROMIUM").is_some() || find("chromium").is_some()) && find("chromedriver").is_some() {
        return Ok(());
    }
    let is_root = Run::line("id -u").output().is_ok_and(|id| id.trim() == "0");
    if find("apt-get").is_none() || !is_root {
        return Err(format!("Chromium or its driver is missing; as root, run `{REMEDY}`"));
    }
    let apt = |line: &str| Run::line(line).env("DEBIAN_FRONTEND", "noninteractive");
    apt("apt-get update")
        .output()
        .and_then(|_| apt(REMEDY).quiet_step("Installing Chromium and its driver with apt (1 minute, once)"))
        .map_err(|why| format!("{why}; run `{REMEDY}`"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_small_wasm_bindgen_has_the_version_of_the_crate() {
        let version = locked_version("wasm-bindgen").unwrap();
        let manifest = std::fs::read_to_string(root().join(SMALL_WASM_BINDGEN).join("Cargo.toml")).unwrap();
        for line in [format!("version = \"{version}\""), format!("wasm-bindgen-cli-support = \"={version}\"")] {
            assert!(manifest.contains(&line), "{SMALL_WASM_BINDGEN}/Cargo.toml needs `{line}`");
        }
    }

    #[test]
    fn an_old_trunk_or_another_program_of_that_name_is_not_used() {
        let cases = [
            ("trunk 0.21.14\n", true),
            ("trunk 0.22.0-beta.1\n", true),
            ("trunk 0.21.2\n", false),
            ("1.24.0\n", false),
        ];
        for (printed, is_recent) in cases {
            assert_eq!(is_recent_trunk(printed), is_recent, "{printed}");
        }
    }
}
