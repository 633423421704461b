//! The cards of connectors, tables, files and buckets, and the list of workers.

use std::rc::Rc;

use shore_app::external::database::{quote_name, quote_table, quote_text};
use shore_page_model::state::{Dialog, Msg, TerminalMsg, command_line};
use shore_sim::{Action, ClientAction, ConnectAction};
use shore_view::message::{ConnectWorker, ConnectorNode, SystemContent, SystemNode, TableRows};
use shore_view::text;
use web_sys::HtmlInputElement;
use yew::prelude::*;

use super::tasks::health_dot;
use crate::ui::context::{Ui, use_ui};
use crate::ui::elements::slim_button;
use crate::ui::icons::{self, icon};

const MAX_CELL_CHARACTERS: usize = 12;

pub fn workers(ui: &Ui, workers: &[ConnectWorker]) -> Html {
    let worker = |ConnectWorker { name, health, status }: &ConnectWorker| {
        let act = |action| ui.on_command(Action::Client(name.to_string(), action));
        html! {
            <div class="instance group" role="group" aria-label={name.clone()} data-anchor={format!("client:{name}")}>
                { health_dot(*health) }
                <p><b>{ name.clone() }</b>{ " " }<small>{ status }</small></p>
                { slim_button("Remove", act(ClientAction::Stop)) }
                { slim_button("Kill", act(ClientAction::Vanish)) }
            </div>
        }
    };
    let open_sql = ui.on_open(Dialog::Sql);
    html! {
        <div class="workers row" role="group" aria-label="Kafka Connect">
            <small>{ if workers.is_empty() { "Kafka Connect has no worker" } else { "Kafka Connect" } }</small>
            { for workers.iter().map(worker) }
            { slim_button("Add worker", ui.on_command(Action::add(shore_connect::Settings::default()))) }
            <button class="button slim" data-anchor="control:sql" onclick={open_sql}>{ "Run SQL" }</button>
        </div>
    }
}

pub fn connector(ui: &Ui, id: &Rc<str>, connector: &Rc<ConnectorNode>, attached: Option<&SystemNode>) -> Html {
    let name = connector.name.clone();
    let (label, action) = match (connector.is_paused, &connector.trace) {
        (true, _) => ("Resume", ConnectAction::Resume { name }),
        (_, Some(_)) => ("Restart", ConnectAction::Restart { name }),
        (_, None) => ("Pause", ConnectAction::Pause { name }),
    };
    let open = ui.on_open(Dialog::Connector(Some(connector.clone())));
    let act = ui.on_command(Action::Connect(action));
    html! {
        <div class={classes!("connector-group", (!connector.is_source).then_some("of-sink"))}>
            { attached.map(|it| system(ui, it)) }
            <div class="card flow-node connector" data-anchor={id.clone()}>
                <header>
                    { health_dot(connector.health) }
                    <button class="button plain slim" title="Show its config" onclick={open}>
                        { &connector.name }
                    </button>
                    <small>{ if connector.is_source { "Source" } else { "Sink" } }</small>
                </header>
                if let Some(problem) = &connector.problem {
                    <p class="failure clamped" title={problem.clone()}>{ problem }</p>
                }
                if let Some(warning) = &connector.warning {
                    <p class="text-warn" title={warning.clone()}>{ "Some configs have no effect" }</p>
                }
                <footer class="apart">
                    <span>{ &connector.summary }</span>
                    <button class="button slim" aria-label={format!("{label} {}", connector.name)} onclick={act}>
                        { label }
                    </button>
                </footer>
            </div>
        </div>
    }
}

pub fn system(ui: &Ui, system: &SystemNode) -> Html {
    let (kind, item, is_empty, body) = match &system.content {
        SystemContent::Table(rows) => ("Model table", "more row", rows.rows.is_empty(), table(ui, rows)),
        SystemContent::Bucket(keys) => {
            ("Model bucket", "older object", keys.is_empty(), objects(ui, &system.name, keys))
        }
        SystemContent::File { lines, .. } => {
            let items = lines.iter().map(|line| html! { <li title={line.clone()}>{ line }</li> });
            ("File", "earlier line", lines.is_empty(), html! { <ul>{ for items }</ul> })
        }
    };
    let has_form = matches!(system.content, SystemContent::File { is_input: true, .. });
    html! {
        <div class="flow-node external" role="group" aria-label={system.name.clone()} data-anchor={system.id.clone()}>
            <header><b title={system.name.clone()}>{ &system.name }</b><small>{ kind }</small></header>
            { body }
            if is_empty { <p>{ "Empty" }</p> }
            if system.omitted > 0 { <p>{ format!("and {}", text::count(system.omitted, item)) }</p> }
            if has_form { <AppendForm file={system.name.clone()} /> }
        </div>
    }
}

fn table(ui: &Ui, table: &Rc<TableRows>) -> Html {
    let row = |row: &Vec<Option<String>>| {
        let Some(condition) = table.condition(row) else {
            return html! { <tr>{ for row.iter().map(|value| html! { <td>{ value.clone() }</td> }) }<td></td></tr> };
        };
        let cells = table.columns.iter().zip(row).map(|(column, value)| {
            html! {
                <Cell table={table.name.clone()} column={column.name.clone()} condition={condition.clone()}
                    value={value.clone().unwrap_or_default()} />
            }
        });
        let onclick = ui.on_command(sql(format!("DELETE FROM {} WHERE {condition}", quote_table(&table.name))));
        let label = format!("Delete the row of {} with {condition}", table.name);
        html! {
            <tr key={condition.clone()}>
                { for cells }
                <td><button title={label.clone()} aria-label={label} {onclick}>{ icon(icons::CLOSE) }</button></td>
            </tr>
        }
    };
    let insert = ui.on_open(Dialog::InsertRow(table.clone()));
    html! {
        <div class="rows">
            <table>
                <thead><tr>
                    { for table.columns.iter().map(|column| html! { <th>{ &column.name }</th> }) }
                    <td><button onclick={insert}>{ "Insert" }</button></td>
                </tr></thead>
                <tbody>{ for table.rows.iter().map(row) }</tbody>
            </table>
        </div>
    }
}

#[derive(PartialEq, Properties)]
struct CellProps {
    table: String,
    column: String,
    condition: String,
    value: String,
}

/// Keeps what the visitor types while the graph is redrawn. An empty cell is null.
#[component]
fn Cell(props: &CellProps) -> Html {
    let ui = use_ui();
    let draft = use_state(|| None);
    let oninput = {
        let draft = draft.setter();
        move |event: InputEvent| draft.set(Some(event.target_unchecked_into::<HtmlInputElement>().value()))
    };
    let value = (*draft).clone().unwrap_or_else(|| props.value.clone());
    let start = format!("UPDATE {} SET {}", quote_table(&props.table), quote_name(&props.column));
    let condition = props.condition.clone();
    let onchange = move |event: Event| {
        let text = event.target_unchecked_into::<HtmlInputElement>().value();
        let value = if text.is_empty() { "NULL".to_owned() } else { quote_text(&text) };
        ui.command(sql(format!("{start} = {value} WHERE {condition}")));
        draft.set(None);
    };
    let style = format!("--characters: {}", props.value.chars().count().min(MAX_CELL_CHARACTERS));
    let label = format!("{} where {}", props.column, props.condition);
    html! {
        <td>
            <input aria-label={label} title={props.value.clone()} {value} {style} autocomplete="off"
                {oninput} {onchange} />
        </td>
    }
}

fn objects(ui: &Ui, bucket: &str, keys: &[String]) -> Html {
    let mut items = Vec::new();
    let mut previous = None;
    for key in keys {
        let (directory, name) = key.rsplit_once('/').unwrap_or(("", key));
        if previous.replace(directory) != Some(directory) {
            items.push(html! { <li class="muted" title={directory.to_owned()}>{ directory }{ "/" }</li> });
        }
        let onclick = ui.on_send(Msg::Terminal(TerminalMsg::Type(command_line::print_object(bucket, key).into())));
        let title = format!("Print {name} in the terminal");
        items.push(html! { <li><button {title} {onclick}><bdi>{ name }</bdi></button></li> });
    }
    html! { <ul>{ for items }</ul> }
}

#[derive(PartialEq, Properties)]
struct AppendProps {
    file: String,
}

#[component]
fn AppendForm(props: &AppendProps) -> Html {
    let ui = use_ui();
    let field = use_node_ref();
    let onsubmit = {
        let field = field.clone();
        let file = props.file.clone();
        move |event: SubmitEvent| {
            event.prevent_default();
            let Some(input) = field.cast::<HtmlInputElement>() else { return };
            ui.command(Action::Connect(ConnectAction::AppendLine { file: file.clone(), line: input.value() }));
            input.set_value("");
        }
    };
    html! {
        <form {onsubmit}>
            <input type="text" ref={field} aria-label="New line" placeholder="line" autocomplete="off" />
            <button class="button slim">{ "Append" }</button>
        </form>
    }
}

fn sql(text: String) -> Action {
    Action::Connect(ConnectAction::Sql { text })
}
