//! An action together with the cluster that it applies to.

use core::fmt;
use core::str::FromStr;

use shore_app::ActionId;
use shore_engine::action::ActionError;
use shore_engine::action::syntax::{Fields, Line, ParseActionError};
use shore_engine::{AnyAction, Engine};

use super::{Action, ONLY_ON_PAGE};
use crate::ClientSpec;
use crate::world::{Side, World};

/// An action and the cluster that it applies to. Its text is that of the action, followed by `cluster=NAME`.
///
/// The address is beside the action and not one of its variants, so no `match` on an action can overlook it.
#[derive(Clone, Debug, PartialEq)]
pub struct AddressedAction {
    /// `None` for the first cluster.
    pub cluster: Option<String>,
    pub action: Action,
}

impl AddressedAction {
    /// The action for a host that has only one cluster.
    pub fn into_local(self) -> Result<Action, ActionError> {
        if self.cluster.is_some() { Err(ONLY_ON_PAGE.into()) } else { Ok(self.action) }
    }

    /// Parses an action of a link, a file or a project. An earlier version may have written it, and those ignored a
    /// transactional id without idempotence, which is now refused.
    pub fn parse_stored(line: &str) -> Result<Self, ParseActionError> {
        let mut addressed: Self = line.parse()?;
        if let Action::Add(ClientSpec::Producer(spec)) | Action::Restart(ClientSpec::Producer(spec)) =
            &mut addressed.action
            && !spec.is_idempotent()
        {
            spec.transactions = None;
        }
        Ok(addressed)
    }

    /// The text form for a log or an error.
    pub fn without_password(&self) -> String {
        self.to_line().finish_without_password()
    }

    fn to_line(&self) -> Line {
        self.action.to_line().field("cluster", &self.cluster)
    }
}

impl From<Action> for AddressedAction {
    fn from(action: Action) -> Self {
        Self { cluster: None, action }
    }
}

impl FromStr for AddressedAction {
    type Err = ParseActionError;

    fn from_str(line: &str) -> Result<Self, ParseActionError> {
        let mut fields = Fields::parse(line)?;
        // Reading an absent field would list it in each error about an unknown field.
        let cluster = if fields.contains("cluster") { fields.get("cluster")? } else { None };
        let action = Action::read(&mut fields)?;
        fields.finish()?;
        Ok(Self { cluster, action })
    }
}

impl fmt::Display for AddressedAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.to_line().finish())
    }
}

impl AnyAction for AddressedAction {
    fn carry_out(&self, engine: &mut Engine) -> Result<(), ActionError> {
        self.clone().into_local()?.carry_out(engine)
    }
}

impl World {
    /// Like [`World::act`], in the cluster that the action names. The events of the first cluster also have the actions
    /// on the second one, with their addresses, so that one observer can count all actions.
    pub fn act_addressed(&mut self, addressed: AddressedAction) -> Result<Option<ActionId>, ActionError> {
        let side = addressed.cluster.as_ref().map_or(Ok(Side::First), |name| self.find_cluster(name))?;
        if side == Side::First || !addressed.action.applies_to_one_cluster() {
            return self.act(addressed.action);
        }
        self.record_action(addressed.clone(), |_, _| ());
        self.with_side(side, |world| world.act(addressed.action))
    }

    /// Addresses an action to this cluster of the world.
    pub fn address_to(&self, side: Side, action: Action) -> AddressedAction {
        let needs_name = side == Side::Second && action.applies_to_one_cluster();
        AddressedAction { cluster: self.cluster_name(side).filter(|_| needs_name).map(str::to_owned), action }
    }

    /// The cluster that an action applies to.
    pub fn recipient(&self, addressed: &AddressedAction) -> Side {
        addressed.cluster.as_ref().and_then(|name| self.find_cluster(name).ok()).unwrap_or_default()
    }
}
