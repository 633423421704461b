//! Starts and stops the broker.

use std::net::TcpListener;
use std::process::Command;

use shore_wire::messages::{MetadataRequest, MetadataResponse};

use crate::broker::{Broker, TempDir, start_and_fail};

/// Runs a command that must succeed, and returns its standard output.
fn stdout_of(args: &[&str]) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_shore")).args(args).output().unwrap();
    assert_eq!(output.status.code(), Some(0), "{args:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn the_help_lists_the_options_and_the_exit_codes() {
    for args in [&[][..], &["--help"], &["-h"], &["help"], &["serve", "--help"]] {
        let help = stdout_of(args);
        assert!(help.contains("--memory-ceiling <BYTES>") && help.contains("Exit codes:"), "{args:?}: {help}");
    }
    assert_eq!(stdout_of(&["--version"]), concat!("shore ", env!("CARGO_PKG_VERSION"), "\n"));
}

#[test]
fn completion_scripts_contain_the_options() {
    for shell in ["bash", "elvish", "fish", "powershell", "zsh"] {
        let script = stdout_of(&["completions", shell]);
        assert!(script.contains("serve") && script.contains("memory-ceiling"), "{shell}: {script}");
    }
    assert!(stdout_of(&["completions", "bash"]).contains("memory written synced"));
}

#[test]
fn an_unknown_option_is_a_usage_error() {
    let (code, log) = start_and_fail(&["--frobnicate"]);
    assert_eq!(code, Some(2));
    assert!(log.starts_with("error: unexpected argument '--frobnicate' found\n"), "{log}");
    assert!(log.ends_with("For more information, try '--help'.\n"), "{log}");
}

#[test]
fn a_broker_cannot_have_the_id_of_a_controller() {
    let (code, log) = start_and_fail(&["--config", "node.id=102"]);
    assert_eq!(code, Some(2));
    assert!(log.contains("reserved for a controller"), "{log}");
}

#[test]
fn the_ready_line_has_address_cluster_and_data() {
    let broker = Broker::start(&["--topic", "orders:3", "--topic", "clicks:1"]);
    let words: Vec<&str> = broker.ready_line.trim_end().split(' ').collect();
    assert_eq!(words[..2], ["shore", "ready:"]);
    assert!(words[2].starts_with("localhost:"), "{}", words[2]);
    assert_eq!(words[3].len(), "cluster=".len() + 22);
    assert_eq!(words[4], "data=memory");
    assert_eq!(broker.connect().topics(), [("clicks".to_owned(), 1), ("orders".to_owned(), 3)]);
    assert_eq!(broker.stop().0, Some(0));
}

#[test]
fn the_broker_advertises_localhost() {
    let broker = Broker::start(&[]);
    let metadata: MetadataResponse = broker.connect().call(12, &MetadataRequest::default());
    let address = format!("{}:{}", metadata.brokers[0].host.as_str(), metadata.brokers[0].port);
    assert_eq!(address, broker.address);
    assert!(address.starts_with("localhost:"), "{address}");
}

#[test]
fn the_broker_listens_on_ipv4_and_ipv6() {
    let broker = Broker::start(&[]);
    let port = broker.address.rsplit(':').next().unwrap().to_owned();
    if TcpListener::bind("[::1]:0").is_ok() {
        crate::client::Client::connect(&format!("[::1]:{port}")).topics();
    }
    crate::client::Client::connect(&format!("127.0.0.1:{port}")).topics();
}

#[test]
fn a_non_loopback_listener_logs_a_warning() {
    let broker = Broker::start(&["--listen", "0.0.0.0", "--advertise", "127.0.0.1:9999"]);
    let (code, log) = broker.stop();
    assert_eq!(code, Some(0));
    assert!(log.contains("listening on 0.0.0.0 without authentication or encryption"), "{log}");
}

#[test]
fn startup_errors_are_reported_in_one_line() {
    let occupied = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = occupied.local_addr().unwrap().port().to_string();
    let dir = TempDir::new();
    let file = dir.path().join("file");
    std::fs::write(&file, "").unwrap();
    let below_a_file = file.join("data").to_str().unwrap().to_owned();
    let in_use = format!("shore: port {port} is in use; choose another with --port\n");
    let existing_dir = dir.path().join("kept").to_str().unwrap().to_owned();
    let other = format!("shore: Stored node id 7 doesn't match previous node id 8 in {existing_dir}\n");
    assert_eq!(Broker::start(&["--data", &existing_dir, "--config", "node.id=7"]).stop().0, Some(0));
    let not_a_number = "shore: Invalid value many for configuration max.connections: Not a number of type INT\n";
    let cases: [(&[&str], i32, &str); 8] = [
        (&["--port", &port], 3, &in_use),
        (&["--config", "max.connections=many"], 2, not_a_number),
        (&["--config", "max.connections=0"], 2, "shore: --config max.connections must be at least 1\n"),
        (&["--config", "log.dirs=/tmp"], 2, "shore: --config log.dirs is not supported; use --data\n"),
        (&["--data", &existing_dir, "--config", "broker.id=8"], 4, &other),
        (&["--listen", "192.0.2.1"], 3, "shore: --listen 192.0.2.1 is not an address of this machine\n"),
        (&["--data", &below_a_file], 4, "Not a directory"),
        (&["--topic", "no/such:1"], 1, "INVALID_TOPIC_EXCEPTION"),
    ];
    for (args, code, line) in cases {
        let (exit_code, log) = start_and_fail(args);
        assert_eq!(exit_code, Some(code), "{args:?}: {log}");
        assert!(log.contains(line), "{args:?}: {log}");
        assert_eq!(log.lines().filter(|line| !line.contains("stopping")).count(), 1, "{args:?}: {log}");
    }
}

#[test]
fn incompatible_files_end_the_process_with_the_reason() {
    let dir = TempDir::new();
    assert_eq!(Broker::start(&["--data", dir.as_str()]).stop().0, Some(0));
    let file = dir.path().join("n1/d0/meta.properties");
    let written = std::fs::read_to_string(&file).unwrap();
    let cluster = written.lines().find_map(|line| line.strip_prefix("cluster.id=")).unwrap();
    let foreign = "AAAAAAAAAAAAAAAAAAAAAQ";
    let cases = [
        ("version=1", "version=2", "version=2; this release reads versions 0 and 1".to_owned()),
        (cluster, foreign, format!("cluster.id={foreign}, but this node has cluster.id={cluster}")),
    ];
    for (before, after, reason) in cases {
        std::fs::write(&file, written.replace(before, after)).unwrap();
        let message = format!("shore: cannot start: n1/d0/meta.properties has {reason}\n");
        assert_eq!(start_and_fail(&["--data", dir.as_str()]), (Some(1), message));
    }
}

#[test]
fn connections_closed_by_a_shutdown_are_not_logged() {
    let broker = Broker::start(&[]);
    let mut client = broker.connect();
    client.topics();
    assert_eq!(broker.stop(), (Some(0), "shore: stopping\n".to_owned()));
}

#[test]
fn a_second_process_cannot_use_the_same_directory() {
    let dir = TempDir::new();
    let broker = Broker::start(&["--data", dir.as_str()]);
    let (code, log) = start_and_fail(&["--data", dir.as_str()]);
    assert_eq!((code, log), (Some(5), format!("shore: {} is in use by another process\n", dir.as_str())));
    assert_eq!(broker.stop().0, Some(0));
    assert_eq!(Broker::start(&["--data", dir.as_str()]).stop().0, Some(0));
}

#[test]
fn a_clean_restart_keeps_topics_records_and_the_cluster_id() {
    let dir = TempDir::new();
    let data = ["--data", dir.as_str(), "--topic", "orders:2"];
    let broker = Broker::start(&data);
    let cluster = broker.ready_line.split(' ').nth(3).unwrap().to_owned();
    let mut client = broker.connect();
    let values: Vec<Vec<u8>> = (0..100).map(|index| format!("value {index}").into_bytes()).collect();
    for (offset, value) in values.iter().enumerate() {
        assert_eq!(client.produce("orders", 1, value), offset as i64);
    }
    let (code, log) = broker.stop();
    assert_eq!(code, Some(0), "{log}");

    let broker = Broker::start(&data);
    assert_eq!(broker.ready_line.split(' ').nth(3).unwrap(), cluster);
    let mut client = broker.connect();
    assert_eq!(client.topics(), [("orders".to_owned(), 2)]);
    let read = client.read_all("orders", 1);
    assert_eq!(read, values.into_iter().enumerate().map(|(at, value)| (at as i64, value)).collect::<Vec<_>>());
    assert_eq!(client.produce("orders", 1, b"next"), 100);
}

#[test]
fn a_lost_cluster_id_is_restored_from_the_nodes() {
    let dir = TempDir::new();
    let cluster_id = || {
        let broker = Broker::start(&["--data", dir.as_str()]);
        let id = broker.ready_line.split(' ').nth(3).unwrap().to_owned();
        broker.stop();
        id
    };
    let before = cluster_id();
    std::fs::remove_file(std::path::Path::new(dir.as_str()).join("cluster.id")).unwrap();
    assert_eq!(cluster_id(), before);
}

#[test]
fn a_second_signal_ends_the_process_and_loses_nothing() {
    let dir = TempDir::new();
    let args = ["--data", dir.as_str(), "--topic", "many:200"];
    let broker = Broker::start(&args);
    let mut client = broker.connect();
    for partition in 0..200 {
        client.produce("many", partition, b"acknowledged");
    }
    // The stopped process gets both signals at once, so the second arrives while it closes 200 logs.
    for signal in ["STOP", "TERM", "INT", "CONT"] {
        broker.signal(signal);
    }
    assert_eq!(broker.wait().0, Some(130));
    let restarted = Broker::start(&args);
    let mut client = restarted.connect();
    for partition in 0..200 {
        assert_eq!(client.read_all("many", partition), [(0, b"acknowledged".to_vec())]);
    }
    assert_eq!(restarted.stop().0, Some(0));
}

#[test]
fn the_memory_ceiling_limits_the_logs() {
    let broker = Broker::start(&["--memory-ceiling", "8M", "--topic", "orders:1"]);
    let mut client = broker.connect();
    client.produce("orders", 0, b"first");
    let before = broker.resident_bytes();
    let value = vec![7; 500_000];
    for offset in 1..200 {
        assert_eq!(client.produce("orders", 0, &value), offset);
    }
    let growth = broker.resident_bytes().saturating_sub(before);
    assert!(growth < 40 << 20, "{growth} bytes for 100 MB produced under a ceiling of 8 MiB");
    let (_, log) = broker.stop();
    assert!(
        log.contains("the logs exceed the memory ceiling of 8388608 bytes: orders-0 now starts at offset"),
        "{log}"
    );
}

#[test]
fn memory_stays_near_the_ceiling_with_many_partitions_or_a_slow_disk() {
    let directory = TempDir::new();
    for (store, acks) in [(&[][..], -1), (&["--data", directory.as_str()], 0)] {
        let mut broker =
            Broker::start(&[&["--memory-ceiling", "8M", "--topic", "t:200", "--actions", "-"], store].concat());
        let mut client = broker.connect();
        client.produce("t", 0, b"first");
        let before = broker.resident_bytes();
        client.acks = acks;
        if acks == 0 {
            assert_eq!(broker.act("slow-disk node=1 latency=1s"), "ok");
            client.socket.set_write_timeout(Some(std::time::Duration::from_millis(200))).unwrap();
        }
        for number in 0..1_600 {
            // The broker stops reading when its disk falls behind.
            if client.try_send_produce("t", number % 200, &[7; 100_000]).is_err() {
                break;
            }
            if acks != 0 {
                client.receive_ack();
            }
        }
        let growth = broker.peak_resident_bytes().saturating_sub(before);
        assert!(growth < 50 << 20, "{growth} bytes with acks={acks}");
    }
}

#[test]
fn the_directory_keeps_the_node_id() {
    let dir = TempDir::new();
    let id = |broker: &Broker| {
        let metadata: MetadataResponse = broker.connect().call(12, &MetadataRequest::default());
        (metadata.brokers[0].node_id, metadata.controller_id)
    };
    let broker = Broker::start(&["--config", "broker.id=5"]);
    assert_eq!(id(&broker), (5, 5));
    let broker = Broker::start(&["--data", dir.as_str(), "--config", "node.id=7"]);
    assert_eq!(id(&broker), (7, 7));
    assert_eq!(broker.stop().0, Some(0));
    let text = std::fs::read_to_string(dir.path().join("n7/d0/meta.properties")).unwrap();
    assert!(text.contains("\nnode.id=7\n"), "{text}");
    for args in [&["--data", dir.as_str()][..], &["--data", dir.as_str(), "--config", "broker.id=7"]] {
        let broker = Broker::start(args);
        assert_eq!(id(&broker), (7, 7));
        assert_eq!(broker.stop().0, Some(0));
    }
}
