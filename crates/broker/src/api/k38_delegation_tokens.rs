//! The APIs of delegation tokens (keys 38 to 41). Tokens are not supported, so the responses are those of Apache Kafka
//! without `delegation.token.secret.key`.

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::{
    CreateDelegationTokenRequest, CreateDelegationTokenResponse, DescribeDelegationTokenRequest,
    DescribeDelegationTokenResponse, ExpireDelegationTokenRequest, ExpireDelegationTokenResponse,
    RenewDelegationTokenRequest, RenewDelegationTokenResponse,
};
use shore_wire::security::{Principal, SecurityProtocol};

use crate::protocol::text;
use crate::request::{RequestContext, Served};
use crate::security::authorizer::{Access, Operation, Resource, ResourceType};

pub(crate) fn create(access: &mut Access, ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    let request: CreateDelegationTokenRequest = ctx.decode(body)?;
    let mut requester = ctx.session.principal.clone();
    let mut owner = requester.clone();
    let mut error = refusal(&ctx);
    match (request.owner_principal_type, request.owner_principal_name.filter(|name| !name.is_empty())) {
        (_, None) => {}
        (Some(kind), Some(name)) => owner = Principal::new(&kind, &name),
        (None, Some(_)) => {
            // Kafka fails for an owner with a name but no type.
            error = ErrorCode::UnknownServerError;
            requester = Principal::anonymous();
            owner = Principal::anonymous();
        }
    }
    if error == DISABLED && owner != requester {
        error =
            access.check(Operation::CreateTokens, Resource(ResourceType::User, owner.as_str())).err().unwrap_or(error);
    }
    if error == DISABLED && request.renewers.iter().any(|renewer| renewer.principal_type.as_str() != "User") {
        error = ErrorCode::InvalidPrincipalType;
    }
    let timestamp = if error == DISABLED { 0 } else { -1 };
    let mut response = message!(CreateDelegationTokenResponse {
        error_code: error.code(),
        principal_type: text(owner.kind()),
        principal_name: text(owner.name()),
        issue_timestamp_ms: timestamp,
        expiry_timestamp_ms: timestamp,
        max_timestamp_ms: timestamp,
    });
    if ctx.api_version >= 3 {
        response.token_requester_principal_type = text(requester.kind());
        response.token_requester_principal_name = text(requester.name());
    }
    Ok(Served::Response(ctx.encode_response(&response)))
}

pub(crate) fn renew(ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    ctx.decode::<RenewDelegationTokenRequest>(body)?;
    let error = refusal(&ctx);
    let expiry_timestamp_ms = if error == DISABLED { 0 } else { -1 };
    let response = message!(RenewDelegationTokenResponse { error_code: error.code(), expiry_timestamp_ms });
    Ok(Served::Response(ctx.encode_response(&response)))
}

pub(crate) fn expire(ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    ctx.decode::<ExpireDelegationTokenRequest>(body)?;
    let error = refusal(&ctx);
    let expiry_timestamp_ms = if error == DISABLED { 0 } else { -1 };
    let response = message!(ExpireDelegationTokenResponse { error_code: error.code(), expiry_timestamp_ms });
    Ok(Served::Response(ctx.encode_response(&response)))
}

pub(crate) fn describe(ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    ctx.decode::<DescribeDelegationTokenRequest>(body)?;
    let response = message!(DescribeDelegationTokenResponse { error_code: refusal(&ctx).code() });
    Ok(Served::Response(ctx.encode_response(&response)))
}

const DISABLED: ErrorCode = ErrorCode::DelegationTokenAuthDisabled;

/// Only clients that have authenticated learn that tokens are disabled.
fn refusal(ctx: &RequestContext) -> ErrorCode {
    match ctx.session.protocol {
        SecurityProtocol::Plaintext => ErrorCode::DelegationTokenRequestNotAllowed,
        SecurityProtocol::Ssl if ctx.session.principal == Principal::anonymous() => {
            ErrorCode::DelegationTokenRequestNotAllowed
        }
        _ => DISABLED,
    }
}
