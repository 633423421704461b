//! The history of a record, from its producer to each consumer.

use shore_page_model::state::summary::outcomes::describe_outcome;
use shore_page_model::state::{App, RefreshKey, Selection};
use shore_view::message::{Details, Query, RecordHistory, RecordId, RecordRef};
use shore_view::text;
use yew::prelude::*;

use super::Sheet;
use crate::ui::context::{Ui, use_query, use_ui};
use crate::ui::live::clock::time_text;
use crate::ui::live::source;
use crate::ui::record_text;

const REFRESH_MILLIS: u64 = 250;

/// The panel of a record from the Records tab.
pub fn sent_record(app: &App, id: RecordId) -> Html {
    html! { <RecordHistoryView record={RecordRef::Sent(id)} refresh={app.refresh_key(REFRESH_MILLIS)} /> }
}

pub fn section(app: &App, record: RecordRef) -> Html {
    html! { <RecordHistoryView {record} refresh={app.refresh_key(REFRESH_MILLIS)} /> }
}

#[derive(PartialEq, Properties)]
struct HistoryProps {
    record: RecordRef,
    refresh: RefreshKey,
}

/// A section in the panel of a stored record, and the whole panel of a sent one.
#[component]
fn RecordHistoryView(props: &HistoryProps) -> Html {
    let ui = use_ui();
    let details = use_query(Query::History(props.record.clone()), props.refresh);
    let history = if let Some(Details::History(history)) = details.as_deref() { Some(history) } else { None };
    let content = history_section(&ui, props, history.map(Option::as_ref));
    if matches!(props.record, RecordRef::Stored { .. }) {
        return content;
    }
    let record = history.and_then(Option::as_ref).map(|history| &history.record);
    let title = match record.map(|record| (record.offset, record.partition_name())) {
        Some((Some(offset), partition)) => format!("Record {} of {partition}", text::format_number(offset)),
        Some((None, partition)) => format!("Record for {partition}"),
        None => "Record".to_owned(),
    };
    html! { <Sheet {title}>{ content }</Sheet> }
}

/// `history` is `None` while it loads, and `Some(None)` if it is unknown.
fn history_section(ui: &Ui, props: &HistoryProps, history: Option<Option<&RecordHistory>>) -> Html {
    let is_opened_from_log = matches!(props.record, RecordRef::Stored { .. });
    let history = match history {
        None => return Html::default(),
        Some(None) => {
            let reason = if is_opened_from_log {
                "was written before this page was loaded"
            } else {
                "is sent after the time that is shown"
            };
            let is_internal = matches!(&props.record, RecordRef::Stored { topic, .. } if topic.starts_with("__"));
            let text = if is_internal {
                "Records that brokers write themselves have no history.".to_owned()
            } else if !source().sees_inside_clients() {
                "There is no history. The broker keeps it for the newest few thousand batches, until it stops."
                    .to_owned()
            } else {
                format!("There is no history. The record {reason}, or is older than the last 10,000 records.")
            };
            return html! { <p class="muted">{ text }</p> };
        }
        Some(Some(history)) => history,
    };
    let record = &history.record;
    let (outcome, tone) = describe_outcome(record.outcome);
    let is_in_log = !record.outcome.is_lost() && !record.stored_on.is_empty();
    let position = record.partition.zip(record.offset).filter(|_| is_in_log && !is_opened_from_log);
    let whole_record =
        position.map(|(partition, offset)| Selection::Record { topic: record.topic.clone(), partition, offset });
    html! {
        <>
            <p class={classes!("outcome", tone.slug())}>{ outcome }</p>
            <dl class="facts">
                if let Some(content) = record.content.as_ref().filter(|_| !is_opened_from_log) {
                    <dt>{ "Key" }</dt><dd>{ record_text::key(content) }</dd>
                    <dt>{ "Value" }</dt><dd class="long">{ record_text::value(content) }</dd>
                }
                <dt>{ "Producer" }</dt>
                <dd>
                    { record.producer.clone() }
                    if let Some(acks) = &history.acks {
                        { ", " }<code>{ format!("acks={acks}") }</code>
                    }
                </dd>
                <dt>{ "Stored on" }</dt><dd>{ record.stored_on_text() }</dd>
            </dl>
            <section>
                <h3>{ "History" }</h3>
                <ol class="record-history stack">
                    { for history.steps.iter().map(|(micros, step)| html! {
                        <li><time class="mono small muted">{ time_text(*micros) }</time><p>{ step.clone() }</p></li>
                    }) }
                </ol>
            </section>
            if !source().sees_inside_clients() {
                <p class="small muted">
                    { "The broker cannot see when the application sent the record, or whether a consumer \
                       processed it." }
                </p>
            }
            if let Some(selection) = whole_record {
                <div class="actions row">
                    <button class="button" onclick={ui.on_select(selection)}>{ "Show the full record" }</button>
                </div>
            }
        </>
    }
}
