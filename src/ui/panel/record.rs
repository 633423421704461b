//! A record with its whole content.

use std::rc::Rc;

use shore_page::state::{App, Msg, Selection};
use shore_sim::Acknowledgement;
use shore_view::message::format::{self, Format};
use shore_view::message::{BatchState, Content, Details, Member, Query, Record, RecordRef};
use shore_view::text;
use yew::prelude::*;

use super::{Sheet, facts, history, placeholder};
use crate::ui::context::{use_query, use_ui};
use crate::ui::schemas::bytes::Inspector;
use crate::ui::stage::share_group::{acknowledge_button, acknowledge_buttons};

pub fn record(app: &App, topic: &Rc<str>, partition: i32, offset: i64) -> Html {
    let details = app.details.as_deref();
    let format = app.format;
    // In a lesson, the panel is short, and the stage already shows a key and a value that are plain text.
    let is_history_first = app.lesson.is_some() && app.screen.registry.is_none();
    let history = |is_hidden: bool| {
        (!is_hidden).then(|| history::section(app, RecordRef::Stored { topic: topic.clone(), partition, offset }))
    };
    let content = match details {
        Some(Details::Record(record)) if (record.partition, record.offset) == (partition, offset) => html! {
            <>
                <>{ for locks(app, topic, partition, offset) }</>
                { history(record.is_marker() || !is_history_first) }
                <RecordView topic={topic.clone()} record={record.clone()} {format} />
                { history(record.is_marker() || is_history_first) }
            </>
        },
        other => {
            let query = Query::Record { topic: topic.clone(), partition, offset };
            let high_watermark = app.screen.partition(topic, partition).map(|partition| partition.high_watermark);
            html! { <>{ placeholder(other) }<Retry {query} {high_watermark} /></> }
        }
    };
    let title = format!("Record at offset {}", text::format_number(offset));
    html! { <Sheet {title} subtitle={text::partition(topic, partition)}>{ content }</Sheet> }
}

/// One for each share group in which a member holds the record.
fn locks(app: &App, topic: &str, partition: i32, offset: i64) -> impl Iterator<Item = Html> {
    let members = app.screen.groups.iter().flat_map(|group| &group.members);
    members.filter_map(move |member| {
        let held = member.held.iter().find(|it| (&*it.topic, it.partition, it.offset) == (topic, partition, offset))?;
        Some(html! { <AcquisitionLock holder={member.clone()} seconds_left={held.lock.seconds_left} /> })
    })
}

#[derive(PartialEq, Properties)]
struct LockProps {
    holder: Rc<Member>,
    seconds_left: u64,
}

#[component]
fn AcquisitionLock(LockProps { holder, seconds_left }: &LockProps) -> Html {
    let ui = use_ui();
    html! {
        <section>
            <h3>{ format!("Acquired by {}, {seconds_left} s left", holder.client_id) }</h3>
            if holder.is_manual {
                <div class="actions">
                    { acknowledge_buttons(&ui, holder) }
                    { acknowledge_button(&ui, holder, "Renew", Acknowledgement::Renew) }
                </div>
            }
        </section>
    }
}

#[derive(PartialEq, Properties)]
struct RetryProps {
    query: Query,
    high_watermark: Option<i64>,
}

/// Repeats the query when the high watermark changes. After a restart, a record becomes readable only when the leader
/// has learned the high watermark again.
#[component]
fn Retry(props: &RetryProps) -> Html {
    use_query(props.query.clone(), props.high_watermark);
    Html::default()
}

#[derive(PartialEq, Properties)]
struct RecordViewProps {
    topic: Rc<str>,
    record: Record,
    format: Format,
}

#[component]
fn RecordView(props: &RecordViewProps) -> Html {
    let ui = use_ui();
    let RecordViewProps { topic, record, format } = props;
    let batch = Selection::Batch { topic: topic.clone(), partition: record.partition, offset: record.offset };
    let mut rows = vec![("Timestamp", text::timestamp(record.timestamp))];
    rows.extend(transaction(record.state).map(|state| ("Transaction", state.into())));
    let null_value = if record.key.is_some() { "null: a tombstone" } else { "null" };
    html! {
        <>
            { facts(&rows) }
            <div class="actions">
                <button class="button" onclick={ui.on_select(batch)}>{ "Show its batch" }</button>
            </div>
            if !record.is_marker() {
                <FormatChoice format={*format} />
                <section><h3>{ "Key" }</h3>{ content(record.key.as_ref(), *format, "null") }</section>
                <section>
                    <h3>{ "Value" }</h3>
                    { content(record.value.as_ref(), *format, null_value) }
                </section>
                if !record.headers.is_empty() {
                    <section>
                        <h3>{ "Headers" }</h3>
                        { for record.headers.iter().map(|(name, value)| html! {
                            <div class="record-header">
                                <code>{ format::full(name, Format::Text) }</code>
                                { content(value.as_ref(), *format, "null") }
                            </div>
                        }) }
                    </section>
                }
            }
        </>
    }
}

fn transaction(state: BatchState) -> Option<&'static str> {
    match state {
        BatchState::Plain => None,
        BatchState::Open => Some("open: read_committed consumers wait"),
        BatchState::Committed => Some("committed"),
        BatchState::Aborted => Some("aborted: read_committed consumers skip it"),
        BatchState::CommitMarker => Some("this marker commits it"),
        BatchState::AbortMarker => Some("this marker aborts it"),
    }
}

fn content(content: Option<&Content>, format: Format, null: &'static str) -> Html {
    let size = |bytes: usize| text::size(bytes as u64);
    let has_schema = |content: &Content| content.layout.as_ref().is_some_and(|layout| layout.format.is_some());
    match content {
        None => html! { <p class="muted">{ null }</p> },
        Some(content) if content.len == 0 => html! { <p class="muted">{ "empty" }</p> },
        Some(content) if format == Format::Json && has_schema(content) => {
            html! { <Inspector content={content.clone()} /> }
        }
        Some(content) => html! {
            <>
                <pre class="content" tabindex="0" aria-label="Content">{ format::full(content, format) }</pre>
                if content.is_truncated() {
                    <p class="small muted">
                        { format!("The first {} of {}", size(content.bytes.len()), size(content.len)) }
                    </p>
                }
            </>
        },
    }
}

#[derive(PartialEq, Properties)]
pub struct FormatProps {
    pub format: Format,
}

/// Chooses how the content of records is shown.
#[component]
pub fn FormatChoice(props: &FormatProps) -> Html {
    let ui = use_ui();
    html! {
        <div class="tabs" role="group" aria-label="Show content as">
            { for Format::ALL.map(|format| html! {
                <button key={format.label()} class="button slim" aria-pressed={(format == props.format).to_string()}
                    onclick={ui.on_send(Msg::Format(format))}>
                    { format.label() }
                </button>
            }) }
        </div>
    }
}
