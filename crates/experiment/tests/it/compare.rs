//! Variants, their runs and their reports.

use std::rc::Rc;

use shore_experiment::compare::{
    Comparison, Figure, Limits, Measure, Quantity, Results, RunResult, Variant, completions, run,
};
use shore_experiment::report::Report;
use shore_experiment::scenario::Scenario;
use shore_experiment::scenario::SetUp;
use shore_view::examples::EXAMPLES;

const SET_UP: &str = "shore-script 1
create-topic name=orders partitions=3
add-producer name=shop topic=orders rate=10
set-group members=2 group=billing topics=orders
";

fn comparison(comments: &str) -> Comparison {
    Comparison::parse(&format!("{comments}\n{SET_UP}")).unwrap()
}

fn play(comparison: &Comparison) -> Results {
    comparison.check(Limits::Tab).unwrap();
    let play = |(variant, number)| Rc::new(run(comparison, (variant, number), Limits::Tab, &mut |_| {}).unwrap());
    Results { runs: comparison.schedule().into_iter().map(play).collect() }
}

fn medians(results: &Results, measure: Measure) -> Vec<u64> {
    (0..).map_while(|variant| Some(results.median(variant, measure)?.figure(measure).value)).collect()
}

fn play_example(title: &str) -> Results {
    let example = EXAMPLES.iter().find(|example| example.title().contains(title)).unwrap();
    play(&Comparison { runs: 1, ..Comparison::parse(example.script).unwrap() })
}

#[test]
fn a_variant_changes_the_set_up() {
    for (variant, expected) in [
        ("acks=1", "acks=1"),
        ("linger.ms=100, compression.type=lz4", "linger=100ms"),
        ("partitions=12", "partitions=12"),
        ("orders:min.insync.replicas=3", "config.min.insync.replicas=3"),
        ("billing:members=5", "name=billing-5"),
        ("time.per.record.ms=20", "pace=50"),
        ("group.protocol=consumer", "protocol=consumer"),
        ("partition.assignment.strategy=org.apache.kafka.clients.consumer.StickyAssignor", "assignors=sticky"),
        ("time.per.takeover.ms=2s", "takeover=2s"),
        ("replication.throttled.rate=5 MB/s", "config.follower.replication.throttled.rate=5000000"),
        ("leader.replication.throttled.rate=5MB", "config.leader.replication.throttled.replicas=*"),
        ("stored.bytes=20MB", "# Stored: 20000000"),
        ("brokers=5", "# Brokers: 5"),
        ("retention.ms=1h", "config.retention.ms=3600000"),
        ("buffer.memory=64 MiB, acks=1", "buffer=67108864"),
        ("auto.offset.reset=latest", "reset=latest"),
        ("broker.session.timeout.ms=18000", "broker.session.timeout.ms=18000"),
    ] {
        let text = comparison(&format!("# Variant: {variant}")).scenario_of(0).unwrap().to_string();
        assert!(text.contains(expected), "{variant}:\n{text}");
        assert!(!comparison("").scenario.to_string().contains(expected), "{variant}");
    }
}

/// Results in which run `n` of a variant has its `n`-th value for all figures.
fn results_with(values: &[&[u64]]) -> Results {
    let mut runs = Vec::new();
    for (variant, values) in values.iter().enumerate() {
        for (number, &value) in (1..).zip(*values) {
            let mut run = RunResult::default();
            run.variant = variant;
            run.number = number;
            run.figures = vec![Figure { value, ..Figure::default() }; Measure::ALL.len()];
            runs.push(Rc::new(run));
        }
    }
    Results { runs }
}

#[test]
fn a_row_names_the_variants_whose_ranges_overlap() {
    let cases: [(&[&[u64]], &str); 6] = [
        (&[&[1, 2], &[3, 4]], ""),
        (&[&[1, 3], &[3, 4]], "A and B"),
        (&[&[1, 5], &[2, 3], &[3, 9]], "all"),
        (&[&[1, 3], &[3, 6], &[6, 9]], "A and B; B and C"),
        (&[&[1, 3], &[2, 4], &[9], &[3]], "A, B and D"),
        (&[&[0], &[0]], ""),
    ];
    for (values, expected) in cases {
        let comparison = comparison(&"# Variant:\n".repeat(values.len()));
        assert_eq!(
            results_with(values).row(&comparison, Measure::HighestLag).describe_overlaps(),
            expected,
            "{values:?}"
        );
    }
}

#[test]
fn a_search_tries_at_most_20_round_values() {
    for (search, expected) in [
        ("members from 3 to 6", "3; 4; 5; 6"),
        ("partitions from 3 to 48", "3; 5; 10; 15; 20; 25; 30; 35; 40; 45; 48"),
        (
            "linger.ms from 0 to 1s",
            "0 ms; 1 ms; 2 ms; 3 ms; 5 ms; 7 ms; 10 ms; 20 ms; 30 ms; 50 ms; 70 ms; 100 ms; 200 ms; 300 ms; 500 ms; 700 ms; 1 s",
        ),
        (
            "replication.throttled.rate, acks=1 from 1MB to 2MB",
            "1 MB; 1,100 kB; 1,200 kB; 1,300 kB; 1,400 kB; 1,500 kB; 1,600 kB; 1,700 kB; 1,800 kB; 1,900 kB; 2 MB",
        ),
    ] {
        let variants = comparison(&format!("# Search: {search}")).played_variants();
        assert_eq!(Vec::from_iter(variants.iter().map(|variant| &*variant.name)).join("; "), expected);
    }
}

#[test]
fn a_search_names_the_smallest_value_that_meets_the_goals_in_every_run() {
    const FOUND: &str = "The smallest value for partitions and members that meets the goals in every run is";
    let cases: [(&[&[u64]], String); 4] = [
        (&[&[5, 5, 6], &[1, 5, 2], &[0, 0, 0]], format!("{FOUND} 3.")),
        (&[&[5, 5, 5], &[1, 1, 1], &[1, 1, 1]], format!("{FOUND} 2. Smaller values were not tried.")),
        (
            &[&[9, 9, 9], &[1, 1, 1], &[1, 9, 1]],
            format!("{FOUND} 3. A larger value is not always enough: the goals fail with 4."),
        ),
        (
            &[&[9, 9, 9], &[9, 9, 9], &[9, 0, 0]],
            "Of 3 values for partitions and members from 2 to 4, none meets the goals in every run.".into(),
        ),
    ];
    let comparison = comparison("# Search: partitions, members from 2 to 4\n# Goal: lag.max <= 5\n# Runs: 3");
    for (values, expected) in cases {
        assert_eq!(results_with(values).conclusion(&comparison), Some(expected));
        assert_eq!(results_with(&values[1..]).conclusion(&comparison), None, "some runs are missing");
    }
}

#[test]
fn steps_have_the_effects_that_arithmetic_predicts() {
    use Measure::{
        EmptiestDisk, HighestLatency, NotRead, ProjectedDisk, Recovery, RunningWritePause, Sent, WritePause,
    };
    let second_producer = "add-producer name=app topic=orders rate=5";
    let restart_of_shop = "# Step: 12002ms vanish actor=shop\n# Step: 20002ms add-producer name=shop topic=orders";
    let expiring_records = "# Variant: partitions=1, request.timeout.ms=1s, delivery.timeout.ms=5s\n\
        # Step: 12050ms kill-node node=leader:orders-0";
    // A range of each figure, with times in milliseconds.
    for (comments, measure, expected) in [
        // 15 records/s for 20 s, and 4 times as many again for 5 s.
        ("# Step: 12s scale-load factor=5 duration=5s", Sent, 600..607),
        // The other member notices within 3 s. It then loads all 3 partitions, because the rebalance is eager.
        ("# Variant: time.per.takeover.ms=2s\n# Step: 17s stop actor=billing-1", NotRead, 6_000..8_100),
        ("# Variant: time.per.record.ms=60, partitions=1", HighestLatency, 120..200),
        // 4 brokers share the 3 times 8 MB.
        ("# Stored: 8MB\n# Step: 11s add-broker\n# Step: 15s spread-partitions", EmptiestDisk, 4_000_000..7_000_000),
        // The controller has not fenced the broker when it is back.
        ("# Step: 12s isolate of=1\n# Step: 17s reconnect of=1", Recovery, 5_000..5_500),
        ("# Step: 11s rolling-restart downtime=2s", Recovery, 6_000..18_000),
        // The producer has records in flight when it is killed.
        (restart_of_shop, WritePause, 8_000..8_100),
        (restart_of_shop, RunningWritePause, 0..250),
        // The records expire long before the partition has a new leader.
        (expiring_records, WritePause, 7_000..9_500),
        ("# Variant: retention.bytes=1MB", ProjectedDisk, 3_000_000..3_000_001),
        // Each broker has 15 records/s of 1,000 bytes and their overhead, for an hour.
        ("# Variant: record.size=1000, retention.ms=1h", ProjectedDisk, 54_000_000..60_000_000),
    ] {
        let comparison = Comparison::parse(&format!("{comments}\n# End: 30s\n{SET_UP}{second_producer}")).unwrap();
        let value = run(&comparison, (0, 1), Limits::Tab, &mut |_| {}).unwrap().figure(measure).value;
        let value = if measure.quantity() == Quantity::Time { value / 1_000 } else { value };
        assert!(expected.contains(&value), "{comments}: {value}");
    }
}

#[test]
fn the_seeds_vary_the_phase_of_a_fault() {
    let steps = "# Variant: session.timeout.ms=6000\n# Runs: 3\n# Step: 12s vanish actor=billing-1\n# End: 25s";
    let runs = play(&comparison(steps)).runs;
    let times = Vec::from_iter(runs.iter().map(|run| run.figure(Measure::NotRead).value));
    assert!(times.iter().max().unwrap() - times.iter().min().unwrap() > 300_000, "{times:?}");
}

#[test]
fn rows_appear_only_if_the_scenario_makes_them_matter() {
    use Measure::{FullestDisk, ProjectedDisk, Rebalances, Recovery, RunningWritePause, Unsent};
    let optional = [RunningWritePause, Unsent, Rebalances, Recovery, FullestDisk, ProjectedDisk, Measure::FinalWait];
    for (comments, expected) in [
        ("", &[][..]),
        ("# Step: 11s vanish actor=shop", &[RunningWritePause]),
        ("# Step: 11s stop actor=billing-1", &[Rebalances]),
        ("# Step: 11s kill-node node=leader:orders-0", &[Unsent, Recovery]),
        ("# Step: 11s add-broker", &[FullestDisk]),
        ("# Variant: retention.ms=1h\n# Variant: retention.ms=2h", &[ProjectedDisk]),
    ] {
        let comparison = comparison(&format!("# Runs: 1\n# End: 16s\n{comments}"));
        let mut rows = play(&comparison).measures(&comparison);
        rows.retain(|row| optional.contains(row));
        assert_eq!(rows, expected, "{comments}");
    }
}

#[test]
fn a_row_says_what_its_values_are_about() {
    let steps = "# Runs: 1\n# Pricing: 0.02 100\n# Step: 15s vanish actor=shop\n# End: 18s";
    let comparison =
        Comparison::parse(&format!("{steps}\n{SET_UP}add-consumer group=slow topics=orders pace=5")).unwrap();
    let results = play(&comparison);
    for (measure, expected) in [
        (Measure::HighestLatency, "slow"),
        (Measure::WritePause, "shop was down, and sent nothing"),
        (Measure::ProjectedDisk, "load before 0:15; × 100"),
        (Measure::NetworkBytes, "not scaled"),
        (Measure::Lost, ""),
    ] {
        assert_eq!(results.row(&comparison, measure).detail, expected);
    }
}

#[test]
fn a_run_that_ends_before_the_damage_meets_no_goal() {
    for (goal, step) in [("lost", "kill-node node=leader:orders-0"), ("handled.twice", "vanish actor=billing-1")] {
        let comparison = comparison(&format!("# Goal: {goal} <= 0\n# Runs: 1\n# Step: 12s {step}\n# End: 16s"));
        let results = play(&comparison);
        assert!(!results.meets_goals(&comparison), "{goal}");
        assert_eq!(results.row(&comparison, comparison.goals[0].measure).cells[0].as_ref().unwrap().median.text, "≥ 0");
    }
}

#[test]
fn the_figures_can_be_those_of_one_group() {
    let text = format!(
        "# Goal: latency.p99 <= 100ms\n# Runs: 1\n# End: 15s\n{SET_UP}add-consumer group=slow topics=orders pace=2"
    );
    for (comment, subject, is_met) in [("", "slow", false), ("# Group: billing\n", "billing", true)] {
        let comparison = Comparison::parse(&format!("{comment}{text}")).unwrap();
        let results = play(&comparison);
        assert_eq!(
            (&*results.row(&comparison, Measure::Latency).detail, results.meets_goals(&comparison)),
            (subject, is_met)
        );
    }
}

#[test]
fn a_new_broker_is_in_the_zone_with_the_fewest() {
    let racks = "shore-script 1\nset-rack node=1 rack=a\nset-rack node=2 rack=b\nset-rack node=3 rack=a\nadd-broker";
    let start = Scenario::parse(racks).unwrap().set_up.to_start(shore_base::Uuid([1; 16]), 1, Default::default());
    assert_eq!(start.start(|_, _| {}).unwrap().rack_of(shore_base::NodeId(4)).as_deref(), Some("b"));
}

#[test]
fn a_projection_names_the_topics_without_a_limit() {
    let variants = "# Variant: retention.ms=-1\n# Variant: cleanup.policy=compact\n# Variant:";
    let comparison = comparison(&format!("{variants}\n# Runs: 1\n# End: 12s"));
    let row = play(&comparison).row(&comparison, Measure::ProjectedDisk);
    assert_eq!(row.detail, "without orders");
    assert_eq!(
        Vec::from_iter(row.cells.iter().flatten().map(|it| it.median.figure.is_lower_bound)),
        [true, false, false]
    );
}

#[test]
fn a_dead_streams_application_has_a_lag_and_loses_nothing() {
    let text = r#"# Step: 12001ms vanish actor=eta-1
# End: 22s
shore-script 1
create-topic name=scans
create-topic name=etas
add-producer topic=scans rate=200
add-streams-app name=eta-1 source="builder.stream(\"scans\").to(\"etas\");""#;
    let result = run(&Comparison::parse(text).unwrap(), (0, 1), Limits::Tab, &mut |_| {}).unwrap();
    assert_eq!([Measure::AnyLoss, Measure::Sent].map(|measure| result.figure(measure).value), [0, 2_401]);
    // It has died before its first commit.
    let lag = result.series.iter().find(|series| series.measure == Measure::HighestLag).unwrap();
    assert!(lag.points[6].is_some_and(|lag| lag > 900.0), "{:?}", lag.points);
}

#[test]
fn another_number_of_brokers_is_spread_over_the_zones() {
    let racks = "set-rack node=1 rack=a\nset-rack node=2 rack=a\nset-rack node=3 rack=b";
    let comparison = Comparison::parse(&format!("# Variant: brokers=2\nshore-script 1\n{racks}")).unwrap();
    let script = comparison.scenario_of(0).unwrap().set_up.script();
    assert_eq!(script, "shore-script 1\n@0s set-rack node=1 rack=a\n@0s set-rack node=2 rack=b\n");
}

#[test]
fn a_picture_lists_variants_that_are_too_long_for_their_columns() {
    let long = "billing:partition.assignment.strategy=cooperative-sticky, orders:min.insync.replicas=2";
    let variants = format!("# Variant: {long}\n# Variant: acks=1\n# Variant: acks=0\n# Variant:");
    let picture = Results::default().report(&comparison(&variants), "", &[]).to_svg();
    assert!(picture.contains(&format!(">{long}<")) && picture.contains(">A<"), "{picture}");
}

#[test]
fn a_comparison_that_cannot_run_is_refused() {
    for (comments, expected) in [
        ("# Variant: ack=1", "ack"),
        ("# Variant: acks=2", "acks"),
        ("# Variant: acks", "acks"),
        ("# Variant: members=20\n# Step: 20s restart-group group=billing downtime=2s", "lasts until 2:35"),
        ("# Variant: session.timeout.ms=1000", "group.min.session.timeout.ms=6000"),
        ("# Variant: acks=1, enable.idempotence=true", "needs acks=all"),
        ("# Variant: acks=1\n# Step: 20s isolate of=leader:order-0", "order-0, which is not a partition"),
        ("# Variant: payments:partitions=2", "payments"),
        ("# Variant: replication.factor=4", "brokers"),
        ("# Variant: acks=all\n# Variant:", "the variants A and B are the same"),
        ("# Variant: acks=1\n# End: 3600s", "at most 30:00"),
        ("# Variant: acks=1\n# Step: 100s kill-node node=1", "the step at 1:40"),
        ("# Variant: acks=1\n# End: 1000s\n# Step: 20s set-rate actor=shop rate=5000", "a tab can count 1,000,000"),
        ("# End: 1000s\n# Step: 20s scale-load factor=200 duration=900s", "a run has 1,800,900 records"),
        ("# Step: 20s kill-zone zone=a", "names a, which is not a zone"),
        ("# Stored: 400MB", "a tab holds 1.0 GB"),
        ("# Search: partitions from 1 to 5", "needs a goal"),
        ("# Goal: lost <= 0\n# Search: partitions from 5 to 1", "from a smaller value"),
        ("# Goal: lost <= 0\n# Search: brokers from 1 to x", "\"x\" is none"),
        ("# Goal: lost <= 0\n# Search: partitions from 0 to 4", "with partitions=0, "),
        ("# Goal: lag.max <= many", "needs a limit"),
    ] {
        let error = comparison(comments).check(Limits::Tab).unwrap_err().to_string();
        assert!(error.contains(expected), "{comments}: {error}");
    }
}

#[test]
fn a_step_that_fails_ends_the_comparison() {
    let comparison = comparison("# Variant: acks=1\n# Step: 11s kill-node node=leader:payments-0");
    let error = run(&comparison, (0, 1), Limits::Tab, &mut |_| {}).unwrap_err().to_string();
    assert!(error.contains("there is no partition payments-0"), "{error}");
}

#[test]
fn a_chart_has_the_same_group_in_each_variant() {
    let second_group = "set-group members=1 group=search topics=orders";
    let text = format!("# Variant: billing:members=3\n# Variant:\n# Runs: 1\n# End: 12s\n{SET_UP}{second_group}");
    let results = play(&Comparison::parse(&text).unwrap());
    let titles = |run: usize| results.runs[run].series.iter().map(|series| &series.title).collect::<Vec<_>>();
    assert_eq!(titles(0), titles(1));
}

#[test]
fn a_latency_is_a_lower_bound_while_older_records_are_unread() {
    let steps = "# Runs: 1\n# Step: 15s vanish actor=billing-1\n# End: 35s";
    let comparison = comparison(&format!("# Variant: session.timeout.ms=6000\n# Variant:\n{steps}"));
    let table = play(&comparison).table(&comparison);
    let row = table.iter().find(|row| row.measure == Measure::HighestLatency).unwrap();
    let texts: Vec<&str> = row.cells.iter().flatten().map(|cell| &*cell.median.text).collect();
    assert!(!texts[0].starts_with('≥') && texts[1].starts_with("≥ "), "{texts:?}");
    assert!(row.cells[1].as_ref().unwrap().median.run.figure(Measure::HighestLatency).value > 18_000_000);
}

#[test]
fn a_time_per_record_is_described_as_it_was_entered() {
    for millis in ["0.3", "7", "12.5", "15", "35", "700", "7000"] {
        let scenario = comparison(&format!("# Variant: time.per.record.ms={millis}")).scenario_of(0).unwrap();
        let (_, about) = scenario.set_up.describe().pop().unwrap();
        assert_eq!(about, format!("2 members, {millis} ms per record, sessions of 45 s"));
    }
}

#[test]
fn a_rolling_restart_is_never_cut_short() {
    let mut comparison = comparison("# Variant: acks=1\n# Step: 11s rolling-restart downtime=10s\n# End: 20s");
    let error = run(&comparison, (0, 1), Limits::Tab, &mut |_| {}).unwrap_err().to_string();
    assert!(error.contains("the rolling restart has not finished"), "{error}");
    comparison.scenario.end_after_steps(Default::default());
    run(&comparison, (0, 1), Limits::Tab, &mut |_| {}).unwrap();
}

#[test]
fn a_growing_lag_is_highest_at_the_end() {
    let result =
        run(&comparison("# Variant: time.per.record.ms=2000\n# End: 20s"), (0, 1), Limits::Tab, &mut |_| {}).unwrap();
    assert!(result.figure(Measure::FinalLag).value > 50);
    assert_eq!(result.figure(Measure::FinalLag).value, result.figure(Measure::HighestLag).value);
}

#[test]
fn completion_offers_names_and_then_values() {
    assert!(completions("acks=1, ling").contains(&"acks=1, linger.ms=".to_owned()));
    assert_eq!(completions("client.rack"), ["fetch.from.followers="]);
    assert!(completions("compression.type=").contains(&"compression.type=zstd".to_owned()));
}

#[test]
fn a_link_gives_the_same_results() {
    let original = comparison(
        "# Variant: acks=1 # Fast\n# Goal: lost <= 0\n# Name: Peak\n# Rows: all\n# Runs: 1\n# Step: 12s kill-node node=leader:orders-0\n# End: 16s",
    );
    let text = original.to_link_text("Checkout");
    assert_eq!(Comparison::project_in(&text), Some("Checkout"));
    assert_eq!(Comparison::parse_file(&text).unwrap(), original);
    assert_eq!(play(&original), play(&original));
    assert!(!Comparison::is_from_other_version(&text));
    assert!(Comparison::is_from_other_version(&text.replace("# Version: ", "# Version: 9")));
}

#[test]
fn a_report_has_the_scenario_the_figures_and_the_limits_of_the_model() {
    let comparison =
        comparison("# Variant: request.timeout.ms=5000\n# Variant:\n# Runs: 1\n# Step: 11s isolate of=1\n# End: 13s");
    let report = play(&comparison).report(&comparison, "<Checkout>", &[]);
    let markdown = report.to_markdown(Some("https://example.org/link"));
    for text in [&markdown, &report.to_svg()] {
        for part in ["Isolate broker 1", "Acknowledged, then lost", "not the CPU", "request.timeout.ms=5000 in A"] {
            assert!(text.contains(part), "{part}:\n{text}");
        }
    }
    assert!(markdown.contains("https://example.org/link"));
    assert!(!report.to_svg().contains("<Checkout>"));
}

#[test]
fn markdown_shows_the_texts_of_a_link_literally() {
    let markdown = |text: &str| {
        let row = vec![(text.to_owned(), text.to_owned())];
        let [title, cell, note] = [text; 3].map(str::to_owned);
        let table = vec![vec![cell]];
        Report {
            title,
            set_up: row.clone(),
            steps: row,
            summary: vec![note.clone()],
            table,
            plots: Vec::new(),
            notes: vec![note],
        }
        .to_markdown(None)
    };
    for (text, code, plain) in [
        ("<img src=x> &lt;", "`<img src=x> &lt;`", r"\<img src=x> \&lt;"),
        ("![a](//b)", "`![a](//b)`", r"!\[a\](//b)"),
        ("`<b>\n\n\\<i>|", "`'<b>  \\<i>|`", r"\`\<b>  \\\<i>\|"),
    ] {
        let expected = markdown("TEXT").replace("`TEXT`", code).replace("TEXT", plain);
        assert_eq!(markdown(text), expected);
    }
    // Two adjacent backticks would not close the code, but pair with later ones.
    assert!(!markdown("").contains("``"));
}

#[test]
fn the_faults_of_a_run_keep_their_distances() {
    let run = format!("# Step: 300s kill-node node=1\n# Step: 312s start-node node=1\n{SET_UP}");
    let steps = Scenario::parse(&run).unwrap().of_run().describe_steps();
    assert_eq!(steps.iter().map(|(at, _)| at).collect::<Vec<_>>(), ["0:20", "0:32"]);
}

#[test]
fn with_an_isolated_leader_only_acks_1_loses_records() {
    let results = play_example("acks");
    let [lost, pause] = [Measure::Lost, Measure::WritePause].map(|measure| medians(&results, measure));
    assert!(lost[0] > 50 && lost[1..] == [0, 0], "{lost:?}");
    assert!(pause[0] < pause[2] && pause[2] < pause[1], "{pause:?}");
}

#[test]
fn a_producer_does_not_keep_asking_an_isolated_leader_for_metadata() {
    let steps = "# Variant: request.timeout.ms=5000\n# Step: 12s isolate of=leader:orders-0\n# End: 40s";
    for number in 1..=4 {
        let result = run(&comparison(steps), (0, number), Limits::Tab, &mut |_| {}).unwrap();
        assert!(result.figure(Measure::WritePause).value < 22_000_000, "run {number}: {:?}", result.figures);
    }
}

#[test]
#[ignore = "the long run has it"]
fn the_other_examples_show_what_they_promise() {
    let lag = medians(&play_example("burst"), Measure::HighestLag);
    assert!(lag[0] > lag[1] && lag[1] > 5 * lag[2], "{lag:?}");
    let not_read = medians(&play_example("deployment"), Measure::NotRead);
    assert!(not_read[0] > 2 * not_read[1] && not_read[0] > 2 * not_read[2], "{not_read:?}");
    let recovery = medians(&play_example("replacing"), Measure::Recovery);
    assert!(recovery[0] > 55_000_000 && recovery[1] < 35_000_000 && recovery[2] < 15_000_000, "{recovery:?}");
    let lags = medians(&play_example("fewest"), Measure::HighestLag);
    assert!(lags[0] > 1_000 && lags[9] < 50, "{lags:?}");
    let results = play_example("linger");
    let [bytes, latency] = [Measure::NetworkBytes, Measure::Latency].map(|measure| medians(&results, measure));
    assert!(bytes[3] < bytes[2] && bytes[2] < bytes[0], "{bytes:?}");
    assert!(latency[2] > latency[0], "{latency:?}");
}

/// Writes the input of `tests/predictions/run.mjs`.
#[test]
#[ignore = "the long run has it"]
#[expect(clippy::disallowed_methods, reason = "the script that runs Apache Kafka reads the file")]
fn predictions() {
    let predict = |(name, text, measure, divisor): (&str, &str, Measure, u64)| {
        let comparison = Comparison::parse(text).unwrap();
        let figures = medians(&play(&comparison), measure);
        let entry = |(variant, figure): (&Variant, u64)| format!("{:?}: {}", variant.settings, figure / divisor);
        format!("{name:?}: {{{}}}", comparison.variants.iter().zip(figures).map(entry).collect::<Vec<_>>().join(", "))
    };
    let scenarios = [
        ("burst", include_str!("../../../../tests/predictions/burst.txt"), Measure::HighestLag, 1),
        ("killed-leader", include_str!("../../../../tests/predictions/killed-leader.txt"), Measure::WritePause, 1_000),
        (
            "killed-member",
            include_str!("../../../../tests/predictions/killed-member.txt"),
            Measure::HighestLatency,
            1_000,
        ),
        ("deployment", include_str!("../../../../tests/predictions/deployment.txt"), Measure::NotRead, 1_000),
        ("replacement", include_str!("../../../../tests/predictions/replacement.txt"), Measure::Recovery, 1_000),
    ];
    let json = format!("{{{}}}", scenarios.map(predict).join(", "));
    std::fs::write(concat!(env!("CARGO_TARGET_TMPDIR"), "/predictions.json"), json).unwrap();
}

#[test]
fn fetching_from_followers_saves_traffic_between_zones() {
    let results = play_example("fetching from followers");
    let [leaders, followers] = medians(&results, Measure::ZoneRate)[..] else { panic!("two variants") };
    assert!(followers * 10 < leaders * 7, "{followers} and {leaders} bytes/s");
}

#[test]
fn a_link_has_the_price_and_the_scale() {
    let link = comparison("# Pricing: 0.01 100").to_link_text("Checkout");
    assert_eq!(Comparison::parse(&link).unwrap().pricing.to_text(), "0.01 100");
    assert!(Comparison::parse(&link.replace("0.01 100", "0.01 0")).is_err());
}

#[test]
fn a_variant_changes_the_configs_of_kafka_streams() {
    let text = "# Variant: commit.interval.ms=100\nshore-script 1\nadd-streams-app name=a source=\"builder.stream(\\\"t\\\");\"";
    let scenario = Comparison::parse(text).unwrap().scenario_of(0).unwrap();
    assert!(scenario.to_string().contains("config.commit.interval.ms=100"), "{scenario}");
}

#[test]
fn a_set_up_has_the_dynamic_configs_of_the_brokers() {
    let alter = "kafka-configs --bootstrap-server localhost:9092 --alter --entity-type brokers";
    let script = format!(
        "shore-script 1\ncreate-topic name=orders\nadd-producer topic=orders size=500\n\
         type terminal=1 line=\"{alter} --entity-default --add-config message.max.bytes=100\"\n\
         type terminal=2 line=\"{alter} --entity-name 2 --add-config log.retention.bytes=5000\"\n@5s pause"
    );
    let mut start = SetUp::default().to_start(shore_base::Uuid([1; 16]), 1, shore_base::WallTime::from_millis(0));
    start.script = shore_sim::parse_script(&script).unwrap();
    let world = start.start(|_, _| {}).unwrap();
    let set_up = SetUp::of(&world, &shore_view::capture::Observer::for_existing_cluster(&world));
    let text = format!("# Variant:\n# Variant: message.max.bytes=100000\n# End: 15s\n{}", set_up.script());
    assert!(text.contains("broker=2 config.log.retention.bytes=5000"), "{text}");
    let comparison = Comparison::parse(&text).unwrap();
    let error = run(&comparison, (0, 1), Limits::Tab, &mut |_| {}).expect_err("each record is too large").to_string();
    assert!(error.contains("no record was written"), "{error}");
    run(&comparison, (1, 1), Limits::Tab, &mut |_| {}).expect("the variant overrides the dynamic config");
}

#[test]
fn a_variant_with_fewer_brokers_drops_the_configs_of_the_others() {
    let configs = "configure-brokers broker=2 config.message.max.bytes=9000\nconfigure-brokers broker=3 config.message.max.bytes=9000";
    let comparison = Comparison::parse(&format!("# Variant: brokers=2\nshore-script 1\n{configs}")).unwrap();
    let text = comparison.scenario_of(0).unwrap().to_string();
    assert!(text.contains("broker=2") && !text.contains("broker=3"), "{text}");
}

#[test]
fn a_set_up_whose_request_times_out_is_refused() {
    // A request to a broker that does not exist waits for its timeout.
    let set_up = "create-topic name=t\nconfigure-brokers broker=9 config.message.max.bytes=9000\nadd-producer topic=t";
    let comparison = Comparison::parse(&format!("# Variant:\nshore-script 1\n{set_up}")).unwrap();
    let error = run(&comparison, (0, 1), Limits::Tab, &mut |_| {}).expect_err("broker 9 does not respond").to_string();
    assert!(error.contains("gets no response"), "{error}");
}
