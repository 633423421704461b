//! Converts between values and bytes, in the formats of Kafka's serdes.

mod json;

use std::rc::Rc;
use std::sync::Arc;

use bytes::Bytes;
use shore_java_interpreter::{CollectionKind, Exception, Native, RecordType, Result, Scalar, Value};
use shore_wire::codec::{DecodeError, Reader, Writer};

use crate::classes::Window;
use crate::topology::{Node, Topology, Windows};

#[derive(Clone, Debug)]
pub enum Serde {
    String,
    Long,
    Integer,
    Double,
    Boolean,
    ByteArray,
    List(Rc<Serde>),
    Json(Arc<RecordType>),
    TimeWindowed { key: Rc<Serde>, size: i64 },
    SessionWindowed(Rc<Serde>),
}

#[derive(Clone, Debug, Default)]
pub struct Serdes<T = Serde> {
    pub key: T,
    pub value: T,
}

impl Serde {
    /// The result of the method of `Serdes` with this name.
    pub(crate) fn named(name: &str) -> Option<Self> {
        let simple = [Self::String, Self::Long, Self::Integer, Self::Double, Self::Boolean, Self::ByteArray];
        simple.into_iter().find(|serde| serde.name() == name)
    }

    pub(crate) fn json(class: &Arc<RecordType>) -> Result<Self> {
        json::check(class).map(|()| Self::Json(class.clone()))
    }

    pub fn serialize(&self, value: &Value) -> Result<Option<Bytes>> {
        if value.is_null() {
            return Ok(None);
        }
        let bytes = match self {
            Self::String => value.text()?.as_bytes().to_vec(),
            Self::Long => value.long()?.to_be_bytes().to_vec(),
            Self::Integer => value.int()?.to_be_bytes().to_vec(),
            // The bits of a computed NaN depend on the processor.
            Self::Double if value.double()?.is_nan() => 0x7ff8_0000_0000_0000_u64.to_be_bytes().to_vec(),
            Self::Double => value.double()?.to_be_bytes().to_vec(),
            Self::Boolean => vec![value.boolean()?.into()],
            Self::ByteArray => match value {
                Value::Bytes(bytes) => bytes.to_vec(),
                _ => return Err(value.mismatch("byte[]")),
            },
            Self::List(item) => item.serialize_list(value.items()?)?,
            Self::Json(class) => json::serialize(class, value)?,
            Self::TimeWindowed { key: inner, .. } | Self::SessionWindowed(inner) => {
                let (key, window) = Window::split(value)?;
                let mut bytes = Vec::from(inner.serialize(key)?.unwrap_or_default());
                if matches!(self, Self::SessionWindowed(_)) {
                    bytes.extend(window.end.to_be_bytes());
                }
                bytes.extend(window.start.to_be_bytes());
                bytes
            }
        };
        Ok(Some(bytes.into()))
    }

    pub fn deserialize(&self, bytes: Option<&[u8]>) -> Result<Value> {
        let Some(bytes) = bytes else { return Ok(self.null()) };
        Ok(match self {
            Self::String => String::from_utf8_lossy(bytes).as_ref().into(),
            Self::Long => Value::Long(i64::from_be_bytes(self.exactly(bytes)?)),
            Self::Integer => Value::Int(i32::from_be_bytes(self.exactly(bytes)?)),
            Self::Double => Value::Double(f64::from_be_bytes(self.exactly(bytes)?)),
            Self::Boolean => match self.exactly(bytes)? {
                [byte @ (0 | 1)] => Value::Boolean(byte == 1),
                [byte] => return Err(malformed(format!("Unexpected byte received by BooleanDeserializer: {byte}"))),
            },
            Self::ByteArray => Value::Bytes(bytes.into()),
            Self::List(item) => {
                let items = item.split_list(bytes).map_err(|_| malformed("Unable to deserialize into a List"))?;
                let items = items.into_iter().map(|bytes| item.deserialize(bytes)).collect::<Result<_>>()?;
                Value::collection(CollectionKind::ArrayList, items)?
            }
            Self::Json(class) => json::deserialize(class, bytes)?,
            Self::TimeWindowed { key, size } => {
                let (rest, start) = split_time(bytes)?;
                Window { start, end: start.saturating_add(*size) }.with_key(key.deserialize(Some(rest))?)?
            }
            Self::SessionWindowed(key) => {
                let (rest, start) = split_time(bytes)?;
                let (rest, end) = split_time(rest)?;
                Window { start, end }.with_key(key.deserialize(Some(rest))?)?
            }
        })
    }

    pub(crate) fn null(&self) -> Value {
        Value::Null(match self {
            Self::String => Some(Scalar::String),
            Self::Long => Some(Scalar::Long),
            Self::Integer => Some(Scalar::Int),
            Self::Double => Some(Scalar::Double),
            _ => None,
        })
    }

    /// The size of the window at the end of a serialized key.
    pub(crate) fn window_bytes(&self) -> usize {
        match self {
            Self::TimeWindowed { .. } => 8,
            Self::SessionWindowed(_) => 16,
            _ => 0,
        }
    }

    fn name(&self) -> &'static str {
        match self {
            Self::String => "String",
            Self::Long => "Long",
            Self::Integer => "Integer",
            Self::Double => "Double",
            Self::Boolean => "Boolean",
            Self::ByteArray => "ByteArray",
            Self::List(_) => "List",
            Self::Json(_) => "Json",
            Self::TimeWindowed { .. } => "TimeWindowed",
            Self::SessionWindowed(_) => "SessionWindowed",
        }
    }

    pub(crate) fn serializer_class(&self) -> String {
        match self {
            Self::Json(_) => "JsonSerde".to_owned(),
            _ if self.window_bytes() > 0 => format!("org.apache.kafka.streams.kstream.{}Serializer", self.name()),
            _ => format!("org.apache.kafka.common.serialization.{}Serializer", self.name()),
        }
    }

    /// The Java expression for a serde that fits a value, for a hint.
    pub(crate) fn suggest(value: &Value, topology: &Topology) -> String {
        let simple_name = |value: &Value| value.class().rsplit('.').next().unwrap_or_default().to_owned();
        if let Ok((key, window)) = Window::split(value) {
            let size = window.end.saturating_sub(window.start);
            let class = simple_name(key);
            // A key does not say which kind of window it has.
            let has_size = |windows| matches!(windows, Windows::Time { size: own, .. } if own == size);
            return if topology.nodes.iter().filter_map(Node::windows).any(has_size) {
                format!("WindowedSerdes.timeWindowedSerdeFrom({class}.class, {size})")
            } else {
                format!("WindowedSerdes.sessionWindowedSerdeFrom({class}.class)")
            };
        }
        match value {
            Value::Record(_) => format!("JsonSerde.of({}.class)", simple_name(value)),
            Value::Collection(list) => format!(
                "Serdes.ListSerde(ArrayList.class, {})",
                Self::suggest(list.items.first().unwrap_or(&Value::NULL), topology)
            ),
            Value::Bytes(_) => "Serdes.ByteArray()".to_owned(),
            _ => format!("Serdes.{}()", Self::named(&simple_name(value)).unwrap_or(Self::String).name()),
        }
    }

    fn exactly<const N: usize>(&self, bytes: &[u8]) -> Result<[u8; N]> {
        bytes
            .try_into()
            .map_err(|_| malformed(format!("Size of data received by {}Deserializer is not {N}", self.name())))
    }

    fn fixed_size(&self) -> Option<usize> {
        match self {
            Self::Long | Self::Double => Some(8),
            Self::Integer => Some(4),
            _ => None,
        }
    }

    /// Items of a fixed size have no length, so the indexes of the nulls come first.
    fn serialize_list(&self, items: &[Value]) -> Result<Vec<u8>> {
        let has_lengths = self.fixed_size().is_none();
        let mut writer = Writer::new();
        writer.bool(has_lengths);
        if !has_lengths {
            let nulls: Vec<usize> = (0..items.len()).filter(|index| items[*index].is_null()).collect();
            writer.array(&nulls, |writer, index| writer.i32(*index as i32));
        }
        writer.array_len(items.len());
        for item in items {
            match self.serialize(item)? {
                bytes if has_lengths => writer.nullable_bytes(bytes.as_deref()),
                bytes => writer.raw(&bytes.unwrap_or_default()),
            }
        }
        Ok(writer.into_vec())
    }

    fn split_list<'a>(&self, bytes: &'a [u8]) -> std::result::Result<Vec<Option<&'a [u8]>>, DecodeError> {
        let mut reader = Reader::new(bytes);
        if reader.bool()? {
            return reader.array(Reader::nullable_bytes);
        }
        let size = self.fixed_size().unwrap_or(usize::MAX);
        let nulls = reader.array(Reader::i32)?;
        (0..reader.i32()?)
            .map(|index| nulls.binary_search(&index).is_err().then(|| reader.take(size)).transpose())
            .collect()
    }

    /// The new and the old value of a table's row, as they are in the repartition topic of `groupBy`. The last byte
    /// says which are present.
    pub(crate) fn serialize_change(&self, new: &Value, old: &Value) -> Result<Bytes> {
        let mut writer = Writer::new();
        let old = self.serialize(old)?;
        let flag = match self.serialize(new)? {
            None => 0,
            Some(new) if old.is_none() => {
                writer.raw(&new);
                1
            }
            Some(new) => {
                writer.varint_nullable_bytes(Some(&new));
                2
            }
        };
        writer.raw(&old.unwrap_or_default());
        writer.u8(flag);
        Ok(writer.into_bytes())
    }

    /// Returns the new and the old value.
    pub fn deserialize_change(&self, bytes: &[u8]) -> Result<(Value, Value)> {
        let invalid = || malformed("the record is not a change of a table");
        let (new, old) = match bytes {
            [old @ .., 0] => (None, Some(old)),
            [new @ .., 1] => (Some(new), None),
            [both @ .., 2] => {
                let mut reader = Reader::new(both);
                let zigzag = reader.unsigned_varint().map_err(|_| invalid())?;
                (Some(reader.take(zigzag as usize / 2).map_err(|_| invalid())?), Some(reader.rest()))
            }
            _ => return Err(invalid()),
        };
        Ok((self.deserialize(new)?, self.deserialize(old)?))
    }
}

impl Native for Serde {
    fn class(&self) -> &'static str {
        "Serde"
    }
}

/// Splits off the time in the last 8 bytes.
pub(crate) fn split_time(bytes: &[u8]) -> Result<(&[u8], i64)> {
    let (rest, time) = bytes.split_last_chunk().ok_or_else(|| malformed("the key has no window"))?;
    Ok((rest, i64::from_be_bytes(*time)))
}

pub(crate) fn malformed(message: impl Into<String>) -> Box<Exception> {
    Exception::new("org.apache.kafka.common.errors.SerializationException", message)
}
