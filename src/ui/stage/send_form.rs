//! The form on the stage that sends one record, and says where it went.

use std::rc::Rc;

use shore_page_model::state::Guide;
use shore_sim::{Action, RecordSpec};
use shore_view::message::SentRecord;
use shore_view::text;
use web_sys::{HtmlInputElement, HtmlSelectElement};
use yew::prelude::*;

use crate::ui::context::{Ui, use_ui};
use crate::ui::record_text;

#[derive(PartialEq, Properties)]
pub struct SendFormProps {
    /// The names of the topics, with their partition counts. Not empty.
    pub topics: Vec<(Rc<str>, usize)>,
    /// The last record that the visitor has sent, and the hash of its key.
    pub last_sent: Option<(SentRecord, Option<i32>)>,
}

#[component]
pub fn SendForm(props: &SendFormProps) -> Html {
    let ui = use_ui();
    let topic = use_node_ref();
    let key = use_node_ref();
    let value = use_node_ref();
    let guide = ui.guide.clone();
    let onsubmit = {
        let topic = topic.clone();
        let fields = [key.clone(), value.clone()];
        let first_topic = props.topics[0].0.clone();
        Callback::from(move |event: SubmitEvent| {
            event.prevent_default();
            let topic = topic.cast::<HtmlSelectElement>().map_or(first_topic.to_string(), |select| select.value());
            send_fields(&ui, topic, &fields);
        })
    };
    html! {
        <form class="card client send-form stack" aria-label="Your record" data-anchor="control:send-form" {onsubmit}>
            if props.topics.len() > 1 {
                <label class="field"><span>{ "Topic" }</span>
                    <select ref={topic}>
                        { for props.topics.iter().enumerate().map(|(index, (name, _))| html! {
                            <option key={&**name} selected={index == 0}>{ name.clone() }</option>
                        }) }
                    </select>
                </label>
            }
            <label class="field" hidden={!guide.explains("key")}>
                <span>{ "Key" }</span>
                <input type="text" ref={key} autocomplete="off" spellcheck="false" placeholder="none" />
            </label>
            <label class="field">
                <span>{ "Value" }</span><input type="text" ref={value} autocomplete="off" spellcheck="false" />
            </label>
            <button class="button primary">{ "Send" }</button>
            if let Some((record, hash)) = &props.last_sent {
                { receipt(&guide, record, *hash, &props.topics) }
            }
        </form>
    }
}

/// Sends the contents of a key field and a value field, and clears the latter.
pub fn send_fields(ui: &Ui, topic: String, fields: &[NodeRef; 2]) {
    let [Some(key), Some(value)] = fields.each_ref().map(NodeRef::cast::<HtmlInputElement>) else { return };
    ui.command(Action::Send(RecordSpec {
        topic,
        by: None,
        partition: None,
        key: Some(key.value()).filter(|key| !key.is_empty()),
        value: Some(value.value()),
        headers: Default::default(),
    }));
    value.set_value("");
}

fn receipt(guide: &Guide, record: &SentRecord, hash: Option<i32>, topics: &[(Rc<str>, usize)]) -> Html {
    let count = topics.iter().find(|(name, _)| *name == record.topic).map_or(1, |(_, count)| *count as i32).max(1);
    // The visitor may have chosen the partition in the dialog.
    let hash = hash.filter(|hash| record.partition == Some(hash % count));
    let partition = record.partition.map_or("not chosen yet".to_owned(), |partition| match hash {
        Some(_) => format!("hash % {count} = {partition}"),
        None => partition.to_string(),
    });
    html! {
        <dl class="facts small" aria-label="Last record sent" data-anchor="control:receipt">
            if guide.explains("key") {
                <dt>{ "Key" }</dt><dd>{ record.content.as_ref().map(record_text::key) }</dd>
            }
            if let Some(hash) = hash {
                <dt>{ "Hash" }</dt><dd><code>{ hash }</code></dd>
            }
            if guide.explains("partition") {
                <dt>{ "Partition" }</dt><dd>{ partition }</dd>
            }
            <dt>{ "Offset" }</dt><dd>{ record.offset.map_or("none yet".into(), text::format_number) }</dd>
        </dl>
    }
}
