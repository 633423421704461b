//! The bytes that cross from one zone to another, for which clouds charge.

use shore_base::{ConnId, Instant};
use shore_engine::{Engine, Zone};

use crate::Ledger;

/// The bytes of the requests and responses from one zone to another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ZoneTraffic {
    pub from: Zone,
    pub to: Zone,
    /// In the order of [`Purpose::ALL`].
    pub bytes: [u64; 3],
}

/// What a connection is for. All its messages count, also heartbeats and metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    Producing,
    /// All connections between nodes, also those of the controllers.
    Replication,
    Consuming,
}

impl Purpose {
    pub const ALL: [Self; 3] = [Self::Producing, Self::Replication, Self::Consuming];

    pub const fn label(self) -> &'static str {
        match self {
            Self::Producing => "Producing",
            Self::Replication => "Replication",
            Self::Consuming => "Consuming",
        }
    }
}

impl Ledger {
    /// Counts a message that has arrived. `len` excludes its length prefix.
    pub(crate) fn record_crossing(
        &mut self,
        engine: &Engine,
        now: Instant,
        conn: ConnId,
        len: usize,
        is_request: bool,
    ) {
        let Some([client, node]) = engine.zones_of_connection(conn) else { return };
        let [from, to] = if is_request { [client, node] } else { [node, client] };
        let is_group_member = |actor| self.clients.get(&actor).is_some_and(|client| client.consumption.is_some());
        let purpose = match engine.actor_of_connection(conn) {
            None => Purpose::Replication,
            // A processor has connections of both kinds.
            Some(actor) if is_group_member(actor) && !self.connections.contains_key(&conn) => Purpose::Consuming,
            Some(_) => Purpose::Producing,
        };
        let traffic = self.metrics.traffic_at(now, "");
        bytes_between(&mut traffic.between_zones, from, to)[purpose as usize] += (size_of::<i32>() + len) as u64;
    }
}

pub(crate) fn bytes_between<'a>(all: &'a mut Vec<ZoneTraffic>, from: &Zone, to: &Zone) -> &'a mut [u64; 3] {
    let index = all.iter().position(|it| it.from == *from && it.to == *to).unwrap_or_else(|| {
        all.push(ZoneTraffic { from: from.clone(), to: to.clone(), bytes: [0; 3] });
        all.len() - 1
    });
    &mut all[index].bytes
}
