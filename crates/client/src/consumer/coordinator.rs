//! Finds the coordinator of the consumer's group.

use bytes::Bytes;
use shore_base::Instant;
use shore_wire::error::ErrorCode;
use shore_wire::messages::FindCoordinatorRequest;

use super::{Consumer, Purpose};
use crate::coordinator::{CoordinatorType, decode_coordinator, find_coordinator};
use crate::error::{ClientError, is_retriable};
use crate::network::Target;

/// The group's coordinator, or the state of its discovery.
#[derive(Clone, Debug)]
pub(super) enum Coordinator {
    Unknown,
    Finding { attempts: u32 },
    Waiting { until: Instant, attempts: u32 },
    Known(i32),
}

impl Consumer {
    /// The coordinator, if it is ready for requests.
    pub(super) fn coordinator_ready(&mut self) -> Option<Target> {
        self.coordinator_ready_below(self.config.max_in_flight)
    }

    /// The coordinator if it is connected, regardless of the in-flight limit. For requests that cannot wait.
    pub(super) fn coordinator_connected(&mut self) -> Option<Target> {
        self.coordinator_ready_below(u32::MAX)
    }

    fn coordinator_ready_below(&mut self, in_flight: u32) -> Option<Target> {
        let Coordinator::Known(id) = self.coordinator else { return None };
        let target = Target::Coordinator(id);
        self.network.ensure_ready_below(self.now, target, in_flight).then_some(target)
    }

    pub(super) fn find_coordinator(&mut self) {
        let attempts = match self.coordinator {
            Coordinator::Unknown => 0,
            Coordinator::Waiting { until, attempts } if until <= self.now => attempts,
            _ => return,
        };
        let Some(target) = self.network.any_ready_target(self.now) else { return };
        let Some(version) = self.network.version::<FindCoordinatorRequest>(target, 6) else { return };
        let request = find_coordinator(CoordinatorType::Group, self.group_id(), version);
        if self.network.send(self.now, target, version, &request, Purpose::FindCoordinator).is_ok() {
            self.coordinator = Coordinator::Finding { attempts };
        }
    }

    pub(super) fn handle_coordinator(&mut self, version: i16, frame: Bytes) {
        match decode_coordinator(version, frame) {
            Ok((0, id)) => {
                self.coordinator = Coordinator::Known(id);
                if !self.network.cluster.brokers.contains_key(&id) {
                    self.network.refresh_metadata();
                }
            }
            Ok((code, _)) if !is_retriable(code) => {
                let error = ClientError::from_code(code);
                if error.is_denial() {
                    self.give_up_commit(&error);
                    self.mark_coordinator_unknown();
                }
                self.fail("finding the coordinator", error);
            }
            _ => self.mark_coordinator_unknown(),
        }
    }

    /// After a disconnect, a share session has ended, and the coordinator may have moved to another broker.
    pub(super) fn handle_disconnect(&mut self, target: Target) {
        if let Target::Broker(node) = target {
            self.end_share_session(node, ErrorCode::NetworkException.code());
        }
        if matches!(self.coordinator, Coordinator::Known(id) if target == Target::Coordinator(id)) {
            self.mark_coordinator_unknown();
        }
    }

    /// Schedules coordinator discovery after a backoff.
    pub(super) fn mark_coordinator_unknown(&mut self) {
        let attempts = match self.coordinator {
            Coordinator::Finding { attempts } | Coordinator::Waiting { attempts, .. } => attempts + 1,
            _ => 1,
        };
        let until = self.now + self.network.backoff(attempts);
        self.coordinator = Coordinator::Waiting { until, attempts };
    }
}
