//! Holds back a delayed request, and the later requests of its connection.

use std::collections::VecDeque;

use bytes::Bytes;
use shore_base::{ConnId, Duration, Instant};
use shore_wire::frame::is_fire_and_forget;

use crate::queue::Pending;
use crate::world::Engine;

/// The limit for all connections together. Above it a delay ends early, which loses no request.
const MAX_HELD_BYTES: usize = 32 << 20;
/// Counted for each request, so that tiny ones are limited too.
const REQUEST_OVERHEAD_BYTES: usize = 1 << 10;

#[derive(Clone, Debug, Default)]
pub(super) struct HeldRequests {
    /// While `release_at` is set, the first one is the delayed request, which the rules have seen already.
    frames: VecDeque<Bytes>,
    bytes: usize,
    release_at: Option<Instant>,
    /// The client has closed the connection, and the node notices that after the last of these requests.
    is_close_deferred: bool,
}

impl Engine {
    pub(super) fn hold_request(&mut self, conn: ConnId, frame: Bytes, delay: Duration) {
        let release_at = self.now + delay;
        let Some(held) = self.held_requests(conn) else { return };
        held.bytes += size_of_request(&frame);
        held.frames.push_front(frame);
        held.release_at = Some(release_at);
        self.queue.push(release_at, Pending::Released { conn }, self.recorder.cause);
    }

    pub(super) fn queue_behind_delay(&mut self, conn: ConnId, frame: Bytes) {
        let Some(held) = self.held_requests(conn) else { return };
        held.bytes += size_of_request(&frame);
        held.frames.push_back(frame);
        if self.held_bytes() > MAX_HELD_BYTES {
            self.release_requests(conn);
        }
    }

    /// Whether a rule may delay another request. Half of the limit is left for requests behind the delayed ones.
    pub(super) fn has_room_for_delay(&self) -> bool {
        self.held_bytes() <= MAX_HELD_BYTES / 2
    }

    /// Releases the held requests of a connection if their delay is over. Ignores the timer of a delay that ended
    /// early.
    pub(crate) fn end_delay(&mut self, conn: ConnId) {
        let now = self.now;
        if self.held_requests(conn).is_some_and(|held| held.release_at.is_some_and(|at| at <= now)) {
            self.release_requests(conn);
        }
    }

    /// Returns whether the client's close has to wait. A producer with `acks=0` counts its records as sent and closes,
    /// so they must still arrive. Any other client that closes has given its requests up.
    pub(crate) fn defer_close(&mut self, conn: ConnId) -> bool {
        let Some(connection) = self.links.get_mut(conn) else { return false };
        let is_intact = !connection.dropped && !connection.is_node_closed;
        let held = &mut connection.interception.held;
        held.is_close_deferred = is_intact && held.frames.iter().any(|frame| is_fire_and_forget(frame));
        held.is_close_deferred
    }

    /// Delivers the delayed request, and the later ones until a rule delays one of them.
    fn release_requests(&mut self, conn: ConnId) {
        let Some(connection) = self.links.get_mut(conn) else { return };
        let node = connection.node;
        let is_intact = !connection.dropped && !connection.is_node_closed;
        connection.interception.held.release_at = None;
        if let Some(frame) = connection.interception.held.pop().filter(|_| is_intact) {
            self.deliver_request(node, conn, frame);
        }
        while let Some(frame) = self.held_requests(conn).and_then(HeldRequests::pop) {
            self.deliver_sent_request(conn, frame);
        }
        if self.held_requests(conn).is_some_and(|held| held.is_close_deferred && !held.is_delayed()) {
            self.notify_node_of_close(conn);
        }
    }

    fn held_requests(&mut self, conn: ConnId) -> Option<&mut HeldRequests> {
        Some(&mut self.links.get_mut(conn)?.interception.held)
    }

    fn held_bytes(&self) -> usize {
        self.links.iter().map(|(_, connection)| connection.interception.held.bytes).sum()
    }
}

impl HeldRequests {
    pub fn is_delayed(&self) -> bool {
        self.release_at.is_some()
    }

    fn pop(&mut self) -> Option<Bytes> {
        if self.is_delayed() {
            return None;
        }
        self.frames.pop_front().inspect(|frame| self.bytes -= size_of_request(frame))
    }
}

fn size_of_request(frame: &Bytes) -> usize {
    frame.len() + REQUEST_OVERHEAD_BYTES
}
