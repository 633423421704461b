//! Functions for JavaScript, in Node and in a tab.

use shore_base::Uuid;
use shore_log::storage::{StoreCall, StoreReply};
use shore_wasm_storage::store::IndexedStore;
use shore_wire::compress::Codec;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::node::{Node, Store, base_offset};
use crate::wire::{batch, produce};

#[wasm_bindgen]
extern "C" {
    #[wasm_bindgen(js_namespace = performance)]
    fn now() -> f64;
}

/// Runs one round. Returns a line per case: `name;megabytes per second`.
#[wasm_bindgen]
pub fn round(bench: &str) -> String {
    let lines = crate::round(bench, &|| now());
    lines.iter().map(|case| format!("{};{}\n", case.name, case.megabytes_per_second)).collect()
}

/// Returns a batch of 100-byte records, with at most `size` bytes.
#[wasm_bindgen]
pub fn records(size: usize) -> Vec<u8> {
    batch(size, Codec::None).to_vec()
}

/// Returns the Produce request for a batch.
#[wasm_bindgen]
pub fn request(records: Vec<u8>) -> Vec<u8> {
    produce(&records.into()).to_vec()
}

impl Store for IndexedStore {
    async fn execute(&mut self, calls: Vec<StoreCall>) -> Vec<StoreReply> {
        IndexedStore::execute(self, calls).await
    }
}

/// A node that stores its files in IndexedDB.
#[wasm_bindgen]
pub struct Tab(Node<IndexedStore>);

#[wasm_bindgen]
impl Tab {
    pub async fn open(name: String) -> Result<Tab, String> {
        let store = IndexedStore::open(&name, Uuid([1; 16]), "bench").await.map_err(|error| error.to_string())?;
        Ok(Self(Node::boot(store).await))
    }

    /// Sends a Produce request. Returns the base offset of its batch once it is acknowledged.
    pub async fn append(&mut self, request: Vec<u8>) -> f64 {
        base_offset(&self.0.call(request.into()).await) as f64
    }
}
