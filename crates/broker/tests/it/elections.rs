//! Replays the traffic between three Apache Kafka controllers while one of them stopped and another was killed. Our
//! quorum replaces one controller at a time: it gets the recorded messages, and has to send the same ones.

use std::collections::BTreeMap;
use std::fmt::Debug;

use bytes::Bytes;
use shore_base::{ConnId, Duration, Instant, NodeId};
use shore_broker::{Input, ListenerId, Node, Peer};
use shore_wire::frame;
use shore_wire::messages::fetch_response::PartitionData;
use shore_wire::messages::{
    BeginQuorumEpochRequest, EndQuorumEpochRequest, FetchRequest, FetchResponse, KafkaRequest, KafkaResponse,
    RequestResponsePair, VoteRequest,
};

use crate::harness::config;
use crate::recording::{Exchange, Recording, ReplayNode, decode_request};

/// The timeouts of the three controllers in milliseconds, for elections and for fetches.
const TIMEOUTS: [u64; 3] = [1000, 2500, 4000];
/// How much later than its timeout a busy JVM may act.
const JVM_DELAY_MS: u64 = 500;

#[test]
fn our_quorum_elects_like_apache_kafka() {
    let mut recording = Recording::read(include_str!("elections.txt"));
    // Before the first election, the controllers look for a leader in an arbitrary order.
    let first = recording.exchanges.iter().position(|exchange| exchange.api != "Fetch").unwrap();
    recording.exchanges.drain(..first);
    let compared = [1, 2, 3].map(|id| recording.replay(id));
    assert!(compared.iter().sum::<usize>() >= 100, "{compared:?} messages were compared");
}

impl Recording {
    fn port(&self, id: i32) -> u16 {
        let voter = self.voters.split(',').nth(id as usize - 1).unwrap();
        voter.rsplit(':').next().unwrap().parse().unwrap()
    }

    /// Whether a controller sent a fetch before it had handled another message. Our quorum handles messages at once,
    /// and can send another fetch.
    fn raced_with_other_request(&self, fetch: &Exchange) -> bool {
        let mut others = self.exchanges.iter().filter(|other| other.to == fetch.from && other.api != "Fetch");
        fetch.api == "Fetch"
            && others.any(|other| other.requested_at <= fetch.requested_at && fetch.requested_at <= other.responded_at)
    }

    /// Whether a controller fetched the same records again, because another message came before the response.
    fn is_refetched(&self, fetch: &Exchange) -> bool {
        let mut later =
            self.exchanges.iter().filter(|other| other.from == fetch.from && other.requested_at > fetch.requested_at);
        let next = later.find(|other| other.api == "Fetch");
        fetch.has_records() && next.is_some_and(|next| next.fetch_offset() == fetch.fetch_offset())
    }

    /// Replays the recording with our quorum as controller `id`, until it becomes the leader. Returns how many of its
    /// messages were compared.
    fn replay(&self, id: i32) -> usize {
        let of_node = self.exchanges.iter().filter(|exchange| (exchange.from == id) != (exchange.to == id));
        let of_node = of_node.filter(|exchange| exchange.to == id || !self.is_refetched(exchange));
        let mut events = Vec::new();
        for (number, exchange) in of_node.enumerate() {
            events.push((exchange.requested_at, false, number, exchange));
            events.extend((exchange.from == id).then_some((exchange.responded_at, true, number, exchange)));
        }
        // The sort is stable, so a response stays behind its request if both have the same time.
        events.sort_by_key(|(at, ..)| *at);

        let mut controller = ReplayNode::start_controller(id, self, events[0].0);
        // The connections on which our quorum waits for responses, by the number of the exchange.
        let mut waiting = BTreeMap::new();
        let mut compared = 0;
        for (at, is_response, number, exchange) in events {
            controller.advance(at);
            if is_response {
                if let Some((conn, request)) = waiting.remove(&number) {
                    controller.respond(conn, &request, &exchange.response);
                }
                continue;
            }
            if exchange.to == id {
                let response = controller.call(exchange);
                // Successful fetches are not compared, because our leader's log has different records.
                if exchange.api != "Fetch" || exchange.is_refused_fetch() {
                    let response =
                        response.unwrap_or_else(|| panic!("controller {id} does not respond to {exchange:?}"));
                    assert_eq!(exchange.response_text(&response), exchange.response_text(&exchange.response));
                    compared += 1;
                }
                continue;
            }
            // While their leader is down, the controllers fetch from each other at random. Waiting for each of these
            // fetches would move our clock ahead of the recording.
            let known = controller.node.view().controller;
            if exchange.is_refused_fetch() && exchange.fetched_leader() == Some((known.leader, known.epoch)) {
                continue;
            }
            let sent = controller.next_request(exchange, self.port(exchange.to));
            let actual = sent.as_ref().map(|(_, sent)| exchange.request_text(sent));
            let expected = exchange.request_text(&exchange.request);
            // Without a leader, each controller fetches from the others in an arbitrary order.
            if actual.as_ref() != Some(&expected)
                && (exchange.is_refused_fetch() || self.raced_with_other_request(exchange))
            {
                continue;
            }
            assert_eq!(actual, Some(expected), "controller {id} at {:?}", exchange.requested_at);
            waiting.extend(sent.map(|sent| (number, sent)));
            compared += 1;
            if exchange.api == "BeginQuorumEpoch" {
                break;
            }
        }
        compared
    }
}

impl Exchange {
    fn fetched(&self) -> Option<PartitionData> {
        let response =
            (self.api == "Fetch").then(|| frame::decode_response::<FetchResponse>(self.response.clone(), self.version));
        response.map(|response| response.unwrap().1.responses.remove(0).partitions.remove(0))
    }

    fn is_refused_fetch(&self) -> bool {
        self.fetched().is_some_and(|fetched| fetched.error_code != 0)
    }

    fn fetched_leader(&self) -> Option<(Option<i32>, i32)> {
        let leader = self.fetched()?.current_leader;
        Some((Some(leader.leader_id).filter(|&id| id >= 0), leader.leader_epoch))
    }

    fn has_records(&self) -> bool {
        self.fetched().is_some_and(|fetched| fetched.records.is_some_and(|records| !records.is_empty()))
    }

    fn fetch_offset(&self) -> i64 {
        decode_request::<FetchRequest>(self.version, &self.request).topics[0].partitions[0].fetch_offset
    }

    fn request_text(&self, request: &Bytes) -> String {
        match self.api {
            "Fetch" => request_text::<FetchRequest>(self.version, request),
            "Vote" => request_text::<VoteRequest>(self.version, request),
            "BeginQuorumEpoch" => request_text::<BeginQuorumEpochRequest>(self.version, request),
            "EndQuorumEpoch" => request_text::<EndQuorumEpochRequest>(self.version, request),
            other => panic!("{other}"),
        }
    }

    fn response_text(&self, response: &Bytes) -> String {
        match self.api {
            "Fetch" => response_text::<FetchRequest>(self.version, response),
            "Vote" => response_text::<VoteRequest>(self.version, response),
            "BeginQuorumEpoch" => response_text::<BeginQuorumEpochRequest>(self.version, response),
            "EndQuorumEpoch" => response_text::<EndQuorumEpochRequest>(self.version, response),
            other => panic!("{other}"),
        }
    }
}

fn request_text<M: KafkaRequest + Debug>(version: i16, request: &Bytes) -> String {
    format!("{:#?}", decode_request::<M>(version, request))
}

fn response_text<M: RequestResponsePair<Response: KafkaResponse + Debug>>(version: i16, response: &Bytes) -> String {
    format!("{:#?}", frame::decode_response::<M::Response>(response.clone(), version).unwrap().1)
}

impl ReplayNode {
    fn start_controller(id: i32, recording: &Recording, now: Instant) -> Self {
        let mut config = config();
        let at = id as usize - 1;
        config.node_id = NodeId(id);
        // Our timers must not expire before the recorded ones, or a vote that arrives in between gets another response.
        // The election timeout is random, up to twice its config.
        for (name, value) in [
            ("process.roles", "controller".to_owned()),
            ("controller.quorum.election.timeout.ms", (2 * TIMEOUTS[at] + JVM_DELAY_MS).to_string()),
            ("controller.quorum.fetch.timeout.ms", (TIMEOUTS[at] + JVM_DELAY_MS).to_string()),
        ] {
            config.static_configs.insert(name.to_owned(), value);
        }
        let mut controller = Self::start(config, recording.voters, recording.directories[at], now);
        for peer in 1..=3 {
            let conn = ConnId(peer);
            let peer = Peer::outside("127.0.0.1");
            controller.input(Input::Connected { conn, listener: ListenerId::Controller, peer });
        }
        controller
    }

    /// Delivers a recorded request, and returns the response.
    fn call(&mut self, exchange: &Exchange) -> Option<Bytes> {
        let conn = ConnId(exchange.from as u64);
        let election = |node: &Node| (node.view().controller.epoch, node.view().controller.leader);
        let before = election(&self.node);
        let earlier_requests = self.sent.clone();
        self.input(Input::Request { conn, frame: exchange.request.clone() });
        // After a new epoch or leader, both quorums ignore the responses to their earlier requests. Such a request
        // must not take the place of a later one that has the same contents.
        if election(&self.node) != before {
            for (conn, _) in earlier_requests {
                self.sent.retain(|(other, _)| *other != conn);
                self.input(Input::ChannelClosed { conn });
            }
        }
        let at = self.responses.iter().position(|(to, _)| *to == conn)?;
        Some(self.responses.remove(at).1)
    }

    /// Waits until the node sends a request of the same API to the same controller.
    fn next_request(&mut self, exchange: &Exchange, port: u16) -> Option<(ConnId, Bytes)> {
        let is_same_api = |frame: &Bytes| frame[..2] == exchange.request[..2];
        // Elections begin at random times, fetches at once.
        let max_wait = Duration::from_millis(if exchange.api == "Fetch" { 300 } else { 20_000 });
        let end = self.now + max_wait;
        while self.now <= end {
            let ports = &self.ports;
            let found = self.sent.iter().position(|(conn, frame)| ports[conn] == port && is_same_api(frame));
            if let Some(at) = found {
                return Some(self.sent.remove(at));
            }
            if exchange.api == "Fetch"
                && let Some(at) = self.sent.iter().position(|(_, frame)| is_same_api(frame))
            {
                let (conn, _) = self.sent.remove(at);
                self.input(Input::ChannelClosed { conn });
            }
            self.advance(self.now + Duration::from_millis(10));
        }
        None
    }
}
