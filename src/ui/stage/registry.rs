//! The card of the schema registry.

use shore_lesson::Control;
use shore_registry::NAME;
use shore_sim::{Action, ClientAction};
use shore_view::message::RegistryCard;
use shore_view::text;
use yew::prelude::*;

use crate::ui::context::use_ui;
use crate::ui::elements::slim_button;
use crate::ui::router::Link;
use crate::ui::site::PageView;

#[derive(PartialEq, Properties)]
pub struct Props {
    pub card: RegistryCard,
}

#[component]
pub fn Registry(Props { card }: &Props) -> Html {
    let ui = use_ui();
    let dot = match (&card.error, card.is_running) {
        (Some(_), _) => "dot-error",
        (None, true) => "on",
        (None, false) => "off",
    };
    let on_crash = ui.on_command(Action::Client(NAME.to_owned(), ClientAction::Vanish));
    html! {
        <article class="card client registry stack" aria-label="Schema registry" data-anchor="control:registry">
            <p class="name"><i class={classes!("dot", dot)}></i><span>{ "Schema registry" }</span></p>
            <p class="figures">
                <Link view={PageView::Schemas}>{ text::count(card.subjects, "subject") }</Link>
                <span>{ text::count(card.requests, "request") }</span>
            </p>
            if let Some(error) = &card.error {
                <p class="small failing">{ format!("Cannot use _schemas: {error}") }</p>
            } else if !card.is_running {
                <p class="small muted">{ "loads _schemas on demand" }</p>
            } else if ui.guide.shows(Control::Faults) {
                <p>{ slim_button("Kill", on_crash) }</p>
            }
        </article>
    }
}
