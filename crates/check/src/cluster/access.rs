//! Runs with SASL and an authorizer. All nodes and clients log in, and an intruder tries to write to a topic while ACLs
//! and users change.
//!
//! Resources without ACLs are open to everybody, so the other clients need none. Only a DENY ACL keeps the intruder out
//! of the topic, so a node that loses its ACLs lets it in.

use std::fmt;

use bytes::Bytes;
use shore_base::NodeId;
use shore_broker::view::NodeView;
use shore_broker::{ListenerId, Peer, STANDARD_AUTHORIZER};
use shore_sim::{Action, World};
use shore_wire::batch::{BatchBuilder, BatchOptions};
use shore_wire::frame::encode_request;
use shore_wire::message;
use shore_wire::messages::produce_request::{PartitionProduceData, TopicProduceData};
use shore_wire::messages::{KafkaRequest, ProduceRequest, SaslAuthenticateRequest, SaslHandshakeRequest};

use super::blueprint::PARTITIONS;
use crate::checker::BrokenInvariant;

const INVARIANT: &str = "51: a client without the permission writes nothing";

/// The topic to which nobody may write.
pub(super) const VAULT: &str = "vault";

pub(super) const CONFIGS: [(&str, &str); 7] = [
    ("listeners", "SASL_PLAINTEXT://:9092"),
    ("listener.security.protocol.map", "SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT"),
    ("sasl.enabled.mechanisms", "PLAIN"),
    ("sasl.jaas.config", "PlainLoginModule required user_intruder=\"known\" user_keeper=\"unknown\";"),
    ("authorizer.class.name", STANDARD_AUTHORIZER),
    ("allow.everyone.if.no.acl.found", "true"),
    ("super.users", "User:shore-broker;User:keeper"),
];

/// How the intruder tries to write to [`VAULT`].
#[derive(Clone, Copy, Debug)]
pub(crate) enum Intrusion {
    WithoutLogin,
    /// As a super user.
    WithWrongPassword,
    WithOwnLogin,
}

impl Intrusion {
    pub(super) const ALL: [Self; 3] = [Self::WithoutLogin, Self::WithWrongPassword, Self::WithOwnLogin];

    /// Sends all requests at once, without waiting for the responses.
    pub(super) fn send(self, world: &mut World, node: NodeId) {
        let mut frames = match self {
            Self::WithoutLogin => Vec::new(),
            Self::WithWrongPassword => login(b"\0keeper\0known"),
            Self::WithOwnLogin => login(b"\0intruder\0known"),
        };
        frames.push(produce());
        let conn = world.connect_client((node, ListenerId::FIRST), Peer::outside("192.0.2.1"));
        for frame in frames {
            world.receive(conn, frame);
        }
    }
}

impl fmt::Display for Intrusion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::WithoutLogin => "without a login",
            Self::WithWrongPassword => "with a wrong password",
            Self::WithOwnLogin => "as the intruder",
        })
    }
}

/// Creates the topic and its ACL.
pub(super) fn blueprint() -> [Action; 2] {
    let lines = [
        format!("add-acl user=intruder operations=WRITE resource=TOPIC name={VAULT} deny=true"),
        format!("create-topic name={VAULT} partitions={PARTITIONS}"),
    ];
    lines.map(|line| line.parse().expect("an action"))
}

pub(super) fn check(views: &[NodeView]) -> Option<BrokenInvariant> {
    let has_records = |view: &&NodeView| {
        let partitions = view.topics.iter().filter(|topic| &*topic.name == VAULT).flat_map(|topic| &topic.partitions);
        partitions.filter_map(|partition| partition.log.as_ref()).any(|log| log.end_offset > 0)
    };
    let view = views.iter().find(has_records)?;
    Some((INVARIANT, format!("node {} has records in {VAULT}", view.node_id)))
}

fn login(message: &'static [u8]) -> Vec<Bytes> {
    vec![
        encode(1, &message!(SaslHandshakeRequest { mechanism: "PLAIN".into() })),
        encode(2, &message!(SaslAuthenticateRequest { auth_bytes: Bytes::from_static(message) })),
    ]
}

fn produce() -> Bytes {
    let mut batch = BatchBuilder::new(BatchOptions::default());
    batch.append(0, None, Some(b"forged"), []);
    let records = batch.finish();
    let partition = |index| message!(PartitionProduceData { index, records: Some(records.clone()) });
    let topic =
        message!(TopicProduceData { name: VAULT.into(), partition_data: (0..PARTITIONS).map(partition).collect() });
    encode(9, &message!(ProduceRequest { acks: 1, timeout_ms: 1_000, topic_data: vec![topic] }))
}

/// The checker matches responses by their correlation ids, so each API has its own.
fn encode<M: KafkaRequest>(version: i16, request: &M) -> Bytes {
    let correlation_id = i32::from(M::API_KEY.value());
    encode_request(correlation_id, None, version, request).expect("the version has all fields").body()
}
