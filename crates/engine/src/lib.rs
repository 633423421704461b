//! The [`Engine`] of a world: nodes, disks, links and actors on a virtual clock, and their faults.
//!
//! The engine runs any [`Application`](shore_app::Application), and knows none of them. The *catalogue* (`shore-sim`)
//! lists the applications and all actions. It adds them to the engine, and the result is a *world*.

pub mod action;
mod actor;
mod catalogue;
mod client_card;
pub mod disk;
mod drift;
pub mod event;
pub mod layout;
mod links;
mod node;
mod observer;
pub mod pace;
mod program;
mod queue;
pub mod remote;
mod rules;
mod snapshot;
pub mod testing;
mod trace;
mod world;
mod zones;

pub use actor::{Actor, ActorId, Process};
pub use catalogue::{AnyAction, Catalogue};
pub use client_card::NO_GROUP;
pub use drift::NodeClock;
pub use node::RACK_CONFIG;
pub use observer::Observer;
pub use program::ProgramEvent;
pub use rules::{HOST_CLIENT_ID, RuleState};
pub use snapshot::{NodeSnapshot, NodeState};
pub use world::{
    ApplicationFailure, ClientConnection, Engine, GroupOffsets, HostFiles, Packet, Payload, REMOTE_USER, WorldOutput,
};
pub use zones::{Zone, ZoneSnapshot, zone_turn};
