//! The interface between an [`Application`] that uses Kafka and the host that runs it.
//!
//! An application is a state machine without I/O. It has any number of Kafka clients, a timer, [`LocalFiles`] that a
//! crash can lose, and optionally an HTTP endpoint. It can be cloned, so that it rewinds with a simulated world.
//!
//! Observers see an application as one *actor*, with [`ActorEvent`]s and an [`ActorState`]. A client that it opens
//! through [`Clients`] is an actor of its own.

mod application;
mod clients;
mod event;
mod files;
mod host;
mod http;
pub mod json;
mod pending_work;
mod state;

pub use application::{Application, ApplicationSpec, Output, ProcessEvent, ProcessId, Signal};
pub use clients::{ClientId, ClientOutput, Clients};
pub use event::{
    ActionId, ActorEvent, CopiedRange, SendFailure, Source, TransactionStep, consumer_event, producer_event,
};
pub use files::LocalFiles;
pub use host::{Clock, Context, Environment, Host, LogDirectories, OtherCluster};
pub use http::{HttpRequest, HttpResponse, RequestId};
pub use pending_work::{PendingBatch, PendingOffset, PendingRecord, PendingWork};
pub use shore_external as external;
pub use state::{
    ActorState, BufferSnapshot, Membership, PartitionSnapshot, Rate, TransactionsSnapshot, assigned_partitions,
};
