//! `kafka-share-groups`

use std::collections::{BTreeMap, BTreeSet};

use shore_base::{Collect, SmallSort};
use shore_client::{Call, Route, TopicPartition, calls};
use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use shore_wire::messages::delete_share_group_offsets_request::DeleteShareGroupOffsetsRequestTopic;
use shore_wire::messages::describe_share_group_offsets_response::DescribeShareGroupOffsetsResponsePartition;
use shore_wire::messages::list_groups_response::ListedGroup;
use shore_wire::messages::share_group_describe_response::{DescribedGroup, Member};
use shore_wire::messages::{AlterShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequest, FindCoordinatorRequest};

use super::consumer_groups::{chosen_groups, report_deletion};
use super::list_groups;
use super::reset_offsets::{plan, print_new_offsets};
use crate::failure::{ErrorStyle, Failure, Stop};
use crate::java::join;
use crate::options::{Args, Run, Tool};
use crate::script::Script;
use crate::table::{filtered_table, or_dash, row, table};

pub const TOOL: Tool = Tool {
    name: "share-groups",
    about: "Lists, describes and deletes share groups, and changes their start offsets.",
    options: "
--list  List the share groups.
--describe  Show the start offsets and the lag of a group.
--delete  Delete a group that has no members, with the states of its records.
--reset-offsets  Set the start offsets of a group that has no members.
--delete-offsets  Delete the state of a group for some topics.
--group GROUP  The group. Can be repeated with --describe and --delete.
--all-groups  All share groups.
--offsets  With --describe: show the partitions. This is the default.
--members  With --describe: show the members.
--state [STATES]  With --describe: show the state. With --list: show the states, or list only groups with these.
--verbose  With --describe: also show epochs.
--topic TOPIC  The topic whose offsets change, or some of its partitions, as in orders:0,1. Can be repeated.
--all-topics  All topics for which the group has offsets.
--to-earliest  Reset to the first offset.
--to-latest  Reset to the end of the log.
--to-datetime TIME  Reset to the first record since a time, such as 2026-01-31T12:00:00.000.
--dry-run  With --reset-offsets: only show the new offsets.
--execute  Store the new offsets.
--timeout MILLIS  How long to wait for a response.",
    errors: ErrorStyle::Groups("share"),
    run: Run::Script(run),
    ..Tool::DEFAULT
};

const SCENARIOS: [&str; 3] = ["to-datetime", "to-earliest", "to-latest"];
const STATES: [&str; 3] = ["Stable", "Dead", "Empty"];

fn run(args: &Args, script: &mut Script) -> Result<(), Stop> {
    let actions = ["list", "describe", "delete", "reset-offsets", "delete-offsets"];
    let error = format!("Command must include exactly one action: --{}.", actions.join(", --"));
    let action = args.one_of(&actions, &error)?;
    args.forbid(&["group", "all-groups", "members", "offsets"], &["list"])?;
    args.forbid(&["topic", "all-topics"], &["list", "describe", "delete"])?;
    args.forbid(&["all-groups"], &["reset-offsets", "delete-offsets"])?;
    args.forbid(&["dry-run"], &["delete", "delete-offsets"])?;
    args.forbid(&SCENARIOS, &["delete", "delete-offsets"])?;
    match action {
        "list" => list(args, script),
        "describe" => describe(args, script),
        "delete" => delete(args, script),
        "reset-offsets" => reset_offsets(args, script),
        _ => delete_offsets(args, script),
    }
}

fn is_share_group(group: &ListedGroup) -> bool {
    group.group_type.eq_ignore_ascii_case("share")
}

fn list(args: &Args, script: &mut Script) -> Result<(), Stop> {
    let contains = |states: &[&str], state: &str| states.iter().any(|known| known.eq_ignore_ascii_case(state));
    let states: Vec<&str> =
        args.value("state")?.map_or(STATES.to_vec(), |list| list.split(',').map(str::trim).collect());
    if !states.iter().all(|state| contains(&STATES, state)) {
        let given = states.join(",");
        return Err(Stop::Usage(format!("Invalid state list '{given}'. Valid states are: {}", STATES.join(", "))));
    }
    let mut groups = list_groups(script)?;
    groups.retain(|group| is_share_group(group) && contains(&states, &group.group_state));
    if args.has("state") {
        let rows: Vec<_> = groups.iter().map(|group| row![group.group_id, group.group_state]).collect();
        script.write(&table(&[("GROUP", 15), ("STATE", 0)], &rows, 0, " "));
    } else {
        for group in &groups {
            script.print(&*group.group_id);
        }
    }
    Ok(())
}

fn describe(args: &Args, script: &mut Script) -> Result<(), Stop> {
    args.forbid(&["offsets", "members"], &["members", "state"])?;
    let ids = chosen_groups(args, script, "describe", is_share_group)?;
    let responses = script.call_all(ids.iter().map(|id| calls::describe_share_group(id)))?;
    let is_verbose = args.has("verbose");
    for group in responses.into_iter().flat_map(|response| response.groups) {
        let id = group.group_id.as_str();
        if group.members.is_empty() && (args.has("members") || args.has("state")) {
            script.print_error(format!("\nShare group '{id}' has no active members."));
        }
        let table = if args.has("state") {
            state_table(script, &group, is_verbose)?
        } else if !args.has("members") {
            offset_table(script, id, is_verbose)?
        } else if group.members.is_empty() {
            continue;
        } else {
            member_table(&group, is_verbose)
        };
        script.write(&format!("\n{table}"));
    }
    Ok(())
}

fn start_offsets(
    script: &mut Script,
    group: &str,
) -> Result<BTreeMap<TopicPartition, DescribeShareGroupOffsetsResponsePartition>, Stop> {
    let response = script.call(calls::describe_share_offsets(group))?;
    let mut offsets = BTreeMap::new();
    for topic in response.groups.into_iter().flat_map(|group| group.topics) {
        for partition in topic.partitions {
            offsets.insert(TopicPartition::new(&*topic.topic_name, partition.partition_index), partition);
        }
    }
    Ok(offsets)
}

fn offset_table(script: &mut Script, group: &str, is_verbose: bool) -> Result<String, Stop> {
    let offsets = start_offsets(script, group)?;
    if offsets.is_empty() {
        return Ok(format!("Share group '{group}' has no offset information.\n"));
    }
    let rows = offsets.iter().map(|(tp, state)| {
        let is_known = state.error_code == 0 && state.start_offset >= 0;
        let cell = |number: i64| or_dash((is_known && number >= 0).then_some(number));
        row![group, tp.topic, tp.partition, cell(state.leader_epoch.into()), cell(state.start_offset), cell(state.lag)]
    });
    let columns =
        [("GROUP", 15), ("TOPIC", 15), ("PARTITION", 10), ("LEADER-EPOCH", 13), ("START-OFFSET", 13), ("LAG", 0)];
    Ok(filtered_table(&columns, &[true, true, true, is_verbose, true, true], rows.collect()))
}

fn state_table(script: &mut Script, group: &DescribedGroup, is_verbose: bool) -> Result<String, Stop> {
    let found =
        script.call(Call::new(Route::AnyBroker, message!(FindCoordinatorRequest { key: group.group_id.clone() })))?;
    let coordinator = format!("{}:{}  ({})", found.host, found.port, found.node_id);
    let columns = [
        ("GROUP", 15),
        ("COORDINATOR (ID)", 25),
        ("STATE", 15),
        ("GROUP-EPOCH", 12),
        ("ASSIGNMENT-EPOCH", 17),
        ("#MEMBERS", 0),
    ];
    let row = row![
        group.group_id,
        coordinator,
        group.group_state,
        group.group_epoch,
        group.assignment_epoch,
        group.members.len()
    ];
    Ok(filtered_table(&columns, &[true, true, true, is_verbose, is_verbose, true], vec![row]))
}

fn member_table(group: &DescribedGroup, is_verbose: bool) -> String {
    let row = |member: &Member| {
        let topics = &member.assignment.topic_partitions;
        let count: usize = topics.iter().map(|topic| topic.partitions.len()).sum();
        let texts = topics
            .iter()
            .map(|topic| format!("{}:{}", topic.topic_name, join(topic.partitions.iter().collect_set(), ",")));
        let assignment = join(texts.collect_set(), ";");
        row![
            group.group_id,
            member.member_id,
            member.client_host,
            member.client_id,
            count,
            member.member_epoch,
            assignment
        ]
    };
    let mut rows: Vec<_> = group.members.iter().map(row).collect();
    rows.small_sort();
    let columns = [
        ("GROUP", 15),
        ("CONSUMER-ID", 15),
        ("HOST", 15),
        ("CLIENT-ID", 15),
        ("#PARTITIONS", 12),
        ("MEMBER-EPOCH", 13),
        ("ASSIGNMENT", 0),
    ];
    filtered_table(&columns, &[true, true, true, true, true, is_verbose, true], rows)
}

fn delete(args: &Args, script: &mut Script) -> Result<(), Stop> {
    let listed = list_groups(script)?;
    let mut results = Vec::new();
    for id in chosen_groups(args, script, "delete", is_share_group)? {
        let failure = match listed.iter().find(|group| group.group_id.as_str() == id && is_share_group(group)) {
            None => Some(Failure::illegal_argument(format!("Group '{id}' is not a share group."))),
            Some(group) if group.group_state.as_str() == "Empty" => {
                script.try_call(calls::delete_group(&id))?.failure()
            }
            Some(_) => Some(Failure::of_code(ErrorCode::NonEmptyGroup, format!("Share group '{id}' is not EMPTY."))),
        };
        results.push((id, failure));
    }
    report_deletion(script, "share", results);
    Ok(())
}

fn reset_offsets(args: &Args, script: &mut Script) -> Result<(), Stop> {
    let one_of = |options: &[&'static str]| {
        args.one_of(options, &format!("Option [reset-offsets] takes one of these options: [{}]", options.join("], [")))
    };
    args.one_of(&["execute", "dry-run"], "Option [reset-offsets] takes the option: [execute] or [dry-run]")?;
    let group = args.required("group")?;
    one_of(&["all-topics", "topic"])?;
    let scenario = one_of(&SCENARIOS)?;
    let described = script.try_call(calls::describe_share_group(group))?.message.groups;
    if described.iter().any(|group| !group.members.is_empty()) {
        script.print_error(format!("Share group '{group}' is not empty."));
        return Err(Stop::Exit(1));
    }
    let known = if args.has("all-topics") { start_offsets(script, group)? } else { BTreeMap::new() };
    let known = known.into_iter().map(|(tp, state)| (tp, (state.start_offset, state.leader_epoch))).collect_map();
    let offsets = plan(args, script, scenario, group, &known)?;
    let rows: Vec<_> = offsets.iter().map(|(tp, offset)| row![group, tp.topic, tp.partition, offset]).collect();
    if args.has("execute") {
        let partition = |partition_index, start_offset| {
            message!(AlterShareGroupOffsetsRequestPartition { partition_index, start_offset })
        };
        let topic = |(topic_name, partitions)| message!(AlterShareGroupOffsetsRequestTopic { topic_name, partitions });
        let partitions = join(offsets.keys(), ", ");
        let topics = calls::by_topic(offsets, partition).map(topic).collect();
        let request = message!(AlterShareGroupOffsetsRequest { group_id: group.into(), topics });
        if let Some(failure) = script.try_call(calls::to_coordinator(group, request))?.failure() {
            let message = format!("Failed altering group offsets for the following partitions: [{partitions}]");
            return Err(Failure { message, hint: Some(failure.message.clone()), ..failure }.into());
        }
    }
    print_new_offsets(script, &rows);
    Ok(())
}

fn delete_offsets(args: &Args, script: &mut Script) -> Result<(), Stop> {
    if !args.has("group") || !args.has("topic") {
        return Err(Stop::Usage("Option [delete-offsets] takes the following options: [group], [topic]".to_owned()));
    }
    let group = args.required("group")?;
    let names: BTreeSet<&str> = args.values("topic").collect_set();
    let topics = names.iter().map(|name| message!(DeleteShareGroupOffsetsRequestTopic { topic_name: (*name).into() }));
    let request = message!(DeleteShareGroupOffsetsRequest { group_id: group.into(), topics: topics.collect() });
    let reply = script.try_call(calls::to_coordinator(group, request))?;
    if let Some(error) = reply.errors().find(|error| error.name.is_empty()) {
        script.print_group_error(error.text());
    }
    let status = |topic: &str| {
        let error = reply.errors().find(|error| error.name.is_empty() || error.name == topic);
        error.map_or("Successful".to_owned(), |error| format!("Error: {}", error.text()))
    };
    let rows: Vec<_> = names.iter().map(|topic| row![topic, status(topic)]).collect();
    script.write(&format!("\n{}", table(&[("TOPIC", 15), ("STATUS", 0)], &rows, 0, " ")));
    Ok(())
}
