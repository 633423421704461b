//! Replays how our broker joined a node of Apache Kafka and replicated a partition from it. The broker gets the
//! recorded responses, and has to send the requests that Apache Kafka has accepted. If they change, record them again:
//! `cargo xtask oracle joining`.

use bytes::Bytes;
use shore_base::NodeId;
use shore_broker::Input;
use shore_wire::messages::{BrokerHeartbeatRequest, BrokerRegistrationRequest, FetchRequest};

use crate::harness::config;
use crate::recording::{Exchange, Recording, ReplayNode, decode_request};

#[test]
fn our_broker_joins_apache_kafka_and_replicates_its_records() {
    let recording = Recording::read(include_str!("joining.txt"));
    let mut config = config();
    config.node_id = NodeId(4);
    config.static_configs.insert("process.roles".to_owned(), "broker".to_owned());
    let mut broker =
        ReplayNode::start(config, recording.voters, recording.directories[0], recording.exchanges[0].requested_at);
    broker.input(Input::Wake);
    for exchange in &recording.exchanges {
        broker.advance(exchange.responded_at);
        let expected = describe(exchange, &exchange.request);
        let of_api = broker.sent.iter().enumerate().filter(|(_, (_, sent))| sent[..4] == exchange.request[..4]);
        let sent: Vec<(usize, String)> = of_api.map(|(at, (_, sent))| (at, describe(exchange, sent))).collect();
        // A broker that catches up sends a heartbeat after each step, and a slower disk makes more steps.
        if sent.is_empty() && exchange.api == "BrokerHeartbeat" {
            continue;
        }
        let Some((at, _)) = sent.iter().find(|(_, sent)| *sent == expected) else {
            let sent: Vec<String> = sent.into_iter().map(|(_, sent)| sent).collect();
            panic!(
                "at {}, Apache Kafka got\n{expected}\nbut our broker has sent\n{}",
                exchange.requested_at,
                sent.join("\n")
            );
        };
        let (conn, request) = broker.sent.remove(*at);
        broker.respond(conn, &request, &exchange.response);
    }
    let view = broker.node.view();
    let partition = &view.topics[0].partitions[0];
    let log = partition.log.as_ref().unwrap();
    assert!(view.is_ready);
    assert_eq!((partition.leader, &*partition.isr, log.end_offset, log.high_watermark), (1, &[1, 4][..], 3, 3));
}

/// The fields of a request, without those that depend on the process and on the speed of its disk.
fn describe(exchange: &Exchange, request: &Bytes) -> String {
    match exchange.api {
        "Fetch" => format!("{:#?}", decode_request::<FetchRequest>(exchange.version, request)),
        "BrokerHeartbeat" => {
            let mut request: BrokerHeartbeatRequest = decode_request(exchange.version, request);
            request.current_metadata_offset = 0;
            request.want_fence = false;
            format!("{request:#?}")
        }
        "BrokerRegistration" => {
            let mut request: BrokerRegistrationRequest = decode_request(exchange.version, request);
            request.incarnation_id = Default::default();
            request.listeners[0].port = 0;
            format!("{request:#?}")
        }
        other => panic!("{other}"),
    }
}
