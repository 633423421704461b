//! The effects of each fault on a random run. The matches have no wildcards, so a new fault does not compile until it
//! is listed here.

use core::time::Duration;
use shore_sim::{LinkAction, LinkEnd, NodeAction, Speed};

/// These actions end all lasting faults of a node, whether it has them or not.
pub(super) const NODE_REPAIRS: [NodeAction; 3] = [
    NodeAction::HealDisk,
    NodeAction::DriftClock { speed: Speed::REAL_TIME },
    // This postpones a planned crash until after the run.
    NodeAction::CrashInCalls { calls: u64::MAX / 2, power: false },
];

/// Whether the invariants must not expect the node to remember anything after this action.
pub(super) fn is_loss_of_files(action: &NodeAction) -> bool {
    match action {
        NodeAction::ReplaceDisk => true,
        // These faults last, so `NODE_REPAIRS` must end them.
        NodeAction::SlowDisk { .. }
        | NodeAction::FillDisk
        | NodeAction::FailDisk
        | NodeAction::LockDisk
        | NodeAction::DriftClock { .. }
        | NodeAction::CrashInCalls { .. } => false,
        // After these, the node needs at most a start. `in_sync` learns of power losses from their events.
        NodeAction::LosePower
        | NodeAction::Kill
        | NodeAction::Stop
        | NodeAction::Start
        | NodeAction::HealDisk
        | NodeAction::SetRack { .. }
        | NodeAction::Advertise { .. } => false,
    }
}

/// The action that ends a fault of links, if it lasts.
pub(super) fn link_repair(fault: LinkAction) -> Option<LinkAction> {
    match fault {
        LinkAction::Cut { from, to, .. } => Some(LinkAction::Heal { from, to }),
        LinkAction::Isolate { of } => Some(LinkAction::Reconnect { of }),
        LinkAction::SetLatency { of: of @ Some(LinkEnd::Node(_)), .. } => {
            Some(LinkAction::SetLatency { of, latency: Duration::from_millis(1), jitter: Duration::ZERO })
        }
        LinkAction::SetLatency { .. }
        | LinkAction::DropConnections { .. }
        | LinkAction::Heal { .. }
        | LinkAction::Reconnect { .. } => None,
    }
}
