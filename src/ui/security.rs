//! The Security screen: listeners, ACLs, users and quotas, and the ACLs that the clients have needed.

use shore_lesson::SecurityPart;
use shore_page_model::protocol::Command;
use shore_page_model::state::{App, Dialog, RefreshKey};
use shore_sim::{Action, SecurityAction};
use shore_view::examples::SECURED_CLUSTER;
use shore_view::message::{
    AclRow, AclStatus, ClientAccess, Details, NeededAcl, Query, QuotaRow, SecurityPage, UserRow,
};
use shore_view::text;
use yew::prelude::*;

use super::context::{Ui, use_query, use_ui};
use super::dialogs::{CopyButton, on_open_example};
use super::icons::{self, icon};
use super::live::source;
use super::projects;

const REFRESH_MILLIS: u64 = 500;

/// The whole screen, or one part as the figure of a lesson.
pub fn security(app: &App, only: Option<SecurityPart>) -> Html {
    let refresh = app.refresh_key(REFRESH_MILLIS);
    // The list would be the solution of a challenge, and the cause of an incident.
    let lists_needed_acls = app.challenge.is_none() && app.incident.is_none();
    let can_create = projects::can_create(app);
    html! { <Security {refresh} {only} {can_create} {lists_needed_acls} /> }
}

/// The lines of a client's card about its principal and its throttle.
pub fn client_access(access: &ClientAccess) -> Html {
    html! {
        <>
            if let Some(principal) = &access.principal {
                <p class="small muted target">{ "as " }<code>{ principal.clone() }</code></p>
            }
            if access.throttle_millis > 0 {
                <p class="small">{ throttle_tag(access.throttle_millis) }</p>
            }
        </>
    }
}

#[derive(PartialEq, Properties)]
struct Props {
    refresh: RefreshKey,
    only: Option<SecurityPart>,
    can_create: bool,
    lists_needed_acls: bool,
}

#[component]
fn Security(props: &Props) -> Html {
    let ui = use_ui();
    let details = use_query(Query::Security, props.refresh);
    let Some(Details::Security(page)) = details.as_deref() else { return Html::default() };
    let part = |part| match part {
        SecurityPart::Acls => acls(&ui, page),
        SecurityPart::Users => users(&ui, &page.users),
        SecurityPart::Quotas => quotas(&ui, &page.quotas),
        SecurityPart::Listeners => listeners(page),
    };
    if let Some(only) = props.only {
        return html! {
            <div class="security as-figure">
                <h2 class="sr-only">{ "Security" }</h2>
                { part(only) }
            </div>
        };
    }
    let has_sasl = page.listeners.iter().any(|listener| listener.has_sasl);
    let open_example = on_open_example(&ui, SECURED_CLUSTER, props.can_create);
    html! {
        <div class="security">
            <div class="security-settings">
                <header>
                    <h2>{ "Security" }</h2>
                    <p class="muted">{ summary(page) }</p>
                    if !page.has_authorizer && !has_sasl && source().runs_lessons() {
                        <button class="button primary push" onclick={open_example}>{ "Open a secured cluster" }</button>
                    }
                </header>
                if page.has_authorizer {
                    { part(SecurityPart::Acls) }
                }
                if has_sasl {
                    { part(SecurityPart::Users) }
                }
                { part(SecurityPart::Quotas) }
                { part(SecurityPart::Listeners) }
            </div>
            if page.has_authorizer && props.lists_needed_acls {
                { needed_acls(&ui, &page.needed) }
            }
        </div>
    }
}

fn summary(page: &SecurityPage) -> &'static str {
    match page {
        _ if page.listeners.is_empty() => "No broker is running.",
        SecurityPage { has_authorizer: false, .. } => "Without ACLs, every client that can connect may do everything.",
        SecurityPage { allows_without_acls: true, .. } => "A resource without any ACL is open to all clients.",
        _ => "What no ACL allows is denied.",
    }
}

fn acls(ui: &Ui, page: &SecurityPage) -> Html {
    let super_user = |name: &String| {
        html! {
            <tbody><tr>
                <td>{ principal(name) }</td><td class="muted">{ "Super user" }</td>
                <td class="muted" colspan="3">{ "All operations on all resources" }</td><td></td>
            </tr></tbody>
        }
    };
    let row = |(index, acl): (usize, &AclRow)| {
        html! {
            <tr>
                { principal_cell(&acl.principal, index) }
                <td>if acl.is_denied { <b>{ "Deny" }</b> } else { { "Allow" } }</td>
                <td>{ &acl.operations }</td>
                <td>
                    <span class="muted">{ &acl.resource_type }{ " " }</span><code>{ &acl.resource_name }</code>
                    if acl.is_prefixed { { " " }<span class="tag">{ "prefixed" }</span> }
                </td>
                <td class={classes!(acl.host.is_none().then_some("any-host"))}>
                    { acl.host.as_deref().unwrap_or("Any") }
                </td>
                <td>
                    if let Some(text) = &acl.remove_action {
                        { remove_button(ui, "Delete this ACL", text.parse().ok()) }
                    }
                </td>
            </tr>
        }
    };
    let groups = page.acls.chunk_by(|one, next| one.principal == next.principal);
    let groups = groups.map(|acls| html! { <tbody>{ for acls.iter().enumerate().map(row) }</tbody> });
    let bodies = page.super_users.iter().map(super_user).chain(groups).collect();
    let headings = ["Principal", "Permission", "Operations", "Resource", "Host", ""];
    card("ACLs", "acls", add_button(ui, "Add ACL", "add-acl", Dialog::NewAcl), table(&headings, bodies))
}

fn users(ui: &Ui, users: &[UserRow]) -> Html {
    let row = |user: &UserRow| {
        let removal = Action::Security(SecurityAction::RemoveUser { name: user.name.clone() });
        let has_credentials = !user.mechanisms.is_empty();
        let credentials = match (has_credentials, user.has_issued_password) {
            (true, _) => "SCRAM",
            (false, true) => "issued by the page",
            (false, false) => "none stored",
        };
        html! {
            <tbody><tr>
                <td><b>{ &user.name }</b></td>
                <td class={classes!((!has_credentials).then_some("muted"))}>
                    { credentials }
                </td>
                <td>{ user.connections }</td>
                <td>if has_credentials { { remove_button(ui, "Delete this user", Some(removal)) } }</td>
            </tr></tbody>
        }
    };
    let content = html! {
        <>
            { table(&["Name", "Credentials", "Connections", ""], users.iter().map(row).collect()) }
            if users.iter().any(|user| user.has_issued_password) {
                <p class="small muted">{ "If you add a client without a password, the page issues one." }</p>
            }
        </>
    };
    card("Users", "users", add_button(ui, "Add user", "add-user", Dialog::NewUser), content)
}

fn quotas(ui: &Ui, quotas: &[QuotaRow]) -> Html {
    let row = |quota: &QuotaRow| {
        html! {
            <tbody><tr>
                <td>{ &quota.entity }</td>
                <td><code>{ &quota.quota }</code></td>
                <td>{ &quota.limit }if quota.throttle_millis > 0 { { " " }{ throttle_tag(quota.throttle_millis) } }</td>
                <td>{ remove_button(ui, "Delete this quota", quota.remove_action.parse().ok()) }</td>
            </tr></tbody>
        }
    };
    let content = table(&["Applies to", "Quota", "Limit", ""], quotas.iter().map(row).collect());
    card("Quotas", "quotas", add_button(ui, "Add quota", "add-quota", Dialog::NewQuota), content)
}

fn listeners(page: &SecurityPage) -> Html {
    let rows = page.listeners.iter().map(|listener| {
        html! {
            <tbody><tr>
                <td><b>{ &listener.name }</b></td>
                <td><code>{ &listener.protocol }</code></td>
                <td><code>{ &listener.address }</code></td>
                <td>{ listener.clients.join(", ") }</td>
            </tr></tbody>
        }
    });
    let content = html! {
        <>
            { table(&["Name", "Protocol", "Address", "Clients"], rows.collect()) }
            if page.listeners.iter().any(|listener| listener.has_tls) {
                <p class="small muted">{ "The page only models TLS. Nothing is encrypted here." }</p>
            }
        </>
    };
    card("Listeners", "listeners", Html::default(), content)
}

fn needed_acls(ui: &Ui, needed: &[NeededAcl]) -> Html {
    let row = |(index, acl): (usize, &NeededAcl)| {
        let status = match &acl.status {
            AclStatus::Allowed => html! { <span class="muted">{ "Allowed" }</span> },
            AclStatus::Forbidden { pattern } => {
                html! { <span class="tag tone-bad">{ format!("Deny on {pattern}") }</span> }
            }
            AclStatus::Missing { denials: 0, .. } => html! { <span class="tag tone-bad">{ "Missing" }</span> },
            AclStatus::Missing { denials, .. } => {
                html! { <span class="tag tone-bad">{ "Denied " }{ text::count(*denials, "time") }</span> }
            }
        };
        html! {
            <tr>
                { principal_cell(&acl.principal, index) }
                <td>{ &acl.permission }{ " " }<code>{ &acl.resource_name }</code></td>
                <td>{ status }</td>
            </tr>
        }
    };
    let groups = needed.chunk_by(|one, next| one.principal == next.principal);
    let groups = groups.map(|acls| html! { <tbody>{ for acls.iter().enumerate().map(row) }</tbody> });
    let first_missing = needed.iter().find_map(|acl| match &acl.status {
        AclStatus::Missing { add_action, .. } => add_action.parse::<Action>().ok().map(Command::from),
        AclStatus::Allowed | AclStatus::Forbidden { .. } => None,
    });
    html! {
        <aside class="needed-acls stack" aria-label="Needed ACLs">
            <h3>{ "ACLs that were needed in this run" }</h3>
            <p class="muted">{ "Taken from the requests of your clients." }</p>
            { table(&["Principal", "Needed", ""], groups.collect()) }
            if !needed.is_empty() {
                <AclCommands needed={needed.to_vec()} />
            }
            if let Some(command) = first_missing {
                <p class="small muted">{ "A denied client stops early, so it may need more ACLs after this one." }</p>
                <button class="button primary" onclick={ui.on_command(command)}>{ "Add the first missing ACL" }</button>
            }
        </aside>
    }
}

#[derive(PartialEq, Properties)]
struct AclCommandsProps {
    needed: Vec<NeededAcl>,
}

/// The `kafka-acls` commands that add the missing ACLs, or all needed ones.
#[component]
fn AclCommands(AclCommandsProps { needed }: &AclCommandsProps) -> Html {
    let prefers_all = use_state(|| false);
    let is_missing = |acl: &NeededAcl| matches!(acl.status, AclStatus::Missing { .. });
    let missing_count = needed.iter().filter(|acl| is_missing(acl)).count();
    let shows_all = *prefers_all || missing_count == 0;
    let shown = needed.iter().filter(|acl| shows_all || is_missing(acl));
    let commands: Vec<String> = shown.map(|acl| super::live::with_own_address(&acl.command)).collect();
    let text = AttrValue::from(commands.join("\n"));
    let choice = |label: &str, count: usize, is_all: bool| {
        let prefers_all = prefers_all.setter();
        let onclick = Callback::from(move |_| prefers_all.set(is_all));
        let is_pressed = shows_all == is_all;
        html! {
            <button class="button slim" aria-pressed={is_pressed.to_string()} disabled={count == 0} {onclick}>
                { format!("{label} ({count})") }
            </button>
        }
    };
    // A browser would otherwise break a line at the hyphens of an option.
    let words =
        |command: &str| -> Html { command.split_inclusive(' ').map(|word| html! { <span>{ word }</span> }).collect() };
    html! {
        <div class="acl-commands">
            <header>
                <div class="tabs" role="group" aria-label="Commands">
                    { choice("Missing", missing_count, false) }
                    { choice("All", needed.len(), true) }
                </div>
                <CopyButton label="Copy" {text} />
            </header>
            <ul>{ for commands.iter().map(|command| html! { <li><code>{ words(command) }</code></li> }) }</ul>
        </div>
    }
}

/// `name` is the card's class, and its anchor for the callouts of lessons.
fn card(title: &'static str, name: &'static str, action: Html, content: Html) -> Html {
    html! {
        <section class={classes!("card", name)} aria-label={title} data-anchor={format!("figure:{name}")}>
            <header><h3>{ title }</h3>{ action }</header>
            { content }
        </section>
    }
}

fn table(headings: &[&'static str], bodies: Vec<Html>) -> Html {
    if bodies.is_empty() {
        return html! { <p class="muted">{ "None" }</p> };
    }
    let heading = |text: &&'static str| match *text {
        "" => html! { <td></td> },
        text => html! { <th>{ text }</th> },
    };
    html! {
        <div class="scrolls" tabindex="0">
            <table><thead><tr>{ for headings.iter().map(heading) }</tr></thead>{ for bodies }</table>
        </div>
    }
}

/// `index` is the position of the row among those of its principal.
fn principal_cell(name: &str, index: usize) -> Html {
    html! { <td class={classes!((index > 0).then_some("repeated"))}>{ principal(name) }</td> }
}

fn principal(principal: &str) -> Html {
    let (kind, name) = principal.split_once(':').unwrap_or(("", principal));
    html! { <code><span class="muted">{ kind }{ ":" }</span><b>{ name }</b></code> }
}

fn throttle_tag(millis: u32) -> Html {
    html! { <span class="tag tone-warning">{ "Throttled " }{ text::duration(u64::from(millis) * 1_000) }</span> }
}

fn add_button(ui: &Ui, label: &'static str, control: &'static str, dialog: Dialog) -> Html {
    html! {
        <button class="button slim" data-anchor={format!("control:{control}")} onclick={ui.on_open(dialog)}>
            { label }
        </button>
    }
}

fn remove_button(ui: &Ui, label: &'static str, action: Option<Action>) -> Html {
    let onclick = action.map(|action| ui.on_command(action));
    html! {
        <button class="button plain icon slim" aria-label={label} title={label} {onclick}>
            { icon(icons::CLOSE) }
        </button>
    }
}
