//! The list of coordinators. The rest of the broker treats them alike.

use shore_base::{Random, SmallMap};

use crate::coordinator::{AnyCoordinator, Coordinator, Runtime};
use crate::coordinator_topic::CoordinatorTopic;
use crate::env::Env;
use crate::group::{self, GroupConfig, Groups};
use crate::share::coordinator::{ShareStates, StateConfig};
use crate::txn::{self, Transactions, TxnConfig};

#[derive(Clone)]
pub(crate) struct Coordinators {
    pub groups: Coordinator<Groups>,
    pub transactions: Coordinator<Transactions>,
    pub share: Coordinator<ShareStates>,
}

impl Coordinators {
    /// `random` generates the ids of group members.
    pub fn new(env: &Env, random: Random) -> Self {
        let settings = &env.settings;
        Self {
            groups: Coordinator::new(Runtime::new(GroupConfig::new(settings), group::Shared::new(random))),
            transactions: Coordinator::new(Runtime::new(TxnConfig::new(settings), txn::Shared::default())),
            share: Coordinator::new(Runtime::new(
                StateConfig::new(settings, env.node.memory_ceiling_bytes),
                SmallMap::new(),
            )),
        }
    }

    pub fn all(&self) -> impl Iterator<Item = &dyn AnyCoordinator> {
        let Self { groups, transactions, share } = self;
        // The length makes the compiler check that each coordinator has a topic, and each topic a coordinator.
        let all: [&dyn AnyCoordinator; CoordinatorTopic::ALL.len()] = [groups, transactions, share];
        all.into_iter()
    }

    pub fn all_mut(&mut self) -> impl Iterator<Item = &mut dyn AnyCoordinator> {
        let Self { groups, transactions, share } = self;
        let all: [&mut dyn AnyCoordinator; CoordinatorTopic::ALL.len()] = [groups, transactions, share];
        all.into_iter()
    }
}
