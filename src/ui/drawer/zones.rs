//! The traffic between zones and its monthly cost, in the Metrics tab.

use std::rc::Rc;

use shore_page_model::state::{Msg, RefreshKey};
use shore_view::message::{Details, Pricing, Purpose, Query, ZoneRates};
use shore_view::text;
use web_sys::HtmlInputElement;
use yew::prelude::*;

use crate::ui::context::{Ui, use_query, use_ui};
use crate::ui::dialogs::frame::Input;
use crate::ui::elements::table_head;

#[derive(PartialEq, Properties)]
pub struct ZoneTrafficProps {
    pub zones: Vec<Rc<str>>,
    pub pricing: Pricing,
    pub refresh: RefreshKey,
}

#[component]
pub fn ZoneTraffic(props: &ZoneTrafficProps) -> Html {
    let ui = use_ui();
    let details = use_query(Query::ZoneRates, props.refresh);
    let rates = if let Some(Details::ZoneRates(rates)) = details.as_deref() { rates.clone() } else { Rc::default() };
    html! {
        <div class="drawer-list zone-traffic" id="drawer-list" tabindex="0" role="tabpanel" aria-label="Metrics">
            <section>
                <header class="apart">
                    <h3>{ "Traffic between zones" }</h3>
                    <p class="small muted">{ format!("Average of the last {} s", rates.seconds) }</p>
                </header>
                { routes(&props.zones, &rates) }
            </section>
            <section>
                <header class="apart"><h3>{ "Monthly cost" }</h3>{ pricing_fields(&ui, props.pricing) }</header>
                { costs(&rates, props.pricing) }
                <p class="small muted">{ props.pricing.assumptions() }</p>
            </section>
        </div>
    }
}

fn routes(zones: &[Rc<str>], rates: &ZoneRates) -> Html {
    let highest = rates.routes.iter().map(|route| route.rates.iter().sum()).fold(1.0, f64::max);
    let cell = |from: &Rc<str>, to: &Rc<str>| {
        if from == to {
            return html! { <td class="muted">{ "same zone" }</td> };
        }
        let parts = Purpose::ALL.into_iter().zip(rates.between(from, to));
        let details: Vec<_> = parts.clone().map(|(it, rate)| format!("{} {}", it.label(), per_second(rate))).collect();
        let bar = |(purpose, rate): (Purpose, f64)| {
            html! { <i class={color(purpose)} style={format!("width:{:.1}%", rate * 100.0 / highest)}></i> }
        };
        html! {
            <td title={details.join(", ")}>
                <b>{ per_second(parts.clone().map(|(_, rate)| rate).sum()) }</b>
                <div class="shares" role="img" aria-label={details.join(", ")}>{ for parts.map(bar) }</div>
            </td>
        }
    };
    let head = |to: &Rc<str>| html! { <th scope="col">{ format!("To {to}") }</th> };
    let row = |from: &Rc<str>| {
        let cells = zones.iter().map(|to| cell(from, to));
        html! { <tr><th scope="row">{ format!("From {from}") }</th><>{ for cells }</></tr> }
    };
    html! {
        <table class="table of-text routes">
            <thead><tr><td></td><>{ for zones.iter().map(head) }</></tr></thead>
            <tbody>{ for zones.iter().map(row) }</tbody>
        </table>
    }
}

fn costs(rates: &ZoneRates, pricing: Pricing) -> Html {
    let row = |label: Html, rate: f64| {
        html! {
            <tr>
                <td>{ label }</td>
                <td>{ per_second(rate * pricing.scale) }</td>
                <td>{ text::format_number(pricing.monthly_gigabytes(rate).round() as i64) }</td>
                <td>{ pricing.monthly_cost(rate) }</td>
            </tr>
        }
    };
    let of_purpose = |purpose: Purpose| {
        row(html! { <><i class={classes!("swatch", color(purpose))}></i>{ purpose.label() }</> }, rates.total(purpose))
    };
    let rate_title = if pricing.scale == 1.0 { "Rate" } else { "Scaled rate" };
    html! {
        <table class="table costs">
            { table_head(&["Traffic", rate_title, "GB in 30 days", "Cost"]) }
            <tbody>
                <>{ for Purpose::ALL.map(of_purpose) }</>
                { row(html! { "Total" }, Purpose::ALL.into_iter().map(|purpose| rates.total(purpose)).sum()) }
            </tbody>
        </table>
    }
}

pub fn pricing_fields(ui: &Ui, pricing: Pricing) -> Html {
    let ui = ui.clone();
    let oninput = Callback::from(move |event: InputEvent| {
        let input = event.target_unchecked_into::<HtmlInputElement>();
        let text = match &*input.name() {
            "price" => format!("{} {}", input.value(), pricing.scale),
            _ => format!("{} {}", pricing.dollars_per_gigabyte, input.value()),
        };
        // The field marks an invalid number, and the note below the table names those in use.
        if let Some(pricing) = Pricing::parse(&text) {
            ui.send(Msg::SetPricing(pricing));
        }
    });
    html! {
        <div class="group small" {oninput}>
            <label class="group">{ "$ per GB" }
                <Input kind="number" name="price" min="0" max={Pricing::MAX_PRICE.to_string()} step="any"
                    value={pricing.dollars_per_gigabyte.to_string()} />
            </label>
            <label class="group">{ "Scale the load by" }
                <Input kind="number" name="scale" min="1" max={Pricing::MAX_SCALE.to_string()} step="any"
                    value={pricing.scale.to_string()} />
            </label>
        </div>
    }
}

fn per_second(bytes: f64) -> String {
    format!("{}/s", text::size(bytes.round() as u64))
}

fn color(purpose: Purpose) -> &'static str {
    match purpose {
        Purpose::Producing => "kind-produce",
        Purpose::Replication => "kind-metadata",
        Purpose::Consuming => "kind-fetch",
    }
}
