//! The file table of an IndexedDB store, which translates file operations into key-value writes. Needs no browser.
//!
//! Layout, format 1, one database per store:
//! - `names`: a file's name to its id. A rename writes one key and moves no bytes.
//! - `chunks`: `[id, position]` to bytes. The chunks of an id are the bytes of its file, without gaps. An append
//!   writes a new key, so its cost does not grow with the file. From time to time an append merges the file's *tail*,
//!   the small chunks at its end, into one chunk.
//! - `meta`: `format`, `epoch`, and notes of the host such as the cluster id.

use std::collections::BTreeMap;

use bytes::Bytes;
use shore_log::storage::{FileEntry, FileName, ReadRange, StoreError, StoreOp};

/// Appends to one file in one transaction become one chunk of at most this many bytes.
const MAX_CHUNK: usize = 1024 * 1024;
/// Chunks smaller than this many bytes are merged with their neighbours.
const SMALL_CHUNK: u32 = 256 * 1024;
/// A tail is merged when it has this many bytes or this many chunks.
const MERGE_BYTES: u32 = 256 * 1024;
const MERGE_CHUNKS: usize = 256;
/// The memory limit for the tails of all files. Above it, all tails are reset, and their chunks stay unmerged.
const MAX_TAIL_BYTES: usize = 16 * 1024 * 1024;

/// The id of a chunk's file, and the chunk's position in that file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ChunkKey {
    pub file: u64,
    pub position: u64,
}

/// A write or delete in the object stores.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    PutName {
        name: FileName,
        id: u64,
    },
    DeleteName {
        name: FileName,
    },
    PutChunk {
        key: ChunkKey,
        parts: Vec<Bytes>,
    },
    /// Keeps the first `len` bytes of a chunk. The transaction reads the chunk first.
    TruncateChunk {
        key: ChunkKey,
        len: u32,
    },
    /// Deletes the chunks of the file at this position and after it.
    DeleteChunksFrom {
        key: ChunkKey,
    },
    /// Writes an entry that is not a file.
    #[cfg(target_arch = "wasm32")]
    PutMeta {
        key: String,
        bytes: Bytes,
    },
}

/// The changes of one transaction, in order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WriteSet {
    pub changes: Vec<Change>,
    /// The transaction must survive a power loss.
    pub sync: bool,
    /// Spares most deletions a search of `changes`.
    has_truncations: bool,
}

impl WriteSet {
    fn delete_chunks_from(&mut self, first: ChunkKey) {
        // A truncation writes its chunk only after it has read it, which would be after this deletion.
        if self.has_truncations {
            let is_deleted = |key: &ChunkKey| key.file == first.file && key.position >= first.position;
            self.changes.retain(|change| !matches!(change, Change::TruncateChunk { key, .. } if is_deleted(key)));
        }
        self.changes.push(Change::DeleteChunksFrom { key: first });
    }
}

/// All files of a store, including the changes of all planned transactions.
#[derive(Clone, Debug, Default)]
pub struct FileTable {
    by_name: BTreeMap<FileName, File>,
    next_id: u64,
    /// Bytes appended since all tails were last reset. An upper bound on their memory use.
    tail_bytes: usize,
}

/// Invariant: chunks are in order, without gaps, the first at position 0, none empty.
#[derive(Clone, Debug, Default)]
struct File {
    id: u64,
    chunks: Vec<Chunk>,
    tail: Tail,
}

/// Small chunks at a file's end. Their bytes are kept, so that merging does not have to read them.
#[derive(Clone, Debug, Default)]
struct Tail {
    chunks: usize,
    len: u32,
    parts: Vec<Bytes>,
}

#[derive(Clone, Copy, Debug)]
struct Chunk {
    position: u64,
    len: u32,
}

impl FileTable {
    /// The table of an existing store. `names` has the id of each file, `chunks` has (position, length) for each id.
    pub(crate) fn new(names: Vec<(FileName, u64)>, mut chunks: BTreeMap<u64, Vec<(u64, u32)>>) -> Result<Self, String> {
        let mut files = Self::default();
        for (name, id) in names {
            let mut file = File { id, ..File::default() };
            for (position, len) in chunks.remove(&id).unwrap_or_default() {
                if position != file.len() {
                    return Err(format!("{name} has a gap before position {position}"));
                }
                file.chunks.push(Chunk { position, len });
            }
            files.next_id = files.next_id.max(id + 1);
            files.by_name.insert(name, file);
        }
        Ok(files)
    }

    pub fn list(&self, directory: &FileName) -> Vec<FileEntry> {
        self.by_name
            .iter()
            .filter(|(name, _)| name.is_below(directory))
            .map(|(name, file)| FileEntry { file: name.clone(), len: file.len() })
            .collect()
    }

    pub fn bytes(&self) -> u64 {
        self.by_name.values().map(File::len).sum()
    }

    /// The chunks that contain a range, in order. The range is clamped to the file's end.
    pub fn locate(&self, range: &ReadRange) -> Result<Vec<ChunkKey>, StoreError> {
        let file = self.by_name.get(&range.file).ok_or_else(|| StoreError::NotFound(range.file.clone()))?;
        let end = range.position.saturating_add(range.len).min(file.len());
        if range.position >= end {
            return Ok(Vec::new());
        }
        let first = file.chunks.partition_point(|chunk| chunk.end() <= range.position);
        let last = file.chunks.partition_point(|chunk| chunk.position < end);
        Ok(file.chunks[first..last].iter().map(|chunk| ChunkKey { file: file.id, position: chunk.position }).collect())
    }

    /// Adds the changes of an operation to a transaction. An operation that fails changes nothing.
    pub fn plan(&mut self, op: StoreOp, set: &mut WriteSet) -> Result<(), StoreError> {
        if let StoreOp::Append { file: target, .. }
        | StoreOp::Replace { file: target, .. }
        | StoreOp::Rename { to: target, .. } = &op
            && !target.is_well_formed()
        {
            return Err(StoreError::Failed(format!("{target:?} is not a valid file name")));
        }
        match op {
            StoreOp::Append { file, position, bytes } => return self.append(file, position, bytes, set),
            StoreOp::Truncate { file, len } => self.truncate(&file, len, set),
            StoreOp::Replace { file, bytes } => self.replace(file, bytes, set),
            StoreOp::Rename { from, to } => self.rename(&from, to, set),
            StoreOp::Delete { file } => self.delete(&file, set),
            StoreOp::DeleteDirectory { directory } => {
                for name in self.names_below(&directory) {
                    self.delete(&name, set);
                }
            }
            StoreOp::Sync { .. } => set.sync = true,
        }
        Ok(())
    }

    fn append(&mut self, name: FileName, position: u64, bytes: Bytes, set: &mut WriteSet) -> Result<(), StoreError> {
        let len = self.by_name.get(&name).map_or(0, File::len);
        if position != len {
            return Err(StoreError::Failed(format!("{name} ends at {len}, not at {position}")));
        }
        if self.tail_bytes + bytes.len() > MAX_TAIL_BYTES {
            self.tail_bytes = 0;
            for file in self.by_name.values_mut() {
                file.tail = Tail::default();
            }
        }
        self.tail_bytes += bytes.len();
        let file = self.create(&name, set);
        if bytes.is_empty() {
            return Ok(());
        }
        if let Some(last) = file.chunks.last_mut() {
            let last_key = ChunkKey { file: file.id, position: last.position };
            let pending_parts = set.changes.iter_mut().rev().take(64).find_map(|change| match change {
                Change::PutChunk { key, parts } if *key == last_key => Some(parts),
                _ => None,
            });
            if let Some(parts) = pending_parts
                && last.len as usize + bytes.len() <= MAX_CHUNK
            {
                parts.push(bytes.clone());
                last.len += bytes.len() as u32;
                file.grow_last_chunk(bytes);
                return Ok(());
            }
        }
        let key = ChunkKey { file: file.id, position };
        file.push(Chunk { position, len: bytes.len() as u32 }, bytes.clone());
        match file.merge() {
            Some((key, parts)) => {
                let next = ChunkKey { position: key.position + 1, ..key };
                set.changes.extend([Change::DeleteChunksFrom { key: next }, Change::PutChunk { key, parts }]);
            }
            None => set.changes.push(Change::PutChunk { key, parts: vec![bytes] }),
        }
        Ok(())
    }

    fn truncate(&mut self, name: &FileName, len: u64, set: &mut WriteSet) {
        let Some(file) = self.by_name.get_mut(name).filter(|file| file.len() > len) else { return };
        let keep = file.chunks.partition_point(|chunk| chunk.end() <= len);
        let crossing = file.chunks[keep];
        file.chunks.truncate(keep);
        if crossing.position < len {
            let key = ChunkKey { file: file.id, position: crossing.position };
            let kept = (len - crossing.position) as u32;
            let next = ChunkKey { file: file.id, position: crossing.position + 1 };
            set.delete_chunks_from(next);
            set.changes.push(truncate_chunk(&set.changes, key, kept));
            set.has_truncations = true;
            file.chunks.push(Chunk { position: crossing.position, len: kept });
        } else {
            set.delete_chunks_from(ChunkKey { file: file.id, position: len });
        }
        file.tail = Tail::default();
    }

    fn replace(&mut self, name: FileName, bytes: Bytes, set: &mut WriteSet) {
        let file = self.create(&name, set);
        if !file.chunks.is_empty() {
            set.delete_chunks_from(ChunkKey { file: file.id, position: 0 });
            file.chunks.clear();
        }
        for (index, part) in chunks_of(&bytes).enumerate() {
            let position = (index * MAX_CHUNK) as u64;
            file.chunks.push(Chunk { position, len: part.len() as u32 });
            set.changes.push(Change::PutChunk { key: ChunkKey { file: file.id, position }, parts: vec![part] });
        }
        file.tail = Tail::default();
    }

    fn rename(&mut self, from: &FileName, to: FileName, set: &mut WriteSet) {
        if *from == to || !self.by_name.contains_key(from) {
            return;
        }
        self.delete(&to, set);
        let file = self.by_name.remove(from).expect("looked up above");
        set.changes.push(Change::DeleteName { name: from.clone() });
        set.changes.push(Change::PutName { name: to.clone(), id: file.id });
        self.by_name.insert(to, file);
    }

    fn delete(&mut self, name: &FileName, set: &mut WriteSet) {
        let Some(file) = self.by_name.remove(name) else { return };
        set.changes.push(Change::DeleteName { name: name.clone() });
        if !file.chunks.is_empty() {
            set.delete_chunks_from(ChunkKey { file: file.id, position: 0 });
        }
    }

    fn create(&mut self, name: &FileName, set: &mut WriteSet) -> &mut File {
        let next_id = &mut self.next_id;
        self.by_name.entry(name.clone()).or_insert_with(|| {
            let id = *next_id;
            *next_id += 1;
            set.changes.push(Change::PutName { name: name.clone(), id });
            File { id, ..File::default() }
        })
    }

    fn names_below(&self, directory: &FileName) -> Vec<FileName> {
        self.by_name.range(directory.names_below()).map(|(name, _)| name.clone()).collect()
    }
}

/// Shortens a chunk. If this transaction writes the chunk, the shorter one is written instead.
fn truncate_chunk(changes: &[Change], key: ChunkKey, len: u32) -> Change {
    let written = changes.iter().rev().find_map(|change| match change {
        Change::PutChunk { key: put, parts } if *put == key => Some(parts),
        _ => None,
    });
    let Some(parts) = written else { return Change::TruncateChunk { key, len } };
    let mut remaining = len as usize;
    let mut kept = Vec::new();
    for part in parts {
        let take = part.len().min(remaining);
        if take > 0 {
            kept.push(part.slice(..take));
        }
        remaining -= take;
    }
    Change::PutChunk { key, parts: kept }
}

fn chunks_of(bytes: &Bytes) -> impl Iterator<Item = Bytes> + '_ {
    (0..bytes.len()).step_by(MAX_CHUNK).map(|start| bytes.slice(start..(start + MAX_CHUNK).min(bytes.len())))
}

impl File {
    fn len(&self) -> u64 {
        self.chunks.last().map_or(0, Chunk::end)
    }

    fn push(&mut self, chunk: Chunk, bytes: Bytes) {
        self.chunks.push(chunk);
        self.tail.chunks += 1;
        self.extend_tail(chunk.len, bytes);
    }

    /// Adds bytes to the last chunk, and to the tail if that chunk is part of it.
    fn grow_last_chunk(&mut self, bytes: Bytes) {
        if self.tail.chunks > 0 {
            let len = self.chunks.last().map_or(0, |chunk| chunk.len);
            self.extend_tail(len, bytes);
        }
    }

    /// Adds bytes to the tail, or starts a new tail if the last chunk is no longer small.
    fn extend_tail(&mut self, last_chunk: u32, bytes: Bytes) {
        if last_chunk < SMALL_CHUNK {
            self.tail.len += bytes.len() as u32;
            self.tail.parts.push(bytes);
        } else {
            self.tail = Tail::default();
        }
    }

    /// Merges a tail that is long enough into one chunk. Returns the chunk's key and bytes.
    fn merge(&mut self) -> Option<(ChunkKey, Vec<Bytes>)> {
        let tail = &self.tail;
        if tail.chunks < 2 || (tail.len < MERGE_BYTES && tail.chunks < MERGE_CHUNKS) {
            return None;
        }
        let first = self.chunks.len() - tail.chunks;
        let merged = Chunk { position: self.chunks[first].position, len: tail.len };
        let parts = tail.parts.clone();
        self.chunks.truncate(first);
        self.chunks.push(merged);
        self.tail.chunks = 1;
        if merged.len >= SMALL_CHUNK {
            self.tail = Tail::default();
        }
        Some((ChunkKey { file: self.id, position: merged.position }, parts))
    }
}

impl Chunk {
    const fn end(&self) -> u64 {
        self.position + self.len as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn append(name: &str, position: u64, bytes: &'static str) -> StoreOp {
        StoreOp::Append { file: name.into(), position, bytes: Bytes::from_static(bytes.as_bytes()) }
    }

    fn put(file: u64, position: u64, parts: &[&'static str]) -> Change {
        let parts = parts.iter().map(|part| Bytes::from_static(part.as_bytes())).collect();
        Change::PutChunk { key: ChunkKey { file, position }, parts }
    }

    fn plan(files: &mut FileTable, ops: Vec<StoreOp>) -> Vec<Change> {
        let mut set = WriteSet::default();
        for op in ops {
            files.plan(op, &mut set).expect("the operation is valid");
        }
        set.changes
    }

    #[test]
    fn appends_of_one_transaction_share_a_chunk_and_later_ones_get_new_keys() {
        let mut files = FileTable::default();
        let name = Change::PutName { name: "n1/a".into(), id: 0 };
        assert_eq!(
            plan(&mut files, vec![append("n1/a", 0, "one"), append("n1/a", 3, "two")]),
            [name, put(0, 0, &["one", "two"])]
        );
        assert_eq!(plan(&mut files, vec![append("n1/a", 6, "three")]), [put(0, 6, &["three"])]);
        assert_eq!(files.list(&"n1".into()), [FileEntry { file: "n1/a".into(), len: 11 }]);
        assert_eq!(files.bytes(), 11);
    }

    #[test]
    fn an_append_before_or_after_the_end_fails_and_changes_nothing() {
        let mut files = FileTable::default();
        let mut set = WriteSet::default();
        assert!(files.plan(append("n1/a", 3, "x"), &mut set).is_err());
        assert_eq!((set, files.list(&"n1".into())), (WriteSet::default(), vec![]));
    }

    #[test]
    fn truncating_reads_stored_chunks_and_shortens_pending_ones() {
        let mut files = FileTable::default();
        plan(&mut files, vec![append("n1/a", 0, "abcdef")]);
        let next = Change::DeleteChunksFrom { key: ChunkKey { file: 0, position: 1 } };
        let truncation = Change::TruncateChunk { key: ChunkKey { file: 0, position: 0 }, len: 4 };
        assert_eq!(plan(&mut files, vec![StoreOp::Truncate { file: "n1/a".into(), len: 4 }]), [next, truncation]);
        let truncated =
            plan(&mut files, vec![append("n1/a", 4, "gh"), StoreOp::Truncate { file: "n1/a".into(), len: 5 }]);
        assert_eq!(truncated.last(), Some(&put(0, 4, &["g"])));
        assert_eq!(plan(&mut files, vec![StoreOp::Truncate { file: "n1/a".into(), len: 9 }]), []);
    }

    #[test]
    fn a_truncated_chunk_does_not_return_after_its_deletion() {
        let truncate = |len| StoreOp::Truncate { file: "n1/a".into(), len };
        let replace = StoreOp::Replace { file: "n1/a".into(), bytes: "new".into() };
        for deletion in [truncate(0), replace, StoreOp::Delete { file: "n1/a".into() }] {
            let mut files = FileTable::default();
            plan(&mut files, vec![append("n1/a", 0, "abcdef")]);
            let changes = plan(&mut files, vec![truncate(4), deletion]);
            assert!(!changes.iter().any(|change| matches!(change, Change::TruncateChunk { .. })), "{changes:?}");
        }
    }

    #[test]
    fn a_rename_writes_names_and_no_chunks() {
        let mut files = FileTable::default();
        plan(&mut files, vec![append("n1/a/x", 0, "x"), append("n1/b/x", 0, "old")]);
        let renamed = plan(&mut files, vec![StoreOp::Rename { from: "n1/a/x".into(), to: "n1/b/x".into() }]);
        assert_eq!(
            renamed,
            [
                Change::DeleteName { name: "n1/b/x".into() },
                Change::DeleteChunksFrom { key: ChunkKey { file: 1, position: 0 } },
                Change::DeleteName { name: "n1/a/x".into() },
                Change::PutName { name: "n1/b/x".into(), id: 0 },
            ]
        );
        assert_eq!(files.list(&"n1".into()), [FileEntry { file: "n1/b/x".into(), len: 1 }]);
    }

    #[test]
    fn a_recreated_file_gets_new_keys() {
        let mut files = FileTable::default();
        plan(&mut files, vec![append("n1/a", 0, "x")]);
        let changes = plan(&mut files, vec![StoreOp::Delete { file: "n1/a".into() }, append("n1/a", 0, "y")]);
        assert_eq!(changes.last(), Some(&put(1, 0, &["y"])));
    }

    #[test]
    fn locate_returns_the_chunks_that_overlap_a_range() {
        let mut files = FileTable::default();
        for (position, text) in [(0, "abc"), (3, "def"), (6, "ghi")] {
            plan(&mut files, vec![append("n1/a", position, text)]);
        }
        let locate = |position, len| {
            let range = ReadRange { file: "n1/a".into(), position, len };
            files.locate(&range).unwrap().iter().map(|key| key.position).collect::<Vec<_>>()
        };
        assert_eq!(locate(0, 3), [0]);
        assert_eq!(locate(2, 2), [0, 3]);
        assert_eq!(locate(4, u64::MAX), [3, 6]);
        assert_eq!(locate(9, 5), [0_u64; 0]);
        assert_eq!(locate(4, 0), [0_u64; 0]);
        let absent = ReadRange { file: "n1/b".into(), position: 0, len: 1 };
        assert_eq!(files.locate(&absent), Err(StoreError::NotFound("n1/b".into())));
    }

    /// Appends "x" this many times, each in its own transaction. Returns the changes of the last one.
    fn append_repeatedly(files: &mut FileTable, times: usize) -> Vec<Change> {
        let from = files.list(&"n1".into()).first().map_or(0, |entry| entry.len);
        let positions = from..from + times as u64;
        positions.map(|position| plan(files, vec![append("n1/a", position, "x")])).last().expect("at least one append")
    }

    #[test]
    fn an_append_merges_a_tail_that_is_long_enough() {
        let mut files = FileTable::default();
        append_repeatedly(&mut files, MERGE_CHUNKS - 1);
        let merging = append_repeatedly(&mut files, 1);
        let next = Change::DeleteChunksFrom { key: ChunkKey { file: 0, position: 1 } };
        assert_eq!(merging, [next, put(0, 0, &["x"; MERGE_CHUNKS])]);
        let whole = ReadRange { file: "n1/a".into(), position: 5, len: 1 };
        assert_eq!(files.locate(&whole).unwrap(), [ChunkKey { file: 0, position: 0 }]);
        assert_eq!(append_repeatedly(&mut files, 1), [put(0, MERGE_CHUNKS as u64, &["x"])]);
        assert_eq!(files.list(&"n1".into())[0].len, MERGE_CHUNKS as u64 + 1);
    }

    #[test]
    fn a_small_merged_chunk_starts_the_next_tail() {
        let mut files = FileTable::default();
        append_repeatedly(&mut files, MERGE_CHUNKS);
        let merging = append_repeatedly(&mut files, MERGE_CHUNKS - 1);
        assert_eq!(merging.last(), Some(&put(0, 0, &["x"; 2 * MERGE_CHUNKS - 1])));
    }

    #[test]
    fn a_merge_includes_chunks_that_grew_within_a_transaction() {
        let mut files = FileTable::default();
        plan(&mut files, vec![append("n1/a", 0, "a"), append("n1/a", 1, "b")]);
        let merging = append_repeatedly(&mut files, MERGE_CHUNKS - 1);
        let parts: Vec<&str> = ["a", "b"].into_iter().chain(["x"; MERGE_CHUNKS - 1]).collect();
        assert_eq!(merging.last(), Some(&put(0, 0, &parts)));
    }

    #[test]
    fn a_tail_restarts_after_a_large_chunk_a_truncation_and_a_reopening() {
        const LARGE: &str = match str::from_utf8(&[b'l'; SMALL_CHUNK as usize]) {
            Ok(text) => text,
            Err(_) => unreachable!(),
        };
        let mut files = FileTable::default();
        append_repeatedly(&mut files, 1);
        plan(&mut files, vec![append("n1/a", 1, LARGE)]);
        let position = |files: &FileTable| files.list(&"n1".into())[0].len;
        for truncates in [false, true] {
            if truncates {
                plan(&mut files, vec![StoreOp::Truncate { file: "n1/a".into(), len: 10 }]);
            }
            let first = position(&files);
            let merging = append_repeatedly(&mut files, MERGE_CHUNKS);
            assert_eq!(merging.last(), Some(&put(0, first, &["x"; MERGE_CHUNKS])));
        }
        let chunks = BTreeMap::from([(0, (0..MERGE_CHUNKS as u64).map(|position| (position, 1)).collect())]);
        let mut files = FileTable::new(vec![("n1/a".into(), 0)], chunks).expect("no gap");
        assert_eq!(append_repeatedly(&mut files, 1), [put(0, MERGE_CHUNKS as u64, &["x"])]);
    }

    #[test]
    fn the_bytes_kept_for_merging_are_bounded() {
        const MIB: &[u8] = &[0; 1 << 20];
        let mut files = FileTable::default();
        append_repeatedly(&mut files, MERGE_CHUNKS - 1);
        for mib in 0..=(MAX_TAIL_BYTES / MIB.len()) as u64 {
            let op = StoreOp::Append {
                file: "n1/b".into(),
                position: mib * MIB.len() as u64,
                bytes: Bytes::from_static(MIB),
            };
            plan(&mut files, vec![op]);
        }
        assert_eq!(append_repeatedly(&mut files, 1), [put(0, MERGE_CHUNKS as u64 - 1, &["x"])]);
    }

    #[test]
    fn a_file_with_a_missing_chunk_is_an_error() {
        let chunks = BTreeMap::from([(0, vec![(0, 3), (4, 1)])]);
        assert!(FileTable::new(vec![("n1/a".into(), 0)], chunks).is_err());
    }
}
