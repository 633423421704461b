//! Dialogs that send, export, import and delete records.

mod bulk;
mod content;
mod headers;
mod send;
mod transfer;

use std::rc::Rc;

use shore_sim::{Action, AdminAction};
use shore_view::message::Partition;
use shore_view::text;
use web_sys::{HtmlInputElement, HtmlSelectElement};
use yew::prelude::*;

pub use self::bulk::{Export, Import, Resend};
pub use self::send::{EditRecord, SendRecord};
use super::frame::{Form, Frame, OnSubmit};
use crate::ui::elements::name_option;

#[derive(PartialEq, Properties)]
pub struct TopicFieldProps {
    #[prop_or("topic")]
    pub name: &'static str,
    #[prop_or("Topic")]
    pub label: &'static str,
    pub topics: Vec<Rc<str>>,
    /// The initial choice. The first topic is the default.
    pub selected: Option<Rc<str>>,
    #[prop_or_default]
    pub onchange: Callback<Rc<str>>,
}

#[component]
pub fn TopicField(props: &TopicFieldProps) -> Html {
    let selected = props.selected.as_ref().filter(|topic| props.topics.contains(topic)).or(props.topics.first());
    let onchange =
        props.onchange.reform(|event: Event| event.target_unchecked_into::<HtmlSelectElement>().value().into());
    html! {
        <label class="field"><span>{ props.label }</span>
            <select name={props.name} required=true {onchange}>
                { for props.topics.iter().map(|topic| name_option(topic, selected == Some(topic))) }
            </select>
        </label>
    }
}

#[derive(PartialEq, Properties)]
pub struct DeleteRecordsProps {
    pub topic: Rc<str>,
    /// The current partition: it may grow while the dialog is open.
    pub partition: Rc<Partition>,
    pub offset: i64,
}

#[component]
pub fn DeleteRecords(props: &DeleteRecordsProps) -> Html {
    let offset = use_state(|| props.offset);
    let topic = props.topic.clone();
    let partition = &props.partition;
    let index = partition.index;
    let onsubmit = {
        let topic = topic.clone();
        OnSubmit::from(move |form: Form| {
            let offset = form.text("offset").parse().ok()?;
            let topic = topic.to_string();
            Some(Action::Admin(AdminAction::DeleteRecords { topic, partition: index, offset }).into())
        })
    };
    let oninput = {
        let offset = offset.clone();
        Callback::from(move |event: InputEvent| {
            let value = event.target_unchecked_into::<HtmlInputElement>().value_as_number();
            if value.fract() == 0.0 {
                offset.set(value as i64);
            }
        })
    };

    html! {
        <Frame title={format!("Delete records from {topic}-{index}")} action="Delete" danger=true {onsubmit}>
            <label class="field"><span>{ "Delete before offset" }</span>
                // `min` rules out -1, which would delete all records.
                <input type="number" name="offset" required=true min="0" value={offset.to_string()}
                    oninput={oninput.clone()} />
            </label>
            <input type="range" aria-label="Delete before offset" min={partition.log_start.to_string()}
                max={partition.high_watermark.to_string()} value={offset.to_string()} {oninput} />
            <p class="ends-of-range small muted row apart">
                <span>{ format!("log start {}", text::format_number(partition.log_start)) }</span>
                <span>{ format!("high watermark {}", text::format_number(partition.high_watermark)) }</span>
            </p>
            <p>{ format!("This deletes all records before offset {}.", text::format_number(*offset)) }</p>
        </Frame>
    }
}

pub fn stack_trace(trace: &Rc<str>) -> Html {
    html! {
        <Frame title="Stack trace" wide=true>
            <pre class="content stack-trace code-block" tabindex="0" aria-label="Stack trace">{ trace.clone() }</pre>
            <div class="group"><super::CopyButton label="Copy" text={trace.to_string()} /></div>
        </Frame>
    }
}
