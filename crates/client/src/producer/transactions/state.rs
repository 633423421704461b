//! The states of a producer's transactions, and why calls are rejected.

use core::fmt;

use crate::error::ClientError;

/// - Without errors: Uninitialized -> Initializing -> Ready -> InTransaction -> Committing or Aborting -> Ready, or ->
///   Initializing for a new epoch.
/// - Initializing, InTransaction and Committing may become AbortableError, and then Aborting.
/// - AbortableError becomes Uninitialized if the producer is not authorized to use the id.
/// - Initializing becomes Uninitialized if the login fails.
/// - All states may become FatalError.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TransactionState {
    Uninitialized,
    Initializing,
    Ready,
    InTransaction,
    Committing,
    Aborting,
    /// The transaction has to be aborted. Then the producer can be used again.
    AbortableError(ClientError),
    /// The producer cannot be used any more, because another producer has its id or the broker rejects it.
    FatalError(ClientError),
}

impl TransactionState {
    /// The state in words, for error messages.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Uninitialized => "uninitialized",
            Self::Initializing => "initializing",
            Self::Ready => "ready",
            Self::InTransaction => "in a transaction",
            Self::Committing => "committing",
            Self::Aborting => "aborting",
            Self::AbortableError(_) => "waiting for an abort",
            Self::FatalError(_) => "failed",
        }
    }

    /// The cause of one of the two error states.
    pub fn error(&self) -> Option<&ClientError> {
        match self {
            Self::AbortableError(error) | Self::FatalError(error) => Some(error),
            _ => None,
        }
    }

    pub(super) fn can_transition_to(&self, next: &Self) -> bool {
        use TransactionState::*;
        match next {
            Uninitialized => matches!(self, Initializing | AbortableError(_)),
            Initializing => matches!(self, Uninitialized | Committing | Aborting),
            Ready => matches!(self, Initializing | Committing | Aborting),
            InTransaction => matches!(self, Ready),
            Committing => matches!(self, InTransaction),
            Aborting => matches!(self, InTransaction | AbortableError(_)),
            AbortableError(_) => matches!(self, Initializing | InTransaction | Committing | AbortableError(_)),
            FatalError(_) => true,
        }
    }
}

/// A call whose result the owner gets as an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionCall {
    Init,
    SendOffsets,
    Commit,
    Abort,
}

impl fmt::Display for TransactionCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Init => "init transactions",
            Self::SendOffsets => "send offsets to the transaction",
            Self::Commit => "commit the transaction",
            Self::Abort => "abort the transaction",
        })
    }
}

/// Why the producer rejected a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TransactionError {
    /// The producer has no `transactional.id`.
    NotTransactional,
    /// This call has not finished.
    Busy(TransactionCall),
    /// The call is not allowed in this state, named as in [`TransactionState::name`].
    State(&'static str),
    /// The transaction has to be aborted because of this error.
    Abortable(ClientError),
    /// The producer cannot be used any more because of this error.
    Fatal(ClientError),
    /// The owner has closed the producer.
    Closed,
}

impl fmt::Display for TransactionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotTransactional => f.write_str("the producer has no transactional.id"),
            Self::Busy(call) => write!(f, "wait for the current call to finish: {call}"),
            Self::State(state) => write!(f, "the producer is {state}"),
            Self::Abortable(error) => write!(f, "the transaction has to be aborted: {error}"),
            Self::Fatal(error) => write!(f, "the producer cannot be used any more: {error}"),
            Self::Closed => f.write_str("the producer is closed"),
        }
    }
}

impl std::error::Error for TransactionError {}
