//! Reports the checks of the authorizer: denials as log lines and events, and needed ACLs for an audit.

use std::collections::{BTreeSet, VecDeque};

use shore_base::{Duration, Instant};
use shore_wire::security::Principal;
use shore_wire::security::acl::{Acl, Operation, ResourceType, WILDCARD};

use super::Output;
use crate::event::Event;
use crate::security::authorizer::{Check, Denial};
use crate::security::{NODE_SUBJECT, NODE_USER, host_principal, printable};

/// Within this time, a node logs each denial once, and at most [`MAX_LINES`] denials.
const LOG_INTERVAL: Duration = Duration::from_secs(60);
const MAX_LINES: usize = 100;
/// An audit ignores all further ACLs.
pub const MAX_NEEDED_ACLS: usize = 10_000;

#[derive(Clone, Default)]
pub(crate) struct AccessLog {
    /// What was denied and logged in the current interval.
    logged: BTreeSet<Acl>,
    interval_end: Instant,
    /// What the audit has reported. `None` without an audit.
    pub needed: Option<BTreeSet<Acl>>,
}

impl AccessLog {
    pub fn report(&mut self, check: Check, now: Instant, is_observed: bool, outputs: &mut VecDeque<Output>) {
        if let Some(needed) = &mut self.needed
            && needed.len() < MAX_NEEDED_ACLS
            && !needed.contains(&check.needed)
            && !is_own_principal(&check.session.principal)
            && !has_wildcard(&check.needed)
            && !opens_cluster_to_anybody(&check.needed)
        {
            needed.insert(check.needed.clone());
            outputs.push_back(Output::AclNeeded(check.needed.clone()));
        }
        let Some(denial) = &check.denial else { return };
        if now >= self.interval_end {
            self.logged.clear();
            self.interval_end = now + LOG_INTERVAL;
        }
        if self.logged.len() < MAX_LINES && self.logged.insert(check.needed.clone()) {
            outputs.push_back(Output::Log(describe(&check, denial)));
            if self.logged.len() == MAX_LINES {
                outputs.push_back(Output::Log("too many denials: others are not logged for up to a minute".to_owned()));
            }
        }
        if is_observed {
            let Acl { operation, resource_type, resource_name, .. } = check.needed;
            outputs.push_back(Output::Event(Event::AccessDenied {
                conn: check.conn,
                api: check.api,
                principal: check.session.principal.clone(),
                operation,
                resource_type,
                resource_name,
                deny_acl: if let Some(Denial::ByAcl(acl)) = check.denial { Some(acl) } else { None },
            }));
        }
    }
}

/// Whether this is the principal of the host or of the nodes.
fn is_own_principal(principal: &Principal) -> bool {
    (principal.kind() == "User" && [NODE_USER, NODE_SUBJECT].contains(&principal.name()))
        || *principal == host_principal()
}

/// Whether a client has chosen the name `*`. In an ACL it stands for all names, so such an ACL is never suggested.
fn has_wildcard(needed: &Acl) -> bool {
    needed.resource_name == WILDCARD || needed.principal == "User:*"
}

/// Whether an ACL would let anonymous clients read all topics as followers, or change the ACLs and the configs. Such
/// an ACL is never suggested.
fn opens_cluster_to_anybody(needed: &Acl) -> bool {
    let is_powerful = matches!(needed.operation, Operation::ClusterAction | Operation::Alter | Operation::AlterConfigs);
    is_powerful && needed.resource_type == ResourceType::Cluster && needed.principal == Principal::anonymous().as_str()
}

fn describe(Check { session, api, needed, .. }: &Check, denial: &Denial) -> String {
    let remedy = match denial {
        _ if opens_cluster_to_anybody(needed) => {
            "an ACL would allow this to everybody, so nodes and admins need a listener with a login or a client \
             certificate"
                .to_owned()
        }
        Denial::NoAcl if is_own_principal(&session.principal) => {
            "add the principal of the nodes to super.users".to_owned()
        }
        Denial::NoAcl if has_wildcard(needed) => "no ACL can allow only this name".to_owned(),
        Denial::NoAcl if needed.operation == Operation::IdempotentWrite => {
            format!("allow WRITE on a topic, or allow it with: {}", needed.add_command())
        }
        Denial::NoAcl => format!("allow it with: {}", needed.add_command()),
        Denial::ByAcl(acl) => format!("a DENY ACL forbids it; remove that with: {}", acl.remove_command()),
        Denial::NotLoaded => "the ACLs are not loaded yet; the principals of nodes must be in super.users".to_owned(),
    };
    let principal = printable(&needed.principal);
    let Acl { operation, resource_type, .. } = needed;
    let name = printable(&needed.resource_name);
    format!("denied {operation} on {resource_type} {name} to {principal} from {} ({api}); {remedy}", session.host)
}
