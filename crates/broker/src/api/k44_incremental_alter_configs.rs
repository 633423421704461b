//! AlterConfigs (key 33) and IncrementalAlterConfigs (key 44): change configs.
//!
//! The broker checks the configs of brokers. It forwards the resources without errors to the controller, which
//! authorizes them, checks the other configs and stores the changes.
//! The response has the results of both, in the order of the request.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use shore_wire::api::ApiKey;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::frame::{self, Frame};
use shore_wire::messages::{
    AlterConfigsRequest, AlterConfigsResponse, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
};

use super::forwarding::Forwarder;
use crate::config::alter::{Alteration, BROKER, BROKER_LOGGER, CLIENT_METRICS, GROUP, Operation, TOPIC};
use crate::config::dynamic::{check_dynamic, check_reconfiguration, check_security_change};
use crate::config::{ConfigMap, Dynamic};
use crate::controller::{Altered, ApiError, incremental_response, legacy_response};
use crate::env::Env;
use crate::protocol::text;
use crate::request::{RequestContext, Served};
use crate::security::authorizer::{Access, Operation as AclOperation, Resource};

/// A request after the checks of the broker.
#[derive(Clone, Debug)]
pub(crate) struct PreparedAlteration {
    /// The resources with their results. A resource that has passed the broker's checks can still fail in the
    /// controller.
    resources: Vec<(Alteration, Result<(), ApiError>)>,
}

pub(crate) fn handle(
    env: &mut Env,
    forwarder: &mut Forwarder,
    access: &mut Access,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let mut request: IncrementalAlterConfigsRequest = ctx.decode(body)?;
    let prepared = prepare(env, access, request.resources.iter().map(Alteration::from).collect());
    if !prepared.needs_controller() {
        return Ok(Served::Response(prepared.encode_response(&ctx)));
    }
    prepared.retain_forwarded(&mut request.resources);
    Ok(forwarder.forward_part(env, &ctx, &request, prepared))
}

pub(crate) fn handle_legacy(
    env: &mut Env,
    forwarder: &mut Forwarder,
    access: &mut Access,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let mut request: AlterConfigsRequest = ctx.decode(body)?;
    let prepared = prepare(env, access, request.resources.iter().map(Alteration::from).collect());
    if !prepared.needs_controller() {
        return Ok(Served::Response(prepared.encode_response(&ctx)));
    }
    prepared.retain_forwarded(&mut request.resources);
    Ok(forwarder.forward_part(env, &ctx, &request, prepared))
}

fn prepare(env: &Env, access: &mut Access, alterations: Vec<Alteration>) -> PreparedAlteration {
    let mut counts = BTreeMap::new();
    for alteration in &alterations {
        *counts.entry((alteration.resource_type, alteration.resource_name.clone())).or_insert(0) += 1;
    }
    let resources = alterations.into_iter().map(|alteration| {
        let is_duplicate = counts[&(alteration.resource_type, alteration.resource_name.clone())] > 1;
        let result = if is_duplicate {
            Err((ErrorCode::InvalidRequest, "Each resource must appear at most once.".to_owned()))
        } else {
            check(env, access, &alteration)
        };
        (alteration, result)
    });
    PreparedAlteration { resources: resources.collect() }
}

fn check(env: &Env, access: &mut Access, alteration: &Alteration) -> Result<(), ApiError> {
    let invalid = |message: String| Err((ErrorCode::InvalidRequest, message));
    let mut names = BTreeSet::new();
    if !alteration.changes.iter().all(|change| names.insert(&change.name)) {
        return invalid("Error due to duplicate config keys".to_owned());
    }
    let nulls = alteration
        .changes
        .iter()
        .filter(|change| change.value.is_none() && change.operation != Ok(Operation::Delete))
        .map(|change| change.name.as_str())
        .collect::<Vec<_>>();
    if !nulls.is_empty() {
        return invalid(format!("Null value not supported for : {}", nulls.join(", ")));
    }
    match alteration.resource_type {
        TOPIC | CLIENT_METRICS | GROUP => Ok(()),
        BROKER => check_broker(env, alteration),
        BROKER_LOGGER if !alteration.replaces => check_loggers(env, access, alteration),
        other => invalid(format!("Unknown resource type {other}")),
    }
}

fn check_broker(env: &Env, alteration: &Alteration) -> Result<(), ApiError> {
    let name = alteration.resource_name.as_str();
    let invalid = |message: String| (ErrorCode::InvalidRequest, message);
    if !name.is_empty() {
        check_broker_id(env, name)?;
    }
    if let Some(operation) = alteration.changes.iter().find_map(|change| change.operation.err()) {
        return Err(invalid(format!("Unknown operations type {operation}")));
    }
    let current = env.metadata.configs(BROKER, name).cloned().unwrap_or_default();
    let outcome = alteration.outcome(&current).map_err(|message| (ErrorCode::InvalidConfig, message))?;
    let mut configs = if alteration.replaces { ConfigMap::new() } else { current };
    let mut security_check = Ok(());
    for (name, value) in outcome {
        match value {
            Some(value) => {
                security_check = security_check.and(check_security_change(&name));
                configs.insert(name, value)
            }
            None => configs.remove(&name),
        };
    }
    // Apache Kafka's own errors come first.
    check_dynamic(&configs, !name.is_empty()).and(security_check).map_err(invalid)?;
    let current_dynamic = env.metadata.dynamic_configs(env.id());
    let dynamic = match name {
        "" => Dynamic { cluster_wide: Some(&configs), ..current_dynamic },
        _ => Dynamic { per_broker: Some(&configs), ..current_dynamic },
    };
    check_reconfiguration(&env.settings, &env.settings.with_dynamic(dynamic), dynamic).map_err(invalid)
}

fn check_broker_id(env: &Env, name: &str) -> Result<(), ApiError> {
    let refuse = |message: String| Err((ErrorCode::InvalidRequest, message));
    match name.parse::<i32>() {
        Err(_) => refuse(format!("Node id must be an integer, but it is: {name}")),
        Ok(id) if id != env.id() => refuse(format!("Unexpected broker id, expected {}, but received {name}", env.id())),
        Ok(_) => Ok(()),
    }
}

/// Rejects every change of a log level, because this broker has no loggers.
fn check_loggers(env: &Env, access: &mut Access, alteration: &Alteration) -> Result<(), ApiError> {
    access.check(AclOperation::AlterConfigs, Resource::CLUSTER).map_err(|error| (error, String::new()))?;
    check_broker_id(env, &alteration.resource_name)?;
    match alteration.changes.first() {
        Some(change) => Err((ErrorCode::InvalidConfig, format!("Logger {} does not exist!", change.name))),
        None => Ok(()),
    }
}

/// Whether a resource is forwarded to the controller. Logger configs never are.
fn is_forwarded((alteration, result): &(Alteration, Result<(), ApiError>)) -> bool {
    result.is_ok() && alteration.resource_type != BROKER_LOGGER
}

impl PreparedAlteration {
    fn needs_controller(&self) -> bool {
        self.resources.iter().any(is_forwarded)
    }

    /// Keeps the resources of the request that the controller must handle.
    fn retain_forwarded<T>(&self, resources: &mut Vec<T>) {
        let mut prepared = self.resources.iter();
        resources.retain(|_| prepared.next().is_some_and(is_forwarded));
    }

    /// Merges the controller's response with the resources that the broker rejected.
    pub fn complete(mut self, ctx: &RequestContext, response: Bytes) -> Result<Frame, DecodeError> {
        let version = ctx.api_version;
        let mut results = BTreeMap::new();
        match ctx.api {
            ApiKey::AlterConfigs => {
                for part in frame::decode_response::<AlterConfigsResponse>(response, version)?.1.responses {
                    results.insert((part.resource_type, part.resource_name), (part.error_code, part.error_message));
                }
            }
            _ => {
                for part in frame::decode_response::<IncrementalAlterConfigsResponse>(response, version)?.1.responses {
                    results.insert((part.resource_type, part.resource_name), (part.error_code, part.error_message));
                }
            }
        }
        for (alteration, result) in self.resources.iter_mut().filter(|(_, result)| result.is_ok()) {
            let forwarded = results.remove(&(alteration.resource_type, text(&alteration.resource_name)));
            if let Some((code, message)) = forwarded.filter(|(code, _)| *code != 0) {
                let error = ErrorCode::from_code(code).unwrap_or(ErrorCode::UnknownServerError);
                *result = Err((error, message.unwrap_or_default().to_string()));
            }
        }
        Ok(self.encode_response(ctx))
    }

    fn encode_response(&self, ctx: &RequestContext) -> Frame {
        let altered: Vec<Altered> =
            self.resources.iter().map(|(alteration, result)| Altered { alteration, result: result.clone() }).collect();
        match ctx.api {
            ApiKey::AlterConfigs => ctx.encode_response(&legacy_response(&altered)),
            _ => ctx.encode_response(&incremental_response(&altered)),
        }
    }
}
