//! InitProducerId (key 22): returns an id for an idempotent producer, or an id and an epoch for a transactional one.
//! The new epoch fences earlier producers with the same transactional id.
//!
//! In v3 a producer can send its own id and epoch, and gets the next epoch. v4 adds PRODUCER_FENCED.

use bytes::Bytes;
use shore_base::SmallMap;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::frame::Frame;
use shore_wire::messages::{AllocateProducerIdsResponse, InitProducerIdRequest, InitProducerIdResponse};

use crate::coordinator::Coordinator;
use crate::env::Env;
use crate::replica_manager::Replicas;
use crate::request::{RequestContext, RequestId, Served};
use crate::security::authorizer::{Access, Operation, Resource};
use crate::txn::Transactions;

/// The InitProducerId requests that wait until the controller has allocated producer ids.
#[derive(Clone, Debug, Default)]
pub(crate) struct ProducerIdRequests {
    parked: SmallMap<RequestId, ParkedProducerId>,
}

#[derive(Clone, Debug)]
struct ParkedProducerId {
    ctx: RequestContext,
    request: InitProducerIdRequest,
}

pub(crate) fn handle(
    env: &mut Env,
    replicas: &mut Replicas,
    transactions: &mut Coordinator<Transactions>,
    id_requests: &mut ProducerIdRequests,
    access: &mut Access,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let request: InitProducerIdRequest = ctx.decode(body)?;
    let allowed = match &request.transactional_id {
        Some(id) => access.check(Operation::Write, Resource::transactional_id(id)),
        None => access.check_unless(access.may_write_some_topic(), Operation::IdempotentWrite, Resource::CLUSTER),
    };
    if let Err(error) = allowed {
        return Ok(Served::Response(encode_response(&ctx, Err(error))));
    }
    // A request has both an id and an epoch, or neither.
    if (request.producer_id == -1) != (request.producer_epoch == -1) {
        return Ok(Served::Response(encode_response(&ctx, Err(ErrorCode::InvalidRequest))));
    }
    // The request may need a new producer id, so it waits if no unused id is left.
    let is_refused = request.transactional_id.as_deref() == Some("");
    if transactions.runtime().fx.shared.producer_ids.unused.is_empty() && !is_refused {
        id_requests.parked.insert(ctx.id, ParkedProducerId { ctx, request });
        transactions.run(env, replicas, |runtime, env| runtime.fx.shared.producer_ids.refill(env));
        return Ok(Served::Parked);
    }
    Ok(init(env, replicas, transactions, ctx, request))
}

fn init(
    env: &mut Env,
    replicas: &mut Replicas,
    transactions: &mut Coordinator<Transactions>,
    ctx: RequestContext,
    request: InitProducerIdRequest,
) -> Served {
    if request.transactional_id.is_some() {
        let caller = (ctx.id, ctx.api_version);
        return transactions.serve(env, replicas, &ctx, |runtime, _| runtime.init_producer_id(caller, &request));
    }
    let id = transactions.run(env, replicas, |runtime, _| runtime.fx.shared.producer_ids.take());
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

impl ProducerIdRequests {
    /// Handles the controller's response, and continues the requests that waited for it.
    pub fn handle_allocation(
        &mut self,
        env: &mut Env,
        replicas: &mut Replicas,
        transactions: &mut Coordinator<Transactions>,
        block: Option<AllocateProducerIdsResponse>,
    ) {
        let is_allocated =
            transactions.run(env, replicas, |runtime, _| runtime.fx.shared.producer_ids.handle_response(block));
        for (id, ParkedProducerId { ctx, request }) in std::mem::take(&mut self.parked) {
            let served = match is_allocated {
                true => init(env, replicas, transactions, ctx, request),
                false => Served::Response(encode_response(&ctx, Err(ErrorCode::CoordinatorLoadInProgress))),
            };
            env.finish_request(id, served);
        }
    }

    /// Drops a request whose connection is closed.
    pub fn drop_request(&mut self, request: RequestId) {
        self.parked.remove(&request);
    }
}
