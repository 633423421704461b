//! Replays the recordings in `tests/connect`, and our own transcripts in the same format. `UPDATE=1` rewrites our
//! transcripts, and the lists of differences from the recordings.
#![expect(clippy::disallowed_methods, reason = "the transcripts are files")]

mod player;

use std::fs;

use serde_json::{Map, Value, json};
use shore_connect::{Config, testing};

use self::player::Player;

const RECORDINGS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/connect");
const HERE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/connect");

#[test]
fn the_rest_api_is_that_of_kafka() {
    replay("rest");
}

#[test]
fn errors_are_handled_as_in_kafka() {
    replay("errors");
}

#[test]
fn change_events_are_those_of_debezium() {
    replay("debezium");
}

#[test]
fn sql_has_the_results_of_postgresql() {
    replay("sql");
}

#[test]
fn transforms_have_the_results_of_kafka() {
    const DEFAULTS: &str =
        r#"{"topic":"t","partition":0,"offset":7,"timestamp":1700000000000,"key":null,"value":null,"headers":[]}"#;
    let complete = |text: &str| {
        let Ok(fields) = serde_json::from_str::<Map<_, _>>(text) else { return text.to_owned() };
        let mut record: Map<_, _> = serde_json::from_str(DEFAULTS).unwrap();
        record.extend(fields);
        Value::Object(record).to_string()
    };
    let mut differences = String::new();
    for case in fs::read_to_string(format!("{RECORDINGS}/transforms.txt")).unwrap().split("\ntransform ").skip(1) {
        let title = case.lines().next().unwrap();
        let (class, config) = title.split_once(' ').unwrap();
        let mut config: Config = serde_json::from_str(config).unwrap();
        config.insert("type".to_owned(), class.to_owned());
        let transform = testing::transform(&config);
        let mut inputs = case.lines().filter_map(|line| line.strip_prefix("< "));
        for expected in case.lines().filter_map(|line| line.strip_prefix("> ")) {
            let actual = match (&transform, inputs.next()) {
                (Ok(transform), Some(input)) => transform(&complete(input)),
                (Ok(_), None) => "accepted".to_owned(),
                (Err(error), _) => error.to_string(),
            };
            if complete(&actual) != complete(expected) {
                differences += &format!("transform {title}\n- {expected}\n+ {actual}\n\n");
            }
        }
    }
    check_differences("transforms", &differences);
}

#[test]
fn flatten_limits_the_size_of_its_names() {
    let config = Config::from([("type".to_owned(), "org.apache.kafka.connect.transforms.Flatten$Value".to_owned())]);
    let transform = testing::transform(&config).unwrap();
    let row: Map<_, _> = (0..1_000).map(|number| (number.to_string(), 1.into())).collect();
    let leaves: Map<_, _> = (0..12).map(|number| (number.to_string(), row.clone().into())).collect();
    let flatten = |key: String| {
        let value = json!({ "schema": null, "payload": { key: leaves } });
        transform(&json!({ "topic": "t", "partition": 0, "offset": 0, "value": value }).to_string())
    };
    assert!(!flatten("k".to_owned()).starts_with("error"));
    assert!(flatten("k".repeat(400)).contains("exceed 4 MiB"));
}

#[test]
fn connectors_work_with_tables_and_buckets() {
    play("pipelines");
}

#[test]
fn workers_take_over_from_each_other() {
    play("workers");
}

#[test]
fn the_commands_of_tutorials_work() {
    play("tutorials");
}

fn replay(name: &str) {
    let mut player = Player::new();
    player.step("! add-connect-worker name=localhost config.offset.flush.interval.ms=1000");
    let mut differences = String::new();
    for step in fs::read_to_string(format!("{RECORDINGS}/{name}.txt")).unwrap().split("\n$ ").skip(1) {
        let mut lines = step.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
        let command = lines.next().unwrap();
        let expected: Vec<&str> = lines.collect();
        let mut actual = player.step(command);
        actual.retain(|line| !line.starts_with("HINT:"));
        for index in 0..expected.len().max(actual.len()) {
            let expected = expected.get(index).unwrap_or(&"");
            let actual = actual.get(index).map_or("", String::as_str);
            if !matches(&sort_configs(expected), &sort_configs(actual)) {
                differences += &format!("$ {command}\n- {expected:.600}\n+ {actual:.600}\n\n");
            }
        }
    }
    check_differences(name, &differences);
}

fn play(name: &str) {
    let path = format!("{HERE}/{name}.txt");
    let mut player = Player::new();
    let mut transcript = Vec::new();
    for line in fs::read_to_string(&path).unwrap().lines() {
        if line.is_empty() || line.starts_with(['#', '$']) {
            transcript.push(line.to_owned());
        }
        if let Some(command) = line.strip_prefix("$ ") {
            transcript.extend(player.step(command));
        }
    }
    check_file(&path, &(transcript.join("\n") + "\n"));
}

fn check_differences(name: &str, differences: &str) {
    let title = format!("# Where our output (+) differs from ../{name}.txt (-).\n\n");
    check_file(&format!("{RECORDINGS}/differences/{name}.txt"), &((title + differences).trim_end().to_owned() + "\n"));
}

fn check_file(path: &str, actual: &str) {
    if std::env::var_os("UPDATE").is_some() {
        return fs::write(path, actual).unwrap();
    }
    let expected = fs::read_to_string(path).unwrap();
    for (number, (actual, expected)) in (1..).zip(actual.lines().zip(expected.lines())) {
        assert_eq!(actual, expected, "{path}:{number}");
    }
    assert_eq!(actual, expected, "{path}");
}

/// Kafka has configs in the order of a hash map.
fn sort_configs(line: &str) -> String {
    let sort = |part: &str| {
        let Some(config) = part.strip_suffix('}').filter(|part| part.contains("\"connector.class\":")) else {
            return part.to_owned();
        };
        let mut pairs: Vec<&str> = config.split(',').collect();
        pairs.sort();
        pairs.join(",") + "}"
    };
    line.split_inclusive(['{', '}']).map(sort).collect()
}

/// After a colon, `*` stands for a number. Elsewhere it stands for any text.
fn matches(pattern: &str, text: &str) -> bool {
    let Some((start, pattern)) = pattern.split_once('*') else { return pattern == text };
    let Some(text) = text.strip_prefix(start) else { return false };
    let longest = if start.ends_with(':') { text.bytes().take_while(u8::is_ascii_digit).count() } else { text.len() };
    (0..=longest).any(|length| text.get(length..).is_some_and(|rest| matches(pattern, rest)))
}
