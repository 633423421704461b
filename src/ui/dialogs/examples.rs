//! The starting points of the Sandbox.

use shore_view::examples::{EXAMPLES, Example};
use shore_view::state::Msg;
use yew::prelude::*;

use super::frame::Frame;
use crate::ui::context::use_ui;
use crate::ui::site::Route;

#[component]
pub fn Examples() -> Html {
    let ui = use_ui();
    let link = |example: &Example| {
        let href = Route::shared(3, example.script).url();
        html! {
            <a class="card example" {href} onclick={ui.on_send(Msg::SetDialog(None))}>
                <b>{ example.title }</b><span class="muted">{ example.about }</span>
            </a>
        }
    };
    html! {
        <Frame title="Start from an example">
            <p>{ "Each one opens a new cluster. Your sandbox stays as it is, until you replace it from there." }</p>
            { for EXAMPLES.iter().map(link) }
        </Frame>
    }
}
