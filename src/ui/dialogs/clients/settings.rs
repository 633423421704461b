//! The fields of a client's settings, drawn and read from [`SETTINGS`].

use shore_sim::settings::{Kind, SETTINGS, Setting, Unit};
use shore_sim::{ClientSpec, ConsumerSpec, GroupProtocol};
use shore_view::text;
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

/// The label and the value of each setting that has an effect on the client, for its panel.
pub fn setting_rows(client: &ClientSpec) -> impl Iterator<Item = (&'static str, String)> {
    SETTINGS.iter().filter(|setting| setting.applies_to(client)).filter_map(|setting| {
        let value = shown_value(client, setting);
        let shown = match (setting.kind, value.parse::<u64>()) {
            _ if value.is_empty() => setting.placeholder?.to_owned(),
            (Kind::Number { unit: Some(Unit::Millis), .. }, Ok(millis)) => text::duration(millis * 1_000),
            (Kind::Number { unit: Some(Unit::Bytes), .. }, Ok(bytes)) => text::size(bytes),
            (Kind::TimePerRecord, _) => format!("{value} ms"),
            (Kind::Assignors, _) => value.replace("org.apache.kafka.clients.consumer.", " ").replace("Assignor", ""),
            _ => setting.choice_label(&value).to_owned(),
        };
        Some((setting.label, shown))
    })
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
        Kind::Flag | Kind::Zone | Kind::Choice(_) => {
            let unset = placeholder.map(|meaning| ("", meaning));
            let choices = setting.choices().into_iter().map(|choice| (choice, setting.choice_label(choice)));
            select(name, &unset.into_iter().chain(choices).collect::<Vec<_>>(), &value)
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
    let value = setting.value(client).filter(|_| !is_empty).unwrap_or_default();
    if setting.kind == Kind::Zone { (!value.is_empty()).to_string() } else { value }
}

/// The protocols with which a consumer has this setting. The style sheet hides its field with the others.
fn protocols(client: &ClientSpec, setting: &Setting) -> Option<String> {
    let ClientSpec::Consumer(spec) = client else { return None };
    let all = [GroupProtocol::Classic, GroupProtocol::Consumer, GroupProtocol::Share];
    let has_setting =
        |protocol: &GroupProtocol| ConsumerSpec { protocol: *protocol, ..spec.clone() }.has_field(setting.field);
    Some(all.into_iter().filter(has_setting).map(|protocol| protocol.to_string()).collect::<Vec<_>>().join(" "))
}
