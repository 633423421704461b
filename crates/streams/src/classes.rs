//! The classes of Kafka that hold data. To the interpreter, they are records.

use std::sync::{Arc, LazyLock};

use shore_java_interpreter::{RecordType, Result, Type, Value};

type Class = LazyLock<Arc<RecordType>>;

pub(crate) static KEY_VALUE: Class = LazyLock::new(|| {
    let class = class("org.apache.kafka.streams.KeyValue", &["key", "value"]);
    Arc::new(RecordType { print: Some(|pair, f| write!(f, "KeyValue({}, {})", pair[0], pair[1])), ..class })
});

pub(crate) static CONSUMER_RECORD: Class =
    LazyLock::new(|| Arc::new(class("ConsumerRecord", &["topic", "partition", "offset", "timestamp", "key", "value"])));

pub(crate) static WINDOW: Class = LazyLock::new(|| {
    let class = class("org.apache.kafka.streams.kstream.Window", &["start", "end"]);
    Arc::new(RecordType {
        print: Some(|ends, f| write!(f, "Window{{startMs={}, endMs={}}}", ends[0], ends[1])),
        ..class
    })
});

static WINDOWED: Class = LazyLock::new(|| {
    let print = |parts: &[Value], f: &mut std::fmt::Formatter<'_>| {
        let ends = parts[1].components_of(&WINDOW).map_err(|_| std::fmt::Error)?;
        write!(f, "[{}@{}/{}]", parts[0], ends[0], ends[1])
    };
    Arc::new(RecordType {
        print: Some(print),
        ..class("org.apache.kafka.streams.kstream.Windowed", &["key", "window"])
    })
});

/// A time window excludes its end, and a session includes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Window {
    pub start: i64,
    pub end: i64,
}

impl Window {
    /// The `Windowed` key of an aggregate.
    pub(crate) fn with_key(self, key: Value) -> Result<Value> {
        let window = Value::record(&WINDOW, vec![Value::Long(self.start), Value::Long(self.end)])?;
        Value::record(&WINDOWED, vec![key, window])
    }

    /// The parts of a `Windowed` key.
    pub fn split(windowed: &Value) -> Result<(&Value, Self)> {
        let parts = windowed.components_of(&WINDOWED)?;
        let ends = parts[1].components_of(&WINDOW)?;
        Ok((&parts[0], Self { start: ends[0].long()?, end: ends[1].long()? }))
    }
}

pub(crate) fn split_pair(pair: &Value) -> Result<(Value, Value)> {
    pair.components_of(&KEY_VALUE).map(|parts| (parts[0].clone(), parts[1].clone()))
}

fn class(name: &str, components: &[&str]) -> RecordType {
    let components = components.iter().map(|component| ((*component).to_owned(), Type::Other)).collect();
    RecordType { name: name.to_owned(), components, print: None }
}
