//! Responses of a broker without security: SASL (keys 17 and 36).

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::messages::{
    KafkaRequest, KafkaResponse, SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest,
    SaslHandshakeResponse,
};

use crate::protocol::text;
use crate::request::{RequestContext, Served};

type Handled = Result<Served, DecodeError>;

pub(crate) fn sasl_handshake(ctx: RequestContext, body: Bytes) -> Handled {
    respond_with(&ctx, body, |_, _: SaslHandshakeRequest| {
        let mut response = SaslHandshakeResponse::default();
        response.error_code = ErrorCode::IllegalSaslState.code();
        response
    })
}

pub(crate) fn sasl_authenticate(ctx: RequestContext, body: Bytes) -> Handled {
    respond_with(&ctx, body, |_, _: SaslAuthenticateRequest| {
        let mut response = SaslAuthenticateResponse::default();
        response.error_code = ErrorCode::IllegalSaslState.code();
        response.error_message = Some(text("SaslAuthenticate request received after successful authentication"));
        response
    })
}

/// Decodes a request and sends the response that `build` returns.
fn respond_with<Q: KafkaRequest, R: KafkaResponse>(
    ctx: &RequestContext,
    body: Bytes,
    build: fn(i16, Q) -> R,
) -> Handled {
    let request = ctx.decode(body)?;
    Ok(Served::Response(ctx.encode_response(&build(ctx.api_version, request))))
}
