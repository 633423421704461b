//! Dialogs that send a record and delete records.

use std::rc::Rc;

use shore_sim::{Action, AdminAction, RecordSpec};
use shore_view::message::{Partition, Topic};
use shore_view::text;
use web_sys::{HtmlInputElement, HtmlSelectElement};
use yew::prelude::*;

use super::frame::{Form, Frame, Input, OnSubmit, expert_settings};
use super::use_preset;
use crate::ui::elements::{name_option, on_toggle};

#[derive(PartialEq, Properties)]
pub struct SendProps {
    pub topics: Vec<Rc<str>>,
    pub topic: Option<Rc<str>>,
    pub topic_details: Vec<Rc<Topic>>,
}

#[component]
pub fn SendRecord(props: &SendProps) -> Html {
    let error = use_state_eq(|| None::<String>);
    let onsubmit = {
        let error = error.setter();
        OnSubmit::from(move |form: Form| {
            let record = parse_record(&form);
            error.set(record.as_ref().err().cloned());
            Some(Action::Send(record.ok()?).into())
        })
    };
    let preset = use_preset(|action| if let Action::Send(record) = action { Some(record.clone()) } else { None });
    let initial = (*preset).clone().unwrap_or(RecordSpec { value: Some(String::new()), ..RecordSpec::default() });
    let selected = use_state(|| {
        let preset = props.topics.iter().find(|topic| ***topic == *initial.topic);
        props.topic.as_ref().or(preset).or(props.topics.first()).cloned()
    });
    let is_tombstone = use_state(|| initial.value.is_none());
    let onchange = {
        let selected = selected.clone();
        Callback::from(move |topic| selected.set(Some(topic)))
    };
    let topic = props.topic_details.iter().find(|topic| Some(&topic.name) == selected.as_ref());
    let last_partition = topic.map_or(0, |topic| topic.partitions.len().saturating_sub(1));
    let partition = initial.partition.map(|partition| partition.to_string()).unwrap_or_default();
    html! {
        <Frame title="Send a record" action="Send" {onsubmit}>
            <div class="pair">
                <TopicField topics={props.topics.clone()} selected={(*selected).clone()} {onchange} />
                <label class="field"><span>{ "Partition" }</span>
                    <Input kind="number" name="partition" min="0" max={last_partition.to_string()}
                        placeholder="automatic" value={partition} />
                </label>
            </div>
            <label class="field"><span>{ "Key" }</span>
                <Input name="key" placeholder="none" value={initial.key.unwrap_or_default()} />
            </label>
            <label class="field"><span>{ "Value" }</span>
                <textarea name="value" disabled={*is_tombstone} defaultvalue={initial.value.unwrap_or_default()} />
            </label>
            <label class="group small">
                <input type="checkbox" name="tombstone" checked={*is_tombstone} onchange={on_toggle(&is_tombstone)} />
                { "No value (tombstone)" }
            </label>
            { expert_settings(false, html! {
                <label class="field"><span>{ "Headers" }</span>
                    <textarea name="headers" rows="2" placeholder="trace-id: 42" />
                    <small>{ "One per line: name, colon, value" }</small>
                </label>
            }) }
            if let Some(error) = &*error {
                <p class="form-error" role="alert">{ error }</p>
            }
        </Frame>
    }
}

fn parse_record(form: &Form) -> Result<RecordSpec, String> {
    let header = |line: &str| match line.split_once(':') {
        Some((name, value)) => Ok((name.trim().into(), value.trim().into())),
        None => Err(format!("The header \"{line}\" has no colon. Write it as name: value.")),
    };
    Ok(RecordSpec {
        topic: form.text("topic"),
        by: None,
        partition: form.text("partition").parse().ok(),
        key: form.optional("key"),
        value: (!form.checked("tombstone")).then(|| form.text("value")),
        headers: form
            .text("headers")
            .lines()
            .filter(|line| !line.trim().is_empty())
            .map(header)
            .collect::<Result<_, _>>()?,
    })
}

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
            <p class="ends-of-range small muted">
                <span>{ format!("log start {}", text::format_number(partition.log_start)) }</span>
                <span>{ format!("high watermark {}", text::format_number(partition.high_watermark)) }</span>
            </p>
            <p>{ format!("This deletes all records before offset {}.", text::format_number(*offset)) }</p>
        </Frame>
    }
}
