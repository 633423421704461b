//! `kafka-topics`

use std::collections::BTreeMap;

use shore_base::java::{hash_map_bucket, string_hash};
use shore_base::{Collect, SmallSort};
use shore_client::calls::{self, ConfigResource, NewTopic};
use shore_client::{Call, Route};
use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::describe_configs_response::DescribeConfigsResourceResult;
use shore_wire::messages::describe_topic_partitions_request::{Cursor, TopicRequest};
use shore_wire::messages::describe_topic_partitions_response::DescribeTopicPartitionsResponsePartition as Partition;
use shore_wire::messages::list_partition_reassignments_response::OngoingPartitionReassignment;
use shore_wire::messages::metadata_response::MetadataResponseTopic;
use shore_wire::messages::{DescribeTopicPartitionsRequest, MetadataResponse};

use super::configs::DEFAULT_CONFIG;
use super::{find_duplicate, parse_uuid, uuid_text};
use crate::failure::{ErrorStyle, Failure, Stop};
use crate::java::{join, sort_like_hash_map, topic_pattern};
use crate::options::{Args, Run, Tool, parse_number};
use crate::script::Script;

pub const TOOL: Tool = Tool {
    name: "topics",
    about: "Creates, lists, describes, extends and deletes topics.",
    options: "
--create  Create a topic.
--list  List the topics.
--describe  Show the partitions of topics, with their leaders and replicas.
--alter  Add partitions to a topic.
--delete  Delete a topic with its records.
--topic TOPIC  The topic. Except with --create, a regular expression.
--topic-id ID  With --describe: the id of the topic.
--partitions COUNT  The number of partitions. The default is the broker's num.partitions.
--replication-factor COUNT  The number of replicas. The default is the broker's default.replication.factor.
--replica-assignment LIST  The brokers of each partition, such as 1:2,2:3.
--config KEY=VALUE  With --create: set a topic config. Can be repeated.
--if-exists  Succeed even if the topic is missing.
--if-not-exists  With --create: succeed even if the topic exists.
--exclude-internal  Leave out internal topics.
--topics-with-overrides  Describe only topics whose configs differ from the defaults.
--under-replicated-partitions  Describe only partitions with a replica outside the ISR.
--under-min-isr-partitions  Describe only partitions whose ISR is smaller than min.insync.replicas.
--at-min-isr-partitions  Describe only partitions whose ISR is exactly min.insync.replicas.
--unavailable-partitions  Describe only partitions without a leader.
--partition-size-limit-per-response COUNT  With --describe: the number of partitions in each response.",
    unsupported: &["delete-config"],
    errors: ErrorStyle::Topics,
    run: Run::Script(run),
    ..Tool::DEFAULT
};

const PARTITION_FILTERS: [&str; 4] =
    ["under-replicated-partitions", "under-min-isr-partitions", "at-min-isr-partitions", "unavailable-partitions"];

fn run(args: &Args, script: &mut Script) -> Result<(), Stop> {
    let error = "Command must include exactly one action: --list, --describe, --create, --alter or --delete";
    let action = args.one_of(&["list", "describe", "create", "alter", "delete"], error)?;
    if args.has("alter") && args.has("config") {
        let message = "Option combination \"[[config], [bootstrap-server]]\" can't be used with option \"[alter]\" \
                       (To alter topic configurations, the kafka-configs tool can be used.)";
        return Err(Stop::Usage(message.to_owned()));
    }
    args.forbid(
        &["config", "partitions", "replication-factor", "replica-assignment"],
        &["list", "describe", "delete"],
    )?;
    args.forbid(&["replication-factor", "if-not-exists"], &["alter", "list", "describe", "delete"])?;
    args.forbid(&PARTITION_FILTERS, &["list", "create", "alter", "delete", "topics-with-overrides"])?;
    args.forbid(&["topics-with-overrides", "topic-id"], &["list", "create", "alter", "delete"])?;
    match action {
        "create" => create(args, script),
        "describe" => describe(args, script),
        "list" => {
            let topics = matching_topics(args, script.try_call(calls::metadata(None))?.message)?;
            script.print(join(topics.keys(), "\n"));
            Ok(())
        }
        "alter" => {
            args.required("topic")?;
            let count = args.required_number("partitions")?;
            let assignment = replica_assignment(args)?;
            let (topics, _) = existing_topics(args, script)?;
            let add = |(name, topic): (&String, &MetadataResponseTopic)| {
                calls::create_partitions(name, count, assignment.iter().skip(topic.partitions.len()).cloned().collect())
            };
            script.call_all(topics.iter().map(add)).map(drop)
        }
        _ => {
            args.required("topic")?;
            let names: Vec<String> = existing_topics(args, script)?.0.into_keys().collect();
            script.call_all((!names.is_empty()).then(|| calls::delete_topics(&names))).map(drop)
        }
    }
}

fn create(args: &Args, script: &mut Script) -> Result<(), Stop> {
    let name = args.required("topic")?;
    args.forbid(&["replica-assignment"], &["partitions", "replication-factor"])?;
    if name.contains(['.', '_']) {
        script.print(
            "WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. \
             To avoid issues it is best to use either, but not both.",
        );
    }
    let partitions = match args.number("partitions")? {
        Some(..=0) => return Err(Failure::illegal_argument("The partitions must be greater than 0").into()),
        count => count.unwrap_or(-1),
    };
    let replication = match args.number::<i32>("replication-factor")? {
        None => -1,
        Some(count @ 1..=32_767) => count as i16,
        Some(_) => {
            return Err(
                Failure::illegal_argument("The replication factor must be between 1 and 32767 inclusive").into()
            );
        }
    };
    let config = |pair: &str| {
        let error =
            "requirement failed: Invalid topic config: all configs to be added must be in the format \"key=val\".";
        let (key, value) = pair.split_once('=').ok_or_else(|| Failure::illegal_argument(error))?;
        Ok((key.trim().to_owned(), value.trim().to_owned()))
    };
    let configs = args.values("config").map(config).collect::<Result<_, Failure>>()?;
    let replicas = (0..).zip(replica_assignment(args)?).collect();
    let topic = NewTopic { name: name.to_owned(), partitions, replication, replicas, configs };
    match script.try_call(calls::create_topics(vec![topic]))?.failure() {
        None => script.print(format!("Created topic {name}.")),
        Some(failure) if failure.code == Some(ErrorCode::TopicAlreadyExists) && args.has("if-not-exists") => {}
        Some(failure) => return Err(failure.into()),
    }
    Ok(())
}

fn replica_assignment(args: &Args) -> Result<Vec<Vec<i32>>, Stop> {
    let parse = |list: &str| {
        let replicas =
            list.split(':').map(|id| parse_number("replica-assignment", id.trim())).collect::<Result<Vec<i32>, _>>()?;
        match find_duplicate(&replicas) {
            Some(id) => {
                Err(Failure::command_failed(format!("Partition replica lists may not contain duplicate entries: {id}"))
                    .into())
            }
            None => Ok(replicas),
        }
    };
    args.value("replica-assignment")?.into_iter().flat_map(|lists| lists.split(',')).map(parse).collect()
}

type Topics = BTreeMap<String, MetadataResponseTopic>;

fn matching_topics(args: &Args, metadata: MetadataResponse) -> Result<Topics, Stop> {
    let id = args.value("topic-id")?.map(parse_uuid).transpose()?.filter(|id| !id.is_zero());
    let pattern = args.value("topic")?.filter(|_| id.is_none()).map(topic_pattern).transpose()?;
    let topics = metadata.topics.into_iter().map(|topic| (topic.name.as_deref().unwrap_or_default().to_owned(), topic));
    let is_chosen = |(name, topic): &(String, MetadataResponseTopic)| {
        pattern.as_ref().is_none_or(|pattern| pattern.is_match(name))
            && id.is_none_or(|id| id == topic.topic_id)
            && !(topic.is_internal && args.has("exclude-internal"))
    };
    Ok(topics.filter(is_chosen).collect_map())
}

/// Returns the matching topics and the running brokers. Fails if the command names a topic and no topic matches, unless
/// `--if-exists` is given.
fn existing_topics(args: &Args, script: &mut Script) -> Result<(Topics, Vec<i32>), Stop> {
    let metadata = script.try_call(calls::metadata(None))?.message;
    let brokers = metadata.brokers.iter().map(|broker| broker.node_id).collect();
    let topics = matching_topics(args, metadata)?;
    let wanted = match (args.value("topic-id")?, args.value("topic")?) {
        (Some(id), _) => Some(format!("TopicId '{}'", uuid_text(parse_uuid(id)?))),
        (None, name) => name.map(|name| format!("Topic '{name}'")),
    };
    match wanted.filter(|_| topics.is_empty() && !args.has("if-exists")) {
        Some(wanted) => Err(Failure::illegal_argument(format!("{wanted} does not exist as expected")).into()),
        None => Ok((topics, brokers)),
    }
}

fn describe(args: &Args, script: &mut Script) -> Result<(), Stop> {
    let (topics, brokers) = existing_topics(args, script)?;
    let mut names: Vec<&String> = topics.keys().collect();
    // Kafka's map has the smallest capacity for its size, instead of at least 16.
    let capacity = (names.len() * 4).div_ceil(3).next_power_of_two() as u32;
    names.sort_by_cached_key(|name| hash_map_bucket(string_hash(name), topics.len()) % capacity);
    let mut partitions = describe_partitions(args, script, &topics)?;
    let configs = names.iter().map(|name| calls::describe_configs(&ConfigResource::new(ConfigResource::TOPIC, *name)));
    let configs = script.call_all(configs)?;
    let moving = script.try_call(calls::list_reassignments())?.message.topics;
    for (name, mut configs) in names.into_iter().zip(configs) {
        let mut configs = configs.results.pop().unwrap_or_default().configs;
        sort_like_hash_map(&mut configs, |config| string_hash(&config.name));
        let partitions = partitions.remove(name).unwrap_or_default();
        let moves = moving.iter().filter(|topic| *topic.name == **name).flat_map(|topic| &topic.partitions);
        let moves: BTreeMap<i32, _> = moves.map(|ongoing| (ongoing.partition_index, ongoing)).collect_map();
        let replication = |partition: &Partition| {
            partition.replica_nodes.len().saturating_sub(
                moves.get(&partition.partition_index).map_or(0, |ongoing| ongoing.adding_replicas.len()),
            )
        };
        let has_filter = PARTITION_FILTERS.iter().any(|filter| args.has(filter));
        let overrides =
            join(configs.iter().filter(|config| config.config_source != DEFAULT_CONFIG).map(assignment), ",");
        if !(has_filter || args.has("topics-with-overrides") && overrides.is_empty()) {
            let id = uuid_text(topics[name].topic_id);
            let count = partitions.len();
            let factor = partitions.first().map_or(0, replication);
            script.print(format!("Topic: {name}\tTopicId: {id}\tPartitionCount: {count}\tReplicationFactor: {factor}\tConfigs: {overrides}"));
        }
        let min_isr = configs.iter().find(|config| *config.name == *"min.insync.replicas");
        let min_isr: usize = min_isr.and_then(|config| config.value.as_ref()?.parse().ok()).unwrap_or(1);
        for partition in partitions.iter().filter(|_| !args.has("topics-with-overrides")) {
            let isr = partition.isr_nodes.len();
            let is_offline = !brokers.contains(&partition.leader_id);
            let matches = [isr < replication(partition), is_offline || isr < min_isr, isr == min_isr, is_offline];
            if !has_filter || PARTITION_FILTERS.iter().zip(matches).any(|(filter, matches)| matches && args.has(filter))
            {
                script.print(partition_line(name, partition, moves.get(&partition.partition_index).copied()));
            }
        }
    }
    Ok(())
}

fn assignment(config: &DescribeConfigsResourceResult) -> String {
    format!("{}={}", config.name, config.value.as_deref().unwrap_or("null"))
}

fn describe_partitions(
    args: &Args,
    script: &mut Script,
    topics: &Topics,
) -> Result<BTreeMap<String, Vec<Partition>>, Stop> {
    let response_partition_limit = args.number("partition-size-limit-per-response")?.unwrap_or(2_000).max(1);
    let mut found: BTreeMap<String, Vec<Partition>> = BTreeMap::new();
    let mut cursor: Option<Cursor> = None;
    while !topics.is_empty() {
        let names = topics
            .keys()
            .filter(|name| cursor.as_ref().is_none_or(|cursor| name.as_str() >= cursor.topic_name.as_str()));
        let requested = names.map(|name| message!(TopicRequest { name: name.as_str().into() })).collect();
        let request = message!(DescribeTopicPartitionsRequest { topics: requested, response_partition_limit, cursor });
        let response = match script.call(Call::new(Route::AnyBroker, request)) {
            Err(Stop::Failed(failure)) if failure.code == Some(ErrorCode::UnsupportedVersion) => {
                return Ok(from_metadata(topics));
            }
            response => response?,
        };
        for topic in response.topics {
            found.entry(topic.name.unwrap_or_default().into_string()).or_default().extend(topic.partitions);
        }
        let Some(next) = response.next_cursor else { break };
        cursor = Some(message!(Cursor { topic_name: next.topic_name, partition_index: next.partition_index }));
    }
    Ok(found)
}

/// Describes the partitions from a Metadata response, which lacks the eligible leader replicas. This is the fallback
/// for brokers without DescribeTopicPartitions.
fn from_metadata(topics: &Topics) -> BTreeMap<String, Vec<Partition>> {
    let convert = |(name, topic): (&String, &MetadataResponseTopic)| {
        let partitions = topic.partitions.iter().cloned().map(|old| {
            message!(Partition {
                partition_index: old.partition_index,
                leader_id: old.leader_id,
                replica_nodes: old.replica_nodes,
                isr_nodes: old.isr_nodes
            })
        });
        let mut partitions: Vec<Partition> = partitions.collect();
        partitions.small_sort_by_key(|partition| partition.partition_index);
        (name.clone(), partitions)
    };
    topics.iter().map(convert).collect_map()
}

fn partition_line(topic: &str, partition: &Partition, ongoing: Option<&OngoingPartitionReassignment>) -> String {
    let list = |ids: &[i32]| join(ids, ",");
    let optional = |ids: &Option<Vec<i32>>| ids.as_deref().map_or("N/A".to_owned(), list);
    let leader = if partition.leader_id < 0 { "none".to_owned() } else { partition.leader_id.to_string() };
    let moving = ongoing.map(|ongoing| {
        format!(
            "\tAdding Replicas: {}\tRemoving Replicas: {}",
            list(&ongoing.adding_replicas),
            list(&ongoing.removing_replicas)
        )
    });
    format!(
        "\tTopic: {topic}\tPartition: {}\tLeader: {leader}\tReplicas: {}\tIsr: {}{}\tElr: {}\tLastKnownElr: {}",
        partition.partition_index,
        list(&partition.replica_nodes),
        list(&partition.isr_nodes),
        moving.unwrap_or_default(),
        optional(&partition.eligible_leader_replicas),
        optional(&partition.last_known_elr),
    )
}
