//! A node with real sockets, and a store whose faults the tests control.

use std::net::{IpAddr, Ipv4Addr};
use std::path::PathBuf;
use std::sync::Mutex;
use std::sync::atomic::AtomicU32;
use std::sync::mpsc::channel;
use std::thread::JoinHandle;

use shore_base::Uuid;
use shore_broker::{Durability, NodeConfig, default_configs};
use shore_log::memory::MemoryStore;
use shore_sim::Disk;
use shore_wire::error::ErrorCode;

use super::*;
use crate::listener;
use crate::serve::{NODE, run_nodes};
use crate::store::tests::{FaultyStore, Health};
use client::Client;

#[path = "../../tests/it/client.rs"]
mod client;

const TOPIC: &str = "orders";

#[test]
fn a_crashed_node_restarts_with_all_acknowledged_records() {
    let running = RunningNode::start();
    let mut client = running.connect();
    let mut other = running.connect();
    for offset in 0..3 {
        assert_eq!(client.produce(TOPIC, 0, b"acknowledged"), offset);
    }
    assert_eq!(other.topics(), [(TOPIC.to_owned(), 1)]);
    running.set_health(Health::Panicking);
    client.send_produce(TOPIC, 0, b"never acknowledged");
    assert_eq!(client.receive_produce(), None, "the connection is closed");
    assert!(other.is_closed());
    let mut client = running.connect();
    let expected: Vec<_> = (0..3).map(|offset| (offset, b"acknowledged".to_vec())).collect();
    assert_eq!(client.read_all(TOPIC, 0), expected);
    assert_eq!(client.produce(TOPIC, 0, b"after"), 3);
    let (result, traces) = running.stop();
    assert_eq!(result, Ok(()));
    assert!(traces.len() == 1 && traces[0].contains("a test breaks the store"), "{traces:?}");
}

#[test]
fn writes_fail_while_the_disk_is_full_or_read_only() {
    let running = RunningNode::start();
    let mut client = running.connect();
    let mut other = running.connect();
    let mut acknowledged = Vec::new();
    for fault in [Health::Full, Health::ReadOnly] {
        acknowledged.push(client.produce(TOPIC, 0, b"acknowledged"));
        running.set_health(fault);
        for _ in 0..3 {
            client.send_produce(TOPIC, 0, b"refused");
            let result = client.receive_produce().expect("the connection stays open");
            assert_eq!(result, Err(ErrorCode::KafkaStorageError.code()), "{fault:?}");
        }
        // Reads still work.
        assert_eq!(other.topics(), [(TOPIC.to_owned(), 1)]);
        let read = other.read_all(TOPIC, 0);
        assert!(read.iter().map(|(offset, _)| offset).eq(&acknowledged), "{fault:?}: {read:?}");
        running.set_health(Health::Healthy);
    }
    acknowledged.push(client.produce(TOPIC, 0, b"acknowledged"));
    assert_eq!(acknowledged, [0, 1, 2], "rejected records have no offset");
    assert_eq!(running.stop(), (Ok(()), Vec::new()));
}

#[test]
fn an_idle_node_stops_in_the_iteration_that_notices_the_signal() {
    let stop = Arc::new(AtomicBool::new(false));
    let (mut resources, waker, config) = resources_on_a_free_port(Store::memory(), stop.clone());
    let mut world = World::new(config.seed);
    world.boot(config, Disk::External);
    let mut host = Host::new(&mut resources, world, None, Vec::new(), || {});
    let mut events = Events::with_capacity(8);
    host.run_until_idle().unwrap();
    while host.on_ready.is_some() {
        host.run_iteration(&mut events).unwrap();
    }
    stop.store(true, Ordering::Relaxed);
    waker.wake().unwrap();
    host.run_iteration(&mut events).unwrap();
    assert!(host.has_stopped);
}

/// Returns everything that a host needs to run a node.
fn resources_on_a_free_port(store: Store, stop: Arc<AtomicBool>) -> (Resources, Arc<Waker>, NodeConfig) {
    let listeners = listener::listen(&[IpAddr::V4(Ipv4Addr::LOCALHOST)], 0, "--port").unwrap();
    let address = listeners[0].local_addr().unwrap();
    let listeners = listeners.into_iter().map(|listener| ((NODE, ListenerId::FIRST), listener)).collect();
    let poll = Poll::new().unwrap();
    let waker = Resources::waker(&poll).unwrap();
    let limits = Limits { max_request_bytes: 1 << 20, max_connections: 10, max_idle: None, max_queued_bytes: 1 << 20 };
    let config = NodeConfig {
        node_id: NODE,
        cluster_id: Uuid([1; 16]),
        directory: "n1/d0".into(),
        advertised_host: "127.0.0.1".to_owned(),
        advertised_port: address.port(),
        static_configs: default_configs(1),
        durability: Durability::Written,
        cache_bytes: 1 << 20,
        memory_ceiling_bytes: None,
        seed: 1,
        secret: Default::default(),
    };
    (Resources::new(poll, waker.clone(), listeners, store, Buffers::default(), stop, limits).unwrap(), waker, config)
}

struct RunningNode {
    address: String,
    health: Arc<Mutex<Health>>,
    stop: Arc<AtomicBool>,
    waker: Arc<Waker>,
    traces: PathBuf,
    thread: JoinHandle<Result<(), String>>,
}

impl RunningNode {
    fn start() -> Self {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let name = format!("shore-host-{}-{}", std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
        let traces = std::env::temp_dir().join(name);
        std::fs::create_dir_all(&traces).unwrap();
        let stop = Arc::new(AtomicBool::new(false));
        let health = Arc::new(Mutex::new(Health::Healthy));
        let store = Store::Faulty(FaultyStore { store: MemoryStore::new(), health: health.clone() });
        let (mut resources, waker, config) = resources_on_a_free_port(store, stop.clone());
        let address = resources.listeners[0].1.local_addr().unwrap();
        let (ready, is_ready) = channel();
        let trace_directory = traces.clone();
        let thread = std::thread::spawn(move || {
            run_nodes(&mut resources, &[config], &[(TOPIC.to_owned(), 1)], &trace_directory, move || {
                let _ = ready.send(());
            })
        });
        is_ready.recv().expect("the node is ready");
        Self { address: address.to_string(), health, stop, waker, traces, thread }
    }

    fn connect(&self) -> Client {
        Client::connect(&self.address)
    }

    fn set_health(&self, health: Health) {
        *self.health.lock().unwrap() = health;
    }

    /// Stops the node. Returns its result and the saved traces.
    fn stop(self) -> (Result<(), String>, Vec<String>) {
        self.stop.store(true, Ordering::Relaxed);
        self.waker.wake().unwrap();
        let result = self.thread.join().expect("the host catches panics");
        let files = std::fs::read_dir(&self.traces).unwrap();
        let traces = files.map(|file| std::fs::read_to_string(file.unwrap().path()).unwrap()).collect();
        std::fs::remove_dir_all(&self.traces).unwrap();
        (result, traces)
    }
}
