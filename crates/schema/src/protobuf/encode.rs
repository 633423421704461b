//! Encodes the JSON that `decode` returns, and makes a sample of it.

use base64::prelude::{BASE64_STANDARD, Engine};
use protox::prost::Message;
use protox::prost::encoding::{WireType, encode_key, encode_varint};
use protox::prost_reflect::{DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, Value};
use serde_json::{Value as Json, json};

use super::Protobuf;
use super::fields::convert_scalar;
use crate::Data;
use crate::sample::{SampleBudget, alternatives};

impl Protobuf {
    /// Each message type with its message indexes, in the order of the file.
    fn message_types(&self) -> Vec<(MessageDescriptor, Vec<usize>)> {
        let mut types: Vec<_> = self.file.messages().enumerate().map(|(index, it)| (it, vec![index])).collect();
        let mut next = 0;
        while let Some((parent, path)) = types.get(next).cloned() {
            let children = parent.child_messages().enumerate().filter(|(_, child)| !child.is_map_entry());
            types.extend(children.map(|(index, child)| (child, [&path[..], &[index]].concat())));
            next += 1;
        }
        types
    }

    pub(crate) fn message_names(&self) -> Vec<String> {
        self.message_types().iter().map(|(message, _)| message.full_name().to_owned()).collect()
    }

    pub(crate) fn message_of(&self, payload: &[u8]) -> Option<usize> {
        let (message, _) = self.split_indexes(payload).ok()?;
        self.message_types().iter().position(|(other, _)| *other == message)
    }

    pub(crate) fn encode(&self, value: &Json, message: usize, original: Option<&[u8]>) -> Result<Vec<u8>, String> {
        let (descriptor, path) = self.message_types().into_iter().nth(message).ok_or("the schema has no message")?;
        // A client that writes no indexes cannot read them either.
        let indexes = match original.filter(|payload| self.message_of(payload) == Some(message)) {
            Some(payload) => payload[..payload.len() - self.split_indexes(payload)?.1.len()].to_vec(),
            None => encode_indexes(&path),
        };
        Ok([indexes, encode_message(&descriptor, value, descriptor.name())?].concat())
    }

    pub(crate) fn sample(&self, message: usize) -> Data {
        let types = self.message_types();
        types.get(message).map_or(Data::Fields(Vec::new()), |(it, _)| sample_message(it, SampleBudget::FULL))
    }

    pub(crate) fn field_types(&self, message: usize) -> Vec<(String, String)> {
        let Some((descriptor, _)) = self.message_types().into_iter().nth(message) else { return Vec::new() };
        descriptor.fields().map(|field| (field.name().to_owned(), field_type(&field))).collect()
    }
}

fn field_type(field: &FieldDescriptor) -> String {
    let kind = match field.kind() {
        Kind::Message(entry) if field.is_map() => format!("map of {}", field_type(&entry.map_entry_value_field())),
        Kind::Message(inner) => inner.name().to_owned(),
        Kind::Enum(known) => alternatives(known.values().map(|value| value.name().to_owned())),
        scalar => format!("{scalar:?}"),
    };
    if field.is_list() { format!("array of {kind}") } else { kind }
}

/// Their count and then each one, in the zigzag encoding. A single zero stands for the first message of the file.
fn encode_indexes(path: &[usize]) -> Vec<u8> {
    if path == [0] {
        return vec![0];
    }
    let mut bytes = Vec::new();
    for number in [path.len()].iter().chain(path) {
        encode_varint(2 * *number as u64, &mut bytes);
    }
    bytes
}

/// Encodes the fields one by one, because the library would write a map in the order of a hash map.
fn encode_message(descriptor: &MessageDescriptor, value: &Json, path: &str) -> Result<Vec<u8>, String> {
    let names = || descriptor.fields().map(|field| field.name().to_owned()).collect::<Vec<_>>().join(", ");
    let members = value.as_object().ok_or_else(|| format!("{path} must be an object with {:.200}", names()))?;
    let is_known = |name: &str| descriptor.fields().any(|field| [field.name(), field.json_name()].contains(&name));
    if let Some(name) = members.keys().find(|name| !is_known(name)) {
        return Err(format!("{path}.{name:.60} is not in the schema, whose fields are {:.200}", names()));
    }
    // Protobuf's own JSON has the names in camel case.
    let member = |field: &FieldDescriptor| members.get(field.name()).unwrap_or(&value[field.json_name()]);
    let is_set = |field: &FieldDescriptor| !member(field).is_null();
    if let Some(oneof) = descriptor.oneofs().find(|oneof| oneof.fields().filter(is_set).count() > 1) {
        return Err(format!("{path} may have only one field of {}", oneof.name()));
    }
    if let Some(missing) = descriptor.fields().find(|field| field.is_required() && !is_set(field)) {
        return Err(format!("{path}.{} is missing", missing.name()));
    }
    let mut bytes = Vec::new();
    for field in descriptor.fields().filter(is_set) {
        encode_field(&field, member(&field), &format!("{path}.{}", field.name()), &mut bytes)?;
    }
    Ok(bytes)
}

fn encode_field(field: &FieldDescriptor, value: &Json, path: &str, bytes: &mut Vec<u8>) -> Result<(), String> {
    let items = match value {
        Json::Object(entries) if field.is_map() => {
            entries.iter().map(|(key, value)| json!({ "key": key, "value": value })).collect()
        }
        Json::Array(items) if field.is_list() => items.clone(),
        _ if field.is_map() => return Err(format!("{path} must be an object")),
        _ if field.is_list() => return Err(format!("{path} must be an array")),
        _ => vec![value.clone()],
    };
    if let Kind::Message(inner) = field.kind() {
        if field.is_group() {
            return Err(format!("{path} is a group, which cannot be encoded here; use a producer"));
        }
        for item in &items {
            let encoded = encode_message(&inner, item, path)?;
            encode_key(field.number(), WireType::LengthDelimited, bytes);
            encode_varint(encoded.len() as u64, bytes);
            bytes.extend(encoded);
        }
        return Ok(());
    }
    let mismatch = |item: &Json| format!("{path} must be {}, but is {:.60}", describe(&field.kind()), item.to_string());
    let values: Result<Vec<_>, _> =
        items.iter().map(|it| scalar(&field.kind(), it).ok_or_else(|| mismatch(it))).collect();
    let mut values = values?;
    let converted = if field.is_list() { Value::List(values) } else { values.remove(0) };
    let mut message = DynamicMessage::new(field.parent_message().clone());
    message.try_set_field(field, converted).map_err(|_| mismatch(value))?;
    bytes.extend(message.encode_to_vec());
    Ok(())
}

fn scalar(kind: &Kind, value: &Json) -> Option<Value> {
    match (kind, value.as_str()) {
        (Kind::Bytes, text) => Some(Value::Bytes(BASE64_STANDARD.decode(text?).ok()?.into())),
        (Kind::Enum(known), Some(name)) => Some(Value::EnumNumber(known.get_value_by_name(name)?.number())),
        (Kind::Enum(_), None) => Some(Value::EnumNumber(value.as_i64()?.try_into().ok()?)),
        (Kind::String, _) | (_, None) => convert_scalar(kind, value),
        // Large integers and the keys of maps are strings.
        (_, Some(text)) => convert_scalar(kind, &serde_json::from_str(text).ok()?),
    }
}

fn describe(kind: &Kind) -> String {
    match kind {
        Kind::Enum(known) => {
            let names: Vec<_> = known.values().map(|value| value.name().to_owned()).collect();
            format!("one of {:.200}", names.join(", "))
        }
        Kind::Bytes => "a string in base64".to_owned(),
        _ => format!("of the type {kind:?}"),
    }
}

fn sample_message(message: &MessageDescriptor, budget: SampleBudget) -> Data {
    let is_first_choice =
        |field: &FieldDescriptor| field.containing_oneof().is_none_or(|it| it.fields().next().as_ref() == Some(field));
    let entry = |field: FieldDescriptor| {
        let budget = budget.share(message.fields().len()).filter(|_| budget.wants_optional() || field.is_required())?;
        let value = match field.kind() {
            Kind::Message(_) if field.is_map() => Data::Fields(Vec::new()),
            Kind::Message(inner) => sample_message(&inner, budget),
            Kind::Enum(known) => Data::Json(known.default_value().name().into()),
            Kind::String => Data::Json(field.name().into()),
            Kind::Bytes => Data::bytes(b"bytes"),
            Kind::Bool => Data::Json(false.into()),
            Kind::Float | Kind::Double => Data::Json(1.5.into()),
            _ => Data::Json(1.into()),
        };
        Some((field.name().to_owned(), if field.is_list() { Data::List(vec![value]) } else { value }))
    };
    Data::Fields(message.fields().filter(is_first_choice).filter_map(entry).collect())
}
