//! `--actions`.

use crate::broker::{Broker, TempDir};

/// Each action depends on the complete effect of those before it.
#[test]
fn an_action_is_reported_when_it_is_done_with_its_real_result() {
    let directory = TempDir::new();
    let mut cluster = Broker::start(&["--brokers", "3", "--data", directory.as_str(), "--actions", "-"]);
    assert_eq!(cluster.act(b"\xff\xfe"), "error: the line is not valid UTF-8");
    for (action, expected) in [
        ("create-topic name=big partitions=100000", "error: POLICY_VIOLATION"),
        ("create-topic name=t partitions=1 replication=1", "ok"),
        ("create-topic name=t", "error: TOPIC_ALREADY_EXISTS"),
        ("create-partitions topic=t total=1", "error: INVALID_PARTITIONS"),
        ("alter-configs topic=t config.retention.ms=soon", "error: INVALID_CONFIG"),
        ("delete-topic name=none", "error: UNKNOWN_TOPIC_OR_PARTITION"),
        ("send topic=t value=a", "ok"),
        ("send topic=t partition=1 value=a", "error: no running broker knows t-1"),
        ("delete-records topic=t partition=1", "error: no running broker knows t-1"),
        ("delete-records topic=t partition=0 offset=2", "error: OFFSET_OUT_OF_RANGE"),
        ("reassign topic=t partition=0 replicas=9", "error: INVALID_REPLICA_ASSIGNMENT"),
        ("reassign topic=t partition=0 replicas=1", "ok"),
        ("reassign topic=t partition=0 replicas=2", "ok"),
        ("stop-node node=1", "ok"),
        ("stop-node node=1", "error: node 1 is down"),
        ("send topic=t value=b", "ok"),
        ("start-node node=1", "ok"),
        ("create-topic name=u partitions=1 replication=3", "ok"),
        ("spread-partitions", "ok"),
        ("reset-offsets group=g topic=none offset=0", "error: the topic has no partition with a leader"),
        ("add-consumer name=c group=g topics=t", "ok"),
        ("commit actor=c", "ok"),
        ("stop actor=c", "ok"),
        ("stop actor=c", "error: there is no client called c"),
        ("stop actor=admin", "error: admin sends the requests of actions"),
        ("add-processor name=p group=h from=t to=u", "ok"),
        ("restart-processor name=p group=h from=t to=t", "error: a processor cannot write to t"),
        ("vanish actor=p", "ok"),
        ("stop-node node=3", "ok"),
    ] {
        let result = cluster.act(action);
        assert!(result.starts_with(expected), "{action}: {result}");
    }
    // A node that cannot start is the action's error, and does not end the process.
    let properties = directory.path().join("n3/d0/meta.properties");
    std::fs::write(&properties, std::fs::read_to_string(&properties).unwrap().replace("node.id=3", "node.id=7"))
        .unwrap();
    let result = cluster.act("start-node node=3");
    assert!(result.starts_with("error: node 3 cannot start: "), "{result}");
    assert_eq!(cluster.stop().0, Some(0));
}
