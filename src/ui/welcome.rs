//! The headline of a first visit: what this is, and the way to the first lesson. It never takes the focus.

use yew::prelude::*;

use super::browser;
use super::icons::{self, icon};
use super::learn::saved;
use super::router::{HistoryEntry, navigate};
use super::site::Route;

const SEEN_KEY: &str = "kafka-shore welcomed";
const FIRST_LESSON: &str = "records-and-offsets";

/// The headline does not come back.
pub fn dismiss() {
    browser::store(SEEN_KEY, Some("yes"));
}

#[component]
pub fn Welcome() -> Html {
    let was_seen = use_state(|| browser::is_embedded() || browser::load(SEEN_KEY).is_some());
    if *was_seen {
        return Html::default();
    }
    let learn = |_| {
        dismiss();
        saved::set_follows_path(true);
        navigate(&Route::Lesson { name: FIRST_LESSON.to_owned() }, HistoryEntry::Push);
    };
    let close = move |_| {
        dismiss();
        was_seen.set(true);
    };
    html! {
        <section class="welcome" aria-label="Welcome">
            <h2>{ "A real Kafka cluster, running in this tab" }</h2>
            <button class="button primary" onclick={learn}>{ icon(icons::BOOK) }{ "Take the first lesson" }</button>
            <p>{ "3 minutes. Or kill a broker below: you can rewind any change." }</p>
            <button class="button plain icon" aria-label="Hide the headline" onclick={close}>
                { icon(icons::CLOSE) }
            </button>
        </section>
    }
}
