//! The list of the learner's changes, on the stage.

use std::rc::Rc;

use shore_lesson::challenge::{Change, CrashedClient, Difference, Setting};
use shore_view::message::{Command, Start, encode};
use yew::prelude::*;

use crate::ui::context::use_ui;
use crate::ui::icons::{self, icon};
use crate::ui::learn::markdown::inline;

#[derive(PartialEq, Properties)]
pub struct ChangesProps {
    pub file: Rc<str>,
    pub changes: Rc<[Change]>,
    pub crashed: Vec<CrashedClient>,
    pub recreated_topics: Vec<String>,
    /// False after a rewind and during a restart, when `changes` may not be the latest ones.
    pub can_undo: bool,
}

#[component]
pub fn Changes(props: &ChangesProps) -> Html {
    let ui = use_ui();
    // Kafka cannot undo every change, such as more partitions. So the cluster starts again with the remaining ones.
    let restart_without = |removed: &[Change]| {
        let link = ui.link.clone();
        let file = props.file.clone();
        let all = props.changes.clone();
        let removed = removed.to_vec();
        Callback::from(move |()| {
            let remaining: Vec<&Change> = all.iter().filter(|change| !removed.contains(change)).collect();
            link.restart(Start::Lesson { file: file.clone(), saved: Some(encode(&remaining).into()) });
        })
    };
    let item = |change: &Change| {
        let label = format!("Undo: {}", change.title().replace('`', ""));
        let undo = restart_without(std::slice::from_ref(change));
        let has_typed_text = change.listing().is_some() || matches!(change.setting, Setting::Connector { .. });
        let question =
            ["Undo this change?", "This discards the code or the config that you have written for it.", "Undo"];
        let onclick = if has_typed_text { ui.on_confirmed(question, undo) } else { undo.reform(drop) };
        html! {
            <li>
                { describe(change) }
                <button class="button plain slim icon" aria-label={label} disabled={!props.can_undo}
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
                    title="Start it again" onclick={ui.on_command(Command::Act(client.action.as_str().into()))}>
                    { icon(icons::PLAY) }
                </button>
            </li>
        }
    };
    let recreated_item = |topic: &String| {
        let text = " was deleted here, and exists again. That does not count: each test run has its original records.";
        html! { <li><p><code>{ topic }</code>{ text }</p></li> }
    };
    let notes = props.crashed.iter().map(crashed_item).chain(props.recreated_topics.iter().map(recreated_item));
    let question = ["Start over?", "This discards all your changes, including code and connectors.", "Start over"];
    let start_over = ui.on_confirmed(question, restart_without(&props.changes));
    html! {
        <section class="changes" aria-label="Your changes">
            <h2>{ "Your changes" }</h2>
            if props.changes.is_empty() {
                <p class="muted">
                    { "None yet. Click the name of a client, a group, a topic or a partition, or use the terminal." }
                </p>
            }
            <ul>{ for props.changes.iter().map(item).chain(notes) }</ul>
            if !props.changes.is_empty() {
                <button class="button slim" title="Starts the cluster again with your changes"
                    disabled={!props.can_undo} onclick={restart_without(&[]).reform(drop)}>{ "Rerun" }</button>
            }
            <button class="button plain slim" onclick={start_over}>{ "Start over" }</button>
        </section>
    }
}

pub fn describe(change: &Change) -> Html {
    let line = |Difference { lead, value }| html! { <p>{ lead }<b>{ value }</b></p> };
    html! { <div>{ inline(&change.title()) }<>{ for change.differences().into_iter().map(line) }</></div> }
}
