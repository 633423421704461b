//! The smallest and largest values of topic configs cost no record.

use crate::replication::Cluster;

const CONFIGS: [&str; 14] = [
    "segment.bytes=2147483647",
    "segment.index.bytes=4",
    "segment.index.bytes=2147483647",
    "segment.ms=1",
    "segment.ms=9223372036854775807",
    "segment.jitter.ms=9223372036854775807",
    "index.interval.bytes=0",
    "index.interval.bytes=2147483647",
    "file.delete.delay.ms=0",
    "file.delete.delay.ms=9223372036854775807",
    "delete.retention.ms=9223372036854775807",
    "max.compaction.lag.ms=1",
    "retention.ms=9223372036854775807",
    "retention.bytes=9223372036854775807",
];

#[test]
fn records_survive_a_reassignment_maintenance_and_a_restart() {
    for config in CONFIGS {
        for policy in ["delete", "compact"] {
            let mut cluster = Cluster::with_configs(1, &[("offsets.topic.num.partitions", "1")]);
            let configs = format!("config.min.insync.replicas=1 config.cleanup.policy={policy} config.{config}");
            cluster.act(&format!("create-topic name=t partitions=1 replication=1 {configs}"));
            // The seconds to wait, and the action after them.
            let steps = [
                (1, "reassign topic=t partition=0 replicas=1"),
                (1, "send topic=t key=a value=1"),
                (1, "send topic=t key=b value=2"),
                (1, "reassign topic=t partition=0 replicas=2"),
                (2, "send topic=t key=c value=3"),
                (40, "stop-node node=2"),
                (3, "start-node node=2"),
                (3, "add-consumer name=books group=readers topics=t"),
            ];
            for (pause, action) in steps {
                cluster.advance(pause);
                cluster.act(action);
            }
            cluster.advance(10);
            assert_eq!(cluster.consumed().len(), 3, "{configs}: {:#?}", cluster.log);
        }
    }
}
