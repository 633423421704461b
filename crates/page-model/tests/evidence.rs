//! What the page says about lost, duplicated and compacted records, for clusters that are driven by scripts.

mod lifecycle;

use shore_base::{Duration, NodeId, Uuid};
use shore_broker::NodeConfig;
use shore_history::reload::{self, Kept, Problems, Reload};
use shore_history::timeline::{Input, Position, Timeline};
use shore_ledger::WithLedger;
use shore_page_model::state::caption::Caption;
use shore_page_model::state::command_line;
use shore_page_model::state::summary::{outcomes, replica, zones};
use shore_sim::layout::{Layout, base_config, fixed_node_configs, on_localhost};
use shore_sim::{Action, AddressedAction, Disk, DiskModel, Speed, TerminalAction, World};
use shore_tools::shell::LineKind;
use shore_view::capture::exchanges::SentExchanges;
use shore_view::capture::queries::{Sources, respond};
use shore_view::capture::records::RecoveredLogs;
use shore_view::capture::{Observer, ScreenUpdates, ledger, metrics, record_history, record_tape, sent, share};
use shore_view::message::{
    Application, Details, DiffLine, Flow, FlowQuery, FromCluster, NO_COORDINATOR, NodeContent, NodeState,
    OutcomeFilter, Query, SchemaQuery, Screen, SentQuery, SequenceFilter, TapeCell, TapeQuery,
};

const ISOLATED_LEADER: &[(&str, u64)] = &[
    ("create-topic name=t partitions=1 replication=3", 1),
    ("reassign topic=t partition=0 replicas=1,2,3", 1),
    ("elect-leader topic=t partition=0", 1),
    ("add-producer name=shop topic=t rate=2 acks=1 limit=10 keys=2", 2),
    ("isolate of=1", 15),
    ("reconnect of=1", 10),
];

#[test]
fn the_caption_tells_each_story_in_stages() {
    // The action, the seconds after it, and the caption then. An empty action only waits.
    let stories: [&[(&str, u64, &str)]; 5] = [
        &[
            ("", 15, "Quiet: shop sends to t, and g reads t."),
            (
                "kill-node node=1",
                2,
                "Warning: Broker 1 was killed. Writes to t-0 wait until its session expires and the controller fences \
                 it. (7 s left)",
            ),
            ("", 9, "Warning: Broker 2 now leads t-0. No acknowledged record was lost."),
            (
                "kill-node node=2",
                11,
                "Warning: The controller has fenced broker 2. t-0 has fewer in-sync replicas than min.insync.replicas. \
                 Writes with acks=all fail.",
            ),
            (
                "start-node node=2",
                0,
                "Warning: Broker 2 has started. It reads its logs, and registers with the controller.",
            ),
            ("", 3, "Warning: Broker 2 is back. All its replicas are in sync."),
            ("", 20, "Warning: Broker 1 is down. t-0 has replicas that are out of sync."),
        ],
        &[
            (
                "kill-node node=3",
                1,
                "Warning: Broker 3 was killed. Writes with acks=all wait for its replicas, at most until its session \
                 expires and the controller fences it. (7 s left)",
            ),
            ("", 10, "Warning: The controller has fenced broker 3. No acknowledged record was lost."),
            ("kill-node node=101", 0, "Warning: Controller 101 was killed. The quorum needs a new active controller."),
            (
                "kill-node node=102",
                1,
                "Warning: Controller 102 was killed. Without a majority of the controllers, no leader can change.",
            ),
        ],
        &[
            ("add-producer name=fast topic=t rate=2 acks=1", 1, "Quiet: fast and shop send to t, and g reads t."),
            (
                "isolate of=1",
                1,
                "Warning: Broker 1 is isolated from the other nodes. It leads t-0 without replicating, until its \
                 session expires and the controller fences it. (8 s left)",
            ),
            (
                "",
                12,
                "Loss: Acknowledged records of t-0 were lost. The records had not been replicated to the new leader.",
            ),
        ],
        &[
            (
                "add-consumer name=b group=g topics=t session-timeout=6s",
                5,
                "Normal: g has rebalanced. a has t-0. b has none.",
            ),
            ("vanish actor=a", 1, "Warning: a was killed. It keeps t-0 until its session expires. (at most 5 s left)"),
            ("", 9, "Warning: g has rebalanced. b has t-0. The group handled 7 records twice."),
            ("", 15, "Quiet: shop sends to t, and g reads t."),
        ],
        &[
            ("stop-node node=1", 3, "Warning: Broker 2 now leads t-0. No acknowledged record was lost."),
            ("start-node node=1", 15, "Normal: Broker 1 is back. It leads t-0 again."),
            ("fill-disk node=3", 1, "Warning: Broker 3: The disk is full. t-0 has replicas that are out of sync."),
        ],
    ];
    let set_up = [
        ("create-topic name=t assignment=1:2:3 config.min.insync.replicas=2", 1),
        ("add-producer name=shop topic=t rate=2", 0),
        ("add-consumer name=a group=g topics=t session-timeout=6s", 2),
    ];
    for story in stories {
        let mut cluster = Cluster::run(3, &set_up);
        for (action, seconds, expected) in story {
            if !action.is_empty() {
                cluster.0.input(Input::Act(action.parse().expect("an action"))).expect("a valid action");
            }
            cluster.0.advance(cluster.0.world().now() + Duration::from_secs(*seconds));
            let screen = cluster.screen();
            let caption = Caption::of(&screen, &cluster.0.watcher().events.iter().cloned().collect());
            let countdown = caption.deadline.and_then(|deadline| deadline.text(screen.clock.now_micros));
            let countdown = countdown.map(|text| format!(" ({text})")).unwrap_or_default();
            assert_eq!(format!("{:?}: {}{countdown}", caption.tone, caption.text()), *expected, "after {action}");
        }
    }
}

#[test]
fn the_caption_of_a_failover_tells_that_a_running_consumer_was_removed() {
    let script = [
        ("create-topic name=t assignment=1:2:3", 1),
        ("add-producer name=shop topic=t rate=2", 0),
        ("add-consumer name=a group=g topics=t session-timeout=6s", 10),
        ("isolate of=a", 1),
        ("kill-node node=1", 20),
    ];
    let cluster = Cluster::run(3, &script);
    let screen = cluster.screen();
    let caption = Caption::of(&screen, &cluster.0.watcher().events.iter().cloned().collect());
    assert_eq!(caption.facts, "No acknowledged record was lost. g removed a member that had missed its heartbeats.");
}

#[test]
fn the_sequence_diagram_tells_a_duplicate_from_an_idempotent_retry() {
    for (idempotence, offset, log) in [(false, 2, "0, 1, 2 duplicate"), (true, 1, "0, 1")] {
        let add_producer = format!("add-producer name=shop topic=t rate=0 idempotence={idempotence}");
        let script = [
            ("create-topic name=t partitions=1", 1),
            (&*add_producer, 1),
            ("send topic=t value=tea by=shop", 1),
            ("drop-connections from=shop responses=1", 0),
            ("send topic=t value=lamp by=shop", 2),
            // Its fetches evict all earlier requests from the list.
            ("add-consumer group=g topics=t", 300),
        ];
        let cluster = Cluster::run(1, &script);
        let filter =
            SequenceFilter { senders: vec!["shop".to_owned()], apis: vec![0], count: 3, is_one_per_sender: false };
        let arrows = cluster.0.watcher().exchanges.sequence(&filter, cluster.0.world()).arrows;
        let [_, _, first, lost, retry, response] = &arrows[..] else { panic!("{arrows:#?}") };
        assert_eq!((first.is_retry, lost.is_lost, retry.is_retry), (false, true, true));
        assert_eq!(response.details, format!("offset {offset}"));
        let append = retry.append.as_ref().unwrap();
        let batches =
            append.batches.iter().map(|it| format!("{}{}", it.offset, if it.is_duplicate { " duplicate" } else { "" }));
        assert_eq!(batches.collect::<Vec<_>>().join(", "), log);
        assert_eq!(append.is_new, !idempotence);

        let only_retry = SequenceFilter { count: 1, ..filter };
        assert!(cluster.0.watcher().exchanges.sequence(&only_retry, cluster.0.world()).arrows[0].is_retry);
    }
}

#[test]
fn keys_and_values_are_decoded_without_a_running_registry() {
    let script = [
        ("create-topic name=t partitions=1", 1),
        ("set-compatibility subject=t-value level=NONE", 2),
        ("register-schema subject=t-key format=json schema={}", 1),
        ("add-producer name=a topic=t generator=numbered keys=0 limit=1 format=avro", 1),
        ("add-producer name=p topic=t generator=numbered keys=0 limit=1 format=protobuf", 1),
        ("send topic=t key=\0\0\0\0\x01[7] value=\0\0\0\0\x02broken", 1),
        ("stop actor=a", 0),
        ("stop actor=p", 1),
    ];
    let cluster = Cluster::run(1, &script);
    let screen = cluster.screen();
    assert_eq!((screen.producers.len(), screen.groups.len(), screen.transactions.len()), (1, 0, 0));
    let mut reloaded = cluster.reload(1);
    reloaded.0.advance(reloaded.0.world().now() + Duration::from_secs(2));
    assert!(!reloaded.screen().registry.unwrap().is_running);
    let query = Query::Tape(TapeQuery { topic: "t".into(), partition: 0, cells: 3, ..TapeQuery::default() });
    for cluster in [cluster, reloaded] {
        let Details::Tape(tape) = cluster.query(&query) else { panic!() };
        let [TapeCell::Record(avro), TapeCell::Record(protobuf), TapeCell::Record(json)] = &tape.cells[..] else {
            panic!()
        };
        assert_eq!(avro.text.value.as_deref(), Some(r#"{"id":"a-0"}"#));
        assert_eq!(protobuf.text.value.as_deref(), Some(r#"{"id":"p-0"}"#));
        assert_eq!(json.text.key.as_deref(), Some("[7]"));
        let Details::Record(broken) = cluster.query(&Query::Record { topic: "t".into(), partition: 0, offset: 2 })
        else {
            panic!()
        };
        assert!(broken.value.unwrap().layout.unwrap().error.unwrap().contains("does not match schema 2"));
    }
}

#[test]
fn a_producer_waits_for_the_registry_and_stops_after_a_rejection() {
    let script = [
        ("create-topic name=t partitions=1", 1),
        ("fail-request api=Produce topic=_schemas error=NOT_ENOUGH_REPLICAS times=forever", 0),
        ("add-producer name=a topic=t generator=orders limit=1 format=avro", 8),
        ("remove-rule", 3),
        ("add-producer name=b topic=t generator=goods limit=1 format=avro", 1),
        ("add-producer name=c topic=t generator=clicks format=avro", 3),
    ];
    let cluster = Cluster::run(1, &script);
    let producers = cluster.screen().producers;
    let outcomes = producers.iter().map(|producer| (producer.counts.sent, producer.last_error.is_some()));
    assert_eq!(Vec::from_iter(outcomes), [(1, false), (1, false), (0, true)]);
    let Details::Schemas(page) = cluster.query(&Query::Schemas(SchemaQuery::default())) else { panic!() };
    let subject = page.selected.as_ref().unwrap();
    assert_eq!(subject.versions[1].change, "removes 4 fields");
    assert_eq!(subject.diff[2], DiffLine::Removed(r#"  {"name": "customer", "type": "string"},"#.to_owned()));
    assert_eq!(subject.diff[3], DiffLine::Kept(r#"  {"name": "item", "type": "string"}"#.to_owned()));
    assert_eq!(Vec::from_iter(subject.verdicts.iter().map(|verdict| verdict.conflict.is_none())), [true, false]);
    assert!(subject.rejection.as_ref().unwrap().reasons[0].contains("NAME_MISMATCH"));
    assert_eq!(Vec::from_iter(subject.samples.records.iter().map(|record| record.offset)), [1]);
}

#[test]
fn the_flow_has_the_code_that_runs_and_counts_records_on_all_edges() {
    let add = |output| {
        format!(r#"add-streams-app name={output} application-id=app source="builder.stream(\"t\").to(\"{output}\");""#)
    };
    let script = [
        ("create-topic name=t partitions=1", 1),
        (&*add("first"), 5),
        (&*add("second"), 10),
        ("send topic=t value=tea", 2),
    ];
    let (applications, flow) = Cluster::run(1, &script).flow();
    assert_eq!(applications[0].summary(), "1 instance");
    let edges: Vec<_> = flow.edges.iter().map(|edge| format!("{}: {}", edge.path.join(" to "), edge.count)).collect();
    assert_eq!(edges, ["application:app to topic:first: 1", "topic:t to application:app: 1"]);
}

#[test]
fn each_example_fills_its_topics_and_can_be_shared() {
    let run = |script: &str| {
        let actions: Vec<String> =
            shore_sim::parse_script(script).unwrap().iter().map(|line| line.addressed.to_string()).collect();
        let steps: Vec<_> = actions.iter().map(|action| (action.as_str(), 0)).collect();
        // One broker is faster, and enough for most examples.
        let brokers = if script.contains("set-rack") { 3 } else { 1 };
        let mut cluster = Cluster::run(brokers, &steps);
        cluster.0.advance(cluster.0.world().now() + Duration::from_secs(15));
        cluster
    };
    let paths = |cluster: &Cluster| Vec::from_iter(cluster.flow().1.edges.into_iter().map(|edge| edge.path));
    for example in shore_view::examples::EXAMPLES {
        let cluster = run(example.script);
        for node in cluster.flow().1.layers.concat() {
            let works = match &node.content {
                NodeContent::Topic(topic) => topic.lanes.iter().any(|lane| !lane.is_empty()),
                NodeContent::Connector(connector, system) => {
                    let has_source = system.is_some() || connector.summary.starts_with("on mirror-maker-");
                    connector.problem.is_none() && connector.warning.is_none() && has_source
                }
                _ => true,
            };
            assert!(works, "{}: {node:#?}", example.title());
        }
        let copy = run(&share::script(cluster.0.world(), cluster.0.watcher()));
        assert_eq!(paths(&copy), paths(&cluster), "{}", example.title());
    }
}

#[test]
fn a_tape_shows_the_batches_that_compaction_has_kept() {
    let script = [
        ("create-topic name=t partitions=1 config.cleanup.policy=compact config.segment.ms=1000", 1),
        ("send topic=t key=a value=1", 2),
        ("send topic=t key=a value=2", 2),
        ("send topic=t key=b value=1", 2),
        ("send topic=t key=c value=1", 40),
    ];
    let screen = Cluster::run(1, &script).screen();
    let offsets = screen.partition("t", 0).unwrap().batches.iter().map(|batch| batch.base_offset);
    assert_eq!(Vec::from_iter(offsets), [1, 2, 3]);
}

#[test]
fn a_global_table_shows_its_rows() {
    let add = r#"add-streams-app name=a source="builder.globalTable(\"g\"); builder.stream(\"t\");""#;
    let script = [
        ("create-topic name=t partitions=1", 1),
        ("create-topic name=g partitions=1", 1),
        (add, 5),
        ("send topic=g key=k value=v", 2),
    ];
    let (applications, _) = Cluster::run(1, &script).flow();
    assert_eq!(applications[0].operators[0].global_rows, Some(1));
}

#[test]
fn the_command_line_of_a_producer_has_the_size_of_its_values() {
    for (options, size) in [("generator=noise:8000", 8000), ("generator=numbered", "shop-0".len()), ("size=300", 300)] {
        let action = format!("add-producer name=shop topic=t {options}");
        let command = command_line::equivalent(&action.parse().unwrap()).unwrap();
        assert!(command.contains(&format!("--record-size {size} ")), "{command}");
    }
}

#[test]
fn the_command_line_of_a_client_has_its_configs_and_the_tool_knows_them() {
    let cases = [
        (
            "add-producer topic=t limit=1 rate=10 compression=lz4 batch=100 buffer=50000 max-block=2s",
            "compression.type=lz4 batch.size=100 buffer.memory=50000 max.block.ms=2000",
        ),
        (
            "add-consumer group=g topics=t fetch-min-bytes=9 fetch-max-wait=20ms max-poll-records=7 \
             max-poll-interval=9s auto-commit=1s rack-aware=true",
            "fetch.min.bytes=9 fetch.max.wait.ms=20 max.poll.records=7 max.poll.interval.ms=9000 \
             auto.commit.interval.ms=1000 client.rack=my-zone",
        ),
        ("add-consumer group=g topics=t protocol=consumer remote-assignor=range", "group.remote.assignor=range"),
    ];
    for (action, configs) in cases {
        let line = command_line::equivalent(&action.parse().unwrap()).unwrap();
        for config in configs.split(' ') {
            assert!(line.contains(&format!("--command-property {config}")), "{config} is missing in {line}");
        }
        let command = Action::Terminal(TerminalAction::Type { terminal: 1, line }).to_string();
        let cluster = Cluster::run(1, &[("create-topic name=t", 1), (&command, 2)]);
        let warning = cluster.0.world().shell().lines().find(|line| line.text.contains("has no effect"));
        assert_eq!(warning.map(|line| &line.text), None, "{action}");
    }
}

#[test]
fn the_command_line_of_each_dialog_has_its_effect() {
    // An action, and a command with the output that shows its effect.
    let describe = "kafka-topics --describe --topic t";
    let cases = [
        ("create-topic name=t partitions=1 replication=1 config.retention.ms=60000", describe, "retention.ms=60000"),
        ("create-partitions topic=t total=2", describe, "PartitionCount: 2"),
        ("alter-configs topic=t config.cleanup.policy=compact,delete", describe, "cleanup.policy=compact,delete"),
        ("alter-configs topic=t config.cleanup.policy=delete reset=retention.ms", describe, "cleanup.policy=delete"),
        ("reassign topic=t partition=0 replicas=3,1", describe, "Replicas: 3,1"),
        (
            r#"send topic=t key="a:b" value="it's here" header.by=me"#,
            "kafka-console-consumer --topic t --from-beginning --max-messages 1 --formatter-property print.key=true --formatter-property print.headers=true",
            "by:me\ta:b\tit's here",
        ),
        ("create-topic name=u partitions=1", "kafka-topics --list", "u"),
        ("add-producer name=p topic=u rate=10 limit=5 acks=1", "kafka-get-offsets --topic u", "u:0:5"),
        ("delete-records topic=u partition=0 offset=2", "kafka-get-offsets --topic u --time earliest", "u:0:2"),
        ("reset-offsets group=g topic=u offset=4", "kafka-consumer-groups --describe --group g", "0          4 "),
        (
            "add-consumer name=c group=g topics=u assignors=roundrobin",
            "kafka-consumer-groups --describe --group g --state",
            "roundrobin",
        ),
        ("delete-topic name=t", describe, "does not exist"),
    ];
    let type_in = |terminal, line: String| Action::Terminal(TerminalAction::Type { terminal, line }).to_string();
    let mut script = Vec::new();
    for (index, (action, check, _)) in cases.iter().enumerate() {
        let command = command_line::equivalent(&action.parse().unwrap()).unwrap();
        script.push(type_in(if action.starts_with("add-consumer") { 2 } else { 1 }, command));
        script.push(type_in(1, format!("{check} --bootstrap-server localhost:9092; echo end of {index}.")));
    }
    let cluster = Cluster::run(3, &script.iter().map(|action| (&**action, 6)).collect::<Vec<_>>());
    let lines = cluster.0.world().shell().lines().filter(|line| line.kind != LineKind::Command);
    let screen = lines.map(|line| &*line.text).collect::<Vec<_>>().join("\n");
    assert_eq!(screen.matches("end of").count(), cases.len(), "{screen}");
    for ((action, _, expected), output) in cases.iter().zip(screen.split("end of")) {
        assert!(output.contains(expected), "{action}: {output}");
    }
}

#[test]
fn a_loss_has_a_chain_of_causes() {
    let cluster = Cluster::run(3, ISOLATED_LEADER);
    let events: Vec<_> = cluster.0.watcher().events.iter().collect();
    let mut next = events.iter().find(|event| event.text.contains("lost"));
    let mut chain = Vec::new();
    while let Some(event) = next {
        chain.push(event.announcement());
        let link = event.cause.as_ref().and_then(|cause| cause.link.as_ref());
        next = link.and_then(|(_, id)| events.iter().find(|event| event.id == *id));
    }
    let expected = [
        "t-0: 6 acknowledged records of shop were lost, offsets 4 to 9, sent from 00:05.050 to 00:07.550",
        "t-0: Leader moved from broker 1 to broker 2, ISR is 2, 3",
        "Broker 1: Fenced by the controller",
        "Broker 1: Isolated from all other nodes",
    ];
    assert_eq!(chain, expected);
    assert_eq!(cluster.outcomes(), ["6 acknowledged, then lost"]);
    assert_eq!(cluster.tape(None, 5), "2 3 lost(4) lost(5) break(6-9)");
}

#[test]
fn a_lost_record_has_a_history() {
    let expected = [
        "shop sent the record.",
        "Its batch left in a request to broker 1.",
        "Broker 1 appended it at offset 9.",
        "shop received the acknowledgement.",
        "Broker 2 is the new leader and does not have it. Its log end offset was 4.",
        "Broker 1 truncated it.",
    ];
    assert_eq!(Cluster::run(3, ISOLATED_LEADER).history(OutcomeFilter::Lost), expected);
}

#[test]
fn the_ledger_rewinds_with_the_clock() {
    let mut cluster = Cluster::run(3, ISOLATED_LEADER);
    let end = cluster.0.end().at;
    cluster.0.go_to(shore_base::Instant::from_micros(end.as_micros() - 24_000_000));
    assert_eq!(cluster.outcomes(), [""; 0]);
    cluster.0.go_to(end);
    assert_eq!(cluster.outcomes(), ["6 acknowledged, then lost"]);
}

#[test]
fn the_outcome_of_a_fault_depends_on_the_producer() {
    let cases = [
        (
            "idempotence=false",
            "drop-connections from=shop responses=1",
            &["1 duplicated", "1 retried"][..],
            "0 1 2 3(=2) 4",
        ),
        ("idempotence=true", "drop-connections from=shop responses=1", &["1 retried, 0 lost"], "0 1 2 3"),
        ("acks=0", "cut-link from=shop to=1", &["2 sent, never stored"], "0 1"),
    ];
    for (settings, fault, outcomes, tape) in cases {
        let producer = format!("add-producer name=shop topic=t rate=0.6 limit=4 {settings}");
        let cluster = Cluster::run(
            1,
            &[("create-topic name=t partitions=1", 1), (&producer, 2), (fault, 10), ("drop-connections from=shop", 1)],
        );
        assert_eq!(cluster.outcomes(), outcomes, "{settings}");
        assert_eq!(cluster.tape(None, 9), tape, "{settings}");
    }
}

#[test]
fn a_compacted_log_has_gaps() {
    let topic = "create-topic name=t partitions=1 config.cleanup.policy=compact config.segment.ms=5000";
    let sends = ["a", "b", "b", "b", "c"].map(|key| format!("send topic=t key={key} value=x"));
    let mut script = vec![(topic, 1)];
    script.extend(sends.iter().zip([1, 1, 1, 10, 60]).map(|(send, seconds)| (send.as_str(), seconds)));
    let cluster = Cluster::run(1, &script);
    assert_eq!(cluster.tape(None, 9), "0 gap(1-2) 3 4");
    assert_eq!(cluster.tape(Some(0), 2), "0 gap(1-2)");
    let screen = cluster.0.watcher().capture(cluster.0.world(), false).1;
    assert_eq!(screen.partition("t", 0).map(|partition| (partition.records, partition.high_watermark)), Some((3, 5)));
}

#[test]
fn metrics_add_up_to_the_records() {
    let cluster = Cluster::run(3, ISOLATED_LEADER);
    let seconds = 0..cluster.0.world().now().as_micros() / 1_000_000;
    let charts = metrics::charts(ledger(cluster.0.world()).metrics(), seconds, Some("t"), 400);
    let values = |chart: usize| charts.charts[chart].series[0].points.iter().flatten().copied();
    assert_eq!(values(0).sum::<f32>(), 10.0);
    assert_eq!((values(3).fold(0.0, f32::max), values(3).next_back()), (1.0, Some(0.0)));
    assert_eq!(charts.to_csv().lines().count(), charts.point_count() + 1);
}

#[test]
fn each_group_has_its_own_latency() {
    let script = [
        ("create-topic name=t partitions=1", 1),
        ("add-consumer group=quick topics=t", 0),
        ("add-consumer group=slow topics=t pace=1", 5),
        ("add-producer topic=t rate=5", 10),
    ];
    let cluster = Cluster::run(1, &script);
    let charts = metrics::charts(ledger(cluster.0.world()).metrics(), 0..20, None, 400).charts;
    let peak_millis = |group: &str| {
        let chart = charts.iter().find(|chart| *chart.title == format!("End-to-end latency of {group}"));
        chart.and_then(|chart| chart.series[1].peak()).expect("a chart with samples")
    };
    assert!(peak_millis("quick") < 100.0 && peak_millis("slow") > 3_000.0);
}

#[test]
fn a_producer_gives_up_after_its_delivery_timeout() {
    for (settings, outcomes) in [("", &[][..]), ("request-timeout=1s delivery-timeout=2s", &["1 failed"])] {
        let producer = format!("add-producer name=shop topic=t rate=0.5 limit=2 {settings}");
        let script = [("create-topic name=t partitions=1", 1), (&producer, 1), ("kill-node node=1", 10)];
        assert_eq!(Cluster::run(1, &script).outcomes(), outcomes, "{settings}");
    }
}

#[test]
fn a_producer_requests_metadata_for_a_partition_that_was_just_added() {
    let script = [
        ("create-topic name=t partitions=1", 1),
        ("add-producer name=shop topic=t rate=0", 1),
        ("send topic=t value=tea by=shop", 1),
        ("create-partitions topic=t total=2", 1),
        ("send topic=t partition=1 value=lamp by=shop", 1),
    ];
    assert_eq!(Cluster::run(1, &script).screen().producers[0].counts.acknowledged, 2);
}

#[test]
fn a_producer_without_retries_fails_after_a_lost_response() {
    let script = [
        ("create-topic name=t partitions=1", 1),
        ("add-producer name=shop topic=t rate=0.5 limit=2 idempotence=false retries=0 in-flight=9", 1),
        ("drop-connections from=shop responses=1", 10),
    ];
    assert_eq!(Cluster::run(1, &script).outcomes(), ["1 failed"]);
}

#[test]
fn contradictory_producer_settings_are_refused() {
    let mut cluster = Cluster::run(1, &[]);
    for (settings, error) in [
        ("in-flight=6", "at most 5 requests in flight"),
        ("in-flight=0", "at least 1 request in flight"),
        ("retries=0", "idempotence needs retries"),
        ("transactional-id=t acks=1", "transactions need acks=all and idempotence"),
        ("transactional-id=t idempotence=false", "transactions need acks=all and idempotence"),
        ("request-timeout=0s", "above 0"),
        ("delivery-timeout=5s", "plus the request timeout"),
    ] {
        let action = format!("add-producer topic=t {settings}").parse().unwrap();
        assert!(cluster.0.input(Input::Act(action)).is_err_and(|reason| reason.0.contains(error)), "{settings}");
    }
}

#[test]
fn a_key_has_one_hue_in_all_topics_batches_and_requests() {
    let script = [
        ("create-topic name=t partitions=1 replication=3", 1),
        ("create-topic name=u partitions=1 replication=3", 1),
        ("add-consumer group=g topics=u", 5),
        ("send topic=t key=alice value=x", 1),
        ("send topic=t key=bob value=x", 1),
        ("send topic=u key=bob value=x", 1),
        ("send topic=u key=carol value=x", 1),
    ];
    let cluster = Cluster::run(3, &script);
    let ledger = ledger(cluster.0.world());
    let screen = cluster.screen();
    let in_log =
        |topic| Vec::from_iter(screen.partition(topic, 0).unwrap().batches.iter().flat_map(|it| it.hues.iter()));
    assert_eq!([in_log("t"), in_log("u")], [[0, 1], [1, 2]]);
    let exchanges = SentExchanges::default().take(&cluster.0.watcher().exchanges, ledger, false);
    let in_flight = |api| Vec::from_iter(exchanges.iter().filter(|it| it.api_key == api).flat_map(|it| it.hues.iter()));
    assert_eq!(in_flight(0), [0, 1, 1, 2], "Produce");
    assert_eq!(in_flight(1), [1, 2], "Fetch");
}

#[test]
fn a_retry_reorders_a_key_only_without_idempotence_and_with_several_requests_in_flight() {
    for (settings, expected) in [
        ("keys=1 idempotence=false", 1),
        ("keys=1 idempotence=false in-flight=1", 0),
        ("keys=1", 0),
        ("keys=0 idempotence=false", 0),
    ] {
        let producer = format!("add-producer name=p topic=t rate=2 {settings}");
        let script = [
            ("create-topic name=t partitions=1", 1),
            ("add-consumer group=g topics=t", 0),
            (&producer, 5),
            ("set-latency of=p latency=400ms", 2),
            ("fail-request error=NOT_ENOUGH_REPLICAS api=Produce", 8),
        ];
        let cluster = Cluster::run(1, &script);
        assert_eq!(cluster.screen().groups[0].out_of_order, expected, "{settings}");
        let charts = metrics::charts(ledger(cluster.0.world()).metrics(), 0..30, None, 400).charts;
        let peak = charts.iter().find(|chart| &*chart.name == "out-of-order").and_then(|chart| chart.series[0].peak());
        assert_eq!(peak, (expected > 0).then_some(1.0), "{settings}");
    }
}

#[test]
fn records_that_are_delivered_again_after_a_crash_are_not_out_of_order() {
    let script = [
        ("create-topic name=t partitions=1", 1),
        ("add-producer topic=t rate=100 keys=1 limit=50", 1),
        ("add-consumer name=a group=g topics=t pace=1 max-poll-records=50 session-timeout=6s", 10),
        ("vanish actor=a", 0),
        ("add-consumer name=b group=g topics=t", 20),
    ];
    let counts = ledger(Cluster::run(1, &script).0.world()).group_counts("g");
    assert_eq!((counts.handled, counts.out_of_order), (50, 0));
}

#[test]
fn a_full_buffer_blocks_each_send_for_max_block() {
    for (max_block, blocked, timeouts) in [("60s", 8..=9, 0..=0), ("4s", 0..=1, 2..=2), ("0s", 0..=0, 88..=93)] {
        let producer = format!("add-producer topic=t rate=10 generator=noise:1000 buffer=10000 max-block={max_block}");
        let script = [("create-topic name=t partitions=1", 1), (&producer, 2), ("kill-node node=1", 10)];
        let card = Cluster::run(1, &script).screen().producers[0].clone();
        assert!(card.buffer_percent >= 90, "{card:?}");
        assert!(blocked.contains(&card.blocked_seconds) && timeouts.contains(&card.buffer_timeouts), "{card:?}");
    }
}

#[test]
fn a_fetch_waits_for_its_minimum_size_or_its_maximum_time() {
    for (settings, millis) in
        [("", 0..50), ("fetch-min-bytes=100000", 400..550), ("fetch-min-bytes=100000 fetch-max-wait=2s", 1_850..2_100)]
    {
        let consumer = format!("add-consumer group=g topics=t {settings}");
        let script = [("create-topic name=t partitions=1", 1), (&consumer, 8), ("add-producer topic=t rate=20", 10)];
        let traffic = ledger(Cluster::run(1, &script).0.world()).metrics().traffic(0..30, Some("t"));
        let longest = traffic.end_to_end_latencies[0].1.percentile(100).unwrap().as_millis();
        assert!(millis.contains(&longest), "{settings}: {longest}");
    }
}

#[test]
fn a_consumer_repeats_a_poll_that_takes_longer_than_the_poll_interval() {
    for (records, repeated) in [(100, 100), (20, 0)] {
        let consumer = format!("add-consumer group=g topics=t pace=10 max-poll-interval=5s max-poll-records={records}");
        let script =
            [("create-topic name=t partitions=1", 1), ("add-producer topic=t rate=100 limit=100", 2), (&consumer, 30)];
        assert_eq!(Cluster::run(1, &script).screen().groups[0].handled_twice, repeated);
    }
}

#[test]
fn with_manual_commits_a_rebalance_repeats_records_unless_a_listener_commits() {
    for protocol in ["assignors=range", "assignors=cooperative-sticky", "protocol=consumer"] {
        for has_listener in [false, true] {
            let consumer =
                format!("add-consumer group=g topics=t {protocol} commit-every=60s commit-on-revoke={has_listener}");
            let script = [
                ("create-topic name=t partitions=2", 1),
                ("set-latency latency=50ms", 0),
                ("add-producer topic=t rate=30", 0),
                (&consumer, 15),
                (&consumer, 20),
            ];
            let group = Cluster::run(1, &script).screen().groups[0].clone();
            assert!(group.members.iter().all(|member| member.assignment.len() == 1), "{consumer}");
            assert_eq!(group.handled_twice == 0, has_listener, "{consumer}");
        }
    }
}

#[test]
fn records_that_are_handled_twice_have_a_counter_a_filter_and_an_event() {
    let script = [
        ("create-topic name=t partitions=1", 1),
        ("add-producer topic=t rate=10 limit=5", 0),
        ("add-consumer name=a group=billing topics=t", 0),
        ("add-consumer group=audit topics=t", 10),
        ("seek actor=a topic=t partition=0 offset=3", 10),
        ("seek actor=a topic=t partition=0 offset=2", 2),
    ];
    let cluster = Cluster::run(1, &script);
    assert_eq!(Vec::from_iter(cluster.screen().groups.iter().map(|group| group.handled_twice)), [0, 3]);
    let query = SentQuery { filter: OutcomeFilter::HandledTwice, limit: 9, ..SentQuery::default() };
    let page = sent::page(&query, ledger(cluster.0.world()), &cluster.0.watcher().nodes(cluster.0.world()));
    assert_eq!(query.filter.count(&page.counts), 3);
    assert_eq!(
        Vec::from_iter(page.rows.iter().map(|row| outcomes::describe_record(row).0)),
        ["Handled twice by billing"; 3]
    );
    assert_eq!(cluster.events("twice"), ["billing: Handled 2 records twice", "billing: Handled 1 record twice"]);
}

#[test]
fn a_rolling_restart_assigns_racks_without_an_outage_or_a_dead_group() {
    let script = [
        ("create-topic name=t partitions=3 replication=3 config.min.insync.replicas=2", 1),
        ("add-producer topic=t rate=5", 0),
        ("add-consumer group=billing topics=t", 6),
    ];
    let mut cluster = Cluster::run(3, &script);
    cluster.0.input(Input::Act("assign-racks racks=a,b".parse().unwrap())).unwrap();
    while let Some(status) = cluster.0.world().rolling_restart_status() {
        let screen = cluster.screen();
        assert!(screen.clock.now_micros < 120_000_000, "{status}");
        for partition in &screen.topic("t").unwrap().partitions {
            assert!(partition.replicas.iter().filter(|replica| replica.is_in_sync).count() >= 2);
        }
        assert!(!["Dead", "Empty"].contains(&&*screen.groups[0].state));
        cluster.0.advance(cluster.0.world().now() + Duration::from_millis(100));
    }
    let ids = |site: &zones::Site| Vec::from_iter(site.brokers.iter().chain(&site.controllers).map(|node| node.id));
    assert_eq!(Vec::from_iter(zones::sites(&cluster.screen()).iter().map(ids)), [&[1, 2, 101, 103][..], &[3, 102]]);
    assert_eq!(cluster.events("Started").len(), 3);
    assert_eq!(cluster.events("ISR changed"), [""; 0]);
    assert_eq!(cluster.events("ISR expanded").len(), 3 * cluster.screen().topic("t").unwrap().partitions.len());
    assert!(!cluster.events("unloaded the group").is_empty());
    assert_eq!(cluster.events("Dead"), [""; 0]);
}

#[test]
fn a_fork_continues_a_rolling_restart() {
    let mut cluster = Cluster::run(3, &[("create-topic name=t partitions=3 replication=3", 1), ("rolling-restart", 0)]);
    let timeline = &mut cluster.0;
    let begin = timeline.world().now();
    timeline.advance(timeline.world().now() + Duration::from_secs(30));
    timeline.go_to(begin);
    timeline.fork();
    assert_eq!(timeline.world().rolling_restart_status(), Some("1 of 3, stopping broker 1"));
    timeline.advance(timeline.world().now() + Duration::from_secs(30));
    assert!(timeline.world().is_ready());
    assert_eq!(cluster.events("Started").len(), 3);
}

#[test]
fn each_broker_of_a_rolling_restart_stays_down_for_the_downtime() {
    for (seconds, started) in [(19, 0), (30, 1), (90, 3)] {
        let cluster = Cluster::run(3, &[("rolling-restart downtime=20s", seconds)]);
        assert_eq!(cluster.events("Started").len(), started, "after {seconds} s");
    }
}

#[test]
fn a_reload_keeps_faults_and_shows_each_consumer_once() {
    let script = [
        ("create-topic name=t partitions=3 replication=3", 1),
        ("add-consumer name=a group=billing topics=t", 0),
        ("add-consumer name=b group=billing topics=t", 6),
        ("slow-disk node=1 latency=5ms", 0),
        ("kill-node node=103", 0),
        ("kill-node node=2", 12),
    ];
    let mut cluster = Cluster::run(3, &script).reload(3);
    for _ in 0..8 {
        let screen = cluster.screen();
        assert_eq!(Vec::from_iter(screen.groups[0].members.iter().map(|member| &**member.name())), ["a", "b"]);
        assert_eq!(screen.node(2).unwrap().state, NodeState::Down);
        assert!(screen.topic("t").unwrap().partitions.iter().all(|partition| [1, 3].contains(&partition.leader)));
        cluster.0.advance(cluster.0.world().now() + Duration::from_secs(1));
    }
    assert_eq!(&*cluster.screen().groups[0].state, "Stable");
}

#[test]
fn a_reload_does_not_bring_back_the_records_of_an_isolated_leader() {
    let cluster = Cluster::run(3, &ISOLATED_LEADER[..5]);
    let end = cluster.screen().partition("t", 0).unwrap().log_end;
    assert!(end < 10, "the new leader has all records");
    let screen = cluster.reload(3).screen();
    let partition = screen.partition("t", 0).unwrap();
    assert_ne!(partition.leader, 1);
    assert_eq!(partition.log_end, end);
}

#[test]
fn brokers_that_are_down_do_not_replicate_during_a_reload() {
    let start = [("create-topic name=t partitions=3 replication=3", 1), ("add-producer topic=t rate=5 limit=150", 2)];
    // The faults, and whether the partitions have leaders after them.
    let cases: [(&[(&str, u64)], bool); 3] = [
        (&[("kill-node node=3", 35)], true),
        (&[("kill-node node=3", 12), ("kill-node node=2", 25)], true),
        (
            &[("kill-node node=3", 12), ("kill-node node=2", 12), ("kill-node node=1", 12), ("start-node node=3", 5)],
            false,
        ),
    ];
    for (faults, has_leaders) in cases {
        let describe = |cluster: &Cluster| {
            let screen = cluster.screen();
            let partitions = &screen.topic("t").unwrap().partitions;
            assert!(partitions.iter().all(|partition| (partition.leader >= 0) == has_leaders), "{faults:?}");
            Vec::from_iter(partitions.iter().flat_map(|partition| &partition.replicas).map(|replica| replica.log_end))
        };
        let cluster = Cluster::run(3, &[&start, faults].concat());
        assert_eq!(describe(&cluster.reload(3)), describe(&cluster), "{faults:?}");
    }
}

#[test]
fn a_topic_with_mixed_numbers_of_replicas_is_described_and_shared_as_it_is() {
    let script =
        [("create-topic name=t partitions=2 replication=3", 1), ("reassign topic=t partition=0 replicas=2,3", 5)];
    let cluster = Cluster::run(3, &script);
    let screen = cluster.screen();
    assert_eq!(replica::replication(screen.topic("t").unwrap()).unwrap(), "2 to 3 replicas");
    let shared = share::script(cluster.0.world(), cluster.0.watcher());
    assert!(shared.contains("assignment=2:3,3:1\n@0s reassign topic=t partition=1 replicas=3,1,2"), "{shared}");
}

#[test]
fn a_cluster_without_a_running_broker_has_no_leaders_and_no_coordinators() {
    let script = [
        ("create-topic name=t partitions=3 replication=3", 1),
        ("add-consumer name=a group=billing topics=t", 6),
        ("kill-node node=1", 0),
        ("kill-node node=2", 0),
        ("kill-node node=3", 20),
    ];
    let screen = Cluster::run(3, &script).screen();
    assert!(screen.brokers().all(|broker| broker.is_fenced));
    assert!(screen.topic("t").unwrap().partitions.iter().all(|partition| partition.leader == -1));
    assert_eq!(&*screen.groups[0].state, NO_COORDINATOR);
}

#[test]
fn a_group_is_shown_as_its_new_coordinator_has_it() {
    // One of these brokers is the first coordinator.
    for broker in 1..=3 {
        let isolate = format!("isolate of={broker}");
        let script = [
            ("create-topic name=t partitions=3 replication=3", 1),
            ("add-producer name=shop topic=t rate=5", 0),
            ("add-consumer name=a group=billing topics=t", 6),
            (&isolate, 150),
        ];
        assert_eq!(&*Cluster::run(3, &script).screen().groups[0].state, "Stable", "broker {broker}");
    }
}

#[test]
fn a_cluster_that_was_down_keeps_its_topics_and_can_be_started() {
    for (brokers, nodes) in [(1, &[1][..]), (3, &[1, 2, 3]), (3, &[101, 102, 2])] {
        let kills: Vec<String> = nodes.iter().map(|node| format!("kill-node node={node}")).collect();
        let mut script = vec![("create-topic name=t partitions=1", 1), ("add-producer topic=t rate=2", 2)];
        script.extend(kills.iter().map(|kill| (kill.as_str(), 1)));
        let mut cluster = Cluster::run(brokers, &script).reload(brokers);
        let end = |cluster: &Cluster| cluster.screen().partition("t", 0).expect("the topic is shown").log_end;
        let before = end(&cluster);
        assert!(before > 0);
        for node in nodes {
            cluster.0.input(Input::Act(format!("start-node node={node}").parse().unwrap())).expect("the node is down");
        }
        cluster.0.advance(cluster.0.world().now() + Duration::from_secs(20));
        assert!(end(&cluster) > before + 30, "{nodes:?}");
    }
}

/// The nodes get the configs that the actions name.
fn node_configs(brokers: i32) -> Vec<NodeConfig> {
    let layout = Layout::new(brokers);
    let base = base_config(Uuid([1; 16]), brokers as usize, 1);
    fixed_node_configs(base, &layout.addresses(on_localhost), &layout.controllers)
}

fn boot_nodes(brokers: i32, actions: &[Action], disk: impl Fn(NodeId) -> Disk) -> World {
    let mut world = World::new(1);
    world.keep_ledger();
    world.allow_second_cluster(shore_sim::SecondClusterOptions {
        disk_capacity: None,
        prepare: |world| world.keep_ledger(),
    });
    for mut config in node_configs(brokers) {
        shore_sim::configure_node(&mut config, actions);
        reload::set_rack(&mut config, actions);
        let disk = disk(config.node_id);
        world.boot(config, disk);
    }
    world
}

fn reload_world(old: &World, kept: &Kept, brokers: i32) -> (World, Observer, Problems) {
    let reload =
        Reload { seed: 1, wall: old.wall(), nodes: node_configs(brokers), disk_capacity: 1 << 30, is_full: false };
    let mut observer = Observer::default();
    let (world, problems) = reload.start(kept, Position::default(), None, &mut observer).expect("the nodes start");
    (world, observer, problems)
}

struct Cluster(Timeline<Observer>);

impl Cluster {
    /// Each action is followed by some seconds.
    fn run(brokers: i32, script: &[(&str, u64)]) -> Self {
        let actions: Vec<AddressedAction> =
            script.iter().map(|(action, _)| action.parse().expect("an action")).collect();
        let local: Vec<Action> = actions.iter().filter_map(|action| action.clone().into_local().ok()).collect();
        let mut world = boot_nodes(brokers, &local, |_| Disk::Model(DiskModel::default()));
        world.start(&[], |_, _| {}).expect("the nodes start");
        let mut timeline = Timeline::new(world, Observer::default(), u64::MAX, || 0);
        for (action, (_, seconds)) in actions.into_iter().zip(script) {
            timeline.input(Input::Act(action)).expect("a valid action");
            timeline.advance(timeline.world().now() + Duration::from_secs(*seconds));
        }
        Self(timeline)
    }

    /// Starts the nodes again on their files, as the page does.
    fn reload(&self, brokers: i32) -> Self {
        let old = self.0.world();
        let (world, observer, Problems { errors, .. }) = reload_world(old, &Kept::of(old), brokers);
        assert_eq!(errors, []);
        assert_eq!(reload::actions(&world), reload::actions(old));
        Self(Timeline::new(world, observer, u64::MAX, || 0))
    }

    fn flow(&self) -> (Vec<Application>, Flow) {
        let Details::Flow(applications, Some(flow)) = self.query(&Query::Flow(Some(FlowQuery::default()))) else {
            panic!()
        };
        (applications, flow)
    }

    fn query(&self, query: &Query) -> Details {
        let world = self.0.world();
        let recovered = &mut RecoveredLogs::default();
        let sources = Sources {
            world,
            last_world: world,
            observer: self.0.watcher(),
            side: Default::default(),
            recovered,
            record: &|| None,
        };
        let response = respond(0, query, sources);
        let FromCluster::Details { details, .. } = response else { panic!() };
        *details
    }

    fn screen(&self) -> Screen {
        let mut updates = ScreenUpdates::new(Default::default());
        updates.show_internal = true;
        let mut screen = Screen::default();
        screen.apply(updates.take_delta(self.0.world(), self.0.watcher(), Default::default(), Speed::REAL_TIME, false));
        screen
    }

    /// The events that contain this text.
    fn events(&self, part: &str) -> Vec<String> {
        self.0.watcher().events.iter().map(|event| event.announcement()).filter(|text| text.contains(part)).collect()
    }

    fn outcomes(&self) -> Vec<String> {
        let counts = ledger(self.0.world()).records().counts(|_| true);
        outcomes::exceptions(&counts).into_iter().map(|(text, ..)| text).collect()
    }

    /// The history of the newest record with this outcome.
    fn history(&self, filter: OutcomeFilter) -> Vec<String> {
        let ledger = ledger(self.0.world());
        let nodes = self.0.watcher().nodes(self.0.world());
        let page = sent::page(&SentQuery { filter, limit: 1, ..SentQuery::default() }, ledger, &nodes);
        let history = record_history::history(page.rows[0].id, ledger, &nodes).expect("a history");
        history.steps.iter().map(|(_, step)| step.to_string()).collect()
    }

    fn tape(&self, from: Option<i64>, cells: usize) -> String {
        self.tape_with(from, cells, None)
    }

    fn tape_with(&self, from: Option<i64>, cells: usize, sticky: Option<i64>) -> String {
        let world = self.0.world();
        let query = TapeQuery { topic: "t".into(), partition: 0, from, cells, sticky, lookup: None };
        let tape = record_tape::read(&query, world, &self.0.watcher().nodes(world), &mut RecoveredLogs::default());
        let describe = |cell: &TapeCell| match cell {
            TapeCell::Record(record) => match record.duplicate_of {
                Some(original) => format!("{}(={original})", record.offset),
                None => record.offset.to_string(),
            },
            TapeCell::Gap { first, last } => format!("gap({first}-{last})"),
            TapeCell::Skipped { first, last } => format!("skipped({first}-{last})"),
            TapeCell::Lost { offset, .. } => format!("lost({offset})"),
            TapeCell::Break { first, last, .. } => format!("break({first}-{last})"),
        };
        tape.cells.iter().map(describe).collect::<Vec<_>>().join(" ")
    }
}

#[test]
fn a_consumer_whose_session_has_expired_is_shown_as_removed() {
    let script = [
        ("create-topic name=t partitions=2", 1),
        ("add-consumer name=a group=billing topics=t session-timeout=6s", 0),
        ("add-consumer name=b group=billing topics=t session-timeout=6s", 8),
        ("delay-request delay=20s api=Heartbeat client=b times=forever", 0),
        ("delay-request delay=20s api=OffsetCommit client=b times=forever", 12),
    ];
    let screen = Cluster::run(1, &script).screen();
    assert_eq!(Vec::from_iter(screen.groups[0].members.iter().map(|member| member.is_removed)), [false, true]);
}

#[test]
fn the_record_of_a_callout_stays_on_its_tape() {
    let script = [("create-topic name=t partitions=1", 1), ("add-producer name=shop topic=t rate=10 limit=8", 2)];
    let cluster = Cluster::run(1, &script);
    let cases = [(0, 4, "0 skipped(1-5) 6 7"), (4, 4, "4 5 6 7"), (3, 4, "3 skipped(4-5) 6 7"), (0, 2, "6 7")];
    for (sticky, cells, expected) in cases {
        assert_eq!(cluster.tape_with(None, cells, Some(sticky)), expected);
    }
}

#[test]
fn a_producer_that_still_sends_its_last_records_shows_its_new_settings() {
    let script = [
        ("create-topic name=t partitions=1", 1),
        ("add-producer name=shop topic=t rate=10", 1),
        ("kill-node node=1", 1),
        ("restart-producer name=shop topic=t rate=10 acks=1 idempotence=false", 0),
    ];
    let screen = Cluster::run(1, &script).screen();
    let producer = &screen.producers[0];
    assert_eq!((producer.is_restarting, producer.acks.as_deref()), (true, Some("all")));
    assert!(producer.settings.contains("acks=1"), "{}", producer.settings);
}

#[test]
fn the_job_of_a_crashed_member_shows_its_second_delivery() {
    let script = [
        ("create-topic name=t partitions=1", 1),
        ("add-consumer name=a group=jobs topics=t protocol=share manual=true", 8),
        ("send topic=t value=job", 2),
        ("add-consumer name=b group=jobs topics=t protocol=share", 0),
        ("vanish actor=a", 10),
    ];
    let cluster = Cluster::run(1, &script);
    let Details::Sent(page) = cluster.query(&Query::Sent(SentQuery { limit: 1, ..SentQuery::default() })) else {
        panic!()
    };
    assert_eq!(outcomes::describe_record(&page.rows[0]).0, "Delivered 2 times in jobs");
    assert_eq!(cluster.events("The session of a ended, which released offset 0 of t-0").len(), 1);
}

#[test]
fn the_event_of_a_denial_says_when_an_acl_has_fixed_it() {
    let secure = "configure-nodes config.listeners=SASL_SSL://:9092 config.sasl.enabled.mechanisms=PLAIN \
                  config.listener.security.protocol.map=SASL_SSL:SASL_SSL,CONTROLLER:SASL_SSL \
                  config.authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer \
                  config.super.users=User:shore-broker";
    let script = [
        (secure, 0),
        ("create-topic name=t partitions=1", 1),
        ("add-producer name=shop topic=t idempotence=false", 3),
        ("add-acl user=shop operations=WRITE resource=TOPIC name=t", 3),
    ];
    assert_ne!(Cluster::run(1, &script[..3]).events("no ACL allows it"), [""; 0]);
    let fixed = Cluster::run(1, &script);
    assert_eq!(fixed.events("no ACL allows it"), [""; 0]);
    assert_ne!(fixed.events("is now allowed"), [""; 0]);
}
