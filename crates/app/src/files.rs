//! The local disk of an application.

use std::collections::BTreeMap;

use bytes::Bytes;

/// Files that outlive an application. The next application with its name gets them. A crash loses unsynced changes.
#[derive(Clone, Debug, Default)]
pub struct LocalFiles {
    synced: BTreeMap<String, Bytes>,
    /// The changes since the last sync. `None` is a removed file.
    unsynced: BTreeMap<String, Option<Bytes>>,
}

impl LocalFiles {
    /// The current content of a file, whether it is synced or not.
    pub fn read(&self, name: &str) -> Option<&Bytes> {
        match self.unsynced.get(name) {
            Some(changed) => changed.as_ref(),
            None => self.synced.get(name),
        }
    }

    /// Creates or replaces a file.
    pub fn write(&mut self, name: &str, content: Bytes) {
        self.unsynced.insert(name.to_owned(), Some(content));
    }

    /// Removes a file. The file reappears after a crash, unless [`Self::sync`] comes first.
    pub fn remove(&mut self, name: &str) {
        self.unsynced.insert(name.to_owned(), None);
    }

    /// Makes all changes survive a crash. The host does this after a clean shutdown.
    pub fn sync(&mut self) {
        while let Some((name, content)) = self.unsynced.pop_first() {
            match content {
                Some(content) => self.synced.insert(name, content),
                None => self.synced.remove(&name),
            };
        }
    }

    /// The files that survive a crash, or `None` if there are none.
    pub fn into_synced(self) -> Option<Self> {
        (!self.synced.is_empty()).then(|| Self { synced: self.synced, unsynced: BTreeMap::new() })
    }
}
