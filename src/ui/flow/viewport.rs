//! Fits the graph into its pane, and lets the visitor zoom and pan. Zoom changes the detail and the spacing, but never
//! the size of text. `flow.css` has the rules for each level.

use std::rc::Rc;

use gloo::utils::document_element;
use shore_view::message::{Flow, FlowFocus, NodeContent};
use web_sys::Element;
use yew::prelude::*;

use crate::ui::browser::{query_all, reveal};
use crate::ui::context::use_ui;
use crate::ui::icons::{self, icon};
use crate::ui::measure::use_size;

/// The values of `data-zoom`, from the smallest to the largest.
const LEVELS: [&str; 5] = ["names", "counts", "compact", "records", "wide"];
const SMALLEST_WITH_RECORDS: usize = 2;
const LARGEST_FITTED: usize = 3;

/// How the graph is drawn.
#[derive(Clone, Copy, PartialEq)]
pub struct Arrangement {
    /// An index of [`LEVELS`].
    level: usize,
    pub runs_down: bool,
}

impl Arrangement {
    /// Yew does not own these attributes, because fitting tries several values between two frames.
    fn apply(self, viewport: &Element) {
        let _ = viewport.set_attribute("data-zoom", LEVELS[self.level]);
        let _ = viewport.set_attribute("data-direction", if self.runs_down { "down" } else { "right" });
    }
}

/// Arranges the graph in `viewport`. Also returns the buttons that zoom.
#[hook]
pub fn use_arrangement(viewport: &NodeRef, board: &NodeRef, flow: &Flow) -> (Arrangement, Html) {
    let ui = use_ui();
    let fitted = use_state_eq(|| Arrangement { level: LARGEST_FITTED, runs_down: false });
    let chosen = use_state_eq(|| None::<Arrangement>);
    let sizes = [use_size(viewport), use_size(board)];
    // Lessons point at records, and a visitor who opens an application wants to see its records.
    let needs_records = ui.guide.is_lesson || flow.focus != FlowFocus::Cluster;
    let smallest = if needs_records { SMALLEST_WITH_RECORDS } else { 0 };
    use_effect_with((*chosen, smallest, node_ids(flow), sizes), {
        let viewport = viewport.clone();
        let fitted = fitted.setter();
        move |&(chosen, smallest, ..)| match (viewport.cast::<Element>(), chosen) {
            (Some(viewport), Some(chosen)) => chosen.apply(&viewport),
            (Some(viewport), None) => fitted.set(fit(&viewport, smallest)),
            (None, _) => {}
        }
    });
    use_reveal_added_nodes(flow);

    let current = chosen.unwrap_or(*fitted);
    let choose = |level: Option<usize>| {
        let chosen = chosen.setter();
        Callback::from(move |_| chosen.set(level.map(|level| Arrangement { level, ..current })))
    };
    let zoom_button = |label: &'static str, key: &'static str, path, level: usize| {
        html! {
            <button class="button plain slim icon" aria-label={label} title={format!("{label} ({key})")}
                aria-keyshortcuts={key} aria-disabled={(level == current.level).to_string()}
                onclick={choose(Some(level))}>
                { icon(path) }
            </button>
        }
    };
    let buttons = html! {
        <div class="zoom card" role="group" aria-label="Zoom">
            { zoom_button("Zoom out", "-", icons::MINUS, current.level.saturating_sub(1)) }
            <button class="button plain slim" aria-keyshortcuts="0" aria-pressed={chosen.is_none().to_string()}
                onclick={choose(None)}>
                { "Fit" }
            </button>
            { zoom_button("Zoom in", "+", icons::PLUS, (current.level + 1).min(LEVELS.len() - 1)) }
        </div>
    };
    (current, buttons)
}

/// Applies the most detailed arrangement that fits, or else the one that needs the least scrolling.
fn fit(viewport: &Element, smallest: usize) -> Arrangement {
    /// Many mice cannot scroll sideways.
    const SIDEWAYS_PENALTY: i32 = 8;
    let [left, top] = [viewport.scroll_left(), viewport.scroll_top()];
    let levels = (smallest..=LARGEST_FITTED).rev();
    let mut best = Arrangement { level: smallest, runs_down: true };
    let mut least_scrolling = i32::MAX;
    for candidate in levels.flat_map(|level| [false, true].map(|runs_down| Arrangement { level, runs_down })) {
        // Seeing the records is worth a little scrolling.
        let would_hide_records = candidate.level < SMALLEST_WITH_RECORDS && best.level >= SMALLEST_WITH_RECORDS;
        let acceptable_scrolling = if would_hide_records { viewport.client_height() / 3 } else { 0 };
        if least_scrolling <= acceptable_scrolling {
            break;
        }
        candidate.apply(viewport);
        let hidden_width = viewport.scroll_width() - viewport.client_width();
        let hidden_height = viewport.scroll_height() - viewport.client_height();
        let scrolling = SIDEWAYS_PENALTY * hidden_width + hidden_height;
        if scrolling < least_scrolling {
            least_scrolling = scrolling;
            best = candidate;
        }
    }
    best.apply(viewport);
    viewport.scroll_to_with_x_and_y(left.into(), top.into());
    best
}

#[hook]
fn use_reveal_added_nodes(flow: &Flow) {
    let previous = use_mut_ref(<(FlowFocus, Vec<Rc<str>>)>::default);
    use_effect_with((flow.focus.clone(), node_ids(flow)), move |(focus, ids)| {
        let (previous_focus, previous_ids) = previous.replace((focus.clone(), ids.clone()));
        if previous_focus != *focus || previous_ids.is_empty() {
            return;
        }
        for id in ids.iter().filter(|id| !previous_ids.contains(id)) {
            for node in query_all(&document_element(), &format!(".flow [data-anchor={id:?}]")) {
                reveal(&node);
                let _ = node.set_attribute("data-added", "");
            }
        }
    });
}

fn node_ids(flow: &Flow) -> Vec<Rc<str>> {
    let nodes = flow.layers.iter().flatten().filter(|node| node.content != NodeContent::Waypoint);
    nodes.map(|node| node.id.clone()).collect()
}

/// Starts to pan if the mouse is pressed on the background. A finger scrolls the viewport without help.
pub fn on_pan_start(viewport: &NodeRef) -> Callback<PointerEvent> {
    let viewport = viewport.clone();
    Callback::from(move |event: PointerEvent| {
        let is_background =
            event.target_unchecked_into::<Element>().matches(".flow, .layers, .layer, .unconnected") == Ok(true);
        let is_main_button = event.pointer_type() == "mouse" && event.button() == 0;
        if let Some(viewport) = viewport.cast::<Element>().filter(|_| is_background && is_main_button) {
            event.prevent_default();
            let _ = viewport.set_pointer_capture(event.pointer_id());
        }
    })
}

pub fn on_pan(viewport: &NodeRef) -> Callback<PointerEvent> {
    let viewport = viewport.clone();
    Callback::from(move |event: PointerEvent| {
        if let Some(viewport) = viewport.cast::<Element>().filter(|it| it.has_pointer_capture(event.pointer_id())) {
            viewport.scroll_by_with_x_and_y((-event.movement_x()).into(), (-event.movement_y()).into());
        }
    })
}
