//! Decodes records by their schema ids, for observers that read `_schemas` themselves.

#![expect(clippy::disallowed_types, reason = "the cells are caches, and no world contains them")]

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

use shore_base::SmallMap;
use shore_schema::{Data, DataError, InvalidSchema, Schema, split_schema_id};

use crate::Catalog;

/// A catalog whose schemas are parsed on first use.
#[derive(Clone, Default)]
pub struct Decoder {
    catalog: Catalog,
    parsed: RefCell<SmallMap<i32, Result<Rc<Schema>, DecodeError>>>,
    /// With these schemas, a few bytes have decoded to a huge value, such as an array of nulls.
    expanding_ids: RefCell<BTreeSet<i32>>,
}

/// Why a key or a value cannot be decoded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    #[error("it does not begin with the magic byte 0 and a schema id")]
    NoSchemaId,
    #[error("the registry has no schema with the id {0}")]
    UnknownId(i32),
    #[error("schema {id} is invalid: {reason}")]
    InvalidSchema { id: i32, reason: InvalidSchema },
    #[error("it does not match schema {id}: {reason}")]
    Mismatch { id: i32, reason: DataError },
}

shore_base::into_string!(DecodeError);

impl Decoder {
    /// See [`Catalog::apply`].
    pub fn apply(&mut self, key: &[u8], value: Option<&[u8]>) {
        self.catalog.apply(key, value);
        self.parsed.get_mut().clear();
    }

    /// Returns the schema id and the data of a key or a value.
    pub fn decode(&self, bytes: &[u8]) -> Result<(i32, Data), DecodeError> {
        let (id, payload) = split_schema_id(bytes).ok_or(DecodeError::NoSchemaId)?;
        let data = self.schema(id)?.decode(payload).map_err(|reason| DecodeError::Mismatch { id, reason })?;
        Ok((id, data))
    }

    /// Like [`Self::decode`], for callers that repeat it for each frame. It gives up on a schema whose values are too
    /// expensive for that.
    pub fn preview(&self, bytes: &[u8]) -> Option<String> {
        let (id, _) = split_schema_id(bytes).filter(|(id, _)| !self.expanding_ids.borrow().contains(id))?;
        let (_, data) = self.decode(bytes).ok()?;
        let json = data.to_json();
        if json.len() > 100 * bytes.len() + 20_000 {
            self.expanding_ids.borrow_mut().insert(id);
        }
        Some(json)
    }

    /// The schema with this id.
    pub fn schema(&self, id: i32) -> Result<Rc<Schema>, DecodeError> {
        if let Some(schema) = self.parsed.borrow().get(&id) {
            return schema.clone();
        }
        let version = self.catalog.find_id(id).ok_or(DecodeError::UnknownId(id))?;
        let schema = self.catalog.parse(version).map_err(|reason| DecodeError::InvalidSchema { id, reason });
        self.parsed.borrow_mut().entry(id).or_insert(schema.map(Rc::new)).clone()
    }

    /// The result of all applied records.
    pub fn catalog(&self) -> &Catalog {
        &self.catalog
    }
}
