//! The simulator: one [`World`] of nodes, disks, links and clients on a virtual clock.
//!
//! Every host drives a world: tests run it as fast as possible, the page at the speed that the visitor chose, and
//! `shore serve` and the npm package in real time with real connections.

mod action;
mod actor;
pub mod disk;
mod drift;
pub mod event;
pub mod layout;
pub mod ledger;
mod links;
mod node;
pub mod pace;
mod queue;
pub mod recording;
pub mod remote;
mod rules;
mod script;
mod sealed;
pub mod search;
pub mod snapshot;
mod spread;
mod start;
pub mod testing;
pub mod timeline;
mod trace;
mod world;

pub use action::{
    Action, ActionId, AdminAction, ClientAction, ClientSpec, ClockAction, CommitTime, ConsumerSpec, FaultAction,
    LinkAction, LinkEnd, NodeAction, OnError, ParseActionError, ProcessorSpec, ProducerSpec, Rate, RecordSpec,
    RestartAction, Rule, RuleEffect, Speed, TerminalAction, Ticket, Times, TransactionSpec, divide_among_racks,
    reference,
};
pub use actor::{ActorId, Clock, Generator, ProgramEvent};
pub use disk::{Disk, DiskFault, DiskModel};
pub use drift::NodeClock;
pub use event::{ActorEvent, Event, EventId, EventKind, TransactionStep};
pub use node::RACK_CONFIG;
pub use rules::{HOST_CLIENT_ID, RuleState};
pub use script::{ScriptError, ScriptLine, format_script, parse_script};
pub use sealed::SealedCluster;
pub use shore_client::{Acks, AnyClient, Assignor, Isolation, key_hash};
pub use shore_tools::{rest, shell};
pub use shore_wire::compress::Codec;
pub use snapshot::Snapshot;
pub use world::{World, WorldOutput};
