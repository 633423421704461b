//! The import. The files are the output of Apache Kafka's tools, with broker 3 of three stopped.

use std::fmt::Write;

use shore_base::{Uuid, WallTime};
use shore_experiment::import::Import;
use shore_experiment::scenario::{ClusterSettings, Scenario};

const TOPICS: &str = include_str!("topics-4.3.txt");
const GROUPS: &str = include_str!("groups-4.3.txt");

fn rows<const N: usize>(rows: &[[String; N]]) -> Vec<String> {
    rows.iter().map(|cells| cells.join(" | ")).collect()
}

#[test]
fn all_versions_give_the_same_topics_and_groups() {
    for (topics, groups) in [
        (include_str!("topics-2.8.txt"), include_str!("groups-2.8.txt")),
        (include_str!("topics-3.9.txt"), include_str!("groups-3.9.txt")),
        (TOPICS, GROUPS),
        (&TOPICS.replace('\t', "    "), GROUPS),
    ] {
        let import = Import::new(topics, groups).unwrap();
        let topics = [
            "customers | 2 | 2 | compacted, 7 d",
            "orders | 6 | 3 | 3 d",
            "page.views | 3 | 1 | 7 d",
            "payments | 3 | 3 | 7 d",
        ];
        assert_eq!(rows(&import.topics), topics);
        let groups = ["analytics | 1 | page.views", "billing | 3 | orders, payments", "search-indexer | 2 | customers"];
        assert_eq!(rows(&import.groups), groups);
        assert_eq!(import.summary, "3 brokers, with the replicas where they are today");
        assert!(import.left_out.contains(&"Groups without members: `nightly-report`".to_owned()));
    }
}

#[test]
fn the_list_of_members_adds_those_without_a_partition() {
    let import = Import::new(TOPICS, &format!("{GROUPS}{}", include_str!("members-4.3.txt"))).unwrap();
    assert_eq!(rows(&import.groups)[2], "search-indexer | 3 | customers");
}

#[test]
fn an_import_starts_with_its_placement_and_the_timeouts_of_kafka() {
    for (topics, groups) in [(TOPICS, include_str!("groups-offline-4.3.txt")), ("", GROUPS), (TOPICS, GROUPS)] {
        let text = Scenario { set_up: Import::new(topics, groups).unwrap().set_up, ..Scenario::default() }.to_string();
        let set_up = Scenario::parse(&text).unwrap().set_up;
        set_up.to_start(Uuid([1; 16]), 1, WallTime::from_millis(1 << 40)).start(|_, _| {}).unwrap();
    }
    let script = Import::new(TOPICS, GROUPS).unwrap().set_up.script().to_string();
    for part in ["assignment=3:1:2,", "session-timeout=45s", "check.interval.seconds=300", "log.retention.bytes"] {
        assert!(script.contains(part), "{part}:\n{script}");
    }
}

#[test]
fn a_large_system_is_scaled_down() {
    let import = Import::new(&large(20, 60, 40), "").unwrap();
    assert_eq!(rows(&import.topics)[0], "t0 | 15 | 3 | 7 d");
    assert!(import.assumed.iter().any(|note| note.contains("Divide your load by 4")), "{:?}", import.assumed);
    assert!(import.assumed.iter().any(|note| note.contains("which replace your 40")), "{:?}", import.assumed);
}

#[test]
fn what_cannot_be_imported_is_refused() {
    for (text, expected) in [
        ("hello", "This has no topics of your own"),
        ("Topic: a PartitionCount: x", "This has no topics of your own"),
        (&large(200, 3, 3), "This has 200 topics, and a tab runs 60"),
    ] {
        let error = Import::new(text, "").unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

fn large(topics: usize, partitions: usize, brokers: usize) -> String {
    let mut text = String::new();
    for topic in 0..topics {
        let _ = writeln!(text, "Topic: t{topic}\tPartitionCount: {partitions}\tReplicationFactor: 3\tConfigs: ");
        for index in 0..partitions {
            let replicas = [0, 1, 2].map(|offset| (100 + (topic + index + offset) % brokers).to_string()).join(",");
            let _ = writeln!(
                text,
                "\tTopic: t{topic}\tPartition: {index}\tLeader: 100\tReplicas: {replicas}\tIsr: {replicas}"
            );
        }
    }
    text
}

#[test]
fn the_clients_of_an_import_are_spread_over_the_zones() {
    let zones =
        ClusterSettings { zones: Some((["a", "b", "c"].map(String::from).into(), false)), ..Default::default() };
    let set_up = Import::new(TOPICS, GROUPS).unwrap().set_up.with_settings(&zones).unwrap();
    let world = set_up.to_start(Uuid([1; 16]), 1, WallTime::from_millis(1 << 40)).start(|_, _| {}).unwrap();
    let zones_of = |names: Vec<String>| {
        String::from_iter(names.iter().map(|it| world.zone_of_application(it).unwrap().to_string()))
    };
    assert_eq!(zones_of(set_up.producers().map(|spec| spec.name.clone()).collect()), "abca");
    assert_eq!(Vec::from_iter(set_up.groups().into_iter().map(|(_, names)| zones_of(names))), ["a", "bca", "bc"]);
}
