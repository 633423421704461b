//! Avro's JSON encoding. Unlike plain JSON, it loses nothing: a union names its branch, as in `{"int": 1}`, and each
//! character of a `bytes` or a `fixed` is one byte.
//!
//! The binary encoder is ours, because that of apache-avro writes maps in the order of a hash map.

use apache_avro::Schema;
use apache_avro::schema::{RecordSchema, ResolvedSchema};
use apache_avro::types::Value;
use protox::prost::encoding::encode_varint;
use serde_json::{Map, Value as Json};

use super::{Avro, definition, to_data, type_name};
use crate::Data;

impl Avro {
    pub(crate) fn encode(&self, value: &Json) -> Result<Vec<u8>, String> {
        let mut encoder = Encoder { names: self.names(), bytes: Vec::new() };
        encoder.write(self.root(), value, self.root().name().map_or("the value", |name| name.name()))?;
        Ok(encoder.bytes)
    }

    pub(crate) fn decode_to_json(&self, payload: &[u8]) -> Result<Data, String> {
        Ok(to_json(self.read(payload)?, self.root(), &self.names()))
    }
}

struct Encoder<'a> {
    names: ResolvedSchema<'a>,
    bytes: Vec<u8>,
}

impl<'a> Encoder<'a> {
    fn write(&mut self, schema: &'a Schema, value: &Json, path: &str) -> Result<(), String> {
        let schema = definition(schema, &self.names);
        let mismatch = || format!("{path} must be {}, but is {:.60}", describe_values(schema), value.to_string());
        match (schema, value) {
            (Schema::Record(record), Json::Object(fields)) => self.write_record(record, fields, path)?,
            (Schema::Union(union), _) => {
                let (index, inner) = find_branch(union.variants(), value).ok_or_else(mismatch)?;
                self.write_long(index as i64);
                self.write(&union.variants()[index], inner, path)?;
            }
            (Schema::Array(array), Json::Array(items)) => {
                self.begin_block(items.len());
                for (index, item) in items.iter().enumerate() {
                    self.write(&array.items, item, &format!("{path}[{index}]"))?;
                }
                self.write_long(0);
            }
            (Schema::Map(map), Json::Object(entries)) => {
                self.begin_block(entries.len());
                for (key, item) in entries {
                    self.write_bytes(key.as_bytes());
                    self.write(&map.types, item, &format!("{path}.{key:.60}"))?;
                }
                self.write_long(0);
            }
            _ => self.write_scalar(schema, value).ok_or_else(mismatch)?,
        }
        Ok(())
    }

    /// As in Java, a field with a default is required too, because defaults are for readers.
    fn write_record(&mut self, record: &'a RecordSchema, fields: &Map<String, Json>, path: &str) -> Result<(), String> {
        for field in &record.fields {
            let path = format!("{path}.{}", field.name);
            let Some(value) = fields.get(&field.name) else {
                let expected = describe_values(definition(&field.schema, &self.names));
                return Err(format!("{path} is missing; it must be {expected}"));
            };
            self.write(&field.schema, value, &path)?;
        }
        match fields.keys().find(|name| record.fields.iter().all(|field| field.name != **name)) {
            Some(name) => Err(format!("{path}.{name:.60} is not in the schema; remove it, or add it to the schema")),
            None => Ok(()),
        }
    }

    fn write_scalar(&mut self, schema: &Schema, value: &Json) -> Option<()> {
        match schema {
            Schema::Null => value.as_null()?,
            Schema::Boolean => self.bytes.push(value.as_bool()?.into()),
            Schema::Int => self.write_long(i32::try_from(value.as_i64()?).ok()?.into()),
            Schema::Long => self.write_long(value.as_i64()?),
            Schema::Float => self.bytes.extend((parse_float(value)? as f32).to_le_bytes()),
            Schema::Double => self.bytes.extend(parse_float(value)?.to_le_bytes()),
            Schema::String => self.write_bytes(value.as_str()?.as_bytes()),
            Schema::Bytes => self.write_bytes(&parse_bytes(value)?),
            Schema::Fixed(fixed) => self.bytes.extend(parse_bytes(value).filter(|bytes| bytes.len() == fixed.size)?),
            Schema::Enum(known) => self.write_long(known.symbols.iter().position(|symbol| value == symbol)? as i64),
            _ => return None,
        }
        Some(())
    }

    /// An empty block would end the collection.
    fn begin_block(&mut self, length: usize) {
        if length > 0 {
            self.write_long(length as i64);
        }
    }

    fn write_bytes(&mut self, bytes: &[u8]) {
        self.write_long(bytes.len() as i64);
        self.bytes.extend(bytes);
    }

    fn write_long(&mut self, number: i64) {
        let zigzag = (number << 1) ^ (number >> 63);
        encode_varint(zigzag as u64, &mut self.bytes);
    }
}

fn find_branch<'a>(branches: &[Schema], value: &'a Json) -> Option<(usize, &'a Json)> {
    let (name, inner) = match value {
        Json::Null => ("null", value),
        Json::Object(only) if only.len() == 1 => only.iter().next().map(|(name, inner)| (name.as_str(), inner))?,
        _ => return None,
    };
    Some((branches.iter().position(|branch| type_name(branch) == name)?, inner))
}

fn parse_float(value: &Json) -> Option<f64> {
    match value.as_str() {
        Some(text @ ("NaN" | "Infinity" | "-Infinity")) => text.parse().ok(),
        _ => value.as_f64(),
    }
}

fn parse_bytes(value: &Json) -> Option<Vec<u8>> {
    value.as_str()?.chars().map(|character| u8::try_from(character).ok()).collect()
}

fn describe_values(schema: &Schema) -> String {
    let describe_branch = |branch: &Schema| match branch {
        Schema::Null => "null".to_owned(),
        _ => format!(r#"{{"{}": ...}}"#, type_name(branch)),
    };
    match schema {
        Schema::Null => "null".to_owned(),
        Schema::Int => "an int (a whole number of 32 bits)".to_owned(),
        Schema::Long => "a long (a whole number of 64 bits)".to_owned(),
        Schema::Bytes => r"a string of characters up to \u00ff".to_owned(),
        Schema::Fixed(fixed) => format!(r"a string of {} characters up to \u00ff", fixed.size),
        Schema::Enum(known) => format!("one of {:.200}", known.symbols.join(", ")),
        Schema::Array(_) => "an array".to_owned(),
        Schema::Map(_) | Schema::Record(_) => "an object".to_owned(),
        Schema::Union(union) => union.variants().iter().map(describe_branch).collect::<Vec<_>>().join(" or "),
        _ => format!("a {}", type_name(schema)),
    }
}

fn to_json<'a>(value: Value, schema: &'a Schema, names: &ResolvedSchema<'a>) -> Data {
    let entry = |(name, value), schema| (name, to_json(value, schema, names));
    match (value, definition(schema, names)) {
        (Value::Long(number), _) => Data::Json(number.into()),
        (Value::Bytes(bytes) | Value::Fixed(_, bytes), _) => {
            Data::Json(bytes.into_iter().map(char::from).collect::<String>().into())
        }
        (Value::Union(index, inner), Schema::Union(union)) if *inner != Value::Null => {
            let branch = &union.variants()[index as usize];
            Data::Fields(vec![entry((type_name(branch), *inner), branch)])
        }
        (Value::Array(items), Schema::Array(array)) => {
            Data::List(items.into_iter().map(|item| to_json(item, &array.items, names)).collect())
        }
        (Value::Map(entries), Schema::Map(map)) => {
            Data::map(entries.into_iter().map(|item| entry(item, &map.types)).collect())
        }
        (Value::Record(values), Schema::Record(record)) => {
            let fields = values.into_iter().zip(&record.fields);
            Data::Fields(fields.map(|(value, field)| entry(value, &field.schema)).collect())
        }
        (value, _) => to_data(value),
    }
}
