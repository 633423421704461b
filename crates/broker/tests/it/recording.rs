//! Apache Kafka traffic that tests/oracle has recorded, and one of our nodes, which replaces one of the recorded nodes.

use std::collections::BTreeMap;

use bytes::Bytes;
use shore_base::{ConnId, Instant, WallTime};
use shore_broker::{Input, Node, NodeConfig, Output};
use shore_log::memory::MemoryStore;
use shore_log::storage::{StoreCall, StoreOp, Token};
use shore_wire::frame;
use shore_wire::messages::KafkaRequest;

use crate::harness::WALL;

pub struct Recording {
    pub voters: &'static str,
    pub directories: Vec<&'static str>,
    pub exchanges: Vec<Exchange>,
}

/// A request from one node to another, and its response.
#[derive(Debug)]
pub struct Exchange {
    pub requested_at: Instant,
    pub responded_at: Instant,
    pub from: i32,
    pub to: i32,
    pub api: &'static str,
    pub version: i16,
    pub request: Bytes,
    pub response: Bytes,
}

impl Recording {
    pub fn read(text: &'static str) -> Self {
        let mut lines = text.lines().filter(|line| !line.starts_with('#'));
        let voters = lines.next().unwrap();
        let directories = lines.next().unwrap().split(',').collect();
        let mut exchanges = Vec::new();
        while let Some(head) = lines.next() {
            let words: Vec<&str> = head.split([' ', ':']).filter(|word| !word.is_empty()).collect();
            let [requested_at, responded_at, from, "to", to, api, version] = words[..] else { panic!("{head}") };
            let at = |text: &str| Instant::from_millis(text.parse().unwrap());
            exchanges.push(Exchange {
                requested_at: at(requested_at),
                responded_at: at(responded_at),
                from: from.parse().unwrap(),
                to: to.parse().unwrap(),
                api,
                version: version.parse().unwrap(),
                request: decode_hex(lines.next().unwrap()),
                response: decode_hex(lines.next().unwrap()),
            });
        }
        Self { voters, directories, exchanges }
    }
}

fn decode_hex(hex: &str) -> Bytes {
    let hex = hex.trim();
    (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect()
}

pub fn decode_request<M: KafkaRequest>(version: i16, request: &Bytes) -> M {
    let (_, body) = frame::decode_request_head(request).unwrap();
    frame::decode_request(body, version).unwrap()
}

/// One of our nodes, which replaces a recorded node.
pub struct ReplayNode {
    pub node: Node,
    store: MemoryStore,
    pub now: Instant,
    /// The ports at the other ends of the node's connections.
    pub ports: BTreeMap<ConnId, u16>,
    /// Requests that the recorded nodes have not received yet.
    pub sent: Vec<(ConnId, Bytes)>,
    pub responses: Vec<(ConnId, Bytes)>,
}

impl ReplayNode {
    pub fn start(mut config: NodeConfig, voters: &str, directory: &str, now: Instant) -> Self {
        config.static_configs.insert("controller.quorum.voters".to_owned(), voters.to_owned());
        let id = config.node_id;
        let cluster = config.cluster_id;
        let text = format!("version=1\nnode.id={id}\ncluster.id={cluster}\ndirectory.id={directory}\n");
        let op = StoreOp::Replace { file: config.directory.join("meta.properties"), bytes: text.into() };
        let mut store = MemoryStore::default();
        store.execute(StoreCall::Store { token: Token(0), ops: vec![op] });
        let node = Node::new(config, now, WallTime::from_millis(WALL)).unwrap();
        Self { node, store, now, ports: BTreeMap::new(), sent: Vec::new(), responses: Vec::new() }
    }

    pub fn input(&mut self, input: Input) {
        self.node.handle(self.now, input);
        while let Some(output) = self.node.poll() {
            match output {
                Output::Respond { conn, frame } => self.responses.push((conn, frame.body())),
                Output::Dial { conn, port, .. } => {
                    self.ports.insert(conn, port);
                    self.node.handle(self.now, Input::ChannelOpened { conn });
                }
                Output::Send { conn, frame } => self.sent.push((conn, frame)),
                Output::Disconnect { conn } => self.sent.retain(|(sent, _)| *sent != conn),
                Output::Store(call) => {
                    let reply = self.store.execute(call);
                    self.node.handle(self.now, Input::Store(reply));
                }
                Output::Ready | Output::Event(_) | Output::AclNeeded(_) | Output::Log(_) => {}
                Output::Close { .. } | Output::BootFailed { .. } | Output::Stopped => panic!("{output:?}"),
            }
        }
    }

    pub fn advance(&mut self, to: Instant) {
        while let Some((at, _)) = self.node.next_wake().filter(|(at, _)| *at <= to) {
            self.now = self.now.max(at);
            self.input(Input::Wake);
        }
        self.now = self.now.max(to);
    }

    /// Delivers a recorded response.
    pub fn respond(&mut self, conn: ConnId, request: &Bytes, response: &Bytes) {
        let correlation_id = &request[4..8];
        self.input(Input::Response { conn, frame: [correlation_id, &response[4..]].concat().into() });
    }
}
