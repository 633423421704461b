//! Avro's rules of schema resolution, with the verdicts of Java's `SchemaCompatibility`. The check of apache-avro
//! differs: it ignores the aliases of types, and does not follow names.

use std::collections::{BTreeMap, BTreeSet};

use apache_avro::Schema;
use apache_avro::schema::{EnumSchema, RecordSchema, ResolvedSchema};
use shore_base::Collect;

use super::rewrite::{ALIASES, DEFAULT};
use super::{Avro, definition};
use crate::comparison::{Budget, Findings, Incompatibility, TooComplex};

pub(crate) fn check_reading(
    reader: &Avro,
    writer: &Avro,
    budget: &mut Budget,
) -> Result<Vec<Incompatibility>, TooComplex> {
    let mut check =
        Check { reader_names: reader.names(), writer_names: writer.names(), records: BTreeMap::new(), budget };
    Ok(check.compare(reader.root(), writer.root(), "the schema")?.0)
}

struct Check<'a> {
    reader_names: ResolvedSchema<'a>,
    writer_names: ResolvedSchema<'a>,
    /// The results by the names of both records. A pair counts as compatible while it is being compared.
    records: BTreeMap<(&'a str, &'a str), Findings>,
    budget: &'a mut Budget,
}

type Outcome = Result<Findings, TooComplex>;

impl<'a> Check<'a> {
    fn compare(&mut self, reader: &'a Schema, writer: &'a Schema, path: &str) -> Outcome {
        use Schema::*;
        self.budget.enter()?;
        let reader = definition(reader, &self.reader_names);
        let writer = definition(writer, &self.writer_names);
        let difference = || format!("is {} in the writer, but {} in the reader", describe(writer), describe(reader));
        let mut found = Findings::default();
        match (reader, writer) {
            (_, Union(writer)) => {
                for branch in writer.variants() {
                    found.merge(self.compare(reader, branch, path)?);
                }
            }
            (Union(reader), _) => found = self.find_branch(reader.variants(), writer, path)?,
            (Long, Int) | (Float, Int | Long) | (Double, Int | Long | Float) | (Bytes, String) | (String, Bytes) => {}
            _ if !has_same_kind(reader, writer) => found.add("TYPE_MISMATCH", path, &difference()),
            _ if !self.accepts_name(reader, writer)? => {
                found.add("NAME_MISMATCH", path, &format!("{}, which has no alias for it", difference()));
            }
            (Array(reader), Array(writer)) => {
                found = self.compare(&reader.items, &writer.items, &format!("{path}[]"))?
            }
            (Map(reader), Map(writer)) => found = self.compare(&reader.types, &writer.types, &format!("{path}{{}}"))?,
            (Record(reader), Record(writer)) => found = self.compare_records(reader, writer)?,
            (Enum(reader), Enum(writer)) => found = self.compare_enums(reader, writer, path)?,
            (Fixed(reader), Fixed(writer)) if reader.size != writer.size => {
                let problem = format!("has {} bytes in the writer, but {} in the reader", writer.size, reader.size);
                found.add("FIXED_SIZE_MISMATCH", path, &problem);
            }
            _ => {}
        }
        self.budget.leave();
        Ok(found)
    }

    fn find_branch(&mut self, branches: &'a [Schema], writer: &'a Schema, path: &str) -> Outcome {
        let mut found = Findings::default();
        let problem = format!("can be {} in the writer, which no branch of the reader can read", describe(writer));
        found.add("MISSING_UNION_BRANCH", path, &problem);
        for branch in branches {
            let branch = definition(branch, &self.reader_names);
            if !self.accepts_name(branch, writer)? {
                continue;
            }
            let reasons = self.compare(branch, writer, path)?;
            if reasons.is_empty() {
                return Ok(reasons);
            }
            // This branch was meant to read the type, so its reasons name the field to change.
            if has_same_kind(branch, writer) {
                found.merge(reasons);
            }
        }
        Ok(found)
    }

    fn compare_records(&mut self, reader: &'a RecordSchema, writer: &'a RecordSchema) -> Outcome {
        let pair = (reader.name.as_ref(), writer.name.as_ref());
        if let Some(known) = self.records.get(&pair) {
            return Ok(known.clone());
        }
        self.records.insert(pair, Findings::default());
        self.budget.spend(writer.fields.len())?;
        let written: BTreeMap<_, _> = writer.fields.iter().map(|field| (&field.name, &field.schema)).collect_map();
        let mut found = Findings::default();
        for field in &reader.fields {
            self.budget.spend(1 + field.aliases.len())?;
            let path = format!("{}.{}", reader.name.name(), field.name);
            let names: BTreeSet<_> = field.aliases.iter().chain([&field.name]).collect_set();
            let sources: Vec<_> = names.into_iter().filter_map(|name| written.get(name)).collect();
            match sources[..] {
                [source] => found.merge(self.compare(&field.schema, source, &path)?),
                [] if field.custom_attributes.contains_key(DEFAULT) => {}
                [] => {
                    let problem = "is missing in the writer, and has no default in the reader";
                    found.add("READER_FIELD_MISSING_DEFAULT_VALUE", &path, problem);
                }
                _ => found.add("NAME_MISMATCH", &path, "matches several fields of the writer through its aliases"),
            }
        }
        self.records.insert(pair, found.clone());
        Ok(found)
    }

    fn compare_enums(&mut self, reader: &EnumSchema, writer: &EnumSchema, path: &str) -> Outcome {
        self.budget.spend(reader.symbols.len() + writer.symbols.len())?;
        let known: BTreeSet<_> = reader.symbols.iter().collect_set();
        let mut found = Findings::default();
        if reader.default.is_none()
            && let Some(symbol) = writer.symbols.iter().find(|symbol| !known.contains(symbol))
        {
            let problem =
                format!("can be {symbol} in the writer, but the reader has neither that symbol nor a default");
            found.add("MISSING_ENUM_SYMBOLS", path, &problem);
        }
        Ok(found)
    }

    /// Namespaces count only in aliases. Types without names are always accepted.
    fn accepts_name(&mut self, reader: &Schema, writer: &Schema) -> Result<bool, TooComplex> {
        let (Some(reader_name), Some(writer_name)) = (reader.name(), writer.name()) else { return Ok(true) };
        let aliases = reader.custom_attributes().and_then(|attributes| attributes.get(ALIASES)?.as_array());
        self.budget.spend(1 + aliases.map_or(0, Vec::len))?;
        let mut aliases = aliases.into_iter().flatten().filter_map(|alias| alias.as_str());
        let has_alias = aliases.any(|alias| alias.trim_start_matches('.') == writer_name.as_ref());
        Ok(reader_name.name() == writer_name.name() || has_alias)
    }
}

fn has_same_kind(one: &Schema, other: &Schema) -> bool {
    std::mem::discriminant(one) == std::mem::discriminant(other)
}

fn describe(schema: &Schema) -> String {
    let kind = schema.to_string().to_lowercase();
    match schema.name() {
        Some(name) => format!("the {kind} {name}"),
        None => kind,
    }
}
