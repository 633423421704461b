//! The gallery of examples.

use shore_page_model::protocol::{ProjectCommand, RunChoice};
use shore_page_model::state::Msg;
use shore_view::examples::{EMPTY_CLUSTER, EXAMPLES, Example};
use yew::prelude::*;

use super::frame::Frame;
use crate::ui::context::Ui;
use crate::ui::icons::{self, icon};
use crate::ui::projects::{create_from_script, is_in_project};
use crate::ui::router::{HistoryEntry, Location, navigate};
use crate::ui::site::Route;

pub fn gallery(ui: &Ui, can_create: bool) -> Html {
    let card = |example: &Example| {
        html! {
            <button type="button" class="example card" onclick={on_open_example(ui, example.script, can_create)}>
                { Html::from_html_unchecked(example.picture.into()) }
                <b>{ example.title() }</b>
                <span>{ example.suggestion() }</span>
            </button>
        }
    };
    html! {
        <Frame title="Examples">
            if can_create && is_in_project() {
                <p class="muted">{ "Each example opens as a new project, so nothing of yours is replaced." }</p>
            } else {
                <p class="tinted tone-warning">{ "An example replaces this cluster, which is in memory only." }</p>
            }
            <div class="examples tiles">
                <>{ for EXAMPLES.iter().map(card) }</>
                <button type="button" class="example empty card"
                    onclick={on_open_example(ui, EMPTY_CLUSTER, can_create)}>
                    { icon(icons::PLUS) }
                    <b>{ "Empty cluster" }</b>
                    <span>{ "Three brokers, no topics and no clients" }</span>
                </button>
            </div>
        </Frame>
    }
}

/// Makes a project from this script. Without storage, the page follows a link to it instead.
pub fn on_open_example(ui: &Ui, script: &'static str, can_create: bool) -> Callback<MouseEvent> {
    ui.on_click(move |ui| {
        ui.send(Msg::SetDialog(None));
        let route = Route::shared(3, script);
        if can_create {
            ui.command(create_from_script(Example::find(script).map_or("New project", Example::title), script));
        } else if Location::current().route == route {
            ui.command(ProjectCommand::Begin(RunChoice::FromStart));
        } else {
            navigate(&route, HistoryEntry::Push);
        }
    })
}
