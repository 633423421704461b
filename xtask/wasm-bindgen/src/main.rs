//! Has those options of `wasm-bindgen` that Trunk, the benchmarks and the build of the npm package use.
//!
//! Trunk runs this program for both modules after any change, even one of CSS, and this build of it is slow. So it does
//! nothing if its output is up to date.

use std::error::Error;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::SystemTime;

use wasm_bindgen_cli_support::Bindgen;

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if arguments == ["--version"] {
        println!("wasm-bindgen {}", env!("CARGO_PKG_VERSION"));
        return ExitCode::SUCCESS;
    }
    match generate(&arguments) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("wasm-bindgen: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn generate(arguments: &[String]) -> Result<(), Box<dyn Error>> {
    let mut bindgen = Bindgen::new();
    bindgen.typescript(true).omit_default_module_path(false);
    let mut input = None;
    let mut out_dir = None;
    let mut out_name = None;
    for argument in arguments {
        match argument.split_once('=').unwrap_or((argument, "")) {
            ("--target", "web") => bindgen.web(true)?,
            ("--target", "no-modules") => bindgen.no_modules(true)?,
            ("--target", "nodejs") => bindgen.nodejs(true)?,
            ("--out-name", name) => bindgen.out_name(out_name.insert(name)),
            ("--out-dir", directory) => {
                out_dir = Some(Path::new(directory));
                continue;
            }
            ("--no-typescript", "") => bindgen.typescript(false),
            ("--remove-name-section", "") => bindgen.remove_name_section(true),
            ("--omit-default-module-path", "") => bindgen.omit_default_module_path(true),
            _ if argument.starts_with('-') => {
                return Err(format!("this small build lacks {argument}; put wasm-bindgen-cli into target/tools").into());
            }
            _ => bindgen.input_path(input.insert(PathBuf::from(argument))),
        };
    }
    let input = input.ok_or("the input file is missing")?;
    let out_dir = out_dir.ok_or("--out-dir=DIR is missing")?;
    let name = out_name.or_else(|| input.file_stem()?.to_str()).ok_or("--out-name=NAME is missing")?;

    let outputs = [".js", ".d.ts", "_bg.wasm"].map(|suffix| out_dir.join(format!("{name}{suffix}")));
    // The input is described before it is read, so that a change during this run causes another one.
    let inputs = (env!("CARGO_PKG_VERSION"), arguments, modified(&input));
    let fingerprint = || format!("{inputs:?} {:?}", outputs.each_ref().map(|path| modified(path)));
    let fingerprint_file = input.with_extension("bindgen-fingerprint");
    if fs::read_to_string(&fingerprint_file).is_ok_and(|saved| saved == fingerprint()) {
        return Ok(());
    }
    bindgen.generate(out_dir)?;
    Ok(fs::write(fingerprint_file, fingerprint())?)
}

fn modified(path: &Path) -> Option<SystemTime> {
    fs::metadata(path).and_then(|metadata| metadata.modified()).ok()
}
