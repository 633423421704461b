//! Variants, their runs and their reports.

use std::rc::Rc;

use shore_experiment::compare::{Comparison, Measure, Results, completions, run};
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
    comparison.check().unwrap();
    let play = |(variant, number)| Rc::new(run(comparison, variant, number, &mut || {}).unwrap());
    Results { runs: comparison.schedule().into_iter().map(play).collect() }
}

fn medians(results: &Results, measure: Measure) -> Vec<u64> {
    (0..).map_while(|variant| Some(results.median(variant, measure)?.figure(measure))).collect()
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

#[test]
fn another_number_of_partitions_keeps_the_placement() {
    let set_up = "shore-script 1\ncreate-topic name=t partitions=-1 replication=-1 assignment=3:1,2:3";
    for (variant, expected) in [("partitions=4", "assignment=3:1,2:3,3:1,1:2\n"), ("partitions=1", "assignment=3:1\n")]
    {
        let comparison = Comparison::parse(&format!("# Variant: {variant}\n{set_up}")).unwrap();
        let text = comparison.scenario_of(0).unwrap().to_string();
        assert!(text.contains(expected), "{text}");
    }
}

#[test]
fn a_picture_lists_variants_that_are_too_long_for_their_columns() {
    let long = "billing:partition.assignment.strategy=cooperative-sticky, orders:min.insync.replicas=2";
    let variants = format!("# Variant: {long}\n# Variant: acks=1\n# Variant: acks=0\n# Variant:");
    let picture = Results::default().report(&comparison(&variants), "", [0, 1]).to_svg();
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
        ("# Variant: acks=all", "the variants A and B are the same"),
        ("# Variant: acks=1\n# End: 3600s", "at most 30:00"),
        ("# Variant: acks=1\n# Step: 100s kill-node node=1", "the step at 1:40"),
        ("# Variant: acks=1\n# End: 1000s\n# Step: 20s set-rate actor=shop rate=5000", "Compare can count 1,000,000"),
    ] {
        let error = comparison(comments).check().unwrap_err().to_string();
        assert!(error.contains(expected), "{comments}: {error}");
    }
}

#[test]
fn a_step_that_fails_ends_the_comparison() {
    let comparison = comparison("# Variant: acks=1\n# Step: 11s kill-node node=leader:payments-0");
    let error = run(&comparison, 0, 1, &mut || {}).unwrap_err().to_string();
    assert!(error.contains("there is no partition payments-0"), "{error}");
}

#[test]
fn a_chart_has_the_same_group_in_each_variant() {
    let second_group = "set-group members=1 group=search topics=orders";
    let text = format!("# Variant: billing:members=3\n# Runs: 1\n# End: 12s\n{SET_UP}{second_group}");
    let results = play(&Comparison::parse(&text).unwrap());
    let titles = |run: usize| results.runs[run].series.iter().map(|series| &series.title).collect::<Vec<_>>();
    assert_eq!(titles(0), titles(1));
}

#[test]
fn a_latency_is_a_lower_bound_while_older_records_are_unread() {
    let steps = "# Runs: 1\n# Step: 15s vanish actor=billing-1\n# End: 35s";
    let comparison = comparison(&format!("# Variant: session.timeout.ms=6000\n{steps}"));
    let table = play(&comparison).table(2, Default::default());
    let row = table.iter().find(|row| row.measure == Measure::HighestLatency).unwrap();
    let texts: Vec<&str> = row.cells.iter().flatten().map(|cell| &*cell.median.text).collect();
    assert!(!texts[0].starts_with('≥') && texts[1].starts_with("≥ "), "{texts:?}");
    assert!(row.cells[1].as_ref().unwrap().median.run.figure(Measure::HighestLatency) > 18_000_000);
}

#[test]
fn a_time_per_record_is_described_as_it_was_entered() {
    for millis in ["0.3", "7", "12.5", "15", "35", "700", "7000"] {
        let scenario = comparison(&format!("# Variant: time.per.record.ms={millis}")).scenario_of(0).unwrap();
        let (_, about) = scenario.set_up.describe().pop().unwrap();
        assert_eq!(about, format!("2 members, {millis} ms per record"));
    }
}

#[test]
fn a_rolling_restart_is_never_cut_short() {
    let mut comparison = comparison("# Variant: acks=1\n# Step: 11s rolling-restart downtime=10s\n# End: 20s");
    let error = run(&comparison, 0, 1, &mut || {}).unwrap_err().to_string();
    assert!(error.contains("the rolling restart has not finished"), "{error}");
    comparison.scenario.end_after_steps(Default::default());
    run(&comparison, 0, 1, &mut || {}).unwrap();
}

#[test]
fn a_growing_lag_is_highest_at_the_end() {
    let result = run(&comparison("# Variant: time.per.record.ms=2000\n# End: 20s"), 0, 1, &mut || {}).unwrap();
    assert!(result.figure(Measure::FinalLag) > 50);
    assert_eq!(result.figure(Measure::FinalLag), result.figure(Measure::HighestLag));
}

#[test]
fn completion_offers_names_and_then_values() {
    assert!(completions("acks=1, ling").contains(&"acks=1, linger.ms=".to_owned()));
    assert_eq!(completions("client.rack"), ["fetch.from.followers="]);
    assert!(completions("compression.type=").contains(&"compression.type=zstd".to_owned()));
}

#[test]
fn a_link_gives_the_same_results() {
    let original = comparison("# Variant: acks=1\n# Runs: 1\n# Step: 12s kill-node node=leader:orders-0\n# End: 16s");
    let text = original.to_link_text("Checkout");
    assert_eq!(Comparison::project_in(&text), Some("Checkout"));
    assert_eq!(play(&Comparison::parse(&text).unwrap()), play(&original));
    assert!(!Comparison::is_from_other_version(&text));
    assert!(Comparison::is_from_other_version(&text.replace("# Version: ", "# Version: 9")));
}

#[test]
fn a_report_has_the_scenario_the_figures_and_the_limits_of_the_model() {
    let comparison = comparison("# Variant: request.timeout.ms=5000\n# Runs: 1\n# Step: 11s isolate of=1\n# End: 13s");
    let report = play(&comparison).report(&comparison, "<Checkout>", [0, 1]);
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
        Report { title, set_up: row.clone(), steps: row, table, plots: Vec::new(), notes: vec![note] }.to_markdown(None)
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
        let result = run(&comparison(steps), 0, number, &mut || {}).unwrap();
        assert!(result.figure(Measure::WritePause) < 22_000_000, "run {number}: {:?}", result.figures);
    }
}

#[test]
#[ignore = "the long run has it"]
fn the_other_examples_show_what_they_promise() {
    let lag = medians(&play_example("burst"), Measure::HighestLag);
    assert!(lag[0] > lag[1] && lag[1] > 5 * lag[2], "{lag:?}");
    let latency = medians(&play_example("deployment"), Measure::Latency);
    assert!(latency[0] != latency[1] && latency[1] != latency[2], "{latency:?}");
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
        let entry = |(variant, figure): (&String, u64)| format!("{variant:?}: {}", figure / divisor);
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
    let error = run(&comparison, 0, 1, &mut || {}).expect_err("each record is too large").to_string();
    assert!(error.contains("no record was written"), "{error}");
    run(&comparison, 1, 1, &mut || {}).expect("the variant overrides the dynamic config");
}

#[test]
fn a_variant_with_fewer_brokers_drops_the_configs_of_the_others() {
    let configs = "configure-brokers broker=2 config.message.max.bytes=9000\nconfigure-brokers broker=3 config.message.max.bytes=9000";
    let comparison = Comparison::parse(&format!("# Variant: brokers=2\nshore-script 1\n{configs}")).unwrap();
    let text = comparison.scenario_of(0).unwrap().to_string();
    assert!(text.contains("broker=2") && !text.contains("broker=3"), "{text}");
}

#[test]
fn a_set_up_that_would_delay_the_producers_is_refused() {
    // A request to a broker that does not exist waits for its timeout.
    let set_up = "create-topic name=t\nconfigure-brokers broker=9 config.message.max.bytes=9000\nadd-producer topic=t";
    let comparison = Comparison::parse(&format!("# Variant:\nshore-script 1\n{set_up}")).unwrap();
    let error = run(&comparison, 0, 1, &mut || {}).expect_err("the producer would start late").to_string();
    assert!(error.contains("the producers start at 0:10"), "{error}");
}
