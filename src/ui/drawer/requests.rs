//! The list of requests.

use std::rc::Rc;

use shore_page_model::state::{RequestKind, Selection};
use shore_view::message::Exchange;
use shore_view::text;
use yew::prelude::*;

use super::use_row_count;
use crate::ui::context::use_ui;
use crate::ui::live::clock::time_text;

#[derive(PartialEq, Properties)]
pub struct RequestListProps {
    pub requests: Vec<Rc<Exchange>>,
    /// Whether there are any requests before filtering.
    pub has_requests: bool,
    /// The id of the request in the panel.
    pub selected: Option<u64>,
    /// Drawn above the list.
    pub figure: Html,
}

#[component]
pub fn RequestList(props: &RequestListProps) -> Html {
    let scroll = use_node_ref();
    let (limit, onscroll) = use_row_count(&scroll);
    let empty_text = if props.has_requests { "No requests match the filter" } else { "No requests yet" };
    html! {
        <div class="drawer-list" id="drawer-list" ref={scroll} {onscroll} tabindex="0" role="tabpanel"
            aria-label="Requests, newest first">
            { props.figure.clone() }
            <table class="log">
                <thead>
                    <tr>
                        <th class="col-time">{ "Time" }</th>
                        <th class="col-api">{ "Request" }</th>
                        <th class="col-client">{ "Client" }</th>
                        <th class="col-broker wide">{ "Broker" }</th>
                        <th class="wide">{ "Details" }</th>
                        <th class="col-size number">{ "Sent" }</th>
                        <th class="col-size number">{ "Received" }</th>
                        <th class="col-latency number">{ "Latency" }</th>
                    </tr>
                </thead>
                <tbody>
                    { for props.requests.iter().take(limit).map(|request| html! {
                        <RequestRow key={request.id} request={request.clone()}
                            selected={props.selected == Some(request.id)} />
                    }) }
                </tbody>
            </table>
            if props.requests.is_empty() {
                <p class="empty-list">{ empty_text }</p>
            }
        </div>
    }
}

#[derive(PartialEq, Properties)]
struct RowProps {
    request: Rc<Exchange>,
    selected: bool,
}

#[component]
fn RequestRow(props: &RowProps) -> Html {
    let ui = use_ui();
    let request = &props.request;
    let select = ui.on_select(Selection::Exchange { id: request.id });
    let response_size = request.response.as_ref().map(|response| text::size(u64::from(response.bytes)));
    let error = request.response.as_ref().and_then(|response| response.error.clone());
    html! {
        <tr class={classes!(props.selected.then_some("selected"))} onclick={select}>
            <td class="mono muted">{ time_text(request.sent_micros) }</td>
            <td>
                <button>
                    <i class={format!("swatch kind-{}", RequestKind::of(request.api_key).slug())}></i>
                    <span class="name">{ text::api_name(request.api_key) }</span>{ " " }
                    <span class="muted small">{ format!("v{}", request.version) }</span>
                </button>
            </td>
            <td>{ request.client.clone() }</td>
            <td class="wide">{ request.broker }</td>
            <td class="wide">
                if let Some(error) = error {
                    <span class="error">{ error }{ " " }</span>
                }
                { request.summary.clone() }
            </td>
            <td class="number size">{ text::size(u64::from(request.request_bytes)) }</td>
            <td class="number size">{ response_size }</td>
            <td class={classes!("number", request.response.is_none().then_some("no-response"))}>
                { request.latency_text() }
            </td>
        </tr>
    }
}
