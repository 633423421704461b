//! The dialog that builds a project from the output of Kafka's tools. Its preview follows what is pasted.

use shore_experiment::import::{Import, count_lines};
use shore_experiment::scenario::Scenario;
use shore_view::text;
use web_sys::HtmlTextAreaElement;
use yew::prelude::*;

use super::{create_from_script, request_persistence};
use crate::ui::dialogs::{CopyButton, Form, Frame, Input, OnSubmit};
use crate::ui::elements::table_head;

const TOPICS_COMMAND: &str = "kafka-topics --bootstrap-server HOST:9092 --describe";
const GROUPS_COMMAND: &str = "kafka-consumer-groups --bootstrap-server HOST:9092 --describe --all-groups";

#[component]
pub fn ImportDialog() -> Html {
    let topics = use_state(AttrValue::default);
    let groups = use_state(AttrValue::default);
    let preview = use_memo(((*topics).clone(), (*groups).clone()), |(topics, groups)| {
        let import = Import::new(topics, groups);
        let script = import.clone().map(|import| Scenario { set_up: import.set_up, ..Scenario::default() }.to_string());
        (import, script.ok(), [count_lines(topics), count_lines(groups)])
    });
    let onsubmit = {
        let preview = preview.clone();
        OnSubmit::from(move |form: Form| Some(create_from_script(&form.trimmed("name"), preview.1.as_ref()?).into()))
    };
    let (import, _, lines) = &*preview;
    let is_empty = topics.trim().is_empty() && groups.trim().is_empty();
    html! {
        <Frame title="Import from your cluster" action="Create the project" {onsubmit} is_ready={import.is_ok()}>
            <p class="muted">{ "Paste the output of one or both of these commands. Nothing leaves your browser." }</p>
            <div class="import">
                <div>
                    { pasted_output(TOPICS_COMMAND, "Output of kafka-topics", &topics, lines[0]) }
                    { pasted_output(GROUPS_COMMAND, "Output of kafka-consumer-groups", &groups, lines[1]) }
                    <label class="field" onchange={|_| request_persistence()}><span>{ "Project name" }</span>
                        <Input name="name" value="Production copy" />
                    </label>
                </div>
                <section aria-label="Preview" tabindex="0">
                    { match import {
                        Ok(import) => what_is_built(import),
                        Err(_) if is_empty => html! { <p class="muted">{ "The preview appears here." }</p> },
                        Err(error) => html! {
                            <p class="form-error tinted tone-bad" role="alert">{ error.to_string() }</p>
                        },
                    } }
                </section>
            </div>
        </Frame>
    }
}

fn pasted_output(command: &'static str, label: &'static str, text: &UseStateHandle<AttrValue>, lines: usize) -> Html {
    let status = if text.is_empty() { "\u{a0}".to_owned() } else { format!("{} read", text::count(lines, "line")) };
    let pasted = text.setter();
    let oninput =
        move |event: InputEvent| pasted.set(event.target_unchecked_into::<HtmlTextAreaElement>().value().into());
    html! {
        <div class="field">
            <div class="group"><code>{ command }</code><CopyButton label="Copy" text={command} /></div>
            <textarea aria-label={label} spellcheck="false" wrap="off" {oninput} />
            <small>{ status }</small>
        </div>
    }
}

fn what_is_built(import: &Import) -> Html {
    let row = |cells: &[String]| html! { <tr>{ for cells.iter().map(|cell| html! { <td>{ cell }</td> }) }</tr> };
    html! {
        <>
            <div><h3>{ "Will be built" }</h3><p class="small muted">{ &import.summary }</p></div>
            <table class="table">
                { table_head(&["Topic", "Partitions", "Replicas", "Retention"]) }
                <tbody>{ for import.topics.iter().map(|cells| row(cells)) }</tbody>
            </table>
            if !import.groups.is_empty() {
                <table class="table">
                    { table_head(&["Consumer group", "Members", "Reads"]) }
                    <tbody>{ for import.groups.iter().map(|cells| row(cells)) }</tbody>
                </table>
            }
            { notes("Left out", &import.left_out) }
            { notes("Assumed", &import.assumed) }
        </>
    }
}

/// Backticks enclose the names in a note.
fn notes(title: &'static str, notes: &[String]) -> Html {
    let part = |(index, part): (usize, &str)| {
        if index % 2 == 1 {
            html! { <code>{ part }</code> }
        } else {
            part.into()
        }
    };
    html! {
        <div>
            <h3>{ title }</h3>
            <ul>{ for notes.iter().map(|note| html! { <li>{ for note.split('`').enumerate().map(part) }</li> }) }</ul>
        </div>
    }
}
