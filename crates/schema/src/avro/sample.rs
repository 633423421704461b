//! A value that fits a schema, in Avro's JSON encoding.

use apache_avro::Schema;
use apache_avro::schema::ResolvedSchema;

use super::{Avro, definition, type_name};
use crate::Data;
use crate::sample::{SampleBudget, alternatives};

impl Avro {
    pub(crate) fn sample(&self) -> Data {
        let mut data = sample(self.root(), "text", &self.names(), SampleBudget::FULL);
        self.logical_types().complete_sample(&mut data);
        data
    }

    pub(crate) fn field_types(&self) -> Vec<(String, String)> {
        let names = self.names();
        let Schema::Record(record) = definition(self.root(), &names) else { return Vec::new() };
        record.fields.iter().map(|field| (field.name.clone(), describe(definition(&field.schema, &names)))).collect()
    }
}

fn describe(schema: &Schema) -> String {
    match schema {
        Schema::Enum(known) => alternatives(known.symbols.iter()),
        // A value names its branch in this way.
        Schema::Union(union) => alternatives(union.variants().iter().map(type_name)),
        Schema::Array(array) => format!("array of {}", describe(&array.items)),
        Schema::Map(map) => format!("map of {}", describe(&map.types)),
        _ => type_name(schema),
    }
}

fn sample<'a>(schema: &'a Schema, name: &str, names: &ResolvedSchema<'a>, budget: SampleBudget) -> Data {
    let schema = definition(schema, names);
    let parts = if let Schema::Record(record) = schema { record.fields.len() } else { 1 };
    let Some(budget) = budget.share(parts) else { return Data::Json(().into()) };
    let inner = |schema: &'a Schema, name: &str| sample(schema, name, names, budget);
    let optional = |schema: &'a Schema| budget.wants_optional().then(|| inner(schema, name));
    match schema {
        Schema::Record(record) => {
            Data::Fields(record.fields.iter().map(|it| (it.name.clone(), inner(&it.schema, &it.name))).collect())
        }
        Schema::Union(union) => {
            let is_optional = union.variants().contains(&Schema::Null);
            match union.variants().iter().find(|branch| **branch != Schema::Null) {
                Some(branch) if !is_optional || budget.wants_optional() => {
                    Data::Fields(vec![(type_name(branch), inner(branch, name))])
                }
                _ => Data::Json(().into()),
            }
        }
        Schema::Array(array) => Data::List(optional(&array.items).into_iter().collect()),
        Schema::Map(map) => Data::Fields(optional(&map.types).map(|it| ("key".to_owned(), it)).into_iter().collect()),
        Schema::Enum(known) => Data::Json(known.symbols.first().cloned().into()),
        Schema::Fixed(fixed) => Data::Json("0".repeat(fixed.size.min(1_000)).into()),
        Schema::String | Schema::Bytes => Data::Json(name.into()),
        Schema::Boolean => Data::Json(false.into()),
        Schema::Int | Schema::Long => Data::Json(1.into()),
        Schema::Float | Schema::Double => Data::Json(1.5.into()),
        _ => Data::Json(().into()),
    }
}
