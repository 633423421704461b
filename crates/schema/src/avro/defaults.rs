//! Checks that the default of each field is a value of the field's type, as leniently as Java does.

use apache_avro::Schema;
use apache_avro::schema::{RecordField, ResolvedSchema};
use serde_json::Value as Json;

use super::rewrite::DEFAULT;
use super::{Avro, definition, type_name};
use crate::{Budget, TooComplex};

impl Avro {
    pub(crate) fn check_defaults(&self) -> Result<(), String> {
        Check { names: self.names(), budget: Budget::default() }.check_fields_within(self.root())
    }
}

struct Check<'a> {
    names: ResolvedSchema<'a>,
    /// Unions of records can take exponential time.
    budget: Budget,
}

impl<'a> Check<'a> {
    fn check_fields_within(&mut self, schema: &'a Schema) -> Result<(), String> {
        match schema {
            Schema::Record(record) => record.fields.iter().try_for_each(|field| self.check_field(field)),
            Schema::Union(union) => union.variants().iter().try_for_each(|branch| self.check_fields_within(branch)),
            Schema::Array(array) => self.check_fields_within(&array.items),
            Schema::Map(map) => self.check_fields_within(&map.types),
            _ => Ok(()),
        }
    }

    fn check_field(&mut self, field: &'a RecordField) -> Result<(), String> {
        let RecordField { name, schema, .. } = field;
        let Some(default) = field.custom_attributes.get(DEFAULT) else { return self.check_fields_within(schema) };
        match self.is_value_of(schema, default) {
            Ok(true) => self.check_fields_within(schema),
            Ok(false) => Err(format!(
                "the default of the field {name} must be a value of its type, {}, but it is {default}",
                type_name(schema)
            )),
            Err(TooComplex) => Err(format!("the default of the field {name} is too complex to check; simplify it")),
        }
    }

    fn is_value_of(&mut self, schema: &'a Schema, value: &Json) -> Result<bool, TooComplex> {
        self.budget.spend(1)?;
        let mut is_valid = true;
        match (definition(schema, &self.names), value) {
            (Schema::Null, Json::Null)
            | (Schema::Boolean, Json::Bool(_))
            | (Schema::Float | Schema::Double, Json::Number(_))
            | (Schema::String | Schema::Bytes | Schema::Fixed(_) | Schema::Enum(_), Json::String(_)) => {}
            (Schema::Float | Schema::Double, Json::String(text)) => is_valid = text.parse::<f64>().is_ok(),
            (Schema::Int, _) => is_valid = value.as_i64().is_some_and(|number| i32::try_from(number).is_ok()),
            (Schema::Long, _) => is_valid = value.is_i64(),
            (Schema::Array(array), Json::Array(items)) => {
                for item in items {
                    is_valid &= self.is_value_of(&array.items, item)?;
                }
            }
            (Schema::Map(map), Json::Object(entries)) => {
                for entry in entries.values() {
                    is_valid &= self.is_value_of(&map.types, entry)?;
                }
            }
            (Schema::Record(record), Json::Object(entries)) => {
                self.budget.spend(record.fields.len())?;
                for field in &record.fields {
                    is_valid &= match entries.get(&field.name) {
                        Some(entry) => self.is_value_of(&field.schema, entry)?,
                        None => field.custom_attributes.contains_key(DEFAULT),
                    };
                }
            }
            // Since Avro 1.12, any branch can have the default.
            (Schema::Union(union), _) => {
                is_valid = false;
                for branch in union.variants() {
                    is_valid = is_valid || self.is_value_of(branch, value)?;
                }
            }
            _ => is_valid = false,
        }
        Ok(is_valid)
    }
}
