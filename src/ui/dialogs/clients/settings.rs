//! The fields of a client's settings, drawn and read from [`SETTINGS`].

use shore_sim::settings::{Kind, SETTINGS, Setting, Unit};
use shore_sim::{ClientSpec, ConsumerSpec, GroupProtocol};
use yew::prelude::*;

use super::select;
use crate::ui::dialogs::frame::{Form, Input};

/// The field of the setting with this name.
pub(super) fn setting_field(client: &ClientSpec, name: &str) -> Html {
    Setting::find(name).map(|setting| field(client, setting)).unwrap_or_default()
}

/// The fields of all settings of the client, except those that the dialog places itself. So a new setting appears here.
pub(super) fn remaining_fields(client: &ClientSpec, placed: &[&str]) -> Html {
    let remaining = SETTINGS.iter().filter(|it| it.value(client).is_some() && !placed.contains(&it.name));
    html! { <div class="pair settings">{ for remaining.map(|setting| field(client, setting)) }</div> }
}

/// Applies each setting for which the form has a field. `None` while one is invalid, which that field reports.
pub(super) fn read_settings(form: &Form, mut client: ClientSpec) -> Option<ClientSpec> {
    for setting in SETTINGS.iter().filter(|setting| form.has(setting.field)) {
        let text = form.text(setting.field);
        // The field shows a rounded time, which would change the pace.
        let is_rounded = setting.kind == Kind::TimePerRecord && text == shown_value(&client, setting);
        if setting.applies_to(&client) && !is_rounded {
            client = setting.set(&client, &text).ok()?;
        }
    }
    Some(client)
}

fn field(client: &ClientSpec, setting: &'static Setting) -> Html {
    let name = setting.field;
    let placeholder = setting.placeholder;
    let value = shown_value(client, setting);
    let mut label = setting.label.to_owned();
    let control = match setting.kind {
        Kind::Number { unit, min, max } => {
            label.extend(unit.map(|unit| if unit == Unit::Bytes { " (bytes)" } else { " (ms)" }));
            let kind = if unit.is_some() { "text" } else { "number" };
            html! { <Input {kind} {unit} {name} min={min.to_string()} max={max.to_string()} {placeholder} {value} /> }
        }
        Kind::TimePerRecord => {
            label += " (ms)";
            html! { <Input unit={Unit::Millis} {name} min="0" max="1000000" step="any" {placeholder} {value} /> }
        }
        Kind::PerSecond => html! { <Input kind="number" {name} min="0" max="10000" step="0.001" {value} /> },
        Kind::Id | Kind::Assignors => html! { <Input {name} {placeholder} {value} /> },
        Kind::Flag => select(name, &[("true", "on"), ("false", "off")], &value),
        Kind::Zone => {
            let racks = [("false", "none: fetches from leaders"), ("true", "its zone: can fetch from followers")];
            select(name, &racks, &(!value.is_empty()).to_string())
        }
        Kind::Choice(choices) => {
            let unset = placeholder.map(|meaning| ("", meaning));
            let choices: Vec<_> = unset.into_iter().chain(choices.iter().map(|choice| (*choice, *choice))).collect();
            select(name, &choices, &value)
        }
    };
    html! {
        <label class="field" data-protocols={protocols(client, setting)}><span>{ label }</span>
            { control }
            if let Some(hint) = setting.hint { <small>{ hint }</small> }
        </label>
    }
}

/// A default that has a placeholder is shown as an empty field.
fn shown_value(client: &ClientSpec, setting: &Setting) -> String {
    let is_empty = setting.placeholder.is_some() && setting.is_default(client);
    setting.value(client).filter(|_| !is_empty).unwrap_or_default()
}

/// The protocols with which a consumer has this setting. The style sheet hides its field with the others.
fn protocols(client: &ClientSpec, setting: &Setting) -> Option<String> {
    let ClientSpec::Consumer(spec) = client else { return None };
    let all = [GroupProtocol::Classic, GroupProtocol::Consumer, GroupProtocol::Share];
    let has_setting =
        |protocol: &GroupProtocol| ConsumerSpec { protocol: *protocol, ..spec.clone() }.has_field(setting.field);
    Some(all.into_iter().filter(has_setting).map(|protocol| protocol.to_string()).collect::<Vec<_>>().join(" "))
}
