//! Files that are damaged or removed while their broker is down.

use shore_base::{Duration, NodeId};
use shore_log::memory::MemoryStore;
use shore_log::storage::{FileEntry, FileName, ReadRange, StoreOp};
use shore_wire::batch::{BatchView, batches};

use crate::replication::Cluster;

/// Changes the files of a broker. Gets the segments of the partition, oldest first.
type Damage = fn(&MemoryStore, &[FileName]) -> StoreOp;

/// What happens to the files, and a part of the line that the broker logs about it.
const CASES: [(&str, Damage, &str); 13] = [
    ("no first segment", |_, segments| delete(&segments[0]), "the offsets 0 to"),
    ("no second segment", |_, segments| delete(&segments[1]), "are missing"),
    ("no last segment", |_, segments| delete(&segments[2]), "to 299 are missing"),
    ("a short segment", |_, segments| StoreOp::Truncate { file: segments[1].clone(), len: 5_000 }, "is incomplete"),
    ("a changed record", |files, segments| flip(files, &segments[1], |_| 5_500), "has a wrong checksum"),
    ("a changed header", |files, segments| flip(files, &segments[0], |_| 16), "has a wrong checksum or header"),
    ("a changed offset", |files, segments| flip(files, &segments[0], |_| 2), "has a wrong checksum or header"),
    ("another topic id", |_, segments| replace_topic_id(&segments[0]), ""),
    (
        "a changed last record",
        |files, segments| flip(files, &segments[2], |bytes| bytes.len() - 9),
        "to 299 are missing",
    ),
    ("a changed length", |files, segments| flip(files, &segments[2], |_| 8), "has a wrong checksum or header"),
    ("a wrong start offset", |_, _| replace_start_offset(100), ""),
    ("no partition", |_, segments| delete_ancestor(&segments[0], 3), "the offsets 0 to 299 are missing"),
    ("a new disk", |_, segments| delete_ancestor(&segments[0], 1), ""),
];

#[test]
fn a_damaged_replica_is_fetched_again() {
    // With `min.insync.replicas=1`, only the broker that stops last can be elected first after the restart.
    for stopped in [&[1][..], &[1, 2, 3], &[3, 2, 1]] {
        for (name, damage, logged) in CASES {
            let mut cluster = cluster_with_records(&[1, 2, 3]);
            let complete = records(&cluster, 1);
            restart_with_damage(&mut cluster, stopped, damage);
            // After this time, broker 1 leads again unless it knows of the damage.
            cluster.advance(15);
            cluster.act("add-consumer name=books group=readers topics=t");
            cluster.advance(15);
            let context = format!("{name}, stopped {stopped:?}: {}", cluster.log.join("\n"));
            assert_eq!(cluster.consumed().len(), 300, "{context}");
            assert!((1..=3).all(|node| records(&cluster, node) == complete), "{context}");
            assert_eq!(cluster.state(2, "t"), "1:1,2,3", "{context}");
            let mut reports = cluster.log.iter().filter(|line| line.contains("1: n1/d0/t-0 is damaged"));
            assert!(logged.is_empty() || reports.any(|line| line.contains(logged)), "{context}");
        }
    }
}

#[test]
fn a_partition_heals_if_each_replica_is_damaged_at_another_offset() {
    // The position of the flipped bit in its batch: in a record, and in the length.
    for (end, byte) in [("stop", 70), ("kill", 70), ("stop", 10)] {
        for offsets in [[20, 40, 60], [60, 40, 20], [40, 160, 280], [20, 20, 60], [20, 40, 299], [299, 20, 299]] {
            let mut cluster = cluster_with_records(&[1, 2, 3]);
            let complete = records(&cluster, 1);
            restart_with_flipped_bits(&mut cluster, end, offsets.map(|offset| (offset, byte)));
            let context = format!("{end}, byte {byte} of {offsets:?}: {}", cluster.log.join("\n"));
            assert_eq!(cluster.consumed().len(), 300, "{context}");
            assert!(cluster.state(2, "t").ends_with(":1,2,3"), "{context}");
            // Damage is only noticed when it is read, so each broker leads once.
            for leader in ["2,3,1", "3,1,2"] {
                cluster.act(&format!("reassign topic=t partition=0 replicas={leader}"));
                cluster.advance(10);
                cluster.act(&format!("add-consumer name=from-{} group=from-{leader} topics=t", &leader[..1]));
                cluster.advance(20);
            }
            assert!((1..=3).all(|node| records(&cluster, node) == complete), "{context}");
            assert!((1..=3).all(|node| kept_files(&cluster, node).is_empty()), "{context}");
        }
    }
}

/// Each follower waits for a batch that only the other one has.
#[test]
fn followers_exchange_the_batches_that_the_leader_cannot_read() {
    for leader in 1..=3 {
        let mut cluster = cluster_with_records(&[1, 2, 3]);
        let complete = records(&cluster, 1);
        let followers: Vec<i32> = (1..=3).filter(|node| *node != leader).collect();
        stop_in_turn(&mut cluster, &[followers[0], followers[1], leader]);
        for (node, offset) in [(leader, 20), (leader, 40), (followers[0], 20), (followers[1], 40)] {
            flip_bit_of_batch(&mut cluster, node, offset, 70);
        }
        act_on_all(&mut cluster, "start");
        // Damage is only noticed when it is read, so each broker leads once.
        for (group, replicas) in ["1,2,3", "2,3,1", "3,1,2"].into_iter().enumerate() {
            cluster.advance(10);
            cluster.act(&format!("reassign topic=t partition=0 replicas={replicas}"));
            cluster.advance(10);
            cluster.act(&format!("add-consumer name=c{group} group=g{group} topics=t"));
            cluster.advance(20);
        }
        assert!((1..=3).all(|node| records(&cluster, node) == complete), "{leader}: {:#?}", cluster.log);
    }
}

#[test]
fn damaged_followers_keep_their_records_for_the_election_while_their_leader_is_dead() {
    let mut cluster = cluster_with_records(&[1, 2, 3]);
    cluster.act("add-producer name=late topic=t rate=100 limit=5");
    cluster.world.advance(cluster.world.now() + Duration::from_millis(500));
    let complete = records(&cluster, 1);
    for action in ["stop-node node=2", "stop-node node=3", "kill-node node=1"] {
        cluster.act(action);
        cluster.world.advance(cluster.world.now() + Duration::from_millis(100));
    }
    for (node, offset) in [(1, 304), (2, 302), (3, 302)] {
        flip_bit_of_batch(&mut cluster, node, offset, 65);
    }
    for node in [2, 3, 1] {
        cluster.act(&format!("start-node node={node}"));
        cluster.advance(1);
    }
    cluster.advance(40);
    assert!((1..=3).all(|node| records(&cluster, node) == complete), "{:#?}", cluster.log);
}

#[test]
fn a_batch_that_is_damaged_in_all_replicas_stays_in_their_files() {
    let mut cluster = cluster_with_records(&[1, 2, 3]);
    restart_with_flipped_bits(&mut cluster, "stop", [(20, 70), (20, 80), (20, 90)]);
    let log = cluster.log.join("\n");
    assert_eq!((cluster.consumed().len(), cluster.state(2, "t").ends_with(":1,2,3")), (299, true), "{log}");
    for node in 1..=3 {
        assert!(kept_files(&cluster, node).contains(&format!("{:020}.damaged", 0)), "{log}");
        let report = format!("n{node}/d0/t-0: no replica has supplied intact records at offsets 20 to 20");
        assert!(log.contains(&report), "{log}");
    }
    // The next recovery does not take the gap for new damage.
    cluster.log.clear();
    for verb in ["kill", "start"] {
        act_on_all(&mut cluster, verb);
    }
    cluster.advance(30);
    assert!(!cluster.log.iter().any(|line| line.contains("is damaged")), "{:#?}", cluster.log);
}

/// In `shore serve`, messages between nodes take no time. Fetches that complete at once would then stop the clock.
#[test]
fn followers_do_not_spin_on_a_gap_at_the_end_of_the_log() {
    let mut cluster = cluster_with_records(&[1, 2, 3]);
    restart_with_flipped_bits(&mut cluster, "stop", [(299, 70), (299, 80), (299, 90)]);
    assert!(cluster.requests() < 5_000, "{} requests", cluster.requests());
    assert_eq!((cluster.consumed().len(), cluster.state(2, "t").ends_with(":1,2,3")), (299, true));
}

#[test]
fn the_offsets_of_lost_last_batches_are_not_used_again() {
    let mut replicated = cluster_with_records(&[1, 2, 3]);
    restart_with_flipped_bits(&mut replicated, "stop", [(299, 70), (299, 80), (299, 90)]);
    let mut moved = cluster_with_records(&[1]);
    moved.act("stop-node node=1");
    moved.advance(3);
    change_files(&mut moved, |files, segments| flip(files, &segments[2], |bytes| bytes.len() - 9));
    start_and_consume_from_broker_2(&mut moved);
    for mut cluster in [replicated, moved] {
        cluster.act("kill-node node=2");
        cluster.act("start-node node=2");
        cluster.advance(20);
        cluster.act("add-producer name=late topic=t limit=1");
        cluster.advance(10);
        let bytes = records(&cluster, 2);
        let offsets: Vec<_> = batches(&bytes).flatten().map(|batch| (batch.base_offset(), batch.count())).collect();
        assert_eq!(offsets[offsets.len() - 3..], [(298, 1), (299, 0), (300, 1)], "{:#?}", cluster.log);
        assert_eq!(cluster.consumed().len(), 300, "{:#?}", cluster.log);
    }
}

/// The empty batch that the leader sends for its lost end must not replace these records.
#[test]
fn a_follower_salvages_the_batches_that_follow_the_lost_start_of_the_leaders_gap() {
    let mut cluster = cluster_with_records(&[1, 2]);
    stop_in_turn(&mut cluster, &[2, 1]);
    let files = cluster.world.files_of(NodeId(2)).unwrap();
    let last_segment = read(files, &segments(files, 2)[2]);
    let position: usize =
        batches(&last_segment).flatten().filter(|it| it.base_offset() < 298).map(|it| it.size()).sum();
    let op = flip(files, &segments(files, 2)[2], |_| position + 70);
    cluster.world.change_files(NodeId(2), op).unwrap();
    // Only this makes the follower notice damage, and set its segments aside.
    let first_segment = segments(cluster.world.files_of(NodeId(2)).unwrap(), 2).remove(0);
    cluster.world.change_files(NodeId(2), delete(&first_segment)).unwrap();
    let file = segments(cluster.world.files_of(NodeId(1)).unwrap(), 1).remove(2);
    cluster.world.change_files(NodeId(1), StoreOp::Truncate { file, len: position as u64 }).unwrap();
    for node in [1, 2] {
        cluster.act(&format!("start-node node={node}"));
    }
    cluster.advance(30);
    cluster.act("add-consumer name=books group=readers topics=t");
    cluster.advance(45);
    assert_eq!(cluster.consumed().len(), 299, "{:#?}", cluster.log);
}

/// Broker 3 has only the first segment, and broker 1 loses the second. Broker 2 has all of that but its first batch.
#[test]
fn followers_agree_on_a_skipped_gap_although_one_has_a_part_of_it() {
    let mut cluster = cluster_with_records(&[1, 2, 3]);
    stop_in_turn(&mut cluster, &[3, 2, 1]);
    let files = cluster.world.files_of(NodeId(2)).unwrap();
    let op = flip(files, &segments(files, 2)[1], |_| 16);
    cluster.world.change_files(NodeId(2), op).unwrap();
    for (node, segment) in [(1, 1), (2, 0), (3, 2), (3, 1)] {
        let file = segments(cluster.world.files_of(NodeId(node)).unwrap(), node).remove(segment);
        cluster.world.change_files(NodeId(node), delete(&file)).unwrap();
    }
    act_on_all(&mut cluster, "start");
    cluster.advance(60);
    let log = cluster.log.join("\n");
    assert!(cluster.state(2, "t").ends_with(":1,2,3"), "{log}");
    assert!((2..=3).all(|node| records(&cluster, node) == records(&cluster, 1)), "{log}");
    let count: i32 = batches(&records(&cluster, 1)).map(|batch| batch.unwrap().count()).sum();
    assert_eq!(count, 299, "{log}");
}

#[test]
fn a_follower_keeps_the_committed_records_that_it_truncates() {
    let mut cluster = cluster_with_records(&[1, 2]);
    cluster.act("stop-node node=2");
    cluster.advance(3);
    cluster.act("add-producer name=late topic=t generator=noise:8000 rate=100 limit=200");
    cluster.advance(5);
    let complete = records(&cluster, 1);
    for action in
        ["stop-node node=1", "start-node node=2", "alter-configs topic=t config.unclean.leader.election.enable=true"]
    {
        cluster.act(action);
        cluster.advance(5);
    }
    cluster.advance(300);
    cluster.act("start-node node=1");
    cluster.advance(10);
    let files = cluster.world.files_of(NodeId(1)).unwrap();
    let read_kept = |name: &String| read(files, &FileName::new(format!("n1/d0/t-0/{name}")));
    let kept: Vec<Vec<u8>> = kept_files(&cluster, 1).iter().map(read_kept).collect();
    assert_eq!(kept.len(), 2, "{:#?}", cluster.log);
    assert!([records(&cluster, 1), kept.concat()].concat() == complete);
    assert!(records(&cluster, 1) == records(&cluster, 2));

    // Offset 300 belongs to another record now, so a repair must not bring the old one back.
    for action in ["add-producer name=new topic=t rate=10 limit=5", "stop-node node=1", "stop-node node=2"] {
        cluster.act(action);
        cluster.advance(5);
    }
    for node in [2, 1] {
        flip_bit_of_batch(&mut cluster, node, 300, 65);
        let epochs = FileName::new(format!("n{node}/d0/t-0/leader-epoch-checkpoint"));
        cluster.world.change_files(NodeId(node), delete(&epochs)).unwrap();
        cluster.act(&format!("start-node node={node}"));
    }
    cluster.advance(60);
    let is_salvaged = |line: &String| line.contains("are taken from") && line.ends_with(".truncated");
    assert!(!cluster.log.iter().any(is_salvaged), "{:#?}", cluster.log);
    assert!(records(&cluster, 1) == records(&cluster, 2));
}

/// The leader loses its second segment, and the damaged last batch of the first one hides that from recovery.
#[test]
fn followers_do_not_skip_a_gap_behind_a_damaged_batch() {
    let mut cluster = cluster_with_records(&[1, 2, 3]);
    let complete = records(&cluster, 1);
    stop_in_turn(&mut cluster, &[3, 2, 1]);
    change_files(&mut cluster, |files, segments| flip(files, &segments[0], |bytes| last_epoch(bytes) + 4));
    change_files(&mut cluster, |_, segments| delete(&segments[1]));
    // Without its indexes, recovery scans the segment.
    change_files(&mut cluster, |_, _| delete(&FileName::new(format!("n1/d0/t-0/{:020}.index", 0))));
    for node in [2, 3] {
        let file = segments(cluster.world.files_of(NodeId(node)).unwrap(), node).remove(0);
        let op = flip(cluster.world.files_of(NodeId(node)).unwrap(), &file, |_| 16);
        cluster.world.change_files(NodeId(node), op).unwrap();
        let index = FileName::new(format!("n{node}/d0/t-0/{:020}.index", 0));
        cluster.world.change_files(NodeId(node), delete(&index)).unwrap();
    }
    act_on_all(&mut cluster, "start");
    cluster.advance(60);
    assert!((1..=3).all(|node| records(&cluster, node) == complete), "{:#?}", cluster.log);
}

#[test]
fn the_gaps_of_compaction_cost_no_intact_batch() {
    // The damaged offset on each broker, and how many records are intact nowhere.
    let cases = [([6, 9, 12], 0), ([12, 9, 6], 0), ([6, 6, 9], 0), ([9, 6, 6], 0), ([9, 9, 9], 1)];
    for policy in ["compact", "delete"] {
        for (offsets, lost) in cases {
            let mut cluster = cluster_with_compacted_records();
            let count = batches(&records(&cluster, 1)).count();
            cluster.act(&format!("alter-configs topic=t config.cleanup.policy={policy}"));
            cluster.advance(1);
            restart_with_flipped_bits(&mut cluster, "stop", offsets.map(|offset| (offset, 65)));
            assert_eq!(cluster.consumed().len(), count - lost, "{policy}, {offsets:?}: {:#?}", cluster.log);
        }
    }
}

#[test]
fn a_file_that_is_deleted_under_a_running_leader_does_not_block_its_consumers() {
    let cases: [Damage; 3] = [
        |_, segments| delete(&segments[1]),
        |_, segments| delete(&FileName::new(segments[1].as_str().replace(".log", ".index"))),
        |_, segments| StoreOp::Truncate { file: segments[1].clone(), len: 5_000 },
    ];
    for damage in cases {
        let mut cluster = cluster_with_records(&[1, 2, 3]);
        // After a restart, the broker has no records in memory.
        for action in ["stop-node node=1", "start-node node=1"] {
            cluster.act(action);
            cluster.advance(10);
        }
        change_files(&mut cluster, damage);
        cluster.act("add-consumer name=books group=readers topics=t");
        cluster.advance(20);
        assert_eq!(cluster.consumed().len(), 300, "{:#?}", cluster.log);
        assert!(records(&cluster, 1) == records(&cluster, 2));
    }
}

#[test]
fn the_cleaner_does_not_spin_on_a_segment_that_it_cannot_load() {
    for is_deleted in [true, false] {
        let mut cluster = cluster_with_records(&[1]);
        for action in ["stop-node node=1", "start-node node=1", "alter-configs topic=t config.cleanup.policy=compact"] {
            cluster.act(action);
            cluster.advance(3);
        }
        if is_deleted {
            change_files(&mut cluster, |_, segments| delete(&segments[0]));
        } else {
            cluster.act("fail-disk node=1");
        }
        cluster.advance(20);
        let attempts = cluster.log.iter().filter(|line| line.contains("t-0 cannot be cleaned")).count();
        assert!((1..=20).contains(&attempts), "{attempts} attempts");
        assert_eq!(cluster.log.iter().any(|line| line.contains("t-0 is damaged")), is_deleted);
    }
}

#[test]
fn neither_retention_nor_a_restart_hides_a_lost_end() {
    let cases: [Damage; 2] = [|_, segments| delete_ancestor(&segments[0], 3), |_, segments| delete(&segments[2])];
    let mut failures = Vec::new();
    for config in ["retention.bytes=-1", "retention.bytes=99999999", "cleanup.policy=compact"] {
        for (case, damage) in cases.into_iter().enumerate() {
            let mut cluster = cluster_with_records(&[1, 2, 3]);
            let complete = records(&cluster, 1);
            cluster.act(&format!("alter-configs topic=t config.min.compaction.lag.ms=9999999 config.{config}"));
            for node in 1..=3 {
                cluster.advance(3);
                cluster.act(&format!("stop-node node={node}"));
            }
            change_files(&mut cluster, damage);
            for (verb, node) in [("start", 1), ("stop", 1), ("start", 1), ("start", 2), ("start", 3), ("stop", 1)] {
                cluster.act(&format!("{verb}-node node={node}"));
                // The first retention check is 30 seconds after a start.
                cluster.advance(35);
            }
            let files = cluster.world.files_of(NodeId(1)).unwrap().list(&"n1/d0/t-0".into());
            let has_damage_file = files.iter().any(|entry| entry.file.as_str().ends_with(".needs-repair"));
            if has_damage_file || (1..=3).any(|node| records(&cluster, node) != complete) {
                failures.push((config, case));
            }
        }
    }
    assert_eq!(failures, []);
}

#[test]
fn a_change_to_compaction_does_not_hide_a_known_gap() {
    // Without a lag, the cleaner would merge the segments around the gap.
    for lag in [9_999_999, 0] {
        let mut cluster = cluster_with_unique_keys();
        stop_in_turn(&mut cluster, &[3, 2]);
        restart_with_damage(&mut cluster, &[1], |_, segments| delete(&segments[1]));
        cluster.act(&format!("alter-configs topic=t config.min.compaction.lag.ms={lag} config.cleanup.policy=compact"));
        cluster.advance(40);
        // Broker 2 has to fetch all records, and only broker 3 has those of the gap.
        let directory = delete_ancestor(&FileName::new("n2/d0/t-0"), 3);
        cluster.world.change_files(NodeId(2), directory).unwrap();
        for action in ["stop-node node=1", "start-node node=1", "start-node node=2", "start-node node=3"] {
            cluster.act(action);
            cluster.advance(20);
        }
        let counts = [1, 2, 3].map(|node| batches(&records(&cluster, node)).count());
        assert_eq!(counts, [8; 3], "{lag}: {:#?}", cluster.log);
    }
}

#[test]
fn a_repair_keeps_the_records_that_a_compacted_leader_has_lost_unnoticed() {
    let mut cluster = cluster_with_unique_keys();
    cluster.act("alter-configs topic=t config.min.compaction.lag.ms=9999999 config.cleanup.policy=compact");
    stop_in_turn(&mut cluster, &[3, 2]);
    restart_with_damage(&mut cluster, &[1], |_, segments| delete(&segments[2]));
    let first_segment = segments(cluster.world.files_of(NodeId(2)).unwrap(), 2).remove(0);
    cluster.world.change_files(NodeId(2), delete(&first_segment)).unwrap();
    cluster.act("start-node node=2");
    cluster.advance(20);
    assert!(kept_files(&cluster, 2).contains(&format!("{:020}.damaged", 4)), "{:#?}", cluster.log);
}

#[test]
fn a_wrong_offset_does_not_let_the_cleaner_remove_the_latest_record_of_a_key() {
    // The offset of a batch, and the one that its header gets.
    for (offset, wrong_offset) in [(0, 64), (0, 2), (1, 0)] {
        let mut cluster = Cluster::with_configs(1, &[]);
        cluster.act("create-topic name=t partitions=1 replication=3 config.segment.ms=5000");
        for (pause, record) in [(1, "a value=old"), (1, "a value=new"), (1, "b value=b"), (8, "c value=c")] {
            cluster.advance(pause);
            cluster.act(&format!("send topic=t key={record}"));
        }
        cluster.advance(1);
        cluster.act("alter-configs topic=t config.cleanup.policy=compact");
        stop_in_turn(&mut cluster, &[1]);
        change_batch(&mut cluster, 1, offset, |batch| batch[7] = wrong_offset);
        cluster.act("start-node node=1");
        cluster.advance(60);
        assert!(records(&cluster, 1) == records(&cluster, 2), "{offset} to {wrong_offset}: {:#?}", cluster.log);
    }
}

#[test]
fn a_repair_does_not_bring_back_a_deleted_key() {
    let mut cluster = cluster_with_unique_keys();
    // The tombstone is at offset 8.
    for (pause, record) in [(8, "key=0"), (1, "key=9 value=9"), (8, "key=10 value=10")] {
        cluster.advance(pause);
        cluster.act(&format!("send topic=t {record}"));
    }
    cluster.advance(1);
    stop_in_turn(&mut cluster, &[1]);
    flip_bit_of_batch(&mut cluster, 1, 9, 65);
    let configs = "config.delete.retention.ms=1 config.min.cleanable.dirty.ratio=0 config.cleanup.policy=compact";
    cluster.act(&format!("alter-configs topic=t {configs}"));
    for action in ["send topic=t key=11 value=11", "send topic=t key=12 value=12", "start-node node=1"] {
        cluster.act(action);
        cluster.advance(40);
    }
    let log = records(&cluster, 1);
    let offsets: Vec<i64> = batches(&log).map(|batch| batch.unwrap().base_offset()).collect();
    assert_eq!(offsets, [1, 2, 3, 4, 5, 6, 7, 9, 10, 11, 12], "{:#?}", cluster.log);
}

#[test]
fn a_repair_takes_nothing_from_the_files_of_an_earlier_repair() {
    let mut cluster = cluster_with_compacted_records();
    cluster.act("alter-configs topic=t config.cleanup.policy=delete");
    cluster.advance(1);
    let old_segment = records(&cluster, 1);
    for node in 1..=3 {
        let file = FileName::new(format!("n{node}/d0/t-0/{:020}.damaged", 0));
        cluster.world.change_files(NodeId(node), StoreOp::Replace { file, bytes: old_segment.clone().into() }).unwrap();
    }
    restart_with_flipped_bits(&mut cluster, "stop", [(9, 65); 3]);
    assert_eq!(cluster.consumed().len(), 7, "{:#?}", cluster.log);
}

#[test]
fn a_shortened_segment_before_committed_records_is_no_interrupted_write() {
    let mut cluster = cluster_with_unique_keys();
    let complete = records(&cluster, 1);
    cluster.advance(10);
    act_on_all(&mut cluster, "kill");
    for node in 1..=3 {
        let file = segments(cluster.world.files_of(NodeId(node)).unwrap(), node).remove(node as usize - 1);
        // Without its index, recovery scans the segment.
        let index = FileName::new(file.as_str().replace(".log", ".index"));
        for op in [delete(&index), StoreOp::Truncate { file, len: 100 }] {
            cluster.world.change_files(NodeId(node), op).unwrap();
        }
    }
    act_on_all(&mut cluster, "start");
    cluster.advance(40);
    assert!((1..=3).all(|node| records(&cluster, node) == complete), "{:#?}", cluster.log);
}

#[test]
fn retention_does_not_judge_the_age_of_a_damaged_segment() {
    let mut cluster = cluster_with_records(&[1]);
    cluster.advance(100);
    cluster.act("add-producer name=late topic=t generator=noise:8000 rate=100 limit=200");
    cluster.advance(5);
    // The third segment has old and new records. Damage the new ones, so that it looks expired.
    cluster.act("stop-node node=1");
    cluster.advance(3);
    let files = cluster.world.files_of(NodeId(1)).unwrap();
    let segment = segments(files, 1).remove(2);
    let end = batches(&read(files, &segment)).last().unwrap().unwrap().next_offset();
    for offset in 300..end {
        flip_bit_of_batch(&mut cluster, 1, offset, 70);
    }
    // It is not the first damaged segment.
    change_files(&mut cluster, |files, segments| StoreOp::Truncate {
        file: segments[0].clone(),
        len: read(files, &segments[0]).len() as u64 - 1,
    });
    let time_index = FileName::new(segment.as_str().replace(".log", ".timeindex"));
    cluster.world.change_files(NodeId(1), delete(&time_index)).unwrap();
    cluster.act("alter-configs topic=t config.retention.ms=100000");
    cluster.act("start-node node=1");
    cluster.advance(35);
    assert_eq!(segments(cluster.world.files_of(NodeId(1)).unwrap(), 1)[0], segment);
}

#[test]
fn a_coordinator_backs_off_while_its_disk_fails() {
    let mut cluster = cluster_with_coordinator("3");
    cluster.act("add-consumer name=books group=readers topics=t");
    cluster.advance(10);
    cluster.act("stop actor=books");
    let leader = cluster.world.leaders("__consumer_offsets")[0];
    // After a restart, the followers have no records in memory.
    for verb in ["stop-node", "start-node", "fail-disk"] {
        for node in (1..=3).filter(|node| *node != leader) {
            cluster.act(&format!("{verb} node={node}"));
        }
        cluster.advance(3);
    }
    cluster.act(&format!("stop-node node={leader}"));
    cluster.advance(5);
    let retries = cluster.log.iter().filter(|line| line.contains("cannot load __consumer_offsets-0")).count();
    assert!((1..10).contains(&retries), "{retries} retries");
}

#[test]
fn a_damaged_replica_that_loses_the_election_keeps_the_records_that_the_winner_lacks() {
    let mut cluster = cluster_with_records(&[1, 2]);
    cluster.act("stop-node node=2");
    cluster.act("add-producer name=late topic=t rate=100 limit=50");
    cluster.advance(5);
    let size = records(&cluster, 1).len() as u64;
    cluster.act("kill-node node=1");
    // Two headers in a row outweigh the checkpoint, and the later ones contradict them.
    for offset in [280, 281] {
        flip_bit_of_batch(&mut cluster, 1, offset, 14);
    }
    cluster.act("start-node node=2");
    cluster.advance(15);
    cluster.act("start-node node=1");
    cluster.advance(30);
    let files = cluster.world.files_of(NodeId(1)).unwrap();
    let closed: u64 = segments(files, 1)[..2].iter().map(|file| files.len_of(file)).sum();
    let kept =
        kept_files(&cluster, 1).into_iter().map(|name| files.len_of(&FileName::new(format!("n1/d0/t-0/{name}"))));
    assert_eq!(closed + kept.sum::<u64>(), size, "{:#?}", cluster.log);
}

#[test]
fn a_broker_says_what_its_start_waits_for() {
    let mut cluster = cluster_with_records(&[1, 2, 3]);
    for node in [1, 2, 3, 101] {
        cluster.act(&format!("kill-node node={node}"));
    }
    cluster.act("start-node node=1");
    cluster.advance(15);
    let expected = "1: not ready yet: the node waits for an active controller of epoch 1 or later";
    assert!(cluster.log.iter().any(|line| line.contains(expected)), "{:#?}", cluster.log);
    cluster.act("start-node node=101");
    cluster.advance(30);
    cluster.log.clear();
    cluster.advance(120);
    assert!(!cluster.log.iter().any(|line| line.contains("not ready")), "{:#?}", cluster.log);
}

#[test]
fn retention_does_not_trust_a_time_index_that_is_older_than_its_batches() {
    let mut cluster = cluster_with_records(&[1, 2, 3]);
    restart_with_damage(&mut cluster, &[1], |files, segments| {
        let index = FileName::new(segments[0].as_str().replace(".log", ".timeindex"));
        // This bit of the last timestamp stands for 35 years.
        flip(files, &index, |bytes| bytes.len() - 10)
    });
    cluster.advance(60);
    cluster.act("add-consumer name=books group=readers topics=t");
    cluster.advance(15);
    assert_eq!(cluster.consumed().len(), 300);
}

#[test]
fn a_replica_without_its_first_segment_and_its_epochs_is_fetched_again() {
    let mut cluster = cluster_with_records(&[1, 2, 3]);
    cluster.act("stop-node node=1");
    cluster.advance(3);
    change_files(&mut cluster, |_, segments| delete(&segments[0]));
    change_files(&mut cluster, |_, _| delete(&"n1/d0/t-0/leader-epoch-checkpoint".into()));
    cluster.act("start-node node=1");
    cluster.advance(30);
    cluster.act("add-consumer name=books group=readers topics=t");
    cluster.advance(15);
    assert_eq!((cluster.consumed().len(), cluster.state(2, "t")), (300, "1:1,2,3".to_owned()));
}

#[test]
fn a_restart_before_the_repair_does_not_hide_a_missing_first_segment() {
    for end in ["stop", "kill"] {
        let mut cluster = cluster_with_records(&[1, 2]);
        let complete = records(&cluster, 1);
        for node in 1..=2 {
            cluster.act(&format!("stop-node node={node}"));
            cluster.advance(3);
        }
        change_files(&mut cluster, |_, segments| delete(&segments[0]));
        change_files(&mut cluster, |_, _| delete(&"n1/d0/t-0/leader-epoch-checkpoint".into()));
        for (verb, node) in [("start", 1), (end, 1), ("start", 1), ("start", 2)] {
            cluster.act(&format!("{verb}-node node={node}"));
            cluster.advance(15);
        }
        assert!((1..=2).all(|node| records(&cluster, node) == complete), "{end}: {:#?}", cluster.log);
    }
}

/// No replica is known to be complete after this crash, and a missing end looks like a power loss.
#[test]
fn a_damaged_replica_loses_no_records_after_all_brokers_were_killed() {
    // The broker that registers last becomes the last known leader.
    for started in [[1, 2, 3], [3, 2, 1]] {
        for (name, damage, _) in CASES {
            let mut cluster = cluster_with_records(&[1, 2, 3]);
            let complete = records(&cluster, 1);
            for node in [101, 1, 2, 3] {
                cluster.act(&format!("kill-node node={node}"));
            }
            change_files(&mut cluster, damage);
            cluster.act("start-node node=101");
            for node in started {
                cluster.act(&format!("start-node node={node}"));
                cluster.advance(1);
            }
            cluster.advance(15);
            cluster.act("add-consumer name=books group=readers topics=t");
            cluster.advance(15);
            let context = format!("{name}, started {started:?}: {}", cluster.log.join("\n"));
            assert_eq!(cluster.consumed().len(), 300, "{context}");
            assert!((1..=3).all(|node| records(&cluster, node) == complete), "{context}");
        }
    }
}

/// The followers need the damaged records to join the ISR, and the leader needs a follower in the ISR to repair them.
#[test]
fn followers_catch_up_with_a_log_whose_unreplicated_end_is_damaged() {
    let cases: [(&str, usize, Damage); 2] = [
        ("a changed record that only the leader has", 302, |files, segments| {
            let first_new = |bytes: &[u8]| {
                let old = batches(bytes).map(Result::unwrap).take_while(|batch| batch.base_offset() < 300);
                old.map(|batch| batch.size()).sum::<usize>() + 70
            };
            flip(files, &segments[2], first_new)
        }),
        ("an empty segment with a high offset", 303, |_, _| StoreOp::Replace {
            file: "n1/d0/t-0/00000000000000900000.log".into(),
            bytes: Default::default(),
        }),
    ];
    for (name, intact, damage) in cases {
        let mut cluster = cluster_with_records(&[1, 2, 3]);
        for action in ["cut-link from=1 to=2", "cut-link from=1 to=3"] {
            cluster.act(action);
        }
        cluster.act("add-producer name=late topic=t rate=5 limit=3 acks=1");
        cluster.advance(2);
        for node in [101, 1, 2, 3] {
            cluster.act(&format!("kill-node node={node}"));
        }
        change_files(&mut cluster, damage);
        for action in ["heal-link from=1 to=2", "heal-link from=1 to=3"] {
            cluster.act(action);
        }
        for node in [101, 1, 2, 3] {
            cluster.act(&format!("start-node node={node}"));
        }
        cluster.advance(40);
        cluster.act("add-consumer name=books group=readers topics=t");
        cluster.advance(15);
        assert_eq!(cluster.state(2, "t"), "1:1,2,3", "{name}: {}", cluster.log.join("\n"));
        assert_eq!(cluster.consumed().len(), intact, "{name}");
    }
}

/// No checksum covers offsets and leader epochs, and the election compares them.
#[test]
fn a_wrong_offset_or_epoch_does_not_elect_a_short_log() {
    let cases: [(&str, Damage); 4] = [
        ("the last epoch", |files, segments| flip(files, &segments[2], |bytes| last_epoch(bytes) + 2)),
        ("an earlier epoch", |files, segments| flip(files, &segments[2], |_| 14)),
        ("the last offset", |files, segments| flip(files, &segments[2], |bytes| last_epoch(bytes) - 7)),
        ("the checkpoint", |_, _| StoreOp::Replace {
            file: "n1/d0/t-0/leader-epoch-checkpoint".into(),
            bytes: "0\n1\n8 0\n".into(),
        }),
    ];
    for (name, damage) in cases {
        let mut cluster = cluster_with_records(&[2, 3, 1]);
        cluster.act("kill-node node=1");
        cluster.advance(15);
        cluster.act("add-producer name=late topic=t rate=100 limit=100");
        cluster.advance(5);
        let complete = records(&cluster, 2);
        for node in [101, 2, 3] {
            cluster.act(&format!("kill-node node={node}"));
        }
        change_files(&mut cluster, damage);
        for node in [101, 1, 2, 3] {
            cluster.act(&format!("start-node node={node}"));
        }
        cluster.advance(30);
        assert!((2..=3).all(|node| records(&cluster, node) == complete), "{name}: {}", cluster.log.join("\n"));
        assert_eq!(records(&cluster, 1).len(), complete.len(), "{name}");
    }
}

/// After a clean shutdown of all brokers, only the last one is in the ISR.
#[test]
fn a_leader_whose_last_batch_has_a_wrong_offset_fetches_it_again() {
    let mut cluster = cluster_with_records(&[1, 2, 3]);
    cluster.act("add-producer name=late topic=t rate=1000 limit=10 linger=1s");
    cluster.advance(3);
    let complete = records(&cluster, 2);
    // The batch from 300 to 309 then begins at 301, so it overlaps the logs of the followers.
    restart_with_damage(&mut cluster, &[2, 3, 1], |files, segments| {
        flip(files, &segments[2], |bytes| last_epoch(bytes) - 5)
    });
    cluster.advance(20);
    assert!((1..=3).all(|node| records(&cluster, node) == complete), "{}", cluster.log.join("\n"));
}

/// The first fetch has the offset from before the truncation, and arrives long after it.
#[test]
fn a_late_fetch_does_not_bring_a_truncated_replica_into_the_isr() {
    let mut cluster = cluster_with_records(&[2, 3, 1]);
    let complete = records(&cluster, 2);
    cluster.act("stop-node node=1");
    cluster.advance(3);
    change_files(&mut cluster, |_, segments| delete(&segments[1]));
    cluster.act("set-latency of=2 latency=1s");
    cluster.act("start-node node=1");
    for _ in 0..40 {
        cluster.advance(1);
        assert!(!cluster.state(2, "t").contains('1') || records(&cluster, 1) == complete, "{}", cluster.log.join("\n"));
    }
    assert!(records(&cluster, 1) == complete);
}

/// Broker 1 is the last leader, broker 3 is stale, and broker 2 starts last.
#[test]
fn an_election_waits_for_all_replicas_if_the_last_leader_has_lost_records() {
    let cases: [(&str, Damage); 5] = [
        ("no partition", |_, segments| delete_ancestor(&segments[0], 3)),
        ("a new disk", |_, segments| delete_ancestor(&segments[0], 1)),
        ("no last segment", |_, segments| delete(&segments[2])),
        ("another topic id", |_, segments| replace_topic_id(&segments[0])),
        ("no topic id", |_, _| delete(&"n1/d0/t-0/partition.metadata".into())),
    ];
    for end in ["kill", "stop"] {
        for (name, damage) in cases {
            let mut cluster = cluster_with_records(&[1, 2, 3]);
            cluster.act("stop-node node=3");
            cluster.act("add-producer name=late topic=t rate=100 limit=10");
            cluster.advance(8);
            let complete = records(&cluster, 2);
            for action in ["stop-node node=2", &format!("{end}-node node=1")] {
                cluster.act(action);
                cluster.advance(12);
            }
            change_files(&mut cluster, damage);
            // Another restart must not make broker 1 forget its loss.
            for (verb, node) in [("start", 1), ("start", 3), (end, 1), ("start", 1), ("start", 2)] {
                cluster.act(&format!("{verb}-node node={node}"));
                cluster.advance(12);
            }
            assert!((1..=3).all(|node| records(&cluster, node) == complete), "{end}, {name}: {:#?}", cluster.log);
        }
    }
}

/// Broker 1 stops last, so only it is eligible. Its checkpoint may be older than its log, or gone.
#[test]
fn the_last_leader_does_not_lead_again_without_its_directory() {
    for checkpoint in ["0\n0\n", "0\n1\nt 0 290\n"] {
        let mut cluster = cluster_with_records(&[1, 2, 3]);
        let complete = records(&cluster, 1);
        stop_in_turn(&mut cluster, &[3, 2, 1]);
        change_files(&mut cluster, |_, segments| delete_ancestor(&segments[0], 3));
        let file = "n1/d0/replication-offset-checkpoint".into();
        cluster.world.change_files(NodeId(1), StoreOp::Replace { file, bytes: checkpoint.into() }).unwrap();
        for node in 1..=3 {
            cluster.act(&format!("start-node node={node}"));
            cluster.advance(10);
        }
        assert!((1..=3).all(|node| records(&cluster, node) == complete), "{checkpoint}: {:#?}", cluster.log);
        assert!(cluster.state(2, "t").ends_with(":1,2,3"), "{checkpoint}: {:#?}", cluster.log);
    }
}

#[test]
fn a_directory_that_was_deleted_under_a_running_broker_is_fetched_again() {
    let mut cluster = cluster_with_records(&[1, 2, 3]);
    let complete = records(&cluster, 1);
    cluster.act("stop-node node=1");
    cluster.advance(3);
    // Only the last segment was created after the deletion.
    let files = cluster.world.files_of(NodeId(1)).unwrap();
    let last = segments(files, 1).pop().unwrap();
    for entry in files.list(&FileName::new("n1/d0/t-0")).into_iter().filter(|entry| entry.file != last) {
        cluster.world.change_files(NodeId(1), delete(&entry.file)).unwrap();
    }
    cluster.act("start-node node=1");
    cluster.advance(20);
    assert!((1..=3).all(|node| records(&cluster, node) == complete), "{}", cluster.log.join("\n"));
}

#[test]
fn a_compacted_replica_with_a_missing_or_short_segment_is_fetched_again() {
    let cases: [Damage; 2] =
        [|_, segments| delete(&segments[0]), |_, segments| StoreOp::Truncate { file: segments[1].clone(), len: 0 }];
    for damage in cases {
        let mut cluster = cluster_with_records(&[1, 2, 3]);
        cluster.act("alter-configs topic=t config.cleanup.policy=compact config.min.compaction.lag.ms=3600000");
        cluster.advance(2);
        let complete = records(&cluster, 1);
        restart_with_damage(&mut cluster, &[1], damage);
        cluster.advance(15);
        assert!(records(&cluster, 1) == complete, "{}", cluster.log.join("\n"));
    }
}

#[test]
fn the_only_replica_keeps_the_batches_after_a_damaged_length() {
    let mut cluster = cluster_with_records(&[1]);
    cluster.act("kill-node node=1");
    change_files(&mut cluster, |files, segments| flip(files, &segments[2], |_| 8));
    let damaged = records(&cluster, 1);
    cluster.act("start-node node=1");
    cluster.advance(15);
    assert!(records(&cluster, 1) == damaged);
    assert!(cluster.log.iter().any(|line| line.contains("has a wrong checksum or header")), "{:#?}", cluster.log);
    cluster.act("add-consumer name=books group=readers topics=t reset=latest");
    cluster.advance(10);
    cluster.act("seek actor=books topic=t partition=0 offset=270");
    cluster.advance(5);
    assert_eq!(cluster.consumed().len(), 30);
}

#[test]
fn a_replica_is_fetched_again_after_records_were_deleted() {
    let new_disk: Damage = |_, segments| delete_ancestor(&segments[0], 1);
    let changed_record: Damage = |files, segments| flip(files, &segments[0], |_| 70);
    // Each batch has five records, so the log starts between two batches or within one.
    for (start, damage) in [(10, changed_record), (12, new_disk)] {
        let mut cluster = Cluster::with_configs(1, &[]);
        cluster.act("create-topic name=t partitions=1");
        cluster.advance(1);
        for _ in 0..4 {
            for _ in 0..5 {
                cluster.act("send topic=t value=x");
            }
            cluster.advance(1);
        }
        cluster.act(&format!("delete-records topic=t partition=0 offset={start}"));
        cluster.advance(2);
        restart_with_damage(&mut cluster, &[1], damage);
        cluster.advance(10);
        assert!(cluster.state(2, "t").ends_with(":1,2,3"), "{start}: {:#?}", &cluster.log[..cluster.log.len().min(9)]);
        assert_eq!(records(&cluster, 1), records(&cluster, 2)[records(&cluster, 2).len() / 2..], "{start}");
    }
}

#[test]
fn the_only_replica_keeps_segments_whose_topic_id_is_unknown() {
    let mut cluster = cluster_with_records(&[1]);
    let size = records(&cluster, 1).len() as u64;
    restart_with_damage(&mut cluster, &[1], |_, segments| replace_topic_id(&segments[0]));
    assert_eq!(stray_files(&cluster).iter().map(|entry| entry.len).sum::<u64>(), size);
    assert!(cluster.log.iter().any(|line| line.contains("has the unknown topic id")), "{:#?}", cluster.log);
}

#[test]
fn a_coordinator_loads_the_commits_after_a_damaged_batch() {
    // The position of the flipped bit in the third batch: in a record, in the format version, in the offset (twice),
    // and in the number of offsets.
    for (replicas, byte) in [("1", 70), ("1", 16), ("1", 2), ("1", 6), ("1", 25), ("3", 6)] {
        let mut cluster = cluster_with_coordinator(replicas);
        for offset in 1..=290 {
            cluster.act(&format!("reset-offsets group=g{offset} topic=t offset={offset}"));
        }
        cluster.advance(5);
        let node = flip_bit_of_coordinator(&mut cluster, |batches| {
            batches[..2].iter().map(BatchView::size).sum::<usize>() + byte
        });
        cluster.act("reset-offsets group=late topic=t offset=299");
        cluster.advance(2);
        for verb in ["stop", "start"] {
            cluster.act(&format!("{verb}-node node={node}"));
            cluster.advance(15);
        }
        let coordinator = cluster.world.leaders("__consumer_offsets")[0];
        let groups = cluster.world.node(NodeId(coordinator)).unwrap().groups();
        // Damage in a header hides the batches up to the next index entry, unless another replica has them.
        let min_groups = if replicas == "1" { 250 } else { 291 };
        let context = format!("{replicas} replicas, byte {byte}: {} groups, {:#?}", groups.len(), cluster.log);
        assert!(groups.len() >= min_groups && groups.iter().any(|group| &*group.group == "late"), "{context}");
    }
}

#[test]
fn the_offsets_before_a_damaged_marker_neither_block_their_group_nor_get_committed() {
    let mut cluster = cluster_with_coordinator("1");
    cluster.act("create-topic name=copy partitions=1");
    cluster.act("add-processor name=copier group=copiers from=t to=copy");
    cluster.advance(20);
    cluster.act("stop actor=copier");
    cluster.advance(5);
    flip_bit_of_coordinator(&mut cluster, |batches| {
        let last_marker = batches.iter().rposition(BatchView::is_control).unwrap();
        batches[..=last_marker].iter().map(BatchView::size).sum::<usize>() - 3
    });
    let deliveries = |cluster: &Cluster| cluster.consumed().values().sum::<usize>();
    let before = deliveries(&cluster);
    cluster.act("add-consumer name=books group=copiers topics=t");
    cluster.advance(10);
    assert!(deliveries(&cluster) > before, "{:#?}", cluster.log);
}

#[test]
fn a_reassignment_skips_only_the_damaged_batch_and_keeps_its_segments() {
    // The records are small, so few of them have an index entry.
    for extra_offsets in [1, 32] {
        let mut cluster = Cluster::with_configs(1, &[]);
        cluster.act("create-topic name=t partitions=1 replication=1");
        cluster.advance(1);
        cluster.act("reassign topic=t partition=0 replicas=1");
        cluster.advance(3);
        cluster.act("add-producer name=shop topic=t generator=numbered rate=20 limit=200");
        cluster.advance(12);
        cluster.act("stop-node node=1");
        cluster.advance(3);
        let files = cluster.world.files_of(NodeId(1)).unwrap();
        let file = segments(files, 1).remove(0);
        let mut bytes = read(files, &file);
        let position: usize = batches(&bytes).take(60).map(|batch| batch.unwrap().size()).sum();
        bytes[position + 26] ^= extra_offsets;
        cluster.world.change_files(NodeId(1), StoreOp::Replace { file, bytes: bytes.clone().into() }).unwrap();
        start_and_consume_from_broker_2(&mut cluster);
        assert_eq!(cluster.consumed().len(), 199, "{:#?}", cluster.log);
        assert_eq!(stray_files(&cluster).iter().map(|entry| entry.len).sum::<u64>(), bytes.len() as u64);
    }
}

#[test]
fn a_new_replica_gets_past_a_damaged_header_at_the_end_of_a_segment() {
    // The position in the last batch of the first segment: in the length, and in the format version.
    for byte in [9, 16] {
        let mut cluster = cluster_with_records(&[1]);
        cluster.act("stop-node node=1");
        cluster.advance(3);
        let files = cluster.world.files_of(NodeId(1)).unwrap();
        let damage = flip(files, &segments(files, 1)[0], |bytes| last_epoch(bytes) - 12 + byte);
        cluster.world.change_files(NodeId(1), damage).unwrap();
        start_and_consume_from_broker_2(&mut cluster);
        assert_eq!(cluster.consumed().len(), 299, "byte {byte}: {:#?}", cluster.log);
        assert!(!cluster.log.iter().any(|line| line.contains("the offsets 0 to")), "{:#?}", cluster.log);
    }
}

/// Broker 1 stops last. The epoch of the offsets 300 to 304 is only in the batches and the checkpoint that it loses.
#[test]
fn followers_keep_the_records_of_an_epoch_that_their_damaged_leader_has_lost() {
    for (has_last_batch, loses_checkpoint) in [(true, false), (true, true), (false, false), (false, true)] {
        let mut cluster = cluster_with_records(&[1, 2]);
        let mut actions = vec![
            "reassign topic=t partition=0 replicas=2,1",
            "add-producer name=late topic=t rate=10 limit=5",
            "reassign topic=t partition=0 replicas=1,2",
            "send topic=t value=last",
            "stop-node node=1",
        ];
        actions.insert(if has_last_batch { 4 } else { 3 }, "stop-node node=2");
        for action in actions {
            cluster.act(action);
            cluster.advance(10);
        }
        let committed = records(&cluster, 2);
        if loses_checkpoint {
            change_files(&mut cluster, |_, _| delete(&"n1/d0/t-0/leader-epoch-checkpoint".into()));
        } else {
            flip_bit_of_batch(&mut cluster, 1, 305, 14);
        }
        for offset in 300..305 {
            flip_bit_of_batch(&mut cluster, 1, offset, 65);
        }
        for node in 1..=2 {
            cluster.act(&format!("start-node node={node}"));
            cluster.advance(20);
        }
        let context = format!("{has_last_batch}, {loses_checkpoint}: {:#?}", cluster.log);
        assert!((1..=2).all(|node| records(&cluster, node).starts_with(&committed)), "{context}");
    }
}

/// Broker 1 has uncommitted records from offset 300 on, where broker 2 has begun the next epoch.
#[test]
fn a_wrong_epoch_checkpoint_does_not_let_a_diverged_replica_keep_its_records() {
    // How the broker ends, and the errors in the epoch and the start offset of the checkpoint's last entry.
    for (end, epoch_change, offset_change) in [("stop", 8, 0), ("stop", 0, 1), ("kill", 8, 0), ("kill", 0, 1)] {
        let mut cluster = cluster_with_records(&[1, 2]);
        for action in [
            "cut-link from=1 to=2",
            "add-producer name=lost topic=t rate=20 limit=10 acks=1",
            "stop-node node=1",
            "heal-link from=1 to=2",
            "add-producer name=late topic=t rate=20 limit=6",
            &format!("{end}-node node=2"),
        ] {
            cluster.act(action);
            cluster.advance(3);
        }
        let complete = records(&cluster, 2);
        assert!(!complete.starts_with(&records(&cluster, 1)));
        let epochs: Vec<i32> = batches(&complete).flatten().map(|batch| batch.leader_epoch()).collect();
        let last_entry = format!("{} {}", epochs[epochs.len() - 1] + epoch_change, 300 + offset_change);
        let bytes = format!("0\n2\n{} 0\n{last_entry}\n", epochs[0]).into();
        let file = "n2/d0/t-0/leader-epoch-checkpoint".into();
        cluster.world.change_files(NodeId(2), StoreOp::Replace { file, bytes }).unwrap();
        cluster.act("start-node node=1");
        cluster.act("start-node node=2");
        cluster.advance(30);
        assert!((1..=2).all(|node| records(&cluster, node) == complete), "{end}, {last_entry}: {:#?}", cluster.log);
    }
}

/// Broker 1 stops last. Broker 2 has all records, and broker 3 must fetch them again.
#[test]
fn a_wrong_leader_epoch_in_a_header_costs_no_record() {
    // The offsets 0 to 299 have epoch 0 or 1, and 300 to 304 an epoch that is higher by two.
    let cases: [(i64, i32); 8] = [(20, 1), (299, 1), (300, -2), (302, -2), (302, 1), (304, -2), (304, 1), (304, 256)];
    for end in ["stop", "kill"] {
        for (offset, change) in cases {
            let mut cluster = cluster_with_records(&[1, 2, 3]);
            for replicas in ["2,3,1", "1,2,3"] {
                cluster.act(&format!("reassign topic=t partition=0 replicas={replicas}"));
                cluster.advance(10);
            }
            cluster.act("add-producer name=late topic=t rate=10 limit=5");
            cluster.advance(2);
            let complete = records(&cluster, 1);
            for action in ["stop-node node=3", "stop-node node=2", &format!("{end}-node node=1")] {
                cluster.act(action);
                cluster.advance(3);
            }
            change_batch(&mut cluster, 1, offset, |batch| {
                let epoch = BatchView::parse(batch).unwrap().leader_epoch() + change;
                batch[12..16].copy_from_slice(&epoch.to_be_bytes());
            });
            cluster.act("replace-disk node=3");
            for node in [1, 3, 2] {
                cluster.act(&format!("start-node node={node}"));
                cluster.advance(12);
            }
            let context = format!("{end}, {change:+} at {offset}: {:#?}", &cluster.log[..cluster.log.len().min(20)]);
            assert!(!cluster.log.iter().any(|line| line.contains("n2/d0/t-0: truncating")), "{context}");
            assert!((2..=3).all(|node| records(&cluster, node) == complete), "{context}");
            assert!(cluster.state(2, "t").ends_with(":1,2,3"), "{context}");
        }
    }
}

#[test]
fn a_reassignment_does_not_delete_damaged_files() {
    for is_down in [false, true] {
        let mut cluster = cluster_with_records(&[1, 2]);
        for round in 1..=2 {
            let kept = |_: &MemoryStore, _: &[FileName]| StoreOp::Replace {
                file: FileName::new(format!("n1/d0/t-0/{:020}.damaged", 0)),
                bytes: "the last copy".into(),
            };
            restart_with_damage(&mut cluster, &[1], kept);
            if is_down {
                cluster.act("stop-node node=1");
            }
            cluster.advance(5);
            cluster.act("reassign topic=t partition=0 replicas=2,3");
            cluster.advance(10);
            if is_down {
                cluster.act("start-node node=1");
                cluster.advance(10);
            }
            let files = stray_files(&cluster);
            assert_eq!(files.iter().filter(|it| it.file.as_str().ends_with(".damaged")).count(), round, "{files:?}");
            assert!(segments(cluster.world.files_of(NodeId(1)).unwrap(), 1).is_empty());
            cluster.act("reassign topic=t partition=0 replicas=1,2");
            cluster.advance(10);
        }
    }
}

/// The metadata log may have been restored from a backup, and then the replica has not moved at all.
#[test]
fn a_replica_that_has_moved_while_its_broker_was_down_is_kept() {
    let mut cluster = cluster_with_records(&[1, 2]);
    cluster.act("stop-node node=1");
    cluster.advance(3);
    cluster.act("reassign topic=t partition=0 replicas=2,3");
    cluster.advance(10);
    cluster.act("start-node node=1");
    cluster.advance(10);
    assert_eq!(stray_files(&cluster).iter().filter(|it| it.file.as_str().ends_with(".log")).count(), 3);
}

#[test]
fn a_backup_beside_a_partition_is_not_deleted() {
    let cases = [
        ("t-backup-0", "has no topic t-backup"),
        ("t-7", "the topic t has no partition 7"),
        ("t-00", "t-00: it is not a partition"),
        ("t-0-do-not-delete", "it is not a partition"),
        ("archive-1", "has no topic archive"),
    ];
    let mut cluster = cluster_with_records(&[1]);
    cluster.act("stop-node node=1");
    cluster.advance(3);
    let files = cluster.world.files_of(NodeId(1)).unwrap().clone();
    let originals = files.list(&FileName::new("n1/d0/t-0"));
    for (backup, _) in cases {
        for original in &originals {
            let prefix = if backup == "archive-1" { "old-" } else { "" };
            let file = FileName::new(format!("n1/d0/{backup}/{prefix}{}", original.file.base_name()));
            let bytes = read(&files, &original.file).into();
            cluster.world.change_files(NodeId(1), StoreOp::Replace { file, bytes }).unwrap();
        }
    }
    cluster.act("start-node node=1");
    cluster.advance(10);
    for (backup, problem) in cases {
        let remaining = cluster.world.files_of(NodeId(1)).unwrap().list(&FileName::new(format!("n1/d0/{backup}")));
        assert_eq!(remaining.len(), originals.len(), "{backup}");
        assert!(cluster.log.iter().any(|line| line.contains(problem)), "{:#?}", cluster.log);
    }
}

#[test]
fn a_start_offset_beyond_the_end_of_a_log_deletes_nothing() {
    let mut cluster = cluster_with_records(&[1]);
    let complete = records(&cluster, 1);
    restart_with_damage(&mut cluster, &[1], |_, _| replace_start_offset(900));
    assert!(records(&cluster, 1) == complete, "{:#?}", cluster.log);
    assert!(cluster.log.iter().any(|line| line.contains("ignoring the checkpointed start offset 900")));
}

#[test]
fn the_only_replica_reports_a_gap_and_serves_the_other_records() {
    let mut cluster = cluster_with_records(&[1]);
    restart_with_damage(&mut cluster, &[1], |_, segments| delete(&segments[1]));
    cluster.act("add-consumer name=books group=readers topics=t");
    cluster.advance(10);
    assert!((150..200).contains(&cluster.consumed().len()), "{}", cluster.consumed().len());
    let is_report = |line: &String| line.contains("t-0 is damaged") && line.contains("there is no other replica");
    assert!(cluster.log.iter().any(is_report), "{:#?}", cluster.log);
}

/// A cluster whose topic `t` has 300 records in three segments, with the first replica as its preferred leader.
fn cluster_with_records(replicas: &[i32]) -> Cluster {
    let mut cluster = Cluster::with_configs(1, &[("leader.imbalance.check.interval.seconds", "5")]);
    let configs = "config.segment.bytes=1048576 config.min.insync.replicas=1";
    cluster.act(&format!("create-topic name=t partitions=1 replication={} {configs}", replicas.len()));
    cluster.advance(1);
    let first = replicas[0];
    let replicas: Vec<String> = replicas.iter().map(i32::to_string).collect();
    cluster.act(&format!("reassign topic=t partition=0 replicas={}", replicas.join(",")));
    cluster.advance(6);
    cluster.act("add-producer name=shop topic=t generator=noise:8000 rate=100 limit=300");
    cluster.advance(5);
    assert_eq!(segments(cluster.world.files_of(NodeId(first)).unwrap(), first).len(), 3);
    cluster
}

/// A cluster whose topic `t` has four segments with two records each. Compaction removes none of them.
fn cluster_with_unique_keys() -> Cluster {
    let mut cluster = Cluster::with_configs(1, &[]);
    cluster.act("create-topic name=t partitions=1 replication=3 config.segment.ms=5000 config.min.insync.replicas=1");
    for offset in 0..8 {
        cluster.advance(if offset % 2 == 0 { 8 } else { 1 });
        cluster.act(&format!("send topic=t key={offset} value={offset}"));
    }
    cluster.advance(1);
    cluster
}

/// A cluster whose topic `t` has the offsets 0, 3, 6, 9, 12, 15 and 17 in its first segment, and 18 in the second.
fn cluster_with_compacted_records() -> Cluster {
    let mut cluster = Cluster::with_configs(1, &[]);
    cluster.act("create-topic name=t partitions=1 replication=3 config.cleanup.policy=compact config.segment.ms=30000");
    for offset in 0..=18 {
        cluster.advance(if offset == 18 { 30 } else { 1 });
        let key = if offset % 3 == 0 { offset } else { 99 };
        cluster.act(&format!("send topic=t key={key} value={offset}"));
    }
    cluster.advance(40);
    assert_eq!(batches(&records(&cluster, 1)).count(), 8);
    cluster
}

fn stop_in_turn(cluster: &mut Cluster, nodes: &[i32]) {
    for node in nodes {
        cluster.act(&format!("stop-node node={node}"));
        cluster.advance(3);
    }
}

/// `verb` is `start`, `stop` or `kill`.
fn act_on_all(cluster: &mut Cluster, verb: &str) {
    for node in 1..=3 {
        cluster.act(&format!("{verb}-node node={node}"));
    }
}

/// Stops brokers in this order, damages the files of broker 1, and starts it first.
fn restart_with_damage(cluster: &mut Cluster, stopped: &[i32], damage: Damage) {
    stop_in_turn(cluster, stopped);
    change_files(cluster, damage);
    cluster.act("start-node node=1");
    cluster.advance(3);
    for node in stopped.iter().filter(|&&node| node != 1) {
        cluster.act(&format!("start-node node={node}"));
    }
}

/// Ends all brokers, flips a bit in each of them, given as the offset of a batch and a position in it, and starts them
/// and a consumer.
fn restart_with_flipped_bits(cluster: &mut Cluster, end: &str, flips: [(i64, usize); 3]) {
    act_on_all(cluster, end);
    cluster.advance(3);
    for (node, (offset, byte)) in (1..).zip(flips) {
        flip_bit_of_batch(cluster, node, offset, byte);
        cluster.act(&format!("start-node node={node}"));
    }
    cluster.advance(15);
    cluster.act("add-consumer name=books group=readers topics=t");
    cluster.advance(45);
}

/// Flips a bit at the position `byte` of a batch. The headers before it must be intact.
pub fn flip_bit_of_batch(cluster: &mut Cluster, node: i32, offset: i64, byte: usize) {
    change_batch(cluster, node, offset, |batch| batch[byte] ^= 1);
}

/// `change` gets the bytes of a segment from the batch with this offset on.
fn change_batch(cluster: &mut Cluster, node: i32, offset: i64, change: impl Fn(&mut [u8])) {
    let files = cluster.world.files_of(NodeId(node)).unwrap();
    let change_in = |file: FileName| {
        let mut bytes = read(files, &file);
        let before = batches(&bytes).map(Result::unwrap).take_while(|batch| batch.next_offset() <= offset);
        let position = before.map(|batch| batch.size()).sum::<usize>();
        change(bytes.get_mut(position..).filter(|rest| !rest.is_empty())?);
        Some(StoreOp::Replace { file, bytes: bytes.into() })
    };
    let op = segments(files, node).into_iter().find_map(change_in).unwrap();
    cluster.world.change_files(NodeId(node), op).unwrap();
}

/// A cluster with 300 records in `t`, and one partition of `__consumer_offsets` with this many replicas.
fn cluster_with_coordinator(replicas: &str) -> Cluster {
    let configs = [
        ("offsets.topic.num.partitions", "1"),
        ("offsets.topic.replication.factor", replicas),
        ("leader.imbalance.check.interval.seconds", "5"),
    ];
    let mut cluster = Cluster::with_configs(1, &configs);
    cluster.act("create-topic name=t partitions=1");
    cluster.advance(1);
    cluster.act("add-producer name=shop topic=t rate=100 limit=300");
    cluster.advance(5);
    cluster
}

/// Restarts the group coordinator with a flipped bit at a position of its log. Returns its id.
fn flip_bit_of_coordinator(cluster: &mut Cluster, position: impl Fn(&[BatchView<'_>]) -> usize) -> i32 {
    let node = cluster.world.leaders("__consumer_offsets")[0];
    cluster.act(&format!("stop-node node={node}"));
    cluster.advance(3);
    let segment = FileName::new(format!("n{node}/d0/__consumer_offsets-0/{:020}.log", 0));
    let files = cluster.world.files_of(NodeId(node)).unwrap();
    let op = flip(files, &segment, |bytes| position(&batches(bytes).map(Result::unwrap).collect::<Vec<_>>()));
    cluster.world.change_files(NodeId(node), op).unwrap();
    cluster.act(&format!("start-node node={node}"));
    cluster.advance(20);
    node
}

/// Starts broker 1, moves its partition to broker 2, and consumes it there.
fn start_and_consume_from_broker_2(cluster: &mut Cluster) {
    cluster.act("start-node node=1");
    cluster.advance(3);
    cluster.act("reassign topic=t partition=0 replicas=2");
    cluster.advance(15);
    cluster.act("add-consumer name=books group=readers topics=t");
    cluster.advance(10);
}

/// The files in the stray directories of broker 1.
fn stray_files(cluster: &Cluster) -> Vec<FileEntry> {
    let mut files = cluster.world.files_of(NodeId(1)).unwrap().list(&FileName::new("n1/d0"));
    files.retain(|entry| entry.file.as_str().contains("-stray/"));
    files
}

fn kept_files(cluster: &Cluster, node: i32) -> Vec<String> {
    let files = cluster.world.files_of(NodeId(node)).unwrap().list(&FileName::new(format!("n{node}/d0/t-0")));
    let names = files.iter().map(|entry| entry.file.base_name().to_owned());
    names.filter(|name| [".repair", ".damaged", ".truncated"].iter().any(|ending| name.ends_with(ending))).collect()
}

fn change_files(cluster: &mut Cluster, damage: Damage) {
    let files = cluster.world.files_of(NodeId(1)).unwrap();
    let op = damage(files, &segments(files, 1));
    cluster.world.change_files(NodeId(1), op).unwrap();
}

pub fn segments(files: &MemoryStore, node: i32) -> Vec<FileName> {
    let names = files.list(&FileName::new(format!("n{node}/d0/t-0"))).into_iter().map(|entry| entry.file);
    names.filter(|name| name.as_str().ends_with(".log")).collect()
}

/// The bytes of all segments of a replica.
pub fn records(cluster: &Cluster, node: i32) -> Vec<u8> {
    let files = cluster.world.files_of(NodeId(node)).unwrap();
    segments(files, node).iter().map(|file| read(files, file)).collect::<Vec<_>>().concat()
}

pub fn read(files: &MemoryStore, file: &FileName) -> Vec<u8> {
    files.read(&ReadRange { file: file.clone(), position: 0, len: u64::MAX }).unwrap().to_vec()
}

fn delete(file: &FileName) -> StoreOp {
    StoreOp::Delete { file: file.clone() }
}

/// Deletes the directory that consists of the first parts of a path.
fn delete_ancestor(file: &FileName, parts: usize) -> StoreOp {
    StoreOp::DeleteDirectory {
        directory: FileName::new(file.as_str().split('/').take(parts).collect::<Vec<_>>().join("/")),
    }
}

fn replace_start_offset(offset: i64) -> StoreOp {
    StoreOp::Replace { file: "n1/d0/log-start-offset-checkpoint".into(), bytes: format!("0\n1\nt 0 {offset}\n").into() }
}

const OTHER_ID: &str = "BQUFBQUFBQUFBQUFBQUFBQ";

fn replace_topic_id(segment: &FileName) -> StoreOp {
    let file = FileName::new(segment.as_str().replace(segment.base_name(), "partition.metadata"));
    StoreOp::Replace { file, bytes: format!("version: 0\ntopic_id: {OTHER_ID}").into() }
}

/// The position of the leader epoch of a segment's last batch.
fn last_epoch(segment: &[u8]) -> usize {
    segment.len() - batches(segment).last().unwrap().unwrap().size() + 12
}

/// Flips a bit of the byte whose position `at` computes from the contents of the file.
fn flip(files: &MemoryStore, file: &FileName, at: impl Fn(&[u8]) -> usize) -> StoreOp {
    let mut bytes = read(files, file);
    let position = at(&bytes);
    bytes[position] ^= 1;
    StoreOp::Replace { file: file.clone(), bytes: bytes.into() }
}
