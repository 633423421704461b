//! Avro, with the library apache-avro.

mod compatibility;
mod defaults;
mod fields;
mod json;
mod logical;
mod rewrite;
mod sample;

use apache_avro::Schema;
use apache_avro::reader::datum::GenericDatumReader;
use apache_avro::schema::ResolvedSchema;
use apache_avro::types::Value;
use serde_json::json;

pub(crate) use self::compatibility::check_reading;
use self::logical::LogicalTypes;
use self::rewrite::Rewriter;
pub use self::rewrite::is_inlined_avro;
pub(crate) use self::rewrite::normalize;
use crate::{Data, Import};

const MAX_DECODED_BYTES: usize = 32 << 20;

pub(crate) struct Avro {
    /// A record with a field for each import, and a last one for the schema. The library's own function for imports
    /// parses them in the order of a hash map.
    bundle: Box<Schema>,
    /// The schema and its imports, if any of them has a logical type.
    logical_texts: Vec<String>,
}

impl Avro {
    pub(crate) fn parse(text: &str, imports: &[Import<'_>]) -> Result<Self, String> {
        let mut rewriter = Rewriter::for_parser();
        let mut fields = Vec::new();
        for (index, import) in imports.iter().enumerate() {
            // Several references can name types of the same schema.
            if imports[..index].iter().all(|earlier| earlier.text != import.text) {
                fields.push(json!({ "name": format!("import{index}"), "type": rewriter.rewrite(import.text)? }));
            }
        }
        fields.push(json!({ "name": "root", "type": rewriter.rewrite(text)? }));
        let bundle = json!({ "type": "record", "name": "__KafkaShoreBundle", "fields": fields });
        let bundle = Schema::parse(bundle).map_err(|error| error.to_string())?;
        ResolvedSchema::try_from(&bundle).map_err(|error| error.to_string())?;
        let texts = [text].into_iter().chain(imports.iter().map(|import| import.text));
        let has_logical_types = texts.clone().any(|text| text.contains("logicalType"));
        let logical_texts = texts.filter(|_| has_logical_types).map(str::to_owned).collect();
        Ok(Self { bundle: Box::new(bundle), logical_texts })
    }

    pub(crate) fn logical_types(&self) -> LogicalTypes {
        LogicalTypes::parse(&self.logical_texts)
    }

    pub(crate) fn decode(&self, payload: &[u8]) -> Result<Data, String> {
        self.read(payload).map(to_data)
    }

    fn read(&self, mut payload: &[u8]) -> Result<Value, String> {
        let value = self.read_next(self.root(), &mut payload)?;
        if !payload.is_empty() {
            return Err(format!("{} bytes remain after the last field", payload.len()));
        }
        Ok(value)
    }

    fn read_next(&self, schema: &Schema, payload: &mut &[u8]) -> Result<Value, String> {
        apache_avro::util::max_allocation_bytes(MAX_DECODED_BYTES);
        let reader = GenericDatumReader::builder(schema).resolved_writer_schemata(self.names()).build();
        reader.and_then(|reader| reader.read_value(payload)).map_err(|error| error.to_string())
    }

    fn root(&self) -> &Schema {
        let Schema::Record(bundle) = &*self.bundle else { unreachable!("the bundle is a record") };
        &bundle.fields[bundle.fields.len() - 1].schema
    }

    fn names(&self) -> ResolvedSchema<'_> {
        ResolvedSchema::try_from(&*self.bundle).expect("`parse` has checked the names")
    }
}

fn definition<'a>(schema: &'a Schema, names: &ResolvedSchema<'a>) -> &'a Schema {
    match schema {
        Schema::Ref { name } => names.get_names().get(name).copied().unwrap_or(schema),
        _ => schema,
    }
}

/// The full name of a named type, or else the kind of the type.
fn type_name(schema: &Schema) -> String {
    schema.name().map_or_else(|| schema.to_string().to_lowercase(), ToString::to_string)
}

fn to_data(value: Value) -> Data {
    let entry = |(name, value)| (name, to_data(value));
    match value {
        Value::Null => Data::Json(serde_json::Value::Null),
        Value::Boolean(flag) => Data::Json(flag.into()),
        Value::Int(number) => Data::integer(number.into()),
        Value::Long(number) => Data::integer(number.into()),
        Value::Float(number) => Data::float(number.to_string()),
        Value::Double(number) => Data::float(number.to_string()),
        Value::Bytes(bytes) | Value::Fixed(_, bytes) => Data::bytes(&bytes),
        Value::String(text) | Value::Enum(_, text) => Data::Json(text.into()),
        Value::Union(_, branch) => to_data(*branch),
        Value::Array(items) => Data::List(items.into_iter().map(to_data).collect()),
        Value::Map(entries) => Data::map(entries.into_iter().map(entry).collect()),
        Value::Record(fields) => Data::Fields(fields.into_iter().map(entry).collect()),
        _ => unreachable!("the rewriter removes logical types"),
    }
}
