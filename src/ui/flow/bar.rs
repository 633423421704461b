//! The views of an open application, and the lineage of a traced record.

use shore_page_model::state::{FlowMsg, FlowState, Msg, Selection};
use shore_view::message::{Application, Flow, FlowFocus, TracedRecord};
use shore_view::text;
use yew::prelude::*;

use crate::ui::context::Ui;
use crate::ui::elements::{slim_button, view_button};

const HINT: &str = "Each lane is a partition, newest on the right. Click a record to follow it.";

pub fn bar(ui: &Ui, state: &FlowState, flow: &Flow, zoom_buttons: Html) -> Html {
    let application = flow.focus.application().and_then(|id| state.application(id));
    html! {
        <div class="flow-bar row">
            { zoom_buttons }
            if let Some(application) = application {
                { focus_switch(ui, application, &flow.focus) }
            }
            if let Some(record) = &state.query.traced {
                { lineage(ui, record, flow) }
            } else if application.is_none() {
                <p class="small muted">{ HINT }</p>
            }
        </div>
    }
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
    let button = |(label, focus): (String, FlowFocus)| {
        view_button(ui, &label, focus == *current, Msg::Flow(FlowMsg::Focus(focus)))
    };
    html! { <div class="tabs" role="group" aria-label={id()}>{ for all.into_iter().map(button) }</div> }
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
