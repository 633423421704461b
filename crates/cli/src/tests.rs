use std::net::IpAddr;
use std::path::PathBuf;

use shore_broker::Durability;

use crate::{Host, ServeOptions};

fn parse(host: Host, line: &str) -> Result<ServeOptions, String> {
    let args: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
    host.parse(&args).map_err(|error| error.to_string())
}

fn serve(line: &str) -> Result<ServeOptions, String> {
    parse(Host::Native, line)
}

#[test]
fn every_option_is_parsed() {
    let serve = serve(
        "--port 0 --listen ::1 --listen=[::] --advertise [::1]:29092 --data /d --durability synced \
         --memory-ceiling 64M --topic orders:3 --topic clicks --config a.b=c=d",
    )
    .unwrap();
    assert_eq!(serve.port, 0);
    assert_eq!(serve.listen, ["::1".parse::<IpAddr>().unwrap(), "::".parse().unwrap()]);
    assert_eq!(serve.advertise, Some(("::1".to_owned(), 29092)));
    assert_eq!(serve.data, Some(PathBuf::from("/d")));
    assert_eq!(serve.durability, Durability::Synced);
    assert_eq!(serve.memory_ceiling, 64 << 20);
    assert_eq!(serve.topics, [("orders".to_owned(), 3), ("clicks".to_owned(), 1)]);
    assert_eq!(serve.configs["a.b"], "c=d");
}

#[test]
fn brokers_have_consecutive_ports_or_their_own() {
    let brokers = |line| serve(line).unwrap().brokers.into_iter().map(|(id, port)| (id.0, port)).collect::<Vec<_>>();
    assert_eq!(brokers(""), []);
    assert_eq!(brokers("--brokers 3"), [(1, 9092), (2, 9093), (3, 9094)]);
    assert_eq!(brokers("--brokers 2 --port 0"), [(1, 0), (2, 0)]);
    assert_eq!(brokers("--broker 0:9092 --broker 5:9095"), [(0, 9092), (5, 9095)]);
}

#[test]
fn acknowledged_records_survive_a_kill_if_there_is_a_directory() {
    assert_eq!(serve("").unwrap().durability, Durability::Memory);
    assert_eq!(serve("--data d").unwrap().durability, Durability::Written);
    assert_eq!(serve("--data d --durability memory").unwrap().durability, Durability::Memory);
}

#[test]
fn the_last_value_of_a_repeated_option_wins() {
    let serve = serve("--port 0 --port 1 --config a=1 --config b=2 --config a=3").unwrap();
    assert_eq!(serve.port, 1);
    assert_eq!(serve.configs, [("a".to_owned(), "3".to_owned()), ("b".to_owned(), "2".to_owned())].into());
}

#[test]
fn the_memory_ceiling_is_lower_with_a_directory() {
    assert_eq!(serve("").unwrap().memory_ceiling, 1 << 30);
    assert_eq!(serve("--data d").unwrap().memory_ceiling, 256 << 20);
}

#[test]
fn errors_name_the_invalid_value_and_what_is_expected() {
    let cases = [
        ("--port 70000", "'70000' for '--port <PORT>': expected a port from 0 to 65535"),
        ("--port", "a value is required for '--port <PORT>'"),
        ("--prot 1", "unexpected argument '--prot' found\n\n  tip: a similar argument exists: '--port'"),
        ("--advertise example.org", "'example.org' for '--advertise <HOST:PORT>': expected a host and a port"),
        ("--advertise :9092", "':9092' for '--advertise <HOST:PORT>': expected a host and a port"),
        ("--durability disk", "'disk' for '--durability <LEVEL>'\n  [possible values: memory, written, synced]"),
        ("--durability synced", "--durability written and synced need --data"),
        ("--memory-ceiling 1T", "'1T' for '--memory-ceiling <BYTES>': expected a number with an optional K, M"),
        ("--brokers 0", "'0' for '--brokers <COUNT>': expected a number from 1 to 100"),
        ("--brokers 3 --port 65534", "--port 65534 is too large for 3 brokers; choose a lower one"),
        ("--brokers 3 --broker 1:9092", "'--brokers <COUNT>' cannot be used with '--broker <ID:PORT>'"),
        ("--join localhost:9093", "--join needs --broker ID:PORT with an id that the cluster does not have"),
        ("--join a:1 --controller-port 0", "'--join <HOST:PORT>' cannot be used with '--controller-port <PORT>'"),
        ("--broker 1", "'1' for '--broker <ID:PORT>': expected an id and a port"),
        ("--broker 101:9092", "'101:9092' for '--broker <ID:PORT>': expected a broker id from 0 to 100"),
        ("--broker 1:9092 --broker 1:9093", "--broker 1 is given twice; give each broker its own id"),
        ("--port 1 --config listeners=SSL://:2", "leave out --port, or use --port 0 for free ones"),
        ("--advertise a:1 --config listeners=PLAINTEXT://:1,SSL://:2", "--advertise is for a single listener"),
        ("--listen ::1 --config listeners=SSL://a:2", "leave out --listen"),
        ("--controller-port 1 --config listeners=PLAINTEXT://:2,CONTROLLER://:3", "leave out --controller-port"),
        ("--config listeners=", "--config listeners is empty"),
        ("--actions faults", "'faults' for '--actions <->'\n  [possible values: -]"),
        ("--topic orders:10000", "at most 9999 partitions"),
        ("--topic orders:0", "'orders:0' for '--topic <NAME:PARTITIONS>': expected a name and at least 1"),
        ("--config retention", "--config needs a key and a value"),
        ("--http-auth a:b", "--http-auth needs --http, --schema-registry or --connect"),
        ("--user a:b --user a:c", "the user a is given twice"),
        ("--user zoë:b", "a name of ASCII characters"),
        ("--user shore-broker:b", "is reserved"),
        ("--user schema-registry:b", "is reserved"),
        ("--user CN=shore-broker:b", "is reserved"),
        ("--client-certificate schema-registry", "is reserved"),
        ("--user ANONYMOUS:b", "is reserved"),
        ("--client-certificate shore-broker", "is reserved"),
        ("--client-certificate ../a", "a client certificate needs a name of up to 64 letters"),
        ("--acls", "ACLs need clients with names"),
        ("--user a:b --acls --super-user User:a", "without `User:`"),
        ("--tls-cert a.pem", "--tls-key <FILE>"),
        ("--tls --config listeners=PLAINTEXT://:1", "has no listener with SSL or SASL_SSL"),
        ("--user a:b --config listeners=SSL://:1", "has no listener with SASL"),
        ("--config listeners=SSL://:1 --controller-port 2", "No security protocol defined for the controller listener"),
        ("--config listeners=SSL://:1,CONTROLLER://:2", "No security protocol defined for the controller listener"),
        ("--tls --config ssl.client.auht=required", "ssl.client.auht: there is no such config"),
        ("--config listener.name.a.ssl.client.auht=required", "there is no such config"),
        (
            "--user a:b --acls --config listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
            "put CONTROLLER:SASL_PLAINTEXT into",
        ),
        (
            "--user a:b --acls --config listeners=SASL_PLAINTEXT://:1,SSL://:2 --config inter.broker.listener.name=SSL",
            "set inter.broker.listener.name=SASL_PLAINTEXT",
        ),
        ("--tls --broker 1:1 --join a:1", "--join supports only a controller without TLS and SASL"),
    ];
    for (line, message) in cases {
        let error = serve(line).unwrap_err();
        assert!(error.contains(message), "{line}: {error}");
    }
}

#[test]
fn no_error_quotes_a_password() {
    let lines = [
        "--user hunter2",
        "--user :hunter2",
        "--user alice hunter2",
        "--user ANONYMOUS:hunter2",
        "--usr=alice:hunter2",
        "--http 0 --http-auth hunter2",
        "--config =hunter2",
        "--config sasl.jaas.config=Module password=hunter2",
    ];
    for line in lines {
        let error = serve(line).unwrap_err();
        assert!(!error.contains("hunter2"), "{error}");
    }
}

#[test]
fn the_security_options_become_configs_below_those_of_the_user() {
    let cases = [
        ("--tls --port 1", "listeners", "SSL://:1"),
        ("--user a:b:c", "listeners", "SASL_PLAINTEXT://:9092"),
        ("--tls-cert a --tls-key b --oauth-without-signature-check", "listeners", "SASL_SSL://:9092"),
        ("--user a:b --config sasl.enabled.mechanisms=PLAIN", "sasl.enabled.mechanisms", "PLAIN"),
        ("--user a:b --user c:d --acls", "super.users", "User:a;User:shore-broker"),
        ("--user a:b --acls --super-user c", "super.users", "User:c;User:shore-broker"),
        ("--user a:b --acls --config super.users=User:c", "super.users", "User:c;User:a;User:shore-broker"),
        ("--client-certificate a --acls", "super.users", "User:CN=a;User:CN=shore-broker"),
        (
            "--client-certificate a --acls --config ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/",
            "super.users",
            "User:a;User:shore-broker",
        ),
        (
            "--client-certificate a --config listeners=B://:1 --config listener.security.protocol.map=B:SSL",
            "listener.name.b.ssl.client.auth",
            "required",
        ),
    ];
    for (line, name, value) in cases {
        assert_eq!(serve(line).unwrap().configs[name], value, "{line}");
    }
}

#[test]
fn the_log_says_who_can_get_in() {
    let cases = [
        ("--tls", "listener SSL (SSL) admits ANYBODY"),
        ("--user a:b", "(SASL_PLAINTEXT) admits clients with a password\nACLs are off"),
        ("--user a:b --acls", "ACLs are on, and User:a may do everything"),
        ("--user a:b --config listeners=SASL_PLAINTEXT://:1,PLAINTEXT://:2", "(PLAINTEXT) admits ANYBODY"),
        ("--user a:b --tls --config ssl.client.auth=required", "WITHOUT a certificate; with SASL, only listener.name."),
        ("--user a:b --acls --config allow.everyone.if.no.acl.found=true", "EACH admitted client may do everything"),
        ("--client-certificate a", "admits clients with any certificate of a trusted CA"),
    ];
    for (line, expected) in cases {
        let log = serve(line).unwrap().access_log(Default::default(), |_| None).join("\n");
        assert!(log.contains(expected), "{line}: {log}");
    }
}

#[test]
fn a_directory_with_credentials_that_others_can_read_gets_a_warning() {
    let cases =
        [("--user a:b", 0o755, true), ("--user a:b", 0o750, true), ("--user a:b", 0o700, false), ("", 0o755, false)];
    for (line, mode, expected) in cases {
        let directory = crate::DataDirectory { has_tls_files: false, mode };
        let log = serve(&format!("--data d {line}")).unwrap().access_log(directory, |_| None);
        assert_eq!(log.iter().any(|line| line.ends_with("run `chmod 700 d`")), expected, "{line} {mode:o}");
    }
}

#[test]
fn all_http_ports_need_credentials_if_the_cluster_does() {
    let cases = [
        ("", false),
        ("--tls", false),
        ("--http 0 --http-auth a:b", false),
        ("--http-auth a:b", true),
        ("--user a:b", true),
        ("--tls --config ssl.client.auth=requested", true),
        ("--config authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", true),
    ];
    for (line, expected) in cases {
        assert_eq!(serve(&format!("--connect 0 {line}")).unwrap().protects_all_http_ports, expected, "{line}");
    }
}

#[test]
fn a_repeated_topic_is_created_once() {
    assert_eq!(serve("--topic orders:2 --topic orders:3").unwrap().topics, [("orders".to_owned(), 2)]);
}

#[test]
fn both_hosts_have_the_same_options_and_errors() {
    let lines = ["", "--brokers 3 --data -d --http 0 --http-auth -a:b --actions -", "--port x", "--durability synced"];
    for line in lines {
        let native = serve(line).map_err(|error| error.replace("shore serve", "kafka-shore"));
        assert_eq!(parse(Host::Npm, line), native, "{line}");
    }
}

#[test]
fn a_host_rejects_what_only_the_other_supports_and_names_the_way_out() {
    let cases = [
        (Host::Native, "--listen example.org", "does not resolve names; use an IP address"),
        (Host::Npm, "--listen ::1 --listen localhost", "more than one --listen; use 0.0.0.0 or ::"),
        (Host::Npm, "--broker 1:9092", "--broker; use --brokers COUNT"),
        (Host::Npm, "--broker 1:9092 --join a:1", "--join; use `shore serve`"),
        (Host::Npm, "--controller-port 0", "--controller-port; use `shore serve`"),
        (Host::Npm, "--config listeners=PLAINTEXT://:1,CONTROLLER://:2", "the controller; use `shore serve`"),
        (Host::Npm, "--memory-ceiling 0", "--memory-ceiling 0; use a larger size"),
    ];
    for (host, line, message) in cases {
        let error = parse(host, line).unwrap_err();
        assert!(error.contains(message), "{line}: {error}");
        let other = if host == Host::Native { Host::Npm } else { Host::Native };
        assert!(parse(other, line).is_ok(), "{line}");
    }
}
