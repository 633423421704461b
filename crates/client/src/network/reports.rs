//! Reports about requests and connections, for owners that measure them.

use shore_base::{Instant, SmallMap};
use shore_wire::api::ApiKey;

use super::{Network, Target};

/// Collects the reports that the owner has asked for. By default there are none.
#[derive(Clone, Debug, Default)]
pub struct Reports {
    /// The owner can change it at any time.
    pub level: ReportLevel,
    /// A likely reason why no broker serves the client, for the owner to add to a timeout. It is set at every level.
    pub hint: Option<&'static str>,
    collected: Vec<NetworkReport>,
    /// The last reported size of each queue.
    queue_sizes: SmallMap<Target, u32>,
}

/// Which reports a client collects.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum ReportLevel {
    #[default]
    Nothing,
    Failures,
    /// Also the responses to heartbeats.
    Heartbeats,
    Everything,
}

/// Something that happened on the connection to a node.
#[derive(Clone, Debug)]
pub struct NetworkReport {
    /// `None` for a bootstrap address.
    pub node: Option<i32>,
    /// Host and port.
    pub address: String,
    pub kind: ReportKind,
}

/// What a [`NetworkReport`] is about.
#[derive(Clone, Copy, Debug)]
pub enum ReportKind {
    Sent(RequestInfo),
    /// `size` is that of the response in bytes, or 0 for a request that gets none.
    Completed {
        request: RequestInfo,
        size: u32,
    },
    TimedOut(RequestInfo),
    /// The client has failed to connect to a broker that it needs, or to every bootstrap address.
    Unreachable,
    /// This many batches wait because too many requests are in flight.
    QueueSize(u32),
    /// See [`ClientConfig::asks_for_credentials`](crate::ClientConfig::asks_for_credentials).
    NeedsCredentials,
}

/// The header fields of a request, and when it was sent.
#[derive(Clone, Copy, Debug)]
pub struct RequestInfo {
    pub api_key: i16,
    pub version: i16,
    pub correlation_id: i32,
    pub sent_at: Instant,
}

impl Reports {
    /// Removes the collected reports, oldest first.
    pub fn take(&mut self) -> Vec<NetworkReport> {
        core::mem::take(&mut self.collected)
    }
}

impl<T> Network<T> {
    pub(super) fn report(&mut self, target: Target, kind: ReportKind) {
        let level = match kind {
            ReportKind::NeedsCredentials => ReportLevel::Nothing,
            ReportKind::TimedOut(_) | ReportKind::Unreachable => ReportLevel::Failures,
            ReportKind::Completed { request, .. } if request.api_key == ApiKey::Heartbeat.key() => {
                ReportLevel::Heartbeats
            }
            _ => ReportLevel::Everything,
        };
        if self.reports.level < level {
            return;
        }
        let node = match target {
            Target::Bootstrap(_) => None,
            Target::Broker(id) | Target::Coordinator(id) => Some(id),
        };
        let address = self.address(target).map(|(host, port)| format!("{host}:{port}")).unwrap_or_default();
        self.reports.collected.push(NetworkReport { node, address, kind });
    }

    /// Reports the size of a queue if it has changed.
    pub fn report_queue_size(&mut self, target: Target, size: u32) {
        if self.reports.queue_sizes.insert(target, size).unwrap_or(0) != size {
            self.report(target, ReportKind::QueueSize(size));
        }
    }
}
