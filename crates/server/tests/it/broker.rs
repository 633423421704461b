//! Starts `shore serve` for a test.

use std::io::{BufRead, BufReader, Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, Output, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::thread::JoinHandle;

use crate::client::Client;

pub struct Broker {
    /// The address of the first broker.
    pub address: String,
    pub ready_line: String,
    process: Child,
    stdout: BufReader<ChildStdout>,
    log: Option<JoinHandle<String>>,
}

impl Broker {
    /// Starts a broker on a free port and waits until it is ready.
    pub fn start(args: &[&str]) -> Self {
        let mut process = shore(args).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let mut log = process.stderr.take().unwrap();
        let log = std::thread::spawn(move || {
            let mut text = String::new();
            let _ = log.read_to_string(&mut text);
            text
        });
        let mut ready_line = String::new();
        let mut stdout = BufReader::new(process.stdout.take().unwrap());
        stdout.read_line(&mut ready_line).unwrap();
        if ready_line.is_empty() {
            panic!("not ready: {}", log.join().unwrap());
        }
        // shore ready: ADDRESSES cluster=...
        let addresses = ready_line.split(' ').nth(2).unwrap();
        let address = addresses.split(',').next().unwrap().to_owned();
        Self { address, ready_line, process, stdout, log: Some(log) }
    }

    /// Applies an action and returns the line that reports its outcome. The process must have been started with
    /// `--actions -`.
    pub fn act(&mut self, action: impl AsRef<[u8]>) -> String {
        self.process.stdin.as_mut().unwrap().write_all(&[action.as_ref(), b"\n"].concat()).unwrap();
        let mut outcome = String::new();
        self.stdout.read_line(&mut outcome).unwrap();
        outcome.trim_end().to_owned()
    }

    /// The value of a `NAME=VALUE` in the ready line.
    pub fn ready_value(&self, name: &str) -> &str {
        let value = self.ready_line.split_whitespace().find_map(|word| word.strip_prefix(name)?.strip_prefix('='));
        value.unwrap_or_else(|| panic!("{}", self.ready_line))
    }

    pub fn connect(&self) -> Client {
        Client::connect(&self.address)
    }

    pub fn resident_bytes(&self) -> u64 {
        self.status_bytes("VmRSS:")
    }

    /// The peak of [`Broker::resident_bytes`].
    pub fn peak_resident_bytes(&self) -> u64 {
        self.status_bytes("VmHWM:")
    }

    fn status_bytes(&self, name: &str) -> u64 {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.process.id())).unwrap();
        let line = status.lines().find(|line| line.starts_with(name)).unwrap();
        line.split_whitespace().nth(1).unwrap().parse::<u64>().unwrap() * 1024
    }

    /// Stops the broker. Returns its exit code and its log.
    pub fn stop(self) -> (Option<i32>, String) {
        self.signal("TERM");
        self.wait()
    }

    /// Waits for the end of the process. Returns its exit code and its log.
    pub fn wait(mut self) -> (Option<i32>, String) {
        let status = self.process.wait().unwrap();
        (status.code(), self.log.take().unwrap().join().unwrap())
    }

    pub fn signal(&self, name: &str) {
        let id = self.process.id().to_string();
        assert!(Command::new("kill").args(["-s", name, &id]).status().unwrap().success());
    }

    /// Ends the process like `kill -9`. Returns its log.
    pub fn kill(mut self) -> String {
        self.process.kill().unwrap();
        self.wait().1
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// The command `shore serve`, with a free port unless the arguments have one.
pub fn shore(args: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_shore"));
    let stdin = if args.contains(&"--actions") { Stdio::piped() } else { Stdio::null() };
    command.args(["serve", "--port", "0"]).args(args).stdin(stdin);
    command
}

/// Runs a broker that cannot start. Returns its exit code and its log.
pub fn start_and_fail(args: &[&str]) -> (Option<i32>, String) {
    let Output { status, stdout, stderr } = shore(args).output().unwrap();
    assert_eq!(stdout, b"", "the broker must not be ready");
    (status.code(), String::from_utf8(stderr).unwrap())
}

/// A directory that is deleted when it is dropped.
pub struct TempDir(PathBuf);

impl TempDir {
    pub fn new() -> Self {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let count = COUNT.fetch_add(1, Ordering::Relaxed);
        let path = std::env::temp_dir().join(format!("shore-it-{}-{count}", std::process::id()));
        std::fs::create_dir_all(&path).unwrap();
        Self(path)
    }

    pub fn path(&self) -> &Path {
        &self.0
    }

    pub fn as_str(&self) -> &str {
        self.0.to_str().unwrap()
    }
}

impl Drop for TempDir {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}
