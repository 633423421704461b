//! The cards of clients, applications, operators and stores.

use std::rc::Rc;

use shore_page_model::state::{FlowMsg, FlowState, Msg, Selection};
use shore_view::message::{
    Application, ClientNode, Flow, FlowFocus, FlowNode, Layers, NodeContent, OperatorNode, StoreRow, StoreRows,
};
use shore_view::text;
use web_sys::HtmlInputElement;
use yew::prelude::*;

use super::connect;
use super::tasks::health_dot;
use super::topic::TopicCard;
use crate::ui::context::Ui;
use crate::ui::elements::{select_button, slim_button};
use crate::ui::record_text;

/// Topics without edges stand below the graph. Edges that passed behind one would seem to end there.
pub fn graph(ui: &Ui, state: &FlowState, flow: &Flow) -> Html {
    let is_unconnected = |node: &mut FlowNode| {
        let has_edge = flow.edges.iter().any(|edge| edge.path.contains(&node.id));
        flow.focus == FlowFocus::Cluster && matches!(node.content, NodeContent::Topic(_)) && !has_edge
    };
    let mut connected = flow.layers.clone();
    let unconnected: Vec<FlowNode> =
        connected.iter_mut().flat_map(|layer| layer.extract_if(.., is_unconnected)).collect();
    connected.retain(|layer| !layer.is_empty());
    html! {
        <>
            { layers(ui, state, &connected) }
            if !unconnected.is_empty() {
                <div class="unconnected row">{ for unconnected.iter().map(|it| node(ui, state, it)) }</div>
            }
        </>
    }
}

fn layers(ui: &Ui, state: &FlowState, layers: &Layers) -> Html {
    let layer = |(index, nodes): (usize, &Vec<FlowNode>)| {
        html! { <div key={index} class="layer">{ for nodes.iter().map(|it| node(ui, state, it)) }</div> }
    };
    html! { <div class="layers">{ for layers.iter().enumerate().map(layer) }</div> }
}

pub fn failure(ui: &Ui, application: &Application) -> Html {
    let show_code = ui.on_send(Msg::Flow(FlowMsg::ShowCode(application.id.clone(), None)));
    html! {
        if let Some(failure) = application.failure() {
            <p class="failure clamped">{ failure.text.clone() }</p>
            <p>{ slim_button("Show the whole error", show_code) }</p>
        }
    }
}

fn node(ui: &Ui, state: &FlowState, FlowNode { id, content }: &FlowNode) -> Html {
    let card = match content {
        NodeContent::Producer(it) => Some(client(ui, id, it, Selection::Producer { name: it.name.clone() })),
        NodeContent::Group(it) => Some(client(ui, id, it, Selection::Group { id: it.name.clone() })),
        NodeContent::Topic(topic) => {
            let selected = state.query.traced.clone().filter(|record| record.topic == topic.name);
            let is_focused = state.query.focus != FlowFocus::Cluster;
            Some(html! { <TopicCard topic={topic.clone()} {selected} {is_focused} /> })
        }
        NodeContent::Application { id: name, layers, omitted_operators } => {
            state.application(name).map(|it| application(ui, state, id, it, layers, *omitted_operators))
        }
        NodeContent::Operator(it) => operator(ui, state, id, it),
        NodeContent::Connector(it, attached) => Some(connect::connector(ui, id, it, attached.as_ref())),
        NodeContent::System(it) => Some(connect::system(ui, it)),
        NodeContent::Waypoint => Some(html! { <i class="waypoint" data-anchor={id.clone()}></i> }),
    };
    html! { <key={&**id}>{ card }</> }
}

fn client(ui: &Ui, id: &Rc<str>, client: &ClientNode, selection: Selection) -> Html {
    let dot = match (&client.error, client.is_running) {
        (Some(_), _) => "dot-error",
        (None, true) => "on",
        (None, false) => "off",
    };
    html! {
        <div class="card flow-node" data-anchor={id.clone()}>
            <header>
                <i class={classes!("dot", dot)}></i>
                { select_button(ui, client.name.clone(), selection) }
                <small>{ client.kind.clone() }</small>
            </header>
            <p>{ &client.summary }</p>
            if let Some(error) = &client.error {
                <p class="failure clamped" title={error.clone()}>{ error.clone() }</p>
            }
        </div>
    }
}

fn application(
    ui: &Ui,
    state: &FlowState,
    id: &Rc<str>,
    application: &Application,
    inside: &Layers,
    omitted: usize,
) -> Html {
    let (label, focus) = match state.query.focus {
        FlowFocus::Cluster => ("Open", FlowFocus::Operators(application.id.to_string())),
        _ => ("Close", FlowFocus::Cluster),
    };
    let show_code = ui.on_send(Msg::Flow(FlowMsg::ShowCode(application.id.clone(), None)));
    html! {
        <div class="card flow-node application" data-anchor={id.clone()}>
            <header>
                { health_dot(application.health()) }
                <button class="button plain slim" title="Show its code" onclick={show_code}>
                    { application.id.clone() }
                </button>
                <small>{ format!("Kafka Streams, {}", application.summary()) }</small>
                { slim_button(label, ui.on_send(Msg::Flow(FlowMsg::Focus(focus)))) }
            </header>
            { failure(ui, application) }
            { layers(ui, state, inside) }
            if application.instances.len() > 1 { <p>{ "In and out: since each task started" }</p> }
            if omitted > 0 { <p>{ format!("and {}", text::count(omitted, "more operator")) }</p> }
        </div>
    }
}

fn operator(ui: &Ui, state: &FlowState, id: &Rc<str>, node: &OperatorNode) -> Option<Html> {
    let operator = state.application(&node.application)?.operators.get(node.index)?;
    let is_selected = state.operator == Some((node.application.clone(), node.index));
    let onclick = ui.on_send(Msg::Flow(FlowMsg::ShowCode(node.application.clone(), Some(node.index))));
    let store = |(rows, changelog): &(StoreRows, Option<FlowNode>)| {
        html! { <>{ store(ui, state, rows) }{ changelog.as_ref().map(|topic| self::node(ui, state, topic)) }</> }
    };
    let [received, forwarded] = [operator.received, operator.forwarded].map(|count| text::format_number(count as i64));
    let counts = match operator.global_rows {
        Some(rows) => text::count(rows, "row"),
        None if operator.received > 0 => format!("{received} in, {forwarded} out"),
        None => "–".to_owned(),
    };
    let class = classes!(
        "operator-group",
        node.reads_input_topic.then_some("reads-input"),
        node.writes_output_topic.then_some("writes-output")
    );
    Some(html! {
        <div {class}>
            <button class="operator card" data-anchor={id.clone()} aria-pressed={is_selected.to_string()}
                title={operator.code.clone()} {onclick}>
                <b>{ &operator.method }</b>
                if !operator.code.is_empty() { <code class="truncate">{ &operator.code }</code> }
                <small title="Since the current tasks have started">{ counts }</small>
                if operator.dropped > 0 {
                    <small class="dropped">{ format!("{} dropped", operator.dropped) }</small>
                }
            </button>
            if !node.stores.is_empty() { <div class="stores stack">{ for node.stores.iter().map(store) }</div> }
        </div>
    })
}

fn store(ui: &Ui, state: &FlowState, store: &StoreRows) -> Html {
    let ui = ui.clone();
    let oninput = move |event: InputEvent| {
        ui.send(Msg::Flow(FlowMsg::Search(event.target_unchecked_into::<HtmlInputElement>().value().into())));
    };
    let row = |row: &StoreRow| {
        html! {
            <li class={classes!(row.change.is_some().then_some("changed"), row.is_traced.then_some("traced"))}
                title={record_text::tooltip(&row.text)}>
                { record_text::key(&row.text) }{ record_text::value(&row.text) }<small>{ row.change.clone() }</small>
            </li>
        }
    };
    let partition = |(title, rows): &(String, Vec<StoreRow>)| {
        html! { <div><small>{ title }</small><ul>{ for rows.iter().map(row) }</ul></div> }
    };
    let search = &state.query.search;
    let has_no_match = !search.is_empty() && store.partitions.iter().all(|(_, rows)| rows.is_empty());
    html! {
        <div class="flow-node state-store" data-anchor={store.id.clone()}>
            <header>
                <b title={store.name.clone()}>{ &store.name }</b>
                <small>{ format!("State store, {}", text::count(store.size, "row")) }</small>
                <input type="search" placeholder="Filter" aria-label={format!("Filter {}", store.name)}
                    value={search.to_string()} {oninput} />
            </header>
            <div>{ for store.partitions.iter().map(partition) }</div>
            if has_no_match { <p>{ "No key begins with this text." }</p> }
        </div>
    }
}
