//! Reusable buffers for reads from sockets and files.
//!
//! Fresh memory is slow, because the kernel zeroes every page: allocating a megabyte costs more than checksumming it.
//! All buffers are initialized to their full length, so that reads need not zero them again.

use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;

/// The size of the smallest buffer, which connections with little traffic use.
pub const MIN_BUFFER_SIZE: usize = 16 << 10;
/// Larger buffers are not reused.
const MAX_REUSED_SIZE: usize = 4 << 20;
/// How many bytes of free buffers are kept.
const MAX_FREE_BYTES: usize = 16 << 20;

#[derive(Clone, Default)]
pub struct Buffers {
    free: Arc<Mutex<FreeList>>,
}

#[derive(Default)]
struct FreeList {
    buffers: Vec<Vec<u8>>,
    bytes: usize,
}

impl Buffers {
    /// Returns a buffer of at least `len` bytes, rounded up to a power of two.
    pub fn acquire(&self, len: usize) -> Vec<u8> {
        let len = len.max(MIN_BUFFER_SIZE).next_power_of_two();
        let mut free = self.free.lock().unwrap_or_else(PoisonError::into_inner);
        match free.buffers.iter().position(|buffer| buffer.len() == len) {
            Some(index) => {
                free.bytes -= len;
                free.buffers.swap_remove(index)
            }
            None => vec![0; len],
        }
    }

    pub fn release(&self, buffer: Vec<u8>) {
        let mut free = self.free.lock().unwrap_or_else(PoisonError::into_inner);
        if buffer.len() <= MAX_REUSED_SIZE && free.bytes + buffer.len() <= MAX_FREE_BYTES {
            free.bytes += buffer.len();
            free.buffers.push(buffer);
        }
    }

    /// Converts a buffer to shared bytes. The buffer is free again when the last slice is dropped.
    pub fn share(&self, buffer: Vec<u8>) -> Bytes {
        Bytes::from_owner(PooledBuffer { buffer, pool: self.clone() })
    }

    /// Drops all free buffers.
    pub fn trim(&self) {
        *self.free.lock().unwrap_or_else(PoisonError::into_inner) = FreeList::default();
    }
}

struct PooledBuffer {
    buffer: Vec<u8>,
    pool: Buffers,
}

impl AsRef<[u8]> for PooledBuffer {
    fn as_ref(&self) -> &[u8] {
        &self.buffer
    }
}

impl Drop for PooledBuffer {
    fn drop(&mut self) {
        self.pool.release(std::mem::take(&mut self.buffer));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_buffer_is_reused_after_its_last_slice_is_dropped() {
        let buffers = Buffers::default();
        let mut buffer = buffers.acquire(100_000);
        buffer[7] = 42;
        let bytes = buffers.share(buffer);
        let slice = bytes.slice(7..8);
        drop(bytes);
        assert_eq!(buffers.free.lock().unwrap().buffers.len(), 0);
        drop(slice);
        assert_eq!(buffers.acquire(100_000)[7], 42, "the same buffer");
    }

    #[test]
    fn the_memory_of_free_buffers_is_limited() {
        let buffers = Buffers::default();
        let acquired: Vec<_> = (0..8).map(|_| buffers.acquire(MAX_REUSED_SIZE)).collect();
        for buffer in acquired {
            buffers.release(buffer);
        }
        assert!(buffers.free.lock().unwrap().bytes <= MAX_FREE_BYTES);
        buffers.release(buffers.acquire(MAX_REUSED_SIZE + 1));
        assert!(buffers.free.lock().unwrap().buffers.iter().all(|buffer| buffer.len() <= MAX_REUSED_SIZE));
    }
}
