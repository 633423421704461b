//! The link between two clusters. In each direction, packets leave one after the other, as fast as the bandwidth allows.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};
use shore_base::{Duration, Instant};
use shore_engine::{Packet, Payload};

use super::Side;

/// The settings and the fault of the link between the clusters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkState {
    /// One way.
    pub latency: Duration,
    /// In bytes per second, for each direction. `None` is no limit.
    pub bandwidth: Option<u64>,
    /// The link holds back all packets, as TCP does until it can deliver them.
    pub is_cut: bool,
}

#[derive(Clone, Default)]
pub(crate) struct ClusterLink {
    pub state: LinkState,
    /// By the side that sends.
    directions: [Direction; 2],
}

#[derive(Clone, Default)]
struct Direction {
    /// Each with the time at which it was sent.
    packets: VecDeque<(Instant, Packet)>,
    /// When the packet before these had left completely.
    free_at: Instant,
}

impl Default for LinkState {
    /// About the distance between the coasts of a continent.
    fn default() -> Self {
        Self { latency: Duration::from_millis(35), bandwidth: None, is_cut: false }
    }
}

impl ClusterLink {
    pub fn send(&mut self, now: Instant, from: Side, packets: Vec<Packet>) {
        for packet in packets {
            if matches!(packet.payload, Payload::Disconnect) {
                // Nobody reads these responses, so TCP would stop sending them.
                self.discard(from.other(), |it| it.conn == packet.conn && matches!(it.payload, Payload::Response(_)));
            }
            self.directions[from as usize].packets.push_back((now, packet));
        }
    }

    /// Loses the packets on their way that `is_lost` selects.
    pub fn discard(&mut self, from: Side, is_lost: impl Fn(&Packet) -> bool) {
        self.directions[from as usize].packets.retain(|(_, packet)| !is_lost(packet));
    }

    pub fn set_cut(&mut self, now: Instant, is_cut: bool) {
        if std::mem::replace(&mut self.state.is_cut, is_cut) {
            for direction in &mut self.directions {
                direction.free_at = now;
            }
        }
    }

    /// When the next packet arrives, and who has sent it.
    pub fn next_arrival(&self) -> Option<(Instant, Side)> {
        let arrival = |from: Side| Some((self.departure(from)? + self.state.latency, from));
        Side::BOTH.into_iter().filter_map(arrival).min()
    }

    /// Takes a packet that has arrived by then, with the side that receives it.
    pub fn take_arrival(&mut self, until: Instant) -> Option<(Side, Packet)> {
        let (_, from) = self.next_arrival().filter(|(at, _)| *at <= until)?;
        self.directions[from as usize].free_at = self.departure(from)?;
        let (_, packet) = self.directions[from as usize].packets.pop_front()?;
        Some((from.other(), packet))
    }

    /// When the last byte of the oldest packet leaves.
    fn departure(&self, from: Side) -> Option<Instant> {
        let Direction { packets, free_at } = &self.directions[from as usize];
        let (sent_at, packet) = packets.front().filter(|_| !self.state.is_cut)?;
        let bytes = match &packet.payload {
            Payload::Request(frame) | Payload::Response(frame) => frame.len() as u64,
            _ => 0,
        };
        let micros = self.state.bandwidth.map_or(0, |bandwidth| bytes * 1_000_000 / bandwidth);
        Some(*sent_at.max(free_at) + Duration::from_micros(micros))
    }
}
