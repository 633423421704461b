//! Checks the table of Compare. It plays random scenarios, computes each figure a second time from the events and the
//! logs of the run's replay, and compares both with the charts.
//!
//! `SHORE_COMPARE_SEEDS=100..200` chooses other seeds than those of the gate.

mod recount;

use std::ops::Range;

use shore_base::Random;
use shore_experiment::compare::{Comparison, Limits, Measure, Quantity, RunResult, run};

const GATE_SEEDS: Range<u64> = 0..4;

/// The steps at 0:15 and at 0:32.
const FAULTS: [[&str; 2]; 14] = [
    ["kill-node node=leader:orders-0", "start-node node=leader:orders-0"],
    ["kill-node node=2", ""],
    ["stop-node node=1", "start-node node=1"],
    ["isolate of=leader:orders-0", "reconnect of=leader:orders-0"],
    ["replace-disk node=3", "start-node node=3"],
    ["add-broker rack=a", "spread-partitions"],
    ["kill-zone zone=a", "start-zone zone=a"],
    ["kill-zone zone=b", ""],
    ["vanish actor=billing-1", ""],
    ["vanish actor=shop-1", ""],
    ["pause-consumer actor=billing-2", "resume-consumer actor=billing-2"],
    ["restart-group group=billing downtime=3s pause=4s", ""],
    ["scale-load factor=4 duration=10s", "kill-node node=3"],
    ["cut-cluster-link", "fail-over from=east delay=3s"],
];
const SETTINGS: [&[&str]; 6] = [
    &["acks=all", "acks=1", "acks=all, enable.idempotence=false, request.timeout.ms=3000, delivery.timeout.ms=6000"],
    &["partitions=1", "partitions=4", "partitions=7"],
    &["members=2", "members=3"],
    &["time.per.record.ms=0", "time.per.record.ms=20", "time.per.record.ms=120"],
    &["time.per.takeover.ms=0", "time.per.takeover.ms=700"],
    &["session.timeout.ms=6000", "partition.assignment.strategy=cooperative-sticky", "group.protocol=consumer"],
];
const SET_UP: &str = "shore-script 1
set-rack node=1 rack=a
set-rack node=2 rack=b
set-rack node=3 rack=c
create-topic name=orders partitions=3 config.min.insync.replicas=2 config.retention.ms=1000000
add-producer name=shop-1 topic=orders rate=12 generator=numbered keys=500
add-producer name=shop-2 topic=orders rate=10 generator=numbered keys=500
set-group members=2 group=billing topics=orders
";
const SECOND_CLUSTER: &str = "add-cluster brokers=3
start-mirror-maker config.clusters=east,west config.east->west.enabled=true config.sync.group.offsets.enabled=true \
config.refresh.groups.interval.seconds=2 config.emit.checkpoints.interval.seconds=2 \
config.sync.group.offsets.interval.seconds=2
";

#[test]
#[expect(clippy::disallowed_methods, reason = "the long run chooses its seeds")]
fn each_figure_agrees_with_the_events_the_logs_and_its_chart() {
    let seeds = std::env::var("SHORE_COMPARE_SEEDS").map_or(GATE_SEEDS, |text| {
        let (first, end) = text.split_once("..").expect("a range such as 0..100");
        first.parse().expect("a number")..end.parse().expect("a number")
    });
    let failures: Vec<String> = seeds.filter_map(|seed| check(seed).err()).collect();
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}

fn check(seed: u64) -> Result<(), String> {
    let mut random = Random::stream(seed, "compare checker");
    let settings = SETTINGS.map(|choices| choices[random.below(choices.len() as u64) as usize]).join(", ");
    // The stride gives the few seeds of the gate different kinds of faults.
    let fault = FAULTS[seed as usize * 9 % FAULTS.len()];
    let mut comments = format!("# Variant: {settings}\n# End: 55s\n");
    for (at, step) in [15, 32].into_iter().zip(fault).filter(|(_, step)| !step.is_empty()) {
        comments += &format!("# Step: {at}s {step}\n");
    }
    let second_cluster = if comments.contains("fail-over") { SECOND_CLUSTER } else { "" };
    let comparison = Comparison::parse(&format!("{comments}{SET_UP}{second_cluster}")).unwrap();
    let number = 1 + random.below(10) as u32;
    let result =
        run(&comparison, (0, number), Limits::Tab, &mut |_| {}).map_err(|error| format!("seed {seed}: {error}"))?;
    let mut problems = find_contradictions(&result);
    for (measure, expected, tolerance) in recount::recount(&comparison.scenario_of(0).unwrap(), &result) {
        let found = result.figure(measure).value;
        if found.abs_diff(expected) > tolerance {
            problems.push(format!("{measure:?} is {found}, but the events and the logs give {expected}"));
        }
    }
    if problems.is_empty() {
        Ok(())
    } else {
        Err(format!("seed {seed}, run {number}:\n{comments}{}", problems.join("\n")))
    }
}

/// What a reader would notice between the rows, or between a row and its chart. Each point of a chart is one second.
fn find_contradictions(run: &RunResult) -> Vec<String> {
    use Measure::*;
    // Times are in seconds.
    let figure = |measure: Measure| {
        run.figure(measure).value as f32 / if measure.quantity() == Quantity::Time { 1e6 } else { 1.0 }
    };
    let chart = |title: &str| {
        let series = run.series.iter().find(|series| series.title == title).expect(title);
        Vec::from_iter(series.points.iter().map(|point| point.unwrap_or(0.0)))
    };
    let last = |title: &str| chart(title).pop().unwrap();
    let peak = |title: &str| chart(title).into_iter().fold(0.0, f32::max);
    let total = |title: &str| chart(title).iter().sum::<f32>();
    let longest = |title: &str, is_counted: fn(f32) -> bool| {
        chart(title).split(|point| !is_counted(*point)).map(<[f32]>::len).max().unwrap() as f32
    };
    // A run with a backlog also counts records that no chart shows yet.
    let is_within_chart = |measure: Measure, highest: Measure| {
        let peak = peak(measure.label()) / 1e3;
        let has_backlog = figure(FinalWait) > peak || run.figure(measure).is_lower_bound;
        (figure(measure) <= peak * 1.03 || has_backlog) && peak <= figure(highest) * 1.03
    };
    let under_replicated = chart("Under-replicated partitions");
    let is_out_of_sync = |count: &f32| *count > 0.0;
    let first_and_last =
        under_replicated.iter().position(is_out_of_sync).zip(under_replicated.iter().rposition(is_out_of_sync));
    let out_of_sync = first_and_last.map_or(0.0, |(first, last)| (last + 1 - first) as f32);
    let fullest = (1..=run.disk_bytes.len()).map(|id| last(&format!("Disk of broker {id}"))).fold(0.0, f32::max);
    let is_oldest_unread = run.figure(FinalWait).is_notable && figure(FinalWait) * 1.03 > figure(HighestLatency);
    let rules = [
        ("the chart of losses ends at the figure", last(Lost.label()) == figure(Lost)),
        ("the chart of repeats ends at the figure", last(HandledTwice.label()) == figure(HandledTwice)),
        ("the highest lag is that of the chart", peak("Lag of billing").max(figure(FinalLag)) == figure(HighestLag)),
        ("the latency is within its chart", is_within_chart(Latency, HighestLatency)),
        ("the produce latency is within its chart", is_within_chart(ProduceLatency, HighestProduceLatency)),
        ("a gap in the writes is a pause", longest("Records written", |rate| rate == 0.0) <= figure(WritePause) + 1.0),
        ("a producer that waits does not write", figure(RunningWritePause) <= figure(WritePause)),
        ("recovery lasts as long as in its chart", (out_of_sync - figure(Recovery)).abs() < 2.0),
        ("both agree whether partitions were read", (total("Partitions not read") > 0.0) == (figure(NotRead) > 0.0)),
        ("the network's chart adds up", (total(NetworkBytes.label()) / figure(NetworkBytes) - 1.0).abs() < 0.001),
        ("the fullest disk is that of the charts", fullest == figure(FullestDisk)),
        ("an old unread record is a lag", figure(FinalWait) == 0.0 || figure(FinalLag) > 0.0),
        ("no record is older than the highest latency", figure(FinalWait) <= figure(HighestLatency) * 1.03),
        (
            "the oldest backlog makes the latency a lower bound",
            !is_oldest_unread || run.figure(HighestLatency).is_lower_bound,
        ),
        ("lost time has lost records", figure(LostTime) == 0.0 || figure(Lost) > 0.0),
    ];
    rules.into_iter().filter(|(_, holds)| !holds).map(|(rule, _)| format!("broken: {rule}")).collect()
}
