//! Admin client calls, and their results in the shapes that kafkajs returns.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use shore_client::{Acl, Admin, AdminCall, AdminResult, CallOptions, ConfigResource, Isolation, NewTopic};
use shore_sim::ProgramClient;
use shore_wire::error::ErrorCode;
use shore_wire::messages::StrBytes;
use shore_wire::messages::alter_configs_response::AlterConfigsResourceResponse;
use shore_wire::messages::describe_configs_response::{
    DescribeConfigsResourceResult, DescribeConfigsResult, DescribeConfigsSynonym,
};
use shore_wire::messages::describe_groups_response::DescribedGroupMember;
use shore_wire::messages::list_groups_response::ListedGroup as ListedGroupMessage;
use tsify::{Ts, Tsify};
use wasm_bindgen::prelude::*;

use super::consumer::OffsetEntry;
use super::events::Failure;
use super::{CLOSED, ClientOptions, JsTopicPartition, duration};
use crate::cluster::Cluster;
use crate::values::from_js;

#[wasm_bindgen]
impl Cluster {
    #[wasm_bindgen(js_name = openAdmin)]
    pub fn open_admin(&self, options: Ts<ClientOptions>) -> Result<u32, String> {
        self.open(&from_js(options)?, |client| ProgramClient::Admin(Box::new(Admin::new(client))))
    }

    /// Returns the call id. `timeout` is the broker-side timeout, and retriable errors are retried for `retry_for`.
    /// Both are in milliseconds.
    #[wasm_bindgen(js_name = callAdmin)]
    pub fn call_admin(&self, admin: u32, call: Ts<Call>, timeout: u32, retry_for: u32) -> Result<f64, String> {
        let call = from_js(call)?.into();
        let options = CallOptions { timeout: duration(timeout), retry_for: duration(retry_for) };
        let id = self.with_client(admin, |client, clock| match client {
            ProgramClient::Admin(admin) => Some(admin.call_with(clock.now, call, options)),
            _ => None,
        });
        Ok(id.ok_or(CLOSED)?.0 as f64)
    }
}

#[derive(Deserialize, Tsify)]
#[serde(tag = "type", rename_all = "camelCase", rename_all_fields = "camelCase")]
#[tsify(rename = "AdminCall", missing_as_null, hashmap_as_object)]
pub enum Call {
    CreateTopics {
        topics: Vec<JsNewTopic>,
        validate_only: bool,
    },
    DeleteTopics {
        names: Vec<String>,
    },
    CreatePartitions {
        topic: String,
        total: i32,
        replicas: Vec<Vec<i32>>,
        validate_only: bool,
    },
    /// Describes all topics if `names` is null.
    DescribeTopics {
        names: Option<Vec<String>>,
        creates: bool,
    },
    DescribeCluster,
    DescribeConfigs {
        kind: i8,
        name: String,
    },
    /// Removes all overrides except these.
    ReplaceConfigs {
        kind: i8,
        name: String,
        configs: BTreeMap<String, String>,
        validate_only: bool,
    },
    CreateAcls {
        acls: Vec<JsAcl>,
    },
    DescribeAcls {
        filter: JsAcl,
    },
    DeleteAcls {
        acls: Vec<JsAcl>,
    },
    RemoveMembers {
        group: String,
        members: Vec<String>,
    },
    ListReassignments,
    /// Moves each partition to the listed brokers.
    Reassign {
        partitions: Vec<(JsTopicPartition, Vec<i32>)>,
    },
    ListGroups {
        broker: i32,
    },
    DescribeGroup {
        group: String,
    },
    DeleteGroup {
        group: String,
    },
    /// Fetches all committed offsets of the group if `partitions` is null.
    FetchGroupOffsets {
        group: String,
        partitions: Option<Vec<JsTopicPartition>>,
    },
    AlterGroupOffsets {
        group: String,
        offsets: Vec<OffsetEntry>,
    },
    /// Deletes the records before `offset`. -1 means the high watermark.
    DeleteRecords {
        partition: JsTopicPartition,
        offset: i64,
    },
    /// The timestamp -1 means the latest offset, and -2 the earliest.
    ListOffsets {
        partitions: Vec<JsTopicPartition>,
        timestamp: f64,
    },
}

#[derive(Deserialize, Tsify)]
#[tsify(hashmap_as_object)]
pub struct JsNewTopic {
    name: String,
    /// -1 means the broker's default.
    partitions: i32,
    /// -1 means the broker's default.
    replication: i16,
    replicas: Vec<(i32, Vec<i32>)>,
    configs: BTreeMap<String, String>,
}

#[derive(Deserialize, Tsify)]
pub struct JsAcl(
    #[serde(with = "AclFields")]
    #[tsify(type = "AclFields")]
    Acl,
);

#[derive(Deserialize, Tsify)]
#[serde(remote = "Acl", rename_all = "camelCase")]
struct AclFields {
    resource_type: i8,
    #[tsify(optional)]
    resource_name: Option<String>,
    resource_pattern_type: i8,
    #[tsify(optional)]
    principal: Option<String>,
    #[tsify(optional)]
    host: Option<String>,
    operation: i8,
    permission_type: i8,
}

impl From<Call> for AdminCall {
    fn from(call: Call) -> Self {
        match call {
            Call::CreateTopics { topics, validate_only } => {
                let topic = |JsNewTopic { name, partitions, replication, replicas, configs }: JsNewTopic| NewTopic {
                    name,
                    partitions,
                    replication,
                    replicas,
                    configs,
                };
                Self::CreateTopics { topics: topics.into_iter().map(topic).collect(), validate_only }
            }
            Call::DeleteTopics { names } => Self::DeleteTopics { names },
            Call::CreatePartitions { topic, total, replicas, validate_only } => {
                Self::CreatePartitions { topic, total, replicas, validate_only }
            }
            Call::DescribeTopics { names, creates } => Self::DescribeTopics { names, creates },
            Call::DescribeCluster => Self::DescribeCluster,
            Call::DescribeConfigs { kind, name } => Self::DescribeConfigs { resource: ConfigResource { kind, name } },
            Call::ReplaceConfigs { kind, name, configs, validate_only } => {
                Self::ReplaceConfigs { resource: ConfigResource { kind, name }, configs, validate_only }
            }
            Call::CreateAcls { acls } => Self::CreateAcls(acls.into_iter().map(|acl| acl.0).collect()),
            Call::DescribeAcls { filter } => Self::DescribeAcls(filter.0),
            Call::DeleteAcls { acls } => Self::DeleteAcls(acls.into_iter().map(|acl| acl.0).collect()),
            Call::RemoveMembers { group, members } => Self::RemoveMembers { group, members },
            Call::ListReassignments => Self::ListReassignments,
            Call::Reassign { partitions } => Self::Reassign {
                partitions: partitions.into_iter().map(|(partition, replicas)| (partition.into(), replicas)).collect(),
            },
            Call::ListGroups { broker } => Self::ListGroups { broker },
            Call::DescribeGroup { group } => Self::DescribeGroup { group },
            Call::DeleteGroup { group } => Self::DeleteGroup { group },
            Call::FetchGroupOffsets { group, partitions } => Self::FetchGroupOffsets {
                group,
                partitions: partitions.map(|partitions| partitions.into_iter().map(Into::into).collect()),
            },
            Call::AlterGroupOffsets { group, offsets } => {
                Self::AlterGroupOffsets { group, offsets: offsets.into_iter().map(OffsetEntry::into_pair).collect() }
            }
            Call::DeleteRecords { partition, offset } => Self::DeleteRecords { partition: partition.into(), offset },
            Call::ListOffsets { partitions, timestamp } => Self::ListOffsets {
                partitions: partitions.into_iter().map(Into::into).collect(),
                timestamp: timestamp as i64,
                isolation: Isolation::ReadCommitted,
            },
        }
    }
}

#[derive(Serialize, Tsify)]
#[serde(untagged)]
pub enum AdminCallResult {
    Outcomes(Vec<CallOutcome>),
    Topics(Vec<TopicDescription>),
    Cluster(ClusterDescription),
    Configs(Vec<ResourceConfigs>),
    Reassignments(Vec<Reassignment>),
    Groups(Vec<ListedGroup>),
    Group(GroupDescription),
    GroupOffsets(Vec<GroupOffset>),
    Offsets(Vec<ListedOffset>),
}

/// The result for one topic, partition or group.
#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct CallOutcome {
    name: String,
    partition: Option<i32>,
    error: Option<Failure>,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct TopicDescription {
    name: String,
    error: Option<Failure>,
    partitions: Vec<PartitionDescription>,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct PartitionDescription {
    partition_error_code: i16,
    partition_id: i32,
    leader: i32,
    replicas: Vec<i32>,
    isr: Vec<i32>,
    offline_replicas: Vec<i32>,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct ClusterDescription {
    brokers: Vec<Broker>,
    controller: Option<i32>,
    cluster_id: String,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Broker {
    node_id: i32,
    host: String,
    port: i32,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct ResourceConfigs {
    error: Option<Failure>,
    resource_type: i8,
    resource_name: String,
    config_entries: Vec<ConfigEntry>,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct ConfigEntry {
    config_name: String,
    config_value: Option<String>,
    read_only: bool,
    is_default: bool,
    config_source: i8,
    is_sensitive: bool,
    config_synonyms: Vec<ConfigSynonym>,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct ConfigSynonym {
    config_name: String,
    config_value: Option<String>,
    config_source: i8,
}

/// The source of a config that nobody has set.
const DEFAULT_CONFIG: i8 = 5;

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Reassignment {
    topic: String,
    partition: i32,
    replicas: Vec<i32>,
    adding_replicas: Vec<i32>,
    removing_replicas: Vec<i32>,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct ListedGroup {
    group_id: String,
    protocol_type: String,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct GroupDescription {
    error_code: i16,
    group_id: String,
    state: String,
    protocol_type: String,
    protocol: String,
    members: Vec<MemberDescription>,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct MemberDescription {
    member_id: String,
    client_id: String,
    client_host: String,
    member_metadata: ByteBuf,
    member_assignment: ByteBuf,
}

#[derive(Serialize, Tsify)]
#[tsify(missing_as_null)]
pub struct GroupOffset {
    topic: String,
    partition: i32,
    offset: String,
    metadata: Option<String>,
    error: Option<Failure>,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct ListedOffset {
    partition: i32,
    offset: String,
    error: Option<Failure>,
}

/// Converts the result of a [`Call`].
pub fn results(result: AdminResult) -> AdminCallResult {
    let outcome = |name: Option<&StrBytes>, error_code: i16, message: Option<&StrBytes>| CallOutcome {
        name: name.map(ToString::to_string).unwrap_or_default(),
        partition: None,
        error: Failure::from_code(error_code, message),
    };
    match result {
        AdminResult::CreateTopics(response) => AdminCallResult::Outcomes(
            (response.topics.iter())
                .map(|topic| outcome(Some(&topic.name), topic.error_code, topic.error_message.as_ref()))
                .collect(),
        ),
        AdminResult::DeleteTopics(response) => AdminCallResult::Outcomes(
            (response.responses.iter())
                .map(|topic| outcome(topic.name.as_ref(), topic.error_code, topic.error_message.as_ref()))
                .collect(),
        ),
        AdminResult::CreatePartitions(response) => AdminCallResult::Outcomes(
            (response.results.iter())
                .map(|topic| outcome(Some(&topic.name), topic.error_code, topic.error_message.as_ref()))
                .collect(),
        ),
        AdminResult::DescribeTopics(response) => {
            let topic = |topic: shore_wire::messages::metadata_response::MetadataResponseTopic| TopicDescription {
                name: topic.name.map(|name| name.into_string()).unwrap_or_default(),
                error: Failure::from_code(topic.error_code, None),
                partitions: (topic.partitions.into_iter())
                    .map(|partition| PartitionDescription {
                        partition_error_code: partition.error_code,
                        partition_id: partition.partition_index,
                        leader: partition.leader_id,
                        replicas: partition.replica_nodes,
                        isr: partition.isr_nodes,
                        offline_replicas: partition.offline_replicas,
                    })
                    .collect(),
            };
            AdminCallResult::Topics(response.topics.into_iter().map(topic).collect())
        }
        AdminResult::DescribeCluster(response) => AdminCallResult::Cluster(ClusterDescription {
            brokers: (response.brokers.into_iter())
                .map(|broker| Broker { node_id: broker.broker_id, host: broker.host.into_string(), port: broker.port })
                .collect(),
            controller: Some(response.controller_id).filter(|id| *id >= 0),
            cluster_id: response.cluster_id.into_string(),
        }),
        AdminResult::DescribeConfigs(response) => {
            let synonym = |synonym: DescribeConfigsSynonym| ConfigSynonym {
                config_name: synonym.name.into_string(),
                config_value: synonym.value.map(|value| value.into_string()),
                config_source: synonym.source,
            };
            let entry = |config: DescribeConfigsResourceResult| ConfigEntry {
                config_name: config.name.into_string(),
                config_value: config.value.map(|value| value.into_string()),
                read_only: config.read_only,
                is_default: config.config_source == DEFAULT_CONFIG,
                config_source: config.config_source,
                is_sensitive: config.is_sensitive,
                config_synonyms: config.synonyms.into_iter().map(synonym).collect(),
            };
            let resource = |resource: DescribeConfigsResult| ResourceConfigs {
                error: Failure::from_code(resource.error_code, resource.error_message.as_ref()),
                resource_type: resource.resource_type,
                resource_name: resource.resource_name.into_string(),
                config_entries: resource.configs.into_iter().map(entry).collect(),
            };
            AdminCallResult::Configs(response.results.into_iter().map(resource).collect())
        }
        AdminResult::ReplaceConfigs(response) => {
            let replaced = |resource: &AlterConfigsResourceResponse| {
                outcome(Some(&resource.resource_name), resource.error_code, resource.error_message.as_ref())
            };
            AdminCallResult::Outcomes(response.responses.iter().map(replaced).collect())
        }
        AdminResult::DescribeAcls(response) => {
            AdminCallResult::Outcomes(vec![outcome(None, response.error_code, response.error_message.as_ref())])
        }
        AdminResult::CreateAcls(response) => AdminCallResult::Outcomes(
            response.results.iter().map(|acl| outcome(None, acl.error_code, acl.error_message.as_ref())).collect(),
        ),
        AdminResult::DeleteAcls(response) => AdminCallResult::Outcomes(
            (response.filter_results.iter())
                .map(|filter| outcome(None, filter.error_code, filter.error_message.as_ref()))
                .collect(),
        ),
        AdminResult::RemoveMembers(response) => {
            AdminCallResult::Outcomes(vec![outcome(None, response.error_code, None)])
        }
        AdminResult::Reassign(response) => {
            let top_level = outcome(None, response.error_code, response.error_message.as_ref());
            let partitions = response
                .responses
                .iter()
                .flat_map(|topic| topic.partitions.iter().map(move |partition| (topic, partition)));
            let partitions = partitions.map(|(topic, partition)| CallOutcome {
                partition: Some(partition.partition_index),
                ..outcome(Some(&topic.name), partition.error_code, partition.error_message.as_ref())
            });
            AdminCallResult::Outcomes(std::iter::once(top_level).chain(partitions).collect())
        }
        AdminResult::ListReassignments(response) => {
            let partitions = response.topics.into_iter().flat_map(|topic| {
                topic.partitions.into_iter().map(move |partition| Reassignment {
                    topic: topic.name.to_string(),
                    partition: partition.partition_index,
                    replicas: partition.replicas,
                    adding_replicas: partition.adding_replicas,
                    removing_replicas: partition.removing_replicas,
                })
            });
            AdminCallResult::Reassignments(partitions.collect())
        }
        AdminResult::ListGroups(response) => {
            let group = |group: ListedGroupMessage| ListedGroup {
                group_id: group.group_id.into_string(),
                protocol_type: group.protocol_type.into_string(),
            };
            AdminCallResult::Groups(response.groups.into_iter().map(group).collect())
        }
        AdminResult::DescribeGroup(mut response) => {
            let group = response.groups.pop().unwrap_or_default();
            let member = |member: DescribedGroupMember| MemberDescription {
                member_id: member.member_id.into_string(),
                client_id: member.client_id.into_string(),
                client_host: member.client_host.into_string(),
                member_metadata: ByteBuf::from(member.member_metadata),
                member_assignment: ByteBuf::from(member.member_assignment),
            };
            AdminCallResult::Group(GroupDescription {
                // kafkajs uses an API version in which a missing group is not an error.
                error_code: if group.error_code == ErrorCode::GroupIdNotFound.code() { 0 } else { group.error_code },
                group_id: group.group_id.into_string(),
                state: group.group_state.into_string(),
                protocol_type: group.protocol_type.into_string(),
                protocol: group.protocol_data.into_string(),
                members: group.members.into_iter().map(member).collect(),
            })
        }
        AdminResult::DeleteGroup(response) => AdminCallResult::Outcomes(
            (response.results.iter()).map(|group| outcome(Some(&group.group_id), group.error_code, None)).collect(),
        ),
        AdminResult::FetchGroupOffsets(response) => {
            let offsets = response.topics.into_iter().flat_map(|topic| {
                topic.partitions.into_iter().map(move |partition| GroupOffset {
                    topic: topic.name.to_string(),
                    partition: partition.partition_index,
                    offset: partition.committed_offset.to_string(),
                    metadata: partition.metadata.map(|metadata| metadata.into_string()),
                    error: Failure::from_code(partition.error_code, None),
                })
            });
            AdminCallResult::GroupOffsets(offsets.collect())
        }
        AdminResult::AlterGroupOffsets(response) => {
            let partitions = response
                .topics
                .iter()
                .flat_map(|topic| topic.partitions.iter().map(move |partition| (topic, partition)));
            let outcomes = partitions.map(|(topic, partition)| outcome(Some(&topic.name), partition.error_code, None));
            AdminCallResult::Outcomes(outcomes.collect())
        }
        AdminResult::DeleteRecords(response) => {
            let partitions = response
                .topics
                .iter()
                .flat_map(|topic| topic.partitions.iter().map(move |partition| (topic, partition)));
            let outcomes = partitions.map(|(topic, partition)| outcome(Some(&topic.name), partition.error_code, None));
            AdminCallResult::Outcomes(outcomes.collect())
        }
        AdminResult::ListOffsets(offsets) => AdminCallResult::Offsets(
            (offsets.into_iter())
                .map(|(tp, found)| ListedOffset {
                    partition: tp.partition,
                    offset: found.map_or(-1, |(offset, _)| offset).to_string(),
                    error: found.err().and_then(|code| Failure::from_code(code, None)),
                })
                .collect(),
        ),
        other => unreachable!("no call has the result {other:?}"),
    }
}
