//! The configs of a Kafka Streams application.

use std::rc::Rc;

use shore_base::Collect;
use shore_page_model::protocol::Command;
use shore_page_model::state::FlowState;
use shore_sim::settings::Unit;
use shore_streams::{CONFIGS, Values};
use shore_view::message::StreamsCommand;
use yew::prelude::*;

use super::frame::{Form, Frame, Input, OnSubmit, expert_settings};
use crate::ui::editor::topology::saved_configs;
use crate::ui::elements::name_option;

const MAIN_CONFIGS: [&str; 5] = [
    "processing.guarantee",
    "num.standby.replicas",
    "commit.interval.ms",
    "deserialization.exception.handler",
    "processing.exception.handler",
];

pub fn configs(application: &Rc<str>, state: &FlowState) -> Html {
    let known = state.application(application);
    let current = match known {
        Some(known) => known.configs.clone(),
        None if state.is_stored => saved_configs(application),
        None => Default::default(),
    };
    let new_source = state.edited.clone().filter(|_| known.is_none()).map(|(_, source)| source);
    let action = if known.is_some() { "Save and restart" } else { "Save and run" };
    let field = |&(name, default, ref values): &(&'static str, &'static str, Values)| {
        let value = current.get(name).map(String::as_str);
        let control = match values {
            Values::Words([_]) => return Html::default(),
            Values::Words(choices) | Values::Classes(_, choices) => {
                let option = |choice: &&str| name_option(&(*choice).into(), value.unwrap_or(default).ends_with(choice));
                html! { <select {name}>{ for choices.iter().map(option) }</select> }
            }
            Values::From(_) | Values::Topic => {
                let placeholder =
                    if name == "commit.interval.ms" { "30000, or 100 with exactly-once" } else { default };
                let value = value.unwrap_or_default().to_owned();
                html! { <Input {name} unit={Unit::of_config(name)} {value} {placeholder} /> }
            }
        };
        let note = (name == "isolation.level").then_some(", without exactly-once");
        html! { <label class="field"><span>{ name }{ note }</span>{ control }</label> }
    };
    let fields = |is_main| {
        CONFIGS.iter().filter(|(name, ..)| MAIN_CONFIGS.contains(name) == is_main).map(field).collect::<Html>()
    };
    let id = application.clone();
    let onsubmit = OnSubmit::from(move |form: Form| {
        let overrides = CONFIGS.iter().filter_map(|(name, default, values)| {
            let value = form.trimmed(name);
            let is_default = value.is_empty() || (value == *default && !matches!(values, Values::From(_)));
            (!is_default).then(|| ((*name).to_owned(), value))
        });
        let command = match new_source.clone() {
            Some(source) => StreamsCommand::Run(source, overrides.collect_map()),
            None => StreamsCommand::Configure(overrides.collect_map()),
        };
        Some(Command::Streams(id.clone(), command))
    });
    html! {
        <Frame title={format!("Configs of {application}")} {action} {onsubmit}>
            { fields(true) }
            { expert_settings(false, fields(false)) }
            <p class="small muted">{ "The record cache is off, so each update of a store is sent." }</p>
        </Frame>
    }
}
