//! Invalid and greedy clients. They must not stop the broker, use much memory or disturb other clients.

use std::io::Write;

use crate::broker::Broker;
use crate::client::Client;

/// How much the broker's memory may grow in a test.
const MAX_GROWTH: u64 = 64 << 20;

/// Encodes a request with a client id.
fn request(key: i16, version: i16, flexible: bool, body: &[u8]) -> Vec<u8> {
    let mut frame = [&key.to_be_bytes()[..], &version.to_be_bytes(), &1_i32.to_be_bytes()].concat();
    frame.extend([0, 1, b'x']);
    if flexible {
        frame.push(0);
    }
    frame.extend(body);
    [&(frame.len() as i32).to_be_bytes()[..], &frame].concat()
}

/// Frames with invalid lengths, keys or versions.
fn invalid_frames() -> Vec<(&'static str, Vec<u8>)> {
    let huge = [0x7f, 0xff, 0xff, 0xff];
    let produce = [&[0xff, 0xff, 0xff, 0xff, 0, 0, 0, 1][..], &huge].concat();
    let batch = {
        // One topic `t`, one partition, records of a batch that claims 2 GiB.
        let mut body = vec![0xff, 0xff, 0xff, 0xff, 0, 0, 0, 1, 0, 0, 0, 1, 0, 1, b't', 0, 0, 0, 1, 0, 0, 0, 0];
        let records = [&[0; 8][..], &huge, &[0; 4], &[2], &[0; 44]].concat();
        body.extend((records.len() as i32).to_be_bytes());
        body.extend(records);
        body
    };
    vec![
        ("a negative length", vec![0xff; 4]),
        ("a length of 2 GiB", huge.to_vec()),
        ("one byte more than socket.request.max.bytes", (100 * 1024 * 1024_i32 + 1).to_be_bytes().to_vec()),
        ("an empty frame", vec![0; 4]),
        ("a frame that ends within its header", vec![0, 0, 0, 3, 0, 3, 0]),
        ("a client id longer than its frame", vec![0, 0, 0, 10, 0, 3, 0, 1, 0, 0, 0, 1, 0x7f, 0xff]),
        ("an unknown key", request(999, 0, false, &[])),
        ("a negative key", request(-1, 0, false, &[])),
        ("an unknown version", request(0, 99, true, &[])),
        ("Metadata of 2^31-1 topics", request(3, 1, false, &huge)),
        ("Metadata of 2^28 topics in few bytes", request(3, 12, true, &[0xff, 0xff, 0xff, 0xff, 0x0f])),
        ("Produce to 2^31-1 topics", request(0, 3, false, &produce)),
        ("a batch of 2 GiB", request(0, 3, false, &batch)),
        ("Fetch of 2^31-1 topics", request(1, 4, false, &[&[0; 17][..], &huge].concat())),
        ("2^28 tagged fields", request(18, 3, true, &[2, b'a', 2, b'b', 0xff, 0xff, 0xff, 0xff, 0x0f])),
        (
            "JoinGroup with 2^31-1 protocols",
            request(11, 1, false, &[&[0, 1, b'g', 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, b'c'][..], &huge].concat()),
        ),
    ]
}

#[test]
fn invalid_frames_use_no_memory() {
    let broker = Broker::start(&["--topic", "orders:1"]);
    let mut healthy = broker.connect();
    healthy.produce("orders", 0, b"before");
    let before = broker.resident_bytes();
    for (description, frame) in invalid_frames() {
        // With many clients at once, the memory that each one needs briefly adds up.
        let mut clients: Vec<Client> = (0..20).map(|_| broker.connect()).collect();
        for client in &mut clients {
            client.send(&frame);
        }
        for client in &mut clients {
            // Some of the frames are valid requests and get a response before the broker closes the connection.
            let _ = client.socket.shutdown(std::net::Shutdown::Write);
            while client.receive().is_some() {}
        }
        assert_eq!(healthy.topics(), [("orders".to_owned(), 1)], "after {description}");
    }
    let growth = broker.peak_resident_bytes().saturating_sub(before);
    assert!(growth < MAX_GROWTH, "{growth} bytes");
    assert_eq!(healthy.produce("orders", 0, b"after"), 1);
    assert_eq!(broker.stop().0, Some(0));
}

#[test]
fn clients_with_other_protocols_are_disconnected_and_logged() {
    let broker = Broker::start(&[]);
    for first in [
        &b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"[..],
        b"POST /topics HTTP/1.1\r\n",
        &[0x16, 0x03, 0x01, 0x02, 0x00, 0x01],
    ] {
        let mut client = broker.connect();
        client.send(first);
        assert!(client.is_closed());
    }
    let (code, log) = broker.stop();
    assert_eq!(code, Some(0));
    assert_eq!(log.matches("the client speaks HTTP, not Kafka's protocol").count(), 2, "{log}");
    assert_eq!(log.matches("the client speaks TLS, but the listener does not").count(), 1, "{log}");
}

#[test]
fn incomplete_frames_use_only_the_memory_of_their_bytes() {
    let broker = Broker::start(&["--topic", "orders:1"]);
    let before = broker.resident_bytes();
    // Each client announces the largest allowed frame and sends only a part.
    let mut clients: Vec<Client> = (0..200).map(|_| broker.connect()).collect();
    for client in &mut clients {
        client.send(&(100 * 1024 * 1024_i32).to_be_bytes());
        client.send(&[0; 1_000]);
    }
    let mut healthy = broker.connect();
    let rest = {
        let mut frame = request(3, 1, false, &[0, 0, 0, 0]);
        let second = frame.split_off(7);
        healthy.send(&frame);
        second
    };
    assert_eq!(broker.connect().produce("orders", 0, b"meanwhile"), 0);
    healthy.send(&rest);
    assert!(healthy.receive().is_some());
    let growth = broker.resident_bytes().saturating_sub(before);
    assert!(growth < MAX_GROWTH, "{growth} bytes for {} incomplete frames", clients.len());
}

#[test]
fn a_client_that_never_completes_a_request_is_idle() {
    let broker = Broker::start(&["--config", "connections.max.idle.ms=300"]);
    let mut silent = broker.connect();
    let mut slow = broker.connect();
    slow.socket.set_nodelay(true).unwrap();
    slow.send(&1_000_000_i32.to_be_bytes());
    // The client keeps sending single bytes until the broker closes the connection.
    while slow.socket.write_all(b"x").is_ok() {}
    assert!(silent.is_closed());
    let (_, log) = broker.stop();
    let is_idle = |line: &&str| line.ends_with("idle for more than 300 ms (connections.max.idle.ms)");
    assert_eq!(log.lines().filter(is_idle).flat_map(|line| line.matches("127.0.0.1:")).count(), 2, "{log}");
}

#[test]
fn idle_connections_do_not_disturb_busy_ones() {
    let broker = Broker::start(&["--topic", "orders:1"]);
    let before = broker.resident_bytes();
    rlimit::increase_nofile_limit(4_000).unwrap();
    let mut idle: Vec<Client> = (0..2_000).map(|_| broker.connect()).collect();
    for client in &mut idle {
        assert_eq!(client.topics().len(), 1);
    }
    let mut busy: Vec<Client> = (0..200).map(|_| broker.connect()).collect();
    let mut offsets = Vec::new();
    for _ in 0..10 {
        for client in &mut busy {
            client.send_produce("orders", 0, b"busy");
        }
        offsets.extend(busy.iter_mut().map(|client| client.receive_ack().unwrap()));
    }
    offsets.sort_unstable();
    assert!(offsets.into_iter().eq(0..2_000), "each record has its own offset");
    let growth = broker.resident_bytes().saturating_sub(before);
    assert!(growth < 32 << 20, "{growth} bytes for {} connections", idle.len() + busy.len());
    assert!(idle.iter_mut().all(|client| client.topics().len() == 1), "idle connections still work");
}

#[test]
fn connections_above_the_limit_are_refused() {
    let broker = Broker::start(&["--config", "max.connections=3"]);
    let mut connected: Vec<Client> = (0..3).map(|_| broker.connect()).collect();
    for client in &mut connected {
        assert_eq!(client.topics(), []);
    }
    assert!(broker.connect().is_closed());
    for client in &mut connected {
        assert_eq!(client.topics(), []);
    }
    let (_, log) = broker.stop();
    assert!(log.contains("max.connections=3 are open"), "{log}");
}

#[test]
fn a_client_that_reads_no_responses_cannot_fill_the_memory() {
    let broker = Broker::start(&["--topic", "orders:1"]);
    let mut healthy = broker.connect();
    for _ in 0..8 {
        healthy.produce("orders", 0, &vec![7; 500_000]);
    }
    let before = broker.resident_bytes();
    // Each of 20 clients tries to send 1,000 requests for 4 MB and reads no response.
    let frame = fetch_everything();
    let mut greedy: Vec<Client> = (0..20).map(|_| broker.connect()).collect();
    for client in &mut greedy {
        client.socket.set_nonblocking(true).unwrap();
        for _ in 0..1_000 {
            if client.socket.write(&frame).is_err() {
                break;
            }
        }
    }
    assert_eq!(healthy.produce("orders", 0, b"after"), 8);
    let growth = broker.resident_bytes().saturating_sub(before);
    assert!(growth < MAX_GROWTH, "{growth} bytes for unread responses");
}

/// Two megabytes for the largest request, and for all queued ones.
const SMALL_QUEUE: [&str; 4] =
    ["--config", "socket.request.max.bytes=2000000", "--config", "queued.max.request.bytes=2000000"];

#[test]
fn unread_responses_of_many_clients_have_a_common_limit() {
    let broker = Broker::start(&[&SMALL_QUEUE[..], &["--topic", "orders:1"]].concat());
    let mut healthy = broker.connect();
    for _ in 0..16 {
        healthy.produce("orders", 0, &vec![7; 500_000]);
    }
    let mut greedy: Vec<Client> = (0..20).map(|_| broker.connect()).collect();
    for client in &mut greedy {
        client.send(&fetch_everything());
    }
    // The broker has responded to all of them once the last one has a byte to read, or is closed.
    for client in &greedy {
        drop(client.socket.peek(&mut [0]));
    }
    assert_eq!(healthy.produce("orders", 0, b"after"), 16);
    let (_, log) = broker.stop();
    assert!(log.contains("too many responses are unread"), "{log}");
}

#[test]
fn waiting_fetches_do_not_block_the_request_queue_for_ever() {
    let limits = [&SMALL_QUEUE[..], &["--config", "connections.max.idle.ms=1000", "--topic", "orders:1"]].concat();
    let broker = Broker::start(&limits);
    // Bytes after the end of a request are ignored.
    let mut body = endless_fetch_body();
    body.resize(300_000, 0);
    let mut waiting = Vec::new();
    for _ in 0..7 {
        let mut client = broker.connect();
        client.topics();
        client.send(&request(1, 4, false, &body));
        waiting.push(client);
    }
    // The last fetch fills the queue. The broker makes room by closing the connections that have waited too long.
    assert!(waiting[0].is_closed());
    assert_eq!(broker.connect().topics(), [("orders".to_owned(), 1)]);
    let (_, log) = broker.stop();
    assert!(log.contains("its waiting requests block all others"), "{log}");
}

#[test]
fn a_client_that_leaves_during_a_fetch_is_disconnected() {
    let broker = Broker::start(&["--config", "connections.max.idle.ms=300", "--topic", "orders:1"]);
    let mut client = broker.connect();
    client.send(&request(1, 4, false, &endless_fetch_body()));
    client.socket.shutdown(std::net::Shutdown::Write).unwrap();
    assert!(client.is_closed());
}

#[test]
fn many_fetches_from_files_do_not_load_at_once() {
    let directory = crate::broker::TempDir::new();
    let files = ["--data", directory.as_str(), "--memory-ceiling", "1M", "--topic", "orders:1"];
    let broker = Broker::start(&[&SMALL_QUEUE[..], &files].concat());
    let mut healthy = broker.connect();
    for _ in 0..32 {
        healthy.produce("orders", 0, &vec![7; 500_000]);
    }
    let mut greedy: Vec<Client> = (0..300).map(|_| broker.connect()).collect();
    for client in &mut greedy {
        drop(client.topics());
    }
    for client in &mut greedy {
        client.send(&fetch_everything());
    }
    for client in &greedy {
        drop(client.socket.peek(&mut [0]));
    }
    assert!(broker.peak_resident_bytes() < 512 << 20, "{} bytes", broker.peak_resident_bytes());
}

/// The body of a Fetch request whose `max.wait.ms` and `min.bytes` are at their maximum.
fn endless_fetch_body() -> Vec<u8> {
    let mut body = fetch_everything().split_off(15);
    body[4..12].copy_from_slice(&[0x7f, 0xff, 0xff, 0xff].repeat(2));
    body
}

/// A Fetch request for all records in `orders`.
fn fetch_everything() -> Vec<u8> {
    let mut body = vec![0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0, 0, 0, 0, 0];
    body.extend((64_i32 << 20).to_be_bytes());
    body.push(0);
    body.extend([0, 0, 0, 1, 0, 6]);
    body.extend(b"orders");
    body.extend([0, 0, 0, 1, 0, 0, 0, 0]);
    body.extend(0_i64.to_be_bytes());
    body.extend((8_i32 << 20).to_be_bytes());
    request(1, 4, false, &body)
}
