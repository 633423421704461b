//! Measures the write throughput of the disk and the page cache, without a broker.

use std::fs::{self, File};
use std::io::Write;
use std::time::{Duration, Instant};

use crate::brokers::{PARTITIONS, scratch};

const REPLICAS: i32 = 3;

/// Writes three copies of this many megabytes to as many files as a cluster would, without a sync. Returns the
/// megabytes per second of one copy.
pub fn write_rate(megabytes: usize) -> f64 {
    let directory = scratch("disk");
    let create = |index: i32| File::create(directory.join(index.to_string())).expect("the directory is writable");
    let mut files: Vec<File> = (0..PARTITIONS * REPLICAS).map(create).collect();
    let block = vec![1; 1_000_000];
    settle();
    let begin = Instant::now();
    for _ in 0..megabytes.div_ceil(PARTITIONS as usize) {
        for file in files.iter_mut() {
            file.write_all(&block).expect("the disk has space");
        }
    }
    let rate = megabytes as f64 / begin.elapsed().as_secs_f64();
    fs::remove_dir_all(directory).expect("the directory is ours");
    eprintln!("disk: {rate:.0} MB/s");
    rate
}

/// Waits until the files of the previous round are deleted or written, so that they do not slow the next one down.
pub fn settle() {
    std::thread::sleep(Duration::from_millis(1_500));
    // SAFETY: the call has no arguments and cannot fail.
    unsafe { libc::sync() };
}
