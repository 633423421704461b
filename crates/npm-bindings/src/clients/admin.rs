//! Admin client calls. `admin_results` converts their responses.

use std::collections::BTreeMap;

use serde::Deserialize;
use shore_broker::{NODE_USER, issued_credentials};
use shore_client::calls::{self, ConfigResource, NewTopic};
use shore_client::{Admin, AnyCall, Call, CallOptions, Route};
use shore_sim::AnyClient;
use shore_wire::message;
use shore_wire::messages::alter_configs_request::{AlterConfigsResource, AlterableConfig};
use shore_wire::messages::create_acls_request::AclCreation;
use shore_wire::messages::delete_acls_request::DeleteAclsFilter;
use shore_wire::messages::*;
use shore_wire::security::Secret;
use tsify::{Ts, Tsify};
use wasm_bindgen::prelude::*;

use super::consumer::OffsetEntry;
use super::{CLOSED, ClientOptions, JsTopicPartition, duration, isolation};
use crate::cluster::Cluster;
use crate::values::from_js;

#[wasm_bindgen]
impl Cluster {
    /// Returns the number by which calls and events refer to the client.
    #[wasm_bindgen(js_name = openAdmin)]
    pub fn open_admin(&self, options: Ts<ClientOptions>) -> Result<u32, String> {
        self.open(&from_js(options)?, |client| AnyClient::Admin(Box::new(Admin::new(client))))
    }

    /// An admin client for the package's own API. It ignores link faults, and works while the cluster is paused.
    #[wasm_bindgen(js_name = openDirectAdmin)]
    pub fn open_direct_admin(&self) -> Result<u32, String> {
        self.with_host(|host| {
            let id = host.world().open_direct_admin();
            // The program of a sealed cluster has no direct connections, so this client logs in as the nodes do.
            let sealed = host.sealed().map(|sealed| sealed.world().listeners());
            if sealed.is_some_and(|listeners| listeners[0].protocol.has_sasl()) {
                let credentials = issued_credentials(Secret::default(), NODE_USER);
                host.world().use_client(id, |client, _| client.set_credentials(credentials));
            }
            id.0
        })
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
    DescribeConsumerGroup {
        group: String,
    },
    DescribeShareGroup {
        group: String,
    },
    DescribeShareOffsets {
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
        #[serde(default)]
        #[tsify(optional)]
        read_uncommitted: bool,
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
                let topics = topics.into_iter().map(NewTopic::from).collect();
                with!(calls::create_topics(topics), validate_only, timeout_ms)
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
                replace_configs(kind, name, configs, validate_only)
            }
            Self::CreateAcls { acls } => {
                let creations = acls.into_iter().map(JsAcl::into_creation).collect();
                Call::new(Route::AnyBroker, message!(CreateAclsRequest { creations })).into()
            }
            Self::DescribeAcls { filter } => describe_acls(filter),
            Self::DeleteAcls { acls } => {
                let filters = acls.into_iter().map(JsAcl::into_filter).collect();
                Call::new(Route::AnyBroker, message!(DeleteAclsRequest { filters })).into()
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
            Self::DescribeConsumerGroup { group } => calls::describe_consumer_group(&group).into(),
            Self::DescribeShareGroup { group } => calls::describe_share_group(&group).into(),
            Self::DescribeShareOffsets { group } => calls::describe_share_offsets(&group).into(),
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
            Self::ListOffsets { partition, timestamp, broker, read_uncommitted } => {
                let call = calls::list_offsets(&[partition.into()], timestamp as i64, isolation(read_uncommitted));
                Call { route: broker.map_or(call.route, Route::Broker), ..call }.into()
            }
            Self::Fetch { broker, partition, offset, read_uncommitted } => {
                calls::fetch(partition.into(), offset as i64, isolation(read_uncommitted))
                    .via(Route::Broker(broker))
                    .into()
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

fn replace_configs(kind: i8, name: String, configs: BTreeMap<String, String>, validate_only: bool) -> AnyCall {
    let route = ConfigResource::new(kind, &name).route();
    let config =
        |(name, value): (String, String)| message!(AlterableConfig { name: name.into(), value: Some(value.into()) });
    let configs = configs.into_iter().map(config).collect();
    let resources = vec![message!(AlterConfigsResource { resource_type: kind, resource_name: name.into(), configs })];
    Call::new(route, message!(AlterConfigsRequest { resources, validate_only })).into()
}

fn describe_acls(filter: JsAcl) -> AnyCall {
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

impl From<JsNewTopic> for NewTopic {
    fn from(JsNewTopic { name, partitions, replication, replicas, configs }: JsNewTopic) -> Self {
        Self { name, partitions, replication, replicas, configs: configs.into_iter().collect() }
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
