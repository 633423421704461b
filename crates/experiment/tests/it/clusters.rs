//! Two clusters: MirrorMaker, the figures of a failover, and their way through rewinds, reloads and comparisons.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use shore_base::{Duration, Uuid, WallTime};
use shore_experiment::compare::{self, Comparison, Limits, Measure, Results};
use shore_experiment::scenario::{DISK_BYTES, RunLog, Scenario, SetUp, node_configs};
use shore_history::rebuild::has_same_files;
use shore_history::reload::Reload;
use shore_history::timeline::{Input, Timeline, Watcher};
use shore_sim::layout::Layout;
use shore_sim::{ActorEvent, Event, EventKind, Side, World};
use shore_view::capture::clusters::{failover_losses, failover_report, mirrored_topics, unmirrored_topics};
use shore_view::capture::history::EventMarks;
use shore_view::capture::{Observer, ledger};

const MIRROR: &str = "start-mirror-maker config.clusters=east,west config.east->west.enabled=true \
    config.sync.group.offsets.enabled=true config.refresh.topics.interval.seconds=2 \
    config.sync.topic.configs.interval.seconds=2 config.refresh.groups.interval.seconds=2 \
    config.emit.checkpoints.interval.seconds=2 config.sync.group.offsets.interval.seconds=2";
const PRODUCER: &str = "add-producer name=shop topic=orders rate=50 generator=numbered";
const CONSUMER: &str = "add-consumer name=billing-1 group=billing topics=orders";
const CLUSTER_ID: Uuid = Uuid([7; 16]);

struct Pair(Timeline<Received>);

/// The values that the consumers of each cluster have received.
#[derive(Clone, Default)]
struct Received(BTreeMap<Side, BTreeSet<Vec<u8>>>);

impl Watcher for Received {
    fn observe(&mut self, world: &World, events: &[Event]) {
        for (side, events) in [(Side::First, events), (Side::Second, world.second_events())] {
            for event in events {
                if let EventKind::Actor { event: ActorEvent::Consumed { records, .. }, .. } = &event.kind {
                    self.0
                        .entry(side)
                        .or_default()
                        .extend(records.iter().filter_map(|(_, it)| Some(it.as_ref()?.to_vec())));
                }
            }
        }
    }

    fn check(&mut self, _: &World) {}
}

impl Pair {
    /// Each cluster has one broker.
    fn start(lines: &[&str]) -> Self {
        let set_up = SetUp::empty(1);
        let world = set_up.to_start(CLUSTER_ID, 1, WallTime::from_millis(0)).start(|_, _| {}).unwrap();
        let mut pair = Self(Timeline::new(world, Received::default(), u64::MAX, || 0));
        pair.run(&["add-cluster brokers=1", "create-topic name=orders partitions=2 config.retention.ms=777000", "1"]);
        pair.run(lines);
        pair
    }

    /// A number is a time in seconds.
    fn run(&mut self, lines: &[&str]) {
        for line in lines {
            match line.parse() {
                Ok(seconds) => drop(self.0.advance(self.0.world().now() + Duration::from_secs(seconds))),
                Err(_) => self.act(line).expect(line),
            }
        }
    }

    fn act(&mut self, line: &str) -> Result<(), String> {
        self.0.input(Input::Act(line.parse().expect(line))).map(drop).map_err(String::from)
    }

    fn reload(&mut self) {
        let nodes = node_configs(&Layout::new(1), CLUSTER_ID, 2);
        let reload = Reload { seed: 2, wall: self.0.world().wall(), nodes, disk_capacity: DISK_BYTES, is_full: false };
        self.0.input(Input::Reload(Rc::new(reload))).unwrap();
    }

    fn topics(&self, side: Side) -> String {
        Vec::from_iter(ledger(self.0.world().side(side)).topics().map(|name| &**name)).join(" ")
    }

    fn end(&self, side: Side, topic: &str) -> i64 {
        let ledger = ledger(self.0.world().side(side));
        ledger.partitions_of(topic).map(|index| ledger.partition(topic, index).unwrap().high_watermark).sum()
    }

    fn received(&self, side: Side) -> &BTreeSet<Vec<u8>> {
        &self.0.watcher().0[&side]
    }

    /// The records that were never copied, handled twice, and skipped.
    fn report(&self) -> [i64; 3] {
        let report = failover_report(self.0.world(), &mirrored_topics(self.0.world())).expect("a failover");
        [report.uncopied, report.handled_twice, report.skipped]
    }
}

#[test]
fn the_topics_have_the_names_of_apache_kafka() {
    let pair = Pair::start(&[MIRROR, PRODUCER, CONSUMER, "12"]);
    assert_eq!(
        pair.topics(Side::First),
        "heartbeats mm2-configs.west.internal mm2-offset-syncs.west.internal mm2-offsets.west.internal \
         mm2-status.west.internal orders"
    );
    assert_eq!(
        pair.topics(Side::Second),
        "east.checkpoints.internal east.heartbeats east.orders heartbeats mm2-configs.east.internal \
         mm2-offsets.east.internal mm2-status.east.internal"
    );
}

#[test]
fn a_copy_follows_the_partitions_and_the_configs_of_its_original() {
    let mut pair = Pair::start(&[MIRROR, "5"]);
    for (action, expected) in [
        ("0", "2 partitions, retention.ms=777000"),
        ("create-partitions topic=orders total=3", "3 partitions, retention.ms=777000"),
        ("alter-configs topic=orders reset=retention.ms config.segment.ms=9000", "3 partitions, segment.ms=9000"),
        ("alter-configs topic=orders config.unclean.leader.election.enable=true", "3 partitions, segment.ms=9000"),
    ] {
        pair.run(&[action, "4"]);
        let west = pair.0.world().side(Side::Second);
        let screen = Observer::for_existing_cluster(west).capture(west, false).1;
        let copy = screen.topic("east.orders").unwrap();
        let configs: String = copy.configs.iter().map(|(name, value)| format!(", {name}={value}")).collect();
        assert_eq!(format!("{} partitions{configs}", copy.partitions.len()), expected, "{action}");
    }
}

#[test]
fn only_prefixes_keep_a_record_from_circling() {
    for (policy, is_copied_once) in [("Default", true), ("Identity", false)] {
        let both_ways = format!(
            "{MIRROR} config.west->east.enabled=true config.replication.policy.class={policy}ReplicationPolicy"
        );
        let pair = Pair::start(&[&both_ways, "6", "send topic=orders value=tea", "6"]);
        assert_eq!(pair.end(Side::First, "orders") == 1, is_copied_once, "{policy}");
        assert!(!pair.topics(Side::First).contains("west.east."), "{policy}");
    }
}

#[test]
fn aborted_records_are_copied_unless_the_reader_skips_them() {
    let producer = format!("{PRODUCER} limit=20 transactional-id=t transaction-records=5 transaction-aborts=100%");
    for (isolation, copies) in [("read_uncommitted", 20), ("read_committed", 0)] {
        let mirror = format!("{MIRROR} config.east.consumer.isolation.level={isolation}");
        let pair = Pair::start(&[&mirror, &producer, "10"]);
        assert_eq!(pair.end(Side::Second, "east.orders"), copies, "{isolation}");
        assert_eq!(mirrored_topics(pair.0.world())[0].uncopied(), 0, "{isolation}");
    }
}

#[test]
fn the_figures_of_a_failover_are_those_that_the_consumers_see() {
    let no_offsets = MIRROR.replace("offsets.enabled=true", "offsets.enabled=false");
    let same_names = format!("{MIRROR} config.replication.policy.class=IdentityReplicationPolicy");
    for (mirror, reset) in
        [(MIRROR, "earliest"), (&same_names, "earliest"), (&no_offsets, "earliest"), (&no_offsets, "latest")]
    {
        let consumer = format!("{CONSUMER} reset={reset} pace={}", if reset == "latest" { 20 } else { 0 });
        let mut pair = Pair::start(&[mirror, &consumer, "2", PRODUCER, "15", "cut-cluster-link", "2"]);
        let copy = mirrored_topics(pair.0.world())[0].copy.clone();
        let uncopied = pair.end(Side::First, "orders") - pair.end(Side::Second, &copy);
        let copied = pair.end(Side::Second, &copy);
        let forecast = mirrored_topics(pair.0.world())[0].groups[0].repeated();
        pair.run(&["fail-over from=east", "15"]);
        let twice = pair.received(Side::First).intersection(pair.received(Side::Second)).count() as i64;
        let [never_copied, handled_twice, skipped] = pair.report();
        assert_eq!([never_copied, handled_twice, forecast], [uncopied, twice, twice], "{mirror} {reset}");
        assert!(uncopied > 90 && (twice > 0) == (reset == "earliest"), "{uncopied} {twice}");
        let unhandled = (copied - pair.received(Side::First).len() as i64).max(0);
        // The consumer was killed with a few records that it had received, but not handled.
        assert!((unhandled..unhandled + 5).contains(&skipped), "{skipped} of {unhandled}");
        pair.run(&["heal-cluster-link", "start-cluster name=east", "45"]);
        assert_eq!(pair.report()[0], 0, "the rest is copied when east is back");
    }
}

#[test]
fn a_replay_and_a_reload_cover_both_clusters() {
    let mut pair = Pair::start(&[MIRROR, PRODUCER, CONSUMER, "set-cluster-link latency=80ms", "12"]);
    pair.reload();
    pair.run(&["10", "stop actor=shop", "2"]);
    assert_eq!(pair.end(Side::Second, "east.orders"), pair.end(Side::First, "orders"), "each record has one copy");
    assert_eq!(pair.0.world().cluster_link().unwrap().latency, Duration::from_millis(80));

    pair.run(&[PRODUCER, "2", "cut-cluster-link", "1", "fail-over from=east", "1"]);
    let [uncopied, ..] = pair.report();
    pair.reload();
    pair.run(&["heal-cluster-link", "10"]);
    assert!(uncopied > 40 && pair.report()[0] == uncopied, "east stays down: {uncopied} {:?}", pair.report());
    assert!(pair.end(Side::Second, "orders") > 400, "the producer has started in west");
    assert_eq!(pair.report()[2], 0, "the group has skipped nothing");

    let live = pair.0.world().clone();
    pair.0.go_to(pair.0.beginning());
    assert!(pair.0.world().now() < live.now());
    pair.run(&["1000"]);
    assert!(has_same_files(pair.0.world(), &live));
}

#[test]
fn a_failover_creates_the_topic_like_the_original_even_if_that_is_down() {
    for before in ["0", "kill-node node=1"] {
        let pair = Pair::start(&[MIRROR, PRODUCER, "5", before, "fail-over from=east", "2"]);
        let west = pair.0.world().side(Side::Second);
        let screen = Observer::for_existing_cluster(west).capture(west, false).1;
        let topic = screen.topic("orders").expect(before);
        assert_eq!((topic.partitions.len(), topic.configs.len()), (2, 1), "{before}");
    }
}

#[test]
fn the_offsets_in_a_cluster_that_is_down_are_unknown() {
    for (actions, expected) in [
        (["0", "0"], (true, 1)),
        (["fail-over from=east", "0"], (true, 1)),
        (["kill-node node=1", "0"], (false, 1)),
        (["kill-node node=1", "fail-over from=east"], (false, 1)),
        (["kill-node node=1 cluster=west", "0"], (true, 0)),
    ] {
        let mut pair = Pair::start(&[MIRROR, PRODUCER, CONSUMER, "10"]);
        pair.run(&actions);
        let topic = &mirrored_topics(pair.0.world())[0];
        assert_eq!((topic.knows_commits, topic.groups.len()), expected, "{actions:?}");
    }
}

#[test]
fn the_observer_keeps_the_topics_and_the_marks_of_a_second_cluster_that_is_down() {
    let world = Pair::start(&["create-topic name=local cluster=west", "2"]).0.world().clone();
    let mut timeline = Timeline::new(world, Observer::default(), u64::MAX, || 0);
    timeline.advance(timeline.world().now() + Duration::from_secs(1));
    timeline.input(Input::Act("kill-node node=1 cluster=west".parse().unwrap())).unwrap();
    timeline.advance(timeline.world().now() + Duration::from_secs(1));
    assert!(SetUp::of(timeline.world(), timeline.watcher()).script().contains("name=local"));
    let mut marks = EventMarks::default();
    marks.record(timeline.watcher());
    let has_kill = |side| marks.newest(side).iter().any(|mark| &*mark.text == "Broker 1 killed");
    assert_eq!(Side::BOTH.map(has_kill), [false, true]);
}

#[test]
fn without_mirror_maker_a_failover_leaves_all_records_behind() {
    let pair = Pair::start(&[&format!("{PRODUCER} limit=30"), "5", "fail-over from=east", "1"]);
    assert_eq!(pair.report(), [30, 0, 0]);
}

#[test]
fn a_topic_that_is_not_copied_is_named_before_and_after_a_failover() {
    let mirror = format!("{MIRROR} config.topics=orders");
    let audit = "add-producer name=auditor topic=audit rate=50 limit=30";
    let mut pair = Pair::start(&["create-topic name=audit", &mirror, audit, &format!("{PRODUCER} limit=9"), "10"]);
    for action in ["0", "fail-over from=east"] {
        pair.run(&[action]);
        let topics = unmirrored_topics(pair.0.world());
        assert_eq!(Vec::from_iter(topics.iter().map(|it| (&*it.name, it.records))), [("audit", 30)], "{action}");
    }
    assert_eq!(pair.report()[0], 30);
}

#[test]
fn a_failover_back_keeps_the_repeats_of_the_first_one() {
    let mut pair = Pair::start(&[MIRROR, PRODUCER, CONSUMER, "10", "fail-over from=east", "15"]);
    let (_, repeats) = failover_losses(pair.0.world());
    pair.run(&["start-cluster name=east", "15", "fail-over from=west", "15"]);
    assert!(repeats > 0 && failover_losses(pair.0.world()).1 >= repeats);
}

#[test]
fn a_failover_back_does_not_count_copies_as_lost() {
    let same_names = format!("{MIRROR} config.replication.policy.class=IdentityReplicationPolicy");
    let mut pair = Pair::start(&[&same_names, PRODUCER, "10", "fail-over from=east", "10", "start-cluster name=east"]);
    pair.run(&["45"]);
    let only_in_west = pair.end(Side::Second, "orders") - pair.end(Side::First, "orders");
    pair.run(&["fail-over from=west"]);
    assert_eq!(pair.report()[0], only_in_west);
}

#[test]
fn a_terminal_reaches_the_other_cluster_by_its_name() {
    let mut pair = Pair::start(&["create-topic name=local cluster=west", "2"]);
    for (cluster, host, expected) in [
        ("west", "localhost", "local"),
        ("west", "east", "orders"),
        ("east", "west", "local"),
        ("east", "east", "orders"),
    ] {
        pair.run(&[
            &format!("type line=\"kafka-topics --bootstrap-server {host}:9092 --list\" cluster={cluster}"),
            "2",
        ]);
        let world = pair.0.world();
        let text = format!("{:?}", world.side(world.find_cluster(cluster).unwrap()).shell().views()[0].lines);
        let (_, output) = text.rsplit_once("--list").unwrap();
        assert!(output.contains(expected) && !output.contains("no broker"), "{host} from {cluster}: {output}");
    }
}

#[test]
fn a_terminal_blames_the_link_if_it_cannot_reach_the_other_cluster() {
    let list = "type line=\"kafka-topics --bootstrap-server west:9092 --list\"";
    let pair = Pair::start(&["cut-cluster-link", list, "40"]);
    let text = format!("{:?}", pair.0.world().shell().views()[0].lines);
    assert!(text.contains("the link between the clusters is cut") && !text.contains("localhost"), "{text}");
}

#[test]
fn a_refusal_names_the_way_out() {
    let mut pair = Pair::start(&[]);
    let mirror = |configs: &str| format!("start-mirror-maker config.{}", configs.replace(' ', " config."));
    for (line, expected) in [
        ("add-cluster name=north".into(), "two clusters already"),
        ("kill-node node=1 cluster=north".into(), "use east or west"),
        ("set-cluster-link latency=1ms bandwidth=0".into(), "at least 1000"),
        ("stop-mirror-maker".into(), "not running"),
        ("start-cluster name=west".into(), "running already"),
        (mirror("clusters=a,b,c"), "two different names"),
        (mirror("clusters=a,b"), "add a->b.enabled=true"),
        (mirror("clusters=a,b a->b.enabled=true b.exactly.once.source.support=enabled"), "exactly-once mode is not"),
        (mirror("clusters=a,b a->b.enabled=true a->b.topics=("), "Invalid regex"),
        (mirror("clusters=a,b a->b.enabled=true replication.policy.class=Mine"), "could not be found"),
    ] {
        let error = pair.act(&line).expect_err(&line);
        assert!(error.contains(expected), "{line}: {error}");
    }
    pair.run(&["kill-node node=1 cluster=west"]);
    assert!(pair.act("fail-over from=east").unwrap_err().contains("start that cluster first"));
}

#[test]
fn a_comparison_counts_what_a_failover_loses_and_repeats() {
    let text = format!(
        "# Variant: offset.lag.max=0\n# Variant: offset.lag.max=1000, cluster.link.latency.ms=900\n# Runs: 1\n\
         # Brokers: 1\n# Step: 30s fail-over from=east delay=3s\n# End: 40s\nshore-script 1\nadd-cluster brokers=1\n\
         set-cluster-link latency=5ms\ncreate-topic name=orders\n{MIRROR}\n{PRODUCER}\n{CONSUMER} commit=after\n"
    );
    let comparison = Comparison::parse(&text).unwrap();
    comparison.check(Limits::Tab).unwrap();
    let [near, far] = [0, 1].map(|variant| compare::run(&comparison, (variant, 1), Limits::Tab, &mut |_| {}).unwrap());
    for measure in [Measure::Lost, Measure::HandledTwice] {
        assert!(
            near.figure(measure).value + 20 < far.figure(measure).value,
            "{measure:?}: {:?} {:?}",
            near.figures,
            far.figures
        );
    }
    assert_eq!(near.figure(Measure::WritePause).value / 1_000_000, 3);
    // A record that is handled again in the second cluster has no second latency.
    assert!(near.figure(Measure::HighestLatency).value < 4_000_000, "{:?}", near.figures);
    let [lost, micros] = [Measure::Lost, Measure::LostTime].map(|measure| far.figure(measure).value);
    assert_eq!(micros / 20_000, lost - 1, "the producer sends a record every 20 ms");
    assert!((1_340..1_360).contains(&near.figure(Measure::Sent).value), "{:?}", near.figures);
}

/// East has three zones, and each cluster a topic `orders`. Only west has `reports`.
fn comparison_with_steps(steps: &[&str]) -> Comparison {
    let mut text = "# Variant:\n# Variant: acks=1\n# End: 45s\n".to_owned();
    text.extend(steps.iter().map(|step| format!("# Step: {step} cluster=west\n")));
    text += "shore-script 1\nset-rack node=1 rack=a\nset-rack node=2 rack=b\nset-rack node=3 rack=c\nadd-cluster\n\
        create-topic name=orders\ncreate-topic name=orders replication=3 cluster=west\n\
        create-topic name=reports cluster=west\nadd-producer topic=orders\n";
    Comparison::parse(&text).unwrap()
}

#[test]
fn a_repair_in_the_second_cluster_means_the_broker_that_the_fault_has_hit() {
    let comparison =
        comparison_with_steps(&["20s kill-node node=leader:orders-0", "40s start-node node=leader:orders-0"]);
    compare::run(&comparison, (0, 1), Limits::Tab, &mut |_| {}).unwrap();
    assert_eq!(comparison.scenario.steps[1].describe(), "In west: Start the former leader of orders-0");
}

#[test]
fn a_step_can_name_a_partition_that_only_the_second_cluster_has() {
    comparison_with_steps(&["20s kill-node node=leader:reports-0"]).check(Limits::Tab).unwrap();
    assert!(comparison_with_steps(&["20s kill-node node=leader:reports-1"]).check(Limits::Tab).is_err());
}

#[test]
fn an_outage_in_the_second_cluster_does_not_count_in_the_cost() {
    let comparison = Comparison { has_all_rows: true, ..comparison_with_steps(&["12s kill-node node=1"]) };
    let notes = Results::default().notes(&comparison);
    assert!(notes.iter().any(|note| note.contains("the load from 0:10 to 0:12")), "{notes:?}");
}

/// The scenario that "Compare" makes of a run with these actions. A number is a time in seconds.
fn scenario_of_run(lines: &[&str]) -> Scenario {
    let world = SetUp::empty(1).to_start(CLUSTER_ID, 1, WallTime::from_millis(0));
    let mut timeline = Timeline::new(world.start(|_, _| {}).unwrap(), Observer::default(), u64::MAX, || 0);
    let mut log = RunLog::default();
    for line in ["1", "create-topic name=orders", "1", PRODUCER, CONSUMER].iter().chain(lines) {
        if let Ok(seconds) = line.parse() {
            timeline.advance(timeline.world().now() + Duration::from_secs(seconds));
            continue;
        }
        let action = line.parse().expect(line);
        log.prepare(timeline.world(), timeline.watcher(), &action);
        timeline.input(Input::Act(action)).expect(line);
    }
    Scenario::parse(&log.to_text(SetUp::default)).unwrap().of_run()
}

#[test]
fn the_steps_of_a_run_begin_again_when_the_system_gets_a_new_part() {
    const CLUSTER: &str = "add-cluster brokers=1";
    const FAIL_OVER: &str = "fail-over from=east";
    // The actions, and the steps that remain.
    let cases: [(&[&str], &[&str]); 5] = [
        (&["slow-disk node=1 latency=1ms", CLUSTER, "2", FAIL_OVER], &["Fail over from east, with 5 s of downtime"]),
        (&[CLUSTER, "2", "heal-cluster-link", MIRROR, FAIL_OVER], &["Fail over from east, with 5 s of downtime"]),
        (&[CLUSTER, "2", FAIL_OVER, MIRROR], &["Fail over from east, with 5 s of downtime", "Start MirrorMaker"]),
        (
            &[CLUSTER, "2", MIRROR, "cut-cluster-link", "stop-mirror-maker", MIRROR],
            &["Cut the link between the clusters", "Stop MirrorMaker", "Start MirrorMaker"],
        ),
        (&["slow-disk node=1 latency=1ms", "assign-racks racks=a", "15", "kill-zone zone=a"], &["Kill zone a"]),
    ];
    for (lines, expected) in cases {
        let steps = scenario_of_run(lines).describe_steps();
        assert_eq!(Vec::from_iter(steps.iter().map(|(_, about)| about.as_str())), expected, "{lines:?}");
    }
}

#[test]
fn a_variant_also_changes_a_mirror_maker_that_a_step_starts() {
    let scenario = scenario_of_run(&["add-cluster brokers=1", "2", MIRROR, "cut-cluster-link", MIRROR]);
    let comparison =
        Comparison { scenario, ..Comparison::parse("# Variant: offset.lag.max=7\nshore-script 1").unwrap() };
    assert!(comparison.scenario_of(0).unwrap().steps[1].text().contains("offset.lag.max=7"));
}

#[test]
fn the_failover_of_a_run_waits_for_the_first_translated_offsets() {
    let defaults = "start-mirror-maker config.clusters=east,west config.east->west.enabled=true \
        config.sync.group.offsets.enabled=true";
    let scenario = scenario_of_run(&["add-cluster brokers=1", "2", defaults, "1", "fail-over from=east"]);
    assert_eq!(scenario.describe_steps()[0].0, "2:20");
    let result =
        compare::run(&Comparison { scenario, ..Comparison::default() }, (0, 1), Limits::Tab, &mut |_| {}).unwrap();
    // Without offsets, the group would handle all 6,500 records again, or skip them.
    assert!((1..5_000).contains(&result.figure(Measure::HandledTwice).value), "{:?}", result.figures);
}

#[test]
fn a_group_that_stands_by_has_no_lag_in_the_metrics() {
    let pair = Pair::start(&[MIRROR, PRODUCER, CONSUMER, "15"]);
    let west = pair.0.world().side(Side::Second);
    assert!(ledger(west).lags(west).iter().any(|lag| lag.lag > 0));
    assert!(ledger(west).metrics().traffic(0..100, None).lags.is_empty());
}

#[test]
fn the_backlog_of_a_failover_counts_as_lag_even_if_it_is_read_at_once() {
    let no_offsets = MIRROR.replace("offsets.enabled=true", "offsets.enabled=false");
    for mirror in [MIRROR, &no_offsets] {
        let pair = Pair::start(&[mirror, PRODUCER, CONSUMER, "7", "fail-over from=east", "10"]);
        let [_, handled_twice, _] = pair.report();
        let lags = ledger(pair.0.world().side(Side::Second)).metrics().traffic(0..100, Some("east.orders")).lags;
        assert!(handled_twice > 100, "{handled_twice}");
        assert!((handled_twice..handled_twice + 5).contains(&lags[0].1), "{lags:?} for {handled_twice}: {mirror}");
    }
}

#[test]
fn a_report_has_the_link_and_the_settings_of_mirror_maker_without_its_logins() {
    let text = "shore-script 1\nadd-cluster brokers=1\nset-cluster-link latency=80ms bandwidth=5000000\n\
        start-mirror-maker config.clusters=east,west config.east->west.enabled=true config.east->west.topics=orders \
        config.offset.lag.max=7 config.east.sasl.jaas.config=secret config.offset.flush.interval.ms=5";
    let markdown = Results::default().report(&Comparison::parse(text).unwrap(), "Failover", &[]).to_markdown(None);
    assert!(markdown.contains("- `west` 1 broker, 80 ms away, over 5.0 MB/s\n"), "{markdown}");
    // The flush interval lacks the prefix of a cluster, so it has no effect.
    assert!(markdown.contains("is set up with east->west.topics=orders, offset.lag.max=7.\n"), "{markdown}");
}
