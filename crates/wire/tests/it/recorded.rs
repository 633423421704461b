//! Loads the recorded frames of tests/wire/*.hex.

use std::path::Path;

use bytes::Bytes;
use shore_wire::api::ApiKey;

pub struct RecordedFrame {
    /// File and line, for example `kafkajs.hex:3`.
    pub location: String,
    pub api: ApiKey,
    pub version: i16,
    pub is_request: bool,
    /// Without the length prefix.
    pub frame: Bytes,
}

pub fn frames() -> Vec<RecordedFrame> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/wire");
    let mut files: Vec<_> = std::fs::read_dir(&folder)
        .expect("tests/wire")
        .map(|entry| entry.expect("an entry of tests/wire").path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "hex"))
        .collect();
    files.sort();
    let mut frames = Vec::new();
    for file in files {
        let name = file.file_name().expect("a file's name").to_string_lossy().into_owned();
        let text = std::fs::read_to_string(&file).expect("a readable file");
        for (number, line) in text.lines().enumerate().filter(|(_, line)| !line.starts_with('#')) {
            let location = format!("{name}:{}", number + 1);
            frames
                .push(parse(line).map(|frame| RecordedFrame { location: location.clone(), ..frame }).expect(&location));
        }
    }
    assert!(frames.len() >= 200, "only {} frames in tests/wire", frames.len());
    frames
}

/// Parses a line such as `00 v07 request 0000..`: API key, version, direction and bytes.
fn parse(line: &str) -> Option<RecordedFrame> {
    let mut words = line.split(' ');
    let api = ApiKey::from_key(words.next()?.parse().ok()?)?;
    let version = words.next()?.strip_prefix('v')?.parse().ok()?;
    let is_request = match words.next()? {
        "request" => true,
        "response" => false,
        _ => return None,
    };
    let frame = parse_hex(words.next()?)?;
    Some(RecordedFrame { location: String::new(), api, version, is_request, frame })
}

pub fn parse_hex(digits: &str) -> Option<Bytes> {
    let byte = |at| u8::from_str_radix(digits.get(at..at + 2)?, 16).ok();
    (0..digits.len()).step_by(2).map(byte).collect()
}
