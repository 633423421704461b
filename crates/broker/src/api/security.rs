//! Responses of a broker without security: SASL (keys 17 and 36), ACLs (29 to 31), delegation tokens (38 to 41), SCRAM
//! credentials (50).

use std::collections::BTreeMap;

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::messages::create_acls_response::AclCreationResult;
use shore_wire::messages::delete_acls_response::DeleteAclsFilterResult;
use shore_wire::messages::describe_user_scram_credentials_response::DescribeUserScramCredentialsResult;
use shore_wire::messages::{
    CreateAclsRequest, CreateAclsResponse, CreateDelegationTokenRequest, CreateDelegationTokenResponse,
    DeleteAclsRequest, DeleteAclsResponse, DescribeAclsRequest, DescribeAclsResponse, DescribeDelegationTokenRequest,
    DescribeDelegationTokenResponse, DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse,
    ExpireDelegationTokenRequest, ExpireDelegationTokenResponse, KafkaRequest, KafkaResponse,
    RenewDelegationTokenRequest, RenewDelegationTokenResponse, SaslAuthenticateRequest, SaslAuthenticateResponse,
    SaslHandshakeRequest, SaslHandshakeResponse,
};

use crate::protocol::text;
use crate::request::{RequestContext, Served};

const NO_AUTHORIZER: &str = "No Authorizer is configured.";

/// Only authenticated clients get delegation tokens.
const TOKEN_NOT_ALLOWED: i16 = ErrorCode::DelegationTokenRequestNotAllowed as i16;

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

pub(crate) fn describe_acls(ctx: RequestContext, body: Bytes) -> Handled {
    let requested: DescribeAclsRequest = ctx.decode(body)?;
    check_acl_types(&[
        requested.pattern_type_filter,
        requested.resource_type_filter,
        requested.permission_type,
        requested.operation,
    ])?;
    let mut response = DescribeAclsResponse::default();
    response.error_code = ErrorCode::SecurityDisabled.code();
    response.error_message = Some(text("No Authorizer is configured on the broker"));
    Ok(Served::Response(ctx.encode_response(&response)))
}

pub(crate) fn create_acls(ctx: RequestContext, body: Bytes) -> Handled {
    let request: CreateAclsRequest = ctx.decode(body)?;
    for acl in &request.creations {
        check_acl_types(&[acl.resource_pattern_type, acl.resource_type, acl.permission_type, acl.operation])?;
    }
    let mut rejection = AclCreationResult::default();
    rejection.error_code = ErrorCode::SecurityDisabled.code();
    rejection.error_message = Some(text(NO_AUTHORIZER));
    let mut response = CreateAclsResponse::default();
    response.results = vec![rejection; request.creations.len()];
    Ok(Served::Response(ctx.encode_response(&response)))
}

pub(crate) fn delete_acls(ctx: RequestContext, body: Bytes) -> Handled {
    let request: DeleteAclsRequest = ctx.decode(body)?;
    for filter in &request.filters {
        let kinds = [filter.pattern_type_filter, filter.resource_type_filter, filter.permission_type, filter.operation];
        check_acl_types(&kinds)?;
    }
    let mut rejection = DeleteAclsFilterResult::default();
    rejection.error_code = ErrorCode::SecurityDisabled.code();
    rejection.error_message = Some(text(NO_AUTHORIZER));
    let mut response = DeleteAclsResponse::default();
    response.filter_results = vec![rejection; request.filters.len()];
    Ok(Served::Response(ctx.encode_response(&response)))
}

pub(crate) fn create_token(ctx: RequestContext, body: Bytes) -> Handled {
    respond_with(&ctx, body, |version, request: CreateDelegationTokenRequest| {
        let mut response = CreateDelegationTokenResponse::default();
        response.error_code = TOKEN_NOT_ALLOWED;
        let owner = request.owner_principal_name.filter(|name| !name.as_bytes().is_empty());
        let (principal_type, principal_name) = match (owner, request.owner_principal_type) {
            (Some(name), Some(kind)) => (kind, name),
            (owner, _) => {
                // Kafka fails for an owner with a name but no type.
                if owner.is_some() {
                    response.error_code = ErrorCode::UnknownServerError.code();
                }
                (text("User"), text("ANONYMOUS"))
            }
        };
        response.principal_type = principal_type;
        response.principal_name = principal_name;
        if version >= 3 {
            response.token_requester_principal_type = text("User");
            response.token_requester_principal_name = text("ANONYMOUS");
        }
        response.issue_timestamp_ms = -1;
        response.expiry_timestamp_ms = -1;
        response.max_timestamp_ms = -1;
        response
    })
}

pub(crate) fn renew_token(ctx: RequestContext, body: Bytes) -> Handled {
    respond_with(&ctx, body, |_, _: RenewDelegationTokenRequest| {
        let mut response = RenewDelegationTokenResponse::default();
        response.error_code = TOKEN_NOT_ALLOWED;
        response.expiry_timestamp_ms = -1;
        response
    })
}

pub(crate) fn expire_token(ctx: RequestContext, body: Bytes) -> Handled {
    respond_with(&ctx, body, |_, _: ExpireDelegationTokenRequest| {
        let mut response = ExpireDelegationTokenResponse::default();
        response.error_code = TOKEN_NOT_ALLOWED;
        response.expiry_timestamp_ms = -1;
        response
    })
}

pub(crate) fn describe_tokens(ctx: RequestContext, body: Bytes) -> Handled {
    respond_with(&ctx, body, |_, _: DescribeDelegationTokenRequest| {
        let mut response = DescribeDelegationTokenResponse::default();
        response.error_code = TOKEN_NOT_ALLOWED;
        response
    })
}

pub(crate) fn describe_scram_credentials(ctx: RequestContext, body: Bytes) -> Handled {
    respond_with(&ctx, body, |_, request: DescribeUserScramCredentialsRequest| {
        let mut requested: BTreeMap<String, usize> = BTreeMap::new();
        for user in request.users.unwrap_or_default() {
            *requested.entry(user.name.to_string()).or_default() += 1;
        }
        let mut response = DescribeUserScramCredentialsResponse::default();
        for (user, count) in requested {
            let (error, message) = match count {
                1 => {
                    let message = "Attempt to describe a user credential that does not exist: ";
                    (ErrorCode::ResourceNotFound, message)
                }
                _ => (
                    ErrorCode::DuplicateResource,
                    "Cannot describe SCRAM credentials for the same user twice in a single request: ",
                ),
            };
            let mut result = DescribeUserScramCredentialsResult::default();
            result.error_code = error.code();
            result.error_message = Some(text(&format!("{message}{user}")));
            result.user = text(&user);
            response.results.push(result);
        }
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

/// Rejects a request with the ACL type UNKNOWN. As in Kafka, this closes the connection.
fn check_acl_types(kinds: &[i8]) -> Result<(), DecodeError> {
    if kinds.contains(&0) { Err(DecodeError::Invalid { what: "kind of an ACL", value: 0 }) } else { Ok(()) }
}
