//! The checker of the page's model. In random runs, it compares each screen with the truth.
//!
//! - `scenario` chooses the actions and the faults of a seed.
//! - `sandbox` and `broker` are the two hosts of a page: the simulator, with reloads, stored runs and rewinds, and a
//!   broker with `--ui`. Both send their messages through the page's own state. The broker also serves `/records`.
//! - `truth` reads the segment files, and asks the brokers as an admin client would. It uses no view and no ledger.
//! - `invariants` has what the screen must satisfy, and `caption` what the caption must satisfy.
//!
//! `SHORE_PAGE_SEEDS=100..200` chooses other seeds than those of the gate.

mod broker;
mod caption;
mod invariants;
mod sandbox;
mod scenario;
mod truth;

use std::ops::Range;

use shore_base::{Duration, Random};
use shore_page_model::state::App;
use shore_sim::World;
use shore_view::message::{Details, Query};

use self::scenario::Scenario;
use self::truth::Truth;

const GATE_SEEDS: Range<u64> = 0..4;
const STEPS: usize = 40;

#[test]
fn the_sandbox_shows_only_what_is_true() {
    check_seeds::<sandbox::Sandbox>();
}

#[test]
fn the_page_of_a_broker_shows_only_what_is_true() {
    check_seeds::<broker::Broker>();
}

#[test]
fn a_rolling_restart_after_a_reload_leaves_no_gap_on_the_tapes() {
    let mut host = sandbox::Sandbox::start(1);
    host.advance(Duration::from_secs(10));
    host.restart();
    host.advance(Duration::from_secs(8));
    host.act("rolling-restart");
    for _ in 0..60 {
        host.advance(Duration::from_millis(500));
        assert_eq!(check(&mut host), [""; 0]);
    }
}

/// A cluster with a page.
trait Host {
    fn start(seed: u64) -> Self;
    /// An action may be refused, such as the start of a running node.
    fn act(&mut self, action: &str);
    fn advance(&mut self, time: Duration);
    /// Starts all nodes again on their files.
    fn restart(&mut self);
    /// Does something that only this host can do, and returns its description.
    fn take_own_step(&mut self, random: &mut Random, scenario: &Scenario) -> String;
    /// Brings the page up to date.
    fn capture(&mut self) -> (&World, &App);
    /// The response that the page gets to a query.
    fn query(&mut self, query: Query) -> Details;
    /// The violations in what only this host offers.
    fn check_own_views(&mut self, _truth: &Truth) -> Vec<String> {
        Vec::new()
    }
}

#[expect(clippy::disallowed_methods, reason = "the long run chooses its seeds")]
fn check_seeds<H: Host>() {
    let seeds = std::env::var("SHORE_PAGE_SEEDS").map_or(GATE_SEEDS, |text| {
        let (first, end) = text.split_once("..").expect("a range such as 0..100");
        first.parse().expect("a number")..end.parse().expect("a number")
    });
    let failures: Vec<String> = seeds.filter_map(|seed| run::<H>(seed).err()).collect();
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}

/// The error has the violations, and the steps that have led to them.
fn run<H: Host>(seed: u64) -> Result<(), String> {
    let mut random = Random::stream(seed, "page checker");
    let mut scenario = Scenario::default();
    let mut host = H::start(seed);
    let mut steps = Vec::new();
    for action in scenario.set_up(&mut random) {
        host.act(&action);
        host.advance(Duration::from_millis(200));
    }
    for _ in 0..STEPS {
        let step = match random.below(12) {
            0 => {
                host.restart();
                "restart".to_owned()
            }
            1..4 => host.take_own_step(&mut random, &scenario),
            _ => {
                let action = scenario.next_action(&mut random);
                host.act(&action);
                action
            }
        };
        // Short waits find the states within an election or a rebalance.
        let millis = [random.below(20), random.below(1_000), random.below(4_000)][random.below(3) as usize];
        host.advance(Duration::from_millis(millis));
        steps.push(format!("{step} (+{millis} ms)"));
        let violations = check(&mut host);
        if !violations.is_empty() {
            return Err(format!("seed {seed}: {}\n  after: {}", violations.join("\nand: "), steps.join("; ")));
        }
    }
    Ok(())
}

fn check(host: &mut impl Host) -> Vec<String> {
    let (world, app) = host.capture();
    let screen = app.screen.clone();
    let truth = Truth::read(world, &screen);
    let mut violations = caption::check(app, world, &truth);
    violations.extend(invariants::check(&screen, &truth, &mut |query| host.query(query)));
    violations.extend(host.check_own_views(&truth));
    violations
}
