//! `kafka-consumer-groups`. Resetting and deleting offsets is in `reset_offsets`.

use std::collections::BTreeMap;

use shore_base::Collect;
use shore_client::consumer::protocol::decode_assignment;
use shore_client::{Call, Route, TopicPartition, calls};
use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::FindCoordinatorRequest;
use shore_wire::messages::consumer_group_describe_response::Assignment;
use shore_wire::messages::list_groups_response::ListedGroup;

use super::reset_offsets::{SCENARIOS, delete_offsets, reset_offsets};
use super::{is_consumer_group, list_groups, list_offsets, partitions};
use crate::failure::{ErrorStyle, Failure, Stop};
use crate::java::join;
use crate::options::{Args, Run, Tool};
use crate::script::Script;
use crate::table::{filtered_table, or_dash, row};

pub const TOOL: Tool = Tool {
    name: "consumer-groups",
    about: "Lists, describes and deletes consumer groups, and changes their offsets.",
    options: "
--list  List the consumer groups.
--describe  Show the offsets and the lag of a group.
--delete  Delete a group and its committed offsets.
--reset-offsets  Set the offsets of a group that has no members.
--delete-offsets  Delete the offsets of a group for one topic.
--validate-regex REGEX  Check a regular expression for a subscription.
--group GROUP  The group. Can be repeated.
--all-groups  All consumer groups.
--offsets  With --describe: show the partitions. This is the default.
--members  With --describe: show the members.
--state [STATES]  With --describe: show the state. With --list: show the states, or list only groups with these.
--type [TYPES]  With --list: show the types, or list only groups with these.
--verbose  With --describe: also show epochs and assignments.
--topic TOPIC  The topic whose offsets change, or some of its partitions, as in orders:0,1. Can be repeated.
--all-topics  All topics for which the group has offsets.
--to-earliest  Reset to the first offset.
--to-latest  Reset to the end of the log.
--to-current  Reset to the committed offset.
--to-offset OFFSET  Reset to this offset.
--shift-by COUNT  Move the offsets by this number, which can be negative.
--to-datetime TIME  Reset to the first record since a time, such as 2026-01-31T12:00:00.000.
--by-duration DURATION  Reset to the first record within a duration, such as PT15M.
--from-file FILE  Reset to the offsets in a CSV file that --export has printed.
--dry-run  With --reset-offsets: only show the new offsets. This is the default.
--execute  Commit the new offsets.
--export  Print the new offsets as CSV.
--timeout MILLIS  How long to wait for a response.",
    errors: ErrorStyle::Groups("consumer"),
    run: Run::Script(run),
    ..Tool::DEFAULT
};

/// A group of the classic or of the consumer protocol.
pub(super) struct Group {
    pub id: String,
    pub state: String,
    assignor: String,
    /// The group epoch and the epoch of the target assignment. Only the consumer protocol has them.
    epochs: Option<(i32, i32)>,
    members: Vec<Member>,
}

#[derive(Default)]
struct Member {
    id: String,
    instance_id: Option<String>,
    host: String,
    client_id: String,
    /// Whether a member of a group of the consumer protocol uses that protocol itself.
    is_upgraded: Option<bool>,
    epoch: Option<i32>,
    assigned: Vec<TopicPartition>,
    target: Vec<TopicPartition>,
}

/// Committed offsets with their leader epochs.
pub(super) type Committed = BTreeMap<TopicPartition, (i64, i32)>;

fn run(args: &Args, script: &mut Script) -> Result<(), Stop> {
    let actions = ["list", "describe", "delete", "reset-offsets", "delete-offsets", "validate-regex"];
    let action =
        args.one_of(&actions, &format!("Command must include exactly one action: --{}", actions.join(", --")))?;
    args.forbid(&["group", "all-groups", "members", "offsets"], &["list"])?;
    args.forbid(&["topic", "all-topics"], &["list", "describe", "delete"])?;
    // Kafka's tool ignores these options, and deletes what the user only wanted to see or to reset.
    args.forbid(&["dry-run", "export"], &["delete", "delete-offsets"])?;
    args.forbid(&SCENARIOS, &["delete", "delete-offsets"])?;
    match action {
        "list" => list(args, script),
        "describe" => describe(args, script),
        "delete" => delete(args, script),
        "reset-offsets" => reset_offsets(args, script),
        "delete-offsets" => delete_offsets(args, script),
        _ => {
            let pattern = args.required("validate-regex")?;
            script.print(match regex_lite::Regex::new(pattern) {
                Ok(_) => format!("The regular expression `{pattern}` is valid."),
                Err(error) => format!("The regular expression `{pattern}` is invalid: {error}."),
            });
            Ok(())
        }
    }
}

fn list(args: &Args, script: &mut Script) -> Result<(), Stop> {
    let states = args.value("state")?;
    let types = args.value("type")?;
    let allows = |list: Option<&str>, value: &str| {
        list.is_none_or(|list| list.split(',').any(|item| item.trim().eq_ignore_ascii_case(value)))
    };
    let mut groups = list_groups(script)?;
    groups.retain(|group| {
        is_consumer_group(group) && allows(states, &group.group_state) && allows(types, &group.group_type)
    });
    if !args.has("state") && !args.has("type") {
        for group in &groups {
            script.print(&*group.group_id);
        }
        return Ok(());
    }
    let rows = groups.iter().map(|group| row![group.group_id, super::groups::type_name(group), group.group_state]);
    let shown = [true, args.has("type"), args.has("state")];
    script.write(&filtered_table(&[("GROUP", 25), ("TYPE", 20), ("STATE", 0)], &shown, rows.collect()));
    Ok(())
}

/// The groups that the command line names.
pub(super) fn chosen_groups(
    args: &Args,
    script: &mut Script,
    action: &str,
    has_type: fn(&ListedGroup) -> bool,
) -> Result<Vec<String>, Stop> {
    let error = format!("Option [{action}] takes one of these options: [all-groups], [group]");
    if args.one_of(&["all-groups", "group"], &error)? == "group" {
        let unique: std::collections::BTreeSet<&str> = args.values("group").collect_set();
        return Ok(unique.into_iter().map(str::to_owned).collect());
    }
    Ok(list_groups(script)?.into_iter().filter(has_type).map(|group| group.group_id.into_string()).collect())
}

fn delete(args: &Args, script: &mut Script) -> Result<(), Stop> {
    let groups = chosen_groups(args, script, "delete", is_consumer_group)?;
    let replies = script.try_call_all(groups.iter().map(|group| calls::delete_group(group)))?;
    report_deletion(script, "consumer", groups.into_iter().zip(replies.iter().map(|reply| reply.failure())).collect());
    Ok(())
}

pub(super) fn report_deletion(script: &mut Script, kind: &str, results: Vec<(String, Option<Failure>)>) {
    let (deleted, failed): (Vec<_>, Vec<_>) = results.into_iter().partition(|(_, failure)| failure.is_none());
    let deleted = join(deleted.iter().map(|(group, _)| format!("'{group}'")), ", ");
    if failed.is_empty() {
        script.print(format!("Deletion of requested {kind} groups ({deleted}) was successful."));
        return;
    }
    script.print_group_error(&format!("Deletion of some {kind} groups failed:"));
    for (group, failure) in failed {
        let exception = failure.unwrap_or_default().exception();
        script.print(format!("* Group '{group}' could not be deleted due to: {exception}"));
    }
    if !deleted.is_empty() {
        script.print(format!("\nThese {kind} groups were deleted successfully: {deleted}"));
    }
}

fn describe(args: &Args, script: &mut Script) -> Result<(), Stop> {
    args.forbid(&["offsets", "members"], &["members", "state"])?;
    let ids = chosen_groups(args, script, "describe", is_consumer_group)?;
    let groups = describe_groups(script, &ids)?;
    if let Some(missing) = groups.iter().find(|group| group.state == DEAD) {
        return Err(Failure::of_code(ErrorCode::GroupIdNotFound, format!("Group {} not found.", missing.id))
            .wrapped()
            .into());
    }
    let is_verbose = args.has("verbose");
    let tables = if args.has("members") {
        groups.iter().map(|group| member_table(group, is_verbose)).collect()
    } else if args.has("state") {
        state_tables(script, &groups, is_verbose)?
    } else {
        offset_tables(script, &groups, is_verbose)?
    };
    for (group, table) in groups.iter().zip(tables) {
        match group.state.as_str() {
            "Empty" => script.print_error(format!("\nConsumer group '{}' has no active members.", group.id)),
            "Stable" => {}
            _ => script.print_error(format!("\nWarning: Consumer group '{}' is rebalancing.", group.id)),
        }
        if !table.is_empty() {
            script.write(&format!("\n{table}"));
        }
    }
    Ok(())
}

/// The state of a group that does not exist.
pub(super) const DEAD: &str = "Dead";

pub(super) fn describe_groups(script: &mut Script, ids: &[String]) -> Result<Vec<Group>, Stop> {
    let mut groups = Vec::new();
    for (id, mut reply) in ids.iter().zip(script.try_call_all(ids.iter().map(|id| calls::describe_group(id)))?) {
        let failure = reply.failure();
        if let Some(failure) = failure.clone().filter(|failure| failure.code != Some(ErrorCode::GroupIdNotFound)) {
            return Err(failure.wrapped().into());
        }
        let group = reply.message.groups.pop().unwrap_or_default();
        let members = group.members.into_iter().map(|member| Member {
            id: member.member_id.into_string(),
            instance_id: member.group_instance_id.map(|id| id.into_string()),
            host: member.client_host.into_string(),
            client_id: member.client_id.into_string(),
            assigned: decode_assignment(&member.member_assignment).unwrap_or_default(),
            ..Member::default()
        });
        let state = failure.map_or(group.group_state.into_string(), |_| DEAD.to_owned());
        groups.push(Group {
            id: id.clone(),
            state,
            assignor: group.protocol_data.into_string(),
            epochs: None,
            members: members.collect(),
        });
    }
    // DescribeGroups does not know the groups of the consumer protocol.
    for group in groups.iter_mut().filter(|group| group.state == DEAD) {
        let described = match script.call(calls::describe_consumer_group(&group.id)) {
            Err(Stop::Failed(_)) => continue,
            response => response?.groups.pop().unwrap_or_default(),
        };
        let partitions = |assignment: Assignment| {
            let topics = assignment.topic_partitions.into_iter();
            topics
                .flat_map(|topic| {
                    topic.partitions.into_iter().map(move |number| TopicPartition::new(&*topic.topic_name, number))
                })
                .collect()
        };
        let members = described.members.into_iter().map(|member| Member {
            id: member.member_id.into_string(),
            instance_id: member.instance_id.map(|id| id.into_string()),
            host: member.client_host.into_string(),
            client_id: member.client_id.into_string(),
            epoch: Some(member.member_epoch),
            is_upgraded: (member.member_type >= 0).then_some(member.member_type == 1),
            assigned: partitions(member.assignment),
            target: partitions(member.target_assignment),
        });
        group.members = members.collect();
        group.state = described.group_state.into_string();
        group.assignor = described.assignor_name.into_string();
        group.epochs = Some((described.group_epoch, described.assignment_epoch));
    }
    Ok(groups)
}

pub(super) fn committed_offsets(script: &mut Script, groups: &[Group]) -> Result<Vec<Committed>, Stop> {
    let responses = script.call_all(groups.iter().map(|group| calls::fetch_offsets(&group.id, None)))?;
    let offsets = responses.iter().map(|response| {
        let partitions =
            response.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |partition| (topic, partition)));
        let committed =
            partitions.filter(|(_, partition)| partition.committed_offset >= 0).map(|(topic, partition)| {
                (
                    TopicPartition::new(&*topic.name, partition.partition_index),
                    (partition.committed_offset, partition.committed_leader_epoch),
                )
            });
        committed.collect_map()
    });
    Ok(offsets.collect())
}

fn offset_tables(script: &mut Script, groups: &[Group], is_verbose: bool) -> Result<Vec<String>, Stop> {
    let committed = committed_offsets(script, groups)?;
    let assigned = groups.iter().flat_map(|group| &group.members).flat_map(|member| &member.assigned);
    let topics = committed.iter().flat_map(Committed::keys).chain(assigned).map(|tp| tp.topic.clone());
    let topics: Vec<String> = topics.collect_set().into_iter().collect();
    let partitions = partitions(script, Some(&topics))?;
    let ends = list_offsets(script, &partitions, calls::LATEST)?;
    let table = |(group, committed): (&Group, &Committed)| {
        let mut owners: BTreeMap<&TopicPartition, Option<&Member>> =
            committed.keys().map(|tp| (tp, None)).collect_map();
        owners.extend(group.members.iter().flat_map(|member| member.assigned.iter().map(move |tp| (tp, Some(member)))));
        let rows = owners.into_iter().map(|(tp, owner)| {
            let (offset, epoch) = committed.get(tp).copied().unzip();
            let end = ends.get(tp);
            let epoch = epoch.filter(|epoch| *epoch >= 0);
            let lag = end.zip(offset).map(|(end, offset)| end - offset);
            let mut row =
                row![group.id, tp.topic, tp.partition, or_dash(epoch), or_dash(offset), or_dash(end), or_dash(lag)];
            let member = owner.map(|member| [&member.id, &member.host, &member.client_id]);
            row.extend((0..3).map(|index| or_dash(member.map(|fields| fields[index]))));
            row
        });
        let rows: Vec<_> = rows.collect();
        let headings = [
            "GROUP",
            "TOPIC",
            "PARTITION",
            "LEADER-EPOCH",
            "CURRENT-OFFSET",
            "LOG-END-OFFSET",
            "LAG",
            "CONSUMER-ID",
            "HOST",
            "CLIENT-ID",
        ];
        let columns = headings.map(|heading| (heading, if heading == "PARTITION" { 10 } else { 15 }));
        let shown = headings.map(|heading| is_verbose || heading != "LEADER-EPOCH");
        if rows.is_empty() { String::new() } else { filtered_table(&columns, &shown, rows) }
    };
    Ok(groups.iter().zip(&committed).map(table).collect())
}

fn member_table(group: &Group, is_verbose: bool) -> String {
    let assignment = |partitions: &[TopicPartition]| {
        let topics = calls::by_topic(partitions.iter().map(|tp| (tp.clone(), ())), |number, ()| number);
        or_dash(
            Some(join(topics.map(|(topic, numbers)| format!("{topic}:{}", join(numbers, ","))), ";"))
                .filter(|text| !text.is_empty()),
        )
    };
    let rows = group.members.iter().map(|member| {
        let mut row = row![
            group.id,
            member.id,
            or_dash(member.instance_id.as_ref()),
            member.host,
            member.client_id,
            member.assigned.len()
        ];
        row.extend([
            or_dash(member.epoch),
            assignment(&member.assigned),
            or_dash(group.epochs.unzip().1),
            assignment(&member.target),
            or_dash(member.is_upgraded),
        ]);
        row
    });
    let columns = [
        ("GROUP", 15),
        ("CONSUMER-ID", 15),
        ("GROUP-INSTANCE-ID", 17),
        ("HOST", 15),
        ("CLIENT-ID", 15),
        ("#PARTITIONS", 15),
        ("CURRENT-EPOCH", 15),
        ("CURRENT-ASSIGNMENT", 20),
        ("TARGET-EPOCH", 15),
        ("TARGET-ASSIGNMENT", 20),
        ("UPGRADED", 0),
    ];
    let is_migrating = group.members.windows(2).any(|pair| pair[0].is_upgraded != pair[1].is_upgraded);
    let has_instances = group.members.iter().any(|member| member.instance_id.is_some());
    filtered_table(
        &columns,
        &[&[true, true, has_instances, true, true, true][..], &[is_verbose; 4], &[is_verbose && is_migrating]].concat(),
        rows.collect(),
    )
}

fn state_tables(script: &mut Script, groups: &[Group], is_verbose: bool) -> Result<Vec<String>, Stop> {
    let find =
        |group: &Group| Call::new(Route::AnyBroker, message!(FindCoordinatorRequest { key: group.id.as_str().into() }));
    let columns = [
        ("GROUP", 15),
        ("COORDINATOR (ID)", 25),
        ("ASSIGNMENT-STRATEGY", 20),
        ("STATE", 20),
        ("GROUP-EPOCH", 15),
        ("TARGET-ASSIGNMENT-EPOCH", 25),
        ("#MEMBERS", 0),
    ];
    let tables = groups.iter().zip(script.call_all(groups.iter().map(find))?).map(|(group, found)| {
        let coordinator = format!("{}:{}  ({})", found.host, found.port, found.node_id);
        let assignor = Some(&group.assignor).filter(|name| !name.is_empty());
        let (epoch, target_epoch) = group.epochs.unzip();
        let row = row![
            group.id,
            coordinator,
            or_dash(assignor),
            group.state,
            or_dash(epoch),
            or_dash(target_epoch),
            group.members.len()
        ];
        filtered_table(&columns, &[true, true, true, true, is_verbose, is_verbose, true], vec![row])
    });
    Ok(tables.collect())
}
