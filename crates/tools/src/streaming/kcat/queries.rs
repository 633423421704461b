//! `kcat -L` and `kcat -Q`

use shore_base::SmallSort;
use shore_client::{ClientConfig, Route, TopicPartition, calls};
use shore_wire::messages::MetadataResponse;
use shore_wire::messages::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};

use super::options::Options;
use super::{describe_error, error_of, fail};
use crate::admin::{Partitions, list_offsets, partitions};
use crate::failure::Stop;
use crate::java::{join, quote};
use crate::script::Script;

pub(super) fn list(options: &Options, config: &ClientConfig, script: &mut Script) -> Result<(), Stop> {
    let brokers = script.call(calls::metadata(Some(&[])))?.brokers;
    let is_named = |broker: &&MetadataResponseBroker| {
        config.bootstrap.iter().any(|(host, port)| *host == *broker.host && i32::from(*port) == broker.port)
    };
    let Some(source) = brokers.iter().find(is_named).or(brokers.first()) else {
        return fail("Failed to acquire metadata: no broker is running");
    };
    let topic = options.given.last("-t");
    let names = topic.map(|topic| vec![topic.to_owned()]);
    let mut call = calls::metadata(names.as_deref()).via(Route::Broker(source.node_id));
    // kcat asks as a producer, so listing a topic creates it.
    call.request.allow_auto_topic_creation = true;
    let metadata = script.try_call(call)?.message;
    if options.given.has("-J") {
        script.write(&to_json(&metadata, source, topic));
    } else {
        print_metadata(&metadata, source, topic, script);
    }
    Ok(())
}

fn print_metadata(
    metadata: &MetadataResponse,
    source: &MetadataResponseBroker,
    topic: Option<&str>,
    script: &mut Script,
) {
    let error =
        |prefix, code| error_of(code).map(|code| format!("{prefix}{}", describe_error(code))).unwrap_or_default();
    let id = source.node_id;
    script.print(format!(
        "Metadata for {} (from broker {id}: {}/{id}):",
        topic.unwrap_or("all topics"),
        address(source)
    ));
    script.print(format!(" {} brokers:", metadata.brokers.len()));
    for broker in &metadata.brokers {
        let role = if broker.node_id == metadata.controller_id { " (controller)" } else { "" };
        script.print(format!("  broker {} at {}{role}", broker.node_id, address(broker)));
    }
    script.print(format!(" {} topics:", metadata.topics.len()));
    for topic in &metadata.topics {
        let name = topic.name.as_deref().unwrap_or_default();
        let count = topic.partitions.len();
        script.print(format!("  topic \"{name}\" with {count} partitions:{}", error(" ", topic.error_code)));
        for partition in &topic.partitions {
            script.print(format!(
                "    partition {}, leader {}, replicas: {}, isrs: {}{}",
                partition.partition_index,
                partition.leader_id,
                join(&partition.replica_nodes, ","),
                join(&partition.isr_nodes, ","),
                error(", ", partition.error_code)
            ));
        }
    }
}

/// Builds the JSON by hand, because `serde_json::json!` would sort the keys.
fn to_json(metadata: &MetadataResponse, source: &MetadataResponseBroker, topic: Option<&str>) -> String {
    let error = |code| error_of(code).map(|code| format!(r#""error":{},"#, quote(&describe_error(code))));
    let ids = |nodes: &[i32]| join(nodes.iter().map(|id| format!(r#"{{"id":{id}}}"#)), ",");
    let partition = |partition: &MetadataResponsePartition| {
        format!(
            r#"{{"partition":{},{}"leader":{},"replicas":[{}],"isrs":[{}]}}"#,
            partition.partition_index,
            error(partition.error_code).unwrap_or_default(),
            partition.leader_id,
            ids(&partition.replica_nodes),
            ids(&partition.isr_nodes)
        )
    };
    let topic_json = |topic: &MetadataResponseTopic| {
        format!(
            r#"{{"topic":{},{}"partitions":[{}]}}"#,
            quote(topic.name.as_deref().unwrap_or_default()),
            error(topic.error_code).unwrap_or_default(),
            join(topic.partitions.iter().map(partition), ",")
        )
    };
    let node = |id: i32, name: String| format!(r#"{{"id":{id},"name":{}}}"#, quote(&name));
    format!(
        r#"{{"originating_broker":{},"query":{{"topic":{}}},"controllerid":{},"brokers":[{}],"topics":[{}]}}"#,
        node(source.node_id, format!("{}/{}", address(source), source.node_id)),
        quote(topic.unwrap_or("*")),
        metadata.controller_id,
        join(metadata.brokers.iter().map(|broker| node(broker.node_id, address(broker))), ","),
        join(metadata.topics.iter().map(topic_json), ",")
    )
}

fn address(broker: &MetadataResponseBroker) -> String {
    format!("{}:{}", broker.host, broker.port)
}

pub(super) fn query_offsets(options: &Options, script: &mut Script) -> Result<(), Stop> {
    let parse = |text: &str| {
        let (topic, rest) = text.split_once(':')?;
        let (partition, time) = rest.split_once(':')?;
        Some((TopicPartition::new(topic, partition.parse().ok()?), time.parse::<i64>().ok()?))
    };
    let Some(mut queries) = options.given.values("-t").map(parse).collect::<Option<Vec<_>>>() else {
        return fail("-t: expected \"topic:partition:offset_or_timestamp\"");
    };
    queries.small_sort();
    let existing = partitions(script, None)?;
    let mut lines = Vec::new();
    for (tp, time) in queries {
        let Some(partition) = existing.get(&tp) else {
            return fail("offsets_for_times failed: Local: Unknown partition");
        };
        let offsets = list_offsets(script, &Partitions::from([(tp.clone(), partition.clone())]), time)?;
        let Some(offset) = offsets.get(&tp) else {
            return fail("offsets_for_times failed: Broker: Leader not available");
        };
        lines.push(format!("{} [{}] offset {offset}", tp.topic, tp.partition));
    }
    script.print(join(lines, "\n"));
    Ok(())
}
