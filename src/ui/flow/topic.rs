//! The card of a topic, with its newest records.

use std::rc::Rc;

use shore_lesson::Control;
use shore_page_model::state::{FlowMsg, Msg, Selection};
use shore_sim::{Action, AdminAction};
use shore_view::message::{BatchState, LaneRecord, TopicNode, TracedRecord};
use shore_view::text;
use web_sys::{Element, HtmlElement};
use yew::prelude::*;

use crate::ui::browser::query_all;
use crate::ui::context::{Ui, use_ui};
use crate::ui::elements::{select_button, slim_button, tabindex};
use crate::ui::record_text;
use crate::ui::stage::send_form::send_fields;

#[derive(PartialEq, Properties)]
pub struct TopicProps {
    pub topic: Rc<TopicNode>,
    pub selected: Option<TracedRecord>,
    /// It belongs to the open application.
    pub is_focused: bool,
}

#[component]
pub fn TopicCard(props: &TopicProps) -> Html {
    let ui = use_ui();
    let fields = [use_node_ref(), use_node_ref()];
    let topic = &props.topic;
    let has_form = topic.is_input && ui.guide.shows(Control::SendForm) && (props.is_focused || ui.guide.is_lesson);
    let is_merged = topic.partitions > topic.lanes.len();
    let kind = if is_merged { text::count(topic.partitions, "partition").into() } else { topic.kind.clone() };
    let lane = |(index, records): (usize, &Vec<LaneRecord>)| {
        let lane_end = records.last().map_or(0, |record| record.offset);
        html! {
            <li>
                <small>{ (!is_merged).then_some(index) }</small>
                <div>{ for records.iter().rev().map(|it| record(&ui, props, it, lane_end)) }</div>
            </li>
        }
    };
    html! {
        <div class="card flow-node flow-topic" data-anchor={format!("topic:{}", topic.name)}>
            <header title={topic.name.clone()}>
                { select_button(&ui, topic.name.clone(), Selection::Topic { name: topic.name.clone() }) }
                <small>{ kind }</small>
            </header>
            <ol class="stack">{ for topic.lanes.iter().enumerate().map(lane) }</ol>
            if topic.partitions > 0 {
                <p class="record-count">{ text::count(topic.records, "record") }</p>
            }
            if topic.partitions == 0 {
                <p>
                    { "Does not exist yet " }
                    if topic.is_input { { slim_button("Create", on_create(&ui, &topic.name)) } }
                </p>
            } else if has_form {
                { send_form(&ui, &topic.name, fields) }
            }
        </div>
    }
}

/// Marks the lanes that have no room for their older records. Only the browser knows how many fit.
pub fn mark_full_lanes(board: &Element) {
    let is_full = |lane: &HtmlElement| {
        // The records that do not fit have wrapped out of view, or have no box.
        let oldest = lane.last_element_child().map(|record| record.get_bounding_client_rect());
        oldest.is_some_and(|oldest| oldest.width() == 0.0 || oldest.top() > lane.get_bounding_client_rect().bottom())
    };
    let lanes = query_all(board, ".flow-topic li > div");
    let marks: Vec<bool> = lanes.iter().map(is_full).collect();
    for (lane, is_full) in lanes.iter().zip(marks) {
        let _ = lane.toggle_attribute_with_force("data-full", is_full);
    }
}

fn on_create(ui: &Ui, name: &str) -> Callback<MouseEvent> {
    let action = AdminAction::create_topic(name, 2, -1, Default::default());
    ui.on_command(Action::Admin(action))
}

fn record(ui: &Ui, props: &TopicProps, record: &LaneRecord, lane_end: i64) -> Html {
    let &LaneRecord { partition, offset, ref text, .. } = record;
    let topic = props.topic.name.clone();
    let anchor = format!("record:{topic}-{partition}/{offset}");
    let is_selected = props.selected.as_ref().is_some_and(|it| it.partition == partition && it.offset == offset);
    let traced = (!is_selected).then_some(TracedRecord { topic, partition, offset, lane_end });
    let state = match record.state {
        BatchState::Open => "uncommitted",
        BatchState::Aborted => "aborted",
        _ => "",
    };
    let title = text::join_non_empty([&record_text::tooltip(text), &format!("offset {offset}"), state]);
    let class = classes!("lane-record", record_text::hue(text), state, record.is_traced.then_some("traced"));
    html! {
        <button key={anchor.clone()} {class} {title} data-anchor={anchor.clone()}
            tabindex={tabindex(offset == lane_end)}
            aria-pressed={is_selected.to_string()} onclick={ui.on_send(Msg::Flow(FlowMsg::Trace(traced)))}>
            if let Some(key) = &text.key { <b>{ key.clone() }</b> } else { <i>{ "no key" }</i> }
            if let Some(value) = &text.value { <span>{ value.clone() }</span> } else { <i>{ "null" }</i> }
        </button>
    }
}

fn send_form(ui: &Ui, topic: &str, fields: [NodeRef; 2]) -> Html {
    let label = format!("Send to {topic}");
    let [key, value] = fields.clone();
    let ui = ui.clone();
    let topic = topic.to_owned();
    let onsubmit = move |event: SubmitEvent| {
        event.prevent_default();
        // The lanes of a traced record would hide the new one.
        ui.send(Msg::Flow(FlowMsg::Trace(None)));
        send_fields(&ui, topic.clone(), &fields);
    };
    html! {
        <form aria-label={label} data-anchor="control:send-form" {onsubmit}>
            <input type="text" ref={key} aria-label="Key" placeholder="key" autocomplete="off" autocapitalize="off" />
            <input type="text" ref={value} aria-label="Value" placeholder="value" autocomplete="off"
                autocapitalize="off" />
            <button class="button slim">{ "Send" }</button>
        </form>
    }
}
