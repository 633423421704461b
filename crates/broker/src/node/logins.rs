//! Opens inbound connections, and carries out what their authentication decides.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use shore_base::{ConnId, Instant, SmallMap};
use shore_wire::security::acl::Acl;
use shore_wire::security::{Entropy, Principal};

use super::{Node, Output};
use crate::connection::End;
use crate::event::Event;
use crate::node_config::NodeConfig;
use crate::request::RequestId;
use crate::security::authentication::{Authentication, LOGIN_TIMEOUT, LoginFailure, Verdict};
use crate::security::listeners::ListenerId;
use crate::security::mechanisms::Context;
use crate::security::policy::Policies;
use crate::security::{Peer, Session, printable};

/// The logins that are under way.
#[derive(Clone)]
pub(super) struct Logins {
    pub policies: Policies,
    entropy: Entropy,
    /// When a login times out, or its failure is reported. An entry does nothing if the login has succeeded.
    deadlines: BTreeSet<(Instant, ConnId)>,
    failures: SmallMap<ConnId, (RequestId, LoginFailure)>,
}

impl Logins {
    pub fn new(config: &NodeConfig) -> Result<Self, String> {
        Ok(Self {
            policies: Policies::new(config)?,
            entropy: Entropy::new(config.secret.derive("server nonces"), config.seed),
            deadlines: BTreeSet::new(),
            failures: SmallMap::new(),
        })
    }

    pub fn next_wake(&self) -> Option<(Instant, &'static str)> {
        self.deadlines.first().map(|(at, _)| (*at, "deadline of a login"))
    }
}

impl Node {
    /// The principal of a connection. `None` until it has logged in, and after it has closed.
    pub fn principal(&self, conn: ConnId) -> Option<&Principal> {
        let authentication = self.connections.authentication(conn)?;
        authentication.has_principal().then(|| &authentication.session().principal)
    }

    /// Whether this broker would allow the principal of an ACL its operation on its resource, from `host`. The error
    /// has the DENY ACL if one is the reason.
    pub fn check_access(&self, wanted: &Acl, host: &str) -> Result<(), Option<Acl>> {
        let broker = self.phase.machines().and_then(|machines| machines.broker.as_ref()).ok_or(None)?;
        broker.env.authorizer.explain(&broker.env.metadata.acls, wanted, host)
    }

    /// The end of the committed metadata that this node has applied. `None` while it starts.
    pub fn committed_metadata_end(&self) -> Option<i64> {
        Some(self.phase.machines()?.quorum.committed().next_offset)
    }

    /// Warns of stored users or ACLs that have no effect, as after a restart without the security options.
    pub(super) fn warn_of_unused_security(&mut self) {
        let Some(broker) = self.phase.machines().and_then(|machines| machines.broker.as_ref()) else { return };
        let has_sasl = || self.config.listeners().iter().any(|listener| listener.protocol.has_sasl());
        if !broker.env.metadata.scram_credentials.is_empty() && !has_sasl() {
            let warning = "the cluster has users, but no listener has SASL, so clients connect without a login";
            self.outputs.push_back(Output::Log(warning.to_owned()));
        }
        if broker.env.metadata.acls.iter().next().is_some() && !broker.env.authorizer.is_enabled {
            let warning = "the cluster has ACLs, but the authorizer is off, so all clients may do everything";
            self.outputs.push_back(Output::Log(warning.to_owned()));
        }
    }

    /// Opens a connection. The requests of clients have to wait until the broker is ready.
    pub(super) fn open_connection(&mut self, conn: ConnId, listener: ListenerId, peer: &Peer, is_client: bool) {
        match Authentication::new(self.logins.policies.get(listener).clone(), peer) {
            Ok(authentication) => {
                if !authentication.has_principal() {
                    self.logins.deadlines.insert((self.now + LOGIN_TIMEOUT, conn));
                }
                self.connections.open(conn, listener.role(), authentication, is_client);
            }
            Err(reason) => self.close_failed_login(conn, None, reason),
        }
    }

    /// Returns the session of a request that is to be served. Otherwise the frame belongs to a login, or is refused.
    pub(super) fn authenticate(&mut self, id: RequestId, conn: ConnId, frame: &Bytes) -> Option<Arc<Session>> {
        let wall = self.wall();
        let authentication = self.connections.authentication_mut(conn)?;
        if let Some(session) = authentication.session_without_expiry() {
            return Some(session);
        }
        let machines = self.phase.machines()?;
        let mut context = Context {
            now: self.now,
            wall,
            image: &machines.quorum.committed().image,
            secret: self.config.secret,
            entropy: &mut self.logins.entropy,
        };
        match authentication.check(&mut context, frame) {
            Verdict::Serve(session) => return Some(session),
            Verdict::Respond(frame) => self.end_request(id, End::Response(frame)),
            Verdict::Close(reason) if authentication.has_principal() => self.close_connection(conn, reason),
            Verdict::Close(reason) => self.close_failed_login(conn, None, reason),
            Verdict::Fail(failure) => {
                self.logins.deadlines.insert((self.now + authentication.failure_delay(), conn));
                self.logins.failures.insert(conn, (id, failure));
                self.connections.set_blocking(id, true);
            }
        }
        None
    }

    pub(super) fn handle_login_deadlines(&mut self) {
        while let Some(&(_, conn)) = self.logins.deadlines.first().filter(|(at, _)| *at <= self.now) {
            self.logins.deadlines.pop_first();
            if let Some((request, LoginFailure { response, user, reason })) = self.logins.failures.remove(&conn) {
                self.end_request(request, response.map_or(End::NoResponse, End::Response));
                self.close_failed_login(conn, user, reason);
            } else if self.connections.has(conn) && self.principal(conn).is_none() {
                self.time_out_login(conn);
            }
        }
    }

    fn time_out_login(&mut self, conn: ConnId) {
        if self.phase.machines().is_some_and(|machines| machines.is_ready) {
            self.close_failed_login(conn, None, format!("no login within {} s", LOGIN_TIMEOUT.as_secs()));
        } else {
            self.close_connection(conn, "the node is not ready for a login yet".to_owned());
        }
    }

    fn close_failed_login(&mut self, conn: ConnId, user: Option<String>, reason: String) {
        let user = user.as_deref().map(printable);
        let reason = printable(&reason);
        let line = match &user {
            Some(user) => format!("authentication of {user} failed: {reason}"),
            None => format!("authentication failed: {reason}"),
        };
        if self.observed {
            self.outputs.push_back(Output::Event(Event::LoginFailed { conn, user, reason }));
        }
        self.close_connection(conn, line);
    }
}
