//! Sends any bytes to a listener with SASL. Without a password, only an unsigned token may give a connection a
//! principal, and nothing in the cluster may change before that.
//!
//! The first byte chooses a mechanism and the version of the handshake. The rest are the client's messages, separated by
//! the byte 255. If it chooses no mechanism, they are whole requests, and there is no handshake.

use std::cell::LazyCell;
use std::time::Duration;

use bytes::Bytes;
use shore_broker::ListenerId;
use shore_wire::frame::encode_request;
use shore_wire::message;
use shore_wire::messages::alter_user_scram_credentials_request::ScramCredentialUpsertion;
use shore_wire::messages::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, KafkaRequest, SaslAuthenticateRequest,
    SaslHandshakeRequest,
};
use shore_wire::security::sasl::Mechanism;

use crate::server::Server;

const SEPARATOR: u8 = 0xff;
const LISTENER: ListenerId = ListenerId::Broker(1);

thread_local! {
    static BOOTED: LazyCell<Server> = LazyCell::new(boot);
}

pub fn run(bytes: &[u8]) {
    let Some((&choice, messages)) = bytes.split_first() else { return };
    let mechanism = Mechanism::ALL.get(usize::from(choice / 2 % 5)).copied();
    let version = i16::from(choice % 2);
    let mut server = BOOTED.with(|booted| (**booted).clone());
    let metadata_end = server.metadata_end();
    let conn = server.connect_to(LISTENER);
    if let Some(mechanism) = mechanism {
        server.send(conn, encode(version, &message!(SaslHandshakeRequest { mechanism: mechanism.name().into() })));
    }
    for message in messages.split(|byte| *byte == SEPARATOR).map(Bytes::copy_from_slice) {
        let is_token = mechanism.is_none_or(|mechanism| mechanism == Mechanism::OAuthBearer);
        let has_token = is_token && message.windows(5).any(|window| window == b"auth=");
        let frame = match mechanism {
            Some(_) if version == 1 => encode(2, &message!(SaslAuthenticateRequest { auth_bytes: message })),
            _ => message,
        };
        server.send(conn, frame);
        server.advance(Duration::from_millis(10));
        if server.has_principal(conn) {
            assert!(has_token, "a client has logged in without a password");
            return;
        }
    }
    server.advance(Duration::from_secs(31));
    assert!(!server.is_open(conn), "a connection stays open without a login");
    assert_eq!(server.metadata_end(), metadata_end);
}

/// The user `alice` has credentials for which no password is known.
fn boot() -> Server {
    let mut server = Server::with_configs(&[
        ("listeners", "PLAINTEXT://:9092,SASL_PLAINTEXT://:9094"),
        ("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER"),
    ]);
    for (mechanism, key_bytes) in [(1, 32), (2, 64)] {
        let upsertion = message!(ScramCredentialUpsertion {
            name: "alice".into(),
            mechanism,
            iterations: 4096,
            salt: Bytes::from_static(b"salt"),
            salted_password: Bytes::from(vec![7; key_bytes]),
        });
        let request = message!(AlterUserScramCredentialsRequest { upsertions: vec![upsertion] });
        let response: AlterUserScramCredentialsResponse = server.request(0, &request);
        assert_eq!(response.results[0].error_code, 0);
    }
    server
}

fn encode<M: KafkaRequest>(version: i16, request: &M) -> Bytes {
    encode_request(1, None, version, request).expect("the request is valid").body()
}
