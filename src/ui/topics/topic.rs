//! A topic: its partitions, configs and records.

use std::collections::BTreeSet;
use std::rc::Rc;

use shore_page_model::state::record_tools::{Formats, PartitionOffset};
use shore_page_model::state::summary::topics::{self, listed_partitions};
use shore_page_model::state::{Dialog, Selection};
use shore_view::message::{Outage, Partition, Screen, Topic};
use shore_view::text;
use yew::prelude::*;

use super::browser::RecordBrowser;
use super::list::{Breadcrumbs, ConsumerGroups};
use super::use_internal_partitions;
use crate::ui::context::{Ui, use_configs, use_ui};
use crate::ui::elements::table_head;
use crate::ui::panel::{Configs, partition_button};

#[derive(PartialEq, Properties)]
pub struct TopicProps {
    pub name: AttrValue,
    pub screen: Screen,
    pub show_internal: bool,
    pub formats: Formats,
    pub resent: Rc<BTreeSet<PartitionOffset>>,
    pub jumps: u32,
    pub selection: Option<Selection>,
}

#[component]
pub fn TopicPage(props: &TopicProps) -> Html {
    let TopicProps { name, screen, .. } = props;
    let topic = screen.topic(name);
    use_internal_partitions(topic.is_some_and(|topic| topic.internal), props.show_internal);
    let Some(topic) = topic else {
        let reason = screen.outage().map_or("This topic does not exist", Outage::text);
        return html! {
            <div class="topics">
                <Breadcrumbs />
                <header><h2>{ name.clone() }</h2></header>
                <p class="muted">{ reason }</p>
            </div>
        };
    };
    html! {
        <div class="topics one">
            <Breadcrumbs />
            <Head topic={topic.clone()} groups={topics::consumer_groups(screen, name)} is_ready={screen.is_ready()} />
            <RecordBrowser key={&*topic.id} topic={topic.clone()}
                formats={props.formats} resent={props.resent.clone()} jumps={props.jumps}
                selection={props.selection.clone()} />
            <TopicSidebar topic={topic.clone()} is_ready={screen.is_ready()} />
        </div>
    }
}

#[derive(PartialEq, Properties)]
struct HeadProps {
    topic: Rc<Topic>,
    groups: Vec<Rc<str>>,
    is_ready: bool,
}

#[component]
fn Head(props: &HeadProps) -> Html {
    let ui = use_ui();
    let topic = &props.topic;
    let defaults = use_configs(None, props.is_ready);
    let retention = topics::retention(topic, defaults.as_deref().map_or(&[], Vec::as_slice));
    let retention = retention.map(|text| if text.starts_with("compacted") { text } else { format!("kept {text}") });
    let bytes = topic.partitions.iter().map(|partition| partition.bytes).sum();
    let name = || topic.name.clone();
    let send = ui.on_open(Dialog::Send { topic: Some(name()) });
    let import = ui.on_open(Dialog::ImportRecords { topic: name() });
    let delete = ui.on_open(Dialog::DeleteTopic { topic: name() });
    html! {
        <header>
            <h2>{ name() }</h2>
            <p class="small">
                <span>{ text::count(topics::record_count(&topic.partitions), "record") }</span>
                <span>{ text::size(bytes) }</span>
                if let Some(retention) = retention {
                    <span>{ retention }</span>
                }
                <span>{ "read by " }<ConsumerGroups groups={props.groups.clone()} /></span>
            </p>
            if !topic.internal {
                <div class="group push">
                    <button class="button plain" onclick={import}>{ "Import" }</button>
                    <button class="button" onclick={send}>{ "Send a record" }</button>
                    <button class="button plain" onclick={delete}>{ "Delete topic" }</button>
                </div>
            }
        </header>
    }
}

#[derive(PartialEq, Properties)]
struct SidebarProps {
    topic: Rc<Topic>,
    /// Whether a broker is running. Config queries need one.
    is_ready: bool,
}

/// The partitions and configs, beside the records.
#[component]
fn TopicSidebar(props: &SidebarProps) -> Html {
    let ui = use_ui();
    let topic = &props.topic;
    let configs = use_configs(Some(topic.name.clone()), (topic.configs.clone(), props.is_ready));
    let add_partitions = ui.on_open(Dialog::CreatePartitions { topic: topic.name.clone() });
    let edit_configs = ui.on_open(Dialog::AlterConfigs { topic: topic.name.clone() });
    html! {
        <div class="about stack">
            <section aria-label="Partitions">
                <header>
                    <h3>{ "Partitions" }</h3>
                    if !topic.internal {
                        <button class="button slim push" onclick={add_partitions}>{ "Add partitions" }</button>
                    }
                </header>
                <table class="table">
                    { table_head(&["Partition", "Leader", "Offsets", "Size"]) }
                    <tbody>
                        { for listed_partitions(topic).map(|partition| partition_row(&ui, topic, partition)) }
                    </tbody>
                </table>
            </section>
            <section aria-label="Configs">
                <header>
                    <h3>{ "Configs" }</h3>
                    if !topic.internal {
                        <button class="button slim push" onclick={edit_configs}>{ "Edit configs" }</button>
                    }
                </header>
                <Configs topic={topic.clone()} configs={configs.clone()} />
            </section>
        </div>
    }
}

fn partition_row(ui: &Ui, topic: &Topic, partition: &Partition) -> Html {
    let leader = if partition.leader < 0 { "none".into() } else { format!("Broker {}", partition.leader) };
    let start = text::format_number(partition.log_start);
    let end = text::format_number(partition.high_watermark);
    html! {
        <tr key={partition.index}>
            <td>{ partition_button(ui, &topic.name, partition.index) }</td>
            <td>{ leader }</td>
            <td>{ format!("{start} to {end}") }</td>
            <td>{ text::size(partition.bytes) }</td>
        </tr>
    }
}
