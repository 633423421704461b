//! A member of a consumer group: a consumer or a processor.

use std::rc::Rc;

use shore_page_model::state::{App, Dialog, FlowMsg, Msg, Selection};
use shore_sim::{Acknowledgement, Action, ClientAction, ClientSpec, CommitTime, ConsumerSpec, LinkEnd};
use shore_view::message::{FlowFocus, GroupType, Member};
use shore_view::text;
use yew::prelude::*;

use super::summary::{KeyFigure, folded, key_figures, unfolded};
use super::{Sheet, facts, partition_button, settings};
use crate::ui::context::{Ui, use_ui};
use crate::ui::elements::{anchored_button, since_reload, slim_button, table_head};
use crate::ui::live::source;
use crate::ui::stage::share_group::acknowledge_button;
use crate::ui::stage::zone::zone_choice;
use crate::ui::{code, live};

pub fn member(app: &App, group: &str, name: &str) -> Html {
    let Some(member) = app.screen.member(group, name) else { return Html::default() };
    let client = member.actor.as_ref().and_then(|name| app.screen.client(name));
    let kind = app.screen.groups.iter().find(|it| *it.id == *group).map(|it| it.kind).unwrap_or_default();
    let zones = app.screen.zone_names();
    html! { <MemberPanel member={member.clone()} group={Rc::<str>::from(group)} {kind} {client} {zones} /> }
}

#[derive(PartialEq, Properties)]
struct MemberProps {
    member: Rc<Member>,
    group: Rc<str>,
    kind: GroupType,
    client: Option<Rc<ClientSpec>>,
    zones: Vec<Rc<str>>,
}

#[component]
fn MemberPanel(props: &MemberProps) -> Html {
    let ui = use_ui();
    let member = &props.member;
    if let Some(client) = &member.live {
        let unseen = "The broker cannot see whether the application has processed the records that it has fetched.";
        let details = html! {
            <>
                { unfolded("Assigned partitions", "", assignment(&ui, props)) }
                { folded("Details", "", facts(&fact_rows(props))) }
            </>
        };
        return html! {
            <Sheet title={member.client_id.to_string()} subtitle="Consumer" is_name=true>
                { member.silence.map(|silence| html! { <p class="form-error tinted tone-bad">{ silence.text() }</p> }) }
                { live::clients::panel(&ui, client, details, unseen) }
            </Sheet>
        };
    }
    let subtitle = match member.processing {
        Some(_) => "Processor",
        None if member.is_streams_instance() => "Instance of Kafka Streams",
        None if member.connect_tasks.is_some() => "Worker of Kafka Connect",
        None => "Consumer",
    };
    let progress = match &member.processing {
        Some(processing) => KeyFigure::new("Records processed", text::format_number(processing.processed as i64)),
        None => KeyFigure::new("Records read", text::format_number(member.read as i64)),
    };
    let (figures, _) = key_figures(vec![KeyFigure::new("State", member.state.to_string()), progress]);
    let open_group = ui.on_select(Selection::Group { id: props.group.clone() });
    let open_application = ui.on_send(Msg::Flow(FlowMsg::Focus(FlowFocus::Operators(props.group.to_string()))));
    html! {
        <Sheet title={member.client_id.to_string()} {subtitle}>
            if let Some(silence) = member.silence {
                <p class="form-error tinted tone-bad">{ silence.text() }</p>
            } else if member.actor.is_some() {
                { figures }
                { since_reload(&ui.guide) }
            }
            if let Some(error) = &member.last_error { <p class="form-error tinted tone-bad">{ error.clone() }</p> }
            if let Some(actor) = &member.actor {
                { actions(&ui, actor, member) }
                if props.client.is_some() {
                    { zone_choice(&ui, LinkEnd::Client(actor.to_string()), member.zone.as_ref(), &props.zones) }
                }
            }
            // The band of a zone has no card for the whole group.
            if member.zone.is_some() {
                <div class="actions row">{ slim_button("Show its group", open_group) }</div>
            }
            if member.is_streams_instance() {
                <div class="actions row">{ slim_button("Show in the Flow view", open_application) }</div>
            }
            { unfolded("Assigned partitions", "", assignment(&ui, props)) }
            { folded("Details", "", facts(&fact_rows(props))) }
            if let Some(client @ ClientSpec::Consumer(spec)) = props.client.as_deref() {
                { folded("Current settings", "", settings(client, commit_row(spec).into_iter().collect())) }
            }
        </Sheet>
    }
}

fn assignment(ui: &Ui, MemberProps { member, kind, group, .. }: &MemberProps) -> Html {
    let is_committed = !source().sees_inside_clients() && **group != *shore_sim::NO_GROUP;
    html! {
        if member.assignment.is_empty() {
            <p class="muted">{ "None" }</p>
        } else if *kind == GroupType::Share {
            <div class="actions row">
                { for member.assignment.iter().map(|it| partition_button(ui, &it.topic, it.partition)) }
            </div>
        } else {
            <table class="table">
                { table_head(&["Partition", if is_committed { "Committed" } else { "Next offset" }, "Lag"]) }
                <tbody>
                    { for member.assignment.iter().map(|assigned| html! {
                        <tr key={text::partition(&assigned.topic, assigned.partition)}>
                            <td>
                                { partition_button(ui, &assigned.topic, assigned.partition) }
                                if let Some(broker) = assigned.read_replica {
                                    <small>{ format!(" from follower {broker}") }</small>
                                }
                            </td>
                            <td>{ assigned.position.map_or("–".into(), text::format_number) }</td>
                            <td>{ assigned.lag.map_or("–".into(), text::format_number) }</td>
                        </tr>
                    }) }
                </tbody>
            </table>
        }
    }
}

fn actions(ui: &Ui, actor: &Rc<str>, member: &Member) -> Html {
    // A consumer that a program has created is controlled only by that program.
    let has_controls = member.settings.starts_with("add-consumer ");
    // This shortcut would do the work that lessons and challenges leave to the learner.
    let can_seek = has_controls && member.assignment.iter().any(|it| it.position.is_some()) && !ui.guide.is_limited;
    let act = |action| ui.on_command(Action::Client(actor.to_string(), action));
    let (pause_label, pause_action) = if member.running {
        ("Pause fetching", ClientAction::Pause)
    } else {
        ("Resume fetching", ClientAction::Resume)
    };
    let open_settings = ui.on_open(Dialog::ClientSettings { name: actor.clone() });
    html! {
        <div class="actions row">
            if has_controls {
                { anchored_button("control:pause-fetching", pause_label, act(pause_action)) }
                { anchored_button("control:settings", "Settings", open_settings) }
            }
            if has_controls || member.settings.starts_with("add-processor ") {
                { code::show_button(ui, actor) }
            }
            if !member.belongs_to_program() {
                <button data-anchor="control:remove" class="button" onclick={act(ClientAction::Stop)}
                    title="The consumer leaves its group and stops">
                    { "Remove" }
                </button>
            }
            <button data-anchor="control:crash" class="button" onclick={act(ClientAction::Vanish)}
                title="The process dies. Its group notices when the session times out">
                { "Kill" }
            </button>
            if member.is_manual { { acknowledge_button(ui, member, "Renew the lock", Acknowledgement::Renew) } }
            if can_seek {
                { anchored_button("control:seek", "Read from offset 0", seek_to_start(ui, actor, member)) }
            }
        </div>
    }
}

/// Sets the next offset of all assigned partitions to 0.
fn seek_to_start(ui: &Ui, actor: &str, member: &Member) -> Callback<MouseEvent> {
    let ui = ui.clone();
    let actor = actor.to_owned();
    let partitions: Vec<_> =
        member.assignment.iter().map(|assigned| (assigned.topic.to_string(), assigned.partition)).collect();
    Callback::from(move |_| {
        for (topic, partition) in partitions.clone() {
            ui.command(Action::Client(actor.clone(), ClientAction::Seek { topic, partition, offset: 0 }));
        }
    })
}

fn fact_rows(props: &MemberProps) -> Vec<(&'static str, String)> {
    let member = &props.member;
    let member_id = if member.member_id.is_empty() { "none until it joins" } else { &*member.member_id };
    let mut rows = vec![("Group", props.group.to_string())];
    if props.kind == GroupType::Classic {
        rows.push(("Group leader", if member.leader { "yes" } else { "no" }.to_owned()));
    }
    if props.kind != GroupType::Share {
        rows.push(("Instance id", member.instance.as_deref().unwrap_or("none").to_owned()));
    }
    rows.push(("Member id", member_id.to_owned()));
    if let Some(processing) = &member.processing {
        let transactions = &processing.transactions;
        rows.push(("Reads from", processing.from.to_string()));
        rows.push(("Writes to", processing.to.to_string()));
        rows.push(("Transactional id", transactions.id.to_string()));
        rows.push(("Open transaction", if processing.is_open { "yes" } else { "no" }.to_owned()));
        rows.push(("Records in last transaction", text::format_number(transactions.records as i64)));
        rows.push(("Transactions committed", text::format_number(transactions.committed as i64)));
        rows.push(("Transactions aborted", text::format_number(transactions.aborted as i64)));
    }
    rows
}

fn commit_row(spec: &ConsumerSpec) -> Option<(&'static str, String)> {
    let commits = match (spec.commit, spec.auto_commit) {
        (Some(CommitTime::Before), _) => "before the work".to_owned(),
        (Some(CommitTime::After), _) => "after the work".to_owned(),
        (None, _) if let Some(interval) = spec.commit_every => format!("manually, every {} s", interval.as_secs_f64()),
        (None, Some(_)) => "automatically".to_owned(),
        (None, None) => "never".to_owned(),
    };
    spec.has_field("commit").then_some(("Commits", commits))
}
