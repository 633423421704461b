//! Replays what Java and Apache Kafka Streams have given. See `tests/streams/README.md`.

use std::collections::BTreeMap;

use bytes::Bytes;
use shore_client::Record;
use shore_streams::topology::{StoreKind, TopicId, TopicKind};
use shore_streams::{Config, TestDriver, compile};

#[test]
fn expressions_have_the_results_of_java() {
    let table = read("tests/streams/expressions.txt");
    let preamble = lines_after("| ", &table).join("\n");
    let evaluate = |expression| {
        let source = format!("{preamble}\nSystem.out.println({expression}); builder.stream(\"in\");");
        match compile(&source, &Config::new("app", &BTreeMap::new()).unwrap()) {
            Ok(topology) => topology.printed.concat(),
            Err(exception) => format!("throws {}", exception.class.unwrap_or(&exception.message)),
        }
    };
    let rows = table.lines().filter_map(|line| line.split_once(" ⇒ "));
    let results: Vec<_> = rows.map(|(expression, expected)| (expression, expected, evaluate(expression))).collect();
    let wrong: Vec<_> = results.iter().filter(|(_, expected, actual)| expected != actual).collect();
    assert!(results.len() > 50 && wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn written_topologies_have_the_results_of_kafka_streams() {
    replay("tests/streams/written.txt");
}

#[test]
fn random_topologies_have_the_results_of_kafka_streams() {
    replay(&std::env::var("SHORE_TOPOLOGIES").unwrap_or_else(|_| "tests/streams/random.txt".to_owned()));
}

fn replay(path: &str) {
    let text = read(path);
    let cases: Vec<_> = text.split("=== ").skip(1).map(|case| case.split_once("\n---\n").unwrap()).collect();
    let differences: Vec<String> =
        cases.iter().filter_map(|(case, expected)| difference(case, expected, &run(case))).collect();
    assert!(
        !cases.is_empty() && differences.is_empty(),
        "{} cases differ:\n{}",
        differences.len(),
        differences.join("\n")
    );
}

fn difference(case: &str, expected: &str, actual: &str) -> Option<String> {
    let mut section = "";
    for (kafka, ours) in expected.split('\n').zip(actual.split('\n')) {
        if !kafka.starts_with(' ') {
            section = kafka;
        }
        // Kafka sometimes loses the key and the value of a dead letter.
        let around_content = kafka.split_once("~:~").filter(|_| section == "topic dead");
        let is_emptied = around_content.is_some_and(|(time, input)| ours.starts_with(time) && ours.ends_with(input));
        if kafka != ours && !is_emptied {
            return Some(format!("{}, in {section:.70}\n  Kafka: {kafka}\n  ours:  {ours}", case.lines().next()?));
        }
    }
    None
}

fn run(case: &str) -> String {
    let configs = lines_after("config ", case).into_iter().filter_map(|config| config.split_once('='));
    let configs = configs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
    let mut driver = match TestDriver::new(&lines_after("| ", case).join("\n"), Config::new("app", &configs).unwrap()) {
        Ok(driver) => driver,
        Err(exception) => return exception.to_string(),
    };
    let mut text = driver.topology.describe();
    for (index, input) in lines_after("> ", case).into_iter().enumerate() {
        let fields: Vec<&str> = input.splitn(4, [' ', ':']).collect();
        let headers = vec![("input".to_owned(), Some(index.to_string().into()))];
        let record = Record {
            partition: None,
            timestamp: fields[1].parse().unwrap(),
            key: decode(fields[2]),
            value: decode(fields[3]),
            headers,
        };
        if driver.pipe(driver.topology.find_topic(fields[0]).unwrap(), record).is_err() {
            text += &format!("input {index} fails\n");
            break;
        }
    }
    let by_name: BTreeMap<_, _> = driver.topology.topics.iter().map(|topic| &topic.name).zip(0..).collect();
    text.extend(by_name.into_values().map(|topic| print_topic(&driver, topic)));
    text
}

fn print_topic(driver: &TestDriver, id: TopicId) -> String {
    let topology = &driver.topology;
    let topic = &topology.topics[id];
    let configs: Vec<String> = topology.topic_configs(id).iter().map(|(key, value)| format!("{key}={value}")).collect();
    let mut text = match topic.kind {
        TopicKind::External if driver.outputs[id].is_empty() => String::new(),
        TopicKind::External => format!("topic {}\n", topic.name),
        _ => format!("topic {} {{{}}}\n", topic.name, configs.join(", ")),
    };
    if let TopicKind::Changelog(store) = topic.kind
        && matches!(topology.stores[store].kind, StoreKind::Suppression | StoreKind::Unmatched)
    {
        return text;
    }
    for Record { timestamp, key, value, headers, .. } in &driver.outputs[id] {
        let input = headers.iter().find(|(name, _)| name == "input").map(|(_, index)| format!(" #{}", encode(index)));
        text += &format!("  {timestamp} {}:{}{}\n", encode(key), encode(value), input.unwrap_or_default());
    }
    text
}

fn decode(text: &str) -> Option<Bytes> {
    (text != "~").then(|| percent_encoding::percent_decode_str(text).collect())
}

fn encode(bytes: &Option<Bytes>) -> String {
    let escape = |byte: &u8| match byte {
        0 => "_".to_owned(),
        b'!'..b'~' if !b"%_".contains(byte) => char::from(*byte).to_string(),
        _ => format!("%{byte:02X}"),
    };
    bytes.as_ref().map_or_else(|| "~".to_owned(), |bytes| bytes.iter().map(escape).collect())
}

pub fn lines_after<'a>(prefix: &str, text: &'a str) -> Vec<&'a str> {
    text.lines().filter_map(|line| line.strip_prefix(prefix)).collect()
}

pub fn read(path: &str) -> String {
    std::fs::read_to_string(format!("{}/../../{path}", env!("CARGO_MANIFEST_DIR"))).unwrap()
}
