//! Producers and transactional ids.

use std::rc::Rc;

use shore_experiment::scenario::clock;
use shore_lesson::Control;
use shore_page_model::state::summary::outcomes::{self, Tone};
use shore_page_model::state::{Msg, Selection};
use shore_sim::{Action, ClientAction, ClientSpec, ProducerSpec, Rate};
use shore_view::message::{OutcomeFilter, Producer, Transaction};
use shore_view::text;
use yew::prelude::*;

use crate::ui::context::{Ui, use_ui};
use crate::ui::elements::{counter, since_reload};
use crate::ui::live;
use crate::ui::live::source;
use crate::ui::security::client_access;

#[derive(PartialEq, Properties)]
pub struct ProducerProps {
    pub producer: Rc<Producer>,
    pub selected: bool,
}

#[component]
pub fn ProducerCard(props: &ProducerProps) -> Html {
    let ui = use_ui();
    let producer = &props.producer;
    let dot = match (&producer.last_error, producer.running) {
        (Some(_), _) => "dot-error",
        (None, true) => "on",
        (None, false) => "off",
    };
    let acks = producer.acks.as_ref().filter(|_| ui.guide.explains("acks"));
    let acks = acks.map(|acks| html! { <code class="setting">{ format!("acks={acks}") }</code> });
    html! {
        <article class={classes!("card", "client", "stack", props.selected.then_some("selected"))}
            data-anchor={format!("client:{}", producer.name)}>
            <button class="card-button" aria-label={format!("Producer {}", producer.name)}
                onclick={ui.on_select(Selection::Producer { name: producer.name.clone() })}></button>
            <p class="name"><i class={classes!("dot", dot)}></i><span>{ live::name(&producer.name) }</span>
                if source().sees_inside_clients() { { acks.clone() } }
            </p>
            if !producer.topic.is_empty() {
                <p class="small muted target">{ "to " }<code>{ live::name(&producer.topic) }</code>
                    if producer.topics.len() > 1 { { format!(" and {} more", producer.topics.len() - 1) } }
                </p>
            }
            if let Some(client) = &producer.live {
                <p class="target">{ acks }</p>
                { live::clients::card_lines(client, &producer.access) }
                { live::clients::findings_button(&ui, client.findings) }
            } else {
                { simulated_state(&ui, producer) }
            }
        </article>
    }
}

fn burst(producer: &Producer) -> Option<Html> {
    // Most producers have none, and a card is drawn in every frame.
    let settings = Some(&producer.settings).filter(|settings| settings.contains("burst-rate="))?;
    let Ok(Action::Add(ClientSpec::Producer(ProducerSpec { burst: Some(burst), .. }))) = settings.parse() else {
        return None;
    };
    let [start, end] = [burst.start, burst.start + burst.length].map(clock);
    let rate = text::rate(burst.rate.in_1000_seconds() as u32);
    Some(html! { <p class="small muted">{ format!("Burst of {rate}/s, {start} to {end}") }</p> })
}

/// What a producer reports about itself.
fn simulated_state(ui: &Ui, producer: &Rc<Producer>) -> Html {
    html! {
        <>
            { client_access(&producer.access) }
            { super::zone::zone_line(producer.zone.as_ref()) }
            { burst(producer) }
            { record_counts(ui, producer) }
            { buffer_state(producer) }
            if let Some(transactions) = &producer.transactions {
                <p class="figures">
                    { counter(transactions.committed as i64, " committed") }
                    { counter(transactions.aborted as i64, " aborted") }
                </p>
            }
            if let Some(error) = &producer.last_error {
                <p class="small failing">{ error.clone() }</p>
            }
            if ui.guide.shows(Control::Batching) {
                <p class="figures">
                    <span><b>{ producer.batching.0 }</b>{ " per batch" }</span>
                    <span><b>{ producer.batching.1 }</b>{ " requests/s" }</span>
                </p>
            }
            <RateControl producer={producer.clone()} />
        </>
    }
}

/// Nothing while the buffer has plenty of space.
fn buffer_state(producer: &Producer) -> Html {
    const NOTABLE_PERCENT: u64 = 10;
    html! {
        <>
            if producer.buffer_percent >= NOTABLE_PERCENT {
                <p class="small">{ format!("Buffer {}% full", producer.buffer_percent) }</p>
            }
            if producer.blocked_seconds > 0 {
                <p class="small failing">{ format!("send blocked for {} s", producer.blocked_seconds) }</p>
            }
            if producer.buffer_timeouts > 0 {
                <p class="small failing">{ text::count(producer.buffer_timeouts, "send") }{ " timed out" }</p>
            }
        </>
    }
}

/// One figure while all is well. Otherwise what was sent, what is stored, and each exception.
fn record_counts(ui: &Ui, producer: &Producer) -> Html {
    let counts = &producer.counts;
    let counts_acks = producer.expects_acks() && ui.guide.explains("acknowledgement");
    let (count, label) = if counts_acks { (counts.acknowledged, " acknowledged") } else { (counts.sent, " sent") };
    let mut exceptions = outcomes::exceptions(counts);
    if producer.is_stalled() {
        exceptions.retain(|(.., filter)| *filter != OutcomeFilter::Retried);
        exceptions.push((
            format!("{} waiting", text::format_number(counts.pending)),
            Tone::Warning,
            OutcomeFilter::All,
        ));
    }
    let in_log = if ui.guide.explains("leader") { " in the leader's log" } else { " in the log" };
    let exception_button = |(label, tone, outcome): &(String, Tone, OutcomeFilter)| {
        let topic = Some(producer.topic.clone()).filter(|topic| !topic.is_empty());
        let class = classes!("outcome", "above", tone.slug());
        let onclick = ui.on_send(Msg::ShowRecords { outcome: *outcome, topic });
        html! { <button {class} title="Show these records" {onclick}>{ label }</button> }
    };
    html! {
        <>
            <>{ for exceptions.iter().map(exception_button) }</>
            <p class="figures">
                if !exceptions.is_empty() && counts_acks {
                    { counter(counts.sent, " sent") }
                }
                { counter(count, label) }
                if !exceptions.is_empty() {
                    { counter(counts.in_log, in_log) }
                }
            </p>
            { since_reload(&ui.guide) }
        </>
    }
}

#[derive(PartialEq, Properties)]
pub struct TransactionProps {
    pub transaction: Rc<Transaction>,
    pub selected: bool,
}

#[component]
pub fn TransactionCard(props: &TransactionProps) -> Html {
    let ui = use_ui();
    let transaction = &props.transaction;
    let (dot, state) = match &*transaction.state {
        "Ongoing" => ("busy", "ongoing"),
        "PrepareCommit" => ("busy", "committing"),
        "PrepareAbort" => ("busy", "aborting"),
        "PrepareEpochFence" => ("busy", "fencing the producer"),
        "CompleteCommit" => ("off", "committed"),
        "CompleteAbort" => ("dot-error", "aborted"),
        _ => ("off", "no transaction yet"),
    };
    html! {
        <article class={classes!("card", "client", "stack", props.selected.then_some("selected"))}>
            <button class="card-button" aria-label={format!("Transactional id {}", transaction.id)}
                onclick={ui.on_select(Selection::Transaction { id: transaction.id.clone() })}></button>
            <p class="name"><i class={classes!("dot", dot)}></i><span>{ live::name(&transaction.id) }</span></p>
            <p class="small muted">{ state }</p>
        </article>
    }
}

/// The rates that the buttons offer, in thousandths of a record per second.
const RATES: [u32; 12] = [0, 200, 500, 1_000, 2_000, 5_000, 10_000, 20_000, 50_000, 100_000, 500_000, 1_000_000];

#[derive(PartialEq, Properties)]
pub struct RateProps {
    pub producer: Rc<Producer>,
}

#[component]
pub fn RateControl(props: &RateProps) -> Html {
    let ui = use_ui();
    let producer = &props.producer;
    if producer.belongs_to_program() {
        let owner = if producer.belongs_to_connector() { "runs in a connector" } else { "runs in a program" };
        return html! { <p class="small muted">{ owner }</p> };
    }
    if producer.topic.is_empty() {
        return html! { <p class="small muted target">{ "sends your records" }</p> };
    }
    if !ui.guide.shows(Control::Rate) {
        let is_sending = producer.rate_milli > 0 && !producer.settings.contains("limit=");
        return html! {
            <p class="small muted" hidden={!is_sending}>{ text::rate(producer.rate_milli) }{ " per second" }</p>
        };
    }
    let set = |rate: Option<u32>| {
        let rate_milli = rate.unwrap_or(producer.rate_milli);
        let rate = Rate::per_1000_seconds(rate_milli.into());
        ui.on_command(Action::Client(producer.name.to_string(), ClientAction::SetRate { rate }))
    };
    let slower = RATES.iter().rev().copied().find(|&rate| rate < producer.rate_milli);
    let faster = RATES.iter().copied().find(|&rate| rate > producer.rate_milli);
    html! {
        <div class="rate above group" data-anchor={format!("rate:{}", producer.name)} role="group"
            aria-label={format!("Records per second of {}", producer.name)}>
            <button class="button slim icon" disabled={slower.is_none()} onclick={set(slower)} aria-label="Slower">
                { "−" }
            </button>
            <output>{ text::rate(producer.rate_milli) }{ "/s" }</output>
            <button class="button slim icon" disabled={faster.is_none()} onclick={set(faster)} aria-label="Faster">
                { "+" }
            </button>
        </div>
    }
}
