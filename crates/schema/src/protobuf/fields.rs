//! The top-level fields of a message.

use protox::prost::Message;
use protox::prost::encoding::{DecodeContext, WireType, decode_key, decode_varint, skip_field};
use protox::prost_reflect::{DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, Value};
use serde_json::{Map, Value as Json};

use super::Protobuf;
use crate::{MAX_SPANS, Span};

impl Protobuf {
    pub fn field_names(&self) -> Vec<String> {
        let first = self.file.messages().next();
        first.iter().flat_map(|message| message.fields()).map(|field| field.name().to_owned()).collect()
    }

    pub fn locate_fields(&self, payload: &[u8]) -> Vec<Span> {
        let Ok((message, mut rest)) = self.split_indexes(payload) else { return Vec::new() };
        let mut spans = Vec::new();
        if rest.len() < payload.len() {
            spans.push(Span::new("message index", payload.len() - rest.len(), message.name()));
        }
        spans.extend(std::iter::from_fn(|| locate_next(&message, &mut rest)).take(MAX_SPANS));
        spans
    }

    pub(crate) fn encode_fields(&self, available: &Map<String, Json>) -> Result<Vec<u8>, String> {
        let descriptor = self.file.messages().next().ok_or("it has no message; declare one")?;
        let mut message = DynamicMessage::new(descriptor.clone());
        for field in descriptor.fields() {
            // Each field has a default.
            let Some(value) = available.get(field.name()) else { continue };
            let mismatch = || format!("{} cannot hold {value}; change its type", field.full_name());
            let converted = convert_scalar(&field.kind(), value).ok_or_else(mismatch)?;
            message.try_set_field(&field, converted).map_err(|_| mismatch())?;
        }
        let first_message_index = vec![0];
        Ok([first_message_index, message.encode_to_vec()].concat())
    }
}

fn locate_next(message: &MessageDescriptor, rest: &mut &[u8]) -> Option<Span> {
    let length_before = rest.len();
    let (number, wire_type) = decode_key(rest).ok()?;
    let encoding = match wire_type {
        WireType::Varint => "varint".to_owned(),
        WireType::ThirtyTwoBit => "4 bytes".to_owned(),
        WireType::SixtyFourBit => "8 bytes".to_owned(),
        WireType::LengthDelimited => format!("length {}", decode_varint(&mut &**rest).ok()?),
        WireType::StartGroup | WireType::EndGroup => return None,
    };
    skip_field(wire_type, number, rest, DecodeContext::default()).ok()?;
    let field = message.get_field(number);
    let name = field.as_ref().map_or("unknown field", FieldDescriptor::name);
    Some(Span::new(name, length_before - rest.len(), &format!("field {number}, {encoding}")))
}

pub(super) fn convert_scalar(kind: &Kind, value: &Json) -> Option<Value> {
    Some(match kind {
        Kind::String => Value::String(value.as_str()?.to_owned()),
        Kind::Bool => Value::Bool(value.as_bool()?),
        Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => Value::I32(value.as_i64()?.try_into().ok()?),
        Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => Value::I64(value.as_i64()?),
        Kind::Uint32 | Kind::Fixed32 => Value::U32(value.as_u64()?.try_into().ok()?),
        Kind::Uint64 | Kind::Fixed64 => Value::U64(value.as_u64()?),
        Kind::Float => Value::F32(value.as_f64()? as f32),
        Kind::Double => Value::F64(value.as_f64()?),
        Kind::Bytes | Kind::Message(_) | Kind::Enum(_) => return None,
    })
}
