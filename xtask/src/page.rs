//! Builds the page into `dist/`: its two programs, the JavaScript that loads them, the files of `www/`, and the Code tab.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::{fs, io};

use crate::runner::{Outcome, Run, root, target_directory};
use crate::setup;

/// `app` draws the page, `worker` runs the cluster.
const PROGRAMS: &[&str] = &["app", "worker"];

/// The most that a first visit may download, in KiB of brotli.
const DOWNLOAD_BUDGET: &str = "2048";
/// The most that the Code tab may download later: the npm package, and the editor.
const CODE_TAB_BUDGET: &str = "1900";

/// Everything that the page is built from, except in folders with the names of [`NOT_SOURCES`].
const SOURCES: &[&str] = &["src", "www", "crates", "code", "js/src", "lessons", "Cargo.toml", "Cargo.lock"];
const NOT_SOURCES: &[&str] = &["tests", "check", "native", "node_modules", "wasm"];

/// `cargo xtask build`
pub fn run(_: &[String]) -> Outcome {
    build("wasm", &version())?;
    let dist = root().join("dist");
    let (code_tab, first_visit): (Vec<_>, Vec<_>) =
        files_below(&dist).into_iter().partition(|file| file.starts_with(dist.join("code")));
    let weigh = |budget, files| Run::line("node xtask/tools/weigh.mjs").args([budget]).args(files);
    weigh(DOWNLOAD_BUDGET, first_visit).step("Compressing the page to measure a first visit (20 seconds)")?;
    weigh(CODE_TAB_BUDGET, code_tab).step("Compressing the Code tab, which is loaded when it is opened (15 seconds)")
}

/// Builds the page with a Cargo profile. `dist/` changes only if all steps succeed.
pub fn build(profile: &str, version: &str) -> Outcome {
    setup::wasm_target()?;
    let usual_time =
        if profile == "wasm" { "6 minutes" } else { "5 minutes the first time, 20 seconds after a change" };
    Run::line("cargo build --locked --quiet --package kafka-shore --bins --target wasm32-unknown-unknown --profile")
        .args([profile])
        .env("SHORE_BUILD", version)
        .step(&format!("Compiling the page ({usual_time})"))?;
    let (staging, dist) = (root().join("target/page"), root().join("dist"));
    let file_error = |error: io::Error| format!("cannot write {}: {error}", dist.display());
    copy_static_files(&staging, version).map_err(file_error)?;
    eprintln!("Writing the JavaScript that loads the page (1 minute the first time, then 5 seconds)");
    for program in PROGRAMS {
        let wasm = target_directory().join("wasm32-unknown-unknown").join(profile).join(program).with_extension("wasm");
        let bindgen = Run::line("cargo run --locked --quiet --package shore-bindgen -- no-modules");
        let names = (profile == "serve").then_some("--keep-names");
        bindgen.args([&wasm, &staging, Path::new(program)]).args(names).output()?;
    }
    build_code_tab(profile, &staging.join("code"))?;
    remove(&dist).and_then(|()| fs::rename(&staging, &dist)).map_err(file_error)
}

/// Builds the npm package, whose clients the programs use, and bundles it with the editor.
fn build_code_tab(profile: &str, to: &Path) -> Outcome {
    setup::npm_packages("js")?;
    setup::npm_packages("code")?;
    Run::line("node js/scripts/build.mjs")
        .args((profile == "serve").then_some("--fast"))
        .step("Building the npm package for the Code tab (2 minutes the first time)")?;
    Run::line("node code/build.mjs").args([to]).go()
}

/// Copies `www/` to an empty folder. Each URL in `index.html` gets the version, so that no cache mixes two builds.
fn copy_static_files(to: &Path, version: &str) -> io::Result<()> {
    remove(to)?;
    let www = root().join("www");
    for file in files_below(&www) {
        let copy = to.join(file.strip_prefix(&www).unwrap_or(&file));
        fs::create_dir_all(copy.parent().unwrap_or(to))?;
        fs::copy(&file, copy)?;
    }
    let index = fs::read_to_string(www.join("index.html"))?;
    fs::write(to.join("index.html"), index.replace("{version}", version))
}

fn remove(folder: &Path) -> io::Result<()> {
    if folder.exists() { fs::remove_dir_all(folder) } else { Ok(()) }
}

/// A hash of all sources: it changes with every edit.
pub fn version() -> String {
    let mut hasher = DefaultHasher::new();
    for file in SOURCES.iter().flat_map(|source| files_below(&root().join(source))) {
        fs::read(file).unwrap_or_default().hash(&mut hasher);
    }
    format!("{:016x}", hasher.finish())
}

/// The path itself if it is a file, otherwise all files in this folder and its subfolders, sorted.
fn files_below(path: &Path) -> Vec<PathBuf> {
    if path.is_file() {
        return vec![path.to_owned()];
    }
    let entries = fs::read_dir(path).into_iter().flatten().flatten();
    let sources = entries.filter(|entry| !NOT_SOURCES.iter().any(|name| entry.file_name() == *name));
    let mut paths: Vec<PathBuf> = sources.map(|entry| entry.path()).collect();
    paths.sort();
    paths.iter().flat_map(|path| files_below(path)).collect()
}
