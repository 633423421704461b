//! The parts of `cargo xtask test`, the quick ones first. Without `--strict` the long ones run a small selection.

use std::io::{self, IsTerminal};
use std::sync::atomic::Ordering;
use std::thread;
use std::time::Instant;

use crate::runner::{self, Outcome, Run};
use crate::{docs, layers, lint, page, setup};

pub struct Part {
    pub name: &'static str,
    pub about: &'static str,
    /// What only `--strict` runs.
    only_strict: Option<&'static str>,
    /// Installs what the part needs. An error is the reason to skip the part.
    prepare: fn() -> Outcome,
    run: fn(strict: bool) -> Outcome,
}

/// This part keeps all cores busy and measures no time. So it runs beside the later ones, which often wait.
const SEEDS: &str = "seeds";

pub const PARTS: &[Part] = &[
    Part {
        name: "layers",
        about: "Which crate uses which",
        only_strict: None,
        prepare: nothing,
        run: |_| layers::run(&[]),
    },
    Part {
        name: "lint",
        about: "Formatting, clippy, dependencies, generated documents",
        only_strict: None,
        prepare: setup::wasm_target,
        run: |_| lint::run(&[]).and_then(|()| docs::run(&["--check".to_owned()])),
    },
    Part {
        name: "unit",
        about: "All native tests but those of simulated runs",
        only_strict: None,
        prepare: nothing,
        run: |_| unit(),
    },
    Part {
        name: "simulator",
        about: "Tests of simulated clusters, of the rules that they must keep, and of the lessons",
        only_strict: None,
        prepare: nothing,
        // They use the same optimized build as the seeds.
        run: |_| Run::line("cargo test --locked --quiet --profile sim -p shore-check -p shore-lesson").go(),
    },
    Part {
        name: SEEDS,
        about: "Simulated runs with crashes, torn writes, lost responses, and faulty disks and links",
        only_strict: Some(
            "1,900 more of the 2,000 seeds, 480 more of the 500 with several brokers, and 100 fresh ones",
        ),
        prepare: nothing,
        run: seeds,
    },
    Part {
        name: "oracle",
        about: "Our answers to tests/oracle/transcripts, compared with the committed answers of Apache Kafka",
        only_strict: None,
        prepare: node,
        run: |_| oracle(&["--committed".to_owned()]),
    },
    Part {
        name: "clients",
        about: "Real Kafka clients against `shore serve`",
        only_strict: Some("all clients but kafkajs and confluent-kafka"),
        prepare: node,
        run: clients,
    },
    Part {
        name: "suites",
        about: "Test suites of other projects against `shore serve`",
        only_strict: Some("all but the group tests of kafka-python"),
        prepare: node,
        run: run_suites,
    },
    Part {
        name: "wasm",
        about: "The core in Node and in Chromium, compiled to wasm",
        only_strict: None,
        prepare: wasm_tools,
        run: |_| wasm(),
    },
    Part {
        name: "web",
        about: "Journeys through the page in Chromium",
        only_strict: Some("the release builds of the page and the npm package, and their sizes"),
        prepare: web_tools,
        run: web,
    },
    Part {
        name: "npm",
        about: "The npm package: its tests, and projects that install it",
        only_strict: Some("the release build and its size, and all projects but the one for Node with ES modules"),
        prepare: npm_tools,
        run: npm,
    },
];

/// `cargo xtask test [--strict] [PART]...`
pub fn run(arguments: &[String]) -> Outcome {
    let strict = arguments.iter().any(|argument| argument == "--strict");
    let names: Vec<&str> = arguments.iter().map(String::as_str).filter(|argument| *argument != "--strict").collect();
    if let Some(unknown) = names.iter().find(|name| !PARTS.iter().any(|part| part.name == **name)) {
        let known: Vec<&str> = PARTS.iter().map(|part| part.name).collect();
        return Err(format!("there is no part `{unknown}`; the parts are {}", known.join(", ")));
    }
    // In a terminal, programs show their progress and use colours.
    runner::KEEP_ENDS.store(!io::stdout().is_terminal(), Ordering::Relaxed);
    let verdicts = thread::scope(|scope| {
        let (mut verdicts, mut beside) = (Vec::new(), None);
        for part in PARTS.iter().filter(|part| names.is_empty() || names.contains(&part.name)) {
            println!("\n=== {}: {}", part.name, part.about);
            if part.name == SEEDS {
                beside = Some(scope.spawn(move || run_part(part, strict)));
            } else {
                verdicts.push(run_part(part, strict));
            }
        }
        verdicts.extend(beside.map(|thread| thread.join().expect("a part does not panic")));
        verdicts
    });
    println!();
    verdicts.iter().filter_map(|verdict| verdict.end.as_ref()).for_each(|end| println!("{end}"));
    verdicts.iter().for_each(|verdict| println!("{}", verdict.summary));
    if verdicts.iter().any(|verdict| verdict.is_failure) { Err("some parts failed".to_owned()) } else { Ok(()) }
}

struct Verdict {
    summary: String,
    is_failure: bool,
    /// The last lines of a part that has failed.
    end: Option<String>,
}

fn run_part(part: &Part, strict: bool) -> Verdict {
    let start = Instant::now();
    let (result, is_failure, end) = match (part.prepare)().map(|()| (part.run)(strict)) {
        Err(reason) => (format!("SKIPPED: {reason}"), strict, None),
        Ok(Err(reason)) => {
            let (reason, end) = reason.split_once('\n').unwrap_or((&reason, ""));
            let end = (!end.is_empty()).then(|| format!("=== {} ended with\n{}\n", part.name, last_lines(end)));
            (format!("FAILED: {reason}"), true, end)
        }
        Ok(Ok(())) => match part.only_strict.filter(|_| !strict) {
            Some(rest) => (format!("passed; left for --strict: {rest}"), false, None),
            None => ("passed".to_owned(), false, None),
        },
    };
    Verdict { summary: format!("{:<9} {:>4} s  {result}", part.name, start.elapsed().as_secs()), is_failure, end }
}

/// Few enough lines of a failed part that its reason and those of other parts fit on one screen.
fn last_lines(output: &str) -> String {
    const LINES: usize = 12;
    const CHARACTERS_OF_LINE: usize = 200;
    let lines: Vec<&str> = output.lines().filter(|line| !line.trim().is_empty()).collect();
    let last = &lines[lines.len().saturating_sub(LINES)..];
    last.iter().map(|line| line.chars().take(CHARACTERS_OF_LINE).collect()).collect::<Vec<String>>().join("\n")
}

fn nothing() -> Outcome {
    Ok(())
}

fn node() -> Outcome {
    setup::require("node", "install Node.js 18 or newer (https://nodejs.org)")
}

fn unit() -> Outcome {
    Run::line(
        "cargo test --locked --quiet --workspace --exclude kafka-shore --exclude shore-js --exclude shore-check \
               --exclude shore-lesson",
    )
    .go()
}

/// Builds the `shore` that the scripts below `tests/` start.
fn broker() -> Outcome {
    Run::line("cargo build --locked --quiet --profile sim -p shore").go()
}

/// `cargo xtask oracle [OPTION] [TRANSCRIPT]...`: tests/oracle/README.md describes the options.
pub fn oracle(arguments: &[String]) -> Outcome {
    node()?;
    broker()?;
    let script = match arguments {
        [name] if matches!(name.as_str(), "cluster" | "elections" | "joining") => name,
        _ => "run",
    };
    let options = if script == "run" { arguments } else { &[] };
    Run::line(&format!("node tests/oracle/{script}.mjs")).args(options).go()
}

/// The script prints which clients it skips because a tool is missing.
fn clients(strict: bool) -> Outcome {
    let selection: &[&str] = if strict { &["--strict"] } else { &["kafkajs", "confluent-kafka"] };
    broker()?;
    Run::line("node tests/clients/run.mjs").args(selection).go()
}

/// `cargo xtask suites [OPTION] [SUITE[:TEST]]...`: tests/suites/README.md describes the options.
pub fn suites(arguments: &[String]) -> Outcome {
    node()?;
    broker()?;
    Run::line("node tests/suites/run.mjs").args(arguments).go()
}

/// The script prints which suites it skips because a tool is missing.
fn run_suites(strict: bool) -> Outcome {
    let selection = if strict { "--strict" } else { "kafka-python:group" };
    suites(&["--ours", "--subset", selection].map(str::to_owned))
}

fn wasm_tools() -> Outcome {
    setup::wasm_target()?;
    setup::wasm_test_runner()?;
    node()?;
    setup::chromium()
}

/// Most wasm tests run in Node. `browser` and `store` run in Chromium.
fn wasm() -> Outcome {
    let driver = setup::find("chromedriver").unwrap_or_default();
    for tests in [
        "-p shore-wire --lib",
        "-p shore-check --test node",
        "-p shore-check --test browser",
        "-p shore-web --test store",
    ] {
        // The runner does not know `--quiet`.
        Run::line("cargo test --locked --target wasm32-unknown-unknown")
            .args(tests.split_whitespace())
            .env("CARGO_TARGET_WASM32_UNKNOWN_UNKNOWN_RUNNER", "wasm-bindgen-test-runner")
            .env("CHROMEDRIVER", &driver)
            .env("WASM_BINDGEN_TEST_TIMEOUT", "300")
            .go()?;
    }
    Ok(())
}

fn web_tools() -> Outcome {
    node()?;
    setup::npm_packages("tests/web")?;
    setup::npm_packages("js")?;
    setup::chromium()
}

fn web(strict: bool) -> Outcome {
    if strict {
        page::run(&[])?
    } else {
        page::build("serve", &page::version())?
    }
    // One journey opens a saved copy of the page's cluster with `shore serve`.
    broker()?;
    Run::line("node tests/web/run.mjs").go()
}

/// `cargo xtask pictures`
pub fn pictures(_: &[String]) -> Outcome {
    web_tools()?;
    page::build("serve", &page::version())?;
    Run::line("node tests/web/picture.mjs").go()
}

fn npm_tools() -> Outcome {
    setup::wasm_target()?;
    setup::chromium()?;
    setup::npm_packages("js")
}

fn npm(strict: bool) -> Outcome {
    // kafkajs runs the compared cases against `shore serve`.
    broker()?;
    Run::line("npm test --").args([if strict { "--strict" } else { "--fast" }]).within("js").go()
}

fn seeds(strict: bool) -> Outcome {
    let gently = |arguments: &str| Run::line(&format!("nice -n 19 {SIM} {arguments}")).go();
    let (single, clusters) = if strict { (2000, 500) } else { (100, 20) };
    gently(&format!("seeds {single}"))?;
    gently(&format!("clusters {clusters}"))?;
    if strict {
        gently(&format!("clusters 100 {}", fresh_seed()))?;
    }
    Ok(())
}

/// A seed that changes with the sources. So each change meets new runs, and a failure of CI can be repeated.
fn fresh_seed() -> u64 {
    u64::from_str_radix(&page::version()[..10], 16).expect("the version is a hexadecimal hash")
}

const SIM: &str = "cargo run --locked --quiet --profile sim -p shore-check --";

/// `cargo xtask sim seed N | seeds COUNT [FROM] | cluster N | clusters COUNT [FROM]`
pub fn sim(arguments: &[String]) -> Outcome {
    Run::line(SIM).args(arguments).go()
}

/// `cargo xtask lesson NAME`
pub fn lesson(arguments: &[String]) -> Outcome {
    Run::line("cargo run --locked --quiet -p shore-lesson --example play --").args(arguments).go()
}

/// `cargo xtask kills [COUNT]`
pub fn kills(arguments: &[String]) -> Outcome {
    let count = arguments.first().map_or("100", String::as_str);
    if !count.parse::<u32>().is_ok_and(|count| count > 0) {
        return Err(format!("`{count}` is not a number of kills"));
    }
    Run::line("cargo test --locked --quiet -p shore --test it crash -- --nocapture").env("SHORE_KILLS", count).go()
}
