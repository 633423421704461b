//! Adds ACLs, users and quotas, and edits the login of a simulated client.

use shore_sim::{Action, Login, SecurityAction};
use shore_wire::security::acl::{Operation, ResourceType};
use shore_wire::security::sasl::Mechanism;
use shore_wire::security::{Password, SecurityProtocol};
use yew::prelude::*;

use super::clients::select_field;
use super::frame::{Form, Frame, Input, OnSubmit};
use super::use_preset;
use crate::ui::context::use_ui;

const RESOURCE_TYPES: [(&str, &str); 4] =
    [("TOPIC", "Topic"), ("GROUP", "Group"), ("TRANSACTIONAL_ID", "Transactional id"), ("CLUSTER", "Cluster")];
const OPERATIONS: [(&str, &str); 11] = [
    ("READ", "Read"),
    ("WRITE", "Write"),
    ("CREATE", "Create"),
    ("DELETE", "Delete"),
    ("ALTER", "Alter"),
    ("DESCRIBE", "Describe"),
    ("DESCRIBE_CONFIGS", "DescribeConfigs"),
    ("ALTER_CONFIGS", "AlterConfigs"),
    ("CLUSTER_ACTION", "ClusterAction"),
    ("IDEMPOTENT_WRITE", "IdempotentWrite"),
    ("ALL", "All"),
];
const QUOTAS: [(&str, &str); 3] = [
    ("producer_byte_rate", "Bytes produced per second"),
    ("consumer_byte_rate", "Bytes fetched per second"),
    ("controller_mutation_rate", "Partitions created or deleted per second"),
];

#[component]
pub fn NewAcl() -> Html {
    let preset = use_preset(|action| match action {
        Action::Security(action @ SecurityAction::AddAcl { .. }) => action.acls().ok()?.pop(),
        _ => None,
    });
    let preset = preset.as_ref().as_ref();
    let onsubmit = OnSubmit::from(|form: Form| {
        let resource = ResourceType::from_name(&form.text("resource"))?;
        let action = SecurityAction::AddAcl {
            user: form.trimmed("user"),
            operations: vec![Operation::from_name(&form.text("operation"))?],
            resource,
            name: form.optional_name("name").filter(|_| resource != ResourceType::Cluster),
            prefixed: form.text("pattern") == "prefixed",
            deny: form.text("permission") == "deny",
            host: None,
        };
        Some(Action::Security(action).into())
    });
    let user = preset.map(|acl| acl.principal.trim_start_matches("User:").to_owned()).unwrap_or_default();
    let name = preset.map(|acl| acl.resource_name.clone()).unwrap_or_default();
    html! {
        <Frame title="Add an ACL" action="Add" {onsubmit}>
            <div class="pair">
                { text_field("user", "User", user, None) }
                { select_field("permission", "Permission", &[("allow", "Allow"), ("deny", "Deny")], "allow") }
            </div>
            <div class="pair">
                { select_field("operation", "Operation", &OPERATIONS, preset.map_or("", |acl| acl.operation.name())) }
                { select_field(
                    "resource", "Resource type", &RESOURCE_TYPES, preset.map_or("", |acl| acl.resource_type.name())
                ) }
            </div>
            <div class="pair">
                { text_field("name", "Resource name", name, Some("none for the cluster")) }
                { select_field("pattern", "Match", &[("literal", "The whole name"), ("prefixed", "As a prefix")], "") }
            </div>
            <p class="small muted">{ "* stands for all users, or for all names. A Deny wins over every Allow." }</p>
        </Frame>
    }
}

#[component]
pub fn NewUser() -> Html {
    let preset = use_preset(|action| match action {
        Action::Security(SecurityAction::AddUser { name, password }) => Some((name.clone(), password.clone())),
        _ => None,
    });
    let (name, password) = (*preset).clone().unwrap_or_default();
    let onsubmit = OnSubmit::from(|form: Form| {
        Some(Action::add_user(&form.trimmed("name"), Password::new(&form.text("password"))).into())
    });
    html! {
        <Frame title="Add a user" action="Add" {onsubmit}>
            <div class="pair">
                { text_field("name", "Name", name, None) }
                { text_field("password", "Password", password.expose().to_owned(), None) }
            </div>
            <p class="small muted">
                { "An existing user gets this password. Do not use a real one: a link to this run contains it." }
            </p>
        </Frame>
    }
}

#[component]
pub fn NewQuota() -> Html {
    let preset = use_preset(|action| match action {
        Action::Security(SecurityAction::SetQuota { limit, user, client, .. }) => {
            Some((limit.map(|limit| limit.to_string()), user.clone(), client.clone()))
        }
        _ => None,
    });
    let (limit, user, client) = (*preset).clone().unwrap_or_default();
    let onsubmit = OnSubmit::from(|form: Form| {
        let action = SecurityAction::SetQuota {
            quota: form.text("quota"),
            limit: Some(form.text("limit").parse().ok()?),
            user: form.optional_name("user"),
            client: form.optional_name("client"),
            ip: None,
        };
        Some(Action::Security(action).into())
    });
    html! {
        <Frame title="Add a quota" action="Add" {onsubmit}>
            <div class="pair">
                { text_field("user", "User", user.unwrap_or_default(), Some("any")) }
                { text_field("client", "Client id", client.unwrap_or_default(), Some("any")) }
            </div>
            { select_field("quota", "Quota", &QUOTAS, "") }
            <Input label="Limit on each broker" name="limit" kind="number" min="1" max="1000000000000"
                value={limit.unwrap_or_default()} />
            <p class="small muted">{ "Name a user, a client id or both. * gives each of them its own quota." }</p>
        </Frame>
    }
}

/// Whether the dialogs of clients have the fields of a login.
#[derive(Clone, Copy, Default, PartialEq)]
pub struct IsSecured(pub bool);

#[derive(PartialEq, Properties)]
pub struct LoginProps {
    pub login: Login,
}

/// Nothing in a cluster without security.
#[component]
pub fn LoginFields(LoginProps { login }: &LoginProps) -> Html {
    let IsSecured(is_secured) = use_context().unwrap_or_default();
    let ui = use_ui();
    if !is_secured {
        return Html::default();
    }
    // The issued password always works, so it would be a way around a lesson's task.
    let needs_password = ui.guide.is_lesson && login.password.is_some();
    let protocols = SecurityProtocol::ALL.iter().map(|protocol| (protocol.name(), protocol.name()));
    let protocols: Vec<_> = [("", "As the listener needs")].into_iter().chain(protocols).collect();
    let mechanisms = Mechanism::ALL.iter().map(|mechanism| (mechanism.name(), mechanism.name()));
    let mechanisms: Vec<_> = [("", "Default")].into_iter().chain(mechanisms).collect();
    let password = login.password.as_ref().map(|password| password.expose().to_owned()).unwrap_or_default();
    html! {
        <>
            <input type="hidden" name="has-login" value="true" />
            <div class="pair">
                { text_field("listener", "Listener", login.listener.clone().unwrap_or_default(), Some("the first")) }
                { select_field(
                    "security", "Security protocol", &protocols, login.protocol.map_or("", SecurityProtocol::name)
                ) }
            </div>
            <div class="pair">
                { text_field("user", "User", login.user.clone().unwrap_or_default(), Some("the client's name")) }
                { text_field("password", "Password", password, (!needs_password).then_some("issued by the page")) }
            </div>
            { select_field("mechanism", "SASL mechanism", &mechanisms, login.mechanism.map_or("", Mechanism::name)) }
        </>
    }
}

/// The login of [`LoginFields`], or `old` if the form has none.
pub fn read_login(form: &Form, old: &Login) -> Login {
    if form.optional("has-login").is_none() {
        return old.clone();
    }
    Login {
        listener: form.optional_name("listener"),
        protocol: SecurityProtocol::from_name(&form.text("security")),
        user: form.optional_name("user"),
        password: form.optional("password").as_deref().map(Password::new),
        mechanism: Mechanism::from_name(&form.text("mechanism")).ok(),
    }
}

fn text_field(name: &'static str, label: &'static str, value: String, placeholder: Option<&'static str>) -> Html {
    html! { <Input {label} {name} {value} {placeholder} /> }
}
