//! The list of the learner's changes.

use shore_lesson::challenge::{Change, CrashedClient, Difference, Setting};
use shore_page_model::protocol::Start;
use shore_sim::Action;
use shore_view::message::encode;
use yew::prelude::*;

use super::Props;
use crate::ui::context::Ui;
use crate::ui::icons::{self, icon};
use crate::ui::learn::markdown::inline;

pub fn list(ui: &Ui, props: &Props) -> Html {
    let state = &props.state;
    // After a rewind and during a restart, the changes may not be the latest ones.
    let can_undo = props.is_at_end && !props.is_restarting;
    let item = |change: &Change| {
        let label = format!("Undo: {}", change.title().replace('`', ""));
        let undo = restart_without(ui, props, std::slice::from_ref(change));
        let has_typed_text = change.listing().is_some() || matches!(change.setting, Setting::Connector { .. });
        let question =
            ["Undo this change?", "This discards all code and configs that you have written for it.", "Undo"];
        let onclick = if has_typed_text { ui.on_confirmed(question, undo) } else { undo.reform(drop) };
        html! {
            <li>
                { describe(change) }
                <button class="button plain slim icon" aria-label={label} disabled={!can_undo}
                    title="Starts the cluster again without this change" {onclick}>
                    { icon(icons::UNDO) }
                </button>
            </li>
        }
    };
    let crashed_item = |client: &CrashedClient| {
        html! {
            <li>
                <p><code>{ &client.name }</code>{ " has crashed here. Each test run starts it again." }</p>
                <button class="button plain slim icon" aria-label={format!("Start {} again", client.name)}
                    title="Start it again"
                    onclick={client.action.parse::<Action>().ok().map(|action| ui.on_command(action))}>
                    { icon(icons::PLAY) }
                </button>
            </li>
        }
    };
    let recreated_item = |topic: &String| {
        let text = " was deleted here, and exists again. That does not count: each test run has its original records.";
        html! { <li><p><code>{ topic }</code>{ text }</p></li> }
    };
    let notes = state.crashed.iter().map(crashed_item).chain(state.recreated_topics.iter().map(recreated_item));
    let rerun = restart_without(ui, props, &[]).reform(drop);
    html! {
        <section class="changes" aria-label="Your changes">
            <h3>{ "Your changes " }<small>{ state.changes.len() }</small></h3>
            if state.changes.is_empty() && !state.text.topologies.is_empty() {
                <p class="muted">{ "None yet. Edit the code, and apply it." }</p>
            } else if state.changes.is_empty() {
                <p class="muted">
                    { "None yet. Click the name of a client, a group, a topic or a partition, or use the terminal." }
                </p>
            } else {
                <button class="button slim" title="Starts the cluster again with your changes" disabled={!can_undo}
                    onclick={rerun}>
                    { "Rerun" }
                </button>
            }
            <ul>{ for notes.chain(state.changes.iter().map(item)) }</ul>
        </section>
    }
}

pub fn on_start_over(ui: &Ui, props: &Props) -> Callback<MouseEvent> {
    let question = ["Start over?", "This discards all your changes, including code and connectors.", "Start over"];
    ui.on_confirmed(question, restart_without(ui, props, &props.state.changes))
}

/// Kafka cannot undo every change, such as more partitions. So the cluster starts again with the remaining ones.
fn restart_without(ui: &Ui, props: &Props, removed: &[Change]) -> Callback<()> {
    let link = ui.link.clone();
    let file = props.file.clone();
    let all = props.state.changes.clone();
    let removed = removed.to_vec();
    Callback::from(move |()| {
        let remaining: Vec<&Change> = all.iter().filter(|change| !removed.contains(change)).collect();
        link.restart(Start::Lesson { file: file.clone(), saved: Some(encode(&remaining).into()) });
    })
}

pub fn describe(change: &Change) -> Html {
    let line = |Difference { lead, value }| html! { <p>{ lead }<b>{ value }</b></p> };
    html! { <div>{ inline(&change.title()) }<>{ for change.differences().into_iter().map(line) }</></div> }
}
