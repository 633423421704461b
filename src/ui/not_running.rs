//! What the page shows while no cluster runs: the reason, and what the visitor can do about it.

use std::rc::Rc;

use gloo::utils::window;
use shore_page_model::protocol::{Start, StartError};
use shore_page_model::state::{Dialog, WorkerState};
use shore_view::text;
use yew::prelude::*;

use super::context::use_ui;
use super::notices::save_or_leave;
use super::router::Link;
use super::site::Route;

#[derive(PartialEq, Properties)]
pub struct NotRunningProps {
    pub worker_state: WorkerState,
    /// The cluster belongs to a lesson or a link, so no button here may change the stored cluster.
    pub is_temporary: bool,
}

#[component]
pub fn NotRunning(props: &NotRunningProps) -> Html {
    let ui = use_ui();
    let restart = |start: Start| {
        let ui = ui.clone();
        Callback::from(move |_| ui.link.restart(start.clone()))
    };
    let reload = Callback::from(|_| {
        let _ = window().location().reload();
    });
    let reload = html! { <button class="button primary" onclick={reload}>{ "Reload" }</button> };
    let try_again = html! { <button class="button primary" onclick={restart(Start::Stored)}>{ "Try again" }</button> };
    let take_over = {
        let link = ui.link.clone();
        let onclick = Callback::from(move |_| link.take_over());
        html! {
            <>
                <button class="button primary" {onclick}>{ "Take over" }</button>
                <button class="button" onclick={ui.on_open(Dialog::Projects)}>{ "Open another project" }</button>
            </>
        }
    };
    let in_memory = html! { <button class="button" onclick={restart(Start::InMemory)}>{ "Start in memory" }</button> };
    let save_or_leave = save_or_leave(&ui);
    let format_reason = |reason: &Rc<str>| Some(format!("Reason: {reason}"));
    let to_sandbox = html! { <Link classes="button primary" to={Route::Sandbox}>{ "Go to your sandbox" }</Link> };
    let (title, advice, details, actions) = match &props.worker_state {
        WorkerState::Disconnected { is_refused: false } => (
            "The broker does not respond",
            "It has stopped, or its process is paused. This page continues as soon as the broker is back.",
            None,
            Html::default(),
        ),
        WorkerState::Disconnected { is_refused: true } => (
            "The broker has another token or version",
            "Open the URL that the broker has printed at its start.",
            None,
            Html::default(),
        ),
        WorkerState::StartFailed(StartError::Failed { reason }) if props.is_temporary => (
            "This cluster could not start",
            "If you have followed a link, check that it is complete. Your own cluster is unchanged.",
            format_reason(&reason.text),
            to_sandbox,
        ),
        WorkerState::CrashLoop if props.is_temporary => (
            "This cluster keeps crashing",
            "The page has stopped restarting it. Your own cluster is unchanged.",
            None,
            to_sandbox,
        ),
        WorkerState::StartFailed(StartError::Locked { since_millis }) => (
            "This project is open in another tab",
            "Only one tab at a time can run it. If you take it over, it stops there and continues here.",
            since_millis.map(|millis| format!("Open there since {}", text::timestamp(millis))),
            take_over,
        ),
        WorkerState::TakenOver => (
            "This project has moved to another tab",
            "It continues there with all its records. You can close this tab, or take the cluster back.",
            None,
            take_over,
        ),
        WorkerState::StartFailed(StartError::NewerVersion { reason }) => (
            "This cluster needs a newer version of the page",
            "Reload to get it. If that does not help, save the project as a file, and open another one.",
            format_reason(reason),
            html! { <>{ reload }{ in_memory }{ save_or_leave }</> },
        ),
        WorkerState::StartFailed(StartError::Failed { reason }) => (
            "The cluster could not start",
            "The stored data is unchanged. You can save it as a file, start in memory, or open another project.",
            format_reason(&reason.text),
            html! { <>{ try_again }{ in_memory }{ save_or_leave }</> },
        ),
        WorkerState::CrashLoop => (
            "The cluster keeps crashing",
            "The page has stopped restarting it. The stored data is unchanged: save it, or open another project.",
            None,
            html! { <>{ try_again }{ save_or_leave }</> },
        ),
        WorkerState::Starting | WorkerState::Running | WorkerState::NotLoaded => (
            "The cluster program could not be loaded",
            "The connection may be down, or the site has been updated. The stored data is unchanged.",
            None,
            reload,
        ),
    };
    html! {
        <main class="not-running">
            <div role="alert">
                <h2>{ title }</h2>
                <p>{ advice }</p>
                if let Some(details) = details {
                    <p class="small muted">{ details }</p>
                }
                <div class="group">{ actions }</div>
            </div>
        </main>
    }
}
