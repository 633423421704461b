//! The broker's identity, and the state of its registration with the controller.

use shore_base::{Instant, Uuid};

#[derive(Clone, Debug)]
pub(crate) struct Registration {
    pub lifecycle: Lifecycle,
    pub directory_id: Uuid,
    pub incarnation_id: Uuid,
    /// The epoch of the last registration before a clean shutdown, or -1.
    pub clean_epoch: i64,
    /// Since when the controller refuses the registration, because another process has this broker's id.
    pub duplicate_since: Option<Instant>,
    /// Whether the broker has applied the metadata log up to its registration. Until then it opens no partition: an
    /// old image could make it delete the files of a newer topic with the same name, or lead in an old epoch.
    pub has_caught_up: bool,
}

impl Registration {
    pub fn new(directory_id: Uuid, incarnation_id: Uuid, clean_epoch: i64) -> Self {
        Self {
            lifecycle: Lifecycle::Starting,
            directory_id,
            incarnation_id,
            clean_epoch,
            duplicate_since: None,
            has_caught_up: false,
        }
    }
}

/// Starting -> Registering -> CatchingUp -> Running -> ShuttingDown. A broker with a stale epoch returns to
/// Registering.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lifecycle {
    Starting,
    Registering,
    /// Registered and fenced. The broker applies the metadata log and opens its partitions.
    CatchingUp {
        epoch: i64,
    },
    Running {
        epoch: i64,
    },
    /// Controlled shutdown: the broker sends heartbeats until the controller allows it to stop.
    ShuttingDown {
        epoch: i64,
        has_response: bool,
    },
}

impl Lifecycle {
    pub fn epoch(self) -> Option<i64> {
        match self {
            Self::Starting | Self::Registering => None,
            Self::CatchingUp { epoch } | Self::Running { epoch } | Self::ShuttingDown { epoch, .. } => Some(epoch),
        }
    }
}
