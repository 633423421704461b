//! Marks the elements that a lesson points at. They are found by their `data-anchor`, so no component has to know about
//! callouts. `learn.css` draws the marks.

use gloo::timers::callback::Interval;
use gloo::utils::document_element;
use web_sys::HtmlElement;
use yew::prelude::*;

use crate::ui::browser::{query_all, reveal, reveal_all};

const CALLOUT: &str = "data-callout";
const HIGHLIGHT: &str = "data-highlight";
/// The interval at which the marks are updated. Elements come and go, for example when a panel opens.
const REFRESH_MILLIS: u32 = 150;

/// The stage takes some time to arrange itself, so a new mark is scrolled to this many times.
const SCROLLS: u32 = 5;

/// Labels the `callouts`, and highlights the last of `highlights` that is on the page. A finished step does not
/// scroll to them, because the learner looks at the result of its task.
#[hook]
pub fn use_callouts(callouts: Vec<Option<String>>, highlights: Vec<String>, is_current_step: bool) {
    use_effect_with((callouts, highlights, is_current_step), move |(callouts, highlights, _)| {
        let callouts = callouts.clone();
        let highlights = highlights.clone();
        let mut revealed = None;
        let mut remaining_scrolls = 0;
        let interval = Interval::new(REFRESH_MILLIS, move || {
            let anchors = query_all(&document_element(), "[data-anchor]:not([hidden])");
            let find =
                |target: &String| anchors.iter().find(|it| it.get_attribute("data-anchor").as_ref() == Some(target));
            let labelled =
                ('A'..).zip(&callouts).filter_map(|(letter, target)| Some((find(target.as_ref()?)?, letter)));
            let labelled: Vec<_> = labelled.collect();
            let highlighted = highlights.iter().rev().find_map(find);
            mark(CALLOUT, &labelled);
            mark(HIGHLIGHT, highlighted.map(|element| (element, 'A')).as_slice());
            let first = highlighted.or(labelled.first().map(|(element, _)| *element));
            let stage = query_all(&document_element(), "#app .stage-region").pop();
            // On a phone, the height follows the content, and must not cause a scroll.
            let situation = Some((first.cloned(), stage.map(|stage| stage.offset_width())));
            if revealed != situation {
                revealed = situation;
                remaining_scrolls = SCROLLS;
            }
            if let Some(element) = first.filter(|_| is_current_step && remaining_scrolls > 0) {
                // Scroll to the first element last, so that it is visible even if the others do not fit.
                for (other, _) in labelled.iter().rev() {
                    reveal(other);
                }
                reveal(element);
                remaining_scrolls -= 1;
            }
        });
        move || {
            drop(interval);
            mark(CALLOUT, &[]);
            mark(HIGHLIGHT, &[]);
        }
    });
}

/// Gives these elements an attribute with their letters, and removes it from all others.
fn mark(attribute: &str, elements: &[(&HtmlElement, char)]) {
    let marked = query_all(&document_element(), &format!("[{attribute}]"));
    for element in marked.iter().chain(elements.iter().map(|(element, _)| *element)) {
        let letters = elements.iter().filter(|(other, _)| *other == element).map(|(_, letter)| letter.to_string());
        let _ = match letters.collect::<Vec<_>>().join(" ") {
            letters if letters.is_empty() => element.remove_attribute(attribute),
            letters if element.get_attribute(attribute).as_ref() == Some(&letters) => Ok(()),
            letters => element.set_attribute(attribute, &letters),
        };
    }
}

pub fn reveal_callout(letter: char) {
    reveal_all(&format!("[{CALLOUT}~='{letter}']"));
}
