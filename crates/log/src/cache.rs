//! The cached bytes of a segment.

use std::collections::VecDeque;

use bytes::{Bytes, BytesMut};

#[derive(Clone, Debug, Default)]
pub(crate) struct Cache {
    /// Sorted by position. Chunks do not overlap, and none is empty.
    chunks: VecDeque<Chunk>,
    /// The size of all chunks.
    bytes: u64,
    /// The number of small chunks at the end that are not merged yet.
    small_chunks: usize,
    /// The number of bytes that merging has copied.
    merged_bytes: u64,
}

#[derive(Clone, Debug)]
struct Chunk {
    position: u64,
    bytes: Bytes,
    /// Whether the bytes were loaded from the store rather than appended.
    is_loaded: bool,
}

impl Chunk {
    fn end(&self) -> u64 {
        self.position + self.bytes.len() as u64
    }
}

/// Chunks below this size are merged, because the overhead of one slice equals that of copying a few kilobytes.
const SMALL_CHUNK_BYTES: usize = 4 * 1024;
/// The number of small chunks that are merged at once.
const MERGE_COUNT: usize = 64;
/// The memory of a chunk besides its bytes, in a log and in a memory store together.
const CHUNK_OVERHEAD_BYTES: u64 = 192;

impl Cache {
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The memory that this cache adds to a memory store with the same bytes. The two share their chunks, except for
    /// merged ones.
    pub fn overhead_bytes(&self) -> u64 {
        self.merged_bytes.min(self.bytes) + self.chunks.len() as u64 * CHUNK_OVERHEAD_BYTES
    }

    /// Adds bytes that were appended to the segment at `position`.
    pub fn append(&mut self, position: u64, bytes: Bytes) {
        debug_assert!(self.chunks.back().is_none_or(|last| last.end() <= position));
        let is_adjacent = self.chunks.back().is_none_or(|last| last.end() == position);
        self.small_chunks = if bytes.len() >= SMALL_CHUNK_BYTES {
            0
        } else if is_adjacent {
            self.small_chunks + 1
        } else {
            1
        };
        self.bytes += bytes.len() as u64;
        self.chunks.push_back(Chunk { position, bytes, is_loaded: false });
        if self.small_chunks == MERGE_COUNT {
            self.merge_small_chunks();
        }
    }

    fn merge_small_chunks(&mut self) {
        let first = self.chunks.len() - self.small_chunks;
        let position = self.chunks[first].position;
        let len = self.chunks.range(first..).map(|chunk| chunk.bytes.len()).sum();
        let mut merged = BytesMut::with_capacity(len);
        for chunk in self.chunks.drain(first..) {
            merged.extend_from_slice(&chunk.bytes);
        }
        self.merged_bytes += len as u64;
        self.chunks.push_back(Chunk { position, bytes: merged.freeze(), is_loaded: false });
        self.small_chunks = 0;
    }

    /// Adds loaded bytes. Bytes that are already cached stay.
    pub fn insert(&mut self, position: u64, bytes: &Bytes) {
        let end = position + bytes.len() as u64;
        let mut cursor = position;
        let mut next = self.first_ending_after(cursor);
        while cursor < end {
            match self.chunks.get(next) {
                Some(chunk) if chunk.position <= cursor => cursor = chunk.end(),
                after => {
                    let gap_end = after.map_or(end, |chunk| chunk.position.min(end));
                    let missing = bytes.slice((cursor - position) as usize..(gap_end - position) as usize);
                    self.bytes += missing.len() as u64;
                    self.chunks.insert(next, Chunk { position: cursor, bytes: missing, is_loaded: true });
                    cursor = gap_end;
                }
            }
            next += 1;
        }
        self.small_chunks = 0;
    }

    /// Returns the bytes `from..to`, or the position of the first missing byte as the error.
    pub fn slices(&self, from: u64, to: u64) -> Result<Vec<Bytes>, u64> {
        let mut slices = Vec::new();
        let mut cursor = from;
        for chunk in self.chunks.range(self.first_ending_after(from)..) {
            if cursor >= to || chunk.position > cursor {
                break;
            }
            let stop = chunk.end().min(to);
            slices.push(chunk.bytes.slice((cursor - chunk.position) as usize..(stop - chunk.position) as usize));
            cursor = stop;
        }
        if cursor < to { Err(cursor) } else { Ok(slices) }
    }

    /// Copies the `N` bytes at `position`, or returns the position of the first missing byte as the error.
    pub fn gather<const N: usize>(&self, position: u64) -> Result<[u8; N], u64> {
        let mut out = [0; N];
        let mut filled = 0;
        for chunk in self.chunks.range(self.first_ending_after(position)..) {
            let cursor = position + filled as u64;
            if filled == N || chunk.position > cursor {
                break;
            }
            let rest = &chunk.bytes[(cursor - chunk.position) as usize..];
            let taken = rest.len().min(N - filled);
            out[filled..filled + taken].copy_from_slice(&rest[..taken]);
            filled += taken;
        }
        if filled < N { Err(position + filled as u64) } else { Ok(out) }
    }

    /// The position of the first byte in `from..to` that is not cached.
    pub fn first_missing(&self, from: u64, to: u64) -> Option<u64> {
        let mut cursor = from;
        for chunk in self.chunks.range(self.first_ending_after(from)..) {
            if cursor >= to || chunk.position > cursor {
                break;
            }
            cursor = chunk.end();
        }
        (cursor < to).then_some(cursor)
    }

    /// Whether any of the bytes `from..to` were loaded from the store.
    pub fn has_loaded(&self, from: u64, to: u64) -> bool {
        let chunks = self.chunks.range(self.first_ending_after(from)..);
        chunks.take_while(|chunk| chunk.position < to).any(|chunk| chunk.is_loaded)
    }

    /// The position of the next cached byte after a gap at `position`.
    pub fn gap_end(&self, position: u64) -> Option<u64> {
        self.chunks.get(self.first_ending_after(position)).map(|chunk| chunk.position)
    }

    /// Where the appended bytes at the end begin. Unlike loaded bytes, they begin with a batch.
    pub fn appended_start(&self) -> Option<u64> {
        self.chunks.iter().rev().take_while(|chunk| !chunk.is_loaded).last().map(|chunk| chunk.position)
    }

    pub fn truncate(&mut self, len: u64) {
        let keep = self.chunks.partition_point(|chunk| chunk.position < len);
        self.chunks.truncate(keep);
        if let Some(last) = self.chunks.back_mut().filter(|last| last.end() > len) {
            last.bytes.truncate((len - last.position) as usize);
        }
        self.bytes = self.chunks.iter().map(|chunk| chunk.bytes.len() as u64).sum();
        self.small_chunks = 0;
    }

    /// The length of the common prefix with `other`. Neither cache may have gaps.
    pub fn common_prefix_len(&self, other: &Self) -> u64 {
        let is_shared = |(one, other): &(&Chunk, &Chunk)| {
            (one.bytes.as_ptr(), one.bytes.len()) == (other.bytes.as_ptr(), other.bytes.len())
        };
        let shared = self.chunks.iter().zip(&other.chunks).take_while(is_shared).count();
        let rest = self.chunks.range(shared..);
        let other_rest = other.chunks.range(shared..);
        let bytes = rest.flat_map(|chunk| &chunk.bytes).zip(other_rest.flat_map(|chunk| &chunk.bytes));
        let equal = bytes.take_while(|(one, other)| one == other).count();
        self.chunks.get(shared).map_or(self.bytes, |chunk| chunk.position) + equal as u64
    }

    /// Removes the first chunk if it ends at or before `limit`. Returns its size.
    pub fn evict_first(&mut self, limit: u64) -> Option<u64> {
        let freed = self.chunks.front().filter(|first| first.end() <= limit)?.bytes.len() as u64;
        self.chunks.pop_front();
        self.small_chunks = self.small_chunks.min(self.chunks.len());
        self.bytes -= freed;
        Some(freed)
    }

    /// Removes the loaded chunks in `from..to`.
    pub fn drop_loaded(&mut self, from: u64, to: u64) {
        let mut index = self.first_ending_after(from);
        while let Some(chunk) = self.chunks.get(index).filter(|chunk| chunk.position < to) {
            if chunk.is_loaded {
                self.bytes -= chunk.bytes.len() as u64;
                self.chunks.remove(index);
            } else {
                index += 1;
            }
        }
    }

    fn first_ending_after(&self, position: u64) -> usize {
        // Most reads are at the end of the log.
        if self.chunks.back().is_some_and(|last| (last.position..last.end()).contains(&position)) {
            return self.chunks.len() - 1;
        }
        self.chunks.partition_point(|chunk| chunk.end() <= position)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(len: usize) -> Bytes {
        (0..len).map(|n| (n % 251) as u8).collect()
    }

    fn join(slices: Result<Vec<Bytes>, u64>) -> Result<Vec<u8>, u64> {
        slices.map(|slices| slices.concat())
    }

    #[test]
    fn reads_return_cached_bytes_or_the_first_missing_position() {
        let file = file(1000);
        let mut cache = Cache::default();
        cache.insert(100, &file.slice(100..200));
        cache.insert(300, &file.slice(300..400));
        assert_eq!(join(cache.slices(120, 180)), Ok(file[120..180].to_vec()));
        assert_eq!(join(cache.slices(90, 180)), Err(90));
        assert_eq!(join(cache.slices(150, 350)), Err(200));
        assert_eq!(cache.gap_end(200), Some(300));
        assert_eq!(cache.gather::<61>(170), Err(200));
        cache.insert(50, &file.slice(50..450));
        assert_eq!(cache.bytes(), 400);
        assert_eq!(join(cache.slices(50, 450)), Ok(file[50..450].to_vec()));
        assert_eq!(cache.gather::<61>(170).unwrap(), file[170..231]);
        cache.truncate(310);
        assert_eq!(cache.bytes(), 260);
        assert_eq!(join(cache.slices(300, 311)), Err(310));
        assert_eq!(cache.evict_first(60), None);
        assert_eq!(cache.evict_first(100), Some(50));
        assert_eq!(join(cache.slices(99, 110)), Err(99));
    }

    #[test]
    fn dropping_loaded_chunks_keeps_appended_ones() {
        let file = file(1000);
        let mut cache = Cache::default();
        cache.append(600, file.slice(600..700));
        cache.insert(500, &file.slice(500..1000));
        cache.insert(200, &file.slice(200..300));
        assert_eq!(cache.first_missing(200, 1000), Some(300));
        assert_eq!(cache.first_missing(520, 1000), None);
        cache.drop_loaded(550, 1000);
        assert_eq!(join(cache.slices(600, 700)), Ok(file[600..700].to_vec()));
        assert_eq!((cache.bytes(), cache.first_missing(600, 1000)), (200, Some(700)));
        assert_eq!(join(cache.slices(200, 300)), Ok(file[200..300].to_vec()));
    }

    #[test]
    fn small_appends_are_merged() {
        let file = file(10_000);
        let mut cache = Cache::default();
        for cursor in (0..file.len()).step_by(10) {
            cache.append(cursor as u64, file.slice(cursor..cursor + 10));
        }
        assert_eq!(join(cache.slices(0, 10_000)), Ok(file.to_vec()));
        assert!(cache.chunks.len() < 1000 / MERGE_COUNT + MERGE_COUNT);
    }
}
