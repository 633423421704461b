//! Links to this run, and to a new cluster like this one.

use std::rc::Rc;

use shore_page_model::protocol::ProjectCommand;
use shore_view::message::{Details, LEFT_OUT, Query};
use shore_view::text;
use yew::prelude::*;

use super::frame::Frame;
use crate::ui::browser;
use crate::ui::context::{Ui, use_loaded, use_ui};
use crate::ui::projects;
use crate::ui::router::use_current_location;
use crate::ui::site::Route;

/// Chat and mail programs cut longer links. In base64, this is 8,000 characters.
const MAX_LINK_BYTES: usize = 6_000;

#[derive(PartialEq, Properties)]
pub struct ShareProps {
    /// A stored run. Without one, the dialog shares the current run.
    #[prop_or_default]
    pub run: Option<u32>,
}

#[component]
pub fn ShareDialog(props: &ShareProps) -> Html {
    let ui = use_ui();
    let details = use_loaded(Some(props.run), async |link, run| {
        let id = run.map_or_else(|| link.query(Query::Share), |run| link.command(ProjectCommand::ShareRun(run).into()));
        link.details_of(id).await
    });
    let lesson = Some(use_current_location().route).filter(|route| matches!(route, Route::Lesson { .. }));
    html! {
        <Frame title="Share" wide=true>
            if let Some(lesson) = lesson {
                <h3>{ "This lesson" }</h3>
                { link("Link to this lesson", &lesson) }
                { embed_code("HTML that embeds this lesson", &lesson) }
            }
            if let Some(Err(error)) = &details {
                <p class="form-error tinted tone-bad" role="alert">{ error }</p>
            }
            if let Some(Ok(Details::Share(share))) = &details {
                if share.has_password {
                    <p class="failing" role="alert">
                        { "This run seems to contain a password. Everybody who gets a link can read it." }
                    </p>
                }
                <h3>{ "This run" }</h3>
                { match &share.run {
                    Ok(recording) => recorded_run(&ui, recording),
                    Err(reason) => html! { <p>{ format!("This run cannot be replayed, because {reason}.") }</p> },
                } }
                <h3>{ "A new cluster like this one" }</h3>
                <details class="more-settings">
                    <summary>{ "It has the same set-up, and no records" }</summary>
                    <p>
                        { "It has the same topics and replicas, simulated clients, configs, ACLs, quotas, node faults \
                           and tables, the connectors of running workers, and the running Kafka Streams code. \
                           It lacks clock drift, and the faults of clients and requests. " }
                        { LEFT_OUT }
                    </p>
                </details>
                { link("Link to a new cluster", &Route::shared(share.brokers, &share.script)) }
            }
        </Frame>
    }
}

fn recorded_run(ui: &Ui, recording: &Rc<[u8]>) -> Html {
    let size = text::size(recording.len() as u64);
    let save = ui.on_click(|ui| ui.command(projects::save_file()));
    html! {
        <>
            <p>
                { "It replays everything that has happened, with the same leaders and records, and opens at this \
                   point in time. It contains the records that you and your programs have sent, and all that you \
                   have typed in a terminal." }
            </p>
            if recording.len() <= MAX_LINK_BYTES {
                { link("Link to this run", &Route::run(recording)) }
                { embed_code("HTML that embeds this run", &Route::run(recording)) }
            } else {
                <div class="group">
                    <button type="button" class="button primary" onclick={save}>{ "Save as a file" }</button>
                    <span class="muted">
                        { format!("This run is too large for a link ({size}). The project's file has all its runs.") }
                    </span>
                </div>
            }
        </>
    }
}

fn link(label: &'static str, route: &Route) -> Html {
    html! { <CopyField {label} action="Copy link" text={route.url()} /> }
}

fn embed_code(label: &'static str, route: &Route) -> Html {
    html! { <CopyField {label} action="Copy HTML" text={route.iframe()} /> }
}

#[derive(PartialEq, Properties)]
pub struct CopyFieldProps {
    pub label: &'static str,
    pub action: &'static str,
    pub text: AttrValue,
}

#[component]
pub fn CopyField(props: &CopyFieldProps) -> Html {
    html! {
        <div class="link group">
            <input type="text" readonly=true aria-label={props.label} value={props.text.clone()} />
            <CopyButton label={props.action} text={props.text.clone()} />
        </div>
    }
}

#[derive(PartialEq, Properties)]
pub struct CopyButtonProps {
    pub label: &'static str,
    pub text: AttrValue,
}

#[component]
pub fn CopyButton(props: &CopyButtonProps) -> Html {
    let status = use_state(|| "");
    let clear_status = status.setter();
    use_effect_with(props.text.clone(), move |_| clear_status.set(""));
    let copy = {
        let status = status.setter();
        let text = props.text.clone();
        Callback::from(move |_: MouseEvent| {
            let status = status.clone();
            let text = text.clone();
            wasm_bindgen_futures::spawn_local(async move {
                let is_copied = browser::copy_to_clipboard(&text).await;
                status.set(browser::copy_status(is_copied));
            });
        })
    };
    html! {
        <>
            <span class="small muted" role="status">{ *status }</span>
            <button type="button" class="button" onclick={copy}>{ props.label }</button>
        </>
    }
}
