//! The dialog that adds or changes a step of the scenario, its stored data, or its end.

use std::rc::Rc;

use shore_base::Duration;
use shore_experiment::compare::Comparison;
use shore_experiment::scenario::{Step, clock, parse_clock, parse_size, suggestions};
use shore_page_model::state::{CompareMsg, Msg, StepChoice};
use shore_view::text;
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
    let quantity = use_state(|| match (choice, old) {
        (StepChoice::End, _) => clock(scenario.end),
        (StepChoice::Start, _) if scenario.stored_bytes == 0 => "0".to_owned(),
        (StepChoice::Start, _) => text::size(scenario.stored_bytes),
        (_, Some(step)) => clock(step.at),
        (_, None) => clock(scenario.steps.last().map_or(scenario.set_up.first_step_at(), |last| last.at + GAP)),
    });
    let action = use_state(|| old.map(|step| step.text().to_owned()).unwrap_or_default());
    let usual = use_memo(comparison.clone(), |comparison| suggestions(&comparison.scenario.set_up));
    let changed = change(comparison, *choice, &quantity, &action);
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
        StepChoice::Start => ("The data at the start", "Change"),
        StepChoice::End => ("The end of each run", "Change"),
    };
    let is_step = matches!(choice, StepChoice::New | StepChoice::At(_));
    let is_start = *choice == StepChoice::Start;
    let error = changed.as_ref().err().filter(|_| !action.is_empty() || !is_step);
    let new_end = changed.as_ref().ok().map(|it| it.scenario.end).filter(|end| is_step && *end != scenario.end);
    html! {
        <Frame {title} action={button} wide={is_step} is_ready={changed.is_ok()} {onconfirm}>
            <label class="field"><span>{ if is_start { "Data on each broker" } else { "Time" } }</span>
                <input type="text" autocomplete="off" value={(*quantity).clone()} oninput={on_input(&quantity)} />
                if is_start {
                    <small>
                        { "Such as 200 MB. It is in a topic that nobody reads, and a replaced or added broker must \
                           copy its share. All brokers together hold 1 GB in a tab." }
                    </small>
                }
            </label>
            if is_step {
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
            if let Some(end) = new_end {
                <p class="tinted tone-normal" role="status">
                    { format!("The end moves from {} to {}", clock(scenario.end), clock(end)) }
                    { ", so that the cluster can recover." }
                </p>
            }
            if let Some(error) = error { <p class="form-error tinted tone-bad" role="alert">{ error }</p> }
        </Frame>
    }
}

fn change(comparison: &Comparison, choice: StepChoice, quantity: &str, action: &str) -> Result<Comparison, String> {
    let mut changed = comparison.clone();
    let scenario = &mut changed.scenario;
    if choice == StepChoice::Start {
        scenario.stored_bytes = parse_size(quantity)?;
        return Ok(changed);
    }
    let at = parse_clock(quantity).ok_or("Write the time in minutes and seconds, as in 1:30.")?;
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
