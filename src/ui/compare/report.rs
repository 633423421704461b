//! Takes results out of the page: as Markdown, as a picture, and as a link.

use shore_experiment::compare::Comparison;
use shore_experiment::report::Report;
use shore_experiment::scenario::Scenario;
use shore_page_model::state::CompareState;
use shore_view::message::{Details, MetricsQuery, Query};
use wasm_bindgen::prelude::*;
use yew::prelude::*;

use crate::ui::context::Ui;
use crate::ui::dialogs::{CopyField, Frame};
use crate::ui::site::Route;
use crate::ui::{browser, projects};

#[wasm_bindgen]
extern "C" {
    /// Defined in `www/picture.js`.
    #[wasm_bindgen(js_name = savePicture)]
    fn save_svg_as_png(name: &str, svg: &str);
}

/// The route that plays a comparison again.
pub fn route_of(comparison: &Comparison) -> Route {
    Route::shared(comparison.scenario.set_up.brokers, &comparison.to_link_text(&projects::title()))
}

pub fn copy_markdown(ui: &Ui, report: &Report, link: Option<&str>) {
    let ui = ui.clone();
    let markdown = report.to_markdown(link);
    wasm_bindgen_futures::spawn_local(async move {
        if browser::copy_to_clipboard(&markdown).await {
            ui.notify("Copied as Markdown.", false);
        } else {
            browser::download("results.md", markdown.as_bytes());
            ui.notify("Clipboard access was denied, so the Markdown was saved as a file.", false);
        }
    });
}

pub fn save_picture(report: &Report) {
    save_svg_as_png(&format!("{}.png", report.title), &report.to_svg());
}

/// The report of the Metrics tab. `None` if no cluster runs.
pub async fn metrics_report(ui: &Ui, query: MetricsQuery, compare: &CompareState) -> Option<Report> {
    let Ok(Details::Metrics(charts)) = ui.link.ask(Query::Metrics(query)).await else { return None };
    let run = match compare.open_run.as_ref().zip(compare.current().and_then(|entry| entry.played.as_ref())) {
        Some((run, played)) => played.scenario_of(run.variant).map(|mut scenario| {
            for step in &mut scenario.steps {
                step.at += run.lead();
            }
            scenario
        }),
        None => Scenario::parse(&ui.link.ask_for_scenario(None).await?.run),
    };
    Some(Report::of_metrics(&projects::title(), &run.unwrap_or_default(), &charts))
}

pub fn share_dialog(comparison: &Comparison) -> Html {
    let has_password = comparison.to_string().contains("password");
    html! {
        <Frame title="Share the comparison" wide=true>
            if has_password {
                <p class="failing" role="alert">
                    { "The set-up contains a password. Everybody who gets the link can read it." }
                </p>
            }
            <p>
                { "The link has the set-up, the steps, the variants, the goals and the seeds. It plays the runs \
                   again, and gives exactly these results in this version of kafka-shore. In another version, it says \
                   that they can differ." }
            </p>
            <CopyField label="Link to this comparison" action="Copy link" text={route_of(comparison).url()} />
        </Frame>
    }
}
