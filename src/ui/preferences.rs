//! What a visitor can switch off in Help, because it gets in the way of speech input or of slow reading.

use std::cell::RefCell;

use web_sys::HtmlInputElement;
use yew::prelude::*;

use super::browser;

/// Each is on by default.
#[derive(Clone, Copy, PartialEq)]
pub enum Preference {
    SingleKeyShortcuts,
    ToastsExpire,
}

thread_local! {
    /// The choices of this visit, newest last. An embedded page cannot store them.
    static CHOSEN: RefCell<Vec<(Preference, bool)>> = RefCell::default();
}

impl Preference {
    pub fn is_on(self) -> bool {
        let chosen = CHOSEN.with_borrow(|chosen| chosen.iter().rfind(|(it, _)| *it == self).copied());
        chosen.map_or_else(|| browser::load(self.key()).is_none(), |(_, is_on)| is_on)
    }

    pub fn checkbox(self) -> Html {
        let label = match self {
            Self::SingleKeyShortcuts => "Use shortcuts of a single key",
            Self::ToastsExpire => "Close messages after 6 seconds",
        };
        let onchange = move |event: Event| {
            let is_on = event.target_unchecked_into::<HtmlInputElement>().checked();
            CHOSEN.with_borrow_mut(|chosen| chosen.push((self, is_on)));
            browser::store(self.key(), (!is_on).then_some("off"));
        };
        html! { <label class="group"><input type="checkbox" checked={self.is_on()} {onchange} />{ label }</label> }
    }

    fn key(self) -> &'static str {
        match self {
            Self::SingleKeyShortcuts => "kafka-shore shortcuts",
            Self::ToastsExpire => "kafka-shore toasts expire",
        }
    }
}
