//! `cargo xtask fuzz` runs the fuzz targets.
//!
//! They start from a corpus of known inputs: frames of real clients (tests/wire/*.hex), messages and records of Apache
//! Kafka (tests/wire/messages, tests/wire/records), and inputs that fuzzing has found before (fuzz/found).

use std::fs;
use std::path::{Path, PathBuf};

use crate::runner::{Outcome, Run, root};
use crate::setup;

/// `cargo xtask fuzz [SECONDS | keep] [TARGET]...`
pub fn run(arguments: &[String]) -> Outcome {
    if setup::find("cargo-fuzz").is_none() {
        Run::line("cargo install --locked --quiet cargo-fuzz").step("Compiling cargo-fuzz (2 minutes, once)")?;
    }
    if !Run::line("rustc +nightly --version").succeeds() {
        return Err("fuzzing needs a nightly toolchain; run `rustup toolchain install nightly`".to_owned());
    }
    let (seconds, targets) = match arguments.split_first() {
        Some((first, rest)) if first == "keep" || first.parse::<u32>().is_ok() => (first.as_str(), rest),
        _ => ("60", arguments),
    };
    let known: Vec<String> = files(&root().join("fuzz/found"))?.iter().map(|file| stem(file)).collect();
    if let Some(unknown) = targets.iter().find(|target| !known.contains(target)) {
        return Err(format!("there is no fuzz target `{unknown}`; the targets are {}", known.join(", ")));
    }
    write_corpus()?;
    for target in known.iter().filter(|name| targets.is_empty() || targets.contains(name)) {
        let cargo_fuzz = |command: &str| {
            let line = format!("cargo +nightly fuzz {command} --features libfuzzer-sys fuzzer fuzz/corpus/{target}");
            Run::line(&line).env("SHORE_FUZZ_TARGET", target)
        };
        if seconds == "keep" {
            cargo_fuzz("cmin").go()?;
            keep(target)?;
        } else {
            cargo_fuzz("run --debug-assertions").args(["--", &format!("-max_total_time={seconds}")]).go()?;
        }
    }
    Ok(())
}

/// Runs each target once on each input of its corpus.
pub fn replay() -> Outcome {
    write_corpus()?;
    Run::line("cargo test --locked --quiet -p shore-fuzz --test replay -- --include-ignored --nocapture").go()
}

/// A recorded frame, without its length prefix.
struct Recorded {
    api_key: u8,
    version: u8,
    is_request: bool,
    bytes: Vec<u8>,
}

/// Tells `request_head_and_bodies` that a request follows.
const REQUEST: u8 = 0xff;
/// The size of the pieces in which `frames` and `requests_to_a_live_*` read their stream: at least 100 bytes.
const PIECE_SIZE: u8 = 99;
/// Tells `recovery` that the log starts at 0, and that the batches of the segment with offset 0 follow.
const RECOVERED_LOG: [u8; 2] = [0, 1];
/// Tell `records_of_internal_logs` to which log a record belongs.
const GROUP: u8 = 0;
const METADATA: u8 = 1;
/// Keys of `__consumer_offsets`: partition 0 of `t` for group `g`, and group `g`.
const OFFSET_KEY: &[u8] = &[0, 1, 0, 1, b'g', 0, 1, b't', 0, 0, 0, 0];
const GROUP_KEY: &[u8] = &[0, 2, 0, 1, b'g'];

/// The size of a batch header, and the position of the codec in it.
const BATCH_HEADER: usize = 61;
const CODEC_AT: usize = 22;

/// How many bytes of inputs `fuzz/found` keeps per target.
const KEPT_BYTES: usize = 36 << 10;

/// Writes the corpus of all targets to `fuzz/corpus`.
fn write_corpus() -> Outcome {
    add_recorded_frames()?;
    add_messages()?;
    add_records()?;
    add_faults()?;
    add_topologies()?;
    add_connect_recordings()?;
    add_registry_requests()?;
    add_found_inputs()
}

fn add_recorded_frames() -> Outcome {
    for (client, frames) in read_recorded_frames()? {
        let mut stream = vec![PIECE_SIZE];
        for (index, frame) in frames.iter().enumerate() {
            let name = format!("{client}-{index}");
            let prefixed = [&(frame.bytes.len() as u32).to_be_bytes(), &frame.bytes[..]].concat();
            add_input("frames", &name, &[&[PIECE_SIZE], &prefixed[..]].concat())?;
            let kind: &[u8] = if frame.is_request { &[REQUEST] } else { &[frame.version, frame.api_key] };
            add_input("request_head_and_bodies", &name, &[kind, &frame.bytes].concat())?;
            if frame.is_request {
                add_input("requests_to_a_live_broker", &name, &[&[PIECE_SIZE], &prefixed[..]].concat())?;
                stream.extend(prefixed);
            }
            if let Some(batch) = batch_in(&frame.bytes) {
                add_input("batches", &name, batch)?;
                add_input(
                    "recovery",
                    &name,
                    &[&RECOVERED_LOG[..], &(batch.len() as u16).to_be_bytes(), batch].concat(),
                )?;
                let codecs = [None, Some("gzip"), Some("snappy"), Some("lz4"), Some("zstd")];
                if let Some(codec) = codecs.get(usize::from(batch[CODEC_AT] & 7)).copied().flatten() {
                    add_input(&format!("decompress_{codec}"), &name, &batch[BATCH_HEADER..])?;
                }
            }
        }
        add_input("frames", &client, &stream)?;
        add_input("requests_to_a_live_broker", &client, &stream)?;
    }
    Ok(())
}

/// Adds all messages of all APIs, encoded by Apache Kafka.
fn add_messages() -> Outcome {
    for (file, lines) in hex_files("tests/wire/messages")? {
        let api_key: i16 = file
            .split('-')
            .next()
            .and_then(|key| key.parse().ok())
            .ok_or("the file name must start with an API key")?;
        for (line, (version, direction, content, bytes)) in lines.iter().enumerate() {
            // Only some versions have tagged fields in their header. Adding both forms is simpler than telling them
            // apart.
            for (flexible, tags) in [&[][..], &[0]].into_iter().enumerate() {
                let name = format!("{file}-{line}-{content}-{flexible}");
                if direction == "request" {
                    let header =
                        [&api_key.to_be_bytes()[..], &version.to_be_bytes(), &[0, 0, 0, 1, 0, 1, b'x']].concat();
                    let frame = [&header, tags, bytes].concat();
                    add_input("request_head_and_bodies", &name, &[&[REQUEST], &frame[..]].concat())?;
                    let prefix = (frame.len() as u32).to_be_bytes();
                    for target in ["requests_to_a_live_broker", "requests_to_a_live_controller"] {
                        add_input(target, &name, &[&[PIECE_SIZE], &prefix[..], &frame].concat())?;
                    }
                } else {
                    let head = [*version as u8, api_key as u8, 0, 0, 0, 1];
                    add_input("request_head_and_bodies", &name, &[&head, tags, bytes].concat())?;
                }
            }
        }
    }
    Ok(())
}

/// Adds all types of records of the internal logs.
fn add_records() -> Outcome {
    for (file, lines) in hex_files("tests/wire/records")? {
        let Some((record_type, name)) = file.split_once('-') else { continue };
        let record_type: u8 =
            record_type.parse().map_err(|_| format!("{file}: the file name must start with a record type"))?;
        for (line, (version, _, _, bytes)) in lines.iter().enumerate() {
            let seeded = if name.ends_with("Record") {
                [&[METADATA, 1, record_type, *version as u8], &bytes[..]].concat()
            } else if name.ends_with("Key") {
                [&[GROUP, 2 + bytes.len() as u8, 0, record_type], &bytes[..]].concat()
            } else {
                let key: &[u8] = if record_type < 2 { OFFSET_KEY } else { GROUP_KEY };
                [&[GROUP, key.len() as u8], key, &[0, *version as u8], bytes].concat()
            };
            add_input("records_of_internal_logs", &format!("{file}-{line}"), &seeded)?;
        }
    }
    Ok(())
}

/// Adds all kinds of faults in the first responses to each client.
fn add_faults() -> Outcome {
    for client in 0..4 {
        for response in 0..12 {
            for fault in 0..8 {
                let name = format!("{client}-{response}-{fault}");
                add_input(
                    "responses_to_clients",
                    &name,
                    &[client, response, fault, 0, 20, 4, 0x7f, 0xff, 0xff, 0xff, 0],
                )?;
            }
        }
    }
    Ok(())
}

/// Adds the sources that are compared with Java, each with a few values.
fn add_topologies() -> Outcome {
    const VALUES: &str = "\0a b\x0012345678\0\0{\"id\":\"x\",\"at\":4}\0c,d";
    for file in ["written", "random", "expressions"] {
        let cases = text(&root().join(format!("tests/streams/{file}.txt")))?;
        for (number, case) in cases.split("=== ").enumerate() {
            let source = case.lines().filter_map(|line| line.strip_prefix("| ")).collect::<Vec<_>>().join("\n");
            add_input("topologies", &format!("{file}-{number}"), format!("{source}{VALUES}").as_bytes())?;
        }
        for (number, (expression, _)) in cases.lines().filter_map(|line| line.split_once(" ⇒")).enumerate() {
            let source =
                format!("long wide = 7; String none = null; builder.stream(\"in\").mapValues(text -> {expression});");
            add_input("topologies", &format!("expression-{number}"), format!("{source}{VALUES}").as_bytes())?;
        }
    }
    Ok(())
}

/// The first byte of an input of `connect` selects SQL, a transform or a worker.
fn add_connect_recordings() -> Outcome {
    let read = |name: &str| text(&root().join(format!("tests/connect/{name}.txt")));
    for (kind, name, prefix) in
        [('0', "sql", "$ sql "), ('0', "debezium", "$ sql "), ('2', "rest", "$ "), ('2', "errors", "$ ")]
    {
        for (number, section) in read(name)?.split("\n\n").enumerate() {
            let steps = section.lines().filter_map(|line| line.strip_prefix(prefix));
            let lines: String = steps.map(|step| format!("{} \n", step.trim_end_matches(';'))).collect();
            add_input("connect", &format!("{name}-{number}"), format!("{kind}{lines}").as_bytes())?;
        }
    }
    for (number, case) in read("transforms")?.split("\ntransform ").enumerate().skip(1) {
        let (title, records) = case.split_once('\n').unwrap_or_default();
        let (class, config) = title.split_once(' ').unwrap_or_default();
        let pairs = config.trim_matches(['{', '"', '}']).replace("\":\"", "=").replace("\",\"", "\n");
        let inputs: Vec<&str> = records.lines().filter_map(|line| line.strip_prefix("< ")).collect();
        add_input(
            "connect",
            &format!("transform-{number}"),
            format!("1type={class}\n{pairs}\n{}", inputs.join("\n")).as_bytes(),
        )?;
    }
    Ok(())
}

fn add_registry_requests() -> Outcome {
    const HEADERS: &str = "HTTP/1.1\r\nHost: localhost:8081\r\nAuthorization: Basic dTpw\r\nContent-Length:";
    for (number, section) in text(&root().join("crates/sim/tests/it/registry.txt"))?.split("\n==").enumerate() {
        let mut stream = String::new();
        for line in section.lines().filter(|line| line.starts_with(char::is_uppercase)) {
            let (target, body) = line.split_at(line.find('{').unwrap_or(line.len()));
            let body = body.replace('\'', "\\\"");
            stream += &format!("{} {HEADERS} {}\r\n\r\n{body}", target.trim_end(), body.len());
        }
        add_input("http_requests", &format!("registry-{number}"), stream.as_bytes())?;
    }
    Ok(())
}

/// Adds the inputs in `fuzz/found`.
fn add_found_inputs() -> Outcome {
    let folder = root().join("fuzz/found");
    for file in files(&folder)? {
        let target = stem(&file);
        for (number, line) in text(&file)?.lines().enumerate() {
            let bytes = digits(line).ok_or_else(|| format!("{}:{}: not hexadecimal", file.display(), number + 1))?;
            add_input(&target, &format!("found-{number}"), &bytes)?;
        }
    }
    Ok(())
}

/// Copies the smallest inputs of a target's corpus to `fuzz/found`.
fn keep(target: &str) -> Outcome {
    let folder = root().join("fuzz/corpus").join(target);
    let mut inputs: Vec<Vec<u8>> = files(&folder)?
        .iter()
        .map(|file| fs::read(file).map_err(|error| format!("{}: {error}", file.display())))
        .collect::<Result<_, _>>()?;
    inputs.sort_by(|a, b| (a.len(), a).cmp(&(b.len(), b)));
    let mut kept = String::new();
    for input in inputs.iter().filter(|input| !input.is_empty()) {
        let line: String = input.iter().map(|byte| format!("{byte:02x}")).collect();
        if kept.len() + line.len() > 2 * KEPT_BYTES {
            break;
        }
        kept += &line;
        kept.push('\n');
    }
    let file = root().join("fuzz/found").join(format!("{target}.hex"));
    fs::create_dir_all(root().join("fuzz/found"))
        .and_then(|()| fs::write(&file, kept))
        .map_err(|error| format!("{}: {error}", file.display()))
}

fn add_input(target: &str, name: &str, bytes: &[u8]) -> Outcome {
    let folder = root().join("fuzz/corpus").join(target);
    fs::create_dir_all(&folder)
        .and_then(|()| fs::write(folder.join(name), bytes))
        .map_err(|error| format!("{}: {error}", folder.display()))
}

/// Returns the frames of each client.
fn read_recorded_frames() -> Result<Vec<(String, Vec<Recorded>)>, String> {
    let files = files(&root().join("tests/wire"))?;
    let hex = files.iter().filter(|file| file.extension().is_some_and(|extension| extension == "hex"));
    hex.map(|file| Ok((stem(file), parsed(file, parse)?))).collect()
}

/// The version, direction, content and bytes of each line of a file.
type Lines = Vec<(i16, String, String, Vec<u8>)>;

fn hex_files(folder: &str) -> Result<Vec<(String, Lines)>, String> {
    files(&root().join(folder))?.iter().map(|file| Ok((stem(file), parsed(file, message)?))).collect()
}

/// `v07 request filled 0000..`
fn message(line: &str) -> Option<(i16, String, String, Vec<u8>)> {
    let mut words = line.split(' ');
    let version = words.next()?.strip_prefix('v')?.parse().ok()?;
    Some((version, words.next()?.to_owned(), words.next()?.to_owned(), digits(words.next().unwrap_or_default())?))
}

fn parsed<T>(file: &Path, parse: fn(&str) -> Option<T>) -> Result<Vec<T>, String> {
    let text = text(file)?;
    let lines = text.lines().filter(|line| !line.starts_with('#'));
    lines.map(|line| parse(line).ok_or_else(|| format!("{}: {line:.40}", file.display()))).collect()
}

fn text(file: &Path) -> Result<String, String> {
    fs::read_to_string(file).map_err(|error| format!("{}: {error}", file.display()))
}

fn stem(file: &Path) -> String {
    file.file_stem().expect("a file's name").to_string_lossy().into_owned()
}

/// Returns the files of a folder, sorted.
fn files(folder: &Path) -> Result<Vec<PathBuf>, String> {
    let entries = fs::read_dir(folder).map_err(|error| format!("{}: {error}", folder.display()))?;
    let mut files: Vec<_> =
        entries.filter_map(|entry| Some(entry.ok()?.path())).filter(|path| path.is_file()).collect();
    files.sort();
    Ok(files)
}

fn digits(text: &str) -> Option<Vec<u8>> {
    (0..text.len()).step_by(2).map(|at| u8::from_str_radix(text.get(at..at + 2)?, 16).ok()).collect()
}

/// `00 v07 request 0000..`
fn parse(line: &str) -> Option<Recorded> {
    let words: Vec<&str> = line.split(' ').collect();
    let [api_key, version, direction, bytes] = words[..] else { return None };
    Some(Recorded {
        api_key: api_key.parse().ok()?,
        version: version.strip_prefix('v')?.parse().ok()?,
        is_request: direction == "request",
        bytes: digits(bytes)?,
    })
}

/// Finds a batch: a valid length and format 2.
fn batch_in(bytes: &[u8]) -> Option<&[u8]> {
    (0..bytes.len()).find_map(|at| {
        let batch = &bytes[at..];
        let length = u32::from_be_bytes(*batch.get(8..)?.first_chunk()?) as usize;
        let looks_valid = *batch.get(16)? == 2 && batch.get(21)? == &0 && length >= BATCH_HEADER - 12;
        batch.get(..12 + length).filter(|_| looks_valid)
    })
}
