//! The instances of an application, and their tasks.

use std::rc::Rc;

use shore_page_model::protocol::Command;
use shore_page_model::state::Dialog;
use shore_sim::{Action, ClientAction};
use shore_view::message::{Application, Duty, Health, StreamsCommand, StreamsInstance, StreamsTask};
use shore_view::text::format_number;
use yew::prelude::*;

use crate::ui::context::Ui;
use crate::ui::elements::slim_button;

pub fn table(ui: &Ui, application: &Application) -> Html {
    let head = |task: &StreamsTask| {
        let stores = if task.stores.is_empty() { "no store".to_owned() } else { task.stores.join(", ") };
        html! { <th><code>{ &task.id }</code><small title={stores.clone()}>{ stores }</small></th> }
    };
    let row = |it: &StreamsInstance| {
        html! {
            <tr key={&*it.name} class={classes!((it.health == Health::Down).then_some("is-down"))}>
                <th><div data-anchor={format!("client:{}", it.name)}>{ instance(ui, application, it) }</div></th>
                { for it.duties.iter().map(|it| html! { <td>{ it.map(duty) }</td> }) }
            </tr>
        }
    };
    let lag = |task: &StreamsTask| html! { <td>{ task.lag.map_or("unknown".to_owned(), format_number) }</td> };
    html! {
        <div class="task-table">
            <table aria-label="Instances and tasks">
                <thead><tr><th>{ "Task" }</th>{ for application.tasks.iter().map(head) }</tr></thead>
                <tbody>{ for application.instances.iter().map(row) }</tbody>
                <tfoot><tr><th>{ "Input lag" }</th>{ for application.tasks.iter().map(lag) }</tr></tfoot>
            </table>
            <div class="group">{ application_buttons(ui, &application.id, true) }</div>
        </div>
    }
}

pub fn application_buttons(ui: &Ui, id: &Rc<str>, has_started: bool) -> Html {
    let add = Command::Streams(id.clone(), StreamsCommand::Start("".into()));
    html! {
        <>
            if has_started { { slim_button("Add instance", ui.on_command(add)) } }
            { slim_button("Configs", ui.on_open(Dialog::StreamsConfigs { application: id.clone() })) }
        </>
    }
}

pub fn instance(ui: &Ui, application: &Application, instance: &StreamsInstance) -> Html {
    let name = &instance.name;
    let act = |action| ui.on_command(Action::Client(name.to_string(), action));
    let start = ui.on_command(Command::Streams(application.id.clone(), StreamsCommand::Start(name.clone())));
    let buttons = match instance.health {
        Health::Down => vec![("Start", start)],
        Health::Failed => vec![("Remove", act(ClientAction::Stop)), ("Start", start)],
        Health::Idle | Health::Running | Health::Busy => {
            vec![("Remove", act(ClientAction::Stop)), ("Kill", act(ClientAction::Vanish))]
        }
    };
    html! {
        <div class="instance group" role="group" aria-label={name.clone()}>
            { health_dot(instance.health) }
            <p><b>{ name.clone() }</b>{ " " }<small>{ &instance.status }</small></p>
            { for buttons.into_iter().map(|(label, onclick)| slim_button(label, onclick)) }
        </div>
    }
}

pub fn health_dot(health: Health) -> Html {
    let class = match health {
        Health::Down => "off",
        Health::Running => "on",
        Health::Idle | Health::Busy => "busy",
        Health::Failed => "dot-error",
    };
    html! { <i class={classes!("dot", class)}></i> }
}

fn duty(duty: Duty) -> Html {
    let note = |text: &'static str| html! { <small>{ text }</small> };
    let progress = |done: i64, total: i64| {
        html! {
            <>
                <small>{ format!("{} of {} records", format_number(done), format_number(total)) }</small>
                <div class="meter"><i style={format!("width: {}%", 100 * done / total.max(1))}></i></div>
            </>
        }
    };
    let (class, title, details) = match duty {
        Duty::Active { was_standby } => ("", "active", note(if was_standby { "was the standby" } else { "" })),
        Duty::Restoring { done, total } => ("is-restoring", "restoring", progress(done, total)),
        Duty::CatchingUp { done, total } => ("is-standby", "standby, catching up", progress(done, total)),
        Duty::Standby => ("is-standby", "standby", note("up to date")),
        Duty::Suspended => ("is-inactive", "suspended", note("during the rebalance")),
        Duty::WasActive => ("is-inactive", "was active here", note("")),
    };
    html! { <div class={classes!("task-duty", class)}><b>{ title }</b>{ details }</div> }
}
