//! The schedule: everything that will happen, in order.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use shore_app::RequestId;
use shore_base::{ConnId, Instant, NodeId};

use crate::actor::ActorId;
use crate::catalogue::AnyAction;
use crate::event::EventId;

/// A scheduled message, disk completion or action.
#[derive(Clone, Debug)]
pub(crate) enum Pending {
    /// A client's attempt to connect reaches the node.
    Dialled { conn: ConnId },
    /// The client learns that the connection is open.
    Accepted { conn: ConnId },
    /// A request reaches its node.
    Request { conn: ConnId, frame: Bytes },
    /// A rule has delayed a request until now.
    Released { conn: ConnId },
    /// A response reaches its client.
    Response { conn: ConnId, frame: Bytes },
    /// The client learns that the connection is closed.
    ClosedForClient { conn: ConnId },
    /// The node learns that the connection is closed.
    ClosedForNode { conn: ConnId },
    /// An HTTP request or its response arrives.
    Http(RequestId),
    /// A disk completes its oldest store call. Ignored if `incarnation` is no longer the node's current one.
    Disk { node: NodeId, incarnation: u32 },
    /// A scheduled action.
    Act(Arc<dyn AnyAction>),
}

/// A state machine that asked to be woken at some time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum WakeTarget {
    Node(NodeId),
    Actor(ActorId),
    /// A timer of a program, by its number.
    Timer(u32),
    RollingRestart,
    Shutdown,
}

#[derive(Debug)]
pub(crate) enum Due {
    Pending(Pending, Option<EventId>),
    Wake(WakeTarget, &'static str),
}

/// The pending items, ordered by time and then by insertion, and the next wake-up of each state machine.
#[derive(Clone, Debug, Default)]
pub(crate) struct Queue {
    /// Most items are due after nearly all others, so an insertion moves few of them.
    pending: VecDeque<(Instant, Pending, Option<EventId>)>,
    wakes: BTreeMap<(Instant, WakeTarget), &'static str>,
    /// An index into `wakes`: the wake-up of each target.
    wake_times: BTreeMap<WakeTarget, (Instant, &'static str)>,
    /// The last wake-up's target and time, and how often that wake-up has repeated.
    last_wake: (Option<WakeTarget>, Instant, u32),
}

impl Queue {
    pub fn push(&mut self, at: Instant, pending: Pending, cause: Option<EventId>) {
        if self.pending.back().is_none_or(|(last, ..)| *last <= at) {
            return self.pending.push_back((at, pending, cause));
        }
        let index = self.pending.partition_point(|(other, ..)| *other <= at);
        self.pending.insert(index, (at, pending, cause));
    }

    /// Sets, moves or removes a wake-up.
    pub fn set_wake(&mut self, target: WakeTarget, wake: Option<(Instant, &'static str)>) {
        if self.wake_times.get(&target) == wake.as_ref() {
            return;
        }
        let old = match wake {
            Some(wake) => self.wake_times.insert(target, wake),
            None => self.wake_times.remove(&target),
        };
        if let Some((old, _)) = old {
            self.wakes.remove(&(old, target));
        }
        if let Some((at, reason)) = wake {
            self.wakes.insert((at, target), reason);
        }
    }

    pub fn check_for_busy_loop(&mut self, now: Instant, target: WakeTarget, reason: &str) {
        let (last, at, count) = &mut self.last_wake;
        if *last == Some(target) && *at == now {
            *count += 1;
            assert!(*count < 10_000, "{target:?} was woken 10,000 times in a row at {}: {reason}", now);
        } else {
            self.last_wake = (Some(target), now, 0);
        }
    }

    pub fn next_due(&self) -> Option<(Instant, &'static str)> {
        let pending = self.pending.front().map(|(at, pending, _)| (*at, pending.reason()));
        let wake = self.wakes.first_key_value().map(|((at, _), reason)| (*at, *reason));
        match (pending, wake) {
            (Some(pending), Some(wake)) if wake.0 < pending.0 => Some(wake),
            (None, wake) => wake,
            (pending, _) => pending,
        }
    }

    /// Takes the next item that is due at `until` or before. On a tie, messages come before wake-ups.
    pub fn pop(&mut self, until: Instant) -> Option<(Instant, Due)> {
        let pending = self.pending.front().map(|(at, ..)| *at).filter(|at| *at <= until);
        let wake = self.wakes.first_key_value().map(|((at, _), _)| *at).filter(|at| *at <= until);
        match (pending, wake) {
            (Some(pending), wake) if wake.is_none_or(|wake| pending <= wake) => {
                let (at, pending, cause) = self.pending.pop_front()?;
                Some((at, Due::Pending(pending, cause)))
            }
            (_, Some(_)) => {
                let ((at, target), reason) = self.wakes.pop_first()?;
                self.wake_times.remove(&target);
                Some((at, Due::Wake(target, reason)))
            }
            _ => None,
        }
    }
}

impl Pending {
    /// The connection that a message uses.
    pub fn conn(&self) -> Option<ConnId> {
        match *self {
            Self::Dialled { conn }
            | Self::Accepted { conn }
            | Self::Request { conn, .. }
            | Self::Released { conn }
            | Self::Response { conn, .. }
            | Self::ClosedForClient { conn }
            | Self::ClosedForNode { conn } => Some(conn),
            Self::Http(_) | Self::Disk { .. } | Self::Act(_) => None,
        }
    }

    fn reason(&self) -> &'static str {
        match self {
            Self::Dialled { .. } | Self::Accepted { .. } => "a connection opens",
            Self::Request { .. } | Self::Released { .. } => "a request arrives",
            Self::Response { .. } => "a response arrives",
            Self::ClosedForClient { .. } | Self::ClosedForNode { .. } => "a connection closes",
            Self::Http(_) => "an HTTP message arrives",
            Self::Disk { .. } => "a disk completes a store call",
            Self::Act(_) => "a scheduled action",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(millis: u64) -> Instant {
        Instant::from_millis(millis)
    }

    #[test]
    fn messages_keep_their_order_and_come_before_wake_ups() {
        let mut queue = Queue::default();
        queue.set_wake(WakeTarget::Node(NodeId(1)), Some((at(5), "timer")));
        queue.push(at(5), Pending::Dialled { conn: ConnId(2) }, None);
        queue.push(at(5), Pending::Dialled { conn: ConnId(1) }, None);
        queue.push(at(4), Pending::Dialled { conn: ConnId(3) }, None);
        assert_eq!(queue.next_due().map(|(at, _)| at), Some(at(4)));
        let mut order = Vec::new();
        while let Some((_, due)) = queue.pop(at(5)) {
            order.push(match due {
                Due::Pending(Pending::Dialled { conn }, _) => conn.0,
                Due::Pending(..) => panic!("only connection attempts were sent"),
                Due::Wake(..) => 99,
            });
        }
        assert_eq!(order, [3, 2, 1, 99]);
    }

    #[test]
    fn a_wake_up_can_be_moved_and_removed() {
        let mut queue = Queue::default();
        let target = WakeTarget::Node(NodeId(1));
        queue.set_wake(target, Some((at(5), "one")));
        queue.set_wake(target, Some((at(9), "two")));
        assert_eq!(queue.next_due(), Some((at(9), "two")));
        assert!(queue.pop(at(8)).is_none());
        queue.set_wake(target, None);
        assert_eq!(queue.next_due(), None);
    }
}
