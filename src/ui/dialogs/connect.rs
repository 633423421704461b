//! The dialogs of Kafka Connect and of the model database.

use std::rc::Rc;

use shore_app::json::parse_json_config;
use shore_page_model::protocol::Command;
use shore_page_model::state::Dialog;
use shore_page_model::state::connector_form::{self, TEMPLATES};
use shore_sim::{Action, ConnectAction};
use shore_view::message::{ConnectorNode, TableColumn, TableRows};
use web_sys::{HtmlSelectElement, HtmlTextAreaElement};
use yew::prelude::*;

use super::frame::{Confirm, Form, Frame, Input, OnSubmit};
use super::use_preset;
use crate::ui::context::use_ui;

const SAMPLE_TABLE: &str = "CREATE TABLE customers (id serial PRIMARY KEY, name text NOT NULL, country text);
INSERT INTO customers (name, country) VALUES ('alice', 'DE'), ('bob', 'FR');";

#[derive(PartialEq, Properties)]
pub struct NewConnectorProps {
    pub topics: Vec<Rc<str>>,
    pub tables: Vec<String>,
    pub taken_names: Vec<String>,
}

#[component]
pub fn NewConnector(props: &NewConnectorProps) -> Html {
    let preset = use_preset(|action| match action {
        Action::Connect(ConnectAction::Put { name, config }) => Some((name.clone(), config.clone())),
        _ => None,
    });
    let chosen = use_state(|| 0);
    let (name, config) = (*preset).clone().unwrap_or_else(|| {
        let (base, _, pairs) = TEMPLATES[*chosen];
        let mut names = [base.to_owned()].into_iter().chain((2..).map(|number| format!("{base}-{number}")));
        let name = names.find(|name| !props.taken_names.contains(name)).unwrap_or_default();
        let topic = props.topics.last().map_or("orders", |topic| topic);
        (name, connector_form::fill_template(pairs, topic, props.tables.first().map_or("customers", |table| table)))
    });
    let is_edited = use_state_eq(|| false);
    let is_table_template = preset.is_none() && !*is_edited && TEMPLATES[*chosen].2.contains("TABLE");
    let needs_sample_table = is_table_template && props.tables.is_empty();
    let preparation = needs_sample_table
        .then(|| Command::from(Action::Connect(ConnectAction::Sql { text: SAMPLE_TABLE.to_owned() })));
    let pasted_name = use_state_eq(|| None::<String>);
    let name = (*pasted_name).clone().unwrap_or(name);
    let oninput = {
        let pasted_name = pasted_name.setter();
        let is_edited = is_edited.setter();
        move |event: InputEvent| {
            let config = event.target_dyn_into::<HtmlTextAreaElement>().map(|field| parse_json_config(&field.value()));
            if let Some(Ok(mut config)) = config {
                is_edited.set(true);
                pasted_name.set(config.remove("name"));
            }
        }
    };
    let onchange = {
        let chosen = chosen.setter();
        move |event: Event| {
            pasted_name.set(None);
            is_edited.set(false);
            chosen.set(event.target_unchecked_into::<HtmlSelectElement>().selected_index().max(0) as usize)
        }
    };
    let options = TEMPLATES.iter().enumerate().map(|(index, (_, label, _))| {
        html! { <option selected={index == *chosen}>{ *label }</option> }
    });
    // A new key replaces the fields, and with them their contents. The tables can arrive after the dialog has opened.
    let key = format!("{} {}", *chosen, props.tables.is_empty());
    html! {
        <Frame title="Add a connector" action="Add" wide=true onsubmit={on_put(None)} {preparation}>
            if preset.is_none() {
                <label class="field"><span>{ "Kind" }</span><select {onchange}>{ for options }</select></label>
            }
            <div {key} class="contents" {oninput}>
                <Input label="Name" key={name.clone()} name="name" value={name.clone()} />
                { config_field(connector_form::format(&config)) }
            </div>
            <p class="small muted">
                { "The database and the object store are small models in this page, and any address leads to them. \
                   A connector with the same name is replaced." }
                if needs_sample_table { { " The database is empty, so it gets a sample table." } }
            </p>
        </Frame>
    }
}

#[derive(PartialEq, Properties)]
pub struct EditConnectorProps {
    pub connector: Rc<ConnectorNode>,
}

#[component]
pub fn EditConnector(props: &EditConnectorProps) -> Html {
    let ui = use_ui();
    let ConnectorNode { name, trace, warning, config, .. } = &*props.connector;
    let delete = ui.on_open(Dialog::DeleteConnector(name.clone()));
    html! {
        <Frame title={format!("Connector {name}")} action="Change" wide=true onsubmit={on_put(Some(name.clone()))}>
            if let Some(trace) = trace { <pre class="text-error">{ trace }</pre> }
            { config_field(connector_form::format(config)) }
            if let Some(warning) = warning { <p class="small">{ warning }</p> }
            <p><button type="button" class="button slim" onclick={delete}>{ "Delete the connector" }</button></p>
        </Frame>
    }
}

pub fn confirm_deletion(name: &str) -> Html {
    let text = "Its topics and offsets stay. A new connector with this name continues where this one has stopped.";
    let command = Command::from(Action::Connect(ConnectAction::Delete { name: name.to_owned() }));
    html! { <Confirm title={format!("Delete connector {name}?")} {text} action="Delete" {command} /> }
}

fn on_put(name: Option<String>) -> OnSubmit {
    OnSubmit::from(move |form: Form| {
        let name = name.clone().unwrap_or_else(|| form.trimmed("name"));
        let config = connector_form::parse(&form.text("config")).ok()?;
        Some(Action::Connect(ConnectAction::Put { name, config }).into())
    })
}

fn config_field(text: String) -> Html {
    let rows = (text.lines().count() + 1).min(14).to_string();
    let oninput = |event: InputEvent| {
        let field: HtmlTextAreaElement = event.target_unchecked_into();
        field.set_custom_validity(&connector_form::parse(&field.value()).err().map(String::from).unwrap_or_default());
    };
    html! {
        <label class="field connector-config"><span>{ "Config" }</span>
            <textarea name="config" {rows} spellcheck="false" autocapitalize="off" defaultvalue={text} {oninput} />
        </label>
    }
}

#[derive(PartialEq, Properties)]
pub struct SqlProps {
    pub has_tables: bool,
}

#[component]
pub fn RunSql(props: &SqlProps) -> Html {
    let preset = use_preset(|action| match action {
        Action::Connect(ConnectAction::Sql { text }) => Some(text.clone()),
        _ => None,
    });
    let text = preset.as_deref().unwrap_or(if props.has_tables { "" } else { SAMPLE_TABLE }).to_owned();
    let onsubmit =
        OnSubmit::from(|form: Form| Some(Action::Connect(ConnectAction::Sql { text: form.optional("sql")? }).into()));
    html! {
        <Frame title="Run SQL" action="Run" wide=true {onsubmit}>
            <label class="field"><span>{ "Statements" }</span>
                <textarea name="sql" rows="7" required=true spellcheck="false" autocapitalize="off"
                    defaultvalue={text} />
            </label>
            <p class="small muted">
                { "The database is a small model of PostgreSQL. For SELECT, use psql in the terminal." }
            </p>
        </Frame>
    }
}

pub fn insert_row(table: &Rc<TableRows>) -> Html {
    let field = |(index, column): (usize, &TableColumn)| {
        let placeholder = (!column.needs_value).then_some("default");
        html! {
            <label class="field"><span>{ format!("{} ({})", column.name, column.kind) }</span>
                <input type="text" name={index.to_string()} required={column.needs_value} {placeholder}
                    autofocus={column.needs_value} autocomplete="off" autocapitalize="off" />
            </label>
        }
    };
    let onsubmit = OnSubmit::from({
        let table = table.clone();
        move |form: Form| {
            let text = table.insert((0..table.columns.len()).map(|index| form.optional(&index.to_string())));
            Some(Action::Connect(ConnectAction::Sql { text }).into())
        }
    });
    html! {
        <Frame title={format!("Insert a row into {}", table.name)} action="Insert" {onsubmit}>
            { for table.columns.iter().enumerate().map(field) }
        </Frame>
    }
}
