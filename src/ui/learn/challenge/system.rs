//! The outside system of a challenge on the stage, and the output of a program in a replay.

use shore_lesson::challenge::{ProgramLine, ProgramLineKind};
use shore_page_model::protocol::Start;
use shore_page_model::state::App;
use shore_view::text;
use yew::prelude::*;

use crate::ui::context::Ui;

/// What the system has done: in a replay until the time that is shown, and otherwise since the last press of Run.
pub fn system_card(ui: &Ui, app: &App, start: &Start) -> Option<Html> {
    let challenge = app.challenge.as_ref()?;
    let (file, _) = challenge.text.program.as_ref()?.systems.first()?;
    let name = file.trim_end_matches(".ts").to_owned();
    let is_replay = challenge.open_run.is_some();
    let lines = replayed_lines(app).unwrap_or(&challenge.live_rows);
    let rows = lines.iter().filter(|line| line.kind != ProgramLineKind::Output);
    let restart = {
        let link = ui.link.clone();
        let start = start.clone();
        Callback::from(move |_| link.restart(start.clone()))
    };
    Some(html! {
        <section class="outside-system card" aria-label="Outside system">
            <header>
                <b>{ name.clone() }</b><small>{ "outside Kafka" }</small>
                <button class="button plain slim" hidden={is_replay} onclick={restart}
                    title="Restores the records and the offsets. Your program stays as it is">
                    { "Reset the cluster" }
                </button>
            </header>
            { line_list(rows, is_replay, format!("What {name} has done"), "No calls yet") }
        </section>
    })
}

pub fn replayed_output(app: &App) -> Option<Html> {
    app.challenge.as_ref()?.text.program.as_ref()?;
    let lines = replayed_lines(app)?.iter().filter(|line| line.kind == ProgramLineKind::Output);
    let list = line_list(lines, true, "Output in this run".to_owned(), "No output in this run so far");
    Some(html! { <div class="replayed-output">{ list }</div> })
}

fn replayed_lines(app: &App) -> Option<&[ProgramLine]> {
    let challenge = app.challenge.as_ref()?;
    let lines = &challenge.run(challenge.open_run)?.lines;
    Some(&lines[..lines.partition_point(|line| line.at_micros <= app.screen.clock.now_micros)])
}

fn line_list<'a>(
    lines: impl Iterator<Item = &'a ProgramLine>,
    has_times: bool,
    label: String,
    empty_text: &'static str,
) -> Html {
    let row = |line: &ProgramLine| {
        html! {
            <p class={classes!((line.kind == ProgramLineKind::Problem).then_some("problem"))}>
                if has_times {
                    <time>{ text::clock_in_tenths(line.at_micros) }{ " " }</time>
                }
                { &line.text }
            </p>
        }
    };
    let rows: Vec<Html> = lines.map(row).collect();
    let placeholder = rows.is_empty().then(|| html! { <p class="muted">{ empty_text }</p> });
    html! {
        <div class="program-lines newest-last" tabindex="0" role="group" aria-label={label}>
            <div>{ placeholder }<>{ for rows }</></div>
        </div>
    }
}
