//! Topics that are deleted and created again while a broker is down.

use shore_base::NodeId;
use shore_log::storage::{FileName, ReadRange, StoreOp};

use crate::damage::flip_bit_of_batch;
use crate::replication::Cluster;

/// The metadata log is trimmed at once, so a broker that was down gets a snapshot and never sees the deletion.
const TINY_METADATA_LOG: [(&str, &str); 2] =
    [("metadata.log.max.record.bytes.between.snapshots", "1"), ("metadata.max.retention.bytes", "0")];

#[test]
fn a_recreated_topic_inherits_no_offsets_of_the_deleted_log() {
    for (end, configs) in [("stop", &TINY_METADATA_LOG[..]), ("kill", &TINY_METADATA_LOG), ("stop", &[])] {
        let mut cluster = Cluster::with_configs(1, configs);
        create_with_records(&mut cluster, "old", 100);
        cluster.act("delete-records topic=t partition=0 offset=50");
        cluster.advance(6);
        cluster.act(&format!("{end}-node node=3"));
        cluster.advance(12);
        cluster.act("delete-topic name=t");
        cluster.advance(3);
        create_with_records(&mut cluster, "new", 30);
        cluster.act("start-node node=3");
        cluster.advance(10);
        cluster.act("elect-leader topic=t partition=0");
        cluster.act("add-consumer name=books group=readers topics=t");
        cluster.advance(15);
        let log = cluster.log.join("\n");
        assert_eq!((cluster.state(1, "t"), cluster.consumed().len()), ("3:1,2,3".to_owned(), 30), "{end}: {log}");
        assert!(!log.contains("is damaged: the offsets"), "{end}: {log}");
    }
}

/// The new directory has no topic id yet, which must not make it count as one of the deleted topic, again and again.
#[test]
fn a_broker_whose_metadata_has_the_deleted_topic_replaces_a_lost_directory() {
    let mut cluster = Cluster::with_configs(1, &[("auto.create.topics.enable", "false")]);
    create_with_records(&mut cluster, "old", 20);
    let metadata = FileName::new("n3/d0/__cluster_metadata-0");
    let range = ReadRange { file: metadata.join(&format!("{:020}.log", 0)), position: 0, len: u64::MAX };
    let backup = cluster.world.files_of(NodeId(3)).unwrap().read(&range).unwrap();
    cluster.act("delete-topic name=t");
    cluster.advance(3);
    create_with_records(&mut cluster, "new", 30);
    for node in 1..=3 {
        cluster.act(&format!("stop-node node={node}"));
        cluster.advance(3);
    }
    for op in [
        StoreOp::DeleteDirectory { directory: "n3/d0/t-0".into() },
        StoreOp::DeleteDirectory { directory: metadata },
        StoreOp::Replace { file: range.file, bytes: backup },
    ] {
        cluster.world.change_files(NodeId(3), op).unwrap();
    }
    for node in [3, 2, 1] {
        cluster.act(&format!("start-node node={node}"));
        cluster.advance(10);
    }
    assert_eq!(values_read_from_broker_1(&mut cluster), (30, 0));
}

#[test]
fn a_log_without_a_topic_id_does_not_become_a_part_of_a_recreated_topic() {
    let mut cluster = Cluster::with_configs(1, &[]);
    create_with_records(&mut cluster, "old", 20);
    cluster.act("stop-node node=1");
    cluster.advance(3);
    let file = "n1/d0/t-0/partition.metadata".into();
    cluster.world.change_files(NodeId(1), StoreOp::Delete { file }).unwrap();
    cluster.act("delete-topic name=t");
    cluster.advance(3);
    create_with_records(&mut cluster, "new", 30);
    cluster.act("start-node node=1");
    cluster.advance(10);
    assert_eq!(values_read_from_broker_1(&mut cluster), (30, 0));
}

#[test]
fn the_only_replica_of_a_new_topic_does_not_adopt_an_older_log_without_a_topic_id() {
    let mut cluster = Cluster::with_configs(1, &[("auto.create.topics.enable", "false")]);
    create_with_records(&mut cluster, "old", 50);
    for node in [1, 2, 3] {
        cluster.act(&format!("stop-node node={node}"));
        cluster.advance(3);
        let file = format!("n{node}/d0/t-0/partition.metadata").as_str().into();
        cluster.world.change_files(NodeId(node), StoreOp::Delete { file }).unwrap();
    }
    cluster.act("start-node node=3");
    cluster.advance(5);
    cluster.act("delete-topic name=t");
    cluster.advance(3);
    cluster.act("stop-node node=3");
    cluster.advance(3);
    cluster.act("start-node node=1");
    cluster.advance(5);
    cluster.act("create-topic name=t partitions=1 replication=1");
    cluster.advance(3);
    cluster.act("send topic=t value=new");
    cluster.advance(3);
    let leader = cluster.world.node(NodeId(1)).unwrap();
    let log = leader.log(leader.partition("t", 0).unwrap().topic_id, 0).unwrap();
    assert_eq!(log.end_offset(), 1, "{:#?}", cluster.log);
}

#[test]
fn a_repair_takes_no_batch_from_a_log_without_a_topic_id() {
    let mut cluster = Cluster::with_configs(1, &[]);
    create_with_records(&mut cluster, "old", 30);
    cluster.act("stop-node node=1");
    cluster.advance(3);
    cluster.world.change_files(NodeId(1), StoreOp::Delete { file: "n1/d0/t-0/partition.metadata".into() }).unwrap();
    cluster.act("delete-topic name=t");
    cluster.advance(3);
    create_with_records(&mut cluster, "new", 30);
    for node in [2, 3] {
        cluster.act(&format!("stop-node node={node}"));
        cluster.advance(3);
        flip_bit_of_batch(&mut cluster, node, 10, 65);
    }
    for node in [3, 2, 1] {
        cluster.act(&format!("start-node node={node}"));
    }
    cluster.advance(30);
    cluster.act("add-consumer name=books group=readers topics=t");
    cluster.advance(30);
    let count = |prefix: &str| cluster.consumed().keys().filter(|value| value.starts_with(prefix)).count();
    assert_eq!((count("new"), count("old")), (29, 0), "{:#?}", cluster.log);
}

#[test]
fn a_longer_log_without_a_topic_id_wins_no_election_and_does_not_join_the_isr() {
    for killed in [&[][..], &[101, 2, 3]] {
        let mut cluster = Cluster::with_configs(1, &[]);
        create_with_records(&mut cluster, "old", 50);
        cluster.act("stop-node node=1");
        cluster.advance(3);
        cluster.world.change_files(NodeId(1), StoreOp::Delete { file: "n1/d0/t-0/partition.metadata".into() }).unwrap();
        cluster.act("delete-topic name=t");
        cluster.advance(3);
        create_with_records(&mut cluster, "new", 20);
        for node in killed {
            cluster.act(&format!("kill-node node={node}"));
        }
        for node in [1].iter().chain(killed) {
            cluster.act(&format!("start-node node={node}"));
        }
        cluster.advance(30);
        assert_eq!(values_read_from_broker_1(&mut cluster), (20, 0), "{killed:?}: {:#?}", cluster.log);
    }
}

#[test]
fn directories_of_a_topic_that_the_metadata_log_has_lost_survive_a_new_topic_with_its_name() {
    let mut cluster = Cluster::with_configs(1, &[("auto.create.topics.enable", "false")]);
    cluster.act("create-topic name=t partitions=3 replication=3");
    cluster.advance(1);
    cluster.act("send topic=t partition=2 value=old");
    cluster.advance(2);
    let restart = |cluster: &mut Cluster, loses_metadata: bool| {
        for node in [1, 2, 3, 101] {
            cluster.act(&format!("stop-node node={node}"));
            cluster.advance(2);
            let directory = format!("n{node}/d0/__cluster_metadata-0").as_str().into();
            if loses_metadata {
                cluster.world.change_files(NodeId(node), StoreOp::DeleteDirectory { directory }).unwrap();
            }
        }
        for node in [101, 1, 2, 3] {
            cluster.act(&format!("start-node node={node}"));
        }
        cluster.advance(10);
    };
    restart(&mut cluster, true);
    cluster.act("create-topic name=t partitions=1 replication=3");
    cluster.advance(5);
    restart(&mut cluster, false);
    let files = cluster.world.files_of(NodeId(1)).unwrap();
    assert!(files.len_of(&format!("n1/d0/t-2/{:020}.log", 0).as_str().into()) > 0, "{:#?}", cluster.log);
    assert!(cluster.log.iter().any(|line| line.contains("t-2: it does not have the id of the topic t")));
}

#[test]
fn committed_offsets_do_not_outlive_a_topic_that_is_deleted_while_their_coordinator_is_down() {
    // The processor commits its offsets in transactions.
    let readers = ["add-consumer name=a group=g topics=t", "add-processor name=a group=g from=t to=copy"];
    for reader in readers {
        let mut cluster = Cluster::with_configs(
            1,
            &[("offsets.topic.num.partitions", "1"), ("offsets.topic.replication.factor", "1")],
        );
        cluster.act("create-topic name=copy");
        create_with_records(&mut cluster, "old", 20);
        cluster.act(reader);
        cluster.advance(20);
        cluster.act("stop actor=a");
        cluster.advance(3);
        let coordinator = cluster.world.leaders("__consumer_offsets")[0];
        cluster.act(&format!("stop-node node={coordinator}"));
        cluster.advance(3);
        cluster.act("delete-topic name=t");
        cluster.advance(3);
        create_with_records(&mut cluster, "new", 30);
        cluster.act(&format!("start-node node={coordinator}"));
        cluster.advance(5);
        let groups = cluster.world.node(NodeId(coordinator)).unwrap().groups();
        assert!(groups.iter().all(|group| group.offsets.is_empty()), "{reader}: {groups:?}");
        cluster.act("add-consumer name=b group=g topics=t");
        cluster.advance(15);
        assert_eq!(cluster.consumed().keys().filter(|value| value.starts_with("new")).count(), 30, "{reader}");
    }
}

/// Returns the number of records of the new topic and of the old one.
fn values_read_from_broker_1(cluster: &mut Cluster) -> (usize, usize) {
    cluster.act("reassign topic=t partition=0 replicas=1,2,3");
    cluster.advance(1);
    cluster.act("elect-leader topic=t partition=0");
    cluster.advance(1);
    cluster.act("add-consumer name=books group=readers topics=t");
    cluster.advance(15);
    assert_eq!(cluster.state(1, "t"), "1:1,2,3");
    let count = |prefix: &str| cluster.consumed().keys().filter(|value| value.starts_with(prefix)).count();
    (count("new"), count("old"))
}

/// Creates the topic `t`, with broker 3 as its preferred leader.
fn create_with_records(cluster: &mut Cluster, producer: &str, count: usize) {
    cluster.act("create-topic name=t partitions=1 replication=3");
    cluster.advance(1);
    cluster.act("reassign topic=t partition=0 replicas=3,1,2");
    cluster.advance(1);
    cluster.act(&format!("add-producer name={producer} topic=t generator=numbered rate=100 limit={count}"));
    cluster.advance(4);
}
