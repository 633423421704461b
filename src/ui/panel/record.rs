//! A record with its whole content.

use std::rc::Rc;

use shore_page_model::state::record_tools::{Formats, RecordChoice, RecordSet};
use shore_page_model::state::{App, Dialog, Msg, Selection};
use shore_sim::Acknowledgement;
use shore_view::message::dead_letter::{DeadLetter, header_value, is_error_header, root_cause};
use shore_view::message::format::{self, Format};
use shore_view::message::{BatchState, Content, Details, Member, Query, Record, RecordRef};
use shore_view::text;
use web_sys::HtmlSelectElement;
use yew::prelude::*;

use super::{Sheet, facts, history, placeholder};
use crate::ui::context::{Ui, use_query, use_ui};
use crate::ui::elements::name_option;
use crate::ui::schemas::bytes::Inspector;
use crate::ui::stage::share_group::{acknowledge_button, acknowledge_buttons};

#[derive(PartialEq, Properties)]
pub struct RecordProps {
    pub app: Rc<App>,
    pub topic: Rc<str>,
    pub partition: i32,
    pub offset: i64,
}

#[component]
pub fn RecordPanel(&RecordProps { ref app, ref topic, partition, offset }: &RecordProps) -> Html {
    // After a restart, a record becomes readable only when the leader has learned the high watermark again. So the
    // query is repeated until the record has arrived. It then stays, even if retention deletes it.
    let high_watermark = use_mut_ref(|| None);
    let has_arrived = use_mut_ref(|| false);
    if !*has_arrived.borrow() {
        *high_watermark.borrow_mut() = app.screen.partition(topic, partition).map(|it| it.high_watermark);
    }
    let details = use_query(Query::Record { topic: topic.clone(), partition, offset }, *high_watermark.borrow());
    let details = details.as_deref();
    *has_arrived.borrow_mut() = matches!(details, Some(Details::Record(_)));
    let formats = app.formats.of(topic);
    // In a lesson, the panel is short, and the stage already shows a key and a value that are plain text.
    let is_history_first = app.lesson.is_some() && app.screen.registry.is_none();
    let history = |is_hidden: bool| {
        (!is_hidden).then(|| history::section(app, RecordRef::Stored { topic: topic.clone(), partition, offset }))
    };
    let content = match details {
        Some(Details::Record(record)) => html! {
            <>
                <>{ for locks(app, topic, partition, offset) }</>
                { history(record.is_marker() || !is_history_first) }
                <RecordView topic={topic.clone()} record={record.clone()} {formats} />
                { history(record.is_marker() || is_history_first) }
            </>
        },
        other => placeholder(other),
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
                <div class="actions row">
                    { acknowledge_buttons(&ui, holder) }
                    { acknowledge_button(&ui, holder, "Renew", Acknowledgement::Renew) }
                </div>
            }
        </section>
    }
}

#[derive(PartialEq, Properties)]
struct RecordViewProps {
    topic: Rc<str>,
    record: Record,
    formats: Formats,
}

#[component]
fn RecordView(props: &RecordViewProps) -> Html {
    let ui = use_ui();
    let RecordViewProps { topic, record, formats } = props;
    let [key_format, value_format] = format_choices(&ui, topic, *formats);
    let choice = RecordChoice::Listed([(record.partition, record.offset)].into());
    let set = RecordSet { topic: topic.clone(), choice };
    let batch = Selection::Batch { topic: topic.clone(), partition: record.partition, offset: record.offset };
    let mut rows = vec![("Timestamp", text::timestamp(record.timestamp))];
    rows.extend(transaction(record.state).map(|state| ("Transaction", state.into())));
    let null_value = if record.key.is_some() { "null: a tombstone" } else { "null" };
    html! {
        <>
            if let Some(letter) = DeadLetter::of(record) { { failure(&ui, &letter) } }
            { facts(&rows) }
            <div class="actions row">
                if !record.is_marker() && !ui.guide.is_limited {
                    <button class="button" onclick={ui.on_open(Dialog::Resend(set.clone()))}>{ "Send again" }</button>
                    <button class="button" onclick={ui.on_open(Dialog::EditRecord(set))}>{ "Edit and send" }</button>
                }
                <button class="button" onclick={ui.on_select(batch)}>{ "Show its batch" }</button>
            </div>
            if !record.is_marker() {
                <section>
                    <div class="with-format group apart"><h3>{ "Key" }</h3>{ key_format }</div>
                    { content(record.key.as_ref(), formats.key, "null") }
                </section>
                <section>
                    <div class="with-format group apart"><h3>{ "Value" }</h3>{ value_format }</div>
                    { content(record.value.as_ref(), formats.value, null_value) }
                </section>
                if !record.headers.is_empty() {
                    <section>
                        <h3>{ "Headers" }</h3>
                        <dl class="record-headers wraps">
                            { for record.headers.iter().map(|(name, value)| header(&ui, name, value.as_ref())) }
                        </dl>
                    </section>
                }
            }
        </>
    }
}

fn failure(ui: &Ui, letter: &DeadLetter) -> Html {
    let is_repeated = |cause: &&str| cause.split_once(": ").is_some_and(|(_, message)| letter.error.contains(message));
    let cause = letter.stack_trace.as_deref().and_then(root_cause).filter(|cause| !is_repeated(cause));
    let original = letter.topic.as_deref().zip(letter.partition).zip(letter.offset);
    html! {
        <section class="stack wraps">
            if !letter.error.is_empty() { <p class="form-error tinted tone-bad">{ letter.error.clone() }</p> }
            if let Some(cause) = cause { <p class="small">{ format!("Caused by {}", text::shorten(cause, 300)) }</p> }
            if let Some(((topic, partition), offset)) = original {
                <p class="small">
                    { format!("It comes from offset {} ", text::format_number(offset)) }
                    { format!("of {}. ", text::partition(topic, partition)) }
                    <button class="inline-link"
                        onclick={ui.on_select(Selection::Record { topic: topic.into(), partition, offset })}>
                        { "Show the original" }
                    </button>
                </p>
            }
            if let Some(trace) = &letter.stack_trace { <p class="small">{ trace_button(ui, trace) }</p> }
        </section>
    }
}

fn trace_button(ui: &Ui, trace: &str) -> Html {
    let onclick = ui.on_open(Dialog::StackTrace(trace.into()));
    html! { <button class="inline-link" {onclick}>{ "Show the stack trace" }</button> }
}

fn header(ui: &Ui, name: &Content, value: Option<&Content>) -> Html {
    let is_trace = is_error_header(&name.bytes) && name.bytes.ends_with(b"stacktrace");
    let value = match value.map(|value| header_value(name, value)) {
        None => html! { <span class="muted">{ "null" }</span> },
        Some(text) if text.is_empty() => html! { <span class="muted">{ "empty" }</span> },
        Some(text) if is_trace => trace_button(ui, &text),
        Some(text) => html! { { text } },
    };
    html! { <><dt>{ format::full(name, Format::Text) }</dt><dd>{ value }</dd></> }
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
                <pre class="content code-block" tabindex="0" aria-label="Content">
                    { format::full(content, format) }
                </pre>
                if content.is_truncated() {
                    <p class="small muted">
                        { format!("The first {} of {}", size(content.bytes.len()), size(content.len)) }
                    </p>
                }
            </>
        },
    }
}

/// Chooses how the keys of a topic are read, and how its values are.
pub fn format_choices(ui: &Ui, topic: &Rc<str>, formats: Formats) -> [Html; 2] {
    let choice = |label: &'static str, current: Format, change: fn(Formats, Format) -> Formats| {
        let ui = ui.clone();
        let topic = topic.clone();
        let onchange = move |event: Event| {
            let format = Format::from_label(&event.target_unchecked_into::<HtmlSelectElement>().value());
            ui.send(Msg::SetFormats(topic.clone(), change(formats, format.unwrap_or_default())));
        };
        let option = |format: Format| name_option(&format.label().into(), format == current);
        html! {
            <select class="format" aria-label={label} title={label} {onchange}>{ for Format::ALL.map(option) }</select>
        }
    };
    [
        choice("Read keys as", formats.key, |formats, key| Formats { key, ..formats }),
        choice("Read values as", formats.value, |formats, value| Formats { value, ..formats }),
    ]
}
