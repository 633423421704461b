//! `cargo xtask binary` and `cargo xtask wheel`: the program `shore` with the page in it, alone or in a Python package.

use std::fs;
use std::path::PathBuf;
use std::thread;

use crate::runner::{Outcome, Profile, Run, target_directory};
use crate::{page, setup};

/// crates/server/build.rs reads this variable.
const EMBEDDED_PAGE: &str = "SHORE_EMBED_PAGE";
const MATURIN: &str = "maturin==1.17.3";

pub fn run(_: &[String]) -> Outcome {
    println!("\nThe program is {}. It needs no other file.", build_program()?.display());
    Ok(())
}

/// Returns the path of the release build.
pub fn build_program() -> Outcome<PathBuf> {
    let build = || Run::line("cargo build --locked --release -p shore-server");
    // Linking and bundling the page leave cores idle, so the program compiles meanwhile. The second build adds the page.
    thread::scope(|scope| {
        let program = scope.spawn(|| build().show());
        page::build(Profile::Release)?;
        program.join().expect("the thread does not panic")
    })?;
    build().env(EMBEDDED_PAGE, page::output_directory(Profile::Release)).show()?;
    Ok(target_directory().join("release").join(format!("shore{}", std::env::consts::EXE_SUFFIX)))
}

pub fn wheel(_: &[String]) -> Outcome {
    let folder = build_wheel(Profile::Release)?;
    println!("\nInstall the package with\n\n    pip install --no-index --find-links {} kafka-shore", folder.display());
    Ok(())
}

/// Returns a folder that has only the new wheel.
pub fn build_wheel(profile: Profile) -> Outcome<PathBuf> {
    setup::python()?;
    let maturin = install_maturin()?;
    page::build(profile)?;
    let folder = target_directory().join("wheels");
    let _ = fs::remove_dir_all(&folder);
    let release = (profile == Profile::Release).then_some("--release");
    let build = maturin.args(["build", "--locked"]).args(release).args(["--out".as_ref(), folder.as_os_str()]);
    build.within("packages/python").env(EMBEDDED_PAGE, page::output_directory(profile)).show()?;
    Ok(folder)
}

fn install_maturin() -> Outcome<Run> {
    let environment = target_directory().join("tools").join(MATURIN.replace("==", "-"));
    let programs = environment.join(if cfg!(windows) { "Scripts" } else { "bin" });
    let program = |name: &str| Run::new(&programs.join(name).to_string_lossy());
    if !program("maturin").args(["--version"]).succeeds() {
        Run::line("python3 -m venv").args([&environment]).quiet_step("Creating a Python environment for maturin")?;
        program("pip").args(["install", MATURIN]).quiet_step("Installing maturin")?;
    }
    Ok(program("maturin"))
}
