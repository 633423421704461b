//! The list of the records that producers have sent, with their outcomes.

use shore_ledger::Counts;
use std::rc::Rc;

use shore_page_model::state::summary::outcomes;
use shore_page_model::state::{Filter, RefreshKey, Selection};
use shore_view::message::{Details, OutcomeFilter, Query, RecordId, SentQuery, SentRecord};
use shore_view::text;
use yew::prelude::*;

use super::use_row_count;
use crate::ui::context::{use_query, use_ui};
use crate::ui::live::clock::time_text;
use crate::ui::live::source;
use crate::ui::record_text;

#[derive(PartialEq, Properties)]
pub struct SentListProps {
    pub set_counts: UseStateSetter<Counts>,
    pub filter: Filter,
    pub selected: Option<RecordId>,
    pub refresh: RefreshKey,
}

#[component]
pub fn SentList(props: &SentListProps) -> Html {
    let scroll = use_node_ref();
    let (limit, onscroll) = use_row_count(&scroll);
    let filter = &props.filter;
    let query = SentQuery { filter: filter.outcome, topic: filter.topic.clone(), text: filter.text.clone(), limit };
    let details = use_query(Query::Sent(query), (!filter.is_frozen).then_some(props.refresh));
    let page = if let Some(Details::Sent(page)) = details.as_deref() { Some(page) } else { None };
    let set_counts = props.set_counts.clone();
    use_effect_with(page.map(|page| page.counts), move |counts| set_counts.set(counts.unwrap_or_default()));
    let rows = page.map_or(&[][..], |page| &page.rows);
    let empty_text = match page.map(|page| filter.outcome.count(&page.counts)) {
        None => "Loading",
        Some(_) if !source().sees_inside_clients() => "None of the newest records match. Topics has all records.",
        Some(0) if filter.outcome == OutcomeFilter::All && filter.topic.is_none() => {
            "No records have been sent since this page was loaded"
        }
        Some(1..) if filter.text.is_empty() => "The matching records are too old. Rewind the clock to see them.",
        Some(_) => "No records match the filter",
    };
    html! {
        <div class="drawer-list" id="drawer-list" ref={scroll} {onscroll} tabindex="0" role="tabpanel"
            aria-label="Sent records, newest first">
            <table class="log sent">
                <thead>
                    <tr>
                        <th class="col-time">{ if source().sees_inside_clients() { "Sent" } else { "Appended" } }</th>
                        <th class="col-name wide">{ "Producer" }</th>
                        <th class="col-name wide">{ "Partition" }</th>
                        <th class="col-offset number wide">{ "Offset" }</th>
                        <th class="col-name">{ "Key" }</th>
                        <th class="medium">{ "Value" }</th>
                        <th class="col-outcome">{ "Outcome" }</th>
                        <th class="col-stored wide">{ "Stored on" }</th>
                    </tr>
                </thead>
                <tbody>
                    { for rows.iter().map(|record| html! {
                        <SentRow key={record.id.0} record={record.clone()}
                            selected={props.selected == Some(record.id)} />
                    }) }
                </tbody>
            </table>
            if rows.is_empty() {
                <p class="empty-list">{ empty_text }</p>
            }
        </div>
    }
}

#[derive(PartialEq, Properties)]
struct RowProps {
    record: Rc<SentRecord>,
    selected: bool,
}

#[component]
fn SentRow(props: &RowProps) -> Html {
    let ui = use_ui();
    let record = &props.record;
    let (outcome, tone) = outcomes::describe_record(record);
    let select = ui.on_select(match record.partition.zip(record.offset).filter(|_| !source().sees_inside_clients()) {
        Some((partition, offset)) => Selection::Record { topic: record.topic.clone(), partition, offset },
        None => Selection::Sent { id: record.id },
    });
    html! {
        <tr class={classes!(props.selected.then_some("selected"))} onclick={select}>
            <td class="mono muted">{ time_text(record.sent_micros) }</td>
            <td class="wide">{ record.producer.clone() }</td>
            // A long name loses its start, because the number of the partition is at its end.
            <td class="mono wide">
                <span class="real-name truncate" title={record.partition_name()}>
                    <bdi>{ record.partition_name() }</bdi>
                </span>
            </td>
            <td class="mono number wide">{ record.offset.map_or("none".into(), text::format_number) }</td>
            <td>{ record.content.as_ref().map(record_text::key) }</td>
            <td class="medium">{ record.content.as_ref().map(record_text::value) }</td>
            <td class={classes!(record.retry_reason.is_some().then_some("with-reason"))} title={outcome.clone()}>
                <button class={tone.slug()}>{ outcome }</button>
            </td>
            <td class="muted wide">{ record.stored_on_text() }</td>
        </tr>
    }
}
