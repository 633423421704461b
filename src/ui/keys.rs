//! Global keyboard shortcuts.

use gloo::events::{EventListener, EventListenerOptions};
use gloo::utils::{document_element, window};
use shore_page_model::protocol::Command;
use shore_page_model::state::{Dialog, FlowMsg, Msg};
use shore_sim::{Action, ClockAction};
use wasm_bindgen::prelude::*;
use web_sys::{Element, HtmlElement, KeyboardEvent};

use super::browser::query_all;
use super::context::Ui;
use super::live::source;
use super::preferences::Preference;
use super::present;

/// What Esc does outside of dialogs and menus.
#[derive(Clone, Copy, PartialEq)]
pub enum Escape {
    ClosesPanel,
    LeavesPresent,
}

/// Handles the shortcuts that the help lists, until the listener is dropped.
pub fn listen_for_shortcuts(ui: Ui, paused: bool, escape: Escape) -> EventListener {
    // The listener must not be passive, so that it can stop the space key from scrolling.
    let options = EventListenerOptions::enable_prevent_default();
    EventListener::new_with_options(&window(), "keydown", options, move |event| {
        let Some(event) = event.dyn_ref::<KeyboardEvent>() else { return };
        // Many keyboards need AltGr or Option for brackets.
        let is_typed_with_alt = event.alt_key() && matches!(event.key().as_str(), "[" | "]");
        let has_modifier = event.ctrl_key() || event.meta_key() || event.alt_key();
        if (has_modifier && !is_typed_with_alt) || event.default_prevented() {
            return;
        }
        let target = event.target().and_then(|target| target.dyn_into::<Element>().ok());
        let is_in =
            |selector: &str| target.as_ref().is_some_and(|element| matches!(element.closest(selector), Ok(Some(_))));
        let is_typing = is_in("input, textarea, select, dialog, .editor-pane, [role=menu]");
        match event.key().as_str() {
            key if key.chars().count() == 1 && !Preference::SingleKeyShortcuts.is_on() => {}
            "Escape" if !is_in("dialog") && escape == Escape::LeavesPresent => ui.send(Msg::Present(false)),
            key @ ("PageDown" | "PageUp") if escape == Escape::LeavesPresent && !is_in("dialog") => {
                event.prevent_default();
                if key == "PageDown" { present::go_forward(&ui) } else { present::go_back() }
            }
            // A dialog closes on its own.
            "Escape" if !is_in("dialog") => {
                ui.send(Msg::Select(None));
                ui.send(Msg::Flow(FlowMsg::Trace(None)));
            }
            "v" | "V" if !is_typing => {
                let other_views = ".view-switch [aria-pressed=false]:not(.to-comparison)";
                click_if_found(|| query_all(&document_element(), other_views).pop());
            }
            key @ ("n" | "N" | "c" | "C" | "f" | "F" | "+" | "-" | "0") if !is_typing => {
                let button = format!("[aria-keyshortcuts='{}']", key.to_uppercase());
                click_if_found(|| query_all(&document_element(), &button).pop());
            }
            "p" | "P" => click_if_found(|| query_all(&document_element(), ".topic-list li:focus-within .pin").pop()),
            " " | "," | "." | "End" | "u" | "U" if !source().controls_time() => {}
            " " if !is_typing && !is_in("button, summary") => {
                event.prevent_default();
                ui.command(Action::Clock(if paused { ClockAction::Resume } else { ClockAction::Pause }));
            }
            "," if !is_typing => ui.command(Command::StepBack),
            "." if !is_typing && paused => ui.command(Command::Step),
            "End" if !is_typing => ui.command(Command::GoToEnd),
            "[" if !is_typing => click_if_found(|| query_all(&document_element(), ".event.behind").pop()),
            "]" if !is_typing => click_if_found(|| query_all(&document_element(), ".event.ahead").into_iter().next()),
            "u" | "U" if !is_typing => ui.open(Dialog::RunUntil),
            "?" if !is_typing => ui.open(Dialog::Help),
            "k" | "K" if !is_typing => {
                let broker = target.and_then(|element| element.closest(".broker").ok().flatten());
                click_if_found(|| query_all(&broker?, ".power").pop());
            }
            key @ ("a" | "A" | "r" | "R" | "x" | "X") if !is_typing => {
                click_if_found(|| acknowledge_button(key, target))
            }
            "ArrowLeft" | "ArrowRight" | "ArrowUp" | "ArrowDown" if !is_typing => {
                if let Some(cell) = target.and_then(|element| next_cell(&element, &event.key())) {
                    event.prevent_default();
                    let _ = cell.focus();
                }
            }
            _ => {}
        }
    })
}

/// The button of the focused consumer, or else of the selected record, or else of the only manual consumer.
fn acknowledge_button(key: &str, focused: Option<Element>) -> Option<HtmlElement> {
    let button = format!("[aria-keyshortcuts={}]", key.to_uppercase());
    if let Some(card) = focused.and_then(|element| element.closest(".client").ok().flatten()) {
        return query_all(&card, &button).pop();
    }
    let only_match = |selector: &str| {
        let mut buttons = query_all(&document_element(), selector);
        buttons.pop().filter(|_| buttons.is_empty())
    };
    only_match(&format!(".actions {button}")).or_else(|| only_match(&button))
}

/// The rows of the stage: the partition headers, and below them the brokers with their replicas.
const ROW: &str = ".matrix > .heads, .matrix .broker";
const CELLS: &str = ".quorum .button, .topic.counts h3 .button, .head .index, .broker-head h3 .button, \
                     .replica:not(.none):not(.counts)";

/// Returns the cell beside, above or below the one with this element.
fn next_cell(from: &Element, key: &str) -> Option<HtmlElement> {
    let row = from.closest(ROW).ok()??;
    let mut cells = query_all(&row, CELLS);
    // A broker's other controls count as its first cell, which has its name.
    let index = cells.iter().position(|cell| cell.contains(Some(from))).unwrap_or(0);
    let center = |element: &Element| {
        let area = element.get_bounding_client_rect();
        area.left() + area.width() / 2.0
    };
    let rows = query_all(&row.closest(".matrix").ok()??, ROW);
    let row_index = rows.iter().position(|other| other.is_same_node(Some(&row)))?;
    let row = match key {
        "ArrowLeft" => return index.checked_sub(1).map(|index| cells.swap_remove(index)),
        "ArrowRight" => return cells.into_iter().nth(index + 1),
        "ArrowUp" => rows.get(row_index.checked_sub(1)?)?,
        _ => rows.get(row_index + 1)?,
    };
    let from = center(cells.get(index)?);
    query_all(row, CELLS).into_iter().min_by_key(|cell| (center(cell) - from).abs() as i64)
}

fn click_if_found(find: impl FnOnce() -> Option<HtmlElement>) {
    if let Some(found) = find() {
        found.click();
    }
}
