//! The interface between the runtime and the logic of a coordinator.

use bytes::Bytes;
use shore_base::Uuid;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::frame::{EncodeError, Frame};
use shore_wire::records::group::TooLong;

use super::effects::Effects;
use super::runtime::Runtime;
use super::shard::Shard;
use super::timeline::Timeline;
use crate::coordinator_topic::CoordinatorTopic;
use crate::env::Env;
use crate::event::Event;
use crate::replica::WriteId;
use crate::replica_manager::Replicas;

/// The state of one partition of a coordinator's topic. The default value is that of an empty partition.
pub trait StateMachine: Timeline + Clone + 'static {
    /// The topic with the records.
    const TOPIC: &'static CoordinatorTopic;
    /// Whether the coordinator acts on loaded state without another write. The next leader must then be certain to have
    /// that state too, so each leader epoch loads the partition again, once all its records are committed.
    const LOADS_COMMITTED_STATE: bool;
    /// Whether a committed write fails if the ISR has shrunk below `min.insync.replicas` since the append.
    const CHECKS_ISR_AFTER_APPEND: bool;
    /// The base sequence of the coordinator's batches. Apache Kafka's coordinators use different values.
    const BASE_SEQUENCE: i32;

    /// The broker configs of the coordinator.
    type Config: Clone;
    /// State in memory that all shards share.
    type Shared: Clone;
    type Record;
    /// What happens when a write succeeds or fails.
    type FollowUp: Clone;
    type Timer: Clone + Ord;
    type Response: Clone;
    type Event: Clone + Into<Event>;
    /// Work that needs the broker, such as a request to another node.
    type Command: Clone;

    /// Returns `None` for a record of a type that the coordinator ignores.
    fn decode_record(key: &[u8], value: Option<&[u8]>) -> Result<Option<Self::Record>, DecodeError>;

    fn encode_record(record: &Self::Record) -> Result<(Bytes, Option<Bytes>), TooLong>;

    fn encode_response(response: &Self::Response, correlation_id: i32, version: i16) -> Result<Frame, EncodeError>;

    /// Changes the persistent state.
    fn apply(shard: &mut Shard<Self>, fx: &mut Effects<Self>, record: Self::Record, origin: Origin);

    /// Ends a transaction that has written to the partition. `write` is `None` during a load.
    fn apply_marker(&mut self, _producer_id: i64, _commit: bool, _write: Option<WriteId>) {}

    /// Continues after a write was committed or rolled back.
    fn follow_up(
        shard: &mut Shard<Self>,
        fx: &mut Effects<Self>,
        follow_up: Self::FollowUp,
        result: Result<(), ErrorCode>,
    );

    /// Releases the timers and requests of state that the rollback of `write` is about to discard.
    fn prepare_rollback(&self, _fx: &mut Effects<Self>, _write: WriteId, _error: ErrorCode) {}

    /// Handles damaged batches that a load has to skip. Returns the consequence, for the operator.
    fn skip_damaged_records(&mut self) -> &'static str;

    /// Starts the timers and the unfinished work of a partition that has been loaded.
    fn resume(shard: &mut Shard<Self>, fx: &mut Effects<Self>);

    /// Releases the timers and requests of a partition that this broker no longer leads.
    fn unload(self, fx: &mut Effects<Self>, partition: i32);

    /// Deletes the state that belongs to a deleted topic.
    fn forget_topic(_runtime: &mut Runtime<Self>, _name: &str, _id: Uuid, _env: &Env) {}

    /// Deletes the state of topics that were deleted before a partition was loaded.
    fn forget_missing_topics(_runtime: &mut Runtime<Self>, _partition: i32, _env: &Env) {}

    /// Runs the timers that are due.
    fn wake(runtime: &mut Runtime<Self>);

    /// Why the node wakes up for this timer.
    fn describe_timer(timer: &Self::Timer) -> &'static str;

    fn execute(runtime: &mut Runtime<Self>, env: &mut Env, replicas: &mut Replicas, command: Self::Command);
}

/// Where a record comes from.
#[derive(Clone, Copy, Debug)]
pub struct Origin {
    /// The write in flight that contains the record, or `None` during a load.
    pub write: Option<WriteId>,
    /// Set if the record is part of a transaction.
    pub producer_id: Option<i64>,
}
