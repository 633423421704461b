//! Splits a stream into frames. The frames must not depend on the size of the chunks, which the first byte chooses.

use bytes::Bytes;
use shore_wire::frame::{FrameError, FrameSplitter};

const MAX_FRAME: usize = 1 << 20;

pub fn run(bytes: &[u8]) {
    let Some((&chunk_size, stream)) = bytes.split_first() else { return };
    let whole = split(stream, stream.len().max(1));
    assert_eq!(split(stream, usize::from(chunk_size) + 1), whole);
    let (frames, end) = whole;
    let in_frames: usize = frames.iter().map(|frame| 4 + frame.len()).sum();
    if let Ok(buffered) = end {
        assert!(in_frames + buffered <= stream.len());
    }
}

/// Returns the frames, and the number of buffered bytes or the error at the end.
fn split(stream: &[u8], chunk_size: usize) -> (Vec<Bytes>, Result<usize, FrameError>) {
    let mut splitter = FrameSplitter::new(MAX_FRAME);
    let mut frames = Vec::new();
    for chunk in stream.chunks(chunk_size) {
        splitter.push(Bytes::copy_from_slice(chunk));
        loop {
            match splitter.next() {
                Ok(Some(frame)) => frames.push(frame),
                Ok(None) => break,
                Err(error) => return (frames, Err(error)),
            }
        }
    }
    (frames, Ok(splitter.buffered()))
}
