//! All commands for developers. CI uses them too.

mod bench;
mod binary;
mod bugs;
mod crates;
mod docs;
mod fuzz;
mod jar;
mod layers;
mod lint;
mod log;
mod native;
mod package;
mod page;
mod parts;
mod runner;
mod setup;
mod style;
mod style_sheets;
mod test;
mod test_build;

use std::process::ExitCode;

use runner::Outcome;

struct Command {
    name: &'static str,
    arguments: &'static str,
    about: &'static str,
    run: fn(&[String]) -> Outcome,
}

const COMMANDS: &[Command] = &[
    Command {
        name: "serve",
        arguments: "[PORT]",
        about: "Install what is missing, and run `trunk serve`: the page on localhost:8080",
        run: page::serve,
    },
    Command { name: "build", arguments: "", about: "Build the page for release into dist/", run: page::build_release },
    Command {
        name: "build-docs",
        arguments: "",
        about: "Build the documentation into dist/docs/; run it after `build`, which empties dist/",
        run: docs::build_site,
    },
    Command {
        name: "package",
        arguments: "",
        about: "Build the npm package, and pack it into a tarball",
        run: package::run,
    },
    Command {
        name: "binary",
        arguments: "",
        about: "Build the program `shore` for release, with the page of --ui",
        run: binary::run,
    },
    Command {
        name: "wheel",
        arguments: "",
        about: "Build the Python package, which has that program",
        run: binary::wheel,
    },
    Command { name: "jar", arguments: "", about: "Build the Java package, which has that program", run: jar::run },
    Command {
        name: "test",
        arguments: "[--long] [--strict] [PART]...",
        about: "Test every feature, or with --long run the slow tests. --strict fails if a part cannot run",
        run: test::run,
    },
    Command {
        name: "check",
        arguments: "[--strict] [PART]...",
        about: "Run the lints, and the other checks that CI runs after `test`",
        run: test::check,
    },
    Command { name: "lint", arguments: "", about: "Check formatting, lints and dependencies", run: lint::run },
    Command { name: "layers", arguments: "", about: "Check which crate uses which", run: layers::run },
    Command {
        name: "sim",
        arguments: "seed|cluster N | seeds|clusters COUNT",
        about: "Replay a simulated run with one broker or several, or many on all cores",
        run: native::sim,
    },
    Command {
        name: "bugs",
        arguments: "[WORD]...",
        about: "Plant known bugs, and check that the simulated runs find them",
        run: bugs::run,
    },
    Command {
        name: "oracle",
        arguments: "[--record] [TRANSCRIPT]...",
        about: "Send requests to Apache Kafka and to us, and compare the responses",
        run: native::oracle,
    },
    Command {
        name: "suites",
        arguments: "[--ours] [SUITE[:TEST]]...",
        about: "Run test suites of other projects on Apache Kafka and on us, and write docs/project/suites.md",
        run: native::suites,
    },
    Command {
        name: "bench",
        arguments: "[NAME]...",
        about: "Compare our speed with references; `bench help` lists the benchmarks",
        run: bench::run,
    },
    Command {
        name: "lesson",
        arguments: "[NAME]...",
        about: "Play the solutions of lessons, and print their pages",
        run: native::lesson,
    },
    Command {
        name: "pictures",
        arguments: "",
        about: "Take the pictures of the README from the page, in light and dark",
        run: page::pictures,
    },
    Command {
        name: "kills",
        arguments: "[COUNT]",
        about: "Kill a broker under load COUNT (100) times, and check that acknowledged records survive",
        run: native::kills,
    },
    Command {
        name: "fuzz",
        arguments: "[SECONDS | keep] [TARGET]...",
        about: "Run the fuzz targets, each for SECONDS (60), or keep the inputs that they have found",
        run: fuzz::run,
    },
    Command {
        name: "docs",
        arguments: "[--check]",
        about: "Write the generated documents, and check links; --check writes nothing",
        run: docs::run,
    },
    Command { name: "help", arguments: "", about: "Print this help", run: help },
];

fn main() -> ExitCode {
    if test_build::is_called_as_rustc() {
        return test_build::run_rustc();
    }
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let (name, rest) = arguments.split_first().map_or(("help", &[][..]), |(name, rest)| (name.as_str(), rest));
    let name = if matches!(name, "-h" | "--help") { "help" } else { name };
    let Some(command) = COMMANDS.iter().find(|command| command.name == name) else {
        eprintln!("There is no command `{name}`. `cargo xtask help` lists them.");
        return ExitCode::from(2);
    };
    match (command.run)(rest) {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            eprintln!("\ncargo xtask {name}: {why}");
            ExitCode::FAILURE
        }
    }
}

fn help(_: &[String]) -> Outcome {
    println!("cargo xtask COMMAND\n");
    for Command { name, arguments, about, .. } in COMMANDS {
        println!("  {:<42} {about}", format!("{name} {arguments}"));
    }
    for (command, parts) in test::LISTS {
        println!("\nParts of `{command}`:\n");
        for part in parts {
            println!("  {:<42} {}", part.name, part.about);
        }
    }
    Ok(())
}
