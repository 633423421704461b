//! Form rows that override configs.

use std::rc::Rc;

use shore_view::message::Config;
use web_sys::{HtmlInputElement, HtmlSelectElement};
use yew::prelude::*;

use super::LoadedConfigs;

/// A config override. The number identifies the row when its name changes.
#[derive(Clone, Debug, PartialEq)]
pub struct Row {
    pub number: u32,
    pub name: Rc<str>,
    pub value: Rc<str>,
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

type Edit = Rc<dyn Fn(&mut Vec<Row>)>;

#[component]
pub fn ConfigRows(props: &ConfigRowsProps) -> Html {
    let Some(configs) = &props.configs else { return html! { <p class="small muted">{ "Loading" }</p> } };
    let change = |edit: Edit| {
        let rows = props.rows.clone();
        let onchange = props.onchange.clone();
        move || {
            let mut rows = rows.clone();
            edit(&mut rows);
            onchange.emit(rows);
        }
    };
    let is_overridden = |name: &str| props.rows.iter().any(|row| &*row.name == name);
    let add = {
        let unused = configs.iter().find(|config| !is_overridden(&config.name)).cloned();
        let add = change(Rc::new(move |rows| {
            let number = next_number(rows);
            if let Some(unused) = &unused {
                rows.push(Row { number, name: unused.name.clone(), value: unused.value.clone() });
            }
        }));
        Callback::from(move |_: MouseEvent| add())
    };
    html! {
        <fieldset class="configs">
            <legend>{ "Configs" }</legend>
            <>{ for props.rows.iter().enumerate().map(|(index, row)| {
                let rename = {
                    let rows = props.rows.clone();
                    let onchange = props.onchange.clone();
                    let configs = configs.clone();
                    Callback::from(move |event: Event| {
                        let name: Rc<str> = event.target_unchecked_into::<HtmlSelectElement>().value().into();
                        let default = configs.iter().find(|config| config.name == name).map(|config| config.value.clone());
                        let mut rows = rows.clone();
                        rows[index].name = name;
                        rows[index].value = default.unwrap_or_default();
                        onchange.emit(rows);
                    })
                };
                let set = {
                    let rows = props.rows.clone();
                    let onchange = props.onchange.clone();
                    Callback::from(move |event: InputEvent| {
                        let mut rows = rows.clone();
                        rows[index].value = event.target_unchecked_into::<HtmlInputElement>().value().into();
                        onchange.emit(rows);
                    })
                };
                let remove = change(Rc::new(move |rows| { rows.remove(index); }));
                let definition = configs.iter().find(|config| config.name == row.name);
                html! {
                    <div key={row.number} class="config">
                        <select aria-label="Config" onchange={rename}>
                            { for configs.iter().filter(|config| config.name == row.name || !is_overridden(&config.name)).map(|config| html! {
                                <option key={&*config.name} value={config.name.to_string()} selected={config.name == row.name}>{ config.name.clone() }</option>
                            }) }
                        </select>
                        <input type="text" aria-label={row.name.to_string()} value={row.value.to_string()} oninput={set}
                            list={format!("choices-{}", row.number)} autocomplete="off" spellcheck="false" />
                        { choices(row.number, definition) }
                        <button type="button" class="button plain icon" aria-label={format!("Remove {}", row.name)} title="Use the default"
                            onclick={Callback::from(move |_: MouseEvent| remove())}>{ "×" }</button>
                        if let Some(definition) = definition {
                            <small>{ definition.documentation.clone() }</small>
                        }
                    </div>
                }
            }) }</>
            <button type="button" class="button slim" onclick={add}>{ "Add a config" }</button>
        </fieldset>
    }
}

fn choices(number: u32, config: Option<&Config>) -> Html {
    html! {
        <datalist id={format!("choices-{number}")}>
            { for config.iter().flat_map(|config| &config.choices).map(|choice| html! { <option key={&**choice} value={choice.to_string()} /> }) }
        </datalist>
    }
}
