//! The simulator: one [`World`] of nodes, disks, links and clients on a virtual clock.
//!
//! Every host drives a world: tests run it as fast as possible, the page at the speed that the visitor chose, and
//! `shore serve` and the npm package in real time with real connections.

mod action;
mod actor;
mod apps;
mod client_card;
pub mod disk;
mod drift;
pub mod event;
pub mod layout;
mod links;
mod node;
mod observer;
pub mod pace;
mod queue;
pub mod remote;
mod rules;
mod script;
pub mod snapshot;
mod spread;
mod start;
pub mod testing;
mod trace;
mod world;

pub use action::{
    Action, AdminAction, ClientAction, ClockAction, ConnectAction, FaultAction, HttpEffect, HttpFilter, LinkAction,
    LinkEnd, NodeAction, ParseActionError, RecordSpec, RegistryAction, RestartAction, Rule, RuleEffect, Speed,
    TerminalAction, Ticket, Times, divide_among_racks, reference,
};
pub use actor::ActorId;
pub use apps::ClientSpec;
pub use apps::consumer::{CommitTime, ConsumerSpec, OnError};
pub use apps::generator::Generator;
pub use apps::processor::ProcessorSpec;
pub use apps::producer::ProducerSpec;
pub use apps::program::ProgramEvent;
pub use apps::streams::StreamsSpec;
pub use apps::transactions::TransactionSpec;
pub use client_card::NO_GROUP;
pub use disk::{Disk, DiskFault, DiskModel};
pub use drift::NodeClock;
pub use event::{Event, EventId, EventKind};
pub use node::RACK_CONFIG;
pub use observer::Observer;
pub use rules::{HOST_CLIENT_ID, RuleState};
pub use script::{ScriptError, ScriptLine, format_script, parse_script};
pub use shore_app::external;
pub use shore_app::{ActionId, ActorEvent, Clock, Rate, SendFailure, Source, TransactionStep};
pub use shore_client::{Acknowledgement, Acks, AnyClient, Assignor, GroupProtocol, Isolation, key_hash};
pub use shore_connect as connect;
pub use shore_registry as registry;
pub use shore_streams as streams;
pub use shore_tools::{rest, shell};
pub use shore_wire::compress::Codec;
pub use snapshot::Snapshot;
pub use world::{World, WorldOutput};
