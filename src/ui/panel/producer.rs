//! A producer.

use std::rc::Rc;

use shore_page_model::state::{App, Dialog, request_faults};
use shore_sim::{Acks, Action, ClientAction, ClientSpec, LinkAction, LinkEnd};
use shore_view::message::Producer;
use shore_view::text;
use yew::prelude::*;

use super::summary::{KeyFigure, folded, key_figures};
use super::{Sheet, facts, settings};
use crate::ui::context::use_ui;
use crate::ui::elements::{anchored_button, since_reload};
use crate::ui::stage::RateControl;
use crate::ui::stage::zone::zone_choice;
use crate::ui::{code, live};

pub fn producer(app: &App, name: &str) -> Html {
    let Some(producer) = app.screen.producers.iter().find(|producer| &*producer.name == name) else {
        return Html::default();
    };
    let zones = app.screen.zone_names();
    html! { <ProducerPanel producer={producer.clone()} client={app.screen.client(name)} {zones} /> }
}

#[derive(PartialEq, Properties)]
struct ProducerProps {
    producer: Rc<Producer>,
    client: Option<Rc<ClientSpec>>,
    zones: Vec<Rc<str>>,
}

#[component]
fn ProducerPanel(props: &ProducerProps) -> Html {
    let ui = use_ui();
    let producer = &props.producer;
    if let Some(client) = &producer.live {
        let unseen = "The broker cannot see linger.ms, or the records that never left the client.";
        return html! {
            <Sheet title={producer.name.to_string()} subtitle="Producer" is_name=true>
                { live::clients::panel(&ui, client, Html::default(), unseen) }
            </Sheet>
        };
    }
    let counts = &producer.counts;
    let number = text::format_number;
    let acknowledged = if producer.expects_acks() { number(counts.acknowledged) } else { "not requested".to_owned() };
    let (figures, mut rows) = key_figures(vec![
        KeyFigure::new("Records sent", number(counts.sent)),
        KeyFigure::new("Acknowledged", acknowledged),
        KeyFigure::new("Records waiting", number(counts.pending)).warn_if(producer.is_stalled()),
        KeyFigure::new("Lost", number(counts.lost())).warn_if(counts.lost() > 0),
        KeyFigure::new("Failed", number(counts.failed)).warn_if(counts.failed > 0),
        KeyFigure::new("Duplicated", number(counts.duplicated)).warn_if(counts.duplicated > 0),
    ]);
    rows.extend([
        ("Topic", producer.topics.join(", ")),
        ("In the leader's log", number(counts.in_log)),
        ("Deleted or compacted", number(counts.removed)),
        ("Retried", number(counts.retried)),
        (
            "Records per batch",
            if producer.batching.0 == 0 { "no recent batch".into() } else { number(producer.batching.0.into()) },
        ),
    ]);
    let spec = match props.client.as_deref() {
        // The producer that sends the visitor's own records has no topic, and no settings to show.
        Some(ClientSpec::Producer(spec)) if !spec.topic.is_empty() => Some(spec),
        _ => None,
    };
    if let Some(transactions) = &producer.transactions {
        rows.push(("Transactional id", transactions.id.to_string()));
        rows.push(("Records in last transaction", text::format_number(transactions.records as i64)));
        rows.push(("Transactions committed", text::format_number(transactions.committed as i64)));
        rows.push(("Transactions aborted", text::format_number(transactions.aborted as i64)));
    }
    let open_settings = ui.on_open(Dialog::ClientSettings { name: producer.name.clone() });
    let lose_title = "The broker handles the next request, but the connection breaks before the response arrives";
    let reject = ui.on_command(Action::Rule(request_faults::reject_next_produce(&producer.name)));
    let remove = ui.on_command(Action::Client(producer.name.to_string(), ClientAction::Stop));
    let crash = ui.on_command(Action::Client(producer.name.to_string(), ClientAction::Vanish));
    let settings_title = if producer.is_restarting { "New settings" } else { "Current settings" };
    // Lessons and incidents depend on their load.
    let can_crash = spec.is_some() && (!ui.guide.is_lesson || producer.rate_milli == 0);
    html! {
        <Sheet title={producer.name.to_string()} subtitle="Producer">
            { figures }
            { since_reload(&ui.guide) }
            if let Some(error) = &producer.last_error { <p class="form-error tinted tone-bad">{ error.clone() }</p> }
            if producer.is_restarting {
                <p class="small" role="status">{ "The new settings apply when the waiting records have been sent." }</p>
            }
            <RateControl producer={producer.clone()} />
            if spec.is_some() {
                { zone_choice(&ui, LinkEnd::Client(producer.name.to_string()), producer.zone.as_ref(), &props.zones) }
            }
            <div class="actions row">
                if spec.is_some() {
                    { anchored_button("control:settings", "Settings", open_settings) }
                    { code::show_button(&ui, &producer.name) }
                }
                if spec.is_some() || producer.belongs_to_program() {
                    <button data-anchor="control:lose-response" class="button"
                        onclick={ui.on_command(lose_response(&producer.name))} title={lose_title}>
                        { "Lose the next response" }
                    </button>
                }
                // A broker checks the number of in-sync replicas only with acks=all.
                if spec.is_some_and(|spec| spec.acks == Acks::All) {
                    { anchored_button("control:reject-request", "Reject the next request", reject) }
                }
                if !producer.belongs_to_program() {
                    <button class="button" onclick={remove}>{ "Remove" }</button>
                }
                if can_crash { { anchored_button("control:crash", "Kill", crash) } }
            </div>
            { folded("Details", "", facts(&rows)) }
            if let Some(spec) = spec {
                { folded(settings_title, &format!("acks={}", spec.acks), settings(&spec.clone().into(), Vec::new())) }
            }
        </Sheet>
    }
}

fn lose_response(client: &str) -> Action {
    let from = LinkEnd::Client(client.to_owned());
    Action::Link(LinkAction::DropConnections { from, to: None, responses: 1 })
}
