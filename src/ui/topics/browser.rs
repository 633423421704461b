//! The records of a topic, as a virtual list: only those near the viewport are loaded, but the scrollbar covers all.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

use shore_page_model::state::Selection;
use shore_page_model::state::record_tools::{Formats, PartitionOffset};
use shore_page_model::state::summary::topics;
use shore_view::message::dead_letter::is_error_header;
use shore_view::message::{Details, Query, Record, SeekTarget, Topic};
use shore_view::text;
use wasm_bindgen::JsCast;
use web_sys::{Element, HtmlElement, HtmlInputElement};
use yew::prelude::*;

use super::loader::{RecordLoader, Scroll, ScrollMargin, View};
use super::row::RecordRow;
use super::selection::{self, Selected};
use super::tools::Tools;
use crate::ui::context::{Ui, use_ui};
use crate::ui::measure::use_size;
use crate::ui::panel::format_choices;

/// The number of extra rows that are rendered above and below the viewport.
const OVERSCAN_ROWS: usize = 12;

#[derive(PartialEq, Properties)]
pub struct BrowserProps {
    pub topic: Rc<Topic>,
    pub formats: Formats,
    /// The records that this page has sent again.
    pub resent: Rc<BTreeSet<PartitionOffset>>,
    /// Changes when the cluster jumps to another point in time.
    pub jumps: u32,
    pub selection: Option<Selection>,
}

/// The state that the browser's callbacks and its effect share.
#[derive(Clone)]
struct BrowserState {
    view: UseStateHandle<View>,
    loader: Rc<RefCell<RecordLoader>>,
    /// The value of the slider: the number of offsets before the visible records.
    position: UseStateHandle<i64>,
    /// The index of the first visible row. Only the rows around it are rendered.
    first_row: UseStateHandle<usize>,
    row_height: UseStateHandle<f64>,
    /// The partition and the offset of the row that had the focus last.
    focused: UseStateHandle<Option<(i32, i64)>>,
    /// Home or End has replaced the focused row.
    needs_refocus: Rc<RefCell<bool>>,
    selected: UseStateHandle<Selected>,
}

#[component]
pub fn RecordBrowser(props: &BrowserProps) -> Html {
    let scroll = use_node_ref();
    let (_, height) = use_size(&scroll);
    let state = BrowserState {
        view: use_state(View::from_url),
        loader: use_mut_ref(RecordLoader::default),
        position: use_state_eq(|| 0),
        first_row: use_state_eq(|| 0),
        row_height: use_state_eq(|| 28.0),
        focused: use_state_eq(|| None),
        needs_refocus: use_mut_ref(|| false),
        selected: use_state_eq(|| Selected::NONE),
    };
    let ui = use_ui();
    let selected = state.selected.setter();
    use_effect_with((props.resent.len(), props.jumps), move |_| selected.set(Selected::NONE));
    use_scroll_sync(state.clone(), scroll.clone(), props.topic.clone(), props.jumps);

    let show = state.callback(BrowserState::show);
    let onscroll = state.callback(BrowserState::handle_scroll);
    let onkeydown = state.callback(BrowserState::handle_key);
    let oninput = state.callback(BrowserState::handle_slider);
    let BrowserState { view, position, .. } = &state;
    let loader = state.loader.borrow();
    let mut partitions = props.topic.partitions.clone();
    partitions.retain(|partition| view.partition.is_none_or(|index| index == partition.index));
    let len = topics::offset_count(&partitions);
    let position_text = format!("{} of {}", text::format_number(**position), text::count(len, "offset"));
    html! {
        <section class="browser card" aria-label="Records">
            if *state.selected == Selected::NONE {
                <Tools topic={props.topic.clone()} view={View::clone(view)} {show} />
            } else {
                { selection::actions(&ui, &state.selected, &props.topic.name, view, &loader.list) }
            }
            <div class="record-list">
                <div class="rows" ref={scroll} {onscroll} {onkeydown}>
                    { table(&ui, props, &state, height) }
                    if loader.list.records.is_empty() {
                        <p class="empty-list" role="status">{ empty_text(view, &loader, len) }</p>
                    }
                </div>
                <input type="range" class="position" aria-label="Position in the log" min="0" max={len.to_string()}
                    value={position.to_string()} disabled={len == 0} {oninput} aria-valuetext={position_text} />
            </div>
            if let Some(error) = &loader.list.error {
                <p class="form-error tinted tone-bad" role="alert">{ error.clone() }</p>
            }
        </section>
    }
}

/// Renders the rows around a viewport of this `height`. Two spacers take the room of the other loaded rows.
fn table(ui: &Ui, props: &BrowserProps, state: &BrowserState, height: f64) -> Html {
    let records = &state.loader.borrow().list.records;
    let first_row = *state.first_row;
    let row_height = *state.row_height;
    let visible = (height / row_height).ceil() as usize;
    let begin = first_row.saturating_sub(OVERSCAN_ROWS).min(records.len());
    let end = (first_row + visible + OVERSCAN_ROWS).clamp(begin, records.len());
    let rendered = || records.range(begin..end);

    let id_of = |record: &Rc<Record>| (record.partition, record.offset);
    let focused = state.focused.filter(|id| rendered().any(|record| id_of(record) == *id));
    let tab_stop = focused.or_else(|| rendered().nth(first_row - begin).map(id_of));
    let opened = match &props.selection {
        Some(Selection::Record { partition, offset, .. }) => Some((*partition, *offset)),
        _ => None,
    };
    let onfocus = state.callback(|state, id| state.focused.set(Some(id)));
    let ontick = state.callback(|state, record| state.selected.set(state.selected.toggled(record)));
    let tick_all = state.callback(|state, _| {
        state.selected.set(if *state.selected == Selected::ALL { Selected::NONE } else { Selected::ALL });
    });
    let shows_errors = records.iter().flat_map(|record| &record.headers).any(|(name, _)| is_error_header(&name.bytes));
    let [key_format, value_format] = format_choices(ui, &props.topic.name, props.formats);
    let row = |record: &Rc<Record>| {
        let selected = opened == Some(id_of(record));
        let is_tab_stop = tab_stop == Some(id_of(record));
        html! {
            <RecordRow key={format!("{}-{}", record.partition, record.offset)} topic={props.topic.name.clone()}
                record={record.clone()} formats={props.formats} {selected} {is_tab_stop} onfocus={onfocus.clone()}
                is_chosen={state.selected.includes(record)} can_toggle={state.selected.can_toggle(record)}
                ontick={ontick.clone()} {shows_errors}
                is_resent={props.resent.contains(&id_of(record))} />
        }
    };
    let spacer = |rows: usize| {
        html! {
            if rows > 0 {
                <tr class="space" aria-hidden="true" style={format!("height:{}px", rows as f64 * row_height)}></tr>
            }
        }
    };
    let is_single_partition = props.topic.partitions.len() < 2 || state.view.partition.is_some();
    let has_headers = records.iter().any(|record| !record.headers.is_empty());
    html! {
        <table class={classes!("log", is_single_partition.then_some("single"), (!has_headers).then_some("no-headers"))}>
            <thead>
                <tr>
                    <th class="tick">
                        <input type="checkbox" aria-label="Select all" checked={*state.selected == Selected::ALL}
                            disabled={records.is_empty()} onchange={tick_all} />
                    </th>
                    <th class="time-of-day">{ "Time" }<span class="wide">{ " (UTC)" }</span></th>
                    <th class="number partition">{ "Partition" }</th>
                    <th class="number offset">{ "Offset" }</th>
                    <th class="key">{ "Key" }{ key_format }</th>
                    <th class="value">{ "Value" }{ value_format }</th>
                    <th class={classes!("headers", "wide", shows_errors.then_some("failures"))}>
                        { if shows_errors { "Error" } else { "Headers" } }
                    </th>
                </tr>
            </thead>
            <tbody>
                { spacer(begin) }
                <>{ for rendered().map(row) }</>
                { spacer(records.len() - end) }
            </tbody>
        </table>
    }
}

/// Why the list has no records. `len` is the number of offsets in the shown partitions.
fn empty_text(view: &View, loader: &RecordLoader, len: i64) -> String {
    let list = &loader.list;
    let searched = list.to.iter().map(|(partition, to)| to - list.from.get(partition).unwrap_or(to)).sum::<i64>();
    let is_searching = !(loader.is_complete() && list.has_first() && list.has_last());
    let has_filter = !view.filter.text.is_empty();
    match (has_filter, is_searching) {
        (false, true) => "Loading".into(),
        (false, false) => "No records".into(),
        (true, true) => format!("Searching: {} of {}", text::format_number(searched), text::count(len, "offset")),
        (true, false) => "No record matches the filter".into(),
    }
}

/// After each render, keeps the visible rows still if rows were added above them, and loads more rows if needed.
#[hook]
fn use_scroll_sync(state: BrowserState, scroll: NodeRef, topic: Rc<Topic>, jumps: u32) {
    let ui = use_ui();
    let BrowserState { view, loader, position, first_row, row_height, needs_refocus, .. } = state;
    let last_removed = use_mut_ref(|| 0);
    let render = use_force_update();
    let send_query = {
        let loader = loader.clone();
        move |query| {
            let id = ui.link.query(Query::Records(query));
            let link = ui.link.clone();
            let loader = loader.clone();
            let render = render.clone();
            wasm_bindgen_futures::spawn_local(async move {
                if let Ok(Details::Records(page)) = link.details_of(id).await {
                    loader.borrow_mut().receive(id, page);
                    render.force_update();
                }
            });
            id
        }
    };
    let rendered_first_row = *first_row;
    use_effect(move || {
        let Some(element) = scroll.cast::<HtmlElement>() else { return };
        let row = element.query_selector("tbody tr:not(.space)").ok().flatten();
        if let Some(height) = row.map(|row| row.get_bounding_client_rect().height()).filter(|height| *height > 0.0) {
            row_height.set(height);
        }
        let mut loader = loader.borrow_mut();
        let total_removed = loader.list.removed;
        let added_above = last_removed.replace(total_removed) - total_removed;
        match loader.scroll.take() {
            Some(Scroll::Top) => element.set_scroll_top(0),
            Some(Scroll::Bottom) => element.set_scroll_top(element.scroll_height()),
            None if added_above != 0 => {
                element.set_scroll_top(element.scroll_top() + (added_above as f64 * *row_height).round() as i32);
            }
            None => {}
        }
        let top = f64::from(element.scroll_top());
        let visible = f64::from(element.client_height().max(1));
        let first = (top / *row_height) as usize;
        first_row.set(first);
        let max_scroll = (f64::from(element.scroll_height()) - visible).max(0.0);
        let margin = ScrollMargin { above: top / visible, below: (max_scroll - top) / visible };
        loader.load_missing(&view, jumps, &topic, margin, send_query);
        if loader.shows(&view, jumps) {
            position.set(loader.list.position(if max_scroll > 0.0 { top / max_scroll } else { 1.0 }));
            let row = || element.query_selector("tbody button[tabindex='0']").ok()??.dyn_into::<HtmlElement>().ok();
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

impl BrowserState {
    fn callback<E: 'static>(&self, handle: fn(&Self, E)) -> Callback<E> {
        let state = self.clone();
        Callback::from(move |event| handle(&state, event))
    }

    fn show(&self, next: View) {
        next.write_to_url();
        self.view.set(View { revision: self.view.revision + 1, ..next });
    }

    fn handle_scroll(&self, event: Event) {
        let element: Element = event.target_unchecked_into();
        let below = element.scroll_height() - element.client_height() - element.scroll_top();
        // Stop following new records when the visitor scrolls up.
        if self.view.follow && below > element.client_height() / 4 {
            self.view.set(View { follow: false, ..View::clone(&self.view) });
        }
        self.first_row.set((f64::from(element.scroll_top()) / *self.row_height) as usize);
    }

    fn handle_key(&self, event: KeyboardEvent) {
        self.needs_refocus.replace(matches!(event.key().as_str(), "Home" | "End"));
        match event.key().as_str() {
            "ArrowDown" => focus_sibling_row(&event, Element::next_element_sibling),
            "ArrowUp" => focus_sibling_row(&event, Element::previous_element_sibling),
            "Home" => self.show(View { from: SeekTarget::Start, follow: false, ..View::clone(&self.view) }),
            "End" => self.show(View { from: SeekTarget::End, ..View::clone(&self.view) }),
            _ => return,
        }
        event.prevent_default();
    }

    fn handle_slider(&self, event: InputEvent) {
        let Ok(value) = event.target_unchecked_into::<HtmlInputElement>().value().parse() else { return };
        self.position.set(value);
        self.show(View { from: SeekTarget::Position(value), follow: false, ..View::clone(&self.view) });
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
