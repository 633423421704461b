//! Setting, describing and enforcing client quotas. `crates/sim` tests the resulting throughput.

use shore_base::Duration;
use shore_wire::error::ErrorCode;
use shore_wire::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
use shore_wire::messages::describe_client_quotas_request::ComponentData;
use shore_wire::messages::{AlterClientQuotasRequest, CreateTopicsRequest, DescribeClientQuotasRequest};

use crate::fetch::{fetch_request, values};
use crate::harness::{Server, batch, config, metadata_request, new_topic, produce_request};

type Entity<'a> = &'a [(&'a str, Option<&'a str>)];
/// New values for the quotas of an entity; `None` removes a quota.
type Alteration<'a> = (Entity<'a>, &'a [(&'a str, Option<f64>)]);

pub fn alter(server: &mut Server, version: i16, alterations: &[Alteration]) -> Vec<(i16, String)> {
    let mut request = AlterClientQuotasRequest::default();
    for (entity, ops) in alterations {
        let mut entry = EntryData::default();
        for &(kind, name) in *entity {
            let mut part = EntityData::default();
            part.entity_type = kind.into();
            part.entity_name = name.map(Into::into);
            entry.entity.push(part);
        }
        for &(key, value) in *ops {
            let mut op = OpData::default();
            op.key = key.into();
            op.value = value.unwrap_or(0.0);
            op.remove = value.is_none();
            entry.ops.push(op);
        }
        request.entries.push(entry);
    }
    let response = server.call(version, &request);
    let result = response.entries.iter();
    result.map(|entry| (entry.error_code, entry.error_message.as_deref().unwrap_or_default().to_owned())).collect()
}

fn describe(server: &mut Server, version: i16, strict: bool, filter: &[(&str, i8, Option<&str>)]) -> Vec<String> {
    let mut request = DescribeClientQuotasRequest::default();
    request.strict = strict;
    for &(kind, match_type, name) in filter {
        let mut component = ComponentData::default();
        component.entity_type = kind.into();
        component.match_type = match_type;
        component.match_ = name.map(Into::into);
        request.components.push(component);
    }
    let response = server.call(version, &request);
    let Some(entries) = response.entries else {
        return vec![format!("{} {}", response.error_code, response.error_message.unwrap_or_default())];
    };
    let entry = |entry: &shore_wire::messages::describe_client_quotas_response::EntryData| {
        let part = |name: Option<&str>| name.unwrap_or("<default>").to_owned();
        let entity: Vec<String> = entry
            .entity
            .iter()
            .map(|item| format!("{}={}", item.entity_type, part(item.entity_name.as_deref())))
            .collect();
        let values: Vec<String> = entry.values.iter().map(|value| format!("{}={}", value.key, value.value)).collect();
        format!("{}: {}", entity.join(","), values.join(","))
    };
    entries.iter().map(entry).collect()
}

const ALICE: Entity = &[("user", Some("alice"))];
const SUCCESS: (i16, String) = (0, String::new());

#[test]
fn quotas_are_set_described_and_removed() {
    let mut server = Server::start();
    for version in 0..=1 {
        let altered = alter(
            &mut server,
            version,
            &[
                (ALICE, &[("producer_byte_rate", Some(1000.0)), ("request_percentage", Some(12.5))]),
                (&[("user", None)], &[("consumer_byte_rate", Some(5.0))]),
                (&[("user", Some("alice")), ("client-id", Some("c"))], &[("producer_byte_rate", Some(7.0))]),
                (&[("ip", Some("127.0.0.1"))], &[("connection_creation_rate", Some(3.0))]),
            ],
        );
        assert_eq!(altered, [SUCCESS, SUCCESS, SUCCESS, SUCCESS]);
        let both = "client-id=c,user=alice: producer_byte_rate=7";
        let ip = "ip=127.0.0.1: connection_creation_rate=3";
        let default = "user=<default>: consumer_byte_rate=5";
        let alice = "user=alice: producer_byte_rate=1000,request_percentage=12.5";
        for (strict, filter, expected) in [
            (false, &[][..], &[both, ip, default, alice][..]),
            (true, &[], &[]),
            (false, &[("user", 2, None)], &[both, default, alice]),
            (true, &[("user", 2, None)], &[default, alice]),
            (false, &[("user", 1, None)], &[default]),
            (false, &[("user", 0, Some("alice"))], &[both, alice]),
            (true, &[("user", 0, Some("alice")), ("client-id", 2, None)], &[both]),
            (false, &[("ip", 0, Some("10.0.0.1"))], &[]),
        ] {
            assert_eq!(describe(&mut server, version, strict, filter), expected, "{filter:?}");
        }
        server = server.restart();
        assert_eq!(describe(&mut server, version, true, &[("user", 2, None)]), [default, alice]);
        let removed = alter(
            &mut server,
            version,
            &[
                (ALICE, &[("producer_byte_rate", None), ("request_percentage", None), ("no_such", None)]),
                (&[("user", None)], &[("consumer_byte_rate", None)]),
                (&[("client-id", Some("c")), ("user", Some("alice"))], &[("producer_byte_rate", None)]),
                (&[("ip", Some("127.0.0.1"))], &[("connection_creation_rate", None)]),
            ],
        );
        assert_eq!(removed, [SUCCESS, SUCCESS, SUCCESS, SUCCESS]);
        assert!(describe(&mut server, version, false, &[]).is_empty());
    }
}

#[test]
fn invalid_quotas_are_rejected_with_kafkas_messages() {
    let mut server = Server::start();
    let rate: (&str, Option<f64>) = ("producer_byte_rate", Some(10.0));
    for (entity, ops, message) in [
        (&[][..], &[rate][..], "Invalid empty client quota entity"),
        (&[("group", Some("g"))], &[rate], "Unhandled client quota entity type: group"),
        (&[("user", Some(""))], &[rate], "Empty user not supported"),
        (ALICE, &[("no_such", Some(1.0))], "Invalid configuration key no_such"),
        (ALICE, &[("producer_byte_rate", Some(0.0))], "Quota producer_byte_rate must be greater than 0"),
        (ALICE, &[("producer_byte_rate", Some(1.5))], "producer_byte_rate cannot be a fractional value."),
        (
            ALICE,
            &[("consumer_byte_rate", Some(1e300))],
            "Proposed value for consumer_byte_rate is too large for a LONG.",
        ),
        (ALICE, &[rate, rate], "Ignoring duplicate entity ClientQuotaEntity(entries={user=alice})"),
        (
            &[("ip", Some("::1"))],
            &[("connection_creation_rate", Some(3e9))],
            "Proposed value for connection_creation_rate is too large for an INT.",
        ),
        (
            &[("ip", Some("somewhere else"))],
            &[("connection_creation_rate", Some(1.0))],
            "somewhere else is not a valid IP or resolvable host.",
        ),
        (
            &[("ip", None), ("user", None)],
            &[rate],
            "Invalid quota entity combination, IP entity shouldnot be combined with User or ClientId",
        ),
    ] {
        let refusal = (ErrorCode::InvalidRequest.code(), message.to_owned());
        assert_eq!(alter(&mut server, 1, &[(entity, ops)]), [refusal], "{entity:?} {ops:?}");
    }
    assert!(describe(&mut server, 1, false, &[]).is_empty());
    for (filter, message) in [
        (&[("", 2, None)][..], "42 Invalid empty entity type."),
        (&[("group", 2, None)], "35 Unsupported entity type group"),
        (&[("user", 2, None), ("user", 2, None)], "42 Entity type user cannot appear more than once in the filter."),
        (&[("user", 9, None)], "42 Unknown match type 9"),
    ] {
        assert_eq!(describe(&mut server, 1, false, filter), [message]);
    }
}

/// Starts a server with the topic `t`, and a quota for the client id of the harness.
fn server_with_quota(name: &str, value: f64) -> Server {
    let mut server = Server::start();
    server.create_topic("t", 1, &[]);
    alter(&mut server, 1, &[(&[("client-id", Some("test"))], &[(name, Some(value))])]);
    server
}

/// Sends a request, and checks that the connection serves it after exactly this time.
fn assert_muted(server: &mut Server, conn: shore_base::ConnId, millis: i32) {
    server.send(conn, 9, &metadata_request(&[]));
    server.advance(Duration::from_millis(millis as u64 - 1));
    assert!(server.take_raw_response(conn).is_none());
    server.advance(Duration::from_millis(1));
    assert!(server.take_raw_response(conn).is_some());
}

#[test]
fn a_producer_above_its_quota_gets_its_response_at_once_and_is_muted() {
    for version in [3, 9, 12] {
        let mut server = server_with_quota("producer_byte_rate", 100.0);
        let request = produce_request("t", 0, -1, batch(&[&"x".repeat(1000)]));
        let bytes = shore_wire::frame::encode_request(0, Some("test"), version, &request).unwrap().body().len();
        // 10 ms for each byte, minus the 10 s that a new client has to its credit.
        let expected = bytes as i32 * 10 - 10_000;
        let conn = server.connect();
        server.send(conn, version, &request);
        let response = server.take_raw_response(conn).unwrap();
        assert_eq!(shore_wire::frame::throttle_time_ms(shore_wire::api::ApiKey::Produce, version, &response), expected);
        assert_muted(&mut server, conn, expected);
    }
}

#[test]
fn a_fetch_is_limited_to_the_window_and_a_throttled_one_is_empty_and_not_counted() {
    let mut server = server_with_quota("consumer_byte_rate", 300.0);
    for _ in 0..4 {
        server.produce("t", 0, &[&"x".repeat(1000)]);
    }
    let conn = server.connect();
    assert_eq!(values(&server.call_on(conn, 12, &fetch_request("t", 0, 0))).len(), 2);
    let throttled = server.call_on(conn, 12, &fetch_request("t", 0, 2));
    assert!(throttled.responses.is_empty() && throttled.throttle_time_ms > 0);
    assert_eq!(server.call(12, &fetch_request("t", 0, 2)).throttle_time_ms, throttled.throttle_time_ms);
    assert_muted(&mut server, conn, throttled.throttle_time_ms);
}

#[test]
fn mutations_above_the_quota_fail_in_new_versions_and_are_only_throttled_in_old_ones() {
    let refused = ErrorCode::ThrottlingQuotaExceeded.code();
    // The bucket holds 11 s * 0.5 = 5.5 partitions, and each topic has 6.
    for (version, codes, throttle_ms) in [(6, [0, refused], 1000), (5, [0, 0], 13_000)] {
        let mut server = server_with_quota("controller_mutation_rate", 0.5);
        let mut request = CreateTopicsRequest::default();
        request.timeout_ms = 1000;
        for name in ["a", "b"] {
            request.topics.push_mut(new_topic(name)).num_partitions = 6;
        }
        let conn = server.connect();
        let response = server.call_on(conn, version, &request);
        assert_eq!(response.topics.iter().map(|topic| topic.error_code).collect::<Vec<_>>(), codes);
        assert_eq!(response.throttle_time_ms, throttle_ms);
        assert_muted(&mut server, conn, throttle_ms);
        assert_eq!(server.create_topic("c", 1, &[]).topics[0].error_code, 0);
    }
}

#[test]
fn a_connection_above_the_quota_of_its_address_is_closed_after_a_delay() {
    let mut server = Server::start();
    let quota = |address, value| ([("ip", address)], [("connection_creation_rate", Some(value))]);
    let quotas = [quota(None, 100.0), quota(Some("127.0.0.1"), 1.0)];
    alter(&mut server, 1, &quotas.each_ref().map(|(entity, ops)| (&entity[..], &ops[..])));
    let conns: Vec<_> = (0..11).map(|_| server.connect()).collect();
    server.send(conns[10], 9, &metadata_request(&[]));
    server.advance(Duration::from_millis(999));
    assert!(server.closed.is_empty());
    server.advance(Duration::from_millis(1));
    assert_eq!(server.closed.keys().collect::<Vec<_>>(), [&conns[10]]);
    assert!(server.take_raw_response(conns[10]).is_none());
}

#[test]
fn connections_above_the_rate_of_the_broker_are_accepted_one_after_the_other() {
    let mut config = config();
    config.static_configs.insert("max.connection.creation.rate".to_owned(), "1".to_owned());
    let mut server = Server::with(config);
    let conns: Vec<_> = (0..12).map(|_| server.connect()).collect();
    server.call_on(conns[9], 9, &metadata_request(&[]));
    assert_muted(&mut server, conns[10], 1000);
    assert_muted(&mut server, conns[11], 1000);
}

#[test]
fn a_muted_connection_cannot_queue_requests_without_limit() {
    let mut server = server_with_quota("producer_byte_rate", 1.0);
    let conn = server.connect();
    server.send(conn, 9, &produce_request("t", 0, 0, batch(&["x"])));
    let frame = bytes::Bytes::from(vec![0; 1 << 20]);
    for _ in 0..160 {
        assert!(server.closed.is_empty());
        server.input(shore_broker::Input::Request { conn, frame: frame.clone() });
    }
    assert!(server.closed[&conn].contains("quota"));
}
