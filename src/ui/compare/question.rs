//! What a comparison asks: its variants or its search, and its goals.

use std::rc::Rc;

use shore_experiment::compare::{Comparison, Goal, LETTERS, Measure, Search, Variant, completions};
use shore_page_model::state::Dialog;
use web_sys::{HtmlInputElement, HtmlSelectElement};
use yew::prelude::*;

use super::plan::{add_button, tool};
use super::{letter, on_edit};
use crate::ui::context::Ui;
use crate::ui::icons;

/// "Add a goal" takes the first of these that the comparison lacks.
const USUAL_GOALS: [Measure; 4] = [Measure::Latency, Measure::AnyLoss, Measure::WritePause, Measure::HighestLag];

/// `errors` has that of each variant.
pub fn question(ui: &Ui, comparison: &Rc<Comparison>, errors: &[Option<String>]) -> Html {
    let is_search = comparison.search.is_some();
    let choose_variants = on_edit(ui, comparison, |comparison, _| comparison.search = None);
    let choose_search = on_edit(ui, comparison, |comparison, _| {
        comparison.search.get_or_insert_default();
        if comparison.goals.is_empty() {
            comparison.goals.extend(USUAL_GOALS[..2].iter().copied().map(Goal::new));
        }
    });
    let add_variant = on_edit(ui, comparison, |comparison, _| comparison.variants.push(Variant::default()));
    let add_goal = on_edit(ui, comparison, |comparison, _| {
        let is_free = |measure: &&Measure| comparison.goals.iter().all(|goal| goal.measure != **measure);
        let measure = USUAL_GOALS.iter().chain(Measure::ALL).find(is_free);
        comparison.goals.extend(measure.copied().map(Goal::new));
    });
    html! {
        <>
            <header>
                <div class="tabs" role="group" aria-label="What to compare">
                    <button class="button slim" aria-pressed={(!is_search).to_string()} onclick={choose_variants}>
                        { "Variants" }
                    </button>
                    <button class="button slim" aria-pressed={is_search.to_string()} onclick={choose_search}>
                        { "Find the smallest" }
                    </button>
                </div>
            </header>
            if let Some(search) = &comparison.search {
                { search_fields(ui, comparison, search) }
            } else {
                <ol class="variants stack">
                    { for errors.iter().enumerate().map(|(index, error)| variant(ui, comparison, index, error)) }
                </ol>
                if comparison.variants.len() < LETTERS.len() { { add_button("Add a variant", add_variant) } }
            }
            <header><h2>{ "Goals" }</h2><span class="small muted">{ "for every run" }</span></header>
            <ol class="variants goals stack">
                { for (0..comparison.goals.len()).map(|index| goal(ui, comparison, index)) }
            </ol>
            { add_button("Add a goal", add_goal) }
            { group_choice(ui, comparison) }
        </>
    }
}

fn group_choice(ui: &Ui, comparison: &Rc<Comparison>) -> Html {
    let chosen = &comparison.scenario.group;
    let mut groups = comparison.scenario.group_names();
    if groups.len() < 2 && chosen.is_none() {
        return Html::default();
    }
    groups.extend(chosen.clone());
    let onchange = on_edit(ui, comparison, |comparison, event: Event| {
        let name = event.target_unchecked_into::<HtmlSelectElement>().value();
        comparison.scenario.group = Some(name).filter(|name| !name.is_empty());
    });
    let option = |name: &String| {
        html! { <option value={name.clone()} selected={chosen.as_ref() == Some(name)}>{ name }</option> }
    };
    html! {
        <label class="field"><span>{ "Latency, lag and rebalances of" }</span>
            <select {onchange}>
                <option value="" selected={chosen.is_none()}>{ "the worst group" }</option>
                <>{ for groups.iter().map(option) }</>
            </select>
        </label>
    }
}

fn typed(event: &InputEvent) -> String {
    event.target_unchecked_into::<HtmlInputElement>().value()
}

fn variant(ui: &Ui, comparison: &Rc<Comparison>, index: usize, error: &Option<String>) -> Html {
    let Variant { settings, name } = &comparison.variants[index];
    // In the text of a comparison, the sign begins the name.
    let oninput =
        on_edit(ui, comparison, move |it, event| it.variants[index].settings = typed(&event).replace('#', ""));
    let remove = on_edit(ui, comparison, move |comparison, _| {
        comparison.variants.remove(index);
    });
    let rename = ui.on_open(Dialog::NameComparison(Some(index)));
    let own_letter = LETTERS[index];
    let list = format!("settings-{index}");
    let completions = completions(settings);
    // While a name is being typed, the list says more than an error.
    let class = classes!("small", "failing", (!completions.is_empty()).then_some("after-typing"));
    html! {
        <li>
            if !name.is_empty() { <p class="small">{ name }</p> }
            { letter(index) }
            <input type="text" class="mono" aria-label={format!("Variant {own_letter}")} placeholder="as set up"
                autocomplete="off" spellcheck="false" maxlength="400" list={list.clone()}
                value={settings.clone()} {oninput} />
            <datalist id={list}>{ for completions.into_iter().map(|value| html! { <option {value} /> }) }</datalist>
            <span class="variant-tools">
                { tool(icons::EDIT, format!("Name variant {own_letter}"), rename) }
                if comparison.variants.len() > 1 {
                    { tool(icons::CLOSE, format!("Remove variant {own_letter}"), remove) }
                }
            </span>
            if let Some(error) = error { <p {class} role="status">{ error }</p> }
        </li>
    }
}

fn search_fields(ui: &Ui, comparison: &Rc<Comparison>, search: &Search) -> Html {
    let field = |label: &'static str, value: &String, list: Option<&'static str>, set: fn(&mut Search, String)| {
        let oninput = on_edit(ui, comparison, move |it, event| set(it.search.get_or_insert_default(), typed(&event)));
        html! {
            <label class="field"><span>{ label }</span>
                <input type="text" class="mono" autocomplete="off" spellcheck="false" maxlength="400" {list}
                    value={value.clone()} {oninput} />
            </label>
        }
    };
    let option = |text: &String| html! { <option value={text.trim_end_matches('=').to_owned()} /> };
    html! {
        <div class="search-range">
            { field("Setting", &search.settings, Some("search-settings"), |search, text| search.settings = text) }
            <datalist id="search-settings">{ for completions(&search.settings).iter().map(option) }</datalist>
            { field("From", &search.from, None, |search, text| search.from = text) }
            { field("To", &search.to, None, |search, text| search.to = text) }
            <p class="small muted">
                { "Several settings get the same value, and NAME=VALUE stays fixed. It tries at most 20 values." }
            </p>
        </div>
    }
}

fn goal(ui: &Ui, comparison: &Rc<Comparison>, index: usize) -> Html {
    let goal = &comparison.goals[index];
    let onchange = on_edit(ui, comparison, move |comparison, event: Event| {
        if let Some(measure) = Measure::find(&event.target_unchecked_into::<HtmlSelectElement>().value()) {
            comparison.goals[index] = Goal::new(measure);
        }
    });
    let oninput = on_edit(ui, comparison, move |comparison, event| comparison.goals[index].limit = typed(&event));
    let remove = on_edit(ui, comparison, move |comparison, _| {
        comparison.goals.remove(index);
    });
    let option = |measure: &Measure| {
        html! { <option value={measure.id()} selected={*measure == goal.measure}>{ measure.label() }</option> }
    };
    let number = index + 1;
    let sign = if goal.measure.is_better_if_higher() { "≥" } else { "≤" };
    // A browser keeps the option that the visitor has chosen, so a goal that moves up needs a new list.
    html! {
        <li key={format!("{index} of {}", comparison.goals.len())}>
            <select aria-label={format!("Figure of goal {number}")} {onchange}>
                { for Measure::ALL.iter().map(option) }
            </select>
            <span aria-hidden="true">{ sign }</span>
            <input type="text" aria-label={format!("Goal {number}: {}", goal.relation())} autocomplete="off"
                maxlength="20" aria-invalid={goal.limit().is_err().to_string()} value={goal.limit.clone()} {oninput} />
            { tool(icons::CLOSE, format!("Remove goal {number}"), remove) }
        </li>
    }
}
