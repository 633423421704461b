//! The controls above the records: partition, start position, filter and export.

use std::collections::BTreeSet;
use std::rc::Rc;

use shore_page_model::state::Dialog;
use shore_view::message::{RecordPart, SeekTarget, Topic};
use shore_view::text;
use wasm_bindgen::JsCast;
use web_sys::{Element, HtmlInputElement, HtmlSelectElement};
use yew::prelude::*;

use super::loader::View;
use crate::ui::browser;
use crate::ui::context::use_ui;
use crate::ui::elements::filter_field;

#[derive(PartialEq, Properties)]
pub struct ToolsProps {
    pub topic: Rc<Topic>,
    pub view: View,
    /// Switches to another view.
    pub show: Callback<View>,
}

/// The parts of a record that the filter can search, and their names.
pub const PARTS: [(RecordPart, &str); 4] = [
    (RecordPart::Any, "Anywhere"),
    (RecordPart::Key, "Key"),
    (RecordPart::Value, "Value"),
    (RecordPart::Header, "Header"),
];

#[component]
pub fn Tools(props: &ToolsProps) -> Html {
    let ToolsProps { topic, view, show } = props;
    let ui = use_ui();
    let error = use_state_eq(|| None::<String>);
    let seek_to = |target: SeekTarget| {
        let show = show.clone();
        let view = view.clone();
        let error = error.clone();
        Callback::from(move |_: MouseEvent| {
            error.set(None);
            show.emit(View { from: target.clone(), follow: false, ..view.clone() });
        })
    };
    let on_seek_submit = {
        let show = show.clone();
        let view = view.clone();
        let topic = topic.clone();
        let error = error.clone();
        Callback::from(move |event: SubmitEvent| {
            event.prevent_default();
            let field = event.target_unchecked_into::<Element>().query_selector("input").ok().flatten();
            let Some(field) = field.and_then(|field| field.dyn_into::<HtmlInputElement>().ok()) else { return };
            match parse_seek_target(&field.value(), &topic, view.partition) {
                Ok(from) => {
                    error.set(None);
                    show.emit(View { from, follow: false, ..view.clone() });
                }
                Err(reason) => error.set(Some(reason)),
            }
        })
    };
    let export = ui.on_open(Dialog::ExportRecords(view.records(&topic.name, BTreeSet::new())));
    let follow = {
        let show = show.clone();
        let view = view.clone();
        Callback::from(move |_| show.emit(View { follow: !view.follow, from: SeekTarget::End, ..view.clone() }))
    };
    html! {
        <div class="tools row">
            if topic.partitions.len() > 1 {
                { partition_choice(props) }
            }
            <div class="group">
                <button class="button slim" onclick={seek_to(SeekTarget::Start)}>{ "Start" }</button>
                <button class="button slim" onclick={seek_to(SeekTarget::End)}>{ "End" }</button>
                <form onsubmit={on_seek_submit}>
                    <input type="text" name="position" aria-label="Go to offset or time" placeholder="Offset or time"
                        autocomplete="off" title="An offset, or a time in UTC such as 2026-01-01 12:30. Press Enter" />
                </form>
            </div>
            <button class="chip" aria-pressed={view.follow.to_string()} onclick={follow}
                title="Show new records as they arrive">
                { "Follow" }
            </button>
            { filter(props) }
            <button class="button slim" title="Saves the committed records that match, as JSON Lines"
                onclick={export}>{ "Export" }</button>
            if let Some(error) = &*error {
                <p class="form-error tinted tone-bad" role="alert">{ error }</p>
            }
        </div>
    }
}

fn partition_choice(props: &ToolsProps) -> Html {
    let ToolsProps { topic, view, .. } = props;
    let onchange = on_change(props, |view, value| view.partition = value.parse().ok()).reform(select_value);
    html! {
        <select aria-label="Partition" {onchange}>
            <option value="" selected={view.partition.is_none()}>{ "All partitions" }</option>
            { for topic.partitions.iter().map(|partition| html! {
                <option key={partition.index} value={partition.index.to_string()}
                    selected={view.partition == Some(partition.index)}>
                    { format!("Partition {}", partition.index) }
                </option>
            }) }
        </select>
    }
}

fn filter(props: &ToolsProps) -> Html {
    let view = &props.view;
    let set_part = on_change(props, |view, value| {
        view.filter.part = PARTS.iter().find(|(_, name)| *name == value).map(|(part, _)| *part).unwrap_or_default();
    });
    let set_text = on_change(props, |view, value| view.filter.text = value.into());
    let oninput = set_text.reform(|event: InputEvent| event.target_unchecked_into::<HtmlInputElement>().value());
    html! {
        <div class="group filter">
            <select aria-label="Search in" onchange={set_part.reform(select_value)}>
                { for PARTS.iter().map(|(part, name)| html! {
                    <option key={*name} value={*name} selected={view.filter.part == *part}>{ *name }</option>
                }) }
            </select>
            { filter_field("Filter records", &view.filter.text, oninput) }
        </div>
    }
}

/// A callback that applies the value of a control to the view, and shows the result.
fn on_change(props: &ToolsProps, change: fn(&mut View, String)) -> Callback<String> {
    let view = props.view.clone();
    props.show.reform(move |value| {
        let mut next = view.clone();
        change(&mut next, value);
        next
    })
}

fn select_value(event: Event) -> String {
    event.target_unchecked_into::<HtmlSelectElement>().value()
}

/// Parses an offset or a time. For an offset that is out of range, the error names the valid range.
fn parse_seek_target(text: &str, topic: &Topic, partition: Option<i32>) -> Result<SeekTarget, String> {
    let text = text.trim();
    if let Ok(offset) = text.replace(',', "").parse::<i64>() {
        let shown = topic.partitions.iter().filter(|candidate| partition.is_none_or(|index| index == candidate.index));
        let start = shown.clone().map(|partition| partition.log_start).min().unwrap_or_default();
        let end = shown.map(|partition| partition.high_watermark).max().unwrap_or_default();
        if !(start..end).contains(&offset) {
            let offset = text::format_number(offset);
            return Err(match (end - start, partition) {
                (0, _) => format!("There is no offset {offset}: the log is empty"),
                (_, Some(partition)) => {
                    let start = text::format_number(start);
                    let last = text::format_number(end - 1);
                    format!("There is no offset {offset}: partition {partition} has {start} to {last}")
                }
                (_, None) => {
                    let start = text::format_number(start);
                    let last = text::format_number(end - 1);
                    format!("There is no offset {offset}: the partitions have {start} to {last}")
                }
            });
        }
        return Ok(SeekTarget::Offset(offset));
    }
    let time = browser::parse_time(text).map(SeekTarget::Time);
    time.ok_or_else(|| format!("`{text}` is neither an offset nor a time such as 2026-01-01 12:30"))
}
