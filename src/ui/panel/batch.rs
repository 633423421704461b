//! A record batch: its records, header fields and bytes.

use std::rc::Rc;

use shore_page_model::state::Dialog;
use shore_view::message::{BatchDetails, Details, Query, RecordDetails};
use shore_view::text;
use yew::prelude::*;

use super::fields::Fields;
use super::{Sheet, placeholder};
use crate::ui::context::{use_query, use_ui};

#[component]
pub fn BatchPanel(&BatchProps { ref topic, partition, offset }: &BatchProps) -> Html {
    let details = use_query(Query::Batch { topic: topic.clone(), partition, offset }, ());
    let title = format!("Batch at offset {}", text::format_number(offset));
    html! {
        <Sheet {title} subtitle={text::partition(topic, partition)}>
            <DeleteButton topic={topic.clone()} {partition} {offset} />
            { match details.as_deref() {
                Some(Details::Batch(batch)) => content(batch),
                other => placeholder(other),
            } }
        </Sheet>
    }
}

#[derive(PartialEq, Properties)]
pub struct BatchProps {
    pub topic: Rc<str>,
    pub partition: i32,
    pub offset: i64,
}

#[component]
fn DeleteButton(props: &BatchProps) -> Html {
    let ui = use_ui();
    let BatchProps { topic, partition, offset } = props;
    let dialog = Dialog::DeleteRecords { topic: topic.clone(), partition: *partition, offset: *offset };
    html! {
        <div class="actions row">
            <button class="button" onclick={ui.on_open(dialog)}>{ "Delete all records before it" }</button>
        </div>
    }
}

fn content(batch: &BatchDetails) -> Html {
    let hidden = (batch.total_records as usize).saturating_sub(batch.records.len());
    html! {
        <>
            <section>
                <h3>{ format!("Records ({})", text::format_number(i64::from(batch.total_records))) }</h3>
                if let Some(reason) = &batch.decode_error {
                    <p class="muted">{ reason.clone() }</p>
                }
                <ul class="records stack">{ for batch.records.iter().map(record) }</ul>
                if hidden > 0 {
                    <p class="small muted">{ format!("and {} more", text::format_number(hidden as i64)) }</p>
                }
            </section>
            <Fields title="Header" fields={batch.fields.clone()} bytes={batch.bytes.clone()}
                total_bytes={batch.total_bytes} />
        </>
    }
}

fn record(record: &RecordDetails) -> Html {
    html! {
        <li class="record card" key={record.offset}>
            <header class="apart muted">
                <b>{ text::format_number(record.offset) }</b>
                <time class="small">{ text::timestamp(record.timestamp) }</time>
            </header>
            <dl>
                <dt>{ "Key" }</dt>{ value(record.key.as_ref()) }
                <dt>{ "Value" }</dt>{ value(record.value.as_ref()) }
                { for record.headers.iter().map(|(name, content)| html! {
                    <>
                        <dt>{ "Header" }</dt>
                        <dd>{ name.clone() }{ ": " }{ content.clone().unwrap_or_else(|| "null".into()) }</dd>
                    </>
                }) }
            </dl>
        </li>
    }
}

fn value(text: Option<&Rc<str>>) -> Html {
    match text {
        Some(text) if text.is_empty() => html! { <dd class="null">{ "empty" }</dd> },
        Some(text) => html! { <dd>{ text.clone() }</dd> },
        None => html! { <dd class="null">{ "null" }</dd> },
    }
}
