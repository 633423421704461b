//! The panel beside the stage: details of what the visitor has selected.

mod batch;
mod events;
mod fields;
mod group;
mod history;
mod host;
mod legend;
mod member;
mod node;
mod partition;
mod producer;
mod quorum;
mod record;
mod request;
mod state_diagram;
mod summary;
mod topic;
mod transaction;

use std::rc::Rc;

use shore_page_model::state::{App, Msg, Selection};
use shore_sim::ClientSpec;
use shore_view::message::Details;
use shore_view::text;
use wasm_bindgen::JsCast;
use web_sys::{Element, HtmlElement};
use yew::prelude::*;

pub use self::events::event_text;
pub use self::legend::{FlowLegend, Legend};
pub use self::record::format_choices;
pub use self::topic::Configs;
use super::browser;
use super::context::{Ui, use_ui};
use super::dialogs::setting_rows;
use super::icons::{self, icon};
use super::live::source;

#[derive(PartialEq, Properties)]
pub struct PanelProps {
    pub app: Rc<App>,
}

#[component]
pub fn Panel(props: &PanelProps) -> Html {
    let app = &props.app;
    let node = use_node_ref();
    use_focus(&node, &app.selection);
    let content = match &app.selection {
        None => Html::default(),
        Some(Selection::Quorum) => quorum::quorum(app),
        Some(Selection::Node { id }) => node::node(app, *id),
        Some(Selection::Topic { name }) => topic::topic(app, name),
        Some(Selection::Partition { topic, partition }) => partition::partition(app, topic, *partition),
        Some(Selection::Batch { topic, partition, offset }) => {
            html! { <batch::BatchPanel topic={topic.clone()} partition={*partition} offset={*offset} /> }
        }
        Some(Selection::Record { topic, partition, offset }) => {
            html! {
                <record::RecordPanel app={app.clone()} topic={topic.clone()} partition={*partition} offset={*offset} />
            }
        }
        Some(Selection::Sent { id }) => history::sent_record(app, *id),
        Some(Selection::Exchange { .. }) => request::request(app),
        Some(Selection::Producer { name }) => producer::producer(app, name),
        Some(Selection::Group { id }) => group::group(app, id),
        Some(Selection::Member { group, name }) => member::member(app, group, name),
        Some(Selection::Transaction { id }) => transaction::transaction(app, id),
    };
    // A new key for each selection resets the scroll position and the component state.
    let key = format!("{:?}", app.selection);
    html! {
        <aside {key} ref={node} class="panel-region" hidden={app.selection.is_none()} aria-label="Details">
            { content }
        </aside>
    }
}

/// Moves the keyboard focus into the panel when it opens, and back when it closes.
#[hook]
fn use_focus(panel: &NodeRef, selection: &Option<Selection>) {
    let opener = use_mut_ref(|| None::<HtmlElement>);
    // The focus when the selection changed. A render may remove the focused element, and there may be several renders
    // before the effect runs.
    let last_focus = use_mut_ref(|| (None::<Selection>, None, false));
    if last_focus.borrow().0 != *selection {
        let focused = browser::focused();
        let is_inside = match (&focused, panel.cast::<Element>()) {
            (Some((element, _)), Some(panel)) => panel.contains(Some(element)),
            _ => false,
        };
        *last_focus.borrow_mut() = (selection.clone(), focused, is_inside);
    }
    let panel = panel.clone();
    use_effect_with(selection.clone(), move |selection| {
        let Some(panel) = panel.cast::<Element>() else { return };
        let (_, focused, is_inside) = last_focus.borrow().clone();
        match (selection, focused) {
            (Some(_), Some((element, is_focus_visible))) if is_focus_visible || is_inside => {
                if !is_inside {
                    *opener.borrow_mut() = Some(element);
                }
                let heading = panel.query_selector("h2").ok().flatten();
                if let Some(heading) = heading.and_then(|heading| heading.dyn_into::<HtmlElement>().ok()) {
                    let _ = heading.focus();
                }
            }
            (Some(_), _) => *opener.borrow_mut() = None,
            (None, _) => {
                // The opener may be gone, for example a batch that is no longer shown.
                let opener = opener.borrow_mut().take().filter(|opener| opener.is_connected());
                let main = || panel.closest("main").ok().flatten()?.dyn_into::<HtmlElement>().ok();
                if let Some(element) = opener.or_else(|| if is_inside { main() } else { None }) {
                    let _ = element.focus();
                }
            }
        }
    });
}

#[derive(PartialEq, Properties)]
struct SheetProps {
    title: AttrValue,
    #[prop_or_default]
    subtitle: AttrValue,
    /// The title is a name that other places may have shortened.
    #[prop_or_default]
    is_name: bool,
    children: Html,
}

/// The frame of all panels: title, close button, content.
#[component]
fn Sheet(props: &SheetProps) -> Html {
    let ui = use_ui();
    let close = ui.on_send(Msg::Select(None));
    let title = props.title.clone();
    let copy = ui.on_click(move |ui| ui.copy(title.to_string()));
    html! {
        <div class="panel stack">
            <header>
                <div>
                    <h2 tabindex="-1">{ props.title.clone() }</h2>
                    if !props.subtitle.is_empty() {
                        <p class="small muted">{ props.subtitle.clone() }</p>
                    }
                </div>
                if props.is_name && source().has_real_load() {
                    <button class="button plain icon" onclick={copy} aria-label="Copy the name" title="Copy the name">
                        { icon(icons::COPY) }
                    </button>
                }
                <button class="button plain icon" onclick={close} aria-label="Close" title="Close (Esc)">
                    { icon(icons::CLOSE) }
                </button>
            </header>
            { props.children.clone() }
        </div>
    }
}

/// A list of names and values.
fn facts(rows: &[(&'static str, String)]) -> Html {
    html! {
        <dl class="facts">
            { for rows.iter().map(|(name, value)| html! { <key={*name}><dt>{ *name }</dt><dd>{ value }</dd></> }) }
        </dl>
    }
}

/// The settings of a simulated client, after some rows of the panel's own.
fn settings(client: &ClientSpec, mut rows: Vec<(&'static str, String)>) -> Html {
    rows.extend(setting_rows(client));
    html! { <div class="setting-rows">{ facts(&rows) }</div> }
}

/// A button with the name of a partition. Shows the partition in the panel.
pub fn partition_button(ui: &Ui, topic: &Rc<str>, index: i32) -> Html {
    let selection = Selection::Partition { topic: topic.clone(), partition: index };
    html! {
        <button class="button plain slim" onclick={ui.on_select(selection)}>
            <code>{ text::partition(topic, index) }</code>
        </button>
    }
}

/// A placeholder for details that the worker has not sent yet, or can no longer find.
fn placeholder(details: Option<&Details>) -> Html {
    match details {
        Some(Details::Unavailable { reason }) => html! { <p class="muted">{ reason.clone() }</p> },
        _ => html! { <p class="muted">{ "Loading" }</p> },
    }
}
