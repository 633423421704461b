//! Every config of groups and of client metrics subscriptions, as Apache Kafka 4.3.1 has it.

use super::Effect::{Ignored, Used};
use super::{GroupConfig, Kind, Kind::*};

const fn group(
    name: &'static str,
    kind: Kind,
    default: &'static str,
    synonym: Option<&'static str>,
    documentation: &'static str,
) -> GroupConfig {
    GroupConfig { name, kind, default, synonym, effect: Used, documentation }
}

const fn ignored(
    name: &'static str,
    kind: Kind,
    default: &'static str,
    synonym: Option<&'static str>,
    documentation: &'static str,
) -> GroupConfig {
    GroupConfig { name, kind, default, synonym, effect: Ignored, documentation }
}

/// Sorted by name.
#[rustfmt::skip]
pub(crate) const GROUP_CONFIGS: &[GroupConfig] = &[
    group("consumer.assignment.interval.ms", Int, "1000", Some("group.consumer.assignment.interval.ms"),
        "The minimum interval between assignments of the consumer group."),
    group("consumer.heartbeat.interval.ms", Int, "5000", Some("group.consumer.heartbeat.interval.ms"),
        "How often the members of the consumer group send heartbeats."),
    group("consumer.session.timeout.ms", Int, "45000", Some("group.consumer.session.timeout.ms"),
        "How long the coordinator waits for a heartbeat before it removes a member of the consumer group."),
    group("share.assignment.interval.ms", Int, "1000", Some("group.share.assignment.interval.ms"),
        "The minimum interval between assignments of the share group."),
    group("share.auto.offset.reset", Text, "latest", None,
        "Where a new share group starts to read: earliest, latest, or by_duration: and an ISO 8601 duration."),
    group("share.delivery.count.limit", Int, "5", Some("group.share.delivery.count.limit"),
        "How many times a record is delivered to the share group at most."),
    group("share.heartbeat.interval.ms", Int, "5000", Some("group.share.heartbeat.interval.ms"),
        "How often the members of the share group send heartbeats."),
    group("share.isolation.level", Text, "read_uncommitted", None,
        "Whether the share group also reads records of open and aborted transactions."),
    group("share.partition.max.record.locks", Int, "2000", Some("group.share.partition.max.record.locks"),
        "The maximum number of records that the share group locks in a partition."),
    group("share.record.lock.duration.ms", Int, "30000", Some("group.share.record.lock.duration.ms"),
        "How long a record stays locked for the member of the share group that received it."),
    group("share.renew.acknowledge.enable", Boolean, "true", None,
        "Whether the members of the share group can renew the lock of a record."),
    group("share.session.timeout.ms", Int, "45000", Some("group.share.session.timeout.ms"),
        "How long the coordinator waits for a heartbeat before it removes a member of the share group."),
    ignored("streams.assignment.interval.ms", Int, "1000", Some("group.streams.assignment.interval.ms"),
        "The minimum interval between assignments of the streams group."),
    ignored("streams.heartbeat.interval.ms", Int, "5000", Some("group.streams.heartbeat.interval.ms"),
        "How often the members of the streams group send heartbeats."),
    ignored("streams.initial.rebalance.delay.ms", Int, "3000", Some("group.streams.initial.rebalance.delay.ms"),
        "How long the coordinator waits for more members before the first rebalance of the streams group."),
    ignored("streams.num.standby.replicas", Int, "0", Some("group.streams.num.standby.replicas"),
        "The number of standby replicas of each task in the streams group."),
    ignored("streams.session.timeout.ms", Int, "45000", Some("group.streams.session.timeout.ms"),
        "How long the coordinator waits for a heartbeat before it removes a member of the streams group."),
];

/// Sorted by name.
#[rustfmt::skip]
pub(crate) const CLIENT_METRICS_CONFIGS: &[GroupConfig] = &[
    ignored("interval.ms", Int, "300000", None, "How often clients send the metrics of the subscription."),
    ignored("match", List, "", None, "The clients that the subscription applies to, as a list of name=pattern; empty means all."),
    ignored("metrics", List, "", None, "The prefixes of the metrics that clients send; * means all metrics."),
];

/// The properties of a client that the config `match` of a client metrics subscription can select by.
pub(crate) const CLIENT_METRICS_MATCHES: [&str; 6] = [
    "client_instance_id",
    "client_id",
    "client_software_name",
    "client_software_version",
    "client_source_address",
    "client_source_port",
];
