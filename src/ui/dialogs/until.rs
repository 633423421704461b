//! The dialog that runs the cluster until a condition holds.

use shore_page_model::protocol::Command;
use shore_view::message::Screen;
use web_sys::{HtmlInputElement, HtmlSelectElement};
use yew::prelude::*;

use super::frame::{Form, Frame, OnSubmit};

#[derive(PartialEq, Properties)]
pub struct UntilProps {
    /// Descriptions, each with its condition.
    pub choices: Vec<(String, String)>,
}

#[component]
pub fn RunUntil(props: &UntilProps) -> Html {
    // The cluster keeps running, but the choices must not change while the visitor reads them.
    let choices = use_memo((), |()| props.choices.clone());
    // The cluster keeps running, but each choice must match the condition that it has set.
    let choices = use_state(|| choices.clone());
    let condition = use_state(|| choices.first().map(|(_, condition)| condition.clone()).unwrap_or_default());
    let onsubmit = OnSubmit::from(|form: Form| Some(Command::RunUntil(form.trimmed("condition").into())));
    let choose = condition.setter();
    let edit = condition.setter();
    let onchange =
        Callback::from(move |event: Event| choose.set(event.target_unchecked_into::<HtmlSelectElement>().value()));
    let oninput =
        Callback::from(move |event: InputEvent| edit.set(event.target_unchecked_into::<HtmlInputElement>().value()));
    html! {
        <Frame title="Run until" action="Run" {onsubmit}>
            <p>{ "The cluster runs at full speed until the condition holds. Press Pause to stop early." }</p>
            <label class="field"><span>{ "Until" }</span>
                <select {onchange}>
                    { for choices.iter().enumerate().map(|(index, (description, condition))| html! {
                        <option value={condition.clone()} selected={index == 0}>{ description }</option>
                    }) }
                </select>
            </label>
            <label class="field"><span>{ "Condition" }</span>
                <input type="text" class="mono" name="condition" required=true autocomplete="off"
                    value={(*condition).clone()} {oninput} />
                <small>{ "You can change the numbers, and join several conditions with commas." }</small>
            </label>
        </Frame>
    }
}

/// Conditions for the cluster's topics and groups.
pub fn choices(screen: &Screen) -> Vec<(String, String)> {
    let now = screen.clock.now_micros / 1_000_000;
    let mut choices = vec![(format!("the clock has reached {} s", now + 30), format!("time() >= {}", now + 30))];
    for topic in screen.topics.iter().filter(|topic| !topic.internal) {
        let name = &topic.name;
        let end = topic.partitions.iter().map(|partition| partition.high_watermark).sum::<i64>();
        choices.push((format!("{name} has 1,000 more records"), format!("end({name}) >= {}", end + 1_000)));
        let replicas = topic.partitions.first().map_or(0, |first| first.replicas.len());
        if replicas > 1 {
            choices.push((format!("a replica of {name} is out of sync"), format!("insync({name}) < {replicas}")));
            choices.push((format!("all replicas of {name} are in sync"), format!("insync({name}) == {replicas}")));
        }
        choices.push((format!("all partitions of {name} have a running leader"), format!("offline({name}) == 0")));
        choices.push((format!("a record of {name} is lost"), format!("lost({name}) >= 1")));
        choices.push((format!("a record of {name} is duplicated"), format!("duplicated({name}) >= 1")));
    }
    for id in screen.groups.iter().map(|group| &group.id) {
        choices.push((format!("{id} has read all records"), format!("lag({id}) == 0")));
        choices.push((format!("{id} has a lag of 100"), format!("lag({id}) >= 100")));
    }
    choices
}
