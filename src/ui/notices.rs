//! Messages that appear on their own: banners and toasts.

use std::rc::Rc;

use gloo::timers::callback::Timeout;
use shore_page_model::state::{Crash, Dialog, Msg, Notice};
use shore_sim::{Action, ClockAction};
use shore_view::message::{Screen, Storage};
use shore_view::text;
use yew::prelude::*;

use super::context::{Ui, use_ui};
use super::elements::slim_button;
use super::preferences::Preference;
use super::projects;

#[derive(PartialEq, Properties)]
pub struct BannersProps {
    pub running: bool,
    pub storage: Rc<Storage>,
    pub crash: Option<Crash>,
}

#[component]
pub fn Banners(props: &BannersProps) -> Html {
    let ui = use_ui();
    let dismiss_crash = ui.on_send(Msg::DismissCrash);
    let memory_dismissed = use_state(|| false);
    let dismiss_memory = {
        let memory_dismissed = memory_dismissed.clone();
        Callback::from(move |_| memory_dismissed.set(true))
    };
    html! {
        <>
            if let Some(reason) = props.storage.memory_only.as_ref().filter(|_| !*memory_dismissed) {
                <div class="banner in-memory row" role="status">
                    <p>
                        <b>{ "In memory only. " }</b>
                        { reason.clone() }
                        { " Leaving or reloading this page deletes the cluster." }
                    </p>
                    <button class="button slim" onclick={dismiss_memory}>{ "Dismiss" }</button>
                </div>
            }
            if let Some(reason) = &props.storage.full {
                <div class="banner tone-bad row" role="alert">
                    <p>
                        <b>{ "Storage is full: " }</b>{ reason.clone() }
                        { ". Stored records are safe, but producers get KAFKA_STORAGE_ERROR. Delete a project \
                           that you no longer need." }
                    </p>
                    { save_or_leave(&ui) }
                </div>
            }
            if let Some(Crash { trace, lost }) = &props.crash {
                <div class="banner tone-bad row" role="alert">
                    <p><b>{ "The cluster crashed. " }</b>{ recovery_text(props.running, *lost) }</p>
                    if props.running {
                        { save_or_leave(&ui) }
                    }
                    <button class="button slim" onclick={dismiss_crash}>{ "Dismiss" }</button>
                    <details><summary>{ "Error details" }</summary><pre>{ trace.clone() }</pre></details>
                </div>
            }
        </>
    }
}

fn recovery_text(is_running: bool, is_lost: bool) -> &'static str {
    match (is_running, is_lost) {
        (false, _) => "",
        (true, true) => "It was in memory only, so it has restarted from an earlier point.",
        (true, false) => "It has restarted with all acknowledged records.",
    }
}

/// The progress of a shared or stored run that is catching up.
pub fn replay_progress(ui: &Ui, screen: &Screen) -> Html {
    let Some(end) = screen.tasks.replay_end_micros else { return Html::default() };
    let now = screen.clock.now_micros.min(end);
    let stop = ui.on_command(Action::Clock(ClockAction::Pause));
    html! {
        <div class="banner replay row">
            <p>
                <b>{ "Replaying the run: " }</b>
                { format!("{} of {}", text::clock_in_seconds(now), text::clock_in_seconds(end)) }
            </p>
            <progress aria-label="Replay of the run" max={end.to_string()} value={now.to_string()}></progress>
            <button class="button slim" onclick={stop}>{ "Stop here" }</button>
        </div>
    }
}

/// Buttons for a project that cannot continue with its stored data.
pub fn save_or_leave(ui: &Ui) -> Html {
    html! {
        <>
            <button class="button" onclick={ui.on_click(|ui| ui.command(projects::save_file()))}>
                { "Save as a file" }
            </button>
            <button class="button" onclick={ui.on_open(Dialog::Projects)}>{ "All projects" }</button>
        </>
    }
}

#[derive(PartialEq, Properties)]
pub struct ToastProps {
    pub notice: Option<Notice>,
}

const TOAST_MILLIS: u32 = 6_000;

#[component]
pub fn Toast(props: &ToastProps) -> Html {
    let ui = use_ui();
    {
        let ui = ui.clone();
        let expiring = props.notice.as_ref().filter(|notice| notice.undo.is_none() && Preference::ToastsExpire.is_on());
        use_effect_with(expiring.map(|notice| notice.number), move |number| {
            let timeout = number.map(|_| Timeout::new(TOAST_MILLIS, move || ui.send(Msg::DismissNotice)));
            move || drop(timeout)
        });
    }
    let dismiss = ui.on_send(Msg::DismissNotice);
    let undo_button = |store: Rc<str>| {
        let restore = ui.on_click(move |ui| projects::restore(ui, &store));
        slim_button("Undo", restore)
    };
    html! {
        <div role="status" aria-live="polite">
            if let Some(notice) = &props.notice {
                <div class={classes!("toast", "floating", "group", notice.is_error.then_some("toast-error"),
                    notice.undo.is_some().then_some("with-undo"))}>
                    <span>{ notice.text.clone() }</span>
                    { notice.undo.clone().map(undo_button) }
                    <button class="button plain slim" onclick={dismiss}>{ "Close" }</button>
                </div>
            }
        </div>
    }
}
