//! The dialog that sends a new record, or an edited copy of a stored one.

use std::collections::BTreeMap;
use std::rc::Rc;

use shore_page_model::state::record_tools::{Encoding, Formats, HeaderDraft, RecordSet, Resendable};
use shore_sim::{Action, RecordLine, RecordSpec, RecordsAction};
use shore_view::message::{Details, Query, SchemaChoice, Topic};
use yew::prelude::*;

use super::TopicField;
use super::content::{Content, Source, use_content};
use super::headers::header_rows;
use super::transfer::{use_resendable, use_transfer};
use crate::ui::context::{use_loaded, use_ui};
use crate::ui::dialogs::frame::{Form, Frame, Input, OnSubmit};
use crate::ui::dialogs::use_preset;
use crate::ui::elements::on_toggle;

#[derive(PartialEq, Properties)]
pub struct SendProps {
    /// All topics except the internal ones.
    pub topics: Vec<Rc<Topic>>,
    pub topic: Option<Rc<str>>,
    #[prop_or_default]
    pub original: Option<Rc<Resendable>>,
    /// How the topic of the original is read.
    #[prop_or_default]
    pub formats: Formats,
}

#[component]
pub fn SendRecord(props: &SendProps) -> Html {
    let ui = use_ui();
    let names: Vec<Rc<str>> = props.topics.iter().map(|topic| topic.name.clone()).collect();
    let preset = use_preset(|action| if let Action::Send(record) = action { Some(record.clone()) } else { None });
    let selected = use_state(|| {
        let of_preset = preset.iter().map(|record| record.topic.as_str());
        let mut wanted = props.topic.as_deref().into_iter().chain(of_preset);
        wanted.find_map(|wanted| names.iter().find(|name| ***name == *wanted)).or(names.first()).cloned()
    });
    let topic = (*selected).clone().unwrap_or_default();
    let partitions = props.topics.iter().find(|it| it.name == topic).map_or(1, |topic| topic.partitions.len());
    let given = match &props.original {
        Some(original) => Some(original.line_for(&topic, partitions)),
        None => (*preset).clone().map(RecordSpec::into_line),
    };
    let schemas = use_schemas();
    let source = |bytes: fn(&RecordLine) -> Option<&[u8]>, part: &'static str, format| Source {
        part,
        given: given.as_ref().map(|record| bytes(record).map(Rc::from)),
        format,
        subject: format!("{topic}-{part}"),
        schemas: schemas.clone(),
    };
    let key = use_content(source(|record| record.key.as_deref(), "key", props.formats.key));
    let value = use_content(source(|record| record.value.as_deref(), "value", props.formats.value));
    let is_tombstone = use_state(|| given.as_ref().is_some_and(|record| record.value.is_none()));
    let given = given.unwrap_or_default();
    let headers = use_state(|| given.headers.iter().map(HeaderDraft::new).collect::<Vec<_>>());

    let value_bytes = if *is_tombstone { Some(None) } else { value.bytes() };
    let contents = key.bytes().zip(value_bytes);
    let is_ready = contents.is_some() && schemas.is_some();
    let is_plain = [&key, &value].iter().all(|content| content.encoding() == Encoding::Text);
    let onsubmit = {
        let headers = headers.clone();
        OnSubmit::from(move |form: Form| {
            let (key, value) = contents.clone()?;
            let mut record = RecordLine { partition: form.text("partition").parse().ok(), ..RecordLine::default() };
            record.key = key.map(Into::into);
            record.value = value.map(Into::into);
            record.headers = headers.iter().filter_map(HeaderDraft::to_header).collect();
            let topic = form.text("topic");
            let plain = to_plain(&topic, &record).filter(|_| is_plain);
            Some(plain.map_or_else(|| Action::Records(RecordsAction::send(&topic, [&record])), Action::Send).into())
        })
    };
    let onchange = {
        let selected = selected.setter();
        Callback::from(move |topic| selected.set(Some(topic)))
    };
    let lacks_schema = |content: &Content| content.ignored_subject().map(str::to_owned);
    let ignored = lacks_schema(&value).filter(|_| !*is_tombstone).or(lacks_schema(&key));
    let has_schemas = schemas.as_ref().is_some_and(|schemas| !schemas.is_empty());
    let has_formats = !ui.guide.is_limited || has_schemas;
    let title = if props.original.is_some() { "Edit and send" } else { "Send a record" };
    let action = if ignored.is_some() { "Send anyway" } else { "Send" };
    let partition = given.partition.map(|partition| partition.to_string()).unwrap_or_default();
    html! {
        <Frame {title} {action} {onsubmit} {is_ready} wide={has_formats}>
            <div class={classes!("send-record", has_schemas.then_some("with-schemas"))}>
                <div>
                    <div class="pair">
                        <TopicField topics={names} selected={(*selected).clone()} {onchange} />
                        <Input label="Partition" key={&*topic} kind="number" name="partition" min="0" value={partition}
                            max={partitions.saturating_sub(1).to_string()} placeholder="automatic" />
                    </div>
                    { key.key_field(has_formats) }
                    { value.value_field(*is_tombstone) }
                    if let Some(subject) = ignored {
                        <p class="form-warning tinted tone-warning" role="status">
                            { format!("This record does not use the subject {subject}, so its consumers may fail.") }
                        </p>
                    }
                </div>
                if has_formats && !*is_tombstone { { value.value_format() } }
                <div>
                    <label class="group small">
                        <input type="checkbox" name="tombstone" checked={*is_tombstone}
                            onchange={on_toggle(&is_tombstone)} />
                        { "No value (tombstone)" }
                    </label>
                    { header_rows(&headers) }
                </div>
            </div>
        </Frame>
    }
}

/// The action `send`, which lessons and the command line know. `None` if it cannot express the record.
fn to_plain(topic: &str, record: &RecordLine) -> Option<RecordSpec> {
    let text = |bytes: &Option<bytes::Bytes>| bytes.as_ref().map(|bytes| String::from_utf8_lossy(bytes).into_owned());
    let mut headers = BTreeMap::new();
    headers.extend(record.headers.iter().map(|(name, value)| (name.clone(), text(value).unwrap_or_default())));
    let [key, value] = [&record.key, &record.value].map(text);
    let spec = RecordSpec { topic: topic.to_owned(), partition: record.partition, key, value, headers, by: None };
    (spec.clone().into_line() == *record).then_some(spec)
}

/// `None` until the cluster has listed them.
#[hook]
fn use_schemas() -> Option<Rc<[SchemaChoice]>> {
    use_loaded(Some(()), async |link, ()| match link.ask(Query::SchemaChoices).await {
        Ok(Details::SchemaChoices(choices)) => choices.into(),
        _ => Rc::default(),
    })
}

#[derive(PartialEq, Properties)]
pub struct EditProps {
    pub topics: Vec<Rc<Topic>>,
    /// It has one record.
    pub records: RecordSet,
    pub formats: Formats,
}

#[component]
pub fn EditRecord(EditProps { topics, records, formats }: &EditProps) -> Html {
    let transfer = use_transfer();
    let loaded = use_resendable(&transfer, records);
    let Some(original) = loaded.as_ref().and_then(|records| records.first()) else {
        return transfer.frame("Edit and send", false);
    };
    let origin = original.origin.as_ref().map(|(topic, _)| topic).filter(|it| topics.iter().any(|t| t.name == **it));
    html! {
        <SendRecord topics={topics.clone()} topic={origin.unwrap_or(&records.topic).clone()} formats={*formats}
            original={Rc::new(original.clone())} />
    }
}
