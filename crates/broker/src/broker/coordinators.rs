//! The list of coordinators. The rest of the broker treats them alike.

use shore_base::Random;

use crate::config::Settings;
use crate::coordinator::{AnyCoordinator, Coordinator, Runtime};
use crate::group::{self, GroupConfig, Groups};
use crate::txn::{self, Transactions, TxnConfig};

#[derive(Clone)]
pub(crate) struct Coordinators {
    pub groups: Coordinator<Groups>,
    pub transactions: Coordinator<Transactions>,
}

impl Coordinators {
    /// `random` generates the ids of group members.
    pub fn new(settings: &Settings, random: Random) -> Self {
        Self {
            groups: Coordinator::new(Runtime::new(GroupConfig::new(settings), group::Shared::new(random))),
            transactions: Coordinator::new(Runtime::new(TxnConfig::new(settings), txn::Shared::default())),
        }
    }

    pub fn all(&self) -> impl Iterator<Item = &dyn AnyCoordinator> {
        let Self { groups, transactions } = self;
        [groups as &dyn AnyCoordinator, transactions].into_iter()
    }

    pub fn all_mut(&mut self) -> impl Iterator<Item = &mut dyn AnyCoordinator> {
        let Self { groups, transactions } = self;
        [groups as &mut dyn AnyCoordinator, transactions].into_iter()
    }
}
