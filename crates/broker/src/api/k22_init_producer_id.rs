//! InitProducerId (key 22): returns an id for an idempotent producer, or an id and an epoch for a transactional one.
//! The new epoch fences earlier producers with the same transactional id.
//!
//! In v3 a producer can send its own id and epoch, and gets the next epoch. v4 adds PRODUCER_FENCED.

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::frame::Frame;
use shore_wire::messages::{
    AllocateProducerIdsRequest, AllocateProducerIdsResponse, InitProducerIdRequest, InitProducerIdResponse,
};

use super::{RequestContext, Served};
use crate::broker::{Broker, Parked, Purpose};
use crate::channels::{Destination, Lane};

/// A request that waits until the controller has allocated producer ids.
#[derive(Clone, Debug)]
pub(crate) struct ParkedProducerId {
    ctx: RequestContext,
    request: InitProducerIdRequest,
}

pub(super) fn handle(broker: &mut Broker, ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    let request: InitProducerIdRequest = ctx.decode(body)?;
    // A request has both an id and an epoch, or neither.
    if (request.producer_id == -1) != (request.producer_epoch == -1) {
        return Ok(Served::Response(encode_response(&ctx, Err(ErrorCode::InvalidRequest))));
    }
    // The coordinator may need a new producer id for the transactional id, so there must be one.
    let is_refused = request.transactional_id.as_deref() == Some("");
    if broker.producer_ids.is_empty() && !is_refused {
        broker.parked.insert(ctx.id, Parked::ProducerId(ParkedProducerId { ctx, request }));
        broker.request_producer_id_block();
        return Ok(Served::Parked);
    }
    Ok(init(broker, ctx, request))
}

fn init(broker: &mut Broker, ctx: RequestContext, request: InitProducerIdRequest) -> Served {
    if request.transactional_id.is_some() {
        let caller = (ctx.id, ctx.api_version);
        broker.call_txn_coordinator(ctx, |transactions, now, wall, ids| {
            transactions.init_producer_id(now, wall, caller, &request, ids);
        });
        return Served::Parked;
    }
    let id = broker.producer_ids.next().ok_or(ErrorCode::CoordinatorLoadInProgress);
    Served::Response(encode_response(&ctx, id))
}

fn encode_response(ctx: &RequestContext, id: Result<i64, ErrorCode>) -> Frame {
    let mut response = InitProducerIdResponse::default();
    match id {
        Ok(id) => response.producer_id = id,
        Err(error) => {
            response.error_code = error.code();
            response.producer_id = -1;
            response.producer_epoch = -1;
        }
    }
    ctx.encode_response(&response)
}

impl Broker {
    /// Requests new producer ids from the controller if this broker has none left.
    pub(crate) fn request_producer_id_block(&mut self) {
        let Some(epoch) = self.epoch().filter(|_| self.producer_ids.is_empty() && !self.is_requesting_producer_ids)
        else {
            return;
        };
        self.is_requesting_producer_ids = true;
        let mut request = AllocateProducerIdsRequest::default();
        request.broker_id = self.id();
        request.broker_epoch = epoch;
        let to = (Destination::Controller, Lane::Forwarding);
        self.send(to, 0, &request, Purpose::ProducerIds);
    }

    /// Handles the controller's response, and continues the requests that waited for it.
    pub(crate) fn handle_producer_ids(&mut self, block: Option<AllocateProducerIdsResponse>) {
        self.is_requesting_producer_ids = false;
        let is_allocated = match block {
            Some(block) if block.error_code == 0 => {
                let start = block.producer_id_start;
                self.producer_ids = start..start + i64::from(block.producer_id_len);
                true
            }
            _ => false,
        };
        let waiting = self.parked.iter().filter(|(_, parked)| matches!(parked, Parked::ProducerId(_)));
        for id in waiting.map(|(&request, _)| request).collect::<Vec<_>>() {
            let Some(Parked::ProducerId(ParkedProducerId { ctx, request })) = self.parked.remove(&id) else { continue };
            let served = match is_allocated {
                true => init(self, ctx, request),
                false => Served::Response(encode_response(&ctx, Err(ErrorCode::CoordinatorLoadInProgress))),
            };
            self.finish_request(id, served);
        }
    }
}
