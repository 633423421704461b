//! What to change against each mistake, in the spelling of each client library.

use shore_ledger::live::{LiveClient, Software};
use shore_view::names::streams_instance;

use super::checks::Check;

/// Libraries whose settings have the same names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Family {
    Java,
    Librdkafka,
    /// kafka-python and aiokafka.
    Python,
    KafkaJs,
    Platformatic,
    FranzGo,
}

/// Returns the setting as code, and a note that names the library.
pub fn for_client(check: Check, client: &LiveClient) -> (String, String) {
    let (family, library) = identify(client);
    let (setting, note) = change(check, family);
    let spell_line = |line: &str| match line.split_once('=') {
        Some((name, value)) => spell(name, value, family, library),
        None => line.to_owned(),
    };
    let separator = if [CONFLUENT_PYTHON, CONFLUENT_JAVASCRIPT].contains(&library) { ",\n" } else { "\n" };
    let code = setting.lines().map(spell_line).collect::<Vec<_>>().join(separator);
    let note = if code.is_empty() { note.to_owned() } else { format!("{library}. {note}") };
    (code, note)
}

/// The setting in Spring Boot's properties. A broker cannot tell Spring from other users of the Java client.
pub fn for_spring(check: Check, client: &LiveClient) -> String {
    let (setting, _) = change(check, Family::Java);
    match check {
        _ if identify(client).1 != JAVA => String::new(),
        _ if streams_instance(&client.id).is_some() => match check {
            Check::GrowingLag => "spring.kafka.streams.properties.num.stream.threads=PARTITIONS".to_owned(),
            _ if setting.is_empty() || setting.starts_with("enable.auto.commit") => String::new(),
            _ => format!("spring.kafka.streams.properties.{setting}"),
        },
        // Spring commits by itself, and switches the client's automatic commits off.
        Check::CommitPerRecord | Check::NeverCommits => "spring.kafka.listener.ack-mode=batch".to_owned(),
        Check::StuckConsumer => SPRING_ERROR_HANDLING.to_owned(),
        Check::GrowingLag => "spring.kafka.listener.concurrency=PARTITIONS".to_owned(),
        _ if setting.is_empty() => String::new(),
        Check::DuplicatesFromRetries | Check::LongTransaction | Check::TinyBatches => {
            format!("spring.kafka.producer.properties.{setting}")
        }
        _ => format!("spring.kafka.consumer.properties.{setting}"),
    }
}

const SPRING_ERROR_HANDLING: &str = "\
spring.kafka.consumer.value-deserializer=org.springframework.kafka.support.serializer.ErrorHandlingDeserializer
spring.kafka.consumer.properties.spring.deserializer.value.delegate.class=YOUR_DESERIALIZER";

/// Whether the client's library hashes keys differently from the Java client by default.
pub fn has_own_partitioner(client: &LiveClient) -> bool {
    matches!(identify(client).0, Family::Librdkafka | Family::Platformatic)
}

/// Whether the client's library is known to wait for more records by default. The Java client does since version 4.
pub fn lingers_by_default(client: &LiveClient) -> bool {
    let Software::Reported { version, .. } = &client.software else { return false };
    let major = version.split('.').next().and_then(|major| major.parse::<u32>().ok());
    match identify(client) {
        (Family::Librdkafka, _) => true,
        (_, JAVA) => major >= Some(4),
        _ => false,
    }
}

pub fn is_kafkajs(client: &LiveClient) -> bool {
    identify(client).0 == Family::KafkaJs
}

/// Whether the client's library keeps fetching while the application is busy.
pub fn fetches_in_background(client: &LiveClient) -> bool {
    identify(client).0 == Family::Librdkafka
}

/// Whether the client's library has `max.poll.records`.
pub fn limits_poll_records(client: &LiveClient) -> bool {
    matches!(identify(client), (_, JAVA) | (Family::Python, _))
}

const JAVA: &str = "For the Java client";
const UNKNOWN: &str = "The library is unknown, so this is the name in the Java client";
const CONFLUENT_PYTHON: &str = "For confluent-kafka";
const CONFLUENT_JAVASCRIPT: &str = "For @confluentinc/kafka-javascript";

fn identify(client: &LiveClient) -> (Family, &'static str) {
    if client.software == Software::KafkaJs {
        return (Family::KafkaJs, "For kafkajs, which this client seems to be");
    }
    // These libraries report no name, but their default client ids have it.
    let in_client_id = ["aiokafka", "kafka-python"].into_iter().find(|name| client.id.starts_with(name));
    let name = client.software.name().or(in_client_id).unwrap_or_default();
    match name {
        "apache-kafka-java" => (Family::Java, JAVA),
        "confluent-kafka-python" => (Family::Librdkafka, CONFLUENT_PYTHON),
        "confluent-kafka-javascript" => (Family::Librdkafka, CONFLUENT_JAVASCRIPT),
        "kafka-python" => (Family::Python, "For kafka-python"),
        "aiokafka" => (Family::Python, "For aiokafka"),
        // Only the npm package lets a user's code drive our own client.
        "kafka-shore" => (Family::KafkaJs, "For kafkajs"),
        "kgo" => (Family::FranzGo, "For franz-go"),
        _ if name.starts_with("platformatic") => (Family::Platformatic, "For @platformatic/kafka"),
        _ if name.contains("rdkafka") || name.starts_with("confluent-kafka") => (Family::Librdkafka, "For librdkafka"),
        _ => (Family::Java, UNKNOWN),
    }
}

fn spell(name: &str, value: &str, family: Family, library: &str) -> String {
    let is_text = !["true", "false"].contains(&value) && value.parse::<u32>().is_err();
    let literal = |quote: char| if is_text { format!("{quote}{value}{quote}") } else { value.to_owned() };
    let python_literal = || match value {
        "true" => "True".to_owned(),
        "false" => "False".to_owned(),
        _ => literal('\''),
    };
    match (family, library) {
        (_, CONFLUENT_PYTHON) => format!("'{name}': {}", python_literal()),
        (_, CONFLUENT_JAVASCRIPT) => format!("'{name}': {}", literal('\'')),
        (Family::Python, _) => format!("{}={}", name.replace('.', "_"), python_literal()),
        (Family::Java, _) if library != UNKNOWN => format!("props.put(\"{name}\", {});", literal('"')),
        _ => format!("{name}={value}"),
    }
}

/// Returns a setting and a note. A setting has lines `NAME=VALUE`, which get the syntax of the client's language,
/// or else literal code. It is empty if no setting helps.
fn change(check: Check, family: Family) -> (&'static str, &'static str) {
    match check {
        Check::DuplicatesFromRetries => against_duplicates_from_retries(family),
        Check::KeyInTwoPartitions => against_key_in_two_partitions(family),
        Check::LongTransaction => against_long_transaction(family),
        Check::ProducerPerRecord => {
            ("", "Create one producer when the application starts, share it, and close it at the end.")
        }
        Check::TinyBatches => {
            ("linger.ms=20", "This adds up to 20 ms of latency. Do not flush or wait after each record.")
        }
        Check::HotPartition => {
            ("", "Choose a key with more different values, or send no key if the order does not matter.")
        }
        Check::RepeatedRebalances => against_repeated_rebalances(family),
        Check::SessionTimeout => against_session_timeout(family),
        Check::PollTimeout => against_poll_timeout(family),
        Check::ConsumerNotClosed => against_consumer_not_closed(family),
        Check::UnknownTopic => {
            ("", "Correct the name. If it is right, create the topic, for example with --topic NAME:PARTITIONS.")
        }
        Check::CommitPerRecord => against_commit_per_record(family),
        Check::StuckConsumer => ("", against_stuck_consumer(family)),
        Check::NeverCommits => against_never_commits(family),
        Check::GrowingLag => {
            ("", "Add consumers, up to one for each partition, or make the handler faster, for example with batches.")
        }
        Check::MistypedTopic => (
            "",
            "Correct the name, and send the records again. With --config auto.create.topics.enable=false, such a \
             producer gets an error.",
        ),
        Check::IdleMembers => (
            "",
            "Run at most one consumer for each partition, or add partitions. Spare consumers are useful only as \
             a standby.",
        ),
    }
}

fn against_duplicates_from_retries(family: Family) -> (&'static str, &'static str) {
    match family {
        Family::KafkaJs => ("kafka.producer({ idempotent: true })", "The broker then recognizes a retry."),
        Family::Platformatic => ("idempotent: true", "The broker then recognizes a retry."),
        Family::FranzGo => ("", "Remove kgo.DisableIdempotentWrite(), so that the broker recognizes a retry."),
        _ => ("enable.idempotence=true", "This needs acks=all. The broker then recognizes a retry."),
    }
}

fn against_key_in_two_partitions(family: Family) -> (&'static str, &'static str) {
    match family {
        Family::Librdkafka => (
            "partitioner=murmur2_random",
            "This is the hash of the Java client. All producers of a topic must use the same partitioner, and \
             none may choose the partition.",
        ),
        Family::Platformatic => (
            "partitioner: compatibilityPartitioner",
            "This is the hash of the Java client and of kafkajs. All producers of a topic must use the same \
             partitioner, and none may choose the partition.",
        ),
        Family::KafkaJs => (
            "createPartitioner: Partitioners.DefaultPartitioner",
            "All producers of a topic must use the same partitioner, and none may choose the partition.",
        ),
        _ => (
            "",
            "All producers of a topic must use the same partitioner, and none may choose the partition. Give \
             clients that use librdkafka partitioner=murmur2_random.",
        ),
    }
}

fn against_long_transaction(family: Family) -> (&'static str, &'static str) {
    match family {
        Family::KafkaJs => (
            "transactionTimeout: 10000",
            "Commit or abort on every path, and do slow work before the transaction begins.",
        ),
        Family::Platformatic => ("", "Commit or abort on every path, and do slow work before the transaction begins."),
        Family::FranzGo => (
            "kgo.TransactionTimeout(10 * time.Second)",
            "End the transaction on every path, and do slow work before it begins.",
        ),
        _ => (
            "transaction.timeout.ms=10000",
            "Commit or abort on every path, and do slow work before the transaction begins.",
        ),
    }
}

fn against_repeated_rebalances(family: Family) -> (&'static str, &'static str) {
    match family {
        Family::KafkaJs | Family::Platformatic => {
            ("", "Keep one consumer for the life of the application, and find out why it restarts.")
        }
        Family::FranzGo => (
            "kgo.InstanceID(\"NAME\")",
            "Keep one consumer for the life of the application. With a fixed instance id, a restart needs no \
             rebalance.",
        ),
        _ => (
            "group.instance.id=NAME",
            "Keep one consumer for the life of the application. With a fixed instance id, a restart needs no \
             rebalance.",
        ),
    }
}

fn against_session_timeout(family: Family) -> (&'static str, &'static str) {
    match family {
        Family::KafkaJs => (
            "sessionTimeout: 60000",
            "It must exceed your slowest handler, because kafkajs sends no heartbeats meanwhile. Or call heartbeat() in it.",
        ),
        Family::Platformatic => ("sessionTimeout: 60000", "A blocked event loop or a breakpoint stops the heartbeats."),
        Family::FranzGo => {
            ("kgo.SessionTimeout(60 * time.Second)", "A breakpoint that pauses the whole process stops the heartbeats.")
        }
        Family::Python => (
            "session.timeout.ms=60000",
            "With asyncio, first move blocking calls to asyncio.to_thread, because they stop the heartbeats.",
        ),
        _ => (
            "session.timeout.ms=60000",
            "A breakpoint that pauses all threads stops the heartbeats, and so does a blocked event loop.",
        ),
    }
}

fn against_poll_timeout(family: Family) -> (&'static str, &'static str) {
    match family {
        Family::KafkaJs => ("rebalanceTimeout: 300000", "A rebalance waits this long for a running handler."),
        Family::Platformatic => ("rebalanceTimeout: 300000", "A rebalance waits this long for the consumer."),
        Family::FranzGo => {
            ("kgo.RebalanceTimeout(5 * time.Minute)", "Or take fewer records at a time with PollRecords.")
        }
        Family::Librdkafka => (
            "max.poll.interval.ms=600000",
            "It must exceed the longest time between two polls. Or pause the partitions during slow work, and \
             keep polling.",
        ),
        _ => (
            "max.poll.interval.ms=600000",
            "It must exceed the time for all records of one poll. Or lower the maximum number of records per \
             poll.",
        ),
    }
}

fn against_consumer_not_closed(family: Family) -> (&'static str, &'static str) {
    match family {
        Family::KafkaJs => {
            ("await consumer.disconnect()", "Call this when the process ends, also after SIGTERM and Ctrl-C.")
        }
        Family::FranzGo => ("defer client.Close()", "This must also run after SIGTERM and Ctrl-C."),
        _ => ("", "Close the consumer when the process ends, also after SIGTERM and Ctrl-C."),
    }
}

fn against_commit_per_record(family: Family) -> (&'static str, &'static str) {
    match family {
        Family::KafkaJs => (
            "autoCommit: true",
            "Remove autoCommitThreshold, and the call of commitOffsets() from the handler. kafkajs then commits \
             once per batch.",
        ),
        Family::Platformatic => ("autocommit: true", "Remove the call of commit() from the loop."),
        Family::FranzGo => (
            "kgo.AutoCommitMarks()",
            "Mark each record with MarkCommitRecords, and remove CommitRecords from the loop.",
        ),
        Family::Librdkafka => (
            "enable.auto.commit=true\nenable.auto.offset.store=false",
            "In place of the commit, store the offset after the work. Only stored offsets are then committed.",
        ),
        _ => (
            "enable.auto.commit=true",
            "Finish the records of a poll before the next poll, which commits them. Or commit only every few seconds.",
        ),
    }
}

fn against_stuck_consumer(family: Family) -> &'static str {
    match family {
        Family::Java => {
            "Look at the application's log. Catch RecordDeserializationException and the handler's errors, limit \
             the retries, and send the record to a dead-letter topic."
        }
        Family::Librdkafka => {
            "Look at the application's log. By default, this library commits a record before its work is done, so \
             the cause can be the record before this one."
        }
        _ => "Look at the application's log. Limit the retries, and send the record to a dead-letter topic.",
    }
}

fn against_never_commits(family: Family) -> (&'static str, &'static str) {
    match family {
        Family::KafkaJs => ("autoCommit: true", "Or call commitOffsets() after the work."),
        Family::Platformatic => ("autocommit: true", "Or call commit() after the work."),
        Family::FranzGo => ("", "Remove kgo.DisableAutoCommit(), or call CommitUncommittedOffsets after the work."),
        Family::Librdkafka => (
            "enable.auto.commit=true",
            "Or commit after the work. With enable.auto.offset.store=false, store each offset.",
        ),
        Family::Java => (
            "enable.auto.commit=true",
            "Or commit after the work. With Spring's manual ack mode, call acknowledge() on every path.",
        ),
        Family::Python => ("enable.auto.commit=true", "Or call commit() after the work."),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_setting_has_the_spelling_of_its_library() {
        let reported = |name: &str| Software::Reported { name: name.into(), version: "1".into() };
        let cases = [
            ("shop", reported("apache-kafka-java"), r#"props.put("session.timeout.ms", 60000);"#),
            ("shop", reported("confluent-kafka-python"), "'session.timeout.ms': 60000"),
            ("shop", Software::KafkaJs, "sessionTimeout: 60000"),
            ("aiokafka-0.15.0", Software::Unreported, "session_timeout_ms=60000"),
            ("shop", Software::Unknown, "session.timeout.ms=60000"),
        ];
        for (id, software, setting) in cases {
            let mut client = LiveClient::default();
            client.id = id.into();
            client.software = software;
            assert_eq!(for_client(Check::SessionTimeout, &client).0, setting);
        }
    }

    #[test]
    fn each_setting_for_java_has_a_spelling_for_spring() {
        let mut client = LiveClient::default();
        client.software = Software::Reported { name: "apache-kafka-java".into(), version: "4.3.1".into() };
        for check in Check::ALL.into_iter().filter(|check| !for_client(*check, &client).0.is_empty()) {
            assert!(for_spring(check, &client).starts_with("spring.kafka."), "{check:?}");
        }
        assert_eq!(for_spring(Check::TinyBatches, &client), "spring.kafka.producer.properties.linger.ms=20");
        assert_eq!(for_spring(Check::TinyBatches, &LiveClient::default()), "");
    }
}
