//! Marks the elements that a lesson points at. They are found by their `data-anchor`, so no component has to know about
//! callouts. `learn.css` draws the marks.

use gloo::timers::callback::Interval;
use gloo::utils::document_element;
use web_sys::{HtmlElement, ScrollIntoViewOptions, ScrollLogicalPosition};
use yew::prelude::*;

use crate::ui::browser::query_all;

const CALLOUT: &str = "data-callout";
const HIGHLIGHT: &str = "data-highlight";
/// The interval at which the marks are updated. Elements come and go, for example when a panel opens.
const REFRESH_MILLIS: u32 = 150;

/// Numbers the `callouts`, and highlights the last of `highlights` that is on the page.
#[hook]
pub fn use_callouts(callouts: Vec<Option<String>>, highlights: Vec<String>) {
    use_effect_with((callouts, highlights), |(callouts, highlights)| {
        let callouts = callouts.clone();
        let highlights = highlights.clone();
        let mut revealed = None;
        let interval = Interval::new(REFRESH_MILLIS, move || {
            let anchors = query_all(&document_element(), "[data-anchor]:not([hidden])");
            let find =
                |target: &String| anchors.iter().find(|it| it.get_attribute("data-anchor").as_ref() == Some(target));
            let numbered = (1..).zip(&callouts).filter_map(|(number, target)| Some((find(target.as_ref()?)?, number)));
            let numbered: Vec<_> = numbered.collect();
            let highlighted = highlights.iter().rev().find_map(find);
            mark(CALLOUT, &numbered);
            mark(HIGHLIGHT, highlighted.map(|element| (element, 1)).as_slice());
            let first = highlighted.or(numbered.first().map(|(element, _)| *element));
            if let Some(element) = first.filter(|element| revealed.as_ref() != Some(*element)) {
                // Scroll to the first element last, so that it is visible even if the others do not fit.
                for (other, _) in numbered.iter().rev() {
                    reveal(other);
                }
                reveal(element);
                revealed = Some(element.clone());
            }
        });
        move || {
            drop(interval);
            mark(CALLOUT, &[]);
            mark(HIGHLIGHT, &[]);
        }
    });
}

/// Gives these elements an attribute with their numbers, and removes it from all others.
fn mark(attribute: &str, elements: &[(&HtmlElement, u32)]) {
    let marked = query_all(&document_element(), &format!("[{attribute}]"));
    for element in marked.iter().chain(elements.iter().map(|(element, _)| *element)) {
        let numbers = elements.iter().filter(|(other, _)| *other == element).map(|(_, number)| number.to_string());
        let _ = match numbers.collect::<Vec<_>>().join(" ") {
            numbers if numbers.is_empty() => element.remove_attribute(attribute),
            numbers if element.get_attribute(attribute).as_ref() == Some(&numbers) => Ok(()),
            numbers => element.set_attribute(attribute, &numbers),
        };
    }
}

pub fn reveal_callout(number: u8) {
    for element in &query_all(&document_element(), &format!("[{CALLOUT}~='{number}']")) {
        reveal(element);
    }
}

pub fn reveal(element: &HtmlElement) {
    let options = ScrollIntoViewOptions::new();
    options.set_block(ScrollLogicalPosition::Nearest);
    element.scroll_into_view_with_scroll_into_view_options(&options);
}
