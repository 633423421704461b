//! The settings of a run with one node.

use shore_broker::Durability;

/// When and how the node crashes, and what its records are meant to survive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The disk call at which the first crash happens; 1 is the first call. `None` picks a random one. Later crashes
    /// happen at random calls.
    pub crash_at_call: Option<u64>,
    /// The run can fail if the durability is too weak for the kind of crash.
    pub durability: Durability,
    /// The same for all crashes of the run.
    pub crash: Crash,
}

/// How a node goes down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Crash {
    /// The node's process is killed.
    Kill,
    /// The machine loses its power. The disk loses everything that was not synced.
    Power,
    /// The node never crashes. It restarts once, after all faults are repaired.
    Never,
}

/// For each seed N below this limit, the first crash happens at disk call N + 1.
const SEEDS_WITH_FIXED_CRASH: u64 = 150;

impl Settings {
    /// The settings that the command line uses. Durability and crash fit together: even seeds acknowledge written
    /// records and kill the process, odd seeds acknowledge synced records and lose power.
    pub fn of_seed(seed: u64) -> Self {
        let power = seed % 2 == 1;
        Self {
            crash_at_call: (seed < SEEDS_WITH_FIXED_CRASH).then_some(seed + 1),
            durability: if power { Durability::Synced } else { Durability::Written },
            crash: if power { Crash::Power } else { Crash::Kill },
        }
    }
}
