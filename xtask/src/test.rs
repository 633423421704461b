//! `cargo xtask test` is the gate that CI runs. `cargo xtask test --long` runs all other tests.
//!
//! The gate is deterministic: its seeds are fixed, and its parts run one after another, so that none takes the CPU from
//! a test that depends on real time. It builds the core only in the dev profile, once natively and once for wasm.

use std::io::{self, IsTerminal};
use std::sync::atomic::Ordering;
use std::time::Instant;

use crate::runner::{self, Outcome, Profile, Run};
use crate::{bugs, docs, fuzz, layers, lint, native, package, page, setup};

pub struct Part {
    pub name: &'static str,
    pub about: &'static str,
    /// Finds or installs the tools that the part needs. An error is the reason to skip the part.
    needs: &'static [fn() -> Outcome],
    run: fn() -> Outcome,
}

pub const GATE: &[Part] = &[
    Part {
        name: "lint",
        about: "Layers, formatting, dependencies and clippy",
        needs: &[setup::wasm_target],
        run: || layers::run(&[]).and_then(|()| lint::check_sources()),
    },
    Part {
        name: "unit",
        about: "All native tests, including the lessons, and the generated documents",
        needs: &[],
        run: || Run::line("cargo test --locked --quiet").go().and_then(|()| docs::run(&["--check".to_owned()])),
    },
    Part {
        name: "seeds",
        about: "Simulated runs with faults: 100 with one broker, 20 with several, and a few with Streams, the registry and Connect",
        needs: &[],
        run: || {
            native::program("shore-check")?.args(["seeds", "100"]).go()?;
            native::program("shore-check")?.args(["clusters", "20"]).go()?;
            native::program("shore-check")?.args(["pipelines", "4"]).go()?;
            native::program("shore-check")?.args(["connect-runs", "2"]).go()?;
            native::program("shore-check")?.args(["registry-runs", "4"]).go()
        },
    },
    Part {
        name: "oracle",
        about: "Our responses, compared with the recorded responses of Apache Kafka",
        needs: &[setup::node],
        run: || native::script("tests/oracle/run.mjs --committed")?.go(),
    },
    Part {
        name: "clients",
        about: "kafkajs, confluent-kafka, kafka-node, the group tests of kafka-python and our tools, against `shore serve`",
        needs: &[setup::node, setup::python],
        run: || {
            native::script("tests/clients/run.mjs kafkajs confluent-kafka confluent-kafka-faults kafka-node-program")?
                .go()?;
            // These sessions need no Java.
            let sessions = "cluster console features groups offsets streams three-brokers three-controllers three-reassign topics tutorials";
            suite(&format!("kafka-python:group shore-tools:{}", sessions.replace(' ', " shore-tools:")))
        },
    },
    Part {
        name: "web",
        about: "End-to-end tests of the page that Trunk builds, in Chromium",
        needs: &[setup::node, setup::wasm_target, setup::trunk, setup::wasm_bindgen, setup::chromium],
        run: || web(Profile::Dev).and_then(|()| Run::line("node tests/web/trunk-serve.mjs").go()),
    },
    Part {
        name: "npm",
        about: "The npm package: its tests, its tarball, and a project that installs it",
        needs: &[setup::node, setup::wasm_target, setup::wasm_bindgen],
        run: || npm(Profile::Dev),
    },
    Part {
        name: "wasm",
        about: "wasm-bindgen-test: the core and the IndexedDB store, in Node and in Chromium",
        needs: &[setup::node, setup::wasm_target, setup::wasm_bindgen_test_runner, setup::chromium],
        run: wasm,
    },
];

/// Each part takes at most 45 minutes on two cores.
pub const LONG_RUN: &[Part] = &[
    Part {
        name: "seeds",
        about: "2,000 simulated runs with one broker, 500 with several, and 100 that depend on the commit",
        needs: &[],
        run: many_seeds,
    },
    Part { name: "bugs", about: "The simulated runs find each planted bug", needs: &[], run: || bugs::run(&[]) },
    Part {
        name: "streams",
        about: "1,000 topologies beside Apache Kafka Streams, an exported application, and 300 runs with faults",
        needs: &[setup::node, setup::java],
        run: streams,
    },
    Part {
        name: "schemas",
        about: "5,000 changed schemas each beside Apache Avro and a JSON validator, and 200 runs of the registry with faults",
        needs: &[setup::node, setup::java, setup::python],
        run: schemas,
    },
    Part {
        name: "connect",
        about: "The recordings of Kafka Connect, Debezium and PostgreSQL are current, and 200 runs with faults pass",
        needs: &[setup::node, setup::java, setup::postgres],
        run: || {
            Run::line("node tests/connect/record.mjs").go()?;
            native::simulator().args(["connect-runs", "200"]).go()
        },
    },
    Part {
        name: "examples",
        about: "The fixed services of examples/ pass 1,000 runs of `explore` each",
        needs: &[setup::node, setup::wasm_target, setup::wasm_bindgen],
        run: || {
            package::build(Profile::Release)?;
            Run::line("node js/test/run.mjs examples").env("SHORE_FIXED_RUNS", "1000").go()
        },
    },
    Part {
        name: "lessons",
        about: "100 random learners play each lesson",
        needs: &[],
        run: || Run::line("cargo test --locked --quiet --test it random_learner").env("SHORE_LEARNERS", "100").go(),
    },
    Part {
        name: "challenges",
        about: "The reference solution of each challenge passes 200 runs",
        needs: &[],
        run: || {
            Run::line("cargo test --locked --quiet --test it each_reference").env("SHORE_CHALLENGE_SEEDS", "200").go()
        },
    },
    Part {
        name: "programs",
        about: "The challenges in code: each reference passes 200 runs, and each wrong solution fails",
        needs: &[setup::node, setup::wasm_target, setup::wasm_bindgen],
        run: || {
            package::build(Profile::Release)?;
            setup::npm_packages("code")?;
            Run::line("node code/test/challenges.mjs --seeds 200").go()
        },
    },
    Part {
        name: "incidents",
        about: "In 100 incidents, the alerts fire, and only the right repair clears them",
        needs: &[],
        run: || Run::line("cargo test --locked --quiet --test it alerts_fire").env("SHORE_INCIDENT_SEEDS", "100").go(),
    },
    Part {
        name: "damage",
        about: "1,000 random combinations of damaged files, stale replicas and restarts",
        needs: &[],
        run: || {
            Run::line("cargo test --locked --quiet --test it random_damage").env("SHORE_DAMAGE_SEEDS", "0..1000").go()
        },
    },
    Part {
        name: "kcat",
        about: "The real kcat has the same output as that of the terminal",
        needs: &[setup::node, setup::kcat],
        run: || native::script("tests/clients/kcat.mjs")?.go(),
    },
    Part { name: "fuzz", about: "The fuzz targets replay their corpus", needs: &[], run: fuzz::replay },
    Part {
        name: "clients",
        about: "All clients, with Kafka Streams, Kafka Connect and failover",
        needs: &[setup::node, setup::python, setup::java, setup::go],
        run: || native::script("tests/clients/run.mjs")?.go(),
    },
    Part {
        name: "suites",
        about: "The test suite of kafka-python, and sessions with Kafka's shell tools and ours",
        needs: &[setup::node, setup::python, setup::java],
        run: || suite("kafka-python kafka-tools shore-tools"),
    },
    Part {
        name: "librdkafka",
        about: "The test suite of librdkafka",
        needs: &[setup::node, setup::java, setup::cmake],
        run: || suite("librdkafka"),
    },
    Part {
        name: "librdkafka-groups",
        about: "The test suite of librdkafka with the consumer protocol, and its tests of share groups",
        needs: &[setup::node, setup::java, setup::cmake],
        run: || suite("librdkafka-groups"),
    },
    Part {
        name: "release",
        about: "Release builds of the page and the package: their sizes, their tests, and all packaging tests",
        needs: &[setup::node, setup::wasm_target, setup::trunk, setup::wasm_bindgen, setup::chromium],
        run: || web(Profile::Release).and_then(|()| npm(Profile::Release)),
    },
];

/// `cargo xtask test [--long] [--strict] [PART]...`
pub fn run(arguments: &[String]) -> Outcome {
    let has = |option: &str| arguments.iter().any(|argument| argument == option);
    let parts = choose_parts(if has("--long") { LONG_RUN } else { GATE }, arguments)?;
    // In a terminal, programs show their progress and use colours.
    runner::KEEP_OUTPUT_TAILS.store(!io::stdout().is_terminal(), Ordering::Relaxed);
    let start = Instant::now();
    let reports: Vec<PartReport> = parts.into_iter().map(run_part).collect();
    println!();
    for report in &reports {
        report.print_failure_output();
    }
    for report in &reports {
        report.print_summary();
    }
    println!("{:<10} {:>4} s", "total", start.elapsed().as_secs());
    let failed = reports.iter().filter(|report| report.verdict.is_failure(has("--strict")));
    let failed: Vec<&str> = failed.map(|report| report.name).collect();
    if failed.is_empty() { Ok(()) } else { Err(format!("these parts did not pass: {}", failed.join(", "))) }
}

/// Returns the parts that the arguments name, or all if they name none.
fn choose_parts(parts: &'static [Part], arguments: &[String]) -> Outcome<Vec<&'static Part>> {
    let is_option = |argument: &&str| matches!(*argument, "--long" | "--strict");
    let names: Vec<&str> = arguments.iter().map(String::as_str).filter(|argument| !is_option(argument)).collect();
    if let Some(unknown) = names.iter().find(|name| !parts.iter().any(|part| part.name == **name)) {
        let list = |parts: &[Part]| parts.iter().map(|part| part.name).collect::<Vec<_>>().join(", ");
        let gate = list(GATE);
        let long = list(LONG_RUN);
        return Err(format!("unknown part or option `{unknown}`; the parts are {gate}, and with --long {long}"));
    }
    Ok(parts.iter().filter(|part| names.is_empty() || names.contains(&part.name)).collect())
}

struct PartReport {
    name: &'static str,
    seconds: u64,
    verdict: Verdict,
}

enum Verdict {
    Passed,
    /// A tool is missing.
    Skipped(String),
    Failed(String),
}

impl Verdict {
    fn is_failure(&self, is_strict: bool) -> bool {
        match self {
            Self::Passed => false,
            Self::Skipped(_) => is_strict,
            Self::Failed(_) => true,
        }
    }
}

fn run_part(part: &Part) -> PartReport {
    println!("\n=== {}: {}", part.name, part.about);
    let start = Instant::now();
    let verdict = match part.needs.iter().try_for_each(|prepare| prepare()) {
        Err(reason) => Verdict::Skipped(reason),
        Ok(()) => (part.run)().map_or_else(Verdict::Failed, |()| Verdict::Passed),
    };
    PartReport { name: part.name, seconds: start.elapsed().as_secs(), verdict }
}

impl PartReport {
    /// Repeats the end of a failed part's output, because the later parts have pushed it off the screen.
    fn print_failure_output(&self) {
        const LINES: usize = 30;
        const LINE_LENGTH: usize = 200;
        let (Verdict::Skipped(reason) | Verdict::Failed(reason)) = &self.verdict else { return };
        let lines: Vec<&str> = reason.lines().skip(1).filter(|line| !line.trim().is_empty()).collect();
        if lines.is_empty() {
            return;
        }
        println!("=== {} ended with", self.name);
        for line in &lines[lines.len().saturating_sub(LINES)..] {
            println!("{}", line.chars().take(LINE_LENGTH).collect::<String>());
        }
        println!();
    }

    fn print_summary(&self) {
        let first_line = |reason: &str| reason.lines().next().unwrap_or_default().to_owned();
        let verdict = match &self.verdict {
            Verdict::Passed => "passed".to_owned(),
            Verdict::Skipped(reason) => format!("SKIPPED: {}", first_line(reason)),
            Verdict::Failed(reason) => format!("FAILED: {}", first_line(reason)),
        };
        println!("{:<10} {:>4} s  {verdict}", self.name, self.seconds);
    }
}

/// Runs test suites of other projects, and compares the results with those recorded for Apache Kafka.
fn suite(selection: &str) -> Outcome {
    native::script(&format!("tests/suites/run.mjs --ours {selection}"))?.go()
}

fn web(profile: Profile) -> Outcome {
    match profile {
        Profile::Dev => page::build(profile)?,
        Profile::Release => page::build_release(&[])?,
    }
    // Two tests open the page's cluster with the npm package and with `shore serve`.
    package::build(profile)?;
    // The Code tab imports the package's types. Its bundler does not check them.
    Run::line("node code/node_modules/typescript/bin/tsc --project code").go()?;
    Run::line("node code/test/challenges.mjs").go()?;
    setup::npm_packages("tests/web")?;
    let tests = native::script("tests/web/run.mjs")?.args(["--dist", page::output_directory(profile)]);
    tests.args((profile == Profile::Release).then_some("--all")).go()
}

fn npm(profile: Profile) -> Outcome {
    package::build(profile)?;
    native::script("js/test/run.mjs")?.args((profile == Profile::Release).then_some("--all-projects")).go()
}

/// `browser` and `store` run in Chromium, the others in Node.
fn wasm() -> Outcome {
    // One command for all packages, so that Cargo selects one set of features and compiles each crate once.
    let tests = "-p shore-wire -p shore-check -p shore-web --lib --test node --test browser --test store";
    // The runner does not know `--quiet`.
    Run::line(&format!("cargo test --locked --target wasm32-unknown-unknown {tests}"))
        .env("CARGO_TARGET_WASM32_UNKNOWN_UNKNOWN_RUNNER", "wasm-bindgen-test-runner")
        .env("CHROMEDRIVER", setup::find("chromedriver").unwrap_or_default())
        .env("WASM_BINDGEN_TEST_TIMEOUT", "300")
        .go()
}

fn streams() -> Outcome {
    Run::line("node tests/streams/referee.mjs").go()?;
    Run::line("cargo test --locked --quiet --test it random_topologies")
        .env("SHORE_TOPOLOGIES", "target/streams/random.txt")
        .go()?;
    native::script("tests/streams/handover.mjs")?.go()?;
    native::simulator().args(["pipelines", "300"]).go()
}

fn schemas() -> Outcome {
    Run::line("node tests/schemas/referee.mjs").go()?;
    Run::line("cargo test --locked --quiet --test tables")
        .env("SHORE_AVRO_PAIRS", "../../target/schemas/avro-pairs.txt")
        .env("SHORE_JSON_CHANGES", "../../target/schemas/json-changes.txt")
        .go()?;
    native::simulator().args(["registry-runs", "200"]).go()
}

fn many_seeds() -> Outcome {
    // Each commit gets new runs, and a failure can be repeated.
    let commit = Run::line("git rev-parse --short=10 HEAD").output()?;
    let first_seed = u64::from_str_radix(commit.trim(), 16).map_err(|error| format!("commit {commit}: {error}"))?;
    native::simulator().args(["seeds", "2000"]).go()?;
    native::simulator().args(["clusters", "500"]).go()?;
    native::simulator().args(["clusters", "100", &first_seed.to_string()]).go()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_choose_parts() {
        let chosen = |parts, line: &str| {
            let arguments: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
            choose_parts(parts, &arguments).map(|parts| parts.iter().map(|part| part.name).collect::<Vec<_>>())
        };
        assert_eq!(chosen(GATE, "--strict").unwrap().len(), GATE.len());
        assert_eq!(chosen(GATE, "web lint"), Ok(vec!["lint", "web"]));
        assert_eq!(chosen(LONG_RUN, "--long bugs"), Ok(vec!["bugs"]));
        assert!(chosen(GATE, "bugs").unwrap_err().starts_with("unknown part or option `bugs`"));
        assert!(chosen(GATE, "--lnog").unwrap_err().starts_with("unknown part or option `--lnog`"));
    }

    #[test]
    fn the_weekly_workflow_has_each_part_of_the_long_run() {
        let workflow = include_str!("../../.github/workflows/long-run.yml");
        for Part { name, .. } in LONG_RUN {
            assert!(workflow.contains(&format!("- {name}\n")), "{name} is missing");
        }
    }

    #[test]
    fn a_skipped_part_fails_only_a_strict_run() {
        let skipped = Verdict::Skipped("`node` is missing".to_owned());
        assert!(skipped.is_failure(true) && !skipped.is_failure(false));
        assert!(Verdict::Failed(String::new()).is_failure(false));
    }
}
