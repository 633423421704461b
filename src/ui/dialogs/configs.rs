//! Form rows that override configs.

use std::rc::Rc;

use shore_sim::settings::config_value;
use shore_view::message::Config;
use web_sys::{HtmlInputElement, HtmlSelectElement};
use yew::prelude::*;

use super::LoadedConfigs;
use crate::ui::elements::{name_option, suggestion};

/// A config override. The number identifies the row when its name changes.
#[derive(Clone, Debug, PartialEq)]
pub struct Row {
    pub number: u32,
    pub name: Rc<str>,
    pub value: Rc<str>,
}

impl Row {
    /// The name, and the value as Kafka expects it. The broker refuses a value that cannot be converted.
    pub fn entry(&self) -> (String, String) {
        (self.name.to_string(), config_value(&self.name, &self.value).unwrap_or_else(|_| self.value.to_string()))
    }
}

/// Numbers the rows from `first` on.
pub fn rows(first: u32, configs: &[(&str, &str)]) -> Vec<Row> {
    let row = |(number, &(name, value)): (u32, &(&str, &str))| Row { number, name: name.into(), value: value.into() };
    (first..).zip(configs).map(row).collect()
}

/// An unused row number.
pub fn next_number(rows: &[Row]) -> u32 {
    rows.iter().map(|row| row.number + 1).max().unwrap_or(0)
}

#[derive(PartialEq, Properties)]
pub struct ConfigRowsProps {
    pub configs: LoadedConfigs,
    pub rows: Vec<Row>,
    pub onchange: Callback<Vec<Row>>,
}

impl ConfigRowsProps {
    fn is_overridden(&self, name: &str) -> bool {
        self.rows.iter().any(|row| &*row.name == name)
    }

    /// A callback that edits a copy of the rows, and passes the copy to `onchange`.
    fn on_edit<E>(&self, edit: impl Fn(&mut Vec<Row>, E) + 'static) -> Callback<E> {
        let rows = self.rows.clone();
        self.onchange.reform(move |event| {
            let mut rows = rows.clone();
            edit(&mut rows, event);
            rows
        })
    }
}

#[component]
pub fn ConfigRows(props: &ConfigRowsProps) -> Html {
    let Some(configs) = &props.configs else { return html! { <p class="small muted">{ "Loading" }</p> } };
    let unused = configs.iter().find(|config| !props.is_overridden(&config.name)).cloned();
    let add = props.on_edit(move |rows, _| {
        if let Some(unused) = &unused {
            rows.push(Row { number: next_number(rows), name: unused.name.clone(), value: unused.value.clone() });
        }
    });
    html! {
        <fieldset class="configs stack">
            <legend>{ "Configs" }</legend>
            <>{ for (0..props.rows.len()).map(|index| config_row(props, configs, index)) }</>
            <button type="button" class="button slim" onclick={add}>{ "Add a config" }</button>
        </fieldset>
    }
}

fn config_row(props: &ConfigRowsProps, configs: &Rc<Vec<Config>>, index: usize) -> Html {
    let row = &props.rows[index];
    let rename = {
        let configs = configs.clone();
        props.on_edit(move |rows, event: Event| {
            let name: Rc<str> = event.target_unchecked_into::<HtmlSelectElement>().value().into();
            let default = configs.iter().find(|config| config.name == name).map(|config| config.value.clone());
            rows[index].name = name;
            rows[index].value = default.unwrap_or_default();
        })
    };
    let set_value = props.on_edit(move |rows, event: InputEvent| {
        rows[index].value = event.target_unchecked_into::<HtmlInputElement>().value().into();
    });
    let remove = props.on_edit(move |rows, _| {
        rows.remove(index);
    });
    let available = configs.iter().filter(|config| config.name == row.name || !props.is_overridden(&config.name));
    let definition = configs.iter().find(|config| config.name == row.name);
    let choices = definition.iter().flat_map(|config| &config.choices);
    let choices_id = format!("choices-{}", row.number);
    html! {
        <div key={row.number} class="config">
            <select aria-label="Config" onchange={rename}>
                { for available.map(|config| name_option(&config.name, config.name == row.name)) }
            </select>
            <input type="text" aria-label={row.name.to_string()} value={row.value.to_string()} oninput={set_value}
                list={choices_id.clone()} autocomplete="off" spellcheck="false" />
            <datalist id={choices_id}>{ for choices.map(suggestion) }</datalist>
            <button type="button" class="button plain icon" aria-label={format!("Remove {}", row.name)}
                title="Use the default" onclick={remove}>
                { "×" }
            </button>
            if let Err(error) = config_value(&row.name, &row.value) {
                <small class="failing">{ error.to_string() }</small>
            } else if let Some(definition) = definition {
                <small>{ definition.documentation.clone() }</small>
            }
        </div>
    }
}
