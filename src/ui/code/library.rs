//! The client library that the visitor has chosen for the whole site. The editor reads and changes it too.

use std::cell::Cell;

use gloo::events::EventListener;
use gloo::utils::window;
use shore_lesson::Library;
use web_sys::HtmlSelectElement;
use yew::prelude::*;

use crate::ui::browser;

/// The value is a JSON string.
const KEY: &str = "kafka-shore library";
const CHANGE_EVENT: &str = "library-change";

thread_local! {
    /// The choice on a page without storage.
    static UNSTORED: Cell<Library> = Cell::default();
}

/// Follows the changes of this tab and of others.
#[hook]
pub fn use_library() -> Library {
    let library = use_state_eq(chosen);
    use_effect_with(library.setter(), |library| {
        let listeners = [CHANGE_EVENT, "storage"].map(|event| {
            let library = library.clone();
            EventListener::new(&window(), event, move |_| library.set(chosen()))
        });
        move || drop(listeners)
    });
    *library
}

fn chosen() -> Library {
    browser::load(KEY).and_then(|json| Library::from_id(json.trim_matches('"'))).unwrap_or(UNSTORED.get())
}

pub fn choose(library: Library) {
    UNSTORED.set(library);
    browser::store(KEY, Some(&format!("\"{}\"", library.id())));
    if let Ok(event) = Event::new(CHANGE_EVENT) {
        let _ = window().dispatch_event(&event);
    }
}

pub fn library_select(chosen: Library) -> Html {
    let onchange = |event: Event| {
        if let Some(library) = Library::from_id(&event.target_unchecked_into::<HtmlSelectElement>().value()) {
            choose(library);
        }
    };
    // After a choice in this element, the browser ignores `selected` on the options that it has had.
    let option = |library: Library| {
        let selected = library == chosen;
        let key = format!("{} {selected}", library.id());
        html! { <option {key} value={library.id()} {selected}>{ library.label() }</option> }
    };
    html! {
        <select class="library-select" aria-label="Client library" title="Client library" {onchange}>
            { for Library::ALL.map(option) }
        </select>
    }
}

pub fn library_list(chosen: Library) -> Html {
    let button = |library: Library| {
        html! {
            <button type="button" class="option" aria-pressed={(library == chosen).to_string()}
                onclick={move |_| choose(library)}>
                { library.label() }
            </button>
        }
    };
    html! { <div class="library-list" role="group" aria-label="Libraries">{ for Library::ALL.map(button) }</div> }
}
