//! The metadata image: the cluster state that results from applying the metadata log.
//!
//! The controller and the broker each have an image. Only [`MetadataImage::apply`] and
//! [`MetadataImage::apply_control`] change it.

use std::collections::BTreeMap;
use std::sync::Arc;

use shore_base::{Collect, SmallMap, SmallSort, Uuid};
use shore_wire::batch::{ControlKind, Record};
use shore_wire::records::metadata::{
    ClientQuotaRecord, ConfigRecord, EndPoint, MetadataRecord, PartitionChangeRecord, PartitionRecord,
    RegisterBrokerRecord, RegisterControllerRecord, SupportedFeature,
};
use shore_wire::security::scram::{ScramCredential, ScramMechanism};

use crate::config::alter::{BROKER, GROUP, TOPIC};
use crate::config::{ConfigMap, Dynamic};
use crate::features::{KRAFT_VERSION, METADATA_VERSION};
use crate::security::acls::Acls;

/// The state of the cluster at one offset of the metadata log.
#[derive(Clone, Debug, Default)]
pub(crate) struct MetadataImage {
    pub features: BTreeMap<String, i16>,
    pub brokers: SmallMap<i32, BrokerRegistration>,
    /// Only Apache Kafka's controllers register. Snapshots keep their registrations.
    controllers: SmallMap<i32, RegisterControllerRecord>,
    pub topics: BTreeMap<Uuid, Topic>,
    /// Invariant: holds exactly the names and ids of `topics`.
    names: BTreeMap<Arc<str>, Uuid>,
    /// By resource type and resource name.
    configs: BTreeMap<(i8, String), ConfigMap>,
    /// By entity and name of the quota, such as `producer_byte_rate`.
    pub quotas: BTreeMap<(QuotaEntity, String), f64>,
    /// Shared with the `Access` of a request, while its handler runs.
    pub acls: Arc<Acls>,
    /// By user and mechanism.
    pub scram_credentials: BTreeMap<(String, ScramMechanism), ScramCredential>,
    pub next_producer_id: i64,
    /// The value of the last control record that lists the voters.
    voters: Option<Vec<u8>>,
    /// The image before the open transaction of the metadata log. An abort restores it.
    before_transaction: Option<Box<Self>>,
}

/// The entity that a quota applies to: sorted pairs of a kind (`client-id`, `user`, `ip`) and a name. `None` is the
/// default for the kind.
pub(crate) type QuotaEntity = Vec<(String, Option<String>)>;

#[derive(Clone, Debug)]
pub(crate) struct BrokerRegistration {
    pub epoch: i64,
    pub incarnation_id: Uuid,
    pub end_points: Vec<EndPoint>,
    pub features: Vec<SupportedFeature>,
    pub rack: Option<String>,
    pub fenced: bool,
    pub in_controlled_shutdown: bool,
    pub log_dirs: Vec<Uuid>,
}

#[derive(Clone, Debug)]
pub(crate) struct Topic {
    pub name: Arc<str>,
    /// Invariant: partition `n` is at index `n`.
    pub partitions: Vec<PartitionRecord>,
}

impl MetadataImage {
    /// Applies a record of the metadata log.
    pub fn apply(&mut self, record: &MetadataRecord) {
        match record {
            MetadataRecord::RegisterBroker(record) => {
                self.brokers.insert(record.broker_id, BrokerRegistration::from(record));
            }
            MetadataRecord::UnregisterBroker { broker_id, .. } => {
                self.brokers.remove(broker_id);
            }
            MetadataRecord::BrokerRegistrationChange(change) => {
                if let Some(broker) = self.brokers.get_mut(&change.broker_id) {
                    broker.fenced = change_flag(broker.fenced, change.fenced);
                    broker.in_controlled_shutdown =
                        change_flag(broker.in_controlled_shutdown, change.in_controlled_shutdown);
                }
            }
            MetadataRecord::Topic { name, topic_id } => {
                let name: Arc<str> = name.as_str().into();
                self.names.insert(name.clone(), *topic_id);
                self.topics.insert(*topic_id, Topic { name, partitions: Vec::new() });
            }
            MetadataRecord::Partition(partition) => {
                if let Some(topic) = self.topics.get_mut(&partition.topic_id) {
                    // A snapshot of Apache Kafka has the partitions in the order of a hash map.
                    match topic.partitions.binary_search_by_key(&partition.partition, |other| other.partition) {
                        Ok(index) => topic.partitions[index] = partition.clone(),
                        Err(index) => topic.partitions.insert(index, partition.clone()),
                    }
                }
            }
            MetadataRecord::PartitionChange(change) => {
                let topic = self.topics.get_mut(&change.topic_id);
                let index = change.partition.max(0) as usize;
                if let Some(partition) = topic.and_then(|topic| topic.partitions.get_mut(index)) {
                    apply_partition_change(partition, change);
                }
            }
            MetadataRecord::Config(config) => self.apply_config(config),
            MetadataRecord::RemoveTopic { topic_id } => {
                if let Some(topic) = self.topics.remove(topic_id) {
                    self.names.remove(&topic.name);
                    self.configs.remove(&(TOPIC, topic.name.to_string()));
                }
            }
            MetadataRecord::FeatureLevel { name, level: 0 } => {
                self.features.remove(name);
            }
            MetadataRecord::FeatureLevel { name, level } => {
                self.features.insert(name.clone(), *level);
            }
            MetadataRecord::ClientQuota(ClientQuotaRecord { entity, key, value }) => {
                let mut entity = entity.clone();
                entity.small_sort();
                let key = (entity, key.clone());
                match value {
                    Some(value) => self.quotas.insert(key, *value),
                    None => self.quotas.remove(&key),
                };
            }
            MetadataRecord::ProducerIds { next_producer_id, .. } => self.next_producer_id = *next_producer_id,
            MetadataRecord::ClearElr { topic: name } => {
                for topic in self.topics.values_mut().filter(|topic| name.is_empty() || *topic.name == **name) {
                    for partition in &mut topic.partitions {
                        partition.eligible_leader_replicas = None;
                        partition.last_known_elr = None;
                    }
                }
            }
            MetadataRecord::BeginTransaction { .. } => self.before_transaction = Some(Box::new(self.clone())),
            MetadataRecord::EndTransaction => self.before_transaction = None,
            MetadataRecord::AbortTransaction { .. } => {
                if let Some(before) = self.before_transaction.take() {
                    *self = *before;
                }
            }
            MetadataRecord::RegisterController(record) => {
                self.controllers.insert(record.controller_id, record.clone());
            }
            MetadataRecord::AccessControlEntry { id, acl } => Arc::make_mut(&mut self.acls).insert(*id, acl),
            MetadataRecord::RemoveAccessControlEntry { id } => Arc::make_mut(&mut self.acls).remove(*id),
            MetadataRecord::UserScramCredential { name, credential } => {
                self.scram_credentials.insert((name.clone(), credential.mechanism), credential.clone());
            }
            MetadataRecord::RemoveUserScramCredential { name, mechanism } => {
                self.scram_credentials.remove(&(name.clone(), *mechanism));
            }
            MetadataRecord::NoOp => {}
        }
    }

    fn apply_config(&mut self, config: &ConfigRecord) {
        let resource = (config.resource_type, config.resource_name.clone());
        let configs = self.configs.entry(resource.clone()).or_default();
        match &config.value {
            Some(value) => configs.insert(config.name.clone(), value.clone()),
            None => configs.remove(&config.name),
        };
        if configs.is_empty() {
            self.configs.remove(&resource);
        }
    }

    /// The records of a snapshot. Applied to an empty image, they and the [`Self::control_records`] rebuild this image.
    pub fn records(&self) -> impl Iterator<Item = MetadataRecord> {
        // The pattern is exhaustive, so that a new field cannot be forgotten.
        let Self {
            features,
            brokers,
            controllers,
            topics,
            configs,
            quotas,
            acls,
            scram_credentials,
            next_producer_id,
            names: _,
            voters: _,
            before_transaction: _,
        } = self;
        // Apache Kafka needs `metadata.version` first.
        let (first, others): (Vec<_>, Vec<_>) =
            features.iter().filter(|(name, _)| *name != KRAFT_VERSION).partition(|(name, _)| *name == METADATA_VERSION);
        let features = first.into_iter().chain(others);
        let features = features.map(|(name, &level)| MetadataRecord::FeatureLevel { name: name.clone(), level });
        let brokers = brokers.iter().map(|(&id, broker)| MetadataRecord::RegisterBroker(broker.record(id)));
        let controllers = controllers.values().cloned().map(MetadataRecord::RegisterController);
        let topics = topics.iter().flat_map(|(&topic_id, topic)| {
            let partitions = topic.partitions.iter().cloned().map(MetadataRecord::Partition);
            [MetadataRecord::Topic { name: topic.name.to_string(), topic_id }].into_iter().chain(partitions)
        });
        let configs = configs.iter().flat_map(|((resource_type, resource_name), configs)| {
            configs.iter().map(|(name, value)| {
                MetadataRecord::Config(ConfigRecord {
                    resource_type: *resource_type,
                    resource_name: resource_name.clone(),
                    name: name.clone(),
                    value: Some(value.clone()),
                })
            })
        });
        let quotas = quotas.iter().map(|((entity, key), &value)| {
            MetadataRecord::ClientQuota(ClientQuotaRecord {
                entity: entity.clone(),
                key: key.clone(),
                value: Some(value),
            })
        });
        let acls = acls.with_ids().map(|(id, acl)| MetadataRecord::AccessControlEntry { id, acl: acl.clone() });
        let users = scram_credentials.iter().map(|((name, _), credential)| MetadataRecord::UserScramCredential {
            name: name.clone(),
            credential: credential.clone(),
        });
        let security = acls.chain(users);
        let producer_ids =
            MetadataRecord::ProducerIds { broker_id: -1, broker_epoch: -1, next_producer_id: *next_producer_id };
        let producer_ids = (*next_producer_id > 0).then_some(producer_ids);
        let nodes = brokers.chain(controllers);
        features.chain(nodes).chain(topics).chain(configs).chain(quotas).chain(producer_ids).chain(security)
    }

    /// The types and values of the control records of a snapshot.
    pub fn control_records(&self) -> Vec<(ControlKind, Vec<u8>)> {
        let level = self.feature(KRAFT_VERSION);
        let [high, low] = level.to_be_bytes();
        let version = (ControlKind::KRaftVersion, vec![0, 0, high, low, 0]);
        let voters = self.voters.clone().map(|voters| (ControlKind::KRaftVoters, voters));
        if level > 0 { [version].into_iter().chain(voters).collect() } else { Vec::new() }
    }

    /// Applies a control record of the quorum: `kraft.version`, or the voters.
    pub fn apply_control(&mut self, record: &Record<'_>) {
        match (ControlKind::of(record), record.value.unwrap_or_default()) {
            (Some(ControlKind::KRaftVersion), &[_, _, high, low, ..]) => {
                self.features.insert(KRAFT_VERSION.to_owned(), i16::from_be_bytes([high, low]));
            }
            (Some(ControlKind::KRaftVoters), voters) => self.voters = Some(voters.to_vec()),
            _ => {}
        }
    }

    /// Whether the log lists several voters. Before `kraft.version` 1, the log has no list of voters.
    pub fn has_several_voters(&self) -> bool {
        // An array's length is encoded plus one.
        matches!(self.voters.as_deref(), Some([_, _, 3..=u8::MAX, ..]))
    }

    /// Whether a transaction of the metadata log has begun and not ended.
    pub fn is_in_transaction(&self) -> bool {
        self.before_transaction.is_some()
    }

    /// Returns the level of a feature. A disabled feature has level 0.
    pub fn feature(&self, name: &str) -> i16 {
        self.features.get(name).copied().unwrap_or(0)
    }

    pub fn topic_id(&self, name: &str) -> Option<Uuid> {
        self.names.get(name).copied()
    }

    pub fn topic(&self, name: &str) -> Option<(Uuid, &Topic)> {
        let id = self.topic_id(name)?;
        Some((id, &self.topics[&id]))
    }

    /// Returns the topics in order of their names.
    pub fn named_topics(&self) -> impl Iterator<Item = (&Arc<str>, Uuid, &Topic)> {
        self.names.iter().map(|(name, &id)| (name, id, &self.topics[&id]))
    }

    pub fn partition(&self, topic_id: Uuid, partition: i32) -> Option<&PartitionRecord> {
        self.topics.get(&topic_id)?.partitions.get(usize::try_from(partition).ok()?)
    }

    /// Returns the configs that are set on a resource.
    pub fn configs(&self, resource_type: i8, name: &str) -> Option<&ConfigMap> {
        self.configs.get(&(resource_type, name.to_owned()))
    }

    /// Returns the names of the resources that have configs, sorted.
    pub fn configured_resources(&self, resource_type: i8) -> impl Iterator<Item = &str> {
        let from = (resource_type, String::new());
        self.configs.range(from..).map_while(move |((kind, name), _)| (*kind == resource_type).then_some(name.as_str()))
    }

    pub fn topic_configs(&self, name: &str) -> Option<&ConfigMap> {
        self.configs(TOPIC, name)
    }

    pub fn group_configs(&self) -> BTreeMap<String, ConfigMap> {
        self.configs_by_name(GROUP)
    }

    pub fn broker_configs(&self) -> BTreeMap<String, ConfigMap> {
        self.configs_by_name(BROKER)
    }

    fn configs_by_name(&self, resource_type: i8) -> BTreeMap<String, ConfigMap> {
        let of_type = self.configs.iter().filter(|((kind, _), _)| *kind == resource_type);
        of_type.map(|((_, name), configs)| (name.clone(), configs.clone())).collect_map()
    }

    pub fn dynamic_configs(&self, broker: i32) -> Dynamic<'_> {
        Dynamic { per_broker: self.configs(BROKER, &broker.to_string()), cluster_wide: self.configs(BROKER, "") }
    }

    /// Whether a broker can lead partitions and be an in-sync replica.
    pub fn is_active(&self, broker: i32) -> bool {
        self.brokers.get(&broker).is_some_and(|broker| !broker.fenced && !broker.in_controlled_shutdown)
    }

    /// Returns the log directory for the partitions of a broker.
    pub fn directory_of(&self, broker: i32) -> Uuid {
        self.brokers.get(&broker).and_then(|broker| broker.log_dirs.first().copied()).unwrap_or(Uuid::ZERO)
    }

    /// Whether a broker has registered with this log directory. Reserved ids other than `LOST_DIRECTORY` always count.
    pub fn has_directory(&self, broker: i32, directory: Uuid) -> bool {
        let is_registered = |broker: &BrokerRegistration| broker.log_dirs.contains(&directory);
        directory != LOST_DIRECTORY
            && (is_reserved_directory(directory) || self.brokers.get(&broker).is_some_and(is_registered))
    }

    /// The replicas of a partition whose brokers are not live.
    pub fn offline_replicas(&self, partition: &PartitionRecord) -> Vec<i32> {
        let is_offline = |id: &i32| self.brokers.get(id).is_none_or(|broker| broker.fenced);
        partition.replicas.iter().copied().filter(is_offline).collect()
    }

    /// Returns the address of a broker's listener.
    pub fn end_point(&self, broker: i32, listener: &str) -> Option<&EndPoint> {
        self.brokers.get(&broker)?.end_point(listener)
    }

    pub fn live_brokers(&self) -> impl Iterator<Item = (i32, &BrokerRegistration)> {
        self.brokers.iter().filter(|(_, broker)| !broker.fenced).map(|(&id, broker)| (id, broker))
    }
}

impl BrokerRegistration {
    pub fn end_point(&self, listener: &str) -> Option<&EndPoint> {
        self.end_points.iter().find(|end_point| end_point.name == listener)
    }

    fn record(&self, broker_id: i32) -> RegisterBrokerRecord {
        let Self { epoch, incarnation_id, end_points, features, rack, fenced, in_controlled_shutdown, log_dirs } =
            self.clone();
        RegisterBrokerRecord {
            broker_id,
            incarnation_id,
            broker_epoch: epoch,
            end_points,
            features,
            rack,
            fenced,
            in_controlled_shutdown,
            log_dirs,
        }
    }
}

impl From<&RegisterBrokerRecord> for BrokerRegistration {
    fn from(record: &RegisterBrokerRecord) -> Self {
        Self {
            epoch: record.broker_epoch,
            incarnation_id: record.incarnation_id,
            end_points: record.end_points.clone(),
            features: record.features.clone(),
            rack: record.rack.clone(),
            fenced: record.fenced,
            in_controlled_shutdown: record.in_controlled_shutdown,
            log_dirs: record.log_dirs.clone(),
        }
    }
}

/// Kafka's directory id for a replica whose records are lost.
pub(crate) const LOST_DIRECTORY: Uuid = Uuid(2_u128.to_be_bytes());

/// Kafka reserves the first directory ids for special values such as "lost" and "unassigned".
pub(crate) fn is_reserved_directory(id: Uuid) -> bool {
    u128::from_be_bytes(id.0) < 100
}

/// The log directory of a replica. `None` if the broker has no replica, or the cluster has no directory ids.
pub(crate) fn assigned_directory(partition: &PartitionRecord, broker: i32) -> Option<Uuid> {
    partition.directories.get(partition.replicas.iter().position(|&replica| replica == broker)?).copied()
}

/// Applies a change to a flag: 1 sets it, -1 clears it, 0 keeps it.
fn change_flag(flag: bool, change: i8) -> bool {
    match change {
        1 => true,
        -1 => false,
        _ => flag,
    }
}

fn apply_partition_change(partition: &mut PartitionRecord, change: &PartitionChangeRecord) {
    partition.partition_epoch += 1;
    if let Some(isr) = &change.isr {
        partition.isr = isr.clone();
    }
    if let Some(leader) = change.leader {
        partition.leader = leader;
        partition.leader_epoch += 1;
    }
    if let Some(replicas) = &change.replicas {
        partition.replicas = replicas.clone();
    }
    if let Some(removing) = &change.removing_replicas {
        partition.removing_replicas = removing.clone();
    }
    if let Some(adding) = &change.adding_replicas {
        partition.adding_replicas = adding.clone();
    }
    if let Some(state) = change.leader_recovery_state {
        partition.leader_recovery_state = state;
    }
    if let Some(eligible) = &change.eligible_leader_replicas {
        partition.eligible_leader_replicas = Some(eligible.clone());
    }
    if let Some(last_known) = &change.last_known_elr {
        partition.last_known_elr = Some(last_known.clone());
    }
    if let Some(directories) = &change.directories {
        partition.directories = directories.clone();
    }
}

#[cfg(test)]
mod tests {
    use shore_wire::records::metadata::PartitionChangeRecord;

    use super::*;

    const TOPIC_ID: Uuid = Uuid([1; 16]);

    fn image() -> MetadataImage {
        let mut image = MetadataImage::default();
        image.apply(&MetadataRecord::Topic { name: "t".into(), topic_id: TOPIC_ID });
        image.apply(&MetadataRecord::Partition(PartitionRecord {
            topic_id: TOPIC_ID,
            replicas: vec![1, 2],
            isr: vec![1],
            leader: 1,
            eligible_leader_replicas: Some(vec![2]),
            ..PartitionRecord::default()
        }));
        image
    }

    #[test]
    fn aborting_a_controller_transaction_restores_the_image() {
        let mut image = image();
        image.apply(&MetadataRecord::BeginTransaction { name: None });
        image.apply(&MetadataRecord::RemoveTopic { topic_id: TOPIC_ID });
        image.apply(&MetadataRecord::AbortTransaction { reason: None });
        assert_eq!(image.topic_id("t"), Some(TOPIC_ID));
        image.apply(&MetadataRecord::BeginTransaction { name: None });
        image.apply(&MetadataRecord::RemoveTopic { topic_id: TOPIC_ID });
        image.apply(&MetadataRecord::EndTransaction);
        image.apply(&MetadataRecord::AbortTransaction { reason: None });
        assert_eq!(image.topic_id("t"), None, "an ended transaction cannot be aborted");
    }

    #[test]
    fn a_partition_change_keeps_the_fields_that_it_does_not_name() {
        let mut image = image();
        image.apply(&MetadataRecord::PartitionChange(PartitionChangeRecord {
            topic_id: TOPIC_ID,
            replicas: Some(vec![1, 3]),
            adding_replicas: Some(vec![3]),
            ..PartitionChangeRecord::default()
        }));
        let changed = image.partition(TOPIC_ID, 0).expect("the partition");
        assert_eq!((&*changed.replicas, &*changed.adding_replicas, &*changed.isr), (&[1, 3][..], &[3][..], &[1][..]));
        assert_eq!((changed.leader, changed.leader_epoch, changed.partition_epoch), (1, 0, 1));
        image.apply(&MetadataRecord::ClearElr { topic: "t".into() });
        assert_eq!(image.partition(TOPIC_ID, 0).expect("the partition").eligible_leader_replicas, None);
    }
}
