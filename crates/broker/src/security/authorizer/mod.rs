//! Decides what a client may do, by the rules of Kafka's `StandardAuthorizer`:
//!
//! 1. Super users may do everything.
//! 2. A matching DENY wins over a matching ALLOW.
//! 3. Without a match, the operation is denied. `allow.everyone.if.no.acl.found` allows it, but only if no ACL of any
//!    principal covers the resource.
//!
//! Each request gets an [`Access`]. It collects the checks that the node has to report.

use std::net::IpAddr;
use std::sync::Arc;

use shore_base::ConnId;
use shore_wire::api::ApiKey;
use shore_wire::error::ErrorCode;
use shore_wire::security::acl::{Acl, CLUSTER_NAME, PatternType, Permission, WILDCARD};
pub(crate) use shore_wire::security::acl::{Operation, ResourceType};
use shore_wire::security::{Principal, SecurityProtocol};

use super::acls::{Acls, matches_name, of_principal};
use super::{Session, host_principal};
use crate::config::alter::{GROUP, TOPIC};
use crate::config::{Settings, super_users};
use crate::limits::truncate;

const ALLOW_WITHOUT_ACLS: &str = "allow.everyone.if.no.acl.found";

const ALL_USERS: &str = "User:*";
/// The most checks that one request reports.
const MAX_REPORTS: usize = 10_000;
/// Reports cut longer resource names.
const MAX_REPORTED_NAME_BYTES: usize = 1024;
/// A request checks a topic for each of its partitions. A check is not reported if it is among this many last reports.
const RECENT_REPORTS: usize = 16;

/// A node's configs for authorization.
#[derive(Clone, Debug)]
pub(crate) struct Authorizer {
    /// Without `authorizer.class.name`, everything is allowed.
    pub is_enabled: bool,
    super_users: Arc<[String]>,
    allows_without_acls: bool,
    /// Whether allowed checks are reported too.
    pub is_audited: bool,
}

impl Authorizer {
    pub fn new(settings: &Settings) -> Self {
        let configured = super_users(settings).map(str::to_owned);
        Self {
            is_enabled: settings.string("authorizer.class.name").is_some_and(|name| !name.trim().is_empty()),
            super_users: configured.chain([host_principal().to_string()]).collect(),
            allows_without_acls: settings.flag(ALLOW_WITHOUT_ACLS),
            is_audited: false,
        }
    }

    /// The access of one request. `acls` is `None` until the node has loaded them.
    pub fn access(&self, acls: Option<&Arc<Acls>>, session: &Arc<Session>, conn: ConnId, api: ApiKey) -> Access {
        let is_super_user = || self.super_users.iter().any(|user| user == session.principal.as_str());
        let rules = match acls {
            _ if !self.is_enabled || is_super_user() => Rules::AllowAll,
            Some(acls) => Rules::Acls { acls: acls.clone(), allows_without_acls: self.allows_without_acls },
            None => Rules::NotLoaded,
        };
        let is_audited = self.is_audited;
        let is_checked = is_audited || !matches!(rules, Rules::AllowAll);
        let client = is_checked.then(|| Client { session: session.clone(), conn, api, rules, is_audited });
        Access { client, reports: Vec::new() }
    }

    /// Decides the permission that `wanted` would grant, without a request. The error has a matching DENY ACL.
    pub fn explain(&self, acls: &Arc<Acls>, wanted: &Acl, host: &str) -> Result<(), Option<Acl>> {
        let (kind, name) = wanted.principal.split_once(':').unwrap_or_default();
        let principal = Principal::new(kind, name);
        let session =
            Session { principal, host: host.into(), listener: "".into(), protocol: SecurityProtocol::Plaintext };
        let access = self.access(Some(acls), &Arc::new(session), ConnId(0), ApiKey::DescribeAcls);
        let Some(client) = &access.client else { return Ok(()) };
        client
            .decide(wanted.operation, Resource(wanted.resource_type, &wanted.resource_name))
            .map_err(Option::<&Acl>::cloned)
    }
}

/// What an operation applies to.
#[derive(Clone, Copy, Debug)]
pub struct Resource<'a>(pub ResourceType, pub &'a str);

impl<'a> Resource<'a> {
    pub const CLUSTER: Self = Self(ResourceType::Cluster, CLUSTER_NAME);

    pub const fn topic(name: &'a str) -> Self {
        Self(ResourceType::Topic, name)
    }

    pub const fn group(id: &'a str) -> Self {
        Self(ResourceType::Group, id)
    }

    pub const fn transactional_id(id: &'a str) -> Self {
        Self(ResourceType::TransactionalId, id)
    }

    const fn error(self) -> ErrorCode {
        match self.0 {
            ResourceType::Topic => ErrorCode::TopicAuthorizationFailed,
            ResourceType::Group => ErrorCode::GroupAuthorizationFailed,
            ResourceType::Cluster => ErrorCode::ClusterAuthorizationFailed,
            ResourceType::TransactionalId => ErrorCode::TransactionalIdAuthorizationFailed,
            ResourceType::DelegationToken | ResourceType::User => ErrorCode::DelegationTokenAuthorizationFailed,
        }
    }
}

/// What the client of one request may do. The default allows everything.
#[derive(Default)]
pub struct Access {
    /// `None` if there is nothing to check or to report.
    client: Option<Client>,
    reports: Vec<Check>,
}

struct Client {
    session: Arc<Session>,
    conn: ConnId,
    api: ApiKey,
    rules: Rules,
    is_audited: bool,
}

enum Rules {
    AllowAll,
    NotLoaded,
    Acls { acls: Arc<Acls>, allows_without_acls: bool },
}

/// A permission that a request has needed.
#[derive(Clone, Debug)]
pub(crate) struct Check {
    pub session: Arc<Session>,
    pub conn: ConnId,
    pub api: ApiKey,
    /// The ACL that grants exactly this permission.
    pub needed: Acl,
    pub denial: Option<Denial>,
}

/// Why an operation is denied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Denial {
    NoAcl,
    ByAcl(Box<Acl>),
    NotLoaded,
}

impl Access {
    /// Checks a permission that the request needs. A denial is logged.
    pub fn check(&mut self, operation: Operation, resource: Resource) -> Result<(), ErrorCode> {
        self.check_unless(false, operation, resource)
    }

    /// Like [`Self::check`], but passes if the client has another permission that also suffices.
    pub fn check_unless(
        &mut self,
        is_already_allowed: bool,
        operation: Operation,
        resource: Resource,
    ) -> Result<(), ErrorCode> {
        let Some(client) = &self.client else { return Ok(()) };
        let decision = if is_already_allowed { Ok(()) } else { client.decide(operation, resource) };
        if (decision.is_err() || client.is_audited) && self.reports.len() < MAX_REPORTS {
            let name = truncate(resource.1, MAX_REPORTED_NAME_BYTES);
            let is_same = |Check { needed, .. }: &Check| {
                needed.operation == operation && needed.resource_type == resource.0 && needed.resource_name == name
            };
            if !self.reports.iter().rev().take(RECENT_REPORTS).any(is_same) {
                let Client { session, conn, api, .. } = client;
                let needed = Acl::allow(session.principal.as_str(), operation, resource.0, name);
                let denial = decision.err().map(|deny| match (deny, &client.rules) {
                    (Some(acl), _) => Denial::ByAcl(Box::new(acl.clone())),
                    (None, Rules::NotLoaded) => Denial::NotLoaded,
                    (None, _) => Denial::NoAcl,
                });
                self.reports.push(Check { session: session.clone(), conn: *conn, api: *api, needed, denial });
            }
        }
        decision.map_err(|_| resource.error())
    }

    /// Tests a permission that the request can do without, for example to filter a listing. Nothing is reported.
    pub fn allows(&self, operation: Operation, resource: Resource) -> bool {
        self.client.as_ref().is_none_or(|client| client.decide(operation, resource).is_ok())
    }

    /// Whether all checks pass, and none is reported.
    pub const fn is_unchecked(&self) -> bool {
        self.client.is_none()
    }

    /// The allowed operations, as a bit set.
    pub fn operations(&self, resource: Resource) -> i32 {
        let allowed = resource.0.operations().iter().filter(|&&operation| self.allows(operation, resource));
        allowed.fold(0, |bits, operation| bits | 1 << operation.code())
    }

    /// The allowed operations on the cluster. They are hidden from a client that may not describe it.
    pub fn cluster_operations(&self) -> i32 {
        if self.allows(Operation::Describe, Resource::CLUSTER) { self.operations(Resource::CLUSTER) } else { 0 }
    }

    /// Whether the client may write to some topic, which need not exist.
    pub fn may_write_some_topic(&self) -> bool {
        // Kafka tries this name first, which matters with `allow.everyone.if.no.acl.found`.
        if self.allows(Operation::Write, Resource::topic("hardcode")) {
            return true;
        }
        let Some(client @ Client { rules: Rules::Acls { acls, .. }, .. }) = &self.client else { return false };
        let is_own = |acl: &&Acl| {
            [client.session.principal.as_str(), ALL_USERS].contains(&acl.principal.as_str())
                && acl.resource_type == ResourceType::Topic
                && client.matches(acl, Operation::Write)
        };
        let covers = |deny: &Acl, allow: &Acl| {
            let is_wildcard = |acl: &Acl| acl.pattern_type == PatternType::Literal && acl.resource_name == WILDCARD;
            let is_as_wide = deny.pattern_type == PatternType::Prefixed || allow.pattern_type == PatternType::Literal;
            is_wildcard(deny) || (!is_wildcard(allow) && is_as_wide && matches_name(deny, &allow.resource_name))
        };
        acls.iter().filter(is_own).filter(|acl| acl.permission == Permission::Allow).any(|allow| {
            let mut others = acls.candidates(&allow.resource_name).flatten().filter(is_own);
            !others.any(|other| other.permission == Permission::Deny && covers(other, allow))
        })
    }

    pub(crate) fn into_reports(self) -> Vec<Check> {
        self.reports
    }
}

impl Client {
    /// The error has the ACL that denies the operation, if there is one.
    fn decide(&self, operation: Operation, Resource(resource_type, name): Resource) -> Result<(), Option<&Acl>> {
        let (acls, allows_without_acls) = match &self.rules {
            Rules::AllowAll => return Ok(()),
            Rules::NotLoaded => return Err(None),
            Rules::Acls { acls, allows_without_acls } => (acls, *allows_without_acls),
        };
        let covers = |acl: &&Acl| acl.resource_type == resource_type && matches_name(acl, name);
        let mut is_allowed = false;
        let mut is_open = allows_without_acls;
        for list in acls.candidates(name) {
            is_open = is_open && !list.iter().any(|acl| covers(&acl));
            let own = of_principal(list, self.session.principal.as_str()).iter().chain(of_principal(list, ALL_USERS));
            for acl in own.filter(covers).filter(|acl| self.matches(acl, operation)) {
                match acl.permission {
                    Permission::Allow => is_allowed = true,
                    Permission::Deny => return Err(Some(acl)),
                }
            }
        }
        if is_allowed || is_open { Ok(()) } else { Err(None) }
    }

    /// Whether an ACL applies to this client's host and to the operation.
    fn matches(&self, acl: &Acl, operation: Operation) -> bool {
        let has_operation = match acl.permission {
            Permission::Allow => acl.operation.implies(operation),
            Permission::Deny => acl.operation == operation || acl.operation == Operation::All,
        };
        let host = &*self.session.host;
        // Java writes an IPv6 address without `::`.
        let is_same_address = || acl.host.parse::<IpAddr>().is_ok_and(|address| host.parse() == Ok(address));
        has_operation && (acl.host == WILDCARD || acl.host == host || (host.contains(':') && is_same_address()))
    }
}

/// The resource whose ACLs apply to a resource with configs.
pub(crate) const fn config_resource(resource_type: i8, name: &str) -> Resource<'_> {
    match resource_type {
        TOPIC => Resource::topic(name),
        GROUP => Resource::group(name),
        _ => Resource::CLUSTER,
    }
}

#[cfg(test)]
mod tests;
