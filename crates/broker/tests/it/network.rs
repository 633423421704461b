//! Several nodes on memory stores. Messages between them arrive at once, and tests can send requests to any of them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytes::Bytes;
use shore_base::{ConnId, Duration, Instant, NodeId, WallTime};
use shore_broker::{Input, ListenerId, Node, NodeAddress, NodeConfig, Output, Peer};
use shore_log::memory::MemoryStore;
use shore_log::storage::{StoreCall, StoreOp};
use shore_wire::frame;
use shore_wire::messages::{KafkaRequest, KafkaResponse, RequestResponsePair};

use crate::harness::{WALL, config};

pub const CONTROLLERS: [i32; 3] = [101, 102, 103];

/// The id of the test as the sender of a request. The port of every node is its id.
const CLIENT: i32 = -1;

pub struct Network {
    pub members: BTreeMap<i32, Member>,
    /// The nodes that no other node can reach.
    isolated: BTreeSet<i32>,
    now: Instant,
    links: Vec<Link>,
    next_conn: u64,
    inputs: VecDeque<(i32, Input)>,
    response: Option<Bytes>,
}

pub struct Member {
    pub config: NodeConfig,
    pub store: MemoryStore,
    /// `None` while the node is down.
    pub node: Option<Node>,
    /// Why the node has stopped itself.
    pub failure: Option<String>,
    pub log: Vec<String>,
    /// The node is killed instead of executing the store op after this many others.
    pub ops_until_kill: Option<usize>,
}

/// A connection: each end is a node and its id for the connection.
#[derive(Clone, Copy)]
struct Link {
    from: (i32, ConnId),
    to: (i32, ConnId),
}

impl Network {
    /// Starts three controllers and these brokers, and waits until they are ready.
    pub fn start(brokers: &[i32], configs: &[(&str, &str)]) -> Self {
        let addresses = |ids: &[i32]| -> Vec<NodeAddress> {
            ids.iter().map(|&id| NodeAddress { id: NodeId(id), host: "host".to_owned(), port: id as u16 }).collect()
        };
        let mut template = config();
        template.static_configs.extend(configs.iter().map(|&(name, value)| (name.into(), value.into())));
        let member = |config: NodeConfig| {
            let store = MemoryStore::default();
            (
                config.node_id.0,
                Member { config, store, node: None, failure: None, log: Vec::new(), ops_until_kill: None },
            )
        };
        let mut network = Self {
            members: template.cluster(&addresses(brokers), &addresses(&CONTROLLERS)).into_iter().map(member).collect(),
            isolated: BTreeSet::new(),
            now: Instant::ZERO,
            links: Vec::new(),
            next_conn: 0,
            inputs: VecDeque::new(),
            response: None,
        };
        network.restart_all();
        network
    }

    pub fn member(&mut self, id: i32) -> &mut Member {
        self.members.get_mut(&id).unwrap()
    }

    pub fn node(&self, id: i32) -> &Node {
        let member = &self.members[&id];
        member.node.as_ref().unwrap_or_else(|| panic!("node {id} is down: {:?}", member.failure))
    }

    pub fn kill(&mut self, id: i32) {
        self.member(id).node = None;
        self.inputs.retain(|(to, _)| *to != id);
        self.close_links(|link| link.from.0 == id || link.to.0 == id);
    }

    /// Kills a node if it runs, and starts it.
    pub fn restart(&mut self, id: i32) {
        self.kill(id);
        let now = self.now;
        let member = self.member(id);
        member.config.seed = member.config.seed.wrapping_add(1);
        member.node = Some(Node::new(member.config.clone(), now, WallTime::from_millis(WALL)).unwrap());
        self.inputs.push_back((id, Input::Wake));
    }

    pub fn restart_all(&mut self) {
        for id in self.members.keys().copied().collect::<Vec<_>>() {
            self.restart(id);
        }
        self.advance(10);
    }

    pub fn isolate(&mut self, id: i32) {
        self.isolated.insert(id);
        self.close_links(|link| link.from.0 == id || link.to.0 == id);
    }

    pub fn heal(&mut self) {
        self.isolated.clear();
    }

    pub fn advance(&mut self, seconds: u64) {
        let end = self.now + Duration::from_secs(seconds);
        loop {
            self.deliver();
            let wake = |(&id, member): (&i32, &Member)| Some((member.node.as_ref()?.next_wake()?.0, id));
            let Some((at, id)) = self.members.iter().filter_map(wake).min().filter(|(at, _)| *at <= end) else { break };
            self.now = self.now.max(at);
            self.inputs.push_back((id, Input::Wake));
        }
        self.now = end;
    }

    /// Sends a request to a node's only listener, and waits for the response.
    pub fn call<M>(&mut self, id: i32, version: i16, request: &M) -> M::Response
    where
        M: KafkaRequest + RequestResponsePair<Response: KafkaResponse>,
    {
        self.send(id, version, request);
        self.wait_for_response(version)
    }

    pub fn send(&mut self, id: i32, version: i16, request: &impl KafkaRequest) {
        let conn = self.connect((CLIENT, ConnId(0)), id);
        let frame = frame::encode_request(0, Some("test"), version, request).unwrap().body();
        self.inputs.push_back((id, Input::Request { conn, frame }));
        self.deliver();
    }

    pub fn wait_for_response<R: KafkaResponse>(&mut self, version: i16) -> R {
        for _ in 0..30 {
            if self.response.is_none() {
                self.advance(1);
            }
        }
        self.close_links(|link| link.from.0 == CLIENT);
        frame::decode_response(self.response.take().expect("a response"), version).unwrap().1
    }

    fn connect(&mut self, from: (i32, ConnId), to: i32) -> ConnId {
        self.next_conn += 1;
        let conn = ConnId(self.next_conn);
        let listener = if CONTROLLERS.contains(&to) { ListenerId::Controller } else { ListenerId::FIRST };
        self.links.push(Link { from, to: (to, conn) });
        self.inputs.push_back((to, Input::Connected { conn, listener, peer: Peer::outside("/127.0.0.1") }));
        conn
    }

    fn close_links(&mut self, is_closed: impl Fn(&Link) -> bool) {
        for Link { from, to } in self.links.extract_if(.., |link| is_closed(link)) {
            self.inputs.push_back((from.0, Input::ChannelClosed { conn: from.1 }));
            self.inputs.push_back((to.0, Input::Disconnected { conn: to.1 }));
        }
    }

    fn deliver(&mut self) {
        while let Some((id, input)) = self.inputs.pop_front() {
            let Some(node) = self.members.get_mut(&id).and_then(|member| member.node.as_mut()) else { continue };
            node.handle(self.now, input);
            while let Some(output) = self.member(id).node.as_mut().and_then(Node::poll) {
                self.handle_output(id, output);
            }
        }
    }

    fn handle_output(&mut self, id: i32, output: Output) {
        match output {
            Output::Dial { conn, port, .. } => {
                let to = i32::from(port);
                if self.members[&to].node.is_none() || self.isolated.contains(&id) || self.isolated.contains(&to) {
                    return self.inputs.push_back((id, Input::ChannelClosed { conn }));
                }
                self.connect((id, conn), to);
                self.inputs.push_back((id, Input::ChannelOpened { conn }));
            }
            Output::Send { conn, frame } => {
                let to = self.links.iter().find(|link| link.from == (id, conn)).map(|link| link.to);
                self.inputs.extend(to.map(|(to, conn)| (to, Input::Request { conn, frame })));
            }
            Output::Respond { conn, frame } => {
                match self.links.iter().find(|link| link.to == (id, conn)).map(|link| link.from) {
                    Some((CLIENT, _)) => self.response = Some(frame.body()),
                    Some((to, conn)) => self.inputs.push_back((to, Input::Response { conn, frame: frame.body() })),
                    None => {}
                }
            }
            Output::Disconnect { conn } => self.close_links(|link| link.from == (id, conn)),
            Output::Close { conn, .. } => self.close_links(|link| link.to == (id, conn)),
            Output::Store(StoreCall::Store { token, ops }) => {
                let member = self.member(id);
                let allowed = member.ops_until_kill.unwrap_or(usize::MAX);
                member.ops_until_kill = member.ops_until_kill.and_then(|left| left.checked_sub(ops.len()));
                let is_killed = allowed < ops.len();
                let ops: Vec<StoreOp> = ops.into_iter().take(allowed).collect();
                let reply = member.store.execute(StoreCall::Store { token, ops });
                assert_eq!(reply.error(), None, "node {id}");
                if is_killed { self.kill(id) } else { self.inputs.push_back((id, Input::Store(reply))) }
            }
            Output::Store(call) => {
                let reply = self.member(id).store.execute(call);
                self.inputs.push_back((id, Input::Store(reply)));
            }
            Output::BootFailed { reason } => {
                self.member(id).failure = Some(reason);
                self.kill(id);
            }
            Output::AclNeeded(_) => {}
            Output::Log(line) => self.member(id).log.push(line),
            Output::Event(_) | Output::Ready | Output::Stopped => {}
        }
    }
}
