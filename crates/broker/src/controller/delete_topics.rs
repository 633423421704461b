//! DeleteTopics: deletes topics by name or id.

use std::collections::{BTreeMap, BTreeSet};

use shore_base::Uuid;
use shore_wire::error::ErrorCode;
use shore_wire::messages::delete_topics_response::DeletableTopicResult;
use shore_wire::messages::{DeleteTopicsRequest, DeleteTopicsResponse};
use shore_wire::records::metadata::MetadataRecord;

use super::mutation_quota::MutationQuota;
use super::{Controller, MAX_RECORDS_PER_BATCH, STORAGE_ERROR, too_many_records};
use crate::protocol::{from_wire, text, to_wire};
use crate::reply::ReplyTo;
use crate::security::authorizer::{Access, Operation, Resource};

impl Controller {
    pub(super) fn delete_topics(
        &mut self,
        to: ReplyTo,
        access: &mut Access,
        mut quota: MutationQuota,
        request: DeleteTopicsRequest,
    ) {
        let mut results = Results { version: to.version, response: DeleteTopicsResponse::default() };
        if request.timeout_ms <= 0 {
            // The request timed out before the controller could handle it.
            for name in &request.topic_names {
                results.push(Some(name), Uuid::ZERO, ErrorCode::RequestTimedOut, None);
            }
            for topic in &request.topics {
                results.push(topic.name.as_deref(), from_wire(topic.topic_id), ErrorCode::RequestTimedOut, None);
            }
            return self.respond_when_committed(to, &results.response, &results.response);
        }
        let mut names = Requested::default();
        let mut ids = Requested::default();
        for name in &request.topic_names {
            names.add(name.to_string());
        }
        for topic in &request.topics {
            let id = from_wire(topic.topic_id);
            match &topic.name {
                None if id == Uuid::ZERO => {
                    results.reject(None, id, ErrorCode::InvalidRequest, "Neither topic name nor id were specified.");
                }
                None => ids.add(id),
                Some(name) if id == Uuid::ZERO => names.add(name.to_string()),
                Some(name) => {
                    let message = "You may not specify both topic name and topic id.";
                    results.reject(Some(name), id, ErrorCode::InvalidRequest, message);
                }
            }
        }
        for name in &names.duplicates {
            results.reject(Some(name), Uuid::ZERO, ErrorCode::InvalidRequest, "Duplicate topic name.");
        }
        for &id in &ids.duplicates {
            results.reject(None, id, ErrorCode::InvalidRequest, "Duplicate topic id.");
        }
        let mut deleted = BTreeMap::new();
        let may_delete_all = access.allows(Operation::Delete, Resource::CLUSTER);
        for &id in &ids.unique {
            match self.image.topics.get(&id) {
                Some(topic) => {
                    match access.check_unless(may_delete_all, Operation::Delete, Resource::topic(&topic.name)) {
                        Ok(()) => {
                            deleted.insert(id, topic.name.to_string());
                        }
                        Err(error) => {
                            let is_visible = access.allows(Operation::Describe, Resource::topic(&topic.name));
                            results.reject(is_visible.then_some(&topic.name), id, error, error.message());
                        }
                    }
                }
                None => results.reject(None, id, ErrorCode::UnknownTopicId, ErrorCode::UnknownTopicId.message()),
            }
        }
        for name in &names.unique {
            let id = match self.find_deletable_topic(access, may_delete_all, name) {
                Ok(id) => id,
                Err(error) => {
                    results.reject(Some(name), Uuid::ZERO, error, error.message());
                    continue;
                }
            };
            if ids.duplicates.contains(&id) || deleted.insert(id, name.clone()).is_some() {
                deleted.remove(&id);
                let message = "The provided topic name maps to an ID that was already supplied.";
                results.reject(Some(name), id, ErrorCode::InvalidRequest, message);
            }
        }
        while deleted.len() > MAX_RECORDS_PER_BATCH
            && let Some((id, name)) = deleted.pop_last()
        {
            results.reject(Some(&name), id, ErrorCode::UnknownServerError, &too_many_records().1);
        }
        let mut failed = results.clone();
        let mut records = Vec::new();
        for (&topic_id, name) in &deleted {
            let partitions = self.image.topics[&topic_id].partitions.len();
            if let Err((error, message)) = quota.admit(&mut self.mutations, self.now, partitions) {
                results.reject(Some(name), topic_id, error, &message);
                failed.reject(Some(name), topic_id, error, &message);
                continue;
            }
            records.push(MetadataRecord::RemoveTopic { topic_id });
            results.push(Some(name), topic_id, ErrorCode::None, None);
            failed.push(Some(name), topic_id, STORAGE_ERROR, Some(STORAGE_ERROR.message()));
        }
        results.response.throttle_time_ms = quota.throttle_ms;
        self.propose(&records);
        self.respond_when_committed(to, &results.response, &failed.response);
    }

    /// A client learns that a topic is missing only if it may describe the topic.
    fn find_deletable_topic(&self, access: &mut Access, may_delete_all: bool, name: &str) -> Result<Uuid, ErrorCode> {
        let id = self.image.topic_id(name);
        if id.is_some() {
            access.check_unless(may_delete_all, Operation::Delete, Resource::topic(name))?;
        }
        access.check_unless(may_delete_all, Operation::Describe, Resource::topic(name))?;
        id.ok_or(ErrorCode::UnknownTopicOrPartition)
    }
}

/// The names or ids in a request. Repeated ones are errors.
struct Requested<T> {
    unique: BTreeSet<T>,
    duplicates: BTreeSet<T>,
}

impl<T> Default for Requested<T> {
    fn default() -> Self {
        Self { unique: BTreeSet::new(), duplicates: BTreeSet::new() }
    }
}

impl<T: Ord + Clone> Requested<T> {
    fn add(&mut self, item: T) {
        if self.duplicates.contains(&item) || self.unique.remove(&item) {
            self.duplicates.insert(item);
        } else {
            self.unique.insert(item);
        }
    }
}

#[derive(Clone)]
struct Results {
    version: i16,
    response: DeleteTopicsResponse,
}

impl Results {
    fn reject(&mut self, name: Option<&str>, id: Uuid, error: ErrorCode, message: &str) {
        self.push(name, id, error, Some(message));
    }

    fn push(&mut self, name: Option<&str>, id: Uuid, error: ErrorCode, message: Option<&str>) {
        let mut result = DeletableTopicResult::default();
        result.name = name.map(text);
        if self.version >= 6 {
            result.topic_id = to_wire(id);
        }
        result.error_code = error.code();
        if self.version >= 5 {
            result.error_message = message.map(text);
        }
        self.response.responses.push(result);
    }
}
