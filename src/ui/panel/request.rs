//! A request and its response, field by field.

use std::rc::Rc;

use shore_page_model::state::{App, RequestKind, request_faults};
use shore_sim::Action;
use shore_view::message::{Details, Exchange, FrameDetails, Query};
use shore_view::text;
use web_sys::HtmlSelectElement;
use yew::prelude::*;

use super::fields::Fields;
use super::{Sheet, facts, placeholder};
use crate::ui::context::{use_query, use_ui};
use crate::ui::live::clock::time_text;
use crate::ui::live::source;

pub fn request(app: &App) -> Html {
    match &app.exchange {
        Some(exchange) => html! { <RequestPanel exchange={exchange.clone()} /> },
        None => {
            html! { <Sheet title="Request"><p class="muted">{ "This request is no longer in the list." }</p></Sheet> }
        }
    }
}

#[derive(PartialEq, Properties)]
struct RequestProps {
    exchange: Rc<Exchange>,
}

#[component]
fn RequestPanel(props: &RequestProps) -> Html {
    let exchange = &props.exchange;
    // Repeat the query when the response arrives.
    let details = use_query(Query::Exchange { id: exchange.id }, exchange.response.is_some());
    let kind = RequestKind::of(exchange.api_key);
    let mut rows = vec![
        ("Client", exchange.client.to_string()),
        ("Broker", exchange.broker.to_string()),
        ("Sent at", time_text(exchange.sent_micros)),
        ("Correlation id", exchange.correlation.to_string()),
    ];
    rows.push(("Latency", exchange.latency_text()));
    rows.extend(
        exchange.response.iter().map(|response| ("Error", response.error.as_deref().unwrap_or("none").to_owned())),
    );
    let title = format!("{} v{}", text::api_name(exchange.api_key), exchange.version);
    html! {
        <Sheet {title} subtitle={exchange.summary.to_string()}>
            <p class={format!("group kind-{}", kind.slug())}><i class="swatch"></i>{ kind.label() }</p>
            { facts(&rows) }
            <MakeFail key={exchange.api_key} exchange={exchange.clone()} />
            { match details.as_deref() {
                Some(Details::Exchange(frames)) => html! {
                    <>
                        { frame("Request", &frames.request) }
                        { for frames.response.iter().map(|response| frame("Response", response)) }
                    </>
                },
                other => placeholder(other),
            } }
        </Sheet>
    }
}

#[derive(PartialEq, Properties)]
struct MakeFailProps {
    exchange: Rc<Exchange>,
}

#[component]
fn MakeFail(props: &MakeFailProps) -> Html {
    let ui = use_ui();
    let select = use_node_ref();
    let choices = request_faults::choices(&props.exchange);
    if choices.is_empty() {
        return Html::default();
    }
    let request = format!("next {} of {}", text::api_name(props.exchange.api_key), props.exchange.client);
    let options: Vec<Html> = (0..)
        .zip(&choices)
        .map(|(index, (label, _))| html! { <option selected={index == 0}>{ label }</option> })
        .collect();
    let onclick = {
        let select = select.clone();
        let notice = format!("The {request} will fail. The Events tab shows when.");
        Callback::from(move |_| {
            let index = select.cast::<HtmlSelectElement>().map_or(0, |select| select.selected_index());
            if let Some((_, rule)) = choices.get(index as usize) {
                ui.command(Action::Rule(rule.clone()));
                if !source().confirms_faults() {
                    ui.notify(&notice, false);
                }
            }
        })
    };
    html! {
        <div class="make-fail stack">
            <label class="field">
                <span>{ format!("Fault for the {request}") }</span><select ref={select}>{ options }</select>
            </label>
            <button class="button" data-anchor="control:make-fail" {onclick}>{ "Make this fail" }</button>
        </div>
    }
}

fn frame(title: &'static str, frame: &FrameDetails) -> Html {
    html! {
        <Fields {title} fields={frame.fields.clone()} bytes={frame.bytes.clone()} total_bytes={frame.total_bytes} />
    }
}
