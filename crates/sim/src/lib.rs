//! A [`World`]: the [`Engine`] with the catalogue of applications and of all [`Action`]s.
//!
//! Every host drives a world: tests run it as fast as possible, the page at the speed that the visitor chose, and
//! `shore serve` and the npm package in real time with real connections.

mod action;
mod apps;
pub mod saved;
mod script;
pub mod settings;
pub mod snapshot;
mod spread;
mod start;
mod world;

pub use action::{
    Action, AddressedAction, AdminAction, ClientAction, ClusterAction, ConnectAction, Failover, FormatName,
    GroupAction, RecordLine, RecordSpec, RecordsAction, RegistryAction, Replicas, SecurityAction, TerminalAction,
    ZoneAction, configure_node, reference,
};
pub use apps::ClientSpec;
pub use apps::consumer::{CommitTime, ConsumerSpec, OnError};
pub use apps::generator::Generator;
pub use apps::login::Login;
pub use apps::processor::ProcessorSpec;
pub use apps::producer::{Burst, HotKey, ProducerSpec};
pub use apps::streams::StreamsSpec;
pub use apps::transactions::TransactionSpec;
pub use script::{ScriptError, ScriptLine, format_script, parse_script};
pub use shore_app::{ActionId, ActorEvent, Clock, Rate, SendFailure, Source, TransactionStep};
pub use shore_client::{Acknowledgement, Acks, AnyClient, Assignor, GroupProtocol, Isolation, OffsetReset, key_hash};
pub use shore_engine::action::syntax::ParseActionError;
pub use shore_engine::action::values::Value;
pub use shore_engine::action::{
    ActionError, ClockAction, FaultAction, HttpEffect, HttpFilter, LinkAction, LinkEnd, NodeAction, RestartAction,
    Rule, RuleEffect, SLOW_LINK, Speed, Ticket, Times, divide_among_racks,
};
pub use shore_engine::disk::{self, Disk, DiskFault, DiskModel};
pub use shore_engine::event::{self, Event, EventId, EventKind};
pub use shore_engine::{
    ActorId, ApplicationFailure, Engine, GroupOffsets, HOST_CLIENT_ID, HostFiles, NO_GROUP, NodeClock, Observer,
    ProgramEvent, RACK_CONFIG, REMOTE_USER, RuleState, WorldOutput, Zone, layout, pace, remote, testing, zone_turn,
};
pub use shore_wire::compress::Codec;
pub use snapshot::Snapshot;
pub use start::StartError;
pub use world::{CONNECT_SERVICE, LinkState, SecondClusterOptions, Side, World};

/// More brokers in one cluster would exceed a tab's memory.
pub const MAX_BROKERS: i32 = 16;
