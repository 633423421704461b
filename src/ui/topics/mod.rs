//! The Topics page: the topic list, and each topic with its partitions, configs and records.

mod browser;
mod list;
mod loader;
mod row;
mod selection;
mod tools;
mod topic;

use shore_page_model::state::{App, Msg};
use yew::prelude::*;

use self::list::TopicList;
use self::topic::TopicPage;
use super::context::use_ui;

/// The list of topics, or the topic with this name.
pub fn topics(app: &App, name: Option<&str>) -> Html {
    let screen = app.screen.clone();
    match name {
        None => html! { <TopicList {screen} show_internal={app.show_internal} /> },
        Some(name) => html! {
            <TopicPage key={format!("{:?} {name}", screen.clusters.as_ref().map(|both| both.shown))}
                name={name.to_owned()} screen={screen.clone()} show_internal={app.show_internal}
                formats={app.formats.of(name)}
                resent={app.resent_of(name)}
                jumps={app.jumps}
                selection={app.selection.clone()} />
        },
    }
}

/// Asks the worker for the partitions of internal topics, which it does not send at first.
#[hook]
fn use_internal_partitions(is_needed: bool, is_shown: bool) {
    let ui = use_ui();
    use_effect_with(is_needed && !is_shown, move |&is_missing| {
        if is_missing {
            ui.send(Msg::ShowInternal(true));
        }
    });
}
