//! The drawer below the stage: requests and events, newest first, and the Code tab.

pub mod code;
mod events;
mod requests;

use std::rc::Rc;

use shore_view::api::Kind;
use shore_view::state::{App, Filter, Msg, Selection, Tab};
use wasm_bindgen::JsCast;
use web_sys::{Element, HtmlElement, HtmlInputElement};
use yew::prelude::*;

use self::code::use_code_tab;
use self::events::EventList;
use self::requests::RequestList;
use super::context::use_ui;
use super::measure::use_size;

/// Older entries are not listed. The filter still finds requests among them.
const MAX_ROWS: usize = 120;

const TABS: [(Tab, &str); 3] = [(Tab::Requests, "Requests"), (Tab::Events, "Events"), (Tab::Code, "Code")];

pub fn drawer(app: &App, lesson: Option<Rc<str>>) -> Html {
    let selected = match app.selection {
        Some(Selection::Exchange { id }) => Some(id),
        _ => None,
    };
    html! {
        <section class={classes!("drawer", (app.tab == Tab::Code).then_some("with-code"))} aria-label="Requests, events and code">
            <DrawerHead filter={app.filter.clone()} tab={app.tab} lesson={lesson.unwrap_or_default()} />
            { match app.tab {
                Tab::Requests => html! {
                    <RequestList requests={app.filtered_log().take(MAX_ROWS).cloned().collect::<Vec<_>>()}
                        has_requests={!app.log.is_empty()} {selected} />
                },
                Tab::Events => html! {
                    <EventList events={app.events.iter().rev().take(MAX_ROWS).cloned().collect::<Vec<_>>()} />
                },
                Tab::Code => Html::default(),
            } }
        </section>
    }
}

#[derive(PartialEq, Properties)]
struct HeadProps {
    filter: Filter,
    tab: Tab,
    lesson: AttrValue,
}

/// The tabs, and the filter for requests. The Code tab is here too, because its buttons are in one row with the tabs.
#[component]
fn DrawerHead(props: &HeadProps) -> Html {
    let ui = use_ui();
    let code = use_code_tab(props.tab == Tab::Code, props.lesson.clone());
    let on_text = {
        let ui = ui.clone();
        Callback::from(move |event: InputEvent| {
            let text = event.target_unchecked_into::<HtmlInputElement>().value();
            ui.send(Msg::FilterText(text.into()));
        })
    };
    let freeze = {
        let (ui, is_frozen) = (ui.clone(), props.filter.is_frozen);
        Callback::from(move |_| ui.send(Msg::FreezeLog(!is_frozen)))
    };
    // As usual for tabs: the Tab key focuses the current tab, and the arrow keys switch.
    let on_arrow = {
        let (ui, tab) = (ui.clone(), props.tab);
        Callback::from(move |event: KeyboardEvent| {
            if !matches!(event.key().as_str(), "ArrowRight" | "ArrowLeft") {
                return;
            }
            event.prevent_default();
            let step = if event.key() == "ArrowRight" { 1 } else { TABS.len() - 1 };
            let index = (tab as usize + step) % TABS.len();
            let (next, _) = TABS[index];
            let tabs = event.target_unchecked_into::<Element>().parent_element();
            let button = tabs.and_then(|tabs| tabs.child_nodes().item(index as u32));
            ui.send(Msg::ShowTab(next));
            if let Some(button) = button.and_then(|button| button.dyn_into::<HtmlElement>().ok()) {
                let _ = button.focus();
            }
        })
    };
    html! {
        <div class="drawer-head">
            <div class="tabs" role="tablist" aria-label="Drawer" onkeydown={on_arrow}>
                { for TABS.map(|(tab, label)| {
                    let ui = ui.clone();
                    html! {
                        <button key={label} class="button slim" role="tab" aria-selected={(tab == props.tab).to_string()} aria-controls="drawer-list"
                            tabindex={if tab == props.tab { "0" } else { "-1" }}
                            onclick={Callback::from(move |_| ui.send(Msg::ShowTab(tab)))}>{ label }</button>
                    }
                }) }
            </div>
            if props.tab == Tab::Requests {
                <>{ for Kind::ALL.iter().map(|&kind| {
                    let ui = ui.clone();
                    html! {
                        <button key={kind.slug()} class="chip" aria-pressed={props.filter.shows(kind).to_string()}
                            onclick={Callback::from(move |_| ui.send(Msg::ToggleKind(kind)))}>
                            <i class={format!("swatch kind-{}", kind.slug())}></i>{ kind.label() }
                        </button>
                    }
                }) }</>
                <input type="search" placeholder="Find" aria-label="Find in requests" value={props.filter.text.to_string()} oninput={on_text} />
                <button class="chip" aria-pressed={props.filter.is_frozen.to_string()} onclick={freeze} title="Stop adding new requests to the list">
                    { "Freeze" }
                </button>
            }
            if props.tab == Tab::Code {
                <div class="code" id="drawer-list" role="tabpanel" aria-label="Code" ref={code}></div>
            }
        </div>
    }
}

/// The smallest height of a row, in pixels.
const ROW_HEIGHT: f64 = 24.0;

/// The number of rows to draw: the visible ones and a few below. The list changes many times a second, and each row
/// costs time.
#[hook]
fn use_row_count(scroll: &NodeRef) -> (usize, Callback<Event>) {
    let (_, height) = use_size(scroll);
    let scrolled = use_state_eq(|| 0);
    let onscroll = {
        let scrolled = scrolled.setter();
        Callback::from(move |event: Event| {
            let rows = f64::from(event.target_unchecked_into::<Element>().scroll_top()) / ROW_HEIGHT;
            // Round to 8 rows, so that scrolling rarely causes a render.
            scrolled.set((rows / 8.0).ceil() as usize * 8);
        })
    };
    let visible = (height / ROW_HEIGHT).ceil() as usize;
    (*scrolled + visible + visible.min(8), onscroll)
}
