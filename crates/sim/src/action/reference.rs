//! Describes all actions. `examples/actions.rs` generates docs/reference/actions.md and the typed JavaScript API from this.

use shore_base::SmallSort;
pub use shore_engine::action::syntax::FieldInfo;
use shore_engine::action::syntax::Fields;

use super::Action;
use crate::apps::ClientSpec;

/// An entry in the reference of actions.
pub struct ActionInfo {
    pub verb: &'static str,
    pub about: &'static str,
    pub fields: Vec<FieldInfo>,
    pub example: &'static str,
}

/// Describes each action. Only the parser knows the fields, so this parses the examples to find them.
pub fn actions() -> impl Iterator<Item = ActionInfo> {
    Action::verbs().map(|(verb, about)| {
        let example = examples_of(verb).next().unwrap_or_else(|| panic!("add a line for {verb} to `EXAMPLES`"));
        let fields_of = |line: &str| {
            let mut fields = Fields::parse(line).expect("an example is valid");
            Action::read(&mut fields).expect("an example is valid");
            fields.accepted
        };
        let mut fields = examples_of(verb).map(fields_of).max_by_key(Vec::len).unwrap_or_default();
        fields.small_sort_by_key(|field| !field.is_required);
        ActionInfo { verb, about: about.trim(), fields, example }
    })
}

pub(super) fn examples_of(verb: &str) -> impl Iterator<Item = &'static str> {
    let of_applications = ClientSpec::EXAMPLES.iter().copied().flatten();
    EXAMPLES.iter().chain(of_applications).copied().filter(move |line| line.split(' ').next() == Some(verb))
}

/// At least one line for each verb. The verbs of applications are in `AppSpec::EXAMPLES` instead. If a field is only
/// read when another field is set, an example must set that other field.
const EXAMPLES: &[&str] = &[
    "create-topic name=orders partitions=3 replication=1 config.retention.bytes=1000",
    "create-topic name=orders partitions=-1 replication=-1 assignment=1:2,2:3",
    "delete-topic name=orders",
    "alter-configs topic=orders config.retention.ms=1000 reset=cleanup.policy,segment.bytes",
    "create-partitions topic=orders total=6",
    "delete-records topic=orders partition=1 offset=12",
    "reassign topic=orders partition=0 replicas=1,2,4",
    "elect-leader topic=orders partition=0 unclean=true",
    "reset-offsets group=billing topic=orders offset=-2",
    "set-offsets group=billing topic=orders offset.0=12 offset.2=7",
    "spread-partitions",
    "configure-nodes config.listeners=SSL://:9092",
    "add-user name=alice password=secret",
    "remove-user name=alice",
    "add-acl user=alice operations=READ,WRITE resource=TOPIC name=orders prefixed=false deny=false",
    "remove-acl user=* operations=ALL resource=GROUP name=billing- prefixed=true deny=true host=10.0.0.2",
    "set-quota quota=producer_byte_rate limit=10000 user=alice",
    "put-connector name=lines config.connector.class=FileStreamSource config.file=in.txt config.topic=x",
    "pause-connector name=lines",
    "resume-connector name=lines",
    "restart-connector name=lines",
    "delete-connector name=lines",
    r#"sql text="CREATE TABLE items (id int PRIMARY KEY)""#,
    "append-line file=in.txt line=hello",
    "kill-node node=1",
    "lose-power node=1",
    "stop-node node=1",
    "start-node node=1",
    "crash-in-calls node=1 calls=17 power=true",
    "slow-disk node=1 latency=20ms",
    "fill-disk node=1",
    "fail-disk node=1",
    "lock-disk node=1",
    "heal-disk node=1",
    "replace-disk node=1",
    "drift-clock node=1 speed=110%",
    "set-rack node=1 rack=a",
    "advertise node=1 address=kafka:9092",
    "rolling-restart downtime=30s",
    "assign-racks racks=a,b,c selector=true",
    "cancel-rolling-restart",
    "cut-link from=a to=1 oneway=false",
    "cut-link from=1 to=2 oneway=true",
    "heal-link from=a to=1",
    "isolate of=1",
    "reconnect of=1",
    "drop-connections from=a to=1 responses=3",
    "drop-connections from=a responses=1",
    "set-latency of=a latency=1500us jitter=2ms",
    "set-zone of=shop zone=b",
    "set-zone-latency latency=2ms between=a,b",
    "kill-zone zone=a",
    "start-zone zone=a",
    "isolate-zone zone=a",
    "reconnect-zone zone=a",
    "add-broker rack=a",
    "add-cluster name=west first=east brokers=3",
    "set-cluster-link latency=35ms bandwidth=1000000",
    "cut-cluster-link",
    "heal-cluster-link",
    "start-mirror-maker config.clusters=east,west config.east->west.enabled=true",
    "stop-mirror-maker",
    "fail-over from=east delay=5s",
    "start-cluster name=east",
    "fail-request error=NOT_ENOUGH_REPLICAS applied=false api=Produce topic=orders partition=0 times=2 name=replicas",
    "fail-http status=503 service=schema-registry method=GET path=/schemas times=2",
    "delay-http delay=2s service=schema-registry times=1",
    "delay-request delay=2s api=Fetch node=1 chance=20% times=forever",
    "drop-request api=Heartbeat group=billing skip=3 times=1",
    "drop-response api=OffsetCommit client=billing times=1",
    "close-connection applied=true api=Produce times=1",
    "remove-rule name=replicas",
    "rebalance group=billing",
    r#"register-schema subject=x-value format=avro schema="\"string\"""#,
    "set-compatibility subject=x-value level=FULL",
    "limit-version actor=shop api=OffsetCommit newest=2",
    "set-rate actor=shop rate=0.001",
    "set-pace actor=a pace=10",
    "pause-consumer actor=a",
    "resume-consumer actor=a",
    "seek actor=a topic=x partition=0 offset=12",
    "commit actor=a",
    "acknowledge actor=a with=release",
    "configure-group group=g config.share.auto.offset.reset=earliest",
    "configure-brokers broker=1 config.message.max.bytes=100000",
    "set-group members=3 group=g topics=x pace=50 protocol=consumer reset=earliest isolation=read_uncommitted auto-commit=5s on-error=retry",
    "restart-group group=g downtime=2s pause=5s",
    "scale-load factor=2.5 duration=120s",
    "stop actor=a",
    "vanish actor=a",
    r#"send topic=x partition=1 key="a b" value="say \"hi\"\n" header.trace=7"#,
    r#"send-records topic=x text="{\"key\":\"a\",\"value\":{\"base64\":\"AAE=\"}}""#,
    "pause",
    "resume",
    "set-speed speed=250%",
    r#"type terminal=2 line="echo 'a b'""#,
    "interrupt terminal=1",
    "end-input terminal=1",
    "close-terminal terminal=1",
    "program-output process=3 line=done error=false status=0",
    "test-result file=retry.test.ts passed=true",
];
