//! Dialogs that add a producer, a consumer or a processor, or restart one with other settings.

mod consumer;
mod producer;
mod settings;

use std::rc::Rc;

use shore_base::Duration;
use shore_page_model::state::App;
use shore_sim::{Action, ClientSpec, ConsumerSpec, ProducerSpec};
use yew::prelude::*;

use self::consumer::{ASSIGNORS, ProtocolField, common_consumer_fields, other_consumer_fields, read_consumer};
pub use self::consumer::{AddConsumer, ExistingGroup, GroupSettings};
pub use self::producer::{AddProcessor, AddProducer};
use self::producer::{LoadFields, common_producer_fields, other_producer_fields, read_producer};
pub use self::settings::setting_rows;
use super::frame::{Form, Frame, OnSubmit, expert_settings};
use super::use_preset;

#[derive(PartialEq, Properties)]
pub struct SettingsProps {
    pub client: Rc<ClientSpec>,
    pub locked: &'static [&'static str],
    pub now: Duration,
}

/// Changes the settings of a client, which restarts it.
#[component]
pub fn ClientSettings(props: &SettingsProps) -> Html {
    let onsubmit = {
        let client = props.client.clone();
        OnSubmit::from(move |form: Form| {
            let changed = match &*client {
                ClientSpec::Producer(old) => read_producer(&form, old)?.into(),
                ClientSpec::Consumer(old) => read_consumer(&form, old)?.into(),
                _ => return None,
            };
            Some(Action::Restart(changed).into())
        })
    };
    let is_needed =
        |action: &Action| matches!(action, Action::Restart(new) if changes_expert_setting(&props.client, new));
    let is_unfolded = use_preset(|action| is_needed(action).then_some(())).is_some();
    let fields = match &*props.client {
        ClientSpec::Producer(spec) => html! {
            <>
                { common_producer_fields(spec) }
                <LoadFields spec={spec.clone()} now={props.now} />
                { expert_settings(is_unfolded, other_producer_fields(spec)) }
            </>
        },
        ClientSpec::Consumer(spec) => html! {
            <>
                <ProtocolField protocol={spec.protocol} keeps_group=true />
                { common_consumer_fields(spec) }
                { expert_settings(is_unfolded, other_consumer_fields(spec, &ASSIGNORS)) }
            </>
        },
        _ => Html::default(),
    };
    html! {
        <Frame title={format!("Settings of {}", props.client.name())} action="Restart" {onsubmit} locked={props.locked}>
            { fields }
            <p class="small muted">
                { "A client reads its settings when it starts, so it restarts with the new ones." }
            </p>
        </Frame>
    }
}

/// Whether a task of the lesson needs a field that is usually folded away.
fn changes_expert_setting(old: &ClientSpec, new: &ClientSpec) -> bool {
    match (old, new) {
        _ if old.name() != new.name() => false,
        (ClientSpec::Producer(old), ClientSpec::Producer(new)) => {
            ProducerSpec { rate: new.rate, acks: new.acks, idempotence: new.idempotence, ..old.clone() } != *new
        }
        (ClientSpec::Consumer(old), ClientSpec::Consumer(new)) => {
            let ConsumerSpec { protocol, pace, commit, commit_every, auto_commit, .. } = *new;
            ConsumerSpec { protocol, pace, commit, commit_every, auto_commit, ..old.clone() } != *new
        }
        _ => false,
    }
}

/// The settings of a client that are a part of a challenge's or an incident's problem.
pub fn locked_fields(client: &ClientSpec, app: &App) -> &'static [&'static str] {
    let is_set_up = app.challenge.as_ref().is_some_and(|challenge| challenge.text.program.is_none());
    match client {
        ClientSpec::Producer(_) if is_set_up => &["rate", "keys"],
        ClientSpec::Producer(_) if app.incident.is_some() => &["rate"],
        ClientSpec::Consumer(spec) => locked_fields_in_group(&spec.group, app),
        _ => &[],
    }
}

fn locked_fields_in_group(group: &str, app: &App) -> &'static [&'static str] {
    let is_of_group = |preset| matches!(preset, Action::Add(client) if client.group() == Some(group));
    if app.lesson.is_none() && app.presets().any(is_of_group) { &["pace", "fails-on", "fail-percent"] } else { &[] }
}

/// A labelled `<select>`. Each choice is a value and its label.
pub(super) fn select_field(
    name: &'static str,
    label: &'static str,
    choices: &[(&'static str, &'static str)],
    selected: &str,
) -> Html {
    html! { <label class="field"><span>{ label }</span>{ select(name, choices, selected) }</label> }
}

fn select(name: &'static str, choices: &[(&'static str, &'static str)], selected: &str) -> Html {
    // Without a selected option, the browser would show the one that Yew inserts first, which is the last.
    let is_known = choices.iter().any(|(value, _)| *value == selected);
    let selected = choices.first().filter(|_| !is_known).map_or(selected, |(value, _)| *value);
    html! {
        <select {name}>
            { for choices.iter().map(|(value, text)| html! {
                <option key={*value} value={*value} selected={*value == selected}>{ *text }</option>
            }) }
        </select>
    }
}
