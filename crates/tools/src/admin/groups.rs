//! `kafka-groups`

use shore_wire::messages::list_groups_response::ListedGroup;

use super::{is_consumer_group, list_groups};
use crate::failure::Stop;
use crate::options::{Args, Run, Tool};
use crate::script::Script;
use crate::table::{row, table};

pub const TOOL: Tool = Tool {
    name: "groups",
    about: "Lists groups of all types.",
    options: "
--list  List the groups.
--consumer  Only consumer groups.
--share  Only share groups.
--streams  Only streams groups.
--group-type TYPE  Only groups of this type: classic, consumer, share or streams.
--protocol PROTOCOL  Only groups with this protocol, such as consumer or connect.",
    run: Run::Script(run),
    ..Tool::DEFAULT
};

fn run(args: &Args, script: &mut Script) -> Result<(), Stop> {
    args.one_of(&["list"], "Command must include exactly one action: --list.")?;
    args.forbid(&["consumer", "share", "streams"], &["consumer", "share", "streams", "group-type", "protocol"])?;
    let kind = args.value("group-type")?.or(["share", "streams"].into_iter().find(|kind| args.has(kind)));
    let protocol = args.value("protocol")?;
    let is_chosen = |group: &&ListedGroup| {
        kind.is_none_or(|kind| kind.eq_ignore_ascii_case(&type_name(group)))
            && protocol.is_none_or(|protocol| *protocol == *group.protocol_type)
            && (!args.has("consumer") || is_consumer_group(group))
    };
    let groups = list_groups(script)?;
    let rows: Vec<_> = groups
        .iter()
        .filter(is_chosen)
        .map(|group| row![group.group_id, type_name(group), group.protocol_type])
        .collect();
    script.write(&table(&[("GROUP", 20), ("TYPE", 20), ("PROTOCOL", 0)], &rows, 0, " "));
    Ok(())
}

pub(super) fn type_name(group: &ListedGroup) -> String {
    let mut name = if group.group_type.is_empty() { "classic" } else { &group.group_type }.to_owned();
    if let Some(initial) = name.get_mut(..1) {
        initial.make_ascii_uppercase();
    }
    name
}
