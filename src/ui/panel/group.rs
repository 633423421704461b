//! A consumer group: its state, members, last rebalance and committed offsets.

use std::rc::Rc;

use shore_base::Collect;
use shore_page_model::state::layout::state_diagram::{CONSUMER_GROUP, GROUP};
use shore_page_model::state::{App, Dialog, Selection};
use shore_view::message::{AssignedPartition, CommittedOffset, Group, GroupType, Member, Ownership, Subject};
use shore_view::text;
use yew::prelude::*;

use super::summary::{KeyFigure, folded, key_figures, unfolded};
use super::{Sheet, events, facts, state_diagram};
use crate::ui::context::use_ui;
use crate::ui::elements::{anchored_button, select_button, since_reload, table_head};
use crate::ui::figure::assignment_table;
use crate::ui::live;
use crate::ui::live::source;
use crate::ui::stage::member_grid::MIN_MEMBERS;
use crate::ui::stage::rebalance;

pub fn group(app: &App, id: &Rc<str>) -> Html {
    let Some(group) = app.screen.groups.iter().find(|group| group.id == *id) else { return Html::default() };
    let events = events::latest(app, &Subject::Group(id.clone()));
    let problem = group.live.as_ref().and_then(|live| live.problem.as_ref());
    let (figures, mut rows) = key_figures(vec![
        KeyFigure::new("State", problem.unwrap_or(&group.state).to_string())
            .warn_if(!group.has_coordinator() || problem.is_some()),
        KeyFigure::new("Members", group.members.len().to_string()),
        KeyFigure::new("Lag", app.screen.lag(group).map_or("–".into(), |lag| text::format_number(lag.records))),
        match &group.live {
            Some(live) => KeyFigure::new("Rebalances", live.rebalances.len().to_string()),
            None => KeyFigure::new("Handled twice", text::format_number(group.handled_twice as i64))
                .warn_if(group.handled_twice > 0),
        },
    ]);
    if group.kind != GroupType::Classic && group.has_coordinator() {
        rows.extend([
            ("Group epoch", group.generation.to_string()),
            ("Assignment epoch", group.assignment_epoch.to_string()),
            ("Assignor", group.protocol.to_string()),
        ]);
    } else if group.has_coordinator() {
        rows.extend([
            ("Generation", group.generation.to_string()),
            ("Assignor", if group.protocol.is_empty() { "none yet".into() } else { group.protocol.to_string() }),
            ("Rebalances", if group.cooperative { "cooperative" } else { "eager" }.into()),
        ]);
    }
    if let Some(since) = group.since_millis {
        rows.push(("In this state since", text::timestamp(since)));
    }
    let has_consumers = group.members.iter().any(|member| member.settings.starts_with("add-consumer"));
    let settings_button = html! { if has_consumers { <SettingsButton group={id.clone()} /> } };
    if group.kind == GroupType::Share {
        return html! {
            <Sheet title={group.id.to_string()} subtitle="Share group" is_name=true>
                { figures }
                { settings_button }
                <StartOffsets group={group.clone()} />
                { members(group) }
                { folded("Details", "", facts(&rows)) }
                { events::list(&events) }
            </Sheet>
        };
    }
    let diagram = if group.kind == GroupType::Classic { &GROUP } else { &CONSUMER_GROUP };
    html! {
        <Sheet title={group.id.to_string()} subtitle="Consumer group" is_name=true>
            { figures }
            { settings_button }
            { since_reload(&app.guide(false, Default::default())) }
            { committed_offsets(app, group) }
            { members(group) }
            { folded("States", "", state_diagram::state_diagram(diagram, &group.state, &events)) }
            { folded("Details", "", facts(&rows)) }
            if let Some(live) = group.live.as_ref().filter(|live| !live.rebalances.is_empty()) {
                { unfolded("Last rebalances", "", live::clients::rebalances(live)) }
            } else if let Some(comparison) = rebalance::comparison(&app.screen, group) {
                { folded("Rebalances", "", comparison) }
            }
            { events::list(&events) }
        </Sheet>
    }
}

/// Only the coordinator knows the offsets and the generation of a group.
fn members(group: &Group) -> Html {
    let content = html! {
        if group.members.is_empty() {
            <p class="muted">{ "None" }</p>
        } else if group.kind == GroupType::Consumer && group.members.len() < MIN_MEMBERS {
            { assignment_table(group) }
        } else {
            <table class="table of-text members">
                { table_head(&["Member", "State", "Partitions"]) }
                <tbody>{ for group.members.iter().map(|member| member_row(group, member)) }</tbody>
            </table>
        }
    };
    folded("Members", &group.members.len().to_string(), content)
}

fn member_row(group: &Group, member: &Member) -> Html {
    html! {
        <tr key={&**member.name()}>
            <td>
                if group.members.len() >= MIN_MEMBERS || !source().sees_inside_clients() {
                    <MemberButton group={group.id.clone()} name={member.name()} label={member.client_id.clone()} />
                } else {
                    { member.client_id.clone() }
                }
                if member.leader { <small>{ " leader" }</small> }
                if let Some(instance) = &member.instance { <small>{ format!(" static: {instance}") }</small> }
            </td>
            <td>{ member.state.clone() }</td>
            <td>{ partitions(member) }</td>
        </tr>
    }
}

fn partitions(member: &Member) -> String {
    let text = |assigned: &AssignedPartition| {
        let partition = text::partition(&assigned.topic, assigned.partition);
        match assigned.ownership {
            Ownership::Owned => partition,
            Ownership::Revoking => format!("{partition} (to give up)"),
            Ownership::Revoked { .. } => format!("{partition} (given up)"),
            Ownership::Pending => format!("{partition} (pending)"),
        }
    };
    member.assignment.iter().map(text).collect::<Vec<_>>().join(", ")
}

#[derive(PartialEq, Properties)]
struct ButtonProps {
    group: Rc<str>,
}

#[component]
fn SettingsButton(props: &ButtonProps) -> Html {
    let ui = use_ui();
    let onclick = ui.on_open(Dialog::GroupSettings { group: props.group.clone() });
    html! {
        if !ui.guide.is_lesson {
            <div class="actions row"><button class="button" {onclick}>{ "Members and settings" }</button></div>
        }
    }
}

#[derive(PartialEq, Properties)]
struct MemberProps {
    group: Rc<str>,
    name: Rc<str>,
    label: Rc<str>,
}

/// The members of a large group and the threads of Kafka Streams have no cards, so the table is the way to them.
#[component]
fn MemberButton(props: &MemberProps) -> Html {
    select_button(
        &use_ui(),
        props.label.clone(),
        Selection::Member { group: props.group.clone(), name: props.name.clone() },
    )
}

#[component]
fn ResetButton(props: &ButtonProps) -> Html {
    let ui = use_ui();
    let reset = ui.on_open(Dialog::ResetOffsets { group: props.group.clone(), skipped: None });
    html! { <div class="actions row">{ anchored_button("control:reset-offsets", "Reset offsets", reset) }</div> }
}

#[derive(PartialEq, Properties)]
struct StartOffsetsProps {
    group: Rc<Group>,
}

#[component]
fn StartOffsets(StartOffsetsProps { group }: &StartOffsetsProps) -> Html {
    let ui = use_ui();
    let Some(first) = group.share_partitions.first() else {
        return html! { <p class="muted">{ "The group gets its start offsets with its first fetch." }</p> };
    };
    let configs = [
        ("Lock duration", format!("{} s", first.lock_millis as f64 / 1_000.0)),
        ("Delivery limit", first.delivery_limit.to_string()),
    ];
    let edit = ui.on_open(Dialog::ShareGroupConfigs { group: group.id.clone() });
    html! {
        <>
            { facts(&configs) }
            <div class="actions row">{ anchored_button("control:edit-configs", "Edit configs", edit) }</div>
            <table class="table">
                { table_head(&["Partition", "Start offset", "Lag"]) }
                <tbody>
                    { for group.share_partitions.iter().map(|shared| html! {
                        <tr>
                            <td><code>{ text::partition(&shared.topic, shared.partition) }</code></td>
                            <td>{ text::format_number(shared.start_offset) }</td>
                            <td>{ text::format_number(shared.lag) }</td>
                        </tr>
                    }) }
                </tbody>
            </table>
        </>
    }
}

fn committed_offsets(app: &App, group: &Group) -> Html {
    let columns: &[_] = match app.source.sees_inside_clients() {
        true => &["Partition", "Committed", "Position", "End", "Lag"],
        false => &["Partition", "Committed", "End", "Lag"],
    };
    let lag_note = match app.source.sees_inside_clients() {
        false => {
            "The lag is the number of records after the committed offset. kafka-consumer-groups also counts \
             transaction markers, aborted records and what compaction has removed."
        }
        true => {
            "The lag counts from the consumer's position, or from the committed offset if there is no consumer. \
             kafka-consumer-groups always counts from the committed offset."
        }
    };
    let content = html! {
        if !group.has_coordinator() {
            <p class="muted">{ "Unknown until the group's partition of __consumer_offsets has a leader" }</p>
        } else if group.committed.is_empty() {
            <p class="muted">{ "None yet" }</p>
            if source().has_outside_clients() { <ResetButton group={group.id.clone()} /> }
        } else {
            <table class="table">
                { table_head(columns) }
                <tbody>
                    <>{ for group.committed.iter().map(|committed| offset_row(app, group, committed)) }</>
                    <>{ for uncommitted_rows(app, group) }</>
                </tbody>
            </table>
            <ResetButton group={group.id.clone()} />
            <p class="small muted">{ lag_note }</p>
        }
    };
    unfolded("Committed offsets", "", content)
}

/// On the page of a running broker, the lag of a group includes the partitions in which it has no offset.
fn uncommitted_rows(app: &App, group: &Group) -> Vec<Html> {
    let committed = group.committed.iter().map(|it| (&it.topic, it.partition)).collect_set();
    let mut rows = Vec::new();
    for topic in group.live.iter().flat_map(|live| &live.topic_lags).filter_map(|(name, _)| app.screen.topic(name)) {
        for partition in topic.partitions.iter().filter(|it| !committed.contains(&(&topic.name, it.index))) {
            rows.push(html! {
                <tr key={text::partition(&topic.name, partition.index)}>
                    <td><code>{ text::partition(&topic.name, partition.index) }</code></td>
                    <td>{ "none" }</td>
                    <td>{ text::format_number(partition.high_watermark) }</td>
                    <td>{ text::format_number(partition.records) }</td>
                </tr>
            });
        }
    }
    rows
}

fn offset_row(app: &App, group: &Group, committed: &CommittedOffset) -> Html {
    let partition = app.screen.partition(&committed.topic, committed.partition);
    let end = partition.map(|partition| partition.high_watermark);
    let assigned = group.members.iter().flat_map(|member| &member.assignment);
    let assigned = assigned.filter(|it| it.topic == committed.topic && it.partition == committed.partition);
    let has_positions = source().sees_inside_clients();
    let position = assigned.filter_map(|assigned| assigned.position).max().filter(|_| has_positions);
    let start = partition.map_or(0, |partition| partition.log_start);
    let lag = committed.lag.or(end.map(|end| (end - position.unwrap_or(committed.offset).max(start)).max(0)));
    let partition_name = text::partition(&committed.topic, committed.partition);
    html! {
        <tr key={partition_name.clone()}>
            <td><code>{ partition_name }</code></td>
            <td>{ text::format_number(committed.offset) }</td>
            if has_positions {
                <td>{ position.map_or("–".into(), text::format_number) }</td>
            }
            <td>{ end.map_or("–".into(), text::format_number) }</td>
            <td>{ lag.map_or("–".into(), text::format_number) }</td>
        </tr>
    }
}
