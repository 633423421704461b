//! Confluent's `AvroConverter`. It translates schemas, and values to and from Avro's JSON encoding.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::rc::Rc;
use std::task::{Poll, ready};

use bytes::Bytes;
use shore_registry::schema::{prepend_schema_id, split_schema_id};
use shore_registry::{RegistryClient, RegistryError};

use crate::config::Reader;
use crate::data::{DATE, DECIMAL, Data, Kind, Schema, TIME, TIMESTAMP, Value, object};
use crate::error::{Error, Result};

const DEFAULT_NAME: &str = "io.confluent.connect.avro.ConnectDefault";
const LOGICAL_TYPES: [(&str, &str); 4] =
    [(DATE, "date"), (TIME, "time-millis"), (TIMESTAMP, "timestamp-millis"), (DECIMAL, "decimal")];
/// Connect has no references to named types, so each use of one counts with all its parts.
const MAX_TYPES: usize = 500;

#[derive(Clone)]
pub struct AvroConverter {
    pub registry: RegistryClient,
    side: &'static str,
    registers: bool,
    /// The last schema of each topic.
    written: BTreeMap<String, Rc<Written>>,
    read: BTreeMap<i32, Rc<Schema>>,
}

struct Written {
    original: Rc<Schema>,
    /// Each struct has a name.
    named: Schema,
    text: String,
}

impl AvroConverter {
    pub fn read(config: &mut Reader, side: &'static str) -> Self {
        // The URL may have a real port of the host, which means nothing within the cluster.
        config.required("schema.registry.url");
        let registry = RegistryClient::new(shore_registry::URL);
        let registers = config.flag("auto.register.schemas", true);
        Self { registry, side, registers, written: BTreeMap::new(), read: BTreeMap::new() }
    }

    pub fn encode(&mut self, topic: &str, data: &Data) -> Poll<Result<Bytes>> {
        let failed = |cause| wrap(format!("Failed to serialize Avro data from topic {topic} :"), cause);
        self.try_encode(topic, data).map_err(failed)
    }

    pub fn decode(&mut self, topic: &str, bytes: &[u8]) -> Poll<Result<Data>> {
        self.try_decode(bytes)
            .map_err(|cause| wrap(format!("Failed to deserialize data for topic {topic} to Avro:"), cause))
    }

    fn try_encode(&mut self, topic: &str, data: &Data) -> Poll<Result<Bytes, RegistryError>> {
        let original =
            data.schema.clone().ok_or_else(|| RegistryError::permanent("The data has no schema".to_owned()))?;
        if self.written.get(topic).is_none_or(|written| written.original != original) {
            // A null value has no bytes, so the outermost type needs no union.
            let mut named = Schema { is_optional: false, ..Schema::clone(&original) };
            name_structs(&mut named, &mut 0);
            let text = write_schema(&named, &mut BTreeSet::new()).to_json();
            self.written.insert(topic.to_owned(), Rc::new(Written { original, named, text }));
        }
        let Written { named, text, .. } = &*self.written[topic];
        let subject = format!("{topic}-{}", self.side);
        let find_id = if self.registers { RegistryClient::register } else { RegistryClient::look_up };
        let id = ready!(find_id(&mut self.registry, &subject, text))?;
        let json = serde_json::to_value(write_value(named, &data.value)).expect("all keys are strings");
        let payload = ready!(self.registry.fetch(id))?.encode(&json).map_err(RegistryError::permanent)?;
        Poll::Ready(Ok(prepend_schema_id(id, &payload).into()))
    }

    fn try_decode(&mut self, bytes: &[u8]) -> Poll<Result<Data, RegistryError>> {
        let (id, payload) = split_schema_id(bytes).ok_or_else(|| RegistryError::permanent("Unknown magic byte!"))?;
        let avro = ready!(self.registry.fetch(id))?;
        let mut decode = || -> Result<Data, String> {
            let parse = |json: &str| Value::parse(json.as_bytes()).map_err(|error| error.to_string());
            let json = parse(&avro.decode_to_avro_json(payload)?.to_json())?;
            let schema = match self.read.get(&id) {
                Some(schema) => schema.clone(),
                None => Rc::new(SchemaReader::default().read(&parse(avro.text())?, "")?),
            };
            self.read.insert(id, schema.clone());
            Ok(Data { value: read_value(&schema, &json), schema: Some(schema) })
        };
        Poll::Ready(decode().map_err(RegistryError::permanent))
    }
}

fn wrap(message: String, cause: RegistryError) -> Error {
    Error::data(message).caused_by(Error::serialization(cause.message)).retriable_if(cause.is_retriable)
}

fn name_structs(schema: &mut Schema, unnamed: &mut u32) {
    match &mut schema.kind {
        Kind::Array(items) | Kind::Map(items) => name_structs(Rc::make_mut(items), unnamed),
        Kind::Struct(fields) => {
            schema.name.get_or_insert_with(|| {
                *unnamed += 1;
                if *unnamed == 1 { DEFAULT_NAME.to_owned() } else { format!("{DEFAULT_NAME}{unnamed}") }
            });
            for (_, field) in fields {
                name_structs(Rc::make_mut(field), unnamed);
            }
        }
        _ => {}
    }
}

fn write_schema(schema: &Schema, defined: &mut BTreeSet<String>) -> Value {
    let required = write_required_schema(schema, defined);
    // The default of a union belongs to its first branch.
    match (schema.is_optional, &schema.default) {
        (false, _) => required,
        (true, Value::Null) => Value::Array(vec!["null".into(), required]),
        (true, _) => Value::Array(vec![required, "null".into()]),
    }
}

fn write_required_schema(schema: &Schema, defined: &mut BTreeSet<String>) -> Value {
    let name = branch_name(schema);
    let json = match &schema.kind {
        Kind::Struct(_) if !defined.insert(name.to_owned()) => return name.into(),
        Kind::Struct(fields) => {
            let fields = fields.iter().map(|(name, field)| {
                let kind = write_schema(field, defined);
                if field.is_optional || field.default != Value::Null {
                    object! { "name": &**name, "type": kind, "default": write_required_value(field, &field.default) }
                } else {
                    object! { "name": &**name, "type": kind }
                }
            });
            let (namespace, name) = name.rsplit_once('.').unwrap_or(("", name));
            object! { "type": "record", "name": name, "namespace": namespace, "fields": Value::from_iter(fields) }
        }
        Kind::Array(items) => object! { "type": name, "items": write_schema(items, defined) },
        Kind::Map(values) => object! { "type": name, "values": write_schema(values, defined) },
        Kind::Int8 | Kind::Int16 => object! { "type": name, "connect.type": schema.kind.name() },
        _ if let Some(scale) = schema.decimal_scale() => {
            let precision =
                schema.parameters.get("connect.decimal.precision").as_str().and_then(|text| text.parse().ok());
            object! { "type": name, "scale": scale, "precision": precision.unwrap_or(64) }
        }
        _ if schema.name.is_none() => return name.into(),
        _ => object! { "type": name },
    };
    let logical = LOGICAL_TYPES.into_iter().find(|(name, _)| schema.name.as_deref() == Some(name));
    json.with("connect.version", schema.version)
        .with("connect.parameters", schema.parameters.clone())
        .with("connect.name", schema.name.as_ref().filter(|name| !name.starts_with(DEFAULT_NAME)))
        .with("logicalType", logical.map(|(_, logical)| logical))
}

/// The name of a type within a union.
fn branch_name(schema: &Schema) -> &str {
    match &schema.kind {
        Kind::Int8 | Kind::Int16 | Kind::Int32 => "int",
        Kind::Int64 => "long",
        Kind::Float32 => "float",
        Kind::Float64 => "double",
        Kind::Struct(_) => schema.name.as_deref().unwrap_or_default(),
        other => other.name(),
    }
}

fn write_value(schema: &Schema, value: &Value) -> Value {
    match write_required_value(schema, value.non_null().unwrap_or(&schema.default)) {
        Value::Null => Value::Null,
        json if schema.is_optional => Value::Map(vec![(branch_name(schema).into(), json)]),
        json => json,
    }
}

fn write_required_value(schema: &Schema, value: &Value) -> Value {
    if let Value::Bytes(bytes) = value {
        return bytes.iter().copied().map(char::from).collect::<String>().into();
    }
    let Ok(json) = schema.map_children::<Infallible>(value, |schema, value| Ok(write_value(schema, value)));
    json
}

fn read_value(schema: &Schema, json: &Value) -> Value {
    let json = match json.entries() {
        [(_, branch)] if schema.is_optional => branch,
        _ => json,
    };
    match (&schema.kind, json) {
        (Kind::Bytes, Value::String(text)) => Value::Bytes(text.chars().map(|byte| byte as u8).collect()),
        (Kind::Int64, Value::String(text)) => text.parse::<i64>().ok().into(),
        (Kind::Float32 | Kind::Float64, Value::String(text)) => text.parse::<f64>().ok().into(),
        _ => {
            let Ok(value) = schema.map_children::<Infallible>(json, |schema, json| Ok(read_value(schema, json)));
            value
        }
    }
}

#[derive(Default)]
struct SchemaReader {
    /// The complete named types, each with the number of its types.
    named: BTreeMap<String, (Schema, usize)>,
    count: usize,
}

impl SchemaReader {
    fn read(&mut self, json: &Value, namespace: &str) -> Result<Schema, String> {
        self.count += 1;
        if self.count > MAX_TYPES {
            return Err(format!("A schema can have at most {MAX_TYPES} types here"));
        }
        match json {
            Value::String(name) => self.find(name, namespace),
            Value::Array(branches) => match &branches[..] {
                [null, branch] | [branch, null] if null.as_str() == Some("null") => {
                    Ok(Schema { is_optional: true, ..self.read(branch, namespace)? })
                }
                _ => Err("A union must consist of null and one other type here".to_owned()),
            },
            _ => self.read_definition(json, namespace),
        }
    }

    fn find(&mut self, name: &str, namespace: &str) -> Result<Schema, String> {
        if let Some(scalar) = Kind::SCALARS.map(Schema::new).into_iter().rfind(|scalar| branch_name(scalar) == name) {
            return Ok(scalar);
        }
        let found = self.named.get(&qualify(name, namespace)).or(self.named.get(name));
        let (schema, count) = found
            .ok_or_else(|| format!("The type {name} is null, recursive or imported; that is not supported here"))?;
        self.count += count;
        Ok(schema.clone())
    }

    fn read_definition(&mut self, json: &Value, namespace: &str) -> Result<Schema, String> {
        let count_before = self.count;
        let name =
            json.get("name").as_str().map(|name| qualify(name, json.get("namespace").as_str().unwrap_or(namespace)));
        let kind = match json.get("connect.type").as_str().or(json.get("type").as_str()) {
            Some("int8") => Kind::Int8,
            Some("int16") => Kind::Int16,
            Some("enum") => Kind::String,
            Some("fixed") => Kind::Bytes,
            Some("array") => Kind::Array(self.read(json.get("items"), namespace)?.into()),
            Some("map") => Kind::Map(self.read(json.get("values"), namespace)?.into()),
            Some("record") => {
                let (namespace, _) = name.as_deref().and_then(|name| name.rsplit_once('.')).unwrap_or_default();
                let mut fields = Vec::new();
                for field in json.get("fields").items() {
                    let mut schema = self.read(field.get("type"), namespace)?;
                    if Kind::SCALARS.contains(&schema.kind) {
                        schema.default = read_value(&schema, field.get("default"));
                    }
                    fields.push((field.get("name").as_str().unwrap_or_default().into(), schema.into()));
                }
                Kind::Struct(fields)
            }
            _ => self.read(json.get("type").non_null().ok_or("A type is missing")?, namespace)?.kind,
        };
        let logical = LOGICAL_TYPES.into_iter().find(|(_, logical)| json.get("logicalType").as_str() == Some(logical));
        let connect_name = json.get("connect.name").as_str().or(logical.map(|(name, _)| name));
        let parameters = match connect_name {
            Some(DECIMAL) => object! { "scale": json.get("scale").as_int().unwrap_or(0).to_string() },
            _ => json.get("connect.parameters").clone(),
        };
        let version = json.get("connect.version").as_int();
        let schema = Schema {
            name: connect_name.or(name.as_deref()).map(str::to_owned),
            version,
            parameters,
            ..Schema::new(kind)
        };
        if let Some(name) = name {
            self.named.insert(name, (schema.clone(), self.count - count_before));
        }
        Ok(schema)
    }
}

fn qualify(name: &str, namespace: &str) -> String {
    if name.contains('.') || namespace.is_empty() { name.to_owned() } else { format!("{namespace}.{name}") }
}
