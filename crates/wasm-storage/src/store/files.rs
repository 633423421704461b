//! A store that JavaScript implements: a directory, in Node.

use bytes::Bytes;
use js_sys::{Array, Reflect, Uint8Array};
use shore_log::storage::{FileEntry, FileName, ReadRange, StoreCall, StoreError, StoreOp, StoreReply, Token};
use wasm_bindgen::prelude::*;

#[wasm_bindgen]
extern "C" {
    /// Declared and documented in `packages/npm/src/imports.ts`.
    #[wasm_bindgen(typescript_type = "import('../imports.js').Files")]
    pub type Files;

    #[wasm_bindgen(method)]
    fn append(this: &Files, file: &str, position: f64, bytes: Uint8Array);
    #[wasm_bindgen(method)]
    fn truncate(this: &Files, file: &str, length: f64);
    #[wasm_bindgen(method)]
    fn replace(this: &Files, file: &str, bytes: Uint8Array);
    #[wasm_bindgen(method)]
    fn rename(this: &Files, from: &str, to: &str);
    #[wasm_bindgen(method)]
    fn delete(this: &Files, file: &str);
    #[wasm_bindgen(method, js_name = deleteDirectory)]
    fn delete_directory(this: &Files, directory: &str);
    #[wasm_bindgen(method)]
    fn sync(this: &Files, directory: &str);
    #[wasm_bindgen(method, catch)]
    async fn commit(this: &Files) -> Result<JsValue, JsValue>;
    #[wasm_bindgen(method, catch)]
    async fn read(this: &Files, file: &str, position: f64, length: f64) -> Result<JsValue, JsValue>;
    #[wasm_bindgen(method, catch, js_name = readSync)]
    pub(super) fn read_sync(this: &Files, file: &str, position: f64, length: f64) -> Result<Vec<u8>, JsValue>;
    #[wasm_bindgen(method, catch)]
    async fn list(this: &Files, directory: &str) -> Result<JsValue, JsValue>;
    #[wasm_bindgen(method, catch, js_name = clusterId)]
    pub(super) async fn cluster_id(this: &Files, fresh: &str) -> Result<JsValue, JsValue>;
    #[wasm_bindgen(method, catch)]
    pub(super) async fn close(this: &Files) -> Result<JsValue, JsValue>;
}

/// Consecutive `Store` calls are committed together up to this many operations.
const MAX_COMMIT_OPS: usize = 4096;

impl Files {
    /// Executes calls in order. Calls that are committed together also fail together.
    pub async fn execute(&self, calls: Vec<StoreCall>) -> Vec<StoreReply> {
        let mut replies = Vec::with_capacity(calls.len());
        let mut queued = Vec::new();
        let mut queued_ops = 0;
        for call in calls {
            match call {
                StoreCall::Store { token, ops } => {
                    if queued_ops + ops.len() > MAX_COMMIT_OPS {
                        self.commit_queue(&mut queued, &mut replies).await;
                        queued_ops = 0;
                    }
                    queued_ops += ops.len();
                    queued.push(token);
                    for op in &ops {
                        self.queue(op);
                    }
                }
                StoreCall::Load { token, reads } => {
                    self.commit_queue(&mut queued, &mut replies).await;
                    replies.push(StoreReply::Loaded { token, result: self.load(&reads).await });
                }
                StoreCall::List { token, directory } => {
                    self.commit_queue(&mut queued, &mut replies).await;
                    replies.push(StoreReply::Listed { token, result: self.entries(&directory).await });
                }
            }
        }
        self.commit_queue(&mut queued, &mut replies).await;
        replies
    }

    fn queue(&self, op: &StoreOp) {
        match op {
            StoreOp::Append { file, position, bytes } => {
                self.append(file.as_str(), *position as f64, Uint8Array::from(&bytes[..]));
            }
            StoreOp::Truncate { file, len } => self.truncate(file.as_str(), *len as f64),
            StoreOp::Replace { file, bytes } => self.replace(file.as_str(), Uint8Array::from(&bytes[..])),
            StoreOp::Rename { from, to } => self.rename(from.as_str(), to.as_str()),
            StoreOp::Delete { file } => self.delete(file.as_str()),
            StoreOp::DeleteDirectory { directory } => self.delete_directory(directory.as_str()),
            StoreOp::Sync { directory } => self.sync(directory.as_str()),
        }
    }

    async fn commit_queue(&self, queued: &mut Vec<Token>, replies: &mut Vec<StoreReply>) {
        if queued.is_empty() {
            return;
        }
        let result = self.commit().await.map(drop).map_err(|error| store_error(&error, None));
        replies.extend(queued.drain(..).map(|token| StoreReply::Stored { token, result: result.clone() }));
    }

    async fn load(&self, reads: &[ReadRange]) -> Result<Vec<Bytes>, StoreError> {
        let mut loaded = Vec::with_capacity(reads.len());
        for ReadRange { file, position, len } in reads {
            let read = self.read(file.as_str(), *position as f64, *len as f64).await;
            let bytes = read.map_err(|error| store_error(&error, Some(file)))?;
            loaded.push(bytes.unchecked_into::<Uint8Array>().to_vec().into());
        }
        Ok(loaded)
    }

    async fn entries(&self, directory: &FileName) -> Result<Vec<FileEntry>, StoreError> {
        let entries = self.list(directory.as_str()).await.map_err(|error| store_error(&error, None))?;
        let entry = |entry: JsValue| {
            let entry: Array = entry.unchecked_into();
            let name = entry.get(0).as_string().unwrap_or_default();
            FileEntry { file: FileName::new(name), len: entry.get(1).as_f64().unwrap_or_default() as u64 }
        };
        Ok(entries.unchecked_into::<Array>().iter().map(entry).collect())
    }
}

fn store_error(error: &JsValue, file: Option<&FileName>) -> StoreError {
    let property = |name: &str| Reflect::get(error, &name.into()).ok().and_then(|value| value.as_string());
    let message = property("message").unwrap_or_else(|| format!("{error:?}"));
    match (property("code").as_deref(), file) {
        (Some("ENOENT"), Some(file)) => StoreError::NotFound(file.clone()),
        (Some("ENOSPC" | "EDQUOT" | "EFBIG"), _) => StoreError::Full(message),
        _ => StoreError::Failed(message),
    }
}
