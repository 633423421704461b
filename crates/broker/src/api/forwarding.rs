//! Forwards clients' requests to the controller, and relays its responses.

use bytes::Bytes;
use shore_base::SmallMap;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::frame::{self, Frame};
use shore_wire::messages::{EnvelopeResponse, KafkaRequest};

use super::k44_incremental_alter_configs::PreparedAlteration;
use crate::channels::{Destination, Lane, Outgoing};
use crate::env::{BrokerOutput, Env};
use crate::outgoing::Purpose;
use crate::quota::CONTROLLER_MUTATION_RATE;
use crate::reply::envelope;
use crate::request::{RequestContext, RequestId, Served};

const ENVELOPE_VERSION: i16 = 0;

/// The requests to which the controller will respond.
#[derive(Clone, Debug, Default)]
pub(crate) struct Forwarder {
    parked: SmallMap<RequestId, Forwarded>,
}

#[derive(Clone, Debug)]
struct Forwarded {
    ctx: RequestContext,
    /// Set for a change of configs, of which the broker has already rejected some resources.
    alteration: Option<PreparedAlteration>,
}

/// Forwards a valid request to the controller.
pub(crate) fn handle<M: KafkaRequest>(
    env: &mut Env,
    forwarder: &mut Forwarder,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    ctx.decode::<M>(body.clone())?;
    Ok(forwarder.forward(env, &ctx, &body))
}

impl Forwarder {
    /// Forwards a client's request to the controller. The client gets the controller's response.
    pub(super) fn forward(&mut self, env: &mut Env, ctx: &RequestContext, body: &[u8]) -> Served {
        let request =
            frame::request_with_body(ctx.api, ctx.correlation_id, Some(ctx.client_id()), ctx.api_version, body)
                .unwrap_or_else(|error| panic!("cannot forward a request that was readable: {error}"));
        self.send_envelope(env, ctx, &request, None)
    }

    /// Forwards the valid part of a change of configs to the controller.
    pub(super) fn forward_part<M: KafkaRequest>(
        &mut self,
        env: &mut Env,
        ctx: &RequestContext,
        part: &M,
        alteration: PreparedAlteration,
    ) -> Served {
        let request = frame::encode_request(ctx.correlation_id, Some(ctx.client_id()), ctx.api_version, part)
            .unwrap_or_else(|error| panic!("cannot forward a part of a readable request: {error}"));
        self.send_envelope(env, ctx, &request, Some(alteration))
    }

    fn send_envelope(
        &mut self,
        env: &mut Env,
        ctx: &RequestContext,
        request: &Frame,
        alteration: Option<PreparedAlteration>,
    ) -> Served {
        self.parked.insert(ctx.id, Forwarded { ctx: ctx.clone(), alteration });
        let request = envelope(request.body(), &ctx.session);
        env.send((Destination::Controller, Lane::Forwarding), ENVELOPE_VERSION, &request, Purpose::Forwarded(ctx.id));
        Served::Parked
    }

    /// Handles the controller's response to the forwarded request `id`, or its loss.
    pub fn handle_envelope(
        &mut self,
        env: &mut Env,
        id: RequestId,
        sent: Outgoing<Purpose>,
        response: Option<EnvelopeResponse>,
    ) {
        let Some(forwarded) = self.parked.remove(&id) else { return };
        match response.map(|envelope| (ErrorCode::from_code(envelope.error_code), envelope.response_data)) {
            Some((Some(ErrorCode::NotController), _)) => {
                self.parked.insert(id, forwarded);
                env.output(BrokerOutput::Retry(sent));
            }
            Some((Some(ErrorCode::None), Some(response))) => relay_response(env, forwarded, response),
            Some((Some(ErrorCode::ClusterAuthorizationFailed), _)) => {
                env.close(id, "this broker may not forward requests; add its principal to super.users".to_owned());
            }
            _ => env.close(id, "the controller did not respond".to_owned()),
        }
    }

    /// Drops a request whose connection is closed.
    pub fn drop_request(&mut self, request: RequestId) {
        self.parked.remove(&request);
    }
}

/// Relays the controller's response to the client.
fn relay_response(env: &mut Env, Forwarded { ctx, alteration }: Forwarded, response: Bytes) {
    // The controller measures the mutations, but only this broker can mute the client.
    env.throttle(&ctx, CONTROLLER_MUTATION_RATE, frame::throttle_time_ms(ctx.api, ctx.api_version, &response));
    let frame = match alteration {
        Some(alteration) => alteration.complete(&ctx, response),
        None => Ok(Frame::from_body(response)),
    };
    match frame {
        Ok(frame) => env.respond(ctx.id, frame),
        Err(error) => env.close(ctx.id, format!("the controller's response cannot be read: {error}")),
    }
}
