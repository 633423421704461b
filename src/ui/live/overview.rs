//! The first view of a broker with several topics: what the service is doing, and what is wrong.

use std::collections::BTreeSet;
use std::rc::Rc;

use shore_page_model::state::summary::outcomes::Tone;
use shore_page_model::state::summary::service::{self, Consumer, Producer, Row};
use shore_page_model::state::{Msg, Tab};
use shore_view::message::{Finding, Screen};
use shore_view::text;
use yew::prelude::*;

use super::advice::record_link;
use super::name;
use crate::ui::context::{Ui, use_ui};
use crate::ui::elements::table_head;
use crate::ui::icons::{self, icon};
use crate::ui::router::Link;
use crate::ui::site::PageView;

const MAX_FINDINGS: usize = 4;

#[derive(PartialEq, Properties)]
pub struct OverviewProps {
    pub screen: Screen,
}

/// The rows whose folded topics are shown, by their [`key`].
type Unfolded = UseStateHandle<BTreeSet<String>>;

#[component]
pub fn Overview(OverviewProps { screen }: &OverviewProps) -> Html {
    let ui = use_ui();
    let unfolded = use_state(BTreeSet::new);
    let rows = service::rows(screen);
    html! {
        <div class="service">
            { findings(&ui, screen) }
            <table aria-label="Topics with their producers and consumers">
                { table_head(&["Written by", "Topic", "Rate", "Records", "Read by"]) }
                <>{ for rows.iter().map(|row| section(&ui, row, &unfolded)) }</>
            </table>
            if rows.is_empty() { <p class="empty-list">{ "No topics yet" }</p> }
        </div>
    }
}

fn findings(ui: &Ui, screen: &Screen) -> Html {
    let all = screen.live.iter().flat_map(|live| &live.findings);
    let mut open: Vec<&Finding> = all.filter(|finding| !finding.is_resolved).collect();
    let hidden = open.len().saturating_sub(MAX_FINDINGS);
    open.truncate(MAX_FINDINGS);
    let show_advice: Callback<MouseEvent> = ui.on_send(Msg::ShowTab(Tab::Advice));
    let item = |finding: &&Finding| {
        let (class, sign) = if finding.is_warning { ("warning", icons::WARNING) } else { ("info", icons::INFO) };
        html! {
            <li key={finding.id} {class}>
                <b title={finding.evidence.to_string()}>{ icon(sign) }{ finding.title.clone() }</b>
                { record_link(ui, finding) }
                <button class="inline-link" onclick={show_advice.clone()}>{ "Show the advice" }</button>
            </li>
        }
    };
    html! {
        <ul class="service-findings stack" aria-label="Findings">
            <>{ for open.iter().map(item) }</>
            if open.is_empty() {
                <li class="muted row">{ icon(icons::CHECK) }{ "No open findings" }</li>
            } else if hidden > 0 {
                <li class="row">
                    <button class="inline-link" onclick={show_advice.clone()}>
                        { text::count(hidden, "more finding") }
                    </button>
                </li>
            }
        </ul>
    }
}

/// An application can have the name of a topic.
fn key(row: &Row) -> String {
    format!("{} {}", row.is_application, row.name)
}

fn section(ui: &Ui, row: &Row, unfolded: &Unfolded) -> Html {
    let is_unfolded = unfolded.contains(&key(row)) != row.has_folded_problem();
    let toggle = {
        let unfolded = unfolded.clone();
        let key = key(row);
        Callback::from(move |_| unfolded.set(&*unfolded ^ &BTreeSet::from([key.clone()])))
    };
    let noun = if row.is_application { "internal topic" } else { "topic" };
    let retrying = row.retrying();
    let dead_letters = |topic: &Row| {
        let label = text::count(topic.records, "dead letter");
        html! { <span class="tag tone-warning">{ topic_link(&topic.name, label.into()) }</span> }
    };
    let summary = html! {
        if !row.folded.is_empty() {
            <button class="button plain slim fold" aria-expanded={is_unfolded.to_string()} onclick={toggle}
                title={format!("The topics that belong to {}", row.name)}>
                { icon(icons::CHEVRON_RIGHT) }{ text::count(row.folded.len(), noun) }
            </button>
            if retrying > 0 { <span class="tag">{ format!("{} retrying", text::format_number(retrying)) }</span> }
            <>{ for row.dead_letters().map(dead_letters) }</>
        }
    };
    let folded = row.folded.iter().filter(|_| is_unfolded);
    html! {
        <tbody key={key(row)}>
            { line(ui, row, summary) }
            <>{ for folded.map(|topic| line(ui, topic, Html::default())) }</>
        </tbody>
    }
}

fn line(ui: &Ui, row: &Row, summary: Html) -> Html {
    let rate = text::records_per_second(f64::from(row.rate_milli) / 1_000.0).replace(" records", "");
    let nobody =
        |is_shown: bool| html! { if is_shown && !row.is_application { <span class="muted">{ "nobody now" }</span> } };
    html! {
        <tr key={key(row)}>
            <td class="written-by">
                <div>
                    <>{ for row.producers.iter().map(|it| producer(ui, it)) }</>
                    { nobody(row.producers.is_empty()) }
                </div>
            </td>
            <th scope="row">
                <div>
                    if row.is_application {
                        { name(&row.name) }<span class="small muted">{ "Kafka Streams" }</span>
                    } else {
                        { topic_link(&row.name, name(&row.name)) }
                    }
                    { summary }
                </div>
            </th>
            <td class={classes!("rate-of-topic", (row.rate_milli == 0).then_some("muted"))}>
                if !row.is_application { { rate } }
            </td>
            <td class="count">if !row.is_application { { text::format_number(row.records) } }</td>
            <td class="read-by">
                <div>
                    <>{ for row.consumers.iter().map(|it| consumer(ui, it)) }</>
                    { nobody(row.consumers.is_empty()) }
                </div>
            </td>
        </tr>
    }
}

fn topic_link(topic: &Rc<str>, label: Html) -> Html {
    html! { <Link view={PageView::Topic { topic: topic.to_string() }}>{ label }</Link> }
}

fn producer(ui: &Ui, producer: &Producer) -> Html {
    html! {
        <button class="party chip" onclick={ui.on_select(producer.selection.clone())}>
            <i class={classes!("dot", if producer.is_running { "on" } else { "off" })}></i>
            { name(&producer.name) }
            if !producer.is_running { <small>{ "disconnected" }</small> }
        </button>
    }
}

fn consumer(ui: &Ui, consumer: &Consumer) -> Html {
    let (dot, class) = match consumer.state.as_ref().map(|(_, tone)| tone) {
        None => ("on", None),
        Some(Tone::Bad) => ("dot-error", Some("has-problem")),
        Some(Tone::Warning) => ("busy", None),
        Some(_) => ("off", None),
    };
    html! {
        <button class={classes!("party", "chip", class)} onclick={ui.on_select(consumer.selection.clone())}>
            <i class={classes!("dot", dot)}></i>
            { name(&consumer.name) }
            if let Some((state, _)) = &consumer.state { <small class="state">{ state.clone() }</small> }
            if let Some(lag) = consumer.lag {
                <small title="The records of this topic that it has not committed">
                    { format!("lag {}", text::format_number(lag)) }
                    if lag > 0 && !consumer.has_commits { { ", no commit" } }
                </small>
            }
        </button>
    }
}
