//! Builds the snapshots of a node.

use shore_log::BatchHeader;

use crate::broker::Broker;
use crate::config::{Check, ConfigMap, Kind, Source, TOPIC_CONFIGS, topic_value};
use crate::image::MetadataImage;
use crate::quorum::Quorum;
use crate::replica::{Partition, PartitionId};
use crate::topic_name;
use crate::view::{
    BrokerView, ControllerView, FollowerView, LogView, PartitionView, ProducerView, TopicConfigView, TopicView,
    UserView,
};

/// How many of a partition's newest batches a view shows.
const MAX_BATCHES: usize = 64;

pub(super) fn quorum(quorum: &Quorum) -> ControllerView {
    ControllerView {
        leader: quorum.leader(),
        epoch: quorum.epoch(),
        high_watermark: quorum.high_watermark(),
        end_offset: quorum.log.end_offset(),
    }
}

pub(super) fn brokers(image: &MetadataImage) -> Vec<BrokerView> {
    let view = |(&id, broker): (&i32, &crate::image::BrokerRegistration)| {
        let end_point = broker.end_points.first();
        BrokerView {
            id,
            epoch: broker.epoch,
            host: end_point.map_or_else(String::new, |end_point| end_point.host.clone()),
            port: end_point.map_or(0, |end_point| end_point.port),
            is_fenced: broker.fenced,
        }
    };
    image.brokers.iter().map(view).collect()
}

pub(super) fn topics(broker: &Broker, internal_partitions: bool) -> Vec<TopicView> {
    let image = &broker.env.metadata;
    image
        .named_topics()
        .map(|(name, id, topic)| TopicView {
            name: name.clone(),
            id,
            is_internal: topic_name::is_internal(name),
            min_isr: broker.env.min_insync_replicas(name),
            configs: image.topic_configs(name).cloned().unwrap_or_default(),
            partitions: topic
                .partitions
                .iter()
                .filter(|_| internal_partitions || !topic_name::is_internal(name))
                .map(|record| {
                    let replica = broker.manager.replicas.get(PartitionId { topic: id, partition: record.partition });
                    PartitionView {
                        partition: record.partition,
                        leader: record.leader,
                        leader_epoch: record.leader_epoch,
                        replicas: record.replicas.clone(),
                        isr: record.isr.clone(),
                        followers: replica.map(|replica| followers(broker, replica)).unwrap_or_default(),
                        log: replica.map(|replica| log(broker, replica)),
                    }
                })
                .collect(),
        })
        .collect()
}

/// All configs of a topic. With `None`, those of a new topic.
pub(super) fn topic_configs(broker: &Broker, topic: Option<&str>) -> Vec<TopicConfigView> {
    let overrides: Option<&ConfigMap> = topic.and_then(|name| broker.env.metadata.topic_configs(name));
    let dynamic = broker.env.metadata.dynamic_configs(broker.env.id());
    let view = |config: &'static crate::config::TopicConfig| {
        let (value, source) = topic_value(config, overrides, dynamic, &broker.env.settings);
        TopicConfigView {
            name: config.name,
            value,
            is_override: source == Source::DynamicTopic,
            choices: match (&config.check, config.kind) {
                (Check::OneOf(choices), _) => choices,
                (_, Kind::Boolean) => &["true", "false"],
                _ => &[],
            },
            documentation: config.documentation,
        }
    };
    TOPIC_CONFIGS.iter().map(view).collect()
}

fn followers(broker: &Broker, partition: &Partition) -> Vec<FollowerView> {
    let with_idle_fetch = |FollowerView { id, caught_up_at }| FollowerView {
        id,
        caught_up_at: caught_up_at.max(broker.manager.sessions.idle_fetch(partition.id, id)),
    };
    partition.leadership().iter().flat_map(|leadership| leadership.followers()).map(with_idle_fetch).collect()
}

fn log(broker: &Broker, partition: &Partition) -> LogView {
    let log = &partition.log;
    let batches = partition.newest_batches(MAX_BATCHES);
    let aborted = match batches.first() {
        Some(first) if batches.iter().any(BatchHeader::is_transactional) => {
            log.aborted_transactions(first.base_offset, log.end_offset())
        }
        _ => Vec::new(),
    };
    LogView {
        start_offset: log.start_offset(),
        high_watermark: log.high_watermark(),
        last_stable_offset: log.last_stable_offset(),
        durable_end: log.durable_end(),
        end_offset: log.end_offset(),
        is_damaged: log.damaged_from().is_some(),
        epochs: log.epochs().to_vec(),
        size_bytes: log.size_bytes(),
        cached_bytes: log.cached_bytes(),
        segments: log.segments().collect(),
        snapshots: log.snapshot_offsets().collect(),
        batches,
        aborted,
        cleaning: broker.manager.cleaner.view(&broker.env, partition),
        producers: log
            .producers()
            .iter()
            .map(|(producer_id, producer)| ProducerView {
                producer_id,
                epoch: producer.epoch,
                last_sequence: producer.last_batch().map_or(-1, |batch| batch.last_sequence),
                last_offset: producer.last_batch().map_or(-1, |batch| batch.last_offset),
                last_timestamp: producer.last_timestamp,
                transaction_start: producer.transaction_start,
            })
            .collect(),
        waiting_fetches: partition.fetches.len(),
    }
}

pub(super) fn users(image: &MetadataImage) -> Vec<UserView> {
    let mut users: Vec<UserView> = Vec::new();
    for (name, mechanism) in image.scram_credentials.keys() {
        match users.last_mut().filter(|user| user.name == *name) {
            Some(user) => user.mechanisms.push(*mechanism),
            None => users.push(UserView { name: name.clone(), mechanisms: vec![*mechanism] }),
        }
    }
    users
}
