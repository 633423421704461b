//! Decodes a payload: the *message indexes*, which are the path to a message type of the file, and then the message.

use protox::prost::encoding::decode_varint;
use protox::prost_reflect::{DynamicMessage, Kind, MapKey, MessageDescriptor, ReflectMessage, Value};

use super::Protobuf;
use crate::Data;

/// An empty message has two bytes, but gets a default for each of its fields.
const MAX_FIELDS: usize = 500_000;

impl Protobuf {
    pub(crate) fn decode(&self, payload: &[u8]) -> Result<Data, String> {
        let (message_type, rest) = self.split_indexes(payload)?;
        let message = DynamicMessage::decode(message_type, rest).map_err(|error| error.to_string())?;
        Converter::default().convert_message(&message)
    }

    pub(super) fn split_indexes<'a>(&self, payload: &'a [u8]) -> Result<(MessageDescriptor, &'a [u8]), String> {
        let mut rest = payload;
        match self.read_indexes(&mut rest) {
            Some(message_type) => Ok((message_type, rest)),
            // @kafkajs/confluent-schema-registry writes no indexes.
            None => Ok((self.only_message()?, payload)),
        }
    }

    fn only_message(&self) -> Result<MessageDescriptor, &'static str> {
        let mut messages = self.file.messages();
        match (messages.next(), messages.next()) {
            (Some(only), None) => Ok(only),
            _ => {
                Err("it has no valid message indexes, so its type is unknown; decode it with the client that wrote it")
            }
        }
    }

    fn read_indexes(&self, bytes: &mut &[u8]) -> Option<MessageDescriptor> {
        let mut read_zigzag = || {
            let encoded = decode_varint(bytes).ok().filter(|encoded| encoded % 2 == 0)?;
            usize::try_from(encoded / 2).ok()
        };
        let count = read_zigzag()?;
        let first = if count == 0 { 0 } else { read_zigzag()? };
        let mut message = self.file.messages().nth(first)?;
        for _ in 1..count {
            let child = message.child_messages().nth(read_zigzag()?)?;
            message = child;
        }
        Some(message)
    }
}

#[derive(Default)]
struct Converter {
    field_count: usize,
}

impl Converter {
    fn convert_message(&mut self, message: &DynamicMessage) -> Result<Data, String> {
        let mut fields = Vec::new();
        for field in message.descriptor().fields() {
            self.field_count += 1;
            if self.field_count > MAX_FIELDS {
                return Err(format!("it has more than {MAX_FIELDS} fields"));
            }
            if message.has_field(&field) || !field.supports_presence() {
                fields.push((field.name().to_owned(), self.convert(&message.get_field(&field), &field.kind())?));
            }
        }
        Ok(Data::Fields(fields))
    }

    fn convert(&mut self, value: &Value, kind: &Kind) -> Result<Data, String> {
        Ok(match value {
            Value::Bool(flag) => Data::Json((*flag).into()),
            Value::I32(number) => Data::integer((*number).into()),
            Value::I64(number) => Data::integer((*number).into()),
            Value::U32(number) => Data::integer((*number).into()),
            Value::U64(number) => Data::integer((*number).into()),
            Value::F32(number) => Data::float(number.to_string()),
            Value::F64(number) => Data::float(number.to_string()),
            Value::String(text) => Data::Json(text.as_str().into()),
            Value::Bytes(bytes) => Data::bytes(bytes),
            Value::EnumNumber(number) => match kind.as_enum().and_then(|values| values.get_value(*number)) {
                Some(known) => Data::Json(known.name().into()),
                None => Data::integer((*number).into()),
            },
            Value::Message(message) => self.convert_message(message)?,
            Value::List(items) => {
                Data::List(items.iter().map(|item| self.convert(item, kind)).collect::<Result<_, _>>()?)
            }
            Value::Map(map) => {
                let kind = kind.as_message().expect("the entries of a map are messages").map_entry_value_field().kind();
                let mut entries = Vec::new();
                for (key, value) in map {
                    entries.push((key_text(key), self.convert(value, &kind)?));
                }
                Data::map(entries)
            }
        })
    }
}

fn key_text(key: &MapKey) -> String {
    key.as_str().map_or_else(|| Value::from(key.clone()).to_string(), str::to_owned)
}
