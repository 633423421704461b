//! The records of a topic, as a virtual list: only those near the viewport are loaded, but the scrollbar covers all.

use std::rc::Rc;

use shore_view::message::format::Format;
use shore_view::message::{Query, Record, RecordPage, SeekTarget, Topic};
use shore_view::state::Selection;
use shore_view::state::summary::topics;
use shore_view::text;
use wasm_bindgen::JsCast;
use web_sys::{Element, HtmlElement, HtmlInputElement};
use yew::prelude::*;

use super::loader::{RecordLoader, Scroll, ScrollMargin, View};
use super::row::RecordRow;
use super::tools::Tools;
use crate::ui::context::use_ui;
use crate::ui::measure::use_size;

/// The number of extra rows that are rendered above and below the viewport.
const OVERSCAN_ROWS: usize = 12;

#[derive(PartialEq, Properties)]
pub struct BrowserProps {
    pub topic: Rc<Topic>,
    /// The worker's last response, and the id of its query.
    pub records: Option<(u32, Rc<RecordPage>)>,
    pub format: Format,
    /// Changes when the cluster jumps to another point in time.
    pub jumps: u32,
    pub selection: Option<Selection>,
}

#[component]
pub fn RecordBrowser(props: &BrowserProps) -> Html {
    let ui = use_ui();
    let BrowserProps { topic, jumps, .. } = props;
    let view = use_state(View::from_url);
    let loader = use_mut_ref(RecordLoader::default);
    let scroll = use_node_ref();
    let (_, height) = use_size(&scroll);
    let position = use_state_eq(|| 0);
    // The first visible row, and the height of a row. Only the rows around it are rendered.
    let first_row = use_state_eq(|| 0_usize);
    let row_height = use_state_eq(|| 28.0);
    let focused = use_state_eq(|| None);
    // Home and End replace the focused row.
    let needs_refocus = use_mut_ref(|| false);
    if let Some((id, page)) = &props.records {
        loader.borrow_mut().receive(*id, page);
    }
    {
        let loader = loader.clone();
        let scroll = scroll.clone();
        let view = view.clone();
        let topic = topic.clone();
        let jumps = *jumps;
        let position = position.setter();
        let first_row = first_row.clone();
        let row_height = row_height.clone();
        let removed = use_mut_ref(|| 0);
        let needs_refocus = needs_refocus.clone();
        let rendered_first_row = *first_row;
        // After each render: keep the visible rows still if rows were added above them, and load more rows if needed.
        use_effect(move || {
            let Some(element) = scroll.cast::<HtmlElement>() else { return };
            let row = element.query_selector("tbody tr:not(.space)").ok().flatten();
            if let Some(height) = row.map(|row| row.get_bounding_client_rect().height()).filter(|height| *height > 0.0)
            {
                row_height.set(height);
            }
            let mut loader = loader.borrow_mut();
            let total_removed = loader.list.removed;
            let added = removed.replace(total_removed) - total_removed;
            match loader.scroll.take() {
                Some(Scroll::Top) => element.set_scroll_top(0),
                Some(Scroll::Bottom) => element.set_scroll_top(element.scroll_height()),
                None if added != 0 => {
                    element.set_scroll_top(element.scroll_top() + (added as f64 * *row_height).round() as i32);
                }
                None => {}
            }
            let top = f64::from(element.scroll_top());
            let visible = f64::from(element.client_height().max(1));
            let first = (top / *row_height) as usize;
            first_row.set(first);
            let max_scroll = (f64::from(element.scroll_height()) - visible).max(0.0);
            let margin = ScrollMargin { above: top / visible, below: (max_scroll - top) / visible };
            loader.load_missing(&view, jumps, &topic, margin, |query| ui.link.query(Query::Records(query)));
            if loader.shows(&view, jumps) {
                position.set(loader.list.position(if max_scroll > 0.0 { top / max_scroll } else { 1.0 }));
                let row = || element.query_selector("tbody [tabindex='0']").ok()??.dyn_into::<HtmlElement>().ok();
                // Wait until the rows at this scroll position are rendered. Focusing an old row would scroll back.
                if first == rendered_first_row
                    && let Some(row) = row()
                    && needs_refocus.take()
                {
                    let _ = row.focus();
                }
            }
        });
    }
    let show = {
        let view = view.clone();
        Callback::from(move |next: View| {
            next.write_to_url();
            view.set(View { revision: view.revision + 1, ..next });
        })
    };
    let onscroll = {
        let view = view.clone();
        let first_row = first_row.clone();
        let row_height = *row_height;
        Callback::from(move |event: Event| {
            let element: Element = event.target_unchecked_into();
            let below = element.scroll_height() - element.client_height() - element.scroll_top();
            // Stop following new records when the visitor scrolls up.
            if view.follow && below > element.client_height() / 4 {
                view.set(View { follow: false, ..(*view).clone() });
            }
            first_row.set((f64::from(element.scroll_top()) / row_height) as usize);
        })
    };
    let onkeydown = {
        let show = show.clone();
        let view = view.clone();
        Callback::from(move |event: KeyboardEvent| {
            needs_refocus.replace(matches!(event.key().as_str(), "Home" | "End"));
            match event.key().as_str() {
                "ArrowDown" => focus_sibling_row(&event, Element::next_element_sibling),
                "ArrowUp" => focus_sibling_row(&event, Element::previous_element_sibling),
                "Home" => show.emit(View { from: SeekTarget::Start, follow: false, ..(*view).clone() }),
                "End" => show.emit(View { from: SeekTarget::End, ..(*view).clone() }),
                _ => return,
            }
            event.prevent_default();
        })
    };
    let onposition = {
        let show = show.clone();
        let view = view.clone();
        let position = position.clone();
        Callback::from(move |event: InputEvent| {
            let Ok(value) = event.target_unchecked_into::<HtmlInputElement>().value().parse() else { return };
            position.set(value);
            show.emit(View { from: SeekTarget::Position(value), follow: false, ..(*view).clone() });
        })
    };
    let onfocus = {
        let focused = focused.clone();
        Callback::from(move |record_id| focused.set(Some(record_id)))
    };
    let loader = loader.borrow();
    let list = &loader.list;
    let opened = match &props.selection {
        Some(Selection::Record { partition, offset, .. }) => Some((*partition, *offset)),
        _ => None,
    };
    let is_single_partition = topic.partitions.len() < 2 || view.partition.is_some();
    let has_headers = list.records.iter().any(|record| !record.headers.is_empty());
    let rendered = {
        let visible = (height / *row_height).ceil() as usize;
        let begin = first_row.saturating_sub(OVERSCAN_ROWS).min(list.records.len());
        begin..(*first_row + visible + OVERSCAN_ROWS).clamp(begin, list.records.len())
    };
    let id_of = |record: &Rc<Record>| (record.partition, record.offset);
    let tab_stop =
        (*focused).filter(|record_id| list.records.range(rendered.clone()).any(|record| id_of(record) == *record_id));
    let tab_stop =
        tab_stop.or_else(|| list.records.range(rendered.clone()).nth(*first_row - rendered.start).map(id_of));
    let spacer = |rows: usize| {
        html! {
            if rows > 0 {
                <tr class="space" aria-hidden="true" style={format!("height:{}px", rows as f64 * *row_height)}></tr>
            }
        }
    };
    let shown: Vec<_> = topic
        .partitions
        .iter()
        .filter(|candidate| view.partition.is_none_or(|index| index == candidate.index))
        .cloned()
        .collect();
    let len = topics::offset_count(&shown);
    let searched = list.to.iter().map(|(partition, to)| to - list.from.get(partition).unwrap_or(to)).sum::<i64>();
    let is_searching = !(loader.is_complete() && list.has_first() && list.has_last());
    html! {
        <section class="browser" aria-label="Records">
            <Tools topic={topic.clone()} view={(*view).clone()} {show} format={props.format} />
            <div class="record-list">
                <div class="rows" ref={scroll} {onscroll} {onkeydown}>
                    <table class={classes!("log", is_single_partition.then_some("single"), (!has_headers).then_some("no-headers"))}>
                        <thead>
                            <tr>
                                <th class="number partition">{ "Partition" }</th>
                                <th class="number offset">{ "Offset" }</th>
                                <th class="time-of-day">{ "Time" }<span class="wide">{ " (UTC)" }</span></th>
                                <th class="key">{ "Key" }</th>
                                <th class="value">{ "Value" }</th>
                                <th class="headers wide">{ "Headers" }</th>
                            </tr>
                        </thead>
                        <tbody>
                            { spacer(rendered.start) }
                            <>{ for list.records.range(rendered.clone()).map(|record| {
                                let record_id = id_of(record);
                                html! {
                                    <RecordRow key={format!("{}-{}", record.partition, record.offset)} topic={topic.name.clone()} record={record.clone()}
                                        format={props.format} selected={opened == Some(record_id)} is_tab_stop={tab_stop == Some(record_id)} onfocus={onfocus.clone()} />
                                }
                            }) }</>
                            { spacer(list.records.len() - rendered.end) }
                        </tbody>
                    </table>
                    if list.records.is_empty() {
                        <p class="empty-list" role="status">
                            { if view.filter.text.is_empty() {
                                if is_searching { "Loading".into() } else { "No records".into() }
                            } else if is_searching {
                                format!("Searching: {} of {}", text::format_number(searched), text::count(len, "record"))
                            } else {
                                "No record matches the filter".into()
                            } }
                        </p>
                    }
                </div>
                <input type="range" class="position" aria-label="Position in the log" min="0" max={len.to_string()}
                    value={position.to_string()} disabled={len == 0} oninput={onposition}
                    aria-valuetext={format!("{} of {}", text::format_number(*position), text::count(len, "record"))} />
            </div>
            if let Some(error) = &list.error {
                <p class="form-error" role="alert">{ error.clone() }</p>
            }
        </section>
    }
}

/// Moves the focus from a row to the one above or below.
fn focus_sibling_row(event: &KeyboardEvent, sibling: fn(&Element) -> Option<Element>) {
    let row = event.target().and_then(|target| target.dyn_into::<Element>().ok());
    let row = row.and_then(|element| element.closest("tbody tr").ok().flatten());
    let button = row.and_then(|row| sibling(&row)?.query_selector("button").ok().flatten());
    if let Some(button) = button.and_then(|button| button.dyn_into::<HtmlElement>().ok()) {
        let _ = button.focus();
    }
}
