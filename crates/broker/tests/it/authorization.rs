//! Authorization over time, and what it reports. The matrix in tests/oracle covers the check of each API.

use shore_base::Duration;
use shore_broker::event::Event;
use shore_broker::{ListenerId, NodeConfig, Origin, Peer, STANDARD_AUTHORIZER, SecurityOptions};
use shore_wire::batch::BatchOptions;
use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::alter_user_scram_credentials_request::ScramCredentialUpsertion;
use shore_wire::messages::create_acls_request::AclCreation;
use shore_wire::messages::*;
use shore_wire::security::acl::Operation::{Create, Describe, Read, Write};
use shore_wire::security::acl::ResourceType::{Group, Topic};
use shore_wire::security::acl::{Acl, Permission, smallest_set};

use crate::fetch::{fetch_request, values};
use crate::groups::{commit, find_coordinator};
use crate::harness::{Server, batch_with, config, new_topic, produce_request, produced};
use crate::network::{CONTROLLERS, Network};
use crate::{quotas, share_groups};

const ALICE: &str = "User:CN=alice";
const TOPIC_DENIED: i16 = ErrorCode::TopicAuthorizationFailed as i16;

/// Clients have certificates, and `CN=root` is a super user.
fn secure_config(configs: &[(&str, &str)]) -> NodeConfig {
    let super_users = vec!["CN=root".to_owned()];
    let options = SecurityOptions {
        client_certificates: vec!["alice".into()],
        has_acls: true,
        super_users,
        ..Default::default()
    };
    let mut config = config();
    config.static_configs.extend(options.configs(9092, Default::default()).unwrap());
    config.static_configs.extend(configs.iter().map(|&(name, value)| (name.into(), value.into())));
    config
}

impl Server {
    /// Makes the next connections those of this user.
    fn by(&mut self, user: &str) -> &mut Self {
        self.peer = Peer { certificate: Some(format!("CN={user}")), ..Peer::outside("10.0.0.1") };
        self
    }

    fn by_host(&mut self) -> &mut Self {
        self.peer.origin = Origin::Host;
        self
    }

    fn add_acls(&mut self, acls: &[Acl]) {
        let creation = |acl: &Acl| {
            message!(AclCreation {
                resource_type: acl.resource_type.code(),
                resource_name: acl.resource_name.as_str().into(),
                resource_pattern_type: acl.pattern_type.code(),
                principal: acl.principal.as_str().into(),
                host: acl.host.as_str().into(),
                operation: acl.operation.code(),
                permission_type: acl.permission.code(),
            })
        };
        let request = message!(CreateAclsRequest { creations: acls.iter().map(creation).collect() });
        assert!(self.by_host().call(3, &request).results.iter().all(|result| result.error_code == 0));
    }
}

fn deny(acl: Acl) -> Acl {
    Acl { permission: Permission::Deny, ..acl }
}

/// Creates a topic, writes to it in a transaction, reads it and commits an offset. Returns the error codes.
fn work(server: &mut Server) -> Vec<i16> {
    let created = server.create_topic("t", 1, &[]).topics[0].error_code;
    let described = server.metadata(12, Some(&["t"])).topics[0].error_code;
    server.metadata(12, None);
    server.call(5, &ListGroupsRequest::default());
    let idempotent = server.call(4, &message!(InitProducerIdRequest { transactional_id: None })).error_code;
    let found = server.call(2, &message!(FindCoordinatorRequest { key: "x".into(), key_type: 1 })).error_code;
    let init = message!(InitProducerIdRequest { transactional_id: Some("x".into()), transaction_timeout_ms: 1_000 });
    let InitProducerIdResponse { producer_id, producer_epoch, .. } = server.call(4, &init);
    let options =
        BatchOptions { producer_id, producer_epoch, base_sequence: 0, transactional: true, ..Default::default() };
    let mut produce = produce_request("t", 0, -1, batch_with(options, &["a"]));
    produce.transactional_id = Some("x".into());
    let written = produced(&server.call(12, &produce)).1;
    let fetched = server.call(12, &fetch_request("t", 0, 0)).responses[0].partitions[0].error_code;
    let offsets = message!(OffsetFetchRequest { group_id: "g".into(), topics: None });
    let group = [find_coordinator(server).0, commit(server, "", -1, 1), server.call(7, &offsets).error_code];
    [created, described, idempotent, found, written, fetched].into_iter().chain(group).collect()
}

#[test]
fn the_needed_acls_suffice_and_none_can_be_left_out() {
    let audit = |user: &str, configs| {
        let mut server = Server::with(secure_config(configs));
        server.node.audit_access(true);
        server.by_host().create_topic("unrelated", 1, &[]);
        assert_eq!(work(server.by(user)), [0; 9]);
        smallest_set(&server.needed_acls.into_iter().collect())
    };
    let needed = audit("alice", &[("allow.everyone.if.no.acl.found", "true")]);
    let commands: Vec<String> = needed.iter().map(Acl::add_command).collect();
    let expected =
        ["Read --topic t", "Write --topic t", "Create --topic t", "Read --group g", "Write --transactional-id x"];
    assert_eq!(commands, expected.map(|rest| format!("kafka-acls --add --allow-principal {ALICE} --operation {rest}")));
    assert_eq!(audit("root", &[]).len(), needed.len());
    for missing in 0..=needed.len() {
        let granted: Vec<Acl> = needed.iter().filter(|acl| Some(*acl) != needed.get(missing)).cloned().collect();
        let mut server = Server::with(secure_config(&[]));
        server.add_acls(&granted);
        let errors = work(server.by("alice"));
        assert_eq!(errors == [0; 9], missing == needed.len(), "{errors:?} without {:?}", needed.get(missing));
    }
}

#[test]
fn a_denial_is_logged_once_a_minute_with_its_remedy() {
    let mut server = Server::with(secure_config(&[]));
    server.add_acls(&[deny(Acl::allow(ALICE, Write, Topic, "u"))]);
    server.by_host().create_topic("t", 1, &[]);
    server.node.observe(true);
    server.log.clear();
    server.by("alice").metadata(12, None);
    for topic in ["t", "t", "u"] {
        assert_eq!(server.produce(topic, 0, &["a"]).1, TOPIC_DENIED);
    }
    let expected = [
        "denied WRITE on TOPIC t to User:CN=alice from 10.0.0.1 (Produce); allow it with: \
         kafka-acls --add --allow-principal User:CN=alice --operation Write --topic t",
        "denied WRITE on TOPIC u to User:CN=alice from 10.0.0.1 (Produce); a DENY ACL forbids it; remove that with: \
         kafka-acls --remove --deny-principal User:CN=alice --operation Write --topic u",
    ];
    assert_eq!(server.log, expected);
    assert_eq!(server.events.iter().filter(|event| matches!(event, Event::AccessDenied { .. })).count(), 3);

    server.advance(Duration::from_secs(60));
    server.log.clear();
    let names: Vec<String> = ["t".to_owned()].into_iter().chain((0..500).map(|number| format!("t{number}"))).collect();
    for name in &names {
        server.produce(name, 0, &["a"]);
    }
    assert_eq!((server.log.len(), server.log[0].as_str()), (101, expected[0]));
}

#[test]
fn a_fetch_session_serves_only_its_principal_and_only_while_that_may_read() {
    let mut server = Server::with(secure_config(&[]));
    server.add_acls(&[Acl::allow("User:*", Read, Topic, "t")]);
    server.create_topic("t", 1, &[]);
    server.produce("t", 0, &["a"]);
    let mut request = fetch_request("t", 0, 0);
    request.session_epoch = 0;
    request.session_id = server.by("alice").call(12, &request).session_id;
    request.topics.clear();
    for epoch in [1, -1] {
        request.session_epoch = epoch;
        assert_eq!(server.by("bob").call(12, &request).error_code, ErrorCode::FetchSessionIdNotFound.code());
    }
    request.session_epoch = 1;
    assert_eq!(values(&server.by("alice").call(12, &request)), ["a"]);

    let mut waiting = fetch_request("t", 0, 1);
    waiting.max_wait_ms = 60_000;
    let conn = server.connect();
    server.send(conn, 12, &waiting);
    server.add_acls(&[deny(Acl::allow(ALICE, Read, Topic, "t"))]);
    server.produce("t", 0, &["b"]);
    request.session_epoch = 2;
    for response in [server.take_response::<FetchResponse>(conn, 12).unwrap().1, server.by("alice").call(12, &request)]
    {
        assert_eq!((response.responses[0].partitions[0].error_code, values(&response).len()), (TOPIC_DENIED, 0));
    }
}

#[test]
fn a_waiting_share_fetch_gets_no_records_after_a_permission_is_revoked() {
    let needed = [Acl::allow(ALICE, Read, Topic, "t"), Acl::allow(ALICE, Read, Group, "g")];
    for revoked in [None, Some(&needed[0]), Some(&needed[1])] {
        let mut server = Server::with(secure_config(&[]));
        server.add_acls(&needed);
        let topic = server.create_topic("t", 1, &[]).topics[0].topic_id;
        share_groups::join(server.by("alice"), vec!["t".into()]);
        let mut request = share_groups::fetch_request(topic, "a", 1);
        request.max_wait_ms = 60_000;
        request.min_bytes = 1;
        request.max_bytes = 1_000;
        let conn = server.connect();
        server.send(conn, 2, &request);
        server.advance(Duration::from_secs(5));
        server.add_acls(&Vec::from_iter(revoked.cloned().map(deny)));
        server.produce("t", 0, &["a"]);
        let (_, response) = server.take_response::<ShareFetchResponse>(conn, 2).unwrap();
        let mut partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
        assert_eq!(partitions.any(|partition| !partition.records.is_empty()), revoked.is_none(), "{revoked:?}");
    }
}

#[test]
fn no_user_can_get_the_name_of_the_nodes_or_of_the_registry() {
    let mut server = Server::with(secure_config(&[]));
    for name in ["shore-broker", "CN=shore-broker", "schema-registry", "ANONYMOUS"] {
        let salted_password = vec![1; 32].into();
        let user =
            message!(ScramCredentialUpsertion { name: name.into(), mechanism: 1, iterations: 4096, salted_password });
        let response =
            server.by("root").call(0, &message!(AlterUserScramCredentialsRequest { upsertions: vec![user] }));
        assert_eq!(response.results[0].error_code, ErrorCode::UnacceptableCredential.code(), "{name}");
    }
}

#[test]
fn no_hint_opens_the_cluster_to_anonymous_clients() {
    let mut server = Server::with(secure_config(&[("listener.name.ssl.ssl.client.auth", "requested")]));
    server.by_host().create_topic("t", 1, &[]);
    server.peer = Peer::outside("10.0.0.1");
    server.log.clear();
    let mut as_follower = fetch_request("t", 0, 0);
    as_follower.replica_id = 2;
    server.call(12, &as_follower);
    server.call(3, &CreateAclsRequest::default());
    assert_eq!(server.log.len(), 2, "{:?}", server.log);
    assert!(server.log.iter().all(|line| !line.contains("kafka-acls")), "{:?}", server.log);
}

#[test]
fn a_regular_expression_matches_only_topics_that_the_member_may_describe() {
    let mut server = Server::with(secure_config(&[]));
    server.add_acls(&[Acl::allow(ALICE, Read, Group, "g"), Acl::allow(ALICE, Describe, Topic, "t1")]);
    let visible = server.create_topic("t1", 1, &[]).topics[0].topic_id;
    server.create_topic("t2", 1, &[]);
    find_coordinator(server.by("alice"));
    let mut request = message!(ConsumerGroupHeartbeatRequest {
        group_id: "g".into(),
        member_id: "m".into(),
        rebalance_timeout_ms: 10_000,
        subscribed_topic_regex: Some("t.*".into()),
        topic_partitions: Some(Vec::new()),
    });
    request.member_epoch = server.call(1, &request).member_epoch;
    server.advance(Duration::from_secs(2));
    let assigned = server.call(1, &request).assignment.unwrap().topic_partitions;
    assert_eq!(assigned.iter().map(|topic| topic.topic_id).collect::<Vec<_>>(), [visible]);
}

#[test]
fn acls_and_users_survive_a_restart_with_and_without_a_snapshot() {
    let snapshots = [("metadata.log.max.record.bytes.between.snapshots", "1"), ("metadata.max.retention.bytes", "0")];
    for configs in [&[][..], &snapshots] {
        let mut server = Server::with(secure_config(configs));
        let acls = [Acl::allow(ALICE, Write, Topic, "t")];
        server.add_acls(&acls);
        let user = message!(ScramCredentialUpsertion {
            name: "bob".into(),
            mechanism: 1,
            iterations: 4096,
            salted_password: vec![1; 32].into(),
        });
        server.call(0, &message!(AlterUserScramCredentialsRequest { upsertions: vec![user] }));
        server.create_topic("t", 1, &[]);
        server.advance(Duration::from_secs(10));
        let users = server.node.users();
        let mut server = server.restart();
        let files = server.store.list(&"n1/d0/__cluster_metadata-0".into());
        let has_first_segment = files.iter().any(|entry| entry.file.as_str().ends_with("/00000000000000000000.log"));
        assert_eq!(has_first_segment, configs.is_empty());
        assert_eq!(
            (server.node.acls(), server.node.users(), users[0].name.as_str()),
            (acls.to_vec(), users.clone(), "bob")
        );
        assert_eq!(server.by("alice").produce("t", 0, &["a"]).1, 0);
        assert_eq!(server.by("bob").produce("t", 0, &["a"]).1, TOPIC_DENIED);
    }
}

#[test]
fn a_client_of_the_controllers_listener_has_its_mutation_quota() {
    let mut server = Server::with(secure_config(&[]));
    server.add_acls(&[Acl::allow(ALICE, Create, Topic, "*")]);
    quotas::alter(server.by_host(), 1, &[(&[("user", None)], &[("controller_mutation_rate", Some(0.5))])]);
    let mut request = message!(CreateTopicsRequest { timeout_ms: 1000 });
    for name in ["a", "b"] {
        request.topics.push_mut(new_topic(name)).num_partitions = 6;
    }
    let conn = server.by("alice").connect_to(ListenerId::Controller);
    let errors: Vec<i16> = server.call_on(conn, 6, &request).topics.iter().map(|topic| topic.error_code).collect();
    assert_eq!(errors, [0, ErrorCode::ThrottlingQuotaExceeded.code()]);
}

#[test]
fn controllers_allow_only_super_users_until_they_have_the_acls() {
    let open = [("authorizer.class.name", STANDARD_AUTHORIZER), ("allow.everyone.if.no.acl.found", "true")];
    let mut network = Network::start(&[1], &open);
    assert!(!network.node(1).view().is_ready);
    let is_hint = |line: &String| line.ends_with("need a listener with a login or a client certificate");
    assert!(CONTROLLERS.iter().any(|&id| network.member(id).log.iter().any(is_hint)));

    let network = Network::start(&[1], &[open[0], ("super.users", "User:ANONYMOUS")]);
    assert!(network.node(1).view().is_ready);
}

#[test]
fn a_broker_without_permissions_is_not_registered_and_says_why() {
    let mut server =
        Server::boot(secure_config(&[("super.users", "")]), Default::default(), crate::harness::Disk::Works);
    server.advance(Duration::from_secs(5));
    assert!(!server.is_ready);
    assert!(server.log.iter().any(|line| line.ends_with("of the nodes to super.users")), "{:?}", server.log);
}
