//! `cargo xtask package` builds the npm package and packs it into a tarball.

use std::thread;

use crate::runner::{Outcome, Profile, Run, root};
use crate::{page, setup};

pub fn run(_: &[String]) -> Outcome {
    build(Profile::Release)?;
    let npm = if cfg!(windows) { "npm.cmd" } else { "npm" };
    let pack = |directory: &str| -> Outcome<_> {
        let name = Run::line(&format!("{npm} pack --silent --pack-destination target ./{directory}")).output()?;
        Ok(root().join("target").join(name.trim()))
    };
    let tarball = pack("packages/npm")?;
    let alias = pack("packages/npm/alias")?;
    println!("\nInstall the package in your project with\n\n    npm install --save-dev {}", tarball.display());
    println!("\nTo replace kafkajs for all dependencies, also run\n\n    npm install kafkajs@file:{}", alias.display());
    Ok(())
}

/// Builds the package into `packages/npm/dist`.
pub fn build(profile: Profile) -> Outcome {
    setup::wasm_target()?;
    setup::wasm_bindgen()?;
    thread::scope(|scope| {
        let packages = scope.spawn(|| setup::npm_packages("packages/npm"));
        match profile {
            // A dev build has no page, but uses its core. Compiling the UI beside it keeps both cores busy.
            Profile::Dev => page::compile(profile)?,
            Profile::Release => page::build(profile)?,
        }
        packages.join().expect("the installation does not panic")
    })?;
    let build = Run::line("node packages/npm/scripts/build.mjs").args((profile == Profile::Dev).then_some("--dev"));
    build.step("Building the npm package")?;
    match profile {
        Profile::Dev => Ok(()),
        Profile::Release => Run::line("node scripts/check-size.mjs package").show(),
    }
}
