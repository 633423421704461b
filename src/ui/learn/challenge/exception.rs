//! The exception of the learner's program. It comes before the guarantees, because it is usually why they broke.

use shore_lesson::challenge::RUNS;
use shore_page_model::state::{ChallengeMsg, ChallengePane, ChallengeState, Msg, TestState};
use shore_view::text;
use yew::prelude::*;

use crate::ui::context::Ui;
use crate::ui::editor;

pub fn notice(ui: &Ui, state: &ChallengeState, test: &TestState) -> Option<Html> {
    let (exception, count) = test.exception()?;
    let (file, _) = &**test.source.as_ref()?;
    let runs = if count == RUNS as usize { format!("all {RUNS} runs") } else { text::count(count, "failed run") };
    let line = exception.line;
    let ui = ui.clone();
    let onclick = Callback::from(move |_| {
        ui.send(Msg::Challenge(ChallengeMsg::ShowPane(ChallengePane::Code)));
        editor::show_error(line, true);
    });
    Some(html! {
        <div class="exception tinted tone-bad row" role="group" aria-label="Exception">
            <code class="clamped">{ &exception.text }</code>
            <button class="inline-link" disabled={state.is_test_outdated()} {onclick}>
                { format!("{file}, line {line}") }
            </button>
            <p>{ format!("Your program raised an exception here in {runs}.") }</p>
        </div>
    })
}

#[hook]
pub fn use_marked_line(state: &ChallengeState) {
    let test = state.test.as_ref().filter(|_| !state.is_test_outdated());
    let line = test.and_then(TestState::exception).map(|(exception, _)| exception.line);
    use_effect_with(line, |line| {
        if let Some(line) = line {
            editor::show_error(*line, false);
        }
    });
}
