//! The headers with which Spring, Kafka Connect and Kafka Streams describe why a record has failed.

use super::format::{self, Format};
use super::{Content, Record};
use crate::text;

/// Spring has one set of names for its error handler and one for retry topics. The rest of a name is the same.
const PREFIXES: [&str; 8] = [
    "kafka_dlt-",
    "kafka_original-",
    "kafka_exception-",
    "kafka_key-exception-",
    "retry_topic-",
    "springDeserializerException",
    "__connect.errors.",
    "__streams.errors.",
];

/// Whether a header describes a failure, so that it is dropped when its record is sent again.
pub fn is_error_header(name: &[u8]) -> bool {
    PREFIXES.iter().any(|prefix| name.starts_with(prefix.as_bytes()))
}

/// What the headers of a record say about its failure. Each part can be missing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DeadLetter {
    pub topic: Option<String>,
    pub partition: Option<i32>,
    pub offset: Option<i64>,
    /// The message of the exception, followed by the simple name of its class.
    pub error: String,
    pub stack_trace: Option<String>,
}

impl DeadLetter {
    /// `None` if the record has no such headers.
    pub fn of(record: &Record) -> Option<Self> {
        let headers: Vec<_> = record.headers.iter().filter(|(name, _)| is_error_header(&name.bytes)).collect();
        let all = |endings: &'static [&str]| {
            let found =
                endings.iter().flat_map(|end| headers.iter().filter(|(name, _)| name.bytes.ends_with(end.as_bytes())));
            found.filter_map(|(name, value)| Some(header_value(name, value.as_ref()?)))
        };
        // Each retry adds its topic, so the first one is the original.
        let first = |endings| all(endings).next();
        let class = first(&["-cause-fqcn", "-fqcn", "exception.class.name", "errors.exception"]).unwrap_or_default();
        let message = first(&["exception-message", "exception.message", "errors.message"]).unwrap_or_default();
        // Spring puts the name of the listener before the message of the cause.
        let cause =
            message.strip_prefix("Listener").and_then(|rest| rest.split_once("; ")).map_or(&*message, |it| it.1);
        let error = match class.rsplit('.').next().unwrap_or_default() {
            class if class.is_empty() || cause.is_empty() => format!("{cause}{class}"),
            class => format!("{cause} ({class})"),
        };
        (!headers.is_empty()).then(|| Self {
            topic: first(&["original-topic", "errors.topic"]),
            partition: first(&["original-partition", "errors.partition"]).and_then(|text| text.parse().ok()),
            offset: first(&["original-offset", "errors.offset"]).and_then(|text| text.parse().ok()),
            error,
            stack_trace: all(&["stacktrace"]).next_back(),
        })
    }
}

/// The innermost cause in a stack trace of Java. A failed deserialization has its reason only there.
pub fn root_cause(stack_trace: &str) -> Option<&str> {
    stack_trace.lines().rev().find_map(|line| line.strip_prefix("Caused by: "))
}

/// The value of a header as text. Spring writes its numbers and times as big-endian integers.
pub fn header_value(name: &Content, value: &Content) -> String {
    let has_ending = |ending: &str| name.bytes.ends_with(ending.as_bytes());
    let number = format::integer(value).filter(|_| is_error_header(&name.bytes));
    match number {
        Some(millis) if has_ending("-timestamp") => text::timestamp(millis),
        Some(number) if ["-partition", "-offset", "-attempts"].into_iter().any(has_ending) => number.to_string(),
        _ => format::full(value, Format::Text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(headers: &[(&str, &[u8])]) -> Record {
        let content = |bytes: &[u8]| Content::new(bytes, usize::MAX);
        let headers = headers.iter().map(|(name, value)| (content(name.as_bytes()), Some(content(value)))).collect();
        Record { headers, ..Record::default() }
    }

    #[test]
    fn the_headers_of_spring_and_connect_name_the_original() {
        let spring = record(&[
            ("kafka_original-topic", b"orders"),
            ("kafka_original-partition", &[0, 0, 0, 4]),
            ("kafka_original-offset", &[0, 0, 0, 0, 0, 0, 1, 0]),
            ("kafka_original-topic", b"orders-retry"),
            ("kafka_exception-fqcn", b"org.springframework.kafka.listener.ListenerExecutionFailedException"),
            ("kafka_exception-cause-fqcn", b"shop.Refusal"),
            ("kafka_exception-message", b"Listener failed; no stock; sorry"),
            ("kafka_exception-stacktrace", b"at\n\tshop"),
        ]);
        let connect = record(&[
            ("__connect.errors.topic", b"orders"),
            ("__connect.errors.partition", b"4"),
            ("__connect.errors.offset", b"256"),
            ("__connect.errors.exception.class.name", b"shop.Refusal"),
            ("__connect.errors.exception.message", b"no stock; sorry"),
            ("__connect.errors.exception.stacktrace", b"at\n\tshop"),
        ]);
        let expected = DeadLetter {
            topic: Some("orders".into()),
            partition: Some(4),
            offset: Some(256),
            error: "no stock; sorry (Refusal)".into(),
            stack_trace: Some("at\n\tshop".into()),
        };
        assert_eq!([&spring, &connect].map(DeadLetter::of), [Some(expected.clone()), Some(expected)]);
        assert_eq!(DeadLetter::of(&record(&[("trace-offset", b"1")])), None);
    }

    #[test]
    fn only_the_numbers_of_known_headers_are_decoded() {
        let time = &1_700_000_000_000_i64.to_be_bytes();
        for (name, value, expected) in [
            ("retry_topic-attempts", &[0, 0, 0, 4][..], "4"),
            ("kafka_dlt-original-timestamp", time, "2023-11-14 22:13:20.000 UTC"),
            // A BigInteger has no leading zeros.
            ("retry_topic-backoff-timestamp", &time[2..], "2023-11-14 22:13:20.000 UTC"),
            ("kafka_dlt-original-timestamp-type", b"CreateTime", "CreateTime"),
            ("kafka_dlt-original-topic", b"jobs", "jobs"),
            ("my-offset", b"1234", "1234"),
        ] {
            let (name, value) = &record(&[(name, value)]).headers[0];
            assert_eq!(header_value(name, value.as_ref().unwrap()), expected);
        }
    }
}
