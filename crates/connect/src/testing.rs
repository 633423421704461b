//! Runs a transform without a worker, for the recordings in `tests/connect` and for fuzzing.

use shore_client::TopicPartition;

use crate::Config;
use crate::config::{ConfigError, Reader, simple_name};
use crate::converters::json::JsonConverter;
use crate::data::{Data, Record, Value, object};
use crate::error::{Error, Result};
use crate::transforms::Transform;

/// Configures the transform whose class is in the config `type`. The result maps a record to a record, to "dropped" or
/// to an error. Records have the form of `tests/connect/transforms.txt`, with all their fields.
pub fn transform(config: &Config) -> Result<impl Fn(&str) -> String + use<>, ConfigError> {
    let mut reader = Reader::new(config);
    let transform = Transform::read(&mut reader).filter(|_| reader.errors().is_empty());
    let transform = transform.ok_or_else(|| format!("error ConfigException: {}", reader.errors()[0]))?;
    let describe = |error: Error| format!("error {}: {}", simple_name(error.class), error.message);
    Ok(move |record: &str| apply(&transform, record).unwrap_or_else(describe))
}

fn apply(transform: &Transform, record: &str) -> Result<String> {
    let converter = JsonConverter::read(&mut Reader::new(&Config::new()));
    let json = Value::parse(record.as_bytes()).map_err(|error| Error::data(error.to_string()))?;
    let decode = |side| {
        json.get(side).non_null().map_or(Ok(Data::default()), |json| converter.decode(json.to_json().as_bytes()))
    };
    let topic = json.get("topic").as_str().unwrap_or_default().to_owned();
    let mut record = Record {
        partition: json.get("partition").as_int().map(|partition| partition as i32),
        origin: json.get("offset").as_int().map(|offset| (TopicPartition::new(&topic, 0), offset)),
        timestamp: json.get("timestamp").as_int(),
        key: decode("key")?,
        value: decode("value")?,
        headers: Vec::new(),
        topic,
    };
    for header in json.get("headers").items() {
        if let [Value::String(name), value] = header.items() {
            record.add_header(name, &Data::schemaless(value.clone()));
        }
    }
    let Some(record) = (transform.apply)(record)? else { return Ok("dropped".to_owned()) };
    let encode = |data| converter.encode(data).map(|bytes| bytes.and_then(|bytes| Value::parse(&bytes).ok()));
    let headers = record.headers.iter().map(|(name, value)| {
        Value::from_iter([Some(name.clone()), value.as_ref().map(|value| String::from_utf8_lossy(value).into_owned())])
    });
    let json = object! {
        "topic": &record.topic,
        "partition": record.partition,
        "timestamp": record.timestamp,
        "key": encode(&record.key)?,
        "value": encode(&record.value)?,
        "headers": Value::from_iter(headers),
    };
    Ok(json.to_json())
}
