//! An arena for appended bytes. It hands out slices of large blocks instead of making many small allocations.

use std::collections::VecDeque;

use bytes::{Bytes, BytesMut};

/// Copies bytes into blocks of memory. A block is reused once all of its slices were dropped, because allocating a
/// block costs more than filling it. Clones of an arena start without blocks.
#[derive(Debug, Default)]
pub(crate) struct Arena {
    /// The unused part of the current block.
    rest: BytesMut,
    /// The size of the latest block. Blocks double in size, so rarely used partitions need little memory.
    last_block_size: usize,
    /// Full blocks of the largest size, oldest first. Each is an empty handle that can reclaim its block.
    full_blocks: VecDeque<BytesMut>,
    /// The number of blocks filled since the last [`Arena::shrink`].
    filled_since_shrink: usize,
}

const SMALLEST_BLOCK: usize = 4 * 1024;
const LARGEST_BLOCK: usize = 1024 * 1024;
/// The number of full blocks that are checked for reuse before a new one is allocated.
const REUSE_CANDIDATES: usize = 4;

impl Clone for Arena {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl Arena {
    /// Copies `bytes` into the arena. `patch` can change the copy.
    pub fn copy(&mut self, bytes: &[u8], patch: impl FnOnce(&mut [u8])) -> Bytes {
        if self.rest.capacity() < bytes.len() {
            self.next_block(bytes.len());
        }
        self.rest.extend_from_slice(bytes);
        patch(&mut self.rest);
        self.rest.split().freeze()
    }

    fn next_block(&mut self, needed: usize) {
        let block = std::mem::take(&mut self.rest);
        if self.last_block_size == LARGEST_BLOCK {
            self.full_blocks.push_back(block);
            self.filled_since_shrink += 1;
        }
        let free = self
            .full_blocks
            .iter_mut()
            .take(REUSE_CANDIDATES)
            .position(|block| block.try_reclaim(needed.max(LARGEST_BLOCK)));
        self.rest = match free.and_then(|index| self.full_blocks.remove(index)) {
            Some(block) => block,
            None => {
                self.last_block_size = (self.last_block_size * 2).clamp(SMALLEST_BLOCK, LARGEST_BLOCK);
                BytesMut::with_capacity(self.last_block_size.max(needed))
            }
        };
    }

    /// Frees unused blocks. Keeps as many of them as were filled since the last call. Call it after dropping slices.
    pub fn shrink(&mut self) {
        let mut kept = std::mem::take(&mut self.filled_since_shrink);
        self.full_blocks.retain_mut(|block| {
            if !block.try_reclaim(LARGEST_BLOCK) {
                return true;
            }
            let keep = kept > 0;
            kept = kept.saturating_sub(1);
            keep
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slices_keep_their_content_while_blocks_are_reused() {
        let mut arena = Arena::default();
        let mut kept = VecDeque::new();
        for n in 0..5_000_u32 {
            let bytes = vec![n as u8; 1 + (n as usize * 37) % 5000];
            let copy = arena.copy(&bytes, |copy| copy[0] = 99);
            assert_eq!((copy[0], &copy[1..]), (99, &bytes[1..]));
            kept.push_back((copy.clone(), copy.to_vec()));
            if n % 3 == 0 {
                kept.pop_front();
            }
        }
        assert!(kept.iter().all(|(copy, expected)| copy == expected));
    }

    #[test]
    fn unused_blocks_are_reused_or_freed() {
        let mut arena = Arena::default();
        let large = vec![1; LARGEST_BLOCK / 2];
        for _ in 0..100 {
            drop(arena.copy(&large, |_| {}));
        }
        assert!(arena.full_blocks.len() <= 2, "{}", arena.full_blocks.len());
        let held: Vec<Bytes> = (0..20).map(|_| arena.copy(&large, |_| {})).collect();
        assert!(arena.full_blocks.len() >= 9);
        arena.shrink();
        assert!(arena.full_blocks.len() >= 9, "blocks in use stay");
        drop(held);
        arena.shrink();
        assert!(arena.full_blocks.is_empty(), "no block was filled since the last call");
    }
}
