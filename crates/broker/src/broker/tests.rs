//! Tests of a broker without its node. The tests play the roles of the controller and another broker.

use std::collections::BTreeMap;
use std::sync::Arc;

use shore_base::{Duration, Instant, NodeId, Uuid, WallTime};
use shore_wire::frame;
use shore_wire::messages::{AddPartitionsToTxnRequest, KafkaRequest, WriteTxnMarkersRequest};
use shore_wire::records::metadata::{MetadataRecord, PartitionRecord, RegisterBrokerRecord};
use shore_wire::records::transaction::{TransactionPartitions, TransactionRecord, TransactionValue};

use super::Broker;
use crate::api::verification::{TransactionSupport, Verification};
use crate::boot::DiskState;
use crate::channels::{Completion, Destination, Outgoing};
use crate::config::Settings;
use crate::env::BrokerOutput;
use crate::image::MetadataImage;
use crate::node_config::{Durability, NodeConfig};
use crate::outgoing::Purpose;
use crate::quorum::MetadataReplay;
use crate::request::RequestId;
use crate::topic_name::TRANSACTIONS_TOPIC;
use crate::txn::TransactionState;

const OTHER_BROKER: i32 = 2;

/// Broker 1 of a cluster in which broker 2 leads one partition of each of these topics.
fn broker(topics: &[&str]) -> Broker {
    let mut image = MetadataImage::default();
    image.apply(&MetadataRecord::RegisterBroker(RegisterBrokerRecord {
        broker_id: OTHER_BROKER,
        ..RegisterBrokerRecord::default()
    }));
    for (number, name) in (1..).zip(topics) {
        let topic_id = Uuid([number; 16]);
        image.apply(&MetadataRecord::Topic { name: name.to_string(), topic_id });
        image.apply(&MetadataRecord::Partition(PartitionRecord {
            topic_id,
            leader: OTHER_BROKER,
            replicas: vec![OTHER_BROKER],
            isr: vec![OTHER_BROKER],
            ..PartitionRecord::default()
        }));
    }
    let node = NodeConfig {
        node_id: NodeId(1),
        cluster_id: Uuid([1; 16]),
        directory: "n1/d0".into(),
        advertised_host: "localhost".to_owned(),
        advertised_port: 9092,
        static_configs: BTreeMap::new(),
        durability: Durability::Written,
        cache_bytes: 1 << 20,
        memory_ceiling_bytes: None,
        seed: 1,
        secret: Default::default(),
    };
    let settings = Settings::new(BTreeMap::new()).expect("the defaults are valid");
    let disk = DiskState {
        topic_ids: Default::default(),
        directory_id: Uuid([2; 16]),
        clean_epoch: -1,
        partition_files: BTreeMap::new(),
        start_offsets: Default::default(),
        high_watermarks: Default::default(),
        cleaned_offsets: Default::default(),
    };
    let base = MetadataReplay { image, ..MetadataReplay::default() };
    Broker::new(Arc::new(node), Arc::new(settings), disk, base, 1, Instant::ZERO, WallTime::default())
}

/// The next request that the broker sends.
fn next_request(broker: &mut Broker) -> Option<Outgoing<Purpose>> {
    std::iter::from_fn(|| broker.poll()).find_map(|output| match output {
        BrokerOutput::Send(request) => Some(request),
        _ => None,
    })
}

fn decode<M: KafkaRequest>(request: &Outgoing<Purpose>) -> M {
    assert_eq!(request.to, Destination::Node(OTHER_BROKER));
    let (head, body) = frame::decode_request_head(&request.frame).expect("the broker's own request");
    frame::decode_request(body, head.api_version).expect("the broker's own request")
}

#[test]
fn the_next_verification_is_sent_after_a_lost_one() {
    let mut broker = broker(&[TRANSACTIONS_TOPIC]);
    for (request, id) in [(1, "first"), (2, "second")] {
        broker.verifier.verify(
            &mut broker.env,
            Verification {
                request: RequestId(request),
                transactional_id: id.into(),
                producer_id: 7,
                producer_epoch: 0,
                support: TransactionSupport::AddsPartitions,
                partitions: vec![("t".into(), 0)],
            },
        );
    }
    let transaction = |request: &Outgoing<Purpose>| {
        decode::<AddPartitionsToTxnRequest>(request).transactions[0].transactional_id.to_string()
    };
    let first = next_request(&mut broker).expect("a request");
    assert_eq!(transaction(&first), "first");
    assert!(next_request(&mut broker).is_none(), "one request at a time");
    broker.handle_completion(Completion { request: first, response: None });
    assert_eq!(transaction(&next_request(&mut broker).expect("a request")), "second");
}

/// Makes the broker the coordinator of a transaction that waits for its marker in topic `t`.
fn load_prepared_transaction(broker: &mut Broker, coordinator_epoch: i32) {
    let prepared = TransactionRecord::Transaction {
        transactional_id: "id".into(),
        value: Some(TransactionValue {
            producer_id: 7,
            previous_producer_id: -1,
            next_producer_id: -1,
            producer_epoch: 0,
            next_producer_epoch: -1,
            timeout_ms: 60_000,
            status: TransactionState::PrepareCommit.id(),
            partitions: Some(vec![TransactionPartitions { topic: "t".into(), partitions: vec![0] }]),
            last_update_timestamp: 0,
            start_timestamp: 0,
            client_transaction_version: 2,
        }),
    };
    let (key, value) = prepared.encode().expect("encodes");
    broker.coordinators.transactions.run(&mut broker.env, &mut broker.manager.replicas, |runtime, _| {
        runtime.begin_load(0, coordinator_epoch, 1);
        runtime.replay(0, None, &key, value.as_deref()).expect("a readable record");
        runtime.finish_load(0);
    });
}

#[test]
fn markers_of_an_earlier_coordinator_epoch_are_not_sent() {
    let mut broker = broker(&["t"]);
    for coordinator_epoch in [4, 6, 8] {
        load_prepared_transaction(&mut broker, coordinator_epoch);
    }
    for expected in [4, 8] {
        let request = next_request(&mut broker).expect("markers");
        let markers = decode::<WriteTxnMarkersRequest>(&request).markers;
        assert_eq!(markers.iter().map(|marker| marker.coordinator_epoch).collect::<Vec<_>>(), [expected]);
        broker.handle_completion(Completion { request, response: None });
    }
}

#[test]
fn lost_markers_are_resent() {
    let mut broker = broker(&["t"]);
    load_prepared_transaction(&mut broker, 0);
    for _ in 0..3 {
        let request = next_request(&mut broker).expect("markers");
        assert_eq!(decode::<WriteTxnMarkersRequest>(&request).markers[0].topics[0].name.as_str(), "t");
        broker.handle_completion(Completion { request, response: None });
        assert!(next_request(&mut broker).is_none(), "no markers without a backoff");
        broker.env.now = broker.env.now + Duration::from_millis(50);
        broker.wake();
    }
}
