//! Converts options, results and snapshots between JavaScript and Rust.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_wasm_bindgen::Serializer;
use wasm_bindgen::JsValue;

pub fn from_js<T: DeserializeOwned>(value: JsValue) -> Result<T, String> {
    serde_wasm_bindgen::from_value(value).map_err(|error| error.to_string())
}

/// Maps become objects, `ByteBuf` a `Uint8Array`, and `None` becomes null. 64-bit numbers must be strings or floats already.
pub fn to_js(value: &impl Serialize) -> JsValue {
    const SERIALIZER: Serializer = Serializer::new().serialize_missing_as_null(true).serialize_maps_as_objects(true);
    value.serialize(&SERIALIZER).expect("the value consists of plain data")
}
