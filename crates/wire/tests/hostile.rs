//! Decodes damaged input: recorded frames, batches and compressed data that are truncated, have flipped bits or wrong
//! lengths. Decoding must not panic, and its memory use must be in proportion to the input.
//!
//! This is a separate binary with a single test because it measures the memory of the whole process.

#[path = "it/apis.rs"]
mod apis;
#[path = "it/recorded.rs"]
mod recorded;

use bytes::Bytes;
use peak_alloc::PeakAlloc;
use shore_base::Random;
use shore_wire::api::{ApiKey, Versions};
use shore_wire::batch::{BatchBuilder, BatchOptions, Header, batches};
use shore_wire::codec::Reader;
use shore_wire::compress::Codec;
use shore_wire::fields::{Direction, read_fields};
use shore_wire::frame::{decode_request, decode_request_head, decode_response, decode_response_head};
use shore_wire::messages::{KafkaRequest, KafkaResponse};

use apis::{Visitor, visit};
use recorded::{RecordedFrame, frames};

#[global_allocator]
static MEMORY: PeakAlloc = PeakAlloc;

/// The bytes that decoding may allocate for any input, for example for error messages and the tables of a decompressor.
const BASE_MEMORY: usize = 1024 * 1024;
/// The bytes that decoding may allocate per byte of a frame. Array elements can be much larger in memory than encoded.
const MEMORY_PER_BYTE: usize = 400;
/// The limit for decompressed data. Low, so that the test reaches it.
const MAX_DECOMPRESSED: usize = 256 * 1024;

#[test]
fn damaged_input_causes_neither_panics_nor_large_allocations() {
    visit(&mut DecodeDamagedFrames { frames: frames() });
    decode_damaged_batches();
    decompress_damaged_data();
}

struct DecodeDamagedFrames {
    frames: Vec<RecordedFrame>,
}

impl Visitor for DecodeDamagedFrames {
    fn api<Q: KafkaRequest, S: KafkaResponse>(&mut self, api: ApiKey, _: Versions) {
        for recorded in self.frames.iter().filter(|recorded| recorded.api == api) {
            for bytes in damage(&recorded.frame) {
                limit_memory(&recorded.location, bytes.len() * MEMORY_PER_BYTE, || {
                    if recorded.is_request {
                        if let Ok((head, body)) = decode_request_head(&bytes) {
                            list_fields(api, Direction::Request, head.api_version, &body);
                            let _ = decode_request::<Q>(body, head.api_version);
                        }
                    } else {
                        let _ = decode_response::<S>(bytes.clone(), recorded.version);
                        if let Ok((_, body)) = decode_response_head(api, recorded.version, &bytes) {
                            list_fields(api, Direction::Response, recorded.version, &body);
                        }
                    }
                });
            }
        }
    }
}

fn list_fields(api: ApiKey, direction: Direction, version: i16, body: &[u8]) {
    let _ = read_fields(api, direction, version, &mut Reader::new(body), usize::MAX);
}

fn decode_damaged_batches() {
    for codec in Codec::ALL {
        let mut batch = BatchBuilder::new(BatchOptions { codec, ..BatchOptions::default() });
        for index in 0..40 {
            let headers = [Header { key: b"key", value: Some(b"header") }; 2];
            batch.append(index, Some(b"key"), Some(&[index as u8; 20]), headers);
        }
        for bytes in damage(&batch.finish()) {
            limit_memory(codec.name(), 4 * MAX_DECOMPRESSED + bytes.len() * 4, || {
                for batch in batches(&bytes).flatten() {
                    if let Ok(records) = batch.records(MAX_DECOMPRESSED) {
                        let _ = records.iter().map(|record| record.map_or(0, |record| record.headers.count())).max();
                    }
                }
            });
        }
    }
}

fn decompress_damaged_data() {
    for codec in Codec::ALL {
        for content in [vec![0; 3 * MAX_DECOMPRESSED], b"some text and again some text".repeat(40)] {
            let compressed = Bytes::from(codec.compress(&content, None).expect("compressible"));
            let compressed = compressed.slice(..compressed.len().min(2_000));
            for bytes in damage(&compressed) {
                limit_memory(codec.name(), 4 * MAX_DECOMPRESSED, || {
                    if let Ok(decompressed) = codec.decompress(&bytes, MAX_DECOMPRESSED) {
                        assert!(decompressed.len() <= MAX_DECOMPRESSED);
                    }
                });
            }
        }
    }
}

/// Returns damaged copies of `bytes`: truncated at every position, and with a flipped bit or a huge length at up to 400
/// positions.
fn damage(bytes: &Bytes) -> impl Iterator<Item = Bytes> {
    let step = bytes.len() / 400 + 1;
    let positions = move || (0..bytes.len()).step_by(step);
    let mut random = Random::stream(bytes.len() as u64, "damage");
    let truncated = (0..bytes.len()).map(|end| bytes.slice(..end));
    let flipped = positions().map({
        let bit = 1 << random.below(8);
        move |at| {
            let mut damaged = bytes.to_vec();
            damaged[at] ^= bit;
            damaged.into()
        }
    });
    let huge_lengths = positions().flat_map(|at| {
        let lengths: [&[u8]; 3] =
            [&[0x7f, 0xff, 0xff, 0xff], &[0xff, 0xff, 0xff, 0xff, 0x0f], &[0x00, 0xff, 0xff, 0xf0]];
        lengths.map(|length| {
            let mut damaged = bytes.to_vec();
            let end = (at + length.len()).min(damaged.len());
            damaged[at..end].copy_from_slice(&length[..end - at]);
            damaged.into()
        })
    });
    truncated.chain(flipped).chain(huge_lengths)
}

/// Runs `work` and fails if it allocates more than `bytes` plus [`BASE_MEMORY`] at once.
fn limit_memory(location: &str, bytes: usize, work: impl FnOnce()) {
    MEMORY.reset_peak_usage();
    let before = MEMORY.current_usage();
    work();
    let allocated = MEMORY.peak_usage().saturating_sub(before);
    let limit = BASE_MEMORY + bytes;
    assert!(allocated <= limit, "{location}: allocated {allocated} bytes, the limit is {limit}");
}
