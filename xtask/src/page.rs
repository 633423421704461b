//! `cargo xtask serve` and `cargo xtask build`: install what Trunk needs, and run it. Trunk.toml and index.html
//! describe the build.

use std::net::TcpListener;
use std::thread;

use crate::docs;
use crate::runner::{Outcome, Profile, Run};
use crate::setup;

const DEFAULT_PORT: &str = "8080";

/// `cargo xtask serve [PORT]`
pub fn serve(arguments: &[String]) -> Outcome {
    let port = match arguments {
        [] => DEFAULT_PORT,
        [port] => port,
        _ => return Err("the usage is `serve [PORT]`; for other options, run `trunk serve` itself".to_owned()),
    };
    let port: u16 = port.parse().map_err(|_| format!("`{port}` is not a port; the usage is `serve [PORT]`"))?;
    // Trunk would notice this only after the build.
    TcpListener::bind(("127.0.0.1", port)).map_err(|error| {
        format!("cannot listen on port {port}: {error}; choose another, as in `cargo xtask serve 8081`")
    })?;
    install_trunk()?;
    // A wasm-bindgen that was installed earlier needs no test build.
    if !setup::has_wasm_bindgen()?
        && let Err(why) = run_trunk_build(Profile::Dev, false)
    {
        install_wasm_bindgen_after(why)?;
    }
    // Hides Trunk's lines about hooks and tools.
    let serve =
        trunk("serve").args(["--port", &port.to_string()]).env("RUST_LOG", "warn,trunk::build=info,trunk::serve=info");
    serve.step("Starting Trunk's server, which builds the page again after each change. Ctrl-C stops it.")
}

/// `cargo xtask build`
pub fn build_release(_: &[String]) -> Outcome {
    setup::wasm_split();
    build_for(Profile::Release, true)?;
    docs::build_site(&[])?;
    Run::line("node scripts/check-size.mjs page").step("Compressing the page to check its size (30 seconds)")
}

/// `cargo xtask pictures`
pub fn pictures(_: &[String]) -> Outcome {
    setup::chromium()?;
    setup::npm_packages("tests/web")?;
    build(Profile::Dev)?;
    Run::line("node tests/web/picture.mjs").args([output_directory(Profile::Dev)]).go()
}

/// Builds the page into its [`output_directory`], with the core as one module.
pub fn build(profile: Profile) -> Outcome {
    build_for(profile, false)
}

/// The core of a hosted site is split, so that a first visit needs only a part of it.
fn build_for(profile: Profile, is_hosted: bool) -> Outcome {
    install_trunk()?;
    run_trunk_build(profile, is_hosted).or_else(|why| {
        install_wasm_bindgen_after(why)?;
        run_trunk_build(profile, is_hosted)
    })
}

fn install_trunk() -> Outcome {
    setup::node()?;
    setup::wasm_target()?;
    setup::trunk()
}

/// Trunk's output is captured, so Cargo runs first, where it can show its progress.
fn run_trunk_build(profile: Profile, is_hosted: bool) -> Outcome {
    // Trunk's hook would install these packages only after the compilation.
    thread::scope(|scope| {
        let packages = scope.spawn(|| {
            setup::npm_packages("editor")?;
            if profile == Profile::Release { setup::npm_packages("xtask/binaryen") } else { Ok(()) }
        });
        compile(profile)?;
        packages.join().expect("the installation does not panic")
    })?;
    let release = (profile == Profile::Release).then_some("--release");
    let build = trunk("build").args(release).args(["--dist", output_directory(profile)]);
    let build = build.env("SHORE_ONE_MODULE", if is_hosted { "" } else { "1" });
    // `build_release` adds the documentation, so that page links to it.
    build.env("SHORE_WITH_DOCS", if release.is_some() { "1" } else { "" }).quiet_step("Bundling the page with Trunk")
}

/// Compiles the wasm modules in parallel. Trunk would compile one after another.
pub fn compile(profile: Profile) -> Outcome {
    const BUILD: &str = "cargo build --locked --target wasm32-unknown-unknown -p kafka-shore -p shore-worker --bins";
    if profile == Profile::Dev {
        eprintln!("Compiling the page (4 to 9 minutes, unless it is compiled already)");
        return Run::line(BUILD).show();
    }
    eprintln!("Compiling the page (4 to 12 minutes the first time)");
    // The profile is that of index.html.
    Run::line(&format!("{BUILD} --profile wasm")).show()
}

/// Installs wasm-bindgen if Trunk failed to download it. Only Trunk knows whether it can download wasm-bindgen or
/// has it in its cache.
fn install_wasm_bindgen_after(trunk_error: String) -> Outcome {
    if !(trunk_error.contains("running wasm-bindgen") && trunk_error.contains("download")) {
        return Err(trunk_error);
    }
    eprintln!("Trunk cannot download wasm-bindgen, so this command installs it");
    setup::wasm_bindgen()
}

/// The folder of a finished build. A dev build stays out of `dist/`, which a running `trunk serve` may rewrite.
pub fn output_directory(profile: Profile) -> &'static str {
    match profile {
        Profile::Dev => "target/page",
        Profile::Release => "dist",
    }
}

fn trunk(command: &str) -> Run {
    Run::new("trunk").args([command, "--skip-version-check"]).env("CARGO_TERM_QUIET", "true")
}
