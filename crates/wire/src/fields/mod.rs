//! Lists the fields of any request or response, for display.
//!
//! The generated messages cannot list their fields, so this module reads the bytes with Kafka's message schemas. It
//! reports only what is on the wire: a field that the version lacks and a tagged field that was not sent are left out.

mod schema;

use shore_base::Uuid;

use self::schema::FieldSchema;
use crate::api::ApiKey;
use crate::codec::{DecodeError, Reader};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    Request,
    Response,
}

/// A field of a struct, or an element of an array.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Field<'a> {
    /// The nesting level. Top-level fields have 0.
    pub depth: u8,
    pub label: Label,
    pub value: Value<'a>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Label {
    /// The name in Kafka's schema, such as `MaxWaitMs`.
    Name(&'static str),
    /// The position in an array.
    Index(usize),
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Value<'a> {
    Null,
    Bool(bool),
    Integer(i64),
    Float(f64),
    Uuid(Uuid),
    String(&'a str),
    /// Bytes or record batches.
    Bytes(&'a [u8]),
    /// An array of this length. Its elements follow, one level deeper.
    Array(usize),
    /// Its fields follow, one level deeper.
    Struct,
}

/// Reads the body of a message, and returns its fields in the order of the bytes. Stops after `max_fields`, skips
/// unknown tagged fields, and leaves any bytes after the end of the message in `body`.
pub fn read_fields<'a>(
    api: ApiKey,
    direction: Direction,
    version: i16,
    body: &mut Reader<'a>,
    max_fields: usize,
) -> Result<Vec<Field<'a>>, DecodeError> {
    let unknown_version = DecodeError::UnsupportedVersion { api: api.name(), version };
    let schemas = schema::find(api, direction, version).ok_or(unknown_version)?;
    let mut decoder = Decoder { is_flexible: api.is_flexible(version), max_fields, fields: Vec::new() };
    decoder.read_struct(body, &schemas, 0)?;
    Ok(decoder.fields)
}

/// The recursion depth depends only on the schema, so no message can overflow the stack.
struct Decoder<'a> {
    is_flexible: bool,
    max_fields: usize,
    fields: Vec<Field<'a>>,
}

impl<'a> Decoder<'a> {
    fn read_struct(&mut self, reader: &mut Reader<'a>, schemas: &[FieldSchema], depth: u8) -> Result<(), DecodeError> {
        for schema in schemas.iter().filter(|schema| schema.tag.is_none()) {
            self.read_field(reader, schema, Label::Name(schema.name), depth)?;
        }
        if !self.is_flexible || self.is_full() {
            return Ok(());
        }
        reader.tagged_fields(|tag, reader| {
            let Some(schema) = schemas.iter().find(|schema| schema.tag == Some(tag)) else { return Ok(false) };
            self.read_field(reader, schema, Label::Name(schema.name), depth)?;
            // At the limit, the rest of the value is skipped.
            Ok(!self.is_full())
        })
    }

    /// Reads a field with its children, or one element of the field if `label` is an index.
    fn read_field(
        &mut self,
        reader: &mut Reader<'a>,
        schema: &FieldSchema,
        label: Label,
        depth: u8,
    ) -> Result<(), DecodeError> {
        if self.is_full() {
            return Ok(());
        }
        let type_name = match label {
            Label::Name(_) => schema.type_name,
            Label::Index(_) => schema.type_name.trim_start_matches("[]"),
        };
        let value = self.read_value(reader, type_name)?;
        self.fields.push(Field { depth, label, value });
        match value {
            Value::Struct => self.read_struct(reader, &schema.fields, depth + 1)?,
            Value::Array(len) => {
                for index in 0..len.min(self.max_fields) {
                    self.read_field(reader, schema, Label::Index(index), depth + 1)?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Reads a scalar, or the start of an array or a struct.
    fn read_value(&self, reader: &mut Reader<'a>, type_name: &str) -> Result<Value<'a>, DecodeError> {
        let nullable = |value: Option<Value<'a>>| value.unwrap_or(Value::Null);
        Ok(match type_name {
            "bool" => Value::Bool(reader.bool()?),
            "int8" => Value::Integer(reader.i8()?.into()),
            "int16" => Value::Integer(reader.i16()?.into()),
            "uint16" => Value::Integer(reader.u16()?.into()),
            "int32" => Value::Integer(reader.i32()?.into()),
            "int64" => Value::Integer(reader.i64()?),
            "float64" => Value::Float(f64::from_bits(reader.i64()? as u64)),
            "uuid" => Value::Uuid(reader.uuid()?),
            "string" if self.is_flexible => nullable(reader.compact_nullable_string()?.map(Value::String)),
            "string" => nullable(reader.nullable_string()?.map(Value::String)),
            "bytes" | "records" if self.is_flexible => nullable(reader.compact_nullable_bytes()?.map(Value::Bytes)),
            "bytes" | "records" => nullable(reader.nullable_bytes()?.map(Value::Bytes)),
            "struct" => Value::Struct,
            "struct?" => nullable((reader.i8()? >= 0).then_some(Value::Struct)),
            _ if !type_name.starts_with("[]") => unreachable!("schemas.txt has the unknown type {type_name}"),
            _ if self.is_flexible => nullable(reader.compact_nullable_array_len()?.map(Value::Array)),
            _ => nullable(reader.nullable_array_len()?.map(Value::Array)),
        })
    }

    fn is_full(&self) -> bool {
        self.fields.len() >= self.max_fields
    }
}
