//! The gallery of examples.

use shore_page::protocol::Command;
use shore_page::state::Msg;
use shore_view::examples::{EMPTY_CLUSTER, EXAMPLES, Example};
use yew::prelude::*;

use super::frame::Frame;
use crate::ui::context::Ui;
use crate::ui::icons::{self, icon};
use crate::ui::router::{HistoryEntry, Location, navigate};
use crate::ui::site::Route;

pub fn gallery(ui: &Ui, is_stored: bool) -> Html {
    let card = |example: &Example| {
        html! {
            <button type="button" class="example" onclick={on_open_example(ui, example.script, is_stored)}>
                { Html::from_html_unchecked(example.picture.into()) }
                <b>{ example.title() }</b>
                <span>{ example.suggestion() }</span>
            </button>
        }
    };
    let consequence = if is_stored {
        "An example replaces your cluster and its terminal files, but not your code. \
         Until a reload, Undo restores all but the history."
    } else {
        "An example replaces this cluster. Your sandbox stays as it is."
    };
    html! {
        <Frame title="Examples">
            <p class="muted">{ consequence }</p>
            <div class="examples">
                <>{ for EXAMPLES.iter().map(card) }</>
                <button type="button" class="example empty" onclick={on_open_example(ui, EMPTY_CLUSTER, is_stored)}>
                    { icon(icons::PLUS) }
                    <b>{ "Empty cluster" }</b>
                    <span>{ "Three brokers, no topics and no clients" }</span>
                </button>
            </div>
        </Frame>
    }
}

/// Replaces the cluster with one that starts with this script. A cluster in memory is replaced by following a link.
pub fn on_open_example(ui: &Ui, script: &'static str, is_stored: bool) -> Callback<MouseEvent> {
    let ui = ui.clone();
    Callback::from(move |_| {
        ui.send(Msg::SetDialog(None));
        if is_stored {
            return ui.command(Command::Replace(Some(script.into())));
        }
        let route = Route::shared(3, script);
        if Location::current().route == route {
            ui.command(Command::Reset);
        } else {
            navigate(&route, HistoryEntry::Push);
        }
    })
}

/// Asks first, because the visitor may have worked with the new cluster since.
pub fn on_undo_replacement(ui: &Ui) -> Callback<MouseEvent> {
    let question = [
        "Go back to the previous cluster?",
        "This deletes the current cluster, with all that you have added to it.",
        "Go back",
    ];
    let undo = Callback::from({
        let ui = ui.clone();
        move |()| {
            ui.notify("Restoring the previous cluster\u{2026}", false);
            ui.command(Command::UndoReplacement);
        }
    });
    ui.on_confirmed(question, undo)
}
