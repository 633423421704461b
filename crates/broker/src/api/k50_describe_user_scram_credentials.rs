//! DescribeUserScramCredentials (key 50): the mechanisms and iterations of users, never their keys.

use std::collections::BTreeMap;

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::describe_user_scram_credentials_response::{
    CredentialInfo, DescribeUserScramCredentialsResult,
};
use shore_wire::messages::{DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse};
use shore_wire::security::scram::ScramMechanism;

use crate::env::Env;
use crate::protocol::text;
use crate::request::{RequestContext, Served};

pub(crate) fn handle(env: &Env, ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    let request: DescribeUserScramCredentialsRequest = ctx.decode(body)?;
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    for user in request.users.iter().flatten() {
        *counts.entry(user.name.to_string()).or_default() += 1;
    }
    if counts.is_empty() {
        for (user, _) in env.metadata.scram_credentials.keys() {
            counts.insert(user.clone(), 1);
        }
    }
    let results = counts.iter().map(|(user, &count)| describe(env, user, count)).collect();
    Ok(Served::Response(ctx.encode_response(&message!(DescribeUserScramCredentialsResponse { results }))))
}

/// Describes a user whom the request names `count` times.
fn describe(env: &Env, user: &str, count: usize) -> DescribeUserScramCredentialsResult {
    let failure = |error: ErrorCode, message: &str| {
        let error_message = Some(text(&format!("{message}: {user}")));
        message!(DescribeUserScramCredentialsResult { user: text(user), error_code: error.code(), error_message })
    };
    if count > 1 {
        let message = "Cannot describe SCRAM credentials for the same user twice in a single request";
        return failure(ErrorCode::DuplicateResource, message);
    }
    let info = |&mechanism: &ScramMechanism| {
        let credential = env.metadata.scram_credentials.get(&(user.to_owned(), mechanism))?;
        Some(message!(CredentialInfo { mechanism: mechanism.code(), iterations: credential.iterations }))
    };
    let credential_infos: Vec<CredentialInfo> = ScramMechanism::ALL.iter().filter_map(info).collect();
    if credential_infos.is_empty() {
        return failure(ErrorCode::ResourceNotFound, "Attempt to describe a user credential that does not exist");
    }
    message!(DescribeUserScramCredentialsResult { user: text(user), credential_infos })
}
