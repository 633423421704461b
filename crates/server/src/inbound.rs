//! Splits the bytes of a socket into request frames.
//!
//! A request is a slice of the buffer that it was read into, so its records are copied only once, into the log. The
//! size of a buffer depends on the bytes that have arrived, not on the length that a client announces. A connection
//! without an incomplete request has no buffer.

use std::collections::VecDeque;
use std::fmt;
use std::io::{self, Read};

use bytes::Bytes;

use crate::buffers::{Buffers, MIN_BUFFER_SIZE};

/// The maximum read size. The read size doubles whenever a read fills the buffer.
const MAX_READ_SIZE: usize = 256 << 10;
/// For frames of at least this size, a read stops at the end of the frame, so no bytes of the next one need moving.
const LARGE_FRAME_SIZE: usize = 64 << 10;
/// How many bytes may be allocated per byte that has arrived.
const MAX_ALLOCATION_FACTOR: usize = 16;

pub struct Inbound {
    max_frame: usize,
    /// Set until the client has logged in. Frames then have this limit, and are read one at a time, because the next one
    /// may follow the login.
    pub max_login_frame: Option<usize>,
    /// An incomplete frame.
    partial: Option<PartialFrame>,
    /// Complete frames. Nothing more is read while there are any.
    ready: VecDeque<Bytes>,
    /// The size of the next read, which adapts to the traffic.
    read_size: usize,
    /// The size of the last large frame. The next one probably has the same size.
    last_large_frame: usize,
}

struct PartialFrame {
    buffer: Vec<u8>,
    filled: usize,
}

/// The result of a read.
#[derive(Debug, PartialEq)]
pub enum Progress {
    Some,
    /// The read would block.
    Blocked,
    /// The client has closed its side.
    End,
}

/// Why a connection cannot be read any more.
#[derive(Debug)]
pub enum ReadError {
    Length(i32),
    LoginLength(usize),
    Http,
    Tls,
    Io(io::Error),
}

impl fmt::Display for ReadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Length(len) => write!(f, "the client announced a request of {len} bytes"),
            Self::LoginLength(len) => {
                write!(f, "the client announced {len} bytes before its login (sasl.server.max.receive.size)")
            }
            Self::Http => f.write_str("the client speaks HTTP, not Kafka's protocol"),
            Self::Tls => {
                f.write_str("the client speaks TLS, but the listener does not; turn it off in the client, or use --tls")
            }
            Self::Io(error) => write!(f, "{error}"),
        }
    }
}

impl Inbound {
    pub fn new(max_frame: usize) -> Self {
        Self {
            max_frame,
            max_login_frame: None,
            partial: None,
            ready: VecDeque::new(),
            read_size: MIN_BUFFER_SIZE,
            last_large_frame: 0,
        }
    }

    pub fn take(&mut self) -> Option<Bytes> {
        self.ready.pop_front()
    }

    pub fn has_ready(&self) -> bool {
        !self.ready.is_empty()
    }

    /// The size of the buffer for an incomplete frame.
    pub fn incomplete_bytes(&self) -> usize {
        self.partial.as_ref().map_or(0, |partial| partial.buffer.len())
    }

    pub fn release(self, buffers: &Buffers) {
        if let Some(partial) = self.partial {
            buffers.release(partial.buffer);
        }
    }

    /// Reads once.
    pub fn read(&mut self, socket: &mut impl Read, buffers: &Buffers) -> Result<Progress, ReadError> {
        let PartialFrame { mut buffer, filled } = self.partial.take().unwrap_or_else(|| PartialFrame {
            buffer: buffers.acquire(self.read_size.max(self.last_large_frame)),
            filled: 0,
        });
        let end = self.read_end(&buffer, filled);
        let result = loop {
            match socket.read(&mut buffer[filled..end]) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                result => break result,
            }
        };
        match result {
            Ok(0) => {
                buffers.release(buffer);
                Ok(Progress::End)
            }
            Ok(count) => {
                if self.max_login_frame.is_none() {
                    self.adapt_read_size(count, end - filled);
                }
                self.split_frames(buffer, filled + count, buffers)?;
                Ok(Progress::Some)
            }
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                if filled > 0 {
                    self.partial = Some(PartialFrame { buffer, filled });
                } else {
                    buffers.release(buffer);
                }
                Ok(Progress::Blocked)
            }
            Err(error) => {
                buffers.release(buffer);
                Err(ReadError::Io(error))
            }
        }
    }

    /// The end of the next read in the buffer.
    fn read_end(&self, buffer: &[u8], filled: usize) -> usize {
        let frame = match length_at(buffer, 0, filled) {
            Some(len) => 4 + len as usize,
            None if self.max_login_frame.is_some() => 4,
            None => self.last_large_frame,
        };
        if frame >= LARGE_FRAME_SIZE || self.max_login_frame.is_some() { frame.min(buffer.len()) } else { buffer.len() }
    }

    fn adapt_read_size(&mut self, count: usize, requested: usize) {
        if count == requested {
            self.read_size = (self.read_size * 2).min(MAX_READ_SIZE);
        } else if count < self.read_size / 4 {
            self.read_size = (self.read_size / 2).max(MIN_BUFFER_SIZE);
        }
    }

    /// Extracts the complete frames from the first `filled` bytes. Keeps the rest for the next read.
    fn split_frames(&mut self, mut buffer: Vec<u8>, filled: usize, buffers: &Buffers) -> Result<(), ReadError> {
        let mut frames = Vec::new();
        let mut start = 0;
        while let Some(len) = length_at(&buffer, start, filled) {
            let len = check_length(len, &buffer[start..start + 4], self.max_frame)?;
            if self.max_login_frame.is_some_and(|max| len > max) {
                return Err(ReadError::LoginLength(len));
            }
            if filled - start < 4 + len {
                break;
            }
            frames.push(start + 4..start + 4 + len);
            start += 4 + len;
            self.last_large_frame = if len >= LARGE_FRAME_SIZE { 4 + len } else { 0 };
        }
        let rest = filled - start;
        let needed_size = self.buffer_size(&buffer[start..filled]);
        if frames.is_empty() {
            if needed_size > buffer.len() {
                let mut larger = buffers.acquire(needed_size);
                larger[..filled].copy_from_slice(&buffer[..filled]);
                buffers.release(std::mem::replace(&mut buffer, larger));
            }
            self.partial = Some(PartialFrame { buffer, filled });
            return Ok(());
        }
        if rest > 0 {
            let mut next = buffers.acquire(needed_size);
            next[..rest].copy_from_slice(&buffer[start..filled]);
            self.partial = Some(PartialFrame { buffer: next, filled: rest });
        }
        let shared = buffers.share(buffer);
        self.ready.extend(frames.into_iter().map(|range| shared.slice(range)));
        Ok(())
    }

    /// The buffer size for an incomplete frame that starts with `bytes`.
    fn buffer_size(&self, bytes: &[u8]) -> usize {
        let announced = length_at(bytes, 0, bytes.len()).map_or(0, |len| 4 + len as usize);
        let allowed = (bytes.len() * MAX_ALLOCATION_FACTOR).max(self.last_large_frame).max(self.read_size);
        announced.min(allowed).max(self.read_size).max(bytes.len() + 1)
    }
}

/// The length prefix at `start`, if it is complete. May be negative.
fn length_at(buffer: &[u8], start: usize, filled: usize) -> Option<i32> {
    let prefix = buffer[..filled].get(start..start + 4)?;
    Some(i32::from_be_bytes(prefix.try_into().expect("four bytes")))
}

fn check_length(len: i32, prefix: &[u8], max_frame: usize) -> Result<usize, ReadError> {
    const HTTP: [&[u8]; 7] = [b"GET ", b"POST", b"PUT ", b"HEAD", b"DELE", b"OPTI", b"CONN"];
    match usize::try_from(len) {
        _ if HTTP.contains(&prefix) => Err(ReadError::Http),
        _ if prefix.starts_with(&[0x16, 0x03]) => Err(ReadError::Tls),
        Ok(len) if len <= max_frame => Ok(len),
        _ => Err(ReadError::Length(len)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A socket that returns at most `chunk_size` bytes per read. Blocks at the end.
    struct ChunkedSocket<'a> {
        bytes: &'a [u8],
        chunk_size: usize,
    }

    impl Read for ChunkedSocket<'_> {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            if self.bytes.is_empty() {
                return Err(io::ErrorKind::WouldBlock.into());
            }
            let count = self.chunk_size.min(buffer.len()).min(self.bytes.len());
            buffer[..count].copy_from_slice(&self.bytes[..count]);
            self.bytes = &self.bytes[count..];
            Ok(count)
        }
    }

    fn stream(frames: &[Vec<u8>]) -> Vec<u8> {
        frames.iter().flat_map(|frame| [&(frame.len() as i32).to_be_bytes()[..], frame].concat()).collect()
    }

    fn read_all(inbound: &mut Inbound, bytes: &[u8], chunk_size: usize) -> Result<Vec<Bytes>, ReadError> {
        let buffers = Buffers::default();
        let mut socket = ChunkedSocket { bytes, chunk_size };
        let mut frames = Vec::new();
        while inbound.read(&mut socket, &buffers)? == Progress::Some {
            frames.extend(std::iter::from_fn(|| inbound.take()));
        }
        Ok(frames)
    }

    #[test]
    fn frames_arrive_complete_in_chunks_of_any_size() {
        let small: &[usize] = &[0, 1, 5, 300, 16_380, 16_384, 70_000, 3];
        let large: &[usize] = &[7, 1_100_000, 1_100_000, 2, 900_000, 17, 65_536, 65_532];
        let small_cases = [(small, 1), (small, 3), (small, 4), (small, usize::MAX)];
        for (sizes, chunk_size) in
            small_cases.into_iter().chain([1_000, 16_384, 100_000, usize::MAX].map(|chunk_size| (large, chunk_size)))
        {
            let frame = |&size: &usize| (0..size).map(|at| (at % 251) as u8).collect();
            let frames: Vec<Vec<u8>> = sizes.iter().map(frame).collect();
            let bytes = stream(&frames);
            let mut inbound = Inbound::new(2_000_000);
            assert_eq!(read_all(&mut inbound, &bytes, chunk_size).unwrap(), frames, "in chunks of {chunk_size}");
            assert_eq!(inbound.incomplete_bytes(), 0);
        }
    }

    #[test]
    fn an_announced_length_allocates_no_memory() {
        let mut inbound = Inbound::new(100 << 20);
        let mut bytes = (100_i32 << 20).to_be_bytes().to_vec();
        bytes.extend([0; 1_000]);
        assert_eq!(read_all(&mut inbound, &bytes, usize::MAX).unwrap(), Vec::<Bytes>::new());
        let allocated = inbound.partial.as_ref().unwrap().buffer.len();
        assert!(allocated <= 1_004 * MAX_ALLOCATION_FACTOR * 2, "{allocated} bytes for 1,004");
    }

    #[test]
    fn before_the_login_frames_are_small_and_read_one_at_a_time() {
        let bytes = stream(&[vec![1; 10], vec![2; 11], vec![3; 11]]);
        let mut socket = ChunkedSocket { bytes: &bytes, chunk_size: usize::MAX };
        let mut inbound = Inbound::new(100);
        let mut next = |limit| {
            inbound.max_login_frame = limit;
            while !inbound.has_ready() {
                inbound.read(&mut socket, &Buffers::default())?;
            }
            Ok(std::iter::from_fn(|| inbound.take()).count())
        };
        assert!(matches!(next(Some(10)), Ok(1)));
        assert!(matches!(next(Some(11)), Ok(1)));
        assert!(matches!(next(Some(10)), Err(ReadError::LoginLength(11))));
    }

    #[test]
    fn other_protocols_and_bad_lengths_are_rejected_at_once() {
        let cases: [(&[u8], &str); 6] = [
            (b"GET / HTTP/1.1\r\n", "the client speaks HTTP, not Kafka's protocol"),
            (b"POST /x", "the client speaks HTTP, not Kafka's protocol"),
            (
                &[0x16, 0x03, 0x01, 0x02, 0x00],
                "the client speaks TLS, but the listener does not; turn it off in the client, or use --tls",
            ),
            (&[0xff; 8], "the client announced a request of -1 bytes"),
            (&[0x7f, 0xff, 0xff, 0xff], "the client announced a request of 2147483647 bytes"),
            (&[0, 0, 4, 1], "the client announced a request of 1025 bytes"),
        ];
        for (bytes, reason) in cases {
            let error = read_all(&mut Inbound::new(1_024), bytes, usize::MAX).unwrap_err();
            assert_eq!(error.to_string(), reason);
        }
    }
}
