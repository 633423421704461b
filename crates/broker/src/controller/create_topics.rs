//! CreateTopics: checks names and configs, and places replicas.

use std::collections::{BTreeMap, BTreeSet};

use shore_base::{Collect, Uuid};
use shore_wire::error::ErrorCode;
use shore_wire::messages::create_topics_request::CreatableTopic;
use shore_wire::messages::create_topics_response::{CreatableTopicConfigs, CreatableTopicResult};
use shore_wire::messages::{CreateTopicsRequest, CreateTopicsResponse};
use shore_wire::records::metadata::{ConfigRecord, MetadataRecord};

use super::mutation_quota::MutationQuota;
use super::placement::partition_record;
use super::{ApiError, Controller, MAX_RECORDS_PER_BATCH, STORAGE_ERROR, error_message, too_many_records};
use crate::config::alter::TOPIC;
use crate::config::{ConfigMap, TOPIC_CONFIGS, check_topic_configs, topic_value};
use crate::image::MetadataImage;
use crate::protocol::{text, to_wire};
use crate::reply::ReplyTo;
use crate::security::authorizer::{Access, Operation, Resource};
use crate::topic_name::{self, METADATA_TOPIC};

const DENIED: &str = "Authorization failed.";

/// A topic that passed all checks.
struct NewTopic {
    configs: ConfigMap,
    /// The replicas of each partition.
    placement: Vec<Vec<i32>>,
}

impl Controller {
    pub(super) fn create_topics(
        &mut self,
        to: ReplyTo,
        access: &mut Access,
        mut quota: MutationQuota,
        request: CreateTopicsRequest,
    ) {
        let duplicates = duplicate_names(request.topics.iter().map(|topic| topic.name.as_str()));
        let may_create_all = access.allows(Operation::Create, Resource::CLUSTER);
        let mut allowed = Vec::new();
        let mut denied = Vec::new();
        for topic in request.topics.iter().filter(|topic| !duplicates.contains(topic.name.as_str())) {
            let is_exempt = may_create_all || topic.name.as_str() == METADATA_TOPIC;
            match access.check_unless(is_exempt, Operation::Create, Resource::topic(&topic.name)) {
                Ok(()) => allowed.push(topic),
                Err(error) => denied.push(error_result(to.version, &topic.name, (error, DENIED.to_owned()))),
            }
        }
        if let Some(error) = self.request_error(request.timeout_ms, &allowed) {
            return self.reject_topics(to, &request, &error);
        }
        let mut results = Vec::new();
        let mut records = Vec::new();
        for topic in allowed {
            let checked = self.check_new_topic(topic);
            let admit = |new: NewTopic| quota.admit(&mut self.mutations, self.now, new.placement.len()).map(|()| new);
            results.push(match checked.and_then(admit) {
                Ok(new) if records.len() + new.configs.len() + new.placement.len() >= MAX_RECORDS_PER_BATCH => {
                    return self.reject_topics(to, &request, &too_many_records());
                }
                Ok(new) => {
                    let id = self.new_topic_id();
                    records.extend(creation_records(&topic.name, id, &new, &self.image));
                    self.success_result(to.version, access, &topic.name, id, &new)
                }
                Err(error) => error_result(to.version, &topic.name, error),
            });
        }
        for name in &duplicates {
            results.push(error_result(
                to.version,
                name,
                (ErrorCode::InvalidRequest, "Duplicate topic name.".to_owned()),
            ));
        }
        results.append(&mut denied);
        let mut failed = CreateTopicsResponse::default();
        failed.topics = results
            .iter()
            .map(|result| match result.error_code {
                0 => error_result(to.version, &result.name, (STORAGE_ERROR, STORAGE_ERROR.message().to_owned())),
                _ => result.clone(),
            })
            .collect();
        let mut response = CreateTopicsResponse::default();
        response.topics = results;
        response.throttle_time_ms = quota.throttle_ms;
        if let Err(error) = self.propose_atomically(&records, request.validate_only) {
            return self.reject_topics(to, &request, &error);
        }
        self.respond_when_committed(to, &response, &failed);
    }

    fn reject_topics(&mut self, to: ReplyTo, request: &CreateTopicsRequest, error: &ApiError) {
        let mut response = CreateTopicsResponse::default();
        let error_result = |topic: &CreatableTopic| error_result(to.version, &topic.name, error.clone());
        response.topics = request.topics.iter().map(error_result).collect();
        self.respond_when_committed(to, &response, &response);
    }

    /// Returns an error if the whole request is invalid.
    fn request_error(&self, timeout_ms: i32, topics: &[&CreatableTopic]) -> Option<ApiError> {
        topics.first()?;
        if timeout_ms <= 0 {
            // The request timed out before the controller could handle it.
            return Some((ErrorCode::RequestTimedOut, String::new()));
        }
        let partitions = |topic: &CreatableTopic| match (topic.assignments.len(), topic.num_partitions) {
            (0, -1) => self.settings.int("num.partitions").into(),
            (0, requested) => i64::from(requested.max(0)),
            (assigned, _) => assigned as i64,
        };
        let exceeds_limit = topics.iter().copied().map(partitions).sum::<i64>() > MAX_RECORDS_PER_BATCH as i64;
        let message = "Excessively large number of partitions per request.";
        exceeds_limit.then(|| (ErrorCode::PolicyViolation, message.to_owned()))
    }

    fn check_new_topic(&self, topic: &CreatableTopic) -> Result<NewTopic, ApiError> {
        let name = topic.name.as_str();
        if name == METADATA_TOPIC {
            let message = format!("Creation of internal topic {METADATA_TOPIC} is prohibited.");
            return Err((ErrorCode::InvalidRequest, message));
        }
        if self.image.topic_id(name).is_some() {
            return Err((ErrorCode::TopicAlreadyExists, format!("Topic '{name}' already exists.")));
        }
        if topic_name::can_collide(name)
            && let Some(other) =
                self.image.named_topics().map(|(other, ..)| other).find(|other| topic_name::collides(name, other))
        {
            let message = format!("Topic '{name}' collides with existing topic: {other}");
            return Err((ErrorCode::InvalidTopicException, message));
        }
        topic_name::check(name).map_err(|message| (ErrorCode::InvalidTopicException, message))?;
        let configs = requested_configs(topic)?;
        check_topic_configs(&configs).map_err(|message| (ErrorCode::InvalidConfig, message))?;
        let placement =
            if topic.assignments.is_empty() { self.place_new_topic(topic)? } else { self.check_assignments(topic)? };
        Ok(NewTopic { configs, placement })
    }

    /// Returns the replicas that the request assigns.
    fn check_assignments(&self, topic: &CreatableTopic) -> Result<Vec<Vec<i32>>, ApiError> {
        let reject = |code, message: &str| Err((code, message.to_owned()));
        if topic.replication_factor != -1 {
            let message = "A manual partition assignment was specified, but replication factor was not set to -1.";
            return reject(ErrorCode::InvalidRequest, message);
        }
        if topic.num_partitions != -1 {
            let message = "A manual partition assignment was specified, but numPartitions was not set to -1.";
            return reject(ErrorCode::InvalidRequest, message);
        }
        let invalid = |message: String| Err((ErrorCode::InvalidReplicaAssignment, message));
        let mut placement: BTreeMap<i32, Vec<i32>> = BTreeMap::new();
        let mut factor = None;
        for assignment in &topic.assignments {
            let index = assignment.partition_index;
            let replicas = &assignment.broker_ids;
            if placement.contains_key(&index) {
                return invalid(format!("Found multiple manual partition assignments for partition {index}"));
            }
            self.check_assignment(index, replicas, factor)?;
            factor = Some(replicas.len());
            placement.insert(index, replicas.clone());
        }
        if !placement.keys().copied().eq(0..placement.len() as i32) {
            return invalid("partitions should be a consecutive 0-based integer sequence".to_owned());
        }
        Ok(placement.into_values().collect())
    }

    /// Chooses replicas for a topic without assignments.
    fn place_new_topic(&self, topic: &CreatableTopic) -> Result<Vec<Vec<i32>>, ApiError> {
        if topic.replication_factor < -1 || topic.replication_factor == 0 {
            let message = "Replication factor must be larger than 0, or -1 to use the default value.";
            return Err((ErrorCode::InvalidReplicationFactor, message.to_owned()));
        }
        if topic.num_partitions < -1 || topic.num_partitions == 0 {
            let message = "Number of partitions was set to an invalid non-positive value.";
            return Err((ErrorCode::InvalidPartitions, message.to_owned()));
        }
        let default_or =
            |requested: i32, default: &str| if requested == -1 { self.settings.int(default) } else { requested };
        let partitions = default_or(topic.num_partitions, "num.partitions") as usize;
        let factor = default_or(topic.replication_factor.into(), "default.replication.factor") as usize;
        self.place(partitions, factor)
    }

    fn new_topic_id(&mut self) -> Uuid {
        loop {
            let id = Uuid::random(&mut self.ids);
            if !self.image.topics.contains_key(&id) {
                return id;
            }
        }
    }

    fn success_result(
        &self,
        version: i16,
        access: &Access,
        name: &str,
        id: Uuid,
        new: &NewTopic,
    ) -> CreatableTopicResult {
        let mut result = CreatableTopicResult::default();
        result.name = text(name);
        result.error_message = None;
        if version >= 7 {
            result.topic_id = to_wire(id);
        }
        if version >= 5 && !access.allows(Operation::DescribeConfigs, Resource::topic(name)) {
            result.topic_config_error_code = ErrorCode::TopicAuthorizationFailed.code();
            result.configs = Some(Vec::new());
        } else if version >= 5 {
            result.num_partitions = new.placement.len() as i32;
            result.replication_factor = new.placement[0].len() as i16;
            let dynamic = self.image.dynamic_configs(self.node.node_id.0);
            let configs = TOPIC_CONFIGS.iter().map(|config| {
                let (value, source) = topic_value(config, Some(&new.configs), dynamic, &self.settings);
                let mut entry = CreatableTopicConfigs::default();
                entry.name = text(config.name);
                entry.value = Some(text(&value));
                entry.config_source = source as i8;
                entry
            });
            result.configs = Some(configs.collect());
        }
        result
    }
}

pub(super) fn duplicate_names<'a>(names: impl Iterator<Item = &'a str>) -> BTreeSet<&'a str> {
    let mut seen = BTreeSet::new();
    names.filter(|&name| !seen.insert(name)).collect_set()
}

fn requested_configs(topic: &CreatableTopic) -> Result<ConfigMap, ApiError> {
    let nulls: Vec<&str> =
        topic.configs.iter().filter(|config| config.value.is_none()).map(|config| config.name.as_str()).collect();
    if !nulls.is_empty() {
        let message = format!("Null value not supported for topic configs: {}", nulls.join(","));
        return Err((ErrorCode::InvalidConfig, message));
    }
    let requested =
        topic.configs.iter().filter_map(|config| Some((config.name.to_string(), config.value.as_ref()?.to_string())));
    Ok(requested.collect_map())
}

fn creation_records(name: &str, topic_id: Uuid, new: &NewTopic, image: &MetadataImage) -> Vec<MetadataRecord> {
    let mut records = vec![MetadataRecord::Topic { name: name.to_owned(), topic_id }];
    records.extend(new.configs.iter().map(|(config, value)| {
        MetadataRecord::Config(ConfigRecord {
            resource_type: TOPIC,
            resource_name: name.to_owned(),
            name: config.clone(),
            value: Some(value.clone()),
        })
    }));
    records.extend(
        new.placement
            .iter()
            .enumerate()
            .map(|(partition, replicas)| partition_record(topic_id, partition as i32, replicas, image)),
    );
    records
}

fn error_result(version: i16, name: &str, (code, message): ApiError) -> CreatableTopicResult {
    let mut result = CreatableTopicResult::default();
    result.name = text(name);
    result.error_code = code.code();
    result.error_message = error_message(&message);
    if version >= 5 {
        result.num_partitions = -1;
        result.replication_factor = -1;
        result.configs = Some(Vec::new());
    }
    result
}
