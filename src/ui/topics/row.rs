//! A row in the list of records.

use std::rc::Rc;

use shore_page_model::state::Selection;
use shore_page_model::state::record_tools::{Formats, PartitionOffset};
use shore_view::message::dead_letter::{DeadLetter, header_value};
use shore_view::message::format::{self, Format};
use shore_view::message::{BatchState, Content, Record};
use shore_view::text;
use yew::prelude::*;

use crate::ui::context::use_ui;
use crate::ui::elements::tabindex;

#[derive(PartialEq, Properties)]
pub struct RowProps {
    pub topic: Rc<str>,
    pub record: Rc<Record>,
    pub formats: Formats,
    pub selected: bool,
    /// The Tab key reaches only one row. The arrow keys move between rows.
    pub is_tab_stop: bool,
    pub onfocus: Callback<PartitionOffset>,
    /// The state of its check box. `selected` is whether the panel shows it.
    pub is_chosen: bool,
    pub can_toggle: bool,
    pub ontick: Callback<PartitionOffset>,
    pub is_resent: bool,
    /// The last column has the error of a dead letter, in place of the headers.
    pub shows_errors: bool,
}

#[component]
pub fn RecordRow(props: &RowProps) -> Html {
    let ui = use_ui();
    let RowProps { topic, record, formats, selected, is_tab_stop, .. } = props;
    let record_id = (record.partition, record.offset);
    let select =
        ui.on_select(Selection::Record { topic: topic.clone(), partition: record.partition, offset: record.offset });
    let state = match record.state {
        BatchState::Aborted => Some(("aborted", "Consumers with read_committed skip this record")),
        BatchState::Open => Some(("open", "The transaction has not ended. Consumers with read_committed wait")),
        _ => None,
    };
    let marker = match record.state {
        BatchState::CommitMarker => Some("Transaction committed"),
        BatchState::AbortMarker => Some("Transaction aborted"),
        _ => None,
    };
    let class = classes!(
        selected.then_some("selected"),
        (record.state == BatchState::Aborted).then_some("aborted"),
        marker.map(|_| "marker")
    );
    let time = text::timestamp(record.timestamp);
    let (date, time_of_day) = time.trim_end_matches(" UTC").split_once(' ').unwrap_or_default();
    let offset = text::format_number(record.offset);
    let label = format!("Record {offset} of partition {}", record.partition);
    let onfocus = props.onfocus.reform(move |_| record_id);
    let null_value = if record.key.is_some() { "null (tombstone)" } else { "null" };
    let key_class = classes!("record-key", record.hue.map(|hue| format!("hue-{hue}")));
    let state_tone = if record.state == BatchState::Aborted { "tone-bad" } else { "tone-warning" };
    html! {
        <tr {class} onclick={select}>
            <td class="tick" onclick={|event: MouseEvent| event.stop_propagation()}>
                if marker.is_none() {
                    <input type="checkbox" checked={props.is_chosen} disabled={!props.can_toggle}
                        tabindex={tabindex(*is_tab_stop)}
                        aria-label={format!("Select offset {offset} of partition {}", record.partition)}
                        onchange={props.ontick.reform(move |_| record_id)} />
                }
            </td>
            <td class="mono muted time-of-day"><span class="wide">{ date }{ " " }</span>{ time_of_day }</td>
            <td class="number partition">{ record.partition }</td>
            <td class="number offset">
                <button tabindex={tabindex(*is_tab_stop)} {onfocus} aria-label={label}>{ offset }</button>
            </td>
            if let Some(marker) = marker {
                <td class="muted" colspan="3">{ marker }</td>
            } else {
                <td class="mono key">
                    <span class={key_class}>{ content(record.key.as_ref(), formats.key, "no key") }</span>
                </td>
                <td class="mono value">
                    if props.is_resent { <span class="tag resent">{ "sent again" }</span> }
                    if let Some((label, title)) = state {
                        <span class={classes!("tag", "transaction-state", state_tone)} {title}>{ label }</span>
                    }
                    { content(record.value.as_ref(), formats.value, null_value) }
                </td>
                if let Some(letter) = DeadLetter::of(record).filter(|_| props.shows_errors) {
                    <td class="headers wide" title={letter.error.clone()}>{ letter.error }</td>
                } else {
                    <td class="mono headers wide">{ headers(record) }</td>
                }
            }
        </tr>
    }
}

fn content(content: Option<&Content>, format: Format, null: &'static str) -> Html {
    match content {
        None => html! { <span class="null">{ null }</span> },
        Some(content) if content.len == 0 => html! { <span class="null">{ "empty" }</span> },
        Some(content) => html! { { format::line(content, format) } },
    }
}

fn headers(record: &Record) -> String {
    let line = |content: &Content| format::line(content, Format::Text);
    let header = |(name, value): &(Content, Option<Content>)| match value {
        Some(value) => format!("{}: {}", line(name), header_value(name, value)),
        None => format!("{}: null", line(name)),
    };
    record.headers.iter().map(header).collect::<Vec<_>>().join(", ")
}
