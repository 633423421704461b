//! Clusters with several brokers.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::panic::{AssertUnwindSafe, catch_unwind};

use shore_wire::messages::metadata_request::MetadataRequestTopic;
use shore_wire::messages::{MetadataRequest, MetadataResponse, StrBytes};

use crate::broker::{Broker, TempDir, start_and_fail};
use crate::client::Client;
use crate::wait::{wait_for, wait_until};

fn brokers(broker: &Broker) -> Vec<i32> {
    let metadata: MetadataResponse = broker.connect().call(12, &MetadataRequest::default());
    metadata.brokers.iter().map(|broker| broker.node_id).collect()
}

/// The leader of partition 0 and its address, if there is one.
fn leader(client: &mut Client, topic: &str) -> Option<(i32, String)> {
    let mut requested = MetadataRequestTopic::default();
    requested.name = Some(StrBytes::from(topic.to_owned()));
    let mut request = MetadataRequest::default();
    request.topics = Some(vec![requested]);
    let response: MetadataResponse = client.call(9, &request);
    let leader = response.topics[0].partitions.first()?.leader_id;
    let broker = response.brokers.iter().find(|broker| broker.node_id == leader)?;
    Some((leader, format!("{}:{}", broker.host.as_str(), broker.port)))
}

/// Connects to the leader of partition 0. Waits until the leader is not `old_leader`.
fn connect_to_leader(addresses: &[&str], topic: &str, old_leader: Option<i32>) -> (i32, Client) {
    let ask_for_new_leader = |address: &&str| {
        let mut client = Client::connect(address);
        // A broker that was killed closes the connection.
        let found = catch_unwind(AssertUnwindSafe(|| leader(&mut client, topic))).ok()?;
        found.filter(|(id, _)| Some(*id) != old_leader)
    };
    let (id, address) = wait_for(|| addresses.iter().find_map(ask_for_new_leader));
    (id, Client::connect(&address))
}

#[test]
fn another_broker_takes_over_and_the_cluster_restarts_from_its_directory() {
    let directory = TempDir::new();
    let args = ["--brokers", "3", "--data", directory.as_str(), "--topic", "orders", "--actions", "-"];
    let mut cluster = Broker::start(&args);
    assert_eq!(brokers(&cluster), [1, 2, 3]);
    let ready_line = cluster.ready_line.clone();
    let addresses: Vec<&str> = ready_line.split(' ').nth(2).unwrap().split(',').collect();
    let (leader, mut client) = connect_to_leader(&addresses, "orders", None);
    assert_eq!(client.produce("orders", 0, b"before"), 0);
    assert_eq!(cluster.act("kill-node node=9"), "error: there is no node 9");
    assert_eq!(cluster.act(format!("kill-node node={leader}")), "ok");
    let (_, mut client) = connect_to_leader(&addresses, "orders", Some(leader));
    assert_eq!(client.produce("orders", 0, b"after"), 1);
    assert_eq!(cluster.stop().0, Some(0));

    // A broker whose folder is lost still belongs to the cluster.
    std::fs::remove_dir_all(format!("{}/n{leader}", directory.as_str())).unwrap();
    let cluster = Broker::start(&["--data", directory.as_str()]);
    assert_eq!(brokers(&cluster), [1, 2, 3]);
    let (_, mut client) = connect_to_leader(&[&cluster.address], "orders", None);
    assert_eq!(client.read_all("orders", 0), [(0, b"before".to_vec()), (1, b"after".to_vec())]);
    assert_eq!(cluster.stop().0, Some(0));
    let (code, log) = start_and_fail(&["--data", directory.as_str(), "--brokers", "2"]);
    assert_eq!(code, Some(4));
    assert!(log.contains("has the files of broker 3, which is not started"), "{log}");
}

#[test]
fn records_are_served_from_the_files_of_a_restarted_broker() {
    let mut cluster = Broker::start(&["--brokers", "3", "--http", "0", "--http-auth", "a:b", "--actions", "-"]);
    for action in [
        "create-topic name=t partitions=1 replication=3",
        "reassign topic=t partition=0 replicas=1",
        "send topic=t value=tea",
        "stop-node node=1",
        "start-node node=1",
    ] {
        assert_eq!(cluster.act(action), "ok");
    }
    let response = wait_for(|| {
        let mut http = TcpStream::connect(&cluster.ready_value("http")["http://".len()..]).unwrap();
        let headers = "Host: localhost\r\nAuthorization: Basic YTpi\r\nConnection: close";
        write!(http, "GET /records/t/0 HTTP/1.1\r\n{headers}\r\n\r\n").unwrap();
        let mut response = String::new();
        http.read_to_string(&mut response).unwrap();
        let is_electing = response.starts_with("HTTP/1.1 503") || response.contains(r#""end":0"#);
        (!is_electing).then_some(response)
    });
    assert!(response.contains(r#""value":"dGVh""#), "{response}");
}

#[test]
fn the_topics_of_the_command_line_may_have_more_partitions_than_one_request() {
    let broker = Broker::start(&["--topic", "orders:9999", "--topic", "clicks:2"]);
    assert_eq!(broker.connect().produce("clicks", 1, b"first"), 0);
}

#[test]
fn a_stop_that_loses_writes_is_a_failure() {
    let directory = TempDir::new();
    let args = ["--data", directory.as_str(), "--durability", "memory", "--topic", "orders", "--actions", "-"];
    let mut broker = Broker::start(&args);
    assert_eq!(broker.connect().produce("orders", 0, b"first"), 0);
    assert_eq!(broker.act("fail-disk node=1"), "ok");
    let (code, log) = broker.stop();
    assert_eq!(code, Some(1), "{log}");
    assert!(log.contains("node 1 could not store its last writes"), "{log}");
}

#[test]
fn a_single_broker_can_grow_into_a_cluster() {
    let directory = TempDir::new();
    let single = Broker::start(&["--data", directory.as_str(), "--topic", "orders"]);
    assert_eq!(single.connect().produce("orders", 0, b"alone"), 0);
    single.stop();
    let cluster = Broker::start(&["--data", directory.as_str(), "--brokers", "3", "--topic", "clicks"]);
    assert_eq!(brokers(&cluster), [1, 2, 3]);
    assert_eq!(cluster.connect().read_all("orders", 0), [(0, b"alone".to_vec())]);
    let (_, mut client) = connect_to_leader(&[&cluster.address], "clicks", None);
    assert_eq!(client.produce("clicks", 0, b"together"), 0);
    assert_eq!(cluster.stop().0, Some(0));
}

#[test]
fn a_cluster_that_grew_from_broker_2_keeps_it_as_its_controller() {
    let directory = TempDir::new();
    let single = Broker::start(&["--data", directory.as_str(), "--config", "node.id=2", "--topic", "orders"]);
    assert_eq!(single.connect().produce("orders", 0, b"alone"), 0);
    single.stop();
    for _ in 0..2 {
        let cluster = Broker::start(&["--data", directory.as_str(), "--brokers", "3"]);
        let (_, mut client) = connect_to_leader(&[&cluster.address], "orders", None);
        assert_eq!(client.read_all("orders", 0), [(0, b"alone".to_vec())]);
        assert_eq!(cluster.stop().0, Some(0));
    }
}

#[test]
fn a_controller_whose_folder_is_lost_stays_a_voter() {
    let directory = TempDir::new();
    let args = ["--data", directory.as_str(), "--brokers", "3"];
    let delete_folder = |node: i32| std::fs::remove_dir_all(directory.path().join(format!("n{node}"))).unwrap();
    Broker::start(&args).stop();
    delete_folder(101);
    let (_, log) = Broker::start(&args).stop();
    assert!(log.contains("n101 is missing, so controller 101 starts with an empty disk"), "{log}");
    delete_folder(101);
    std::fs::remove_dir_all(directory.path().join("n103/d0/__cluster_metadata-0")).unwrap();
    let (code, log) = start_and_fail(&args);
    assert_eq!(code, Some(4));
    assert!(log.contains("these are missing, damaged or empty: n101, n103"), "{log}");
}

#[test]
fn a_cluster_that_shrinks_to_one_broker_keeps_its_controllers() {
    let directory = TempDir::new();
    Broker::start(&["--data", directory.as_str(), "--brokers", "2"]).stop();
    std::fs::remove_dir_all(directory.path().join("n2")).unwrap();
    let single = Broker::start(&["--data", directory.as_str(), "--broker", "1:0", "--topic", "orders"]);
    assert_eq!(single.connect().produce("orders", 0, b"alone"), 0);
    single.stop();
    let quorum_state = std::fs::read_to_string(directory.path().join("n1/d0/__cluster_metadata-0/quorum-state"));
    assert!(quorum_state.unwrap().contains(r#""voterId":101"#));
    let cluster = Broker::start(&["--data", directory.as_str(), "--brokers", "2"]);
    let (_, mut client) = connect_to_leader(&[&cluster.address], "orders", None);
    assert_eq!(client.read_all("orders", 0), [(0, b"alone".to_vec())]);
}

#[test]
fn a_rolling_restart_does_not_wait_for_a_broker_that_was_left_out() {
    let directory = TempDir::new();
    Broker::start(&["--data", directory.as_str(), "--brokers", "3"]).stop();
    std::fs::remove_dir_all(directory.path().join("n3")).unwrap();
    let mut cluster = Broker::start(&["--data", directory.as_str(), "--brokers", "2", "--actions", "-"]);
    assert_eq!(cluster.act("rolling-restart"), "ok");
    // The second one is refused until the first has ended.
    wait_until(|| cluster.act("rolling-restart") == "ok");
}

#[test]
fn controllers_with_emptied_logs_do_not_erase_the_metadata_of_the_other_nodes() {
    let directory = TempDir::new();
    let args = ["--data", directory.as_str(), "--brokers", "3", "--topic", "orders"];
    Broker::start(&args).stop();
    for (node, bytes) in [(101, Vec::new()), (102, vec![0; 1_000])] {
        std::fs::write(directory.path().join(format!("n{node}/d0/__cluster_metadata-0/{:020}.log", 0)), bytes).unwrap();
    }
    let (code, log) = start_and_fail(&args);
    assert_eq!(code, Some(4));
    assert!(log.contains("damaged or empty: n101, n102"), "{log}");
    for node in [1, 2, 3, 101, 102, 103] {
        std::fs::remove_file(directory.path().join(format!("n{node}/d0/__cluster_metadata-0/quorum-state"))).unwrap();
    }
    assert_eq!(start_and_fail(&args), (code, log));
}

#[cfg(unix)]
#[test]
fn a_symbolic_link_within_the_data_directory_stops_the_start() {
    for name in ["n1", "n1/d0", "n1/d0/orders-0", "n1/d0/orders-0/00000000000000000000.log"] {
        let directory = TempDir::new();
        let args = ["--data", directory.as_str(), "--topic", "orders"];
        let broker = Broker::start(&args);
        assert_eq!(broker.connect().produce("orders", 0, b"before"), 0);
        broker.stop();
        let target = directory.path().join("moved");
        std::fs::rename(directory.path().join(name), &target).unwrap();
        std::os::unix::fs::symlink(&target, directory.path().join(name)).unwrap();
        let (code, log) = start_and_fail(&args);
        assert_eq!(code, Some(4));
        assert!(log.contains(&format!("{name} is a symbolic link")), "{log}");
    }
}

#[test]
fn a_broker_of_another_process_joins() {
    let controller = Broker::start(&["--controller-port", "0"]);
    let address = controller.ready_line.trim().split_once(" controllers=").unwrap().1;
    let joined = Broker::start(&["--broker", "4:0", "--join", address, "--topic", "orders"]);
    assert_eq!(brokers(&controller), [1, 4]);
    let (_, mut client) = connect_to_leader(&[&joined.address], "orders", None);
    assert_eq!(client.produce("orders", 0, b"first"), 0);
    assert_eq!(joined.stop().0, Some(0));
    assert_eq!(controller.stop().0, Some(0));
}

#[test]
fn a_directory_of_another_cluster_cannot_join() {
    let data = TempDir::new();
    let args = ["--broker", "4:0", "--data", data.as_str(), "--topic", "orders"];
    Broker::start(&args).stop();
    let controller = Broker::start(&["--controller-port", "0"]);
    let address = controller.ready_line.trim().split_once(" controllers=").unwrap().1;
    let (code, log) = start_and_fail(&[&args[..], &["--join", address]].concat());
    assert_eq!(code, Some(4), "{log}");
    assert!(log.contains("it belongs to the cluster"), "{log}");
    assert_eq!(Broker::start(&args).stop().0, Some(0));
}

/// Messages within the process take no time, so work that repeats without a pause would stop the clock.
#[test]
fn an_interval_of_zero_does_not_hang_the_process() {
    for config in [
        "broker.heartbeat.interval.ms=0",
        "replica.fetch.min.bytes=0",
        "replica.fetch.wait.max.ms=0",
        "replica.high.watermark.checkpoint.interval.ms=0",
    ] {
        let cluster = Broker::start(&["--brokers", "3", "--topic", "orders", "--config", config]);
        let (_, mut client) = connect_to_leader(&[&cluster.address], "orders", None);
        assert_eq!(client.produce("orders", 0, b"first"), 0, "{config}");
        assert_eq!(cluster.stop().0, Some(0), "{config}");
    }
}

#[test]
fn a_cluster_can_have_many_brokers() {
    let cluster = Broker::start(&["--brokers", "40"]);
    assert_eq!(brokers(&cluster), (1..=40).collect::<Vec<_>>());
    assert_eq!(cluster.stop().0, Some(0));
}

#[test]
fn a_broker_whose_directory_is_replaced_stores_the_records_again() {
    let directory = TempDir::new();
    let args = ["--brokers", "3", "--data", directory.as_str(), "--topic", "orders", "--actions", "-"];
    let mut cluster = Broker::start(&args);
    let (leader, mut client) = connect_to_leader(&[&cluster.address], "orders", None);
    assert_eq!(client.produce("orders", 0, b"before"), 0);
    let follower = leader % 3 + 1;
    let segment = |node: i32| std::fs::read(directory.path().join(format!("n{node}/d0/orders-0/{:020}.log", 0))).ok();
    assert_eq!(cluster.act(format!("stop-node node={follower}")), "ok");
    std::fs::remove_dir_all(directory.path().join(format!("n{follower}"))).unwrap();
    assert_eq!(cluster.act(format!("start-node node={follower}")), "ok");
    assert_eq!(client.produce("orders", 0, b"after"), 1);
    wait_until(|| segment(follower) == segment(leader));
    assert_eq!(cluster.stop().0, Some(0));

    let cluster = Broker::start(&["--data", directory.as_str()]);
    let (_, mut client) = connect_to_leader(&[&cluster.address], "orders", None);
    assert_eq!(client.read_all("orders", 0), [(0, b"before".to_vec()), (1, b"after".to_vec())]);
}
