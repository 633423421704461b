//! The pane beside a Java file: the instances, the selected operator, errors and printed lines.

use std::collections::BTreeMap;
use std::rc::Rc;

use serde::Serialize;
use shore_page_model::protocol::Command;
use shore_page_model::state::{FlowMsg, FlowState, Msg, TerminalMsg};
use shore_view::message::{Application, Health, Operator, RecordText, StreamsCommand, decode, encode};
use shore_view::text;
use wasm_bindgen::prelude::*;
use web_sys::Element;
use yew::prelude::*;

use crate::ui::browser::to_js;
use crate::ui::context::{Ui, use_ui};
use crate::ui::elements::slim_button;
use crate::ui::flow::tasks::{application_buttons, instance};
use crate::ui::projects;
use crate::ui::{browser, record_text};

#[wasm_bindgen]
extern "C" {
    /// The element that the editor puts beside a Java file.
    #[wasm_bindgen(js_namespace = editorPane, js_name = topologyPane)]
    fn topology_pane() -> Element;

    #[wasm_bindgen(js_namespace = editorPane, js_name = setApplications)]
    fn set_applications(applications: JsValue);

    /// Shows the file of an application. The running code fills a new file, or overwrites it if `replaces` is set.
    #[wasm_bindgen(js_namespace = editorPane, js_name = showTopology)]
    fn show_topology(id: &str, replaces: bool);

    /// Marks the selected line and that of an error in the editor.
    #[wasm_bindgen(js_namespace = editorPane, js_name = markLines)]
    fn mark_lines(selected: Option<u32>, error: Option<u32>);
}

/// `ApplicationState` in `editor/src/topology.ts`.
#[derive(PartialEq, Serialize)]
struct ApplicationState {
    id: Rc<str>,
    source: Rc<str>,
    health: Health,
}

#[derive(PartialEq, Properties)]
pub struct TopologyProps {
    pub state: Rc<FlowState>,
    pub is_paused: bool,
}

#[component]
pub fn TopologyPane(TopologyProps { state, is_paused }: &TopologyProps) -> Html {
    let ui = use_ui();
    let unchanged = state.unchanged_application();
    let selected =
        state.operator.as_ref().and_then(|(id, index)| unchanged.filter(|it| it.id == *id)?.operators.get(*index));
    let rejection = state.rejection();
    let error_line = rejection.as_ref().or(unchanged.and_then(Application::failure)).and_then(|error| error.line);
    let summarize =
        |it: &Application| ApplicationState { id: it.id.clone(), source: it.source.clone(), health: it.health() };
    use_effect_with(Vec::from_iter(state.applications.iter().map(summarize)), |all| set_applications(to_js(all)));
    use_effect_with(state.revealed.clone(), |(id, number)| {
        if *number > 0 {
            show_topology(id, false);
        }
    });
    use_effect_with((selected.map(|it| it.line), error_line), |&(selected, error)| mark_lines(selected, error));

    let saved = state.applications.iter().filter(|_| state.is_stored).map(|it| (it.id.clone(), it.configs.clone()));
    use_effect_with(Vec::from_iter(saved), {
        let ui = ui.clone();
        move |all| {
            for (id, configs) in all {
                projects::save_editor_entry(&ui, &configs_key(id), &browser::to_base64(&encode(configs)));
            }
        }
    });

    let Some((id, source)) = &state.edited else { return Html::default() };
    let application = state.application(id);
    let on_command = |command: StreamsCommand| {
        let ui = ui.clone();
        let id = id.clone();
        Callback::from(move |_| send_command(&ui, id.clone(), command.clone()))
    };
    let content = html! {
        <>
            <div class="group">
                { application_buttons(&ui, id, application.is_some()) }
                { slim_button("Describe", on_command(StreamsCommand::Describe(source.clone()))) }
                { slim_button("Export", on_command(StreamsCommand::Export(source.clone()))) }
            </div>
            if let Some(error) = rejection.as_ref().or(application.and_then(Application::failure)) {
                <p class="form-error tinted tone-bad" role="alert">{ error.text.clone() }</p>
            }
            if let Some(Ok(text)) = &state.result { <pre>{ text.clone() }</pre> }
            if let Some(application) = application {
                { for application.instances.iter().map(|it| instance(&ui, application, it)) }
                if *is_paused && application.health() == Health::Busy {
                    <p class="muted">{ "The clock is paused. Press Play to continue." }</p>
                }
                { advice(&ui, application, state.has_unapplied_code()) }
                { selected.map(operator) }
                <pre role="log" aria-label="Printed lines" tabindex="0">{ printed_lines(application) }</pre>
            } else {
                <p class="muted">{ format!("Run starts this topology as the Kafka Streams application {id}.") }</p>
            }
        </>
    };
    create_portal(content, topology_pane())
}

/// The result appears in the pane instead of a toast.
pub fn send_command(ui: &Ui, application: Rc<str>, command: StreamsCommand) {
    ui.send(Msg::Flow(FlowMsg::CommandSent(ui.link.command(Command::Streams(application, command)))));
}

/// A reload restores only running instances. The configs of a stopped application stay in the browser, like its code.
pub fn saved_configs(id: &str) -> BTreeMap<String, String> {
    projects::editor_entry(&configs_key(id)).and_then(|text| decode(&browser::from_base64(&text))).unwrap_or_default()
}

fn configs_key(id: &str) -> String {
    format!("configs {id}")
}

fn printed_lines(application: &Application) -> String {
    application.log.iter().map(|line| format!("{line}\n")).collect()
}

fn advice(ui: &Ui, application: &Application, is_edited: bool) -> Html {
    let id = application.id.clone();
    let most_received = application.operators.iter().map(|operator| operator.received).max();
    let has_no_input = application.health() == Health::Running && most_received == Some(0);
    let reset = format!(
        "kafka-streams-application-reset --bootstrap-server localhost:9092 --force \
         --application-id {id} --input-topics {}",
        application.input_topics.join(",")
    );
    html! {
        if application.health() == Health::Down && !ui.guide.is_lesson {
            <p class="muted">
                { "It will continue from its committed offsets. Deleting its group removes it from the view. " }
                { slim_button("Reset in the terminal", ui.on_send(Msg::Terminal(TerminalMsg::Type(reset.into())))) }
            </p>
        } else if is_edited {
            <p class="muted">
                { "This code is not applied yet. " }
                { slim_button("Load the running code", Callback::from(move |_| show_topology(&id, true))) }
            </p>
        } else if has_no_input && !ui.guide.is_lesson {
            <p class="muted">{ "No new input yet. To process records again, stop the application and reset it." }</p>
        }
    }
}

fn operator(operator: &Operator) -> Html {
    if let Some(rows) = operator.global_rows {
        return html! { <p>{ format!("This global table has {}.", text::count(rows, "row")) }</p> };
    }
    let pair = |record: &RecordText| html! { <>{ record_text::key(record) }{ " " }{ record_text::value(record) }</> };
    let sample = |record: &Option<RecordText>| record.as_ref().map_or("none".into(), pair);
    let omitted_rows = operator.store_size.saturating_sub(operator.store_rows.len());
    html! {
        <dl class="facts">
            <dt><code><b>{ &operator.method }</b></code></dt>
            <dd>{ format!("{} in, {} out", text::count(operator.received, "record"), operator.forwarded) }</dd>
            <dt>{ "Last input" }</dt><dd>{ sample(&operator.last_input) }</dd>
            <dt>{ "Last output" }</dt><dd>{ sample(&operator.last_output) }</dd>
            if operator.store_size > 0 {
                <dt>{ "Store" }</dt>
                <dd>
                    { for operator.store_rows.iter().map(|row| html! { <div>{ pair(row) }</div> }) }
                    if omitted_rows > 0 { { format!("and {}", text::count(omitted_rows, "more row")) } }
                </dd>
            }
            if operator.dropped > 0 {
                <dt>{ "Dropped" }</dt>
                <dd>{ format!("{}, the last one because {}", operator.dropped, operator.drop_reason) }</dd>
            }
        </dl>
    }
}
