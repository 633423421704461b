//! The dialog that runs the cluster until a condition holds.

use shore_view::message::Command;
use shore_view::model::Screen;
use yew::prelude::*;

use super::frame::{Form, Frame, Input, OnSubmit};

#[derive(PartialEq, Properties)]
pub struct UntilProps {
    /// Conditions to choose from.
    pub examples: Vec<String>,
}

#[component]
pub fn RunUntil(props: &UntilProps) -> Html {
    let onsubmit = OnSubmit::from(|form: Form| Some(Command::RunUntil(form.trimmed("condition").into())));
    let first = props.examples.first().cloned().unwrap_or_default();
    html! {
        <Frame title="Run until" action="Run" {onsubmit}>
            <p>{ "The cluster runs at full speed until the condition holds. Press Pause to stop early." }</p>
            <label><span>{ "Condition" }</span><Input name="condition" value={first} list="conditions" /></label>
            <datalist id="conditions">
                { for props.examples.iter().map(|example| html! { <option value={example.clone()}></option> }) }
            </datalist>
            <p class="small muted">{ "Conditions use the syntax of lesson goals, such as " }<code>{ "end" }</code>{ ", " }<code>{ "lag" }</code>
                { ", " }<code>{ "members" }</code>{ ", " }<code>{ "insync" }</code>{ " or " }<code>{ "controller" }</code>{ "." }</p>
        </Frame>
    }
}

/// Example conditions for the cluster's topics and groups.
pub fn examples(screen: &Screen) -> Vec<String> {
    let topics = screen.topics.iter().filter(|topic| !topic.internal);
    let topic_conditions = |name: &str, brokers: usize| {
        let end = format!("end({name}-0) >= 1000");
        std::iter::once(end).chain((brokers > 1).then(|| format!("insync({name}) < {brokers}")))
    };
    let replicas = |topic: &shore_view::model::Topic| topic.partitions.first().map_or(0, |first| first.replicas.len());
    let topics = topics.flat_map(|topic| topic_conditions(&topic.name, replicas(topic)));
    let groups = screen.groups.iter().map(|group| format!("lag({}) >= 10", group.id));
    topics.chain(groups).collect()
}
