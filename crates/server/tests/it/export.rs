//! `shore export`. tests/oracle/export.mjs starts Apache Kafka on its result.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::broker::{Broker, TempDir};

/// Returns the exit code, and the output or the error.
fn export(directory: &Path, arguments: &str) -> (Option<i32>, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_shore"));
    let output = command.current_dir(directory).arg("export").args(arguments.split(' ')).output().unwrap();
    (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

fn start(directory: &TempDir, options: &[&str]) -> Broker {
    let data = directory.path().join("data");
    Broker::start(&[&["--data", data.to_str().unwrap(), "--topic", "orders"], options].concat())
}

#[test]
fn an_archive_becomes_the_files_of_one_node() {
    let directory = TempDir::new();
    let broker = start(&directory, &[]);
    broker.connect().produce("orders", 0, b"apples");
    broker.kill();
    let tar = Command::new("tar").current_dir(directory.path()).args(["-cf", "saved.tar", "-C", "data", "."]).status();
    assert!(tar.unwrap().success());

    let (code, summary) = export(directory.path(), "saved.tar größe --port 7000 --config num.partitions=3");
    assert_eq!(code, Some(0), "{summary}");
    assert!(summary.contains("Clients connect to localhost:7000"), "{summary}");
    let node = directory.path().join("größe/node-1");
    let expected = format!(
        "advertised.listeners=CLIENT://localhost:7000,INTERNAL://localhost:7100,CONTROLLER://localhost:7200
controller.listener.names=CONTROLLER
controller.quorum.voters=1@localhost:7200
inter.broker.listener.name=INTERNAL
listener.security.protocol.map=CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
listeners=CLIENT://localhost:7000,INTERNAL://localhost:7100,CONTROLLER://localhost:7200
log.dirs={}/gr\\u00f6\\u00dfe/node-1/logs
node.id=1
num.partitions=3
offsets.topic.replication.factor=1
process.roles=broker,controller
share.coordinator.state.topic.min.isr=1
share.coordinator.state.topic.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.replication.factor=1
",
        directory.path().canonicalize().unwrap().display()
    );
    assert_eq!(fs::read_to_string(node.join("server.properties")).unwrap(), expected);
    let copy = Broker::start(&["--data", node.join("logs").to_str().unwrap()]);
    assert_eq!(copy.connect().read_all("orders", 0), [(0, b"apples".to_vec())]);
}

#[test]
fn users_and_acls_turn_on_logins_and_the_authorizer() {
    let directory = TempDir::new();
    let mut broker = start(&directory, &["--user", "alice:a", "--user", "bob:b", "--acls", "--actions", "-"]);
    for action in ["add-acl user=bob operations=READ resource=TOPIC name=orders", "remove-user name=alice"] {
        assert_eq!(broker.act(action), "ok");
    }
    broker.stop();
    let (_, summary) = export(directory.path(), "data kafka --super-user carol");
    assert!(summary.contains("The users are bob.\nThe ACLs apply, except to carol."), "{summary}");
    let properties = fs::read_to_string(directory.path().join("kafka/node-1/server.properties")).unwrap();
    for part in ["=CLIENT:SASL_PLAINTEXT,", "StandardAuthorizer\n", "super.users=User:ANONYMOUS;User:carol\n"] {
        assert!(properties.contains(part), "{properties}");
    }
}

#[test]
fn a_failed_export_names_its_reason_and_leaves_nothing() {
    let directory = TempDir::new();
    let check = |arguments: &str, exit_code: i32, reason: &str| {
        let (code, error) = export(directory.path(), arguments);
        assert_eq!(code, Some(exit_code), "{arguments}: {error}");
        assert!(error.contains(reason), "{arguments}: {error}");
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1, "{arguments}");
    };
    let broker = start(&directory, &["--brokers", "2"]);
    check("data kafka", 5, "stop the cluster first");
    broker.stop();
    check("missing kafka", 4, "cannot use missing");
    check(". kafka", 4, "has no cluster");
    check("data/n1/d0 kafka", 4, "is a log directory of Apache Kafka already");
    check("data/cluster.id kafka", 4, "is not a tar archive");
    check("data data", 4, "data exists");
    check("data data/n1/d0/kafka", 4, "is inside the cluster's directory");
    check("data kafka --super-user alice", 2, "has no users");
    check("data kafka --config log.dirs=x", 2, "differs between the nodes");
    fs::remove_dir_all(directory.path().join("data/n2")).unwrap();
    check("data kafka", 4, "the files of node 2 are missing");
}
