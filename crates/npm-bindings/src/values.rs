//! Converts values between JavaScript and Rust. `#[derive(Tsify)]` generates their TypeScript types.
//!
//! These types must match [`to_js`]: give a type with an `Option` the attribute `#[tsify(missing_as_null)]`, and one
//! with a map `#[tsify(hashmap_as_object)]`. Exported functions take a [`Ts`] and call [`from_js`], because tsify's
//! `from_wasm_abi` throws on invalid input without running destructors.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_wasm_bindgen::Serializer;
use tsify::{Ts, Tsify};

pub fn from_js<T: Tsify + DeserializeOwned>(value: Ts<T>) -> Result<T, String> {
    serde_wasm_bindgen::from_value(value.into()).map_err(|error| error.to_string())
}

/// A map becomes an object, a `ByteBuf` a `Uint8Array`, and `None` becomes null. The caller must first convert 64-bit
/// integers to strings or floats.
pub fn to_js<T: Tsify + Serialize>(value: &T) -> Ts<T> {
    const SERIALIZER: Serializer = Serializer::new().serialize_missing_as_null(true).serialize_maps_as_objects(true);
    Ts::new_unchecked(value.serialize(&SERIALIZER).expect("the value consists of plain data"))
}
