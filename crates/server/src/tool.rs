//! Runs one of Kafka's tools against any cluster: connects its clients to sockets, and its streams to the process's.

use std::collections::HashMap;
use std::io::{self, ErrorKind, IsTerminal, Read, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::mpsc::{Receiver, TryRecvError, sync_channel};

use bytes::Bytes;
use mio::{Events, Interest, Poll, Token, Waker};
use shore_base::{ConnId, Instant};
use shore_client::{ClientConfig, Input, Output, TlsConfig};
use shore_tools::{ClientId, ClientOutput, Environment, FileError, Files, Process, ProcessOutput, Tool};

use crate::buffers::Buffers;
use crate::peer::Peer;
use crate::{clock, tls};

const WAKER: Token = Token(usize::MAX);

struct Driver {
    process: Process,
    poll: Poll,
    started: std::time::Instant,
    peers: HashMap<Token, (ClientId, ConnId, Peer)>,
    next_token: usize,
    buffers: Buffers,
    /// The TLS settings of the last connection, so that their files are read once.
    tls: Option<(Arc<TlsConfig>, tls::Client)>,
    has_logged_tls_hint: bool,
    /// Odd while a write to the standard output is in progress.
    write_steps: Arc<AtomicU32>,
    has_io_error: bool,
}

/// Returns the exit status.
pub fn run(tool: &'static Tool, arguments: &[String]) -> io::Result<u8> {
    let environment = Environment {
        now: Instant::ZERO,
        wall: clock::wall(),
        client: ClientConfig {
            seed: crate::serve::random_seed(),
            secret: crate::serve::random_secret(),
            ..ClientConfig::default()
        },
        controllers: Vec::new(),
        other_cluster: None,
        is_interactive: io::stdin().is_terminal() && io::stdout().is_terminal(),
    };
    let process = Process::start(tool, arguments, environment, &RealFiles);
    let poll = Poll::new()?;
    let waker = Arc::new(Waker::new(poll.registry(), WAKER)?);
    let write_steps = Arc::new(AtomicU32::new(0));
    let signals = count_signals(waker.clone(), write_steps.clone())?;
    let stdin = process.reads_input().then(|| read_stdin(waker.clone()));
    let started = std::time::Instant::now();
    let mut driver = Driver {
        process,
        poll,
        started,
        peers: HashMap::new(),
        next_token: 0,
        buffers: Buffers::default(),
        tls: None,
        has_logged_tls_hint: false,
        write_steps,
        has_io_error: false,
    };
    let mut events = Events::with_capacity(64);
    let mut is_interrupted = false;
    loop {
        if let Some(status) = driver.handle_outputs() {
            return Ok(if driver.has_io_error { 1 } else { status });
        }
        if !is_interrupted && signals.load(Ordering::Relaxed) > 0 {
            is_interrupted = true;
            driver.process.interrupt(driver.now());
            continue;
        }
        let has_read = stdin.as_ref().is_some_and(|stdin| driver.pass_input(stdin));
        driver.wait(&mut events, !has_read)?;
    }
}

impl Driver {
    fn now(&self) -> Instant {
        Instant::from_micros(self.started.elapsed().as_micros() as u64)
    }

    /// Returns the exit status once the process has ended.
    fn handle_outputs(&mut self) -> Option<u8> {
        loop {
            match self.process.poll()? {
                ProcessOutput::Stdout(bytes) | ProcessOutput::Error { bytes, is_stderr: false } => {
                    self.write_output(&bytes)
                }
                ProcessOutput::Stderr(bytes)
                | ProcessOutput::Hint(bytes)
                | ProcessOutput::Error { bytes, is_stderr: true } => drop(io::stderr().write_all(&bytes)),
                ProcessOutput::Client(ClientOutput::Network { client, output }) => {
                    self.handle_network_output(client, output)
                }
                ProcessOutput::Client(ClientOutput::Closed { client }) => {
                    self.peers.retain(|_, (owner, ..)| *owner != client)
                }
                ProcessOutput::Client(ClientOutput::Opened { .. }) => {}
                ProcessOutput::Exit(status) => return Some(status),
            }
        }
    }

    fn write_output(&mut self, bytes: &[u8]) {
        self.write_steps.fetch_add(1, Ordering::Relaxed);
        let written = io::stdout().write_all(bytes).and_then(|()| io::stdout().flush());
        self.write_steps.fetch_add(1, Ordering::Relaxed);
        if let Err(error) = written {
            if error.kind() != ErrorKind::BrokenPipe && !core::mem::replace(&mut self.has_io_error, true) {
                crate::log_line(format_args!("cannot write the output: {error}"));
            }
            self.process.close_output(self.now());
        }
    }

    fn handle_network_output<E>(&mut self, client: ClientId, output: Output<E>) {
        let find =
            |conn| self.peers.iter().find(|(_, peer)| (peer.0, peer.1) == (client, conn)).map(|(token, _)| *token);
        match output {
            Output::Dial { conn, host, port, tls } => {
                self.next_token += 1;
                let token = Token(self.next_token);
                match self.dial(token, &host, port, tls) {
                    Ok(peer) => drop(self.peers.insert(token, (client, conn, peer))),
                    Err(error) => self.report_closed(client, conn, &error),
                }
            }
            Output::Send { conn, frame } => {
                let Some(token) = find(conn) else { return };
                // The next event of the socket reports an error too, after a TLS alert that may explain it.
                if let Some((.., peer)) = self.peers.get_mut(&token) {
                    let _ = peer.send_frame(&frame);
                }
            }
            Output::Disconnect { conn } => drop(find(conn).and_then(|token| self.peers.remove(&token))),
            Output::Event(_) => {}
        }
    }

    fn dial(&mut self, token: Token, host: &str, port: u16, config: Option<Arc<TlsConfig>>) -> io::Result<Peer> {
        if let Some(config) = &config
            && self.tls.as_ref().is_none_or(|(last, _)| last != config)
        {
            let client = tls::Client::of_tool(config).map_err(|error| io::Error::new(ErrorKind::InvalidData, error))?;
            self.tls = Some((config.clone(), client));
        }
        let tls = config.and(self.tls.as_ref()).map(|(_, client)| client);
        let mut peer = Peer::connect(host, port, tls, &self.buffers)?;
        self.poll.registry().register(&mut peer.stream.socket, token, Interest::READABLE | Interest::WRITABLE)?;
        Ok(peer)
    }

    /// Passes the next bytes, an error or the end of standard input to the tool. Returns whether it passed anything.
    fn pass_input(&mut self, stdin: &Receiver<io::Result<Vec<u8>>>) -> bool {
        if !self.process.wants_input() {
            return false;
        }
        match stdin.try_recv() {
            Ok(Ok(bytes)) => self.process.write_input(self.now(), &bytes),
            Ok(Err(error)) => {
                crate::log_line(format_args!("cannot read the input: {error}"));
                self.has_io_error = true;
                self.process.interrupt(self.now());
            }
            Err(TryRecvError::Disconnected) => self.process.close_input(self.now()),
            Err(TryRecvError::Empty) => return false,
        }
        true
    }

    fn wait(&mut self, events: &mut Events, may_sleep: bool) -> io::Result<()> {
        let wake = if may_sleep { self.process.next_wake() } else { Some(Instant::ZERO) };
        match self.poll.poll(events, wake.map(|at| at.since(self.now()))) {
            Err(error) if error.kind() != ErrorKind::Interrupted => return Err(error),
            _ => {}
        }
        let now = self.now();
        for event in &*events {
            let Some((client, conn, peer)) = self.peers.get_mut(&event.token()) else { continue };
            let conn = *conn;
            let mut responses = Vec::new();
            let (has_opened, result) = peer.handle_event(&self.buffers, &mut responses);
            let connected = has_opened.then_some(Input::Connected { conn });
            for input in connected.into_iter().chain(responses.into_iter().map(|frame| Input::Response { conn, frame }))
            {
                self.process.handle(now, *client, input);
            }
            if let Err(error) = result
                && let Some((client, conn, _)) = self.peers.remove(&event.token())
            {
                self.report_closed(client, conn, &error);
            }
        }
        self.process.wake(now);
        Ok(())
    }

    fn report_closed(&mut self, client: ClientId, conn: ConnId, error: &io::Error) {
        // As in Java, the client retries, because the broker may just be stopping.
        if error.kind() == ErrorKind::UnexpectedEof && !core::mem::replace(&mut self.has_logged_tls_hint, true) {
            crate::log_line(format_args!(
                "the broker has closed the connection in the TLS handshake; does it use TLS?"
            ));
        }
        let input = match error.kind() {
            ErrorKind::InvalidData => Input::Refused { conn, reason: error.to_string() },
            _ => Input::Closed { conn },
        };
        self.process.handle(self.now(), client, input);
    }
}

/// The second signal ends the process at once. So does the first if nobody reads the output.
fn count_signals(waker: Arc<Waker>, write_steps: Arc<AtomicU32>) -> io::Result<Arc<AtomicU32>> {
    let signals = Arc::new(AtomicU32::new(0));
    let counter = signals.clone();
    let handler = move || {
        if counter.fetch_add(1, Ordering::Relaxed) > 0 {
            std::process::exit(130);
        }
        let _ = waker.wake();
        let write_steps = write_steps.clone();
        std::thread::spawn(move || exit_if_blocked(&write_steps));
    };
    ctrlc::set_handler(handler).map(|()| signals).map_err(io::Error::other)
}

/// Polls, because a blocked write to a pipe has no event and cannot be cancelled.
fn exit_if_blocked(write_steps: &AtomicU32) {
    loop {
        let before = write_steps.load(Ordering::Relaxed);
        std::thread::sleep(core::time::Duration::from_millis(500));
        if before % 2 == 1 && write_steps.load(Ordering::Relaxed) == before {
            std::process::exit(130);
        }
    }
}

/// Files cannot be polled, so a thread reads the input. The channel closes at the end of the input.
fn read_stdin(waker: Arc<Waker>) -> Receiver<io::Result<Vec<u8>>> {
    let (sender, receiver) = sync_channel(4);
    std::thread::spawn(move || {
        let mut buffer = vec![0; 256 << 10];
        loop {
            let read = io::stdin().read(&mut buffer).map(|count| buffer[..count].to_vec());
            if read.as_ref().is_ok_and(Vec::is_empty) || sender.send(read).is_err() {
                break;
            }
            let _ = waker.wake();
        }
        drop(sender);
        let _ = waker.wake();
    });
    receiver
}

struct RealFiles;

impl Files for RealFiles {
    fn read(&self, path: &str) -> Result<Bytes, FileError> {
        std::fs::read(path).map(Bytes::from).map_err(|error| FileError(error.to_string()))
    }
}
