//! One member of a classic group.

use std::sync::Arc;

use bytes::Bytes;
use shore_wire::messages::JoinGroupRequest;
use shore_wire::messages::join_group_request::JoinGroupRequestProtocol;

use crate::group::input::Caller;
use crate::group::timer::TimerId;
use crate::request::RequestId;

#[derive(Clone, Debug)]
pub struct Member {
    pub id: Arc<str>,
    pub instance: Option<Arc<str>>,
    pub client_id: Arc<str>,
    pub client_host: Arc<str>,
    pub rebalance_timeout_ms: i32,
    pub session_timeout_ms: i32,
    /// The assignors that the member supports, in order of preference.
    pub protocols: Vec<Protocol>,
    pub assignment: Bytes,
    /// The member's first JoinGroup request is still waiting. The client has no member id yet and cannot send
    /// heartbeats, so the session timer keeps running.
    pub is_new: bool,
    /// The waiting JoinGroup request. Only the group's methods may change it, because they maintain `awaiting_join`.
    pub join: Option<Waiting>,
    /// The waiting SyncGroup request.
    pub sync: Option<Waiting>,
    pub session: Option<TimerId>,
}

/// An assignor that a member supports, and the member's metadata for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Protocol {
    pub name: Arc<str>,
    pub metadata: Bytes,
}

/// What a member may change when it joins again.
#[derive(Clone, Debug)]
pub struct MemberUpdate {
    pub protocols: Vec<Protocol>,
    pub rebalance_timeout_ms: i32,
    pub session_timeout_ms: i32,
    pub join: Option<Waiting>,
}

/// A waiting request, and the version for its response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Waiting {
    pub request: RequestId,
    pub version: i16,
}

impl Member {
    /// Whether a pending request keeps the session alive. The first JoinGroup does not.
    pub const fn has_satisfied_heartbeat(&self) -> bool {
        !self.is_new && (self.join.is_some() || self.sync.is_some())
    }

    /// Whether the member has exactly these protocols, with the same order and metadata.
    pub fn has_protocols(&self, protocols: &[JoinGroupRequestProtocol]) -> bool {
        self.protocols.len() == protocols.len()
            && self
                .protocols
                .iter()
                .zip(protocols)
                .all(|(own, requested)| *own.name == *requested.name && own.metadata == requested.metadata)
    }

    /// The member's metadata for a protocol.
    pub fn metadata(&self, protocol: Option<&str>) -> Bytes {
        let chosen = self.protocols.iter().find(|own| Some(&*own.name) == protocol);
        chosen.map(|chosen| chosen.metadata.clone()).unwrap_or_default()
    }
}

impl Protocol {
    /// Copies the protocols, because slices would keep the request's whole frame in memory.
    pub fn copy_all(protocols: &[JoinGroupRequestProtocol]) -> Vec<Self> {
        let copy = |requested: &JoinGroupRequestProtocol| Self {
            name: Arc::from(requested.name.as_str()),
            metadata: Bytes::copy_from_slice(&requested.metadata),
        };
        protocols.iter().map(copy).collect()
    }
}

impl MemberUpdate {
    pub fn new(request: &JoinGroupRequest, waiting: Waiting) -> Self {
        Self {
            protocols: Protocol::copy_all(&request.protocols),
            rebalance_timeout_ms: request.rebalance_timeout_ms,
            session_timeout_ms: request.session_timeout_ms,
            join: Some(waiting),
        }
    }
}

impl Waiting {
    pub const fn of(caller: &Caller<'_>) -> Self {
        Self { request: caller.request, version: caller.version }
    }
}
