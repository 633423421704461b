//! Decodes records by their schema ids, for observers that read `_schemas` themselves.

use std::collections::BTreeMap;

use shore_schema::{Data, Schema, split_schema_id};

use crate::Catalog;

/// A catalog whose schemas are parsed on first use.
#[derive(Default)]
pub struct Decoder {
    catalog: Catalog,
    parsed: BTreeMap<i32, Schema>,
}

impl Decoder {
    /// See [`Catalog::apply`].
    pub fn apply(&mut self, key: &[u8], value: Option<&[u8]>) {
        self.catalog.apply(key, value);
        self.parsed.clear();
    }

    /// Returns the schema id and the data of a key or a value.
    pub fn decode(&mut self, bytes: &[u8]) -> Result<(i32, Data), String> {
        let (id, payload) = split_schema_id(bytes).ok_or("it does not begin with the magic byte 0 and a schema id")?;
        if !self.parsed.contains_key(&id) {
            let version =
                self.catalog.find_id(id).ok_or_else(|| format!("the registry has no schema with the id {id}"))?;
            let schema = self.catalog.parse(version).map_err(|reason| format!("schema {id} is invalid: {reason}"))?;
            self.parsed.insert(id, schema);
        }
        let data =
            self.parsed[&id].decode(payload).map_err(|reason| format!("it does not match schema {id}: {reason}"))?;
        Ok((id, data))
    }
}
