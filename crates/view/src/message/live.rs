//! What only the page of a running broker shows: its real clients, and the advice about them.

use std::rc::Rc;

use serde::{Deserialize, Serialize};

use super::{FromCluster, Query};

/// The body of an HTTP request from the page to its broker, which takes the place of the worker.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct LiveRequest {
    /// The page chooses it. A broker responds to an unknown session with [`FromCluster::Opened`] and the whole screen.
    pub session: u64,
    pub messages: Vec<ToBroker>,
}

/// What a page can ask of a running broker. The response to a message with an `id` repeats it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum ToBroker {
    /// The page is ready to draw, so the broker may send one delta.
    RequestFrame,
    /// The page shows the partitions of internal topics, or hides them. At first they are hidden.
    ShowInternal(bool),
    /// The page lists the requests between nodes, or hides them. At first they are hidden.
    ShowNodeRequests(bool),
    /// Executes an action, given in its text form.
    Act {
        id: u32,
        action: Rc<str>,
    },
    /// Hides a [`Finding`] until the broker restarts.
    Dismiss {
        id: u32,
        finding: u32,
    },
    Query {
        id: u32,
        query: Query,
    },
}

/// The response to a [`LiveRequest`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct LiveResponse {
    pub messages: Vec<FromCluster>,
    /// The pause before the next request, unless the visitor does something. It grows with the cluster.
    pub pause_millis: u32,
}

/// The state of a broker that serves the page.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LiveStatus {
    pub address: Rc<Address>,
    /// Whether a client of the user has connected since the broker started.
    pub has_had_clients: bool,
    /// The broker still reads its logs to count their records, so counts and lags can be too high.
    pub is_counting: bool,
    /// The topics that got records in the last seconds, with their rates in thousandths of a record per second.
    pub topic_rates: Vec<(Rc<str>, u32)>,
    /// Warnings first, and resolved findings last.
    pub findings: Vec<Finding>,
    /// The mistakes that no client has made.
    pub passed_checks: Vec<Rc<str>>,
    /// The name and the action of each rule that can still hit a request.
    pub rules: Vec<(Rc<str>, Rc<str>)>,
}

/// What a client needs to connect to the first listener.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Address {
    /// `HOST:PORT` of the first broker.
    pub bootstrap: String,
    /// The `security.protocol`.
    pub protocol: String,
    /// `None` without SASL.
    pub mechanism: Option<String>,
    /// The path of the CA's certificate, if the host has a file for it.
    pub ca_file: Option<String>,
}

/// A client as the brokers see it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LiveClient {
    /// The client id as it is in the requests. For a pool, it is the beginning that all ids share.
    pub id: Rc<str>,
    /// The names of the producers in a pool. Empty for a single client.
    pub pool: Vec<Rc<str>>,
    /// The name and the version. `None` if the client has not reported them.
    pub software: Option<Rc<str>>,
    pub is_connected: bool,
    /// The labels and values for its card.
    pub figures: Vec<(Rc<str>, Rc<str>)>,
    /// For its panel: who it is, and what its requests show.
    pub identity: Vec<(Rc<str>, Rc<str>)>,
    pub behaviour: Vec<(Rc<str>, Rc<str>)>,
    /// The number of findings about it that are not resolved.
    pub findings: u32,
}

/// What the coordinator has seen of a group with real clients.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LiveGroup {
    pub stable_seconds: Option<u64>,
    /// In records, as `GET /lag` counts them.
    pub lag: Option<super::GroupLag>,
    /// The parts of that lag.
    pub topic_lags: Vec<(Rc<str>, i64)>,
    /// Newest first.
    pub rebalances: Vec<RebalanceRow>,
    /// The number of findings about it that are not resolved.
    pub findings: u32,
    /// The [`Finding::group_state`] of the first of them that has one.
    pub problem: Option<Rc<str>>,
}

/// A rebalance, without the partitions that have moved.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RebalanceRow {
    pub start_micros: u64,
    /// `None` while it is in progress.
    pub duration_micros: Option<u64>,
    pub reason: Rc<str>,
}

/// A mistake of a client, and what to do about it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// Stays the same while its texts change.
    pub id: u32,
    /// The mistake causes duplicates, loss or downtime.
    pub is_warning: bool,
    /// It has held earlier, but does not hold now.
    pub is_resolved: bool,
    /// The name of the client.
    pub client: Option<Rc<str>>,
    pub group: Option<Rc<str>>,
    pub title: Rc<str>,
    pub explanation: Rc<str>,
    pub evidence: Rc<str>,
    pub requests: Evidence,
    /// The code to use, in the spelling of the client's library. Empty if no setting helps.
    pub setting: Rc<str>,
    /// For the Java client: the same in Spring Boot's properties.
    pub spring_setting: Rc<str>,
    pub note: Rc<str>,
    /// The name and the title of a lesson.
    pub lesson: (Rc<str>, Rc<str>),
    /// The record at which a group is stuck.
    pub record: Option<RecordAddress>,
    /// The label that replaces the group's state on the page, such as `stuck`.
    pub group_state: Option<Rc<str>>,
}

/// Where a record is stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordAddress {
    pub topic: Rc<str>,
    pub partition: i32,
    pub offset: i64,
}

/// The requests behind a [`Finding`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Evidence {
    /// The beginning of their client id.
    pub client: Rc<str>,
    /// Empty for all APIs.
    pub api_keys: Vec<i16>,
    /// The group whose [`GroupTimeline`] belongs above them.
    pub group: Option<Rc<str>>,
}

/// The last minutes of a group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupTimeline {
    pub begin_micros: u64,
    pub end_micros: u64,
    pub lanes: Vec<HeartbeatLane>,
    /// The start and the number of each generation.
    pub generations: Vec<(u64, i32)>,
    /// The time and the text of each rebalance, newest first.
    pub rows: Vec<(u64, Rc<str>)>,
}

/// The heartbeats of one client.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeartbeatLane {
    pub client: Rc<str>,
    pub heartbeats: Vec<u64>,
    /// The pauses in which its session has expired.
    pub silences: Vec<(u64, u64)>,
    pub note: Rc<str>,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::encode;

    /// `bench/src/ui.rs` sends these bytes. It is in another workspace, and does not depend on this crate.
    #[test]
    fn the_benchmark_requests_a_frame() {
        let request = LiveRequest { session: 1, messages: vec![ToBroker::RequestFrame] };
        assert_eq!(encode(&request), [1, 1, 0]);
    }
}
