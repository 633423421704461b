//! The dialog that adds or changes a step of the scenario, or its end.

use std::rc::Rc;

use shore_base::Duration;
use shore_experiment::compare::Comparison;
use shore_experiment::scenario::{Step, clock, parse_clock, suggestions};
use shore_page_model::state::{CompareMsg, Msg, StepChoice};
use web_sys::{HtmlInputElement, HtmlSelectElement};
use yew::prelude::*;

use crate::ui::context::use_ui;
use crate::ui::dialogs::Frame;

/// The suggested time between two steps, and the least time after the last one.
const GAP: Duration = Duration::from_secs(30);

#[derive(PartialEq, Properties)]
pub struct StepProps {
    pub comparison: Rc<Comparison>,
    pub choice: StepChoice,
}

#[component]
pub fn StepDialog(StepProps { comparison, choice }: &StepProps) -> Html {
    let ui = use_ui();
    let scenario = &comparison.scenario;
    let old = if let StepChoice::At(index) = choice { scenario.steps.get(*index) } else { None };
    let time = use_state(|| match (choice, old) {
        (StepChoice::End, _) => clock(scenario.end),
        (_, Some(step)) => clock(step.at),
        (_, None) => clock(scenario.steps.last().map_or(scenario.set_up.first_step_at(), |last| last.at + GAP)),
    });
    let action = use_state(|| old.map(|step| step.text().to_owned()).unwrap_or_default());
    let usual = use_memo(comparison.clone(), |comparison| suggestions(&comparison.scenario.set_up));
    let changed = change(comparison, *choice, &time, &action);
    let onconfirm = changed.clone().ok().map(|changed| ui.on_send(Msg::Compare(CompareMsg::Edit(Rc::new(changed)))));
    let on_input = |state: &UseStateHandle<String>| {
        let state = state.setter();
        Callback::from(move |event: InputEvent| state.set(event.target_unchecked_into::<HtmlInputElement>().value()))
    };
    let onchange = {
        let action = action.setter();
        move |event: Event| action.set(event.target_unchecked_into::<HtmlSelectElement>().value())
    };
    let option = |step: &Step| {
        html! { <option value={step.text().to_owned()} selected={step.text() == *action}>{ step.describe() }</option> }
    };
    let is_usual = usual.iter().flat_map(|(_, steps)| steps).any(|step| step.text() == *action);
    let own = Step::new(Duration::ZERO, &action).map_or("Choose a step".to_owned(), |step| step.describe());
    let (title, button) = match choice {
        StepChoice::New => ("Add a step", "Add"),
        StepChoice::At(_) => ("Edit the step", "Change"),
        StepChoice::End => ("The end of each run", "Change"),
    };
    let error = changed.as_ref().err().filter(|_| !action.is_empty() || *choice == StepChoice::End);
    html! {
        <Frame {title} action={button} wide={*choice != StepChoice::End} is_ready={changed.is_ok()} {onconfirm}>
            <label class="field"><span>{ "Time" }</span>
                <input type="text" autocomplete="off" value={(*time).clone()} oninput={on_input(&time)} />
            </label>
            if *choice != StepChoice::End {
                <label class="field"><span>{ "What happens" }</span>
                    <select {onchange}>
                        <option value="" hidden=true selected={!is_usual}>{ own }</option>
                        <>{ for usual.iter().map(|(title, steps)| html! {
                            <optgroup label={title.clone()}>{ for steps.iter().map(option) }</optgroup>
                        }) }</>
                    </select>
                </label>
                <label class="field"><span>{ "Action" }</span>
                    <input type="text" class="mono" autocomplete="off" spellcheck="false" value={(*action).clone()}
                        oninput={on_input(&action)} />
                    <small>{ "Change its numbers and names, or write any other action." }</small>
                </label>
            }
            if let Some(error) = error { <p class="form-error tinted tone-bad" role="alert">{ error }</p> }
        </Frame>
    }
}

fn change(comparison: &Comparison, choice: StepChoice, time: &str, action: &str) -> Result<Comparison, String> {
    let at = parse_clock(time).ok_or("Write the time in minutes and seconds, as in 1:30.")?;
    let mut changed = comparison.clone();
    let scenario = &mut changed.scenario;
    if let StepChoice::At(index) = choice
        && index < scenario.steps.len()
    {
        scenario.steps.remove(index);
    }
    if choice == StepChoice::End {
        scenario.end = Duration::from_secs(at.as_secs());
    } else {
        scenario.insert(Step::new(at, action)?);
        scenario.end_after_steps(GAP);
    }
    Ok(changed)
}
