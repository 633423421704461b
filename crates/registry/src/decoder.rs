//! Decodes records by their schema ids, for observers that read `_schemas` themselves.

#![expect(clippy::disallowed_types, reason = "the cell is a cache, and no world contains it")]

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use shore_schema::{Data, Schema, split_schema_id};

use crate::Catalog;

/// A catalog whose schemas are parsed on first use.
#[derive(Clone, Default)]
pub struct Decoder {
    catalog: Catalog,
    parsed: RefCell<BTreeMap<i32, Rc<Schema>>>,
}

impl Decoder {
    /// See [`Catalog::apply`].
    pub fn apply(&mut self, key: &[u8], value: Option<&[u8]>) {
        self.catalog.apply(key, value);
        self.parsed.get_mut().clear();
    }

    /// Returns the schema id and the data of a key or a value.
    pub fn decode(&self, bytes: &[u8]) -> Result<(i32, Data), String> {
        let (id, payload) = split_schema_id(bytes).ok_or("it does not begin with the magic byte 0 and a schema id")?;
        let data =
            self.schema(id)?.decode(payload).map_err(|reason| format!("it does not match schema {id}: {reason}"))?;
        Ok((id, data))
    }

    /// The schema with this id.
    pub fn schema(&self, id: i32) -> Result<Rc<Schema>, String> {
        if let Some(schema) = self.parsed.borrow().get(&id) {
            return Ok(schema.clone());
        }
        let version = self.catalog.find_id(id).ok_or_else(|| format!("the registry has no schema with the id {id}"))?;
        let schema = self.catalog.parse(version).map_err(|reason| format!("schema {id} is invalid: {reason}"))?;
        Ok(self.parsed.borrow_mut().entry(id).or_insert(Rc::new(schema)).clone())
    }

    /// The result of all applied records.
    pub fn catalog(&self) -> &Catalog {
        &self.catalog
    }
}
