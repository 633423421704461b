//! How far the members of a group with the consumer protocol are from their target assignment.

use std::collections::BTreeSet;

use shore_base::Collect;
use shore_view::message::{Group, GroupType, Member, Ownership, Screen};
use shore_view::text;
use yew::prelude::*;

/// With more partitions, the table has no column for each.
const MAX_COLUMNS: usize = 8;

pub fn figure(screen: &Screen, id: &str) -> Html {
    let Some(group) = screen.groups.iter().find(|group| *group.id == *id && group.kind == GroupType::Consumer) else {
        return html! { <p class="muted">{ format!("The group {id} has no member with the consumer protocol.") }</p> };
    };
    html! {
        <section class="assignment-figure stack" data-anchor={format!("group:{id}")} aria-label={format!("Group {id}")}>
            <header class="apart">
                <p><b>{ id }</b>{ " " }<span class="muted">{ group.state.to_lowercase() }</span></p>
                <p>
                    { "Group epoch " }<b>{ group.generation }</b>
                    { ", assignment epoch " }<b>{ group.assignment_epoch }</b>
                </p>
            </header>
            { assignment_table(group) }
        </section>
    }
}

/// Members are rows. Where there is room, each partition has a column.
pub fn assignment_table(group: &Group) -> Html {
    let assigned = group.members.iter().flat_map(|member| &member.assignment);
    let mut partitions: BTreeSet<_> = assigned.map(|it| (&*it.topic, it.partition)).collect_set();
    if partitions.len() > MAX_COLUMNS {
        partitions.clear();
    }
    let row = |member: &Member| {
        let is_behind = member.epoch.is_some_and(|epoch| epoch < group.assignment_epoch);
        html! {
            <tr key={&**member.name()}>
                <th scope="row">{ member.client_id.clone() }</th>
                <td>
                    { member.epoch }
                    if is_behind {
                        <b class="behind-target">{ " behind" }</b>
                    }
                </td>
                <td>{ owned_or(member, &Ownership::Revoking) }</td>
                <td>{ owned_or(member, &Ownership::Pending) }</td>
                { for partitions.iter().map(|partition| html! {
                    <td class="ownership">{ ownership(member, *partition) }</td>
                }) }
            </tr>
        }
    };
    html! {
        <div class="assignment">
            <table class="table of-text members">
                <thead>
                    <tr>
                        { for ["Member", "Epoch", "Current", "Target"].map(|name| html! { <th>{ name }</th> }) }
                        { for partitions.iter().map(|(topic, partition)| html! {
                            <th class="ownership"><code>{ text::partition(topic, *partition) }</code></th>
                        }) }
                    </tr>
                </thead>
                <tbody>{ for group.members.iter().map(|member| row(member)) }</tbody>
            </table>
        </div>
    }
}

fn owned_or(member: &Member, other: &Ownership) -> Html {
    let chosen = member.assignment.iter().filter(|it| it.ownership == Ownership::Owned || it.ownership == *other);
    chosen.map(|it| html! { <><code>{ text::partition(&it.topic, it.partition) }</code>{ " " }</> }).collect()
}

fn ownership(member: &Member, partition: (&str, i32)) -> Option<Html> {
    let assigned = member.assignment.iter().find(|it| (&*it.topic, it.partition) == partition)?;
    let state = match assigned.ownership {
        Ownership::Owned => "owned",
        Ownership::Revoking => "revoking",
        Ownership::Revoked { .. } => "revoked",
        Ownership::Pending => "pending",
    };
    Some(html! { <span data-state={state}>{ state }</span> })
}
