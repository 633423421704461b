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
        && let Err(why) = run_trunk_build(Profile::Dev)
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
    build(Profile::Release)?;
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

/// Builds the page into its [`output_directory`].
pub fn build(profile: Profile) -> Outcome {
    install_trunk()?;
    run_trunk_build(profile).or_else(|why| {
        install_wasm_bindgen_after(why)?;
        run_trunk_build(profile)
    })
}

fn install_trunk() -> Outcome {
    setup::node()?;
    setup::wasm_target()?;
    setup::trunk()
}

/// Trunk's output is captured, so Cargo runs first, where it can show its progress.
fn run_trunk_build(profile: Profile) -> Outcome {
    // Trunk's hook would install these packages only after the compilation.
    thread::scope(|scope| {
        let packages = scope.spawn(|| setup::npm_packages("code"));
        compile(profile)?;
        packages.join().expect("the installation does not panic")
    })?;
    let release = (profile == Profile::Release).then_some("--release");
    let build = trunk("build").args(release).args(["--dist", output_directory(profile)]);
    // `build_release` adds the documentation, so that page links to it.
    build.env("SHORE_WITH_DOCS", if release.is_some() { "1" } else { "" }).quiet_step("Bundling the page with Trunk")
}

/// Compiles the wasm modules in parallel. Trunk would compile one after another.
pub fn compile(profile: Profile) -> Outcome {
    const BUILD: &str = "cargo build --locked --target wasm32-unknown-unknown -p kafka-shore";
    if profile == Profile::Dev {
        eprintln!("Compiling the page (4 to 9 minutes, unless it is compiled already)");
        return Run::line(BUILD).show();
    }
    eprintln!("Compiling the page (10 to 25 minutes the first time)");
    // The profiles are those of index.html.
    thread::scope(|scope| {
        let ui = scope.spawn(|| Run::line(&format!("{BUILD} --bin app --profile wasm-ui")).show());
        Run::line(&format!("{BUILD} --bin page-core --profile wasm")).show()?;
        ui.join().expect("the thread does not panic")
    })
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
