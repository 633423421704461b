//! The responses that a connection has not sent yet.

use std::collections::VecDeque;
use std::io::{self, IoSlice, Write};

use bytes::{Buf, Bytes};

/// The number of slices per write.
const MAX_SLICES: usize = 64;

#[derive(Default)]
pub struct Outbound {
    slices: VecDeque<Bytes>,
    bytes: usize,
}

impl Outbound {
    pub fn push(&mut self, parts: &[Bytes]) {
        for part in parts {
            self.bytes += part.len();
            self.slices.push_back(part.clone());
        }
    }

    /// The number of bytes that are not sent yet.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Writes all bytes, or as many as the socket accepts. Returns whether the socket accepts more.
    pub fn write(&mut self, socket: &mut impl Write) -> io::Result<bool> {
        while self.bytes > 0 {
            let slices: [IoSlice<'_>; MAX_SLICES] =
                std::array::from_fn(|index| IoSlice::new(self.slices.get(index).map_or(&[], |slice| slice)));
            let count = slices.len().min(self.slices.len());
            match socket.write_vectored(&slices[..count]) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(written) => self.advance(written),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(false),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        self.slices.clear();
        match socket.flush() {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(false),
            result => result.map(|()| true),
        }
    }

    fn advance(&mut self, mut written: usize) {
        self.bytes -= written;
        while let Some(front) = self.slices.front_mut() {
            if front.len() > written {
                front.advance(written);
                return;
            }
            written -= front.len();
            self.slices.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Accepts a limited number of bytes per call, and blocks on every other call.
    struct SlowSocket {
        written: Vec<u8>,
        bytes_per_call: usize,
        blocked: bool,
    }

    impl Write for SlowSocket {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.blocked = !self.blocked;
            if self.blocked {
                return Err(io::ErrorKind::WouldBlock.into());
            }
            let count = bytes.len().min(self.bytes_per_call);
            self.written.extend(&bytes[..count]);
            Ok(count)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn bytes_are_sent_in_order_to_a_slow_socket() {
        let parts: Vec<Bytes> = (0..200_u8).map(|index| Bytes::from(vec![index; usize::from(index) % 7])).collect();
        for bytes_per_call in [1, 2, 5, 1_000] {
            let mut outbound = Outbound::default();
            outbound.push(&parts);
            let mut socket = SlowSocket { written: Vec::new(), bytes_per_call, blocked: false };
            while !outbound.write(&mut socket).unwrap() {}
            assert_eq!(socket.written, parts.concat());
            assert_eq!(outbound.bytes(), 0);
        }
    }
}
