//! Captures the Security screen, and turns failed logins, denials and throttles into events.

use std::collections::BTreeMap;
use std::rc::Rc;

use shore_base::{ConnId, Duration, Instant, SmallMap, SmallSort};
use shore_broker::event::Event as NodeEvent;
use shore_broker::view::QuotaView;
use shore_broker::{ListenerId, NODE_SUBJECT, NODE_USER, Node, host_principal};
use shore_sim::{Action, SecurityAction, World};
use shore_wire::security::Principal;
use shore_wire::security::acl::{Acl, Operation, PatternType, Permission, WILDCARD};

use super::event::EventLog;
use super::{ledger, live};
use crate::message::{
    AclRow, AclStatus, ClientAccess, ClientListener, EventEntry, EventType, ListenerRow, NeededAcl, QuotaRow, Screen,
    SecurityPage, Subject, UserRow,
};
use crate::text;

/// Repetitions of an event within this time only raise its count.
const BURST_GAP: Duration = Duration::from_secs(30);
/// A client still counts as throttled this long after its last throttle, in which it sends its next request.
const THROTTLE_MARGIN: Duration = Duration::from_secs(2);
const MAX_COUNTED_DENIALS: usize = 1_000;
const MAX_OPEN_DENIALS: usize = 100;

/// What the brokers have refused or delayed.
#[derive(Clone, Default)]
pub struct Refusals {
    /// By the subject and the text of the event.
    bursts: SmallMap<(String, String), Burst>,
    last_burst: u64,
    /// By the ACL that was missing.
    denials: BTreeMap<Acl, u64>,
    /// The events of denials that still apply, each with the ACL that is missing. Oldest first.
    open_denials: Vec<(Acl, EventEntry)>,
    /// By the name of the client.
    throttles: SmallMap<String, Throttle>,
}

#[derive(Clone, Copy)]
struct Burst {
    id: u64,
    count: u64,
    last: Instant,
}

#[derive(Clone)]
struct Throttle {
    principal: Principal,
    client_id: String,
    quota: &'static str,
    millis: u32,
    until: Instant,
}

impl Throttle {
    /// A long throttle counts down in seconds.
    fn remaining_millis(&self, now: Instant) -> u32 {
        let seconds = self.until.since(now).as_secs().max(1);
        u64::from(self.millis).min(seconds * 1_000) as u32
    }
}

impl Refusals {
    /// `node` is the subject if the connection is not that of a client.
    pub fn handle_event(
        &mut self,
        at: Instant,
        event: &NodeEvent,
        node: impl Fn() -> Subject,
        world: &World,
        log: &mut EventLog,
    ) {
        let name_of = |conn: &ConnId| {
            let real_client = ledger(world).live().and_then(|live| live.client_of(*conn));
            real_client.map(|client| live::shown(&client.name)).or_else(|| world.client_name_of(*conn).map(Into::into))
        };
        let client_of = |conn: &ConnId| name_of(conn).map(Subject::Client);
        let mut denied = None;
        let (kind, subject, text): (fn(u64) -> EventType, _, _) = match event {
            NodeEvent::LoginFailed { conn, user, reason } => {
                // The connection may be gone by now, but most clients log in under their own names.
                let namesake = user.as_deref().filter(|user| world.find_actor(user).is_some());
                let client = client_of(conn).or(namesake.map(|name| Subject::Client(name.into())));
                let user = user.as_ref().map(|user| format!(" as {user}")).unwrap_or_default();
                (|burst| EventType::LoginFailed { burst }, client, format!("Login{user} failed: {reason}"))
            }
            NodeEvent::AccessDenied { conn, api, principal, operation, resource_type, resource_name, deny_acl } => {
                let missing = Acl::allow(principal.as_str(), *operation, *resource_type, resource_name);
                let reason = if deny_acl.is_some() { "a Deny ACL forbids it" } else { "no ACL allows it" };
                let needed = format!("{} {resource_name}", permission(&missing));
                if self.denials.len() < MAX_COUNTED_DENIALS || self.denials.contains_key(&missing) {
                    *self.denials.entry(missing.clone()).or_default() += 1;
                }
                denied = Some(missing);
                let text = format!("{api} denied: {principal} needs {needed}, and {reason}");
                (|burst| EventType::AccessDenied { burst }, client_of(conn), text)
            }
            NodeEvent::Throttled { conn, principal, client_id, quota, millis } => {
                let name = name_of(conn).as_deref().unwrap_or(client_id).to_owned();
                let until = at + Duration::from_millis((*millis).into()) + THROTTLE_MARGIN;
                let throttle = Throttle {
                    principal: principal.clone(),
                    client_id: client_id.clone(),
                    quota,
                    millis: *millis,
                    until,
                };
                self.throttles.retain(|_, throttle| throttle.until > at);
                self.throttles.insert(name, throttle);
                (|burst| EventType::Throttled { burst }, client_of(conn), format!("Throttled by the quota {quota}"))
            }
            _ => return,
        };
        let subject = subject.unwrap_or_else(node);
        let Burst { id, count, .. } = self.count(at, subject.label(), text.clone());
        let text = if count > 1 { format!("{text} ({} times)", text::format_number(count as i64)) } else { text };
        let entry = EventEntry::new(kind(id), subject, text);
        if let Some(missing) = denied {
            self.open_denials.retain(|(_, open)| open.kind != entry.kind);
            self.open_denials.push((missing, entry.clone()));
            self.open_denials.drain(..self.open_denials.len().saturating_sub(MAX_OPEN_DENIALS));
        }
        log.add_or_update(at, entry);
    }

    /// Rewrites the event of each denial that the ACLs now allow, because it would look like a current problem.
    pub fn mark_allowed(&mut self, world: &World, log: &mut EventLog) {
        let Some(broker) = world.newest_broker().filter(|_| !self.open_denials.is_empty()) else { return };
        let is_allowed = |(acl, _): &mut (Acl, EventEntry)| broker.check_access(acl, &host_of(acl, world)).is_ok();
        for (acl, entry) in self.open_denials.extract_if(.., is_allowed) {
            let EventType::AccessDenied { burst } = entry.kind else { continue };
            // Another denial begins a new event.
            self.bursts.retain(|_, other| other.id != burst);
            let needed = format!("{} {}", permission(&acl), acl.resource_name);
            let text = format!("Fixed: {} was denied {needed}, and is now allowed", acl.principal);
            log.replace(entry.kind, EventType::AccessRestored, text);
        }
    }

    fn count(&mut self, at: Instant, subject: String, text: String) -> Burst {
        self.bursts.retain(|_, burst| burst.last + BURST_GAP > at);
        let burst = self.bursts.entry((subject, text)).or_insert_with(|| {
            self.last_burst += 1;
            Burst { id: self.last_burst, count: 0, last: at }
        });
        burst.count += 1;
        burst.last = at;
        *burst
    }

    pub fn add_to_screen(&self, screen: &mut Screen, world: &World) {
        let is_secured = world.is_secured();
        screen.is_secured = is_secured;
        screen.listeners = client_listeners(world);
        if self.throttles.is_empty() && !is_secured {
            return;
        }
        let access = |name: &str| {
            let throttle = self.throttles.get(name).filter(|throttle| throttle.until > world.now());
            let principal = world.client_connections().find(|connection| connection.client == name);
            let principal = principal.map(|connection| connection.principal).filter(|_| is_secured);
            ClientAccess {
                principal: principal.filter(|principal| !is_internal(principal)).map(|it| it.as_str().into()),
                throttle_millis: throttle.map_or(0, |throttle| throttle.remaining_millis(world.now())),
            }
        };
        // A real client has its principal already.
        let complete = |known: &mut ClientAccess, name: &str| {
            let found = access(name);
            *known = ClientAccess { principal: known.principal.take().or(found.principal), ..found };
        };
        for producer in screen.producers.iter_mut().map(Rc::make_mut) {
            complete(&mut producer.access, &producer.name);
        }
        for member in screen.groups.iter_mut().flat_map(|group| &mut Rc::make_mut(group).members) {
            let member = Rc::make_mut(member);
            if let Some(name) = member.actor.as_ref().or(member.live.as_ref().map(|_| &member.client_id)) {
                complete(&mut member.access, name);
            }
        }
    }

    pub fn page(&self, world: &World) -> SecurityPage {
        let Some(broker) = world.newest_broker() else { return SecurityPage::default() };
        let config = |name: &str| broker.config().static_configs.get(name).map_or("", |value| value.trim());
        let super_users = config("super.users").split(';').map(str::trim);
        let is_shown =
            |user: &&str| user.strip_prefix("User:").is_some_and(|name| !is_internal(&Principal::user(name)));
        let mut needed: Vec<NeededAcl> =
            world.needed_acls().iter().map(|acl| self.needed(acl, broker, world)).collect();
        needed.retain(|needed| !super_users.clone().any(|user| user == needed.principal));
        needed.small_sort_by_key(|needed| needed.status == AclStatus::Allowed);
        SecurityPage {
            listeners: listeners(world),
            has_authorizer: world.has_authorizer(),
            allows_without_acls: config("allow.everyone.if.no.acl.found").eq_ignore_ascii_case("true"),
            super_users: super_users.filter(is_shown).map(str::to_owned).collect(),
            acls: acl_rows(broker.acls()),
            users: users(world, broker),
            quotas: broker.quotas().iter().map(|quota| self.quota_row(quota, world.now())).collect(),
            needed,
        }
    }

    fn needed(&self, acl: &Acl, broker: &Node, world: &World) -> NeededAcl {
        let host = host_of(acl, world);
        let is_covered = |denied: &Acl| {
            acl.operation.implies(denied.operation) && *denied == Acl { operation: denied.operation, ..acl.clone() }
        };
        let denials: u64 = self.denials.iter().filter(|(denied, _)| is_covered(denied)).map(|(_, count)| count).sum();
        // Write on any topic also grants this. It is listed until the producer's first record shows which topic.
        let is_granted_by_write = acl.operation == Operation::IdempotentWrite && denials == 0;
        let status = match broker.check_access(acl, &host) {
            Ok(()) => AclStatus::Allowed,
            Err(None) if is_granted_by_write => AclStatus::Allowed,
            Err(Some(deny)) => AclStatus::Forbidden { pattern: deny.resource_name },
            Err(None) => AclStatus::Missing { denials, add_action: Action::add_acl(acl).to_string() },
        };
        NeededAcl {
            principal: acl.principal.clone(),
            permission: permission(acl),
            resource_name: acl.resource_name.clone(),
            command: format!("{} --bootstrap-server localhost:9092", acl.add_command()),
            status,
        }
    }

    fn quota_row(&self, quota: &QuotaView, now: Instant) -> QuotaRow {
        let describe = |(kind, name): &(String, Option<String>)| match name {
            Some(name) => format!("{kind} {name}"),
            None => format!("default {kind}"),
        };
        let applies = |throttle: &&Throttle| {
            let is_named = |(kind, name): &(String, Option<String>)| {
                let own = if kind == "user" { throttle.principal.name() } else { &throttle.client_id };
                name.as_deref().is_none_or(|name| name == own)
            };
            throttle.until > now && throttle.quota == quota.name && quota.entity.iter().all(is_named)
        };
        let throttles = self.throttles.values().filter(applies).map(|throttle| throttle.remaining_millis(now));
        let is_byte_rate = quota.name.ends_with("byte_rate");
        QuotaRow {
            entity: quota.entity.iter().map(describe).collect::<Vec<_>>().join(", "),
            quota: quota.name.clone(),
            limit: if is_byte_rate { format!("{}/s", text::size(quota.value as u64)) } else { quota.value.to_string() },
            throttle_millis: throttles.max().unwrap_or(0),
            remove_action: set_quota(quota, None).to_string(),
        }
    }
}

/// The actions that give another cluster the same ACLs and quotas.
pub fn set_up_actions(world: &World) -> Vec<Action> {
    let Some(broker) = world.newest_broker() else { return Vec::new() };
    let acls = broker.acls();
    let quotas = broker.quotas();
    let acls = acls.iter().filter(|acl| is_of_user(acl)).map(Action::add_acl);
    acls.chain(quotas.iter().map(|quota| set_quota(quota, Some(quota.value.ceil() as u64)))).collect()
}

fn set_quota(quota: &QuotaView, limit: Option<u64>) -> Action {
    let name_of = |wanted: &str| {
        let (_, name) = quota.entity.iter().find(|(kind, _)| kind == wanted)?;
        Some(name.as_deref().unwrap_or(WILDCARD).to_owned())
    };
    let [user, client, ip] = ["user", "client-id", "ip"].map(name_of);
    Action::Security(SecurityAction::SetQuota { quota: quota.name.clone(), limit, user, client, ip })
}

/// The address of a client with the ACL's principal. Empty if none is connected.
fn host_of(acl: &Acl, world: &World) -> String {
    let connection = world.client_connections().find(|connection| connection.principal.as_str() == acl.principal);
    connection.map(|connection| connection.host.to_string()).unwrap_or_default()
}

fn client_listeners(world: &World) -> Vec<ClientListener> {
    let default = world.application_listener();
    let listeners = world.listeners().into_iter().enumerate();
    listeners
        .map(|(index, listener)| ClientListener {
            name: listener.name.to_string(),
            address: format!("{}:{}", listener.advertised_host, listener.advertised_port),
            has_tls: listener.protocol.has_tls(),
            has_sasl: listener.protocol.has_sasl(),
            is_default: index == default,
        })
        .collect()
}

fn listeners(world: &World) -> Vec<ListenerRow> {
    let mut rows = Vec::new();
    for (index, listener) in world.listeners().into_iter().enumerate() {
        let mut clients: Vec<String> = Vec::new();
        for connection in world.client_connections() {
            let is_client =
                connection.listener == ListenerId::Broker(index as u8) && !is_internal(connection.principal);
            if is_client && !clients.iter().any(|client| client == connection.client) {
                clients.push(connection.client.to_owned());
            }
        }
        clients.small_sort();
        rows.push(ListenerRow {
            name: listener.name.to_string(),
            protocol: listener.protocol.to_string(),
            address: format!("{}:{}", listener.advertised_host, listener.advertised_port),
            has_tls: listener.protocol.has_tls(),
            has_sasl: listener.protocol.has_sasl(),
            clients,
        });
    }
    rows
}

fn acl_rows(mut acls: Vec<Acl>) -> Vec<AclRow> {
    let without_operation = |acl: &Acl| Acl { operation: Operation::All, ..acl.clone() };
    acls.small_sort_by_key(|acl| (acl.principal.clone(), without_operation(acl), acl.operation));
    let row = |acls: &[Acl]| {
        let acl = &acls[0];
        let mut removal = Action::remove_acl(acl);
        if let Action::Security(SecurityAction::RemoveAcl { operations, .. }) = &mut removal {
            *operations = acls.iter().map(|acl| acl.operation).collect();
        }
        AclRow {
            principal: acl.principal.clone(),
            is_denied: acl.permission == Permission::Deny,
            operations: acls.iter().map(|acl| acl.operation.tool_name()).collect::<Vec<_>>().join(", "),
            resource_type: acl.resource_type.label().to_owned(),
            resource_name: acl.resource_name.clone(),
            is_prefixed: acl.pattern_type == PatternType::Prefixed,
            host: Some(acl.host.clone()).filter(|host| host != WILDCARD),
            remove_action: is_of_user(acl).then(|| removal.to_string()),
        }
    };
    acls.chunk_by(|one, next| without_operation(one) == without_operation(next)).map(row).collect()
}

fn users(world: &World, broker: &Node) -> Vec<UserRow> {
    let mut rows: SmallMap<String, UserRow> = SmallMap::new();
    for user in broker.users() {
        let mechanisms = user.mechanisms.iter().map(ToString::to_string).collect();
        rows.insert(user.name.clone(), UserRow { name: user.name, mechanisms, ..UserRow::default() });
    }
    for connection in world.client_connections() {
        let name = connection.principal.name();
        if !is_internal(connection.principal) && *connection.principal != Principal::anonymous() {
            let new_row = || UserRow { name: name.to_owned(), ..UserRow::default() };
            rows.entry(name.to_owned()).or_insert_with(new_row).connections += 1;
        }
    }
    for action in world.client_actions() {
        let Action::Add(client) = action else { continue };
        let login = client.login().cloned().unwrap_or_default();
        if let Some(row) = rows.get_mut(login.user.as_deref().unwrap_or(client.name())) {
            row.has_issued_password |= login.password.is_none() && login.mechanism.is_none();
        }
    }
    rows.values().cloned().collect()
}

/// Whether this is the principal of the nodes, or of the page itself.
fn is_internal(principal: &Principal) -> bool {
    *principal == host_principal() || [NODE_USER, NODE_SUBJECT].contains(&principal.name())
}

fn is_of_user(acl: &Acl) -> bool {
    acl.principal.starts_with("User:")
}

/// Such as `Read on group`.
fn permission(acl: &Acl) -> String {
    format!("{} on {}", acl.operation.tool_name(), acl.resource_type.label().to_lowercase())
}
