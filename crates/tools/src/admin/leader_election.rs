//! `kafka-leader-election`

use serde::Deserialize;
use shore_client::{TopicPartition, calls};
use shore_wire::error::ErrorCode;

use super::parse_json;
use crate::failure::{Failure, Stop};
use crate::java::{join, partition_hash, sort_like_hash_map};
use crate::options::{Args, Run, Tool};
use crate::script::Script;

pub const TOOL: Tool = Tool {
    name: "leader-election",
    about: "Elects the leaders of partitions.",
    options: r#"
--election-type TYPE  Required: preferred moves the leadership to the first replica. unclean elects a replica outside the ISR if there is no leader, which can lose records.
--topic TOPIC  The topic.
--partition NUMBER  With --topic: the partition.
--all-topic-partitions  All partitions.
--path-to-json-file FILE  Several partitions: {"partitions": [{"topic": "orders", "partition": 0}]}."#,
    renamed: (
        &[("admin.config", "command-config")],
        "Option --OLD has been deprecated and will be removed in a future version. Use --NEW instead.",
    ),
    run: Run::Script(run),
    ..Tool::DEFAULT
};

#[derive(Deserialize)]
struct File {
    partitions: Vec<Entry>,
}

#[derive(Deserialize)]
struct Entry {
    topic: String,
    partition: i32,
}

fn run(args: &Args, script: &mut Script) -> Result<(), Stop> {
    let given = args.required("election-type")?;
    let kind = given.to_uppercase();
    if !["PREFERRED", "UNCLEAN"].contains(&kind.as_str()) {
        let message = format!("Cannot parse argument '{given}' of option election-type");
        let mut failure = Failure::new("joptsimple.OptionArgumentConversionException", message);
        failure.details = format!(
            "Caused by: joptsimple.ValueConversionException: Value [{given}] is not one of [[PREFERRED,UNCLEAN]]\n"
        );
        return Err(failure.into());
    }
    let scopes = ["topic", "all-topic-partitions", "path-to-json-file"];
    let no_scope = |_| {
        Failure::command_failed(format!("One and only one of the following options is required: {}", scopes.join(", ")))
    };
    let partitions = match args.one_of(&scopes, "").map_err(no_scope)? {
        "topic" => Some(vec![TopicPartition::new(args.required("topic")?, args.required_number("partition")?)]),
        "all-topic-partitions" => None,
        file => {
            let file: File = parse_json(&args.required_text_file(file)?)?;
            Some(file.partitions.into_iter().map(|entry| TopicPartition::new(entry.topic, entry.partition)).collect())
        }
    };
    let reply = script.try_call(calls::elect_leaders(partitions.as_deref(), kind == "UNCLEAN"))?;
    if let Some(error) = reply.errors().find(|error| error.partition.is_none()) {
        return Err(Failure::from(error).wrapped().into());
    }
    let results = reply
        .outcomes
        .iter()
        .filter_map(|outcome| Some((TopicPartition::new(&outcome.name, outcome.partition?), outcome)));
    let mut results: Vec<_> = results.collect();
    sort_like_hash_map(&mut results, |(tp, _)| partition_hash(tp));
    let not_needed = ErrorCode::ElectionNotNeeded.code();
    let texts = [
        (0, format!("Successfully completed leader election ({kind})")),
        (not_needed, "Valid replica already elected".to_owned()),
    ];
    for (code, text) in texts {
        let partitions = join(results.iter().filter(|(_, outcome)| outcome.code == code).map(|(tp, _)| tp), ", ");
        if !partitions.is_empty() {
            script.print(format!("{text} for partitions {partitions}"));
        }
    }
    results.retain(|(_, outcome)| ![0, not_needed].contains(&outcome.code));
    let mut failure = Failure::command_failed(format!("{} replica(s) could not be elected", results.len()));
    for (tp, outcome) in &results {
        let exception = Failure::from(*outcome).exception();
        script.print_labelled_error(&format!(
            "Error completing leader election ({kind}) for partition: {tp}: {exception}"
        ));
        failure.details += &format!("\tSuppressed: {exception}\n");
    }
    if results.is_empty() { Ok(()) } else { Err(failure.into()) }
}
