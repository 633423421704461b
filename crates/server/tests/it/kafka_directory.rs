//! Opens a log directory of Apache Kafka.
//!
//! `apache-kafka-4.3.1.tar.gz` is the directory of a node with id 7 that was stopped cleanly. The oldest records of its
//! metadata log are only in a snapshot, because the log was limited to 3000 bytes.

use std::path::Path;
use std::process::Command;

use crate::broker::{Broker, TempDir, start_and_fail};

fn unpack() -> TempDir {
    let dir = TempDir::new();
    let archive = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/it/apache-kafka-4.3.1.tar.gz");
    let tar = Command::new("tar").arg("-xzf").arg(archive).arg("-C").arg(dir.path()).status().unwrap();
    assert!(tar.success());
    dir
}

fn read_strings(broker: &Broker, topic: &str, partition: i32) -> Vec<(i64, String)> {
    let records = broker.connect().read_all(topic, partition).into_iter();
    records.map(|(offset, value)| (offset, String::from_utf8_lossy(&value).into_owned())).collect()
}

#[test]
fn a_directory_of_apache_kafka_can_be_served() {
    let kafka = unpack();
    for run in 0..2 {
        let broker = Broker::start(&["--data", kafka.as_str()]);
        assert!(broker.ready_line.contains("cluster=kafkashoreAAAAAAAAAAAw"), "{}", broker.ready_line);
        let topics = [("atomic".to_owned(), 1), ("compacted".to_owned(), 1), ("plain".to_owned(), 3)];
        assert_eq!(broker.connect().topics(), topics);
        let plain = read_strings(&broker, "plain", 0);
        let sent = (0..3).flat_map(|round| [0, 2, 4, 6, 8].map(|number| format!("round {round} of {number}")));
        let rest = (0..run).map(|_| "ours".to_owned());
        assert_eq!(plain, (0..).zip(sent.chain(rest)).collect::<Vec<_>>());
        // A compaction has removed the first offsets.
        let compacted: Vec<i64> = read_strings(&broker, "compacted", 0).into_iter().map(|(offset, _)| offset).collect();
        assert_eq!(compacted, [3, 4, 5, 6, 7, 8]);
        let atomic = read_strings(&broker, "atomic", 0);
        let records = [(0, "abort 1"), (1, "abort 2"), (3, "commit 1"), (4, "commit 2")];
        for (offset, value) in records {
            assert!(atomic.contains(&(offset, value.to_owned())), "{atomic:?}");
        }
        if run == 0 {
            assert_eq!(broker.connect().produce("plain", 0, b"ours"), 15);
        }
        let (code, log) = broker.stop();
        assert_eq!((code, log.as_str()), (Some(0), "shore: stopping\n"));
    }
}

type Corruption<'a> = &'a dyn Fn(&Path);

#[test]
fn unsupported_directories_of_apache_kafka_are_rejected() {
    let properties =
        |text: &'static str| move |path: &Path| std::fs::write(path.join("meta.properties"), text).unwrap();
    let cases: [(&str, Corruption<'_>); 3] = [
        ("meta.properties has no node.id or no cluster.id", &properties("version=0\nbroker.id=7\ncluster.id=c\n")),
        ("__cluster_metadata-0 is missing", &|path| {
            std::fs::remove_dir_all(path.join("__cluster_metadata-0")).unwrap();
        }),
        ("quorum-state has 3 voters; only clusters with one node can be opened", &|path| {
            let voters =
                r#"{"leaderId":7,"leaderEpoch":1,"currentVoters":[{"voterId":7},{"voterId":8},{"voterId":9}]}"#;
            std::fs::write(path.join("__cluster_metadata-0/quorum-state"), voters).unwrap();
        }),
    ];
    for (reason, corrupt) in cases {
        let kafka = unpack();
        corrupt(kafka.path());
        let (code, log) = start_and_fail(&["--data", kafka.as_str()]);
        assert_eq!(code, Some(4), "{log}");
        assert!(log.contains(reason), "{log}");
        assert_eq!(log.lines().count(), 1, "{log}");
    }
}
