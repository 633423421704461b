//! An object store in the manner of S3.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use shore_base::WallTime;

const MAX_OBJECTS: usize = 5_000;
const MAX_BYTES: usize = 8 << 20;

/// Objects by their path, `BUCKET/KEY`. A bucket exists while it has objects.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObjectStore {
    objects: Arc<BTreeMap<Arc<str>, Object>>,
    bytes: usize,
}

/// A file in a bucket.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Object {
    /// It can be replaced, but not extended.
    pub content: Arc<[u8]>,
    /// In Unix milliseconds.
    pub modified: i64,
}

/// An object would exceed a limit of the [`ObjectStore`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("The object store holds at most {MAX_OBJECTS} objects and 8 MiB. Remove some with aws s3 rm --recursive.")]
pub struct ObjectStoreFull;

shore_base::into_string!(ObjectStoreFull);

impl ObjectStore {
    /// Creates or replaces an object.
    pub fn put(&mut self, path: &str, content: &[u8], now: WallTime) -> Result<(), ObjectStoreFull> {
        let replaced = self.get(path).map(<[u8]>::len);
        let bytes = self.bytes - replaced.unwrap_or(0) + content.len();
        let has_too_many = replaced.is_none() && self.objects.len() >= MAX_OBJECTS;
        if has_too_many || bytes > MAX_BYTES {
            return Err(ObjectStoreFull);
        }
        self.bytes = bytes;
        let object = Object { content: content.into(), modified: now.as_millis() };
        Arc::make_mut(&mut self.objects).insert(path.into(), object);
        Ok(())
    }

    /// The content of an object.
    pub fn get(&self, path: &str) -> Option<&[u8]> {
        Some(&self.objects.get(path)?.content)
    }

    /// The objects whose paths start with `prefix`, in the order of their paths.
    pub fn list<'a>(&'a self, prefix: &str) -> impl Iterator<Item = (&'a str, &'a Object)> {
        let from_prefix = self.objects.range(Arc::from(prefix)..);
        from_prefix.take_while(move |(path, _)| path.starts_with(prefix)).map(|(path, object)| (&**path, object))
    }

    /// Removes an object, if it exists.
    pub fn remove(&mut self, path: &str) {
        if let Some(object) = Arc::make_mut(&mut self.objects).remove(path) {
            self.bytes -= object.content.len();
        }
    }
}
