//! `kafka-reassign-partitions`

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use shore_base::java::string_hash;
use shore_base::{Collect, SmallMap};
use shore_client::calls::{self, ConfigResource};
use shore_client::{Outcome, TopicPartition};
use shore_wire::error::ErrorCode;
use shore_wire::messages::list_partition_reassignments_response::OngoingPartitionReassignment as Ongoing;

use super::log_dirs::describe_log_dirs;
use super::{brokers, find_duplicate, parse_json, partitions, unknown_topic};
use crate::failure::{ErrorStyle, Failure, Stop};
use crate::java::{join, sort_like_hash_map};
use crate::options::{Args, Run, Tool};
use crate::script::Script;

pub const TOOL: Tool = Tool {
    name: "reassign-partitions",
    about: "Moves partitions to other brokers.",
    options: r#"
--generate  Propose an assignment for some topics.
--execute  Begin to move partitions.
--verify  Show whether the partitions have moved. If so, remove the throttles.
--cancel  Stop moving these partitions.
--list  List the partitions that are moving.
--topics-to-move-json-file FILE  With --generate: {"topics": [{"topic": "orders"}]}.
--broker-list LIST  With --generate: the ids of the brokers to use, separated by commas.
--disable-rack-aware  With --generate: ignore the racks.
--reassignment-json-file FILE  The assignment: {"partitions": [{"topic": "orders", "partition": 0, "replicas": [2, 3]}]}.
--throttle BYTES  With --execute: limit the replication to this many bytes per second.
--replica-alter-log-dirs-throttle BYTES  With --execute: the same for moves between the disks of a broker.
--additional  With --execute: allow this although other partitions are moving.
--disallow-replication-factor-change  With --execute: fail if the number of replicas would change.
--preserve-throttles  With --verify or --cancel: keep the throttles.
--timeout MILLIS  How long to wait for a response.
--bootstrap-controller HOST:PORT  With --list and --cancel: connect to the controllers instead of the brokers."#,
    errors: ErrorStyle::ErrorAndTrace,
    run: Run::Script(run),
    ..Tool::DEFAULT
};

const BROKER_THROTTLES: [&str; 3] = [
    "leader.replication.throttled.rate",
    "follower.replication.throttled.rate",
    "replica.alter.log.dirs.io.max.bytes.per.second",
];
const TOPIC_THROTTLES: [&str; 2] = ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];
/// The value in `log_dirs` that lets the broker choose the log directory.
const ANY: &str = "any";

type Assignment = BTreeMap<TopicPartition, Vec<i32>>;

#[derive(Serialize, Deserialize)]
struct AssignmentFile {
    #[serde(default)]
    version: i32,
    partitions: Vec<Entry>,
}

#[derive(Serialize, Deserialize)]
struct Entry {
    topic: String,
    partition: i32,
    replicas: Vec<i32>,
    #[serde(default)]
    log_dirs: Vec<String>,
}

#[derive(Deserialize)]
struct TopicsFile {
    topics: Vec<TopicEntry>,
}

#[derive(Deserialize)]
struct TopicEntry {
    topic: String,
}

fn run(args: &Args, script: &mut Script) -> Result<(), Stop> {
    let actions = ["generate", "execute", "verify", "cancel", "list"];
    let action =
        args.one_of(&actions, &format!("Command must include exactly one action: --{}", actions.join(", --")))?;
    args.forbid(&["bootstrap-controller"], &["generate", "execute", "verify"])?;
    match action {
        "generate" => return generate(args, script),
        "list" => return list(script),
        _ => {}
    }
    let file: AssignmentFile = parse_json(&args.required_text_file("reassignment-json-file")?)?;
    let target = read_assignment(&file)?;
    let ongoing = ongoing(script)?;
    match action {
        "execute" => execute(args, script, &file, &target, &ongoing),
        "verify" => verify(args, script, &target, &ongoing),
        _ => cancel(args, script, &target, &ongoing),
    }
}

fn read_assignment(file: &AssignmentFile) -> Result<Assignment, Failure> {
    let mut target = Assignment::new();
    for entry in &file.partitions {
        let tp = TopicPartition::new(&entry.topic, entry.partition);
        let error = match find_duplicate(&entry.replicas) {
            Some(id) => format!(
                "Partition replica lists may not contain duplicate entries: {tp} contains multiple entries for {id}"
            ),
            None if entry.replicas.is_empty() => "Partition replica list cannot be empty".to_owned(),
            None if target.insert(tp.clone(), entry.replicas.clone()).is_some() => {
                format!("Partition reassignment contains duplicate topic partitions: {tp}")
            }
            None => continue,
        };
        return Err(Failure::command_failed(error));
    }
    if target.is_empty() {
        Err(Failure::command_failed("Partition reassignment list cannot be empty"))
    } else {
        Ok(target)
    }
}

fn ongoing(script: &mut Script) -> Result<BTreeMap<TopicPartition, Ongoing>, Stop> {
    let topics = script.call(calls::list_reassignments())?.topics.into_iter();
    let moves = topics.flat_map(|topic| {
        topic
            .partitions
            .into_iter()
            .map(move |ongoing| (TopicPartition::new(&*topic.name, ongoing.partition_index), ongoing))
    });
    Ok(moves.collect_map())
}

fn list(script: &mut Script) -> Result<(), Stop> {
    let ongoing = ongoing(script)?;
    script.print(if ongoing.is_empty() {
        "No partition reassignments found."
    } else {
        "Current partition reassignments:"
    });
    for (tp, ongoing) in ongoing {
        let lists = [
            ("replicas", ongoing.replicas),
            ("adding", ongoing.adding_replicas),
            ("removing", ongoing.removing_replicas),
        ];
        let lists =
            lists.iter().filter(|(_, ids)| !ids.is_empty()).map(|(label, ids)| format!("{label}: {}.", join(ids, ",")));
        script.print(format!("{tp}: {}", join(lists, " ")));
    }
    Ok(())
}

/// The replicas of all partitions of these topics.
fn current_assignment(script: &mut Script, topics: BTreeSet<String>) -> Result<Assignment, Stop> {
    let topics = Vec::from_iter(topics);
    let found = partitions(script, Some(&topics))?;
    match topics.iter().find(|topic| !found.contains_key(&TopicPartition::new(*topic, 0))) {
        Some(topic) => Err(unknown_topic(format!("Topic {topic} not found.")).wrapped().into()),
        None => Ok(found.into_iter().map(|(tp, partition)| (tp, partition.replica_nodes)).collect_map()),
    }
}

fn generate(args: &Args, script: &mut Script) -> Result<(), Stop> {
    let file: TopicsFile = parse_json(&args.required_text_file("topics-to-move-json-file")?)?;
    args.required("broker-list")?;
    let wanted = args.numbers("broker-list")?;
    let current = current_assignment(script, file.topics.into_iter().map(|entry| entry.topic).collect_set())?;
    let mut racks: SmallMap<String, Vec<i32>> = SmallMap::new();
    for broker in brokers(script)?.into_iter().filter(|broker| wanted.contains(&broker.node_id)) {
        let rack = broker.rack.filter(|_| !args.has("disable-rack-aware")).unwrap_or_default();
        racks.entry(rack.into_string()).or_default().push(broker.node_id);
    }
    // Take one broker from each rack in turn.
    let order: Vec<i32> =
        (0..wanted.len()).flat_map(|index| racks.values().filter_map(move |ids| ids.get(index).copied())).collect();
    let needed = current.values().map(Vec::len).max().unwrap_or(0);
    if order.len() < needed {
        let message = match order.len() {
            0 => "All brokers are currently fenced, or have all their log directories cordoned.".to_owned(),
            count => format!(
                "The target replication factor of {needed} cannot be reached because only {count} broker(s) are registered."
            ),
        };
        return Err(Failure::of_code(ErrorCode::InvalidReplicationFactor, message).into());
    }
    let place = |(index, (tp, replicas)): (usize, (&TopicPartition, &Vec<i32>))| {
        (tp.clone(), order.iter().cycle().skip(index % order.len()).take(replicas.len()).copied().collect())
    };
    let proposed: Assignment = current.iter().enumerate().map(place).collect_map();
    let directories = log_directories(script)?;
    script.print(format!("Current partition replica assignment\n{}\n", to_json(&current, &directories)));
    script.print(format!("Proposed partition reassignment configuration\n{}", to_json(&proposed, &BTreeMap::new())));
    Ok(())
}

/// The log directory of each replica on a running broker.
type Directories = BTreeMap<(TopicPartition, i32), String>;

fn log_directories(script: &mut Script) -> Result<Directories, Stop> {
    let ids: Vec<i32> = brokers(script)?.iter().map(|broker| broker.node_id).collect();
    let mut found = Directories::new();
    for (id, directories) in ids.iter().zip(describe_log_dirs(script, &ids)?) {
        for (directory, topic) in
            directories.iter().flat_map(|directory| directory.topics.iter().map(move |topic| (directory, topic)))
        {
            let replicas = topic
                .partitions
                .iter()
                .map(|replica| (TopicPartition::new(&*topic.name, replica.partition_index), *id));
            found.extend(replicas.map(|replica| (replica, directory.log_dir.to_string())));
        }
    }
    Ok(found)
}

fn to_json(assignment: &Assignment, directories: &Directories) -> String {
    let entry = |(tp, replicas): (&TopicPartition, &Vec<i32>)| Entry {
        topic: tp.topic.clone(),
        partition: tp.partition,
        replicas: replicas.clone(),
        log_dirs: replicas
            .iter()
            .map(|id| directories.get(&(tp.clone(), *id)).map_or(ANY, String::as_str).to_owned())
            .collect(),
    };
    serde_json::to_string(&AssignmentFile { version: 1, partitions: assignment.iter().map(entry).collect() })
        .expect("plain data")
}

fn execute(
    args: &Args,
    script: &mut Script,
    file: &AssignmentFile,
    target: &Assignment,
    ongoing: &BTreeMap<TopicPartition, Ongoing>,
) -> Result<(), Stop> {
    if !ongoing.is_empty() && !args.has("additional") {
        return Err(Failure::terse(
            "Cannot execute because there is an existing partition assignment.  Use --additional to override this and \
             create a new partition assignment in addition to the existing one. The --additional flag can also be used \
             to change the throttle by resubmitting the current reassignment.",
        )
        .into());
    }
    let running: Vec<i32> = brokers(script)?.iter().map(|broker| broker.node_id).collect();
    if let Some(id) = target.values().flatten().find(|id| !running.contains(id)) {
        return Err(Failure::command_failed(format!("Unknown broker id {id}")).into());
    }
    let mut current = current_assignment(script, target.keys().map(|tp| tp.topic.clone()).collect_set())?;
    current.retain(|tp, _| target.contains_key(tp));
    if let Some(tp) = target.keys().find(|tp| !current.contains_key(tp)) {
        return Err(unknown_topic(format!("Unable to find partition: {tp}")).wrapped().into());
    }
    let directories = log_directories(script)?;
    let chosen = file.partitions.iter().flat_map(|entry| entry.replicas.iter().zip(&entry.log_dirs));
    for (id, chosen) in chosen.filter(|(_, chosen)| *chosen != ANY) {
        if directories.iter().any(|((_, broker), directory)| broker == id && directory != chosen) {
            let message =
                format!("Choosing the log directory {chosen} on broker {id} is not supported; write \"any\".");
            return Err(Failure::terse(message).into());
        }
    }
    script.print(format!("Current partition replica assignment\n\n{}\n", to_json(&current, &directories)));
    script.print("Save this to use as the --reassignment-json-file option during rollback");
    set_throttles(args, script, &current, target, &running)?;
    let mut call = calls::reassign(target.iter().map(|(tp, replicas)| (tp.clone(), Some(replicas.clone()))));
    call.request.allow_replication_factor_change = !args.has("disallow-replication-factor-change");
    check_outcomes(&script.try_call(call)?.outcomes, "Error reassigning partition(s):")?;
    script.print(format!(
        "Successfully started partition reassignment{} for {}",
        plural(target.len()),
        join(target.keys(), ",")
    ));
    Ok(())
}

fn set_throttles(
    args: &Args,
    script: &mut Script,
    current: &Assignment,
    target: &Assignment,
    running: &[i32],
) -> Result<(), Stop> {
    let rate = args.number::<i64>("throttle")?;
    let disk_rate = args.number::<i64>("replica-alter-log-dirs-throttle")?;
    if rate.or(disk_rate).is_none() {
        return Ok(());
    }
    script.print("Warning: You must run --verify periodically, until the reassignment completes, to ensure the throttle is removed.");
    // The current replicas send, and the new ones receive.
    let mut topics: BTreeMap<&str, [BTreeSet<String>; 2]> = BTreeMap::new();
    for (tp, replicas) in target.iter().filter(|_| rate.is_some()) {
        let [leaders, followers] = topics.entry(&tp.topic).or_default();
        leaders.extend(current[tp].iter().map(|id| format!("{}:{id}", tp.partition)));
        followers
            .extend(replicas.iter().filter(|id| !current[tp].contains(id)).map(|id| format!("{}:{id}", tp.partition)));
    }
    let topics = topics.into_iter().map(|(topic, lists)| {
        let changes =
            TOPIC_THROTTLES.into_iter().zip(lists).map(|(name, list)| (name.to_owned(), Some(join(list, ","))));
        calls::alter_configs(&ConfigResource::new(ConfigResource::TOPIC, topic), changes)
    });
    let rates = BROKER_THROTTLES
        .into_iter()
        .zip([rate, rate, disk_rate])
        .filter_map(|(name, rate)| Some((name.to_owned(), Some(rate?.to_string()))));
    let involved =
        running.iter().filter(|id| current.values().chain(target.values()).any(|replicas| replicas.contains(id)));
    let brokers = involved
        .map(|id| calls::alter_configs(&ConfigResource::new(ConfigResource::BROKER, id.to_string()), rates.clone()));
    script.call_all(topics.chain(brokers))?;
    if let Some(rate) = rate {
        script.print(format!("The inter-broker throttle limit was set to {rate} B/s"));
    }
    if let Some(rate) = disk_rate {
        script.print(format!("The replica-alter-dir throttle limit was set to {rate} B/s"));
    }
    Ok(())
}

fn verify(
    args: &Args,
    script: &mut Script,
    target: &Assignment,
    ongoing: &BTreeMap<TopicPartition, Ongoing>,
) -> Result<(), Stop> {
    let current = partitions(script, None)?;
    script.print("Status of partition reassignment:");
    for (tp, wanted) in target {
        let replicas = current.get(tp).map_or(&[][..], |partition| &partition.replica_nodes);
        script.print(if ongoing.contains_key(tp) {
            format!("Reassignment of partition {tp} is still in progress.")
        } else if replicas == wanted {
            format!("Reassignment of partition {tp} is completed.")
        } else {
            format!(
                "There is no active reassignment of partition {tp}, but replica set is {} rather than {}.",
                join(replicas, ","),
                join(wanted, ",")
            )
        });
    }
    script.print("");
    if ongoing.is_empty() { clear_throttles(args, script, target) } else { Ok(()) }
}

fn cancel(
    args: &Args,
    script: &mut Script,
    target: &Assignment,
    ongoing: &BTreeMap<TopicPartition, Ongoing>,
) -> Result<(), Stop> {
    let active: Vec<&TopicPartition> = target.keys().filter(|tp| ongoing.contains_key(tp)).collect();
    if active.is_empty() {
        script.print("None of the specified partition reassignments are active.");
    } else {
        let reply = script.try_call(calls::reassign(active.iter().map(|tp| ((*tp).clone(), None))))?;
        check_outcomes(
            &reply.outcomes,
            &format!("Error cancelling partition reassignment{} for:", plural(reply.errors().count())),
        )?;
        script.print(format!(
            "Successfully cancelled partition reassignment{} for: {}",
            plural(active.len()),
            join(&active, ",")
        ));
    }
    script.write("None of the specified partition moves are active.");
    clear_throttles(args, script, target)
}

fn clear_throttles(args: &Args, script: &mut Script, target: &Assignment) -> Result<(), Stop> {
    if args.has("preserve-throttles") {
        return Ok(());
    }
    let ids: Vec<String> = brokers(script)?.iter().map(|broker| broker.node_id.to_string()).collect();
    let mut topics = Vec::from_iter(target.keys().map(|tp| tp.topic.clone()).collect_set());
    sort_like_hash_map(&mut topics, |topic| string_hash(topic));
    let levels = [
        ("broker", ConfigResource::BROKER, ids, &BROKER_THROTTLES[..]),
        ("topic", ConfigResource::TOPIC, topics, &TOPIC_THROTTLES),
    ];
    for (level, kind, names, configs) in levels {
        script.print(format!("Clearing {level}-level throttles on {level}{} {}", plural(names.len()), names.join(",")));
        let clear = |name| {
            calls::alter_configs(
                &ConfigResource::new(kind, name),
                configs.iter().map(|config| ((*config).to_owned(), None)),
            )
        };
        script.call_all(names.into_iter().map(clear))?;
    }
    Ok(())
}

fn check_outcomes(outcomes: &[Outcome], heading: &str) -> Result<(), Failure> {
    let errors = outcomes.iter().filter(|outcome| outcome.code != 0).map(|error| match error.partition {
        Some(number) => format!("\n{}-{number}: {}", error.name, error.text()),
        None => format!("\n{}", error.text()),
    });
    match errors.collect::<String>() {
        errors if errors.is_empty() => Ok(()),
        errors => Err(Failure { has_own_label: true, ..Failure::terse(format!("{heading}{errors}")) }),
    }
}

fn plural(count: usize) -> &'static str {
    if count == 1 { "" } else { "s" }
}
