//! The cached bytes of a segment.

use std::collections::VecDeque;

use bytes::{Bytes, BytesMut};

#[derive(Clone, Debug, Default)]
pub(crate) struct Cache {
    /// Sorted by position. Pieces do not overlap, and none is empty.
    pieces: VecDeque<Piece>,
    /// The size of all pieces.
    bytes: u64,
    /// The number of small pieces at the end that are not joined yet.
    small: usize,
}

#[derive(Clone, Debug)]
struct Piece {
    position: u64,
    bytes: Bytes,
    /// The bytes were loaded, not appended.
    is_loaded: bool,
}

impl Piece {
    fn end(&self) -> u64 {
        self.position + self.bytes.len() as u64
    }
}

/// Pieces below this size are merged, because the overhead of one slice equals that of copying a few kilobytes.
const SMALL: usize = 4 * 1024;
/// The number of small pieces that are joined at once.
const SMALL_PIECES: usize = 64;

impl Cache {
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Adds bytes that were appended to the segment at `position`.
    pub fn append(&mut self, position: u64, bytes: Bytes) {
        debug_assert!(self.pieces.back().is_none_or(|last| last.end() <= position));
        let adjoins = self.pieces.back().is_none_or(|last| last.end() == position);
        self.small = if bytes.len() >= SMALL {
            0
        } else if adjoins {
            self.small + 1
        } else {
            1
        };
        self.bytes += bytes.len() as u64;
        self.pieces.push_back(Piece { position, bytes, is_loaded: false });
        if self.small == SMALL_PIECES {
            self.join_small();
        }
    }

    fn join_small(&mut self) {
        let first = self.pieces.len() - self.small;
        let position = self.pieces[first].position;
        let len = self.pieces.range(first..).map(|piece| piece.bytes.len()).sum();
        let mut joined = BytesMut::with_capacity(len);
        self.pieces.drain(first..).for_each(|piece| joined.extend_from_slice(&piece.bytes));
        self.pieces.push_back(Piece { position, bytes: joined.freeze(), is_loaded: false });
        self.small = 0;
    }

    /// Adds loaded bytes. Bytes that are already cached stay.
    pub fn insert(&mut self, position: u64, bytes: &Bytes) {
        let end = position + bytes.len() as u64;
        let mut at = position;
        let mut next = self.first_ending_after(at);
        while at < end {
            match self.pieces.get(next) {
                Some(piece) if piece.position <= at => at = piece.end(),
                after => {
                    let gap_end = after.map_or(end, |piece| piece.position.min(end));
                    let missing = bytes.slice((at - position) as usize..(gap_end - position) as usize);
                    self.bytes += missing.len() as u64;
                    self.pieces.insert(next, Piece { position: at, bytes: missing, is_loaded: true });
                    at = gap_end;
                }
            }
            next += 1;
        }
        self.small = 0;
    }

    /// Returns the bytes `from..to`, or the position of the first missing byte as error.
    pub fn slices(&self, from: u64, to: u64) -> Result<Vec<Bytes>, u64> {
        let mut slices = Vec::new();
        let mut at = from;
        for piece in self.pieces.range(self.first_ending_after(from)..) {
            if at >= to || piece.position > at {
                break;
            }
            let stop = piece.end().min(to);
            slices.push(piece.bytes.slice((at - piece.position) as usize..(stop - piece.position) as usize));
            at = stop;
        }
        if at < to { Err(at) } else { Ok(slices) }
    }

    /// Copies the `N` bytes at `position`, or returns the position of the first missing byte as error.
    pub fn gather<const N: usize>(&self, position: u64) -> Result<[u8; N], u64> {
        let mut out = [0; N];
        let mut filled = 0;
        for piece in self.pieces.range(self.first_ending_after(position)..) {
            let at = position + filled as u64;
            if filled == N || piece.position > at {
                break;
            }
            let rest = &piece.bytes[(at - piece.position) as usize..];
            let taken = rest.len().min(N - filled);
            out[filled..filled + taken].copy_from_slice(&rest[..taken]);
            filled += taken;
        }
        if filled < N { Err(position + filled as u64) } else { Ok(out) }
    }

    /// The position of the first byte in `from..to` that is not cached.
    pub fn first_missing(&self, from: u64, to: u64) -> Option<u64> {
        let mut at = from;
        for piece in self.pieces.range(self.first_ending_after(from)..) {
            if at >= to || piece.position > at {
                break;
            }
            at = piece.end();
        }
        (at < to).then_some(at)
    }

    /// The position of the next cached byte after a gap at `position`.
    pub fn gap_end(&self, position: u64) -> Option<u64> {
        self.pieces.get(self.first_ending_after(position)).map(|piece| piece.position)
    }

    pub fn truncate(&mut self, len: u64) {
        let keep = self.pieces.partition_point(|piece| piece.position < len);
        self.pieces.truncate(keep);
        if let Some(last) = self.pieces.back_mut().filter(|last| last.end() > len) {
            last.bytes.truncate((len - last.position) as usize);
        }
        self.bytes = self.pieces.iter().map(|piece| piece.bytes.len() as u64).sum();
        self.small = 0;
    }

    /// How many of the first bytes are the same as in `other`. Both must be without gaps.
    pub fn common_len(&self, other: &Self) -> u64 {
        let is_shared = |(one, other): &(&Piece, &Piece)| {
            (one.bytes.as_ptr(), one.bytes.len()) == (other.bytes.as_ptr(), other.bytes.len())
        };
        let shared = self.pieces.iter().zip(&other.pieces).take_while(is_shared).count();
        let (rest, other_rest) = (self.pieces.range(shared..), other.pieces.range(shared..));
        let bytes = rest.flat_map(|piece| &piece.bytes).zip(other_rest.flat_map(|piece| &piece.bytes));
        let equal = bytes.take_while(|(one, other)| one == other).count();
        self.pieces.get(shared).map_or(self.bytes, |piece| piece.position) + equal as u64
    }

    /// Removes the first piece if it ends at or before `limit`. Returns its size.
    pub fn evict_first(&mut self, limit: u64) -> Option<u64> {
        let freed = self.pieces.front().filter(|first| first.end() <= limit)?.bytes.len() as u64;
        self.pieces.pop_front();
        self.small = self.small.min(self.pieces.len());
        self.bytes -= freed;
        Some(freed)
    }

    /// Removes the loaded pieces in `from..to`.
    pub fn drop_loaded(&mut self, from: u64, to: u64) {
        let mut index = self.first_ending_after(from);
        while let Some(piece) = self.pieces.get(index).filter(|piece| piece.position < to) {
            if piece.is_loaded {
                self.bytes -= piece.bytes.len() as u64;
                self.pieces.remove(index);
            } else {
                index += 1;
            }
        }
    }

    fn first_ending_after(&self, position: u64) -> usize {
        self.pieces.partition_point(|piece| piece.end() <= position)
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
    fn loaded_pieces_can_be_removed_without_appended_ones() {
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
    fn small_appends_are_joined() {
        let file = file(10_000);
        let mut cache = Cache::default();
        for at in (0..file.len()).step_by(10) {
            cache.append(at as u64, file.slice(at..at + 10));
        }
        assert_eq!(join(cache.slices(0, 10_000)), Ok(file.to_vec()));
        assert!(cache.pieces.len() < 1000 / SMALL_PIECES + SMALL_PIECES);
    }
}
