//! The controls above the graph.

use shore_lesson::Control;
use shore_view::message::{Application, Flow, FlowFocus, TracedRecord};
use shore_view::state::{Dialog, FlowMsg, FlowState, Msg, Selection};
use shore_view::text;
use yew::prelude::*;

use crate::ui::context::Ui;
use crate::ui::elements::{hideable_button, slim_button};

const HINT: &str = "Each lane is a partition, newest on the right. Click a record to follow it.";

pub fn bar(ui: &Ui, state: &FlowState, flow: &Flow) -> Html {
    let application = flow.focus.application().and_then(|id| state.application(id));
    let show_code = ui.on_send(Msg::Flow(FlowMsg::ShowCode(first_application(state), None)));
    html! {
        <div class="figure-bar flow-bar">
            { view_switch(ui, true) }
            { application.map(|application| focus_switch(ui, application, &flow.focus)) }
            if let Some(record) = &state.query.traced {
                { lineage(ui, record, flow) }
            } else {
                <p class="small muted">
                    { application.is_none().then_some(HINT) }
                </p>
                { hideable_button(ui, Control::SendDialog, Dialog::Send { topic: None }, "Send a record", None) }
                if application.is_none() {
                    { hideable_button(ui, Control::NewTopic, Dialog::NewTopic, "New topic", None) }
                    { hideable_button(ui, Control::AddProducer, Dialog::NewProducer, "Add producer", None) }
                    { hideable_button(ui, Control::AddConsumer, Dialog::NewConsumer, "Add consumer", None) }
                    { hideable_button(ui, Control::AddConnector, Dialog::Connector(None), "Add connector", None) }
                }
                if application.is_none() && !ui.guide.is_lesson {
                    { slim_button("Streams code", show_code) }
                    { slim_button("Examples", ui.on_open(Dialog::Examples)) }
                }
            }
        </div>
    }
}

pub fn view_switch(ui: &Ui, shows_flow: bool) -> Html {
    html! {
        <div class="tabs view-switch" role="group" aria-label="View" title="Switch with V">
            { choice(ui, "Brokers", !shows_flow, FlowMsg::Show(false)) }
            { choice(ui, "Flow", shows_flow, FlowMsg::Show(true)) }
        </div>
    }
}

/// Without an application, the Code tab opens the sample `sales.java`.
fn first_application(state: &FlowState) -> std::rc::Rc<str> {
    state.applications.first().map_or("sales".into(), |application| application.id.clone())
}

fn focus_switch(ui: &Ui, application: &Application, current: &FlowFocus) -> Html {
    let id = || application.id.to_string();
    let mut all =
        vec![("Overview".to_owned(), FlowFocus::Cluster), ("Operators".to_owned(), FlowFocus::Operators(id()))];
    for operator in &application.operators {
        let Some(number) = operator.time_figure else { continue };
        let kind = if operator.method.to_lowercase().ends_with("join") { "Join" } else { "Windows" };
        let label = if number == 0 { kind.to_owned() } else { format!("{kind}, line {}", operator.line) };
        all.push((label, FlowFocus::Time(id(), number)));
    }
    all.push(("Instances".to_owned(), FlowFocus::Tasks(id())));
    html! {
        <div class="tabs" role="group" aria-label={id()}>
            { for all.into_iter().map(|(label, focus)| choice(ui, &label, focus == *current, FlowMsg::Focus(focus))) }
        </div>
    }
}

fn choice(ui: &Ui, label: &str, is_pressed: bool, message: FlowMsg) -> Html {
    let onclick = ui.on_send(Msg::Flow(message));
    html! { <button class="button slim" aria-pressed={is_pressed.to_string()} {onclick}>{ label }</button> }
}

fn lineage(ui: &Ui, record: &TracedRecord, flow: &Flow) -> Html {
    let has_connect = flow.workers.is_some();
    let summary = match flow.lineage {
        None => "The lineage of this record is not known at this time".to_owned(),
        Some((0, 0)) if has_connect => {
            format!("Offset {} of {}", record.offset, text::partition(&record.topic, record.partition))
        }
        Some((0, results)) => format!("Led to {}", text::count(results, "record")),
        Some((sources, 0)) => format!("Came from {}", text::count(sources, "record")),
        Some((sources, results)) => format!("Came from {}, led to {results}", text::count(sources, "record")),
    };
    let limit = if has_connect { " Records are not followed through connectors." } else { "" };
    let selection =
        Selection::Record { topic: record.topic.clone(), partition: record.partition, offset: record.offset };
    html! {
        <>
            <p class="small lineage" role="status">{ format!("{summary}.{limit} Newer records may be hidden.") }</p>
            { slim_button("Details", ui.on_select(selection)) }
            { slim_button("Clear", ui.on_send(Msg::Flow(FlowMsg::Trace(None)))) }
        </>
    }
}
