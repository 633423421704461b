//! Metadata (key 3): describes the brokers, and topics with their partitions.
//!
//! An empty list asks for all topics in version 0, null in later versions. From version 12 on, a request can ask for
//! topic ids; then all names in it are ignored. A missing topic is created if the broker and the request allow it
//! (requests before version 4 always do). The request then waits briefly for the topic, see `topic_creation.rs`.

use std::collections::BTreeSet;

use bytes::Bytes;
use shore_base::{Collect, Uuid};
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::messages::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use shore_wire::messages::{MetadataRequest, MetadataResponse};

use super::topic_creation::TopicCreator;
use crate::env::Env;
use crate::image::{MetadataImage, Topic};
use crate::protocol::{from_wire, text, to_wire};
use crate::request::{RequestContext, Served};
use crate::security::authorizer::{Access, Operation, Resource};
use crate::topic_name;

/// The authorized operations if the request does not ask for them.
const NO_OPERATIONS: i32 = i32::MIN;

pub(crate) fn handle(
    env: &mut Env,
    topic_creator: &mut TopicCreator,
    access: &mut Access,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let request: MetadataRequest = ctx.decode(body.clone())?;
    let version = ctx.api_version;
    if let Some(refusal) = topic_id_error_response(version, &request) {
        return Ok(Served::Response(ctx.encode_response(&refusal)));
    }
    let (creatable, uncreatable) = topics_to_create(env, access, &request);
    if !creatable.is_empty() && !ctx.has_waited {
        return Ok(topic_creator.create_and_wait(env, ctx, &body, creatable));
    }
    let mut response = MetadataResponse::default();
    // librdkafka forgets the brokers that are not listed. After an empty list, it never connects again.
    let own = env.metadata.brokers.get(&env.id()).filter(|_| env.metadata.live_brokers().next().is_none());
    for (id, registration) in env.metadata.live_brokers().chain(own.map(|own| (env.id(), own))) {
        let Some(end_point) = registration.end_point(&ctx.session.listener) else { continue };
        let mut node = MetadataResponseBroker::default();
        node.node_id = id;
        node.host = text(&end_point.host);
        node.port = end_point.port.into();
        if version >= 1 {
            node.rack = registration.rack.as_deref().map(text);
        }
        response.brokers.push(node);
    }
    if version >= 1 {
        // Clients send requests for the controller to any live broker.
        response.controller_id = response.brokers.first().map_or(-1, |node| node.node_id);
    }
    if version >= 2 {
        response.cluster_id = Some(text(&env.node.cluster_id.to_string()));
    }
    if (8..=10).contains(&version) {
        let requested = request.include_cluster_authorized_operations;
        response.cluster_authorized_operations = if requested { access.cluster_operations() } else { NO_OPERATIONS };
    }
    response.topics = topics(env, access, version, &request, &uncreatable);
    Ok(Served::Response(ctx.encode_response(&response)))
}

/// Rejects topics with an id before version 12, and topics with neither name nor id. The response then contains only
/// the errors.
fn topic_id_error_response(version: i16, request: &MetadataRequest) -> Option<MetadataResponse> {
    let requested = request.topics.as_deref().unwrap_or_default();
    let mut without_id = requested.iter().filter(|topic| from_wire(topic.topic_id) == Uuid::ZERO);
    let is_by_name = without_id.clone().count() == requested.len();
    let has_unnamed_topic = without_id.any(|topic| topic.name.is_none());
    let error = match version {
        12.. if is_by_name && has_unnamed_topic => ErrorCode::UnknownServerError,
        10..12 if has_unnamed_topic || !is_by_name => ErrorCode::InvalidRequest,
        _ => return None,
    };
    let describer = TopicDescriber { image: None, version };
    let mut response = MetadataResponse::default();
    response.topics = requested
        .iter()
        .map(|topic| {
            let name = topic.name.as_ref().map_or("", |name| name.as_str());
            let mut topic = describer.without_partitions(Some(name), from_wire(topic.topic_id), error);
            topic.is_internal = false;
            topic
        })
        .collect();
    Some(response)
}

/// The missing topics that both the broker and the request allow to be created: those that the client may create, and
/// those that it may only describe.
fn topics_to_create<'a>(
    env: &Env,
    access: &mut Access,
    request: &'a MetadataRequest,
) -> (Vec<String>, BTreeSet<&'a str>) {
    let mut creatable = Vec::new();
    let mut uncreatable = BTreeSet::new();
    let requested = request.topics.as_deref().unwrap_or_default();
    let is_by_id = requested.iter().any(|topic| from_wire(topic.topic_id) != Uuid::ZERO);
    if is_by_id || !request.allow_auto_topic_creation || !env.settings.flag("auto.create.topics.enable") {
        return (creatable, uncreatable);
    }
    let names = requested.iter().filter_map(|topic| topic.name.as_ref()).map(|name| name.as_str());
    for name in names.filter(|name| env.metadata.topic_id(name).is_none()) {
        if !access.allows(Operation::Describe, Resource::topic(name)) {
            continue;
        }
        let may_create_all = access.allows(Operation::Create, Resource::CLUSTER);
        if access.check_unless(may_create_all, Operation::Create, Resource::topic(name)).is_err() {
            uncreatable.insert(name);
        } else if topic_name::check(name).is_ok() {
            creatable.push(name.to_owned());
        }
    }
    (creatable, uncreatable)
}

/// As in Kafka, denied topics come last.
fn topics(
    env: &Env,
    access: &mut Access,
    version: i16,
    request: &MetadataRequest,
    uncreatable: &BTreeSet<&str>,
) -> Vec<MetadataResponseTopic> {
    let describer = TopicDescriber { image: Some(&env.metadata), version };
    let requested = request.topics.as_deref().unwrap_or_default();
    let ids: BTreeSet<Uuid> =
        requested.iter().map(|topic| from_wire(topic.topic_id)).filter(|&id| id != Uuid::ZERO).collect_set();
    let mut described = Vec::with_capacity(requested.len());
    let mut denied = Vec::new();
    if request.topics.is_none() || (version == 0 && requested.is_empty()) {
        let is_visible = |name: &str| access.allows(Operation::Describe, Resource::topic(name));
        let visible = env.metadata.named_topics().filter(|(name, ..)| is_visible(name));
        described.extend(visible.map(|(_, id, topic)| describer.topic(id, topic)));
    }
    for &id in &ids {
        let Some(topic) = env.metadata.topics.get(&id) else {
            described.push(describer.without_partitions(None, id, ErrorCode::UnknownTopicId));
            continue;
        };
        match access.check(Operation::Describe, Resource::topic(&topic.name)) {
            Ok(()) => described.push(describer.topic(id, topic)),
            Err(error) => denied.push(describer.without_partitions(None, id, error)),
        }
    }
    let mut seen = BTreeSet::new();
    let names = requested.iter().filter(|_| ids.is_empty()).filter_map(|topic| topic.name.as_deref());
    for name in names.filter(|&name| seen.insert(name)) {
        let failure = |error| describer.without_partitions(Some(name), Uuid::ZERO, error);
        match (access.check(Operation::Describe, Resource::topic(name)), env.metadata.topic(name)) {
            (Err(error), _) => {
                let mut topic = failure(error);
                topic.is_internal = false;
                denied.push(topic);
            }
            (_, Some((id, topic))) => described.push(describer.topic(id, topic)),
            _ if uncreatable.contains(name) => denied.push(failure(ErrorCode::TopicAuthorizationFailed)),
            _ if topic_name::check(name).is_err() => described.push(failure(ErrorCode::InvalidTopicException)),
            _ => described.push(failure(ErrorCode::UnknownTopicOrPartition)),
        }
    }
    for topic in described.iter_mut().filter(|_| version >= 8 && request.include_topic_authorized_operations) {
        // Kafka does not check permissions for an unknown id, but does for an unknown name.
        if let Some(name) = &topic.name {
            topic.topic_authorized_operations = access.operations(Resource::topic(name));
        }
    }
    described.append(&mut denied);
    described
}

#[derive(Clone, Copy)]
struct TopicDescriber<'a> {
    /// `None` if only errors are described.
    image: Option<&'a MetadataImage>,
    version: i16,
}

impl TopicDescriber<'_> {
    fn topic(self, id: Uuid, topic: &Topic) -> MetadataResponseTopic {
        let mut described = self.without_partitions(Some(&topic.name), id, ErrorCode::None);
        described.partitions = topic
            .partitions
            .iter()
            .map(|record| {
                let mut partition = MetadataResponsePartition::default();
                partition.partition_index = record.partition;
                partition.leader_id = record.leader;
                if record.leader < 0 {
                    partition.error_code = ErrorCode::LeaderNotAvailable.code();
                }
                if self.version >= 7 {
                    partition.leader_epoch = record.leader_epoch;
                }
                partition.replica_nodes = record.replicas.clone();
                partition.isr_nodes = record.isr.clone();
                let offline = self.image.map(|image| image.offline_replicas(record)).unwrap_or_default();
                if self.version >= 5 {
                    partition.offline_replicas = offline;
                } else if self.version == 0 && !offline.is_empty() {
                    // Version 0 lists only replicas on live brokers.
                    partition.replica_nodes.retain(|id| !offline.contains(id));
                    partition.isr_nodes.retain(|id| !offline.contains(id));
                    if record.leader >= 0 {
                        partition.error_code = ErrorCode::ReplicaNotAvailable.code();
                    }
                }
                partition
            })
            .collect();
        described
    }

    /// A topic without partitions: its name or id, and an error.
    fn without_partitions(self, name: Option<&str>, id: Uuid, error: ErrorCode) -> MetadataResponseTopic {
        let mut topic = MetadataResponseTopic::default();
        topic.error_code = error.code();
        topic.name = name.map(text);
        if self.version >= 10 {
            topic.topic_id = to_wire(id);
        }
        if self.version >= 1 {
            topic.is_internal = name.is_some_and(topic_name::is_internal);
        }
        topic.topic_authorized_operations = NO_OPERATIONS;
        topic
    }
}
