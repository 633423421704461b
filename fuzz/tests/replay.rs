//! Replays known inputs without libFuzzer, so that a stable toolchain is enough.

use std::path::{Path, PathBuf};
use std::{fs, panic};

use shore_fuzz::{TARGETS, Target};

#[test]
fn no_input_that_fuzzing_has_found_causes_a_panic() {
    for (name, target) in TARGETS {
        let file = path("found").join(name).with_extension("hex");
        let text = fs::read_to_string(&file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
        let inputs = text.lines().zip(1..).map(|(line, number)| (format!("{name}.hex:{number}"), decode_hex(line)));
        replay(name, *target, inputs);
    }
}

#[test]
#[ignore = "needs fuzz/corpus, which `cargo xtask test --long fuzz` writes"]
fn no_input_of_the_corpus_causes_a_panic() {
    for (name, target) in TARGETS {
        let files = fs::read_dir(path("corpus").join(name)).unwrap().map(|entry| entry.unwrap().path());
        replay(name, *target, files.map(|file| (file.display().to_string(), fs::read(file).unwrap())));
    }
}

fn replay(name: &str, target: Target, inputs: impl Iterator<Item = (String, Vec<u8>)>) {
    let mut count = 0;
    for (source, bytes) in inputs {
        assert!(panic::catch_unwind(|| target(&bytes)).is_ok(), "{source} causes a panic");
        count += 1;
    }
    assert!(count > 0, "{name} has no inputs");
    println!("{name}: {count} inputs");
}

fn path(folder: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(folder)
}

fn decode_hex(text: &str) -> Vec<u8> {
    (0..text.len()).step_by(2).map(|at| u8::from_str_radix(&text[at..at + 2], 16).unwrap()).collect()
}
