//! The overview of two clusters: their topics and clients, MirrorMaker between them, and what a failover costs.

mod offsets;

use std::rc::Rc;

use shore_lesson::Control;
use shore_page_model::state::{App, Dialog, Msg, Selection, View};
use shore_sim::{Action, ClusterAction};
use shore_view::message::{Clusters, MirrorConnector, RecordId, Side, SiteClient, SiteRecord, SiteTopic};
use shore_view::text;
use yew::prelude::*;

use super::context::Ui;
use super::elements::slim_button;
use super::record_text;
use crate::ui::elements::tabindex;
use crate::ui::url_query::show_cluster;

/// More topics would push the offsets out of sight.
const MAX_TOPICS: usize = 6;
/// With more topics in a cluster, the cards have no room for records.
const MAX_TOPICS_WITH_RECORDS: usize = 2;

/// The figures count the records of the whole run, so they are incomplete while a reload rebuilds the history.
pub fn overview(ui: &Ui, clusters: &Clusters, is_rebuilding: bool) -> Html {
    html! {
        <div class="clusters stack">
            <div class="sites">
                { site(ui, clusters, Side::First) }
                { mirror_maker(ui, clusters) }
                { site(ui, clusters, Side::Second) }
            </div>
            <div class="consequences">
                if is_rebuilding {
                    <p class="card offsets muted">{ "The offsets appear when the history has been rebuilt." }</p>
                } else {
                    { offsets::tables(ui, clusters) }
                    { ui.guide.shows(Control::Failover).then(|| offsets::failover(ui, clusters)) }
                }
            </div>
        </div>
    }
}

/// The buttons that choose the overview, or the usual views of one cluster.
pub fn switch(ui: &Ui, app: &App, clusters: &Clusters) -> Html {
    let shows_one = !matches!(app.view(), View::BothClusters | View::Compare);
    let choice = |side: Side| {
        html! {
            <button class="button slim" aria-pressed={(shows_one && side == clusters.shown).to_string()}
                onclick={on_open_cluster(ui, clusters, side)}>{ clusters.site(side).name.clone() }</button>
        }
    };
    html! {
        <div class="tabs" role="group" aria-label="Cluster">
            <button class="button slim" aria-pressed={(!shows_one).to_string()}
                onclick={ui.on_send(Msg::ShowView(View::BothClusters))}>{ "Both clusters" }</button>
            <>{ for Side::BOTH.map(choice) }</>
        </div>
    }
}

fn on_open_cluster(ui: &Ui, clusters: &Clusters, side: Side) -> Callback<MouseEvent> {
    let name = clusters.site(side).name.clone();
    ui.on_click(move |ui| {
        show_cluster(ui, side, &name);
        ui.send(Msg::ShowStage);
    })
}

/// Opens the history of a record in the panel.
fn on_select_record(ui: &Ui, clusters: &Clusters, side: Side, id: RecordId) -> Callback<MouseEvent> {
    let name = clusters.site(side).name.clone();
    ui.on_click(move |ui| {
        show_cluster(ui, side, &name);
        ui.select(Selection::Sent { id });
    })
}

fn site(ui: &Ui, clusters: &Clusters, side: Side) -> Html {
    let site = clusters.site(side);
    let is_down = site.running_brokers == 0;
    let start = ui.on_command(Action::Cluster(ClusterAction::Start { name: site.name.to_string() }));
    let hidden_topics = site.topics.len().saturating_sub(MAX_TOPICS);
    html! {
        <section class={classes!("site", is_down.then_some("down"))} aria-label={format!("Cluster {}", site.name)}>
            <header>
                <h2>{ site.name.clone() }</h2>
                if clusters.is_lost(side) {
                    <p class="small failing">{ "down" }</p>
                    { ui.guide.shows(Control::Power).then(|| slim_button("Start", start)) }
                } else {
                    <p class="small muted">
                        { format!("{} of {} up", site.running_brokers, text::count(site.brokers, "broker")) }
                    </p>
                }
            </header>
            <div class="site-topics tiles">
                { for site.topics.iter().take(MAX_TOPICS).map(|it| topic(ui, clusters, side, it)) }
            </div>
            if site.topics.is_empty() {
                <p class="small muted">{ "No topics yet" }</p>
            } else if hidden_topics > 0 {
                <button class="button plain slim" onclick={on_open_cluster(ui, clusters, side)}>
                    { text::count(hidden_topics, "more topic") }
                </button>
            }
            <ul class="site-clients tiles">{ for site.clients.iter().map(client) }</ul>
        </section>
    }
}

fn topic(ui: &Ui, clusters: &Clusters, side: Side, topic: &SiteTopic) -> Html {
    let mirrored = clusters.topics.iter().find(|it| it.source == side && it.name == topic.name);
    let unmirrored = clusters.unmirrored.iter().find(|it| it.source == side && it.name == topic.name);
    let uncopied = mirrored.map_or(0, |it| it.uncopied()) + unmirrored.map_or(0, |it| it.records);
    let lost = if clusters.is_lost(side) { uncopied } else { 0 };
    let is_crowded = clusters.sites.iter().any(|site| site.topics.len() > MAX_TOPICS_WITH_RECORDS);
    let shows_records = !is_crowded || ui.guide.is_limited;
    // The older records can be out of sight, so only the newest one takes the focus.
    let record = |(position, record): (usize, &SiteRecord)| {
        let state = match (record.awaits_copy, record.is_aborted) {
            (true, _) if clusters.is_lost(side) => "never-copied",
            (_, true) => "aborted",
            (true, _) => "uncommitted",
            _ => "",
        };
        let offset = text::format_number(record.offset);
        let remark = if record.awaits_copy { "not copied" } else { state };
        let title = text::join_non_empty([&record_text::tooltip(&record.text), &format!("offset {offset}"), remark]);
        let label = record.text.key.clone().or(record.text.value.clone());
        html! {
            <button class={classes!("lane-record", record_text::hue(&record.text), state)} {title}
                tabindex={tabindex(position == 0)} onclick={on_select_record(ui, clusters, side, record.id)}>
                <b>{ label }</b><span>{ offset }</span>
            </button>
        }
    };
    let lane = |(index, records): (usize, &Vec<SiteRecord>)| {
        let newest_first = records.iter().rev().enumerate();
        html! { <li><small>{ index }</small><div>{ for newest_first.map(record) }</div></li> }
    };
    let anchor = format!("site:{}/{}", clusters.site(side).name, topic.name);
    html! {
        <div class="card flow-node flow-topic" key={&*topic.name} data-anchor={anchor}>
            <header title={topic.name.clone()}>
                <b>{ topic.name.clone() }</b>
                if lost > 0 {
                    <small class="failing">{ format!("{} never copied", text::format_number(lost)) }</small>
                } else {
                    <small>{ if topic.is_copy { "Copy" } else { "Topic" } }</small>
                }
            </header>
            if shows_records {
                <ol class="stack">{ for topic.lanes.iter().enumerate().map(lane) }</ol>
            }
            if shows_records && topic.partitions > topic.lanes.len() {
                <p>{ text::count(topic.partitions - topic.lanes.len(), "more partition") }</p>
            }
        </div>
    }
}

fn client(client: &SiteClient) -> Html {
    html! {
        <li class={classes!("card", "flow-node", (!client.is_running).then_some("absent"))}
            title={format!("{}: {}", client.name, client.status)}>
            <header>
                <i class={classes!("dot", if client.is_running { "on" } else { "off" })}></i>
                <b>{ client.name.clone() }</b>
                <small>{ if client.is_group { "Group" } else { "Producer" } }</small>
            </header>
            <p>{ &client.status }</p>
        </li>
    }
}

fn mirror_maker(ui: &Ui, clusters: &Clusters) -> Html {
    let is_running = clusters.properties.is_some();
    let is_two_way = Side::BOTH.iter().all(|side| clusters.connectors.iter().any(|it| it.source == *side));
    // Four cards would be too high, and the tables show the results of the checkpoints.
    let shown = clusters.connectors.iter().filter(|it| !is_two_way || !it.name.contains("Checkpoint"));
    html! {
        <section class="site mirror" aria-label="MirrorMaker 2">
            <header>
                <h2>{ "MirrorMaker 2" }</h2>
                if ui.guide.shows(Control::Mirroring) {
                    <button class={classes!("button", "slim", (!is_running).then_some("primary"))}
                        data-anchor="control:mirroring" onclick={ui.on_open(Dialog::MirrorMaker)}>
                        { if is_running { "Settings" } else { "Start" } }
                    </button>
                }
            </header>
            <ul class={classes!(clusters.link.is_cut.then_some("cut"))} data-anchor="mirror:connectors">
                { for shown.map(|it| connector(clusters, it)) }
            </ul>
            if clusters.connectors.is_empty() && is_running {
                <p class="small muted">{ "Starting" }</p>
            } else if clusters.connectors.is_empty() {
                <p class="small muted">{ "Not running, so nothing is copied." }</p>
            }
            <>{ for clusters.warnings.iter().map(|warning| html! { <p class="small warning">{ warning }</p> }) }</>
            { link(ui, clusters) }
        </section>
    }
}

fn connector(clusters: &Clusters, connector: &MirrorConnector) -> Html {
    let [from, to]: [Rc<str>; 2] =
        [connector.source, connector.source.other()].map(|it| clusters.site(it).name.clone());
    let direction = if connector.source == Side::First { "rightwards" } else { "leftwards" };
    html! {
        <li class={classes!("card", "flow-node", direction)} title={format!("From {from} to {to}")}>
            <header>
                <i class={classes!("dot", if connector.problem.is_some() { "busy" } else { "on" })}></i>
                <b>{ connector.name.clone() }</b>
            </header>
            if let Some(problem) = &connector.problem {
                <p class="warning">{ problem }</p>
            }
            <p>{ &connector.status }</p>
        </li>
    }
}

fn link(ui: &Ui, clusters: &Clusters) -> Html {
    let link = clusters.link;
    let mut about = format!("Link: {}", text::duration(link.latency.as_micros() as u64));
    about.extend(link.bandwidth.map(|bytes| format!(", {}/s", text::size(bytes))));
    let (label, action) = if link.is_cut { ("Heal", ClusterAction::HealLink) } else { ("Cut", ClusterAction::CutLink) };
    html! {
        <footer class="small">
            if link.is_cut { <p class="failing">{ "The link is cut" }</p> } else { <p class="muted">{ about }</p> }
            if !ui.guide.is_limited {
                <button class="button plain slim" aria-label="Change the link"
                    onclick={ui.on_open(Dialog::ClusterLink)}>{ "Change" }</button>
            }
            if ui.guide.shows(Control::Faults) {
                <button class="button slim" data-anchor="control:cluster-link" aria-label={format!("{label} the link")}
                    onclick={ui.on_command(Action::Cluster(action))}>{ label }</button>
            }
        </footer>
    }
}
