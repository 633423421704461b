//! Present: only the stage, the caption, the clock and the current task, as large as the screen allows.
//! `www/present.js` scales the stage, and takes pictures and videos of it.

use gloo::utils::document_element;
use js_sys::Promise;
use shore_page_model::state::Msg;
use shore_sim::{Action, ClockAction};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::{JsFuture, spawn_local};
use yew::prelude::*;

use super::browser::query_all;
use super::context::{Ui, use_ui};
use super::elements::icon_button;
use super::{icons, projects};

#[wasm_bindgen(js_namespace = presentation)]
extern "C" {
    fn start();

    fn stop();

    /// Whether the visitor has come from the previous lesson without leaving Present.
    pub fn continues() -> bool;

    /// The promises resolve to a message for the visitor if something has failed.
    #[wasm_bindgen(js_name = saveStagePicture)]
    fn save_stage_picture(name: &str) -> Promise;

    /// Resolves when the recording has ended.
    #[wasm_bindgen(js_name = recordVideo)]
    fn record_video(name: &str) -> Promise;

    #[wasm_bindgen(js_name = stopRecording)]
    fn stop_recording();
}

/// The buttons at the end of the time bar. The page presents for as long as they exist.
#[component]
pub fn PresentControls() -> Html {
    let ui = use_ui();
    let is_recording = use_state_eq(|| false);
    use_effect_with((), |()| {
        start();
        stop
    });
    let record = {
        let is_recording = is_recording.setter();
        ui.on_click(move |ui| {
            let ui = ui.clone();
            let is_recording = is_recording.clone();
            let recording = record_video(&projects::title());
            is_recording.set(true);
            spawn_local(async move {
                report_failure(ui, recording).await;
                is_recording.set(false);
            });
        })
    };
    html! {
        <div class="group present-controls">
            { icon_button("Save a picture", icons::PICTURE, on_save_picture(&ui)) }
            if *is_recording {
                <button class="button slim danger" onclick={|_| stop_recording()}>{ "Stop recording" }</button>
            } else {
                { icon_button("Record a video", icons::VIDEO, record) }
            }
            <button class="button slim leave-present" title="Esc" onclick={ui.on_send(Msg::Present(false))}>
                { "Leave" }
            </button>
        </div>
    }
}

pub fn on_save_picture(ui: &Ui) -> Callback<MouseEvent> {
    ui.on_click(|ui| spawn_local(report_failure(ui.clone(), save_stage_picture(&projects::title()))))
}

async fn report_failure(ui: Ui, work: Promise) {
    if let Some(problem) = JsFuture::from(work).await.ok().and_then(|result| result.as_string()) {
        ui.notify(&problem, true);
    }
}

/// Page Down, which is the main button of a clicker. In a lesson, it turns the page, or else skips the prediction
/// or plays the solution.
pub fn go_forward(ui: &Ui) {
    let targets = [".lesson footer .next.primary", ".lesson footer .forward", ".work:not(.in-lesson) .event.ahead"];
    match targets.iter().find_map(|target| query_all(&document_element(), target).into_iter().next()) {
        Some(target) => target.click(),
        None => ui.command(Action::Clock(ClockAction::Resume)),
    }
}

/// Page Up goes to the previous page of a lesson, or else to the previous event.
pub fn go_back() {
    let targets = ".lesson footer .back, .work:not(.in-lesson) .event.behind";
    if let Some(target) = query_all(&document_element(), targets).pop() {
        target.click();
    }
}
