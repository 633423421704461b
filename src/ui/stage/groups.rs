//! Consumer groups and their members.

use std::rc::Rc;

use shore_lesson::Control;
use shore_page_model::state::summary::service::member_cards;
use shore_page_model::state::{Guide, Msg, Selection};
use shore_sim::NO_GROUP;
use shore_view::message::{
    AssignedPartition, Group, GroupLag, GroupType, LagOrigin, Member, OutcomeFilter, Ownership, ProcessorState,
    Rebalance,
};
use shore_view::text;
use yew::prelude::*;

use super::member_grid::{MIN_MEMBERS, member_grid};
use super::{member_color, rebalance, share_group};
use crate::ui::context::use_ui;
use crate::ui::elements::{counter, on_toggle, since_reload};
use crate::ui::icons::{self, icon};
use crate::ui::live::{self, source};
use crate::ui::record_text;
use crate::ui::security::client_access;

#[derive(PartialEq, Properties)]
pub struct GroupProps {
    pub group: Rc<Group>,
    /// A rebalance that is in progress or has just ended, and the time at which it is drawn.
    pub rebalance: Option<(Rc<Rebalance>, u64)>,
    pub selection: Option<Selection>,
    /// The members are hidden until the visitor unfolds the group.
    pub is_foldable: bool,
    pub lag: Option<GroupLag>,
}

#[component]
pub fn GroupCard(props: &GroupProps) -> Html {
    let ui = use_ui();
    let group = &props.group;
    let (dot, state) = match &*group.state {
        "Stable" => ("on", "stable"),
        "PreparingRebalance" | "CompletingRebalance" => ("busy", rebalancing(&ui.guide)),
        "Assigning" => ("busy", "assigning"),
        "Reconciling" => ("busy", "reconciling"),
        "Empty" => ("off", "empty"),
        _ if ui.guide.explains("coordinator") => ("busy", "no coordinator"),
        _ => ("busy", "waiting"),
    };
    let state = match group.live.as_ref().and_then(|live| live.stable_seconds).filter(|_| state == "stable") {
        Some(seconds @ ..120) => format!("stable for {seconds} s"),
        Some(seconds) => format!("stable for {} min", seconds / 60),
        None => state.to_owned(),
    };
    let lag = props.lag.filter(|_| ui.guide.explains("lag"));
    let is_unfolded = use_state_eq(|| false);
    let is_large = group.members.len() >= MIN_MEMBERS;
    let is_foldable = props.is_foldable && !is_large;
    let members = if is_large || (is_foldable && !*is_unfolded) { Vec::new() } else { member_cards(group) };
    let toggle = on_toggle(&is_unfolded);
    let show_repeated = ui.on_send(Msg::ShowRecords { outcome: OutcomeFilter::HandledTwice, topic: None });
    let is_selected = |member: &Member| {
        props.selection == Some(Selection::Member { group: group.id.clone(), name: member.name().clone() })
    };
    html! {
        <section class="group-card stack" data-anchor={format!("group:{}", group.id)}
            aria-label={format!("Group {}", group.id)}>
            <header>
                <button class="button plain slim" onclick={ui.on_select(Selection::Group { id: group.id.clone() })}>
                    <b>{ live::name(&group.id) }</b>
                </button>
                if let Some(problem) = group.live.as_ref().and_then(|live| live.problem.clone()) {
                    <span class="group small group-problem text-error"><i class="dot dot-error"></i>{ problem }</span>
                } else {
                    <span class="group small muted"><i class={classes!("dot", dot)}></i>{ state }</span>
                }
            </header>
            { group.live.as_ref().map(|live| live::clients::findings_button(&ui, live.findings)) }
            if let Some(summary) = summary(group) { <p class="small muted">{ summary }</p> }
            if group.handled_twice > 0 && ui.guide.shows(Control::Handling) {
                <button class="outcome small tone-warning" title="Show these records" onclick={show_repeated}>
                    { format!("{} handled twice", text::format_number(group.handled_twice as i64)) }
                </button>
            }
            // A share group promises no order.
            if group.out_of_order > 0 && group.kind != GroupType::Share && ui.guide.shows(Control::Handling) {
                <p class="outcome small tone-warning" title="After a newer record with the same producer and key">
                    { format!("{} handled out of order", text::format_number(group.out_of_order as i64)) }
                </p>
            }
            if is_large {
                <p class="group small">
                    { text::count(group.members.len(), "member") }
                    { lag.map(|lag| total_lag(lag.records, lag.origin)) }
                </p>
                { member_grid(&ui, group) }
            } else if is_foldable && !group.members.is_empty() {
                <button class="button plain slim fold" aria-expanded={is_unfolded.to_string()} onclick={toggle}>
                    { icon(icons::CHEVRON_RIGHT) }
                    { text::count(group.members.len(), "member") }
                    { lag.map(|lag| total_lag(lag.records, lag.origin)) }
                </button>
            }
            <>{ for members.iter().enumerate().map(|(index, member)| html! {
                <MemberCard key={&**member.name()} member={member.clone()} group={group.id.clone()} {index}
                    kind={group.kind} assignment_epoch={group.assignment_epoch} selected={is_selected(member)} />
            }) }</>
            if group.members.is_empty() && group.kind == GroupType::Share {
                <p class="small muted">{ "No consumers. The states of the records are kept." }</p>
            } else if group.members.is_empty() && !ui.guide.explains("commit") {
                <p class="small muted">{ "No consumers" }</p>
            } else if group.members.is_empty() && group.committed.is_empty() {
                <p class="small muted">{ "No consumers. Nothing is committed." }</p>
            } else if group.members.is_empty() {
                <p class="small muted">{ "No consumers. The committed offsets are kept." }</p>
            }
            // The cards of simulated consumers have their own lags, which count from their positions.
            if let Some(lag) = lag.filter(|_| group.members.is_empty() || !source().sees_inside_clients()) {
                { group_lag(lag, group) }
            }
            if let Some((rebalance, now)) = props.rebalance.as_ref().filter(|_| !props.is_foldable && !is_large) {
                { rebalance::strip(rebalance, group, *now, &ui.guide) }
            }
        </section>
    }
}

fn rebalancing(guide: &Guide) -> &'static str {
    if guide.explains("rebalance") { "rebalancing" } else { "waiting" }
}

fn summary(group: &Group) -> Option<String> {
    match group.kind {
        GroupType::Classic => None,
        GroupType::Consumer => {
            Some(format!("Group epoch {}, assignment epoch {}", group.generation, group.assignment_epoch))
        }
        GroupType::Share => Some(share_group::summary(group)),
    }
}

fn lag_text(lag: i64) -> String {
    format!("lag {}", text::format_number(lag))
}

fn group_lag(lag: GroupLag, group: &Group) -> Html {
    let is_unattended = lag.records > 0 && group.members.is_empty();
    let class = classes!("small", if is_unattended { "failing" } else { "muted" });
    html! { if group.kind != GroupType::Share { <p {class} title={lag.origin.explanation()}>{ lag.text() }</p> } }
}

fn member_lag(member: &Member, group: &str) -> Html {
    let lags = member.assignment.iter().filter_map(|assigned| assigned.lag);
    // There is no lag while the member has no position, as during an eager rebalance.
    lags.reduce(i64::saturating_add).map(|lag| total_lag(lag, lag_origin(group))).unwrap_or_default()
}

fn total_lag(lag: i64, origin: LagOrigin) -> Html {
    let class = classes!("total-lag", (lag > 0).then_some("behind"));
    html! { <span {class} title={origin.explanation()}>{ lag_text(lag) }</span> }
}

/// From where the lags of a group's members count. A broker knows the position only of a consumer without a group.
fn lag_origin(group: &str) -> LagOrigin {
    if source().sees_inside_clients() || group == NO_GROUP { LagOrigin::Position } else { LagOrigin::CommittedOffset }
}

#[derive(PartialEq, Properties)]
struct MemberProps {
    member: Rc<Member>,
    group: Rc<str>,
    kind: GroupType,
    assignment_epoch: i32,
    /// The member's position in its group, which decides its colour.
    index: usize,
    selected: bool,
}

#[component]
fn MemberCard(props: &MemberProps) -> Html {
    let ui = use_ui();
    let member = &props.member;
    let selection = Selection::Member { group: props.group.clone(), name: member.name().clone() };
    let anchor = format!("client:{}", member.actor.as_ref().unwrap_or(&member.client_id));
    let class =
        classes!("card", "client", "stack", props.selected.then_some("selected"), member.silence.map(|_| "gone"));
    let shows_lag = ui.guide.explains("lag");
    let shows_read_count = ui.guide.is_lesson && member.processing.is_none() && member.silence.is_none();
    html! {
        <article {class} data-anchor={anchor}>
            <button class="card-button" aria-label={format!("Consumer {}", member.client_id)}
                onclick={ui.on_select(selection)}></button>
            <p class="name">
                <i class={classes!("mark", member_color(props.index))}></i>
                <span>{ live::name(&member.client_id) }</span>
                if member.leader && source().sees_inside_clients() && ui.guide.explains("leader") {
                    <span class="small muted" title="Assigns the partitions to the members">{ "leader" }</span>
                }
                if member.actor.is_some() && !member.running {
                    <span class="small paused-mark" title="Stays in the group but fetches nothing">{ "paused" }</span>
                }
            </p>
            if let Some(silence) = member.silence {
                <p class="small failing">{ silence.text() }</p>
            }
            { member.epoch.map(|epoch| member_epoch(epoch, props.assignment_epoch)) }
            if member.is_removed {
                <p class="small failing">{ "Removed from the group, and has not noticed yet" }</p>
            }
            if let Some(processing) = &member.processing {
                <p class="small muted">
                    <code>{ processing.from.clone() }</code>{ " \u{2192} " }<code>{ processing.to.clone() }</code>
                </p>
                { transaction_figures(processing) }
                { since_reload(&ui.guide) }
            }
            if member.settings.contains("isolation=read_committed") {
                <p class="small muted target"><code>{ "read_committed" }</code></p>
            }
            if let Some(client) = &member.live {
                { live::clients::card_lines(client, &member.access) }
            } else {
                { client_access(&member.access) }
                { super::zone::zone_line(member.zone.as_ref()) }
            }
            if let Some(error) = &member.last_error {
                <p class="small failing">{ error.clone() }</p>
            }
            if let Some(tasks) = &member.connect_tasks {
                <p class="small muted">{ format!("Connect worker, {}", text::count(tasks.len(), "task")) }</p>
            } else if member.assignment.is_empty() {
                <p class="small muted">
                    if member.state.eq_ignore_ascii_case("stable") {
                        { "idle" }<span class="target">{ ui.guide.explained_parts(": no partitions") }</span>
                    } else if member.state.ends_with("Rebalance") {
                        { rebalancing(&ui.guide) }
                    } else {
                        { member.state.to_lowercase() }
                    }
                </p>
            } else if props.kind == GroupType::Share {
                { share_group::held_records(&ui, member) }
            } else {
                <ul class="assigned stack">
                    { for member.assignment.iter().map(|it| assigned(it, &props.group, shows_lag)) }
                </ul>
                if shows_lag {
                    { member_lag(member, &props.group) }
                }
                if shows_read_count {
                    <p class="figures">{ counter(member.read as i64, " read") }</p>
                }
                if !member.last_handled.is_empty() {
                    { last_records(member) }
                }
            }
        </article>
    }
}

/// A member reaches the assignment epoch when it has given up all partitions outside its target.
fn member_epoch(epoch: i32, assignment_epoch: i32) -> Html {
    html! {
        <p class="small muted">
            { format!("Member epoch {epoch}") }
            if epoch < assignment_epoch { <b class="behind-target">{ " behind" }</b> }
        </p>
    }
}

fn transaction_figures(processing: &ProcessorState) -> Html {
    let transactions = &processing.transactions;
    html! {
        <p class="figures">
            <span>{ text::count(transactions.committed, "transaction") }{ " committed" }</span>
            if transactions.aborted > 0 {
                { counter(transactions.aborted as i64, " aborted") }
            }
            if processing.is_open {
                <span class="open-transaction">
                    { format!("{} in an open one", text::count(transactions.records, "record")) }
                </span>
            }
        </p>
    }
}

fn last_records(member: &Member) -> Html {
    html! {
        <div class="last-handled stack" role="group" aria-label="Last records">
            { for member.last_handled.iter().map(|(offset, content)| html! {
                <p class="group">
                    <code class="muted">{ text::format_number(*offset) }</code>
                    if let Some(content) = content {
                        { record_text::key(content) }{ record_text::value(content) }
                    }
                </p>
            }) }
        </div>
    }
}

fn assigned(assigned: &AssignedPartition, group: &str, shows_lag: bool) -> Html {
    let origin = lag_origin(group);
    let (class, lag_class, status_text) = match (&assigned.ownership, assigned.lag.filter(|_| shows_lag)) {
        (Ownership::Owned, Some(0)) => (None, None, "lag 0".to_owned()),
        (Ownership::Owned, Some(lag)) => (None, Some("behind"), lag_text(lag)),
        (Ownership::Owned, None) => (None, None, String::new()),
        (Ownership::Revoking, _) => (Some("revoking"), None, "revoking".into()),
        (Ownership::Revoked { to: None }, _) => (Some("revoked"), None, "revoked".into()),
        (Ownership::Revoked { to: Some(consumer) }, _) => (Some("revoked"), None, format!("to {consumer}")),
        (Ownership::Pending, _) => (Some("pending"), None, "pending".into()),
    };
    let partition = text::partition(&assigned.topic, assigned.partition);
    html! {
        <li key={partition.clone()} {class}>
            <code>{ live::name(&partition) }</code>
            <span title={if origin == LagOrigin::Position { "The position" } else { "The committed offset" }}>
                { assigned.position.map_or("–".into(), text::format_number) }
            </span>
            if shows_lag || !status_text.is_empty() {
                <span class={classes!("lag", lag_class)} title={shows_lag.then(|| origin.explanation())}>
                    { status_text }
                </span>
            }
        </li>
    }
}
