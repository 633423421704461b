//! Actions on the security of the cluster. Its admin client changes users, ACLs and quotas.

use std::collections::BTreeMap;

use shore_app::ActionId;
use shore_broker::{NodeConfig, is_reserved_user};
use shore_client::AnyCall;
use shore_client::calls::{self, AclFilter};
use shore_engine::{Engine, actions};
use shore_wire::security::acl::{Acl, CLUSTER_NAME, Operation, PatternType, Permission, ResourceType, WILDCARD};
use shore_wire::security::scram::{self, ScramMechanism};
use shore_wire::security::{Entropy, Password, Principal};

use super::Action;
use super::admin::send_calls;

actions! {
    /// A change of the security of the cluster.
    pub enum SecurityAction {
        /// Gives all nodes static configs, such as `listeners` and `authorizer.class.name`. It has to be at the beginning
        /// of the script of a new cluster on the page. Other hosts have an option for configs.
        "configure-nodes" => ConfigureNodes { config: BTreeMap<String, String> },
        /// Creates a user with SCRAM credentials, or changes its password. PLAIN accepts the password too, unless the
        /// listener has a JAAS config with its own users.
        "add-user" => AddUser { name: String, password: Password },
        /// Deletes a user's credentials. Its open connections and its ACLs stay.
        "remove-user" => RemoveUser { name: String },
        /// Allows a user operations on a resource, or denies them with `deny`. `*` stands for all users or all names.
        /// With `prefixed`, the ACL covers all names that begin with `name`. The cluster needs no name.
        "add-acl" => AddAcl {
            user: String,
            operations: Vec<Operation>,
            resource: ResourceType,
            name: Option<String> = None,
            prefixed: bool = false,
            deny: bool = false,
            host: Option<String> = None,
        },
        /// Deletes the ACLs that `add-acl` has added with the same fields.
        "remove-acl" => RemoveAcl {
            user: String,
            operations: Vec<Operation>,
            resource: ResourceType,
            name: Option<String> = None,
            prefixed: bool = false,
            deny: bool = false,
            host: Option<String> = None,
        },
        /// Sets a quota such as `producer_byte_rate` for a user, a client id, both, or an IP address. `*` is the default
        /// for all of them. Without a `limit`, removes the quota.
        "set-quota" => SetQuota {
            quota: String,
            limit: Option<u64> = None,
            user: Option<String> = None,
            client: Option<String> = None,
            ip: Option<String> = None,
        },
    }
}

/// Adds the configs of each `configure-nodes` among the actions to a node that has not started yet.
pub fn configure_node<'a>(node: &mut NodeConfig, actions: impl IntoIterator<Item = &'a Action>) {
    for action in actions {
        if let Action::Security(SecurityAction::ConfigureNodes { config }) = action {
            node.static_configs.extend(config.clone());
        }
    }
}

impl Action {
    pub fn add_user(name: &str, password: Password) -> Self {
        Self::Security(SecurityAction::AddUser { name: name.to_owned(), password })
    }

    /// The action that adds an ACL of a principal of the type `User`.
    pub fn add_acl(acl: &Acl) -> Self {
        Self::Security(SecurityAction::of_acl(acl, true))
    }

    /// The inverse of [`Self::add_acl`].
    pub fn remove_acl(acl: &Acl) -> Self {
        Self::Security(SecurityAction::of_acl(acl, false))
    }
}

impl SecurityAction {
    pub(super) fn perform(self, engine: &mut Engine) -> Result<Option<ActionId>, String> {
        let (calls, success_message): (Vec<AnyCall>, _) = match &self {
            Self::ConfigureNodes { config } => {
                engine.share_node_configs(config.clone())?;
                return Ok(None);
            }
            Self::AddUser { name, password } => (add_user(engine, name, password)?, format!("Saved the user {name}")),
            Self::RemoveUser { name } => (remove_user(engine, name)?, format!("Removed the user {name}")),
            Self::AddAcl { user, .. } => {
                (vec![calls::create_acls(&self.acls()?).into()], format!("Added to the ACLs of {user}"))
            }
            Self::RemoveAcl { user, .. } => {
                let filters = self.acls()?.iter().map(AclFilter::from).collect();
                (vec![calls::delete_acls(filters).into()], format!("Removed from the ACLs of {user}"))
            }
            Self::SetQuota { quota, limit, user, client, ip } => {
                let mut entity = Vec::new();
                for (kind, name) in [("user", user), ("client-id", client), ("ip", ip)] {
                    entity.extend(name.as_deref().map(|name| (kind, Some(name).filter(|name| *name != WILDCARD))));
                }
                if entity.is_empty() {
                    return Err("set-quota needs user=, client= or ip=".to_owned());
                }
                let call = calls::alter_quotas(&entity, &[(quota, limit.map(|limit| limit as f64))]);
                (vec![call.into()], format!("{} the quota {quota}", if limit.is_some() { "Set" } else { "Removed" }))
            }
        };
        Ok(Some(send_calls(engine, calls, success_message)))
    }

    /// The ACLs that the action adds or removes. Empty for other actions.
    pub fn acls(&self) -> Result<Vec<Acl>, String> {
        let (Self::AddAcl { user, operations, resource, name, prefixed, deny, host }
        | Self::RemoveAcl { user, operations, resource, name, prefixed, deny, host }) = self
        else {
            return Ok(Vec::new());
        };
        let name = name.as_deref().or((*resource == ResourceType::Cluster).then_some(CLUSTER_NAME));
        let name = name.ok_or("the ACL needs name= for its resource; * stands for all names")?;
        let is_unknown =
            |operation: &&Operation| **operation != Operation::All && !resource.operations().contains(operation);
        if let Some(operation) = operations.iter().find(is_unknown) {
            let known: Vec<&str> = resource.operations().iter().map(|operation| operation.name()).collect();
            return Err(format!("a {resource} has no operation {operation}; use {} or ALL", known.join(", ")));
        }
        let principal = Principal::user(user.strip_prefix("User:").unwrap_or(user));
        let acl = |operation: &Operation| Acl {
            pattern_type: if *prefixed { PatternType::Prefixed } else { PatternType::Literal },
            permission: if *deny { Permission::Deny } else { Permission::Allow },
            host: host.as_deref().unwrap_or(WILDCARD).to_owned(),
            ..Acl::allow(principal.as_str(), *operation, *resource, name)
        };
        Ok(operations.iter().map(acl).collect())
    }

    fn of_acl(acl: &Acl, is_added: bool) -> Self {
        let user = acl.principal.strip_prefix("User:").unwrap_or(&acl.principal).to_owned();
        let operations = vec![acl.operation];
        let resource = acl.resource_type;
        let name = Some(acl.resource_name.clone());
        let prefixed = acl.pattern_type == PatternType::Prefixed;
        let deny = acl.permission == Permission::Deny;
        let host = Some(acl.host.clone()).filter(|host| host != WILDCARD);
        match is_added {
            true => Self::AddAcl { user, operations, resource, name, prefixed, deny, host },
            false => Self::RemoveAcl { user, operations, resource, name, prefixed, deny, host },
        }
    }
}

fn add_user(engine: &Engine, name: &str, password: &Password) -> Result<Vec<AnyCall>, String> {
    if is_reserved_user(name) {
        return Err(format!("the user name {name} is reserved; choose another"));
    }
    if name.is_empty() || !name.is_ascii() {
        return Err("SCRAM needs a user name of one or more ASCII characters".to_owned());
    }
    if password.expose().is_empty() {
        return Err(format!("the user {name} needs a password that is not empty"));
    }
    let mut entropy = Entropy::new(engine.host_client_config("salts").secret, engine.next_action_id().0);
    let call = |mechanism: &ScramMechanism| {
        calls::set_scram_credential(name, *mechanism, password, *scram::ITERATIONS.start(), &mut entropy).into()
    };
    Ok(ScramMechanism::ALL.iter().map(call).collect())
}

fn remove_user(engine: &Engine, name: &str) -> Result<Vec<AnyCall>, String> {
    let user = engine.newest_broker().and_then(|broker| broker.users().into_iter().find(|user| user.name == name));
    let mechanisms = user.map(|user| user.mechanisms).unwrap_or_default();
    let calls: Vec<AnyCall> =
        mechanisms.into_iter().map(|mechanism| calls::delete_scram_credential(name, mechanism).into()).collect();
    if calls.is_empty() { Err(format!("no running broker knows the user {name}")) } else { Ok(calls) }
}
