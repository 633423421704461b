//! The producer ids of this broker. The controller allocates them in blocks.

use std::ops::Range;

use shore_wire::error::ErrorCode;
use shore_wire::messages::{AllocateProducerIdsRequest, AllocateProducerIdsResponse};

use crate::channels::{Destination, Lane};
use crate::env::Env;
use crate::outgoing::Purpose;

#[derive(Clone, Debug, Default)]
pub struct ProducerIds {
    pub unused: Range<i64>,
    /// Whether a request for the next block is in flight.
    is_requesting: bool,
}

impl ProducerIds {
    /// Takes an unused id. If none is left, the client gets an error that it retries.
    pub fn take(&mut self) -> Result<i64, ErrorCode> {
        self.unused.next().ok_or(ErrorCode::CoordinatorLoadInProgress)
    }

    /// Requests the next block if no ids are left.
    pub fn refill(&mut self, env: &mut Env) {
        let Some(epoch) = env.epoch() else { return };
        if self.is_requesting || !self.unused.is_empty() {
            return;
        }
        self.is_requesting = true;
        let mut request = AllocateProducerIdsRequest::default();
        request.broker_id = env.id();
        request.broker_epoch = epoch;
        env.send((Destination::Controller, Lane::Forwarding), 0, &request, Purpose::ProducerIds);
    }

    /// Returns whether the controller has allocated a block.
    pub fn handle_response(&mut self, response: Option<AllocateProducerIdsResponse>) -> bool {
        self.is_requesting = false;
        let Some(block) = response.filter(|response| response.error_code == 0) else { return false };
        self.unused = block.producer_id_start..block.producer_id_start + i64::from(block.producer_id_len);
        true
    }
}
