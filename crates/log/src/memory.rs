//! A store that keeps its files in memory.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use shore_base::Collect;

use crate::cache::Cache;
use crate::storage::{FileEntry, FileName, ReadRange, StoreCall, StoreError, StoreOp, StoreReply};

/// Keeps files in memory. Clones are cheap because they share the files until one of them changes.
#[derive(Clone, Debug, Default)]
pub struct MemoryStore {
    files: Arc<Files>,
}

impl MemoryStore {
    /// A store without files.
    pub fn new() -> Self {
        Self::default()
    }

    /// Replies at once. A call stops at its first failed op, and the earlier ops stay applied.
    pub fn execute(&mut self, call: StoreCall) -> StoreReply {
        match call {
            StoreCall::Store { token, ops } => {
                StoreReply::Stored { token, result: ops.into_iter().try_for_each(|op| self.apply(op)) }
            }
            StoreCall::Load { token, reads } => {
                StoreReply::Loaded { token, result: reads.iter().map(|range| self.read(range)).collect() }
            }
            StoreCall::List { token, directory } => StoreReply::Listed { token, result: Ok(self.list(&directory)) },
        }
    }

    /// Carries out one op, without a call and a reply.
    pub fn apply(&mut self, op: StoreOp) -> Result<(), StoreError> {
        let files = Arc::make_mut(&mut self.files);
        match op {
            StoreOp::Append { file, position, bytes } => {
                let entry = files.entry(file);
                let end = match &entry {
                    Entry::Occupied(existing) => existing.get().bytes(),
                    Entry::Vacant(new) => check_name(new.key()).map(|()| 0)?,
                };
                if position != end {
                    let file = entry.key();
                    return Err(StoreError::Failed(format!(
                        "cannot append to {file} at {position}: the file ends at {end}"
                    )));
                }
                let existing = Arc::make_mut(entry.or_default());
                if !bytes.is_empty() {
                    existing.append(position, bytes);
                }
            }
            StoreOp::Truncate { file, len } => {
                if let Some(existing) = files.get_mut(&file).filter(|existing| existing.bytes() > len) {
                    Arc::make_mut(existing).truncate(len);
                }
            }
            StoreOp::Replace { file, bytes } => {
                check_name(&file)?;
                let mut content = Cache::default();
                if !bytes.is_empty() {
                    content.append(0, bytes);
                }
                files.insert(file, Arc::new(content));
            }
            StoreOp::Rename { from, to } => {
                check_name(&to)?;
                if let Some(existing) = files.remove(&from) {
                    files.insert(to, existing);
                }
            }
            StoreOp::Delete { file } => {
                files.remove(&file);
            }
            StoreOp::DeleteDirectory { directory } => {
                for name in names_below(files, &directory) {
                    files.remove(&name);
                }
            }
            StoreOp::Sync { .. } => {}
        }
        Ok(())
    }

    /// Replaces the files in a directory and its subdirectories by those of `other`.
    pub fn copy_directory(&mut self, other: &Self, directory: &FileName) {
        let files = Arc::make_mut(&mut self.files);
        for name in names_below(files, directory) {
            files.remove(&name);
        }
        files.extend(other.files.range(directory.names_below()).map(|(name, content)| (name.clone(), content.clone())));
    }

    /// The diff from an earlier clone to this store, as ops.
    pub fn changes_since(&self, before: &Self) -> Vec<StoreOp> {
        if Arc::ptr_eq(&self.files, &before.files) {
            return Vec::new();
        }
        let mut removed: BTreeMap<*const Cache, &FileName> = before
            .files
            .iter()
            .filter(|(name, _)| !self.files.contains_key(*name))
            .map(|(name, content)| (Arc::as_ptr(content), name))
            .collect_map();
        let mut renames = Vec::new();
        let mut writes = Vec::new();
        for (name, content) in self.files.iter() {
            let old = before.files.get(name);
            if old.is_some_and(|old| Arc::ptr_eq(old, content)) {
                continue;
            }
            if let Some(from) = removed.remove(&Arc::as_ptr(content)) {
                renames.push(StoreOp::Rename { from: from.clone(), to: name.clone() });
                continue;
            }
            let file = name.clone();
            let kept = old.map_or(0, |old| old.common_prefix_len(content));
            if kept == 0 {
                writes.push(StoreOp::Replace { file, bytes: read(content, 0, u64::MAX) });
                continue;
            }
            if old.is_some_and(|old| kept < old.bytes()) {
                writes.push(StoreOp::Truncate { file: file.clone(), len: kept });
            }
            if kept < content.bytes() {
                writes.push(StoreOp::Append { file, position: kept, bytes: read(content, kept, u64::MAX) });
            }
        }
        let deletions = removed.into_values().map(|file| StoreOp::Delete { file: file.clone() });
        renames.into_iter().chain(deletions).chain(writes).collect()
    }

    /// Loads one range, without a call and a reply.
    pub fn read(&self, range: &ReadRange) -> Result<Bytes, StoreError> {
        let file = self.files.get(&range.file).ok_or_else(|| StoreError::NotFound(range.file.clone()))?;
        Ok(read(file, range.position, range.len))
    }

    /// The size of a file in bytes, or 0 if it is missing.
    pub fn len_of(&self, file: &FileName) -> u64 {
        self.files.get(file).map_or(0, |content| content.bytes())
    }

    /// The files in a directory and its subdirectories, sorted by name.
    pub fn list(&self, directory: &FileName) -> Vec<FileEntry> {
        self.files.range(directory.names_below()).map(entry).collect()
    }

    /// All files.
    pub fn files(&self) -> impl Iterator<Item = FileEntry> {
        self.files.iter().map(entry)
    }

    /// The size of all files in bytes.
    pub fn size_bytes(&self) -> u64 {
        self.files.values().map(|content| content.bytes()).sum()
    }
}

type Files = BTreeMap<FileName, Arc<Cache>>;

fn entry((file, content): (&FileName, &Arc<Cache>)) -> FileEntry {
    FileEntry { file: file.clone(), len: content.bytes() }
}

fn names_below(files: &Files, directory: &FileName) -> Vec<FileName> {
    files.range(directory.names_below()).map(|(name, _)| name.clone()).collect()
}

fn check_name(file: &FileName) -> Result<(), StoreError> {
    if file.is_well_formed() { Ok(()) } else { Err(StoreError::Failed(format!("invalid file name: {file:?}"))) }
}

/// Reads a range, clamped to the end of the file. Copies only if the range spans several chunks.
fn read(content: &Cache, position: u64, len: u64) -> Bytes {
    let end = content.bytes().min(position.saturating_add(len));
    if position >= end {
        return Bytes::new();
    }
    let mut slices = content.slices(position, end).expect("a file has no gaps");
    if slices.len() == 1 {
        return slices.remove(0);
    }
    let mut joined = BytesMut::with_capacity((end - position) as usize);
    for slice in &slices {
        joined.extend_from_slice(slice);
    }
    joined.freeze()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::suite;

    #[test]
    fn the_memory_store_passes_the_test_suite() {
        let count = suite::run(MemoryStore::new, MemoryStore::execute, |store| store);
        assert!(count.expect("the store passes") > 20);
    }

    #[test]
    fn changes_turn_an_earlier_clone_into_the_store() {
        let file = |n: u64| FileName::new(format!("n1/{n}"));
        let mut random = shore_base::Random::stream(1, "changes");
        let mut store = MemoryStore::new();
        let mut before = store.clone();
        let mut kinds = std::collections::BTreeSet::new();
        for _ in 0..20_000 {
            let one = file(random.below(5));
            let other = file(random.below(5));
            let bytes: Bytes = (0..random.below(30)).map(|_| random.below(2) as u8).collect();
            let op = match random.below(12) {
                0 => StoreOp::Rename { from: one, to: other },
                1 => StoreOp::Delete { file: one },
                2 => StoreOp::Replace { file: one, bytes },
                3 => StoreOp::Truncate { len: random.below(100), file: one },
                _ => StoreOp::Append { position: store.len_of(&one), file: one, bytes },
            };
            store.apply(op).expect("a valid op");
            if random.percent(30) {
                let changes = store.changes_since(&before);
                kinds.extend(changes.iter().map(|op| format!("{op:?}")[..6].to_owned()));
                for op in changes {
                    before.apply(op).expect("a valid change");
                }
                let content = |store: &MemoryStore| {
                    store
                        .files
                        .iter()
                        .map(|(name, content)| (name.clone(), read(content, 0, u64::MAX)))
                        .collect::<Vec<_>>()
                };
                assert_eq!(content(&before), content(&store));
                before = store.clone();
            }
        }
        assert_eq!(kinds.len(), 5, "{kinds:?}");
    }
}
