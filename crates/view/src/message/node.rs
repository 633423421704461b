//! Brokers and controllers, with their injected faults.

use std::rc::Rc;

use serde::{Deserialize, Serialize};

use crate::text;

/// A broker or a controller, or both.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Node {
    pub id: i32,
    pub is_broker: bool,
    pub is_controller: bool,
    pub state: NodeState,
    /// For a broker, its `broker.rack`.
    pub zone: Option<Rc<str>>,
    /// This controller leads the quorum.
    pub is_active: bool,
    /// The quorum epoch that this controller knows. 0 for other nodes.
    pub epoch: i32,
    /// The end offset of this controller's metadata log. 0 for other nodes.
    pub metadata_end: i64,
    /// The broker is fenced, for example after missed heartbeats or a shutdown, or it has not registered yet.
    pub is_fenced: bool,
    pub down_since_micros: Option<u64>,
    /// When the active controller will fence this broker. Set only while its heartbeats cannot arrive.
    pub session_end_micros: Option<u64>,
    /// The open connections of clients.
    pub connections: u32,
    /// The number of requests that the node has received from clients.
    pub requests: u64,
    /// The `HOST:PORT` that a broker tells clients.
    pub advertised_address: Rc<str>,
    pub machine: MachineMetrics,
    pub faults: Faults,
}

/// What an operator could measure on a node's machine. An incident hides the [`Faults`], but not these.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MachineMetrics {
    /// How long a small write to the disk takes. `None` if writes fail.
    pub write_micros: Option<u64>,
    /// The shortest round trip to another node.
    pub ping_micros: u64,
    /// The nodes to which its link is cut.
    pub unreachable: Vec<i32>,
}

impl Node {
    /// `Broker 1`, or `Controller 1` for a node that is not a broker.
    pub fn name(&self) -> String {
        format!("{} {}", if self.is_broker { "Broker" } else { "Controller" }, self.id)
    }

    /// `down for 5 s`, or only `down` if the time is not known.
    pub fn downtime_text(&self, now_micros: u64) -> String {
        match self.down_since_micros {
            Some(since) => format!("down for {} s", now_micros.saturating_sub(since) / 1_000_000),
            None => "down".to_owned(),
        }
    }
}

/// The faults that were injected into a node's disk and links.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Faults {
    pub disk: DiskState,
    /// The nodes that this node cannot reach.
    pub cut_off: Vec<i32>,
    /// The node cannot reach any other node.
    pub is_isolated: bool,
    pub has_slow_links: bool,
}

impl Faults {
    /// `slow disk, 1 link cut`, or an empty string.
    pub fn text(&self) -> String {
        let disk = self.disk.text();
        let disk = if self.disk == DiskState::Normal { String::new() } else { format!("{disk} disk") };
        text::join_non_empty([&disk, &self.links_text()])
    }

    /// `1 link cut, slow links`, or an empty string.
    pub fn links_text(&self) -> String {
        let cut = match self.cut_off.len() {
            0 => String::new(),
            _ if self.is_isolated => "isolated".to_owned(),
            count => format!("{} cut", text::count(count, "link")),
        };
        let slow = if self.has_slow_links { "slow links" } else { "" };
        text::join_non_empty([&cut, slow])
    }
}

/// The fault that was injected into a disk, if any.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum DiskState {
    #[default]
    Normal,
    Slow,
    Full,
    /// Reads and writes fail.
    Failing,
    /// The disk is read-only.
    Locked,
}

impl DiskState {
    /// An adjective that fits before "disk".
    pub fn text(self) -> &'static str {
        match self {
            Self::Normal => "normal",
            Self::Slow => "slow",
            Self::Full => "full",
            Self::Failing => "failing",
            Self::Locked => "read-only",
        }
    }
}

/// The state of a node's process. A running broker can still be fenced.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum NodeState {
    #[default]
    Down,
    Starting,
    Running,
    Stopping,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_are_described_as_text() {
        let slow = Faults { disk: DiskState::Slow, cut_off: vec![2], ..Faults::default() };
        assert_eq!(slow.text(), "slow disk, 1 link cut");
        let links = Faults { cut_off: vec![1, 2], has_slow_links: true, ..Faults::default() };
        assert_eq!(links.text(), "2 links cut, slow links");
        assert_eq!(Faults::default().text(), "");
    }
}
