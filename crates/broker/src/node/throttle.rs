//! Mutes the connections of throttled clients, and limits the rate of new connections.

use shore_base::{ConnId, Duration, Instant, SmallMap};
use shore_wire::security::Principal;

use super::{Node, Output};
use crate::event::Event;
use crate::quota::{CONNECTION_CREATION_RATE, connection_quota};
use crate::rate::{Rate, Sensors, Windows};
use crate::security::listeners::ListenerId;
use crate::security::{Origin, Peer};

const MAX_CREATION_RATE: &str = "max.connection.creation.rate";
/// More than hosts let a connection have in flight, unless its requests have `acks=0`.
const MAX_MUTED_BYTES: usize = 160 << 20;

#[derive(Clone, Default)]
pub(super) struct Throttles {
    /// Invariant: these are the connections that `Connections` has as muted.
    muted: SmallMap<ConnId, Mute>,
    /// The new connections of all clients, and of each address.
    connection_rate: Rate,
    address_rates: Sensors<Rate>,
    /// Connections are accepted one after the other, so a delay also applies to those behind it.
    accepts_from: Instant,
}

#[derive(Clone, Copy, Default)]
struct Mute {
    until: Instant,
    /// Whether the connection is closed at the end, because its address has exceeded its quota.
    is_refused: bool,
}

impl Throttles {
    pub fn next_wake(&self) -> Option<(Instant, &'static str)> {
        self.muted.values().map(|mute| mute.until).min().map(|at| (at, "end of a throttle"))
    }

    pub fn drop_connection(&mut self, conn: ConnId) {
        self.muted.remove(&conn);
    }
}

impl Node {
    /// Serves no further request of a connection before `until`. Requests in service still get their responses.
    pub(super) fn mute(&mut self, conn: ConnId, until: Instant) {
        if self.connections.set_muted(conn, true) {
            let mute = self.throttles.muted.entry(conn).or_default();
            mute.until = mute.until.max(until);
        }
    }

    /// Closes a muted connection whose client goes on sending. Hosts apply no backpressure to requests with `acks=0`.
    pub(super) fn limit_backlog(&mut self, conn: ConnId) {
        if !self.throttles.muted.is_empty() && self.connections.muted_bytes(conn) > MAX_MUTED_BYTES {
            self.drop_connection(conn);
            let reason = "the client sends far more than its quota allows; use acks=1, or raise the quota".to_owned();
            self.outputs.push_back(Output::Close { conn, reason });
        }
    }

    pub(super) fn end_throttles(&mut self) {
        while let Some((&conn, &mute)) = self.throttles.muted.iter().find(|(_, mute)| mute.until <= self.now) {
            self.throttles.muted.remove(&conn);
            if mute.is_refused {
                self.drop_connection(conn);
                let reason = format!("its address has exceeded the quota {CONNECTION_CREATION_RATE}");
                self.outputs.push_back(Output::Close { conn, reason });
            } else {
                self.connections.set_muted(conn, false);
            }
        }
    }

    /// Counts a new connection to a broker. As in Kafka, a connection above the broker's rate is accepted late, and one
    /// above the quota of its address is closed late. Each delay is at most one sample window.
    pub(super) fn throttle_connection(&mut self, conn: ConnId, listener: ListenerId, peer: &Peer) {
        let Some(broker) = self.phase.machines().and_then(|machines| machines.broker.as_ref()) else { return };
        if listener == ListenerId::Controller || peer.origin == Origin::Host {
            return;
        }
        let windows = Windows::of_clients(&broker.env.settings);
        let admit = |rate: &mut Rate, at: Instant, limit: u64| {
            rate.record(at, windows, 0);
            Duration::from_millis(windows.millis.min(rate.throttle_ms(at, windows, 1, limit) as u64))
        };
        let throttles = &mut self.throttles;
        let mut mute = Mute { until: self.now, is_refused: false };
        let limit = broker.env.settings.int(MAX_CREATION_RATE);
        // Clients must not be able to delay replication, if it has a listener of its own.
        let is_protected = || listener == self.config.inter_broker_listener() && self.config.listeners().len() > 1;
        if limit != i32::MAX && !is_protected() {
            let at = throttles.accepts_from.max(self.now);
            mute.until = at + admit(&mut throttles.connection_rate, at, limit as u64);
            throttles.connection_rate.record(at, windows, 1);
            throttles.accepts_from = mute.until;
        }
        if let Some(limit) = connection_quota(&broker.env.metadata, &peer.host) {
            let rate = throttles.address_rates.get(self.now, &peer.host, windows.total());
            let delay = admit(rate, self.now, limit);
            mute = Mute { until: mute.until + delay, is_refused: !delay.is_zero() };
            rate.record(self.now, windows, u64::from(!mute.is_refused));
        }
        if mute.until == self.now {
            return;
        }
        throttles.muted.insert(conn, mute);
        self.connections.set_muted(conn, true);
        if self.observed {
            self.outputs.push_back(Output::Event(Event::Throttled {
                conn,
                principal: Principal::anonymous(),
                client_id: String::new(),
                quota: if mute.is_refused { CONNECTION_CREATION_RATE } else { MAX_CREATION_RATE },
                millis: mute.until.since(self.now).as_millis() as u32,
            }));
        }
    }
}
