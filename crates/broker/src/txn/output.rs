//! The transaction coordinator's commands and responses.

use std::sync::Arc;

use shore_wire::frame::{self, EncodeError, Frame};
use shore_wire::messages::{
    AddOffsetsToTxnResponse, AddPartitionsToTxnResponse, EndTxnResponse, InitProducerIdResponse,
};

use super::metadata::TransactionVersion;

/// Work that needs requests to other nodes.
#[derive(Clone, Debug)]
pub enum Command {
    /// Send markers to the leaders of their partitions, and pass the results to `handle_marker_results`.
    SendMarkers(Markers),
    /// Ask the controller for more producer ids, if none are left.
    RefillProducerIds,
}

/// The commit or abort markers of one transaction, for some or all of its partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Markers {
    /// The partition of `__transaction_state` that holds the transactional id.
    pub partition: i32,
    pub transactional_id: Arc<str>,
    /// The leader epoch of that partition.
    pub coordinator_epoch: i32,
    pub producer_id: i64,
    pub producer_epoch: i16,
    pub commit: bool,
    pub version: TransactionVersion,
    /// Topics and partitions that need a marker.
    pub partitions: Vec<(Arc<str>, i32)>,
}

/// A response that is valid in the version of its request.
#[derive(Clone, Debug, PartialEq)]
pub enum TxnResponse {
    InitProducerId(InitProducerIdResponse),
    AddPartitionsToTxn(AddPartitionsToTxnResponse),
    AddOffsetsToTxn(AddOffsetsToTxnResponse),
    EndTxn(EndTxnResponse),
}

impl TxnResponse {
    pub fn encode(&self, correlation_id: i32, version: i16) -> Result<Frame, EncodeError> {
        match self {
            Self::InitProducerId(body) => frame::encode_response(correlation_id, version, body),
            Self::AddPartitionsToTxn(body) => frame::encode_response(correlation_id, version, body),
            Self::AddOffsetsToTxn(body) => frame::encode_response(correlation_id, version, body),
            Self::EndTxn(body) => frame::encode_response(correlation_id, version, body),
        }
    }
}
