//! `kafka-consumer-groups --reset-offsets` and `--delete-offsets`

use std::collections::{BTreeMap, BTreeSet};

use shore_base::Collect;
use shore_base::java::string_hash;
use shore_client::{TopicPartition, calls};
use shore_wire::error::ErrorCode;

use super::consumer_groups::{Committed, DEAD, chosen_groups, committed_offsets, describe_groups};
use super::{Partitions, is_consumer_group, list_offsets, partitions, unknown_topic};
use crate::failure::{Failure, Stop};
use crate::java::{join, parse_duration, parse_time, sort_like_hash_map};
use crate::options::{Args, parse_number};
use crate::script::Script;
use crate::table::{row, table};

pub(super) const SCENARIOS: [&str; 8] =
    ["to-datetime", "from-file", "shift-by", "to-offset", "to-earliest", "to-current", "to-latest", "by-duration"];

pub(super) fn reset_offsets(args: &Args, script: &mut Script) -> Result<(), Stop> {
    args.forbid(&SCENARIOS, &SCENARIOS)?;
    args.forbid(&["execute"], &["dry-run"])?;
    if !["topic", "all-topics", "from-file"].iter().any(|scope| args.has(scope)) {
        return Err(Stop::Usage("One of the reset scopes should be defined: --all-topics, --topic.".to_owned()));
    }
    let error =
        format!("Option '[reset-offsets]' requires one of the following scenarios: [[{}]]", SCENARIOS.join("], ["));
    let scenario = args.one_of(&SCENARIOS, &error)?;
    if !args.has("execute") && !args.has("dry-run") {
        script.print_error(
            "WARN: No action will be performed as the --execute option is missing. In version 5.0, this command will \
             require either --dry-run or --execute to be specified. You should add the --dry-run option explicitly if \
             you are scripting this command and want to keep the current default behavior without prompting.",
        );
    }
    let mut ids = chosen_groups(args, script, "reset-offsets", is_consumer_group)?;
    sort_like_hash_map(&mut ids, |id| string_hash(id));
    let groups = describe_groups(script, &ids)?;
    let mut rows = Vec::new();
    for (group, committed) in groups.iter().zip(committed_offsets(script, &groups)?) {
        if !["Empty", DEAD].contains(&group.state.as_str()) {
            let id = &group.id;
            let state = &group.state;
            script.print_group_error(&format!(
                "Assignments can only be reset if the group '{id}' is inactive, but the current state is {state}."
            ));
            continue;
        }
        let offsets = plan(args, script, scenario, &group.id, &committed)?;
        rows.extend(offsets.iter().map(|(tp, offset)| row![group.id, tp.topic, tp.partition, offset]));
        if args.has("execute") {
            script.call(calls::commit_offsets(&group.id, offsets))?;
        }
    }
    if args.has("export") {
        let first_column = usize::from(args.values("group").count() == 1);
        script.print(rows.iter().map(|row| row[first_column..].join(",") + "\n").collect::<String>());
    } else {
        print_new_offsets(script, &rows);
    }
    Ok(())
}

pub(super) fn print_new_offsets(script: &mut Script, rows: &[Vec<String>]) {
    let columns = [("GROUP", 15), ("TOPIC", 15), ("PARTITION", 10), ("NEW-OFFSET", 0)];
    script.write(&format!("\n{}", table(&columns, rows, 0, " ")));
}

/// The new offsets of a group, within the range of each log.
pub(super) fn plan(
    args: &Args,
    script: &mut Script,
    scenario: &str,
    group: &str,
    committed: &Committed,
) -> Result<BTreeMap<TopicPartition, i64>, Stop> {
    let chosen = match scenario {
        "from-file" => existing(script, offsets_in_file(args, group)?.into_keys().collect_set())?,
        _ if args.has("all-topics") => existing(script, committed.keys().cloned().collect_set())?,
        _ => {
            let (named, missing) = named_partitions(args, script)?;
            if !missing.is_empty() {
                return Err(unknown_topic(ErrorCode::UnknownTopicOrPartition.message()).into());
            }
            existing(script, named)?
        }
    };
    plan_for(args, script, scenario, group, committed, &chosen)
}

pub(super) fn plan_for(
    args: &Args,
    script: &mut Script,
    scenario: &str,
    group: &str,
    committed: &Committed,
    chosen: &Partitions,
) -> Result<BTreeMap<TopicPartition, i64>, Stop> {
    let from_file = offsets_in_file(args, group)?;
    if let Some((tp, _)) = chosen.iter().find(|(_, partition)| partition.leader_id < 0) {
        return Err(
            Failure::of_code(ErrorCode::LeaderNotAvailable, format!("The partitions \"{tp}\" have no leader")).into()
        );
    }
    let timestamp = match scenario {
        "to-datetime" => Some(read_time(args.required(scenario)?)?),
        "by-duration" => {
            let invalid =
                || Failure::new("java.time.format.DateTimeParseException", "Text cannot be parsed to a Duration");
            Some(
                script.wall_millis
                    - parse_duration(args.required(scenario)?)
                        .ok_or_else(|| invalid().with_hint("Write 15 minutes as PT15M."))?,
            )
        }
        _ => None,
    };
    let starts = list_offsets(script, chosen, calls::EARLIEST)?;
    let ends = list_offsets(script, chosen, calls::LATEST)?;
    let by_time =
        timestamp.map(|timestamp| list_offsets(script, chosen, timestamp.max(0))).transpose()?.unwrap_or_default();
    let offset = |(tp, end): (TopicPartition, i64)| {
        let start = starts.get(&tp).copied().unwrap_or(0);
        let current = committed.get(&tp).map(|(offset, _)| *offset);
        let wanted = match scenario {
            "to-earliest" => start,
            "to-latest" => end,
            "to-current" => current.unwrap_or(end),
            "to-offset" => args.required_number(scenario)?,
            "from-file" => from_file.get(&tp).copied().unwrap_or(end),
            "shift-by" => {
                let missing = || {
                    Failure::illegal_argument(format!(
                        "Cannot shift offset for partition {tp} since there is no current committed offset"
                    ))
                };
                current.ok_or_else(missing)?.saturating_add(args.required_number(scenario)?)
            }
            _ => by_time.get(&tp).copied().filter(|offset| *offset >= 0).unwrap_or(end),
        };
        Ok((tp, wanted.min(end).max(start)))
    };
    ends.into_iter().map(offset).collect()
}

fn read_time(text: &str) -> Result<i64, Failure> {
    parse_time(text).ok_or_else(|| {
        let reason = if text.contains('T') { "It is not" } else { "It does not contain a 'T' according to" };
        let cause = format!("java.text.ParseException: Error parsing timestamp. {reason} ISO8601 format");
        let mut failure = Failure::new("java.lang.RuntimeException", &cause);
        failure.details = format!("Caused by: {cause}\n");
        failure.with_hint("Write a time as 2026-01-31T12:00:00.000.")
    })
}

/// Lines are `topic,partition,offset`, with or without a group in front.
fn offsets_in_file(args: &Args, group: &str) -> Result<BTreeMap<TopicPartition, i64>, Stop> {
    let text = args.text_file("from-file")?.unwrap_or_default();
    let mut offsets = BTreeMap::new();
    for line in text.lines().filter(|line| !line.trim().is_empty()) {
        let fields: Vec<&str> = line.split(',').map(|field| field.trim().trim_matches('"')).collect();
        let ([topic, partition, offset] | [_, topic, partition, offset]) = fields[..] else {
            return Err(Failure::illegal_argument(format!("The line '{line}' is not topic,partition,offset")).into());
        };
        if fields.len() == 3 || fields[0] == group {
            offsets.insert(
                TopicPartition::new(topic, parse_number("from-file", partition)?),
                parse_number("from-file", offset)?,
            );
        }
    }
    Ok(offsets)
}

/// The partitions of `--topic`, and the topics without partition numbers that do not exist.
fn named_partitions<'a>(args: &'a Args, script: &mut Script) -> Result<(BTreeSet<TopicPartition>, Vec<&'a str>), Stop> {
    let (partial, whole): (Vec<&str>, Vec<&str>) = args.values("topic").partition(|text| text.contains(':'));
    let names: Vec<String> = whole.iter().map(|name| (*name).to_owned()).collect();
    let mut named: BTreeSet<TopicPartition> = partitions(script, Some(&names))?.into_keys().collect_set();
    let missing = whole.into_iter().filter(|name| !named.iter().any(|tp| tp.topic == *name)).collect();
    for (topic, numbers) in partial.into_iter().filter_map(|text| text.split_once(':')) {
        for number in numbers.split(',') {
            named.insert(TopicPartition::new(topic, parse_number("topic", number)?));
        }
    }
    Ok((named, missing))
}

fn existing(script: &mut Script, wanted: BTreeSet<TopicPartition>) -> Result<Partitions, Stop> {
    let topics: BTreeSet<String> = wanted.iter().map(|tp| tp.topic.clone()).collect_set();
    let mut found = partitions(script, Some(&Vec::from_iter(topics)))?;
    found.retain(|tp, _| wanted.contains(tp));
    match join(wanted.iter().filter(|tp| !found.contains_key(tp)), ",") {
        missing if missing.is_empty() => Ok(found),
        missing => Err(unknown_topic(format!("The partitions \"{missing}\" do not exist")).into()),
    }
}

pub(super) fn delete_offsets(args: &Args, script: &mut Script) -> Result<(), Stop> {
    let group = args.required("group")?;
    args.values("topic").next().map_or_else(|| args.required("topic"), Ok)?;
    let (named, missing) = named_partitions(args, script)?;
    let reply = script.try_call(calls::delete_offsets(group, named.iter().cloned()))?;
    match reply.errors().next() {
        None => script.print(format!("Request succeeded for deleting offsets from group {group}.")),
        Some(error) if error.partition.is_none() => script.print_group_error(error.text()),
        Some(_) => script.print_group_error("Encountered some partition-level error, see the follow-up details."),
    }
    let status = |tp: &TopicPartition| {
        let error = reply
            .errors()
            .find(|error| error.partition.is_none_or(|number| (&error.name, number) == (&tp.topic, tp.partition)));
        error.map_or("Successful".to_owned(), |error| format!("Error: {}", Failure::from(error).exception()))
    };
    let not_found = format!("Error: {}", unknown_topic(ErrorCode::UnknownTopicOrPartition.message()).exception());
    let mut rows: Vec<_> = named.iter().map(|tp| row![tp.topic, tp.partition, status(tp)]).collect();
    rows.extend(missing.iter().map(|topic| row![topic, "-", not_found]));
    script.write(&format!("\n{}", table(&[("TOPIC", 15), ("PARTITION", 10), ("STATUS", 0)], &rows, 0, " ")));
    Ok(())
}
