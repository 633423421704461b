//! The JavaScript bindings for a cluster's store.

use std::collections::BTreeMap;
use std::rc::Rc;

use js_sys::Error;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use shore_base::{Collect, Uuid};
use shore_wasm_storage::browser::entropy;
use shore_wasm_storage::layout::stored_layout;
use shore_wasm_storage::store::{Files, OpenError, cluster_id_of};
use tsify::{Ts, Tsify};
use wasm_bindgen::prelude::*;

use crate::values::{from_js, to_js};

/// Why `Store.indexed` rejects.
#[derive(Serialize, Tsify)]
struct OpenFailure {
    kind: OpenFailureKind,
    message: String,
    /// The URL of the page that holds the store's lock.
    #[serde(skip_serializing_if = "Option::is_none")]
    page: Option<String>,
    /// When that page took the lock, in milliseconds since 1970.
    #[serde(skip_serializing_if = "Option::is_none")]
    since: Option<f64>,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
enum OpenFailureKind {
    Held,
    Newer,
    Failed,
}

#[derive(Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(hashmap_as_object)]
pub struct StoreContents {
    cluster_id: String,
    files: BTreeMap<String, ByteBuf>,
}

/// The files of one cluster. They outlive its nodes.
#[wasm_bindgen]
pub struct Store(Rc<shore_wasm_storage::store::Store>);

#[wasm_bindgen]
impl Store {
    /// The seed determines the cluster id.
    #[wasm_bindgen(js_name = inMemory)]
    pub fn in_memory(seed: Option<f64>) -> Self {
        let cluster_id = cluster_id_of(seed.map_or_else(entropy, |seed| seed as u64));
        Self(Rc::new(shore_wasm_storage::store::Store::in_memory_with(cluster_id, BTreeMap::new())))
    }

    /// Copies all files. Returns `undefined` if they are not in memory.
    pub fn contents(&self) -> Option<Ts<StoreContents>> {
        let files = self.0.memory_files()?.into_iter().map(|(name, bytes)| (name, bytes.into())).collect_map();
        Some(to_js(&StoreContents { cluster_id: self.cluster_id(), files }))
    }

    /// Replaces this store with an in-memory store that has these contents. Running nodes keep the old store.
    pub fn replace(&mut self, contents: Ts<StoreContents>) -> Result<(), String> {
        let StoreContents { cluster_id, files } = from_js(contents)?;
        let cluster_id = Uuid::parse(&cluster_id).ok_or("its cluster id is malformed")?;
        let files = files.into_iter().map(|(name, bytes)| (name, bytes.into_vec().into())).collect_map();
        self.0 = Rc::new(shore_wasm_storage::store::Store::in_memory_with(cluster_id, files));
        Ok(())
    }

    /// Whether the files end with the process.
    #[wasm_bindgen(getter, js_name = isInMemory)]
    pub fn is_in_memory(&self) -> bool {
        self.0.is_in_memory()
    }

    /// Opens or creates a store in IndexedDB. `page` is the URL that other pages see while this one holds the
    /// lock. Rejects with an `OpenFailure`.
    pub async fn indexed(name: String, page: String) -> Result<Self, JsValue> {
        let opened = shore_wasm_storage::store::Store::open_indexed(&name, &page).await;
        opened.map(|store| Self(Rc::new(store))).map_err(|error| open_failure(&error))
    }

    /// Opens a store that is implemented in TypeScript. Rejects with the error that `files` throws.
    pub async fn files(files: Files) -> Result<Self, JsValue> {
        Ok(Self(Rc::new(shore_wasm_storage::store::Store::open_files(files).await?)))
    }

    /// In Kafka's base64 form. It stays the same when a store is opened again.
    #[wasm_bindgen(getter, js_name = clusterId)]
    pub fn cluster_id(&self) -> String {
        self.0.cluster_id().to_string()
    }

    /// Waits for the pending store calls of a previous node.
    #[wasm_bindgen(js_name = waitUntilIdle)]
    pub async fn wait_until_idle(&self) {
        self.0.wait_until_idle().await;
    }

    /// Finds the nodes of the cluster in this store. `brokers` is the requested broker count. Rejects with a string if
    /// the store has more brokers.
    pub async fn layout(&self, brokers: Option<i32>) -> Result<Layout, String> {
        Ok(Layout(stored_layout(&self.0, brokers).await?))
    }

    /// Reads the applications for `Cluster.boot`. Rejects with a string.
    pub async fn applications(&self) -> Result<Applications, String> {
        self.0.read_applications().await.map(Applications).map_err(|error| error.to_string())
    }

    /// Whether an earlier page has used this store in IndexedDB.
    #[wasm_bindgen(getter, js_name = isReloaded)]
    pub fn is_reloaded(&self) -> bool {
        self.0.is_in_browser() && self.0.bytes() > 0
    }

    /// Deletes the applications and the files of every node. The cluster id stays.
    pub async fn clear(&self, layout: &Layout) -> Result<(), JsValue> {
        self.0.delete_applications().await.map_err(|error| Error::new(&error.to_string()))?;
        for node in layout.0.nodes() {
            let cleared = self.0.delete_node(node).await;
            cleared.map_err(|error| Error::new(&error.to_string()))?;
        }
        Ok(())
    }

    /// Releases the store, so that another cluster can open it.
    pub async fn close(&self) -> Result<(), JsValue> {
        self.0.close().await
    }
}

/// The stored applications and external systems.
#[wasm_bindgen]
pub struct Applications(pub(crate) shore_sim::saved::SavedApplications);

/// The brokers and the controllers of a cluster.
#[wasm_bindgen]
pub struct Layout(shore_sim::layout::Layout);

#[wasm_bindgen]
impl Layout {
    /// The number of brokers. Their ids start at 1.
    #[wasm_bindgen(getter)]
    pub fn brokers(&self) -> i32 {
        self.0.brokers
    }

    /// The node ids of the metadata quorum's voters.
    #[wasm_bindgen(getter)]
    pub fn controllers(&self) -> Vec<i32> {
        self.0.controllers.iter().map(|id| id.0).collect()
    }
}

impl Store {
    pub(crate) fn share(&self) -> Rc<shore_wasm_storage::store::Store> {
        self.0.clone()
    }
}

fn open_failure(error: &OpenError) -> JsValue {
    let (kind, holder) = match error {
        OpenError::Held(holder) => (OpenFailureKind::Held, holder.clone()),
        OpenError::Newer { .. } => (OpenFailureKind::Newer, Default::default()),
        OpenError::Missing(_) | OpenError::Failed(_) => (OpenFailureKind::Failed, Default::default()),
    };
    let since = holder.since_millis.map(|millis| millis as f64);
    let failure = OpenFailure { kind, message: error.to_string(), page: holder.page, since };
    to_js(&failure).into()
}
