//! Decodes records by their schema ids, for `packages/npm/src/decode.ts`.

use shore_registry::Decoder;
use wasm_bindgen::prelude::*;

#[wasm_bindgen]
#[derive(Default)]
pub struct SchemaDecoder(Decoder);

#[wasm_bindgen]
impl SchemaDecoder {
    #[wasm_bindgen(constructor)]
    pub fn new() -> Self {
        Self::default()
    }

    /// Applies the next record of `_schemas`.
    pub fn apply(&mut self, key: &[u8], value: Option<Vec<u8>>) {
        self.0.apply(key, value.as_deref());
    }

    /// Returns the JSON of a `Decoded`, or throws the reason why there is none.
    pub fn decode(&self, bytes: &[u8]) -> Result<String, String> {
        let (id, data) = self.0.decode(bytes)?;
        Ok(format!(r#"{{"schemaId":{id},"data":{}}}"#, data.to_json()))
    }
}
