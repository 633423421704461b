//! AlterConfigs and IncrementalAlterConfigs for topics, brokers, groups and client metrics subscriptions.

use std::collections::BTreeMap;

use shore_wire::error::ErrorCode;
use shore_wire::frame::MAX_STRING_BYTES;
use shore_wire::messages::{
    AlterConfigsRequest, AlterConfigsResponse, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
    alter_configs_response, incremental_alter_configs_response,
};
use shore_wire::records::metadata::{ConfigRecord, MetadataRecord};

use super::{ApiError, Controller, STORAGE_ERROR, error_message};
use crate::config::alter::{Alteration, BROKER, CLIENT_METRICS, GROUP, TOPIC};
use crate::config::{check_broker_config, check_client_metrics, check_group_configs, check_topic_configs};
use crate::features::ELIGIBLE_LEADER_REPLICAS;
use crate::protocol::text;
use crate::reply::ReplyTo;
use crate::security::authorizer::config_resource;
use crate::security::authorizer::{Access, Operation};
use crate::topic_name;

const MAX_BROKER_NAME_BYTES: usize = 20;

/// The result for one resource.
pub(crate) struct Altered<'a> {
    pub alteration: &'a Alteration,
    pub result: Result<(), ApiError>,
}

impl Controller {
    pub(super) fn alter_configs(&mut self, to: ReplyTo, access: &mut Access, request: AlterConfigsRequest) {
        let alterations: Vec<Alteration> = request.resources.iter().map(Alteration::from).collect();
        self.alter(to, access, &alterations, request.validate_only, legacy_response);
    }

    pub(super) fn incremental_alter_configs(
        &mut self,
        to: ReplyTo,
        access: &mut Access,
        request: IncrementalAlterConfigsRequest,
    ) {
        let alterations: Vec<Alteration> = request.resources.iter().map(Alteration::from).collect();
        self.alter(to, access, &alterations, request.validate_only, incremental_response);
    }

    fn alter<M: shore_wire::messages::KafkaResponse>(
        &mut self,
        to: ReplyTo,
        access: &mut Access,
        alterations: &[Alteration],
        validate_only: bool,
        respond: fn(&[Altered]) -> M,
    ) {
        let mut records = Vec::new();
        let mut altered = Vec::with_capacity(alterations.len());
        for alteration in alterations {
            let resource = config_resource(alteration.resource_type, &alteration.resource_name);
            let allowed =
                access.check(Operation::AlterConfigs, resource).map_err(|error| (error, error.message().to_owned()));
            let changed = allowed.and_then(|()| self.config_records(alteration));
            let result = changed.map(|mut changed| records.append(&mut changed));
            altered.push(Altered { alteration, result });
        }
        if let Err(error) = self.propose_atomically(&records, validate_only) {
            for altered in &mut altered {
                altered.result = Err(error.clone());
            }
        }
        let response = respond(&altered);
        for altered in &mut altered {
            if altered.result.is_ok() {
                altered.result = Err((STORAGE_ERROR, STORAGE_ERROR.message().to_owned()));
            }
        }
        let failed = respond(&altered);
        self.respond_when_committed(to, &response, &failed);
    }

    /// Returns the records that change the configs of a resource.
    fn config_records(&self, alteration: &Alteration) -> Result<Vec<MetadataRecord>, ApiError> {
        let resource_type = alteration.resource_type;
        let resource_name = alteration.resource_name.as_str();
        let invalid = |message: String| (ErrorCode::InvalidConfig, message);
        if alteration.changes.iter().any(|change| change.operation.is_err()) {
            return Err((ErrorCode::UnknownServerError, String::new()));
        }
        let mut configs = self.image.configs(resource_type, resource_name).cloned().unwrap_or_default();
        let outcome = alteration.outcome(&configs).map_err(invalid)?;
        let mut changed = BTreeMap::new();
        for (name, value) in outcome {
            if resource_type == BROKER && self.image.feature(ELIGIBLE_LEADER_REPLICAS) > 0 {
                check_min_insync_replicas(resource_name, &name, value.as_deref()).map_err(invalid)?;
            }
            check_length(value.as_deref()).map_err(invalid)?;
            // A request to the controller's listener has not passed a broker's checks.
            if let (BROKER, Some(value)) = (resource_type, &value) {
                check_broker_config(&name, value).map_err(invalid)?;
            }
            let old_value = match &value {
                Some(value) => configs.insert(name.clone(), value.clone()),
                None => configs.remove(&name),
            };
            // Brokers reload their configs even if the value stays the same.
            if old_value != value || resource_type == BROKER {
                changed.insert(name, value);
            }
        }
        match resource_type {
            TOPIC => {
                if resource_name.is_empty() {
                    let message = "Default topic resources are not allowed.";
                    return Err((ErrorCode::InvalidRequest, message.to_owned()));
                }
                topic_name::check(resource_name).map_err(|message| (ErrorCode::InvalidTopicException, message))?;
                check_topic_configs(&configs).map_err(invalid)?;
                if self.image.topic_id(resource_name).is_none() {
                    let message = format!("The topic '{resource_name}' does not exist.");
                    return Err((ErrorCode::UnknownTopicOrPartition, message));
                }
            }
            BROKER => self.check_broker_name(resource_name)?,
            CLIENT_METRICS => check_client_metrics(resource_name, &configs)?,
            GROUP => {
                if resource_name.is_empty() {
                    let message = "Default group resources are not allowed.";
                    return Err((ErrorCode::InvalidRequest, message.to_owned()));
                }
                check_group_configs(&configs, &self.settings).map_err(invalid)?;
            }
            other => return Err((ErrorCode::InvalidRequest, format!("Unknown resource type {other}"))),
        }
        let record = |(name, value)| {
            MetadataRecord::Config(ConfigRecord { resource_type, resource_name: resource_name.to_owned(), name, value })
        };
        Ok(changed.into_iter().map(record).collect())
    }

    fn check_broker_name(&self, name: &str) -> Result<(), ApiError> {
        if name.is_empty() {
            return Ok(());
        }
        // Each record repeats the name, so it must not be padded with thousands of zeros.
        match name.parse::<i32>().ok().filter(|_| name.len() <= MAX_BROKER_NAME_BYTES) {
            None => {
                let message = "Unable to parse broker name as a base 10 number.";
                Err((ErrorCode::InvalidRequest, message.to_owned()))
            }
            Some(id) if id < 0 => Err((ErrorCode::InvalidRequest, "Invalid negative broker ID.".to_owned())),
            Some(id) if !self.image.brokers.contains_key(&id) => {
                Err((ErrorCode::BrokerIdNotRegistered, format!("No node with id {id} found.")))
            }
            Some(_) => Ok(()),
        }
    }
}

/// With eligible leader replicas, min.insync.replicas must be set for all brokers together.
fn check_min_insync_replicas(broker: &str, name: &str, value: Option<&str>) -> Result<(), String> {
    let message = match value {
        _ if name != "min.insync.replicas" => return Ok(()),
        _ if !broker.is_empty() => "Broker-level min.insync.replicas cannot be altered while ELR is enabled.",
        None => "Cluster-level min.insync.replicas cannot be removed while ELR is enabled.",
        Some(_) => return Ok(()),
    };
    Err(message.to_owned())
}

fn check_length(value: Option<&str>) -> Result<(), String> {
    if value.is_some_and(|value| value.len() > MAX_STRING_BYTES) {
        return Err(format!(
            "The configuration value cannot be added because it exceeds the maximum value size of {MAX_STRING_BYTES} bytes."
        ));
    }
    Ok(())
}

pub(crate) fn legacy_response(altered: &[Altered]) -> AlterConfigsResponse {
    let mut response = AlterConfigsResponse::default();
    for Altered { alteration, result } in altered {
        let mut resource = alter_configs_response::AlterConfigsResourceResponse::default();
        (resource.error_code, resource.error_message) = outcome(result);
        resource.resource_type = alteration.resource_type;
        resource.resource_name = text(&alteration.resource_name);
        response.responses.push(resource);
    }
    response
}

pub(crate) fn incremental_response(altered: &[Altered]) -> IncrementalAlterConfigsResponse {
    let mut response = IncrementalAlterConfigsResponse::default();
    for Altered { alteration, result } in altered {
        let mut resource = incremental_alter_configs_response::AlterConfigsResourceResponse::default();
        (resource.error_code, resource.error_message) = outcome(result);
        resource.resource_type = alteration.resource_type;
        resource.resource_name = text(&alteration.resource_name);
        response.responses.push(resource);
    }
    response
}

fn outcome(result: &Result<(), ApiError>) -> (i16, Option<shore_wire::messages::StrBytes>) {
    match result {
        Ok(()) => (0, None),
        Err((error, message)) => (error.code(), error_message(message)),
    }
}
