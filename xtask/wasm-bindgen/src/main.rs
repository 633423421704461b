//! Has those options of `wasm-bindgen` that Trunk, the benchmarks and the build of the npm package use.

use std::error::Error;
use std::process::ExitCode;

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
    let mut out_dir = None;
    for argument in arguments {
        match argument.split_once('=').unwrap_or((argument, "")) {
            ("--target", "web") => bindgen.web(true)?,
            ("--target", "no-modules") => bindgen.no_modules(true)?,
            ("--target", "nodejs") => bindgen.nodejs(true)?,
            ("--out-name", name) => bindgen.out_name(name),
            ("--out-dir", directory) => {
                out_dir = Some(directory);
                continue;
            }
            ("--no-typescript", "") => bindgen.typescript(false),
            ("--remove-name-section", "") => bindgen.remove_name_section(true),
            ("--omit-default-module-path", "") => bindgen.omit_default_module_path(true),
            _ if argument.starts_with('-') => {
                return Err(format!("this small build lacks {argument}; put wasm-bindgen-cli into target/tools").into());
            }
            _ => bindgen.input_path(argument),
        };
    }
    Ok(bindgen.generate(out_dir.ok_or("--out-dir=DIR is missing")?)?)
}
