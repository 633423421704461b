//! The list of internal topics below the brokers.

use std::rc::Rc;

use shore_page_model::state::summary::topics::listed_partitions;
use shore_page_model::state::{Msg, Selection};
use shore_view::message::Topic;
use shore_view::text;
use yew::prelude::*;

use crate::ui::context::{Ui, use_ui};
use crate::ui::elements::select_button;
use crate::ui::panel::partition_button;

#[derive(PartialEq, Properties)]
pub struct InternalProps {
    pub topics: Vec<Rc<Topic>>,
    pub shown: bool,
}

#[component]
pub fn InternalTopics(props: &InternalProps) -> Html {
    let ui = use_ui();
    let toggle = ui.on_send(Msg::ShowInternal(!props.shown));
    html! {
        <section class="internal" aria-label="Internal topics">
            <button class="button plain slim" onclick={toggle} aria-expanded={props.shown.to_string()}>
                { if props.shown { "Hide internal topics" } else { "Show internal topics" } }
            </button>
            if props.shown {
                <>{ for props.topics.iter().map(|topic| internal_topic(&ui, topic)) }</>
            }
        </section>
    }
}

fn internal_topic(ui: &Ui, topic: &Rc<Topic>) -> Html {
    let used: Vec<_> = listed_partitions(topic).collect();
    let summary = format!("{}, {} with records", text::count(topic.partitions.len(), "partition"), used.len());
    html! {
        <div key={&*topic.name}>
            <header>
                <h3>{ select_button(ui, topic.name.clone(), Selection::Topic { name: topic.name.clone() }) }</h3>
                <span class="small muted">{ summary }</span>
            </header>
            <ul>
                { for used.iter().map(|partition| html! {
                    <li key={partition.index}>
                        { partition_button(ui, &topic.name, partition.index) }
                        <span>{ format!("end {}", text::format_number(partition.log_end)) }</span>
                        <span class="muted">{ text::size(partition.bytes) }</span>
                    </li>
                }) }
            </ul>
        </div>
    }
}
