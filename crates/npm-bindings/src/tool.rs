//! Kafka's tools for `npx kafka-shore`. `packages/npm/src/tool.ts` connects them to sockets and streams.

use std::collections::BTreeMap;

use bytes::Bytes;
use js_sys::{Function, Uint8Array};
use serde::Serialize;
use serde_bytes::ByteBuf;
use shore_base::{Collect, ConnId, Instant, WallTime};
use shore_client::{ClientConfig, Input, Output};
use shore_tools::rest::http::{Access, PageAccess};
use shore_tools::rest::limits::{self, Limit};
use shore_tools::rest::{Credentials, HttpRequest};
use shore_tools::{ClientId, ClientOutput, Environment, FileError, Files, Process, ProcessOutput, find_tool};
use shore_wasm_storage::browser::{entropy, now_micros};
use shore_wire::frame::FrameSplitter;
use tsify::{Ts, Tsify};
use wasm_bindgen::prelude::*;

use crate::options::read_secret;
use crate::values::to_js;

#[wasm_bindgen]
pub struct ToolProcess {
    process: Process,
    /// Keyed by the socket number that JavaScript uses.
    sockets: BTreeMap<u32, (ClientId, ConnId, FrameSplitter)>,
    last_socket: u32,
    closed: Vec<u32>,
}

#[derive(Serialize, Tsify)]
#[serde(tag = "type", rename_all = "camelCase")]
#[tsify(missing_as_null, hashmap_as_object)]
pub enum ToolOutput {
    /// With TLS, `tls` has the client's `ssl.*` configs.
    Dial {
        socket: u32,
        host: String,
        port: u16,
        tls: Option<BTreeMap<String, String>>,
    },
    Send {
        socket: u32,
        bytes: ByteBuf,
    },
    Close {
        socket: u32,
    },
    Stdout {
        bytes: ByteBuf,
    },
    Stderr {
        bytes: ByteBuf,
    },
    Exit {
        status: u8,
    },
}

const MAX_RESPONSE_BYTES: usize = 1 << 30;

/// Returns the JSON of the refusal if a request comes from a web site or lacks these credentials. `headers` has the
/// name and the value of each header. `page` has the token and the start id, or nothing for other ports.
#[wasm_bindgen(js_name = checkHttpSender)]
pub fn check_http_sender(
    method: String,
    path: String,
    headers: Vec<String>,
    user: Option<String>,
    password: Option<String>,
    allowed_hosts: Vec<String>,
    page: Vec<String>,
) -> Option<String> {
    let headers = headers.as_chunks().0.iter().map(|[name, value]| (name.clone(), value.clone())).collect();
    let request = HttpRequest { method, path, headers, body: Bytes::new() };
    let credentials = user.zip(password).map(|(user, password)| Credentials { user, password });
    let page = <[String; 2]>::try_from(page).ok().map(|[token, start_id]| PageAccess { token, start_id });
    Access { credentials, allowed_hosts, page }.check(&request).err().map(|response| response.body)
}

/// The limits that `shore serve` has for each HTTP port.
#[wasm_bindgen(js_name = httpLimits)]
pub fn http_limits() -> Ts<HttpLimits> {
    let limit = |max: usize, limit: Limit| HttpLimit { max: max as u32, refusal: limit.refusal().body };
    to_js(&HttpLimits {
        head_bytes: limits::MAX_HEAD_BYTES as u32,
        connections: limits::MAX_CONNECTIONS as u32,
        timeout_millis: limits::TIMEOUT.as_millis() as u32,
        large_request_bytes: limits::LARGE_REQUEST_BYTES as u32,
        body_bytes: limit(limits::MAX_BODY_BYTES, Limit::Body),
        large_requests: limit(limits::MAX_LARGE_REQUESTS, Limit::LargeRequests),
        unsent_bytes: limit(limits::MAX_UNSENT_BYTES, Limit::UnsentBytes),
    })
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct HttpLimits {
    head_bytes: u32,
    connections: u32,
    timeout_millis: u32,
    large_request_bytes: u32,
    body_bytes: HttpLimit,
    large_requests: HttpLimit,
    unsent_bytes: HttpLimit,
}

#[derive(Serialize, Tsify)]
pub struct HttpLimit {
    max: u32,
    /// The JSON of the response to a request above the limit.
    refusal: String,
}

/// The JSON of an error response.
#[wasm_bindgen(js_name = httpError)]
pub fn http_error(status: u16, message: &str) -> String {
    limits::port_error(status, message).body
}

#[wasm_bindgen]
impl ToolProcess {
    /// Returns `undefined` if there is no such tool. `read_file` returns bytes or throws. `secret` has 32 random bytes.
    pub fn start(
        name: &str,
        words: Vec<String>,
        is_interactive: bool,
        read_file: &Function,
        secret: &[u8],
    ) -> Option<Self> {
        let secret = read_secret(secret).expect("the caller passes 32 bytes");
        let client = ClientConfig { seed: entropy(), secret, ..ClientConfig::default() };
        let environment = Environment {
            now: now(),
            wall: WallTime::from_millis(js_sys::Date::now() as i64),
            client,
            controllers: Vec::new(),
            other_cluster: None,
            is_interactive,
        };
        let process = Process::start(find_tool(name)?, &words, environment, &JsFiles(read_file));
        Some(Self { process, sockets: BTreeMap::new(), last_socket: 0, closed: Vec::new() })
    }

    pub fn poll(&mut self) -> Option<Ts<ToolOutput>> {
        loop {
            if let Some(socket) = self.closed.pop() {
                return Some(to_js(&ToolOutput::Close { socket }));
            }
            let output = self.process.poll()?;
            if let Some(output) = self.convert(output) {
                return Some(to_js(&output));
            }
        }
    }

    /// The milliseconds until `wake` is due.
    #[wasm_bindgen(js_name = nextWake)]
    pub fn next_wake(&self) -> Option<f64> {
        self.process.next_wake().map(|at| at.since(now()).as_micros().div_ceil(1_000) as f64)
    }

    pub fn wake(&mut self) {
        self.process.wake(now());
    }

    pub fn connected(&mut self, socket: u32) {
        if let Some(&(client, conn, _)) = self.sockets.get(&socket) {
            self.process.handle(now(), client, Input::Connected { conn });
        }
    }

    pub fn receive(&mut self, socket: u32, bytes: Vec<u8>) {
        let Some((client, conn, frames)) = self.sockets.get_mut(&socket) else { return };
        frames.push(bytes.into());
        loop {
            match frames.next() {
                Ok(Some(frame)) => self.process.handle(now(), *client, Input::Response { conn: *conn, frame }),
                Ok(None) => return,
                Err(_) => break,
            }
        }
        self.closed.push(socket);
        self.disconnected(socket);
    }

    pub fn disconnected(&mut self, socket: u32) {
        if let Some((client, conn, _)) = self.sockets.remove(&socket) {
            self.process.handle(now(), client, Input::Closed { conn });
        }
    }

    /// Reports that the TLS handshake of a socket has failed.
    pub fn refused(&mut self, socket: u32, reason: String) {
        if let Some((client, conn, _)) = self.sockets.remove(&socket) {
            self.process.handle(now(), client, Input::Refused { conn, reason });
        }
    }

    #[wasm_bindgen(js_name = wantsInput)]
    pub fn wants_input(&self) -> bool {
        self.process.wants_input()
    }

    /// Without bytes, the input has ended.
    #[wasm_bindgen(js_name = writeInput)]
    pub fn write_input(&mut self, bytes: Option<Vec<u8>>) {
        match bytes {
            Some(bytes) => self.process.write_input(now(), &bytes),
            None => self.process.close_input(now()),
        }
    }

    pub fn interrupt(&mut self) {
        self.process.interrupt(now());
    }

    #[wasm_bindgen(js_name = closeOutput)]
    pub fn close_output(&mut self) {
        self.process.close_output(now());
    }

    fn convert(&mut self, output: ProcessOutput) -> Option<ToolOutput> {
        let (client, output) = match output {
            ProcessOutput::Stdout(bytes) | ProcessOutput::Error { bytes, is_stderr: false } => {
                return Some(ToolOutput::Stdout { bytes: ByteBuf::from(bytes) });
            }
            ProcessOutput::Stderr(bytes)
            | ProcessOutput::Hint(bytes)
            | ProcessOutput::Error { bytes, is_stderr: true } => {
                return Some(ToolOutput::Stderr { bytes: ByteBuf::from(bytes) });
            }
            ProcessOutput::Exit(status) => return Some(ToolOutput::Exit { status }),
            ProcessOutput::Client(ClientOutput::Network { client, output }) => (client, output),
            ProcessOutput::Client(ClientOutput::Opened { .. }) => return None,
            ProcessOutput::Client(ClientOutput::Closed { client }) => {
                self.closed
                    .extend(self.sockets.extract_if(.., |_, socket| socket.0 == client).map(|(number, _)| number));
                return None;
            }
        };
        let find = |conn| {
            self.sockets.iter().find(|(_, socket)| (socket.0, socket.1) == (client, conn)).map(|(number, _)| *number)
        };
        match output {
            Output::Dial { conn, host, port, tls } => {
                self.last_socket += 1;
                self.sockets.insert(self.last_socket, (client, conn, FrameSplitter::new(MAX_RESPONSE_BYTES)));
                let tls = tls.map(|tls| {
                    tls.properties.iter().map(|(name, value)| (name.clone(), value.expose().to_owned())).collect_map()
                });
                Some(ToolOutput::Dial { socket: self.last_socket, host, port, tls })
            }
            Output::Send { conn, frame } => {
                Some(ToolOutput::Send { socket: find(conn)?, bytes: ByteBuf::from(frame.into_bytes()) })
            }
            Output::Disconnect { conn } => {
                let socket = find(conn)?;
                self.sockets.remove(&socket).map(|_| ToolOutput::Close { socket })
            }
            Output::Event(_) => None,
        }
    }
}

fn now() -> Instant {
    Instant::from_micros(now_micros())
}

struct JsFiles<'a>(&'a Function);

impl Files for JsFiles<'_> {
    fn read(&self, path: &str) -> Result<Bytes, FileError> {
        let bytes = self
            .0
            .call1(&JsValue::NULL, &path.into())
            .map_err(|error| String::from(js_sys::Error::from(error).message()))?;
        Ok(Uint8Array::from(bytes).to_vec().into())
    }
}
