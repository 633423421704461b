//! Refuses SaslHandshake and SaslAuthenticate (key 36) while no login is in progress. During a login,
//! `security::authentication` handles them.

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::messages::{
    SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest, SaslHandshakeResponse,
};

use crate::protocol::text;
use crate::request::{RequestContext, Served};

pub(crate) fn handshake(ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    let _: SaslHandshakeRequest = ctx.decode(body)?;
    let mut response = SaslHandshakeResponse::default();
    response.error_code = ErrorCode::IllegalSaslState.code();
    Ok(Served::Response(ctx.encode_response(&response)))
}

pub(crate) fn authenticate(ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    let _: SaslAuthenticateRequest = ctx.decode(body)?;
    let mut response = SaslAuthenticateResponse::default();
    response.error_code = ErrorCode::IllegalSaslState.code();
    response.error_message = Some(text("SaslAuthenticate request received after successful authentication"));
    Ok(Served::Response(ctx.encode_response(&response)))
}
