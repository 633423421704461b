//! Records the requests of real clients, which can send a gigabyte per second.
//!
//! Their frames are parts of the host's large receive buffers, so the list must copy them. It copies only as much as a
//! reader could look at, and leaves out the rest.

use std::collections::btree_map::Entry;

use bytes::Bytes;
use shore_base::{ConnId, Instant};
use shore_sim::World;
use shore_wire::api::ApiKey;

use super::{Connection, Exchanges, SMALL_FRAME_BYTES, request_correlation_id};
use crate::capture::ledger;

/// For each of three kinds: Produce, Fetch and all other requests. So a busy producer displaces no other client.
const REQUESTS_PER_SECOND: u32 = 300;
const BYTES_PER_SECOND: usize = 2 << 20;

/// What the list has taken in the current second.
#[derive(Clone, Default)]
pub(super) struct Allowance {
    second: u64,
    /// By kind, for clients and for nodes.
    requests: [[u32; 3]; 2],
    bytes: usize,
}

impl Allowance {
    fn renew(&mut self, now: Instant) {
        let second = now.as_millis() / 1_000;
        if second != self.second {
            *self = Self { second, ..Self::default() };
        }
    }

    fn admit_request(&mut self, frame: &[u8], is_from_node: bool) -> bool {
        let kinds = [ApiKey::Produce, ApiKey::Fetch].map(|api| api.key().to_be_bytes());
        let kind = kinds.iter().position(|key| frame.starts_with(key)).unwrap_or(kinds.len());
        let count = self.requests[usize::from(is_from_node)][kind];
        let is_admitted = count < REQUESTS_PER_SECOND && self.admit_bytes(frame.len());
        self.requests[usize::from(is_from_node)][kind] += u32::from(is_admitted);
        is_admitted
    }

    fn admit_bytes(&mut self, bytes: usize) -> bool {
        let is_admitted = bytes <= SMALL_FRAME_BYTES || self.bytes + bytes <= BYTES_PER_SECOND;
        self.bytes += if is_admitted { bytes } else { 0 };
        is_admitted
    }
}

impl Exchanges {
    pub(super) fn add_live_request(&mut self, at: Instant, conn: ConnId, frame: &Bytes, world: &World) {
        if let Entry::Vacant(entry) = self.connections.entry(conn) {
            // A test can open the page after its clients have connected.
            let is_of_client = ledger(world).live().is_some_and(|live| live.client_of(conn).is_some());
            let Some(to) = world.node_of_connection(conn).filter(|_| is_of_client) else { return };
            entry.insert(Connection { to, from: None, newest_request: None });
        }
        let Some(connection) = self.connections.get_mut(&conn) else { return };
        self.allowance.renew(at);
        if self.allowance.admit_request(frame, connection.from.is_some()) {
            connection.newest_request = request_correlation_id(frame);
            self.add_request(at, conn, &Bytes::copy_from_slice(frame), world);
        }
    }

    /// The response consists of `parts`, after a prefix of `skipped` bytes.
    pub(super) fn add_live_response(&mut self, at: Instant, conn: ConnId, parts: &[Bytes], skipped: usize) {
        let Some(connection) = self.connections.get(&conn).copied() else { return };
        let mut bytes = parts.iter().flatten().copied().skip(skipped);
        let correlation_id = Some(i32::from_be_bytes(std::array::from_fn(|_| bytes.next().unwrap_or_default())));
        let is_awaited = correlation_id <= connection.newest_request
            && self.queue(connection).find(conn, correlation_id).is_some_and(|recorded| recorded.response.is_none());
        if !is_awaited {
            return;
        }
        let size = parts.iter().map(Bytes::len).sum::<usize>() - skipped;
        self.allowance.renew(at);
        let copy = match self.allowance.admit_bytes(size) {
            true => Bytes::from(parts.concat()).slice(skipped..),
            false => parts.iter().flatten().copied().skip(skipped).take(SMALL_FRAME_BYTES).collect(),
        };
        self.add_response(at, conn, &copy, size);
    }
}
