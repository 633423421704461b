//! Admin client calls, and their results in the shapes that kafkajs returns.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use shore_client::calls::{self, ConfigResource, NewTopic};
use shore_client::consumer::read_partition;
use shore_client::{
    Admin, AnyCall, Call, CallOptions, ClientError, Isolation, Outcome, Records, Response, Route, TopicPartition,
};
use shore_sim::AnyClient;
use shore_wire::api::ApiKey;
use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::alter_configs_request::{AlterConfigsResource, AlterableConfig};
use shore_wire::messages::create_acls_request::AclCreation;
use shore_wire::messages::delete_acls_request::DeleteAclsFilter;
use shore_wire::messages::describe_configs_response::{
    DescribeConfigsResourceResult, DescribeConfigsResult, DescribeConfigsSynonym,
};
use shore_wire::messages::describe_groups_response::DescribedGroupMember;
use shore_wire::messages::leave_group_request::MemberIdentity;
use shore_wire::messages::list_groups_response::ListedGroup as ListedGroupMessage;
use shore_wire::messages::*;
use tsify::{Ts, Tsify};
use wasm_bindgen::prelude::*;

use super::consumer::OffsetEntry;
use super::events::Failure;
use super::{CLOSED, ClientOptions, JsTopicPartition, duration, records};
use crate::cluster::Cluster;
use crate::values::from_js;

#[wasm_bindgen]
impl Cluster {
    #[wasm_bindgen(js_name = openAdmin)]
    pub fn open_admin(&self, options: Ts<ClientOptions>) -> Result<u32, String> {
        self.open(&from_js(options)?, |client| AnyClient::Admin(Box::new(Admin::new(client))))
    }

    /// An admin client for the package's own API. It ignores link faults, and works while the cluster is paused.
    #[wasm_bindgen(js_name = openDirectAdmin)]
    pub fn open_direct_admin(&self) -> Result<u32, String> {
        self.with_world(|world| world.open_direct_admin().0)
    }

    /// Returns the call id. `timeout` is the broker-side timeout, and retriable errors are retried for `retry_for`.
    /// Both are in milliseconds.
    #[wasm_bindgen(js_name = callAdmin)]
    pub fn call_admin(&self, admin: u32, call: Ts<AdminCall>, timeout: u32, retry_for: u32) -> Result<f64, String> {
        let call = from_js(call)?.into_call(timeout as i32);
        let options = CallOptions {
            timeout: CallOptions::default().timeout.max(duration(timeout)),
            retry_for: duration(retry_for),
        };
        let id = self.with_client(admin, |client, clock| match client {
            AnyClient::Admin(admin) => Some(admin.call(clock.now, call, options)),
            _ => None,
        });
        Ok(id.ok_or(CLOSED)?.0 as f64)
    }
}

#[derive(Deserialize, Tsify)]
#[serde(tag = "type", rename_all = "camelCase", rename_all_fields = "camelCase")]
#[tsify(missing_as_null, hashmap_as_object)]
pub enum AdminCall {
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
        partition: JsTopicPartition,
        timestamp: f64,
        /// Skips the search for the leader.
        #[serde(default)]
        #[tsify(optional)]
        broker: Option<i32>,
    },
    /// Returns whole batches, of which the first can begin before `offset`.
    Fetch {
        broker: i32,
        partition: JsTopicPartition,
        offset: f64,
        read_uncommitted: bool,
    },
    DescribeProducers {
        broker: i32,
        partition: JsTopicPartition,
    },
    ListTransactions {
        broker: i32,
    },
    DescribeTransactions {
        broker: i32,
        ids: Vec<String>,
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

/// An ACL, or a filter in which a missing name matches everything.
#[derive(Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct JsAcl {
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

impl AdminCall {
    fn into_call(self, timeout_ms: i32) -> AnyCall {
        /// Sets further fields of a call's request.
        macro_rules! with {
            ($call:expr, $($field:ident),*) => {{
                let mut call = $call;
                $(call.request.$field = $field;)*
                call.into()
            }};
        }
        match self {
            Self::CreateTopics { topics, validate_only } => {
                let topic = |JsNewTopic { name, partitions, replication, replicas, configs }: JsNewTopic| NewTopic {
                    name,
                    partitions,
                    replication,
                    replicas,
                    configs: configs.into_iter().collect(),
                };
                with!(calls::create_topics(topics.into_iter().map(topic).collect()), validate_only, timeout_ms)
            }
            Self::DeleteTopics { names } => with!(calls::delete_topics(&names), timeout_ms),
            Self::CreatePartitions { topic, total, replicas, validate_only } => {
                with!(calls::create_partitions(&topic, total, replicas), validate_only, timeout_ms)
            }
            Self::DescribeTopics { names, creates: allow_auto_topic_creation } => {
                with!(calls::metadata(names.as_deref()), allow_auto_topic_creation)
            }
            Self::DescribeCluster => Call::new(Route::AnyBroker, DescribeClusterRequest::default()).into(),
            Self::DescribeConfigs { kind, name } => calls::describe_configs(&ConfigResource { kind, name }).into(),
            Self::ReplaceConfigs { kind, name, configs, validate_only } => {
                let route = ConfigResource::new(kind, &name).route();
                let config = |(name, value): (String, String)| {
                    message!(AlterableConfig { name: name.into(), value: Some(value.into()) })
                };
                let configs = configs.into_iter().map(config).collect();
                let resources =
                    vec![message!(AlterConfigsResource { resource_type: kind, resource_name: name.into(), configs })];
                Call::new(route, message!(AlterConfigsRequest { resources, validate_only })).into()
            }
            Self::CreateAcls { acls } => {
                let creations = acls.into_iter().map(JsAcl::into_creation).collect();
                Call::new(Route::AnyBroker, message!(CreateAclsRequest { creations })).into()
            }
            Self::DescribeAcls { filter } => {
                let filter = filter.into_filter();
                let request = message!(DescribeAclsRequest {
                    resource_type_filter: filter.resource_type_filter,
                    resource_name_filter: filter.resource_name_filter,
                    pattern_type_filter: filter.pattern_type_filter,
                    principal_filter: filter.principal_filter,
                    host_filter: filter.host_filter,
                    operation: filter.operation,
                    permission_type: filter.permission_type,
                });
                Call::new(Route::AnyBroker, request).into()
            }
            Self::DeleteAcls { acls } => {
                let filters = acls.into_iter().map(JsAcl::into_filter).collect();
                Call::new(Route::AnyBroker, message!(DeleteAclsRequest { filters })).into()
            }
            Self::RemoveMembers { group, members } => {
                let members = members.into_iter().map(|id| message!(MemberIdentity { member_id: id.into() })).collect();
                calls::to_coordinator(&group, message!(LeaveGroupRequest { group_id: group.as_str().into(), members }))
                    .into()
            }
            Self::ListReassignments => with!(calls::list_reassignments(), timeout_ms),
            Self::Reassign { partitions } => {
                with!(
                    calls::reassign(partitions.into_iter().map(|(at, replicas)| (at.into(), Some(replicas)))),
                    timeout_ms
                )
            }
            Self::ListGroups { broker } => Call::new(Route::Broker(broker), ListGroupsRequest::default()).into(),
            Self::DescribeGroup { group } => calls::describe_group(&group).into(),
            Self::DeleteGroup { group } => calls::delete_group(&group).into(),
            Self::FetchGroupOffsets { group, partitions } => {
                let partitions: Option<Vec<_>> = partitions.map(|all| all.into_iter().map(Into::into).collect());
                calls::fetch_offsets(&group, partitions.as_deref()).into()
            }
            Self::AlterGroupOffsets { group, offsets } => {
                calls::commit_offsets(&group, offsets.into_iter().map(OffsetEntry::into_pair)).into()
            }
            Self::DeleteRecords { partition, offset } => {
                with!(calls::delete_records(partition.into(), offset), timeout_ms)
            }
            Self::ListOffsets { partition, timestamp, broker } => {
                let call = calls::list_offsets(&[partition.into()], timestamp as i64, Isolation::ReadCommitted);
                Call { route: broker.map_or(call.route, Route::Broker), ..call }.into()
            }
            Self::Fetch { broker, partition, offset, read_uncommitted } => {
                let isolation = if read_uncommitted { Isolation::ReadUncommitted } else { Isolation::ReadCommitted };
                calls::fetch(partition.into(), offset as i64, isolation).via(Route::Broker(broker)).into()
            }
            Self::DescribeProducers { broker, partition } => {
                calls::describe_producers(partition.into()).via(Route::Broker(broker)).into()
            }
            Self::ListTransactions { broker } => {
                Call::new(Route::Broker(broker), ListTransactionsRequest::default()).into()
            }
            Self::DescribeTransactions { broker, ids } => {
                let transactional_ids = ids.into_iter().map(Into::into).collect();
                Call::new(Route::Broker(broker), message!(DescribeTransactionsRequest { transactional_ids })).into()
            }
        }
    }
}

impl JsAcl {
    fn into_creation(self) -> AclCreation {
        message!(AclCreation {
            resource_type: self.resource_type,
            resource_name: self.resource_name.unwrap_or_default().into(),
            resource_pattern_type: self.resource_pattern_type,
            principal: self.principal.unwrap_or_default().into(),
            host: self.host.unwrap_or_default().into(),
            operation: self.operation,
            permission_type: self.permission_type,
        })
    }

    fn into_filter(self) -> DeleteAclsFilter {
        message!(DeleteAclsFilter {
            resource_type_filter: self.resource_type,
            resource_name_filter: self.resource_name.map(Into::into),
            pattern_type_filter: self.resource_pattern_type,
            principal_filter: self.principal.map(Into::into),
            host_filter: self.host.map(Into::into),
            operation: self.operation,
            permission_type: self.permission_type,
        })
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
    /// In the format that `js/src/kafka/records.ts` decodes.
    Records(ByteBuf),
    Producers(Vec<ProducerState>),
    TransactionalIds(Vec<String>),
    Transactions(Vec<TransactionState>),
}

/// `js/src/types.ts` has the public, documented form of this type and the next one.
#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct ProducerState {
    producer_id: String,
    producer_epoch: i32,
    last_sequence: i32,
    last_timestamp: String,
    coordinator_epoch: i32,
    current_transaction_start_offset: Option<String>,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct TransactionState {
    transactional_id: String,
    state: String,
    timeout_ms: i32,
    start_timestamp: Option<String>,
    producer_id: String,
    producer_epoch: i16,
    topics: Vec<TransactionTopic>,
}

#[derive(Serialize, Tsify)]
pub struct TransactionTopic {
    topic: String,
    partitions: Vec<i32>,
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

/// Converts the response to an [`AdminCall`].
pub fn results(response: Response) -> Result<AdminCallResult, ClientError> {
    let fails_as_a_whole = matches!(response.api, ApiKey::Fetch | ApiKey::DescribeProducers | ApiKey::ListTransactions);
    if let Some(error) = response.first_error().filter(|_| fails_as_a_whole) {
        return Err(ClientError::from_code(error.code));
    }
    // Kafka writes "none" as -1.
    let non_negative = |value: i64| (value >= 0).then(|| value.to_string());
    Ok(match response.api {
        ApiKey::Metadata => {
            let response: MetadataResponse = response.into_message();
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
        ApiKey::DescribeCluster => {
            let response: DescribeClusterResponse = response.into_message();
            AdminCallResult::Cluster(ClusterDescription {
                brokers: (response.brokers.into_iter())
                    .map(|broker| Broker {
                        node_id: broker.broker_id,
                        host: broker.host.into_string(),
                        port: broker.port,
                    })
                    .collect(),
                controller: Some(response.controller_id).filter(|id| *id >= 0),
                cluster_id: response.cluster_id.into_string(),
            })
        }
        ApiKey::DescribeConfigs => {
            let response: DescribeConfigsResponse = response.into_message();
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
        ApiKey::ListPartitionReassignments => {
            let response: ListPartitionReassignmentsResponse = response.into_message();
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
        ApiKey::ListGroups => {
            let response: ListGroupsResponse = response.into_message();
            let group = |group: ListedGroupMessage| ListedGroup {
                group_id: group.group_id.into_string(),
                protocol_type: group.protocol_type.into_string(),
            };
            AdminCallResult::Groups(response.groups.into_iter().map(group).collect())
        }
        ApiKey::DescribeGroups => {
            let mut response: DescribeGroupsResponse = response.into_message();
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
        ApiKey::OffsetFetch => {
            let response: OffsetFetchResponse = response.into_message();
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
        ApiKey::ListOffsets => {
            let partitions =
                response.into_message::<ListOffsetsResponse>().topics.into_iter().flat_map(|topic| topic.partitions);
            let offsets = partitions.map(|found| ListedOffset {
                partition: found.partition_index,
                offset: found.offset.to_string(),
                error: Failure::from_code(found.error_code, None),
            });
            AdminCallResult::Offsets(offsets.collect())
        }
        ApiKey::Fetch => {
            let mut topic = response.into_message::<FetchResponse>().responses.pop().unwrap_or_default();
            let data = topic.partitions.pop().unwrap_or_default();
            let tp = TopicPartition::new(topic.topic.as_str(), data.partition_index);
            let high_watermark = data.high_watermark;
            // The response lists aborted transactions only if the request has asked to skip them.
            let (records, end) = read_partition(data, 0, Isolation::ReadCommitted, usize::MAX)?;
            let mut buffer = Vec::new();
            records::encode(&mut buffer, &Records { tp, records }, end, high_watermark);
            AdminCallResult::Records(buffer.into())
        }
        ApiKey::DescribeProducers => {
            let partitions = response
                .into_message::<DescribeProducersResponse>()
                .topics
                .into_iter()
                .flat_map(|topic| topic.partitions);
            let producers = partitions.flat_map(|partition| partition.active_producers).map(|producer| ProducerState {
                producer_id: producer.producer_id.to_string(),
                producer_epoch: producer.producer_epoch,
                last_sequence: producer.last_sequence,
                last_timestamp: producer.last_timestamp.to_string(),
                coordinator_epoch: producer.coordinator_epoch,
                current_transaction_start_offset: non_negative(producer.current_txn_start_offset),
            });
            AdminCallResult::Producers(producers.collect())
        }
        ApiKey::ListTransactions => {
            let listed = response.into_message::<ListTransactionsResponse>().transaction_states;
            AdminCallResult::TransactionalIds(
                listed.into_iter().map(|state| state.transactional_id.into_string()).collect(),
            )
        }
        ApiKey::DescribeTransactions => {
            let states = response.into_message::<DescribeTransactionsResponse>().transaction_states;
            // An id can expire after it was listed.
            let transactions = states.into_iter().filter(|state| state.error_code == 0).map(|state| TransactionState {
                transactional_id: state.transactional_id.into_string(),
                state: state.transaction_state.into_string(),
                timeout_ms: state.transaction_timeout_ms,
                start_timestamp: non_negative(state.transaction_start_time_ms),
                producer_id: state.producer_id.to_string(),
                producer_epoch: state.producer_epoch,
                topics: (state.topics.into_iter())
                    .map(|topic| TransactionTopic { topic: topic.topic.into_string(), partitions: topic.partitions })
                    .collect(),
            });
            AdminCallResult::Transactions(transactions.collect())
        }
        _ => {
            let outcome = |Outcome { name, partition, code, message }| CallOutcome {
                name,
                partition,
                error: Failure::from_code(code, message.map(StrBytes::from).as_ref()),
            };
            AdminCallResult::Outcomes(response.outcomes.into_iter().map(outcome).collect())
        }
    })
}
