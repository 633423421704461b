//! DescribeConfigs (key 32): describes the configs of topics, brokers and groups, and the source of each value.
//!
//! A value's synonyms are all its possible sources, the effective one first. A topic config falls back to a broker
//! config. If the broker has that config only in another unit (`log.retention.hours` for `retention.ms`), the value
//! applies but is not listed as a synonym. Our brokers have no loggers (resource type 8).

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::messages::describe_configs_request::DescribeConfigsResource;
use shore_wire::messages::describe_configs_response::{
    DescribeConfigsResourceResult, DescribeConfigsResult, DescribeConfigsSynonym,
};
use shore_wire::messages::{DescribeConfigsRequest, DescribeConfigsResponse};

use crate::config::alter::{BROKER, BROKER_LOGGER, CLIENT_METRICS, GROUP, TOPIC};
use crate::config::{
    BROKER_CONFIGS, BrokerConfig, CLIENT_METRICS_CONFIGS, ConfigMap, Dynamic, GROUP_CONFIGS, GroupConfig, Kind,
    Settings, Source, THROTTLES, TOPIC_CONFIGS, TopicConfig, broker_config, topic_value,
};
use crate::env::Env;
use crate::image::MetadataImage;
use crate::limits::check_repeats;
use crate::protocol::text;
use crate::request::{RequestContext, Served};
use crate::security::authorizer::config_resource;
use crate::security::authorizer::{Access, Operation};
use crate::topic_name;

/// The maximum number of non-topic resources in a request. Any name is a valid group, so there is no other bound.
const MAX_OTHER_RESOURCES: usize = 10_000;

pub(crate) fn handle(env: &Env, access: &mut Access, ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    let request: DescribeConfigsRequest = ctx.decode(body)?;
    check_repeats(request.resources.iter().map(|resource| (resource.resource_type, &resource.resource_name)))?;
    let is_other = |resource: &&DescribeConfigsResource| resource.resource_type != TOPIC;
    let count = request.resources.iter().filter(is_other).count();
    if count > MAX_OTHER_RESOURCES {
        return Err(DecodeError::Invalid { what: "number of resources", value: count as i64 });
    }
    let cluster = Cluster { image: &env.metadata, settings: &env.settings, node_id: env.id() };
    Ok(Served::Response(ctx.encode_response(&describe(&cluster, access, &request))))
}

/// The sources of configs.
struct Cluster<'a> {
    image: &'a MetadataImage,
    settings: &'a Settings,
    node_id: i32,
}

impl Cluster<'_> {
    fn dynamic(&self) -> Dynamic<'_> {
        self.image.dynamic_configs(self.node_id)
    }
}

/// A config of a resource.
struct Entry {
    name: &'static str,
    value: Option<String>,
    kind: Kind,
    read_only: bool,
    documentation: &'static str,
    /// The effective source first.
    synonyms: Vec<Synonym>,
    /// The source of the value if there are no synonyms.
    source: Source,
}

struct Synonym {
    name: &'static str,
    value: String,
    source: Source,
}

fn describe(cluster: &Cluster, access: &mut Access, request: &DescribeConfigsRequest) -> DescribeConfigsResponse {
    let mut response = DescribeConfigsResponse::default();
    let is_valid_type = |kind: i8| matches!(kind, TOPIC | BROKER | BROKER_LOGGER | CLIENT_METRICS | GROUP);
    let are_types_valid = request.resources.iter().all(|resource| is_valid_type(resource.resource_type));
    let mut refused = Vec::new();
    for resource in &request.resources {
        let allowed = if are_types_valid {
            access.check(Operation::DescribeConfigs, config_resource(resource.resource_type, &resource.resource_name))
        } else {
            // One unknown resource type fails the whole request.
            Err(ErrorCode::InvalidRequest)
        };
        let entries = match allowed {
            Ok(()) => entries(cluster, resource.resource_type, resource.resource_name.as_str()),
            Err(error) => Err((error, error.message().to_owned())),
        };
        let mut result = DescribeConfigsResult::default();
        result.resource_type = resource.resource_type;
        result.resource_name = resource.resource_name.clone();
        match entries {
            Ok(entries) => {
                let requested = entries.into_iter().filter(|entry| is_requested(resource, entry.name));
                result.error_message = Some(text(""));
                result.configs = requested.map(|entry| encode(entry, request)).collect();
            }
            Err((error, message)) => {
                result.error_code = error.code();
                result.error_message = Some(text(&message));
            }
        }
        if allowed.is_ok() { response.results.push(result) } else { refused.push(result) }
    }
    response.results.append(&mut refused);
    response
}

/// Whether the request asks for this config. An empty or null list of names asks for all configs.
fn is_requested(resource: &DescribeConfigsResource, name: &str) -> bool {
    match &resource.configuration_keys {
        Some(keys) if !keys.is_empty() => keys.iter().any(|key| key.as_bytes() == name.as_bytes()),
        _ => true,
    }
}

fn encode(entry: Entry, request: &DescribeConfigsRequest) -> DescribeConfigsResourceResult {
    let is_sensitive = matches!(entry.kind, Kind::Password);
    let mut result = DescribeConfigsResourceResult::default();
    result.name = text(entry.name);
    result.value = entry.value.as_deref().filter(|_| !is_sensitive).map(text);
    result.read_only = entry.read_only;
    result.is_sensitive = is_sensitive;
    result.config_source = entry.synonyms.first().map_or(entry.source, |synonym| synonym.source) as i8;
    result.config_type = entry.kind as i8;
    result.documentation = None;
    if request.include_documentation {
        result.documentation = Some(text(entry.documentation));
    }
    if request.include_synonyms {
        result.synonyms = entry.synonyms.iter().map(|synonym| encode_synonym(synonym, is_sensitive)).collect();
    }
    result
}

fn encode_synonym(synonym: &Synonym, is_sensitive: bool) -> DescribeConfigsSynonym {
    let mut result = DescribeConfigsSynonym::default();
    result.name = text(synonym.name);
    result.value = (!is_sensitive).then(|| text(&synonym.value));
    result.source = synonym.source as i8;
    result
}

/// The error code and message. As in Kafka, the message may be empty but not null.
type Refusal = (ErrorCode, String);

fn entries(cluster: &Cluster, resource_type: i8, name: &str) -> Result<Vec<Entry>, Refusal> {
    let invalid = |message: &str| Err((ErrorCode::InvalidRequest, message.to_owned()));
    match resource_type {
        TOPIC => {
            if let Err(message) = topic_name::check(name) {
                return Err((ErrorCode::InvalidTopicException, message));
            }
            if cluster.image.topic(name).is_none() {
                return Err((ErrorCode::UnknownTopicOrPartition, String::new()));
            }
            Ok(TOPIC_CONFIGS
                .iter()
                .map(|config| topic_entry(cluster, config, cluster.image.topic_configs(name)))
                .collect())
        }
        BROKER if name.is_empty() => Ok(default_broker_entries(cluster)),
        BROKER => {
            let expected = format!("expected {} or empty string,", cluster.node_id);
            check_broker_id(cluster, name, &expected)?;
            let throttles = THROTTLES.iter().map(|config| broker_entry(cluster, config));
            let is_set = throttles.filter(|entry| !entry.synonyms.is_empty());
            Ok(BROKER_CONFIGS.iter().map(|config| broker_entry(cluster, config)).chain(is_set).collect())
        }
        BROKER_LOGGER if name.is_empty() => invalid("Broker id must not be empty"),
        BROKER_LOGGER => check_broker_id(cluster, name, &format!("expected {}", cluster.node_id)).map(|()| Vec::new()),
        CLIENT_METRICS if name.is_empty() => invalid("Client metrics subscription name must not be empty"),
        CLIENT_METRICS => {
            let overrides = cluster.image.configs(CLIENT_METRICS, name);
            let entries = CLIENT_METRICS_CONFIGS.iter();
            Ok(entries.map(|config| client_metrics_entry(config, overrides)).collect())
        }
        GROUP if name.is_empty() => invalid("Group name must not be empty"),
        _ => {
            let overrides = cluster.image.configs(GROUP, name);
            Ok(GROUP_CONFIGS.iter().map(|config| group_entry(cluster, config, overrides)).collect())
        }
    }
}

fn check_broker_id(cluster: &Cluster, name: &str, expected: &str) -> Result<(), Refusal> {
    let refuse = |message: String| Err((ErrorCode::InvalidRequest, message));
    match name.parse::<i32>() {
        Err(_) => refuse(format!("Broker id must be an integer, but it is: {name}")),
        Ok(id) if id != cluster.node_id => refuse(format!("Unexpected broker id, {expected} but received {name}")),
        Ok(_) => Ok(()),
    }
}

fn topic_entry(cluster: &Cluster, config: &'static TopicConfig, overrides: Option<&ConfigMap>) -> Entry {
    let (value, source) = topic_value(config, overrides, cluster.dynamic(), cluster.settings);
    let value = config.kind.normalize(&value);
    let mut synonyms = Vec::new();
    if source == Source::DynamicTopic {
        synonyms.push(Synonym { name: config.name, value: value.clone(), source });
    }
    if let Some(name) = config.broker_name() {
        synonyms.extend(broker_synonyms(cluster, name));
    }
    Entry {
        name: config.name,
        value: Some(value),
        kind: config.kind,
        read_only: false,
        documentation: config.documentation,
        synonyms,
        source: Source::Default,
    }
}

/// The possible sources of a broker config: the per-broker dynamic config, the cluster-wide one, the static config, and
/// Kafka's default. The same config in coarser units is included only after the first value of `name` itself.
fn broker_synonyms(cluster: &Cluster, name: &'static str) -> Vec<Synonym> {
    let dynamic = cluster.dynamic();
    let lookup = |configs: Option<&ConfigMap>, name: &str| configs.and_then(|configs| configs.get(name)).cloned();
    let mut all = Vec::new();
    for source in [Source::DynamicBroker, Source::DynamicDefaultBroker, Source::StaticBroker, Source::Default] {
        for name in std::iter::once(name).chain(coarser_units(name).iter().copied()) {
            let value = match source {
                Source::DynamicBroker => lookup(dynamic.per_broker, name),
                Source::DynamicDefaultBroker => lookup(dynamic.cluster_wide, name),
                Source::StaticBroker => cluster.settings.static_value(name).map(str::to_owned),
                _ => broker_config(name).and_then(|config| config.default).map(str::to_owned),
            };
            all.extend(value.map(|value| Synonym { name, value, source }));
        }
    }
    let first = all.iter().position(|synonym| synonym.name == name).unwrap_or(all.len());
    all.split_off(first)
}

/// The configs that `name` falls back to, in order. All but the flush scheduler's interval have coarser units.
fn coarser_units(name: &str) -> &'static [&'static str] {
    match name {
        "log.retention.ms" => &["log.retention.minutes", "log.retention.hours"],
        "log.roll.ms" => &["log.roll.hours"],
        "log.roll.jitter.ms" => &["log.roll.jitter.hours"],
        "log.flush.interval.ms" => &["log.flush.scheduler.interval.ms"],
        _ => &[],
    }
}

fn broker_entry(cluster: &Cluster, config: &'static BrokerConfig) -> Entry {
    let synonyms = broker_synonyms(cluster, config.name);
    Entry {
        name: config.name,
        value: synonyms.first().map(|synonym| synonym.value.clone()),
        kind: config.kind,
        read_only: !config.dynamic,
        documentation: config.documentation,
        synonyms,
        source: Source::Default,
    }
}

/// The cluster-wide dynamic configs. Only overrides are described.
fn default_broker_entries(cluster: &Cluster) -> Vec<Entry> {
    let is_set = |name: &str| cluster.dynamic().cluster_wide.is_some_and(|configs| configs.contains_key(name));
    let overridden = BROKER_CONFIGS.iter().chain(&THROTTLES).filter(|config| is_set(config.name));
    overridden
        .map(|config| {
            let mut entry = broker_entry(cluster, config);
            entry.synonyms.retain(|synonym| synonym.source == Source::DynamicDefaultBroker);
            // Skip the override of this broker.
            entry.value = entry.synonyms.first().map(|synonym| synonym.value.clone());
            entry
        })
        .collect()
}

/// Describes a group config. It falls back to the corresponding broker config, or to its own default.
fn group_entry(cluster: &Cluster, config: &'static GroupConfig, overrides: Option<&ConfigMap>) -> Entry {
    let mut synonyms = match config.synonym {
        Some(name) => broker_synonyms(cluster, name),
        None => vec![Synonym { name: config.name, value: config.default.to_owned(), source: Source::Default }],
    };
    if let Some(value) = overrides.and_then(|configs| configs.get(config.name)) {
        synonyms.insert(0, Synonym { name: config.name, value: value.clone(), source: Source::DynamicGroup });
    }
    Entry {
        name: config.name,
        value: synonyms.first().map(|synonym| synonym.value.clone()),
        kind: config.kind,
        read_only: false,
        documentation: config.documentation,
        synonyms,
        source: Source::Default,
    }
}

fn client_metrics_entry(config: &'static GroupConfig, overrides: Option<&ConfigMap>) -> Entry {
    let GroupConfig { name, kind, default, documentation, .. } = *config;
    let overridden = overrides.and_then(|configs| configs.get(name)).cloned();
    let synonyms =
        overridden.iter().map(|value| Synonym { name, value: value.clone(), source: Source::DynamicClientMetrics });
    Entry {
        name,
        synonyms: synonyms.collect(),
        value: Some(overridden.unwrap_or_else(|| default.to_owned())),
        kind,
        read_only: false,
        documentation,
        source: Source::Default,
    }
}
