//! Decodes keys and values: Java's numbers, and the records of Kafka's internal topics as JSON.

use std::collections::BTreeSet;
use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, Engine};
use shore_base::Collect;
use shore_wire::codec::DecodeError;
use shore_wire::records::group::{GroupMetadataValue, GroupRecord, MemberMetadata, OffsetCommitValue};
use shore_wire::records::metadata::{
    ClientQuotaRecord, EndPoint, MetadataRecord, PartitionChangeRecord, PartitionRecord, RegisterBrokerRecord,
    RegisterControllerRecord, SupportedFeature,
};
use shore_wire::records::modern_group::{
    GroupKind, ModernRecord, PartitionEpochs, Partitions, ShareTopics, Subscription, by_topic,
};
use shore_wire::records::share::{ShareRecord, ShareState, StateBatch};
use shore_wire::records::transaction::{TransactionRecord, TransactionValue};

use crate::failure::Failure;
use crate::java::{join, quote};

/// Kafka's deserializers, and the decoders of `kafka-dump-log`.
#[derive(Clone, Copy)]
pub(super) enum Deserializer {
    Bytes,
    Short,
    Integer,
    Long,
    Float,
    Double,
}

/// A record of `__consumer_offsets` or `__transaction_state`.
pub(super) struct Decoded {
    pub kind: i16,
    pub key: String,
    /// The version and the fields.
    pub value: Option<(i16, String)>,
}

pub(super) const OFFSET_COMMIT: i16 = 1;
pub(super) const GROUP_METADATA: i16 = 2;

impl Deserializer {
    pub fn find(class: Option<&str>) -> Result<Self, Failure> {
        let Some(class) = class else { return Ok(Self::Bytes) };
        let name = class.rsplit('.').next().unwrap_or_default();
        Ok(match name.strip_suffix("Deserializer").or(name.strip_suffix("Decoder")) {
            Some("String" | "ByteArray" | "Bytes" | "Default") => Self::Bytes,
            Some("Short") => Self::Short,
            Some("Integer") => Self::Integer,
            Some("Long") => Self::Long,
            Some("Float") => Self::Float,
            Some("Double") => Self::Double,
            _ => {
                return Err(Failure::terse(format!(
                    "{class} is not supported. Kafka's classes for String, Short, Integer, Long, Float and Double are."
                )));
            }
        })
    }

    pub fn write(self, out: &mut Vec<u8>, bytes: &[u8]) -> Result<(), Failure> {
        let text = match self {
            Self::Bytes => {
                out.extend_from_slice(bytes);
                return Ok(());
            }
            Self::Short => bytes.try_into().map(|bytes| i16::from_be_bytes(bytes).to_string()),
            Self::Integer => bytes.try_into().map(|bytes| i32::from_be_bytes(bytes).to_string()),
            Self::Long => bytes.try_into().map(|bytes| i64::from_be_bytes(bytes).to_string()),
            Self::Float => bytes.try_into().map(|bytes| format!("{:?}", f32::from_be_bytes(bytes))),
            Self::Double => bytes.try_into().map(|bytes| format!("{:?}", f64::from_be_bytes(bytes))),
        };
        let wrong_size = |_| {
            Failure::new("java.nio.BufferUnderflowException", "")
                .with_hint(format!("{} bytes are not a number of this type.", bytes.len()))
        };
        out.extend(text.map_err(wrong_size)?.bytes());
        Ok(())
    }
}

/// A JSON object with its fields in this order. A field with `if` appears only if the condition holds.
macro_rules! object {
    ($($name:ident: $value:expr $(=> if $condition:expr)?),* $(,)?) => {{
        let fields = [$((true $(&& $condition)?).then(|| format!("\"{}\":{}", stringify!($name), $value))),*];
        format!("{{{}}}", join(fields.into_iter().flatten(), ","))
    }};
}

fn array<T>(items: &[T], item: impl Fn(&T) -> String) -> String {
    format!("[{}]", join(items.iter().map(item), ","))
}

fn numbers(items: &[i32]) -> String {
    array(items, i32::to_string)
}

fn nullable(text: Option<&str>) -> String {
    text.map_or("null".to_owned(), quote)
}

fn id(id: &shore_base::Uuid) -> String {
    quote(&id.to_string())
}

fn malformed(error: DecodeError) -> Failure {
    Failure::new("java.lang.RuntimeException", format!("Could not read the record: {error}"))
}

/// The first field of a value is its version.
fn version_of(value: Option<&[u8]>) -> i16 {
    value.and_then(<[u8]>::first_chunk).map_or(0, |bytes| i16::from_be_bytes(*bytes))
}

/// Decodes a record of `__consumer_offsets`. Returns `None` for the records of streams groups.
pub(super) fn group_record(key: &[u8], value: Option<&[u8]>) -> Result<Option<Decoded>, Failure> {
    let offset = |value: OffsetCommitValue| {
        object! {
            offset: value.offset,
            leaderEpoch: value.leader_epoch,
            metadata: quote(&value.metadata),
            commitTimestamp: value.commit_timestamp,
            expireTimestamp: value.expire_timestamp => if value.expire_timestamp >= 0,
            topicId: id(&value.topic_id) => if value.topic_id != shore_base::Uuid::ZERO,
        }
    };
    let member = |member: &MemberMetadata| {
        object! {
            memberId: quote(&member.member_id),
            groupInstanceId: nullable(member.group_instance_id.as_deref()),
            clientId: quote(&member.client_id),
            clientHost: quote(&member.client_host),
            rebalanceTimeout: member.rebalance_timeout,
            sessionTimeout: member.session_timeout,
            subscription: quote(&BASE64_STANDARD.encode(&member.subscription)),
            assignment: quote(&BASE64_STANDARD.encode(&member.assignment)),
        }
    };
    let metadata = |value: GroupMetadataValue| {
        object! {
            protocolType: quote(&value.protocol_type),
            generation: value.generation,
            protocol: nullable(value.protocol.as_deref()),
            leader: nullable(value.leader.as_deref()),
            currentStateTimestamp: value.current_state_timestamp,
            members: array(&value.members, member),
        }
    };
    let (kind, key, data) = match GroupRecord::decode(key, value).map_err(malformed)? {
        GroupRecord::OffsetCommit { group, topic, partition, value } => (
            OFFSET_COMMIT,
            object! { group: quote(&group), topic: quote(&topic), partition: partition },
            value.map(offset),
        ),
        GroupRecord::GroupMetadata { group, value } => {
            (GROUP_METADATA, object! { group: quote(&group) }, value.map(metadata))
        }
        GroupRecord::Modern { kind, group, record } => {
            let (key, data) = modern_record(kind, &group, &record);
            (record.record_type(kind), key, data)
        }
        GroupRecord::Other { .. } => return Ok(None),
    };
    Ok(Some(Decoded { kind, key, value: data.map(|data| (version_of(value), data)) }))
}

/// The key and the value of a record of a consumer group or share group.
fn modern_record(kind: GroupKind, group: &str, record: &ModernRecord) -> (String, Option<String>) {
    let is_consumer = kind == GroupKind::Consumer;
    let key = match record {
        ModernRecord::Member(member, _) | ModernRecord::Target(member, _) | ModernRecord::Current(member, _) => {
            object! { groupId: quote(group), memberId: quote(member) }
        }
        ModernRecord::Regex(regex, _) => object! { groupId: quote(group), regularExpression: quote(regex) },
        _ => object! { groupId: quote(group) },
    };
    let data = match record {
        ModernRecord::GroupEpoch(Some(it)) => {
            object! { epoch: it.epoch, metadataHash: it.metadata_hash => if it.metadata_hash != 0 || !is_consumer }
        }
        ModernRecord::Member(_, Some(it)) => subscription_json(it, is_consumer),
        ModernRecord::TargetEpoch(Some(it)) => object! {
            assignmentEpoch: it.assignment_epoch,
            assignmentTimestamp: it.assignment_timestamp => if it.assignment_timestamp != 0,
        },
        ModernRecord::Target(_, Some(it)) => {
            object! { topicPartitions: assignment_json(&it.iter().map(|partition| (*partition, 0)).collect_map(), false) }
        }
        ModernRecord::Current(_, Some(it)) => object! {
            memberEpoch: it.member_epoch,
            previousMemberEpoch: it.previous_member_epoch,
            state: it.state,
            assignedPartitions: assignment_json(&it.assigned, is_consumer),
            partitionsPendingRevocation: assignment_json(&it.revoking, true) => if is_consumer,
        },
        ModernRecord::Regex(_, Some(it)) => {
            object! { topics: names_json(&it.topics), version: it.version, timestamp: it.timestamp }
        }
        ModernRecord::ShareTopics(Some(it)) => share_topics_json(it),
        _ => return (key, None),
    };
    (key, Some(data))
}

fn subscription_json(member: &Subscription, is_consumer: bool) -> String {
    let classic = member.classic.as_ref().map(|classic| {
        let protocols = array(&classic.protocols, |(name, metadata)| {
            object! { name: quote(name), metadata: quote(&BASE64_STANDARD.encode(metadata)) }
        });
        object! { sessionTimeoutMs: classic.session_timeout_ms, supportedProtocols: protocols }
    });
    object! {
        instanceId: nullable(member.instance_id.as_deref()) => if is_consumer,
        rackId: nullable(member.rack_id.as_deref()),
        clientId: quote(&member.client_id),
        clientHost: quote(&member.client_host),
        subscribedTopicNames: names_json(&member.topics),
        subscribedTopicRegex: nullable(member.regex.as_deref()) => if is_consumer,
        rebalanceTimeoutMs: member.rebalance_timeout_ms => if is_consumer,
        serverAssignor: nullable(member.server_assignor.as_deref()) => if is_consumer,
        classicMemberMetadata: classic.as_deref().unwrap_or("null") => if is_consumer,
    }
}

fn assignment_json(partitions: &PartitionEpochs, has_epochs: bool) -> String {
    array(&by_topic(partitions.keys().copied()), |(topic, indexes)| {
        let epochs = array(indexes, |index| partitions[&(*topic, *index)].to_string());
        object! { topicId: id(topic), partitions: numbers(indexes), assignmentEpochs: epochs => if has_epochs }
    })
}

fn share_topics_json(topics: &ShareTopics) -> String {
    let name = |topic: &shore_base::Uuid| quote(&topics.names[topic]);
    let partitions = |partitions: &Partitions| {
        array(&by_topic(partitions.iter().copied()), |(topic, indexes)| {
            object! { topicId: id(topic), topicName: name(topic), partitions: numbers(indexes) }
        })
    };
    let deleting: Vec<_> = topics.deleting.iter().collect();
    object! {
        initializingTopics: partitions(&topics.initializing),
        initializedTopics: partitions(&topics.initialized),
        deletingTopics: array(&deleting, |topic| object! { topicId: id(topic), topicName: name(topic) }),
    }
}

fn names_json(names: &BTreeSet<Arc<str>>) -> String {
    format!("[{}]", join(names.iter().map(|name| quote(name)), ","))
}

pub(super) fn share_record(key: &[u8], value: Option<&[u8]>) -> Result<Option<Decoded>, Failure> {
    let Some(ShareRecord { key, is_snapshot, value }) = ShareRecord::decode(key, value).map_err(malformed)? else {
        return Ok(None);
    };
    let batch = |batch: &StateBatch| {
        object! {
            firstOffset: batch.first_offset,
            lastOffset: batch.last_offset,
            deliveryState: batch.delivery_state,
            deliveryCount: batch.delivery_count,
        }
    };
    let data = |state: ShareState| {
        object! {
            snapshotEpoch: state.snapshot_epoch,
            stateEpoch: state.state_epoch => if is_snapshot,
            leaderEpoch: state.leader_epoch,
            startOffset: state.start_offset,
            deliveryCompleteCount: state.delivery_complete_count => if state.delivery_complete_count != -1,
            createTimestamp: state.create_timestamp => if is_snapshot,
            writeTimestamp: state.write_timestamp => if is_snapshot,
            stateBatches: array(&state.state_batches, batch),
        }
    };
    let key = object! { groupId: quote(&key.group_id), topicId: id(&key.topic_id), partition: key.partition };
    Ok(Some(Decoded { kind: (!is_snapshot).into(), key, value: value.map(|state| (0, data(state))) }))
}

pub(super) fn transaction_record(key: &[u8], value: Option<&[u8]>) -> Result<Option<Decoded>, Failure> {
    let TransactionRecord::Transaction { transactional_id, value: state } =
        TransactionRecord::decode(key, value).map_err(malformed)?
    else {
        return Ok(None);
    };
    let data = |state: TransactionValue| {
        let topics = state.partitions.as_deref().map(|topics| {
            array(topics, |topic| object! { topic: quote(&topic.topic), partitionIds: numbers(&topic.partitions) })
        });
        object! {
            producerId: state.producer_id,
            previousProducerId: state.previous_producer_id => if state.previous_producer_id >= 0,
            nextProducerId: state.next_producer_id => if state.next_producer_id >= 0,
            producerEpoch: state.producer_epoch,
            transactionTimeoutMs: state.timeout_ms,
            transactionStatus: state.status,
            transactionPartitions: topics.as_deref().unwrap_or("null"),
            transactionLastUpdateTimestampMs: state.last_update_timestamp,
            transactionStartTimestampMs: state.start_timestamp,
            clientTransactionVersion: state.client_transaction_version => if state.client_transaction_version != 0,
        }
    };
    let key = object! { transactionalId: quote(&transactional_id) };
    Ok(Some(Decoded { kind: 0, key, value: state.map(|state| (version_of(value), data(state))) }))
}

/// A record of `__cluster_metadata`.
pub(super) fn metadata_record(value: &[u8]) -> Result<String, Failure> {
    use MetadataRecord::*;
    let (kind, data) = match MetadataRecord::decode(value).map_err(malformed)? {
        RegisterBroker(broker) => ("REGISTER_BROKER", register_broker_json(&broker)),
        RegisterController(controller) => ("REGISTER_CONTROLLER", register_controller_json(&controller)),
        UnregisterBroker { broker_id, broker_epoch } => {
            ("UNREGISTER_BROKER", object! { brokerId: broker_id, brokerEpoch: broker_epoch })
        }
        BrokerRegistrationChange(change) => (
            "BROKER_REGISTRATION_CHANGE",
            object! {
                brokerId: change.broker_id,
                brokerEpoch: change.broker_epoch,
                fenced: change.fenced => if change.fenced != 0,
                inControlledShutdown: change.in_controlled_shutdown => if change.in_controlled_shutdown != 0,
            },
        ),
        Topic { name, topic_id } => ("TOPIC", object! { name: quote(&name), topicId: id(&topic_id) }),
        RemoveTopic { topic_id } => ("REMOVE_TOPIC", object! { topicId: id(&topic_id) }),
        Partition(partition) => ("PARTITION", partition_json(&partition)),
        PartitionChange(change) => ("PARTITION_CHANGE", partition_change_json(&change)),
        Config(config) => (
            "CONFIG",
            object! {
                resourceType: config.resource_type,
                resourceName: quote(&config.resource_name),
                name: quote(&config.name),
                value: nullable(config.value.as_deref()),
            },
        ),
        ClientQuota(quota) => ("CLIENT_QUOTA", client_quota_json(&quota)),
        FeatureLevel { name, level } => ("FEATURE_LEVEL", object! { name: quote(&name), featureLevel: level }),
        ProducerIds { broker_id, broker_epoch, next_producer_id } => (
            "PRODUCER_IDS",
            object! { brokerId: broker_id, brokerEpoch: broker_epoch, nextProducerId: next_producer_id },
        ),
        ClearElr { topic } => ("CLEAR_ELR", object! { topicName: quote(&topic) }),
        AccessControlEntry { id, acl } => (
            "ACCESS_CONTROL_ENTRY",
            object! {
                id: quote(&id.to_string()),
                resourceType: acl.resource_type.code(),
                resourceName: quote(&acl.resource_name),
                patternType: acl.pattern_type.code(),
                principal: quote(&acl.principal),
                host: quote(&acl.host),
                operation: acl.operation.code(),
                permissionType: acl.permission.code(),
            },
        ),
        RemoveAccessControlEntry { id } => ("REMOVE_ACCESS_CONTROL_ENTRY", object! { id: quote(&id.to_string()) }),
        UserScramCredential { name, credential } => (
            "USER_SCRAM_CREDENTIAL",
            object! {
                name: quote(&name),
                mechanism: credential.mechanism.code(),
                salt: quote(&BASE64_STANDARD.encode(&credential.salt)),
                storedKey: quote(&BASE64_STANDARD.encode(&credential.stored_key)),
                serverKey: quote(&BASE64_STANDARD.encode(&credential.server_key)),
                iterations: credential.iterations,
            },
        ),
        RemoveUserScramCredential { name, mechanism } => {
            ("REMOVE_USER_SCRAM_CREDENTIAL", object! { name: quote(&name), mechanism: mechanism.code() })
        }
        NoOp => ("NO_OP", "{}".to_owned()),
        BeginTransaction { name } => {
            ("BEGIN_TRANSACTION", object! { name: nullable(name.as_deref()) => if name.is_some() })
        }
        EndTransaction => ("END_TRANSACTION", "{}".to_owned()),
        AbortTransaction { reason } => {
            ("ABORT_TRANSACTION", object! { reason: nullable(reason.as_deref()) => if reason.is_some() })
        }
    };
    // The version follows the frame version and the type, which each take one byte.
    Ok(format!(r#"{{"type":"{kind}_RECORD","version":{},"data":{data}}}"#, value.get(2).unwrap_or(&0)))
}

fn register_broker_json(broker: &RegisterBrokerRecord) -> String {
    object! {
        brokerId: broker.broker_id,
        incarnationId: id(&broker.incarnation_id),
        brokerEpoch: broker.broker_epoch,
        endPoints: array(&broker.end_points, end_point_json),
        features: array(&broker.features, feature_json),
        rack: nullable(broker.rack.as_deref()),
        fenced: broker.fenced,
        inControlledShutdown: broker.in_controlled_shutdown,
        logDirs: array(&broker.log_dirs, id),
    }
}

fn register_controller_json(controller: &RegisterControllerRecord) -> String {
    object! {
        controllerId: controller.controller_id,
        incarnationId: id(&controller.incarnation_id),
        endPoints: array(&controller.end_points, end_point_json),
        features: array(&controller.features, feature_json),
    }
}

fn partition_json(partition: &PartitionRecord) -> String {
    object! {
        partitionId: partition.partition,
        topicId: id(&partition.topic_id),
        replicas: numbers(&partition.replicas),
        isr: numbers(&partition.isr),
        removingReplicas: numbers(&partition.removing_replicas),
        addingReplicas: numbers(&partition.adding_replicas),
        leader: partition.leader,
        leaderEpoch: partition.leader_epoch,
        partitionEpoch: partition.partition_epoch,
        directories: array(&partition.directories, id),
    }
}

fn partition_change_json(change: &PartitionChangeRecord) -> String {
    let PartitionChangeRecord { directories, eligible_leader_replicas: elr, .. } = change;
    let optional = |ids: &Option<Vec<i32>>| numbers(ids.as_deref().unwrap_or_default());
    object! {
        partitionId: change.partition,
        topicId: id(&change.topic_id),
        isr: optional(&change.isr) => if change.isr.is_some(),
        leader: change.leader.unwrap_or_default() => if change.leader.is_some(),
        replicas: optional(&change.replicas) => if change.replicas.is_some(),
        removingReplicas: optional(&change.removing_replicas) => if change.removing_replicas.is_some(),
        addingReplicas: optional(&change.adding_replicas) => if change.adding_replicas.is_some(),
        directories: array(directories.as_deref().unwrap_or_default(), id) => if directories.is_some(),
        eligibleLeaderReplicas: optional(elr) => if elr.is_some(),
        lastKnownElr: optional(&change.last_known_elr) => if change.last_known_elr.is_some(),
    }
}

fn client_quota_json(quota: &ClientQuotaRecord) -> String {
    let entity = array(&quota.entity, |(kind, name)| {
        object! { entityType: quote(kind), entityName: nullable(name.as_deref()) }
    });
    object! {
        entity: entity,
        key: quote(&quota.key),
        value: format!("{:?}", quota.value.unwrap_or_default()),
        remove: quota.value.is_none(),
    }
}

fn end_point_json(EndPoint { name, host, port, security_protocol }: &EndPoint) -> String {
    object! { name: quote(name), host: quote(host), port: port, securityProtocol: security_protocol }
}

fn feature_json(SupportedFeature { name, min, max }: &SupportedFeature) -> String {
    object! { name: quote(name), minSupportedVersion: min, maxSupportedVersion: max }
}
