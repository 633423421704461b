use shore_base::Uuid;
use shore_wire::security::{Principal, SecurityProtocol};

use super::*;

/// Reads ACLs such as `ALLOW alice * READ TOPIC t`, separated by commas. A name that ends in `..` is a prefix.
fn acls(text: &str) -> Arc<Acls> {
    let mut acls = Acls::default();
    for (index, line) in text.split(", ").filter(|line| !line.is_empty()).enumerate() {
        let [permission, user, host, operation, resource_type, name] = line.split(' ').collect::<Vec<_>>()[..] else {
            panic!("{line}")
        };
        let acl = Acl {
            resource_type: ResourceType::from_name(resource_type).expect("a type"),
            resource_name: name.trim_end_matches("..").to_owned(),
            pattern_type: if name.ends_with("..") { PatternType::Prefixed } else { PatternType::Literal },
            principal: format!("User:{user}"),
            host: host.to_owned(),
            operation: Operation::from_name(operation).expect("an operation"),
            permission: Permission::from_name(permission).expect("a permission"),
        };
        acls.insert(Uuid([index as u8; 16]), &acl);
    }
    Arc::new(acls)
}

/// The access of a user at `::1`. Only root is a super user.
fn access(user: &str, acls: Option<&Arc<Acls>>, allows_without_acls: bool) -> Access {
    let super_users = ["User:root".to_owned()].into();
    let authorizer = Authorizer { is_enabled: true, super_users, allows_without_acls, is_audited: false };
    let principal = Principal::user(user);
    let session = Session { principal, host: "::1".into(), listener: "L".into(), protocol: SecurityProtocol::Ssl };
    authorizer.access(acls, &Arc::new(session), ConnId(1), ApiKey::Fetch)
}

#[test]
fn operations_follow_the_rules_of_the_standard_authorizer() {
    use Operation::*;
    // The ACLs, alice's operation on the topic `pay`, and the results without and with the config that allows everyone.
    for (text, operation, expected) in [
        ("", Read, [false, true]),
        ("ALLOW alice * READ TOPIC pay", Read, [true, true]),
        ("ALLOW alice * READ TOPIC pay", Write, [false, false]),
        ("ALLOW alice * ALL TOPIC pay", Write, [true, true]),
        ("ALLOW alice * READ GROUP pay", Read, [false, true]),
        ("ALLOW bob * READ TOPIC pay", Read, [false, false]),
        ("ALLOW * * READ TOPIC pay", Read, [true, true]),
        ("ALLOW alice * READ TOPIC *", Read, [true, true]),
        ("ALLOW alice * READ TOPIC *..", Read, [false, true]),
        ("DENY bob * WRITE TOPIC *", Read, [false, false]),
        ("ALLOW alice * READ TOPIC pa", Read, [false, true]),
        ("ALLOW alice * READ TOPIC pay..", Read, [true, true]),
        ("ALLOW alice * READ TOPIC pays..", Read, [false, true]),
        ("ALLOW bob * READ TOPIC p..", Read, [false, false]),
        ("ALLOW alice * READ TOPIC p.., ALLOW bob * READ TOPIC pa.., DENY alice * ALL TOPIC pax..", Read, [true, true]),
        ("ALLOW alice * READ TOPIC pay, DENY alice * READ TOPIC p..", Read, [false, false]),
        ("ALLOW alice * READ TOPIC pay, DENY * * ALL TOPIC *", Read, [false, false]),
        ("ALLOW alice * WRITE TOPIC pay", Describe, [true, true]),
        ("ALLOW alice * CREATE TOPIC pay", Describe, [false, false]),
        ("ALLOW alice * ALTER_CONFIGS TOPIC pay", DescribeConfigs, [true, true]),
        ("ALLOW alice * READ TOPIC pay, DENY alice * READ TOPIC pay", Describe, [true, true]),
        ("ALLOW alice 10.0.0.1 READ TOPIC pay", Read, [false, false]),
        ("ALLOW alice 0:0:0:0:0:0:0:1 READ TOPIC pay", Read, [true, true]),
        ("ALLOW alice * READ TOPIC pay, DENY alice ::2 READ TOPIC pay", Read, [true, true]),
    ] {
        let acls = acls(text);
        let allows = |user, is_open| access(user, Some(&acls), is_open).allows(operation, Resource::topic("pay"));
        assert_eq!([allows("alice", false), allows("alice", true)], expected, "{operation} with {text}");
        assert!(allows("root", false), "{text}");
    }
}

#[test]
fn prefixes_are_found_among_names_that_share_a_part_of_a_character() {
    let acls = acls("ALLOW alice * READ GROUP g.., DENY alice * READ GROUP gä..");
    let access = access("alice", Some(&acls), false);
    assert!(access.allows(Operation::Read, Resource::group("gö")));
    assert!(!access.allows(Operation::Read, Resource::group("gäö")));
}

#[test]
fn only_super_users_pass_until_the_acls_are_loaded() {
    assert!(!access("alice", None, true).allows(Operation::ClusterAction, Resource::CLUSTER));
    assert!(access("root", None, false).allows(Operation::ClusterAction, Resource::CLUSTER));
}

#[test]
fn writing_to_some_topic_needs_an_allow_that_no_deny_covers() {
    for (text, expected) in [
        ("ALLOW alice * READ TOPIC t, ALLOW bob * WRITE TOPIC t", false),
        ("ALLOW alice * WRITE TOPIC t", true),
        ("ALLOW alice * WRITE TOPIC t, DENY alice * WRITE TOPIC t", false),
        ("ALLOW alice * WRITE TOPIC t.., DENY alice * WRITE TOPIC t", true),
        ("ALLOW alice * WRITE TOPIC tt.., DENY * * ALL TOPIC t..", false),
        ("ALLOW alice * WRITE TOPIC *, DENY alice * WRITE TOPIC h..", true),
        ("ALLOW alice * WRITE TOPIC *, DENY alice * WRITE TOPIC *", false),
    ] {
        assert_eq!(access("alice", Some(&acls(text)), false).may_write_some_topic(), expected, "{text}");
    }
}
