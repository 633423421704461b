//! Actions on zones. The engine knows where everything is, and this file ends and restarts the applications of a zone.

use shore_base::Duration;
use shore_engine::action::{ActionError, LinkEnd};
use shore_engine::{Actor, AnyAction, Engine, actions};

use super::client::add_client;
use super::{Action, ClientAction};
use crate::ClientSpec;
use crate::apps::producer::ProducerApp;
use crate::world::{Applications, World};

actions! {
    /// Actions on the zones of a cluster. A zone is a `broker.rack`, with its controllers and clients.
    pub enum ZoneAction {
        /// Moves a dedicated controller, or the simulated client with this name, even one that is added later. The zone
        /// need not have brokers. Without `zone`, restores the default: controllers and clients whose names end in 1, 2
        /// and 3 take turns among the racks, and other clients are in the first one.
        "set-zone" => Set { of: LinkEnd, zone: Option<String> = None },
        /// Sets how long a message needs `between` two zones, or else between all pairs of zones.
        "set-zone-latency" => SetLatency { latency: Duration, between: Vec<String> = Vec::new() },
        /// Kills the brokers, controllers and clients of a zone. Clients that are added to it wait for `start-zone`.
        "kill-zone" => Kill { zone: String },
        /// Starts the nodes and the clients of a zone.
        "start-zone" => Start { zone: String },
        /// Holds back all messages between a zone and the other zones. Within the zone, all links still work.
        "isolate-zone" => Isolate { zone: String },
        /// Heals all links between a zone and the other zones.
        "reconnect-zone" => Reconnect { zone: String },
    }
}

impl ZoneAction {
    /// Whether the action is a fault or a repair, and not a part of the cluster's set-up.
    pub fn is_fault_or_repair(&self) -> bool {
        !matches!(self, Self::Set { .. } | Self::SetLatency { .. })
    }

    pub(super) fn perform(self, engine: &mut Engine) -> Result<(), ActionError> {
        match self {
            Self::Set { of, zone } => engine.set_zone(of, zone.as_deref())?,
            Self::SetLatency { latency, between } => engine.set_zone_latency(&between, latency)?,
            Self::Kill { zone } => engine.set_zone_down(&zone, true)?,
            Self::Start { zone } => engine.set_zone_down(&zone, false)?,
            Self::Isolate { zone } => engine.set_zone_isolated(&zone, true)?,
            Self::Reconnect { zone } => engine.set_zone_isolated(&zone, false)?,
        }
        kill_clients_of_down_zones(engine)?;
        // Those whose zone is still down go back to the list.
        for client in std::mem::take(&mut Applications::of(engine).awaiting_zone) {
            add_client(engine, client, None)?;
        }
        Ok(())
    }
}

fn kill_clients_of_down_zones(engine: &mut Engine) -> Result<(), ActionError> {
    let mut killed = Vec::new();
    for (id, actor) in engine.actors() {
        if actor.application().is_some() && engine.zone_of_actor(id).is_some_and(|zone| engine.is_zone_down(zone)) {
            killed.push((id, actor.name.clone(), next_settings(actor)));
        }
    }
    for (id, name, spec) in killed {
        // `restart-group` has stopped this member, and its next step would be lost with the actor.
        let redeployed = Applications::of(engine).redeployed.extract_if(.., |member| member.name == name).next();
        engine.cancel_successor(id);
        Action::Client(name, ClientAction::Vanish).carry_out(engine)?;
        Applications::of(engine).awaiting_zone.extend(spec.or(redeployed.map(Into::into)));
    }
    Ok(())
}

/// The settings with which a client continues.
pub(super) fn next_settings(actor: &Actor) -> Option<ClientSpec> {
    if actor.is_stopping() {
        return ClientSpec::of_successor(actor);
    }
    let mut client = ClientSpec::of_actor(actor)?;
    if let (ClientSpec::Producer(spec), Some(producer)) = (&mut client, actor.app::<ProducerApp>()) {
        spec.limit = spec.limit.map(|limit| limit.saturating_sub(producer.settled_records()));
    }
    Some(client)
}

impl World {
    /// The actions that give a cluster with the same racks the same places and latencies.
    pub(super) fn zone_config_actions(&self) -> Vec<Action> {
        let places =
            self.chosen_zones().map(|(of, zone)| ZoneAction::Set { of: of.clone(), zone: Some(zone.to_string()) });
        let latencies = self.zone_latencies().map(|(pair, latency)| ZoneAction::SetLatency {
            latency,
            between: pair.iter().map(ToString::to_string).collect(),
        });
        places.chain(latencies).map(Action::Zone).collect()
    }

    /// The clients that start when their zone does.
    pub fn clients_awaiting_zone(&self) -> &[ClientSpec] {
        self.catalogue::<Applications>().map_or(&[], |applications| &applications.awaiting_zone)
    }
}
