//! The drawer below the stage, with its tabs.

mod events;
mod filters;
mod metrics;
mod records;
mod requests;
mod runs;
pub mod terminal;
mod zones;

use std::collections::BTreeSet;
use std::iter::successors;
use std::rc::Rc;

use shore_base::Collect;
use shore_page_model::state::{App, CompareState, Filter, Msg, Selection, Tab, View};
use shore_view::message::{Counts, SequenceFilter};
use wasm_bindgen::JsCast;
use web_sys::{Element, HtmlElement};
use yew::prelude::*;

use self::events::EventList;
use self::metrics::MetricCharts;
use self::records::SentList;
use self::requests::RequestList;
use self::runs::RunList;
use self::terminal::TerminalPanes;
use self::zones::ZoneTraffic;
pub use self::zones::pricing_fields;
use super::context::{Ui, use_ui};
use super::elements::tabindex;
use super::figure::sequence_diagram;
use super::icons::{self, icon};
use super::live::advice::{AdviceList, Timeline};
use super::live::source;
use super::measure::use_size;

/// Older requests are not listed. The filter still finds them.
const MAX_REQUESTS: usize = 120;
const RECORDS_REFRESH_MILLIS: u64 = 250;
const METRICS_REFRESH_MILLIS: u64 = 1_000;

/// The simulator lacks the first one, and a lesson the last one.
const TABS: [(Tab, &str); 7] = [
    (Tab::Advice, "Advice"),
    (Tab::Records, "Records"),
    (Tab::Events, "Events"),
    (Tab::Metrics, "Metrics"),
    (Tab::Requests, "Requests"),
    (Tab::Terminal, "Terminal"),
    (Tab::Runs, "Runs"),
];

fn tabs(has_runs: bool) -> &'static [(Tab, &'static str)] {
    &TABS[usize::from(!source().gives_advice())..TABS.len() - usize::from(!has_runs)]
}

#[derive(PartialEq, Properties)]
pub struct DrawerProps {
    pub app: Rc<App>,
}

#[component]
pub fn Drawer(DrawerProps { app }: &DrawerProps) -> Html {
    let ui = use_ui();
    // The list of records gets these with its rows, and the filters above it show them.
    let counts = use_state_eq(Counts::default);
    let has_runs = !ui.guide.is_lesson && app.source.controls_time();
    let topics: Vec<_> =
        app.screen.topics.iter().filter(|topic| !topic.internal).map(|topic| topic.name.clone()).collect();
    let findings = app.screen.live.iter().flat_map(|live| &live.findings).filter(|it| !it.is_resolved).count();
    html! {
        <section class="drawer" aria-label="Records, events, metrics, requests and terminal">
            <DrawerHead filter={app.filter.clone()} tab={app.tab} clients={diagram_clients(app)} {topics}
                counts={*counts} compare={app.compare.clone()} {findings} {has_runs}
                has_zones={counts_zone_traffic(app)} is_closed={app.is_drawer_closed} />
            { tab_content(app, counts.setter()) }
        </section>
    }
}

/// A running broker does not know where its clients are.
fn counts_zone_traffic(app: &App) -> bool {
    app.screen.zones.len() > 1 && app.source.sees_inside_clients()
}

fn diagram_clients(app: &App) -> BTreeSet<Rc<str>> {
    let recent = app.log.iter().filter(|exchange| app.tab == Tab::Requests && !exchange.is_from_node);
    recent.map(|exchange| exchange.client.clone()).chain(app.filter.diagram_client.clone()).collect_set()
}

fn client_diagram(app: &App) -> Html {
    let senders = app.filter.diagram_client.iter().map(|client| client.to_string()).collect();
    let filter =
        SequenceFilter { senders, apis: Vec::new(), count: SequenceFilter::MAX_COUNT, is_one_per_sender: false };
    html! {
        <div class="drawer-list with-sequence" id="drawer-list" role="tabpanel" aria-label="Requests">
            { sequence_diagram(app, filter, app.filter.is_frozen) }
        </div>
    }
}

/// The timeline of a group, if the requests are the evidence of a finding about it.
fn evidence_figure(app: &App) -> Html {
    let group = app.filter.evidence.as_ref().and_then(|(_, evidence)| evidence.group.clone());
    html! {
        if let Some(group) = group {
            <Timeline key={&*group} group={group.clone()} refresh={app.refresh_key(METRICS_REFRESH_MILLIS)} />
        }
    }
}

fn tab_content(app: &App, set_counts: UseStateSetter<Counts>) -> Html {
    let (selected_request, selected_record) = match app.selection {
        Some(Selection::Exchange { id }) => (Some(id), None),
        Some(Selection::Sent { id }) => (None, Some(id)),
        _ => (None, None),
    };
    let rewound_micros = (!app.screen.history.is_at_end).then_some(app.screen.clock.now_micros);
    match app.tab {
        _ if app.is_drawer_closed || app.view() == View::Compare => Html::default(),
        Tab::Advice => {
            html! { { for app.screen.live.iter().map(|live| html! { <AdviceList live={live.clone()} /> }) } }
        }
        Tab::Records => html! {
            <SentList {set_counts} filter={app.filter.clone()} selected={selected_record}
                refresh={app.refresh_key(RECORDS_REFRESH_MILLIS)} />
        },
        Tab::Events => html! {
            <EventList events={app.filtered_events().cloned().collect::<Vec<_>>()} has_events={!app.events.is_empty()}
                linked={app.linked_event} />
        },
        Tab::Metrics if app.filter.shows_zone_traffic && counts_zone_traffic(app) => html! {
            <ZoneTraffic zones={app.screen.zone_names()} pricing={app.pricing}
                refresh={app.refresh_key(METRICS_REFRESH_MILLIS)} />
        },
        Tab::Metrics => html! {
            <MetricCharts query={app.filter.metrics_query()}
                history={app.screen.history.clone()}
                shown_micros={rewound_micros.or(app.marked_micros)}
                refresh={app.refresh_key(METRICS_REFRESH_MILLIS)} />
        },
        Tab::Requests if app.filter.diagram_client.is_some() => client_diagram(app),
        Tab::Requests => html! {
            <RequestList requests={app.filtered_log().take(MAX_REQUESTS).cloned().collect::<Vec<_>>()}
                has_requests={!app.log.is_empty()} selected={selected_request} figure={evidence_figure(app)} />
        },
        Tab::Runs => html! {
            <RunList current={(!app.is_replay()).then_some(app.screen.history.branch)}
                refresh={(app.refresh_key(METRICS_REFRESH_MILLIS), app.screen.clock.paused)} />
        },
        Tab::Terminal => html! {
            <TerminalPanes terminals={app.terminals.clone()} views={app.screen.terminals.clone()}
                is_paused={app.screen.clock.paused} />
        },
    }
}

#[derive(PartialEq, Properties)]
struct HeadProps {
    filter: Filter,
    tab: Tab,
    is_closed: bool,
    has_runs: bool,
    has_zones: bool,
    /// The choices for the sequence diagram of the Requests tab.
    clients: BTreeSet<Rc<str>>,
    topics: Vec<Rc<str>>,
    /// For the filters of the Records tab.
    counts: Counts,
    compare: Rc<CompareState>,
    /// The findings that are not resolved.
    findings: usize,
}

/// The tabs, and the filters of the current one.
#[component]
fn DrawerHead(props: &HeadProps) -> Html {
    let ui = use_ui();
    let is_open = !props.is_closed;
    let tabs = tabs(props.has_runs);
    // As usual for tabs: the Tab key focuses the current tab, and the arrow keys switch.
    let on_arrow = {
        let ui = ui.clone();
        Callback::from(move |event: KeyboardEvent| {
            if !matches!(event.key().as_str(), "ArrowRight" | "ArrowLeft") {
                return;
            }
            event.prevent_default();
            let step = if event.key() == "ArrowRight" { 1 } else { tabs.len() - 1 };
            // The focus moves at once, but `props.tab` only with the next frame. A second key can come in between.
            let focused = event.target_unchecked_into::<Element>();
            let position = successors(focused.previous_element_sibling(), Element::previous_element_sibling).count();
            let index = (position + step) % tabs.len();
            let (next, _) = tabs[index];
            let list = focused.parent_element();
            let button = list.and_then(|list| list.child_nodes().item(index as u32));
            ui.send(Msg::ShowTab(next));
            if let Some(button) = button.and_then(|button| button.dyn_into::<HtmlElement>().ok()) {
                let _ = button.focus();
            }
        })
    };
    let toggle = ui.on_send(if is_open { Msg::CloseDrawer } else { Msg::ShowTab(props.tab) });
    html! {
        <div class="drawer-head row">
            <div class="tabs" role="tablist" aria-label="Drawer" onkeydown={on_arrow}>
                { for tabs.iter().map(|&(tab, label)| tab_button(&ui, props, tab, label)) }
            </div>
            if is_open {
                { filters::of_tab(&ui, props) }
            }
            <button class="button plain slim icon toggle" aria-label="Drawer" aria-expanded={is_open.to_string()}
                onclick={toggle}>
                { icon(if is_open { icons::CHEVRON_DOWN } else { icons::CHEVRON_UP }) }
            </button>
        </div>
    }
}

fn tab_button(ui: &Ui, props: &HeadProps, tab: Tab, label: &'static str) -> Html {
    let is_open = !props.is_closed;
    let is_current = tab == props.tab;
    html! {
        <button key={label} class="button slim" role="tab" aria-selected={(is_current && is_open).to_string()}
            aria-controls={is_open.then_some("drawer-list")} data-anchor={format!("tab:{}", label.to_lowercase())}
            tabindex={tabindex(is_current)} onclick={ui.on_send(Msg::ShowTab(tab))}>
            { label }
            if tab == Tab::Advice && props.findings > 0 { <span class="tag tone-warning">{ props.findings }</span> }
        </button>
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
            // A visitor who scrolls may want to go far, so draw at least twice the rows that have scrolled past.
            scrolled.set(if rows > 0.0 { (rows as usize * 2).next_power_of_two().max(32) } else { 0 });
        })
    };
    let visible = (height / ROW_HEIGHT).ceil() as usize;
    (*scrolled + visible + visible.min(8), onscroll)
}
