//! The cards and the panels of real clients.

use std::rc::Rc;

use shore_page_model::state::{Msg, Tab};
use shore_sim::{Action, Rule, RuleEffect};
use shore_view::message::{ClientAccess, Evidence, LiveClient, LiveGroup};
use shore_view::text;
use yew::prelude::*;

use super::clock::time_in_seconds;
use crate::ui::context::Ui;
use crate::ui::elements::table_head;
use crate::ui::icons::{self, icon};
use crate::ui::security::client_access;

/// The lines of a card below its name.
pub fn card_lines(client: &LiveClient, access: &ClientAccess) -> Html {
    html! {
        <>
            <p class="small muted target wraps">{ client.software.as_deref().unwrap_or("software not reported") }</p>
            { client_access(access) }
            if !client.is_connected {
                <p class="small muted">{ "disconnected" }</p>
            }
            { facts("live-figures", &client.figures) }
        </>
    }
}

/// Nothing without findings.
pub fn findings_button(ui: &Ui, findings: u32) -> Html {
    html! {
        if findings > 0 {
            <button class="tag tone-warning above finding-count" title="Show the advice"
                onclick={ui.on_send(Msg::ShowTab(Tab::Advice))}>
                { icon(icons::WARNING) }{ text::count(findings, "finding") }
            </button>
        }
    }
}

/// `unseen` is what a broker cannot know about this kind of client.
pub fn panel(ui: &Ui, client: &LiveClient, details: Html, unseen: &'static str) -> Html {
    let evidence = Evidence { client: client.id.clone(), ..Evidence::default() };
    let title = format!("Requests of {}", text::escape(client.id.as_bytes(), 40));
    let close = Rule { client: Some(client.id.to_string()), ..Rule::new(RuleEffect::Close { is_applied: false }) };
    html! {
        <>
            { findings_button(ui, client.findings) }
            { facts("facts", &client.identity) }
            <section><h3>{ "Seen in its requests" }</h3>{ facts("facts", &client.behaviour) }</section>
            { details }
            <p class="small muted">{ unseen }</p>
            <div class="actions row">
                <button class="button" onclick={ui.on_send(Msg::ShowEvidence(title.into(), evidence))}>
                    { "Show its requests" }
                </button>
                if client.is_connected && client.pool.is_empty() {
                    <button class="button" title="Breaks the connection of its next request"
                        onclick={ui.on_command(Action::Rule(close))}>{ "Disconnect" }</button>
                }
            </div>
        </>
    }
}

pub fn rebalances(group: &LiveGroup) -> Html {
    html! {
        <table class="table rebalance-list">
            { table_head(&["Time", "Reason", "Took"]) }
            <tbody>
                { for group.rebalances.iter().map(|rebalance| html! {
                    <tr>
                        <td class="mono">{ time_in_seconds(rebalance.start_micros) }</td>
                        <td>{ rebalance.reason.clone() }</td>
                        <td>{ rebalance.duration_micros.map_or("in progress".to_owned(), text::duration) }</td>
                    </tr>
                }) }
            </tbody>
        </table>
    }
}

fn facts(class: &'static str, rows: &[(Rc<str>, Rc<str>)]) -> Html {
    html! {
        <dl {class}>
            { for rows.iter().map(|(label, value)| html! {
                <><dt>{ label.clone() }</dt><dd>{ value.clone() }</dd></>
            }) }
        </dl>
    }
}
