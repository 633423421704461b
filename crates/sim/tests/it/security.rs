//! Listeners, logins and ACLs in a cluster whose nodes log in to each other.

use shore_base::Uuid;
use shore_broker::event::Event as NodeEvent;
use shore_broker::{STANDARD_AUTHORIZER, SecurityOptions};
use shore_sim::layout::{Layout, base_config, on_localhost};
use shore_sim::{Action, Disk, DiskModel, EventKind, World};

use crate::replication::Cluster;

/// Three brokers and three controllers, with the topic `orders`.
fn cluster(configs: &[(&str, &str)]) -> Cluster {
    let mut cluster = Cluster::with_configs(3, configs);
    cluster.advance(2);
    cluster.act("create-topic name=orders partitions=1");
    cluster.advance(1);
    cluster
}

fn cluster_with(options: SecurityOptions) -> Cluster {
    let configs = options.configs(9092, Default::default()).unwrap();
    let configs: Vec<(&str, &str)> = configs.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
    cluster(&configs)
}

fn end_offset(cluster: &Cluster) -> i64 {
    cluster.partitions(1, "orders")[0].log.as_ref().expect("a replica").high_watermark
}

/// Whether a new producer with these fields gets a record into the log of all replicas.
fn can_write(cluster: &mut Cluster, name: &str, fields: &str) -> bool {
    let before = end_offset(cluster);
    cluster.act(&format!("add-producer name={name} topic=orders limit=1 {fields}"));
    cluster.advance(3);
    let has_written = end_offset(cluster) > before;
    cluster.act(&format!("vanish actor={name}"));
    has_written
}

fn last_login_failure(cluster: &Cluster) -> &str {
    let reason = cluster.events.iter().rev().find_map(|event| match &event.kind {
        EventKind::Node { event: NodeEvent::LoginFailed { reason, .. }, .. } => Some(reason.as_str()),
        _ => None,
    });
    reason.unwrap_or_default()
}

#[test]
fn each_mechanism_accepts_only_the_right_password() {
    let options = SecurityOptions { has_tls: true, users: vec!["alice".into()], ..SecurityOptions::default() };
    let mut cluster = cluster_with(options);
    cluster.act("add-user name=alice password=hunter2");
    cluster.advance(1);
    let cases = [
        ("user=alice password=hunter2 mechanism=PLAIN", None),
        ("user=alice password=hunter2 mechanism=SCRAM-SHA-256", None),
        ("user=alice password=hunter2 mechanism=SCRAM-SHA-512", None),
        ("user=alice password=hunter3 mechanism=PLAIN", Some("Invalid username or password")),
        ("user=alice password=hunter3 mechanism=SCRAM-SHA-256", Some("wrong password")),
        ("user=bob password=hunter2 mechanism=SCRAM-SHA-512", Some("no credential")),
        ("user=alice mechanism=OAUTHBEARER", Some("is not enabled")),
    ];
    for (number, (fields, failure)) in cases.into_iter().enumerate() {
        assert_eq!(can_write(&mut cluster, &format!("p{number}"), fields), failure.is_none(), "{fields}");
        assert!(last_login_failure(&cluster).contains(failure.unwrap_or_default()), "{fields}");
    }
    assert!(!can_write(&mut cluster, "without-tls", "security=SASL_PLAINTEXT"));
    assert!(!can_write(&mut cluster, "without-sasl", "security=SSL"));
    cluster.act("remove-user name=alice");
    cluster.advance(1);
    assert!(!can_write(&mut cluster, "removed", "user=alice password=hunter2"));
    assert!(!cluster.log.iter().any(|line| line.contains("hunter")));
}

#[test]
fn acls_apply_to_certificates_and_survive_a_restart_of_all_nodes() {
    let options =
        SecurityOptions { client_certificates: vec!["alice".into()], has_acls: true, ..SecurityOptions::default() };
    let mut cluster = cluster_with(options);
    assert!(!can_write(&mut cluster, "early", "user=shop"));
    cluster.act("add-acl user=CN=shop operations=WRITE resource=TOPIC name=ord prefixed=true");
    cluster.advance(1);
    for action in ["kill-node", "start-node"] {
        for node in [1, 2, 3, 101, 102, 103] {
            cluster.act(&format!("{action} node={node}"));
        }
    }
    cluster.advance(25);
    assert!(can_write(&mut cluster, "allowed", "user=shop"));
    assert!(!can_write(&mut cluster, "stranger", "user=other"));
}

#[test]
fn under_acls_nodes_and_applications_use_a_listener_on_which_they_have_their_principals() {
    let users = vec!["alice".to_owned()];
    let options = SecurityOptions { users, has_acls: true, exempts_registry: true, ..SecurityOptions::default() };
    let cases = [
        "SASL_PLAINTEXT://:9092,PLAINTEXT://:9192",
        "PLAINTEXT://:9092,SASL_PLAINTEXT://:9192",
        "SSL://:9092,SASL_SSL://:9192",
    ];
    for listeners in cases {
        let configs = options.configs(9092, [("listeners".to_owned(), listeners.to_owned())].into()).unwrap();
        let mut cluster = cluster(&configs.iter().map(|(name, value)| (&**name, &**value)).collect::<Vec<_>>());
        cluster.act("add-acl user=shop operations=WRITE resource=TOPIC name=orders");
        cluster.advance(1);
        // The producer needs the registry before it can send.
        assert!(can_write(&mut cluster, "shop", "format=avro"), "{listeners}");
        assert_eq!(cluster.log.iter().find(|line| line.contains("ANONYMOUS")), None, "{listeners}");
    }
}

#[test]
fn nodes_and_clients_re_authenticate_without_losing_a_connection() {
    let mut cluster = cluster(&[
        ("listeners", "SASL_PLAINTEXT://:9092"),
        ("listener.security.protocol.map", "SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT"),
        ("sasl.enabled.mechanisms", "PLAIN"),
        ("sasl.mechanism.inter.broker.protocol", "PLAIN"),
        ("sasl.mechanism.controller.protocol", "PLAIN"),
        ("sasl.jaas.config", r#"PlainLoginModule required username="node" password="a" user_node="a";"#),
        ("connections.max.reauth.ms", "4000"),
        ("authorizer.class.name", STANDARD_AUTHORIZER),
        ("super.users", "User:node;User:shop;User:billing"),
    ]);
    cluster.act("add-producer name=shop topic=orders rate=5 limit=100 generator=numbered");
    cluster.act("add-consumer name=billing group=billing topics=orders");
    cluster.advance(30);
    assert_eq!(cluster.consumed().len(), 100);
    cluster.check_replicas("orders");
    assert_eq!(cluster.log.iter().find(|line| line.contains("expired")), None);
}

#[test]
fn a_client_of_the_second_listener_gets_that_listeners_addresses() {
    let mut cluster = cluster(&[
        ("listeners", "INSIDE://:9092,OUTSIDE://:9094"),
        ("listener.security.protocol.map", "INSIDE:PLAINTEXT,OUTSIDE:SASL_SSL,CONTROLLER:PLAINTEXT"),
        ("inter.broker.listener.name", "INSIDE"),
        ("sasl.enabled.mechanisms", "OAUTHBEARER"),
    ]);
    cluster.act("add-producer name=shop topic=orders listener=OUTSIDE mechanism=OAUTHBEARER");
    cluster.advance(3);
    assert!(end_offset(&cluster) > 0);
    for connection in cluster.world.client_connections().filter(|connection| connection.client == "shop") {
        assert_eq!(connection.principal.as_str(), "User:shop");
    }
}

#[test]
fn listeners_whose_ports_would_collide_are_refused() {
    let map = "A:PLAINTEXT,B:PLAINTEXT,CONTROLLER:PLAINTEXT";
    let configs = [("listeners", "A://:9092,B://:9093"), ("listener.security.protocol.map", map)];
    let mut base = base_config(Uuid([1; 16]), 2, 7);
    base.static_configs.extend(configs.map(|(name, value)| (name.to_owned(), value.to_owned())));
    let mut world = World::new(7);
    for node in Layout::new(2).node_configs(&base, on_localhost) {
        world.boot(node, Disk::Model(DiskModel::default()));
    }
    let action = "configure-nodes config.listeners=A://:9092,B://:9093".parse().unwrap();
    let error = world.act(action).unwrap_err().to_string();
    assert!(error.starts_with("two listeners would have the port 9093"), "{error}");
}

#[test]
fn the_log_and_the_audit_never_suggest_a_wildcard() {
    let options = SecurityOptions { users: vec!["alice".into()], has_acls: true, ..SecurityOptions::default() };
    let mut cluster = cluster_with(options);
    cluster.world.audit_access();
    cluster.act("add-consumer name=thief group=* topics=orders");
    cluster.advance(3);
    let denials: Vec<&String> = cluster.log.iter().filter(|line| line.contains("GROUP *")).collect();
    assert!(!denials.is_empty(), "{:?}", cluster.log);
    assert!(denials.iter().all(|line| line.ends_with("no ACL can allow only this name")), "{denials:?}");
    let needed = cluster.world.needed_acls();
    assert!(!needed.is_empty() && needed.iter().all(|acl| acl.resource_name != "*"), "{needed:?}");
}

#[test]
fn a_start_without_security_warns_of_stored_users() {
    let mut cluster = cluster(&[]);
    cluster.act("add-user name=alice password=hunter2");
    cluster.advance(1);
    cluster.act("kill-node node=1");
    cluster.act("start-node node=1");
    cluster.advance(15);
    assert!(cluster.log.iter().any(|line| line.contains("has users, but no listener has SASL")), "{:?}", cluster.log);
}

#[test]
fn internal_topics_do_not_use_up_the_mutation_quota_of_clients() {
    let mut cluster = cluster(&[]);
    cluster.act("set-quota quota=controller_mutation_rate limit=1 user=*");
    cluster.advance(1);
    cluster.act("add-consumer name=billing group=billing topics=orders");
    cluster.advance(3);
    cluster.act("add-producer name=shop topic=created-automatically limit=1");
    cluster.advance(3);
    assert!(!cluster.partitions(1, "created-automatically").is_empty());
}

#[test]
fn an_action_can_be_shown_without_its_password() {
    let configs: Action =
        "configure-nodes config.sasl.jaas.config=hunter2 config.ssl.key.password=hunter2".parse().unwrap();
    assert!(!configs.without_password().contains("hunter2"));
    for line in ["add-user name=alice password=hunter2", "add-consumer name=a group=g topics=t password=hunter2"] {
        let action: Action = line.parse().unwrap();
        assert!(!action.without_password().contains("hunter2"), "{line}");
        assert!(!format!("{action:?}").contains("hunter2"), "{line}");
    }
}
