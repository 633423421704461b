//! How the coordinator runtime runs the transaction coordinator.

use std::sync::Arc;

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::frame::{EncodeError, Frame};
use shore_wire::records::group::TooLong;
use shore_wire::records::transaction::TransactionRecord;

use super::config::TxnConfig;
use super::effects::{Effects, Shared, Timer};
use super::event::TxnEvent;
use super::metadata::TransactionMetadata;
use super::output::{Command, TxnResponse};
use super::shard::{Change, Shard, Transaction, Transactions};
use crate::coordinator::{Origin, Runtime, StateMachine};
use crate::coordinator_topic::CoordinatorTopic;
use crate::env::Env;
use crate::replica_manager::Replicas;

/// Holds the transactional ids of all `__transaction_state` partitions that this broker leads.
pub type TxnCoordinator = Runtime<Transactions>;

impl StateMachine for Transactions {
    const TOPIC: &'static CoordinatorTopic = CoordinatorTopic::TRANSACTIONS;
    /// Without another write, the coordinator admits records to a loaded transaction, and sends its markers.
    const LOADS_COMMITTED_STATE: bool = true;
    const CHECKS_ISR_AFTER_APPEND: bool = true;
    const BASE_SEQUENCE: i32 = -1;

    type Config = TxnConfig;
    type Shared = Shared;
    /// A transactional id and its new metadata. `None` deletes the id.
    type Record = (Arc<str>, Option<TransactionMetadata>);
    type FollowUp = Change;
    type Timer = Timer;
    type Response = TxnResponse;
    type Event = TxnEvent;
    type Command = Command;

    fn decode_record(key: &[u8], value: Option<&[u8]>) -> Result<Option<Self::Record>, DecodeError> {
        let TransactionRecord::Transaction { transactional_id, value } = TransactionRecord::decode(key, value)? else {
            return Ok(None);
        };
        let metadata = value.map(|value| {
            let invalid = DecodeError::Invalid { what: "state of a transaction", value: value.status.into() };
            TransactionMetadata::from_value(value).ok_or(invalid)
        });
        Ok(Some((Arc::from(transactional_id.as_str()), metadata.transpose()?)))
    }

    fn encode_record((id, metadata): &Self::Record) -> Result<(Bytes, Option<Bytes>), TooLong> {
        match metadata {
            Some(metadata) => metadata.record(id).encode(),
            None => TransactionRecord::Transaction { transactional_id: (&**id).into(), value: None }.encode(),
        }
    }

    fn encode_response(response: &TxnResponse, correlation_id: i32, version: i16) -> Result<Frame, EncodeError> {
        response.encode(correlation_id, version)
    }

    fn apply(shard: &mut Shard, _: &mut Effects, (id, metadata): Self::Record, origin: Origin) {
        shard.state.set(&id, metadata.map(Transaction::new), origin.write);
    }

    fn follow_up(shard: &mut Shard, fx: &mut Effects, change: Change, result: Result<(), ErrorCode>) {
        shard.finish_change(fx, change, result);
    }

    fn skip_damaged_records(&mut self) -> &'static str {
        "if a transaction was open, find and abort it with the transactions tool before its producer returns"
    }

    fn resume(shard: &mut Shard, fx: &mut Effects) {
        shard.resume(fx);
    }

    fn unload(self, fx: &mut Effects, unloaded: i32) {
        fx.timers.cancel_if(|timer| matches!(timer, Timer::RetryMarkers { partition, .. } if *partition == unloaded));
    }

    fn wake(transactions: &mut TxnCoordinator) {
        while let Some(due) = transactions.fx.timers.pop_due(transactions.fx.now) {
            match due.timer {
                Timer::AbortTimedOut => transactions.abort_timed_out(),
                Timer::ExpireIds => transactions.expire(),
                Timer::RetryMarkers { partition, transactional_id } => {
                    if let Some((shard, fx)) = transactions.partition_mut(partition) {
                        shard.retry_markers(fx, &transactional_id);
                    }
                }
            }
        }
        // The abort of a producer without epochs left needs a new producer id.
        transactions.fx.submit(Command::RefillProducerIds);
    }

    fn describe_timer(timer: &Timer) -> &'static str {
        match timer {
            Timer::AbortTimedOut => "transaction timeout check",
            Timer::ExpireIds => "transactional id expiration check",
            Timer::RetryMarkers { .. } => "transaction marker retry",
        }
    }

    fn execute(transactions: &mut TxnCoordinator, env: &mut Env, _: &mut Replicas, command: Command) {
        match command {
            Command::SendMarkers(markers) => transactions.send_markers(env, markers),
            Command::RefillProducerIds => transactions.fx.shared.producer_ids.refill(env),
        }
    }
}
