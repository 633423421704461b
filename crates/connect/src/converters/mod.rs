//! Converters translate between the bytes in Kafka and Connect's data.

mod avro;
pub mod json;

use std::task::Poll;

use bytes::Bytes;
use shore_registry::RegistryClient;

use self::avro::AvroConverter;
use self::json::JsonConverter;
use crate::config::{Reader, simple_name};
use crate::data::{Data, Kind, Value};
use crate::error::{Error, Result};

pub const CLASSES: [&str; 7] = [
    "org.apache.kafka.connect.json.JsonConverter",
    "org.apache.kafka.connect.storage.StringConverter",
    "org.apache.kafka.connect.converters.ByteArrayConverter",
    "org.apache.kafka.connect.converters.IntegerConverter",
    "org.apache.kafka.connect.converters.LongConverter",
    "org.apache.kafka.connect.converters.DoubleConverter",
    "io.confluent.connect.avro.AvroConverter",
];

#[derive(Clone)]
pub struct Converter {
    pub class: &'static str,
    format: Format,
}

#[derive(Clone)]
enum Format {
    Json(JsonConverter),
    Avro(Box<AvroConverter>),
    Plain(Kind),
}

impl Converter {
    /// Reads the converter for the "key" or the "value". As in Kafka, its configs count only beside its class.
    pub fn read(config: &mut Reader, side: &'static str) -> Option<Self> {
        let key = format!("{side}.converter");
        let class = CLASSES[config.class(&key, &CLASSES)?];
        let format = config.within(&key, |config| match simple_name(class) {
            "JsonConverter" => Format::Json(JsonConverter::read(config)),
            "AvroConverter" => Format::Avro(Box::new(AvroConverter::read(config, side))),
            "StringConverter" => Format::Plain(Kind::String),
            "IntegerConverter" => Format::Plain(Kind::Int32),
            "LongConverter" => Format::Plain(Kind::Int64),
            "DoubleConverter" => Format::Plain(Kind::Float64),
            _ => Format::Plain(Kind::Bytes),
        });
        Some(Self { class, format })
    }

    /// It is pending while [`Self::registry`] waits for a response.
    pub fn encode(&mut self, topic: &str, data: &Data) -> Poll<Result<Option<Bytes>>> {
        let bytes = match &mut self.format {
            Format::Json(json) => return Poll::Ready(json.encode(data)),
            _ if data.is_null() => return Poll::Ready(Ok(None)),
            Format::Avro(avro) => return avro.encode(topic, data).map_ok(Some),
            Format::Plain(kind) => encode_plain(kind, data),
        };
        let mismatch = || Error::data(format!("{} cannot write a {}", simple_name(self.class), data.java_class()));
        Poll::Ready(bytes.map(Some).ok_or_else(mismatch))
    }

    pub fn decode(&mut self, topic: &str, bytes: Option<&Bytes>) -> Poll<Result<Data>> {
        Poll::Ready(match (&mut self.format, bytes) {
            (Format::Plain(kind), None) => Ok(kind.clone().of(Value::Null).optional()),
            (_, None) => Ok(Data::default()),
            (Format::Json(json), Some(bytes)) => json.decode(bytes),
            (Format::Avro(avro), Some(bytes)) => return avro.decode(topic, bytes),
            (Format::Plain(kind), Some(bytes)) => match decode_plain(kind, bytes) {
                Some(value) => Ok(kind.clone().of(value).optional()),
                None => Err(Error::data(format!(
                    "Failed to deserialize {}: the data has {} bytes",
                    kind.name(),
                    bytes.len()
                ))),
            },
        })
    }

    pub fn registry(&mut self) -> Option<&mut RegistryClient> {
        if let Format::Avro(avro) = &mut self.format { Some(&mut avro.registry) } else { None }
    }
}

fn encode_plain(kind: &Kind, data: &Data) -> Option<Bytes> {
    Some(match (kind, &data.value) {
        (Kind::String, _) => data.to_text().into(),
        (Kind::Bytes, Value::Bytes(bytes)) => bytes.clone(),
        (Kind::Int32, Value::Int(number)) => Bytes::copy_from_slice(&i32::try_from(*number).ok()?.to_be_bytes()),
        (Kind::Int64, Value::Int(number)) => Bytes::copy_from_slice(&number.to_be_bytes()),
        (Kind::Float64, Value::Float(number)) => Bytes::copy_from_slice(&number.to_be_bytes()),
        _ => return None,
    })
}

fn decode_plain(kind: &Kind, bytes: &Bytes) -> Option<Value> {
    Some(match kind {
        Kind::String => Value::String(String::from_utf8_lossy(bytes).into()),
        Kind::Int32 => i32::from_be_bytes(bytes[..].try_into().ok()?).into(),
        Kind::Int64 => i64::from_be_bytes(bytes[..].try_into().ok()?).into(),
        Kind::Float64 => f64::from_be_bytes(bytes[..].try_into().ok()?).into(),
        _ => Value::Bytes(bytes.clone()),
    })
}
