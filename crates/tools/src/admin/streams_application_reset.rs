//! `kafka-streams-application-reset`

use shore_base::Collect;
use shore_base::java::string_hash;
use shore_client::calls;
use shore_wire::message;
use shore_wire::messages::LeaveGroupRequest;
use shore_wire::messages::leave_group_request::MemberIdentity;

use super::consumer_groups::{committed_offsets, describe_groups};
use super::reset_offsets::{SCENARIOS, plan_for};
use super::{Partitions, partitions};
use crate::failure::{ErrorStyle, Failure, Stop};
use crate::java::{join, partition_hash, sort_like_hash_map};
use crate::options::{Args, Run, Tool};
use crate::process::{Io, Started};
use crate::script::{Script, ScriptJob};

pub const TOOL: Tool = Tool {
    name: "streams-application-reset",
    about: "Makes a Kafka Streams application start over: resets its offsets and deletes its internal topics.",
    options: "
--application-id ID  Required: the application.id.
--input-topics LIST  Reset the offsets of these topics, by default to the earliest.
--internal-topics LIST  Delete only these of the internal topics.
--to-earliest  Reset to the start of each partition.
--to-latest  Reset to the end of each partition.
--to-offset OFFSET  Reset to this offset.
--to-datetime TIME  Reset to a time such as 2026-01-31T12:00:00.000.
--by-duration DURATION  Reset to a time before now, such as PT15M.
--shift-by N  Move the offsets forward or back.
--from-file FILE  Reset to the offsets in lines of topic,partition,offset.
--dry-run  Only print what would be done.
--force  Remove the members of the group first, such as those of crashed instances.",
    unsupported: &["intermediate-topics"],
    renamed: (
        &[("config-file", "command-config")],
        "Option --OLD has been deprecated and will be removed in a future version. Use --NEW instead.",
    ),
    errors: ErrorStyle::StreamsReset,
    run: Run::Job(start),
    ..Tool::DEFAULT
};

const INTERNAL_SUFFIXES: [&str; 4] =
    ["-changelog", "-repartition", "-subscription-registration-topic", "-subscription-response-topic"];

/// Unlike the other tools, this one has a default address.
fn start(args: &Args, io: &mut Io) -> Started {
    let mut args = args.clone();
    if !args.has("bootstrap-server") {
        args.given.push(("bootstrap-server", Some("localhost:9092".to_owned())));
    }
    ScriptJob::start(args, run, io)
}

fn run(args: &Args, script: &mut Script) -> Result<(), Stop> {
    let id = args.required("application-id")?;
    args.forbid(&SCENARIOS, &SCENARIOS)?;
    remove_members(args, script, id)?;
    let existing = partitions(script, None)?;
    if args.has("dry-run") {
        script.print("----Dry run displays the actions which will be performed when running Streams Reset Tool----");
    }
    let has_all_inputs = reset_inputs(args, script, id, &existing)?;
    delete_internal_topics(args, script, id, &existing)?;
    if has_all_inputs { Ok(()) } else { Err(Stop::Exit(1)) }
}

fn remove_members(args: &Args, script: &mut Script, id: &str) -> Result<(), Stop> {
    let members = script.try_call(calls::describe_group(id))?.message.groups.pop().unwrap_or_default().members;
    if members.is_empty() {
        return Ok(());
    }
    if !args.has("force") {
        let message = format!(
            "Consumer group '{id}' is still active and has following members: [{}]. Make sure to stop all running \
             application instances before running the reset tool. You can use option \
             '--force' to remove active members \
             from the group.",
            join(members.iter().map(|member| member.client_id.as_str()), ", ")
        );
        return Err(Failure::new("java.lang.IllegalStateException", message).into());
    }
    script.print(format!("Force deleting all active members in the group: {id}"));
    if !args.has("dry-run") {
        let members =
            members.into_iter().map(|member| message!(MemberIdentity { member_id: member.member_id })).collect();
        script.call(calls::to_coordinator(id, message!(LeaveGroupRequest { group_id: id.into(), members })))?;
    }
    Ok(())
}

/// Returns false if a topic is missing.
fn reset_inputs(args: &Args, script: &mut Script, id: &str, existing: &Partitions) -> Result<bool, Stop> {
    let inputs = list(args, "input-topics");
    if inputs.is_empty() {
        script.print("No input or intermediate topics specified. Skipping seek.");
        return Ok(true);
    }
    script.print(format!("Reset-offsets for input topics [{}]", inputs.join(", ")));
    let missing: Vec<_> = inputs.iter().filter(|topic| !existing.keys().any(|tp| tp.topic == **topic)).collect();
    if !missing.is_empty() {
        script.print(format!(
            "Following input topics are not found, skipping them\nTopic: {}",
            join(&missing, "\nTopic: ")
        ));
    }
    let mut chosen = existing.clone();
    chosen.retain(|tp, _| inputs.contains(&tp.topic.as_str()));
    if !chosen.is_empty() {
        script.print(format!("Following input topics offsets will be reset to (for consumer group {id})"));
        let scenario = SCENARIOS.into_iter().find(|scenario| args.has(scenario)).unwrap_or("to-earliest");
        let groups = describe_groups(script, &[id.to_owned()])?;
        let committed = committed_offsets(script, &groups)?.remove(0);
        let mut offsets = Vec::from_iter(plan_for(args, script, scenario, id, &committed, &chosen)?);
        sort_like_hash_map(&mut offsets, |(tp, _)| partition_hash(tp));
        for (tp, offset) in &offsets {
            script.print(format!("Topic: {} Partition: {} Offset: {offset}", tp.topic, tp.partition));
        }
        if !args.has("dry-run") {
            script.call(calls::commit_offsets(id, offsets))?;
        }
        script.print("Done.");
    }
    Ok(missing.is_empty())
}

fn delete_internal_topics(args: &Args, script: &mut Script, id: &str, existing: &Partitions) -> Result<(), Stop> {
    let mut inferred = Vec::from_iter(existing.keys().map(|tp| tp.topic.as_str()).collect_set());
    sort_like_hash_map(&mut inferred, |topic| string_hash(topic));
    inferred.retain(|topic| {
        topic.starts_with(&format!("{id}-")) && INTERNAL_SUFFIXES.iter().any(|suffix| topic.ends_with(suffix))
    });
    inferred.retain(|topic| !list(args, "input-topics").contains(topic));
    let specified = list(args, "internal-topics");
    if specified.iter().any(|topic| !inferred.contains(topic)) {
        let message = "Invalid topic specified in the --internal-topics option. Ensure that \
                       the topics specified are all \
            internal topics. Do a dry run without the --internal-topics option to see the list of all internal topics \
            that can be deleted.";
        return Err(Failure::illegal_argument(message).into());
    }
    let (kind, topics) = if specified.is_empty() { ("inferred", inferred) } else { ("specified", specified) };
    script.print(format!("Deleting {kind} internal topics [{}]", topics.join(", ")));
    if !args.has("dry-run") && !topics.is_empty() {
        script.call(calls::delete_topics(&topics.into_iter().map(str::to_owned).collect::<Vec<_>>()))?;
    }
    script.print("Done.");
    Ok(())
}

fn list<'a>(args: &'a Args, option: &str) -> Vec<&'a str> {
    args.values(option).flat_map(|value| value.split(',')).collect()
}
